//! Reads and interprets the bodies of MySQL's triggers, functions and procedures, without any I/O.
//!
//! A body becomes a list of operations with jumps. Its *leaves* are ordinary statements, in which local variables, NEW
//! and OLD are parameters. A [`Machine`] keeps the state of one run, and the server runs the leaves.
//!
//! | module | contents |
//! |---|---|
//! | `body`, `leaf`, `condition` | operations; statements, expressions and variables; what handlers catch |
//! | `reader`, `places` | the grammar; where a name can be a variable |
//! | `machine` | variables, jumps and handlers of one run |
//! | `trial` | each statement in a form that can run alone |
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

mod body;
mod condition;
mod leaf;
mod machine;
mod places;
mod reader;
mod trial;

pub use body::{Argument, Body, Call, Field, Item, Operation, Signal, Target};
pub use condition::Condition;
pub use leaf::{Expression, Leaf, Local};
pub use machine::Machine;
pub use reader::locking::has_plain_subquery;
pub use reader::{check, compile, compile_command, trials};
pub use trial::Trial;
