//! Translates MySQL's expressions and queries: their syntax trees are bound to typed trees of the engine's SQL.
//!
//! Each node is matched by name and the last arm of each match refuses: a node that nobody thought of
//! must not reach the engine, where it could mean something else. What MySQL would make of types (a text
//! compared with a number counts as one) is worked out here from the definitions, so that the engine gets
//! a plain statement that can use its indexes.
//!
//! Read `translator.rs` and `site.rs` first. Writes and schema statements are in `tidegate-mysql-dialect`.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

pub mod aggregates;
mod arithmetic;
mod bad_input;
mod budget;
mod byte_bits;
mod call_table;
mod calls;
mod carried_sums;
mod casts;
mod charsets;
pub mod chosen_id;
mod collation_names;
mod compare;
pub mod convert;
mod date_arguments;
mod date_calls;
mod decimals;
mod declared;
mod decoding;
mod deferring;
mod distinct;
mod documents;
pub mod expectations;
mod expression;
mod finding;
pub mod found_rows;
mod from;
mod grouping;
mod groups;
mod hints;
mod intervals;
mod joins;
mod json;
mod json_table;
mod keys;
mod listed;
mod lookups;
mod members;
mod mixed_collations;
mod moments;
mod named_locks;
pub mod naming;
mod number_calls;
mod open_scales;
mod operators;
pub mod order;
mod other_calls;
mod outer_joins;
mod padding;
mod patterns;
mod places;
mod pushdown;
mod quantified;
mod random;
mod ranges;
mod result_columns;
mod rows;
pub mod scope;
mod search;
pub mod select;
pub mod sets;
mod site;
mod sizes;
mod special_calls;
mod stored_calls;
mod string_calls;
mod strings;
mod sums;
pub mod ties;
mod translator;
mod value_calls;
pub mod variables;
mod views;
mod wide;
mod windows;
mod with;
mod work_tables;

pub use tidegate_mysql_values::{derivation, precision, sql, typed, value_type};

pub use expectations::Variant;
pub use finding::any_expression;
pub use listed::filtered;
pub use lookups::{Gathered, Lookups, conjuncts};
pub use site::{Scoped, Site, Within};
pub use sizes::{reads_sizes, rows_of as estimated_rows};
pub use translator::{Fitter, Input, StatementState, Translator};
pub use views::with_current_views;
