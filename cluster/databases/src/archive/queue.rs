//! Continuous archiving of the named databases and the catalog.
//!
//! The primary writes the archives, or `backup.uploader` if that is set. The primary then only reads how far they are:
//! it keeps its log from there until an archive is given up, and no replica trims more than its primary.
//!
//! A database whose mark is not the archived one gets a `job`, which keeps it open until it is. The archived marks are
//! read from the destination in each term, so a crash, a failover and a new destination are all the same case.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_backup::distrust;
use tidegate_node::config::BackupConfig;
use tokio::task::JoinSet;

use super::Archives;
use super::base_backups::Requests;
use super::progress::Book;
use crate::model::name::Id;
use crate::model::records::State;

const PERIOD: Duration = Duration::from_millis(200);
/// Closed databases that are looked at or opened at once.
const CLOSED_MAX: usize = 4;
/// All jobs. Each may block two threads.
const JOBS_MAX: usize = 160;
/// A job that has failed keeps its turn so long, which paces the requests to a destination that is down.
const RETRY: Duration = Duration::from_secs(1);

impl Archives {
    pub(crate) async fn keep_archiving(self: Arc<Self>, config: BackupConfig) {
        loop {
            let term = self.host.term();
            let leads = term.leading.is_some();
            let writes = self.writes(&config, &term);
            *self.progress.book() = Book {
                is_kept: leads || writes,
                ..Book::default()
            };
            self.progress.alarm.send_replace(None);
            tokio::select! {
                () = self.host.ended(&term) => tokio::task::yield_now().await,
                () = self.dispatch(&config, writes), if leads || writes => {}
                () = self.keep_tending(&config), if writes => {}
            }
        }
    }

    /// Has what is committed now archived at once. False if that takes longer than `patience`.
    pub(crate) async fn flush_archive(&self, id: Id, patience: Duration) -> bool {
        let Some(mark) = self.host.archivable_mark(id) else {
            return false;
        };
        let (began, progress) = (Instant::now(), &self.progress);
        while progress.reach(id) < Some((mark.epoch, mark.seq)) {
            if began.elapsed() > patience {
                return false;
            }
            if progress.book().urgent.insert(id) {
                progress.hurry.notify_waiters();
            }
            tokio::time::sleep(PERIOD / 20).await;
        }
        true
    }

    /// This primary has commits that the archive is not known to have, whichever node writes it.
    pub(crate) fn awaits_archive(&self, id: Id) -> bool {
        let mark = self.host.archivable_mark(id);
        let book = self.progress.book();
        self.host.parts().config.backup.is_some()
            && mark.is_some_and(|mark| {
                book.reach.get(&id) != Some(&(mark.epoch, mark.seq)) || book.damaged.contains(&id)
            })
    }

    /// After the last commit of a node that stops.
    pub(crate) async fn finish_archives(&self, budget: Duration) {
        let began = Instant::now();
        while self.progress.book().is_kept {
            self.note_changes();
            let behind = self.progress.book().behind.len();
            if behind == 0 {
                return;
            }
            if began.elapsed() > budget {
                return tracing::warn!(
                    behind,
                    "the archives of named databases may lack this node's last commits"
                );
            }
            tokio::time::sleep(PERIOD / 4).await;
        }
    }

    /// Enters the databases whose marks have moved.
    fn note_changes(&self) {
        let leads = self.host.term().leading.is_some();
        loop {
            let after = self.progress.book().version;
            let page = self.host.inventory_page(after);
            let mut book = self.progress.book();
            book.version = page.version;
            for (id, entry) in page.entries {
                if entry.archivable_mark(leads).is_some_and(|mark| {
                    book.reach.get(&id) != Some(&(mark.epoch, mark.seq))
                        || book.distrusted.contains_key(&id)
                }) {
                    book.enter(id, after > 0);
                }
            }
            if page.is_last {
                return;
            }
        }
    }

    /// Enters the databases of which a copy was found diverged, because that copy may have fed the archive.
    fn note_diverged(&self) {
        let all = self.host.diverged_copies();
        let (found, parts) = (&all - &self.progress.book().diverged, self.host.parts());
        for (id, node) in &found {
            let archive = id
                .cluster_id(&parts.frontend.status.borrow().cluster_id)
                .to_string();
            distrust::remember(&parts.config.node.data_dir, &archive, node);
        }
        let mut book = self.progress.book();
        for (id, node) in found {
            book.distrusted.entry(id).or_default().insert(node);
            book.enter(id, true);
        }
        book.diverged = all;
    }

    /// Enters the databases whose damage has ended here. Accepting a file changes its rows, but not its mark.
    fn note_cured(&self) {
        let damaged = self.host.damaged_ids();
        let mut book = self.progress.book();
        for id in &book.damaged_copies - &damaged {
            book.distrusted.entry(id).or_default();
            book.enter(id, true);
        }
        book.damaged_copies = damaged;
    }

    async fn dispatch(self: &Arc<Self>, config: &BackupConfig, writes: bool) {
        let (mut open, mut closed) = (JoinSet::new(), JoinSet::new());
        let start = |jobs: &mut JoinSet<()>, id| {
            let (this, config) = (self.clone(), config.clone());
            jobs.spawn(async move {
                let span = tidegate_engine::tenant::span(&this.host.view().label(id));
                tracing::Instrument::instrument(this.attend_archive(config, id, writes), span).await
            });
        };
        loop {
            self.note_changes();
            self.note_diverged();
            self.note_cured();
            if !self.progress.book().behind.is_empty() {
                for database in self.local.resident() {
                    // This is not left to the job, which may wait for its turn or for the destination.
                    self.retain_log(&database);
                    if database.is_in_use()
                        && open.len() < JOBS_MAX
                        && self.progress.book().take(database.id)
                    {
                        start(&mut open, database.id);
                    }
                }
            }
            while closed.len() < CLOSED_MAX {
                let Some(id) = self.progress.book().take_next() else {
                    break;
                };
                start(&mut closed, id);
            }
            let problem = self.progress.book().problem();
            let problem = problem
                .map(|(id, why)| format!("database `{}`: {why}", self.host.view().label(id)));
            if self.progress.alarm.send_replace(problem.clone()).is_none()
                && let Some(why) = problem
            {
                tracing::warn!(why, "archiving is not advancing");
            }
            tokio::select! {
                () = tokio::time::sleep(PERIOD) => {}
                () = self.progress.hurry.notified() => {}
                Some(_) = closed.join_next() => {}
            }
            while open.try_join_next().is_some() {}
        }
    }

    async fn attend_archive(self: Arc<Self>, config: BackupConfig, id: Id, writes: bool) {
        let (state, progress) = (self.host.view().state(id), &self.progress);
        let is_awaited = progress.book().urgent.contains(&id);
        let is_own = self.host.has_archive(id);
        match state.filter(|_| is_own) {
            Some(State::Live | State::Dropped | State::Creating)
                if state != Some(State::Creating) || is_awaited =>
            {
                if let Err(why) = self.archive(&config, id, writes).await {
                    Requests::take(progress, id).answer(Some(&why));
                    progress.book().problems.insert(id, why);
                    tokio::time::sleep(RETRY).await;
                }
            }
            _ => tokio::time::sleep(PERIOD / 4).await,
        }
        let leads = self.host.term().leading.is_some();
        self.host.with_steady_entry(id, |view, entry| {
            let mark = entry.archivable_mark(leads).filter(|_| {
                view.state(id)
                    .is_none_or(|it| it.has_files() && !it.is_elsewhere())
            });
            let mut book = progress.book();
            book.behind.remove(&id);
            if mark.is_some_and(|mark| {
                book.reach.get(&id) != Some(&(mark.epoch, mark.seq))
                    || book.damaged.contains(&id)
                    || book.distrusted.contains_key(&id)
                    || book.requests.contains_key(&id)
            }) {
                book.enter(id, false);
            } else {
                book.note_end(id, None, true);
                book.requests.remove(&id);
                book.problems.remove(&id);
                book.urgent.remove(&id);
            }
        });
    }
}
