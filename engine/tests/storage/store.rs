//! The factory opens a directory, locks it, and makes connections that do what they say.

use std::path::Path;

use tidegate_engine::adapter::Connection;
use tidegate_engine::checks::integrity::check;
use tidegate_engine::{Store, Value, names, store::table_exists};

#[test]
fn a_new_directory_is_created_locked_and_captured() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&dir.path().join("d")).unwrap();
    let mut reader = store.reader().unwrap();
    assert!(!table_exists(&mut reader, names::CAPTURE_TABLE).unwrap());
    let mut writer = store.capturing(true).unwrap();
    for sql in [
        "BEGIN IMMEDIATE",
        "CREATE TABLE t(id INTEGER PRIMARY KEY, v)",
        "INSERT INTO t VALUES (1, 'x')",
        "COMMIT",
    ] {
        writer.execute(sql, &[]).unwrap();
    }
    let log = reader
        .query_all("SELECT change_type FROM turso_cdc ORDER BY change_id", &[])
        .unwrap();
    assert_eq!(log, [[1.into()], [1.into()], [2.into()]]);
    let refused = reader.execute("INSERT INTO t VALUES (2, 'y')", &[]);
    assert!(refused.is_err());
}

#[test]
fn a_directory_in_use_names_the_process_that_holds_it() {
    let dir = tempfile::tempdir().unwrap();
    let _store = Store::open(dir.path()).unwrap();
    let error = Store::open(dir.path()).err().unwrap().to_string();
    assert!(error.contains(&std::process::id().to_string()), "{error}");
}

#[test]
fn a_directory_opened_again_needs_no_disk_space_for_its_lock() {
    let dir = tempfile::tempdir().unwrap();
    let lock = || std::fs::read_to_string(dir.path().join("LOCK")).unwrap();
    drop(Store::open(dir.path()).unwrap());
    let first = lock();
    std::fs::write(dir.path().join("LOCK"), "4194304   \n").unwrap();
    drop(Store::open(dir.path()).unwrap());
    // Of one length, whichever process held it before: nothing is cut off and allocated again.
    assert_eq!(lock(), first);
    assert_eq!(first.len(), "4194304   \n".len());
}

#[test]
fn what_a_killed_process_left_in_its_log_is_written_anew() {
    let dir = tempfile::tempdir().unwrap();
    let log = || std::fs::metadata(dir.path().join("tidegate.db-wal")).unwrap();
    let store = Store::open(dir.path()).unwrap();
    let mut writer = store.internal().unwrap();
    for sql in ["CREATE TABLE t(v)", "INSERT INTO t VALUES (7)"] {
        writer.execute(sql, &[]).unwrap();
    }
    drop((writer, store));
    assert!(log().len() > 0, "left as a killed process leaves it");
    let store = Store::open(dir.path()).unwrap();
    assert_eq!(log().len(), 0);
    let mut reader = store.reader().unwrap();
    let row = reader.query_integer("SELECT v FROM t", &[]).unwrap();
    assert_eq!(row, Some(7));
}

/// A node that goes on writes over its log from the beginning. Whatever moment a crash leaves, what is in the
/// files then is what was committed.
#[test]
fn a_log_that_keeps_its_place_on_the_disk_never_brings_old_rows_back() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path()).unwrap();
    let length = || {
        std::fs::metadata(dir.path().join("tidegate.db-wal"))
            .unwrap()
            .len()
    };
    let mut writer = store.internal().unwrap();
    writer
        .execute("CREATE TABLE t(id INTEGER PRIMARY KEY, n, pad)", &[])
        .unwrap();
    let mut longest = 0;
    for epoch in 1..=6_i64 {
        for row in 0..40 - 5 * epoch {
            let sql = "REPLACE INTO t VALUES (?, ?, zeroblob(3000))";
            writer.execute(sql, &[row.into(), epoch.into()]).unwrap();
            if row % 4 == 0 {
                assert_eq!(
                    crashed(dir.path()),
                    sums(&mut writer),
                    "epoch {epoch}, row {row}"
                );
            }
        }
        longest = longest.max(length());
        assert!(store.checkpoint(&mut writer).unwrap());
        assert_eq!(length(), longest, "its place is kept");
        assert_eq!(
            crashed(dir.path()),
            sums(&mut writer),
            "epoch {epoch}, at its end"
        );
    }
    drop(writer);
    drop(store);
    assert_eq!(length(), 0, "a closed database is one file");
}

fn sums(connection: &mut Connection) -> Vec<Vec<Value>> {
    let sql = "SELECT count(*), sum(id), sum(n), sum(length(pad)) FROM t";
    connection.query_all(sql, &[]).unwrap()
}

/// What is found after a crash at this moment.
fn crashed(dir: &Path) -> Vec<Vec<Value>> {
    let copy = tempfile::tempdir().unwrap();
    for file in ["tidegate.db", "tidegate.db-wal"] {
        std::fs::copy(dir.join(file), copy.path().join(file)).unwrap();
    }
    let store = Store::open(copy.path()).unwrap();
    let mut reader = store.reader().unwrap();
    assert!(check(&mut reader).unwrap().is_ok());
    sums(&mut reader)
}
