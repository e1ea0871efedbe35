//! What a write by row knows while it runs.

use tidegate_engine::Value;
use tidegate_mysql_dialect::row_plan::RowPlan;
use tidegate_mysql_dialect::{Action, Definitions, Outline};
use tidegate_mysql_functions::warnings::Warnings;
use tidegate_mysql_wire::reply::Answer;

use crate::statement::Execution;
use crate::user_variables::UserValue;
use crate::written::Info;

/// A row id, and the stored value of each column.
pub(super) type Row = Vec<Value>;

/// Takes the rows of one write.
pub(super) struct RowWriter<'s> {
    /// The write, in the environment that its programs inherit.
    pub statement: Execution<'s>,
    /// The user variables that the write reads, with the values that it has bound.
    pub bound: Vec<(String, UserValue)>,
}

/// A plan with the values of its statement.
#[derive(Clone, Copy)]
pub(super) struct Job<'a> {
    pub plan: &'a RowPlan,
    pub outline: &'a Outline,
    pub given: &'a [Value],
    pub definitions: &'a Definitions,
    pub read_at: Option<u64>,
}

/// What one try has done. The writes of its programs do not count.
#[derive(Default)]
pub(super) struct Tally {
    /// The rows that were offered or matched.
    pub rows: u64,
    pub added: u64,
    pub changed: u64,
    pub unchanged: u64,
    pub removed: u64,
    /// The first id that the table made.
    pub first_made: Option<i64>,
    /// The x of `LAST_INSERT_ID(x)`.
    pub chosen: Option<i64>,
    /// The id of the last row that was written.
    pub last: i64,
    pub warnings: Warnings,
}

impl Tally {
    /// `LAST_INSERT_ID()` from now on, if the statement changes it.
    pub fn remembered(&self) -> Option<i64> {
        self.first_made.or(self.chosen)
    }

    pub fn reply(&self, outline: &Outline, counts_found: bool) -> (Answer, Info) {
        let (rows, changed) = (self.rows, self.changed);
        let (changes, info) = match outline.action {
            Action::Update => (
                if counts_found { rows } else { changed },
                Info::Matched { rows, changed },
            ),
            Action::Insert { listed, .. } => {
                let found = if counts_found { self.unchanged } else { 0 };
                let duplicates = match outline.ignores {
                    true => rows.saturating_sub(self.added + changed),
                    false => self.removed + changed + listed.map_or(0, |_| found),
                };
                let info = match (listed, rows) {
                    (Some(_), 1) => Info::None,
                    _ => Info::Records { rows, duplicates },
                };
                (self.added + self.removed + 2 * changed + found, info)
            }
            Action::Other | Action::Alter => (self.removed, Info::None),
        };
        let last_id = self.remembered().unwrap_or(self.last).cast_unsigned();
        (Answer::Done { changes, last_id }, info)
    }
}
