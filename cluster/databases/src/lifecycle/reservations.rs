//! Only one database at a time is built for a name.

use std::collections::BTreeSet;

use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use crate::model::error::{Result, being_created};
use crate::model::name::Name;
use crate::model::term::Term;
use crate::peers::retry::RIVAL_MAX;

/// Names are reserved within a term, because the work of an earlier term cannot commit.
pub(super) struct Reservations(watch::Sender<BTreeSet<(u64, Name)>>);

/// The name is free again when this is dropped.
pub(super) struct Reservation<'a>(&'a Reservations, (u64, Name));

impl Reservations {
    pub(super) fn new() -> Self {
        Self(watch::channel(BTreeSet::new()).0)
    }

    pub(super) async fn reserve(&self, term: &Term, name: &Name) -> Result<Reservation<'_>> {
        let (key, deadline) = ((term.number, name.clone()), Instant::now() + RIVAL_MAX);
        let mut changes = self.0.subscribe();
        while !self.0.send_if_modified(|all| all.insert(key.clone())) {
            if timeout_at(deadline, changes.changed()).await.is_err() {
                return Err(being_created(name));
            }
        }
        Ok(Reservation(self, key))
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.0.0.send_if_modified(|all| all.remove(&self.1));
    }
}
