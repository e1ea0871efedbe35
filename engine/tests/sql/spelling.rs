//! Names are folded before anything happens to a database, and what an earlier version damaged by
//! not doing so is repaired. `released/README.md` says how its files were made.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use rusqlite::Connection;
use tidegate_engine::checks::catalogue::{ObjectKind, catalogue};
use tidegate_engine::schema::triggers;
use tidegate_engine::testing::{Pair, Primary};
use tidegate_engine::{ReadView, Store, Value};

/// A copy of a data directory that a kill left.
fn released(name: &str) -> tempfile::TempDir {
    let from = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released");
    let dir = tempfile::tempdir().unwrap();
    for file in ["tidegate.db", "tidegate.db-wal"] {
        std::fs::copy(from.join(name).join(file), dir.path().join(file)).unwrap();
    }
    dir
}

/// Objects that clients own, as C SQLite finds them in the closed file, which must be sound.
fn objects(dir: &Path) -> Vec<(String, String, String)> {
    let copy = tempfile::tempdir().unwrap();
    for file in ["tidegate.db", "tidegate.db-wal"] {
        std::fs::copy(dir.join(file), copy.path().join(file)).ok();
    }
    let sqlite = Connection::open(copy.path().join("tidegate.db")).unwrap();
    let check: String = sqlite
        .query_row("PRAGMA integrity_check", [], |row| row.get(0))
        .unwrap();
    assert_eq!(check, "ok");
    let sql =
        "SELECT type, name, tbl_name FROM sqlite_schema WHERE tbl_name NOT LIKE '\\_%' ESCAPE '\\'
        AND tbl_name NOT LIKE 'turso%' AND tbl_name NOT LIKE 'sqlite%' ORDER BY type, name";
    let mut query = sqlite.prepare(sql).unwrap();
    let rows = query.query_map([], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)));
    rows.unwrap().map(Result::unwrap).collect()
}

fn named(expected: &[(&str, &str, &str)]) -> Vec<(String, String, String)> {
    let owned = |(a, b, c): &(&str, &str, &str)| (a.to_string(), b.to_string(), c.to_string());
    expected.iter().map(owned).collect()
}

const USED: [(&str, &str, &str); 8] = [
    ("index", "later_idx", "post"),
    ("index", "post_w_idx", "post"),
    ("index", "sqlite_autoindex_post_1", "post"),
    ("table", "later", "later"),
    ("table", "other", "other"),
    ("table", "post", "post"),
    ("trigger", "posttouched", "post"),
    ("view", "postview", "postview"),
];

#[test]
fn a_database_that_an_earlier_version_imported_opens_with_folded_names() {
    let dir = released("used");
    drop(Store::open(dir.path()).unwrap());
    assert_eq!(objects(dir.path()), named(&USED));
    let mut primary = Primary::open(dir.path(), "n1", true).unwrap();
    // 7 was given out and deleted before the import.
    primary.run("INSERT INTO Post(Title) VALUES ('e')").unwrap();
    let last = primary.rows("SELECT max(id), count(*) FROM post").unwrap();
    assert_eq!(last, [[Value::Integer(8), Value::Integer(4)]]);
    for sql in [
        "DROP VIEW PostView",
        "DROP TRIGGER postTouched",
        "DROP INDEX Post_w_Idx",
        "ALTER TABLE Post RENAME TO Mail",
        "DROP TABLE Other",
    ] {
        primary.run(sql).unwrap();
    }
    drop(primary);
    drop(Store::open(dir.path()).unwrap());
    let left = [
        ("index", "later_idx", "mail"),
        ("index", "sqlite_autoindex_mail_1", "mail"),
        ("table", "later", "later"),
        ("table", "mail", "mail"),
    ];
    assert_eq!(objects(dir.path()), named(&left));
}

#[test]
fn what_a_rebuild_under_an_earlier_version_damaged_is_repaired_and_every_row_is_there() {
    let dir = released("rebuilt");
    let mut primary = Primary::open(dir.path(), "n1", true).unwrap();
    let rows = primary.rows("SELECT id, title, w, z FROM post").unwrap();
    let row = |id: i64, title: &str, w: i64| [id.into(), title.into(), w.into(), 5.into()];
    assert_eq!(rows, [row(1, "a", 1), row(2, "b", 2)]);
    let things = primary.rows("SELECT a FROM things").unwrap();
    assert_eq!(things, [[1.into()], [2.into()], [7.into()]]);
    drop(primary);
    let expected = [
        ("index", "post_w_idx", "post"),
        ("index", "sqlite_autoindex_post_1", "post"),
        ("table", "post", "post"),
        ("table", "things", "things"),
        ("view", "postview", "postview"),
    ];
    assert_eq!(objects(dir.path()), named(&expected));
}

const NEIGHBOURS: [&str; 4] = [
    "CREATE TABLE a (x UNIQUE)",
    "CREATE TABLE a_x (x UNIQUE)",
    "INSERT INTO a_x VALUES (1)",
    "CREATE TABLE b_x (x UNIQUE)",
];

#[test]
fn a_renamed_table_leaves_the_indexes_of_tables_whose_names_begin_with_its_own() {
    let dir = tempfile::tempdir().unwrap();
    let mut pair = Pair::new(dir.path()).unwrap();
    for sql in NEIGHBOURS.into_iter().chain(["ALTER TABLE a RENAME TO b"]) {
        pair.run(sql).unwrap();
    }
    pair.ship().unwrap();
    assert_eq!(pair.differences().unwrap(), Vec::<String>::new());
    drop(pair);
    let copies: Vec<_> = std::fs::read_dir(dir.path()).unwrap().collect();
    assert_eq!(copies.len(), 2);
    for copy in copies {
        let index = named(&[("index", "sqlite_autoindex_a_x_1", "a_x")]);
        assert_eq!(objects(&copy.unwrap().path())[..1], index);
    }
}

/// With the table `b_x` the engine cannot open the file; without it only SQLite cannot.
#[test]
fn indexes_that_a_rename_under_an_earlier_version_misnamed_are_repaired() {
    for statements in [&NEIGHBOURS[..3], &NEIGHBOURS[..]] {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let mut engine = store.internal().unwrap();
        for sql in statements.iter().chain(&["ALTER TABLE a RENAME TO b"]) {
            engine.execute(sql, &[]).unwrap();
        }
        drop((engine, store));
        let store = Store::open(dir.path()).unwrap();
        let duplicate = store.internal().unwrap().execute(NEIGHBOURS[2], &[]);
        assert!(duplicate.unwrap_err().to_string().contains("UNIQUE"));
        drop(store);
        let index = named(&[("index", "sqlite_autoindex_a_x_1", "a_x")]);
        assert_eq!(objects(dir.path())[..1], index);
    }
}

const NAMESAKES: [&str; 6] = [
    "CREATE TABLE t (a)",
    "CREATE TABLE log (a)",
    "CREATE TRIGGER t AFTER INSERT ON t BEGIN INSERT INTO log VALUES (1); END",
    "ALTER TABLE t RENAME TO u",
    "DROP TRIGGER t",
    "CREATE TRIGGER t AFTER INSERT ON u BEGIN INSERT INTO log VALUES (2); END",
];

fn fired(engine: &mut tidegate_engine::adapter::Connection) -> Vec<Vec<Value>> {
    engine.execute("INSERT INTO u VALUES (0)", &[]).unwrap();
    engine.query_all("SELECT a FROM log", &[]).unwrap()
}

#[test]
fn a_trigger_with_the_former_name_of_a_table_can_be_dropped() {
    let dir = tempfile::tempdir().unwrap();
    let mut pair = Pair::new(dir.path()).unwrap();
    for sql in &NAMESAKES[..5] {
        pair.run(sql).unwrap();
    }
    assert_eq!(
        triggers::trigger_set(pair.primary.connection()).unwrap(),
        []
    );
}

#[test]
fn triggers_that_a_rename_under_an_earlier_version_misnamed_are_repaired() {
    for (statements, value) in [(&NAMESAKES[..4], 1), (&NAMESAKES[..], 2)] {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        let mut engine = store.internal().unwrap();
        for sql in statements {
            engine.execute(sql, &[]).unwrap();
        }
        let damaged = triggers::trigger_set(&mut engine).unwrap();
        assert_eq!(
            damaged[0].name, "u",
            "the engine needs no correction any more"
        );
        drop((engine, store));
        let store = Store::open(dir.path()).unwrap();
        let mut engine = store.internal().unwrap();
        assert_eq!(fired(&mut engine), [[Value::Integer(value)]]);
        // As on a replica of that primary, which is promoted.
        triggers::put_to_sleep(&mut engine).unwrap();
        triggers::replace_dormant(&mut engine, &damaged).unwrap();
        triggers::wake(&mut engine).unwrap();
        assert_eq!(fired(&mut engine), vec![[Value::Integer(value)]; 2]);
        drop((engine, store));
        assert_eq!(objects(dir.path())[2..], named(&[("trigger", "t", "u")]));
    }
}

/// Two nodes compare names too, and a node of the earlier version has the old ones.
#[test]
fn a_repaired_database_still_compares_equal_to_one_of_the_earlier_version() {
    let dir = released("used");
    for _ in 0..2 {
        let store = Store::open(dir.path()).unwrap();
        let mut reader = store.reader().unwrap();
        let mut view = ReadView::begin(&mut reader, store.gate()).unwrap();
        let objects = catalogue(&mut view).unwrap().objects;
        let of_kind = objects.iter().filter(|o| o.kind != ObjectKind::Trigger);
        let names: Vec<&str> = of_kind.map(|o| o.name.as_str()).collect();
        let stored = [
            "Other",
            "Post",
            "later",
            "Post_w_Idx",
            "later_idx",
            "PostView",
        ];
        assert_eq!(names, stored);
    }
}

const MENDED: &str = "TIDEGATE_TEST_MENDED";

/// Not a test by itself: the process that the next one kills.
#[test]
fn a_process_that_repairs_a_database() {
    if let Ok(dir) = std::env::var(MENDED) {
        println!("\nmending");
        drop(Store::open(Path::new(&dir)).unwrap());
        println!("\nmended");
    }
}

#[test]
fn a_kill_at_any_moment_leaves_a_schema_that_is_repaired_by_the_next_start() {
    for (round, name) in (0..40).zip(["used", "rebuilt"].iter().cycle()) {
        let dir = released(name);
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args([
                "spelling::a_process_that_repairs_a_database",
                "--exact",
                "--nocapture",
            ])
            .env(MENDED, dir.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        let begun = output
            .lines()
            .map_while(Result::ok)
            .find(|line| line == "mending");
        assert!(begun.is_some());
        // Not to wait for something: to be killed in the midst of it.
        std::thread::sleep(Duration::from_micros(round * 400));
        child.kill().unwrap();
        child.wait().unwrap();
        let mut primary = Primary::open(dir.path(), "n1", true).unwrap();
        let count = primary.rows("SELECT count(*) FROM post").unwrap();
        assert_eq!(
            count,
            [[Value::Integer(if *name == "used" { 3 } else { 2 })]]
        );
        drop(primary);
        let post = named(&[("table", "post", "post")]);
        assert!(objects(dir.path()).contains(&post[0]), "round {round}");
    }
}
