//! Makes a push of a Turso embedded replica take effect once.
//!
//! The client reads its marker, the number of the last change that the server has. In a second request it sends one batch:
//! BEGIN, the changes behind the marker, the new marker, and COMMIT. Each step runs while the transaction is open, whatever
//! became of those before. So an old marker repeats changes, and a step that fails is never sent again.
//!
//! The protocol has no word for a push. It is recognized by the exact texts of `turso_sync_engine` 0.7 and 0.8.

use std::collections::HashSet;

use tidegate_engine::Rights;
use tidegate_engine::ddl::fold;
use tidegate_engine::result::{Params, ResultSet};
use tidegate_sql::stored_text::{unquoted, words};

use super::request::{Sql, Step};
use crate::error::WireError;
use crate::session::Session;

const CREATE_MARKERS: &str = "CREATE TABLE IF NOT EXISTS turso_sync_last_change_id (client_id TEXT PRIMARY KEY, pull_gen INTEGER, change_id INTEGER)";
const READ_MARKER: &str =
    "SELECT pull_gen, change_id FROM turso_sync_last_change_id WHERE client_id = ?";
const SET_MARKER: &str = "INSERT INTO turso_sync_last_change_id(client_id, pull_gen, change_id) VALUES (?, ?, ?) ON CONFLICT(client_id) DO UPDATE SET pull_gen=excluded.pull_gen, change_id=excluded.change_id";
/// Added to [`SET_MARKER`]. A push that was held up on its way must not follow its own repetition.
const IF_IT_ADVANCES: &str = " WHERE excluded.pull_gen > pull_gen OR (excluded.pull_gen = pull_gen AND excluded.change_id > change_id)";
/// How errors name a table or a column that does not exist.
const MISSING: [&str; 3] = ["no such table", "no such column", "has no column"];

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
    /// The step that sets the marker.
    marker_at: Option<usize>,
    /// A statement was not allowed, so the server may lack a table or a column that later rows need.
    lacks_schema: bool,
    /// It drops a table or a column, whose rows the other changes may be meant to save.
    drops: bool,
    /// The step that drops a column behind changes of its table. The client has named their columns as they stand after it.
    misnames_at: Option<usize>,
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
    /// `None` for any other batch. Otherwise its marker can only advance from now on.
    pub fn guard(steps: &mut [Step]) -> Option<Self> {
        steps.get(1).filter(|step| text(step) == CREATE_MARKERS)?;
        let marker_at = steps.iter().rposition(|step| text(step) == SET_MARKER);
        if let Some(at) = marker_at {
            steps[at].statement.sql = Sql::Text([SET_MARKER, IF_IT_ADVANCES].concat().into());
        }
        let (mut drops, mut misnames_at, mut written) = (false, None, HashSet::new());
        for (at, sql) in steps.iter().map(text).enumerate() {
            match Vec::from_iter(head(sql).iter().map(String::as_str))[..] {
                ["update", table, ..] | ["insert" | "delete", _, table, ..] => {
                    written.insert(table.to_owned());
                }
                ["drop", "table", ..] => drops = true,
                ["alter", "table", table, "drop", ..]
                | ["alter", "table", _, ".", table, "drop"] => {
                    drops = true;
                    misnames_at = misnames_at.or(written.contains(table).then_some(at));
                }
                _ => {}
            }
        }
        Some(Self {
            marker_at,
            lacks_schema: false,
            drops,
            misnames_at,
        })
    }

    /// An error if the push must be rolled back after this step, so that the client sends all of it again.
    ///
    /// While its transaction is open, it goes on past a change that can never succeed, which would block all later pushes.
    pub fn check(
        &mut self,
        index: usize,
        outcome: &Result<ResultSet, WireError>,
        is_open: bool,
    ) -> Result<(), WireError> {
        let error = match outcome {
            Ok(result) if self.marker_at == Some(index) && result.changes == 0 => {
                let message = "another request has applied this push meanwhile: push again";
                return Err(WireError::new("SQLITE_BUSY_SNAPSHOT", message));
            }
            Ok(_) if self.misnames_at == Some(index) => {
                let message = "this push drops a column behind changes of its table, which the client has sent for wrong \
                               columns. Save its rows, delete the local files, and drop the column on the server";
                return Err(WireError::new("TIDEGATE_REFUSED", message));
            }
            Ok(_) => return Ok(()),
            Err(error) => error,
        };
        let is_final = match &*error.code {
            _ if !is_open || self.drops || self.marker_at.is_some_and(|at| at <= index) => false,
            "TIDEGATE_FORBIDDEN" | "TIDEGATE_REFUSED" => {
                self.lacks_schema = true;
                true
            }
            "SQLITE_ERROR" => {
                !(self.lacks_schema && MISSING.iter().any(|it| error.message.contains(it)))
            }
            code => code == "SQLITE_MISMATCH" || code.starts_with("SQLITE_CONSTRAINT"),
        };
        match is_final {
            true => Ok(()),
            false => Err(error.clone()),
        }
    }
}

fn text(step: &Step) -> &str {
    match &step.statement.sql {
        Sql::Text(text) => text,
        Sql::Stored(_) => "",
    }
}

/// The first tokens, in lower case and without quotes. The client sends an ALTER as it was typed, with its comments.
fn head(sql: &str) -> Vec<String> {
    let tokens = words(sql).take(6);
    Vec::from_iter(tokens.map(|(_, place)| fold(&unquoted(&sql[place]))))
}
