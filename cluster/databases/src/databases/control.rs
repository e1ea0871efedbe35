//! The control plane reaches the owners through its own traits.

use std::collections::BTreeSet;
use std::sync::Arc;

use tidegate_control::compaction::{Compactable, Opened};
use tidegate_control::control::full_set::{Awaited, Seen};
use tidegate_control::control::quorum::MemberId;
use tidegate_control::named::{Extent, Later, NamedDatabases, Shortfalls, Written};
use tidegate_engine::Engine;

use super::Databases;

impl Compactable for Databases {
    fn some_names(&self, from: usize, count: usize) -> Vec<String> {
        self.lifecycle.some_names(from, count)
    }

    fn usage<'a>(&'a self, name: &'a str) -> Later<'a, Option<(u64, u64)>> {
        self.lifecycle.usage(name)
    }

    fn keep_open<'a>(&'a self, name: &'a str) -> Later<'a, Option<Opened>> {
        self.lifecycle.keep_open(name)
    }
}

impl NamedDatabases for Databases {
    fn is_ready(&self) -> bool {
        self.replication.is_ready()
    }

    fn is_enabled(&self) -> bool {
        self.replication.is_enabled()
    }

    fn wait_for(&self, epoch: u64, awaited: Awaited) {
        self.replication.wait_for(epoch, awaited)
    }

    fn replicas(&self) -> Vec<Seen> {
        self.replication.replicas()
    }

    fn is_leaving(&self, member: MemberId) -> bool {
        self.replication.is_leaving(member)
    }

    fn extent(&self) -> Extent {
        self.replication.extent()
    }

    fn last_written(&self, epoch: u64, earlier: &[Written]) -> Vec<Written> {
        self.replication.last_written(epoch, earlier)
    }

    fn lacks(&self, written: &[Written]) -> bool {
        self.replication.lacks(written)
    }

    fn unsound(&self) -> Option<String> {
        self.replication.unsound()
    }

    fn vouch_for(&self, epoch: u64, members: &BTreeSet<MemberId>) {
        self.replication.vouch_for(epoch, members)
    }

    fn heirs(&self) -> Vec<MemberId> {
        self.replication.heirs()
    }

    fn cannot_write(&self) -> Option<String> {
        self.replication.cannot_write()
    }

    fn engines(&self) -> Vec<Arc<Engine>> {
        self.replication.engines()
    }

    fn is_near(&self, node: &str) -> bool {
        self.replication.is_near(node)
    }

    fn is_level(&self, node: &str) -> bool {
        self.replication.is_level(node)
    }

    fn compare(&self, nodes: Vec<(String, String)>) -> Later<'_, Result<Shortfalls, String>> {
        self.replication.compare(nodes)
    }

    fn promotion_loss(&self) -> Later<'_, Vec<String>> {
        self.replication.promotion_loss()
    }
}
