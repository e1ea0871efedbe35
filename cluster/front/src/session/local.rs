//! The part of a session that runs on this node.
//!
//! A node closes its database to change its role, and cannot while a session holds it. Outside of a transaction a session
//! is only a few values, so it can let go, and go on when the database is open again.

use tidegate_engine::session::SessionState;
use tidegate_engine::statement_gate::Kind;
use tidegate_engine::{Error, Result, Session};

/// See the module's head.
pub(super) enum Local {
    Open(Box<Session>),
    /// With what it had, if it was ever open.
    Closed(Option<SessionState>),
}

impl Local {
    pub(super) fn open(&mut self) -> Result<&mut Session> {
        match self {
            Self::Open(session) => Ok(session),
            Self::Closed(_) => Err(Error::Closed),
        }
    }

    pub(super) fn let_go(&mut self) {
        if let Self::Open(session) = self {
            *self = Self::Closed(Some(session.state()));
        }
    }

    pub(super) fn go_on_in(&mut self, mut session: Session) {
        if let Self::Closed(Some(state)) = self {
            session.restore(*state);
        }
        *self = Self::Open(Box::new(session));
    }

    pub(super) fn state(&self) -> SessionState {
        match self {
            Self::Open(session) => session.state(),
            Self::Closed(state) => state.unwrap_or_default(),
        }
    }

    pub(super) fn restore(&mut self, state: SessionState) {
        match self {
            Self::Open(session) => session.restore(state),
            Self::Closed(kept) => *kept = Some(state),
        }
    }

    pub(super) fn is_autocommit(&self) -> bool {
        !matches!(self, Self::Open(session) if !session.is_autocommit())
    }

    pub(super) fn has_name(&self, name: &str) -> bool {
        self.peek().is_ok_and(|session| session.has_name(name))
    }

    pub(super) fn classify(&self, sql: &str) -> Result<Kind> {
        self.peek()?.classify(sql)
    }

    pub(super) fn check_rights(&self, kind: &Kind) -> Result<()> {
        self.peek()?.check_rights(kind)
    }

    pub(super) fn split(&self, sql: &str) -> Result<Vec<String>> {
        self.peek()?.split(sql)
    }

    pub(super) fn peek(&self) -> Result<&Session> {
        match self {
            Self::Open(session) => Ok(session),
            Self::Closed(_) => Err(Error::Closed),
        }
    }
}
