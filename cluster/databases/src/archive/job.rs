//! Brings the archive of one database up to its head.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_backup::archive::{Archive, Pace};
use tidegate_backup::base::Maker;
use tidegate_backup::copy::off_thread;
use tidegate_backup::folder::Folder;
use tidegate_backup::{Error, distrust, named};
use tidegate_engine::clock;
use tidegate_node::archive_end::ArchiveEnd;
use tidegate_node::config::BackupConfig;
use tidegate_node::mounted::EngineSlot;
use tidegate_replica::archive::line;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::Archives;
use super::base_backups::Requests;
use crate::local::database::Database;
use crate::model::name::Id;

/// A state is read at this millisecond, so that it has most commits of its second.
const PHASE_MS: i64 = 900;
const URGENT_PAUSE: Duration = Duration::from_millis(50);
/// An archive that is behind must advance within this time, beyond twice `backup.every`.
const STILL_MAX: Duration = Duration::from_secs(30);

impl Archives {
    /// Returns when the archive is level, or when the database has changed from used to unused or back.
    pub(super) async fn archive(
        self: &Arc<Self>,
        config: &BackupConfig,
        id: Id,
        writes: bool,
    ) -> Result<(), String> {
        let (folder, progress) = (self.folder(config, id).await?, &self.progress);
        let (database, is_damaged) = (self.local.get(id), progress.book().damaged.contains(&id));
        let was_in_use = database.is_in_use();
        let wants_base = is_damaged || progress.book().requests.contains_key(&id);
        let remembered =
            distrust::remembered(&self.host.parts().config.node.data_dir, folder.cluster());
        let is_doubted = self.host.archivable_mark(id).is_some()
            && (!remembered.is_empty() || progress.book().distrusted.contains_key(&id));
        if !was_in_use && !wants_base && !is_doubted && self.is_archived(&folder, id).await? {
            return Ok(());
        }
        // A shard that recovers from an archived catalog without the arrival would take the database as it was at its move.
        let has_arrived = self
            .catalog
            .row_of(id)
            .is_some_and(|row| row.travel.anchor.is_some())
            && progress.reach(id).is_none();
        if has_arrived && !self.flush_archive(Id::CATALOG, STILL_MAX).await {
            return Err("it waits for the archive of the catalog".to_owned());
        }
        let _open = database.open().await.map_err(|error| error.message)?;
        let parked = progress.book().unpark(id);
        let mut archive = parked.unwrap_or_else(|| self.new_archive(config, &folder, &database));
        if is_damaged {
            archive.restart();
        }
        archive.recall_end(progress.reach(id).map_or(0, |(_, position)| position));
        let (mut end, mut requests) = (ArchiveEnd::default(), Requests::default());
        while self.host.has_archive(id) && self.host.archivable_mark(id).is_some() {
            requests.begin(progress, id, &mut archive);
            let distrusted = progress.book().distrusted.remove(&id);
            distrusted
                .iter()
                .flatten()
                .for_each(|it| archive.distrust(it));
            let is_urgent = self.is_urgent(&database)
                || !was_in_use
                || distrusted.is_some()
                || archive.has_unrecorded_doubts()
                || archive.is_renewing() && !archive.is_making();
            progress.book().urgent.remove(&id);
            let outcome;
            (archive, outcome) = visit(archive, database.slot(), writes, is_urgent).await?;
            if let Some(nodes) = distrusted.filter(|_| outcome.is_err()) {
                progress
                    .book()
                    .distrusted
                    .entry(id)
                    .or_default()
                    .extend(nodes);
            }
            if is_damaged && self.host.damage_in(id).is_some() {
                return Err(
                    "its archive needs a base backup, which a damaged copy cannot give".to_owned(),
                );
            }
            let before = progress.reach(id);
            let reach = self.note_visit(&database, &archive, is_damaged);
            let mark = self.host.mark(id).map(|mark| (mark.epoch, mark.seq));
            let has_advanced = reach.is_some() && (reach != before || reach == mark);
            end = end.after(archive.end(), has_advanced && reach == mark, Instant::now());
            if has_advanced {
                progress.book().problems.remove(&id);
            }
            if !archive.is_renewing() || outcome.is_err() {
                requests.answer(outcome.as_ref().err());
            }
            let needs_base = archive.damage().is_some() || progress.book().damaged.contains(&id);
            // One that came into use gives its turn back to the closed ones.
            if has_advanced
                && outcome.is_ok()
                && (reach == mark || !was_in_use || needs_base)
                && !archive.is_making()
                && !archive.is_renewing()
                && !archive.has_unrecorded_doubts()
            {
                match archive.damage() {
                    Some(why) if writes && !is_damaged => self.note_damage(id, why),
                    Some(_) => {}
                    None => progress.book().park(id, archive),
                }
                break;
            }
            let stalled = end.stalled(STILL_MAX + 2 * config.pace.every, Instant::now());
            let is_still = stalled.is_some() && (reach.is_some() || !writes);
            let problem = outcome
                .err()
                .or(is_still.then(|| "its archive is behind, and does not advance".to_owned()));
            match problem {
                Some(why) if !was_in_use || !database.is_in_use() => return Err(why),
                Some(why) => {
                    progress.book().problems.insert(id, why);
                    sleep(until_phase()).await;
                }
                None if writes && archive.tip().is_none() => sleep(URGENT_PAUSE / 10).await,
                None if archive.is_renewing() => await_base(&mut archive).await,
                None => self.pause(&database, writes && !archive.is_making()).await,
            }
        }
        Ok(())
    }

    fn new_archive(
        &self,
        config: &BackupConfig,
        folder: &Folder,
        database: &Database,
    ) -> Box<Archive> {
        // Retention is left to the node's one queue.
        let pace = Pace {
            keep: Duration::ZERO,
            ..config.pace
        };
        let maker = Maker::of(&database.frontend.status.borrow());
        Box::new(Archive::new(
            folder.site(),
            maker,
            pace,
            config.uploader.is_some(),
            &self.host.parts().config.node.data_dir,
        ))
    }

    /// Gives the epoch and position at which the archive ends.
    fn note_visit(
        &self,
        database: &Database,
        archive: &Archive,
        is_renewed: bool,
    ) -> Option<(u64, u64)> {
        self.progress
            .book()
            .note_end(database.id, archive.end(), false);
        self.retain_log(database);
        if archive.rivalry().is_some() {
            // This keeps the database in the queue, and retention away from its archive.
            self.progress.book().reach.remove(&database.id);
            return None;
        }
        let end = archive.tip()?.mark;
        let (mut book, reach) = (self.progress.book(), (end.epoch.get(), end.at.get()));
        book.reach.insert(database.id, reach);
        if is_renewed {
            book.damaged.remove(&database.id);
        }
        if let Some(why) = archive.base_problem() {
            book.finding = Some((database.id, why, Instant::now()));
        }
        Some(reach)
    }

    /// Tells the trimmer of a database what its archive needs.
    pub(super) fn retain_log(&self, database: &Database) {
        let keep_age = self.host.parts().config.cluster.log_keep_age;
        let position = self.progress.retains_after(database.id, keep_age);
        database.followers.keep_for_archive(position);
    }

    /// Looks without opening the database, which would write an epoch record.
    pub(super) async fn is_archived(&self, folder: &Folder, id: Id) -> Result<bool, Error> {
        let Some(mark) = self.host.archivable_mark(id) else {
            return Ok(true);
        };
        let folder = folder.clone();
        let nonce = match off_thread(move || {
            named::ends_at(&folder, line::Mark::new(mark.seq, mark.epoch))
        })
        .await
        {
            Err(error) if error.is_unreadable() => None,
            found => found?,
        };
        let is_level = nonce.is_some_and(|nonce| u128::from_le_bytes(nonce) as u64 == mark.nonce);
        if is_level {
            self.progress
                .book()
                .reach
                .insert(id, (mark.epoch, mark.seq));
            self.progress.book().note_end(id, Some(mark.seq), true);
            self.retain_log(&self.local.get(id));
        }
        Ok(is_level)
    }

    fn is_urgent(&self, database: &Database) -> bool {
        database.id == Id::CATALOG
            || !database.is_in_use()
            || self.host.is_leaving()
            || self.progress.book().urgent.contains(&database.id)
    }

    async fn pause(&self, database: &Arc<Database>, may_hurry: bool) {
        let urgent = async {
            sleep(URGENT_PAUSE).await;
            while !may_hurry || !self.is_urgent(database) {
                tokio::time::timeout(4 * URGENT_PAUSE, self.progress.hurry.notified())
                    .await
                    .ok();
            }
        };
        tokio::time::timeout(until_phase(), urgent).await.ok();
    }
}

/// While the destination takes its time, the states of further seconds are read.
async fn visit(
    mut archive: Box<Archive>,
    slot: &EngineSlot,
    writes: bool,
    is_urgent: bool,
) -> Result<(Box<Archive>, Result<(), String>), String> {
    let (beside, own) = (archive.beside().filter(|_| writes), slot.clone());
    let span = tracing::Span::current();
    let mut work = spawn_blocking(move || {
        let _span = span.entered();
        let outcome = archive.visit(&own, writes, is_urgent);
        (archive, outcome)
    });
    loop {
        if let Ok(done) = tokio::time::timeout(until_phase(), &mut work).await {
            return done.map_err(|error| error.to_string());
        }
        if let (Some(beside), Some(engine), slot) = (beside.clone(), slot.get(), slot.clone()) {
            let head = engine.head().borrow().seq;
            spawn_blocking(move || beside.read(engine.store(), head, &|| slot.get().is_none()))
                .await
                .ok();
        }
    }
}

/// Pauses until the next state is to be read, or until the base backup that an operator waits for has ended.
async fn await_base(archive: &mut Archive) {
    let until = Instant::now() + until_phase();
    sleep(URGENT_PAUSE).await;
    while archive.is_making() && Instant::now() < until {
        sleep(URGENT_PAUSE).await;
    }
}

fn until_phase() -> Duration {
    Duration::from_millis(1000 - (clock::now_ms() - PHASE_MS).rem_euclid(1000).unsigned_abs())
}
