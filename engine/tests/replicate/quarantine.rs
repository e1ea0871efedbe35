//! What only one copy holds is written down so that nothing of it is lost.

use tidegate_engine::log::meta;
use tidegate_engine::log::openings::openings;
use tidegate_engine::log::view::read_head;
use tidegate_engine::snapshot::quarantine::{self, Counts, Quarantined};
use tidegate_engine::testing::{Pair, Primary};
use tidegate_engine::{Error, NextEpoch, ReadView, Seq, Store, Value};

use crate::Bench;

const SETUP: &str = "CREATE TABLE t(id INTEGER PRIMARY KEY, v)
     CREATE TABLE \"od\"\"d\"(a, b)
     INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c')
     INSERT INTO \"od\"\"d\" VALUES (1, 2)";

/// Writes on one side only, of every kind and with every awkward value.
const TAIL: &str = "UPDATE t SET v = -0.0 WHERE id = 1
     DELETE FROM t WHERE id = 2
     INSERT INTO t VALUES (7, 'it''s'), (8, NULL), (9, x'00ff'), (10, 9e999), (11, 1.5e300)
     INSERT INTO t VALUES (12, char(10) || char(0) || 'x'), (13, -9223372036854775807 - 1)
     INSERT INTO t VALUES (14, '')
     DELETE FROM t WHERE id = 14
     ALTER TABLE \"od\"\"d\" ADD COLUMN c DEFAULT 5
     INSERT INTO \"od\"\"d\" VALUES ('ü', x'', 2)
     CREATE TABLE late(a)
     INSERT INTO late VALUES (1)";

fn head(store: &Store) -> Seq {
    read_head(&mut store.reader().unwrap()).unwrap()
}

fn write(store: &Store, from: Seq) -> Result<Option<Quarantined>, Error> {
    let mut connection = store.reader().unwrap();
    let mut view = ReadView::begin(&mut connection, store.gate()).unwrap();
    let about = ["n1 was replaced".to_owned()];
    quarantine::write(&mut view, store.dir(), from, &about)
}

fn rows(store: &Store) -> Vec<Vec<Value>> {
    let mut connection = store.reader().unwrap();
    let mut rows = Vec::new();
    for (table, columns) in [("t", "id, v"), ("\"od\"\"d\"", "a, b, c"), ("late", "a")] {
        let sql = format!("SELECT rowid, {columns} FROM {table} ORDER BY rowid");
        connection
            .query(&sql, &[], |row| {
                rows.push(row.to_values()?);
                Ok(())
            })
            .unwrap();
    }
    rows
}

#[test]
fn a_tail_in_quarantine_says_all_that_its_copy_held() {
    let mut bench = Bench::with(SETUP);
    let fork = head(&bench.pair.primary.store);
    bench.run(TAIL);
    let store = &bench.pair.primary.store;
    let written = write(store, fork).unwrap().expect("there is a tail");
    let expected = Counts {
        transactions: 10,
        statements: 2,
        rows: 10,
        deleted: 2,
    };
    assert_eq!(written.counts, expected);
    assert!(quarantine::is_whole(&written.path).unwrap());
    assert_eq!(
        quarantine::list(store.dir()).unwrap(),
        std::slice::from_ref(&written)
    );
    assert_eq!(
        write(store, fork).unwrap(),
        Some(written.clone()),
        "the same again"
    );
    // A copy that stopped at the fork has it all after reading the file.
    let text = std::fs::read_to_string(&written.path).unwrap();
    assert!(text.contains("-- n1 was replaced\n"), "{text}");
    let copy = &bench.pair.replica.store;
    let mut connection = copy.internal().unwrap();
    for line in text.lines().filter_map(|line| line.strip_prefix("-- > ")) {
        connection.execute(line, &[]).unwrap();
    }
    assert_eq!(rows(store), rows(copy));
    let mut damaged = std::fs::read(&written.path).unwrap();
    let at = text.find("it''s").unwrap();
    damaged[at] = b'a';
    std::fs::write(&written.path, damaged).unwrap();
    assert!(!quarantine::is_whole(&written.path).unwrap());
}

#[test]
fn triggers_and_numbers_which_leave_no_rows_are_in_quarantine_too() {
    let mut bench = Bench::with(SETUP);
    let fork = head(&bench.pair.primary.store);
    bench.run(
        "CREATE TRIGGER watch AFTER DELETE ON t BEGIN INSERT INTO t VALUES (99, 'gone'); END
         PRAGMA user_version = 7",
    );
    let written = write(&bench.pair.primary.store, fork).unwrap();
    let text = std::fs::read_to_string(written.expect("there is a tail").path).unwrap();
    assert!(text.contains("\n-- user_version 7,"), "{text}");
    assert!(text.contains("\n-- CREATE TRIGGER watch AFTER"), "{text}");
}

#[test]
fn an_opening_alone_is_nobodys_write() {
    let dir = tempfile::tempdir().unwrap();
    let mut primary = Primary::open(dir.path(), "n1", true).unwrap();
    primary.run("CREATE TABLE t(a)").unwrap();
    let before = primary.head().unwrap();
    let store = primary.into_store();
    let primary = Primary::open_epoch(store, "n1", true, NextEpoch::Same);
    let primary = primary.unwrap();
    assert!(primary.head().unwrap() > before);
    assert_eq!(write(&primary.store, before).unwrap(), None);
    assert!(quarantine::list(dir.path()).unwrap().is_empty());
}

fn has_writes_since_first_epoch(store: &Store) -> bool {
    let mut connection = store.reader().unwrap();
    let mut view = ReadView::begin(&mut connection, store.gate()).unwrap();
    let first = openings(&mut view).unwrap()[0].first_seq;
    quarantine::has_writes(&mut view, first).unwrap()
}

#[test]
fn the_first_epoch_record_of_a_file_with_tables_is_no_write() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path()).unwrap();
    let mut connection = store.internal().unwrap();
    connection.execute("CREATE TABLE t(a)", &[]).unwrap();
    drop(connection);
    let mut primary = Primary::open_epoch(store, "n1", true, NextEpoch::Same).unwrap();
    assert!(!has_writes_since_first_epoch(&primary.store));

    primary.run("INSERT INTO t VALUES (1)").unwrap();
    assert!(has_writes_since_first_epoch(&primary.store));
}

#[test]
fn an_epoch_record_that_a_replica_has_applied_is_no_write() {
    let dir = tempfile::tempdir().unwrap();
    let mut pair = Pair::new(dir.path()).unwrap();
    pair.ship().unwrap();
    assert!(!has_writes_since_first_epoch(&pair.replica.store));

    pair.run("CREATE TABLE t(a)").unwrap();
    pair.ship().unwrap();
    assert!(has_writes_since_first_epoch(&pair.replica.store));
}

#[test]
fn a_tail_whose_log_was_trimmed_is_not_half_written() {
    let mut bench = Bench::with(SETUP);
    let fork = head(&bench.pair.primary.store);
    bench.run(TAIL);
    let store = &bench.pair.primary.store;
    let mut connection = store.internal().unwrap();
    meta::raise_floor(&mut connection, fork.next()).unwrap();
    let refused = write(store, fork).unwrap_err();
    assert!(matches!(refused, Error::SnapshotRequired(_)), "{refused}");
}
