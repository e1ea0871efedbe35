//! What the statements of a session leave for later ones to ask for.

use tidegate_engine::memory::Reservation;
use tidegate_mysql_wire::reply::Answer;

use super::diagnostics::{Diagnostics, EmptyPage};
use super::dump_state::DumpState;

/// See the module's head. A procedure shares that of its caller, and a trigger or a function has its own.
pub(crate) struct History {
    /// `LAST_INSERT_ID()`.
    pub last_id: i64,
    /// `ROW_COUNT()`.
    pub row_count: i64,
    /// `FOUND_ROWS()`.
    pub found_rows: i64,
    pub empty_page: Option<EmptyPage>,
    pub diagnostics: Diagnostics,
    pub restoring: DumpState,
    /// The result sets of a CALL, each with its status flags and its memory. They are sent when it ends.
    pub results: Vec<(Answer, u16, Reservation)>,
}

impl Default for History {
    fn default() -> Self {
        Self {
            last_id: 0,
            row_count: -1,
            found_rows: 0,
            empty_page: None,
            diagnostics: Diagnostics::default(),
            restoring: DumpState::default(),
            results: Vec::new(),
        }
    }
}

impl History {
    /// Returns the history with which a trigger or a function begins.
    pub(crate) fn for_program(&self) -> Self {
        Self {
            last_id: self.last_id,
            row_count: self.row_count,
            found_rows: self.found_rows,
            ..Self::default()
        }
    }

    pub(crate) fn set_found_rows(&mut self, rows: i64) {
        (self.found_rows, self.empty_page) = (rows, None);
    }

    /// Sets what `ROW_COUNT()` returns after this answer.
    pub(crate) fn note_row_count(&mut self, answer: &Answer) {
        match answer {
            Answer::Done { changes, .. } => self.row_count = changes.cast_signed(),
            Answer::Rows { .. } => self.row_count = -1,
        }
    }
}
