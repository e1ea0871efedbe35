//! A copy of a database that begins a history of its own.
//!
//! A backup that is opened beside the cluster it came from holds that cluster's id and openings, so
//! that each would take the other for a part of itself. What makes it a member is taken out: the
//! openings, the cluster's id, the followers. Where it came from is noted instead, and told to any node that
//! asks, so that nodes of the two clusters know each other for what they are.
//!
//! Its next primary opens the first epoch of a new cluster. The log goes on far beyond what the archive had, so
//! that no number means two states: that position is its floor, and replicas begin with a snapshot, as after an
//! import.

mod indexes;
mod plain;

use std::path::Path;
use std::sync::Arc;

use super::{Checked, close_checked, make_replica};
use crate::adapter::Connection;
use crate::change::Seq;
use crate::checks::fingerprint::{Fingerprint, Proof};
use crate::clock;
use crate::error::{Error, Result};
use crate::log::COMMIT_RECORD;
use crate::log::meta::{self, ClusterId};
use crate::log::view::read_head;
use crate::names;
use crate::progress::Progress;
use crate::store::staging::Staging;
use crate::store::{CACHE_KIB_DEFAULT, Store, Synchronous};

/// Positions between the end of an archive and what a copy from it writes.
pub const JUMP: u64 = 1_000_000_000;

/// Takes a copy that nobody has open out of its cluster, which is given back.
pub fn begin_anew(data_dir: &Path) -> Result<ClusterId> {
    let store = Store::open(data_dir)?;
    let mut connection = store.internal()?;
    let origin = connection.in_transaction(|connection| take_out(connection, Seq::ZERO));
    connection.close()?;
    store.close()?;
    origin
}

/// A backup that arrived whole. Nobody can open it yet.
pub struct Restoring {
    store: Store,
    staging: Staging,
    bytes: u64,
    progress: Arc<Progress>,
}

impl Restoring {
    pub(super) fn open(staging: Staging, bytes: u64, progress: Arc<Progress>) -> Result<Self> {
        Store::open_received(staging.dir())?.close()?;
        // Half of it is garbage after a crash; what is installed is synced first.
        let store = Store::open_with(staging.dir(), Synchronous::Normal, CACHE_KIB_DEFAULT)?;
        Ok(Self {
            store,
            staging,
            bytes,
            progress,
        })
    }

    /// The same, synced only at its end. Not beside a node that serves, whose commits would wait behind all of it.
    #[must_use]
    pub fn hurried(self) -> Self {
        Self {
            store: self.store.into_scratch(),
            ..self
        }
    }

    /// For the batches that lead on from here.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// An error unless it holds this, now.
    pub fn prove(&self, holds: &Fingerprint) -> Result<()> {
        Proof::begin(&self.store, holds)?.finish()
    }

    /// Leaves it in the cluster it came from: a replica that goes on from there.
    pub fn into_replica(self) -> Result<Checked> {
        let Self {
            store,
            staging,
            bytes,
            progress,
        } = self;
        let position = make_replica(store, &staging, &progress)?;
        Ok(Checked {
            staging,
            position,
            bytes,
        })
    }

    /// Makes it a database that leads a cluster of its own. `archived`: the newest position that is known of the
    /// original.
    pub fn into_cluster(self, archived: Seq) -> Result<Checked> {
        let Self {
            store,
            staging,
            bytes,
            progress,
        } = self;
        let mut connection = store.internal()?;
        let position = read_head(&mut connection)?;
        connection.in_transaction(|connection| take_out(connection, archived))?;
        close_checked(store, connection, &staging, &progress)?;
        Ok(Checked {
            staging,
            position,
            bytes,
        })
    }
}

fn take_out(connection: &mut Connection, archived: Seq) -> Result<ClusterId> {
    let Some(origin) = meta::cluster_id(connection)? else {
        return Err(Error::refused(
            "no_cluster",
            "this database belongs to no cluster, so it cannot be detached from one",
        ));
    };
    for table in [names::HISTORY_TABLE, names::SLOTS_TABLE] {
        connection.execute(&format!("DELETE FROM {table}"), &[])?;
    }
    meta::leave_cluster(connection, origin)?;
    let known = archived.max(read_head(connection)?);
    jump(connection, Seq::new(known.get() + JUMP))?;
    Ok(origin)
}

/// Moves the head by a record that says nothing.
fn jump(connection: &mut Connection, to: Seq) -> Result<()> {
    let sql = "INSERT INTO turso_cdc(change_id, change_time, change_txn_id, change_type, table_name, id) \
               VALUES (?, ?, 0, ?, NULL, NULL)";
    let row = [
        to.to_sql().into(),
        (clock::now_ms() / 1000).into(),
        COMMIT_RECORD.into(),
    ];
    connection.execute(sql, &row)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::Engine;
    use crate::log::openings;
    use crate::log::view::ReadView;
    use crate::options::Options;
    use crate::snapshot::{Content, Installer, Snapshot};

    fn lead(dir: &Path) -> (ClusterId, Option<ClusterId>, u64) {
        let engine = Engine::open(Options::new(dir)).expect("an engine");
        engine.start_primary("n1", "test").expect("a primary");
        let mut reader = engine.store().reader().expect("a reader");
        let cluster = meta::cluster_id(&mut reader).expect("read");
        let origin = meta::restored_from(&mut reader).expect("read");
        let openings = openings::openings(&mut reader).expect("read").len();
        let floor = meta::floor(&mut reader).expect("read");
        assert_eq!(openings, 1);
        engine.shutdown();
        (cluster.expect("a cluster"), origin, floor.get())
    }

    #[test]
    fn a_copy_leads_a_cluster_of_its_own_and_says_where_it_came_from() {
        let dir = tempfile::tempdir().expect("a directory");
        assert!(begin_anew(dir.path()).is_err(), "nothing was there yet");
        let (first, origin, floor) = lead(dir.path());
        assert_eq!((origin, floor), (None, 0));
        assert_eq!(begin_anew(dir.path()).expect("taken out"), first);
        let (second, origin, floor) = lead(dir.path());
        assert!(second != first && origin == Some(first));
        assert!(floor == 0, "no rows were there before its history");
    }

    /// A database with two rows, its pages, and what proves them.
    fn backed_up(dir: &Path) -> (Vec<u8>, Content, Fingerprint) {
        let source = Engine::open(Options::new(dir)).expect("an engine");
        source.start_primary("n1", "test").expect("a primary");
        let made = source.with_permit(|connection| {
            connection.execute("CREATE TABLE t (v)", &[])?;
            // So far apart that several threads read them.
            connection.execute("INSERT INTO t(rowid, v) VALUES (-3, 1), (1000000, 2)", &[])
        });
        made.expect("two rows");
        let store = source.store();
        let mut reader = store.reader().expect("a reader");
        let mut view = ReadView::begin_long(&mut reader, store.gate()).expect("a view");
        let copy = Snapshot::take_in(&mut view, store, &|| false).expect("a copy");
        let stopped = Fingerprint::read(&mut view, &|| true);
        assert!(
            matches!(stopped, Err(Error::Closed)),
            "a database that closes"
        );
        let holds = Fingerprint::read(&mut view, &|| false).expect("its rows");
        let age_ms = clock::now_ms() - holds.committed_ms;
        assert!((0..60_000).contains(&age_ms), "committed {age_ms} ms ago");
        drop(view);
        drop(reader);
        let mut bytes = vec![0; usize::try_from(copy.content().bytes).expect("small")];
        copy.read_at(0, &mut bytes).expect("its pages");
        source.shutdown();
        (bytes, copy.content(), holds)
    }

    fn restore(
        dir: &Path,
        (bytes, content, holds): &(Vec<u8>, Content, Fingerprint),
    ) -> Result<Restoring> {
        let mut installer = Installer::begin(dir, 1 << 20)?;
        installer.write(bytes)?;
        let restoring = installer.finish_restored(*content)?;
        restoring.prove(holds)?;
        Ok(restoring)
    }

    #[test]
    fn a_restored_copy_writes_far_beyond_what_its_archive_had() {
        let dir = tempfile::tempdir().expect("a directory");
        let backup = backed_up(&dir.path().join("live"));
        let back = dir.path().join("back");
        let archived = Seq::new(backup.2.position.get() + 70);
        let restored = restore(&back, &backup).expect("the same rows");
        let checked = restored.into_cluster(archived).expect("a cluster");
        assert_eq!(checked.position(), backup.2.position);
        checked.install().expect("in place");
        let (_, _, floor) = lead(&back);
        assert_eq!(floor, archived.get() + JUMP + 1);
    }

    #[test]
    fn a_proof_is_of_the_state_at_its_beginning_and_leaves_nothing_open() {
        let dir = tempfile::tempdir().expect("a directory");
        let backup = backed_up(&dir.path().join("live"));
        let copy = restore(&dir.path().join("back"), &backup).expect("the same rows");
        let mut connection = copy.store().internal().expect("a connection");
        let mut then = |sql: &str| {
            let proof = Proof::begin(copy.store(), &backup.2).expect("begun");
            connection.execute(sql, &[]).expect("a change");
            connection.checkpoint_truncate().expect("done, or busy");
            proof
        };
        assert!(then("UPDATE t SET v = -v").finish().is_ok());
        assert!(
            then("UPDATE t SET v = -v").finish().is_err(),
            "right too late"
        );
        assert!(then("ALTER TABLE t RENAME TO u").finish().is_ok());
        drop(then("DROP TABLE u"));
        drop(connection);
        copy.into_replica().expect("nobody holds it");
    }

    #[test]
    fn a_backup_that_holds_something_else_than_it_says_is_no_database() {
        let dir = tempfile::tempdir().expect("a directory");
        let mut backup = backed_up(&dir.path().join("live"));
        assert_eq!(backup.2.rows(), 2);
        let back = dir.path().join("back");
        assert!(restore(&back, &backup).is_ok());
        backup.2.tables[0].1.hash ^= 1;
        let refused = restore(&back, &backup).err().expect("refused").to_string();
        assert!(refused.contains("the rows of t differ"), "{refused}");
    }
}
