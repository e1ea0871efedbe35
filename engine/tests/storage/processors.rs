//! Indexes whose entries another processor has computed. C SQLite writes them, by another expression.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tidegate_engine::ErrorCode;
use tidegate_engine::checks::integrity;
use tidegate_engine::snapshot::Snapshot;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Error, Store};

use crate::faulty_disk::Disk;
use crate::snapshot::send;

/// A data directory in which `t` has an index `i` on `sin(v)`.
struct Directory(tempfile::TempDir);

impl Directory {
    fn new() -> Self {
        let dir = Self(tempfile::tempdir().unwrap());
        assert!(dir.opens_sound());
        dir.run(
            "CREATE TABLE t (v); INSERT INTO t VALUES (1), (2), (3); CREATE INDEX i ON t (sin(v))",
        );
        assert!(dir.opens_sound());
        dir
    }

    /// Two rows of `t` were distinct in `i` on the last machine. `key` ends the table's definition.
    fn with_collision(key: &str) -> Self {
        let dir = Self::new();
        dir.run(&format!(
            "DROP TABLE t; CREATE TABLE t (v, w INTEGER, name TEXT COLLATE NOCASE, tag, fraction DEFAULT 0.1, absent, nul DEFAULT (char(0)){key});
             INSERT INTO t (v, w, name, tag) VALUES (1, 1, 'a', x'00'), (1, 2, 'it''s?);', x'ff'), (2, 3, 'b', NULL);
             CREATE UNIQUE INDEX i ON t (sin(v) + w * 2e-16);
             PRAGMA writable_schema = 1;
             UPDATE sqlite_schema SET sql = 'CREATE UNIQUE INDEX i ON t (sin(v))' WHERE name = 'i'"
        ));
        dir.change_machine();
        dir
    }

    fn run(&self, sql: &str) {
        let sqlite = rusqlite::Connection::open(self.0.path().join("tidegate.db")).unwrap();
        sqlite.execute_batch(sql).unwrap();
        // The other processor would have written matching checksums.
        std::fs::remove_dir_all(self.0.path().join("incoming-sums")).ok();
    }

    /// Gives `i` other entries than its definition does here.
    fn miscompute(&self) {
        self.run(
            "DROP INDEX i; CREATE INDEX i ON t (sin(v) + 2e-16);
             PRAGMA writable_schema = 1;
             UPDATE sqlite_schema SET sql = 'CREATE INDEX i ON t (sin(v))' WHERE name = 'i'",
        );
    }

    fn change_machine(&self) {
        self.run("UPDATE _tidegate_meta SET value = substr(value, 1, instr(value, ' ')) || '0' WHERE key = 'indexes_checked'");
    }

    fn opens_sound(&self) -> bool {
        let store = Store::open(self.0.path()).unwrap();
        integrity::check(&mut store.reader().unwrap())
            .unwrap()
            .is_ok()
    }
}

/// The rows that `i` finds for the key of the first.
fn found(store: &Store) -> usize {
    let sql = "SELECT rowid FROM t INDEXED BY i WHERE sin(v) >= sin(1) AND sin(v) <= sin(1)";
    store.reader().unwrap().query_all(sql, &[]).unwrap().len()
}

#[test]
fn an_index_from_a_machine_that_rounds_differently_is_rebuilt() {
    let dir = Directory::new();
    dir.miscompute();
    assert!(
        !dir.opens_sound(),
        "on the same machine, a start reads no table"
    );
    dir.change_machine();
    assert!(dir.opens_sound());
}

#[test]
fn rows_that_collide_on_this_machine_are_kept_and_their_table_takes_writes() {
    for (key, names_rows) in [
        (", PRIMARY KEY (w)", true),
        (", PRIMARY KEY (name)", true),
        (", PRIMARY KEY (tag, w)", true),
        (", PRIMARY KEY (fraction, w)", false),
        (", PRIMARY KEY (absent)", false),
        (", PRIMARY KEY (nul, w)", false),
        ("", false),
    ] {
        let dir = Directory::with_collision(key);
        let engine = Engine::open(patient_options(dir.0.path())).unwrap();
        assert_eq!(found(engine.store()), 2);
        engine.start_primary("n1", "test").unwrap();
        let renewed = engine.renew_keys();
        assert!(
            format!("{renewed:?}").contains("row ids 1 and 2"),
            "{key}: {renewed:?}"
        );
        assert_eq!(renewed.is_ok(), names_rows, "{key}: {renewed:?}");
        let mut connection = engine.store().internal().unwrap();
        let mut run = |sql: &str| connection.query_all(sql, &[]);
        run("INSERT INTO t (v, w, name, tag) VALUES (4, 4, 'c', NULL)").unwrap();
        let third = run("INSERT INTO t (v, w, name, tag) VALUES (1, 5, NULL, NULL)");
        assert_eq!(third.unwrap_err().code(), ErrorCode::Unique, "{key}");
        if names_rows {
            run("UPDATE t SET name = upper(name)").unwrap();
            assert_eq!(
                run("SELECT w FROM t WHERE sin(v) = sin(1)").unwrap().len(),
                2
            );
        }
        run("UPDATE t SET v = 6 WHERE w = 2").unwrap();
        engine.renew_keys().unwrap();
        assert!(engine.outdated_keys().unwrap().is_empty());
        assert!(integrity::check(&mut connection).unwrap().is_ok());
    }
}

#[test]
fn rows_that_collide_are_exported_and_make_no_replica() {
    let (dir, out) = (
        Directory::with_collision(", PRIMARY KEY (name)"),
        tempfile::tempdir().unwrap(),
    );
    let store = Store::open(dir.0.path()).unwrap();
    // Creates the log, which every served database has.
    drop(store.capturing(true).unwrap());
    let snapshot = Snapshot::take(&store).unwrap();
    let sent = |name| send(&snapshot, &out.path().join(name)).unwrap();
    let refused = sent("replica").finish(snapshot.content()).err().unwrap();
    assert!(refused.to_string().contains("row ids 1 and 2"), "{refused}");

    let file = out.path().join("plain.db");
    sent("export")
        .finish_restored(snapshot.content())
        .unwrap()
        .into_file(&file)
        .unwrap();
    let sql = "SELECT integrity_check || (SELECT count(w) FROM t WHERE sin(v) = sin(1)) FROM pragma_integrity_check";
    let told = rusqlite::Connection::open(file)
        .unwrap()
        .query_row(sql, [], |row| row.get::<_, String>(0));
    assert_eq!(told.unwrap(), "ok2");
}

#[test]
fn an_index_that_cannot_be_computed_keeps_no_other_from_being_rebuilt() {
    let dir = Directory::new();
    dir.miscompute();
    dir.run(
        "CREATE TABLE a (v); INSERT INTO a VALUES (-9223372036854775808); CREATE INDEX overflows ON a (sin(v));
         PRAGMA writable_schema = 1;
         UPDATE sqlite_schema SET sql = 'CREATE INDEX overflows ON a (sin(abs(v)))' WHERE name = 'overflows'",
    );
    dir.change_machine();
    assert_eq!(found(&Store::open(dir.0.path()).unwrap()), 1);
}

#[test]
fn on_a_full_disk_a_database_opens_only_if_its_indexes_are_right() {
    let dir = Directory::new();
    let found_on_full_disk = || {
        let disk = Arc::new(Disk::default());
        let _held = disk.open(&dir.0.path().join("tidegate.db"));
        disk.fail_write.store(true, Ordering::SeqCst);
        Store::open(dir.0.path()).map(|store| found(&store))
    };
    dir.change_machine();
    assert_eq!(found_on_full_disk().unwrap(), 1);
    dir.miscompute();
    let refused = found_on_full_disk();
    assert!(
        matches!(&refused, Err(Error::NoSpace(why)) if why.contains("index i")),
        "{refused:?}"
    );
    assert!(dir.opens_sound());
}

#[test]
fn a_vector_index_is_the_same_on_every_machine() {
    let dir = tempfile::tempdir().unwrap();
    let notes_machine_after = |sql: &str| {
        let store = Store::open(dir.path()).unwrap();
        store.internal().unwrap().execute(sql, &[]).unwrap();
        drop(store);
        let store = Store::open(dir.path()).unwrap();
        let note =
            "SELECT 1 FROM _tidegate_meta WHERE key = 'indexes_checked' AND value LIKE '% %'";
        !store
            .reader()
            .unwrap()
            .query_all(note, &[])
            .unwrap()
            .is_empty()
    };
    assert!(!notes_machine_after("CREATE TABLE t (e F32_BLOB(3))"));
    assert!(!notes_machine_after(
        "CREATE INDEX i ON t (e) WHERE
         CASE WHEN e IS NOT NULL THEN vector_distance_cos(e, vector32(zeroblob(12))) IS 'vector index' END"
    ));
    assert!(notes_machine_after(
        "CREATE INDEX j ON t (vector_distance_cos(e, vector32('[1, 2, 3]')))"
    ));
    assert!(!notes_machine_after("DROP INDEX j"));
}
