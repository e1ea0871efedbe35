//! Scripts for how far a conflict clause reaches.

use std::collections::BTreeMap;

use tidegate_testing::sizes::{seeds, sized};

use super::cases::same;
use super::twins::{CHANGED_SOURCE, KEPT_ORPHAN, Twins, UNNAMED_REFUSAL};
use crate::generator::Rng;

/// One statement of the script is refused for this reason, and the others agree.
fn refused_once(reason: &str, script: &str) {
    let lines = Vec::from_iter(script.lines().map(|line| line.trim().to_owned()));
    let mut tally = BTreeMap::new();
    let played = Twins::new().play(&lines, &mut tally);
    played.unwrap_or_else(|found| panic!("{script}\n{found}"));
    assert_eq!(tally.get(reason), Some(&1), "{script}\n{tally:?}");
}

#[test]
fn only_the_row_that_would_lose_its_index_entry_is_refused() {
    // `@` stands for the clause.
    for (columns, same_key, other_key) in [
        ("a UNIQUE @, b", "NULL, 'y'", "1, 'x'"),
        (
            "a, b, UNIQUE ('a', b COLLATE NOCASE) @",
            "NULL, 'X'",
            "NULL, 'y'",
        ),
        (
            "a, b NOT NULL @ DEFAULT x, UNIQUE (b, a) @",
            "NULL, NULL",
            "NULL, 'y'",
        ),
        ("a, b, g AS (a + 1) UNIQUE @", "NULL, 'y'", "1, 'x'"),
        (
            "a, b NOT NULL @ DEFAULT 'x', g AS (b || 1), UNIQUE (a, g) @",
            "NULL, NULL",
            "NULL, 'y'",
        ),
    ] {
        let columns = format!("id INTEGER, {columns}, PRIMARY KEY ('id') @")
            .replace('@', "ON CONFLICT REPLACE");
        let script = format!(
            "CREATE TABLE t ({columns})
             CREATE TABLE s (id)
             CREATE TRIGGER r AFTER INSERT ON s BEGIN INSERT INTO t VALUES (NEW.id, {same_key}); END
             INSERT INTO t VALUES (1, NULL, 'x'), (2, NULL, 'x')
             INSERT INTO t VALUES (2, {other_key})
             INSERT INTO t VALUES (1, NULL, 'x') ON CONFLICT DO NOTHING
             INSERT OR IGNORE INTO t VALUES (1, NULL, 'x')
             REPLACE INTO t VALUES (1, NULL, 'x')
             INSERT INTO t VALUES (-1, {same_key}), (NULL, {same_key})
             INSERT INTO t VALUES (8, 8, last_insert_rowid()), (9, 9, last_insert_rowid())
             INSERT INTO s VALUES (4)"
        );
        let after = "PRAGMA integrity_check\nDELETE FROM t";
        same(&format!("{script}\n{after}"));
        for write in [
            format!("INSERT INTO t VALUES (5, 5, 5), ('1', {same_key})"),
            format!(
                "BEGIN\nINSERT INTO t VALUES (5, 5, 5)\nINSERT INTO t VALUES (1, {same_key})\nCOMMIT"
            ),
            "INSERT INTO s VALUES (1)".to_owned(),
        ] {
            refused_once("replaced_null", &format!("{script}\n{write}\n{after}"));
        }
    }
}

#[test]
fn a_replacing_null_is_judged_after_the_triggers_of_its_row() {
    let script = |body: &str| {
        format!(
            "CREATE TABLE t (id INTEGER PRIMARY KEY ON CONFLICT REPLACE, b UNIQUE ON CONFLICT REPLACE)
             INSERT INTO t VALUES (1, 1), (2, NULL)
             BEGIN
             ALTER TABLE t RENAME COLUMN b TO a
             CREATE TRIGGER r BEFORE INSERT ON t BEGIN {body} WHERE id = NEW.id; END
             INSERT INTO t VALUES (1, NULL), (2, NULL)
             COMMIT
             PRAGMA integrity_check"
        )
    };
    same(&script("DELETE FROM t"));
    refused_once("replaced_null", &script("UPDATE t SET a = NULL"));
}

#[test]
fn or_replace_does_not_reach_do_update() {
    let script = "CREATE TABLE t (id INTEGER PRIMARY KEY, a UNIQUE)
         INSERT INTO t VALUES (1, 'a'), (2, 'b')
         REPLACE INTO t VALUES (1, 'q') ON CONFLICT (id) DO UPDATE SET a = 'b'
         CREATE TABLE s (a)
         CREATE TRIGGER g AFTER INSERT ON s BEGIN INSERT INTO t VALUES (1, 'q') ON CONFLICT (id) DO UPDATE SET a = NEW.a; END
         REPLACE INTO s VALUES ('b')
         REPLACE INTO s VALUES ('c')";
    same(script);
    let evicts = "REPLACE INTO t VALUES (1, 'q'), (9, 'b') ON CONFLICT (id) DO UPDATE SET a = 'z'";
    refused_once("conflict_clause", &format!("{script}\n{evicts}"));
}

#[test]
fn or_rollback_does_not_reach_do_update_or_an_action() {
    same(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, a UNIQUE)
         CREATE TABLE c (t INT CHECK (t < 9) REFERENCES t ON UPDATE CASCADE)
         INSERT INTO t VALUES (1, 'a'), (2, 'b')
         BEGIN
         INSERT INTO c VALUES (1)
         INSERT OR ROLLBACK INTO t VALUES (3, 'c'), (1, 'q') ON CONFLICT (id) DO UPDATE SET a = 'b'
         UPDATE OR ROLLBACK t SET id = 9 WHERE id = 1
         INSERT OR ROLLBACK INTO t VALUES (1, 'q'), (4, 'b') ON CONFLICT (id) DO UPDATE SET a = 'z'
         BEGIN
         INSERT INTO c VALUES (1)
         UPDATE OR ROLLBACK t SET id = 5
         UPDATE OR ROLLBACK t SET id = 5",
    );
}

#[test]
fn a_trigger_aborts_under_an_action_and_keeps_its_clause_under_an_update() {
    same(
        "CREATE TABLE p (id INTEGER PRIMARY KEY)
         CREATE TABLE c (p INT REFERENCES p ON UPDATE CASCADE, n)
         CREATE TABLE seen (p UNIQUE)
         CREATE TRIGGER g AFTER UPDATE ON c BEGIN INSERT OR IGNORE INTO seen VALUES (NEW.p); UPDATE c SET n = n + 1; END
         INSERT INTO p VALUES (1), (2)
         INSERT INTO c VALUES (1, 0), (1, 0), (2, 0)
         UPDATE p SET id = 11 WHERE id = 1
         CREATE TRIGGER h AFTER UPDATE ON p BEGIN UPDATE c SET n = n * 2; END
         UPDATE p SET id = 12 WHERE id = 2
         UPDATE p SET id = 11 WHERE id = 1
         UPDATE c SET p = p

         CREATE TABLE t (id INTEGER PRIMARY KEY, up INT REFERENCES t ON UPDATE CASCADE, name)
         CREATE TABLE seen (name UNIQUE)
         CREATE TRIGGER g AFTER UPDATE ON t WHEN NEW.id > 0 BEGIN REPLACE INTO seen VALUES (NEW.name); END
         INSERT INTO t VALUES (1, NULL, 'a'), (2, 1, 'b'), (3, NULL, 'c')
         INSERT INTO seen VALUES ('a')
         UPDATE t SET id = 11 WHERE id = 1
         UPDATE t SET id = 21 WHERE id = 11
         UPDATE t SET id = 12, up = 3 WHERE id = 2",
    );
}

#[test]
fn the_actions_of_drop_table_pass_or_abort_on() {
    same(
        "CREATE TABLE p (id INTEGER PRIMARY KEY)
         CREATE TABLE c (p INT REFERENCES p ON DELETE SET NULL)
         CREATE TABLE d (p INT REFERENCES p ON DELETE CASCADE)
         CREATE TABLE seen (p UNIQUE)
         CREATE TRIGGER own AFTER DELETE ON p BEGIN DELETE FROM d; END
         CREATE TRIGGER g AFTER UPDATE ON c BEGIN INSERT OR IGNORE INTO seen VALUES (OLD.p); END
         INSERT INTO p VALUES (1)
         INSERT INTO c VALUES (1)
         INSERT INTO seen VALUES (1)
         DROP TABLE p
         CREATE TRIGGER h AFTER DELETE ON d BEGIN UPDATE c SET p = p; END
         DROP TABLE p
         DELETE FROM seen
         DROP TABLE p
         SELECT name FROM sqlite_schema",
    );
}

#[test]
fn no_clause_reaches_a_do_update_with_a_subquery_in_a_trigger() {
    same(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, v NOT NULL DEFAULT 7, w)
         CREATE TABLE seen (v UNIQUE)
         CREATE TABLE s (id, v)
         CREATE TRIGGER h AFTER UPDATE ON t BEGIN INSERT INTO seen VALUES (NEW.v); END
         CREATE TRIGGER g AFTER INSERT ON s BEGIN INSERT INTO t VALUES (NEW.id, 0, 0) \
           ON CONFLICT DO UPDATE SET v = (SELECT NEW.v), w = w + (SELECT count(*) FROM t) WHERE NEW.v IS NOT 9; END
         REPLACE INTO s VALUES (1, 1), (1, 'a'), (1, 9), (2, 2), (2, x'00')
         REPLACE INTO s VALUES (1, 'a')
         REPLACE INTO s VALUES (1, NULL)
         BEGIN
         INSERT OR FAIL INTO s VALUES (1, 'b'), (1, 'a')
         INSERT OR ROLLBACK INTO s VALUES (1, 'a')
         COMMIT",
    );
}

/// The keys of a table, the UPDATE in a trigger, and the OR clause that it inherits.
const DECIDED_BY_ORDER: [(&str, &str, &str); 8] = [
    (
        ", g AS (n * 2) UNIQUE) WITHOUT ROWID",
        "OR REPLACE w SET n = n - 1",
        "",
    ),
    (
        ", UNIQUE (s COLLATE NOCASE)) WITHOUT ROWID",
        "OR REPLACE w SET s = char(63 + n)",
        "",
    ),
    (", UNIQUE (n)) WITHOUT ROWID", "w SET n = 9", "OR REPLACE"),
    (", UNIQUE (n)) WITHOUT ROWID", "w SET n = 9", "OR IGNORE"),
    (
        ", UNIQUE (n)) WITHOUT ROWID",
        "OR REPLACE w SET n = '' || (n - 1), s = typeof(random())",
        "",
    ),
    (
        ") WITHOUT ROWID\nCREATE UNIQUE INDEX i ON w (abs(n))",
        "OR IGNORE w SET n = 1 - n",
        "",
    ),
    (
        ") WITHOUT ROWID\nCREATE UNIQUE INDEX i ON w (s) WHERE n > 5",
        "OR REPLACE w SET n = 9, s = 1",
        "",
    ),
    (
        ", UNIQUE (n)) WITHOUT ROWID",
        "OR REPLACE w SET n = n - d FROM signal",
        "",
    ),
];

fn updated_by_trigger((keys, update, or): (&str, &str, &str), order: &str) -> String {
    format!(
        "CREATE TABLE w (k PRIMARY KEY, n INT, s TEXT{keys}
         INSERT INTO w SELECT * FROM (VALUES (1, 1, 'a'), (2, 2, 'b'), (3, 3, 'c')) ORDER BY 1 {order}
         CREATE TABLE signal (d)
         CREATE TRIGGER t AFTER INSERT ON signal BEGIN UPDATE {update}; END
         INSERT {or} INTO signal VALUES (1)"
    )
}

#[test]
fn a_trigger_is_refused_only_if_its_rows_meet_out_of_key_order() {
    for case in DECIDED_BY_ORDER {
        refused_once("key_order", &updated_by_trigger(case, "DESC"));
        same(&updated_by_trigger(case, "ASC"));
    }
}

#[test]
fn a_trigger_is_refused_where_sqlite_updates_a_moved_row_again() {
    let case = (") WITHOUT ROWID", "OR REPLACE w SET k = k + 1", "");
    refused_once("key_order", &updated_by_trigger(case, "ASC"));
}

#[test]
fn a_trigger_updates_any_keys_as_sqlite_does_or_is_refused() {
    let (mut tally, mut statements) = (BTreeMap::new(), 0);
    for seed in seeds(0, sized(2, 8, 500)) {
        let mut rng = Rng::new(seed);
        let keys = rng.pick(&DECIDED_BY_ORDER).0;
        let [own, outer] = [(); 2].map(|()| rng.pick(&["", "", "OR REPLACE", "OR IGNORE"]));
        let set = rng.pick(&[
            "k = k + NEW.d",
            "k = 2, n = n + 5",
            "k = NEW.d",
            "n = n + NEW.d",
            "n = 4 - n",
            "n = n / 2, k = k - 1",
            "s = char(64 + n + NEW.d), n = n + 4",
        ]);
        let update = format!(
            "{own} w SET {set} WHERE {}",
            rng.pick(&["1", "+k > 1", "n <> 2"])
        );
        let order = rng.pick(&["ASC", "DESC", "* column1 % 2", "* column1 % 3"]);
        let script = updated_by_trigger((keys, &update, outer), order);
        let mut lines = Vec::from_iter(script.lines().map(|line| line.trim().to_owned()));
        lines.extend([-1, 2, -2].map(|d| format!("INSERT {outer} INTO signal VALUES ({d})")));
        statements += lines.len() as u64;
        let played = Twins::for_generator().play(&lines, &mut tally);
        played.unwrap_or_else(|found| panic!("{}\n{found}", lines[..=found.line].join("\n")));
    }
    println!("{tally:#?}");
    super::count_cases(&tally, statements).require(10, 35);
}

#[test]
fn nothing_runs_behind_the_error_of_a_nested_trigger_under_or_ignore() {
    for (failing, first) in [
        ("BEFORE DELETE ON p", ""),
        ("AFTER DELETE ON p", "DELETE FROM p WHERE id = 2;"),
        ("BEFORE DELETE ON c", ""),
        ("AFTER DELETE ON c", ""),
    ] {
        for clause in ["FAIL", "ROLLBACK"] {
            same(&format!(
                "CREATE TABLE t (v)
                 CREATE TABLE u (v UNIQUE)
                 CREATE TABLE p (id INTEGER PRIMARY KEY)
                 CREATE TABLE c (p INT REFERENCES p ON DELETE CASCADE)
                 INSERT INTO p VALUES (1), (2)
                 INSERT INTO c VALUES (1)
                 CREATE TRIGGER o AFTER INSERT ON t BEGIN DELETE FROM p WHERE id = 1; INSERT OR IGNORE INTO u VALUES (2); END
                 CREATE TRIGGER l AFTER DELETE ON p WHEN OLD.id = 1 BEGIN SELECT RAISE({clause}, 'no'); END
                 CREATE TRIGGER f {failing} BEGIN {first} INSERT INTO u VALUES (1), (1); END
                 BEGIN
                 INSERT INTO t VALUES (1)
                 COMMIT"
            ));
        }
    }
}

#[test]
fn the_action_of_each_replaced_parent_counts_when_it_ends() {
    for action in ["CASCADE", "SET NULL"] {
        same(&format!(
            "CREATE TABLE p (id TEXT COLLATE NOCASE PRIMARY KEY, k INT UNIQUE)
             CREATE TABLE c (p TEXT COLLATE NOCASE REFERENCES p ON DELETE {action})
             CREATE TABLE log (total)
             INSERT INTO p VALUES ('a', 1), ('b', 2)
             INSERT INTO c VALUES ('a'), ('A'), ('b'), ('B')
             CREATE TRIGGER d BEFORE DELETE ON c BEGIN INSERT INTO log VALUES (total_changes()); END
             CREATE TRIGGER u AFTER UPDATE ON c BEGIN INSERT INTO log VALUES (total_changes()); END
             REPLACE INTO p VALUES ('a', 2)"
        ));
    }
}

#[test]
fn fail_within_a_cascade_is_a_violation_that_sqlite_undoes_only_outside_a_transaction() {
    let script = [
        "CREATE TABLE p (id INTEGER PRIMARY KEY)",
        "CREATE TABLE c (p INT REFERENCES p ON DELETE CASCADE)",
        "CREATE TRIGGER g BEFORE DELETE ON c BEGIN SELECT RAISE(FAIL, 'no'); END",
        "INSERT INTO p VALUES (1)",
        "INSERT INTO c VALUES (1)",
        "DELETE FROM p",
        "BEGIN",
        "DELETE FROM p",
    ];
    same(&script[..6].join("\n"));
    let mut tally = BTreeMap::new();
    let played = Twins::new().play(&script.map(String::from), &mut tally);
    played.unwrap_or_else(|found| panic!("{found}"));
    assert_eq!(tally.get(KEPT_ORPHAN), Some(&1));
}

#[test]
fn a_refusal_under_or_ignore_comes_before_a_later_fail() {
    refused_once(
        UNNAMED_REFUSAL,
        "CREATE TABLE t (v)
         CREATE TABLE u (id INTEGER PRIMARY KEY, k UNIQUE)
         CREATE TRIGGER i AFTER INSERT ON t BEGIN INSERT OR IGNORE INTO u VALUES (1, 1); DELETE FROM t; END
         CREATE TRIGGER d AFTER DELETE ON t BEGIN REPLACE INTO u VALUES (2, 1) ON CONFLICT (id) DO NOTHING; SELECT RAISE(FAIL, 'no'); END
         INSERT INTO t VALUES (1)",
    );
}

#[test]
fn sqlites_plan_decides_whether_the_insert_of_a_trigger_sees_its_actions() {
    let script = [
        "CREATE TABLE p (id INTEGER PRIMARY KEY, k, v)",
        "CREATE TABLE c (id INTEGER PRIMARY KEY, v INT REFERENCES p ON DELETE SET NULL)",
        "CREATE TABLE t (v)",
        "INSERT INTO p VALUES (1, 1, 1), (2, 2, 1), (3, 3, 2), (4, 4, 3)",
        "INSERT INTO c VALUES (1, 1), (2, 1), (3, 2), (4, 3)",
        "CREATE TRIGGER g AFTER INSERT ON t BEGIN REPLACE INTO p SELECT id + NEW.v, row_number() OVER (ORDER BY id) + NEW.v, v FROM c WHERE id < 5; SELECT changes(); END",
        "INSERT INTO t VALUES (2), (1)",
    ];
    let mut tally = BTreeMap::new();
    let played = Twins::new().play(&script.map(String::from), &mut tally);
    played.unwrap_or_else(|found| panic!("{found}"));
    assert_eq!(tally.get(CHANGED_SOURCE), Some(&1));
}
