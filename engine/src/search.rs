//! FTS5 tables: their index, kept in ordinary rows (ADR 220).
//!
//! The gate rewrites the statements that name an FTS5 table (`statement_gate::search`), and `tidegate-fts` knows the
//! format. Here the two meet the engine.
//!
//! | file | what |
//! |---|---|
//! | `shadows` | the shadow tables as the library's storage |
//! | `queue` | changes that wait for the index, and the commands |
//! | `function` | the table function that searches |
//! | `checks`, `pragmas` | whether an index is sound, and the PRAGMAs that ask |
//! | `computed` | external content that changes although no row does |
//! | `schema` | CREATE, DROP and RENAME, and the triggers that name a table |
//! | `words` | the tables behind MySQL's FULLTEXT keys |
//!
//! Only the primary writes an index. Its blocks are captured, shipped, compared and backed up like all other rows.

pub(crate) mod checks;
pub(crate) mod computed;
pub(crate) mod function;
pub(crate) mod pragmas;
pub(crate) mod queue;
mod room;
pub(crate) mod schema;
mod shadows;
pub(crate) mod words;
