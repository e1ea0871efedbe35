//! A former primary gives up what only it has, without a snapshot.

use std::path::PathBuf;

use tidegate_engine::log::meta;
use tidegate_engine::log::view::read_head;
use tidegate_engine::testing::patient_options;
use tidegate_engine::testing::{Primary, Replica, differences, rejoin};
use tidegate_engine::{Error, Seq, Store};

use crate::{Bench, lines};

const SETUP: &str = "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE)
     CREATE TABLE auto(id INTEGER PRIMARY KEY AUTOINCREMENT, v)
     CREATE TABLE log(m)
     CREATE TABLE child(id INTEGER PRIMARY KEY, t REFERENCES t ON DELETE CASCADE)
     CREATE TRIGGER x AFTER INSERT ON t BEGIN INSERT INTO log VALUES (new.v); END
     INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd'), (5, 'e')
     INSERT INTO child VALUES (1, 3), (2, 3), (3, 4)
     INSERT INTO auto(v) VALUES (1), (2)
     PRAGMA user_version = 3";

/// Everything that a row can go through, the schema apart.
const TAIL: &str = "INSERT INTO t VALUES (10, 'only here'), (11, 'f')
     UPDATE t SET v = 'changed' WHERE id = 1
     DELETE FROM t WHERE id = 3
     INSERT INTO t VALUES (3, 'again')
     BEGIN
     UPDATE t SET v = 'tmp' WHERE id = 4
     UPDATE t SET v = 'd' WHERE id = 5
     UPDATE t SET v = 'e' WHERE id = 4
     COMMIT
     INSERT INTO auto(v) VALUES (3), (4), (5)
     DELETE FROM auto WHERE id > 3
     DROP TRIGGER x
     CREATE TRIGGER y AFTER DELETE ON t BEGIN INSERT INTO log VALUES ('y'); END
     DELETE FROM t WHERE id = 2
     PRAGMA user_version = 9";

/// The others go on, with the same keys and the same unique values.
const ELSEWHERE: &str = "INSERT INTO t VALUES (10, 'there'), (12, 'f')
     UPDATE t SET v = 'only here' WHERE id = 1
     DELETE FROM t WHERE id = 4
     INSERT INTO auto(v) VALUES ('other')
     INSERT INTO child VALUES (4, 3)";

/// A closed copy with a tail of its own, and the primary that took its place.
struct Forked {
    former: PathBuf,
    primary: Primary,
    fork: Seq,
    _dir: tempfile::TempDir,
}

fn forked(setup: &str, tail: &str, elsewhere: &str) -> Forked {
    let mut bench = Bench::with(setup);
    let fork = head(&bench.pair.primary.store);
    bench.run(tail);
    let Bench { pair, dir } = bench;
    let mut primary = pair.replica.promote("n2").unwrap();
    for line in lines(elsewhere) {
        primary.run(line).unwrap();
    }
    let former = pair.primary.into_store().dir().to_owned();
    Forked {
        former,
        primary,
        fork,
        _dir: dir,
    }
}

fn head(store: &Store) -> Seq {
    read_head(&mut store.reader().unwrap()).unwrap()
}

#[track_caller]
fn assert_equal(a: &Store, b: &Store) {
    let found = differences(a, b).unwrap();
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[track_caller]
fn rejoins(setup: &str, tail: &str, elsewhere: &str) {
    let mut forked = forked(setup, tail, elsewhere);
    rejoin(&forked.former, &forked.primary.store, forked.fork).unwrap();
    let mut former = Replica::open(&forked.former).unwrap();
    assert_equal(&forked.primary.store, &former.store);
    // It follows from there, and its log feeds others from before the fork and from after it.
    forked.primary.run("CREATE TABLE later(a)").unwrap();
    forked.primary.run("DELETE FROM t WHERE id = 10").unwrap();
    former.follow(&forked.primary.store).unwrap();
    let third = forked.former.with_file_name("third");
    let mut third = Replica::open(&third).unwrap();
    third.follow(&former.store).unwrap();
    assert_equal(&forked.primary.store, &third.store);
}

#[test]
fn a_former_primary_rejoins_by_the_rows_that_were_touched() {
    rejoins(SETUP, TAIL, ELSEWHERE);
    rejoins(SETUP, TAIL, "");
    rejoins(SETUP, "INSERT INTO t VALUES (6, 'x')", ELSEWHERE);
}

#[test]
fn what_changed_the_schema_elsewhere_is_taken_over_with_the_rows() {
    let renamed = "ALTER TABLE t RENAME TO old
         CREATE TABLE t(id INTEGER PRIMARY KEY, w)
         INSERT INTO t VALUES (1, 'new'), (10, 'new')
         UPDATE old SET v = 'x' WHERE id = 5
         DROP TABLE auto
         CREATE INDEX log_m ON log(m)";
    rejoins(SETUP, TAIL, renamed);
}

#[test]
fn a_replica_whose_batch_reached_across_the_fork_rejoins_too() {
    let mut bench = Bench::with(SETUP);
    let mut ahead = Replica::open(&bench.dir.path().join("ahead")).unwrap();
    bench.run("UPDATE t SET v = 'shared' WHERE id = 1");
    bench.equal();
    let fork = head(&bench.pair.primary.store);
    bench.run(TAIL);
    // From position zero to the end of the tail in one batch.
    ahead.follow(&bench.pair.primary.store).unwrap();
    let dir = ahead.store.dir().to_owned();
    drop(ahead);
    let mut primary = bench.pair.replica.promote("n2").unwrap();
    for line in lines(ELSEWHERE) {
        primary.run(line).unwrap();
    }
    rejoin(&dir, &primary.store, fork).unwrap();
    let ahead = Replica::open(&dir).unwrap();
    assert_equal(&primary.store, &ahead.store);
    let mut late = Replica::open(&bench.dir.path().join("late")).unwrap();
    late.follow(&ahead.store).unwrap();
    assert_equal(&primary.store, &late.store);
}

#[test]
fn what_cannot_be_told_by_keys_needs_a_snapshot_and_changes_nothing() {
    let schema = forked(SETUP, "CREATE TABLE mine(a)", ELSEWHERE);
    let refused = rejoin(&schema.former, &schema.primary.store, schema.fork).unwrap_err();
    assert!(matches!(refused, Error::SnapshotRequired(_)), "{refused}");

    let trimmed = forked(SETUP, TAIL, ELSEWHERE);
    let former = Store::open(&trimmed.former).unwrap();
    let before = head(&former);
    let mut connection = former.internal().unwrap();
    meta::raise_floor(&mut connection, trimmed.fork.next()).unwrap();
    drop((connection, former));
    let refused = rejoin(&trimmed.former, &trimmed.primary.store, trimmed.fork).unwrap_err();
    assert!(matches!(refused, Error::SnapshotRequired(_)), "{refused}");
    assert_eq!(head(&Store::open(&trimmed.former).unwrap()), before);
}

#[test]
fn a_batch_that_leaves_out_a_row_of_the_tail_is_not_applied() {
    let forked = forked(SETUP, TAIL, ELSEWHERE);
    let source = &forked.primary.store;
    let mut connection = source.reader().unwrap();
    let mut view = tidegate_engine::ReadView::begin(&mut connection, source.gate()).unwrap();
    let (mut known, limits) = Default::default();
    let batch = view.read_batch(forked.fork, &mut known, source.dir(), &limits);
    let batch = batch.unwrap().expect("something was written elsewhere");
    let options = patient_options(&forked.former);
    let refused = tidegate_engine::batch::rejoin::install(&options, &batch.spool, forked.fork);
    assert!(matches!(refused, Err(Error::Diverging(_))), "{refused:?}");
    // And the tail is still there to be exchanged.
    rejoin(&forked.former, source, forked.fork).unwrap();
    assert_equal(source, &Store::open(&forked.former).unwrap());
}
