//! A stalled follower has no stream. It reports to its source with Describe, and gets the order to repair in the answer
//! (ADR 442). Both are metadata.

use std::time::{Duration, Instant};

use tidegate_engine::Seq;
use tonic::metadata::MetadataMap;

use crate::dial;
use crate::ids::NodeId;
use crate::settings::Settings;
use crate::source::followers::Followers;
use crate::wire::Asking;

/// A request has the random number of the stall under this key. An answer that repeats it orders a repair.
const METADATA: &str = "tidegate-stall";
const REPORT_EVERY: Duration = Duration::from_millis(500);
/// A report counts for so long, and so does an order that has not been fetched.
const REPORT_AGE_MAX: Duration = Duration::from_secs(10);

/// The last report of a follower.
pub(super) struct Stall {
    number: u64,
    heard: Instant,
    is_ordered: bool,
}

impl Stall {
    fn is_current(&self) -> bool {
        self.heard.elapsed() < REPORT_AGE_MAX
    }
}

/// Reports one stall to the present source. Returns when that orders a repair.
pub(crate) async fn report(
    source: impl Fn() -> Option<String>,
    node: &NodeId,
    settings: &Settings,
    number: u64,
) {
    loop {
        if let Some(url) = source() {
            let mut request = dial::request(Asking::named(node.as_str()).encode());
            put(number, request.metadata_mut());
            let answer = dial::send(&url, request, settings).await;
            if answer.is_ok_and(|it| number_in(it.metadata()) == Some(number)) {
                return;
            }
        }
        tokio::time::sleep(REPORT_EVERY).await;
    }
}

pub(super) fn number_in(metadata: &MetadataMap) -> Option<u64> {
    metadata.get(METADATA)?.to_str().ok()?.parse().ok()
}

fn put(number: u64, metadata: &mut MetadataMap) {
    metadata.insert(METADATA, number.into());
}

impl Followers {
    /// Returns the followers that have stalled, and whose repair has not been ordered.
    pub fn stalled(&self) -> Vec<NodeId> {
        let all = self.stalls.lock();
        let waiting = all
            .iter()
            .filter(|(_, it)| it.is_current() && !it.is_ordered);
        waiting.map(|(node, _)| node.clone()).collect()
    }

    /// Enters a report, and adds a pending order to its answer.
    pub(super) fn hear_stall(&self, node: NodeId, number: u64, answer: &mut MetadataMap) {
        // A static replica that has never followed this node may belong to another cluster.
        let is_managed = self.awaited.lock().counted.is_some();
        let has_slot = (self.status.borrow().get(&node)).is_some_and(|it| it.slot.is_some());
        if !is_managed && !has_slot {
            return;
        }
        let mut all = self.stalls.lock();
        all.retain(|_, it| it.is_current());
        let is_ordered = (all.get(&node)).is_some_and(|it| it.number == number && it.is_ordered);
        if is_ordered {
            put(number, answer);
        }
        let stall = Stall {
            number,
            heard: Instant::now(),
            is_ordered,
        };
        all.insert(node.clone(), stall);
        drop(all);
        self.refused(&node, Seq::ZERO, "it has stalled");
    }

    /// Orders the repair of all stalled followers, or of one. Returns their names.
    pub(super) fn order_stalled(&self, only: Option<&NodeId>) -> Vec<NodeId> {
        let mut ordered = Vec::new();
        for (node, stall) in self.stalls.lock().iter_mut() {
            if stall.is_current() && only.is_none_or(|it| it == node) {
                stall.is_ordered = true;
                ordered.push(node.clone());
            }
        }
        ordered
    }
}
