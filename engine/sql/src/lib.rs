//! `tidegate-sql`: values, errors, names and schema texts, without the embedded engine.
//!
//! This crate is internal and can change in any release. Programs use the re-exports in `tidegate-engine`.
//!
//! | module | what |
//! |---|---|
//! | [`value`], [`statement_options`], [`error`] | what statements take and return |
//! | [`sentences`] | what the engine's messages mean |
//! | [`names`], [`builtins`] | quoting, and the names that Tidegate reserves |
//! | [`shape`], [`columns`], [`rules`], [`defaults`], [`forms`], [`markers`] | a table as its CREATE TABLE describes it |
//! | [`affinity`], [`volatility`] | what the names of types and of functions imply |
//! | [`ddl`], [`stored_text`] | what a schema statement does to names and to stored texts |
//! | [`written`] | the table and the values that a write names |
//! | [`shared_map`] | a map for what is known of each version of a schema |

pub mod affinity;
pub mod builtins;
pub mod columns;
pub mod constraints;
pub mod ddl;
pub mod defaults;
pub mod duties;
pub mod error;
mod error_code;
pub mod forms;
pub mod markers;
pub mod names;
pub mod rules;
pub mod schema_rows;
pub mod sentences;
pub mod shape;
pub mod shared_map;
pub mod statement_options;
pub mod stored_text;
pub mod value;
pub mod volatility;
pub mod written;

pub use error::{Error, Result};
pub use error_code::ErrorCode;
pub use value::{Value, ValueRef};

/// Stacks of threads that run SQL: the engine recurses over what it parses.
pub const STACK_BYTES: usize = 16 << 20;
