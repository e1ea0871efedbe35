//! One node's copy of a database that another shard offers.
//!
//! It follows the source's primary as a read replica would, in a directory of its own and outside the inventory. So it is
//! compared with the original, and its faults do not touch this shard's in-sync set.

use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::ErrorCode;
use tidegate_engine::tenant::Tenant;
use tidegate_engine::{Options, Store};
use tidegate_feed::Retention;
use tidegate_front::error::WireError;
use tidegate_node::blocking::blocking;
use tidegate_node::tasks::Tasks;
use tidegate_replica::dial::DATABASES_PATH;
use tidegate_replica::follower::mount::Mount;
use tidegate_replica::follower::state::{FollowerState, Phase};
use tidegate_replica::follower::{Follower, FollowerConfig};
use tidegate_replica::history::Refusal;
use tidegate_replica::promise::Promise;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::{Copying, Moves};
use crate::host::Host;
use crate::host::files::contains;
use crate::model::error::{Result, not_ready};
use crate::model::ledger::Mark;
use crate::model::name::Id;
use crate::model::records::State;
use crate::peers::retry::WAIT_MAX;
use crate::peers::shard_messages::{Intake, Offer};

/// In the copy's directory: the mark up to which it was complete while it was proven equal.
const PROVEN_FILE: &str = "proven";
/// Copies that a node keeps current at once.
const COPYING_MAX: usize = 16;
/// A copy that is not offered for so long stops following.
const FOLLOWS_MAX: Duration = Duration::from_secs(30);
/// And is deleted after so long, unless it may be the only one.
const KEPT_MAX: Duration = Duration::from_secs(600);
const LOOK_EVERY: Duration = Duration::from_secs(5);
/// A copy that gets nothing for so long is reported.
const UNFED_MAX: Duration = Duration::from_secs(10);
/// One call waits so long for the end that it names.
const END_MAX: Duration = Duration::from_millis(250);

impl Moves {
    /// Begins or continues to copy.
    pub(crate) async fn take_in(&self, offer: Offer) -> Result<Intake> {
        let (id, node) = (offer.id, &self.host.parts().node);
        let (mut state, mount) = {
            let mut copies = self.copies.lock().await;
            if copies
                .get(&id)
                .is_some_and(|it| it.tasks.stopping().is_cancelled())
            {
                stop(&mut copies, id).await;
            }
            if copies.len() >= COPYING_MAX && !copies.contains_key(&id) {
                return Err(WireError::new(
                    ErrorCode::Overloaded,
                    format!("{node} is copying {COPYING_MAX} other databases"),
                ));
            }
            let copy = copies.entry(id).or_insert_with(|| self.begin_copying(id));
            let url = Some(format!(
                "{}{DATABASES_PATH}{id}",
                offer.url.trim_end_matches('/')
            ));
            copy.source
                .send_if_modified(|present| std::mem::replace(present, url.clone()) != url);
            copy.offered = Instant::now();
            let now = copy.follower.state.borrow().clone();
            if now.is_attached() || now.transfer.is_some() || copy.follower.is_resuming() {
                copy.fed = copy.offered;
            } else if now.failures > 0 && copy.fed.elapsed() > UNFED_MAX {
                // A new stream needs the source's write lock for a moment.
                return Err(not_ready(format!(
                    "a transaction holds the write lock, or {node} cannot copy from {} ({})",
                    offer.url,
                    step(&now)
                ))
                .into());
            }
            (copy.follower.state.clone(), copy.mount.clone())
        };
        if let Some(end) = offer.end {
            drop(timeout(END_MAX, state.wait_for(|it| it.applied.get() >= end.seq)).await);
        }
        let state = state.borrow().clone();
        if let Some(why) = fault(&state) {
            self.delete_copy(id).await?;
            return Err(not_ready(format!(
                "the copy on {node} failed, and is begun anew: {why:.2000}"
            ))
            .into());
        }
        let is_proven = state.proof.equal.is_some();
        let engine = mount.current().borrow().clone();
        let mut is_complete = false;
        if let Some((end, engine)) = offer.end.zip(engine).filter(|_| is_proven) {
            let dir = self.host.files().incoming(id);
            is_complete = blocking(move || {
                let has_end = contains(engine.store(), end)?;
                if has_end && !is_proven_at(&dir, end) {
                    std::fs::write(dir.join(PROVEN_FILE), serde_json::json!(end).to_string())?;
                }
                if offer.has_feed {
                    Retention::record_use(&dir);
                }
                Ok(has_end)
            })
            .await?;
        }
        let is_proven = is_proven && state.is_attached();
        Ok(Intake {
            is_complete,
            is_proven,
            position: state.applied.get(),
            detail: format!("{node}: {}", step(&state)),
        })
    }

    fn begin_copying(&self, id: Id) -> Copying {
        let parts = self.host.parts();
        let tenant = Tenant::new(id.cluster_id(""), parts.config.node.data_dir.clone());
        let options = Options {
            data_dir: self.host.files().incoming(id),
            ..parts.mount.options().clone()
        };
        let (mount, source) = (
            Arc::new(Mount::for_tenant(options, Arc::new(tenant))),
            watch::Sender::new(None),
        );
        // No write of the other shard waits for this stream, so this shard's promise does not bind it.
        let config = FollowerConfig {
            node: parts.node.clone(),
            boot: parts.boot,
            source: source.subscribe(),
            settings: parts.settings,
            member: 0,
            promise: Promise::default(),
        };
        let ((following, follower), tasks) = (Follower::new(config, mount.clone()), Tasks::new());
        let following = following.run(tasks.stopping());
        tasks.spawn("follower", async {
            following.await;
            Ok::<(), Infallible>(())
        });
        let (own, all) = (tasks.clone(), parts.tasks.stopping());
        self.host.spawn("incoming copy", async move {
            all.run_until_cancelled(own.stopping().cancelled()).await;
            own.stop();
            own.wait(Duration::MAX).await;
        });
        Copying {
            source,
            follower,
            mount,
            tasks,
            offered: Instant::now(),
            fed: Instant::now(),
        }
    }

    /// Gives the position at which a sound copy was closed.
    async fn stop_copying(&self, id: Id) -> Option<u64> {
        stop(&mut *self.copies.lock().await, id).await
    }

    /// True if [`Self::install`] needs nothing more of the source.
    pub(super) async fn has_copy(&self, id: Id, end: Mark) -> Result<bool> {
        self.with_files(id, move |host| {
            Ok(is_proven_at(&host.files().incoming(id), end) || is_installed(host, id, end)?)
        })
        .await
    }

    /// Makes the copy this node's directory of the database, unless that has the same history already.
    /// `before` runs while the copy closes.
    pub(crate) async fn install(
        &self,
        id: Id,
        end: Mark,
        before: impl Future<Output = ()>,
    ) -> Result<()> {
        // A directory that the catalog here does not list yet would be cleared away.
        let mut view = self.host.watch_view();
        let listed = view.wait_for(|view| {
            view.rows
                .get(&id)
                .is_some_and(|it| it.state == State::Incoming && it.travel.end == Some(end))
        });
        if timeout(WAIT_MAX, listed).await.is_err() {
            return Err(not_ready("this database is not arriving").into());
        }
        let (closed_at, ()) = tokio::join!(self.stop_copying(id), before);
        self.membership.forget_stay(id);
        let copies = self.copies.clone();
        let is_there = self.with_files(id, move |host| {
            let (copies, dir) = (copies.blocking_lock(), host.files().incoming(id));
            if copies.contains_key(&id) {
                return Ok(false);
            }
            if is_installed(host, id, end)? {
                return delete_incoming(host, id).map(|()| true);
            }
            if !is_proven_at(&dir, end) {
                return Ok(false);
            }
            super::quarantines::inherit(&host.files().dir(id), &dir)?;
            let earlier = host.files().set_aside(id)?;
            host.forget_copy(id);
            host.files().install_incoming(id)?;
            std::fs::remove_file(host.files().dir(id).join(PROVEN_FILE))?;
            // Clients are waiting, so it is not opened to find its mark, and the files of an earlier stay go later.
            if closed_at == Some(end.seq) {
                host.files().note(id, end);
            }
            host.survey(id);
            tokio::task::spawn_blocking(move || drop(earlier));
            Ok(true)
        });
        match is_there.await? {
            true => Ok(()),
            false => {
                Err(not_ready(format!("{} has no proven copy", self.host.parts().node)).into())
            }
        }
    }

    async fn with_files(
        &self,
        id: Id,
        work: impl FnOnce(&Host) -> tidegate_engine::Result<bool> + Send + 'static,
    ) -> Result<bool> {
        let (database, host) = (self.local.get(id), self.host.clone());
        database.evict();
        let files = timeout(WAIT_MAX, database.file_lock().clone().lock_owned()).await;
        let files =
            files.map_err(|_| not_ready("an earlier copy of the database is still open"))?;
        Ok(blocking(move || {
            let _files = files;
            work(&host)
        })
        .await?)
    }

    /// Deletes the copy, unless its move has been committed.
    pub(crate) async fn discard(&self, id: Id) -> Result<()> {
        let is_needed = self.host.view().state(id) == Some(State::Incoming);
        if is_needed {
            Ok(())
        } else {
            self.delete_copy(id).await
        }
    }

    async fn delete_copy(&self, id: Id) -> Result<()> {
        self.stop_copying(id).await;
        let (host, copies) = (self.host.clone(), self.copies.clone());
        Ok(blocking(move || {
            let copies = copies.blocking_lock();
            if copies.contains_key(&id) {
                Ok(())
            } else {
                delete_incoming(&host, id)
            }
        })
        .await?)
    }

    /// Runs until the databases stop.
    pub(super) async fn keep_expiring_copies(self: Arc<Self>) {
        loop {
            sleep(LOOK_EVERY).await;
            let files = self.host.files().clone();
            for (id, age) in blocking(move || files.list_incoming())
                .await
                .unwrap_or_default()
            {
                let offered = self.copies.lock().await.get(&id).map(last_wanted);
                // The source may have committed, and failed before it could say so.
                let may_be_due = self.host.files().incoming(id).join(PROVEN_FILE).exists()
                    && self.host.view().state(id) != Some(State::Live);
                let kept = if may_be_due {
                    self.host
                        .parts()
                        .config
                        .databases
                        .keep_dropped
                        .max(KEPT_MAX)
                } else {
                    KEPT_MAX
                };
                match offered {
                    Some(at) if at.elapsed() > FOLLOWS_MAX => drop(self.stop_copying(id).await),
                    None if age > kept => drop(self.discard(id).await),
                    _ => {}
                }
            }
        }
    }
}

/// A snapshot has a deadline of its own, so that it can resume after an outage that also stops the offers.
fn last_wanted(copy: &Copying) -> Instant {
    let transfer = copy.follower.state.borrow().transfer;
    transfer.map_or(copy.offered, |_| Instant::now())
}

/// It stays listed until its files are closed, also if the caller gives up.
async fn stop(copies: &mut std::collections::HashMap<Id, Copying>, id: Id) -> Option<u64> {
    if let Some(copy) = copies.get(&id) {
        copy.tasks.stop();
        copy.tasks.wait(Duration::MAX).await;
    }
    let state = copies.remove(&id)?.follower.state.borrow().clone();
    fault(&state).is_none().then(|| state.applied.get())
}

/// After an interrupted installation, the copy alone has the quarantine of an earlier stay. This blocks.
fn delete_incoming(host: &Host, id: Id) -> tidegate_engine::Result<()> {
    let files = host.files();
    if !host.view().is_erased(id) {
        files.rescue_quarantine(id, &files.incoming(id))?;
    }
    files.delete_incoming(id)
}

fn is_proven_at(dir: &Path, end: Mark) -> bool {
    std::fs::read(dir.join(PROVEN_FILE))
        .is_ok_and(|it| serde_json::from_slice(&it).ok() == Some(end))
}

/// Of a closed database. Blocks.
fn is_installed(host: &Host, id: Id, end: Mark) -> tidegate_engine::Result<bool> {
    if host.sound_mark(id) < Some(end) {
        return Ok(false);
    }
    let store = Store::open(&host.files().dir(id))?;
    let has_end = contains(&store, end)?;
    store.close().map(|()| has_end)
}

/// Why a copy is of no use.
fn fault(state: &FollowerState) -> Option<String> {
    match state.phase {
        Phase::Stalled
        | Phase::IoError
        | Phase::Forked
        | Phase::NoSpace
        | Phase::Refused(
            Refusal::Ahead | Refusal::ConfigConflict | Refusal::Fenced | Refusal::WrongCluster,
        ) => Some(state.detail.clone()),
        _ => state
            .proof
            .diverged
            .as_ref()
            .map(|it| format!("it differs from the original: {}", it.summary())),
    }
}

fn step(state: &FollowerState) -> String {
    match &state.proof.running {
        _ if !state.detail.is_empty() => state.detail.clone(),
        _ if !state.is_attached() => "connecting".to_owned(),
        Some(check) if state.proof.equal.is_none() => {
            format!("verifying, {} rows compared", check.rows)
        }
        _ => format!("catching up, {} changes behind", state.changes_behind()),
    }
}
