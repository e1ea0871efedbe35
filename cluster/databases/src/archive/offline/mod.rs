//! A cluster's named databases as a backup destination has them, for restores without a running cluster. It blocks.

mod catalogs;
mod erasures;
mod parallel;
mod past;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tidegate_backup::at::{At, Topic};
use tidegate_backup::destination::Destination;
use tidegate_backup::folder::{BASES, Folder};
use tidegate_backup::plan::{Plan, Point, Target};
use tidegate_backup::restore::{self, Becomes};
use tidegate_backup::{Error, catch_up, gaps};
use tidegate_engine::clock;
use tidegate_engine::progress::{Progress, Step};

use crate::catalog;
use crate::host::files::{DATABASES_DIR, Files};
use crate::model::entry::Entry;
use crate::model::map::{Home, Map};
use crate::model::name::{Id, Name};
use crate::model::records::{Record, Row, State};
use crate::model::travel::Travel;

pub use catalogs::Catalogs;

/// Lies among the named databases until `default` is restored too, so that a second attempt may remove them.
const UNFINISHED: &str = "restoring";

/// A database with a larger base backup, or with more changes after it, is restored alone, which bounds the memory.
const SMALL_BYTES_MAX: u64 = 8 << 20;
const SMALL_CHANGES_MAX: u64 = 20_000;
/// Databases that one warning names.
const NAMED_MAX: usize = 5;

/// An archived catalog of a cluster.
pub struct Archived {
    /// The catalog's own archive.
    pub catalog: Folder,
    /// Every database that was ever live, the oldest first.
    pub rows: Vec<Row>,
    /// The latest homes of names decide which shard restores a database, whatever the time.
    pub map: Map,
}

/// The way to one database's state.
pub struct Planned {
    /// The database.
    pub row: Row,
    /// The way.
    pub plan: Plan,
}

/// Restored databases, which are removed again unless they are kept.
pub struct Provisional {
    dir: PathBuf,
    /// Each was compared with digests of the very state that it has.
    pub is_proven: bool,
}

/// One database that is in place under its new id.
struct Restored {
    id: Id,
    is_proven: bool,
    told: Vec<String>,
}

/// The database that had this name at the target; the last one, unless that is a time.
pub fn resolve<'a>(
    rows: impl Iterator<Item = &'a Row>,
    name: &Name,
    at: Option<&At>,
) -> Option<&'a Row> {
    let id = at.and_then(At::cluster).and_then(Id::parse);
    let rows = rows.filter(|row| {
        row.name == *name && row.created_ms.is_some() && id.is_none_or(|id| id == row.id)
    });
    match at.map(|at| at.target) {
        Some(Target::Second(second)) => {
            let (open, ended): (Vec<_>, Vec<_>) = rows
                .filter(|row| is_created(row, second))
                .partition(|row| row.dropped_ms.is_none_or(|ms| ms / 1000 >= second));
            // A shard may never hear of the end of a database that has left it. A later drop of its name proves that end.
            let last_drop = ended.iter().filter_map(|row| row.dropped_ms).max();
            let is_over = |row: &Row| {
                row.state.is_elsewhere()
                    && row.dropped_ms.is_none()
                    && row.travel.left_ms.or(row.created_ms) < last_drop
            };
            open.into_iter()
                .filter(|row| !is_over(row))
                .max_by_key(|row| precedence(row))
        }
        _ => rows.max_by_key(|row| {
            (
                row.dropped_ms.or(row.travel.left_ms).unwrap_or(i64::MAX),
                row.created_ms,
            )
        }),
    }
}

/// Among those that seem to have had a name at one time. One that has left may have been dropped since, or may be a
/// restored copy that never served.
fn precedence(row: &Row) -> (bool, Option<i64>) {
    (
        !row.state.is_elsewhere() || row.dropped_ms.is_some(),
        row.created_ms,
    )
}

fn is_created(row: &Row, second: i64) -> bool {
    row.created_ms.is_some_and(|ms| ms / 1000 <= second)
}

/// What the user must know before trusting a plan.
pub(crate) fn warnings(
    folder: &Folder,
    plan: &Plan,
    at: Option<&At>,
) -> Result<Vec<(Topic, String)>, Error> {
    let mut all: Vec<_> = plan
        .unreadable()
        .iter()
        .map(|why| (Topic::Other, format!("a backup was skipped: {why}")))
        .collect();
    if let Some(at) = at {
        all.extend(at.warnings_by_topic(plan));
        all.extend(gaps::warning(folder, plan, at.target)?.map(|why| (Topic::Other, why)));
    }
    Ok(all)
}

impl Archived {
    /// The latest, if the cluster has archived one. `destination` is at [`tidegate_backup::named::place`].
    pub fn read(destination: &Destination, cluster: &str) -> Result<Option<Self>, Error> {
        let catalog = Folder::new(destination, &Id::CATALOG.cluster_id(cluster).to_string());
        if catalog.is_unfinished()? {
            return Ok(None);
        }
        let (mut rows, mut map) = past::rows(&catalog, u64::MAX)?;
        for row in &mut rows {
            let home = map.home(&row.name);
            // Its target may never have heard of it. If it has, its higher number wins.
            let is_undelivered = row.state == State::Moved
                && home.is_pending
                && !map.holds(&row.name)
                && home.id == Some(row.id);
            if is_undelivered {
                map.put_home(
                    row.name.clone(),
                    Home {
                        shard: map.name().clone(),
                        number: home.number - 1,
                        is_pending: false,
                        ..home
                    },
                );
            }
            if is_undelivered || row.state == State::Incoming {
                (row.state, row.travel.left_ms) = (State::Live, None);
            }
        }
        Ok(Some(Self { catalog, rows, map }))
    }

    /// The archive of one of them.
    pub fn folder(&self, row: &Row) -> Folder {
        Folder::new(self.catalog.site(), &row.id.to_string())
    }

    /// Plans all that were live at a time, or at the end. Also gives the names of those that had no backup yet.
    pub fn plan(
        &self,
        at: Option<&At>,
        epoch: u64,
        told: &mut Vec<String>,
    ) -> Result<(Vec<Planned>, Vec<Name>), Error> {
        let target = at.map_or(Target::End, |at| at.target);
        let was_live = |row: &&Row| match target {
            Target::Second(second) => {
                is_created(row, second)
                    && row
                        .dropped_ms
                        .or(row.travel.left_ms)
                        .is_none_or(|ms| ms / 1000 > second)
            }
            _ => row.state == State::Live,
        };
        let mut rows: Vec<&Row> = self.rows.iter().filter(was_live).collect();
        if at.is_some() || epoch != u64::MAX {
            self.omit_erased(&mut rows, told)?;
        }
        rows.sort_by_key(|row| precedence(row));
        let (live, away): (BTreeMap<&Name, &Row>, _) = rows
            .into_iter()
            .map(|row| (&row.name, row))
            .partition(|(name, _)| self.map.holds(name));
        told.extend(listed(&Vec::from_iter(away.into_keys())).map(|list| format!("not restored, because another shard has the name now: {list}. --database restores one from any shard")));
        let (mut planned, mut missing) = (Vec::new(), Vec::new());
        let mut idle = Vec::new();
        let live: Vec<&Row> = live.into_values().collect();
        let plans = parallel::map(&live, |row| {
            let folder = self.folder(row);
            let epoch = if epoch == u64::MAX {
                epoch
            } else {
                row.travel.epoch(epoch)
            };
            match Plan::within(&folder, target, epoch) {
                Ok(plan) => Ok(Ok((warnings(&folder, &plan, at)?, plan))),
                Err(Error::NotRecoverable(why)) if begins_after(&folder, target, epoch)? => {
                    Ok(Err(why))
                }
                Err(error) => Err(error.within(&label(&row.name))),
            }
        })?;
        for (row, plan) in live.into_iter().zip(plans) {
            let name = &row.name;
            match plan {
                Ok((warnings, plan)) => {
                    for (topic, why) in warnings {
                        match topic {
                            Topic::EndOfArchive => idle.push(name),
                            Topic::TimeZone if told.contains(&why) => {}
                            _ => told.push(warning_about(name, &why)),
                        }
                    }
                    planned.push(Planned {
                        row: row.clone(),
                        plan,
                    });
                }
                Err(why) => {
                    told.push(format!("{} is NOT restored: {why}", label(name)));
                    missing.push(name.clone());
                }
            }
        }
        told.extend(listed(&idle).map(|list| format!("nothing is archived after the requested time for {list}, which is normal for an idle database: commits that were not archived, if any, are missing")));
        Ok((planned, missing))
    }

    /// Restores them under new ids, with a new catalog. `default` must follow: without it no node starts there.
    pub async fn restore(
        &self,
        planned: &[Planned],
        data_dir: &Path,
        told: &mut Vec<String>,
        progress: &Arc<Progress>,
    ) -> Result<Provisional, Error> {
        let (mut restored, files, mut rows) = (
            Provisional::begin(data_dir)?,
            Files::of(data_dir),
            Vec::new(),
        );
        let copies = self.restore_all(planned, &files, progress)?;
        rows.extend(self.left_out(planned).map(Record::Database));
        rows.extend(
            planned
                .iter()
                .filter_map(Planned::former_row)
                .map(Record::Database),
        );
        for (Planned { row, .. }, copy) in planned.iter().zip(copies) {
            let id = copy.id;
            restored.is_proven &= copy.is_proven;
            told.extend(copy.told);
            rows.push(Record::Database(Row {
                id,
                state: State::Live,
                created_ms: Some(clock::now_ms()),
                dropped_ms: None,
                travel: Travel::default(),
                ..row.clone()
            }));
        }
        if !self.map.others().is_empty() {
            let (map, name) = (self.map.clone(), self.map.name());
            rows.extend(
                map.own
                    .map(Record::Own)
                    .into_iter()
                    .chain(map.shards.into_values().map(Record::Shard)),
            );
            rows.extend(
                map.homes
                    .into_iter()
                    .map(|(name, home)| Record::Home(name, home)),
            );
            told.push(format!("this is shard {name}: it serves no named database until `tidegate shard add {name} PEER_URL --replace`"));
        }
        let mut entries = Vec::from_iter(rows.into_iter().map(Entry::from));
        entries.extend(self.latest_entries(told)?);
        catalog::table::found_entries(data_dir, &entries)
            .await
            .map_err(Error::failed)?;
        Ok(restored)
    }

    /// Returns the latest erasures and accounts, whatever the target. Tokens are disabled, as the archive may lack a revocation.
    fn latest_entries(&self, told: &mut Vec<String>) -> Result<Vec<Entry>, Error> {
        let (mut entries, mut disabled) = (Vec::new(), 0);
        let view = past::view(&self.catalog, u64::MAX)?;
        entries.extend(view.erasures.into_values().map(Entry::Erasure));
        for (name, mut account) in view.accounts {
            account.reseal(|_| None);
            disabled += account.tokens.len();
            entries.push(Entry::Account(name, account));
        }
        if disabled > 0 {
            told.push(
                "tenants' tokens are disabled until `tidegate db token confirm NAME`".to_owned(),
            );
        }
        Ok(entries)
    }

    /// Restores the small databases in parallel, and then each large one. The result has the order of the plans.
    fn restore_all(
        &self,
        planned: &[Planned],
        files: &Files,
        progress: &Arc<Progress>,
    ) -> Result<Vec<Restored>, Error> {
        let bytes = planned.iter().filter_map(Planned::bytes_if_small).sum();
        progress.begin(Step::Copying, bytes);
        let small = parallel::map(planned, |it| {
            let Some(bytes) = it.bytes_if_small() else {
                return Ok(None);
            };
            let restored = it.restore(&self.folder(&it.row), files)?;
            progress.add(bytes);
            Ok(Some(restored))
        })?;
        let all = planned.iter().zip(small).map(|(it, done)| match done {
            Some(restored) => Ok(restored),
            None => it.restore(&self.folder(&it.row).shown_by(progress), files),
        });
        all.collect()
    }

    /// The databases that a restored cluster only remembers. Otherwise an older one that another shard has kept would pass for
    /// the last of its name.
    fn left_out(&self, planned: &[Planned]) -> impl Iterator<Item = Row> {
        let restored: BTreeSet<Id> = planned.iter().map(|it| it.row.id).collect();
        // One that has moved here can still be reclaimed from its source.
        let is_given_up = move |row: &Row| {
            row.state == State::Live && row.travel.is_empty() && !restored.contains(&row.id)
        };
        let rows = self
            .rows
            .iter()
            .filter(move |row| row.dropped_ms.is_some() || is_given_up(row));
        rows.map(|row| Row {
            state: State::Left,
            dropped_ms: row.dropped_ms.or(Some(clock::now_ms())),
            travel: Travel::default(),
            ..row.clone()
        })
    }

    /// Brings a survivor's closed databases up to their archives. Gives the latest epoch that those name.
    pub fn catch_up(&self, data_dir: &Path) -> Result<u64, Error> {
        let files = Files::of(data_dir);
        files.create().map_err(Error::failed)?;
        // Not those in the middle of a move, whose archives another shard may have continued.
        let kept = self.rows.iter().filter(|row| {
            matches!(row.state, State::Live | State::Dropped) && row.travel.end.is_none()
        });
        let epochs = parallel::map(&kept.collect::<Vec<_>>(), |row| {
            catch_up_one(&self.folder(row), &files.dir(row.id), row.name.as_str())
        })?;
        let epoch = epochs.into_iter().max().unwrap_or(0);
        // Last, so that it lists nothing that is not here.
        Ok(epoch.max(catch_up_one(
            &self.catalog,
            &files.dir(Id::CATALOG),
            "(catalog)",
        )?))
    }
}

impl Planned {
    /// Returns the row by which the restored cluster finds this database's past, unless it is among the dropped ones.
    fn former_row(&self) -> Option<Row> {
        let now_ms = clock::now_ms();
        self.row.dropped_ms.is_none().then(|| Row {
            state: State::Left,
            // A database that has moved here is not marked as dropped, so that its source can still reclaim it.
            dropped_ms: self.row.travel.is_empty().then_some(now_ms),
            travel: Travel {
                left_ms: Some(now_ms),
                ..Travel::default()
            },
            ..self.row.clone()
        })
    }

    fn bytes_if_small(&self) -> Option<u64> {
        let base = &self.plan.base.base;
        let changes = self.plan.reached().position.saturating_sub(base.position);
        (base.bytes <= SMALL_BYTES_MAX && changes <= SMALL_CHANGES_MAX).then_some(base.bytes)
    }

    fn restore(&self, folder: &Folder, files: &Files) -> Result<Restored, Error> {
        let (id, name) = (
            self.row.id.descendant().map_err(Error::failed)?,
            &self.row.name,
        );
        let staged = files.stage(id).map_err(Error::failed)?;
        let (into, mut told) = (Becomes::Node(staged.dir().to_owned()), Vec::new());
        let (proven, _) = restore::with_detours(folder, &self.plan, &into, &mut told)
            .map_err(|error| error.within(&label(name)))?;
        let mut told = Vec::from_iter(told.iter().map(|why| warning_about(name, why)));
        let is_proven = proven.at == self.plan.reached();
        if !is_proven {
            told.push(format!(
                "{} is complete, but has no digests after position {}",
                label(name),
                proven.at.position
            ));
        }
        staged.install().map_err(Error::failed)?;
        Ok(Restored {
            id,
            is_proven: is_proven && !proven.is_doubted,
            told,
        })
    }
}

/// Gives the latest epoch that its archive names.
fn catch_up_one(folder: &Folder, dir: &Path, name: &str) -> Result<u64, Error> {
    if folder.is_unfinished()? {
        tracing::warn!(database = name, "it has no archive to catch up from");
        return Ok(0);
    }
    let epoch = catch_up::latest_epoch(folder)?;
    match catch_up::catch_up(folder, dir).map_err(|error| error.within(&label(name)))? {
        Some((_, end)) => tracing::warn!(
            database = name,
            position = end.position,
            "caught up from the archive"
        ),
        None => tracing::info!(
            database = name,
            "its archive has nothing that this node lacks"
        ),
    }
    Ok(epoch)
}

fn label(name: impl Display) -> String {
    format!("database `{name}`")
}

fn warning_about(name: &Name, why: &str) -> String {
    format!("{}: {why}", label(name))
}

/// For one warning about all of them.
fn listed(names: &[&Name]) -> Option<String> {
    let shown = names.iter().take(NAMED_MAX).map(|name| format!("`{name}`"));
    let mut list = shown.reduce(|list, name| format!("{list}, {name}"))?;
    if names.len() > NAMED_MAX {
        list = format!("{list} and {} more", names.len() - NAMED_MAX);
    }
    Some(list)
}

/// Its first base backup was not finished at the target, or in this epoch.
fn begins_after(folder: &Folder, target: Target, epoch: u64) -> Result<bool, Error> {
    match folder.list_bases(BASES)?.first() {
        None => folder.is_unfinished(),
        Some(first) => Ok(folder.kept()?.is_empty()
            && (first.epoch.get() > epoch
                || !target.admits(Point::of(&folder.base_backup(BASES, *first)?)))),
    }
}

impl Provisional {
    fn begin(data_dir: &Path) -> Result<Self, Error> {
        let dir = data_dir.join(DATABASES_DIR);
        if dir.join(UNFINISHED).exists() {
            std::fs::remove_dir_all(&dir)?;
        }
        if std::fs::read_dir(&dir).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(Error::Failed(format!(
                "{} holds named databases already: restore into an empty directory",
                dir.display()
            )));
        }
        Files::of(data_dir).create().map_err(Error::failed)?;
        std::fs::write(dir.join(UNFINISHED), "")?;
        Ok(Self {
            dir,
            is_proven: true,
        })
    }

    /// Once `default` is restored.
    pub fn keep(mut self) -> Result<(), Error> {
        Ok(std::fs::remove_file(
            std::mem::take(&mut self.dir).join(UNFINISHED),
        )?)
    }
}

impl Drop for Provisional {
    fn drop(&mut self) {
        if !self.dir.as_os_str().is_empty() {
            std::fs::remove_dir_all(&self.dir).ok();
        }
    }
}
