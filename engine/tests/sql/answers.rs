//! Statements that the engine alone answers otherwise than SQLite, asked through a session and of
//! SQLite itself. Values are compared with their types, and the names of the columns too.

use std::sync::Arc;

use rusqlite::types::ValueRef;
use tidegate_engine::ErrorCode;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Error, Params, Session, Value};
use tokio::runtime::Runtime;

/// A node and a SQLite that are told the same.
struct Both {
    _dir: tempfile::TempDir,
    runtime: Runtime,
    engine: Arc<Engine>,
    session: Session,
    sqlite: rusqlite::Connection,
}

/// Column names and rows.
type Answer = (Vec<String>, Vec<Vec<Value>>);

impl Both {
    fn with(schema: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let engine = Engine::open(patient_options(dir.path())).unwrap();
        engine.start_primary("n1", "test").unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        let session = engine.session();
        let sqlite = rusqlite::Connection::open_in_memory().unwrap();
        let mut both = Self {
            _dir: dir,
            runtime,
            engine,
            session,
            sqlite,
        };
        both.run(schema);
        both
    }

    /// Runs a script on both.
    fn run(&mut self, script: &str) {
        let session = &mut self.session;
        let ran = self.runtime.block_on(session.execute_script(script));
        ran.unwrap_or_else(|error| panic!("{script}\n  fails: {error}"));
        self.sqlite.execute_batch(script).unwrap();
    }

    fn ask(&mut self, sql: &str, params: &[Value]) -> Result<Answer, Error> {
        let params = Params::positional(params.iter().cloned());
        let asked = self.session.execute(sql, params, true);
        let result = self.runtime.block_on(asked)?;
        let names = result.columns.into_iter().map(|c| c.name).collect();
        Ok((names, result.rows))
    }

    fn ask_sqlite(&self, sql: &str, params: &[Value]) -> Answer {
        let mut statement = self.sqlite.prepare(sql).unwrap();
        let names: Vec<String> = statement
            .column_names()
            .iter()
            .map(|n| (*n).into())
            .collect();
        let params = params.iter().map(|value| match value {
            Value::Null => rusqlite::types::Value::Null,
            Value::Integer(i) => (*i).into(),
            Value::Real(r) => (*r).into(),
            Value::Text(t) => t.clone().into(),
            Value::Blob(b) => b.clone().into(),
        });
        let mut found = statement.query(rusqlite::params_from_iter(params)).unwrap();
        let mut rows = Vec::new();
        while let Some(row) = found.next().unwrap() {
            let value = |i| match row.get_ref(i).unwrap() {
                ValueRef::Null => Value::Null,
                ValueRef::Integer(i) => Value::Integer(i),
                ValueRef::Real(r) => Value::Real(r),
                ValueRef::Text(t) => Value::Text(String::from_utf8(t.to_vec()).unwrap()),
                ValueRef::Blob(b) => Value::Blob(b.to_vec()),
            };
            rows.push((0..names.len()).map(value).collect());
        }
        (names, rows)
    }

    /// Asks both and compares. Rows without ORDER BY may come in any order.
    fn same(&mut self, sql: &str) {
        self.same_with(sql, &[]);
    }

    fn same_with(&mut self, sql: &str, params: &[Value]) {
        let mut ours = self
            .ask(sql, params)
            .unwrap_or_else(|error| panic!("{sql}\n  fails: {error}"));
        let mut theirs = self.ask_sqlite(sql, params);
        if !sql.contains("ORDER BY") {
            for rows in [&mut ours.1, &mut theirs.1] {
                rows.sort_by_key(|row| format!("{row:?}"));
            }
        }
        assert_eq!(ours, theirs, "{sql}");
    }

    /// Changes rows on both and compares the table.
    fn same_after(&mut self, sql: &str, table: &str) {
        self.run(sql);
        self.same(&format!("SELECT rowid, * FROM {table} ORDER BY rowid"));
    }

    fn refusal(&mut self, sql: &str) -> &'static str {
        match self.ask(sql, &[]) {
            Err(Error::Refused { reason, .. }) => reason,
            other => panic!("{sql}\n  is not refused: {other:?}"),
        }
    }
}

impl Drop for Both {
    fn drop(&mut self) {
        self.engine.shutdown();
    }
}

const VISITS: &str = "
    CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT COLLATE NOCASE, city TEXT);
    CREATE TABLE visit (person INTEGER, at TEXT, room TEXT, cost INTEGER);
    INSERT INTO person VALUES (1, 'Ann', 'x'), (2, 'bob', 'y'), (3, 'Zoe', 'x');
    INSERT INTO visit VALUES (1, '2024-01-01', 'a', 5), (1, '2024-03-01', 'b', 1),
        (1, '2024-02-01', 'c', 9), (2, '2024-04-01', 'd', 2), (2, '2024-05-01', 'e', 7),
        (3, NULL, 'f', NULL);";

#[test]
fn columns_beside_max_and_min_come_from_the_row_that_has_it() {
    let mut both = Both::with(VISITS);
    for sql in [
        "SELECT person, max(at), room FROM visit GROUP BY person",
        "SELECT person, min(at) AS first, room, count(*) FROM visit WHERE room > 'a' GROUP BY 1",
        "SELECT max(at), room FROM visit",
        "SELECT max(at), room FROM visit WHERE person = 99",
        "SELECT *, max(at) FROM visit GROUP BY person",
        "SELECT v.*, max(v.cost) AS m FROM visit v GROUP BY v.person HAVING m > 1 ORDER BY m DESC",
        "SELECT room FROM visit GROUP BY person HAVING max(at) > '2024-03-15'",
        "SELECT person, room FROM visit GROUP BY person ORDER BY max(cost) DESC LIMIT 2",
        "SELECT upper(room) || person, max(at) FROM visit GROUP BY person",
        "SELECT person, max(at) FILTER (WHERE cost < 8), room FROM visit GROUP BY person",
        "SELECT person, max(at), (SELECT name FROM person WHERE id = visit.cost) FROM visit GROUP BY person",
        "SELECT p.name, max(v.at), v.room FROM person p JOIN visit v ON v.person = p.id GROUP BY p.id",
        "SELECT p.city, max(p.name), p.id FROM person p GROUP BY p.city",
        "SELECT p.name, max(v.at), v.room FROM person p LEFT JOIN visit v ON v.person = p.id AND v.cost > 4 GROUP BY p.id",
        "SELECT id, (SELECT room FROM (SELECT max(at), room FROM visit WHERE person = p.id)) AS last FROM person p",
        "SELECT person, max(at), room, row_number() OVER (ORDER BY max(at)) AS n FROM visit GROUP BY person",
        "WITH late AS (SELECT * FROM visit WHERE at > '2024-01-15') SELECT person, max(at), room FROM late GROUP BY person",
        "SELECT p.*, max(v.at) FROM person p LEFT JOIN visit v ON v.person = p.id GROUP BY p.id",
        "SELECT *, min(cost) FROM (SELECT person, cost, room FROM visit) GROUP BY person",
        "SELECT name, max(cost), room FROM (SELECT id AS person, name FROM person) JOIN visit USING (person) GROUP BY person",
        "SELECT * FROM (SELECT person, max(at), room, cost FROM visit GROUP BY person) WHERE cost = '7'",
        "SELECT person AS who, max(at), room FROM visit WHERE who > 1 GROUP BY who",
        "SELECT count(*) FROM (SELECT person AS who, max(at) FROM visit GROUP BY who)",
        "SELECT room FROM (SELECT lower(person) AS who, max(at), room FROM visit GROUP BY who)",
    ] {
        both.same(sql);
    }
}

#[test]
fn parameters_keep_their_numbers_in_a_rewritten_statement() {
    let mut both = Both::with(VISITS);
    let text = |text: &str| Value::Text(text.into());
    both.same_with(
        "SELECT ? AS a, person, max(at || ?), room, ? AS b FROM visit WHERE cost > ? GROUP BY person",
        &[text("one"), text("x"), text("two"), Value::Integer(1)],
    );
    both.same_with(
        "SELECT ? AS a, id FROM person WHERE (name, ?) NOT IN (SELECT room, ? FROM visit) AND id > ?",
        &[text("one"), text("x"), text("x"), Value::Integer(1)],
    );
}

#[test]
fn what_is_written_comes_from_the_row_that_has_the_maximum() {
    let mut both = Both::with(VISITS);
    both.run("CREATE TABLE last (person INTEGER PRIMARY KEY, at TEXT, room TEXT)");
    both.same_after(
        "INSERT INTO last SELECT person, max(at), room FROM visit GROUP BY person",
        "last",
    );
    both.same_after(
        "INSERT INTO last SELECT person, max(cost), room FROM visit WHERE true GROUP BY person
             ON CONFLICT (person) DO UPDATE SET at = excluded.at, room = excluded.room",
        "last",
    );
    both.same_after(
        "UPDATE person SET city = (SELECT room FROM (SELECT max(at), room FROM visit v WHERE v.person = person.id))",
        "person",
    );
    both.run("CREATE TABLE copy AS SELECT person, max(at) AS at, room FROM visit GROUP BY person");
    both.same("SELECT * FROM copy");
}

#[test]
fn a_view_is_answered_like_the_select_in_it_and_keeps_its_text() {
    let mut both = Both::with(VISITS);
    both.run(
        "CREATE VIEW latest AS SELECT person, max(at) AS at, room FROM visit GROUP BY person;
         CREATE VIEW rooms (who, place) AS SELECT person, room FROM latest;
         CREATE VIEW named (who, at, place) AS SELECT person, max(at), room FROM visit GROUP BY person;",
    );
    for sql in [
        "SELECT * FROM latest",
        "SELECT * FROM rooms",
        "SELECT place, who FROM named AS n WHERE n.who > 1",
        "SELECT name FROM person WHERE id IN (SELECT who FROM rooms WHERE place = 'e')",
        "WITH x AS (SELECT who FROM rooms) SELECT count(*) FROM x JOIN latest ON person = who",
    ] {
        both.same(sql);
    }
    let stored = "SELECT sql FROM sqlite_schema WHERE name = 'latest'";
    let (_, rows) = both.ask(stored, &[]).unwrap();
    assert!(!format!("{rows:?}").contains("_tidegate_"), "{rows:?}");
    let taken = "WITH visit AS (SELECT 1) SELECT * FROM latest";
    assert_eq!(both.refusal(taken), "view_beside_with");
}

#[test]
fn a_view_gives_its_columns_the_names_that_they_were_given() {
    let mut both = Both::with("CREATE TABLE va (a, b); INSERT INTO va VALUES (1, 2)");
    both.run(
        "CREATE VIEW vv AS SELECT va.*, 'extra' AS extra FROM va;
         CREATE VIEW vs AS SELECT *, a + b AS total, 'x' FROM va;
         CREATE VIEW vp (p, q) AS SELECT * FROM va;
         CREATE VIEW vq (p, q, r) AS SELECT *, 3 FROM va;",
    );
    for sql in [
        "SELECT extra FROM vv",
        "SELECT * FROM vv",
        "SELECT total, a FROM vs",
        "SELECT * FROM vs",
        "SELECT p, q FROM vp",
        "SELECT * FROM vp",
        "SELECT r, q FROM vq",
        "SELECT name FROM pragma_table_info('vv')",
        "SELECT name FROM pragma_table_info('vp')",
    ] {
        both.same(sql);
    }
}

const TREE: &str = "
    CREATE TABLE n (id INTEGER PRIMARY KEY, parent TEXT, name TEXT COLLATE NOCASE);
    INSERT INTO n VALUES (1, NULL, 'a'), (2, '1', 'B'), (3, '2', 'c'), (4, '02', 'd'), (5, 'x', 'e');";

#[test]
fn a_recursive_table_compares_as_its_columns_were_declared() {
    let mut both = Both::with(TREE);
    for sql in [
        "WITH RECURSIVE w (i) AS (SELECT id FROM n WHERE id = 1 UNION ALL SELECT n.id FROM n JOIN w ON n.parent = w.i) SELECT i FROM w",
        "WITH RECURSIVE w AS (SELECT id, parent FROM n WHERE id = 3 UNION SELECT n.id, n.parent FROM n, w WHERE w.parent = n.id) SELECT * FROM w",
        "WITH RECURSIVE w (i, d) AS (SELECT id, 0 FROM n WHERE id = 1 UNION ALL SELECT n.id, d + 1 FROM w JOIN n ON n.parent = i WHERE i <> '7' AND d < 5) SELECT i, d FROM w",
        "WITH RECURSIVE w (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM w WHERE i < 4) SELECT i, (SELECT count(*) FROM n WHERE parent = i) FROM w",
        "WITH RECURSIVE w (i) AS (VALUES (1) UNION ALL SELECT n.id FROM w, n WHERE n.parent = w.i) SELECT i FROM w",
    ] {
        both.same(sql);
    }
    both.same_with(
        "WITH RECURSIVE w (i) AS (SELECT id FROM n WHERE id = 1 UNION ALL SELECT n.id FROM n JOIN w ON n.id = w.i + 1 WHERE w.i <> ?) SELECT i FROM w",
        &[Value::Text("3".into())],
    );
}

#[test]
fn a_text_key_is_found_by_the_number_of_a_subquery() {
    let mut both = Both::with(
        "CREATE TABLE p (id INTEGER PRIMARY KEY, a INTEGER); INSERT INTO p VALUES (1, 2), (2, 5);
         CREATE TABLE r (id TEXT PRIMARY KEY, n INTEGER); INSERT INTO r VALUES ('2', 2), ('10', 10);
         CREATE TABLE u (id UNIQUE, n); INSERT INTO u VALUES ('2', 2), (2, 3), ('02', 4);",
    );
    for sql in [
        "SELECT n FROM r WHERE id = (SELECT a FROM p WHERE id = 1)",
        "SELECT n FROM r WHERE (SELECT a FROM p WHERE id = 1) = r.id",
        "SELECT n FROM r WHERE id > (SELECT a FROM p WHERE id = 1)",
        "SELECT n FROM r WHERE id BETWEEN (SELECT a FROM p WHERE id = 1) AND (SELECT 9 + a FROM p WHERE id = 1)",
        "SELECT n FROM u WHERE id = (SELECT a FROM p WHERE id = 1)",
        "SELECT (SELECT n FROM r WHERE id = (SELECT q.a FROM p AS q WHERE q.id = p.id)) FROM p",
    ] {
        both.same(sql);
    }
    both.run("CREATE INDEX rn ON r (n); CREATE INDEX un ON u (n)");
    for sql in [
        "SELECT id, (SELECT count(*) FROM p x JOIN r ON r.n < 100 WHERE r.id = p.a) FROM p",
        "SELECT id, (SELECT count(*) FROM r WHERE r.id = p.a OR r.n = 10) FROM p",
        "SELECT p.id, r.n FROM p JOIN r ON r.id = p.a AND r.n < 100",
        "SELECT p.id, u.n FROM p LEFT JOIN u ON u.id = p.a AND u.n < 100",
    ] {
        both.same(sql);
    }
    both.same_after(
        "UPDATE r SET n = 7 WHERE id = (SELECT a FROM p WHERE id = 1)",
        "r",
    );
    both.same_after(
        "DELETE FROM r WHERE id = (SELECT a FROM p WHERE id = 1)",
        "r",
    );
}

#[test]
fn a_pair_with_null_is_in_no_list_and_not_outside_one() {
    let mut both = Both::with(
        "CREATE TABLE a (x, y, z); INSERT INTO a VALUES (NULL, 'z', 1), (NULL, 'q', 1), ('b', NULL, 1),
             ('c', NULL, 2), ('b', 'q', NULL), (NULL, NULL, 1), ('b', 'q', 1);
         CREATE TABLE s (x, y, z); INSERT INTO s VALUES ('b', 'q', 1), ('d', NULL, 3);
         CREATE TABLE c (id INTEGER PRIMARY KEY, done); INSERT INTO c VALUES (7, 1);
         CREATE TABLE p (id, done); INSERT INTO p VALUES (4, 0), (7, NULL), (7, 1);",
    );
    for sql in [
        "SELECT rowid FROM a WHERE (x, y) NOT IN (SELECT 'b', 'q')",
        "SELECT rowid FROM a WHERE (x, y) IN (SELECT x, y FROM s)",
        "SELECT rowid, (x, y) IN (SELECT x, y FROM s) AS v FROM a",
        "SELECT rowid, (x, y) NOT IN (SELECT x, y FROM s) AS v FROM a",
        "SELECT rowid, (x, y, z) NOT IN (SELECT * FROM s) AS v FROM a",
        "SELECT rowid, (x, y, z) IN (SELECT * FROM s) AS v FROM a",
        "SELECT rowid FROM a WHERE NOT (x, y) IN (VALUES ('b', 'q'), ('d', NULL))",
        "SELECT rowid FROM a WHERE (x, y) NOT IN (SELECT x, y FROM s WHERE 0)",
        "SELECT rowid FROM a WHERE (x, y) NOT IN (SELECT s.x, s.y FROM s WHERE s.z = a.z)",
        "SELECT z, count(*) FROM a GROUP BY z HAVING (z, count(*)) NOT IN (SELECT 1, 5)",
    ] {
        both.same(sql);
    }
    let four = "SELECT 1 FROM a WHERE (x, y, z, 1) NOT IN (SELECT *, 1 FROM s)";
    assert_eq!(both.refusal(four), "row_value_in");
    both.same_after(
        "DELETE FROM p WHERE (done, id) NOT IN (SELECT done, id FROM c)",
        "p",
    );
}

#[test]
fn a_pair_with_null_is_converted_as_each_of_its_members_would_be() {
    let mut both = Both::with(
        "CREATE TABLE a (t TEXT, i INTEGER, b, n); INSERT INTO a VALUES ('1', 1, '1', NULL), ('2', 2, 1, NULL);
         CREATE TABLE s (t TEXT, i INTEGER, b, n); INSERT INTO s VALUES ('1', 1, '1', 5);",
    );
    for left in ["t", "i", "b", "'1'", "1"] {
        for right in ["t", "i", "b", "'1'", "1"] {
            for (pair, columns) in [
                (format!("{left}, n"), format!("{right}, n")),
                (format!("n, {left}"), format!("n, {right}")),
            ] {
                let test = format!("({pair}) NOT IN (SELECT {columns} FROM s)");
                both.same(&format!("SELECT rowid, {test} AS v FROM a"));
                both.same(&format!("SELECT rowid FROM a WHERE {test}"));
            }
        }
    }
}

/// SQLite keeps the rows before the error there.
#[test]
fn or_ignore_is_undone_in_a_transaction_when_its_trigger_fails() {
    let mut both = Both::with(
        "CREATE TABLE t (a); CREATE TABLE u (id INTEGER PRIMARY KEY);
         CREATE TRIGGER copy AFTER INSERT ON t BEGIN INSERT INTO u VALUES (new.a); END;
         BEGIN; INSERT OR IGNORE INTO t VALUES (1), (1);",
    );
    for rows in ["(2), ('three')", "('three')"] {
        let failed = both.ask(&format!("INSERT OR IGNORE INTO t VALUES {rows}"), &[]);
        assert!(
            failed
                .unwrap_err()
                .to_string()
                .contains("datatype mismatch")
        );
    }
    both.run("COMMIT");
    both.same("SELECT * FROM t");
    both.same("SELECT * FROM u");
}

/// A connection keeps the queries of its searches.
#[test]
fn a_search_reads_the_present_table_of_its_name() {
    let mut both =
        Both::with("CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('one two')");
    let anew = |word: &str| {
        format!(
            "DROP TABLE f; CREATE TABLE {word} (a); CREATE VIRTUAL TABLE f USING fts5(a);
             INSERT INTO f VALUES ('none'), ('one {word}')"
        )
    };
    for step in [
        "INSERT INTO f VALUES ('one one')",
        &anew("three"),
        "BEGIN",
        &anew("four"),
        "ROLLBACK; BEGIN; CREATE TABLE padding (a)",
        &anew("five"),
        "COMMIT",
        "ALTER TABLE f RENAME TO g; CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('one')",
    ] {
        both.run(step);
        for _ in 0..4 {
            both.same("SELECT rowid, a, round(rank, 9) AS r FROM f('one') ORDER BY rank");
        }
    }
}

/// The oracle cannot judge these. The expected rows are those of SQLite 3.55.
#[test]
fn what_sqlite_3_51_gets_wrong_is_answered_as_by_later_versions() {
    let mut both = Both::with(
        "CREATE TABLE a (v INTEGER, r REAL AS (v) VIRTUAL, s AS (coalesce(r, 0)) STORED);
         INSERT INTO a VALUES (1), (2);
         CREATE TABLE p (id INTEGER PRIMARY KEY); INSERT INTO p VALUES (1);
         CREATE TABLE c (p INT REFERENCES p, d TEXT, code INT UNIQUE, PRIMARY KEY (p, d));
         INSERT INTO c VALUES (1, 'a', 1), (1, 'b', 2);",
    );
    let replace = "UPDATE OR REPLACE c SET p = p, d = d, code = 2 WHERE code = 1";
    both.ask(replace, &[]).unwrap();
    let reals = vec![Value::Real(2.0), Value::Real(1.0)];
    for (sql, expected) in [
        (
            "SELECT v FROM (SELECT v FROM a UNION ALL SELECT v FROM a RIGHT JOIN p) WHERE v = 2",
            vec![2.into(), 2.into()],
        ),
        ("SELECT r FROM a ORDER BY -v", reals.clone()),
        ("SELECT s FROM a ORDER BY -v", reals),
        ("SELECT d, code FROM c", vec!["a".into(), 2.into()]),
    ] {
        assert_eq!(both.ask(sql, &[]).unwrap().1.concat(), expected, "{sql}");
    }
}

#[test]
fn a_name_that_is_a_column_and_an_alias_means_the_column_but_in_order_by_alone() {
    let mut both = Both::with(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT, at TEXT);
         INSERT INTO t VALUES (1, 'B', '2024-01-01'), (2, 'b', '2024-02-01'), (3, 'A', '2023-01-01');",
    );
    for sql in [
        "SELECT lower(name) AS name, count(*) FROM t GROUP BY name HAVING name = 'b'",
        "SELECT strftime('%Y', at) AS at, count(*) FROM t GROUP BY at HAVING at > '2024-01-15'",
        "SELECT lower(name) AS name, count(*) AS n FROM t GROUP BY t.name HAVING n > 0 AND name <> 'A'",
        "SELECT -id AS id FROM t ORDER BY id",
        "SELECT -id AS id FROM t ORDER BY abs(id)",
        "SELECT -id AS id FROM t ORDER BY id + 0",
        "SELECT -id AS id, name FROM t ORDER BY id COLLATE NOCASE DESC",
        "SELECT upper(name) AS name FROM (SELECT id, name FROM t) GROUP BY name HAVING name = 'b'",
        "SELECT max(id) AS id, count(*) FROM t GROUP BY at > '2024' HAVING id < 3",
    ] {
        both.same(sql);
    }
}

#[test]
fn a_subquery_behind_a_right_join_sees_the_missing_row_as_missing() {
    let mut both = Both::with(
        "CREATE TABLE c (id INTEGER PRIMARY KEY, t); CREATE TABLE p (c, t); CREATE TABLE l (t);
         CREATE TABLE g (x); INSERT INTO c VALUES (1, 'ann'), (6, 'bob'); INSERT INTO p VALUES (6, NULL);
         INSERT INTO l VALUES ('ann'); INSERT INTO g VALUES ('z');",
    );
    for sql in [
        "SELECT c.t, g.x FROM p RIGHT JOIN c ON p.c = c.id LEFT JOIN g ON EXISTS (SELECT 1 FROM l WHERE p.c)",
        "SELECT * FROM p RIGHT JOIN c ON p.c = c.id LEFT JOIN g ON EXISTS (SELECT 1 FROM l WHERE p.c)",
        "SELECT c.t FROM p RIGHT JOIN c ON p.c = c.id AND 0 WHERE EXISTS (SELECT 1 FROM l JOIN g ON g.x > l.t WHERE l.t = c.t)",
        "SELECT * FROM g JOIN p ON g.x <> p.c RIGHT JOIN c ON p.c = c.id LEFT JOIN l ON EXISTS (SELECT 1 FROM l WHERE p.c)",
        "SELECT c.t, g.x FROM (SELECT p.c, c.id, c.t FROM p FULL JOIN c ON p.c = c.id) AS c LEFT JOIN g ON EXISTS (SELECT 1 FROM l WHERE c.c)",
    ] {
        both.same(sql);
    }
    let full = "SELECT 1 FROM p FULL JOIN c ON p.c = c.id LEFT JOIN g ON EXISTS (SELECT 1 FROM l WHERE p.c)";
    assert_eq!(both.refusal(full), "right_join_condition");
}

#[test]
fn a_nested_subquery_with_or_beside_a_right_join_is_answered() {
    let mut both = Both::with(
        "CREATE TABLE p (id INT PRIMARY KEY, n); CREATE TABLE t (id INT PRIMARY KEY, k INT, s); CREATE INDEX of_k ON t (k);
         INSERT INTO p VALUES (1, 1); INSERT INTO t VALUES (1, 5, 1), (7, 5, 1), (9, 2, 0);",
    );
    let nested =
        "(SELECT (SELECT count(*) FROM t c WHERE c.s AND (c.id < 5 OR c.k = 5)) AND p.n IS NULL)";
    both.same(&format!(
        "SELECT t.id FROM p RIGHT JOIN t ON p.id = 3 WHERE {nested}"
    ));
    both.same(&format!(
        "SELECT t.id FROM p FULL JOIN t ON p.id = t.k WHERE {nested}"
    ));
}

#[test]
fn a_with_table_is_found_in_the_condition_of_a_join() {
    let mut both = Both::with("CREATE TABLE t (k); INSERT INTO t VALUES ('A'), ('a'), ('b')");
    for sql in [
        "WITH r AS (SELECT 1 AS a) SELECT t.k, u.k FROM t JOIN t u ON (SELECT * FROM r)",
        "WITH r AS (SELECT k AS a FROM t) SELECT t.k FROM t JOIN r ON (SELECT 1 FROM r u WHERE r.a = t.k AND u.a > r.a)",
        "WITH r (a) AS (VALUES ('a')) SELECT t.k, u.k FROM t LEFT JOIN t u ON u.k IN (SELECT a FROM r)",
        "WITH r AS (SELECT 'a' AS a), s AS (SELECT * FROM r) SELECT t.k FROM t JOIN t u ON EXISTS (WITH q AS (SELECT 2) SELECT 1 FROM s, q WHERE a = u.k)",
    ] {
        both.same(sql);
    }
}

#[test]
fn a_trigger_does_what_it_does_in_sqlite_or_is_refused() {
    let mut both = Both::with(
        "CREATE TABLE c (id INTEGER PRIMARY KEY, done); CREATE TABLE p (id, done); CREATE TABLE e (n);
         INSERT INTO p VALUES (4, 0), (7, NULL), (7, 1);
         CREATE TRIGGER r AFTER INSERT ON c BEGIN
             DELETE FROM p WHERE (done, id) NOT IN (SELECT done, id FROM c);
         END;",
    );
    both.same_after("INSERT INTO c VALUES (7, 1)", "p");
    let picking = "CREATE TRIGGER s AFTER INSERT ON c BEGIN
        INSERT INTO e SELECT id FROM (SELECT max(done), id FROM p); END";
    assert_eq!(both.refusal(picking), "column_beside_max");
}

#[test]
fn a_json_path_with_spaces_is_no_panic() {
    let mut both = Both::with("CREATE TABLE j (a); INSERT INTO j VALUES (' 12 '), ('{\"a\": 1}')");
    for sql in [
        "SELECT ' 12 ' -> ' 12 '",
        "SELECT ' 12 ' ->> ' 12 '",
        "SELECT a -> ' 12 ', a -> 'a', a -> a FROM j",
    ] {
        both.same(sql);
    }
}

#[test]
fn an_alias_means_the_result_where_a_column_outside_has_its_name() {
    let mut both = Both::with(
        "CREATE TABLE line (kind TEXT, n INTEGER); CREATE TABLE c (id INTEGER, k TEXT);
         INSERT INTO line VALUES ('a', 1), ('b', 2), ('a', 3); INSERT INTO c VALUES (1, 'x'), (2, 'y');
         CREATE VIEW report AS SELECT upper(kind) AS k, sum(n) AS s FROM line GROUP BY k;
         CREATE VIEW large AS SELECT upper(kind) AS k, n FROM line WHERE k > 'A' AND n > 0;
         CREATE VIEW both AS SELECT * FROM report;
         CREATE VIEW names AS SELECT upper(kind) AS k FROM line GROUP BY k;
         CREATE VIEW joined AS SELECT n * 2 AS p, id FROM line JOIN c ON p > 2;",
    );
    for sql in [
        "SELECT * FROM report WHERE s = (SELECT max(s) FROM report)",
        "SELECT k FROM report WHERE k IN (SELECT k FROM report)",
        "SELECT k FROM report WHERE k IN names",
        "SELECT (SELECT max(s) FROM both) - s FROM both",
        "SELECT id, (SELECT count(*) FROM large) FROM c",
        "SELECT id, (SELECT upper(kind) AS k FROM line WHERE k > 'A' LIMIT 1) FROM c",
        "SELECT id, (SELECT group_concat(k) FROM (SELECT upper(kind) AS k FROM line GROUP BY k ORDER BY k)) FROM c",
        "SELECT id, (SELECT upper(kind) AS k FROM line GROUP BY k HAVING count(*) = 1) FROM c",
        "SELECT id, (SELECT 1 AS k FROM line GROUP BY k) FROM c",
        "WITH r AS (SELECT upper(kind) AS k, sum(n) AS s FROM line GROUP BY k), q AS (SELECT k FROM report) \
         SELECT (SELECT count(*) FROM q), r.k FROM r JOIN report",
        "SELECT n * 2 AS p FROM line JOIN c ON p > 2",
        "SELECT * FROM joined",
    ] {
        let ours = both.ask(sql, &[]).map(|(_, rows)| rows);
        let ours = ours.unwrap_or_else(|error| panic!("{sql}\n  fails: {error}"));
        both.same(sql);
        assert!(!ours.is_empty(), "{sql}");
    }
}

#[test]
fn having_without_group_by_keeps_the_columns_of_the_first_row() {
    let mut both = Both::with(
        "CREATE TABLE t (name TEXT, n INTEGER); INSERT INTO t VALUES ('a', 1), ('b', 2); CREATE TABLE e (name, n);",
    );
    for sql in [
        "SELECT name, count(*) FROM t HAVING count(*) > 0",
        "SELECT name || 'x' AS x, sum(n) AS s FROM t HAVING s > 1",
        "SELECT name, sum(n) FROM t HAVING name = 'a'",
        "SELECT name, count(*) FROM e HAVING count(*) = 0",
        "SELECT *, total(n) FROM t HAVING 1",
    ] {
        both.same(sql);
    }
}

#[test]
fn a_column_that_a_subquery_makes_compares_as_it_was_declared() {
    let mut both = Both::with(
        "CREATE TABLE t (i INTEGER, t TEXT, n); CREATE TABLE p (t TEXT, i INTEGER);
         INSERT INTO t VALUES (1, '1', 1), (2, '2', '2'); INSERT INTO p VALUES ('1', 1), ('02', 2);
         CREATE TABLE c (k TEXT COLLATE NOCASE); INSERT INTO c VALUES ('1'), ('ann'), ('Z');
         CREATE VIEW v AS SELECT (SELECT i) AS x, t AS y FROM t; CREATE VIEW w AS SELECT * FROM v;",
    );
    for sql in [
        "SELECT x, p.t FROM (SELECT (SELECT i) AS x FROM t) JOIN p ON x = p.t",
        "SELECT x, p.t FROM (SELECT (SELECT n) AS x FROM t) JOIN p ON x = p.t",
        "SELECT x, i FROM (SELECT (SELECT t) AS x FROM t) JOIN p ON x = i",
        "WITH r AS (SELECT (SELECT i) AS x FROM t) SELECT x FROM r WHERE x = '1' OR x IN ('2')",
        "WITH r AS (SELECT (SELECT t) AS x FROM t) SELECT x FROM r WHERE x = 1 OR x BETWEEN 2 AND 3",
        "SELECT y FROM v WHERE x = '1'",
        "SELECT y FROM w WHERE x IN ('1', '02')",
        "SELECT * FROM (SELECT y, min(1) AS m FROM v) WHERE y <> 1",
        "SELECT x, x IS TRUE, x IS NOT FALSE, x IS 1 FROM v",
        "SELECT y, c.k FROM v JOIN c ON x = c.k",
        "SELECT y, c.k FROM v JOIN c ON c.k = x",
        "SELECT m, c.k FROM (SELECT max(y) AS m FROM v) JOIN c ON m < c.k",
        "SELECT z, c.k FROM (SELECT (SELECT 'ANN') AS z) JOIN c ON z = c.k",
        "SELECT z, c.k FROM (SELECT (SELECT k FROM c) AS z) JOIN c ON z = c.k COLLATE BINARY",
        "SELECT * FROM (SELECT y, max(y) AS m, x FROM v) JOIN p ON p.t = x",
        "SELECT * FROM (SELECT t, max(n) AS m, i FROM (SELECT * FROM t)) q JOIN p ON p.i = q.t OR p.t = q.i",
    ] {
        both.same(sql);
    }
}

#[test]
fn a_group_gives_the_spelling_of_the_row_that_has_the_maximum() {
    let mut both = Both::with(
        "CREATE TABLE t (name TEXT COLLATE NOCASE, x INTEGER, u, d DECIMAL);
         INSERT INTO t VALUES ('bob', 1, 1, 1), ('Bob', 3, 1.0, 1.0), ('ann', 1, 2, 2), ('Ann', 0, 2.0, 2);",
    );
    for sql in [
        "SELECT name, max(x) FROM t GROUP BY name",
        "SELECT name, min(x) FROM t GROUP BY name HAVING name <> 'BOB'",
        "SELECT u, max(x) FROM t GROUP BY u",
        "SELECT d, max(x) FROM t GROUP BY d",
        "SELECT name, max(x) FROM (SELECT * FROM t) GROUP BY name",
        "SELECT u, max(x) FROM (SELECT * FROM t) GROUP BY 1",
        "SELECT 7 AS seven, max(x), name FROM t GROUP BY seven",
        "SELECT 7 AS seven, max(x), name FROM (SELECT * FROM t) GROUP BY seven",
    ] {
        both.same(sql);
    }
}

#[test]
fn a_subquery_beside_in_compares_as_its_column_was_declared() {
    let mut both = Both::with(
        "CREATE TABLE t (i INTEGER, t TEXT, n, z);
         INSERT INTO t VALUES (1, '1', 1, 1), (2, '02', '2', 1), (NULL, NULL, NULL, 1), (7, '7', '7', 1);",
    );
    for left in ["i", "t", "n"] {
        for right in ["i", "t", "n", "'1'", "1", "+i", "+t"] {
            both.same(&format!(
                "SELECT z, (SELECT {left}) IN (SELECT {right} FROM t) FROM t"
            ));
            both.same(&format!(
                "SELECT z, {right} NOT IN (SELECT (SELECT {left}) FROM t) FROM t"
            ));
            both.same(&format!(
                "SELECT t FROM t WHERE (z, (SELECT {left})) IN (SELECT z, {right} FROM t)"
            ));
        }
    }
}

#[test]
fn the_row_of_a_trigger_compares_as_in_sqlite() {
    let values = ["1", "'1'", "'01'", "'a'"];
    let mut conditions = Vec::new();
    for column in ["id", "rowid", "i", "t", "n"] {
        for value in values {
            conditions.push(format!("NEW.{column} = {value}"));
            conditions.push(format!("{value} < NEW.{column}"));
        }
        conditions.push(format!("NEW.{column} IN ('1', 'a')"));
        conditions.push(format!("NEW.{column} BETWEEN 0 AND '2'"));
        conditions.push(format!("CASE NEW.{column} WHEN '1' THEN 1 END"));
        for other in ["id", "i", "t", "n"] {
            conditions.push(format!("NEW.{column} = NEW.{other}"));
            conditions.push(format!("NEW.{column} IN (SELECT {other} FROM u)"));
            conditions.push(format!(
                "(SELECT count(*) FROM u WHERE u.{other} = NEW.{column})"
            ));
            conditions.push(format!(
                "(SELECT count(*) FROM u WHERE NEW.{column} < u.{other})"
            ));
        }
    }
    let mut schema = "CREATE TABLE r (id INTEGER PRIMARY KEY, i INTEGER, t TEXT, n);
         CREATE TABLE u (id INTEGER PRIMARY KEY, i INTEGER, t TEXT, n);
         CREATE TABLE seen (what TEXT, id, found);
         INSERT INTO u VALUES (1, 1, '1', 1), (2, 2, '02', '2'), (3, 'x', '3', 3);"
        .to_owned();
    for (i, condition) in conditions.iter().enumerate() {
        let name = condition.replace('\'', "");
        schema += &format!(
            "CREATE TRIGGER w{i} AFTER INSERT ON r WHEN {condition} BEGIN
                 INSERT INTO seen VALUES ('when {name}', NEW.id, 1); END;
             CREATE TRIGGER b{i} AFTER INSERT ON r BEGIN
                 INSERT INTO seen VALUES ('{name}', NEW.id, {condition}); END;"
        );
    }
    let mut both = Both::with(&schema);
    both.run("INSERT INTO r VALUES (1, 1, '1', 1), (2, 2, '2', '2'), (3, 'a', '03', 3)");
    both.same("SELECT what, id, found FROM seen ORDER BY what, id");
}

#[test]
fn a_table_function_keeps_its_rows_among_several_tables() {
    let mut both = Both::with(
        "CREATE TABLE a (id INTEGER PRIMARY KEY, tags); CREATE TABLE b (a, name);
         INSERT INTO a VALUES (1, '[1,2]'), (2, '[3]'), (3, '[]'); INSERT INTO b VALUES (1, NULL), (2, 'x');",
    );
    for sql in [
        "SELECT a.id, value, name FROM a JOIN json_each('[1,2,3]') j ON a.id = j.value LEFT JOIN b ON b.a = a.id",
        "SELECT a.id, b.* FROM json_each('[1,2]') JOIN a ON a.id = value JOIN b ON b.a = a.id",
        "SELECT a.id, key, name FROM json_each('[1,2]') j, a, b WHERE a.id = j.key AND b.a = a.id",
        "SELECT a.id, c.id, name FROM a, json_each(a.tags) j JOIN a c ON c.id = j.value JOIN b ON b.a = c.id",
        "SELECT s.name, a.id FROM sqlite_schema s JOIN a ON a.id = length(s.name) JOIN b ON b.a = a.id",
    ] {
        both.same(sql);
    }
    let bound =
        "SELECT a.id, name FROM json_each(?) j JOIN a ON a.id = j.value JOIN b ON b.a = a.id";
    both.same_with(bound, &[Value::Text("[2, 3]".into())]);
}

#[test]
fn groups_are_sorted_by_what_a_subquery_gives_for_them() {
    let mut both = Both::with(
        "CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT, city TEXT);
         CREATE TABLE post (id INTEGER PRIMARY KEY, person INTEGER, body TEXT COLLATE NOCASE);
         INSERT INTO person VALUES (1, 'c', 'x'), (2, 'a', 'x'), (3, 'b', 'y');
         INSERT INTO post VALUES (1, 1, 'e'), (2, 1, 'B'), (3, 3, 'D'), (4, 2, 'z');",
    );
    let last = "(SELECT body FROM post WHERE person = p.id ORDER BY id DESC LIMIT 1)";
    for sql in [
        format!("SELECT name, {last} AS last FROM person p GROUP BY name ORDER BY last DESC"),
        format!("SELECT name, count(*), {last} FROM person p GROUP BY name ORDER BY 3 LIMIT 2"),
        format!("SELECT name FROM person p GROUP BY name ORDER BY {last} DESC, name"),
        format!("SELECT p.* FROM person p GROUP BY p.id ORDER BY upper({last})"),
        format!("SELECT name, {last} AS last FROM person p GROUP BY city, name ORDER BY last COLLATE BINARY, 1"),
        format!("SELECT name, {last} AS last FROM person p GROUP BY name ORDER BY last || name DESC"),
        format!("SELECT DISTINCT city, {last} AS last FROM person p GROUP BY name ORDER BY last"),
        format!("SELECT id, (SELECT name FROM person p GROUP BY name ORDER BY {last} LIMIT 1) FROM post ORDER BY id"),
        "SELECT name, (SELECT p.city) AS c FROM person p GROUP BY 1, 2 ORDER BY 2 DESC, 1 DESC".into(),
        "WITH r AS (SELECT 1 AS k), s AS (SELECT k, 2 AS n FROM r) SELECT name AS k, (SELECT n FROM s) AS x \
         FROM person GROUP BY k HAVING k > 'a' ORDER BY x, k".into(),
    ] {
        both.same(&sql);
    }
}

#[test]
fn a_thousand_conditions_run_as_in_sqlite() {
    let mut both = Both::with(
        "CREATE TABLE seat (hall, n); INSERT INTO seat VALUES (1, 3), (2, 999), (NULL, 4)",
    );
    let all = |separator: &str, of: &dyn Fn(usize) -> String| {
        (0..900).map(of).collect::<Vec<_>>().join(separator)
    };
    let pairs = all(" OR ", &|n| {
        format!("(hall = 1 AND n = {n}) OR n BETWEEN 5000 AND 5001")
    });
    let others = all(" AND ", &|n| format!("n <> {}", n + 4));
    for sql in [
        format!("SELECT * FROM seat WHERE {pairs}"),
        format!("SELECT *, {others} AS free FROM seat WHERE hall > 0 ORDER BY n"),
    ] {
        // SQLite itself stops at a depth of 1,000.
        let halves = sql.replace("OR n BETWEEN 5000 AND 5001", "");
        let theirs = both.ask_sqlite(&halves, &[]).1;
        assert_eq!(both.ask(&sql, &[]).unwrap().1, theirs);
    }
    let deep = format!("SELECT {}1{}", "-(".repeat(150), ")".repeat(150));
    let error = both.ask(&deep, &[]).unwrap_err().to_string();
    assert!(
        error.contains("VALUES") || error.contains("nest"),
        "{error}"
    );
}

#[test]
fn texts_in_double_quotes_are_texts_in_checks_and_indexes() {
    let mut both = Both::with(
        "BEGIN; PRAGMA tidegate_strict_definitions = OFF;
         CREATE TABLE b (k TEXT CHECK (k IN (\"x\", \"y\")), n, CHECK (\"n\" <> \"no\"));
         CREATE INDEX open ON b (n) WHERE k <> \"y\"; INSERT INTO b VALUES ('x', 1), ('y', 2);
         ALTER TABLE b ADD COLUMN s TEXT CHECK (s <> \"bad\"); COMMIT",
    );
    both.same("SELECT * FROM b");
    for refused in [
        "INSERT INTO b VALUES ('z', 1, 'a')",
        "UPDATE b SET n = 'no'",
        "UPDATE b SET s = 'bad'",
    ] {
        let error = both.ask(refused, &[]).unwrap_err();
        assert!(error.code() == ErrorCode::Check, "{refused}: {error}");
    }
}

#[test]
fn null_in_a_generated_column_violates_not_null() {
    let mut both =
        Both::with("CREATE TABLE t (a, g AS (a + 1) NOT NULL); INSERT INTO t VALUES (1)");
    for sql in ["INSERT INTO t VALUES (NULL)", "UPDATE t SET a = NULL"] {
        let error = both.ask(sql, &[]).unwrap_err();
        assert_eq!(error.code(), ErrorCode::NotNull, "{sql}: {error}");
    }
}

#[test]
fn pragmas_that_run_can_be_selected_from() {
    let mut both =
        Both::with("CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE TABLE c (p REFERENCES p(id));");
    for (sql, rows) in [
        ("SELECT name FROM pragma_database_list WHERE seq = 0", 1),
        (
            "SELECT name FROM pragma_collation_list() WHERE name = 'NOCASE'",
            1,
        ),
        ("SELECT * FROM pragma_compile_options", 5),
        ("SELECT * FROM pragma_foreign_key_check", 0),
        (
            "SELECT name FROM pragma_module_list WHERE name = 'json_each'",
            1,
        ),
        (
            "SELECT journal_mode, s.name FROM pragma_journal_mode, sqlite_schema s",
            2,
        ),
    ] {
        assert_eq!(both.ask(sql, &[]).unwrap().1.len(), rows, "{sql}");
    }
}

#[test]
fn a_join_by_an_indexed_expression_finds_its_rows() {
    let mut both = Both::with(
        "CREATE TABLE person (id, email TEXT); CREATE TABLE invite (email TEXT, n);
         CREATE INDEX person_email ON person (lower(email));
         INSERT INTO person VALUES (1, 'Ann@x'), (2, 'bob@x'), (3, NULL);
         INSERT INTO invite VALUES ('ann@x', 1), ('bob@x', 2), ('eve@x', 3), (NULL, 4);",
    );
    for sql in [
        "SELECT n FROM person JOIN invite ON invite.email = lower(person.email)",
        "SELECT id, n FROM person p, invite i WHERE lower(p.email) = i.email OR n = 3",
        "SELECT id, n FROM person p LEFT JOIN invite i ON lower(p.email) = i.email",
        "SELECT id, n FROM invite i LEFT JOIN person p ON lower(p.email) = i.email AND n < 9",
        "SELECT count(*) FROM person p JOIN invite i ON i.email = substr(lower(p.email), 1)",
        "SELECT id FROM person WHERE lower(email) = 'ann@x'",
    ] {
        both.same(sql);
    }
}

#[test]
fn each_when_is_compared_with_the_value_itself() {
    let mut both = Both::with(
        "CREATE TABLE a (id INTEGER PRIMARY KEY, x TEXT, n); INSERT INTO a VALUES (1, '7', 7), (2, 'x', '7'), (3, '07', NULL)",
    );
    for sql in [
        "SELECT CASE x WHEN id THEN 'id' WHEN '7' THEN 'text' WHEN '07' THEN 'zero' END FROM a",
        "SELECT CASE n WHEN id THEN 'id' WHEN '7' THEN 'text' WHEN 7 THEN 'number' END FROM a",
        "SELECT CASE last WHEN id THEN 'id' WHEN '7' THEN 'text' WHEN '07' THEN 'zero' END
           FROM (SELECT id, (SELECT x FROM a WHERE a.id = b.id) AS last FROM a b)",
        "SELECT CASE 7 WHEN coalesce(x, 1) THEN 'text' WHEN x THEN 'as a text' END FROM a",
        "SELECT CASE '7' WHEN 7 THEN 'number' WHEN n THEN 'text' WHEN id THEN 'id' END FROM a",
    ] {
        both.same(sql);
    }
}

#[test]
fn a_chain_keeps_is_distinct_from_whole() {
    let mut both =
        Both::with("CREATE TABLE t (a, b); INSERT INTO t VALUES (1, 1), (NULL, NULL), (1, 2)");
    let term = "a IS NOT DISTINCT FROM b";
    both.same(&format!(
        "SELECT a FROM t WHERE {}",
        [term; 300].join(" AND ")
    ));
}

#[test]
fn a_report_by_an_indexed_expression_has_its_values() {
    let mut both = Both::with(
        "CREATE TABLE team (id INTEGER PRIMARY KEY); CREATE TABLE person (id INTEGER PRIMARY KEY, team INTEGER, email TEXT);
         CREATE INDEX by_email ON person (lower(email));
         INSERT INTO team VALUES (1), (2); INSERT INTO person VALUES (1, 1, 'Ann@x'), (2, 1, 'ann@X'), (3, 2, 'Bob@x')",
    );
    for sql in [
        "SELECT lower(email), count(*) FROM team JOIN person ON team.id = team GROUP BY 1",
        "SELECT lower(email) AS e FROM team JOIN person ON team.id = team ORDER BY e, person.id",
        "SELECT lower(email), count(*) FROM person LEFT JOIN team ON team.id = team GROUP BY lower(email)",
    ] {
        both.same(sql);
    }
}

#[test]
fn a_left_join_takes_no_rows_from_a_table_with_a_partial_index() {
    let mut both = Both::with(
        "CREATE TABLE person (id INTEGER PRIMARY KEY, team INTEGER, deleted_at TEXT);
         CREATE TABLE team (id INTEGER PRIMARY KEY, org INTEGER); CREATE TABLE org (id INTEGER PRIMARY KEY);
         CREATE INDEX present ON person (team) WHERE deleted_at IS NULL;
         INSERT INTO person VALUES (1, 1, NULL), (2, 1, 'x'); INSERT INTO team VALUES (1, 1); INSERT INTO org VALUES (1)",
    );
    for sql in [
        "SELECT p.id, o.id FROM team t JOIN person p ON t.id = p.team
           LEFT JOIN org o ON o.id = t.org AND p.deleted_at IS NULL ORDER BY p.id",
        "SELECT p.id, o.id FROM team t JOIN person p ON t.id = p.team
           LEFT JOIN org o ON (deleted_at IS NULL) AND o.id = t.org ORDER BY p.id",
    ] {
        both.same(sql);
    }
}

#[test]
fn a_left_join_takes_no_rows_from_a_table_with_two_indexes() {
    let mut both = Both::with(
        "CREATE TABLE ticket (id PRIMARY KEY, team INTEGER, state TEXT, total); CREATE TABLE team (id INTEGER PRIMARY KEY);
         CREATE INDEX of_team ON ticket (team); CREATE INDEX of_state ON ticket (state);
         INSERT INTO ticket VALUES (5, 1, 'new', 2.5), (6, 1, 'done', 3); INSERT INTO team VALUES (1), (2)",
    );
    for sql in [
        "SELECT ticket.id, team.id FROM ticket LEFT JOIN team ON ticket.id = 6 WHERE team = 1 AND total <= 10",
        "SELECT t.id, u.id FROM ticket t LEFT JOIN team u ON u.id = t.team AND t.state = 'done' WHERE t.team = 1 AND total > 0",
        "SELECT t.id, u.id FROM ticket t FULL JOIN team u ON u.id = t.team AND t.state = 'done' WHERE t.team = 1 AND total > 0",
        "SELECT t.id, u.id FROM team u RIGHT JOIN ticket t ON u.id = t.team AND t.state = 'done' WHERE t.team = 1 AND total > 0",
        "SELECT t.id, u.c FROM ticket t LEFT JOIN (SELECT count(*) c FROM team) u ON state = 'done' WHERE team = 1 AND total > 0",
        "SELECT t.id, u.id FROM ticket t LEFT JOIN team u ON (t.state = 'done' OR t.id = 5) AND u.id = 1 WHERE team = 1 AND total > 0",
    ] {
        both.same(sql);
    }
    both.run(
        "CREATE TABLE seen (id, n);
         INSERT INTO seen VALUES (5, 0), (6, 0);
         UPDATE seen SET n = n + 1 FROM ticket t LEFT JOIN team u ON t.state = 'done' AND u.id = 1
           WHERE t.team = 1 AND t.total > 0 AND seen.id = t.id",
    );
    both.same("SELECT * FROM seen");
}

#[test]
fn a_with_table_has_its_rows_beside_a_select_that_has_none() {
    let mut both = Both::with(
        "CREATE TABLE post (id INTEGER, at); INSERT INTO post VALUES (2, 'x');
         CREATE TABLE comment (post INTEGER, text); INSERT INTO comment VALUES (2, 'a'), (2, 'b')",
    );
    for sql in [
        "WITH r AS (SELECT text FROM comment, post WHERE id = post), both AS
           (SELECT text FROM r WHERE 0 = 1 UNION ALL SELECT text FROM r) SELECT * FROM both",
        "WITH r AS (SELECT text FROM comment, post WHERE id = post), both AS
           (SELECT text FROM r WHERE NULL UNION SELECT text FROM r) SELECT text FROM both JOIN (SELECT 1)",
        "WITH r AS (SELECT id, (SELECT count(*) FROM comment c JOIN post p ON c.post = p.id) n FROM post), both AS
           (SELECT id, 1 FROM r WHERE (1 = 0) UNION ALL SELECT id, n FROM r) SELECT * FROM both",
    ] {
        both.same(sql);
    }
}

#[test]
fn two_readers_of_a_with_table_have_all_its_rows() {
    let mut both = Both::with(
        "CREATE TABLE sale (id INTEGER PRIMARY KEY, total); INSERT INTO sale VALUES (1, 5), (2, 6), (3, 7), (4, 2)",
    );
    let ranked = "WITH s AS (SELECT id, total FROM sale), ranked AS
        (SELECT x.id, (SELECT count(*) FROM s WHERE total > x.total) AS rank FROM (SELECT * FROM s) x)
        SELECT * FROM ranked";
    both.same(ranked);
    both.same(&ranked.replace("s AS (", "s AS NOT MATERIALIZED ("));
    both.same(&ranked.replace(
        "SELECT id, total FROM sale",
        "SELECT id, total FROM sale WHERE total > 2",
    ));
    both.same(
        "WITH RECURSIVE s AS (SELECT 1 AS n UNION ALL SELECT n + 1 FROM s WHERE n < 4), c AS
           (SELECT q.n, EXISTS (SELECT 1 FROM s WHERE n > q.n) FROM (SELECT * FROM s) q) SELECT * FROM c",
    );
    both.run(&format!(
        "CREATE VIEW standing AS {ranked}; CREATE TABLE kept (id, rank); INSERT INTO kept {ranked}"
    ));
    both.same("SELECT * FROM standing");
    both.same("SELECT * FROM kept");
}

#[test]
fn a_made_value_is_compared_with_a_text_as_one() {
    let mut both = Both::with(
        "CREATE TABLE ticket (id INT PRIMARY KEY); INSERT INTO ticket VALUES (1), (4), (5);
         CREATE TABLE event (ticket INTEGER, status TEXT); INSERT INTO event VALUES (1, ''), (4, 'x'), (5, 'y')",
    );
    both.same(
        "SELECT t.id FROM ticket t JOIN (SELECT id AS g, max(id) AS m FROM ticket GROUP BY id) s ON t.id = s.g
           WHERE s.m < (SELECT status FROM event WHERE ticket = t.id) ORDER BY t.id",
    );
    both.same("SELECT m FROM (SELECT min(status) AS m FROM event GROUP BY ticket) JOIN ticket ON m < (SELECT max(id) FROM ticket)");
    both.run("UPDATE event SET status = '3' WHERE ticket = 1");
    both.same("SELECT m FROM (SELECT min(status) AS m FROM event GROUP BY ticket) JOIN ticket ON m < (SELECT id FROM ticket ORDER BY 1 DESC)");
    both.same("SELECT id FROM ticket t WHERE (SELECT id) > (SELECT min(status) FROM event WHERE ticket = t.id)");
    both.same("SELECT ticket FROM event e WHERE (SELECT min(ticket) FROM event WHERE status = e.status) <= (SELECT status)");
    both.run(
        "CREATE TABLE state (name TEXT COLLATE NOCASE); INSERT INTO state VALUES ('X'), ('Y')",
    );
    for test in [
        "<> name",
        "< +name",
        "IN (name, 'z')",
        "BETWEEN name AND 'z'",
    ] {
        both.same(&format!(
            "SELECT t.id, name FROM ticket t JOIN state ON (SELECT max(status) FROM event WHERE ticket = t.id) {test}"
        ));
    }
    both.same(
        "SELECT t.id, CASE (SELECT max(status) FROM event WHERE ticket = t.id) WHEN name THEN 1 WHEN t.id THEN 2 END
           FROM ticket t JOIN state",
    );
    for pair in [
        "(g, id) < ('2.0', 9)",
        "('2', 4) <= (g, id)",
        "(g, 1) = ('4', 1)",
    ] {
        both.same(&format!(
            "SELECT id FROM (SELECT id, (SELECT id) AS g FROM ticket) WHERE {pair}"
        ));
    }
}

#[test]
fn a_functions_column_stays_a_number_beside_the_text_of_a_subquery() {
    let mut both = Both::with("CREATE TABLE t (name TEXT); INSERT INTO t VALUES (1)");
    both.same("SELECT value FROM json_each('[1, \"1\"]') WHERE value = (SELECT name FROM t)");
    both.same("SELECT value FROM json_each('[1, 2]') WHERE (SELECT name FROM t) <= key");
    both.same("SELECT key FROM json_each('[1, 2]') JOIN (SELECT name, max(1) FROM t JOIN (SELECT 1)) n ON n.name = key");
}

#[test]
fn a_functions_column_beside_a_correlated_aggregate_keeps_no_row_that_has_none() {
    let mut both = Both::with(
        "CREATE TABLE budget (id, at); CREATE TABLE mark (n); INSERT INTO mark VALUES (1); INSERT INTO budget VALUES (1, 1)",
    );
    for sql in [
        "SELECT key FROM json_each('[3,3,null]') WHERE key >= (SELECT max(id) FROM budget JOIN mark WHERE key = id)",
        "SELECT value FROM json_each('[3,3,null]') j WHERE (SELECT min(id) FROM budget JOIN mark WHERE j.key = id) <= j.value",
        "SELECT key FROM json_each('[3,3,null]') WHERE key BETWEEN 0 AND (SELECT max(id) FROM budget JOIN mark WHERE key = id)",
        "SELECT name FROM pragma_table_info('budget') WHERE cid >= (SELECT max(id) FROM budget WHERE cid = id)",
    ] {
        both.same(sql);
    }
}

#[test]
fn each_reader_of_a_with_table_that_joins_has_all_its_rows() {
    let mut both = Both::with(
        "CREATE TABLE person (id INTEGER PRIMARY KEY, name); INSERT INTO person VALUES (1, 'a'), (2, 'b'), (3, 'c');
         CREATE TABLE visit (id INTEGER PRIMARY KEY, person, room); INSERT INTO visit VALUES (1, 1, 'x'), (2, 2, 'y'), (3, 1, 'z');
         CREATE TABLE kept (id, total); CREATE TABLE who (at); INSERT INTO who VALUES (1)",
    );
    let recent = "recent AS (SELECT p.id, (SELECT name FROM person WHERE id = w.id) AS c
        FROM person p JOIN visit v ON p.id = v.person + 0 JOIN visit w)";
    let share =
        "SELECT recent.id, x.total FROM recent JOIN (SELECT count(*) AS total FROM recent) x";
    for sql in [
        format!("WITH {recent}, share AS ({share}) SELECT * FROM share"),
        format!(
            "WITH {recent}, share AS ({share}) SELECT count(*) FROM share JOIN recent USING (id)"
        ),
        format!(
            "WITH {recent} SELECT id FROM recent WHERE c IS NOT NULL AND id IN (SELECT id FROM ({share}))"
        ),
        format!("SELECT count(*) FROM (WITH {recent}, share AS ({share}) SELECT * FROM share)"),
        "WITH r AS (SELECT p.id FROM person p JOIN visit v ON v.room = p.name || 'x' OR v.person = p.id + 0)
           SELECT (SELECT count(*) FROM r JOIN kept) FROM r".into(),
        "WITH r AS (SELECT 1 FROM visit v JOIN who ON at = v.person) SELECT (SELECT 1 FROM r JOIN kept) FROM r".into(),
    ] {
        both.same(&sql);
    }
    both.run(&format!(
        "WITH {recent}, share AS ({share}) INSERT INTO kept SELECT * FROM share;
         WITH {recent}, share AS ({share}) UPDATE kept SET total = total + (SELECT count(*) FROM share);
         CREATE VIEW shares AS WITH {recent}, share AS ({share}) SELECT * FROM share"
    ));
    both.same("SELECT * FROM kept");
    both.same("SELECT * FROM shares");
}

#[test]
fn a_with_table_that_joins_indirectly_has_its_rows_and_is_computed_once() {
    let mut both = Both::with(
        "CREATE TABLE a (k, v); INSERT INTO a VALUES (1, 1), (2, 2), (3, 3); CREATE TABLE empty (k);
         CREATE TABLE b (k); INSERT INTO b VALUES (1), (2);
         CREATE VIEW joined AS SELECT v FROM a LEFT JOIN b ON a.k = b.k; CREATE VIEW outer_view AS SELECT * FROM joined",
    );
    for with in [
        "s AS (SELECT v FROM joined)",
        "s AS (SELECT v FROM outer_view)",
        "s AS (SELECT (SELECT max(k) FROM b WHERE k < v) AS v FROM outer_view)",
        "q AS (SELECT v FROM joined), s AS (SELECT v FROM q WHERE v NOT IN (SELECT v + k FROM b))",
        "q AS (SELECT v FROM a JOIN b ON a.k = b.k), s AS (SELECT v FROM q)",
        "s AS (SELECT v FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.k = a.k))",
        "s AS (SELECT v FROM a WHERE v >= (SELECT sum(k) FROM b WHERE b.k = a.k))",
    ] {
        let query = format!("WITH {with} SELECT (SELECT v FROM empty LEFT JOIN s) AS v FROM s");
        both.same(&query);
        both.run(&format!("CREATE VIEW twice AS {query}"));
        both.same("SELECT * FROM twice");
        both.run("DROP VIEW twice");
    }
    both.same(
        "WITH s AS MATERIALIZED (SELECT random() AS r FROM a JOIN b ON a.k = b.k)
         SELECT count(*) FROM s x JOIN s y ON x.r = y.r",
    );
    both.same(
        "WITH RECURSIVE n (i) AS NOT MATERIALIZED (SELECT 1 UNION ALL SELECT i + 1 FROM n)
         SELECT (SELECT i FROM n WHERE i > 3) AS a, (SELECT i FROM n WHERE i > 5) AS b",
    );
}

#[test]
fn a_with_table_that_is_read_twice_keeps_its_meaning() {
    let mut both = Both::with(
        "CREATE TABLE u (id INTEGER PRIMARY KEY, g INT); INSERT INTO u VALUES (1, 1), (2, 1), (3, 2), (4, NULL);
         CREATE TABLE o (id INTEGER PRIMARY KEY, u INT); INSERT INTO o VALUES (1, 1), (2, 1), (3, 2), (4, 3);
         CREATE VIEW joined AS SELECT u.id FROM u JOIN o ON o.u = u.g; CREATE TABLE kept (id, n); CREATE TABLE signal (n);
         CREATE VIEW latest AS SELECT max(g), id FROM u",
    );
    let share = |of: &str| {
        format!(
            "WITH s AS (SELECT j.id, (SELECT u FROM o WHERE o.id = j.id) FROM {of} j),
             t AS (SELECT s.id, x.n FROM s JOIN (SELECT count(*) AS n FROM s) x) SELECT * FROM t"
        )
    };
    let endless = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";
    for sql in [
        "WITH u AS (SELECT * FROM joined) SELECT id, (SELECT count(*) FROM u) AS n FROM u".into(),
        format!(
            "WITH p AS (SELECT u.id FROM u JOIN o ON o.u = u.g) SELECT * FROM ({})",
            share("p")
        ),
        format!("{endless}, unused AS (SELECT * FROM n) SELECT i FROM n LIMIT 2"),
        format!("{endless} SELECT i FROM n WHERE 1 = 1 LIMIT 2"),
    ] {
        both.same(&sql);
    }
    let hidden =
        "WITH s AS (SELECT * FROM latest), u AS (SELECT 7 AS id, 7 AS g) SELECT * FROM s, s t";
    assert_eq!(both.refusal(hidden), "view_beside_with");
    both.run(&format!(
        "CREATE TRIGGER keep AFTER INSERT ON signal BEGIN INSERT INTO kept {}; END",
        share("joined")
    ));
    both.run("INSERT INTO signal VALUES (1)");
    both.same("SELECT * FROM kept");
    both.same_after(
        "WITH s AS MATERIALIZED (SELECT u.id, g FROM u JOIN o ON o.id = u.id),
           t AS (SELECT id, (SELECT u FROM o WHERE o.id = u.id) AS m FROM u)
         UPDATE u SET g = (SELECT sum(g) FROM s WHERE s.id <= u.id)
         WHERE id IN (SELECT id FROM s) AND id IN (SELECT id FROM t) AND id IN (SELECT id FROM t WHERE m > 0)",
        "u",
    );
}

#[test]
fn with_tables_that_would_be_copied_without_end_are_refused() {
    let mut both = Both::with("CREATE TABLE t (k)");
    // The limit on table reads does not count those of a table that nothing reads.
    let doubling = (0..40).map(|n| {
        format!(
            ", t{} AS (WITH unused AS (SELECT 1 FROM t{n}) SELECT k FROM t{n})",
            n + 1
        )
    });
    let sql = format!(
        "WITH t0 AS (SELECT (SELECT k FROM t u WHERE u.k = t.k) AS k FROM t){} SELECT * FROM t40",
        doubling.collect::<String>()
    );
    assert_eq!(both.refusal(&sql), "expansion");
}

#[test]
fn an_update_reads_a_summary_of_its_table_before_it_changes_it() {
    let ranked = "SELECT id, row_number() OVER (ORDER BY place, id) AS n FROM t";
    let value = |of: &str| format!("(SELECT n * 10 FROM {of} s WHERE s.id = t.id)");
    let mut both = Both::with(&format!(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, place); CREATE VIEW ranks AS {ranked}; CREATE TABLE signal (n);
         CREATE VIEW outer_view AS SELECT * FROM ranks;
         CREATE TRIGGER renumber AFTER INSERT ON signal BEGIN UPDATE t SET place = {} + new.n; END",
        value("ranks")
    ));
    for sql in [
        format!("UPDATE t SET place = {}", value(&format!("({ranked})"))),
        format!("UPDATE t SET place = {} + rowid WHERE rowid > 1", value("outer_view")),
        format!("WITH r AS ({ranked}) UPDATE t SET place = {}", value("r")),
        format!("UPDATE t SET place = (WITH r AS ({ranked}) SELECT n * 10 FROM r WHERE r.id = t.id)"),
        "UPDATE t AS x SET (place) = (SELECT n FROM (SELECT id % 2 AS g, sum(place) AS n FROM t GROUP BY 1) WHERE g = x.id % 2)".into(),
        "INSERT INTO signal VALUES (1)".into(),
        // These see the rows that they have changed, as in SQLite.
        "UPDATE t SET place = (SELECT sum(place) FROM t s WHERE s.id % 2 = t.id % 2)".into(),
        "UPDATE t SET place = (SELECT sum(place) FROM (SELECT * FROM t) s WHERE s.id % 2 = t.id % 2)".into(),
        "UPDATE t SET place = (SELECT sum(place) FROM (SELECT * FROM t UNION ALL SELECT n, n FROM signal) s WHERE s.id % 2 = t.id % 2)".into(),
        "UPDATE t SET place = (SELECT sum(place) FROM (SELECT *, (SELECT count(*) FROM signal) FROM t) s WHERE s.id % 2 = t.id % 2)".into(),
    ] {
        both.run("DELETE FROM t; INSERT INTO t VALUES (1, 1), (2, 3), (3, 4), (4, 5), (5, 2)");
        both.same_after(&sql, "t");
    }
}

#[test]
fn a_column_beside_a_window_function_keeps_its_name() {
    let mut both = Both::with(
        "CREATE TABLE person (id INTEGER PRIMARY KEY, name); INSERT INTO person VALUES (1, 'a'), (2, 'b');
         CREATE TABLE visit (id INTEGER PRIMARY KEY, person, at); INSERT INTO visit VALUES (1, 1, 5), (2, 2, 6), (3, 1, 7)",
    );
    let numbered = "SELECT person.id, name, row_number() OVER (PARTITION BY name ORDER BY visit.id DESC) AS number
        FROM person JOIN visit ON visit.person = person.id";
    both.same(numbered);
    both.same(&format!(
        "SELECT id, name FROM ({numbered}) WHERE number = 1"
    ));
    both.same(&format!(
        "WITH n AS ({numbered}) SELECT n.id FROM n WHERE number = 1"
    ));
    both.run(&format!("CREATE VIEW numbered AS {numbered}"));
    both.same("SELECT id, number FROM numbered");
}

#[test]
fn a_column_beside_max_comes_from_a_row_that_the_filter_takes() {
    let mut both = Both::with(
        "CREATE TABLE t (g, a, b); INSERT INTO t VALUES (1, 'x', NULL), (1, 'y', NULL), (1, 'z', NULL);
         CREATE VIEW v AS SELECT * FROM t",
    );
    for from in ["t", "v"] {
        for filter in ["0", "a = 'y'", "a >= 'y'", "a < 'z'"] {
            both.same(&format!(
                "SELECT a, max(b) FILTER (WHERE {filter}) FROM {from} GROUP BY g"
            ));
            both.same(&format!(
                "SELECT a || g, min(a) FILTER (WHERE {filter}) FROM {from}"
            ));
        }
    }
}

#[test]
fn a_column_keeps_its_type_wherever_the_max_beside_it_stands() {
    let mut both = Both::with(
        "CREATE TABLE visit (id, at DATETIME); INSERT INTO visit VALUES (1, '2023-12-31'), (2, 8)",
    );
    let rows = "FROM visit JOIN (SELECT id FROM visit) USING (id)";
    for inner in [
        format!("SELECT at {rows} GROUP BY id HAVING min(id)"),
        format!("SELECT at, max(id) + 1 {rows} GROUP BY id"),
        format!("SELECT at {rows} GROUP BY id ORDER BY max(id) LIMIT 5"),
        format!("SELECT at, count(*) {rows} WHERE id = 1 HAVING count(*)"),
    ] {
        both.same(&format!(
            "SELECT at, at > '9', at = '8' FROM ({inner}) ORDER BY 1"
        ));
    }
}

#[test]
fn a_group_beside_max_is_sorted_as_it_says_and_joined_as_it_was_declared() {
    let mut both = Both::with(
        "CREATE TABLE ticket (state COLLATE RTRIM, b); INSERT INTO ticket VALUES ('Open', 1), ('new', 2);
         CREATE TABLE note (id); INSERT INTO note VALUES ('1'); CREATE TABLE tag (id TEXT); INSERT INTO tag VALUES (1)",
    );
    for sql in [
        "SELECT state COLLATE NOCASE AS c, max(b) FROM ticket JOIN (SELECT 1) GROUP BY 1 ORDER BY c",
        "SELECT -1 AS c, 1, max(b), state FROM ticket JOIN (SELECT 1) GROUP BY 1, 2",
        "SELECT n.id FROM (SELECT id, max(1) FROM (SELECT 1) JOIN note) n JOIN tag t ON t.id = n.id",
    ] {
        both.same(sql);
    }
    let using = "SELECT 1 FROM (SELECT id, max(1) FROM (SELECT 1) JOIN note) JOIN tag USING (id)";
    both.run("CREATE TABLE number (id INTEGER)");
    both.same(&using.replace("tag", "number"));
    both.run("DROP TABLE note; CREATE TABLE note (id INTEGER)");
    assert_eq!(both.refusal(using), "using_type");
}

#[test]
fn tables_that_are_joined_beside_subqueries_have_all_their_rows() {
    let mut both = Both::with(
        "CREATE TABLE a (id INTEGER PRIMARY KEY, n); INSERT INTO a VALUES (1, 1), (2, 2), (3, 2);
         CREATE TABLE b (id INTEGER PRIMARY KEY, n, m); INSERT INTO b VALUES (1, 1, 1), (2, 2, 2), (3, 2, 1);
         CREATE TABLE c (id INTEGER PRIMARY KEY, v, n); INSERT INTO c VALUES (1, 1, 2), (2, 2, 2);
         CREATE TABLE visit (person, at, PRIMARY KEY (person, at)); INSERT INTO visit VALUES (4, NULL); CREATE TABLE nobody (id)",
    );
    for sql in [
        "SELECT b.id, a.id, d.id FROM b JOIN a JOIN b d WHERE a.n = b.m AND d.id = b.n
           AND a.id = (SELECT max(v) FROM c WHERE v = d.id) AND d.n IN (SELECT n FROM c)",
        "SELECT c.id, a.id, d.id FROM c JOIN a ON a.n = c.id JOIN a d ON c.id = (SELECT min(id) FROM c WHERE v = d.id)
           WHERE d.n IN (SELECT id FROM a)",
        "SELECT a.id, c.id, d.id FROM a, c, c d WHERE c.n = a.n AND d.v = c.v
           AND c.id = (SELECT m FROM b WHERE b.id = d.id) AND d.v IN (SELECT id FROM c)",
        "SELECT b.id, c.id, a.id FROM b JOIN c ON c.v = b.n LEFT JOIN a ON b.m = 2
           WHERE b.n = (SELECT count(n) FROM b x WHERE x.id <> a.id) AND a.n IN (1, 2)",
        "SELECT b.id, x.id FROM b, (SELECT id FROM c LIMIT 5) x WHERE NOT EXISTS (SELECT 1 FROM a WHERE n = b.id)
           AND EXISTS (SELECT 1 FROM c WHERE id = b.m)",
        "SELECT a.id, b.id FROM a, b WHERE NOT EXISTS (SELECT 1 FROM c WHERE c.v = a.id)
           AND NOT (EXISTS (SELECT 1 FROM a WHERE a.n = b.id))",
        "SELECT key FROM visit JOIN json_each('[1, 2]') ON NOT EXISTS (SELECT 1 FROM nobody WHERE person = id)
           WHERE person IN (4)",
    ] {
        both.same(sql);
    }
}

#[test]
fn an_upsert_that_may_update_returns_no_subquery() {
    let mut both = Both::with(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, n); CREATE TABLE o (k); INSERT INTO o VALUES (1)",
    );
    let insert = "INSERT INTO t VALUES (1, (SELECT 5)), (NULL, 6) ON CONFLICT DO";
    for value in [
        "(SELECT 7)",
        "1 + (SELECT k FROM o WHERE k = id)",
        "id IN (SELECT k FROM o)",
        "EXISTS (SELECT 1 FROM o)",
    ] {
        both.same(&format!("{insert} NOTHING RETURNING {value} AS v"));
        let upsert = format!("{insert} UPDATE SET n = 2 RETURNING {value}");
        assert_eq!(both.refusal(&upsert), "upsert_returning");
    }
    both.same(&format!(
        "{insert} UPDATE SET n = 2 RETURNING n IN (1, 2) AS v"
    ));
}

#[test]
fn no_upsert_runs_under_or_ignore() {
    let mut both =
        Both::with("CREATE TABLE t (a UNIQUE); CREATE TABLE u (a); CREATE TABLE c (k UNIQUE, n)");
    let count = "INTO c VALUES (1, 1) ON CONFLICT (k) DO UPDATE SET n = n + 1";
    both.same(&format!(
        "CREATE TRIGGER x AFTER INSERT ON t BEGIN INSERT {count}; END"
    ));
    both.same(&format!(
        "CREATE TRIGGER y AFTER UPDATE ON t BEGIN INSERT {count}; END"
    ));
    both.same("CREATE TRIGGER z AFTER DELETE ON u BEGIN INSERT OR IGNORE INTO t VALUES (1); END");
    for sql in [
        &format!("INSERT OR IGNORE {count}"),
        "INSERT OR IGNORE INTO t VALUES (1)",
        "UPDATE OR IGNORE t SET a = 2",
        "DELETE FROM u",
    ] {
        assert_eq!(both.refusal(sql), "ignore_upsert", "{sql}");
    }
    let said = both.ask("DELETE FROM u", &[]).unwrap_err().to_string();
    let named = "in trigger z reaches the upsert into c in trigger x";
    assert!(said.contains(named), "{said}");
    both.same("INSERT OR IGNORE INTO u VALUES (1)");
    both.same("INSERT INTO t VALUES (1), (1), (2) ON CONFLICT DO NOTHING");
    both.same(&format!("INSERT {count} ON CONFLICT DO NOTHING"));
    both.same("SELECT n FROM c");
}

/// All rows of a group are alike but for their ids, so that no answer depends on the row that stands for it.
const GROUPS: &str = "
    CREATE TABLE t (id INTEGER PRIMARY KEY, g INT, h TEXT COLLATE NOCASE, k INT);
    CREATE INDEX t_k ON t (k);
    CREATE TABLE s (g INT, h TEXT, w INT);
    CREATE TABLE u (id INTEGER PRIMARY KEY, z INT);
    INSERT INTO t VALUES (1, 1, 'a', 3), (2, 2, 'B', 2), (3, 1, 'a', 3), (4, 3, 'c', 1),
        (5, NULL, NULL, NULL), (7, 2, 'B', 2);
    INSERT INTO s VALUES (1, 'a', 10), (2, 'b', 20), (2, 'b', 21), (4, 'd', 5);
    INSERT INTO u VALUES (1, 10), (2, 20), (3, 7);";

#[test]
fn a_subquery_reads_the_columns_of_its_own_group() {
    let mut both = Both::with(GROUPS);
    let subqueries = [
        "(SELECT g FROM s WHERE s.g = t.g)",
        "(SELECT count(*) FROM s WHERE g = k)",
        "EXISTS (SELECT 1 FROM s WHERE t.h = s.h)",
        "NOT EXISTS (SELECT 1 FROM s WHERE s.g = t.k)",
        "t.g IN (SELECT g FROM s)",
        "count(*) IN (SELECT g FROM s WHERE s.g >= t.g)",
        "count(*) + t.g IN (SELECT g FROM s)",
        "(SELECT sum(t.g) + t.k)",
        "(SELECT (SELECT max(w) FROM s WHERE s.g = t.g))",
        "(SELECT w AS k FROM s WHERE s.g = t.g ORDER BY k DESC)",
        "(SELECT max(w) FROM s GROUP BY s.g HAVING (SELECT s.g = t.g))",
    ];
    let groups = [
        "t GROUP BY g",
        "t GROUP BY k",
        "u LEFT JOIN t ON u.id = t.g GROUP BY t.h, t.g",
        "(SELECT * FROM t LIMIT 99) AS t GROUP BY g + 0",
    ];
    for (it, from) in subqueries
        .iter()
        .flat_map(|it| groups.map(|from| (it, from)))
    {
        for sql in [
            format!("SELECT count(*) FROM {from} HAVING ({it}) > 0"),
            format!("SELECT count(*), {it} AS x FROM {from} HAVING x > 0"),
            format!("SELECT sum(t.id) FROM {from} ORDER BY {it}, 1"),
            format!("SELECT sum(t.id), rank() OVER (ORDER BY {it}) AS n FROM {from}"),
        ] {
            both.same(&sql);
        }
    }
}

#[test]
fn groups_that_are_filtered_by_a_subquery_keep_everything_else() {
    let mut both = Both::with(GROUPS);
    let having = "HAVING EXISTS (SELECT 1 FROM s WHERE s.g = t.g)";
    for sql in [
        format!("SELECT * FROM t GROUP BY id {having}"),
        format!("SELECT DISTINCT count(*) FROM t GROUP BY g {having}"),
        format!("SELECT g, g, h AS g FROM t GROUP BY 1 {having} AND g > 0 ORDER BY 1 DESC"),
        format!(
            "SELECT k + 1 AS n, count(*) c FROM t WHERE n > 1 GROUP BY n {having} AND c > 1 ORDER BY -n"
        ),
        format!("SELECT h FROM t GROUP BY g {having} ORDER BY h LIMIT 1"),
        format!("SELECT max(id), id + k FROM t GROUP BY g {having} AND id > 3"),
        format!("SELECT json_object('ids', json_group_array(k)) AS j FROM t GROUP BY g {having}"),
        format!("SELECT count(*) FROM t WHERE g = 2 {having}"),
        format!("SELECT count(*) FROM t GROUP BY g {having} AND g = '2' UNION ALL SELECT 9"),
        format!(
            "SELECT id, (SELECT sum(id) FROM t WHERE g = u.id GROUP BY g {having}) AS n FROM u"
        ),
        "SELECT count(*) AS n FROM t GROUP BY g HAVING EXISTS (SELECT 1 FROM u WHERE id = n + 1)"
            .into(),
    ] {
        both.same(&sql);
    }
    let query = format!("SELECT sum(id) AS n FROM t GROUP BY g {having}");
    both.same_with(
        &format!("SELECT ? AS a, count(*) FROM t WHERE id > ? GROUP BY g {having} AND k < ?"),
        &[7.into(), 1.into(), 3.into()],
    );
    both.run(&format!("CREATE VIEW v AS {query}; CREATE TABLE sums (n)"));
    both.same("SELECT * FROM v");
    both.same_after(&format!("INSERT INTO sums {query}"), "sums");
    both.run(&format!(
        "CREATE TRIGGER more AFTER INSERT ON u BEGIN INSERT INTO sums {query}; END"
    ));
    both.same_after("INSERT INTO u VALUES (9, 9)", "sums");
    both.same_after(&format!("DELETE FROM u WHERE id NOT IN ({query})"), "u");
}

#[test]
fn a_merged_view_or_subquery_keeps_names_aliases_and_errors() {
    let mut both = Both::with(VISITS);
    both.run(
        "CREATE VIEW dear(who, Price) AS SELECT person, cost FROM visit WHERE cost > 1;
        CREATE VIEW doubled AS SELECT id AS person, name AS city, id * 2 AS twice FROM person;",
    );
    for sql in [
        "SELECT * FROM dear WHERE who = 1",
        "SELECT Price, who + 1, p.* FROM dear JOIN person p ON p.id = who",
        "SELECT city, twice FROM doubled WHERE city = 'ANN'",
        "SELECT person AS id FROM doubled WHERE id > 1 ORDER BY id DESC",
        "SELECT city, person AS city FROM doubled ORDER BY city DESC",
        "SELECT name, twice FROM person LEFT JOIN doubled ON person = id + 2",
        "SELECT count(*), twice FROM doubled WHERE person > 9",
        "SELECT (SELECT count(*) FROM visit WHERE person = d.person AND room <> city) FROM doubled d",
        "SELECT (SELECT x.city FROM (SELECT d.city) x) FROM doubled d",
        "SELECT id FROM person WHERE EXISTS (SELECT 1 FROM (SELECT name AS n FROM person) WHERE n = city OR id = 2)",
    ] {
        both.same(sql);
    }
    for sql in [
        "SELECT city FROM doubled, person",
        "SELECT name FROM doubled",
        "SELECT visit.cost FROM dear",
    ] {
        assert!(both.ask(sql, &[]).is_err(), "{sql}");
    }
}

#[test]
fn a_rewrite_for_speed_keeps_the_numbers_of_parameters() {
    let mut both = Both::with(VISITS);
    let values = [Value::from(2), Value::from(3)];
    for sql in [
        "SELECT id FROM (SELECT id, :unused AS u FROM person) WHERE id = :id",
        "SELECT id FROM (SELECT id, ? AS u FROM person) WHERE id = ?",
        "SELECT id, b FROM (SELECT id, :a AS a, :b AS b FROM person) WHERE id = :a",
        "SELECT b, a FROM (SELECT :a AS a, :b AS b FROM person)",
        "SELECT id FROM person WHERE id NOT IN (SELECT ? UNION SELECT ?)",
    ] {
        both.same_with(sql, &values);
    }
}

#[test]
fn a_write_with_not_in_reads_its_table_before_it_changes_it() {
    let mut both = Both::with(VISITS);
    both.run("INSERT INTO visit VALUES (NULL, 'never', 'none', 0)");
    both.same_after(
        "DELETE FROM visit WHERE cost = 0 OR 9 NOT IN (SELECT person FROM visit)",
        "visit",
    );
    both.same_after(
        "UPDATE visit SET person = NULL WHERE cost NOT IN (SELECT person FROM visit)",
        "visit",
    );
    both.same_after(
        "DELETE FROM person WHERE id - 1 IN (SELECT id FROM person)",
        "person",
    );
}

#[test]
fn the_rows_that_except_leaves_are_converted_for_in() {
    let mut both = Both::with(
        "CREATE TABLE words (w TEXT); INSERT INTO words VALUES ('1'), ('2');
        CREATE TABLE numbers (n INT); INSERT INTO numbers VALUES (1), (2), (3);",
    );
    for last in ["NULL", "w FROM words WHERE w = '2'"] {
        both.same(&format!(
            "SELECT n, n IN (SELECT w FROM words EXCEPT SELECT {last}) FROM numbers"
        ));
        both.same(&format!(
            "SELECT w FROM words WHERE w IN (SELECT n FROM numbers EXCEPT SELECT {last})"
        ));
    }
}

#[test]
fn a_real_that_is_cast_to_numeric_stays_a_real_in_a_join() {
    let mut both = Both::with(
        "CREATE TABLE e (total REAL, n INTEGER, word TEXT); INSERT INTO e VALUES (1, 1, '1'), (2.5, 2, '2.5');
         CREATE VIEW v AS SELECT CAST(total AS DECIMAL(9, 2)) AS c, n AS m FROM e LIMIT 9;
         CREATE VIEW w AS SELECT * FROM v",
    );
    for sql in [
        "WITH p AS (SELECT CAST(total AS NUMERIC) AS c FROM e) SELECT a.c, b.c FROM p a JOIN p b ON a.c = b.c",
        "SELECT c / 2 AS half FROM e LEFT JOIN (SELECT CAST(total AS NUMERIC) AS c FROM e) ON n = c",
        "WITH p AS (SELECT 7 AS c UNION SELECT CAST(total AS NUMERIC) FROM e) SELECT b.c FROM p a, p b WHERE a.c = b.c",
        "SELECT c FROM e LEFT JOIN v ON c = word",
        "SELECT c FROM e LEFT JOIN w ON m = n AND c = '1'",
        "SELECT c FROM e LEFT JOIN w ON (c, m) = (n, n)",
        "SELECT c FROM e LEFT JOIN w ON c BETWEEN n AND n",
        "SELECT (SELECT c FROM v WHERE c = e.n) AS found FROM e",
    ] {
        both.same(sql);
    }
}

#[test]
fn an_alias_is_not_mistaken_for_a_column_of_a_with_table() {
    let mut both = Both::with(
        "CREATE TABLE t (k); INSERT INTO t VALUES (1), (2), (2);
         CREATE VIEW v AS SELECT k AS c, count(*) AS n FROM t GROUP BY c",
    );
    for inner in [
        "SELECT n FROM v LEFT JOIN t ON t.k IN (SELECT c FROM p)",
        "SELECT n FROM v WHERE n IN (SELECT c FROM p)",
        "SELECT k AS c FROM t WHERE c > (SELECT min(c) FROM p)",
        "SELECT k AS c, count(*) FROM t WHERE k >= (SELECT min(c) FROM p) GROUP BY c",
    ] {
        both.same(&format!(
            "WITH p AS (SELECT 1 AS c) SELECT * FROM ({inner} LIMIT 9)"
        ));
    }
}

#[test]
fn a_statement_may_have_many_correlated_aggregates() {
    let mut both = Both::with(
        "CREATE TABLE t (k, v); INSERT INTO t VALUES (1, 1), (1, 2), (2, 3); CREATE TABLE sums (n);
         CREATE VIEW top AS SELECT k, (SELECT max(v) FROM t WHERE k = o.k) AS v FROM t o GROUP BY k",
    );
    let last = "(SELECT sum(v) FROM t WHERE k >= o.k)";
    for count in 1..12 {
        let aggregates = (0..count).map(|n| format!("(SELECT max(v + {n}) FROM t WHERE k = o.k)"));
        let sum = aggregates.collect::<Vec<_>>().join(" + ");
        let query = format!("SELECT {sum} + {last} AS n FROM t o");
        both.same(&query);
        both.same_after(&format!("INSERT INTO sums {query}"), "sums");
        both.same_after(
            &format!("UPDATE t AS o SET v = v + 0 * ({sum} + {last})"),
            "t",
        );
        both.run(&format!("CREATE TRIGGER r AFTER DELETE ON sums WHEN old.rowid = 1 BEGIN UPDATE t SET v = (SELECT max(n) FROM ({query})) % 9; END"));
        both.same_after("DELETE FROM sums", "t");
        both.run("DROP TRIGGER r");
        for (with, name) in [
            ("", "top"),
            (
                "WITH w AS (SELECT k, (SELECT max(v) FROM t WHERE k = o.k) AS v FROM t o) ",
                "w",
            ),
        ] {
            let reads = (0..count).map(|_| format!("SELECT v FROM {name} UNION ALL "));
            let reads: String = reads.collect();
            both.same(&format!("{with}{reads}SELECT {last} FROM t o"));
        }
    }
}
