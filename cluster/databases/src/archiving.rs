//! Continuous archiving of the named databases and the catalog.
//!
//! The primary writes the archives, or `backup.uploader` if that is set. The primary then only reads how far they are:
//! it keeps its log from there, and no replica trims more than its primary.
//!
//! A database whose mark is not the archived one gets a `job`, which keeps it open until it is. The archived marks are
//! read from the destination in each term, so a crash, a failover and a new destination are all the same case.

mod job;
mod tending;

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_node::config::BackupConfig;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::archive_book::Book;
use crate::catalog::State;
use crate::databases::Databases;
use crate::name::Id;

const PERIOD: Duration = Duration::from_millis(200);
/// Closed databases that are looked at or opened at once.
const CLOSED_MAX: usize = 4;
/// All jobs. Each may block two threads.
const JOBS_MAX: usize = 160;
/// A job that has failed keeps its turn so long, which paces the requests to a destination that is down.
const RETRY: Duration = Duration::from_secs(1);

impl Databases {
    /// What is wrong with the archives, for the alarm `backup`.
    pub fn archive_problem(&self) -> watch::Receiver<Option<String>> {
        self.host.archives.alarm.subscribe()
    }

    /// True once every live database and the catalog are known to have an archive.
    pub fn are_all_archived(&self) -> bool {
        let mut ids: Vec<Id> = self.host.view.borrow().live.values().copied().collect();
        ids.push(Id::CATALOG);
        ids.iter().all(|id| self.host.archives.reach(*id).is_some())
    }

    pub(crate) async fn keep_archiving(self: Arc<Self>, config: BackupConfig) {
        loop {
            let term = self.host.term();
            let leads = term.leading.is_some();
            let writes = config
                .uploader
                .as_ref()
                .map_or(leads, |only| only == self.parts().node.as_str());
            *self.host.archives.book() = Book {
                is_kept: leads || writes,
                ..Book::default()
            };
            self.host.archives.alarm.send_replace(None);
            tokio::select! {
                () = self.host.ended(&term) => tokio::task::yield_now().await,
                () = self.dispatch(&config, writes), if leads || writes => {}
                () = self.keep_tending(&config), if writes => {}
            }
        }
    }

    /// Has what is committed now archived at once. False if that takes longer than `patience`.
    pub(crate) async fn flush_archive(&self, id: Id, patience: Duration) -> bool {
        let Some(mark) = self.host.ledger().own.get(id).sound_mark() else {
            return false;
        };
        let (began, archives) = (Instant::now(), &self.host.archives);
        while archives.reach(id) < Some((mark.epoch, mark.seq)) {
            if began.elapsed() > patience {
                return false;
            }
            if archives.book().urgent.insert(id) {
                archives.hurry.notify_waiters();
            }
            tokio::time::sleep(PERIOD / 20).await;
        }
        true
    }

    /// This primary has commits that the archive is not known to have, whichever node writes it.
    pub(crate) fn awaits_archive(&self, id: Id) -> bool {
        let mark = self.host.ledger().own.get(id).sound_mark();
        let book = self.host.archives.book();
        self.parts().config.backup.is_some()
            && mark.is_some_and(|mark| {
                book.reach.get(&id) != Some(&(mark.epoch, mark.seq)) || book.damaged.contains(&id)
            })
    }

    /// After the last commit of a node that stops.
    pub(crate) async fn finish_archives(&self, budget: Duration) {
        let began = Instant::now();
        while self.host.archives.book().is_kept {
            self.note_changes();
            let behind = self.host.archives.book().behind.len();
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
        loop {
            let after = self.host.archives.book().version;
            let page = self.host.ledger().own.page(after);
            let mut book = self.host.archives.book();
            book.version = page.version;
            for (id, entry) in page.entries {
                if entry
                    .sound_mark()
                    .is_some_and(|mark| book.reach.get(&id) != Some(&(mark.epoch, mark.seq)))
                {
                    book.enter(id, after > 0);
                }
            }
            if page.is_last {
                return;
            }
        }
    }

    async fn dispatch(self: &Arc<Self>, config: &BackupConfig, writes: bool) {
        let (mut open, mut closed) = (JoinSet::new(), JoinSet::new());
        let start = |jobs: &mut JoinSet<()>, id| {
            let (this, config) = (self.clone(), config.clone());
            jobs.spawn(async move {
                let span = tidegate_engine::tenant::span(&this.host.view.borrow().label(id));
                tracing::Instrument::instrument(this.attend_archive(config, id, writes), span).await
            });
        };
        loop {
            self.note_changes();
            if !self.host.archives.book().behind.is_empty() {
                for database in self.resident().iter().filter(|it| job::is_in_use(it)) {
                    if open.len() < JOBS_MAX && self.host.archives.book().take(database.id) {
                        start(&mut open, database.id);
                    }
                }
            }
            while closed.len() < CLOSED_MAX {
                let Some(id) = self.host.archives.book().take_next() else {
                    break;
                };
                start(&mut closed, id);
            }
            let problem = self.host.archives.book().problem();
            let problem = problem.map(|(id, why)| {
                format!("database `{}`: {why}", self.host.view.borrow().label(id))
            });
            if self
                .host
                .archives
                .alarm
                .send_replace(problem.clone())
                .is_none()
                && let Some(why) = problem
            {
                tracing::warn!(why, "archiving is not advancing");
            }
            tokio::select! {
                () = tokio::time::sleep(PERIOD) => {}
                () = self.host.archives.hurry.notified() => {}
                Some(_) = closed.join_next() => {}
            }
            while open.try_join_next().is_some() {}
        }
    }

    async fn attend_archive(self: Arc<Self>, config: BackupConfig, id: Id, writes: bool) {
        let (state, archives) = (self.host.view.borrow().state(id), &self.host.archives);
        let is_awaited = archives.book().urgent.contains(&id);
        let is_own = self.host.has_archive(id);
        match state.filter(|_| is_own) {
            Some(State::Live | State::Dropped | State::Creating)
                if state != Some(State::Creating) || is_awaited =>
            {
                if let Err(why) = self.archive(&config, id, writes).await {
                    archives.book().problems.insert(id, why);
                    tokio::time::sleep(RETRY).await;
                }
            }
            _ => tokio::time::sleep(PERIOD / 4).await,
        }
        // Held, so that no change slips in between.
        let (view, ledger) = (self.host.view.borrow(), self.host.ledger());
        let mark = ledger.own.get(id).sound_mark().filter(|_| {
            view.state(id)
                .is_none_or(|it| it.has_files() && !it.is_elsewhere())
        });
        let mut book = archives.book();
        book.behind.remove(&id);
        if mark.is_some_and(|mark| {
            book.reach.get(&id) != Some(&(mark.epoch, mark.seq)) || book.damaged.contains(&id)
        }) {
            book.enter(id, false);
        } else {
            book.problems.remove(&id);
            book.urgent.remove(&id);
        }
    }
}
