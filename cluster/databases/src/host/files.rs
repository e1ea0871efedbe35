//! The directories of named databases. Everything here blocks.
//!
//! ```text
//! <data_dir>/databases.announced   empty: `tidegate db enable` has begun
//! <data_dir>/databases/
//!   <id>/         a data directory; the catalog's id is all zeros
//!   <id>.mark     JSON: where it stood when it was last closed, with its file's size and time
//!   <id>.abstains empty: the copy may lack acknowledged writes
//!   <id>.staged/  a directory that is being built or deleted; removed at startup
//!   incoming/     a data directory for each database that is being copied from another shard
//!   quarantine/   directories that the catalog does not know, and quarantined files that outlived their directory
//! ```
//!
//! A mark that matches its file spares opening the database. It lies outside the directory, so that it tells when that
//! was deleted, or replaced by an older copy.

use std::collections::BTreeSet;
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidegate_engine::disk::{DATABASE_FILE, create_dir, sync_dir};
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::{meta, openings};
use tidegate_engine::protocol::Protocol;
use tidegate_engine::snapshot::quarantine::QUARANTINE_DIR;
use tidegate_engine::store::high_water::HighWater;
use tidegate_engine::{ReadView, Result, Seq, Store, clock, damage, oldest_release};
use tidegate_replica::follower::mount::await_release;

use crate::model::ledger::{Fault, Mark};
use crate::model::name::Id;

/// Name of the directory inside a data directory.
pub const DATABASES_DIR: &str = "databases";
const INCOMING_DIR: &str = "incoming";
const UNUSED: &str = "unused";

/// The file of a database with nothing but empty internal tables, once this process has made one.
static BLANK: OnceLock<Vec<u8>> = OnceLock::new();

/// See the module's head.
#[derive(Debug, Clone)]
pub struct Files {
    root: PathBuf,
}

/// A directory in which a new database is built. Removed when dropped.
pub struct Staged {
    files: Files,
    id: Id,
    dir: PathBuf,
}

/// A closed database as it was found.
#[derive(Default)]
pub(crate) struct Found {
    pub mark: Option<Mark>,
    pub bytes: u64,
    pub fault: Option<Fault>,
    /// Its file is as this node left it.
    pub is_untouched: bool,
    pub needs: Option<Protocol>,
}

#[derive(Serialize, Deserialize)]
struct Note {
    mark: Mark,
    file: Option<Stamp>,
    /// This is the number of the protocol that it needs. Releases up to 0.5.0 do not note it.
    needs: Option<u32>,
}

#[derive(PartialEq, Serialize, Deserialize)]
struct Stamp {
    bytes: u64,
    modified: (i64, i64),
}

impl Files {
    /// Touches nothing.
    pub fn of(data_dir: &Path) -> Self {
        Self {
            root: data_dir.join(DATABASES_DIR),
        }
    }

    /// The data directory of a database.
    pub fn dir(&self, id: Id) -> PathBuf {
        self.root.join(id.to_string())
    }

    /// An empty directory that can become that.
    pub fn stage(&self, id: Id) -> Result<Staged> {
        self.create_if_absent()?;
        let dir = self.dir(id).with_extension("staged");
        unless_absent(std::fs::remove_dir_all(&dir))?;
        create_dir(&dir)?;
        Ok(Staged {
            files: self.clone(),
            id,
            dir,
        })
    }

    /// Stages under a name of its own, for a caller that does not hold the database's file lock yet.
    pub(crate) fn stage_apart(&self, id: Id) -> Result<Staged> {
        self.create_if_absent()?;
        let dir = self.dir(Id::random()?).with_extension("staged");
        create_dir(&dir)?;
        Ok(Staged {
            files: self.clone(),
            id,
            dir,
        })
    }

    /// Puts closed databases in their places with one sync, which also covers those before a failure.
    pub(crate) fn install_all(&self, all: &[Staged]) -> Result<()> {
        let renamed = all
            .iter()
            .try_for_each(|it| std::fs::rename(&it.dir, self.dir(it.id)));
        sync_dir(&self.root)?;
        Ok(renamed?)
    }

    pub(crate) fn announcement(&self) -> PathBuf {
        self.root.with_extension("announced")
    }

    pub(crate) fn announce(&self) -> Result<()> {
        std::fs::File::create(self.announcement())?.sync_all()?;
        sync_dir(&self.root.with_file_name(""))
    }

    pub(crate) fn create(&self) -> Result<()> {
        create_dir(&self.root)?;
        sync_dir(&self.root.join(".."))
    }

    /// A node that has named databases syncs the name of their directory at each start.
    fn create_if_absent(&self) -> Result<()> {
        if self.root.is_dir() {
            Ok(())
        } else {
            self.create()
        }
    }

    /// At startup: the ids that have a directory, a mark or a note. Removes what was staged.
    pub(crate) fn list(&self) -> Result<BTreeSet<Id>> {
        let mut ids = BTreeSet::new();
        if !self.root.is_dir() {
            return Ok(ids);
        }
        // Another process may be serving them. Taking the lock for good would count as an opening of `default`.
        let lock = std::fs::File::open(self.root.with_file_name("LOCK"));
        if lock.is_ok_and(|lock| lock.try_lock_shared().is_err()) {
            tidegate_engine::disk::lock_dir(&self.root.with_file_name(""))?;
        }
        for entry in std::fs::read_dir(&self.root)? {
            let path = entry?.path();
            let id = path.file_stem().and_then(|stem| Id::parse(stem.to_str()?));
            match path.extension().and_then(|it| it.to_str()) {
                Some("staged") if id.is_some() => std::fs::remove_dir_all(&path)?,
                Some("mark" | "abstains") | None => ids.extend(id),
                Some(_) => {}
            }
        }
        Ok(ids)
    }

    /// Looks at a closed database, which is `known` to have come so far. Opens it only if its mark does not match.
    pub(crate) fn survey(&self, id: Id, known: Option<Mark>) -> Found {
        let note = std::fs::read(self.note_path(id)).ok();
        let note: Option<Note> = note.and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let known = known.max(note.as_ref().map(|it| it.mark));
        if !self.dir(id).join(DATABASE_FILE).exists() {
            return Found {
                fault: known.map(|_| Fault::Missing("its files are gone".to_owned())),
                ..Found::default()
            };
        }
        let noted = note.as_ref().and_then(|it| it.needs).map(Protocol::new);
        let is_untouched = note.is_some_and(|it| {
            Some(it.mark) == known && it.file.is_some() && it.file == self.stamp(id)
        });
        let (mark, fault) = match is_untouched {
            true => (known, None),
            false => self
                .inspect(id, known)
                .unwrap_or_else(|error| (None, Some(Fault::Stalled(error.to_string())))),
        };
        let needs = match (mark, &fault) {
            _ if is_untouched && noted.is_some() => noted,
            (Some(mark), None) => self.note(id, mark),
            _ => oldest_release::needed_protocol(&self.dir(id)),
        };
        Found {
            needs,
            mark,
            bytes: self.bytes(id),
            fault,
            is_untouched,
        }
    }

    fn inspect(&self, id: Id, known: Option<Mark>) -> Result<(Option<Mark>, Option<Fault>)> {
        let (mut mark, mut owner) = (None, None);
        if !self.is_blank(id) {
            await_release(&self.dir(id));
            let store = Store::open(&self.dir(id))?;
            mark = read_mark(&store)?;
            owner = meta::cluster_id(&mut *store.kept_reader_for(Purpose::Local)?)?;
            store.close().ok();
        }
        if let Some(owner) = owner.filter(|owner| id != Id::CATALOG && Id::from(*owner) != id) {
            return Ok((
                None,
                Some(Fault::Stalled(format!(
                    "its directory holds another database, {owner}"
                ))),
            ));
        }
        let seq = mark.map_or(0, |it| it.seq);
        let is_rolled_back =
            mark < known || HighWater::open(&self.dir(id))?.is_rolled_back(Seq::new(seq));
        Ok((
            mark,
            is_rolled_back
                .then(|| Fault::Missing(format!("its files were rolled back, to position {seq}"))),
        ))
    }

    fn is_blank(&self, id: Id) -> bool {
        BLANK
            .get()
            .zip(self.stamp(id))
            .is_some_and(|(blank, file)| {
                file.bytes == blank.len() as u64
                    && std::fs::read(self.dir(id).join(DATABASE_FILE)).is_ok_and(|it| it == *blank)
            })
    }

    /// Gives a database that has no directory a blank one.
    pub(crate) fn provide(&self, id: Id) -> Result<()> {
        if self.dir(id).try_exists()? {
            return Ok(());
        }
        let staged = self.stage(id)?;
        write_blank(staged.dir())?;
        staged.install()
    }

    /// Of a database that was just closed. Not synced: without a matching mark it is only opened at the next start.
    /// Returns the protocol that it needs.
    pub(crate) fn note(&self, id: Id, mark: Mark) -> Option<Protocol> {
        let needs = oldest_release::needed_protocol(&self.dir(id));
        self.write_note(id, mark, self.stamp(id), needs);
        needs
    }

    /// Makes the next survey open the database, although its file looks untouched.
    pub(crate) fn distrust(&self, id: Id, mark: Mark) {
        self.write_note(id, mark, None, None);
    }

    fn write_note(&self, id: Id, mark: Mark, file: Option<Stamp>, needs: Option<Protocol>) {
        let note = serde_json::json!(Note {
            mark,
            file,
            needs: needs.map(Protocol::get)
        });
        if let Err(error) = std::fs::write(self.note_path(id), note.to_string()) {
            tracing::debug!(%id, %error, "cannot write the mark of a closed database");
        }
    }

    pub(crate) fn forget_mark(&self, id: Id) -> Result<()> {
        unless_absent(std::fs::remove_file(self.note_path(id)))
    }

    pub(crate) fn abstention(&self, id: Id) -> PathBuf {
        self.dir(id).with_extension("abstains")
    }

    pub(crate) fn write_abstentions(&self, ids: &[Id]) -> Result<()> {
        for id in ids {
            std::fs::File::create(self.abstention(*id))?.sync_all()?;
        }
        sync_dir(&self.root)
    }

    pub(crate) fn bytes(&self, id: Id) -> u64 {
        std::fs::metadata(self.dir(id).join(DATABASE_FILE)).map_or(0, |file| file.len())
    }

    pub(crate) fn delete(&self, id: Id) -> Result<()> {
        let staged = self.dir(id).with_extension("staged");
        self.move_away(id, &staged)?;
        unless_absent(std::fs::remove_dir_all(staged))
    }

    /// Frees the place of a directory, which is deleted when the result is dropped.
    pub(crate) fn set_aside(&self, id: Id) -> Result<Staged> {
        let dir = self.dir(Id::random()?).with_extension("staged");
        self.move_away(id, &dir)?;
        Ok(Staged {
            files: self.clone(),
            id,
            dir,
        })
    }

    /// Where a database is copied from another shard.
    pub(crate) fn incoming(&self, id: Id) -> PathBuf {
        self.root.join(INCOMING_DIR).join(id.to_string())
    }

    /// With the time since each last changed.
    pub(crate) fn list_incoming(&self) -> Result<Vec<(Id, Duration)>> {
        let found = |entry: std::fs::DirEntry| {
            let file = entry
                .path()
                .join(DATABASE_FILE)
                .metadata()
                .or_else(|_| entry.metadata())
                .ok()?;
            Some((
                Id::parse(entry.file_name().to_str()?)?,
                file.modified().ok()?.elapsed().unwrap_or_default(),
            ))
        };
        Ok(std::fs::read_dir(self.root.join(INCOMING_DIR))?
            .flatten()
            .filter_map(found)
            .collect())
    }

    pub(crate) fn install_incoming(&self, id: Id) -> Result<()> {
        std::fs::rename(self.incoming(id), self.dir(id))?;
        sync_dir(&self.root)
    }

    pub(crate) fn delete_incoming(&self, id: Id) -> Result<()> {
        // In one step, so that a crash leaves no part of a proven copy.
        let staged = self.dir(Id::random()?).with_extension("staged");
        unless_absent(std::fs::rename(self.incoming(id), &staged))?;
        unless_absent(std::fs::remove_dir_all(staged))
    }

    /// Gives the new place of the directory.
    pub(crate) fn quarantine(&self, id: Id) -> Result<PathBuf> {
        let to = self.place_in_quarantine(id)?;
        self.move_away(id, &to)?;
        Ok(to)
    }

    /// Does the same with a database that nobody has used, and which therefore needs no operator.
    pub(crate) fn quarantine_unused(&self, id: Id) -> Result<PathBuf> {
        let to = self.place_in_quarantine(id)?.with_extension(UNUSED);
        self.move_away(id, &to)?;
        Ok(to)
    }

    /// Takes the quarantined files out of a data directory that is about to be deleted.
    pub(crate) fn rescue_quarantine(&self, id: Id, data_dir: &Path) -> Result<()> {
        let from = data_dir.join(QUARANTINE_DIR);
        if !from.try_exists()? || names_below(&from)?.is_empty() {
            return Ok(());
        }
        let to = self.place_in_quarantine(id)?;
        sync_dir(&self.root)?;
        std::fs::rename(from, &to)?;
        tracing::warn!(dir = %to.display(), "quarantined files that did not follow their database were kept");
        sync_dir(&to.with_file_name(""))?;
        sync_dir(data_dir)
    }

    fn place_in_quarantine(&self, id: Id) -> Result<PathBuf> {
        let dir = self.root.join("quarantine");
        create_dir(&dir)?;
        Ok(dir.join(format!("{id}-{}", clock::now_ms())))
    }

    /// How many directories are quarantined, and may hold rows that clients have written.
    pub(crate) fn quarantined(&self) -> usize {
        let all = std::fs::read_dir(self.root.join("quarantine")).into_iter();
        let is_used = |path: &PathBuf| path.extension().is_none_or(|it| it != UNUSED);
        all.flatten()
            .flatten()
            .map(|it| it.path())
            .filter(is_used)
            .count()
    }

    fn move_away(&self, id: Id, to: &Path) -> Result<()> {
        self.forget_mark(id)?;
        unless_absent(std::fs::rename(self.dir(id), to))
    }

    /// `None` while the write-ahead log has content.
    fn stamp(&self, id: Id) -> Option<Stamp> {
        let dir = self.dir(id);
        let file = std::fs::metadata(dir.join(DATABASE_FILE)).ok()?;
        let log =
            std::fs::metadata(dir.join(format!("{DATABASE_FILE}-wal"))).map_or(0, |log| log.len());
        (log == 0).then(|| Stamp {
            bytes: file.len(),
            modified: (file.mtime(), file.mtime_nsec()),
        })
    }

    fn note_path(&self, id: Id) -> PathBuf {
        self.dir(id).with_extension("mark")
    }
}

impl Staged {
    /// Where to build it.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Puts the closed database in its place.
    pub fn install(self) -> Result<()> {
        std::fs::rename(&self.dir, self.files.dir(self.id))?;
        sync_dir(&self.files.root)
    }
}

impl Drop for Staged {
    fn drop(&mut self) {
        std::fs::remove_dir_all(&self.dir).ok();
    }
}

/// Leaves a closed database without a history in an empty directory. Copying one is much cheaper than making its tables.
pub(crate) fn write_blank(dir: &Path) -> Result<()> {
    if let Some(blank) = BLANK.get() {
        return write_closed(dir, blank);
    }
    let store = Store::open(dir)?;
    // Makes the table of the change log.
    drop(store.applying()?);
    store.close()?;
    BLANK.set(std::fs::read(dir.join(DATABASE_FILE))?).ok();
    Ok(())
}

/// Leaves a durable database with the bytes of a closed one in an empty directory.
pub(crate) fn write_closed(dir: &Path, bytes: &[u8]) -> Result<()> {
    let mut options = std::fs::File::options();
    options.write(true).create_new(true).mode(0o600);
    let mut file = options.open(dir.join(DATABASE_FILE))?;
    file.write_all(bytes)?;
    file.sync_all()?;
    // Opening syncs the directory only if the database is new, and commits depend on this name.
    options.open(dir.join(format!("{DATABASE_FILE}-wal")))?;
    damage::write_sums(dir)?;
    sync_dir(dir)
}

/// `None` for a copy that has received nothing yet.
pub(crate) fn read_mark(store: &Store) -> Result<Option<Mark>> {
    mark_of(&mut ReadView::begin(
        &mut *store.kept_reader_for(Purpose::Local)?,
        store.gate(),
    )?)
}

/// True if its history has everything up to this mark.
pub(crate) fn contains(store: &Store, mark: Mark) -> Result<bool> {
    let mut connection = store.kept_reader_for(Purpose::Local)?;
    let mut view = ReadView::begin(&mut connection, store.gate())?;
    let mut from = openings::openings(&mut view)?
        .into_iter()
        .skip_while(|it| u128::from_le_bytes(it.nonce) as u64 != mark.nonce);
    Ok(from.next().is_some()
        && from
            .next()
            .map_or(view.head().next(), |next| next.first_seq)
            .get()
            > mark.seq)
}

pub(crate) fn mark_of(view: &mut ReadView<'_>) -> Result<Option<Mark>> {
    let (last, seq) = (openings::openings(view)?.pop(), view.head().get());
    let (epoch, nonce) = last.map_or((0, 0), |it| {
        (it.epoch, u128::from_le_bytes(it.nonce) as u64)
    });
    Ok((seq > 0).then_some(Mark { epoch, seq, nonce }))
}

/// Returns the relative paths of the regular files below a directory. It blocks.
pub(crate) fn names_below(dir: &Path) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let kind = entry.file_type()?;
        if kind.is_dir() {
            names.extend(
                names_below(&entry.path())?
                    .iter()
                    .map(|it| format!("{name}/{it}")),
            );
        } else if kind.is_file() {
            names.push(name);
        }
    }
    Ok(names)
}

fn unless_absent(outcome: std::io::Result<()>) -> Result<()> {
    match outcome {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.into()),
        _ => Ok(()),
    }
}
