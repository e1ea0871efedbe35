//! MySQL's tables, types and grammar: what the translation of statements and the wire protocol build on.
//!
//! | module | contents |
//! |---|---|
//! | [`types`] | plans, result columns, SQL modes and errors |
//! | [`definition`], [`definitions`], [`keys`] | a table as MySQL declared it; all tables of a database |
//! | [`column_type`], [`column_limits`] | column types, and the values that each accepts |
//! | [`catalogue`] | SHOW, DESCRIBE and `information_schema` |
//! | [`grammar`], [`introducer`], [`limits`] | the parser's dialect, and limits on nesting |
//! | [`quoting`], [`spelling`], [`mark`] | literals and names as text; the names of temporary tables |
//!
//! There is no I/O or connection here.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

pub mod catalogue;
pub mod column_limits;
pub mod column_type;
pub mod definition;
pub mod definitions;
pub mod grammar;
pub mod introducer;
pub mod keys;
pub mod limits;
pub mod mark;
pub mod quoting;
pub mod spelling;
#[doc(hidden)]
pub mod testing;
pub mod types;
