//! A translated value: its tree of the engine's SQL, its MySQL type, and what follows from these two alone.
//!
//! Nothing here knows a statement or a session. `tidegate-mysql-query` binds expressions to these values.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

pub mod conversions;
pub mod derivation;
pub mod json;
mod keys;
pub mod moments;
pub mod numbers;
pub mod precision;
pub mod sql;
pub mod strings;
pub mod typed;
pub mod value_type;
