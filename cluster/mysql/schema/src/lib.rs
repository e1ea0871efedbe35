//! MySQL's tables, types and grammar: what the translation of statements and the wire protocol build on.
//!
//! | module | contents |
//! |---|---|
//! | [`types`] | plans, result columns, SQL modes and errors |
//! | [`definition`], [`definitions`], [`keys`] | a table as MySQL declared it; all tables of a database |
//! | [`column_type`], [`column_limits`] | column types, and the values that each accepts |
//! | [`titles`], [`wording`] | the text of a select item, in the shape and as the client wrote it |
//! | [`reader`], [`ddl`] | the reader of tokens; statements that define tables |
//! | [`table_change`], [`upgrade`] | what ALTER TABLE does to a definition; which stored forms it gets |
//! | [`program`] | triggers, procedures and functions as they are stored |
//! | [`upkeep`] | CHECK TABLE, OPTIMIZE TABLE and their like |
//! | [`engine_text`] | columns and indexes in the engine's SQL |
//! | [`catalogue`] | SHOW, DESCRIBE and `information_schema` |
//! | [`grammar`], [`parsing`], [`introducer`], [`limits`] | the parser's dialect, and limits on nesting |
//! | [`quoting`], [`spelling`], [`mark`] | literals and names as text; the names of temporary tables |
//!
//! There is no I/O or connection here.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

pub mod catalogue;
mod check_text;
pub mod column_limits;
pub mod column_type;
pub mod ddl;
pub mod declared;
pub mod definition;
pub mod definitions;
pub mod engine_text;
mod error;
mod following;
mod generated;
pub mod grammar;
pub mod introducer;
mod json_value;
pub mod keys;
pub mod limits;
pub mod mark;
mod parentheses;
pub mod parsing;
pub mod program;
pub mod quoting;
mod rare_forms;
pub mod reader;
pub mod role;
pub mod spelling;
mod string_syntax;
pub mod table_change;
pub mod testing;
pub mod time_contents;
pub mod titles;
pub mod types;
pub mod upgrade;
pub mod upkeep;
pub mod view_clauses;
pub mod violation;
mod with_writes;
pub mod wording;

pub use tidegate_sql::written::Write;
