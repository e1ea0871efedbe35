//! Full-text search in the stored format of SQLite's FTS5.
//!
//! An index is a set of ordinary rows in the tables `%_data`, `%_idx` and `%_docsize`, which this crate reaches
//! through [`Store`] and [`StoreMut`]. It knows no database engine. SQLite can search and update an index that was
//! written here, and the reverse.
//!
//! | To | Use |
//! |---|---|
//! | read `CREATE VIRTUAL TABLE ... USING fts5(...)` and `%_config` | [`Declaration`], [`Settings`] |
//! | index and remove rows, merge | [`Writer`] |
//! | search and rank | [`Query`], [`Search`] |
//! | show what matched | [`Hits`] |
//! | verify | [`Check`] |
//!
//! Blocks may come from an imported file, so none is trusted: a damaged one gives [`Error::Corrupt`]. The module
//! `index` describes the format.

mod check;
mod declaration;
mod error;
mod hits;
mod index;
mod query;
mod search;
mod settings;
mod store;
#[cfg(test)]
mod tests;
mod tokenizer;
mod writer;

pub use check::Check;
pub use declaration::{Column, Content, Declaration, Detail};
pub use error::{Error, Result};
pub use hits::Hits;
pub use query::Query;
pub use search::Search;
pub use settings::{FORMAT_VERSION, Rank, Setting, Settings};
pub use store::{Store, StoreMut};
pub use tokenizer::Tokenizer;
pub use writer::{Room, Writer, initial_blocks};
