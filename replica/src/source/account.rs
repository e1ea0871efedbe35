//! What is known of one follower, shared by its source's thread and the task that reads its stream.
//!
//! Writes wait for acknowledgements, so the task enters one itself, also while the thread reads a batch. It never
//! overtakes a message that the thread has yet to enter: that may be the one which shows that the follower differs.

use std::time::Instant;

use parking_lot::{Mutex, MutexGuard};
use tidegate_engine::{Head, Seq, clock};
use tokio::sync::Notify;

use crate::error::Result;
use crate::lag::HeadTrail;
use crate::proof::PassReport;
use crate::source::feeding::Feeding;
use crate::source::followers::{Attached, Place};
use crate::wire::FromFollower;

/// See the module's head.
pub(super) struct Account {
    entries: Mutex<Entries>,
    /// The task has opened a full window.
    pub room: Notify,
}

/// What the lock guards.
pub(super) struct Entries {
    pub feeding: Feeding,
    /// Bytes of batches that the register does not show yet.
    pub bytes_sent: u64,
    place: Place,
    trail: HeadTrail,
    /// The head when the stream began: up to it the trail knows no commit times.
    goal: Seq,
    behind_since: Option<Instant>,
    /// Messages of the follower that were entered.
    heard: u64,
}

impl Account {
    pub fn new(feeding: Feeding, attached: &Attached<'_>, goal: Seq) -> Self {
        let entries = Entries {
            feeding,
            bytes_sent: 0,
            place: attached.place(),
            trail: HeadTrail::default(),
            goal,
            behind_since: attached.behind_since,
            heard: 0,
        };
        Self {
            entries: Mutex::new(entries),
            room: Notify::new(),
        }
    }

    pub fn lock(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock()
    }

    /// Enters an acknowledgement that so many messages came `before`, without waiting. Gives back what is for the thread.
    pub fn offer(&self, heard: FromFollower, before: u64) -> Result<Option<FromFollower>> {
        let entries = self.entries.try_lock().filter(|it| it.heard == before);
        let (FromFollower::Progress { .. }, Some(mut entries)) = (&heard, entries) else {
            return Ok(Some(heard));
        };
        let had_room = entries.feeding.has_room();
        entries.enter(heard)?;
        drop(entries);
        if !had_room {
            self.room.notify_one();
        }
        Ok(None)
    }
}

impl Entries {
    /// The follower said something.
    pub fn enter(&mut self, heard: FromFollower) -> Result<()> {
        let ended = self.feeding.heard(heard, Instant::now())?;
        self.heard += 1;
        self.publish(ended);
        Ok(())
    }

    pub fn look_at_clock(&mut self) -> Result<()> {
        if let Some(ended) = self.feeding.look_at_clock(Instant::now())? {
            self.publish(Some(ended));
        }
        Ok(())
    }

    pub fn note_head(&mut self, head: Head) {
        self.trail
            .note(head.seq, clock::unsigned(head.committed_ms));
        self.trail.forget(self.feeding.progress().applied());
    }

    /// Writes into the register, with the report of a pass that has ended.
    pub fn publish(&mut self, ended: Option<PassReport>) {
        let applied = self.feeding.progress().applied();
        let mut lag_ms = self.trail.lag_ms(applied, clock::unsigned(clock::now_ms()));
        if applied < self.goal
            && let Some(since) = self.behind_since
        {
            let absent = u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX);
            lag_ms = lag_ms.max(absent);
        }
        self.place.publish(|status| {
            if let Some(report) = ended {
                status.note_report(report);
            }
            self.feeding.show(status);
            status.bytes_sent += std::mem::take(&mut self.bytes_sent);
            status.lag_ms = lag_ms;
            status.lag_commits = self.trail.commits_after(applied);
            status.lag_taken = Instant::now();
        });
    }
}

#[cfg(test)]
mod tests {
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::ids::{BootId, NodeId};
    use crate::settings::Settings;
    use crate::source::followers::Followers;

    #[test]
    fn an_acknowledgement_overtakes_no_message_and_is_checked_as_on_the_thread() {
        let (followers, node) = (Followers::new(), NodeId::new("n2").unwrap());
        let attached = followers.attach(
            &node,
            BootId::new([1; 16]),
            Seq::ZERO,
            &CancellationToken::new(),
        );
        let feeding = Feeding::new(Settings::default(), Seq::ZERO, Instant::now());
        let account = Account::new(feeding, attached.as_ref().unwrap(), Seq::ZERO);
        let ack = |at| FromFollower::Progress {
            received: Seq::new(at),
            applied: Seq::new(at),
            stream_ms: None,
        };
        assert!(account.offer(ack(0), 0).unwrap().is_none());
        let request = account.offer(FromFollower::PassRequest { background: true }, 1);
        for left in [request, account.offer(ack(0), 2)] {
            account.lock().enter(left.unwrap().unwrap()).unwrap();
        }
        assert!(account.offer(ack(1), 3).is_err(), "nothing was sent");
        assert_eq!(followers.status().borrow()[&node].applied, Seq::ZERO);
    }
}
