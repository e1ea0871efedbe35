//! Why a statement failed, where the code of its error does not say.
//!
//! [`Session::cause_of`](crate::Session::cause_of) gives it for the last error of a session.
//! Callers decide by the code and the cause, never by the message.

/// The cause of an error whose code has several.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The statement was fenced, but this node or another one takes writes again in a moment. A primary that is cut
    /// off refuses without this cause, because its clients had better go elsewhere.
    Handover,
    /// The statement was interrupted by a kill.
    Killed,
    /// The statement was interrupted at a time limit.
    TimeLimit,
    /// The result could not be held whole, but could be [streamed](crate::streaming).
    ResultNotHeld,
}
