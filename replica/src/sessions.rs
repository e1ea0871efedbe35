//! Clients' sessions, forwarded: a statement that a replica must not answer itself runs at the
//! primary, in a session of its own.

pub mod activity;
pub mod parking;
pub mod remote_session;
pub(crate) mod session_service;
