//! This member's voting state: the epoch it has promised, the lease it has granted and, on the primary, its own
//! lease.
//!
//! One lock covers all of it, so that a promise and a lease renewal cannot interleave. The runtime's threads take
//! that lock, so it is never held during disk I/O.

use std::time::{Duration, Instant};

use openraft::LogId;
use parking_lot::{Mutex, MutexGuard};
use tidegate_engine::Lease;
use tidegate_replica::ids::Epoch;
use tidegate_replica::promise::Promise;
use tokio::sync::Notify;

use super::files::Files;
use super::lease::{Holder, Terms, Voter};
use super::quorum::{MemberId, Quorum};

/// Which list of members a member knows: the entry of the log that it is from.
pub type Listed = Option<LogId<MemberId>>;

/// See the module's head.
pub struct LocalVoter {
    terms: Terms,
    files: Files,
    /// What the engine looks at before it answers.
    lease: Lease,
    /// What the stream looks at before it acknowledges.
    promise: Promise,
    /// The run before this one had these terms.
    pub before: Terms,
    word: Mutex<Word>,
    /// One promise is stored at a time.
    storing: Mutex<()>,
    /// Rung when the lease is extended.
    extended: Notify,
}

struct Word {
    voter: Voter<Listed>,
    holder: Option<Holder>,
    /// When it last asked for a lease and got one.
    asked: Option<Instant>,
    /// The epoch for which this run of the process has said how far the node is.
    spoken_for: Option<u64>,
}

/// What a member says when it is asked to promise an epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Promised {
    /// The latest that it has promised; perhaps a later one than was asked for.
    pub epoch: u64,
    /// For how long it still holds others off for an earlier primary.
    pub hold_left: Duration,
}

impl LocalVoter {
    /// With the promise that the files hold.
    pub fn open(
        files: Files,
        terms: Terms,
        lease: Lease,
        promise: Promise,
    ) -> std::io::Result<Self> {
        let promised: u64 = files.read("promise")?.unwrap_or_default();
        promise.raise(Epoch::new(promised));
        let before: Option<Duration> = files.read("lease")?;
        if before != Some(terms.lease) {
            files.replace("lease", &terms.lease)?;
        }
        // The run before may have held others off for longer than this one would.
        let before = before.map_or(terms, |lease| Terms { lease });
        let longer = before.hold().saturating_sub(terms.hold());
        Ok(Self {
            terms,
            files,
            lease,
            promise,
            before,
            word: Mutex::new(Word {
                voter: Voter::new(promised, None, Instant::now() + longer),
                holder: None,
                asked: None,
                spoken_for: None,
            }),
            storing: Mutex::default(),
            extended: Notify::new(),
        })
    }

    /// A primary that knows the members as `theirs` asks this one, who knows them as `ours`, to
    /// hold others off. Says on which terms it does. The word of one who knows another list does not
    /// count.
    pub fn renew(&self, epoch: u64, theirs: Listed, ours: Listed) -> Option<Terms> {
        let (mut word, now) = (self.lock(), Instant::now());
        word.voter.see(ours, now);
        (theirs == ours && word.voter.renew(epoch, now)).then_some(self.terms)
    }

    /// Promises to hold nothing for earlier epochs: durable when it returns. If this node leads in
    /// one it has spoken for the cluster for the last time. Blocks.
    pub fn promise(&self, epoch: u64, ours: Listed) -> std::io::Result<Promised> {
        let _one = self.storing.lock();
        if epoch > self.promised() {
            self.files.replace("promise", &epoch)?;
        }
        // Whatever was delayed meanwhile is included in this message.
        let (mut word, now) = (self.lock(), Instant::now());
        word.voter.see(ours, now);
        word.voter.promise(epoch);
        let promised = word.voter.promised();
        if promised == epoch {
            word.spoken_for = Some(epoch);
        }
        self.promise.raise(Epoch::new(promised));
        if word.holder.as_ref().is_some_and(|h| h.epoch() < promised) {
            word.holder = None;
            self.lease.end();
        }
        Ok(Promised {
            epoch: promised,
            hold_left: word.voter.hold_left(self.terms, now),
        })
    }

    /// The latest epoch that was promised.
    pub fn promised(&self) -> u64 {
        self.lock().voter.promised()
    }

    /// How long ago the primary of this epoch was heard. It hears itself always, so it says how long
    /// ago a majority held others off for it.
    pub fn silence(&self, epoch: u64) -> Option<Duration> {
        let (word, now) = (self.lock(), Instant::now());
        match &word.holder {
            Some(holder) if holder.epoch() == epoch => {
                word.asked.map(|asked| now.saturating_duration_since(asked))
            }
            _ => word.voter.silence(epoch, now),
        }
    }

    /// This node was granted an epoch: it asks for a lease from now on. False if it has promised a
    /// later one meanwhile, or was started since it was chosen: then it holds what it finds on its
    /// disk and waits for as many replicas as it is told now, and both may be less.
    pub fn take(&self, epoch: u64) -> bool {
        let mut word = self.lock();
        if word.spoken_for != Some(epoch) {
            return false;
        }
        if word.holder.as_ref().is_none_or(|h| h.epoch() != epoch) {
            self.lease.end();
            (word.holder, word.asked) = (Some(Holder::new(epoch)), None);
        }
        true
    }

    /// This node leads no more.
    pub fn leave(&self) {
        let mut word = self.lock();
        word.holder = None;
        self.lease.end();
    }

    /// The epoch for which it asks for a lease.
    pub fn holds(&self) -> Option<u64> {
        self.lock().holder.as_ref().map(Holder::epoch)
    }

    /// It asks these voters from now on.
    pub fn count_by(&self, quorum: Quorum) {
        if let Some(holder) = &mut self.lock().holder {
            holder.count_by(quorum);
        }
    }

    /// A voter holds others off for it on these terms, since it was asked at `sent`.
    pub fn renewed(&self, epoch: u64, voter: (MemberId, Terms), sent: Instant) {
        let mut word = self.lock();
        let Some(holder) = word.holder.as_mut().filter(|h| h.epoch() == epoch) else {
            return;
        };
        let (voter, theirs) = voter;
        holder.renewed(voter, sent, self.terms.min(theirs));
        if let Some((asked, until)) = holder.lease() {
            self.lease.set(until);
            self.lease.note_confirmed(asked);
            word.asked = word.asked.max(Some(asked));
            self.extended.notify_waiters();
        }
    }

    /// Waits until it has a lease.
    pub async fn leased(&self) {
        loop {
            let extended = self.extended.notified();
            tokio::pin!(extended);
            extended.as_mut().enable();
            if self.lease.is_valid() {
                return;
            }
            extended.await;
        }
    }

    fn lock(&self) -> MutexGuard<'_, Word> {
        self.word.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::super::files::CONTROL_DIR;
    use super::*;

    const TERMS: Terms = Terms {
        lease: Duration::from_secs(600),
    };

    #[test]
    fn a_promise_outlives_the_process_and_ends_the_lease_that_it_breaks() {
        let dir = tempfile::tempdir().unwrap();
        let open = |lease: &Lease, promise: &Promise| {
            let files = Files::open(dir.path()).unwrap();
            LocalVoter::open(files, TERMS, lease.clone(), promise.clone()).unwrap()
        };
        let quorum = Quorum::new(vec![[1, 2, 3].into()]);
        let (lease, promise) = (Lease::over(), Promise::default());
        let local_voter = open(&lease, &promise);
        local_voter.promise(5, None).unwrap();
        assert!(local_voter.take(5) && !lease.is_valid());
        local_voter.renew(5, None, None).unwrap();
        assert_eq!(local_voter.silence(5), None, "it hears only itself");
        local_voter.count_by(quorum);
        for voter in [1, 2] {
            local_voter.renewed(5, (voter, TERMS), Instant::now());
        }
        assert!(lease.is_valid() && local_voter.silence(5).is_some());
        assert_eq!(local_voter.promise(5, None).unwrap().epoch, 5);
        assert!(lease.is_valid(), "its own epoch");
        let promised = local_voter.promise(6, None).unwrap();
        assert!(promised.epoch == 6 && promised.hold_left > Duration::ZERO);
        assert!(!lease.is_valid() && local_voter.holds().is_none());
        assert_eq!(promise.epoch(), Epoch::new(6));
        // An answer that comes late does not bring it back.
        local_voter.renewed(5, (3, TERMS), Instant::now());
        assert!(!lease.is_valid() && !local_voter.take(5));
        drop(local_voter);
        let promise = Promise::default();
        let local_voter = open(&lease, &promise);
        assert_eq!((local_voter.promised(), promise.epoch().get()), (6, 6));
        local_voter.promise(4, None).unwrap();
        assert!(!local_voter.take(6), "another run was chosen");
        assert!(
            local_voter.renew(5, None, None).is_none()
                && local_voter.renew(6, None, None).is_some()
        );
    }

    #[test]
    fn a_lease_is_no_longer_than_its_voters_hold_others_off_also_when_that_was_changed() {
        let dir = tempfile::tempdir().unwrap();
        let short = Terms {
            lease: Duration::from_secs(60),
        };
        let open = |terms, lease: &Lease| {
            let files = Files::open(dir.path()).unwrap();
            LocalVoter::open(files, terms, lease.clone(), Promise::default()).unwrap()
        };
        let lease = Lease::over();
        let local_voter = open(TERMS, &lease);
        local_voter.promise(1, None).unwrap();
        assert!(local_voter.take(1));
        local_voter.count_by(Quorum::new(vec![[1, 2].into()]));
        for voter in [(1, TERMS), (2, short)] {
            local_voter.renewed(1, voter, Instant::now());
        }
        assert!(lease.left(Instant::now()).unwrap() <= short.lease);
        drop(local_voter);
        let hold_left = |local_voter: LocalVoter| local_voter.promise(2, None).unwrap().hold_left;
        assert!(hold_left(open(short, &lease)) > short.hold() * 2);
        assert!(hold_left(open(short, &lease)) <= short.hold());
    }

    #[test]
    fn a_disk_that_hangs_holds_up_the_promise_and_nothing_else() {
        let dir = tempfile::tempdir().unwrap();
        let files = Files::open(dir.path()).unwrap();
        let local_voter =
            LocalVoter::open(files, TERMS, Lease::over(), Promise::default()).unwrap();
        // Opening a pipe waits for its other end.
        let pipe = dir.path().join(CONTROL_DIR).join("promise.new");
        let made = std::process::Command::new("mkfifo").arg(&pipe).status();
        assert!(made.unwrap().success());
        std::thread::scope(|scope| {
            let storing = scope.spawn(|| local_voter.promise(7, None));
            while local_voter.storing.try_lock().is_some() {
                std::thread::yield_now();
            }
            assert!(local_voter.renew(6, None, None).is_some() && local_voter.promised() == 0);
            let mut both_ends = std::fs::OpenOptions::new();
            let _both_ends = both_ends.read(true).write(true).open(&pipe).unwrap();
            let stored = storing.join().unwrap();
            assert!(stored.is_err(), "a pipe cannot be synced: {stored:?}");
        });
        assert_eq!(local_voter.promised(), 0);
    }

    #[test]
    fn members_that_know_different_lists_do_not_count_for_each_other() {
        let dir = tempfile::tempdir().unwrap();
        let files = Files::open(dir.path()).unwrap();
        let local_voter =
            LocalVoter::open(files, TERMS, Lease::over(), Promise::default()).unwrap();
        let list = |index| Some(LogId::new(openraft::CommittedLeaderId::new(1, 1), index));
        let agrees = |theirs, ours| local_voter.renew(1, list(theirs), list(ours)).is_some();
        assert!(!agrees(4, 5) && !agrees(5, 4) && agrees(5, 5));
    }
}
