//! What the process knows of a named database's file when it closes it, for the next opening (ADR 463).
//!
//! An opening checks the internal tables, and repairs what earlier releases have left in the schema. The summary names
//! the version of the schema that needs none of that. It holds while the file keeps its seal and that version. It has no
//! position: the head, the floor and the history are always read from the file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;

use crate::disk::{DATABASE_FILE, node_of};
use crate::sums::header::Seal;

/// Such a build does the work although the summary spares it, and asserts that it finds none.
pub(crate) const COMPARES: bool = cfg!(any(test, debug_assertions));
/// With so many summaries the memory starts anew, because those of deleted databases stay.
const CLOSED_MAX: usize = 100_000;

static CLOSED: Mutex<BTreeMap<PathBuf, (Seal, Done)>> = Mutex::new(BTreeMap::new());

/// What an opening does to a schema.
#[derive(Clone, Copy)]
pub(crate) enum Step {
    /// It checks the format, and completes the declared names and the indexes.
    Repairs,
    /// On a primary, it writes the defaults that short rows lack.
    Defaults,
}

/// For each step, the version of the schema after it.
type Done = [Option<i64>; 2];

/// The summary of an open store. Dropping it keeps it, so that must follow the last write to the file.
pub(crate) struct Summary {
    /// This is `None` unless the database is a named one.
    dir: Option<PathBuf>,
    done: Mutex<Done>,
}

impl Summary {
    /// Takes what was kept for a directory whose lock the caller holds, unless its files have changed.
    pub(super) fn take(dir: &Path) -> Self {
        let kept = CLOSED.lock().remove(dir);
        let kept = kept.filter(|(seal, _)| Some(*seal) == seal_of(dir));
        Self {
            dir: node_of(dir).map(|_| dir.to_owned()),
            done: Mutex::new(kept.map_or_else(Done::default, |(_, done)| done)),
        }
    }

    pub(crate) fn has(&self, step: Step, version: i64) -> bool {
        self.done.lock()[step as usize] == Some(version)
    }

    pub(crate) fn note(&self, step: Step, version: i64) {
        self.done.lock()[step as usize] = Some(version);
    }

    /// A damaged file gets every check.
    pub(super) fn forget(&self) {
        *self.done.lock() = Done::default();
    }
}

impl Drop for Summary {
    fn drop(&mut self) {
        let Some((seal, dir)) = self.dir.take().and_then(|dir| Some((seal_of(&dir)?, dir))) else {
            return;
        };
        let mut closed = CLOSED.lock();
        if closed.len() >= CLOSED_MAX {
            closed.clear();
        }
        closed.insert(dir, (seal, *self.done.lock()));
    }
}

/// Returns `None` while the write-ahead log has content.
fn seal_of(dir: &Path) -> Option<Seal> {
    let log = dir.join(format!("{DATABASE_FILE}-wal")).metadata().ok()?;
    Seal::of(dir).filter(|_| log.len() == 0)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use xxhash_rust::xxh3::xxh3_64_with_seed;

    use super::*;
    use crate::log::meta::ClusterId;
    use crate::tenant::Tenant;
    use crate::{Engine, Options, Params, Store};

    const STATEMENTS: [&str; 9] = [
        "CREATE TABLE IF NOT EXISTS Item# (id INTEGER PRIMARY KEY AUTOINCREMENT, v DECIMAL DEFAULT 0.0)",
        "CREATE INDEX IF NOT EXISTS ByValue# ON Item# (v)",
        "ALTER TABLE Item# ADD COLUMN Price# DECIMAL DEFAULT 1.0",
        "ALTER TABLE Item# RENAME TO Thing#",
        "DROP TABLE IF EXISTS Thing#",
        "INSERT INTO Item# (v) VALUES (#)",
        "INSERT INTO Item# (v) VALUES (#.5)",
        "UPDATE Item# SET v = v + 1",
        "PRAGMA user_version = #",
    ];

    fn named_dir(node: &Path) -> PathBuf {
        std::fs::write(node.join(crate::disk::LOCK_FILE), "").unwrap();
        node.join("databases").join("1".repeat(32))
    }

    fn kept(dir: &Path) -> Option<Done> {
        let (seal, done) = CLOSED.lock().get(dir).copied()?;
        (Some(seal) == seal_of(dir)).then_some(done)
    }

    /// Each opening asserts that the steps which its summary spares would have changed nothing.
    #[tokio::test]
    async fn a_summary_spares_only_steps_that_find_nothing() {
        let node = tempfile::tempdir().unwrap();
        let dir = named_dir(node.path());
        let tenant = Arc::new(Tenant::new(
            ClusterId::from_bytes([0x11; 16]),
            node.path().into(),
        ));
        let mut spared = 0;
        for draw in 0..60_u64 {
            let number = xxh3_64_with_seed(&draw.to_le_bytes(), 99) as usize;
            let before = kept(&dir);
            let engine = Engine::open_for(Options::new(&dir), Some(tenant.clone())).unwrap();
            engine.start_primary("n1", "opened").unwrap();
            spared += usize::from(before == Some([Some(engine.schema_version()); 2]));
            let sql = STATEMENTS[number % 9].replace('#', &(number / 9 % 2).to_string());
            let mut session = engine.session();
            session.execute(&sql, Params::default(), false).await.ok();
        }
        assert!(spared > 15, "{spared}");
    }

    #[test]
    fn a_touched_file_has_no_summary() {
        let node = tempfile::tempdir().unwrap();
        let dir = named_dir(node.path());
        for _ in 0..2 {
            Store::open(&dir).unwrap().close().unwrap();
        }
        assert!(kept(&dir).is_some_and(|done| done[0].is_some()));
        let file = std::fs::File::open(dir.join(DATABASE_FILE)).unwrap();
        file.set_modified(std::time::UNIX_EPOCH).unwrap();
        assert_eq!(*Summary::take(&dir).done.lock(), Done::default());
    }
}
