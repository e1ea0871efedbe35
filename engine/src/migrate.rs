//! The repairs of what earlier releases have stored, in the order in which they run.
//!
//! Several of them also serve imported files and restored archives, so none can be deleted. A crash at any point
//! leaves a database that opens, and the migration then runs again. `opening` and `primary` go through the list.

pub(crate) mod corrections;
pub(crate) mod opening;
pub mod primary;
mod short_rows;
mod triggers;

/// The comment on each migration names the mark that says it is done.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Migration {
    /// The schema table has no name with capitals, and no trigger under another name. See `schema::spelling`.
    FoldedNames,
    /// The internal tables exist.
    InternalTables,
    /// `_tidegate_names` has a row for each name that was declared with a capital.
    DeclaredNames,
    /// The row `weights` of `_tidegate_meta` names this build's collation data.
    Weights,
    /// The row `indexes_checked` names the previous opening. See `corrections::recheck`.
    Recheck,
    /// The row `defaults_filled` holds a digest of the tables' texts.
    ShortRows,
    /// No FULLTEXT index has the words of another build.
    ForeignWords,
    /// Each trigger is stored as the gate would store it today.
    Triggers,
    /// No definition has an arrow that the engine misreads, or the former name of its table.
    Tables,
    /// The table `names::CORRECTED_TABLE` exists (ADR 300).
    Functions,
    /// The name of each index of collation keys has this build's fingerprint (ADR 312).
    Keys,
    /// The row `mysql_tables_tried` exists. Each converted column has the mark of its form (ADR 205).
    MysqlTables,
}

/// Who runs a migration, and when. What a primary does is replicated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// Every node, as `Store` opens the file, because the engine must not have it open meanwhile.
    OnFile,
    /// Every node, on its own copy, before it serves.
    AtOpening,
    /// A primary, before it takes writes.
    BeforeWrites,
    /// A primary, once in its term, beside its clients.
    InTerm,
    /// A primary, whenever the schema has changed.
    WhenDue,
    /// The MySQL server of a primary, once every member runs 0.6.0.
    ByMysqlServer,
}

/// The log calls what a migration repairs by the words in its row.
#[rustfmt::skip]
const MIGRATIONS: [(Migration, Stage, &str); 12] = [
    (Migration::FoldedNames, Stage::OnFile, "the names in the schema table"),
    (Migration::InternalTables, Stage::AtOpening, "the internal tables"),
    (Migration::DeclaredNames, Stage::AtOpening, "the declared names"),
    (Migration::Weights, Stage::AtOpening, "this copy's indexes of collation keys"),
    (Migration::Recheck, Stage::OnFile, "the indexes that another build has written"),
    (Migration::ShortRows, Stage::BeforeWrites, "the rows that lack added columns"),
    (Migration::ForeignWords, Stage::InTerm, "the FULLTEXT indexes of another build"),
    (Migration::Triggers, Stage::InTerm, "the triggers of an earlier release"),
    (Migration::Tables, Stage::InTerm, "the tables of an earlier release"),
    (Migration::Functions, Stage::WhenDue, "the indexes on functions with the results of release 0.2.0"),
    (Migration::Keys, Stage::WhenDue, "the indexes with outdated collation keys"),
    (Migration::MysqlTables, Stage::ByMysqlServer, "the MySQL tables of an early release"),
];

impl Stage {
    /// Returns the migrations of this stage in their order, each with its words.
    pub fn migrations(self) -> impl Iterator<Item = (Migration, &'static str)> {
        let own = MIGRATIONS.into_iter().filter(move |it| it.1 == self);
        own.map(|(migration, _, name)| (migration, name))
    }
}
