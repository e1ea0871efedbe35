//! The one queue in which a node checks, verifies and expires the archives of its named databases.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};
use tidegate_backup::copy::off_thread;
use tidegate_backup::folder::Folder;
use tidegate_backup::{Error, named, removal, take_back};
use tidegate_engine::clock;
use tidegate_node::config::BackupConfig;
use tidegate_node::status::NodeStatus;

use super::Archives;
use crate::model::name::Id;
use crate::model::records::State;

/// Bounds of the time between the beginnings of two rounds, and of the pause before the first.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(6 * 3600);
const FIRST_MAX: Duration = Duration::from_secs(600);
/// Each check rests so many times as long as it has worked.
const REST: u32 = 4;
/// So many small databases are checked at once. A large one is checked alone, because that may restore it.
const TOGETHER_MAX: usize = 4;
const SMALL_BYTES_MAX: u64 = 8 << 20;

impl Archives {
    pub(super) async fn keep_tending(self: &Arc<Self>, config: &BackupConfig) {
        let spans = [config.pace.exam_every, config.pace.keep]
            .into_iter()
            .filter(|it| !it.is_zero());
        let pause = spans
            .min()
            .map_or(PAUSE_MAX, |it| (it / 4).clamp(PAUSE_MIN, PAUSE_MAX));
        let mut removed = HashSet::<Id>::new();
        tokio::time::sleep(pause.min(FIRST_MAX)).await;
        loop {
            let ids: Vec<Id> = self
                .host
                .view()
                .rows
                .keys()
                .filter(|id| !removed.contains(*id))
                .copied()
                .collect();
            let began = Instant::now();
            let (small, mut large): (Vec<Id>, Vec<Id>) = ids
                .into_iter()
                .partition(|id| self.host.bytes_of(*id) <= SMALL_BYTES_MAX);
            large.push(Id::CATALOG);
            for (ids, together) in [(small, TOGETHER_MAX), (large, 1)] {
                let mut checks = stream::iter(ids)
                    .map(|id| self.tend_and_rest(config, id))
                    .buffer_unordered(together);
                while let Some(expired) = checks.next().await {
                    removed.extend(expired);
                }
            }
            tokio::time::sleep(pause.saturating_sub(began.elapsed()).max(PAUSE_MIN)).await;
        }
    }

    /// Returns the id if its archive has expired as a whole.
    async fn tend_and_rest(self: &Arc<Self>, config: &BackupConfig, id: Id) -> Option<Id> {
        let began = Instant::now();
        let is_removed = self.tend(config, id).await.unwrap_or_else(|error| {
            self.note_finding(id, &error);
            false
        });
        self.note_proven(config, id).await;
        tokio::time::sleep(began.elapsed() * REST).await;
        is_removed.then_some(id)
    }

    /// Removes the archive and the on-demand backups of an erased database. Returns the number of objects.
    pub(crate) async fn remove_erased(
        self: &Arc<Self>,
        config: &BackupConfig,
        id: Id,
    ) -> Result<usize, Error> {
        if !self.host.view().is_erased(id) {
            return Err(Error::Failed("its erasure is not recorded".to_owned()));
        }
        let folders = self.all_folders(config, id).await?;
        off_thread(move || folders.iter().map(|it| removal::remove(it, true)).sum()).await
    }

    /// Returns the archive of a database, and its places in discarded histories.
    async fn all_folders(
        self: &Arc<Self>,
        config: &BackupConfig,
        id: Id,
    ) -> Result<Vec<Folder>, Error> {
        let (folder, config) = (self.folder(config, id).await?, config.clone());
        off_thread(move || {
            let mut all = take_back::discarded(&config, folder.cluster())?;
            all.push(folder);
            Ok(all)
        })
        .await
    }

    /// Returns whether a database has neither an archive nor an on-demand backup.
    pub(crate) async fn holds_nothing(
        self: &Arc<Self>,
        config: &BackupConfig,
        id: Id,
    ) -> Result<bool, Error> {
        let folders = self.all_folders(config, id).await?;
        off_thread(move || {
            folders.iter().try_fold(true, |is_empty, it| {
                Ok(is_empty && it.site().names(it.cluster())?.is_empty())
            })
        })
        .await
    }

    /// True if the archive has expired as a whole.
    async fn tend(self: &Arc<Self>, config: &BackupConfig, id: Id) -> Result<bool, Error> {
        if self.host.view().is_erased(id) {
            // An upload may have been under way, so only an empty folder ends the checks.
            return Ok(self.remove_erased(config, id).await? == 0);
        }
        if !self.host.has_archive(id) {
            return Ok(false);
        }
        let (folder, pace) = (self.folder(config, id).await?, config.pace);
        if let Some(row) = self
            .catalog
            .row_of(id)
            .filter(|row| row.state == State::Gone)
        {
            let age_ms = row
                .dropped_ms
                .and_then(|at| u128::try_from(clock::now_ms() - at).ok());
            // An earlier primary may have served one that this catalog takes for unfinished.
            let expires = !pace.keep.is_zero()
                && age_ms > Some(pace.keep.as_millis())
                && row.created_ms.is_some();
            if expires {
                off_thread(move || removal::remove(&folder, false)).await?;
            }
            return Ok(expires);
        }
        if let Some(reach) = self.progress.reach(id) {
            let listed = folder.clone();
            let newest = off_thread(move || named::newest(&listed)).await?;
            if self
                .host
                .mark(id)
                .is_some_and(|own| newest > Some((own.epoch, own.seq)))
            {
                self.look_again(id);
                return Ok(false);
            }
            let scratch = self.host.parts().config.node.data_dir.clone();
            off_thread(move || named::tend_at(&folder, reach, pace, &scratch)).await?;
        }
        Ok(false)
    }

    /// Reads when an archive last passed restore verification. If that fails, the time that was known stays, and ages.
    async fn note_proven(self: &Arc<Self>, config: &BackupConfig, id: Id) {
        let is_live = self.host.view().state(id) == Some(State::Live);
        if !is_live || !self.host.has_archive(id) {
            self.progress.book().proven_ms.remove(&id);
            return;
        }
        let read = match self.folder(config, id).await {
            Ok(folder) => off_thread(move || named::proven_ms(&folder)).await,
            Err(error) => Err(error),
        };
        let mut book = self.progress.book();
        let known = book.proven_ms.entry(id).or_insert_with(clock::now_ms);
        *known = read.ok().flatten().unwrap_or(*known);
    }

    /// Makes the time of restore verification in the node's status that of the least proven archive.
    pub(crate) fn cover(&self, status: &mut NodeStatus) {
        if let Some(backup) = &mut status.backup {
            let book = self.progress.book();
            let all = book.proven_ms.values().copied().chain([backup.proven_ms]);
            backup.proven_ms = all.filter(|ms| *ms > 0).min().unwrap_or(0);
        }
    }

    fn note_finding(&self, id: Id, error: &Error) {
        if matches!(error, Error::Damaged(_) | Error::NotRecoverable(_)) {
            return self.note_damage(
                id,
                format!("archive_damaged: {error}; a new base backup is taken automatically"),
            );
        }
        let database = self.host.view().label(id);
        tracing::warn!(database, %error, "an archive could not be checked");
        self.progress.book().finding = Some((
            id,
            format!("its archive could not be checked: {error}"),
            Instant::now(),
        ));
    }

    /// Raises the alarm, and asks for a new base backup.
    pub(super) fn note_damage(&self, id: Id, why: String) {
        tracing::error!(%id, "{why}");
        let mut book = self.progress.book();
        book.damaged.insert(id);
        book.enter(id, true);
        book.finding = Some((id, why, Instant::now()));
    }
}
