//! What the schema's facts hold about the expressions of a trigger, a table or an index.

use turso_parser::ast::Expr;

use super::buffers::Buffers;

/// What the text of a trigger means for the statements that fire it.
#[derive(Debug, Clone, Copy)]
pub(super) struct TriggerBody {
    /// Without the views that it reads.
    pub buffers: Buffers,
    /// It calls `total_changes()`.
    pub asks_total: bool,
    /// It has RAISE(FAIL) or OR FAIL.
    pub says_fail: bool,
    /// It can end with RAISE(IGNORE) after it has written.
    pub skips_late: bool,
    /// It can give an FTS5 table another command than `delete`.
    pub gives_commands: bool,
    /// It has a LIKE that `PRAGMA case_sensitive_like` would change.
    pub depends_on_case: bool,
    /// It has an expression that the engine gets wrong for rare values.
    pub has_rare_form: bool,
}

/// The guards of a table's definition, or of an index.
#[derive(Debug, Clone, Default)]
pub(crate) struct Guards {
    /// The rare forms of its generated columns, terms and condition.
    pub shapes: Vec<Shape>,
    /// Their guards.
    pub conditions: Vec<Expr>,
    /// It has a rare form there, in a CHECK or in a default.
    pub are_needed: bool,
}

/// What two expressions have in common if the engine takes them for the same. It ignores parentheses, and the order of
/// some operands.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Shape {
    pub parts: Vec<String>,
    pub columns: Vec<String>,
}
