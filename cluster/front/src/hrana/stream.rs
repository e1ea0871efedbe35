//! A stream: one session with the texts stored on it, and how it answers requests.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use std::time::Instant;

use axum::body::Bytes;
use tidegate_access::auth::Who;
use tidegate_engine::ErrorCode;
use tidegate_engine::activity::{Activity, Client, Protocol};
use tidegate_engine::locking::Isolation;
use tidegate_engine::memory::claims::kept::{Kept, Total};
use tidegate_engine::memory::{Reservation, UNCOUNTED_BYTES};
use tidegate_engine::result::{Described, Params, ResultSet};
use tidegate_engine::session::SessionState;
use tidegate_engine::{Freshness, Rights, Seq, Value};
use tidegate_replica::wire::Step as Ahead;

use super::baton::{self, Holds};
use super::condition::Condition;
use super::push::{Exception, Push};
use super::request::{Batch, Request, Sql, Statement, Step};
use super::response;
use super::{AHEAD_BYTES_MAX, AHEAD_STEPS_MAX, Dialect};
use crate::authentication::note_refused;
use crate::error::WireError;
use crate::position::Position;
use crate::results;
use crate::session::{Session, Settings, begins_with};

/// Most texts stored on one stream (one connection of a WebSocket).
const STORED_SQL_MAX: usize = 1_024;
/// Most bytes of them.
const STORED_SQL_BYTES_MAX: usize = 16 << 20;
/// A stream stores this much even while the node's total is ample, because clients that cache texts expect no refusal.
const STORED_SQL_MODEST_BYTES: usize = 512 << 10;
/// A stored text takes this much beside its bytes.
const TEXT_BYTES: usize = 64;

/// The texts of all streams and WebSockets.
static STORED_SQL: Total = Total::new();

/// Texts stored by number.
#[derive(Debug)]
pub struct StoredSql {
    texts: HashMap<i32, Arc<str>>,
    bytes: usize,
    memory: Kept,
}

/// One client's line of requests.
pub struct Stream {
    pub(super) session: Session,
    /// Of a fresh session.
    initial: Settings,
    pub(super) stored: StoredSql,
    /// The stream that it goes on for had values of its own, and they are lost.
    forgot_values: bool,
    /// Whose it is; nobody else's batons find it.
    owner: Option<Arc<str>>,
    /// As last set through this stream.
    rights: Option<Rights>,
}

/// A reply under construction.
pub struct Reply {
    /// The bytes so far.
    pub out: Vec<u8>,
    /// How values are written.
    pub dialect: Dialect,
    /// The newest position that an answer stands for.
    pub position: Option<Seq>,
    /// The same with its epoch.
    pub(crate) made_at: Option<Position>,
    /// This node has applied what the answers stand for.
    pub applied: bool,
    /// The answer was given before, under the same key.
    pub replayed: bool,
    bytes_max: usize,
    /// For its bytes, and for the result that is being written.
    memory: Reservation,
}

impl Reply {
    /// An empty reply that may grow to about this size.
    pub fn new(dialect: Dialect, bytes_max: usize) -> Self {
        Self {
            out: Vec::with_capacity(512),
            dialect,
            position: None,
            made_at: None,
            applied: true,
            replayed: false,
            bytes_max,
            memory: Reservation::default(),
        }
    }

    /// Takes the bytes so far. They are counted until they have been sent.
    pub(super) fn take_bytes(&mut self) -> Bytes {
        results::counted(std::mem::take(&mut self.out), self.take_memory())
    }

    /// For a result that is not written at once.
    pub(super) fn take_memory(&mut self) -> Reservation {
        std::mem::take(&mut self.memory)
    }

    /// Refuses to run more once the reply is full. Earlier results are in its bytes by now, so only
    /// those stay reserved.
    fn check_size(&mut self) -> Result<(), WireError> {
        let bytes = self.out.len();
        let counted = if bytes > UNCOUNTED_BYTES { bytes } else { 0 };
        if !self.memory.try_resize(counted) {
            return Err(results::no_memory_for_reply());
        }
        if bytes <= self.bytes_max {
            return Ok(());
        }
        Err(WireError::new(
            ErrorCode::TooLarge,
            format!(
                "the reply already holds more than {} bytes: send fewer statements at a time. \
                 This one was not run",
                self.bytes_max
            ),
        ))
    }
}

impl Default for StoredSql {
    fn default() -> Self {
        Self {
            texts: HashMap::new(),
            bytes: 0,
            memory: STORED_SQL.holder(),
        }
    }
}

impl StoredSql {
    /// Stores a text; a number in use is replaced.
    pub fn store(&mut self, id: i32, sql: String) -> Result<(), WireError> {
        self.close(id);
        if self.texts.len() >= STORED_SQL_MAX || self.bytes + sql.len() > STORED_SQL_BYTES_MAX {
            return Err(WireError::new(
                ErrorCode::TooLarge,
                format!(
                    "a stream stores at most {STORED_SQL_MAX} texts and {STORED_SQL_BYTES_MAX} \
                     bytes: close some first"
                ),
            ));
        }
        let is_excessive = self.bytes > STORED_SQL_MODEST_BYTES && STORED_SQL.is_ample();
        if is_excessive || !STORED_SQL.has_room(sql.len()) {
            return Err(WireError::new(
                ErrorCode::Overloaded,
                "this node has no memory for more stored SQL: send the text with its statement, close texts and \
                 streams that are no longer needed, or raise the node's memory (node.memory)",
            ));
        }
        self.bytes += sql.len();
        self.texts.insert(id, sql.into());
        self.count();
        Ok(())
    }

    /// Forgets a text; an unknown number is no error.
    pub fn close(&mut self, id: i32) {
        if let Some(sql) = self.texts.remove(&id) {
            self.bytes -= sql.len();
            self.count();
        }
    }

    /// Returns the memory that the texts take.
    pub(super) fn kept_bytes(&self) -> usize {
        self.memory.bytes()
    }

    fn count(&mut self) {
        (self.memory).resize(self.bytes + self.texts.capacity() * TEXT_BYTES);
    }

    /// Like [`Self::resolve`], without the cost of an error.
    pub(super) fn find<'a>(&'a self, sql: &'a Sql) -> Option<&'a Arc<str>> {
        match sql {
            Sql::Text(text) => Some(text),
            Sql::Stored(id) => self.texts.get(id),
        }
    }

    /// The text, given or stored.
    pub fn resolve<'a>(&'a self, sql: &'a Sql) -> Result<&'a Arc<str>, WireError> {
        match sql {
            Sql::Text(text) => Ok(text),
            Sql::Stored(id) => self.texts.get(id).ok_or_else(|| {
                WireError::new(ErrorCode::Error, format!("no SQL text is stored as {id}"))
            }),
        }
    }
}

impl Stream {
    /// Around a fresh session.
    pub fn new(mut session: Session) -> Self {
        session.end_if_it_joins_databases();
        Self {
            initial: session.settings(),
            session,
            stored: StoredSql::default(),
            forgot_values: false,
            owner: None,
            rights: None,
        }
    }

    /// The same, for a client of this name.
    pub fn owned_by(self, owner: Option<Arc<str>>) -> Self {
        Self { owner, ..self }
    }

    /// Lists it among the node's sessions, unless it is listed already.
    pub(crate) fn list(&mut self, who: &Who, address: Option<IpAddr>, slow_from: Duration) {
        if !self.session.has_activity() {
            let activity = Activity::new(Client {
                protocol: Protocol::Hrana,
                address: address.map(|address| address.to_canonical()),
                token: who.name.clone(),
                rights: who.role.rights(),
                origin: None,
            });
            activity.set_slow_threshold(slow_from);
            self.session.set_activity(activity);
        }
    }

    /// Whose it is, if authentication was required.
    pub fn owner(&self) -> Option<&str> {
        self.owner.as_deref()
    }

    /// What it runs from now on may do no more than this.
    pub fn set_rights(&mut self, rights: Rights) {
        self.rights = Some(rights);
        self.session.set_rights(rights);
    }

    /// See [`Session::set_inspecting`].
    pub(crate) fn set_inspecting(&mut self, inspects: bool) {
        self.session.set_inspecting(inspects);
    }

    /// See [`Session::set_freshness`].
    pub(crate) fn set_freshness(&mut self, level: Freshness) {
        self.session.set_freshness(level);
    }

    /// See [`Session::arrive`].
    pub(crate) async fn arrive(&mut self) {
        self.session.arrive().await;
    }

    /// What of the session outlives the stream.
    pub fn state(&self) -> SessionState {
        self.session.state()
    }

    /// Goes on where another stream of the same client ended.
    pub fn restore(&mut self, state: SessionState) {
        self.session.restore(state);
    }

    /// From here on, who asks for what a lost stream answered is told that it is lost.
    pub fn forget_values(&mut self) {
        self.forgot_values = true;
    }

    /// What a fresh stream with the same settings, on any node, would need to do as well.
    pub fn holds(&self) -> Holds {
        match self.is_stateless() {
            true if self.forgot_values => Holds::NewValues,
            true => Holds::Values(self.state().values),
            false => Holds::State,
        }
    }

    /// Returns its settings, unless they are those of a fresh stream.
    pub(super) fn own_settings(&self) -> Option<Settings> {
        Some(self.session.settings()).filter(|now| *now != self.initial)
    }

    /// Goes on with the settings that a baton carries.
    pub(crate) fn take_settings_of(&mut self, baton: &str) {
        if let (_, Some(settings)) = baton::split(baton) {
            self.session.set_settings(settings);
        }
    }

    /// The next statement happens once, however often it is sent under this key.
    pub fn set_key(&mut self, key: String) {
        self.session.set_key(key);
    }

    /// True while no transaction is open.
    pub fn is_autocommit(&self) -> bool {
        self.session.is_autocommit()
    }

    /// True when nothing would be missed if the stream were closed between two requests.
    pub fn is_stateless(&self) -> bool {
        self.is_autocommit() && self.stored.texts.is_empty() && !self.session.has_temporary_tables()
    }

    /// See [`Session::let_go`].
    pub(crate) fn let_go(&mut self) -> bool {
        self.session.let_go()
    }

    /// See [`Session::epoch`].
    pub(crate) fn epoch(&self) -> Option<u64> {
        self.session.epoch()
    }

    /// See [`Session::pin`].
    pub(crate) fn pin(&mut self) {
        self.session.pin();
    }

    /// False once it has let go.
    pub(crate) fn holds_engine(&self) -> bool {
        self.session.holds_engine()
    }

    /// Before a request, if it may have let go.
    pub(crate) async fn take_hold(&mut self) {
        self.session.take_hold(Instant::now()).await;
    }

    /// Rolls back what is open. Its client may still rely on a `PRAGMA foreign_keys = OFF` that it has not taken back.
    pub async fn close(mut self) {
        if self.initial.has_foreign_keys() && !self.state().foreign_keys {
            Box::pin(self.session.report_lost_pragma()).await;
        }
        self.session.close().await;
    }

    /// Answers one request of a pipeline with one result.
    pub async fn answer(&mut self, request: Request, reply: &mut Reply) {
        let start = reply.out.len();
        if let Err(error) = self.try_answer(request, reply).await {
            reply.out.truncate(start);
            response::write_failed(&mut reply.out, &error);
        }
    }

    /// Runs one statement.
    pub async fn execute(
        &mut self,
        statement: Statement,
        reply: &mut Reply,
    ) -> Result<ResultSet, WireError> {
        self.session.rows_scanned = Some(0);
        reply.check_size()?;
        let sql = self.stored.resolve(&statement.sql)?;
        if self.forgot_values && asks_for_values(sql) {
            return Err(WireError::new(
                ErrorCode::StreamLost,
                "the values of `last_insert_rowid()` and `changes()` are lost: this node was restarted, or the \
                 stream began on another node. The statement's own response contained both",
            ));
        }
        let params = Params {
            positional: statement.args,
            named: statement.named_args,
        };
        let (session, wants_rows) = (&mut self.session, statement.want_rows);
        let outcome = match Exception::of(sql, self.rights) {
            Some(it) => Box::pin(it.execute(session, sql, params, wants_rows)).await,
            None => session.execute_patiently(sql, params, wants_rows).await,
        };
        self.note(outcome, reply)
    }

    /// The same for a cursor. True means that [`Self::next_rows`] has more.
    pub(super) async fn execute_for_cursor(
        &mut self,
        statement: Statement,
        reply: &mut Reply,
    ) -> Result<(ResultSet, bool), WireError> {
        // A cursor waits for its client between steps, so each step claims for itself.
        let _memory = self.admit(|cost| cost.statement(&statement)).await?;
        self.session.is_for_cursor = true;
        let outcome = self.execute(statement, reply).await;
        self.session.is_for_cursor = false;
        outcome.map(|result| (result, self.session.has_more_rows()))
    }

    /// See [`Session::next_rows`].
    pub(super) async fn next_rows(&mut self, reply: &mut Reply) -> Result<ResultSet, WireError> {
        let outcome = self.session.next_rows().await;
        self.note(outcome, reply)
    }

    /// See [`Session::abandon_rows`].
    pub(super) async fn abandon_rows(&mut self) {
        if self.session.has_more_rows() {
            self.session.abandon_rows().await;
        }
    }

    fn is_exempt(&self, sql: &str) -> bool {
        Exception::of(sql, self.rights) == Some(Exception::CreateMarkers)
    }

    /// What an answer says of the whole reply.
    fn note(
        &mut self,
        outcome: Result<ResultSet, WireError>,
        reply: &mut Reply,
    ) -> Result<ResultSet, WireError> {
        reply.applied &= self.session.is_applied();
        reply.memory.merge(self.session.take_result_memory());
        let result = outcome.inspect_err(|error| self.note_told(error))?;
        self.forgot_values &= result.last_insert_rowid.is_none();
        reply.position = reply.position.max(result.position);
        reply.made_at = reply.made_at.max(self.session.made_at(result.position));
        reply.replayed |= result.replayed;
        Ok(result)
    }

    fn note_told(&mut self, error: &WireError) {
        note_refused(self.owner(), error);
        self.session.note_told(error);
    }

    /// The first step that runs whatever becomes of others, and may not. Then it is answered, and nothing of the batch
    /// runs: a part of it would be left otherwise.
    pub fn forbidden(&self, steps: &[Step]) -> Option<usize> {
        let is_forbidden = |step: &Step| {
            let sql = self.stored.resolve(&step.statement.sql);
            step.condition.is_none()
                && sql.is_ok_and(|sql| !self.session.may_run(sql) && !self.is_exempt(sql))
        };
        steps.iter().position(is_forbidden)
    }

    /// Makes the transactions serial that begin and commit among these statements of one request.
    pub(super) fn spare_conflicts<'s>(&self, statements: impl Iterator<Item = &'s mut Statement>) {
        let mut all = Vec::from_iter(statements);
        for at in 0..all.len().saturating_sub(1) {
            let text = |statement: &Statement| self.stored.resolve(&statement.sql).ok().cloned();
            let behind = all[at + 1..].iter();
            let behind =
                behind.filter_map(|it| self.stored.resolve(&it.sql).ok().map(|sql| &**sql));
            if text(all[at]).is_some_and(|first| self.session.is_whole(&first, behind)) {
                all[at].sql = Sql::Text(Isolation::Serial.begin_sql().into());
            }
        }
    }

    /// This statement, and those behind it that run if it succeeds. None while the session asks nobody else.
    fn run_from(&self, index: usize, first: &Statement, rest: &VecDeque<Step>) -> Vec<Ahead> {
        if !self.session.runs_ahead() || self.forgot_values {
            return Vec::new();
        }
        let follows =
            |(at, step): &(usize, &Step)| step.condition == Some(Condition::Ok(index + at));
        let behind = rest.iter().enumerate().take_while(follows);
        let all = std::iter::once(first).chain(behind.map(|(_, step)| &step.statement));
        let mut bytes = 0;
        let steps = all.take(AHEAD_STEPS_MAX).map_while(|statement| {
            let sql = self.stored.resolve(&statement.sql).ok()?;
            self.session
                .goes_on_behind(sql)
                .then(|| self.copy_of(statement, &mut bytes))?
        });
        steps.collect()
    }

    /// Returns the steps that run if all succeed, up to the first COMMIT of a batch that begins a transaction.
    fn whole_of(&self, steps: &[Step]) -> Option<Vec<Ahead>> {
        let is = |step: &Step, words| {
            self.stored
                .resolve(&step.statement.sql)
                .is_ok_and(|sql| begins_with(sql, words))
        };
        steps
            .first()
            .filter(|first| is(first, &["BEGIN"][..]) && !self.forgot_values)?;
        let commit = steps.iter().position(|step| is(step, &["COMMIT", "END"]))?;
        let (succeeded, mut bytes) = (vec![true; commit], 0);
        let copies = steps[..=commit].iter().enumerate().map(|(at, step)| {
            let runs = step
                .condition
                .as_ref()
                .is_none_or(|it| it.holds(&succeeded, at == 0));
            runs.then(|| self.copy_of(&step.statement, &mut bytes))?
        });
        copies.collect()
    }

    /// Tries such a transaction at once, and returns the outcomes of all its steps or of none.
    async fn run_whole(&mut self, steps: &[Step]) -> Vec<Result<ResultSet, WireError>> {
        let Some(whole) = self.whole_of(steps) else {
            return Vec::new();
        };
        let count = whole.len();
        match Box::pin(self.session.execute_whole_batch(whole)).await {
            // Clients look for it at different steps, and none of them may run by itself.
            failed if failed.len() == 1 => vec![failed[0].clone(); count],
            outcomes => outcomes,
        }
    }

    /// Copies a statement for a call that has so many bytes already, if it fits.
    fn copy_of(&self, statement: &Statement, bytes: &mut usize) -> Option<Ahead> {
        let sql = self.stored.resolve(&statement.sql).ok()?;
        let named = statement.named_args.iter().map(|(_, value)| value);
        let values = statement.args.iter().chain(named);
        *bytes += sql.len() + values.map(Value::size_bytes).sum::<usize>();
        (*bytes <= AHEAD_BYTES_MAX && !self.is_exempt(sql)).then(|| Ahead {
            sql: sql.to_string(),
            options: Default::default(),
            params: Params {
                positional: statement.args.clone(),
                named: statement.named_args.clone(),
            },
            wants_rows: statement.want_rows,
        })
    }

    /// Runs a batch and writes `{"step_results":…,"step_errors":…}`.
    pub async fn batch(&mut self, mut batch: Batch, reply: &mut Reply) {
        if Push::is_one(&batch.steps) {
            return Box::pin(self.push(batch.steps, reply)).await;
        }
        self.spare_conflicts(batch.steps.iter_mut().map(|step| &mut step.statement));
        let mut succeeded = Vec::with_capacity(batch.steps.len());
        let mut errors = Vec::new();
        let forbidden = self.forbidden(&batch.steps);
        let mut ahead = VecDeque::new();
        if forbidden.is_none() && reply.check_size().is_ok() {
            self.session.rows_scanned = Some(0);
            ahead = self.run_whole(&batch.steps).await.into();
        }
        let mut steps: VecDeque<Step> = batch.steps.into();
        reply.out.extend_from_slice(br#"{"step_results":["#);
        while let Some(step) = steps.pop_front() {
            let index = succeeded.len();
            if index > 0 {
                reply.out.push(b',');
                errors.push(b',');
            }
            let runs = forbidden.is_none_or(|only| only == index)
                && step
                    .condition
                    .is_none_or(|c| c.holds(&succeeded, self.is_autocommit()));
            if runs && ahead.is_empty() && reply.check_size().is_ok() {
                let run = self.run_from(index, &step.statement, &steps);
                self.session.rows_scanned = Some(0);
                ahead = self.session.execute_ahead(run).await.into();
            }
            let outcome = match (runs, ahead.pop_front()) {
                (_, Some(outcome)) => Some(self.note(outcome, reply)),
                (true, None) => Some(self.execute(step.statement, reply).await),
                (false, None) => None,
            };
            succeeded.push(matches!(outcome, Some(Ok(_))));
            match &outcome {
                Some(Ok(result)) => {
                    // Steps that have run together report their sum with the last result.
                    let is_last = !matches!(ahead.front(), Some(Ok(_)));
                    response::write_scanned_result(
                        &mut reply.out,
                        result,
                        self.rows_scanned()
                            .map(|rows| if is_last { rows } else { 0 }),
                        reply.dialect,
                    );
                }
                _ => reply.out.extend_from_slice(b"null"),
            }
            match &outcome {
                Some(Err(error)) => error.write(&mut errors),
                _ => errors.extend_from_slice(b"null"),
            }
        }
        reply.out.extend_from_slice(br#"],"step_errors":["#);
        reply.out.append(&mut errors);
        reply.out.extend_from_slice(b"]}");
    }

    /// Clients read only the errors of a push. They overlook those of some steps, but not that of the COMMIT.
    async fn push(&mut self, steps: Vec<Step>, reply: &mut Reply) {
        let last = steps.len() - 1;
        let (commit, mut errors) =
            match Push::new(steps).apply(&mut self.session, self.rights).await {
                Ok(pushed) => (Ok(pushed.commit), pushed.dropped),
                Err(error) => (Err(error), BTreeMap::new()),
            };
        errors.values().for_each(|error| self.note_told(error));
        let commit = self.note(commit, reply);
        reply.out.extend_from_slice(br#"{"step_results":["#);
        reply.out.extend(b"null,".repeat(last));
        match commit {
            Ok(result) => response::write_result(&mut reply.out, &result, reply.dialect),
            Err(error) => {
                errors.insert(last, error);
                reply.out.extend_from_slice(b"null");
            }
        }
        reply.out.extend_from_slice(br#"],"step_errors":["#);
        for at in 0..=last {
            match errors.get(&at) {
                Some(error) => error.write(&mut reply.out),
                None => reply.out.extend_from_slice(b"null"),
            }
            reply.out.push(if at < last { b',' } else { b']' });
        }
        reply.out.push(b'}');
    }

    /// Returns the rows that the last statement has scanned, with those that ran together with it.
    pub(crate) fn rows_scanned(&self) -> Option<u64> {
        self.session.rows_scanned
    }

    /// Runs a script.
    pub async fn sequence(&mut self, sql: &Sql, reply: &mut Reply) -> Result<(), WireError> {
        let sql = self.stored.resolve(sql)?;
        let outcome = self.session.execute_script(sql).await;
        reply.made_at = reply.made_at.max(self.session.made_at(None));
        reply.applied &= self.session.is_applied();
        outcome.inspect_err(|error| self.note_told(error))
    }

    /// Describes a statement.
    pub async fn describe(&mut self, sql: &Sql) -> Result<Described, WireError> {
        let sql = self.stored.resolve(sql)?;
        self.session.describe_patiently(sql).await
    }

    async fn try_answer(&mut self, request: Request, reply: &mut Reply) -> Result<(), WireError> {
        match request {
            Request::Execute(statement) => {
                let result = self.execute(statement, reply).await?;
                let dialect = reply.dialect;
                response::write_ok(&mut reply.out, "execute", |out| {
                    out.extend_from_slice(br#","result":"#);
                    response::write_scanned_result(out, &result, self.rows_scanned(), dialect);
                });
            }
            Request::Batch(batch) => {
                let head = br#"{"type":"ok","response":{"type":"batch","result":"#;
                reply.out.extend_from_slice(head);
                self.batch(batch, reply).await;
                reply.out.extend_from_slice(b"}}");
            }
            Request::Sequence(sql) => {
                self.sequence(&sql, reply).await?;
                response::write_ok(&mut reply.out, "sequence", |_| ());
            }
            Request::Describe(sql) => {
                reply.check_size()?;
                let described = self.describe(&sql).await?;
                response::write_ok(&mut reply.out, "describe", |out| {
                    out.extend_from_slice(br#","result":"#);
                    response::write_described(out, &described);
                });
            }
            Request::StoreSql(id, sql) => {
                self.stored.store(id, sql)?;
                response::write_ok(&mut reply.out, "store_sql", |_| ());
            }
            Request::CloseSql(id) => {
                self.stored.close(id);
                response::write_ok(&mut reply.out, "close_sql", |_| ());
            }
            Request::GetAutocommit => {
                let autocommit = self.is_autocommit();
                response::write_ok(&mut reply.out, "get_autocommit", |out| {
                    response::write_flag(out, "is_autocommit", autocommit);
                });
            }
            Request::Close => response::write_ok(&mut reply.out, "close", |_| ()),
        }
        Ok(())
    }
}

/// True for a text that may call a function which answers for the session.
fn asks_for_values(sql: &str) -> bool {
    let text = sql.to_ascii_lowercase();
    text.contains("last_insert_rowid") || text.contains("changes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_texts_are_found_replaced_forgotten_and_bounded() {
        let mut stored = StoredSql::default();
        stored.store(1, "SELECT 1".into()).expect("space");
        stored.store(1, "SELECT 2".into()).expect("replaces");
        let found = stored.resolve(&Sql::Stored(1)).map(|sql| &**sql);
        assert_eq!(found, Ok("SELECT 2"));
        stored.close(1);
        stored.close(1);
        assert!(stored.resolve(&Sql::Stored(1)).is_err());
        assert_eq!(stored.bytes, 0);
        let large = "x".repeat(STORED_SQL_BYTES_MAX);
        stored.store(2, large).expect("just fits");
        assert!(stored.store(3, "y".into()).is_err());
    }
}
