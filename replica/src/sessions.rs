//! Clients' sessions, forwarded: a statement that a replica must not answer itself runs at the
//! primary, in a session of its own.

pub mod activity;
mod causes;
#[doc(hidden)]
pub mod parking;
pub mod remote_session;
pub mod session_service;
