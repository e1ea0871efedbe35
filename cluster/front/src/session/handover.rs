//! Waiting while another member of a managed cluster takes over.
//!
//! For a moment nobody takes writes, and two nodes close their databases. Clients hand each refusal to their program, so a
//! statement outside of a transaction waits here, and is tried again. Only after a refusal which says that nothing was
//! done: what may have been carried out is never sent twice. When the moment turns out to be long, refusals are quick again.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::ErrorCode;
use tidegate_engine::activity::Outcome;
use tidegate_engine::result::{Described, Params, ResultSet};
use tidegate_engine::{Engine, StatementOptions};
use tidegate_node::status::Role;

use super::local::Local;
use super::membership::is_removed;
use super::{Forwarded, Forwarder, Session};
use crate::error::WireError;

/// From the first refusal on, statements wait for so long.
const WAIT_MAX: Duration = Duration::from_secs(5);
const AGAIN_AFTER: Duration = Duration::from_millis(25);
/// Statements that were waiting have been served, if none is refused for so long.
const SERVED_AFTER: Duration = Duration::from_secs(1);
/// Values are copied for each try. A statement with more has one try.
const PARAMS_BYTES_MAX: usize = 1 << 20;

/// Refusals of one epoch that follow each other closely.
#[derive(Clone, Copy)]
pub(super) struct Gap {
    epoch: u64,
    began: Instant,
    last: Instant,
}

impl Gap {
    /// With one more, or the gap that begins with it.
    fn noting(before: Option<Self>, epoch: u64, last: Instant) -> Self {
        let same = before.filter(|gap| gap.epoch == epoch && last - gap.last < gap.ends_after());
        let began = same.map_or(last, |gap| gap.began);
        Self { epoch, began, last }
    }

    /// The time without a refusal that ends it. The switchovers that begin and end a short epoch are two gaps.
    fn ends_after(&self) -> Duration {
        match self.last - self.began < WAIT_MAX {
            true => SERVED_AFTER,
            false => WAIT_MAX,
        }
    }
}

impl Forwarder {
    /// Its cluster finds another primary by itself, or its database opens on demand; and this node is a member that has
    /// rows.
    pub fn is_patient(&self) -> bool {
        let status = self.status.borrow();
        (status.control.is_some() || self.engine.is_on_demand())
            && status.role != Role::Witness
            && !is_removed(&status)
    }

    /// The open engine, waited for. Do not keep it.
    pub async fn engine_soon(&self, since: Instant) -> Option<Arc<Engine>> {
        loop {
            let engine = self.engine.get();
            if engine.is_some() || !self.pause(since).await {
                return engine;
            }
        }
    }

    /// After a refusal of a request that has waited since then. True when it may try again now.
    async fn pause(&self, since: Instant) -> bool {
        let gap = {
            let epoch = self.status.borrow().epoch;
            let mut gap = self.gap.lock();
            let noted = Gap::noting(*gap, epoch, Instant::now());
            *gap.insert(noted)
        };
        let may_wait = since.min(gap.began).elapsed() < WAIT_MAX;
        if !may_wait || !self.is_patient() || self.stopping.is_cancelled() {
            return false;
        }
        tokio::time::sleep(AGAIN_AFTER).await;
        true
    }

    /// A transaction that began on this node's copy now would get a baton of the epoch before, which is void in a moment.
    fn is_between_epochs(&self) -> bool {
        let status = self.status.borrow();
        status
            .control
            .as_ref()
            .is_some_and(|control| control.epoch > status.epoch)
    }
}

impl Session {
    /// One that begins when the database is open again.
    pub(crate) fn waiting(forwarder: Arc<Forwarder>) -> Self {
        Self::of(Local::Closed(None), Some(forwarder))
    }

    /// Lets go of the database. False when it cannot go on afterwards, and has to be dropped instead.
    pub(crate) fn let_go(&mut self) -> bool {
        let can = self.may_wait();
        if can {
            self.local.let_go();
        }
        can
    }

    /// That of the primary that has its transaction, or else of this node's copy. `None` if it is not known.
    pub(crate) fn epoch(&self) -> Option<u64> {
        match &self.forwarded {
            Forwarded::Open(open) => open.1.epoch(),
            Forwarded::None => self.local.peek().ok().map(|local| local.epoch()),
            Forwarded::Lost => None,
        }
    }

    /// False once it has let go.
    pub(crate) fn holds_engine(&self) -> bool {
        matches!(self.local, Local::Open(_))
    }

    /// Takes hold of the database again, if that is open soon. Otherwise its statements say that it is closed.
    pub(crate) async fn take_hold(&mut self, since: Instant) {
        if let (Local::Closed(_), Some(way)) = (&self.local, &self.forwarder)
            && let Some(engine) = Box::pin(way.engine_soon(since)).await
        {
            self.local.go_on_in(engine.session());
            self.set_rights(self.rights);
            if let Some(activity) = self.activity.take() {
                self.set_activity(activity);
            }
        }
    }

    /// [`Self::execute`], as the module's head says.
    pub(crate) async fn execute_patiently(
        &mut self,
        sql: &str,
        mut params: Params,
        wants_rows: bool,
    ) -> Result<ResultSet, WireError> {
        let text = self.text_for(sql)?;
        let (running, mut since) = (self.begin(sql), None);
        let outcome = loop {
            let may_wait = self.may_wait() && params.size_bytes() <= PARAMS_BYTES_MAX;
            let again = may_wait.then(|| (params.clone(), self.key.clone()));
            match (
                self.execute_of_stream(&text, StatementOptions::NONE, params, wants_rows)
                    .await,
                again,
            ) {
                (Err(error), Some(again)) if error.awaits_takeover() && self.let_go() => {
                    let since = *since.get_or_insert_with(Instant::now);
                    if !Box::pin(self.wait(since)).await {
                        break Err(error);
                    }
                    (params, self.key) = again;
                }
                (outcome, _) => break outcome,
            }
        };
        match &mut self.streamed {
            Some(streamed) => streamed.running = running,
            None => self.end(running, outcome.as_ref().map(Outcome::of_result)),
        }
        outcome
    }

    /// Calls [`Self::describe`], and waits as a statement does.
    pub(crate) async fn describe_patiently(&mut self, sql: &str) -> Result<Described, WireError> {
        let since = Instant::now();
        loop {
            match self.describe(sql).await {
                Err(error) if error.awaits_takeover() && self.let_go() => {
                    if !Box::pin(self.wait(since)).await {
                        return Err(error);
                    }
                }
                outcome => return outcome,
            }
        }
    }

    /// True when it is worth another try.
    async fn wait(&mut self, since: Instant) -> bool {
        let mut has_waited = false;
        while let Some(way) = &self.forwarder
            && (!has_waited || way.is_between_epochs())
            && way.pause(since).await
        {
            has_waited = true;
        }
        self.take_hold(since).await;
        has_waited
    }

    /// Its client is told of this error. What it has sent after a refused BEGIN, or in a transaction that has ended
    /// with it, must not wait for the next primary and run there by itself.
    pub(crate) fn note_told(&mut self, error: &WireError) {
        if error.retryable || error.code == ErrorCode::Indeterminate {
            self.pin();
        }
    }

    /// For the next moments it stays with the database that it has, and ends with it.
    pub(crate) fn pin(&mut self) {
        self.pinned = Some(Instant::now());
    }

    fn may_wait(&self) -> bool {
        self.pinned.is_none_or(|at| at.elapsed() > WAIT_MAX)
            && self.is_autocommit()
            && self.forwarder.as_ref().is_some_and(|way| way.is_patient())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_lasts_while_refusals_of_its_epoch_keep_coming() {
        let (start, mut gap) = (Instant::now(), None);
        let waiting = (0..=10).map(|step| (1, step * 500, 0));
        let later = [
            (1, 9_000, 0),
            (1, 14_500, 14),
            (2, 15_000, 15),
            (2, 18_000, 18),
        ];
        for (epoch, ms, began) in waiting.chain(later) {
            let noted = Gap::noting(gap, epoch, start + Duration::from_millis(ms));
            assert_eq!((noted.began - start).as_secs(), began, "at {ms}");
            gap = Some(noted);
        }
    }
}
