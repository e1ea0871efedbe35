//! Notices soon that the archive lacks what a node has although nothing fails there: it has no base backup yet, or the
//! node whose turn it is writes somewhere else.

use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::archive::Tip;

/// A handover takes two intervals, and the upload is seen in the next.
const INTERVALS: u32 = 3;
/// For the upload itself.
const SLACK: Duration = Duration::from_secs(15);

/// See the module's head.
pub(super) struct Stall {
    to: String,
    limit: Duration,
    /// Since when the archive has stood at which position.
    since: Option<(Option<u64>, Instant)>,
    /// Another node has been seen to write here. A pause then has other reasons, such as the reading of a large base
    /// backup, and the readiness check allows minutes for it.
    is_shared: bool,
    /// The alarm of [`sharing`](super::sharing), which names the cause sooner where peers support it, or that of
    /// [`succession`](super::succession).
    not_shared: watch::Receiver<Option<String>>,
}

/// What a ready node knows of itself.
pub(super) struct Own<'a> {
    pub(super) node: &'a str,
    pub(super) position: u64,
    pub(super) writes: bool,
}

impl Stall {
    pub(super) fn new(
        to: &str,
        every: Duration,
        not_shared: watch::Receiver<Option<String>>,
    ) -> Self {
        Self {
            to: to.to_owned(),
            limit: every.saturating_mul(INTERVALS).saturating_add(SLACK),
            since: None,
            is_shared: false,
            not_shared,
        }
    }

    pub(super) fn not_shared(&self) -> Option<String> {
        self.not_shared.borrow().clone()
    }

    /// `tip`: where the archive ends, if it has a base backup.
    pub(super) fn problem(
        &mut self,
        tip: Option<&Tip>,
        own: Option<Own<'_>>,
        now: Instant,
    ) -> Option<String> {
        let archived = tip.map(|tip| tip.mark.at.get());
        let lacks = match (tip, own) {
            (Some(tip), Some(own)) => {
                self.is_shared |= tip.node != own.node;
                !self.is_shared && !own.writes && tip.mark.at.get() < own.position
            }
            (None, own) => own.is_some(),
            (_, None) => false,
        };
        self.since.take_if(|(at, _)| !lacks || *at != archived);
        if !lacks {
            return None;
        }
        let (_, since) = self.since.get_or_insert((archived, now));
        if now.saturating_duration_since(*since) <= self.limit {
            return None;
        }
        let state = match archived {
            Some(position) => format!("ends at position {position} and does not advance"),
            None => "has no complete base backup yet".to_owned(),
        };
        Some(format!(
            "archive_stalled: {} {state}. Unless a long upload is in progress, check that all nodes share one \
             backup destination (backup.to), and check the `backup` alarm of the archiving node",
            self.to
        ))
    }
}
