//! The task of a database that is wanted, and what it does in either role.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::Engine;
use tidegate_node::blocking::blocking;
use tidegate_node::error::Exit;
use tidegate_node::seen::IN_A_MOMENT;
use tidegate_node::status::NodeStatus;
use tidegate_node::tasks::Tasks;
use tidegate_replica::source::trimmer::Trimmer;
use tracing::Instrument;

use super::Database;
use crate::local::demand::Purpose;
use crate::local::pace::Pace;
use crate::model::ledger::{Fault, Mark};
use crate::model::name::Id;

/// An open database looks at the time this often.
pub(super) const TICK: Duration = Duration::from_millis(500);
/// A slow database that nobody uses does so this often.
const RESTING_TICK: Duration = Duration::from_secs(3);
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
                (wants.parting, wants.written) = (None, None);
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
        if self.demand.lock().used.elapsed() > self.host.parts().extra.databases.idle {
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

    /// Decides whether it rests, and returns the time between two ticks. Its status must be no older than [`TICK`].
    pub(super) fn choose_tick(&self) -> Duration {
        let mut wants = self.demand.lock();
        let rests = self.pace == Pace::Slow
            && wants.is_wanted()
            && !wants.has(Purpose::Client)
            && !wants.has(Purpose::Open)
            && wants.used.elapsed() > TICK / 2
            && !self.demand.is_busy();
        if std::mem::replace(&mut wants.is_resting, rests) && !rests {
            self.demand.changed.send_replace(());
        }
        if rests { RESTING_TICK } else { TICK }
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

    /// Its status is the node's, with its own epochs and replication.
    pub(super) fn show(&self, own: impl FnOnce(&mut NodeStatus)) {
        let mut node = self.host.parts().frontend.status.borrow().clone();
        if let Some(row) = self.host.view().rows.get(&self.id) {
            node.epoch = row.travel.epoch(node.epoch);
            if let Some(control) = &mut node.control {
                control.epoch = row.travel.epoch(control.epoch);
            }
        }
        self.status.send_modify(|status| {
            *status = NodeStatus {
                cluster_id: std::mem::take(&mut status.cluster_id),
                backup: status.backup.take(),
                ..node
            };
            own(status);
        });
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
                host.enter_duties(id, host.files().note(id, mark));
            }
            Ok(())
        };
        blocking(note).await.ok();
    }
}
