//! Base backups that an operator asks for (ADR 371).
//!
//! Any node passes the request to the one that writes the archives. There the database's job takes the base backup
//! beside its log segments.

use std::sync::Arc;
use std::time::Duration;

use tidegate_backup::archive::Archive;
use tidegate_backup::copy::off_thread;
use tidegate_backup::folder::Folder;
use tidegate_backup::renewal;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_node::bodies::admin::Backup;
use tidegate_node::config::BackupConfig;
use tidegate_node::underway;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::Archives;
use super::progress::{ArchiveProgress, Request};
use crate::model::error::{Result, not_ready, refused};
use crate::model::ledger::Mark;
use crate::model::name::Id;
use crate::peers::messages::Question;
use crate::peers::retry::WAIT_MAX;

/// The first base backup that ends may have begun before the request.
const TRIES_MAX: usize = 2;
/// The writer of the archives may take so long to answer while its backups advance.
const ANSWER_MAX: Duration = Duration::from_secs(24 * 3600);

/// The requests that a job is working on.
#[derive(Default)]
pub(super) struct Requests(Vec<Request>);

impl Archives {
    /// Returns the report of a base backup with all that this node knows of, or `None` if that is still under way.
    pub(crate) async fn take_base_backup(self: &Arc<Self>, id: Id) -> Result<Option<Backup>> {
        let (config, term) = (self.config()?, self.host.term());
        let least = match term.leading {
            Some(_) => self.host.sound_mark(id),
            None => self.host.sound_mark(id).max(self.host.primary_mark(id)),
        };
        if self.writes(config, &term) {
            return self.write_base_backup(id, least).await;
        }
        let (url, question) = (self.writer_url(config)?, Question::BaseBackup(id, least));
        match self.host.peers().call(&url, question, ANSWER_MAX).await {
            Ok(answer) => answer,
            Err(why) => Err(failed(why)),
        }
    }

    /// Does the same on the node that writes the archives.
    pub(crate) async fn write_base_backup(
        self: &Arc<Self>,
        id: Id,
        least: Option<Mark>,
    ) -> Result<Option<Backup>> {
        let (config, term) = (self.config()?, self.host.term());
        if !self.writes(config, &term) || !self.host.has_archive(id) {
            let node = &self.host.parts().node;
            return Err(
                not_ready(format!("{node} does not write this archive at the moment")).into(),
            );
        }
        self.require_undamaged(id)?;
        let folder = self.folder(config, id).await.map_err(failed)?;
        let copied = || std::future::ready(underway::now(None).map(|it| it.bytes));
        tokio::select! {
            done = self.renew(&folder, id, least) => done.map(Some),
            () = renewal::stalled(copied) => Ok(None),
            () = self.host.ended(&term) => Err(failed("the primary has changed")),
        }
    }

    async fn renew(&self, folder: &Folder, id: Id, least: Option<Mark>) -> Result<Backup> {
        let current = self.host.await_mark(id, move |own| Some(*own) >= least);
        let late =
            |_| not_ready("the node that writes the archive has no current copy of the database");
        let mark = timeout(WAIT_MAX, current).await.map_err(late)?;
        if !self.awaits_archive(id)
            && let Some(report) = find(folder, mark, false).await?
        {
            return Ok(report);
        }
        for _ in 0..TRIES_MAX {
            let outcome = self.request(id).await;
            outcome
                .map_err(|_| failed("it was interrupted"))?
                .map_err(failed)?;
            if let Some(report) = find(folder, mark, true).await? {
                return Ok(report);
            }
        }
        Err(failed("the destination does not show it"))
    }

    fn request(&self, id: Id) -> oneshot::Receiver<Result<(), String>> {
        let ((request, outcome), mut book) = (oneshot::channel(), self.progress.book());
        let waiting = book.requests.entry(id).or_default();
        waiting.retain(|it| !it.is_closed());
        waiting.push(request);
        book.enter(id, true);
        book.urgent.insert(id);
        self.progress.hurry.notify_waiters();
        outcome
    }

    fn config(&self) -> Result<&BackupConfig> {
        let parts = self.host.parts();
        let missing = || refused(format!("{} has no archive: set backup.to", parts.node));
        parts.config.backup.as_ref().ok_or_else(missing)
    }

    fn writer_url(&self, config: &BackupConfig) -> Result<String> {
        let primary = self.host.parts().frontend.status.borrow().primary.clone();
        let Some(uploader) = config
            .uploader
            .as_ref()
            .filter(|_| config.uploader != primary)
        else {
            return self.host.primary_url();
        };
        let mut others = self.host.other_nodes().into_iter();
        let url = others.find_map(|(node, url)| (node == *uploader).then_some(url));
        url.ok_or_else(|| {
            refused(format!(
                "{uploader} writes the archives, and is not among this node's peers: ask {uploader}"
            ))
        })
    }
}

impl Requests {
    pub(super) fn take(progress: &ArchiveProgress, id: Id) -> Self {
        Self(progress.book().requests.remove(&id).unwrap_or_default())
    }

    /// Has the archive begin a base backup if one was requested, and the last one has ended.
    pub(super) fn begin(&mut self, progress: &ArchiveProgress, id: Id, archive: &mut Archive) {
        if self.0.is_empty() {
            *self = Self::take(progress, id);
            if !self.0.is_empty() {
                archive.renew();
            }
        }
    }

    pub(super) fn answer(&mut self, problem: Option<&String>) {
        for request in self.0.drain(..) {
            request.send(problem.cloned().map_or(Ok(()), Err)).ok();
        }
    }
}

/// Reports the newest base backup if it has this mark. Unless it `is_new`, it must also be read back whole.
async fn find(folder: &Folder, mark: Mark, is_new: bool) -> Result<Option<Backup>> {
    let folder = folder.clone();
    let found = off_thread(move || renewal::current(&folder, (mark.epoch, mark.seq), is_new)).await;
    Ok(found.map_err(failed)?.as_ref().map(renewal::report))
}

fn failed(why: impl std::fmt::Display) -> WireError {
    WireError::new(
        ErrorCode::NotReady,
        format!("the base backup is not complete: {why}. Check the alarm `backup`"),
    )
}
