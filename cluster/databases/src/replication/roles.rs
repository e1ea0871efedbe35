//! The named databases take and leave their role together with `default`.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_control::control::recovery::{is_forced, is_lossless};
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::openings::openings;
use tidegate_engine::{Engine, Role};
use tidegate_node::blocking::blocking;
use tokio::time::timeout;

use super::Replication;
use crate::model::ledger::{Fault, Ledger, Replicas, Upstream};
use crate::model::name::Id;
use crate::model::term::{Leading, Term};

/// A replica that stops waits so long to be out of the in-sync set.
const LEAVING_MAX: Duration = Duration::from_secs(1);
const PERIOD: Duration = Duration::from_secs(1);

impl Replication {
    /// The first step of a shutdown. A replica leaves the in-sync set while it still confirms writes, so none waits.
    pub(crate) async fn leave(&self) {
        self.host.note_leaving();
        let began = Instant::now();
        while self.host.ledger().upstream.could_leave && began.elapsed() < LEAVING_MAX {
            self.host.news().raise();
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        for database in self.local.resident() {
            database.followers.dismiss_sessions();
        }
    }

    /// The databases lead while `default` does.
    pub(crate) async fn keep_term(self: Arc<Self>) {
        let mut current = self.host.parts().mount.current();
        loop {
            let engine = current
                .borrow_and_update()
                .clone()
                .filter(|engine| engine.role() == Role::Primary);
            if self
                .host
                .term()
                .leading
                .is_some_and(|it| engine.is_none() || it.fence.is_closed())
            {
                self.term.send_replace(Term::new(None));
                self.host.ledger().set_leading(false, Instant::now());
            }
            if let Some(engine) = engine.filter(|_| self.host.term().leading.is_none())
                && let Err(error) = self.begin_leading(engine).await
            {
                tracing::warn!(%error, "named databases cannot be served yet");
                timeout(PERIOD, current.changed()).await.ok();
                continue;
            }
            self.host.news().raise();
            if current.changed().await.is_err() {
                return;
            }
        }
    }

    async fn begin_leading(&self, engine: Arc<Engine>) -> tidegate_engine::Result<()> {
        let (ack, fence, is_enabled) = (
            engine.options().ack,
            engine.own_fence(),
            self.host.is_enabled(),
        );
        let (epoch, loss_epoch, forced_epoch) = blocking(move || {
            // A restore, or an interrupted `db enable`, leaves a catalog beside an unmarked `default`.
            if is_enabled {
                engine.enable_databases()?;
            }
            let all = openings(&mut *engine.store().kept_reader_for(Purpose::Local)?)?;
            let loss = all.iter().rfind(|it| !is_lossless(&it.why));
            let forced = all.iter().rfind(|it| is_forced(&it.why));
            Ok((
                all.last().map_or(0, |it| it.epoch),
                loss.map_or(0, |it| it.epoch),
                forced.map_or(0, |it| it.epoch),
            ))
        })
        .await?;
        // After an election or a loss, another member may hold more of a database in which this copy abstains.
        let is_chosen = self.host.parts().member == 0;
        if is_chosen {
            self.withdraw_notes();
        }
        let mut ledger = self.host.ledger();
        let is_proven = ledger.checks.has_passed && (!is_chosen || ledger.faults.is_empty());
        ledger.checks.void(Instant::now());
        ledger.upstream = Upstream::default();
        if self.host.parts().member == 0 {
            ledger.replicas = Replicas {
                epoch,
                ..Replicas::default()
            };
        }
        // An operator has chosen this node, whose rows are the reference now.
        let diverged: Vec<Id> = ledger
            .faults
            .iter()
            .filter(|(id, it)| {
                is_chosen
                    && !it.is_damage()
                    && !matches!(it, Fault::Missing(_))
                    && ledger.own.get(**id).mark.is_some()
                    && !ledger.own.get(**id).is_dropped
            })
            .map(|(id, _)| *id)
            .collect();
        for id in diverged {
            ledger.update(id, Instant::now(), |entry| entry.fault = None);
            ledger.checks.forget(id);
        }
        ledger.set_leading(true, Instant::now());
        drop(ledger);
        self.term.send_replace(Term::new(Some(Leading {
            forced_epoch,
            epoch,
            ack,
            fence,
            is_proven,
            loss_epoch,
        })));
        Ok(())
    }

    /// An operator has made this node the primary, and was told what it lacks.
    fn withdraw_notes(&self) {
        let ids = Vec::from_iter(self.host.ledger().own.abstaining());
        for id in &ids {
            self.host.ledger().remove_note(*id, Instant::now());
        }
        self.host.erase_notes(ids);
    }

    /// Ends the forwarded sessions. A primary then waits until its replicas have its last commits.
    pub(crate) async fn let_replicas_catch_up(&self) {
        for database in self.local.resident() {
            database.frontend.streams.clear();
            database.followers.dismiss_sessions();
            database.followers.sessions_ended().await;
        }
        let is_level = |ledger: &Ledger| {
            ledger
                .replicas
                .all
                .values()
                .all(|it| !it.is_linked(Instant::now()) || it.is_leaving || it.behind.count() == 0)
                .then_some(())
        };
        if self.host.term().leading.is_some() {
            self.host.until(is_level).await;
        }
    }
}
