//! The lock table: who holds what, who waits, and which wait ends a deadlock. Pure.
//!
//! Waiters are served in the order they came, except that a holder who needs a stronger mode goes first. A waiter is
//! granted its lock for one statement only. That keeps its place while the statement runs again, which then acquires
//! what it turns out to need.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::fmt;
use std::sync::Arc;

/// A session.
pub(crate) type Owner = u64;
/// The name of a table in lower case, or of a named lock.
pub(crate) type Name = Arc<str>;

/// The turn of serial and pinned transactions.
pub(crate) const TURN: Claim = Claim {
    resource: Resource::Turn,
    mode: Mode::Exclusive,
};

/// What every write and every commit must be able to get. Only a session that has locked tables for writing keeps it.
pub(crate) const WRITING: Claim = Claim {
    resource: Resource::Writes,
    mode: Mode::IntentExclusive,
};

/// What can be locked.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Resource {
    /// The turn of a serial or pinned transaction, or of a schema statement.
    Turn,
    /// The writes to all tables: see [`WRITING`].
    Writes,
    Table(Name),
    /// The next row ids of a table, for one who lets the engine choose them. Other inserts wait for it.
    Ids(Name),
    /// Any row of a table that is locked in share mode. A serial FOR UPDATE, which locks no rows, excludes those.
    SharedRows(Name),
    Row(Name, i64),
    /// The hash of a value of a unique index of a table.
    Unique(Name, u64),
    /// The ranges that the transaction of this number has searched in a table.
    Range(Name, u64),
    Named(Name),
}

/// The intention modes are for a table in which rows are read or locked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    IntentShared,
    IntentExclusive,
    Shared,
    Exclusive,
}

/// With what a lock ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    Statement,
    Transaction,
    Session,
}

/// A lock that is needed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Claim {
    pub(crate) resource: Resource,
    pub(crate) mode: Mode,
}

/// Whom a claim gives way to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum YieldsTo {
    /// Holders and waiters.
    All,
    /// Transactions and sessions. For a statement that ran before anybody waited.
    Holders,
    /// Sessions. For a pinned transaction, which cannot wait.
    Sessions,
}

/// How a wait ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wake {
    /// Run the statement again.
    Retry,
    Deadlock,
}

/// See the module's head.
#[derive(Default)]
pub(crate) struct LockTable {
    queues: BTreeMap<Resource, Queue>,
    held: HashMap<Owner, Held>,
    waiting: HashMap<Owner, Claim>,
    /// Locks on tables, of all owners.
    table_locks: usize,
    locks: usize,
    woken: Vec<(Owner, Wake)>,
}

#[derive(Default)]
struct Queue {
    holds: Vec<Hold>,
    waiters: VecDeque<(Owner, Mode)>,
}

#[derive(Clone, Copy)]
struct Hold {
    owner: Owner,
    mode: Mode,
    scope: Scope,
}

#[derive(Default)]
struct Held {
    /// By scope.
    resources: [Vec<Resource>; 3],
    table_locks: usize,
}

/// A waiter waits for this owner: for its lock of this scope, or else for its place in the queue.
type Edge = (Owner, Option<Scope>);

impl Mode {
    fn allows(self, other: Self) -> bool {
        match (self, other) {
            (Self::Exclusive, _) | (_, Self::Exclusive) => false,
            (Self::IntentShared, _) | (_, Self::IntentShared) => true,
            _ => self == other,
        }
    }

    fn covers(self, other: Self) -> bool {
        self == other || self == Self::Exclusive || other == Self::IntentShared
    }
}

impl Resource {
    pub(crate) fn claim(self, mode: Mode) -> Claim {
        Claim {
            resource: self,
            mode,
        }
    }

    /// True for one table, or for all.
    pub(crate) fn is_of_tables(&self) -> bool {
        matches!(self, Self::Writes | Self::Table(_))
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Turn => write!(f, "the turn of serial transactions"),
            Self::Writes => write!(f, "the global read lock"),
            Self::Table(table) => write!(f, "table {table:?}"),
            Self::Ids(table) => write!(f, "the next row ids of table {table:?}"),
            Self::SharedRows(table) => write!(f, "rows of table {table:?}"),
            Self::Row(table, id) => write!(f, "row {id} of table {table:?}"),
            Self::Unique(table, _) => write!(f, "a unique value of table {table:?}"),
            Self::Range(table, _) => write!(f, "a range of table {table:?}"),
            Self::Named(name) => write!(f, "the lock named {name:?}"),
        }
    }
}

impl Queue {
    fn opponents(&self, owner: Owner, mode: Mode) -> impl Iterator<Item = &Hold> {
        let holds = self.holds.iter();
        holds.filter(move |hold| hold.owner != owner && !hold.mode.allows(mode))
    }

    fn is_held_by(&self, owner: Owner) -> bool {
        self.holds.iter().any(|hold| hold.owner == owner)
    }

    /// True when the owner has it for longer than a statement.
    fn is_kept_by(&self, owner: Owner, mode: Mode) -> bool {
        self.holds.iter().any(|hold| {
            hold.owner == owner && hold.scope != Scope::Statement && hold.mode.covers(mode)
        })
    }

    fn blocks(&self, owner: Owner, mode: Mode, yields: YieldsTo) -> bool {
        if self.is_kept_by(owner, mode) {
            return false;
        }
        let mut scopes = self.opponents(owner, mode).map(|hold| hold.scope);
        match yields {
            YieldsTo::All => {
                let is_ahead = |(_, wanted): &(Owner, Mode)| !wanted.allows(mode);
                scopes.next().is_some()
                    || (self.waiters.iter().any(is_ahead) && !self.is_held_by(owner))
            }
            YieldsTo::Holders => scopes.any(|scope| scope != Scope::Statement),
            YieldsTo::Sessions => scopes.any(|scope| scope == Scope::Session),
        }
    }
}

impl LockTable {
    pub(crate) fn is_used(&self) -> bool {
        self.locks > 0 || !self.waiting.is_empty()
    }

    /// Fails with the first claim that would have to wait, and rather with one that a transaction or session holds. Two
    /// owners in a deadlock could otherwise pass the grant of another lock back and forth, and never wait for each other.
    pub(crate) fn check(
        &self,
        owner: Owner,
        claims: &[Claim],
        yields: YieldsTo,
    ) -> Result<(), Claim> {
        let is_blocked = |claim: &Claim, yields| {
            let queue = self.queues.get(&claim.resource);
            queue.is_some_and(|queue| queue.blocks(owner, claim.mode, yields))
        };
        let blocked = || claims.iter().filter(|claim| is_blocked(claim, yields));
        let Some(first) = blocked().next() else {
            return Ok(());
        };
        let held = blocked().find(|claim| is_blocked(claim, YieldsTo::Holders));
        Err(held.unwrap_or(first).clone())
    }

    /// Takes all of the locks or none.
    pub(crate) fn acquire(
        &mut self,
        owner: Owner,
        claims: &[Claim],
        scope: Scope,
        yields: YieldsTo,
    ) -> Result<(), Claim> {
        self.check(owner, claims, yields)?;
        for claim in claims {
            self.hold(owner, claim, scope);
        }
        Ok(())
    }

    /// Queues an owner, and ends the deadlocks that this makes. Of transactions in a cycle, the one with the highest
    /// `rank` loses.
    pub(crate) fn wait<R: Ord>(&mut self, owner: Owner, claim: Claim, rank: impl Fn(Owner) -> R) {
        self.cancel(owner);
        // A grant that did not suffice is no claim to the front of the queue.
        self.release_where(owner, Scope::Statement, |held| *held == claim.resource);
        let queue = self.queues.entry(claim.resource.clone()).or_default();
        if !queue.blocks(owner, claim.mode, YieldsTo::All) {
            self.hold(owner, &claim, Scope::Statement);
            return self.woken.push((owner, Wake::Retry));
        }
        match queue.is_held_by(owner) {
            true => queue.waiters.push_front((owner, claim.mode)),
            false => queue.waiters.push_back((owner, claim.mode)),
        }
        self.waiting.insert(owner, claim);
        while let Some(cycle) = self.cycle_through(owner) {
            self.break_cycle(&cycle, &rank);
        }
    }

    /// Ends an owner's wait, if it waits.
    pub(crate) fn cancel(&mut self, owner: Owner) {
        let Some(claim) = self.waiting.remove(&owner) else {
            return;
        };
        if let Some(queue) = self.queues.get_mut(&claim.resource) {
            queue.waiters.retain(|(waiter, _)| *waiter != owner);
        }
        self.grant(&claim.resource);
    }

    /// Releases an owner's locks of one scope.
    pub(crate) fn release(&mut self, owner: Owner, scope: Scope) {
        self.release_where(owner, scope, |_| true);
    }

    /// Releases some of them.
    pub(crate) fn release_where(
        &mut self,
        owner: Owner,
        scope: Scope,
        is_meant: impl Fn(&Resource) -> bool,
    ) {
        let Some(held) = self.held.get_mut(&owner) else {
            return;
        };
        let all = std::mem::take(&mut held.resources[scope as usize]);
        let (released, kept): (Vec<_>, Vec<_>) = all.into_iter().partition(is_meant);
        held.resources[scope as usize] = kept;
        let tables = released.iter().filter(|r| r.is_of_tables()).count();
        held.table_locks -= tables;
        self.table_locks -= tables;
        self.locks -= released.len();
        if held.resources.iter().all(Vec::is_empty) {
            self.held.remove(&owner);
        }
        for resource in &released {
            if let Some(queue) = self.queues.get_mut(resource) {
                let holds = &mut queue.holds;
                holds.retain(|hold| (hold.owner, hold.scope) != (owner, scope));
            }
            self.grant(resource);
        }
    }

    /// The waits that have ended since this was last asked.
    pub(crate) fn take_woken(&mut self) -> Vec<(Owner, Wake)> {
        std::mem::take(&mut self.woken)
    }

    /// True while another owner has a lock on some table. Rows and ids are never locked without their table.
    pub(crate) fn is_contended(&self, owner: Owner) -> bool {
        self.table_locks > 0
            && self.table_locks > self.held.get(&owner).map_or(0, |held| held.table_locks)
    }

    /// True while another transaction waits for a lock of this owner's transaction.
    pub(crate) fn is_awaited(&self, owner: Owner) -> bool {
        let mut waiters = self.waiting.keys();
        waiters.any(|waiter| {
            self.edges(*waiter)
                .contains(&(owner, Some(Scope::Transaction)))
        })
    }

    /// What an owner waits for.
    pub(crate) fn wanted_by(&self, owner: Owner) -> Option<&Claim> {
        self.waiting.get(&owner)
    }

    /// The owners whose locks stand against a claim, each with the scope of its lock.
    pub(crate) fn holders(&self, owner: Owner, claim: &Claim) -> Vec<(Owner, Scope)> {
        let queue = self.queues.get(&claim.resource).into_iter();
        let holds = queue.flat_map(|queue| queue.opponents(owner, claim.mode));
        holds.map(|hold| (hold.owner, hold.scope)).collect()
    }

    /// The owners that a waiter waits for: holders, or else the waiter in front of it.
    pub(crate) fn blockers(&self, waiter: Owner) -> Vec<Owner> {
        let edges = self.edges(waiter);
        let has_holder = edges.iter().any(|(_, scope)| scope.is_some());
        let edges = edges.iter().filter(|edge| edge.1.is_some() == has_holder);
        let mut owners: Vec<Owner> = edges.map(|edge| edge.0).collect();
        owners.sort_unstable();
        owners.dedup();
        owners
    }

    /// The rows of a table that an owner would have to wait for, in order.
    pub(crate) fn locked_rows(&self, owner: Owner, table: &Name, mode: Mode) -> Vec<i64> {
        let rows = self.rows_of(table);
        let locked = rows.filter(|(_, queue)| queue.blocks(owner, mode, YieldsTo::All));
        locked.map(|(id, _)| id).collect()
    }

    /// The highest row id of a table that anybody has locked.
    pub(crate) fn highest_row(&self, table: &Name) -> Option<i64> {
        self.rows_of(table).next_back().map(|(id, _)| id)
    }

    /// The same of the rows that another owner holds.
    pub(crate) fn highest_row_of_others(&self, owner: Owner, table: &Name) -> Option<i64> {
        let mut rows = self.rows_of(table);
        let found = rows.rfind(|(_, queue)| queue.holds.iter().any(|hold| hold.owner != owner));
        found.map(|(id, _)| id)
    }

    /// True while another owner has a lock on this table, and so may have one on its rows.
    pub(crate) fn is_shared(&self, owner: Owner, table: &Name) -> bool {
        let queue = self.queues.get(&Resource::Table(table.clone()));
        queue.is_some_and(|queue| queue.holds.iter().any(|hold| hold.owner != owner))
    }

    /// Leaves the claims that would be new locks of the owner.
    pub(crate) fn retain_new(&self, owner: Owner, claims: &mut Vec<Claim>) {
        claims.retain(|claim| {
            let queue = self.queues.get(&claim.resource);
            !queue.is_some_and(|queue| queue.is_kept_by(owner, claim.mode))
        });
    }

    /// The rows that an owner's transaction has locked.
    pub(crate) fn rows_held_by(&self, owner: Owner) -> impl Iterator<Item = (&Name, i64)> {
        let held = self.held.get(&owner).into_iter();
        let all = held.flat_map(|held| &held.resources[Scope::Transaction as usize]);
        all.filter_map(|resource| match resource {
            Resource::Row(table, id) => Some((table, *id)),
            _ => None,
        })
    }

    /// Locks that are held.
    pub(crate) fn locks(&self) -> usize {
        self.locks
    }

    fn rows_of(&self, table: &Name) -> impl DoubleEndedIterator<Item = (i64, &Queue)> {
        let row = |id| Resource::Row(table.clone(), id);
        let rows = self.queues.range(row(i64::MIN)..=row(i64::MAX));
        rows.filter_map(|(resource, queue)| match resource {
            Resource::Row(_, id) => Some((*id, queue)),
            _ => None,
        })
    }

    fn hold(&mut self, owner: Owner, claim: &Claim, scope: Scope) {
        let mode = claim.mode;
        let queue = self.queues.entry(claim.resource.clone()).or_default();
        let is_own = |hold: &&Hold| (hold.owner, hold.scope) == (owner, scope);
        let mut own = queue.holds.iter().filter(is_own).peekable();
        let is_first = own.peek().is_none();
        if own.any(|hold| hold.mode.covers(mode)) {
            return;
        }
        // Most resources are rows with one holder.
        queue
            .holds
            .reserve_exact(usize::from(queue.holds.is_empty()));
        queue.holds.push(Hold { owner, mode, scope });
        if is_first {
            let held = self.held.entry(owner).or_default();
            held.resources[scope as usize].push(claim.resource.clone());
            let tables = usize::from(claim.resource.is_of_tables());
            held.table_locks += tables;
            self.table_locks += tables;
            self.locks += 1;
        }
    }

    /// Serves the front of a queue for as long as that is possible.
    fn grant(&mut self, resource: &Resource) {
        while let Some(queue) = self.queues.get_mut(resource) {
            let Some(&(owner, mode)) = queue.waiters.front() else {
                if queue.holds.is_empty() {
                    self.queues.remove(resource);
                }
                return;
            };
            if queue.opponents(owner, mode).next().is_some() {
                return;
            }
            queue.waiters.pop_front();
            self.waiting.remove(&owner);
            self.hold(owner, &resource.clone().claim(mode), Scope::Statement);
            self.woken.push((owner, Wake::Retry));
        }
    }

    fn edges(&self, waiter: Owner) -> Vec<Edge> {
        let wanted = self.waiting.get(&waiter);
        let Some((claim, queue)) = wanted.and_then(|c| Some((c, self.queues.get(&c.resource)?)))
        else {
            return Vec::new();
        };
        let holders = queue.opponents(waiter, claim.mode);
        let ahead = queue
            .waiters
            .iter()
            .take_while(|(other, _)| *other != waiter);
        let next = ahead.last().map(|(other, _)| (*other, None));
        let holders = holders.map(|hold| (hold.owner, Some(hold.scope)));
        next.into_iter().chain(holders).collect()
    }

    /// The edges of a cycle that ends at `start`.
    fn cycle_through(&self, start: Owner) -> Option<Vec<Edge>> {
        // Nobody waits for an owner without locks at the end of a queue, which is the usual case of a long one.
        self.held.get(&start)?;
        let mut seen = HashSet::from([start]);
        let mut path: Vec<Edge> = Vec::new();
        let mut open = vec![self.edges(start)];
        while let Some(edges) = open.last_mut() {
            match edges.pop() {
                Some(edge) if edge.0 == start => {
                    path.push(edge);
                    return Some(path);
                }
                Some(edge) if seen.insert(edge.0) => {
                    path.push(edge);
                    open.push(self.edges(edge.0));
                }
                Some(_) => {}
                None => {
                    open.pop();
                    path.pop();
                }
            }
        }
        None
    }

    /// At the least cost: a grant that was not used yet, a wait for a name, and only then a transaction.
    fn break_cycle<R: Ord>(&mut self, cycle: &[Edge], rank: impl Fn(Owner) -> R) {
        if let Some(&(owner, _)) = cycle.iter().find(|edge| edge.1 == Some(Scope::Statement)) {
            self.cancel(owner);
            self.release(owner, Scope::Statement);
            return self.woken.push((owner, Wake::Retry));
        }
        let wants_name = |owner: Owner| {
            let wanted = self.waiting.get(&owner);
            wanted.is_some_and(|claim| matches!(claim.resource, Resource::Named(_)))
        };
        let victim = cycle
            .iter()
            .max_by_key(|(owner, scope)| (scope.is_some(), wants_name(*owner), rank(*owner)));
        if let Some(&(owner, _)) = victim {
            self.cancel(owner);
            self.woken.push((owner, Wake::Deadlock));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(id: i64, mode: Mode) -> Claim {
        Resource::Row("t".into(), id).claim(mode)
    }

    fn take(table: &mut LockTable, owner: Owner, claim: Claim) -> bool {
        let taken = table.acquire(owner, &[claim], Scope::Transaction, YieldsTo::All);
        taken.is_ok()
    }

    fn wait(table: &mut LockTable, owner: Owner, claim: Claim) -> Vec<(Owner, Wake)> {
        table.wait(owner, claim, |owner| owner);
        table.take_woken()
    }

    #[test]
    fn waiters_are_served_in_order_and_nobody_passes_them() {
        let mut table = LockTable::default();
        assert!(take(&mut table, 1, row(1, Mode::Shared)));
        assert_eq!(wait(&mut table, 2, row(1, Mode::Exclusive)), []);
        assert!(!take(&mut table, 3, row(1, Mode::Shared)));
        assert_eq!(wait(&mut table, 3, row(1, Mode::Shared)), []);
        assert_eq!((table.blockers(2), table.blockers(3)), (vec![1], vec![2]));
        // The holder itself does.
        assert!(take(&mut table, 1, row(1, Mode::Exclusive)));
        table.release(1, Scope::Transaction);
        assert_eq!(table.take_woken(), [(2, Wake::Retry)]);
        table.release(2, Scope::Statement);
        assert_eq!(table.take_woken(), [(3, Wake::Retry)]);
        table.release(3, Scope::Statement);
        assert!(table.queues.is_empty() && table.held.is_empty() && table.locks() == 0);
    }

    #[test]
    fn a_cycle_ends_the_holder_of_the_highest_rank_and_no_bystander() {
        let mut table = LockTable::default();
        for owner in 1..=3 {
            assert!(take(&mut table, owner, row(owner as i64, Mode::Exclusive)));
        }
        assert_eq!(wait(&mut table, 9, row(1, Mode::Exclusive)), []);
        assert_eq!(wait(&mut table, 3, row(1, Mode::Exclusive)), []);
        assert_eq!(wait(&mut table, 2, row(3, Mode::Exclusive)), []);
        let woken = wait(&mut table, 1, row(2, Mode::Exclusive));
        assert_eq!(woken, [(3, Wake::Deadlock)]);
    }

    #[test]
    fn two_readers_that_both_want_to_write_are_a_cycle() {
        let mut table = LockTable::default();
        assert!(take(&mut table, 1, row(1, Mode::Shared)));
        assert!(take(&mut table, 2, row(1, Mode::Shared)));
        assert_eq!(wait(&mut table, 2, row(1, Mode::Exclusive)), []);
        let woken = wait(&mut table, 1, row(1, Mode::Exclusive));
        assert_eq!(woken, [(2, Wake::Deadlock)]);
    }

    #[test]
    fn a_grant_that_was_not_used_is_taken_back_before_a_transaction_loses() {
        let mut table = LockTable::default();
        assert!(take(&mut table, 2, row(2, Mode::Exclusive)));
        let granted = wait(&mut table, 1, row(1, Mode::Exclusive));
        assert_eq!(granted, [(1, Wake::Retry)]);
        assert_eq!(wait(&mut table, 1, row(2, Mode::Exclusive)), []);
        let woken = wait(&mut table, 2, row(1, Mode::Exclusive));
        assert_eq!(woken, [(2, Wake::Retry), (1, Wake::Retry)]);
    }
}
