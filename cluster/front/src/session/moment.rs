//! Other rights or another level of freshness for one statement, also if its future is dropped.

use std::ops::{Deref, DerefMut};

use tidegate_engine::{Freshness, Rights};

use super::Session;

/// A session that gets its rights and its level back when this is dropped.
pub(crate) struct Moment<'a> {
    session: &'a mut Session,
    before: (Rights, Freshness),
}

impl Session {
    pub(crate) fn for_a_moment(&mut self) -> Moment<'_> {
        Moment {
            before: (self.rights, self.wish.given),
            session: self,
        }
    }
}

impl Moment<'_> {
    /// Outside a transaction, asks for the strictest level that the cluster can give whenever it accepts writes.
    pub fn ask_for_newest(&mut self) {
        if let Some(way) = self.forwarder.as_ref().filter(|_| self.is_autocommit()) {
            self.wish.given = self.wish.given.min(way.newest());
        }
    }
}

impl Deref for Moment<'_> {
    type Target = Session;

    fn deref(&self) -> &Session {
        self.session
    }
}

impl DerefMut for Moment<'_> {
    fn deref_mut(&mut self) -> &mut Session {
        self.session
    }
}

impl Drop for Moment<'_> {
    fn drop(&mut self) {
        self.session.set_rights(self.before.0);
        self.session.set_freshness(self.before.1);
    }
}
