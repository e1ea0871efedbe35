//! For how long a primary may speak, counted on clocks that nobody compares. Pure.
//!
//! The primary asks every voter, again and again, to hold others off for a while. With the word
//! of a quorum its **lease** lasts until so long after it *sent* the question; each voter counts a
//! longer time from when it *heard* it. So every lease is over before its voters let go, as
//! long as no clock runs more than a tenth too fast or too slow.
//!
//! Voters say for how long they hold others off, and a lease counts no more than that: members may be
//! set up with different lengths, for as long as it takes to start them all again.
//!
//! A voter that has promised a later epoch holds nobody off for an earlier one. A quorum of such
//! promises therefore ends the old primary's lease for good, and what is left of it is the
//! longest that any of them still holds others off. A voter that was started again does not know
//! what it said before: it behaves as if it had been asked in the moment of its start. The same
//! goes for a change of the membership, because the quorums of two memberships may have nobody in
//! common.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::quorum::{MemberId, Quorum};

/// The times that follow from the length of a lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Terms {
    /// How long a lease lasts after it was asked for.
    pub lease: Duration,
}

impl Terms {
    /// For how long a voter holds others off. The primary's clock may run a tenth slow and the
    /// voter's a tenth fast: 1.1 / 0.9 is less than 5 / 4.
    pub fn hold(self) -> Duration {
        self.lease * 5 / 4
    }

    /// A primary asks this often.
    pub fn renewal(self) -> Duration {
        self.lease / 5
    }

    /// A read lease lasts at most so long, and a write waits a quarter longer for a holder that has fallen silent.
    pub fn reading(self) -> Duration {
        self.lease / 2
    }

    /// A primary that was not heard for so long may be dead.
    pub fn suspicion(self) -> Duration {
        self.lease * 3 / 5
    }
}

/// What a voter remembers.
#[derive(Debug, Clone)]
pub struct Voter<M> {
    promised: u64,
    /// The membership that it knew when it last spoke.
    membership: M,
    /// Holds others off from here on.
    since: Instant,
    /// The newest epoch whose primary was heard, and when.
    heard: Option<(u64, Instant)>,
}

impl<M: PartialEq> Voter<M> {
    /// Just started, with the promise that it finds on its disk.
    pub fn new(promised: u64, membership: M, now: Instant) -> Self {
        Self {
            promised,
            membership,
            since: now,
            heard: None,
        }
    }

    /// It holds nobody off for epochs before this one.
    pub fn promised(&self) -> u64 {
        self.promised
    }

    /// Before it says anything: the membership that it knows now.
    pub fn see(&mut self, membership: M, now: Instant) {
        if self.membership != membership {
            self.membership = membership;
            self.since = self.since.max(now);
        }
    }

    /// A primary asks. True if others are held off for it: not for one that has promised, or has
    /// heard, a later one.
    pub fn renew(&mut self, epoch: u64, now: Instant) -> bool {
        let heard = self.heard.map_or(0, |(heard, _)| heard);
        if epoch < self.promised.max(heard) {
            return false;
        }
        self.since = self.since.max(now);
        self.heard = Some((epoch, now));
        true
    }

    /// Promises. Only what is durable already may be promised.
    pub fn promise(&mut self, epoch: u64) {
        self.promised = self.promised.max(epoch);
    }

    /// For how long it still holds others off.
    pub fn hold_left(&self, terms: Terms, now: Instant) -> Duration {
        (self.since + terms.hold()).saturating_duration_since(now)
    }

    /// How long ago the primary of this epoch was heard; `None` if it never was.
    pub fn silence(&self, epoch: u64, now: Instant) -> Option<Duration> {
        let (_, at) = self.heard.filter(|(heard, _)| *heard >= epoch)?;
        Some(now.saturating_duration_since(at))
    }
}

/// What a primary has heard from the voters.
#[derive(Debug, Clone)]
pub struct Holder {
    epoch: u64,
    /// When the newest question was sent that each has answered, and until when that counts.
    renewed: BTreeMap<MemberId, (Instant, Instant)>,
    /// The voters of the newest round of questions.
    quorum: Quorum,
    /// The latest end of its lease so far.
    granted: Option<Instant>,
}

impl Holder {
    /// Of a primary that has asked nobody yet.
    pub fn new(epoch: u64) -> Self {
        Self {
            epoch,
            renewed: BTreeMap::new(),
            quorum: Quorum::default(),
            granted: None,
        }
    }

    /// The epoch in which it leads.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// A voter holds others off, for a lease of these terms, since it heard a question that was sent
    /// at this moment.
    pub fn renewed(&mut self, voter: MemberId, sent: Instant, terms: Terms) {
        let (asked, until) = self.renewed.entry(voter).or_insert((sent, sent));
        (*asked, *until) = (sent.max(*asked), (*until).max(sent + terms.lease));
    }

    /// Begins a round of questions to these voters. A late answer to an earlier round is counted by them too: new
    /// answers and old voters together would give a lease that neither membership has granted.
    pub fn count_by(&mut self, quorum: Quorum) {
        self.quorum = quorum;
    }

    /// When it last asked with success, and when its lease ends. A change of the voters does not shorten a lease.
    pub fn lease(&mut self) -> Option<(Instant, Instant)> {
        self.granted = self.granted.max(self.until(&self.quorum));
        self.asked(&self.quorum).zip(self.granted)
    }

    /// When its lease ends; `None` while it has none.
    pub fn until(&self, quorum: &Quorum) -> Option<Instant> {
        quorum.reached(|voter| self.renewed.get(&voter).map(|(_, until)| *until))
    }

    /// When it last asked for it with success.
    pub fn asked(&self, quorum: &Quorum) -> Option<Instant> {
        quorum.reached(|voter| self.renewed.get(&voter).map(|(asked, _)| *asked))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TERMS: Terms = Terms {
        lease: Duration::from_millis(1_000),
    };

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn a_lease_counts_from_the_question_that_a_majority_has_answered() {
        let quorum = Quorum::new(vec![[1, 2, 3].into()]);
        let start = Instant::now();
        let mut holder = Holder::new(4);
        holder.renewed(1, start + ms(300), TERMS);
        assert_eq!(holder.until(&quorum), None);
        holder.renewed(2, start + ms(200), TERMS);
        holder.renewed(2, start + ms(100), TERMS);
        assert_eq!(holder.until(&quorum), Some(start + ms(1_200)));
        holder.renewed(3, start + ms(250), TERMS);
        assert_eq!(holder.until(&quorum), Some(start + ms(1_250)));
        // Others may hold off for a shorter time.
        let lease = ms(400);
        holder.renewed(3, start + ms(900), Terms { lease });
        holder.renewed(2, start + ms(900), Terms { lease });
        assert_eq!(holder.until(&quorum), Some(start + ms(1_300)));
        assert_eq!(holder.asked(&quorum), Some(start + ms(900)));
    }

    #[test]
    fn a_late_answer_is_counted_by_the_present_voters() {
        let start = Instant::now();
        let mut holder = Holder::new(4);
        holder.count_by(Quorum::new(vec![[1, 2, 3].into()]));
        holder.renewed(1, start + ms(100), TERMS);
        holder.renewed(2, start + ms(100), TERMS);
        assert_eq!(holder.lease(), Some((start + ms(100), start + ms(1_100))));
        holder.count_by(Quorum::new(vec![[1, 2, 3, 4, 5].into()]));
        holder.renewed(1, start + ms(900), TERMS);
        holder.renewed(2, start + ms(900), TERMS);
        holder.renewed(3, start, TERMS);
        assert_eq!(holder.lease(), Some((start, start + ms(1_100))));
    }

    #[test]
    fn who_has_promised_a_later_epoch_holds_nobody_off_for_an_earlier_one() {
        let start = Instant::now();
        let mut voter = Voter::new(0, (), start);
        assert!(voter.renew(3, start + ms(2_000)));
        voter.promise(4);
        assert!(!voter.renew(3, start + ms(2_100)));
        let left = voter.hold_left(TERMS, start + ms(2_500));
        assert_eq!(left, ms(750), "from when it last agreed");
        assert_eq!(voter.silence(3, start + ms(2_500)), Some(ms(500)));
        assert_eq!(voter.silence(4, start + ms(2_500)), None);
        assert!(voter.renew(4, start + ms(2_600)));
        voter.promise(2);
        assert_eq!(voter.promised(), 4);
        // It has not promised 7, and has heard who leads in it.
        assert!(voter.renew(7, start + ms(2_700)) && !voter.renew(6, start + ms(2_800)));
    }

    #[test]
    fn who_does_not_know_what_was_said_before_waits_as_long_as_it_could_bind() {
        let start = Instant::now();
        let mut voter = Voter::new(7, "a", start);
        assert_eq!(voter.hold_left(TERMS, start + ms(1_000)), ms(250));
        voter.see("a", start + ms(5_000));
        assert_eq!(voter.hold_left(TERMS, start + ms(5_000)), Duration::ZERO);
        voter.see("b", start + ms(6_000));
        assert_eq!(voter.hold_left(TERMS, start + ms(6_000)), ms(1_250));
    }
}
