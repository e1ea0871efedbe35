//! Acknowledgements: the replicas that a commit waits for.
//!
//! With `ack = k` a write is answered when `k` replicas hold its commit as durably as their own
//! commits are. The engine knows nothing of replicas: the task that feeds them tells it, each time
//! something changes, which position each attached replica has acknowledged. From that follow
//! two things:
//!
//! - **attached**: with fewer than `k` a write is refused before it runs, and once more before
//!   its COMMIT, because the wait behind it could only end in doubt;
//! - **held**: the position that `k` replicas have reached. It never falls, because what they
//!   hold they still hold when they leave.
//!
//! A **bound** holds answers back beyond that. It is the position of the slowest replica that has a read lease, or in a
//! static cluster with `ack = "auto"`, of the slowest that is attached.
//!
//! Nobody waits here but the session that is to be answered: the writer thread and the write lock
//! are free for others meanwhile. Each waiter stands at its position and is woken once, by the
//! acknowledgement that reaches it. One that waited too long is told that nobody knows: the
//! commit is on this disk, and on no other for certain. It is never answered with fewer than `k` replicas.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;

use crate::change::Seq;
use crate::error::{Error, Result};

/// See the module's head.
pub(crate) struct Acks {
    wanted: usize,
    wait_max: Duration,
    is_quiet: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    attached: usize,
    /// As many replicas as are wanted hold everything up to here.
    held: Seq,
    /// Where no replica is wanted, commits wait for this position. It falls when a replica attaches.
    bound: Option<Seq>,
    /// By position, then in the order of arrival. One for each session at most.
    waiters: BTreeMap<(Seq, u64), oneshot::Sender<()>>,
    next_waiter: u64,
    is_closed: bool,
}

/// A place in the queue, given up when dropped.
struct Waiter<'a> {
    acks: &'a Acks,
    place: (Seq, u64),
    reached: oneshot::Receiver<()>,
}

impl Acks {
    /// So many replicas must hold a commit, within this time.
    pub(crate) fn new(wanted: usize, wait_max: Duration) -> Self {
        Self {
            wanted,
            wait_max,
            is_quiet: false,
            state: Mutex::default(),
        }
    }

    /// For a named database, whose replicas attach at each opening: that is not logged.
    pub(crate) fn quiet(self, is_quiet: bool) -> Self {
        Self { is_quiet, ..self }
    }

    /// The positions that the attached replicas have acknowledged, one for each of them.
    pub(crate) fn note(&self, mut applied: Vec<Seq>, bound: Option<Seq>) {
        applied.sort_unstable_by(|a, b| b.cmp(a));
        let mut state = self.lock();
        let was_enough = state.attached >= self.wanted;
        state.attached = applied.len();
        if !self.is_quiet {
            self.tell(was_enough, state.attached);
        }
        match self.wanted.checked_sub(1) {
            Some(last) => {
                let reached = applied
                    .get(last)
                    .map(|it| bound.map_or(*it, |b| b.min(*it)));
                state.held = state.held.max(reached.unwrap_or_default());
            }
            None => state.bound = bound,
        }
        let still_waiting = match self.limit(&state) {
            Some(limit) => state.waiters.split_off(&(Seq::new(limit.get() + 1), 0)),
            None => BTreeMap::new(),
        };
        let answered = std::mem::replace(&mut state.waiters, still_waiting);
        drop(state);
        for waiter in answered.into_values() {
            waiter.send(()).ok();
        }
    }

    /// Returns whether a commit waits for any replica at the moment.
    pub(crate) fn awaits_any(&self) -> bool {
        self.wanted > 0 || self.lock().bound.is_some()
    }

    /// Returns the position up to which commits are answered, unless all are.
    fn limit(&self, state: &State) -> Option<Seq> {
        (self.wanted > 0).then_some(state.held).or(state.bound)
    }

    /// As many replicas as are wanted hold everything up to here.
    pub(crate) fn held(&self) -> Seq {
        self.lock().held
    }

    /// Replicas that are attached.
    pub(crate) fn attached(&self) -> usize {
        self.lock().attached
    }

    /// Answers that wait.
    pub(crate) fn waiting(&self) -> usize {
        self.lock().waiters.len()
    }

    /// An error when too few replicas are attached for a write to begin, or to be committed.
    pub(crate) fn check(&self) -> Result<()> {
        if self.wanted == 0 {
            return Ok(());
        }
        let attached = self.lock().attached;
        if attached >= self.wanted {
            return Ok(());
        }
        Err(Error::NotEnoughReplicas(format!(
            "a write must be held by {} of the replicas (cluster.ack) and {attached} are attached; \
             nothing was changed. Try again when they are back. If `tidegate status` shows one as stalled, \
             run `tidegate converge --repair --from PRIMARY`",
            self.wanted
        )))
    }

    /// Waits until enough replicas hold the position.
    pub(crate) async fn wait(&self, position: Seq) -> Result<()> {
        let Some(mut waiter) = self.enter(position) else {
            return Ok(());
        };
        let why = match tokio::time::timeout(self.wait_max, &mut waiter.reached).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(_)) => "the database is closing".to_owned(),
            Err(_) if self.wanted == 0 => return Ok(()),
            Err(_) => format!("{:?} have passed", self.wait_max),
        };
        Err(Error::Indeterminate(format!(
            "committed on this node, but {why} and fewer than {} of the replicas (cluster.ack) \
             have confirmed it: it is lost if this node is. Check before you send it again",
            self.wanted.max(1)
        )))
    }

    /// Nobody waits any more: what is not held by now remains in doubt.
    pub(crate) fn close(&self) {
        let mut state = self.lock();
        state.is_closed = true;
        state.waiters.clear();
    }

    fn enter(&self, position: Seq) -> Option<Waiter<'_>> {
        let mut state = self.lock();
        if self.limit(&state)? >= position {
            return None;
        }
        let (sender, reached) = oneshot::channel();
        let place = (position, state.next_waiter);
        state.next_waiter += 1;
        if !state.is_closed {
            state.waiters.insert(place, sender);
        }
        Some(Waiter {
            acks: self,
            place,
            reached,
        })
    }

    fn tell(&self, was_enough: bool, attached: usize) {
        let wanted = self.wanted;
        match (was_enough, attached >= wanted) {
            (true, false) => {
                tracing::warn!(attached, wanted, "too few replicas: writes are refused")
            }
            (false, true) => {
                tracing::info!(attached, wanted, "enough replicas: writes are accepted")
            }
            _ => {}
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        self.acks.lock().waiters.remove(&self.place);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_secs(60);

    fn seqs(numbers: &[u64]) -> Vec<Seq> {
        numbers.iter().copied().map(Seq::new).collect()
    }

    fn held(acks: &Acks) -> u64 {
        acks.held().get()
    }

    #[test]
    fn a_position_is_held_when_the_slowest_of_the_wanted_has_it() {
        let acks = Acks::new(2, LONG);
        acks.note(seqs(&[9]), None);
        assert_eq!((held(&acks), acks.check().is_ok()), (0, false));
        acks.note(seqs(&[9, 4, 7]), None);
        assert_eq!((held(&acks), acks.check().is_ok()), (7, true));
        // Who leaves still holds what it had, and who comes late takes nothing back.
        acks.note(seqs(&[3, 9]), None);
        assert_eq!(held(&acks), 7);
    }

    #[test]
    fn nobody_is_asked_for_when_none_is_wanted() {
        let acks = Acks::new(0, LONG);
        assert!(acks.check().is_ok() && acks.enter(Seq::new(5)).is_none());
    }

    #[tokio::test]
    async fn each_waiter_is_woken_by_the_acknowledgement_that_reaches_it() {
        let acks = Acks::new(1, LONG);
        acks.note(seqs(&[1]), None);
        let [mut five, mut six] = [5, 6].map(|at| acks.enter(Seq::new(at)).unwrap());
        acks.note(seqs(&[5]), None);
        assert!(five.reached.try_recv().is_ok());
        assert!(six.reached.try_recv().is_err(), "six is not held yet");
        assert_eq!(acks.waiting(), 1);
        drop(six);
        assert_eq!(acks.waiting(), 0, "who gives up gives up its place");
        assert!(acks.wait(Seq::new(5)).await.is_ok(), "held already");
    }

    #[tokio::test]
    async fn a_wait_that_ends_without_them_is_indeterminate() {
        let acks = Acks::new(1, Duration::from_millis(5));
        acks.note(seqs(&[1]), None);
        let late = acks.wait(Seq::new(2)).await;
        assert!(matches!(late, Err(Error::Indeterminate(_))), "{late:?}");
        acks.close();
        let closed = acks.wait(Seq::new(2)).await;
        assert!(matches!(closed, Err(Error::Indeterminate(_))), "{closed:?}");
    }
}
