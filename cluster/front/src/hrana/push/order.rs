//! When each change of a push runs. Changes run in the client's order, with two exceptions.
//!
//! A DELETE is **held** if its row is inserted again, which then updates it, or if later changes may give its children
//! another parent. A change that fails **waits**, takes up the later changes of its row, and is tried again at the end.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::sync::Arc;

use tidegate_engine::ErrorCode;
use tidegate_engine::Value;
use tidegate_engine::result::ResultSet;
use tidegate_replica::wire::Step as Ahead;
use tidegate_sql::names::quote;

use super::change::{Change, Row, Verb, params, run};
use super::errors;
use super::keys::{Keys, Reference};
use super::moves::Moves;
use super::pending::{Pending, Sequel, look_ahead};
use crate::error::WireError;
use crate::hrana::{AHEAD_BYTES_MAX, AHEAD_STEPS_MAX};
use crate::session::Session;

/// Most passes over the waiting changes at a time. A longer chain of them is treated as a cycle.
const PASSES_MAX: usize = 6;

/// The number of rows that a statement has changed, or an error for which its change may be dropped.
type Outcome = Result<u64, WireError>;

pub(super) struct Order<'s> {
    pub session: &'s mut Session,
    /// The held and the waiting changes, by step. A row has at most one.
    pub pending: BTreeMap<usize, Pending>,
    pub steps: HashMap<Row, usize>,
    pub held: HashSet<usize>,
    /// The tables that may have a held DELETE.
    held_tables: HashSet<String>,
    moves: Moves,
    /// The step of the last INSERT or UPDATE of each table.
    last_writes: HashMap<String, usize>,
    /// The errors of the changes that were given up, by step.
    pub dropped: BTreeMap<usize, WireError>,
    /// The first error of a schema statement that was not allowed.
    refused: Option<WireError>,
    keys: Option<Arc<Keys>>,
    /// The outcomes of the next changes, which a replica has sent to the primary together.
    ahead: VecDeque<Result<ResultSet, WireError>>,
}

impl<'s> Order<'s> {
    pub fn new(session: &'s mut Session) -> Self {
        Self {
            session,
            pending: BTreeMap::new(),
            steps: HashMap::new(),
            held: HashSet::new(),
            held_tables: HashSet::new(),
            moves: Moves::default(),
            last_writes: HashMap::new(),
            dropped: BTreeMap::new(),
            refused: None,
            keys: None,
            ahead: VecDeque::new(),
        }
    }

    /// Runs each change, or leaves it pending.
    pub async fn take(&mut self, changes: &[Change]) -> Result<(), WireError> {
        let sequels = look_ahead(changes);
        let writes = changes
            .iter()
            .filter(|it| matches!(it.shape.verb, Verb::Insert | Verb::Update));
        for write in writes {
            self.last_writes.insert(write.shape.table.clone(), write.at);
        }
        let mut rest = changes.iter().zip(&sequels).enumerate();
        while let Some((index, (change, &sequel))) = rest.next() {
            if self.replace_by_row_id(&changes[index..]).await? {
                rest.next();
                continue;
            }
            self.send_ahead(&changes[index..], &sequels[index..]).await;
            match (change.shape.verb, change.row()) {
                (Verb::Delete, Some(row)) => {
                    self.withdraw(&row);
                    if self.must_hold(change, sequel).await? {
                        self.held.insert(change.at);
                        self.held_tables.insert(change.shape.table.clone());
                        self.keep(Pending::new(change.clone(), sequel.returns));
                    } else {
                        self.note_waiting_moves(change).await?;
                        self.attempt(Pending::new(change.clone(), false)).await?;
                    }
                }
                (Verb::Update, Some(row)) => self.update(change, row).await?,
                (Verb::Insert, row) if row.is_some() || change.shape.key.is_empty() => {
                    let pending = match row.and_then(|row| self.withdraw(&row)) {
                        Some(earlier) => earlier.followed_by(change),
                        None => Pending::new(change.clone(), false),
                    };
                    self.attempt(pending).await?;
                }
                _ => self.run_in_place(change).await?,
            }
        }
        Ok(())
    }

    /// Tries the waiting changes again, forwards and backwards in turn, until none succeeds.
    pub async fn retry(&mut self) -> Result<(), WireError> {
        for pass in 0..PASSES_MAX {
            let before = self.pending.len();
            let mut steps = Vec::from_iter(self.pending.keys().copied());
            steps.retain(|at| !self.held.contains(at));
            if pass % 2 == 1 {
                steps.reverse();
            }
            self.attempt_steps(steps).await?;
            if self.pending.len() == before {
                break;
            }
        }
        Ok(())
    }

    /// Runs the held DELETEs, each in its place among the waiting changes.
    pub async fn release(&mut self) -> Result<(), WireError> {
        if self.held.is_empty() {
            return Ok(());
        }
        self.attempt_steps(Vec::from_iter(self.pending.keys().copied()))
            .await?;
        self.retry().await
    }

    /// Runs the parts of merged changes one by one, so that a part that fails does not take the others with it.
    pub async fn salvage(&mut self) -> Result<(), WireError> {
        let merged = self.pending.values_mut().filter(|it| !it.parts.is_empty());
        let merged = Vec::from_iter(merged.map(|it| std::mem::take(&mut it.parts)));
        for parts in merged.iter().rev() {
            let mut has_written = false;
            for (part, has_succeeded) in parts {
                if has_written || !has_succeeded {
                    has_written |= self
                        .execute(part, &part.shape.sql, &part.values)
                        .await?
                        .is_ok();
                }
            }
        }
        if merged.is_empty() {
            Ok(())
        } else {
            self.retry().await
        }
    }

    /// Drops the changes that still wait.
    pub fn give_up(&mut self) {
        self.steps = HashMap::new();
        for pending in std::mem::take(&mut self.pending).into_values() {
            if let Some(error) = pending.error {
                self.drop_change(&pending.change, error);
            }
        }
    }

    pub async fn attempt_steps(&mut self, steps: Vec<usize>) -> Result<(), WireError> {
        for at in steps {
            if self.pending.get(&at).is_some_and(|it| it.may_pass)
                && let Some(pending) = self.remove(at)
            {
                self.attempt(pending).await?;
            }
        }
        Ok(())
    }

    pub async fn keys(&mut self) -> Result<Arc<Keys>, WireError> {
        Ok(match &self.keys {
            Some(keys) => keys.clone(),
            None => self
                .keys
                .insert(Arc::new(Keys::read(self.session).await?))
                .clone(),
        })
    }

    /// Runs a statement on behalf of a change. The outer error ends the push.
    pub async fn execute(
        &mut self,
        change: &Change,
        sql: &str,
        values: &[Value],
    ) -> Result<Outcome, WireError> {
        let outcome = match self.ahead.pop_front() {
            Some(outcome) => outcome,
            None => run(self.session, sql, values).await,
        };
        match (
            outcome,
            self.session.is_autocommit() && self.ahead.is_empty(),
        ) {
            (Ok(result), false) => {
                self.moves.follow(change);
                Ok(Ok(result.changes))
            }
            (Err(error), false) => errors::judge(change, error, self.refused.as_ref()).map(Err),
            (Ok(_), true) => Err(WireError::new(
                ErrorCode::Refused,
                "a change has ended the transaction of its push",
            )),
            (Err(error), true) => Err(error),
        }
    }

    /// True if the next two changes replace a parent without a primary key, and have been applied as one.
    async fn replace_by_row_id(&mut self, changes: &[Change]) -> Result<bool, WireError> {
        let [delete, insert, ..] = changes else {
            return Ok(false);
        };
        let (old, new) = (&delete.shape, &insert.shape);
        if (old.verb, new.verb) != (Verb::Delete, Verb::Insert)
            || old.table != new.table
            || !old.key.is_empty()
        {
            return Ok(false);
        }
        let Some(sql) = self.keys().await?.as_update(new) else {
            return Ok(false);
        };
        let values = [&insert.values[..], &delete.values[..]].concat();
        let outcome = self.execute(insert, &sql, &values).await?;
        let is_done = outcome != Ok(0);
        if let Err(error) = outcome {
            self.moves.note(insert, delete.target());
            self.dropped.insert(insert.at, error);
        }
        Ok(is_done)
    }

    async fn must_hold(&mut self, delete: &Change, sequel: Sequel) -> Result<bool, WireError> {
        if sequel.returns && !sequel.is_overtaken {
            return Ok(true);
        }
        let others_wait = self.pending.len() > self.held.len();
        if !others_wait && !sequel.has_writes {
            return Ok(false);
        }
        let (keys, table) = (self.keys().await?, &delete.shape.table);
        if sequel.is_overtaken && keys.resolving.contains(table) {
            return Ok(false);
        }
        let may_move = |it: &Reference| {
            // The cascade also reaches the children of children.
            !keys.to(&it.child).is_empty()
                || self
                    .last_writes
                    .get(&it.child)
                    .is_some_and(|at| *at > delete.at)
        };
        let children_may_move = others_wait || keys.to(table).iter().any(may_move);
        if sequel.returns || !children_may_move || keys.to(table).is_empty() {
            return Ok(sequel.returns);
        }
        // Holding a row without children would only keep its unique values from the changes that follow.
        Ok(others_wait || keys.has_children(self.session, delete).await?)
    }

    async fn update(&mut self, update: &Change, row: Row) -> Result<(), WireError> {
        let afterwards = update.row_afterwards();
        if afterwards.as_ref() != Some(&row) {
            return self.change_key(update, row, afterwards).await;
        }
        let Some(earlier) = self.withdraw(&row) else {
            return self
                .attempt(Pending::new(update.clone(), false))
                .await
                .map(drop);
        };
        if earlier.change.shape.verb == Verb::Delete {
            return self.attempt(earlier).await.map(drop);
        }
        let at = earlier.change.at;
        if !self.attempt(earlier.followed_by(update)).await?
            && !self.has_held_parent(update, true).await?
        {
            // It may give the row another parent before a cascade. The waiting change reports any error.
            let outcome = self
                .execute(update, &update.shape.sql, &update.values)
                .await?;
            if let Some(part) = self.pending.get_mut(&at).and_then(|it| it.parts.last_mut()) {
                part.1 = outcome.is_ok();
            }
        }
        Ok(())
    }

    /// No change may wait under a key that comes to mean another row.
    async fn change_key(
        &mut self,
        update: &Change,
        old: Row,
        new: Option<Row>,
    ) -> Result<(), WireError> {
        for row in new.into_iter().chain([old]) {
            if let Some(earlier) = self.withdraw(&row)
                && !self.attempt(earlier).await?
                && let Some(Pending {
                    change,
                    error: Some(error),
                    ..
                }) = self.withdraw(&row)
            {
                self.drop_change(&change, error);
            }
        }
        self.run_in_place(update).await
    }

    /// Runs a change that cannot wait, because it names no single row.
    async fn run_in_place(&mut self, change: &Change) -> Result<(), WireError> {
        if !change.shape.verb.changes_rows() {
            self.keys = None;
        } else if change.shape.verb == Verb::Delete {
            self.note_waiting_moves(change).await?;
        }
        let outcome = match self.obstacle(change, false).await? {
            Some(error) => Err(error),
            None => {
                self.execute(change, &change.shape.sql, &change.values)
                    .await?
            }
        };
        if let Err(error) = outcome {
            if errors::is_refusal(&error) {
                self.refused.get_or_insert_with(|| error.clone());
            }
            self.drop_change(change, error);
        }
        Ok(())
    }

    /// True if the change has succeeded. Otherwise it waits.
    async fn attempt(&mut self, mut pending: Pending) -> Result<bool, WireError> {
        let (change, shape) = (&pending.change, &pending.change.shape);
        let outcome = if let Some(error) = self.obstacle(change, true).await? {
            Err(error)
        } else if shape.verb == Verb::Delete && pending.is_replacement {
            // Under NOCASE, an INSERT with another spelling of the key has taken the row over.
            let sql = format!(
                "DELETE FROM {} WHERE {}",
                quote(&shape.table),
                shape.condition("BINARY")
            );
            self.execute(change, &sql, &change.values).await?
        } else {
            self.execute(change, &shape.sql, &change.values).await?
        };
        match outcome {
            // A cascade has deleted the row while its UPDATE waited, so the error stands.
            Ok(0) if shape.verb == Verb::Update && pending.error.is_some() => {
                pending.may_pass = false
            }
            Ok(_) => return Ok(true),
            Err(error) => {
                pending.may_pass = !change.is_barrier()
                    && (errors::is_orphan(&error)
                        || errors::taken_key(&error).is_some()
                        || !self.held.is_empty());
                pending.error = Some(error);
            }
        }
        self.keep(pending);
        Ok(false)
    }

    /// Returns the error of a change that must not run now, because a cascade would delete a row that the client has kept.
    async fn obstacle(
        &mut self,
        change: &Change,
        can_wait: bool,
    ) -> Result<Option<WireError>, WireError> {
        if change.shape.verb != Verb::Delete {
            return Ok(self
                .has_held_parent(change, can_wait)
                .await?
                .then(errors::orphan));
        }
        if self.moves.is_empty() {
            return Ok(None);
        }
        let (keys, pending, dropped) = (self.keys().await?, &self.pending, &self.dropped);
        let error_of = |at: usize| {
            dropped
                .get(&at)
                .or_else(|| pending.get(&at)?.error.as_ref())
                .cloned()
        };
        self.moves
            .obstacle(self.session, &keys, change, error_of)
            .await
    }

    /// True if a change refers to a row that the client had deleted or renamed before. It must fail, and not follow that row.
    /// One that cannot wait may refer to a row that will be inserted again.
    async fn has_held_parent(
        &mut self,
        change: &Change,
        can_wait: bool,
    ) -> Result<bool, WireError> {
        if self.held.is_empty() || change.shape.columns.is_empty() {
            return Ok(false);
        }
        let keys = self.keys().await?;
        let parents = keys
            .stored_parents(self.session, change, &self.held_tables)
            .await?;
        let mut steps = parents.iter().filter_map(|row| self.steps.get(row));
        Ok(steps.any(|at| {
            let parent = &self.pending[at];
            *at < change.at
                && match self.held.contains(at) {
                    true => can_wait || !parent.is_replacement,
                    false => keys.is_renamed(change, &parent.change),
                }
        }))
    }

    /// The DELETE of a parent that cannot be held does not learn whether the waiting changes will succeed.
    async fn note_waiting_moves(&mut self, delete: &Change) -> Result<(), WireError> {
        if self.pending.len() > self.held.len()
            && !self.keys().await?.to(&delete.shape.table).is_empty()
        {
            for (_, waiting) in self.pending.range(self.moves.noted_until..) {
                self.moves.note(&waiting.change, waiting.change.target());
            }
            self.moves.noted_until = delete.at;
        }
        Ok(())
    }

    fn drop_change(&mut self, change: &Change, error: WireError) {
        self.moves.note(change, change.target());
        self.dropped.insert(change.at, error);
    }

    /// Saves a replica one round trip for each of the next changes, as far as they are sure to run in their order. The
    /// primary stops at the first error.
    async fn send_ahead(&mut self, changes: &[Change], sequels: &[Sequel]) {
        if !self.ahead.is_empty() || !self.pending.is_empty() || !self.session.runs_ahead() {
            return;
        }
        let (mut steps, mut bytes) = (Vec::new(), 0);
        for (change, sequel) in changes.iter().zip(sequels).take(AHEAD_STEPS_MAX) {
            let (verb, sql) = (change.shape.verb, &change.shape.sql);
            bytes += sql.len() + change.values.iter().map(Value::size_bytes).sum::<usize>();
            if bytes > AHEAD_BYTES_MAX
                || sequel.has_writes
                || (verb == Verb::Delete && !self.moves.is_empty())
                || !verb.changes_rows()
                || !self.session.goes_on_behind(sql)
            {
                break;
            }
            steps.push(Ahead {
                sql: sql.clone(),
                options: Default::default(),
                params: params(&change.values),
                wants_rows: false,
            });
        }
        self.ahead = self.session.execute_ahead(steps).await.into();
    }

    fn keep(&mut self, pending: Pending) {
        let at = pending.change.at;
        // The change may have taken up a move since it was noted.
        if at < self.moves.noted_until && !pending.parts.is_empty() {
            self.moves.note(&pending.change, pending.change.target());
        }
        self.steps.extend(pending.change.row().map(|row| (row, at)));
        self.pending.insert(at, pending);
    }

    fn withdraw(&mut self, row: &Row) -> Option<Pending> {
        self.remove(*self.steps.get(row)?)
    }

    pub fn remove(&mut self, at: usize) -> Option<Pending> {
        let pending = self.pending.remove(&at)?;
        if self.held.remove(&at) && self.held.is_empty() {
            self.held_tables.clear();
        }
        if let Some(row) = pending.change.row() {
            self.steps.remove(&row);
        }
        Some(pending)
    }
}
