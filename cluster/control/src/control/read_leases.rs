//! A replica reads its own copy under a lease of the primary (ADR 470).
//!
//! The primary acknowledges no write without a holder until the lease has ended or was returned. So a holder that has
//! applied what was acknowledged before the grant has every acknowledged write. It counts the lease from its question,
//! and gives it up when it promises a later epoch.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_node::deadlines;
use tidegate_replica::source::awaited::Reader;
use tidegate_replica::source::caller::Caller;
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::Control;
use super::quorum::MemberId;
use super::replica::Replica;
use super::wire::{ReadGrant, WordCall};

/// A holder asks so many times within one lease.
const RENEWALS: u32 = 4;
/// A replica that has got no lease asks again after a pause that doubles from this, up to that of a renewal.
const PAUSE_MIN: Duration = Duration::from_millis(10);

impl Control {
    /// Keeps asking the primary for a lease, and returns it when this node stops.
    pub(super) async fn keep_read_lease(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let reader = (self.id, getrandom::u64().unwrap_or(self.started_ms as u64));
        let (renewal, mut pause) = (self.terms.reading() / RENEWALS, PAUSE_MIN);
        let mut state = self.state.clone();
        let renewing = async {
            loop {
                let asked = Instant::now();
                pause = match self.renew_read_lease(reader).await {
                    true => renewal,
                    false => renewal.min(pause * 2),
                };
                let next = tokio::time::timeout_at((asked + pause).into(), state.changed());
                match next.await {
                    Ok(Ok(())) => pause = PAUSE_MIN,
                    Ok(Err(_)) => return,
                    Err(_) => {}
                }
            }
        };
        stop.run_until_cancelled(renewing).await;
        if self.needs_read_lease() {
            self.end_read_lease();
            let _: Option<()> = self.ask_primary(WordCall::Return { reader }, renewal).await;
        }
        stop.cancelled().await;
        Ok(())
    }

    /// A read replica promises no current reads, and neither does a cluster whose writes wait for nobody.
    fn needs_read_lease(&self) -> bool {
        let is_never_primary = (self.records().get(&self.id)).is_some_and(|it| it.never_primary);
        let is_read_replica = is_never_primary && !self.quorum().contains(self.id);
        self.cluster.ack != Some(0) && !is_read_replica
    }

    /// Returns false if this node needs a lease and has got none.
    async fn renew_read_lease(self: &Arc<Self>, reader: (MemberId, u64)) -> bool {
        let lease = &self.parts.read_lease;
        if !self.needs_read_lease() {
            lease.lift();
            return true;
        }
        if lease.left(Instant::now()).is_none() {
            lease.end();
        }
        let (epoch, asked) = (self.latest().epoch, Instant::now());
        let trail = self.trail().since(u64::MAX);
        let call = WordCall::Read {
            epoch,
            reader,
            trail,
        };
        let grant = self.ask_primary(call, self.terms.reading()).await.flatten();
        let Some(ReadGrant {
            acknowledged,
            length,
        }) = grant
        else {
            return false;
        };
        let engine = self.parts.engine.clone();
        // The record that opens the epoch follows all that earlier primaries have acknowledged.
        let holds = self.on_workers(async move {
            let is_far = engine.get().map(|it| (it.epoch() == epoch, it.head()));
            let Some((true, mut head)) = is_far else {
                return false;
            };
            let reached = head.wait_for(|it| it.seq.get() >= acknowledged);
            let reached = tokio::time::timeout(length / RENEWALS, reached).await;
            reached.is_ok_and(|it| it.is_ok())
        });
        // The next question must not wait for busy workers, because the primary takes it for a sign of life.
        let holds = tokio::time::timeout(length / 2, holds).await == Ok(Ok(true));
        let _changing = self.own_read_lease.lock();
        let may_read = holds && self.local_voter.promised() <= epoch;
        let now = Instant::now();
        if may_read && Some((asked + length).saturating_duration_since(now)) > lease.left(now) {
            lease.set(asked + length);
        }
        may_read
    }

    /// Ends this node's lease, if it has one. Call it after a promise, and before that is told to anybody.
    pub(super) fn end_read_lease(&self) {
        let (_changing, lease) = (self.own_read_lease.lock(), &self.parts.read_lease);
        if lease.left(Instant::now()).is_some() {
            lease.end();
        }
    }

    async fn ask_primary<A: serde::de::DeserializeOwned>(
        &self,
        call: WordCall,
        deadline: Duration,
    ) -> Option<A> {
        let to = self.latest().primary.filter(|it| *it != self.id)?;
        self.ask_member(to, call, deadline).await
    }

    /// Returns the reader that a call names, if the caller is that member.
    pub(super) fn reader(
        &self,
        caller: &Caller,
        (member, run): (MemberId, u64),
    ) -> Result<Reader, Status> {
        let record = self.records().remove(&member);
        let record = record.ok_or_else(|| Status::failed_precondition("no such member"))?;
        caller.check(&record.member.name)?;
        Ok(Reader { member, run })
    }

    /// Grants a lease if this node leads in the epoch, and its writes wait for replicas.
    pub(super) async fn grant_read_lease(
        self: &Arc<Self>,
        epoch: u64,
        reader: Reader,
    ) -> Option<ReadGrant> {
        (self.lease_questions.lock()).insert(reader.member, Some(Instant::now()));
        let control = self.clone();
        let granted = self.on_workers(async move {
            let engine = control.parts.engine.get().filter(|it| {
                control.leads_in(epoch) && it.epoch() == epoch && it.options().ack > 0
            })?;
            (control.parts.followers).grant_read_lease(reader, &engine, control.terms.reading())
        });
        let (acknowledged, length) = granted.await.ok()??;
        Some(ReadGrant {
            acknowledged: acknowledged.get(),
            length,
        })
    }

    pub(super) fn take_back_read_lease(&self, reader: Reader) {
        self.parts.followers.release_read_lease(reader);
        self.lease_questions.lock().insert(reader.member, None);
    }

    /// Returns whether a replica has returned its lease or has asked for none for the length of one, and says nothing on
    /// a stream either. A member asks also while it lags. It does wait for each answer, which this node's workers give.
    pub(super) fn is_gone(&self, replica: &Replica) -> bool {
        let lease = self.terms.reading();
        let is_over = |asked: Instant| asked.elapsed() > lease && !deadlines::workers_are_busy();
        let asked = self.lease_questions.lock().get(&replica.member).copied();
        asked.is_some_and(|it| it.is_none_or(is_over))
            && (!replica.is_attached || replica.silence > lease)
    }

    /// Returns for how long each member may still hold a lease of this node. One that has just started does not know
    /// what it granted before, and assumes that it has granted one to each member of the in-sync set.
    pub(super) fn read_leases_left(&self) -> BTreeMap<MemberId, Duration> {
        let mut left = self.parts.followers.read_leases_left();
        let unknown =
            (self.local_voter.before.reading() * 5 / 4).checked_sub(self.started.elapsed());
        if let Some(unknown) = unknown {
            for member in self.agreed().in_sync {
                let longest = left.entry(member).or_default();
                *longest = unknown.max(*longest);
            }
        }
        left
    }
}
