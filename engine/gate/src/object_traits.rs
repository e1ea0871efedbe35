//! What the schema's facts hold about the expressions of a trigger, a table or an index.

use turso_parser::ast::{Expr, Name};

use super::buffers::Buffers;

/// What the text of a trigger means for the statements that fire it.
#[derive(Debug, Clone)]
pub(super) struct TriggerBody {
    /// The unqualified names in its DO UPDATE clauses, each after the name of its table.
    pub upsert_names: Vec<(Name, Name)>,
    /// The folded names of the tables and views that it reads.
    pub names_read: Vec<String>,
    /// Without the views that it reads.
    pub buffers: Buffers,
    /// It calls `total_changes()`.
    pub asks_total: bool,
    /// It has RAISE(FAIL) or OR FAIL.
    pub says_fail: bool,
    /// It can end with RAISE(IGNORE).
    pub skips: bool,
    /// It can do so after it has written.
    pub skips_late: bool,
    /// It can give an FTS5 table another command than `delete`.
    pub gives_commands: bool,
    /// It has a LIKE that `PRAGMA case_sensitive_like` would change.
    pub depends_on_case: bool,
    /// It has an expression that the engine gets wrong for rare values, or beside an index on JSON.
    pub has_rare_form: bool,
    /// It groups or joins rows, which the engine can get wrong beside an index on an expression.
    pub minds_indexes: bool,
}

/// The guards of an index, or the need for them in a table's definition.
#[derive(Debug, Clone, Default)]
pub(crate) struct Guards {
    /// The rare forms of its terms and its condition, what may be exact ones, and its calls of JSON functions.
    pub shapes: Vec<Shape>,
    /// The guards of the rare forms.
    pub conditions: Vec<Expr>,
    /// It has a rare form there or in a default.
    pub are_needed: bool,
    /// A statement may compute one for rows that are not guarded.
    pub have_gaps: bool,
    /// Some of the shapes may be exact forms.
    pub may_be_exact: bool,
    pub unsteady: Vec<Unsteady>,
    /// The folded names in the terms and the condition of an index, or of the generated columns that are NOT NULL.
    pub binding_names: Vec<String>,
    /// That condition has CURRENT_TIMESTAMP or the like.
    pub names_the_time: bool,
}

/// A stored expression that may depend on more than its row.
#[derive(Debug, Clone)]
pub(crate) struct Unsteady {
    pub value: Expr,
    /// The condition of its partial index.
    pub rows: Option<Expr>,
    /// The folded name of the column that it generates.
    pub column: Option<String>,
}

/// An expression of one row, without parentheses, the names of tables, and the spelling of other names.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Shape(pub Expr);

/// An expression of an index, or one that is compared with those, without what the engine ignores in that comparison.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct IndexedTerm(pub Expr);
