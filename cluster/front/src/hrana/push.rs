//! Applies a push of a Turso embedded replica once, and by its net effect (ADR 367).
//!
//! The client reads its marker, the number of the last change that the server has. In a second request it sends one batch:
//! BEGIN, the changes behind the marker, the new marker, and COMMIT. So an old marker repeats changes, and a change that
//! fails is never sent again once the marker has passed it.
//!
//! The protocol has no word for a push. It is recognized by the exact texts of `turso_sync_engine` 0.7 and 0.8.
//!
//! | module | contents |
//! |---|---|
//! | `change` | what a step does to which row |
//! | `drops` | the schema changes that a push may not make |
//! | `order`, `cycles` | when each change of a row runs |
//! | `keys` | the foreign keys on which that depends |
//! | `pending`, `moves` | the changes that wait, and those that have left a child with its former parent |
//! | `errors` | which errors drop one change, and which roll the push back |
//! | `kept` | the table of the changes that were dropped |

mod change;
mod cycles;
mod drops;
mod errors;
mod kept;
mod keys;
mod moves;
mod order;
mod pending;

use std::collections::BTreeMap;

use tidegate_engine::ErrorCode;
use tidegate_engine::locking::Isolation;
use tidegate_engine::result::{Params, ResultSet};
use tidegate_engine::{Rights, Value};

use super::request::{Sql, Step};
use crate::error::WireError;
use crate::session::Session;
use change::{Change, Shapes, run};
use cycles::Cycles;
use order::Order;

const BEGIN: &str = "BEGIN IMMEDIATE";
pub(super) const CREATE_MARKERS: &str = "CREATE TABLE IF NOT EXISTS turso_sync_last_change_id (client_id TEXT PRIMARY KEY, pull_gen INTEGER, change_id INTEGER)";
const READ_MARKER: &str =
    "SELECT pull_gen, change_id FROM turso_sync_last_change_id WHERE client_id = ?";
const SET_MARKER: &str = "INSERT INTO turso_sync_last_change_id(client_id, pull_gen, change_id) VALUES (?, ?, ?) ON CONFLICT(client_id) DO UPDATE SET pull_gen=excluded.pull_gen, change_id=excluded.change_id";
/// Added to [`SET_MARKER`]. A push that was held up on its way must not follow its own repetition.
const IF_IT_ADVANCES: &str = " WHERE excluded.pull_gen > pull_gen OR (excluded.pull_gen = pull_gen AND excluded.change_id > change_id)";
/// BEGIN and [`CREATE_MARKERS`] come before the first change.
const OPENING_STEPS: usize = 2;

/// A statement that does not run as its stream would run it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Exception {
    /// The role `write` may create the table of markers.
    CreateMarkers,
    /// A lagging replica must not answer.
    ReadMarker,
}

/// A batch that is a push.
pub(super) struct Push {
    changes: Vec<Change>,
    /// The arguments of [`SET_MARKER`].
    marker: Option<Vec<Value>>,
}

/// A push that has been committed.
pub(super) struct Pushed {
    pub commit: ResultSet,
    /// The errors of the changes that were dropped, by step.
    pub dropped: BTreeMap<usize, WireError>,
}

impl Exception {
    pub fn of(sql: &str, rights: Option<Rights>) -> Option<Self> {
        match sql {
            CREATE_MARKERS if rights == Some(Rights::Write) => Some(Self::CreateMarkers),
            READ_MARKER => Some(Self::ReadMarker),
            _ => None,
        }
    }

    pub async fn execute(
        self,
        session: &mut Session,
        sql: &str,
        params: Params,
        wants_rows: bool,
    ) -> Result<ResultSet, WireError> {
        let mut changed = session.for_a_moment();
        match self {
            Self::CreateMarkers => changed.set_rights(Rights::Schema),
            Self::ReadMarker => changed.ask_for_newest(),
        }
        changed.execute_patiently(sql, params, wants_rows).await
    }
}

impl Push {
    pub fn is_one(steps: &[Step]) -> bool {
        matches!(steps, [first, second, .., last] if [first, second, last].map(text) == [BEGIN, CREATE_MARKERS, "COMMIT"])
            && steps
                .iter()
                .all(|it| !text(it).is_empty() && it.statement.named_args.is_empty())
    }

    /// The steps must have passed [`Self::is_one`].
    pub fn new(mut steps: Vec<Step>) -> Self {
        steps.pop();
        let marker = steps.pop_if(|step| text(step) == SET_MARKER);
        let mut shapes = Shapes::default();
        let change = |(at, step): (usize, Step)| Change {
            at,
            shape: shapes.of(text(&step), step.statement.args.len()),
            values: step.statement.args,
        };
        Self {
            changes: steps
                .into_iter()
                .enumerate()
                .skip(OPENING_STEPS)
                .map(change)
                .collect(),
            marker: marker.map(|step| step.statement.args),
        }
    }

    /// After an error the push has been rolled back, so that the client sends all of it again.
    pub async fn apply(
        mut self,
        session: &mut Session,
        rights: Option<Rights>,
    ) -> Result<Pushed, WireError> {
        let mut cycles = Cycles::default();
        loop {
            let error = match self.attempt(session, rights, &mut cycles).await {
                Ok(pushed) => return Ok(pushed),
                Err(error) => error,
            };
            session.roll_back().await;
            if !cycles.wants_another_attempt() {
                return Err(errors::with_way_out(error));
            }
        }
    }

    async fn attempt(
        &mut self,
        session: &mut Session,
        rights: Option<Rights>,
        cycles: &mut Cycles,
    ) -> Result<Pushed, WireError> {
        self.begin(session, rights).await?;
        let drops = drops::check(session, &mut self.changes).await?;
        let mut order = Order::new(session);
        for part in self
            .changes
            .chunk_by(|a, b| !a.is_barrier() && !b.is_barrier())
        {
            order.take(part).await?;
            cycles.settle(&mut order).await?;
        }
        let dropped = order.dropped;
        if let Some(error) = dropped.values().next().filter(|_| drops) {
            return Err(drops::incomplete(error));
        }
        let client = self.marker.as_ref().and_then(|it| it.first());
        kept::keep(session, client, &self.changes, &dropped).await?;
        let commit = run(session, "COMMIT", &[]).await;
        let commit = commit.inspect_err(|error| cycles.note_refused_commit(error))?;
        Ok(Pushed { commit, dropped })
    }

    /// Opens the transaction, and advances the marker in it.
    async fn begin(&self, session: &mut Session, rights: Option<Rights>) -> Result<(), WireError> {
        let begin = match session.is_whole(BEGIN, ["COMMIT"].into_iter()) {
            true => Isolation::Serial.begin_sql(),
            false => BEGIN,
        };
        run(session, begin, &[]).await?;
        if self.changes.iter().any(Change::is_barrier) {
            // The client's file has stored its definitions already. A primary of 0.5.0 refuses the PRAGMA, and needs none.
            let kept = run(session, "PRAGMA tidegate_strict_definitions = OFF", &[]).await;
            if let Some(error) = kept.err().filter(|it| !errors::is_refusal(it)) {
                return Err(error);
            }
        }
        match Exception::of(CREATE_MARKERS, rights) {
            Some(it) => {
                Box::pin(it.execute(session, CREATE_MARKERS, Params::default(), false)).await?
            }
            None => run(session, CREATE_MARKERS, &[]).await?,
        };
        if let Some(marker) = &self.marker
            && run(session, &[SET_MARKER, IF_IT_ADVANCES].concat(), marker)
                .await?
                .changes
                == 0
        {
            let message = "another request has applied this push meanwhile: push again";
            return Err(WireError::new(ErrorCode::BusySnapshot, message));
        }
        Ok(())
    }
}

fn text(step: &Step) -> &str {
    match &step.statement.sql {
        Sql::Text(text) => text,
        Sql::Stored(_) => "",
    }
}
