//! The node's side of its databases: starting and stopping, changes of role, and clearing away what has expired.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tidegate_control::control::recovery::is_lossless;
use tidegate_engine::log::openings::openings;
use tidegate_engine::{Engine, Role, clock};
use tidegate_node::blocking::blocking;
use tokio::time::timeout;

use crate::catalog::{ROWS_MAX, Row, State, View};
use crate::databases::Databases;
use crate::host::{Leading, Term, lock};
use crate::ledger::{Entry, Fault, Ledger, Replicas, Upstream};
use crate::name::Id;

const PERIOD: Duration = Duration::from_secs(1);
/// A replica that stops waits so long to be out of the in-sync set.
const LEAVING_MAX: Duration = Duration::from_secs(1);

impl Databases {
    /// Call it before the node takes a role.
    pub async fn start(self: &Arc<Self>) {
        self.read_closed_catalog().await;
        self.host
            .spawn_until_stop("database roles", self.clone().keep_term());
        self.host
            .spawn_until_stop("database upkeep", self.clone().run());
    }

    /// The first step of a shutdown. A replica leaves the in-sync set while it still confirms writes, so none waits.
    pub async fn leave(&self) {
        self.is_leaving.store(true, Ordering::Release);
        let began = Instant::now();
        while self.host.ledger().upstream.could_leave && began.elapsed() < LEAVING_MAX {
            self.host.news.send_replace(());
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        for database in self.resident() {
            database.followers.dismiss_sessions();
        }
    }

    /// After the last request: lets the replicas catch up, and closes all.
    pub async fn stop(&self, budget: Duration) {
        let began = Instant::now();
        let finish = async {
            for database in self.resident() {
                database.frontend.streams.clear();
                database.followers.dismiss_sessions();
                database.followers.sessions_ended().await;
            }
            let is_level = |ledger: &Ledger| {
                ledger
                    .replicas
                    .all
                    .values()
                    .all(|it| {
                        !it.is_linked(Instant::now()) || it.is_leaving || it.behind.count() == 0
                    })
                    .then_some(())
            };
            if self.host.term().leading.is_some() {
                self.host.until(is_level).await;
            }
        };
        if timeout(budget / 2, finish).await.is_err() {
            tracing::warn!("a replica lacks this node's last commits to named databases");
        }
        self.finish_archives(budget.saturating_sub(began.elapsed()) / 2)
            .await;
        self.parts().tasks.stop();
        if !self
            .parts()
            .tasks
            .wait(budget.saturating_sub(began.elapsed()))
            .await
        {
            tracing::warn!(
                "some named databases did not close in time; they recover at the next start"
            );
        }
    }

    /// The databases lead while `default` does.
    async fn keep_term(self: Arc<Self>) {
        let mut current = self.parts().mount.current();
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
                self.host.term.send_replace(Term::new(None));
            }
            if let Some(engine) = engine.filter(|_| self.host.term().leading.is_none())
                && let Err(error) = self.begin_leading(engine).await
            {
                tracing::warn!(%error, "named databases cannot be served yet");
                timeout(PERIOD, current.changed()).await.ok();
                continue;
            }
            self.host.news.send_replace(());
            if current.changed().await.is_err() {
                return;
            }
        }
    }

    async fn begin_leading(&self, engine: Arc<Engine>) -> tidegate_engine::Result<()> {
        let (ack, fence, is_enabled) =
            (engine.options().ack, engine.own_fence(), self.is_enabled());
        let (epoch, loss_epoch) = blocking(move || {
            // A restore, or an interrupted `db enable`, leaves a catalog beside an unmarked `default`.
            if is_enabled {
                engine.enable_databases()?;
            }
            let all = openings(&mut *engine.store().kept_reader()?)?;
            let loss = all.iter().rfind(|it| !is_lossless(&it.why));
            Ok((
                all.last().map_or(0, |it| it.epoch),
                loss.map_or(0, |it| it.epoch),
            ))
        })
        .await?;
        let mut ledger = self.host.ledger();
        let is_proven = ledger.checks.has_passed && ledger.faults.is_empty();
        ledger.checks.void(Instant::now());
        ledger.upstream = Upstream::default();
        if self.parts().member == 0 {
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
                !matches!(it, Fault::Missing(_))
                    && ledger.own.get(**id).mark.is_some()
                    && !ledger.own.get(**id).is_dropped
            })
            .map(|(id, _)| *id)
            .collect();
        for id in diverged {
            ledger.update(id, Instant::now(), |entry| entry.fault = None);
            ledger.checks.keep(id, &Default::default());
        }
        drop(ledger);
        self.host.term.send_replace(Term::new(Some(Leading {
            epoch,
            ack,
            fence,
            is_proven,
            loss_epoch,
        })));
        Ok(())
    }

    async fn run(self: Arc<Self>) {
        let mut slot = self.parts().frontend.engine.clone();
        while !self.is_enabled() {
            let mut enabled = slot.opened().await.has_databases();
            enabled.wait_for(|is_enabled| *is_enabled).await.ok();
        }
        self.parts()
            .frontend
            .status
            .clone()
            .wait_for(|status| !status.cluster_id.is_empty())
            .await
            .ok();
        if let Err(error) = self.host.files.create() {
            tracing::error!(%error, "cannot create the directory for named databases");
        }
        self.host
            .spawn_until_stop("catalog", self.clone().keep_catalog());
        self.host
            .spawn_until_stop("database link", self.clone().keep_link());
        self.host
            .spawn_until_stop("database expiry", self.clone().keep_expiring());
        if self.parts().member == 0 {
            self.host
                .spawn_until_stop("static in-sync set", self.clone().keep_static_set());
        }
        self.host
            .spawn_until_stop("shard", self.clone().keep_shard());
        self.start_chores();
        if let Some(config) = self.parts().config.backup.clone() {
            self.host
                .spawn_until_stop("database archives", self.clone().keep_archiving(config));
        }
        loop {
            tokio::time::sleep(PERIOD).await;
            for database in self.resident() {
                database.frontend.streams.expire(Instant::now());
            }
            let forgotten: Vec<_> = lock(&self.resident)
                .extract_if(|_, database| database.is_forgotten())
                .collect();
            drop(forgotten);
            self.host.uploads.expire();
            let host = self.host.clone();
            let sweep = move || host.tally.sweep(&host.files);
            tokio::task::spawn_blocking(sweep).await.ok();
        }
    }

    async fn keep_expiring(self: Arc<Self>) {
        loop {
            tokio::time::sleep(PERIOD).await;
            let term = self.host.term();
            let open: Vec<Id> = self
                .resident()
                .iter()
                .filter(|it| it.demand.lock().is_running)
                .map(|it| it.id)
                .collect();
            if term.leading.is_some() && !self.expired(&self.host.view.borrow(), &open).is_empty() {
                let this = self.clone();
                self.change(&term, move |view| Ok(this.expired(view, &open)))
                    .await
                    .ok();
            }
            if self.has_leftovers.swap(false, Ordering::AcqRel)
                && self.clear_leftovers(&term).await.is_none()
            {
                self.has_leftovers.store(true, Ordering::Release);
            }
        }
    }

    /// The new rows of databases that nobody is creating any more, or that were dropped long enough ago and are archived.
    /// Also of those that another shard has had for as long.
    fn expired(&self, view: &View, open: &[Id]) -> Vec<Row> {
        if view.check_trusted().is_err() {
            return Vec::new();
        }
        let keep_ms = i64::try_from(self.parts().extra.databases.keep_dropped.as_millis())
            .unwrap_or(i64::MAX);
        let (building, now_ms) = (lock(&self.building).clone(), clock::now_ms());
        let abandoned = view.creating.iter().filter(|id| !building.contains(id));
        let old = view
            .dropped
            .iter()
            .take_while(|(at, _)| *at < Some(now_ms.saturating_sub(keep_ms)))
            .map(|(_, id)| id)
            .filter(|id| !self.awaits_archive(**id));
        let gone = |row: &Row| Row {
            state: State::Gone,
            dropped_ms: row.dropped_ms.or(Some(now_ms)),
            ..row.clone()
        };
        let moved = view
            .moved
            .iter()
            .take_while(|(at, _)| *at < Some(now_ms.saturating_sub(keep_ms)))
            .map(|(_, id)| &view.rows[id]);
        let left = moved
            // One that is open is being copied by a shard that had lost it.
            .filter(|row| !view.map.pending.contains(&row.name) && !open.contains(&row.id))
            .map(|row| Row {
                state: State::Left,
                ..row.clone()
            });
        abandoned
            .chain(old)
            .map(|id| gone(&view.rows[id]))
            .chain(left)
            .take(ROWS_MAX)
            .collect()
    }

    /// Deletes what the catalog says is gone, and quarantines what it does not know. `None` if some are left.
    async fn clear_leftovers(&self, term: &Term) -> Option<()> {
        let leftovers: Vec<(Id, bool)> = {
            let (view, ledger) = (self.host.view.borrow(), self.host.ledger());
            let upstream = &ledger.upstream;
            let own = ledger
                .own
                .get(Id::CATALOG)
                .sound_mark()
                .filter(|it| it.seq == view.position && view.term == Some(term.number))?;
            let is_current = upstream.url.is_some()
                && upstream.mirror.is_complete
                && upstream.mirror.get(Id::CATALOG).sound_mark() == Some(own);
            if !view.is_settled && !is_current {
                return None;
            }
            // A replica's rows may be unacknowledged, so it waits until its primary has acted on them.
            let unlisted = ledger
                .own
                .iter()
                .filter(|(id, _)| upstream.mirror.get(*id).mark.is_none());
            unlisted
                .filter_map(|(id, _)| match view.state(id) {
                    None => Some((id, false)),
                    // With `ack = 0`, an earlier primary may have served one that its successor takes for unfinished.
                    Some(State::Gone | State::Left) => Some((
                        id,
                        view.rows[&id].created_ms.is_some() || ledger.own.get(id).mark.is_none(),
                    )),
                    Some(_) => None,
                })
                .collect()
        };
        let mut are_cleared = true;
        for (id, deletes) in leftovers {
            are_cleared &= self.clear(id, deletes).await;
        }
        are_cleared.then_some(())
    }

    async fn clear(&self, id: Id, deletes: bool) -> bool {
        let (database, host) = (self.get(id), self.host.clone());
        database.demand.evict();
        let Ok(files) = database.files.clone().try_lock_owned() else {
            return false;
        };
        let clear = move || {
            let _files = files;
            // It has come back from another shard meanwhile.
            if host.view.borrow().state(id).is_some_and(State::has_files) {
                return Ok(());
            }
            if deletes {
                host.files.delete(id)?;
            } else {
                let dir = host.files.quarantine(id)?;
                tracing::warn!(dir = %dir.display(), "a database that the catalog does not list was quarantined");
            }
            host.update(id, |entry| *entry = Entry::default());
            host.ledger().checks.keep(id, &Default::default());
            Ok(())
        };
        blocking(clear)
            .await
            .inspect_err(
                |error| tracing::warn!(%id, %error, "cannot remove a database's directory"),
            )
            .is_ok()
    }
}
