//! The model holds the values and rules that all owners share. It owns no state and calls no other folder. Its rule is
//! that it touches no file and no socket, so every decision in it can be tested alone.

pub(crate) mod account;
pub(crate) mod balance;
pub(crate) mod entry;
pub(crate) mod erasure;
pub(crate) mod error;
pub mod ledger;
pub mod load;
pub mod map;
pub mod migration_text;
pub(crate) mod name;
pub(crate) mod records;
pub mod rules;
pub(crate) mod term;
pub mod travel;
pub(crate) mod usage;
pub(crate) mod view;
