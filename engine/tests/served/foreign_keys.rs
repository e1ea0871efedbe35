//! Foreign keys act as SQLite's: the same statements fail, the same rows stay, and a replica is equal.

mod drops;
mod generated;
mod replace_cycles;
#[path = "../oracle/generator/rng.rs"]
mod rng;

use std::time::Duration;

use rusqlite::types::ValueRef;
use tidegate_engine::ErrorCode;
use tidegate_engine::store::Synchronous;
use tidegate_engine::testing::Copies;
use tidegate_engine::{Error, Session, Value};

use crate::support::{Node, code, integer, ok, run};

const TREE: &str = "CREATE TABLE d(id INTEGER PRIMARY KEY, up REFERENCES d ON UPDATE CASCADE)
                    INSERT INTO d VALUES (1, NULL), (2, 1), (3, 2)";

/// A primary with its replica, and a SQLite that is told the same.
struct Twins {
    session: Session,
    sqlite: rusqlite::Connection,
    /// What has run, to be shown with a difference.
    said: Vec<String>,
    copies: Copies,
    node: Node,
}

impl Twins {
    fn new() -> Self {
        let node = Node::start_with(|options| options.synchronous = Synchronous::Normal);
        let sqlite = rusqlite::Connection::open_in_memory().unwrap();
        sqlite.execute_batch("PRAGMA foreign_keys = ON").unwrap();
        Self {
            session: node.session(),
            sqlite,
            said: Vec::new(),
            copies: node.copies(),
            node,
        }
    }

    fn ask_sqlite(&self, sql: &str) -> rusqlite::Result<Vec<Vec<Value>>> {
        let mut statement = self.sqlite.prepare(sql)?;
        let columns = statement.column_count();
        let value = |value: ValueRef<'_>| match value {
            ValueRef::Null => Value::Null,
            ValueRef::Integer(i) => i.into(),
            ValueRef::Real(r) => Value::Real(r),
            ValueRef::Text(t) => std::str::from_utf8(t).unwrap().into(),
            ValueRef::Blob(b) => Value::Blob(b.to_vec()),
        };
        let rows = statement.query_map([], |row| {
            (0..columns).map(|i| row.get_ref(i).map(value)).collect()
        })?;
        rows.collect()
    }

    /// Both give the same rows, or both fail. True when they succeed.
    async fn same(&mut self, sql: &str) -> bool {
        let outcome = self.same_unless_sqlite_errs(sql).await;
        outcome.unwrap_or_else(|| panic!("SQLite differs: {sql}"))
    }

    /// `None` when the outcomes differ and SQLite's own rows speak against it: its count of violations errs after
    /// some REPLACEs, upserts and failed INSERTs.
    async fn same_unless_sqlite_errs(&mut self, sql: &str) -> Option<bool> {
        let ours = run(&mut self.session, sql).await.map(|result| result.rows);
        self.compare(sql, ours, self.ask_sqlite(sql))
    }

    fn compare(
        &mut self,
        sql: &str,
        ours: Result<Vec<Vec<Value>>, Error>,
        theirs: rusqlite::Result<Vec<Vec<Value>>>,
    ) -> Option<bool> {
        let orphans = || self.ask_sqlite("PRAGMA foreign_key_check").unwrap().len();
        match (&ours, &theirs) {
            (Err(error), Ok(_)) if error.code() == ErrorCode::ForeignKey && orphans() > 0 => {
                return None;
            }
            (Ok(_), Err(_)) if sql == "COMMIT" && orphans() == 0 => return None,
            _ => {}
        }
        assert!(
            ours.as_ref().ok() == theirs.as_ref().ok(),
            "{};\n{sql}\n  ours:   {ours:?}\n  SQLite: {theirs:?}",
            self.said.join(";\n")
        );
        if !sql.starts_with("SELECT") {
            self.said.push(sql.to_owned());
        }
        Some(ours.is_ok())
    }

    async fn same_tables(&mut self) {
        let tables = "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name";
        self.same(tables).await;
        for row in self.ask_sqlite(tables).unwrap() {
            let rows = match row[0].as_text().unwrap() {
                "sqlite_sequence" => "SELECT * FROM sqlite_sequence ORDER BY name".to_owned(),
                table => format!("SELECT rowid, * FROM {table} ORDER BY rowid"),
            };
            self.same(&rows).await;
        }
    }

    /// One statement on each line. One that begins with `!` must fail.
    async fn script(&mut self, script: &str) {
        for line in script.lines().map(str::trim) {
            let sql = line.trim_start_matches('!');
            assert_eq!(self.same(sql).await, sql == line, "{line}");
            self.same_tables().await;
        }
    }

    fn replica_is_equal(&mut self) {
        let found = self.copies.compare(self.node.engine.store());
        assert!(found.is_ok(), "{found:?}\n{}", self.said.join(";\n"));
    }
}

/// Runs the second script after the first, in autocommit and in a transaction.
async fn as_sqlite(setup: &str, script: &str) {
    for script in [script.to_owned(), format!("BEGIN\n{script}\nCOMMIT")] {
        let mut twins = Twins::new();
        // DROP TABLE then cascades.
        twins.script("PRAGMA foreign_keys = ON").await;
        twins.script(setup).await;
        twins.replica_is_equal();
        twins.script(&script).await;
        twins.replica_is_equal();
    }
}

#[tokio::test]
async fn an_action_does_not_fire_a_trigger_that_is_running() {
    let tables = "CREATE TABLE list(id INTEGER PRIMARY KEY)
         CREATE TABLE item(id INTEGER PRIMARY KEY, list REFERENCES list ON DELETE CASCADE)
         CREATE TABLE note(id INTEGER PRIMARY KEY, item REFERENCES item ON DELETE CASCADE ON UPDATE CASCADE)
         CREATE TABLE gone(id)
         INSERT INTO list VALUES (1), (2), (3), (4), (5), (6)
         INSERT INTO item SELECT id, id FROM list
         INSERT INTO note SELECT id, id FROM list";
    for triggers in [
        "r AFTER DELETE ON note BEGIN DELETE FROM item WHERE id = old.id + 1; END",
        "r BEFORE DELETE ON note WHEN old.id > 0 BEGIN DELETE FROM list WHERE id = old.id + 1; END",
        "r AFTER UPDATE ON note BEGIN UPDATE item SET id = id + 10 WHERE id = old.id + 1; END",
        "r AFTER DELETE ON note BEGIN INSERT INTO gone VALUES (old.id); END
         CREATE TRIGGER s AFTER INSERT ON gone BEGIN DELETE FROM item WHERE id = new.id + 1; END",
    ] {
        for write in [
            "DELETE FROM list WHERE id IN (1, 4)",
            "DELETE FROM item WHERE id = 1",
            "DELETE FROM note WHERE id = 1",
            "REPLACE INTO gone VALUES (0)",
            "UPDATE item SET id = 21 WHERE id = 1",
            "DROP TABLE list",
        ] {
            if !(write.starts_with("DROP") && triggers.contains("FROM list")) {
                as_sqlite(&format!("{tables}\nCREATE TRIGGER {triggers}"), write).await;
            }
        }
    }
}

#[tokio::test]
async fn rows_that_refer_to_each_other_are_deleted_together() {
    as_sqlite(
        TREE,
        "!DELETE FROM d WHERE id < 3
         DELETE FROM d WHERE id > 1 RETURNING id
         SELECT changes()
         !INSERT INTO d VALUES (2, 9)
         INSERT INTO d VALUES (2, 1)
         !DELETE FROM d WHERE id < 2
         DELETE FROM d",
    )
    .await;
}

#[tokio::test]
async fn a_table_that_refers_to_itself_is_dropped_unless_another_needs_it() {
    as_sqlite(
        TREE,
        "CREATE TABLE e(d REFERENCES d)
         CREATE TABLE f(d REFERENCES d ON DELETE CASCADE)
         INSERT INTO e VALUES (2)
         INSERT INTO f VALUES (2)
         !DROP TABLE d
         UPDATE e SET d = NULL
         DELETE FROM f
         DROP TABLE d
         CREATE TABLE d(id INTEGER PRIMARY KEY)
         !INSERT INTO e VALUES (2)",
    )
    .await;
}

#[tokio::test]
async fn cascades_and_triggers_may_remove_the_children_later() {
    as_sqlite(
        "CREATE TABLE post(id TEXT PRIMARY KEY)
         CREATE TABLE reply(id INTEGER PRIMARY KEY, post REFERENCES post ON DELETE CASCADE, up REFERENCES reply)
         CREATE TABLE vote(post REFERENCES post ON DELETE CASCADE, reply REFERENCES reply)
         CREATE TABLE tag(post REFERENCES post, is_kept)
         CREATE TRIGGER untag AFTER DELETE ON post BEGIN DELETE FROM tag WHERE post = old.id AND NOT is_kept; END
         INSERT INTO post VALUES ('a'), ('b'), ('c'), ('d')
         INSERT INTO reply VALUES (1, 'a', NULL), (2, 'a', 1), (3, 'b', NULL), (4, 'c', 3), (5, 'c', 4)
         INSERT INTO vote VALUES ('a', 2), ('b', 3), ('c', 4)
         INSERT INTO tag VALUES ('a', 0), ('b', 0), ('d', 0), ('d', 1)",
        "DELETE FROM post WHERE id = 'a'
         !DELETE FROM post WHERE id = 'b'
         !DELETE FROM post WHERE id = 'd'
         DELETE FROM post WHERE id < 'd'",
    )
    .await;
}

#[tokio::test]
async fn an_update_is_judged_at_its_end() {
    as_sqlite(
        "CREATE TABLE d(id INTEGER PRIMARY KEY, up REFERENCES d)
         CREATE TABLE p(k INT UNIQUE)
         CREATE TABLE c(k REFERENCES p(k))
         INSERT INTO d VALUES (1, NULL), (2, 1), (3, 2)
         INSERT INTO p VALUES (2), (3)
         INSERT INTO c VALUES (2), (2), (2)",
        "UPDATE d SET id = id + 10, up = up + 10
         !UPDATE d SET id = id + 10
         UPDATE p SET k = k - 1
         !UPDATE p SET k = k - 1",
    )
    .await;
}

#[tokio::test]
async fn old_orphans_stop_nothing_and_excuse_no_new_one() {
    as_sqlite(
        &format!(
            "{TREE}
             PRAGMA foreign_keys = OFF
             INSERT INTO d VALUES (7, 99), (8, 99), (9, 99)
             PRAGMA foreign_keys = ON"
        ),
        "!DELETE FROM d WHERE id IN (1, 2)
         DELETE FROM d WHERE id < 4",
    )
    .await;
}

#[tokio::test]
async fn an_old_orphan_cannot_be_assigned_its_key_again() {
    as_sqlite(
        "CREATE TABLE p(id INTEGER PRIMARY KEY)
         CREATE TABLE c(p REFERENCES p, n)
         CREATE VIEW v AS SELECT * FROM c
         CREATE TRIGGER whole INSTEAD OF UPDATE ON v BEGIN UPDATE c SET p = new.p, n = new.n; END
         CREATE TABLE counts(n)
         CREATE TRIGGER part AFTER INSERT ON counts BEGIN UPDATE c SET n = new.n; END
         PRAGMA foreign_keys = OFF
         INSERT INTO c VALUES (7, 0)
         PRAGMA foreign_keys = ON",
        "!UPDATE c SET p = p
         !UPDATE v SET n = 1
         INSERT INTO counts VALUES (2)",
    )
    .await;
}

#[tokio::test]
async fn an_old_orphan_under_a_deferred_key_may_move_but_not_be_assigned_its_key() {
    let mut twins = Twins::new();
    twins
        .script(
            "CREATE TABLE p(id INTEGER PRIMARY KEY, k UNIQUE, n)
             CREATE TABLE c(id INTEGER PRIMARY KEY, k REFERENCES p(k) DEFERRABLE INITIALLY DEFERRED, n)
             PRAGMA foreign_keys = OFF
             INSERT INTO p VALUES (1, 1, 0)
             INSERT INTO c VALUES (1, 7, 0), (2, 8, 0), (3, 1, 0)
             PRAGMA foreign_keys = ON
             UPDATE c SET n = 1
             !UPDATE c SET k = k
             BEGIN
             UPDATE c SET id = id - 1
             UPDATE p SET n = 1
             COMMIT
             BEGIN
             DELETE FROM c WHERE k = 7
             INSERT INTO c VALUES (9, 7, 0)
             UPDATE p SET n = 2
             !COMMIT
             ROLLBACK
             BEGIN
             UPDATE c SET id = id + 10
             DELETE FROM p
             !COMMIT
             ROLLBACK",
        )
        .await;
    twins.replica_is_equal();
}

#[tokio::test]
async fn an_action_that_fails_in_a_trigger_under_or_ignore_leaves_no_orphan() {
    let setup = "CREATE TABLE p(u UNIQUE)
         CREATE TABLE c(u NOT NULL CHECK (u < 5) REFERENCES p(u) ON UPDATE CASCADE ON DELETE SET NULL)
         INSERT INTO p VALUES (1)
         INSERT INTO c VALUES (1)
         CREATE TABLE changes(u)
         CREATE TRIGGER change AFTER INSERT ON changes BEGIN UPDATE p SET u = new.u; END
         CREATE TABLE outer_changes(u)
         CREATE TRIGGER pass AFTER INSERT ON outer_changes BEGIN INSERT OR IGNORE INTO changes VALUES (new.u); END
         CREATE TABLE removals(u)
         CREATE TRIGGER remove AFTER INSERT ON removals BEGIN DELETE FROM p; END";
    let script = "!INSERT OR IGNORE INTO changes VALUES (5)
         !INSERT INTO outer_changes VALUES (5)
         !INSERT OR IGNORE INTO removals VALUES (1)
         INSERT OR IGNORE INTO changes VALUES (2)
         INSERT INTO outer_changes VALUES (3)";
    as_sqlite(setup, script).await;
}

#[tokio::test]
async fn a_child_that_holds_its_key_as_text_keeps_its_parent() {
    let setup = "CREATE TABLE p(id INTEGER PRIMARY KEY, n INT UNIQUE)
        CREATE TABLE untyped(p UNIQUE REFERENCES p)
        CREATE TABLE padded(p TEXT UNIQUE REFERENCES p)
        CREATE TABLE by_number(n REFERENCES p(n) ON DELETE CASCADE)
        CREATE TABLE requests(p)
        CREATE TRIGGER removal AFTER INSERT ON requests BEGIN DELETE FROM p WHERE id = NEW.p; END
        INSERT INTO p VALUES (1, 10), (2, 20), (3, 30), (4, 40)
        INSERT INTO untyped VALUES ('1')
        INSERT INTO padded VALUES ('02')
        INSERT INTO by_number VALUES ('30')";
    let script = "!DELETE FROM p WHERE id = 1
        !UPDATE p SET id = 9 WHERE id = 2
        !DELETE FROM p WHERE id = 3
        !INSERT INTO requests VALUES (1)
        !REPLACE INTO p VALUES (9, 20)
        !DROP TABLE p
        UPDATE p SET n = 11 WHERE id = 1
        INSERT INTO requests VALUES (4)";
    as_sqlite(setup, script).await;
}

#[tokio::test]
async fn actions_apply_to_children_that_hold_a_row_id_as_text() {
    for when in ["", "DEFERRABLE INITIALLY DEFERRED"] {
        let setup = format!(
            "CREATE TABLE p(id INTEGER PRIMARY KEY)
            CREATE TABLE a(id INTEGER PRIMARY KEY, p REFERENCES p ON DELETE CASCADE ON UPDATE CASCADE {when})
            CREATE TABLE b(p TEXT DEFAULT 3 REFERENCES p ON DELETE SET NULL ON UPDATE SET DEFAULT {when})
            CREATE TABLE below(a BLOB REFERENCES a ON DELETE CASCADE)
            CREATE INDEX b_p ON b(p)
            INSERT INTO p VALUES (1), (2), (3)
            INSERT INTO a VALUES (1, '1'), (2, 1), (3, '2'), (4, '3')
            INSERT INTO b VALUES ('01'), ('1'), ('2.0')
            INSERT INTO below VALUES ('1'), (2), ('4')"
        );
        let script = "DELETE FROM p WHERE id = 1 RETURNING id
            SELECT changes()
            UPDATE p SET id = 7 WHERE id = 2
            CREATE TABLE later(x)
            SELECT count(*) FROM sqlite_schema WHERE type = 'trigger'";
        as_sqlite(&setup, script).await;
    }
}

#[tokio::test]
async fn or_fail_keeps_no_orphan() {
    as_sqlite(
        "CREATE TABLE p(id INTEGER PRIMARY KEY)
         CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES p)
         INSERT INTO p VALUES (1)",
        "!INSERT OR FAIL INTO c VALUES (1, 7), (1, 1)
         !insert /* a */ or fail into c values (1, 7), (1, 7)
         !/* a */ INSERT OR/**/FAIL INTO c VALUES (1, 7), (1, 7)
         !WITH v(n) AS (SELECT replace('7', 'a', 'b'))INSERT OR FAIL INTO c SELECT 1, 7 FROM v UNION ALL SELECT 1, 7
         !INSERT OR FAIL INTO c VALUES (1, 1), (1, 1)
         INSERT OR FAIL INTO c VALUES (2, 1)",
    )
    .await;
}

#[tokio::test]
async fn the_children_of_a_replaced_row_excuse_no_orphan() {
    as_sqlite(
        "CREATE TABLE q(id INTEGER PRIMARY KEY)
         CREATE TABLE p(id INTEGER PRIMARY KEY, q REFERENCES q)
         CREATE TABLE c(p REFERENCES p)
         CREATE INDEX c_p ON c(p)
         INSERT INTO q VALUES (1)
         INSERT INTO p VALUES (4, NULL), (5, NULL)
         INSERT INTO c VALUES (4), (4)",
        "!REPLACE INTO p VALUES (4, 9), (5, NULL)
         !/* a */ REPLACE INTO p VALUES (4, 9), (5, NULL)
         !INSERT /* a */ OR REPLACE INTO p VALUES (4, 9), (5, NULL)
         INSERT OR REPLACE INTO p VALUES (4, 1), (5, NULL)",
    )
    .await;
}

#[tokio::test]
async fn commit_sees_every_child_of_a_deferred_key() {
    let mut twins = Twins::new();
    let script = "CREATE TABLE p(id INTEGER PRIMARY KEY)
        CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES p DEFERRABLE INITIALLY DEFERRED, up REFERENCES c)
        CREATE INDEX c_p ON c(p)
        INSERT INTO p VALUES (1), (2)
        INSERT INTO c VALUES (1, 1, NULL), (2, 1, NULL), (3, 1, 2), (4, 2, NULL), (5, 2, 4)
        BEGIN
        DELETE FROM p WHERE id = 1
        DELETE FROM c WHERE id = 1
        !COMMIT
        DELETE FROM c WHERE p = 1
        COMMIT
        BEGIN
        DELETE FROM p
        DELETE FROM c
        COMMIT
        BEGIN
        INSERT INTO p VALUES (3)
        COMMIT
        !INSERT INTO c VALUES (1, 1, NULL)";
    twins.script(script).await;
    twins.replica_is_equal();
}

#[tokio::test]
async fn commit_finds_the_children_of_many_parents_with_or_without_an_index() {
    for (parent, child, index) in [
        ("INTEGER PRIMARY KEY", "INTEGER", "p"),
        ("INTEGER PRIMARY KEY", "INTEGER", "id"),
        ("INTEGER PRIMARY KEY", "", "p"),
        ("TEXT COLLATE NOCASE PRIMARY KEY", "TEXT", "p"),
    ] {
        let script = format!(
            "CREATE TABLE p(k {parent})
             CREATE TABLE c(id INTEGER PRIMARY KEY, p {child} REFERENCES p DEFERRABLE INITIALLY DEFERRED)
             CREATE INDEX i ON c({index})
             INSERT INTO p VALUES (1), (2), (3), (4), (5), (6), (7), (8)
             INSERT INTO c VALUES (1, 1), (2, 7), (3, 7), (4, NULL)
             BEGIN
             DELETE FROM p WHERE rowid > 1
             DELETE FROM c WHERE id = 2
             !COMMIT
             !COMMIT
             DELETE FROM c WHERE id = 3
             COMMIT"
        );
        let mut twins = Twins::new();
        twins.script(&script).await;
        twins.replica_is_equal();
    }
}

/// A scan for each parent would read 600 million rows, which the time limit of a write does not allow.
#[tokio::test]
async fn commit_scans_a_child_table_once_for_all_deleted_parents() {
    let node = Node::start();
    let mut session = node.session();
    for sql in [
        "CREATE TABLE p(id INTEGER PRIMARY KEY)",
        "CREATE TABLE c(x REFERENCES p DEFERRABLE INITIALLY DEFERRED)",
        "CREATE INDEX c_x ON c(x)",
        "INSERT INTO p SELECT value FROM generate_series(1, 20000)",
        "INSERT INTO c SELECT 1 FROM generate_series(1, 30000)",
        "DELETE FROM p WHERE id > 1",
    ] {
        ok(&mut session, sql).await;
    }
    assert_eq!(integer(&mut session, "SELECT count(*) FROM p").await, 1);
}

#[tokio::test]
async fn a_trigger_may_insert_the_parent_beforehand_or_under_a_deferred_key() {
    as_sqlite(
        "CREATE TABLE p(id INTEGER PRIMARY KEY)
         CREATE TABLE c(x REFERENCES p)
         CREATE TABLE d(x REFERENCES p DEFERRABLE INITIALLY DEFERRED)
         CREATE TRIGGER g BEFORE INSERT ON c BEGIN INSERT INTO p VALUES (new.x); END
         CREATE TRIGGER h AFTER INSERT ON d BEGIN INSERT INTO p VALUES (new.x); END",
        "INSERT INTO c VALUES (7)
         INSERT INTO d VALUES (8)",
    )
    .await;
}

#[tokio::test]
async fn a_trigger_may_resolve_the_violation_of_a_single_row_afterwards() {
    as_sqlite(
        "CREATE TABLE p(id INTEGER PRIMARY KEY)
         CREATE TABLE c(id INTEGER PRIMARY KEY AUTOINCREMENT, x REFERENCES p ON DELETE RESTRICT)
         CREATE TABLE job(x)
         CREATE TRIGGER made AFTER INSERT ON c WHEN new.x < 10 BEGIN INSERT OR IGNORE INTO p VALUES (new.x); END
         CREATE TRIGGER gone AFTER INSERT ON c WHEN new.x = 11 BEGIN DELETE FROM c WHERE id = new.id; END
         CREATE TRIGGER run AFTER INSERT ON job BEGIN INSERT INTO c(x) VALUES (new.x); INSERT INTO p VALUES (20); END",
        "INSERT INTO c(x) VALUES (7) RETURNING id
         SELECT last_insert_rowid(), changes()
         !INSERT INTO c(x) VALUES (10)
         INSERT INTO c(x) VALUES (11)
         !INSERT INTO job VALUES (21)
         INSERT INTO job VALUES (20)
         !DELETE FROM p WHERE id = 7
         !INSERT INTO c(x) VALUES (10)
         !UPDATE c SET x = 10",
    )
    .await;
}

#[tokio::test]
async fn a_constraint_declared_on_conflict_fail_keeps_no_orphan() {
    for columns in [
        "u UNIQUE ON CONFLICT FAIL NOT NULL ON CONFLICT FAIL",
        "u INTEGER PRIMARY KEY ON CONFLICT FAIL",
        "u, UNIQUE (u) ON CONFLICT FAIL",
    ] {
        as_sqlite(
            &format!(
                "CREATE TABLE p(id INTEGER PRIMARY KEY)
                 CREATE TABLE c(p REFERENCES p, {columns})
                 INSERT INTO p VALUES (1)"
            ),
            "!INSERT INTO c VALUES (7, 1), (1, 1)
             !INSERT INTO c VALUES (1, 1), (1, 2), (1, 2)
             !UPDATE c SET p = 7, u = 5
             INSERT INTO c VALUES (1, 3)",
        )
        .await;
    }
}

#[tokio::test]
async fn a_parent_that_replace_brings_back_excuses_no_other_that_it_deletes() {
    as_sqlite(
        "CREATE TABLE p(id INTEGER PRIMARY KEY, u TEXT UNIQUE)
         CREATE TABLE c(p INT REFERENCES p, u TEXT REFERENCES p(u))
         CREATE TABLE job(id, u)
         CREATE TABLE task(id, u)
         CREATE INDEX c_p ON c(p)
         CREATE INDEX c_u ON c(u)
         CREATE TRIGGER own AFTER INSERT ON job BEGIN REPLACE INTO p VALUES (new.id, new.u); END
         CREATE TRIGGER inherited AFTER INSERT ON task BEGIN INSERT INTO p VALUES (new.id, new.u); END
         INSERT INTO p VALUES (1, 'a'), (2, 'b'), (3, 'c')
         INSERT INTO c VALUES (1, NULL), (1, NULL), (1, NULL), (2, NULL)",
        "!REPLACE INTO p VALUES (1, 'b')
         !INSERT INTO job VALUES (1, 'b')
         !REPLACE INTO task VALUES (1, 'b')
         REPLACE INTO p VALUES (1, 'c')
         INSERT INTO c VALUES (NULL, 'c')
         !REPLACE INTO p VALUES (1, 'z')
         INSERT INTO job VALUES (1, 'c')
         REPLACE INTO task VALUES (2, 'y')",
    )
    .await;
}

#[tokio::test]
async fn commit_finds_orphans_whatever_the_transaction_did_to_the_schema() {
    for (change, child) in [
        ("CREATE TABLE other(a)", "c"),
        ("CREATE INDEX by_id ON c(id, p)", "c"),
        ("ALTER TABLE c ADD COLUMN z", "c"),
        ("ALTER TABLE p RENAME COLUMN id TO k", "c"),
        ("ALTER TABLE p RENAME TO q", "c"),
        ("ALTER TABLE c RENAME TO d", "d"),
    ] {
        let script = format!(
            "CREATE TABLE p(id INTEGER PRIMARY KEY)
             CREATE TABLE c(id INTEGER PRIMARY KEY, p INT REFERENCES p DEFERRABLE INITIALLY DEFERRED)
             CREATE INDEX c_p ON c(p)
             INSERT INTO p VALUES (1), (2)
             PRAGMA foreign_keys = OFF
             INSERT INTO c VALUES (1, 1), (2, 1), (3, 1), (4, 2), (5, 99)
             PRAGMA foreign_keys = ON
             BEGIN
             DELETE FROM p WHERE id = 1
             DELETE FROM c WHERE id = 1
             {change}
             !COMMIT
             DELETE FROM {child} WHERE p = 1
             COMMIT"
        );
        let mut twins = Twins::new();
        twins.script(&script).await;
        twins.replica_is_equal();
    }
}

#[tokio::test]
async fn a_column_is_dropped_with_its_key_and_nothing_else() {
    as_sqlite(
        "CREATE TABLE team(id INTEGER PRIMARY KEY)
         CREATE TABLE Card(id INTEGER PRIMARY KEY AUTOINCREMENT, title TEXT UNIQUE DEFAULT 'a, (b', team INTEGER CONSTRAINT named REFERENCES team(id) ON DELETE CASCADE NOT NULL, Owner REFERENCES team, price DECIMAL(10, 2) CHECK (price > 0))
         CREATE TABLE note(card REFERENCES Card ON DELETE CASCADE, team REFERENCES team, body, other, FOREIGN KEY (other) REFERENCES team)
         CREATE TABLE log(what)
         CREATE INDEX by_price ON Card(price) WHERE price > 1
         CREATE INDEX by_owner ON Card(Owner)
         CREATE VIEW titles AS SELECT title FROM Card
         CREATE TRIGGER one AFTER INSERT ON Card BEGIN INSERT INTO log VALUES ('one'); END
         CREATE TRIGGER two AFTER INSERT ON Card BEGIN INSERT INTO log VALUES ('two'); END
         INSERT INTO team VALUES (1)
         INSERT INTO Card VALUES (3, 'x', 1, 1, 1.5), (9, 'y', 1, NULL, 2)
         DELETE FROM Card WHERE id = 9
         INSERT INTO note(rowid, card, team, body) VALUES (5, 3, 1, '01'), (8, 3, 1, 2.0)",
        "ALTER TABLE card DROP COLUMN team
         !ALTER TABLE Card DROP COLUMN Owner
         DROP INDEX by_owner
         ALTER TABLE Card DROP COLUMN Owner
         ALTER TABLE note DROP COLUMN team
         !ALTER TABLE note DROP COLUMN other
         INSERT INTO Card(price) VALUES (4)
         !INSERT INTO Card(title, price) VALUES ('z', 0)
         !INSERT INTO note(card) VALUES (77)
         SELECT * FROM titles ORDER BY 1
         SELECT sql FROM sqlite_schema WHERE name <> 'sqlite_sequence' ORDER BY name
         SELECT type, name, tbl_name FROM sqlite_schema ORDER BY name
         DELETE FROM team
         DELETE FROM Card WHERE id = 3",
    )
    .await;
}

#[tokio::test]
async fn a_view_follows_a_column_of_a_table_that_it_also_reads_under_an_alias() {
    as_sqlite(
        "CREATE TABLE t(a, b)
         CREATE TABLE u(a)
         CREATE VIEW v AS SELECT t.a AS one, x.a AS other FROM t, t x WHERE t.a < x.a
         CREATE VIEW w AS SELECT \"t\".\"a\", u.a AS ua FROM t y JOIN t ON t.b = y.a, u
         CREATE VIEW above AS SELECT one FROM v, t WHERE a = 1
         INSERT INTO t VALUES (1, 2), (2, 1)
         INSERT INTO u VALUES (7)",
        "ALTER TABLE t RENAME COLUMN a TO z
         SELECT * FROM v
         SELECT z, ua FROM w ORDER BY 1
         SELECT * FROM above
         SELECT sql FROM sqlite_schema ORDER BY name",
    )
    .await;
}

#[tokio::test]
async fn a_rename_that_would_break_a_view_changes_nothing() {
    as_sqlite(
        "CREATE TABLE t(a, b)
         CREATE VIEW v AS WITH w AS (SELECT a FROM t) SELECT (SELECT a FROM w) AS n
         INSERT INTO t VALUES (1, 2)",
        "!ALTER TABLE t RENAME COLUMN a TO z
         SELECT * FROM v
         SELECT sql FROM sqlite_schema ORDER BY name",
    )
    .await;
}

#[tokio::test]
async fn tables_are_altered_beside_triggers_with_row_values_and_with_tables() {
    as_sqlite(
        "CREATE TABLE t(a, b, spare)
         CREATE TABLE s(x, y, spare)
         CREATE TABLE log(what)
         CREATE TRIGGER pair AFTER INSERT ON t BEGIN INSERT INTO log SELECT (new.a, new.b) IN (SELECT x, y FROM s); END
         CREATE TRIGGER own AFTER UPDATE ON t BEGIN INSERT INTO log WITH w(n) AS (SELECT x FROM s) SELECT n FROM w; END
         INSERT INTO s VALUES (1, 2, 0)",
        "ALTER TABLE t RENAME COLUMN a TO c
         ALTER TABLE s RENAME COLUMN x TO z
         ALTER TABLE s RENAME TO r
         ALTER TABLE t RENAME TO q
         ALTER TABLE r DROP COLUMN spare
         ALTER TABLE q DROP COLUMN spare
         !ALTER TABLE r DROP COLUMN z
         INSERT INTO q VALUES (1, 2), (NULL, 2), (NULL, 3)
         UPDATE q SET b = 9 WHERE c = 1
         SELECT sql FROM sqlite_schema ORDER BY name",
    )
    .await;
}

#[tokio::test]
async fn not_null_may_follow_a_reference() {
    as_sqlite(
        "CREATE TABLE p(id INTEGER PRIMARY KEY)
         INSERT INTO p VALUES (1)",
        "CREATE TABLE c(a REFERENCES p NOT NULL, b REFERENCES p(id) ON DELETE SET NULL ON UPDATE NO ACTION MATCH SIMPLE NOT NULL, c REFERENCES p DEFAULT 1 NOT NULL)
         ALTER TABLE c ADD COLUMN d REFERENCES p ON DELETE CASCADE NOT DEFERRABLE
         !CREATE TABLE e(a REFERENCES p NOT NULL, )
         !INSERT INTO c(a) VALUES (1)
         !INSERT INTO c(a, b) VALUES (2, 1)
         INSERT INTO c(a, b) VALUES (1, 1)
         ALTER TABLE c DROP COLUMN d
         ALTER TABLE c DROP COLUMN a
         !INSERT INTO c DEFAULT VALUES",
    )
    .await;
}

#[tokio::test]
async fn a_key_may_name_its_parents_columns_in_any_order() {
    as_sqlite(
        "CREATE TABLE c(x INT, y INT, FOREIGN KEY (y, x) REFERENCES p(b, a) ON DELETE CASCADE)
         CREATE TABLE p(a INT, b INT)
         CREATE UNIQUE INDEX p_key ON p(a, b)
         INSERT INTO p VALUES (1, 2), (3, 4)",
        "INSERT INTO c VALUES (1, 2), (3, 4)
         !INSERT INTO c VALUES (2, 1)
         !UPDATE p SET a = 5 WHERE a = 1
         ALTER TABLE c ADD COLUMN z
         SELECT \"from\", \"to\" FROM pragma_foreign_key_list('c')
         UPDATE c SET x = 3, y = 4 WHERE x = 1
         DELETE FROM p WHERE a = 1
         DROP TABLE p",
    )
    .await;
}

#[tokio::test]
async fn in_a_group_each_statement_is_judged_by_itself() {
    let mut twins = Twins::new();
    twins.script(TREE).await;
    let outcomes = twins.node.run_together(&[
        "INSERT INTO d VALUES (10, NULL), (11, 10)",
        "DELETE FROM d WHERE id < 3",
        "DELETE FROM d WHERE id < 4",
        "INSERT INTO d VALUES (12, 1)",
        "DELETE FROM d WHERE id = 10",
    ]);
    let outcomes = outcomes.await;
    assert_eq!(outcomes[2].as_ref().unwrap().changes, 3);
    assert_eq!(
        [1, 3, 4].map(|i| code(&outcomes[i])),
        [ErrorCode::ForeignKey; 3]
    );
    let sum = integer(&mut twins.session, "SELECT sum(id) FROM d").await;
    assert_eq!(sum, 21);
    twins.replica_is_equal();
}

#[tokio::test]
async fn keys_hold_after_a_second_run_that_failed_or_ran_out_of_time() {
    let node = Node::start_with(|options| options.write_time_max = Duration::from_secs(2));
    let mut session = node.session();
    for sql in TREE.lines().chain([
        "CREATE TABLE p AS SELECT value AS id FROM generate_series(1, 20000)",
        // The engine refuses at the end of the first command, so only the second run reaches the others.
        "CREATE TRIGGER t AFTER DELETE ON p BEGIN
             DELETE FROM d;
             SELECT json('{' || old.id) WHERE old.id = 1;
             SELECT sum(a.id + b.id) FROM p a, (SELECT id FROM p LIMIT 5) b;
         END",
    ]) {
        ok(&mut session, sql).await;
    }
    for (rows, error) in [
        ("id = 1", ErrorCode::Error),
        ("id > 1", ErrorCode::Interrupt),
    ] {
        let delete = format!("DELETE FROM p WHERE {rows}");
        assert_eq!(code(&run(&mut session, &delete).await), error);
        assert_eq!(integer(&mut session, "SELECT count(*) FROM d").await, 3);
        for sql in ["INSERT INTO d VALUES (7, 9)", "DELETE FROM d WHERE id = 1"] {
            assert_eq!(code(&run(&mut session, sql).await), ErrorCode::ForeignKey);
        }
    }
}

#[tokio::test]
async fn a_statement_that_picks_other_rows_at_each_run_leaves_no_orphan() {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, TREE.lines().next().unwrap()).await;
    let pairs = "INSERT OR IGNORE INTO d SELECT value, iif(value % 2, NULL, value - 1) \
                 FROM generate_series(1, 8)";
    for _ in 0..100 {
        ok(&mut session, pairs).await;
        let outcome = run(&mut session, "DELETE FROM d WHERE random() % 3 = 0").await;
        assert!(outcome.is_ok() || code(&outcome) == ErrorCode::ForeignKey);
        let orphans = ok(&mut session, "PRAGMA foreign_key_check").await.rows;
        assert!(orphans.is_empty(), "{orphans:?}");
    }
}
