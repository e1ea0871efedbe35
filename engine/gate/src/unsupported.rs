//! Features of SQLite that are refused by name, each with its workaround.
//!
//! They share their stable reason with other statements of their kind, and differ in the texts.

use turso_parser::ast::CreateVirtualTable;

use super::refusals::{self, Refusal};
use crate::error::Error;

const VOCABULARY: Refusal = Refusal {
    what: "fts5vocab",
    why: "fts5vocab tables are not supported",
    instead: "count the rows with a term by MATCH, or read the vocabulary in a file from `tidegate restore --file`. \
              Before an import, drop this table; it holds no data",
    ..refusals::VIRTUAL_TABLE
};

const FTS3: Refusal = Refusal {
    what: "FTS3, FTS4",
    why: "FTS3 and FTS4 full-text search is not supported",
    instead: "use FTS5. Before an import, copy the rows into an FTS5 table with INSERT ... SELECT and drop this one",
    ..refusals::VIRTUAL_TABLE
};

const RTREE: Refusal = Refusal {
    what: "R-Tree, Geopoly",
    why: "R-Tree indexes are not supported",
    instead: "use an ordinary table with the same columns and an index on the bounds; range queries stay the same. \
        Before an import, copy the rows with CREATE TABLE ... AS SELECT and drop this table",
    ..refusals::VIRTUAL_TABLE
};

pub(super) const WRITABLE_SCHEMA: Refusal = Refusal {
    what: "`PRAGMA writable_schema`",
    why: "edits of sqlite_schema are not replicated",
    instead: "use ALTER TABLE, or in one transaction create a new table, copy the rows, drop the old table and rename \
        the new one",
    ..refusals::PRAGMA_SEMANTICS
};

/// For the documentation.
pub(super) const ALL: [Refusal; 5] = [VOCABULARY, FTS3, RTREE, WRITABLE_SCHEMA, refusals::ATTACH];

/// The error for a CREATE VIRTUAL TABLE.
pub(super) fn virtual_table(statement: &CreateVirtualTable) -> Error {
    let (table, module) = (
        statement.tbl_name.name.as_str(),
        statement.module_name.as_str(),
    );
    match module.to_ascii_lowercase().as_str() {
        "fts5vocab" => VOCABULARY.refuse(table),
        "fts3" | "fts4" | "fts4aux" | "fts3tokenize" => FTS3.refuse(table),
        "rtree" | "rtree_i32" | "geopoly" => RTREE.refuse(table),
        _ => refusals::VIRTUAL_TABLE.refuse(&format!("{table}: module {module}")),
    }
}
