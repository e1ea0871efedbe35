//! Scripts for what the engine alone gets wrong.

use std::collections::BTreeMap;

use super::twins::{EQUAL, MISSED_ORPHAN, SAME_ERROR, Twins, UNNAMED_ERROR};

/// An empty line begins a script with new databases. Nothing may be refused.
pub fn same(scripts: &str) {
    let mut differences = Vec::new();
    for script in scripts.trim().split("\n\n") {
        let lines = script.lines().map(|line| line.trim().to_owned());
        let lines: Vec<String> = lines.filter(|line| !line.starts_with("--")).collect();
        let mut tally = BTreeMap::new();
        if let Err(found) = Twins::new().play(&lines, &mut tally) {
            differences.push(format!(
                "{}: {}\n{found}",
                found.line + 1,
                lines[found.line]
            ));
        }
        tally.retain(|ended, _| ![EQUAL, SAME_ERROR, UNNAMED_ERROR].contains(ended));
        differences.extend(tally.keys().map(ToString::to_string));
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn a_subquery_that_becomes_a_join_keeps_its_name() {
    same(
        "CREATE TABLE t (a, b)
         INSERT INTO t VALUES (1, 2)
         SELECT (SELECT max(u.b) FROM t u, t v WHERE u.a = t.a) FROM t
         SELECT ((SELECT max(u.b) FROM t u, t v WHERE u.a = t.a)), a FROM t
         SELECT * FROM (SELECT (SELECT max(u.b) FROM t u, t v WHERE u.a = t.a) FROM t)",
    );
}

#[test]
fn the_last_row_id_is_the_sessions_own() {
    same(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, v)
         INSERT INTO t VALUES (1, 0)
         B: INSERT INTO t VALUES (77, 0)
         WITH k AS (SELECT 1 i) UPDATE t SET v = 1 WHERE id IN (SELECT i FROM k)
         WITH k AS (SELECT 77 i) DELETE FROM t WHERE id IN (SELECT i FROM k)
         UPDATE t SET v = (SELECT sum(column1) OVER () FROM (VALUES (1), (2), (3)))
         INSERT INTO t VALUES (5, last_insert_rowid()) RETURNING last_insert_rowid()
         INSERT OR IGNORE INTO t SELECT 7 - row_number() OVER (), 0 FROM t
         INSERT INTO t SELECT id, rank() OVER () FROM t WHERE 1 ON CONFLICT DO UPDATE SET v = 2
         REINDEX
         B: INSERT INTO t VALUES (77, 0)
         B: DELETE FROM t WHERE id = 77
         INSERT INTO t VALUES (1, 0) ON CONFLICT DO UPDATE SET id = 77
         CREATE TABLE c (t INT REFERENCES t ON DELETE CASCADE)
         CREATE TABLE log (id)
         CREATE TRIGGER g AFTER DELETE ON c BEGIN INSERT INTO log VALUES (last_insert_rowid()); END
         B: INSERT INTO c VALUES (77)
         DROP TABLE t",
    );
}

#[test]
fn rows_that_a_query_buffers_are_no_changes() {
    same(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, v)
         CREATE VIEW ranked AS SELECT id, row_number() OVER (ORDER BY id) n FROM t
         INSERT INTO t VALUES (1, 3), (2, 2), (3, 1)
         DELETE FROM t WHERE id IN (SELECT id FROM ranked WHERE n > 5)
         UPDATE t SET v = 0 WHERE id = (SELECT id FROM t ORDER BY v LIMIT 1)
         UPDATE t SET id = t.id + 10 FROM ranked r WHERE r.id = t.id AND n > 1
         INSERT INTO t (v) SELECT n FROM ranked
         REPLACE INTO t SELECT * FROM t ORDER BY -id LIMIT 2
         CREATE TABLE log (a, b, c)
         CREATE TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM log WHERE a IN (SELECT -n FROM ranked); \
           INSERT INTO log VALUES (changes(), last_insert_rowid(), total_changes()); END
         B: INSERT INTO t VALUES (50, 0), (60, 0)",
    );
}

#[test]
fn errors_have_sqlites_codes() {
    same(
        "CREATE VIRTUAL TABLE f USING fts5 (a, content = '')
         CREATE TABLE s (id INTEGER PRIMARY KEY, n INT) STRICT
         INSERT INTO f (rowid, a) VALUES (1, 'x')
         INSERT INTO f (rowid, a) VALUES ('y', 'x')
         DELETE FROM f
         SELECT 1 LIMIT 'x'
         INSERT INTO s VALUES (1, 'x')
         INSERT OR IGNORE INTO s VALUES (1, 1), ('x', 1)
         INSERT OR FAIL INTO s VALUES (1, 1), ('x', 1)",
    );
}

#[test]
fn the_error_of_a_nested_trigger_fails_a_statement_with_or_ignore() {
    same(
        "CREATE TABLE a (v)
         CREATE TABLE b (v)
         CREATE TABLE c (id INTEGER PRIMARY KEY)
         CREATE TRIGGER ta AFTER INSERT ON a BEGIN INSERT INTO b VALUES (NEW.v); END
         CREATE TRIGGER tb AFTER INSERT ON b BEGIN SELECT RAISE(IGNORE) WHERE NEW.v = 2; INSERT INTO c VALUES (NEW.v); END
         INSERT OR IGNORE INTO a VALUES (1), (1), (2), (3)
         INSERT OR IGNORE INTO a VALUES (4), ('x')
         INSERT INTO a VALUES ('x')",
    );
}

#[test]
fn the_trigger_of_a_cascade_aborts_at_a_duplicate() {
    same(
        "CREATE TABLE p (id INTEGER PRIMARY KEY)
         CREATE TABLE c (p INT REFERENCES p ON UPDATE CASCADE)
         CREATE TABLE seen (p UNIQUE)
         CREATE TRIGGER g AFTER UPDATE ON c BEGIN INSERT OR IGNORE INTO seen VALUES (NEW.p); END
         INSERT INTO p VALUES (1), (2)
         INSERT INTO c VALUES (1), (1), (2)
         UPDATE p SET id = 12 WHERE id = 2
         UPDATE p SET id = 11 WHERE id = 1
         UPDATE c SET p = p",
    );
}

#[test]
fn a_replaced_orphan_is_a_new_one() {
    same(
        "CREATE TABLE p (id INTEGER PRIMARY KEY)
         CREATE TABLE c (id INTEGER PRIMARY KEY, p INT REFERENCES p DEFERRABLE INITIALLY DEFERRED)
         INSERT INTO p VALUES (1)
         B: PRAGMA foreign_keys = 0
         B: INSERT INTO c VALUES (1, 9)
         BEGIN
         REPLACE INTO c VALUES (1, 9)
         DELETE FROM p
         COMMIT",
    );
}

#[test]
fn fail_keeps_the_earlier_rows_and_what_their_triggers_did() {
    same(
        "CREATE TABLE t (k UNIQUE)
         CREATE TABLE log (k)
         CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES (NEW.k); SELECT RAISE(FAIL, 'no') WHERE NEW.k = 5; END
         INSERT OR FAIL INTO t VALUES (1), (2), (1), (3)
         BEGIN
         INSERT INTO t VALUES (4), (5), (6)
         INSERT OR FAIL INTO t VALUES (7), (1) ON CONFLICT DO UPDATE SET k = 2
         CREATE TABLE u (k)
         CREATE TRIGGER h AFTER INSERT ON u BEGIN REPLACE INTO t VALUES (8) ON CONFLICT (k) DO NOTHING; INSERT INTO t VALUES (1); END
         INSERT OR FAIL INTO u VALUES (1)
         COMMIT",
    );
}

#[test]
fn keys_that_a_pragma_defers_keep_their_actions() {
    same(
        "CREATE TABLE p (id INTEGER PRIMARY KEY)
         CREATE TABLE c (p INT REFERENCES p ON DELETE CASCADE)
         CREATE TABLE n (p INT REFERENCES p ON DELETE SET NULL)
         CREATE TABLE r (p INT REFERENCES p ON DELETE RESTRICT)
         INSERT INTO p VALUES (1), (2)
         INSERT INTO c VALUES (1), (2)
         INSERT INTO n VALUES (1), (2)
         INSERT INTO r VALUES (1), (2)
         BEGIN
         PRAGMA defer_foreign_keys = 1
         DELETE FROM p WHERE id = 1
         COMMIT
         INSERT INTO p VALUES (1)
         COMMIT",
    );
}

#[test]
fn an_invalid_write_to_a_view_fails() {
    same(
        "CREATE TABLE t (a, b)
         CREATE VIEW v AS SELECT * FROM t
         CREATE TRIGGER u INSTEAD OF UPDATE ON v BEGIN UPDATE t SET a = NEW.a; END
         CREATE TRIGGER d INSTEAD OF DELETE ON v BEGIN DELETE FROM t; END
         INSERT INTO t VALUES (1, 2)
         UPDATE v SET a = count(*)
         UPDATE v SET a = row_number() OVER ()
         UPDATE v SET a = (SELECT max(v.b))
         UPDATE v SET a = (SELECT max(b))
         UPDATE v SET a = missing, a = 3
         UPDATE v SET a = b, a = max(4, (SELECT count(*) FROM t))
         UPDATE v AS x SET a = x.a + 1 WHERE EXISTS (SELECT 1 FROM t x WHERE x.a)
         UPDATE v AS x SET a = 7 FROM t WHERE x.a
         UPDATE v AS x SET a = 8 WHERE a
         DELETE FROM v AS x WHERE a
         DELETE FROM v INDEXED BY missing
         DELETE FROM v WHERE rowid = 1",
    );
}

#[test]
fn a_command_in_a_trigger_runs_with_its_statement() {
    same(
        "CREATE TABLE t (a)
         CREATE TABLE commands (c)
         CREATE VIRTUAL TABLE f USING fts5 (a, content = t)
         CREATE TRIGGER g AFTER INSERT ON commands BEGIN INSERT INTO f (f) VALUES (NEW.c); END
         BEGIN
         INSERT INTO t VALUES ('red')
         INSERT INTO commands VALUES ('rebuild')
         INSERT INTO t VALUES ('red')
         INSERT INTO commands VALUES ('unknown')
         COMMIT
         SELECT rowid FROM f ('red')
         INSERT INTO f (f) VALUES ('optimize')
         INSERT INTO f (f, rowid, a) VALUES ('delete', 1, 'red')",
    );
}

#[test]
fn create_table_as_takes_parameters() {
    same(
        "CREATE TABLE a AS SELECT ?, :x AS x, ?5 + 1 UNION ALL SELECT 7, 8, :x LIMIT ?
         B: CREATE TABLE b AS SELECT x, @y FROM a WHERE x > :1
         CREATE TABLE IF NOT EXISTS b AS SELECT ?
         SELECT * FROM a, b",
    );
}

#[test]
fn a_legacy_rename_leaves_the_old_name_in_other_objects() {
    for keys in [0, 1] {
        same(&format!(
            "PRAGMA foreign_keys = {keys}
             CREATE TABLE T (id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE, up INT REFERENCES T)
             CREATE INDEX i ON T (up)
             CREATE TABLE c (t INT REFERENCES T ON DELETE CASCADE)
             CREATE VIEW v AS SELECT a FROM T
             CREATE TRIGGER own AFTER UPDATE ON T BEGIN INSERT INTO T (a) VALUES (OLD.a); END
             CREATE TRIGGER other AFTER DELETE ON c BEGIN INSERT INTO T (a) VALUES ('gone'); END
             INSERT INTO T VALUES (1, 'x', NULL), (9, 'y', 1)
             INSERT INTO c VALUES (1)
             DELETE FROM T WHERE id = 9
             PRAGMA legacy_alter_table = 1
             ALTER TABLE T RENAME TO c
             ALTER TABLE T RENAME TO v
             ALTER TABLE T RENAME TO Former
             SELECT type, name, tbl_name, sql FROM sqlite_schema
             CREATE TABLE T (id INTEGER PRIMARY KEY, a)
             UPDATE Former SET a = 'z'
             INSERT INTO Former (a) VALUES ('next')
             DELETE FROM c
             SELECT * FROM v"
        ));
    }
}

#[test]
fn a_legacy_rename_ends_a_rebuild_under_views_and_triggers() {
    same(
        "CREATE TABLE t (a)
         CREATE TABLE other (a)
         CREATE VIRTUAL TABLE f USING fts5 (a)
         CREATE VIEW v AS SELECT a FROM t
         CREATE TRIGGER g AFTER INSERT ON other BEGIN INSERT INTO v VALUES (NEW.a); END
         CREATE TRIGGER i INSTEAD OF INSERT ON v BEGIN INSERT INTO t (a) VALUES (NEW.a); INSERT INTO f SELECT a FROM t; END
         PRAGMA legacy_alter_table = 1
         CREATE TABLE wider (a, b)
         ALTER TABLE t RENAME TO former
         ALTER TABLE wider RENAME TO t
         INSERT INTO other VALUES ('red')
         SELECT * FROM v, f ('red')",
    );
}

#[test]
fn an_action_does_not_ignore_a_conflict() {
    let script = [
        "CREATE TABLE p (id INTEGER PRIMARY KEY)",
        "CREATE TABLE c (p INT DEFAULT 1 UNIQUE ON CONFLICT IGNORE REFERENCES p ON DELETE SET DEFAULT)",
        "INSERT INTO p VALUES (1), (2)",
        "INSERT INTO c VALUES (1), (2)",
        "DELETE FROM p WHERE id = 2",
    ];
    // The error is that of the foreign key.
    let played = Twins::new().play(&script.map(String::from), &mut BTreeMap::new());
    played.unwrap_or_else(|found| panic!("{found}"));
}

#[test]
fn raise_ignore_does_not_excuse_an_orphan() {
    same(
        "CREATE TABLE p (id INTEGER PRIMARY KEY)
         CREATE TABLE c (p INT REFERENCES p)
         CREATE TABLE t (id)
         CREATE TRIGGER g BEFORE INSERT ON t BEGIN DELETE FROM p WHERE id = NEW.id; SELECT RAISE(IGNORE); END
         INSERT INTO p VALUES (1), (2)
         INSERT INTO c VALUES (1)
         INSERT INTO t VALUES (1)
         INSERT INTO t VALUES (2)",
    );
}

#[test]
fn a_later_row_of_an_upsert_can_mend_an_orphan() {
    same(
        "CREATE TABLE p (id INTEGER PRIMARY KEY)
         CREATE TABLE c (id INTEGER PRIMARY KEY, p INT REFERENCES p)
         INSERT INTO p VALUES (1)
         INSERT INTO c VALUES (1, 9), (1, 1) ON CONFLICT DO UPDATE SET p = excluded.p
         INSERT INTO c VALUES (2, 1), (2, 9) ON CONFLICT DO UPDATE SET p = excluded.p
         REPLACE INTO c VALUES (3, 9), (3, 1)
         REPLACE INTO c VALUES (3, 9)",
    );
}

#[test]
fn each_row_of_an_insert_sees_the_id_of_the_one_before() {
    same(
        "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, v)
         CREATE TABLE s (n)
         INSERT INTO s VALUES (3), (1), (2)
         B: INSERT INTO t VALUES (77, 0)
         INSERT INTO t (v) VALUES (last_insert_rowid()), (last_insert_rowid()), ((SELECT last_insert_rowid()))
         INSERT INTO t (v) VALUES (last_insert_rowid()), (last_insert_rowid()) RETURNING v
         INSERT INTO t (v) SELECT last_insert_rowid() FROM s
         INSERT INTO t (v) SELECT last_insert_rowid() FROM s ORDER BY n
         INSERT INTO t (v) SELECT last_insert_rowid() FROM s ORDER BY n LIMIT 2
         INSERT INTO t (v) SELECT last_insert_rowid() FROM s GROUP BY n
         INSERT INTO t (v) SELECT DISTINCT last_insert_rowid() FROM s
         INSERT INTO t (v) SELECT last_insert_rowid() FROM t LIMIT 3
         INSERT INTO t (v) SELECT last_insert_rowid() FROM s WHERE n NOT IN (SELECT id FROM t)
         INSERT INTO t (v) SELECT last_insert_rowid() FROM json_each('[1, 2]')
         INSERT INTO t (v) SELECT 1 UNION ALL SELECT last_insert_rowid()
         INSERT INTO t (v) SELECT 1 UNION SELECT last_insert_rowid()
         WITH m AS MATERIALIZED (SELECT n FROM s) INSERT INTO t (v) SELECT last_insert_rowid() FROM m, m x
         WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r LIMIT 3) INSERT INTO t (v) SELECT last_insert_rowid() FROM r
         INSERT INTO t VALUES (5, 0), (77, 0) ON CONFLICT DO UPDATE SET v = last_insert_rowid()
         INSERT INTO t VALUES (6, 0), (77, 0)",
    );
}

#[test]
fn a_value_of_the_session_is_not_the_number_of_a_column() {
    same(
        "CREATE TABLE t (a, b)
         INSERT INTO t VALUES (1, 2), (2, 1)
         SELECT * FROM t ORDER BY last_insert_rowid(), a LIMIT 1
         SELECT count(*) FROM t GROUP BY changes()
         SELECT * FROM (SELECT a FROM t ORDER BY -total_changes())",
    );
}

#[test]
fn the_rows_of_an_action_count_when_it_ends() {
    same(
        "CREATE TABLE a (id INTEGER PRIMARY KEY)
         CREATE TABLE b (id INTEGER PRIMARY KEY, a INT REFERENCES a ON DELETE CASCADE)
         CREATE TABLE c (b INT REFERENCES b ON DELETE SET NULL)
         CREATE TABLE log (n)
         CREATE TRIGGER g AFTER DELETE ON b BEGIN INSERT INTO log VALUES (total_changes()); END
         CREATE TRIGGER h BEFORE UPDATE ON c BEGIN INSERT INTO log VALUES (total_changes()); END
         INSERT INTO a VALUES (1), (2)
         INSERT INTO b VALUES (1, 1), (2, 1), (3, 2)
         INSERT INTO c VALUES (1), (1), (2), (2), (3)
         DELETE FROM a",
    );
}

#[test]
fn the_columns_of_a_view_follow_a_renamed_column() {
    same(
        "CREATE TABLE t (a, c)
         CREATE VIEW v AS SELECT count(*), a+1, (a), c COLLATE NOCASE FROM t
         CREATE VIEW above AS SELECT * FROM v
         CREATE VIEW named AS SELECT a AS a, max(a), c c FROM t
         ALTER TABLE t RENAME COLUMN a TO b
         ALTER TABLE t RENAME COLUMN c TO d
         SELECT * FROM above, named
         SELECT sql FROM sqlite_schema",
    );
}

#[test]
fn the_condition_of_a_join_sees_the_rows_of_a_random_table() {
    same(
        "CREATE TABLE t (id INTEGER PRIMARY KEY)
         INSERT INTO t VALUES (1), (2), (3), (4), (5), (6), (7), (8), (9)
         WITH r AS MATERIALIZED (SELECT id FROM t ORDER BY random() LIMIT 4) SELECT count(*), sum(r.id = t.id) FROM r JOIN t ON t.id IN (SELECT id FROM r)
         WITH r AS (SELECT id FROM t ORDER BY random() LIMIT 4) SELECT sum(r.id = t.id) FROM r JOIN t ON EXISTS (SELECT 1 FROM r x WHERE x.id = t.id)
         WITH r AS (SELECT id FROM t ORDER BY random() LIMIT 4) SELECT count(*) FROM r LEFT JOIN t u ON u.id IN (SELECT id FROM r)",
    );
}

#[test]
fn an_orphan_that_sqlite_misses_behind_set_null_is_a_violation() {
    let script = [
        "CREATE TABLE p (id INTEGER PRIMARY KEY)",
        "CREATE TABLE c (p INT REFERENCES p ON DELETE SET NULL)",
        "CREATE TABLE t (id)",
        "CREATE TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM p; INSERT INTO c VALUES (9); END",
        "INSERT INTO t VALUES (1)",
    ];
    let mut tally = BTreeMap::new();
    let played = Twins::new().play(&script.map(String::from), &mut tally);
    played.unwrap_or_else(|found| panic!("{found}"));
    assert_eq!(tally.get(MISSED_ORPHAN), Some(&1));
}

#[test]
fn a_child_that_a_trigger_keeps_from_its_action_is_an_orphan() {
    for action in [
        "CASCADE",
        "SET NULL",
        "SET DEFAULT DEFERRABLE INITIALLY DEFERRED",
    ] {
        same(&format!(
            "CREATE TABLE p (id INTEGER PRIMARY KEY, k UNIQUE)
             CREATE TABLE c (id INTEGER PRIMARY KEY, p INT REFERENCES p ON UPDATE CASCADE ON DELETE {action})
             INSERT INTO p VALUES (1, 1), (2, 2)
             INSERT INTO c VALUES (1, 1), (2, 1), (3, 2)
             CREATE TRIGGER u BEFORE UPDATE ON c WHEN OLD.id = 2 BEGIN SELECT RAISE(IGNORE); END
             CREATE TRIGGER d BEFORE DELETE ON c BEGIN SELECT RAISE(IGNORE) WHERE OLD.id = 2; END
             DELETE FROM p WHERE id = 1
             UPDATE p SET id = id + 5
             REPLACE INTO p VALUES (9, 1)
             INSERT INTO p VALUES (8, 1) ON CONFLICT (k) DO UPDATE SET id = 8
             DELETE FROM p WHERE id = 2
             DROP TABLE p"
        ));
    }
}

#[test]
fn the_triggers_of_a_delete_inherit_no_rollback() {
    for clause in ["", "OR FAIL"] {
        same(&format!(
            "CREATE TABLE a (x UNIQUE)
             CREATE TABLE c (x)
             CREATE TABLE d (k UNIQUE)
             INSERT INTO c VALUES (1), (2)
             INSERT INTO d VALUES (1), (2)
             CREATE TRIGGER t AFTER INSERT ON a BEGIN DELETE FROM c WHERE x = NEW.x; INSERT INTO d VALUES (NEW.x / 4); END
             CREATE TRIGGER u AFTER DELETE ON c BEGIN UPDATE {clause} d SET k = 2 WHERE k = 1; END
             INSERT OR ROLLBACK INTO a VALUES (1)
             BEGIN
             INSERT OR ROLLBACK INTO a VALUES (40), (40)
             BEGIN
             INSERT OR ROLLBACK INTO a VALUES (4)"
        ));
    }
}

#[test]
fn fail_in_the_action_of_a_replace_leaves_no_index_entry() {
    for (key, insert) in [("", "REPLACE"), ("ON CONFLICT REPLACE", "INSERT")] {
        let script = format!(
            "CREATE TABLE p (id INTEGER PRIMARY KEY, k UNIQUE {key}, u UNIQUE {key})
             CREATE TABLE c (p INT REFERENCES p ON DELETE CASCADE)
             INSERT INTO p VALUES (1, 1, 1), (2, 2, 2)
             INSERT INTO c VALUES (1), (2)
             CREATE TRIGGER t AFTER DELETE ON c BEGIN SELECT RAISE(FAIL, 'no'); END
             {insert} INTO p VALUES (8, 1, 8)
             {insert} INTO p VALUES (9, 9, 2)"
        );
        let (script, mut tally) = (
            Vec::from_iter(script.lines().map(|it| it.trim().to_owned())),
            BTreeMap::new(),
        );
        let played = Twins::new().play(&script, &mut tally);
        played.unwrap_or_else(|found| panic!("{found}"));
        assert_eq!(tally.get("conflict_clause"), Some(&2));
    }
}

#[test]
fn a_key_of_a_quoted_type_is_the_row_id() {
    for kind in ["\"INTEGER\"", "'integer'", "`INTEGER`", "[INTEGER]"] {
        same(&format!(
            "CREATE TABLE t (id {kind} PRIMARY KEY, v)
             CREATE TABLE w (id {kind} PRIMARY KEY) WITHOUT ROWID
             INSERT INTO t VALUES (5, 1), (NULL, 2)
             INSERT INTO w VALUES ('x')
             SELECT sql FROM sqlite_schema WHERE name = 't'
             ALTER TABLE t DROP COLUMN v
             INSERT INTO t VALUES (NULL)"
        ));
    }
}
