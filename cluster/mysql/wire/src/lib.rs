//! MySQL's protocol and statement text, without any I/O.
//!
//! | module | what |
//! |---|---|
//! | [`packet`], [`login`], [`command`], [`reply`], [`value`] | the protocol's bytes |
//! | [`literals`], `scanner`, `constants`, `numbers`, [`words`], [`bulk`] | a client's text: one statement after the other, its values as parameters |
//! | [`tokens`], [`bodies`], [`delimiters`] | where the body of a stored program ends |
//! | [`sql_mode`], [`charsets`] | the settings that change how that text is read |
//! | [`session_commands`], `control`, [`variables`] | statements that the session answers itself |
//! | [`load_data`], [`delimited`], [`load_inserts`] | LOAD DATA: the statement, the rows of its file, and their INSERTs |
//! | `general` | the form of a statement whose plan serves other numbers too |
//! | `uses` | the tables, functions and locks in the tree of a statement |
//! | [`pack`] | the parts of a session as bytes |
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

pub mod bodies;
pub mod bulk;
pub mod charsets;
pub mod command;
mod constants;
mod control;
mod decimals;
pub mod defaults;
pub mod delimited;
pub mod delimiters;
pub mod fuzzing;
pub mod general;
mod known_variables;
pub mod literals;
pub mod load_data;
pub mod load_inserts;
pub mod login;
mod numbers;
pub mod pack;
pub mod packet;
pub mod reply;
mod scanner;
pub mod select_limit;
pub mod session_commands;
pub mod sql_mode;
mod time_limit;
pub mod tokens;
pub mod uses;
pub mod value;
pub mod variables;
pub mod words;
