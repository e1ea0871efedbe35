//! The task of a database that is wanted, and what it does in either role.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::Engine;
use tidegate_node::blocking::blocking;
use tidegate_node::error::Exit;
use tidegate_node::seen::IN_A_MOMENT;
use tidegate_node::tasks::Tasks;
use tidegate_replica::source::trimmer::Trimmer;
use tracing::Instrument;

use super::Database;
use crate::local::demand::Purpose;
use crate::model::ledger::{Fault, Mark};
use crate::model::name::Id;

/// After an opening that failed.
const RETRY: Duration = Duration::from_millis(250);
/// A database that stays open for the node's own work frees its place after this time.
const PARTING_MAX: Duration = Duration::from_secs(2);

impl Database {
    /// Has its task look at what is wanted.
    pub(crate) fn wake(self: &Arc<Self>) {
        let mut wants = self.demand.lock();
        if wants.is_running {
            self.demand.wake.notify_one();
        } else if wants.is_wanted() {
            wants.is_running = true;
            drop(wants);
            let _runtime = self.runtime().enter();
            let span = tidegate_engine::tenant::span(&self.label());
            self.host
                .spawn("named database", self.clone().live().instrument(span));
        }
    }

    async fn live(self: Arc<Self>) {
        tidegate_node::capacity::provide_for_databases();
        while self.goes_on() {
            let files = self.files.lock().await;
            let term = self.host.term();
            let outcome = match &term.leading {
                Some(leading) => Box::pin(self.lead(&term, leading)).await,
                None => Box::pin(self.follow(&term)).await,
            };
            drop(files);
            {
                let mut wants = self.demand.lock();
                if !wants.has(Purpose::Client) {
                    wants.place = None;
                }
                (wants.parting, wants.written, wants.settled) = (None, None, None);
                if let Err(failure) = &outcome {
                    if wants
                        .failure
                        .as_ref()
                        .is_none_or(|(_, last)| last.message != failure.message)
                    {
                        tracing::error!("{}", failure.message);
                    }
                    wants.failure = Some((Instant::now(), failure.clone()));
                }
            }
            self.demand.changed.send_replace(());
            if outcome.is_err() {
                tokio::time::sleep(RETRY).await;
            }
        }
    }

    fn goes_on(&self) -> bool {
        let mut wants = self.demand.lock();
        wants.parting = None;
        wants.is_running = wants.is_wanted() && !self.host.parts().tasks.stopping().is_cancelled();
        wants.is_running
    }

    /// Looks at the closed files, which another program may have changed.
    pub(crate) async fn survey(&self) {
        let (host, id) = (self.host.clone(), self.id);
        let survey = move || {
            host.survey(id);
            Ok(())
        };
        blocking(survey).await.ok();
    }

    /// Every other database waits for the catalog, which therefore waits for none.
    pub(super) async fn in_turn<T>(&self, is_awaited: bool, work: impl Future<Output = T>) -> T {
        match (self.id, is_awaited) {
            (Id::CATALOG, _) => work.await,
            (_, true) => self.scheduler.opening(work).await,
            (_, false) => self.scheduler.closing(work).await,
        }
    }

    /// Starts what runs beside an open engine.
    pub(super) fn start_services(self: &Arc<Self>, tasks: &Tasks) {
        if self.host.parts().config.backup.is_some() {
            // A replica trims no more than its primary, which waits for the archive.
            let archived = match self.host.term().leading {
                Some(_) => (self.archived)(self.id),
                None => u64::MAX,
            };
            self.followers
                .keep_for_archive(tidegate_engine::Seq::new(archived));
        }
        self.retain_for_feed(tasks);
        let trimmer = Trimmer::new(
            self.mount.current(),
            self.followers.clone(),
            self.host.parts().settings.retention,
        );
        self.frontend.start_services(trimmer, tasks);
    }

    /// True when nobody wants it any more. Nobody is let in afterwards.
    pub(super) fn may_close(&self) -> bool {
        if self.demand.lock().used.elapsed() > self.host.parts().config.databases.idle {
            self.demand.evict();
        }
        self.demand.end_old_claim();
        let mut wants = self.demand.lock();
        // A stream keeps it open, and has its own share of the budget.
        let stays = wants.streams();
        wants
            .parting
            .take_if(|(_, since)| stays || since.elapsed() > PARTING_MAX);
        let is_idle = |engine: Arc<Engine>| {
            engine.wind_down_if_idle(&format!("the database is closing; {IN_A_MOMENT}"))
        };
        let closes = !wants.is_wanted()
            && !self.followers.has_transfers()
            && self.frontend.engine.get().is_none_or(is_idle);
        if closes {
            wants.open_in = None;
        }
        closes
    }

    /// Returns whether the clock must wake its task in this round. Only one that is plainly idle sleeps on.
    pub(crate) fn is_due(&self, round: &Range<Instant>) -> bool {
        let (idle, engine) = (
            self.host.parts().config.databases.idle,
            self.frontend.engine.get(),
        );
        let wants = self.demand.lock();
        let is_as_seen = |engine: Arc<Engine>| {
            wants.settled == Some(engine.checkpoints())
                && engine.lost_files().is_none()
                && engine.fatal().borrow().is_none()
        };
        let ends_stream =
            |written: Instant| (written.checked_add(idle)).is_some_and(|end| round.contains(&end));
        let is_idle = wants.is_wanted()
            && !wants.has(Purpose::Client)
            && !wants.has(Purpose::Stream)
            && wants.work.is_none()
            && wants.parting.is_none()
            && (wants.place.is_none() || wants.used.elapsed() <= idle)
            && !wants.written.is_some_and(ends_stream)
            && engine.is_some_and(is_as_seen);
        wants.is_running && !is_idle
    }

    /// True when the engine has to be opened again. A failure of the storage ends the process, as that of `default` does.
    pub(super) fn has_failed(&self, engine: &Engine) -> bool {
        if let Some(why) = engine.lost_files() {
            self.host
                .update(self.id, |entry| entry.fault = Some(Fault::Missing(why)));
            return true;
        }
        let Some(why) = engine.fatal().borrow().clone() else {
            return false;
        };
        if !engine.has_panicked() {
            tracing::error!(why, "the storage failed: exiting at once");
            tidegate_node::stderr::exit(Exit::Fatal as i32);
        }
        true
    }

    /// After the engine has closed, at this mark.
    pub(super) async fn note_closed(&self, mark: Option<Mark>) {
        let (host, id) = (self.host.clone(), self.id);
        let note = move || {
            let bytes = host.files().bytes(id);
            host.update(id, |entry| {
                (entry.mark, entry.bytes, entry.is_active) = (mark.or(entry.mark), bytes, false)
            });
            host.enter_findings(id);
            // The earlier mark is what shows a rollback after a restart.
            let is_missing = matches!(host.ledger().faults.get(&id), Some(Fault::Missing(_)));
            if let Some(mark) = mark.filter(|_| !is_missing) {
                host.enter_need(id, host.files().note(id, mark));
            }
            Ok(())
        };
        blocking(note).await.ok();
    }
}
