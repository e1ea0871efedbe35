//! One subscriber: what it gets of a step.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Bytes;
use tidegate_engine::Seq;

use crate::counts::COUNTS;
use crate::cursor::Step;
use crate::events;
use crate::filter::Filter;
use crate::outbox::Outbox;
use crate::position::Position;

/// A subscriber whose tables are quiet gets the newest position this often, so that its own stays in the log.
const QUIET_POSITION_EVERY: Duration = Duration::from_secs(5);

pub(crate) struct Subscriber {
    pub(crate) filter: Arc<Filter>,
    pub(crate) outbox: Arc<Outbox>,
    /// The last position that it was sent, and when; `None` while it is owed one.
    sent: Option<(Seq, Instant)>,
    /// Of the last view that it was fed from.
    pub(crate) seen: Option<Position>,
}

/// The position of a view, with its event.
pub(crate) struct Reached {
    position: Position,
    event: Bytes,
    at: Instant,
}

impl Reached {
    pub(crate) fn new(position: Position) -> Self {
        Self {
            position,
            event: events::position(&position.to_string()),
            at: Instant::now(),
        }
    }
}

impl Subscriber {
    pub(crate) fn new(filter: Arc<Filter>, outbox: Arc<Outbox>) -> Self {
        Self {
            filter,
            outbox,
            sent: None,
            seen: None,
        }
    }

    /// Before a rest at the head: queues the position that a quiet subscriber is still owed.
    pub(crate) fn settle(&mut self, reached: &Reached) {
        let seq = reached.position.seq;
        if self.sent.is_none_or(|(sent, _)| sent != seq) {
            self.sent = Some((seq, reached.at));
            self.outbox.push([reached.event.clone()]);
        }
    }

    /// Queues its events of a step. True if there were any, other than a quiet subscriber's position.
    pub(crate) fn deliver(&mut self, step: &Step, reached: &Reached) -> bool {
        self.seen = Some(reached.position);
        let mut pieces = Vec::new();
        if let Some(reset) = step.reset {
            COUNTS.note_reset(reset);
            pieces.push(reset.event());
        }
        for section in &step.sections {
            let forms = self.filter.forms(&section.table);
            pieces.extend(forms.filter_map(|form| section.events(form)));
        }
        if !pieces.is_empty() {
            self.sent = None;
        }
        let is_active = self.sent.is_none() || self.filter.has_all();
        let is_due = self.sent.is_none_or(|(seq, at)| {
            seq != reached.position.seq && (is_active || reached.at - at >= QUIET_POSITION_EVERY)
        });
        if step.is_complete && is_due {
            pieces.push(reached.event.clone());
            self.sent = Some((reached.position.seq, reached.at));
        }
        if pieces.is_empty() {
            return false;
        }
        self.outbox.push(pieces);
        is_active
    }
}
