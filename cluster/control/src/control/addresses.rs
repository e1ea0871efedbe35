//! Where members are dialled.
//!
//! A member has the address that the cluster has stored, and perhaps another in this node's `cluster.peers`. An operator
//! may have changed either, so the listed one is tried first, and then the one at which the member last answered.

use std::collections::BTreeSet;

use tokio::sync::watch;

use super::founding::Member;

/// See the module's head.
pub struct Addresses {
    listed: Vec<(String, String)>,
    /// The names of members that answer at their stored address, and not at the listed one.
    moved: watch::Sender<BTreeSet<String>>,
}

impl Addresses {
    pub(super) fn new(listed: Vec<(String, String)>) -> Self {
        Self {
            listed,
            moved: watch::Sender::default(),
        }
    }

    /// `cluster.peers`, as names and addresses.
    pub(super) fn listed(&self) -> &[(String, String)] {
        &self.listed
    }

    pub(super) fn listed_at(&self, name: &str) -> Option<String> {
        let listed = self.listed.iter().find(|(listed, _)| listed == name);
        listed.map(|(_, url)| url.clone())
    }

    /// The address to dial now.
    pub(super) fn of(&self, member: &Member) -> String {
        self.all_of(member).swap_remove(0)
    }

    /// That one, and then the other if there is one.
    pub(super) fn all_of(&self, member: &Member) -> Vec<String> {
        let listed = self
            .listed_at(&member.name)
            .filter(|listed| *listed != member.url);
        let mut all: Vec<String> = listed.into_iter().chain([member.url.clone()]).collect();
        if self.moved.borrow().contains(&member.name) {
            all.reverse();
        }
        all
    }

    /// The member itself has answered at one of its addresses.
    pub(super) fn answered(&self, member: &Member, url: &str) {
        let has_moved = self
            .listed_at(&member.name)
            .is_some_and(|listed| listed != url);
        self.moved.send_if_modified(|moved| match has_moved {
            true => moved.insert(member.name.clone()),
            false => moved.remove(&member.name),
        });
    }

    /// Changes whenever another address is dialled for a member.
    pub(super) fn changes(&self) -> watch::Receiver<BTreeSet<String>> {
        self.moved.subscribe()
    }
}
