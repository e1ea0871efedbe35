//! Forks and restores in a running cluster. Each makes a new database; a restore then moves the name to it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_backup::at::{At, Topic, described};
use tidegate_backup::copy::off_thread;
use tidegate_backup::folder::Folder;
use tidegate_backup::plan::{Plan, Target};
use tidegate_backup::{Error, destination, restore};
use tidegate_engine::ErrorCode;
use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::exits::Purpose;
use tidegate_engine::progress::{Progress, Step};
use tidegate_engine::snapshot::{CHUNK_BYTES, Installer, Snapshot};
use tidegate_engine::{ReadView, Seq, clock};
use tidegate_front::error::WireError;
use tidegate_node::blocking::blocking;
use tidegate_node::mounted::EngineSlot;
use tokio::sync::Semaphore;

use super::creation::{Inherited, New};
use super::images::{Image, Images};
use super::{Extras, Lifecycle, templates};
use crate::archive::offline::{resolve, warnings};
use crate::local::database::Database;
use crate::local::demand::Hold;
use crate::model::account::Account;
use crate::model::error::{Result, not_ready, refused, unknown};
use crate::model::name::{Id, Name};
use crate::model::records::State;
use crate::model::term::Term;
use crate::peers::messages::{Done, done};
use crate::peers::retry::WAIT_MAX;

/// Databases that are being copied or imported at once. Each takes a core and a share of the memory.
pub(super) static COPYING: Semaphore = Semaphore::const_new(2);

/// A state in an archive.
struct Source {
    folder: Folder,
    plan: Plan,
    size_limit: Option<u64>,
    /// For the end of the message.
    remarks: String,
}

/// The state of which a new database is a copy.
pub(super) struct Original {
    content: Content,
    pub size_limit: Option<u64>,
    /// The end of the message for the operator.
    pub what: String,
}

enum Content {
    Default(EngineSlot),
    Named(Arc<Database>, Hold, Arc<Images>),
    Image(Arc<Image>),
    Archived(Box<Source>),
}

impl Original {
    fn archived(source: Source, what: &str) -> Self {
        Self {
            size_limit: source.size_limit,
            what: format!(
                "{what} at {}{}",
                described(source.plan.reached()),
                source.remarks
            ),
            content: Content::Archived(Box::new(source)),
        }
    }

    /// Leaves a closed copy without a cluster id in `dir`.
    pub(super) async fn build(self, dir: PathBuf, progress: Arc<Progress>) -> Result<Inherited> {
        let mut inherited = Inherited::default();
        match self.content {
            Content::Default(slot) => copy_between_migrations(slot, dir, progress).await?,
            Content::Named(database, _open, images) => {
                let before = database.present_mark().await;
                copy_between_migrations(database.slot().clone(), dir.clone(), progress).await?;
                let after = database.present_mark().await;
                if let Some(at) = before.filter(|_| before == after) {
                    blocking(move || images.keep(database.id, at, &dir)).await?;
                }
            }
            Content::Image(image) => {
                inherited.mark = Some(blocking(move || image.write(&dir)).await?);
            }
            Content::Archived(source) => {
                let _turn = COPYING.acquire().await;
                let Source { folder, plan, .. } = *source;
                let work = move || {
                    restore::in_node(&folder.shown_by(&progress), &plan, &dir, |copy| {
                        copy.into_cluster(plan.archived)?.install()
                    })
                };
                off_thread(work).await.map_err(of_archive)?;
            }
        }
        Ok(inherited)
    }
}

impl Lifecycle {
    pub(crate) async fn fork(
        &self,
        term: &Term,
        from: Name,
        name: Name,
        at: Option<String>,
        extras: Extras,
    ) -> Result<Done> {
        self.catalog.refresh().await?;
        self.check_forkable(&from)?;
        let original = self.original(&from, at).await?;
        let new = New {
            name,
            size_limit: extras.size_limit.or(original.size_limit),
            replaces: None,
        };
        self.create_from(term, new, extras.account, original).await
    }

    /// Finds the state that a fork copies.
    pub(super) async fn original(&self, from: &Name, at: Option<String>) -> Result<Original> {
        let what = format!("was forked from `{from}`");
        if at.is_some() {
            return Ok(Original::archived(self.source(from, at).await?, &what));
        }
        let content = if self.catalog.is_default(from.as_str()) {
            Content::Default(self.host.parts().frontend.engine.clone())
        } else {
            let database = self.catalog.find(from).await?;
            let at = database.present_mark().await;
            match at.and_then(|at| self.images.find(database.id, at)) {
                Some(image) => Content::Image(image),
                None => {
                    let open = database.open().await?;
                    Content::Named(database, open, self.images.clone())
                }
            }
        };
        Ok(Original {
            content,
            size_limit: self.catalog.row(from).and_then(|row| row.size_limit),
            what,
        })
    }

    /// Without `at`: the last archived state of a database that no longer has files.
    pub(crate) async fn restore(
        &self,
        term: &Term,
        name: Name,
        at: Option<String>,
    ) -> Result<Done> {
        self.catalog.check_named(&name)?;
        self.catalog.refresh().await?;
        let live = self
            .catalog
            .row(&name)
            .filter(|live| at.is_some() || self.is_lost(live.id));
        let source = self.source(&name, at).await?;
        let size_limit = live
            .as_ref()
            .map_or(source.size_limit, |row| row.size_limit);
        let new = New {
            name,
            size_limit,
            replaces: live.map(|row| row.id),
        };
        let origin = Id::parse(source.folder.cluster());
        let original = Original::archived(source, "was restored");
        let what = original.what.clone();
        let build = |dir, progress| original.build(dir, progress);
        Ok(done(
            self.create_restored(term, new, origin, build).await?,
            &what,
        ))
    }

    /// True if only the archive can bring back the last database of this name.
    pub(crate) fn needs_archive(&self, name: &Name) -> bool {
        let last = resolve(self.host.view().rows.values(), name, None).cloned();
        self.host.parts().config.backup.is_some()
            && last.is_some_and(|row| {
                row.state == State::Gone || row.state.is_elsewhere() || self.is_lost(row.id)
            })
    }

    fn is_lost(&self, id: Id) -> bool {
        self.host.sound_mark(id).is_none()
    }

    async fn create_from(
        &self,
        term: &Term,
        new: New,
        account: Option<Account>,
        original: Original,
    ) -> Result<Done> {
        let what = original.what.clone();
        let build = |dir, progress| original.build(dir, progress);
        Ok(done(
            self.create_with(term, new, account, build).await?,
            &what,
        ))
    }

    /// Waits a while for the archive of `default` to cover the target. Gives the epoch and position before the wait.
    async fn await_default_archive(&self, target: Target) -> Option<(u64, u64)> {
        let frontend = &self.host.parts().frontend;
        let head = frontend.engine.get()?.head().borrow().seq.get();
        let mut status = frontend.status.clone();
        let epoch = status.borrow().epoch;
        let covered = status.wait_for(|status| {
            status.backup.as_ref().is_some_and(|it| match target {
                Target::Second(second) if it.recoverable_ms / 1000 > second => true,
                Target::Position(asked) => it.position >= asked.min(head),
                _ => it.position >= head,
            })
        });
        // This archive cannot be hurried, so the wait exceeds the default `backup.every`.
        tokio::time::timeout(3 * WAIT_MAX, covered).await.ok();
        Some((epoch, head))
    }

    async fn source(&self, name: &Name, at: Option<String>) -> Result<Source> {
        let at = at
            .as_deref()
            .map(At::parse)
            .transpose()
            .map_err(|why| WireError::new(ErrorCode::Malformed, why))?;
        let config = self
            .host
            .parts()
            .config
            .backup
            .clone()
            .ok_or_else(|| refused("the primary has no archive: set backup.to"))?;
        let target = at.as_ref().map_or(Target::End, |at| at.target);
        wait_until_past(target).await?;
        let is_default = self.catalog.is_default(name.as_str());
        let (folder, size_limit, head) = if is_default {
            let cluster = self.host.cluster_id();
            if at
                .as_ref()
                .and_then(At::cluster)
                .is_some_and(|of| of != cluster)
            {
                return Err(refused("the position belongs to another database"));
            }
            let head = self.await_default_archive(target).await;
            let open = move || {
                Ok(Folder::new(
                    &destination::connect(&config.to, &config.access)?,
                    &cluster,
                ))
            };
            (off_thread(open).await, None, head)
        } else {
            let row = resolve(self.host.view().rows.values(), name, at.as_ref()).cloned();
            let message = format!(
                "no database was named `{name}` at that time or position: choose one after its creation. If a failover has lost it, use `tidegate restore DESTINATION --database {name} --at TIME --file FILE`, then `tidegate db import`"
            );
            let row = row.ok_or_else(|| WireError::new(unknown(name).code, message))?;
            if self.host.view().is_erased(row.id) {
                return Err(refused(format!(
                    "database `{name}` was erased, and cannot be brought back"
                )));
            }
            let head = self
                .host
                .sound_mark(row.id)
                .filter(|_| !row.state.is_elsewhere());
            if head.is_some() {
                self.archives.flush_archive(row.id, 2 * WAIT_MAX).await;
            }
            (
                self.archives.folder(&config, row.id).await,
                row.size_limit,
                head.map(|it| (it.epoch, it.seq)),
            )
        };
        let plan = move || {
            let folder = folder?;
            let plan = Plan::to(&folder, target)?;
            let remarks = remarks(&folder, &plan, at.as_ref(), head, is_default)?;
            Ok(Source {
                folder,
                plan,
                size_limit,
                remarks,
            })
        };
        off_thread(plan).await.map_err(of_archive)
    }
}

/// `head`: the epoch and position of the database at a moment after the target.
fn remarks(
    folder: &Folder,
    plan: &Plan,
    at: Option<&At>,
    head: Option<(u64, u64)>,
    is_default: bool,
) -> Result<String, Error> {
    let (mut known, reached) = (warnings(folder, plan, at)?, plan.reached().position);
    let mut more = Vec::new();
    let mut text = String::new();
    at.map_or(Ok(()), |at| at.require_no_time(plan))
        .map_err(Error::NotRecoverable)?;
    match at.map_or(Target::End, |at| at.target) {
        Target::Second(_) if head == Some((plan.end().epoch.get(), reached)) => {
            known.retain(|(topic, _)| *topic == Topic::TimeZone)
        }
        Target::Second(second)
            if plan
                .next
                .is_some_and(|next| next.committed_ms / 1000 == second + 1) =>
        {
            text += "; the archive has one state per second, which may precede that second's last commits";
        }
        // Its archive has no notes of gaps.
        Target::Second(_) if is_default => more.extend(plan.next.map(|next| {
            format!(
                "commits that were archived late, if any, are missing: the next state is {}",
                described(next)
            )
        })),
        Target::Position(asked) if reached < asked && plan.next.is_some() => {
            more.push(format!("the archive has no state at position {asked}, so the commits after {reached} are missing"));
        }
        Target::End => more
            .push("this is the end of its archive: later commits, if any, are missing".to_owned()),
        _ => {}
    }
    let all = known.iter().map(|(_, why)| why).chain(&more);
    Ok(all.fold(text, |text, why| text + "; warning: " + why))
}

/// The present second may still get commits.
async fn wait_until_past(target: Target) -> Result<()> {
    let Target::Second(second) = target else {
        return Ok(());
    };
    let left =
        Duration::from_millis(u64::try_from((second + 1) * 1000 - clock::now_ms()).unwrap_or(0));
    if left > Duration::from_secs(2) {
        return Err(refused(
            "the requested time is in the future, by the primary's clock: check its time zone",
        ));
    }
    tokio::time::sleep(left).await;
    Ok(())
}

async fn copy_between_migrations(
    slot: EngineSlot,
    dir: PathBuf,
    progress: Arc<Progress>,
) -> Result<()> {
    let start = Instant::now();
    while start.elapsed() < WAIT_MAX {
        let (slot, dir, progress) = (slot.clone(), dir.clone(), progress.clone());
        let turn = COPYING.acquire().await;
        if blocking(move || copy(&slot, &dir, &progress)).await? {
            return Ok(());
        }
        drop(turn);
        tokio::time::sleep(templates::PAUSE).await;
    }
    Err(not_ready(templates::IS_MIGRATING).into())
}

/// Copies what is committed now, and compares the copy with the rows of the same view. In the middle of a migration, it
/// copies nothing and returns false.
fn copy(slot: &EngineSlot, dir: &Path, progress: &Arc<Progress>) -> tidegate_engine::Result<bool> {
    let (snapshot, holds) = {
        let (engine, stop) = (slot.get().ok_or(tidegate_engine::Error::Closed)?, || {
            slot.get().is_none()
        });
        let mut connection = engine.store().reader_for(Purpose::Client)?;
        let mut view = ReadView::begin_long(&mut connection, engine.store().gate())?;
        if templates::is_migrating(&mut view)? {
            return Ok(false);
        }
        (
            Snapshot::take_in(&mut view, engine.store(), &stop)?,
            Fingerprint::read(&mut view, &stop)?,
        )
    };
    let (content, mut chunk) = (snapshot.content(), vec![0; CHUNK_BYTES]);
    progress.begin(Step::Copying, content.bytes);
    let mut installer = Installer::begin(dir, content.bytes)?.shown_by(progress.clone());
    while let length @ 1.. = snapshot.read_at(installer.bytes(), &mut chunk)? {
        installer.write(&chunk[..length])?;
    }
    drop(snapshot);
    let copy = installer.finish_restored(content)?;
    progress.begin(Step::Checking, 0);
    copy.prove(&holds)?;
    copy.into_cluster(Seq::ZERO)?.install()?;
    Ok(true)
}

fn of_archive(error: Error) -> WireError {
    match error {
        Error::Unavailable(why) => not_ready(why).into(),
        other => refused(format!("{other}. Nothing was changed")),
    }
}
