//! The archive's rules: what is read of a node for it, which of its parts go on from which, and how a copy
//! gets from one of them to the next. Where they lie is no business of this crate.
//!
//! An archive is a line of states. It begins with a **base**, a whole database, and goes on by **links**: a link
//! holds the batches that lead from one state to the next, as a follower would be sent them. So what a replica
//! can do with a stream, a restore can do with the archive.
//!
//! | file | what |
//! |---|---|
//! | `line` | names of states, and whose history they are on |
//! | `reading` | the next state of a node, out of one read view |
//! | `replay` | from state to state in a copy |

pub mod line;
pub mod reading;
pub mod replay;
