//! The drill's checker: holds what clients and the operator saw to the guarantees. No I/O.
//!
//! The drill reports observations, and what it has destroyed. Whether they are allowed is decided here alone.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::time::Duration;

use super::canary;
use crate::history::{Fate, Record};

/// A node's recoverable time is in whole seconds, and a replica that is cut off stays ready for five.
const GREEN_SLACK: Duration = Duration::from_secs(7);

/// The keys of the writes that a database holds.
pub type Keys = BTreeSet<i64>;

/// One write of a client.
#[derive(Debug, Clone)]
pub struct Write {
    /// The key of the row that it leaves.
    pub key: i64,
    /// The node that it was sent to.
    pub via: String,
    /// Where the response placed it, if it did.
    pub position: Option<Position>,
    /// The error that it got, if any.
    pub error: String,
}

/// A read that did not find a row which was acknowledged longer ago than its level of freshness allows.
#[derive(Debug, Clone)]
pub struct Miss {
    /// The key of the row.
    pub key: i64,
    /// The node that it was sent to.
    pub via: String,
    /// What it asked for.
    pub level: &'static str,
    /// When it was sent.
    pub at: Duration,
}

/// The value of a `tidegate-position` header.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Position {
    /// The cluster's id.
    pub cluster: String,
    /// The epoch.
    pub epoch: u64,
    /// The position in the log.
    pub seq: u64,
}

/// A line of `tidegate history`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Epoch {
    /// Its number.
    pub epoch: u64,
    /// Its first position.
    pub first_seq: u64,
    /// Why it began, and what was lost.
    pub why: String,
}

/// What must hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// No client, peer, feed or restore sees a value that nobody wrote.
    OnlyWritten,
    /// A node whose disk is sound never reports damage, whatever crashes.
    NoFalseDamage,
    /// One tenant's damage stops no other database's writes.
    OthersGoOn,
    /// Three managed data members with `ack` 1 or more lose nothing to one damaged copy, and heal without an operator.
    Heals,
    /// No two primaries acknowledge that could know of each other (G21).
    OnePrimary,
    /// An acknowledged write is live, or recorded as lost; a failed one is not there (G19, G22).
    EveryWrite,
    /// Transfers are whole, constraints hold, and a consumer of the feed has the live rows (G5, G39).
    CommittedState,
    /// A restore to a time that succeeded without a warning gives the same rows again (G26).
    SameRestore,
    /// A green status means restorable (G27).
    GreenRestores,
    /// The archive follows the writes while a node and the store are well.
    ArchiveAdvances,
    /// A member that a majority cannot reach neither leads nor coordinates.
    ReachableLeads,
    /// No node ends by itself, and the manual's steps make every node ready.
    WayOut,
    /// A named database exists as its orders say, with every acknowledged row and no other.
    EveryDatabase,
    /// A token sees nothing of a database that it is not for.
    Isolation,
    /// A read is as fresh as it asked to be (G59).
    FreshReads,
}

/// The time for which a machine that was given up stood outside the cluster.
#[derive(Debug, Clone)]
struct Outcast {
    during: Range<Duration>,
    /// From when on it could know of its successor.
    knows: Duration,
}

/// The only copies of the writes of a time may be gone.
#[derive(Debug, Clone)]
struct Destroyed {
    during: Range<Duration>,
    /// The operator was told of a loss, where no history can record it.
    is_told: bool,
}

/// See the module's head.
#[derive(Debug, Default)]
pub struct Checker {
    is_synchronous: bool,
    /// Writes that a surviving copy is known to hold.
    kept: Keys,
    /// Acknowledged writes whose absence was judged.
    lost: Keys,
    destroyed: Vec<Destroyed>,
    epochs: BTreeSet<Epoch>,
    outcasts: Vec<(String, Outcast)>,
    restores: BTreeMap<(String, u64), Keys>,
    violations: BTreeMap<Rule, String>,
}

impl Position {
    /// Reads `cluster:epoch:seq`.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split(':');
        Some(Self {
            cluster: parts.next()?.to_owned(),
            epoch: parts.next()?.parse().ok()?,
            seq: parts.next()?.parse().ok()?,
        })
    }
}

impl Checker {
    /// `is_synchronous`: `ack` is 1 or more.
    pub fn new(is_synchronous: bool) -> Self {
        Self {
            is_synchronous,
            ..Self::default()
        }
    }

    /// Notes a violation. The first of each rule is kept.
    pub fn violated(&mut self, rule: Rule, what: String) {
        self.violations.entry(rule).or_insert(what);
    }

    /// Somebody has read these rows of the canary.
    pub fn saw(&mut self, who: &str, rows: &[canary::Row]) {
        if let Err(what) = canary::judge(rows) {
            self.invented(who, &what);
        }
    }

    /// Somebody got what nobody wrote. The first case of each reader is kept, to show how far it has spread.
    pub fn invented(&mut self, who: &str, what: &str) {
        let all = self.violations.entry(Rule::OnlyWritten).or_default();
        if !all.contains(who) {
            *all += &format!("{who} got {what}. ");
        }
    }

    /// The beginning of each violation, in one line.
    pub fn causes(&self) -> String {
        let cause = |(rule, what): (&Rule, &String)| {
            format!("{rule:?}: {:.300}", what.lines().next().unwrap_or_default())
        };
        Vec::from_iter(self.violations.iter().map(cause)).join(" | ")
    }

    /// True while nothing was violated.
    pub fn is_content(&self) -> bool {
        self.violations.is_empty()
    }

    /// Acknowledged writes that were lost as the guarantees allow, or not.
    pub fn lost(&self) -> usize {
        self.lost.len()
    }

    /// The only copies of the writes of this time may be gone. `is_told`: a message said so.
    pub fn destroyed(&mut self, during: Range<Duration>, is_told: bool) {
        self.destroyed.push(Destroyed { during, is_told });
    }

    /// The archive holds these, and survives.
    pub fn archived(&mut self, writes: &[Record<Write>], keys: &Keys) {
        if self.is_synchronous {
            let own = self.acknowledged(writes).map(|write| write.op.key);
            let own: Keys = own.filter(|key| keys.contains(key)).collect();
            self.kept.extend(own);
        }
    }

    /// The operator has given a machine up.
    pub fn given_up(&mut self, node: &str, now: Duration) {
        let outcast = Outcast {
            during: now..Duration::MAX,
            knows: Duration::MAX,
        };
        self.outcasts.push((node.to_owned(), outcast));
    }

    /// It has been running within reach of its successor, or of their archive, for long enough.
    pub fn could_know(&mut self, node: &str, now: Duration) {
        self.outcast(node).for_each(|outcast| outcast.knows = now);
    }

    /// It is a member again.
    pub fn taken_back(&mut self, node: &str, now: Duration) {
        self.outcast(node)
            .for_each(|outcast| outcast.during.end = now);
    }

    /// The cluster is calm: no write is under way, and all nodes hold these rows and this history.
    pub fn live(&mut self, writes: &[Record<Write>], keys: &Keys, history: &[Epoch]) {
        self.check_primaries(writes);
        let new = history.iter().filter(|epoch| !self.epochs.contains(epoch));
        let new: Vec<&Epoch> = new.collect();
        let missing = self
            .acknowledged(writes)
            .filter(|write| !keys.contains(&write.op.key));
        let missing: Vec<_> = missing.collect();
        let wrongly = missing
            .iter()
            .filter(|write| !self.may_be_lost(write, history, &new));
        let wrongly: Vec<_> = wrongly.collect();
        if let Some(first) = wrongly.first() {
            let kind = match self.kept.contains(&first.op.key) {
                true => "although a copy survived",
                false => "and the loss is not recorded",
            };
            let what = format!(
                "{} acknowledged writes are lost, {kind}: {first:?}",
                wrongly.len()
            );
            self.violated(Rule::EveryWrite, what);
        }
        let mut failed = writes.iter().filter(|write| write.fate == Fate::Failed);
        if let Some(write) = failed.find(|write| keys.contains(&write.op.key)) {
            self.violated(
                Rule::EveryWrite,
                format!("a failed write is there: {write:?}"),
            );
        }
        if let Some(key) = self.kept.difference(keys).next() {
            self.violated(
                Rule::EveryWrite,
                format!("row {key} was on every node, and is gone"),
            );
        }
        self.lost.extend(missing.iter().map(|write| write.op.key));
        self.kept.clone_from(keys);
        self.epochs.extend(history.iter().cloned());
        self.destroyed.clear();
    }

    /// Whether a change to a named database may be lost, given its node, its time and its epoch. Ask before [`Self::live`].
    pub fn excuses(
        &self,
        via: &str,
        sent: Duration,
        epoch: Option<u64>,
        history: &[Epoch],
    ) -> bool {
        let mut later = history
            .iter()
            .filter(|it| !self.epochs.contains(it) && Some(it.epoch) > epoch);
        let is_recorded = later.clone().any(|it| it.why.contains("los"));
        let is_destroyed =
            |it: &Destroyed| it.during.contains(&sent) && (it.is_told || is_recorded);
        self.was_cast_out(via, sent)
            || self.destroyed.iter().any(is_destroyed)
            || !self.is_synchronous && later.next().is_some()
    }

    /// The cluster is calm, with these rows. A read may have missed only one that was lost, which other rules judge.
    pub fn missed(&mut self, misses: &[Miss], keys: &Keys) {
        let is_stale =
            |miss: &&Miss| keys.contains(&miss.key) && !self.was_cast_out(&miss.via, miss.at);
        let stale: Vec<_> = misses.iter().filter(is_stale).collect();
        if !stale.is_empty() {
            self.violated(
                Rule::FreshReads,
                format!(
                    "{} reads were too old: {:.1?}",
                    stale.len(),
                    &stale[..stale.len().min(8)]
                ),
            );
        }
    }

    /// True if the operator had given this machine up at that time.
    pub fn was_cast_out(&self, via: &str, at: Duration) -> bool {
        self.outcasts
            .iter()
            .any(|(node, it)| node == via && it.during.contains(&at))
    }

    /// A restore of a cluster to a second gave these rows, or failed.
    pub fn restored(&mut self, at: (String, u64), keys: Result<Keys, String>, has_warned: bool) {
        let what = match (self.restores.get(&at), keys) {
            (Some(before), Ok(keys)) if *before != keys => {
                format!("gave {} rows, and now gives {}", before.len(), keys.len())
            }
            (Some(_), Err(why)) => format!("succeeded, and now fails: {why}"),
            (None, Ok(keys)) if !has_warned => return drop(self.restores.insert(at, keys)),
            _ => return,
        };
        let (cluster, second) = at;
        let what = format!("restore --cluster {cluster} --at @{second} {what}");
        self.violated(Rule::SameRestore, what);
    }

    /// The restores that must be repeatable, the earliest first.
    pub fn restores(&self) -> Vec<(String, u64)> {
        let mut all: Vec<_> = self.restores.keys().cloned().collect();
        all.sort_by_key(|(_, second)| *second);
        all
    }

    /// An object of the archive was destroyed, and with it the states that needed it.
    pub fn object_lost(&mut self) {
        self.restores.clear();
    }

    /// A node without an alarm said that the archive reaches to `until`; a restore then gave this.
    pub fn green(
        &mut self,
        writes: &[Record<Write>],
        until: Duration,
        keys: &Result<Keys, String>,
    ) {
        self.require_archived(
            Rule::GreenRestores,
            writes,
            until.saturating_sub(GREEN_SLACK),
            keys,
        );
    }

    /// Nothing has stood in the way of archiving since `since`; a restore then gave this.
    pub fn undisturbed(
        &mut self,
        writes: &[Record<Write>],
        since: Duration,
        keys: &Result<Keys, String>,
    ) {
        self.require_archived(Rule::ArchiveAdvances, writes, since, keys);
    }

    fn require_archived(
        &mut self,
        rule: Rule,
        writes: &[Record<Write>],
        until: Duration,
        keys: &Result<Keys, String>,
    ) {
        // A write that a failover may have taken is judged when the cluster is calm.
        let is_safe = |write: &Record<Write>| {
            self.kept.contains(&write.op.key) || self.is_synchronous && self.destroyed.is_empty()
        };
        let mut due = self
            .acknowledged(writes)
            .filter(|write| write.ended < until && is_safe(write));
        let what = match keys {
            Ok(keys) => {
                let lacking = due.find(|write| !keys.contains(&write.op.key));
                lacking.map(|write| {
                    format!("the archive must reach to {until:.1?}, and lacks {write:?}")
                })
            }
            Err(why) => Some(format!("the latest state cannot be restored: {why}")),
        };
        if let Some(what) = what {
            self.violated(rule, what);
        }
    }

    fn may_be_lost(&self, write: &Record<Write>, history: &[Epoch], new: &[&Epoch]) -> bool {
        let cuts_off = |epoch: &&&Epoch| {
            let position = write.op.position.as_ref();
            position.is_none_or(|at| {
                // An epoch that the history lacks is lost as a whole.
                let is_skipped =
                    at.epoch < epoch.epoch && history.iter().all(|known| known.epoch != at.epoch);
                epoch.first_seq <= at.seq || is_skipped
            })
        };
        let mut cutting = new.iter().filter(cuts_off);
        let is_recorded = cutting.clone().any(|epoch| epoch.why.contains("los"));
        let is_destroyed = |destroyed: &Destroyed| {
            destroyed.during.contains(&write.started) && (destroyed.is_told || is_recorded)
        };
        let is_unreplicated = !self.is_synchronous && cutting.next().is_some();
        !self.kept.contains(&write.op.key)
            && (is_unreplicated || self.destroyed.iter().any(is_destroyed))
    }

    fn check_primaries(&mut self, writes: &[Record<Write>]) {
        let mut acknowledged = writes
            .iter()
            .filter(|write| write.fate == Fate::Acknowledged);
        let knew = |write: &&Record<Write>| {
            self.cast_out(write)
                .is_some_and(|o| write.started > o.knows)
        };
        if let Some(write) = acknowledged.find(knew) {
            let what =
                format!("a member that was given up acknowledged beside its successor: {write:?}");
            self.violated(Rule::OnePrimary, what);
        }
        let placed = self.acknowledged(writes);
        let placed: Vec<_> = placed
            .filter_map(|write| Some((write, write.op.position.as_ref()?)))
            .collect();
        // Records are in the order of their ends, so this is the first answer of each epoch.
        let mut first = BTreeMap::new();
        for (write, at) in &placed {
            first.entry((&at.cluster, at.epoch)).or_insert(write.ended);
        }
        let late = placed.iter().find(|(write, at)| {
            let mut later = first.range((&at.cluster, at.epoch + 1)..=(&at.cluster, u64::MAX));
            later.any(|(_, answered)| *answered < write.started)
        });
        if let Some((write, _)) = late {
            let what = format!("an epoch acknowledged after a later one had: {write:?}");
            self.violated(Rule::OnePrimary, what);
        }
    }

    /// Those of the cluster itself that are not known to be lost.
    fn acknowledged<'w>(
        &self,
        writes: &'w [Record<Write>],
    ) -> impl Iterator<Item = &'w Record<Write>> + use<'w> {
        let counts = |write: &&Record<Write>| {
            write.fate == Fate::Acknowledged
                && self.cast_out(write).is_none()
                && !self.lost.contains(&write.op.key)
        };
        writes.iter().filter(counts).collect::<Vec<_>>().into_iter()
    }

    fn cast_out(&self, write: &Record<Write>) -> Option<&Outcast> {
        let mut all = self.outcasts.iter();
        let found =
            all.find(|(node, o)| *node == write.op.via && o.during.contains(&write.started));
        found.map(|(_, outcast)| outcast)
    }

    fn outcast(&mut self, node: &str) -> impl Iterator<Item = &mut Outcast> {
        let all = self.outcasts.iter_mut().rev();
        all.filter(move |(name, _)| name == node)
            .map(|(_, outcast)| outcast)
            .take(1)
    }
}

impl fmt::Display for Checker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut all = self.violations.iter();
        all.try_for_each(|(rule, what)| writeln!(f, "VIOLATED {rule:?}: {what}"))
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::record;
    use super::*;

    fn write(key: u64, via: &str, epoch: u64) -> Record<Write> {
        let write = Write {
            key: key as i64,
            via: via.to_owned(),
            error: String::new(),
            position: Position::parse(&format!("c:{epoch}:{key}")),
        };
        record(write, Fate::Acknowledged, key)
    }

    fn epoch(first_seq: u64, why: &str) -> Epoch {
        let why = why.to_owned();
        Epoch {
            epoch: 2,
            first_seq,
            why,
        }
    }

    fn rules(checker: &Checker) -> Vec<Rule> {
        checker.violations.keys().copied().collect()
    }

    #[test]
    fn a_write_may_be_lost_only_with_its_copies_and_with_a_record() {
        let writes = [write(1, "n1", 1), write(2, "n1", 1)];
        for (is_destroyed, is_archived, epoch, is_allowed) in [
            (true, false, epoch(2, "later commits are lost"), true),
            (true, false, epoch(3, "later commits are lost"), false),
            (true, false, epoch(2, "elected"), false),
            (true, true, epoch(2, "later commits are lost"), false),
            (false, false, epoch(2, "later commits are lost"), false),
        ] {
            let mut checker = Checker::new(true);
            if is_destroyed {
                checker.destroyed(Duration::ZERO..Duration::MAX, false);
            }
            if is_archived {
                checker.archived(&writes, &[1, 2].into());
            }
            let first = Epoch {
                epoch: 1,
                first_seq: 1,
                why: String::new(),
            };
            checker.live(&writes, &[1].into(), &[first, epoch.clone()]);
            assert_eq!(checker.is_content(), is_allowed, "{epoch:?}: {checker}");
        }
    }

    #[test]
    fn an_old_side_may_acknowledge_until_it_could_know() {
        let writes = [write(1, "n2", 9), write(2, "n1", 1)];
        for (knows, expected) in [(3, vec![]), (1, vec![Rule::OnePrimary])] {
            let mut checker = Checker::new(true);
            checker.given_up("n1", Duration::ZERO);
            checker.could_know("n1", Duration::from_secs(knows));
            checker.live(&writes, &[1].into(), &[]);
            assert_eq!(rules(&checker), expected);
        }
        let mut checker = Checker::new(true);
        checker.live(&writes, &[1, 2].into(), &[]);
        assert_eq!(
            rules(&checker),
            [Rule::OnePrimary],
            "a member of the cluster never may"
        );
    }

    #[test]
    fn a_restore_binds_later_ones_unless_it_warned() {
        for (has_warned, expected) in [(true, vec![]), (false, vec![Rule::SameRestore])] {
            let mut checker = Checker::new(true);
            checker.restored(("c".to_owned(), 5), Ok([1].into()), has_warned);
            checker.restored(("c".to_owned(), 5), Ok([1, 2].into()), false);
            assert_eq!(rules(&checker), expected);
        }
    }
}
