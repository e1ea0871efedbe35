//! Runs a write that fires triggers or calls stored functions, one row after the other.
//!
//! The plan of such a statement is a refusal with a `RowPlan` beside it, so no other path can write its rows. The engine
//! gets only plain statements with bound values, and the replay of a transaction therefore runs no program.

mod cascades;
mod frame;
mod handled;
pub(crate) mod locking;
mod rows;
mod state;
mod steps;
