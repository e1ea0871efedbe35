//! The plans on a real engine: what they give is what a MySQL server gives.

use std::sync::Arc;

use tidegate_engine::functions::convert;
use tidegate_engine::statement_options::OnWarning;
use tidegate_engine::value::Value;
use tidegate_engine::{Engine, Options, Params, Session};
use tidegate_mysql_dialect::*;
use tidegate_mysql_schema::testing::{MODES, MOMENT, context};
use tidegate_mysql_wire::literals;

/// A database whose statements come in MySQL's words.
pub(super) struct Server {
    engine: Arc<Engine>,
    session: Session,
    definitions: Definitions,
    pub(super) modes: Modes,
    _dir: tempfile::TempDir,
}

/// What a statement came to.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Outcome {
    pub(super) rows: Vec<String>,
    pub(super) changes: u64,
    pub(super) gives_rows: bool,
}

impl Server {
    pub(super) fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let engine = Engine::open(Options::new(dir.path().join("d"))).unwrap();
        engine.start_primary("n1", "test").unwrap();
        let session = engine.session();
        Self {
            engine,
            session,
            definitions: Definitions::default(),
            modes: MODES,
            _dir: dir,
        }
    }

    async fn read_definitions(&mut self) {
        let mut session = self.engine.session();
        let [schema, own] = Definitions::QUERIES;
        let schema = session
            .execute(schema, Params::default(), true)
            .await
            .unwrap()
            .rows;
        let own = session
            .execute(own, Params::default(), true)
            .await
            .map(|r| r.rows);
        self.definitions = Definitions::read([&schema, &own.unwrap_or_default()]);
    }

    /// Runs one statement; its literals in quotes are taken out first.
    pub(super) async fn run(&mut self, sql: &str) -> Result<Outcome, String> {
        let (shape, given) = shape_of(sql);
        self.run_shape(&shape, given).await
    }

    pub(super) async fn run_shape(
        &mut self,
        shape: &str,
        given: Vec<Value>,
    ) -> Result<Outcome, String> {
        let is_number = |value: &Value| matches!(value, Value::Integer(_));
        let numbers: Vec<bool> = given.iter().map(is_number).collect();
        let plan = plan(
            shape,
            &Context {
                modes: self.modes,
                numbers: &numbers,
                ..context(&self.definitions)
            },
        );
        let steps = match plan {
            Plan::Run(steps) => steps,
            Plan::Rows { columns, rows } => {
                return Ok(Outcome {
                    rows: rows.iter().map(|row| print(row, &columns)).collect(),
                    changes: 0,
                    gives_rows: true,
                });
            }
            Plan::Temporary(_) => panic!("{shape}: only a session has temporary tables"),
            Plan::Nothing => return Ok(Outcome::default()),
            Plan::Refuse(refusal) => return Err(format!("{} {}", refusal.number, refusal.message)),
        };
        let is_ddl = steps.iter().any(|step| step.is_ddl);
        let mut outcome = Outcome::default();
        let mut kept = Vec::new();
        for step in &steps {
            let moment = Moment {
                kept: &kept,
                ..MOMENT
            };
            let values: Result<Vec<Value>, MysqlError> = step
                .parameters
                .iter()
                .map(|p| p.value(&given, &moment))
                .collect();
            let values = values.map_err(|r| format!("{} {}", r.number, r.message))?;
            // Only the report counts the rows that a REPLACE deletes.
            let mut options = step.options.clone();
            options.report = shape.starts_with("REPLACE").then_some(OnWarning::Continue);
            let done = self
                .session
                .execute_with(&step.sql, &options, Params::positional(values), true)
                .await;
            let done = done.map_err(|error| match MysqlError::from_engine(&error.to_string()) {
                Some(refusal) => format!("{} {}", refusal.number, refusal.message),
                None => format!("{error} in {}", step.sql),
            })?;
            assert!(!step.must_be_empty || done.rows.is_empty(), "{}", step.sql);
            match &step.answers {
                Answers::Rows(columns) => {
                    outcome.rows = done.rows.iter().map(|row| print(row, columns)).collect();
                    outcome.gives_rows = true;
                }
                Answers::Keep => kept.push(done.rows[0][0].clone()),
                Answers::Count | Answers::Inserted { .. } => {
                    outcome.changes += done.changes + done.report().counts.replaced;
                }
                Answers::Upserted(_) => {
                    let changed = done.rows.iter().filter(|row| row[0] == Value::Integer(1));
                    outcome.changes += done.changes + changed.count() as u64;
                }
                _ => {}
            }
        }
        if is_ddl {
            self.read_definitions().await;
        }
        Ok(outcome)
    }

    async fn ok(&mut self, sql: &str) -> Outcome {
        self.run(sql)
            .await
            .unwrap_or_else(|error| panic!("{sql}: {error}"))
    }

    /// The engine's plan for a query.
    async fn explained(&mut self, sql: &str) -> String {
        let Plan::Run(steps) = plan(&shape_of(sql).0, &context(&self.definitions)) else {
            panic!("{sql}");
        };
        let explain = format!("EXPLAIN QUERY PLAN {}", steps[0].sql);
        let nulls = Params::positional(vec![Value::Null; steps[0].parameters.len()]);
        let explained = self
            .session
            .execute_with(&explain, &steps[0].options, nulls, true)
            .await;
        format!("{:?}", explained.unwrap().rows)
    }

    async fn rows(&mut self, sql: &str) -> String {
        self.ok(sql).await.rows.join("; ")
    }
}

/// The statement as the server reads it.
fn shape_of(sql: &str) -> (String, Vec<Value>) {
    let statement = literals::next(sql.as_bytes(), &mut 0, literals::Rules::default());
    let statement = statement.expect("readable").expect("one");
    let given = statement.slots.into_iter().map(|slot| match slot {
        literals::Slot::Literal(value, _) => value,
        other => panic!("{sql}: {other:?}"),
    });
    (statement.shape, given.collect())
}

fn print(row: &[Value], columns: &[Column]) -> String {
    let one = |(value, column): (&Value, &Column)| match value {
        Value::Null => "NULL".to_owned(),
        Value::Integer(_) | Value::Real(_) if column.kind.wire == wire::DECIMAL => {
            let digits = usize::from(column.kind.decimals);
            convert::print_fixed(convert::number(value).unwrap_or_default(), digits)
        }
        Value::Real(number) if column.kind.wire == wire::DOUBLE && column.kind.decimals < 31 => {
            convert::print_fixed(*number, usize::from(column.kind.decimals))
        }
        Value::Real(number) if column.kind.wire == wire::FLOAT => (*number as f32).to_string(),
        Value::Blob(bytes) if std::str::from_utf8(bytes).is_err() => format!("{bytes:?}"),
        other => convert::text(other).unwrap_or_default().into_owned(),
    };
    let all: Vec<String> = row.iter().zip(columns).map(one).collect();
    all.join("|")
}

async fn with_posts() -> Server {
    let mut server = Server::start();
    for sql in [
        "CREATE TABLE posts (id bigint(20) unsigned NOT NULL auto_increment, title varchar(20) NOT NULL default '', \
         body text, views int NOT NULL DEFAULT 0, price decimal(8,2) DEFAULT NULL, made datetime DEFAULT NULL, \
         PRIMARY KEY (id), UNIQUE KEY title (title)) COMMENT='x'",
        "CREATE TABLE meta (id int NOT NULL auto_increment PRIMARY KEY, post_id bigint NOT NULL, name varchar(255), \
         value longtext, KEY post_id (post_id))",
        "INSERT INTO posts (title, body, views, price, made) VALUES ('One', 'b', 10, 1.5, '2024-01-31'), \
         ('Two', NULL, 9, 2.25, '2024-02-29 10:00:00'), ('three', 'x', 100, NULL, NULL)",
        "INSERT INTO meta (post_id, name, value) VALUES (1, 'n', '9'), (1, 'm', '100'), (2, 'n', '50'), (9, 'n', '7')",
    ] {
        server.ok(sql).await;
    }
    server
}

#[tokio::test]
async fn questions_are_answered_as_by_mysql() {
    let mut server = with_posts().await;
    for (sql, wanted) in [
        ("SELECT id FROM posts WHERE title = 'one'", "1"),
        ("SELECT id FROM posts WHERE id = '2abc'", "2"),
        (
            "SELECT value FROM meta WHERE value > 9 ORDER BY value + 0",
            "50; 100",
        ),
        ("SELECT value FROM meta WHERE value > '9' ORDER BY id", ""),
        ("SELECT title FROM posts ORDER BY title", "One; three; Two"),
        (
            "SELECT title FROM posts ORDER BY CONCAT(title, '') DESC",
            "Two; three; One",
        ),
        (
            "SELECT title, views FROM posts HAVING views > 9 ORDER BY 2",
            "One|10; three|100",
        ),
        ("SELECT COUNT(*) c FROM posts HAVING c > 1", "3"),
        (
            "SELECT post_id, COUNT(*) AS n FROM meta GROUP BY post_id HAVING n > 1",
            "1|2",
        ),
        (
            "SELECT p.id, m.value FROM posts p LEFT JOIN meta m ON m.post_id = p.id AND m.name = 'n' ORDER BY p.id",
            "1|9; 2|50; 3|NULL",
        ),
        (
            "SELECT 5 / 2, 5 DIV 2, 5 % 2, 1 / 0, 7 || 0, 1 XOR 1, NULL <=> NULL",
            "2.5000|2|1|NULL|1|0|1",
        ),
        (
            "SELECT CONCAT('a', NULL), CONCAT(price, '') FROM posts WHERE id = 1",
            "NULL|1.50",
        ),
        (
            "SELECT IF(views > 9, 'much', 'few') FROM posts ORDER BY id",
            "much; few; much",
        ),
        ("SELECT id FROM posts WHERE made < '2024-2-1'", "1"),
        (
            "SELECT made FROM posts WHERE made = '2024-01-31'",
            "2024-01-31 00:00:00",
        ),
        (
            "SELECT DATE_ADD(made, INTERVAL 1 MONTH) FROM posts WHERE id = 1",
            "2024-02-29 00:00:00",
        ),
        (
            "SELECT YEAR(made), MONTH(made), DATE_FORMAT(made, '%d.%m.%y') FROM posts WHERE id = 2",
            "2024|2|29.02.24",
        ),
        (
            "SELECT GROUP_CONCAT(value ORDER BY value + 0 DESC SEPARATOR '-') FROM meta",
            "100-50-9-7",
        ),
        (
            "SELECT title FROM posts WHERE title REGEXP '^t' ORDER BY id",
            "Two; three",
        ),
        (
            "SELECT title FROM posts WHERE title LIKE '%O%' ORDER BY id",
            "One; Two",
        ),
        (
            "SELECT name FROM (SELECT name, COUNT(*) n FROM meta GROUP BY name) x WHERE n = 1",
            "m",
        ),
        (
            "(SELECT id FROM posts ORDER BY id DESC LIMIT 1) UNION SELECT 8 ORDER BY id",
            "3; 8",
        ),
        (
            "SELECT id FROM posts WHERE id IN (SELECT post_id FROM meta WHERE value = 9)",
            "1",
        ),
        (
            "SELECT title FROM posts WHERE (id, views) IN ((1, 10), (2, 8))",
            "One",
        ),
        (
            "SELECT SUM(views), AVG(views), MAX(title) FROM posts WHERE id < 3",
            "19|9.5000|Two",
        ),
        (
            "SELECT CASE views WHEN '10' THEN 'x' ELSE 'y' END FROM posts WHERE id = 1",
            "x",
        ),
        (
            "SELECT id FROM posts ORDER BY FIELD(id, 3, 1, 2)",
            "3; 1; 2",
        ),
        (
            "SELECT SUBSTRING_INDEX('a.b.c', '.', -1), LEFT('abc', 2), LOCATE('b', 'ABC')",
            "c|ab|2",
        ),
        (
            "SELECT COUNT(NULLIF(value LIKE '%0%', false)) FROM meta",
            "2",
        ),
        (
            "SELECT ROW_NUMBER() OVER (ORDER BY views) FROM posts LIMIT 1",
            "1",
        ),
        (
            "SELECT TABLE_NAME FROM information_schema.TABLES WHERE table_schema = 'app' ORDER BY 1",
            "meta; posts",
        ),
        (
            "WITH x AS (SELECT id FROM posts) SELECT COUNT(*) FROM x",
            "3",
        ),
        (
            "SELECT title FROM posts WHERE NOT (views = 10) AND title <> 'TWO'",
            "three",
        ),
    ] {
        assert_eq!(server.rows(sql).await, wanted, "{sql}");
    }
}

#[tokio::test]
async fn only_rows_that_change_are_counted() {
    let mut server = with_posts().await;
    for (sql, count) in [
        ("UPDATE posts SET views = 10", 2),
        ("UPDATE posts SET views = 10", 0),
        ("UPDATE posts SET title = 'ONE' WHERE id = 1", 1),
        (
            "UPDATE posts SET views = views + 1 ORDER BY id DESC LIMIT 1",
            1,
        ),
        (
            "UPDATE posts p JOIN meta m ON m.post_id = p.id SET p.views = m.value WHERE m.name = 'n'",
            2,
        ),
        ("UPDATE posts SET views = 1, price = views WHERE id = 3", 1),
        (
            "INSERT INTO posts (title, views) VALUES ('One', 5) ON DUPLICATE KEY UPDATE views = VALUES(views)",
            2,
        ),
        (
            "INSERT INTO posts (title, views) VALUES ('One', 5) ON DUPLICATE KEY UPDATE views = VALUES(views)",
            0,
        ),
        (
            "INSERT INTO posts (title, views) SELECT 'One', 5 ON DUPLICATE KEY UPDATE views = VALUES(views)",
            0,
        ),
        (
            "INSERT IGNORE INTO posts (title) VALUES ('one'), ('four')",
            1,
        ),
        (
            "INSERT INTO meta (post_id, value) SELECT id, title FROM posts WHERE id < 3",
            2,
        ),
        (
            "DELETE a, b FROM meta a, meta b WHERE a.post_id = b.post_id AND a.name = 'n' AND b.name = 'm'",
            2,
        ),
        (
            "DELETE p, m FROM posts p JOIN meta m ON m.post_id = p.id WHERE p.id = 2",
            3,
        ),
        ("DELETE FROM meta ORDER BY id LIMIT 1", 1),
    ] {
        assert_eq!(server.ok(sql).await.changes, count, "{sql}");
    }
    assert_eq!(
        server
            .rows("SELECT id, title, views, price FROM posts ORDER BY id")
            .await,
        "1|ONE|5|1.50; 3|three|1|1.00; 8|four|0|NULL"
    );
}

#[tokio::test]
async fn a_table_is_altered_and_keeps_its_rows() {
    let mut server = with_posts().await;
    for sql in [
        "ALTER TABLE posts ADD COLUMN slug varchar(50) DEFAULT NULL AFTER title, ADD KEY slug (slug)",
        "ALTER TABLE posts MODIFY views bigint NOT NULL DEFAULT 7",
        "ALTER TABLE posts CHANGE body content mediumtext NOT NULL",
        "ALTER TABLE posts DROP COLUMN price",
        "ALTER TABLE posts DROP INDEX title, ADD UNIQUE INDEX t (title)",
        "CREATE INDEX made ON posts (made)",
        "RENAME TABLE posts TO articles",
        "TRUNCATE TABLE meta",
    ] {
        server.ok(sql).await;
    }
    server
        .ok("INSERT INTO articles (title) VALUES ('last')")
        .await;
    let row = server
        .rows("SELECT * FROM articles WHERE title = 'last'")
        .await;
    assert_eq!(row, "4|last|NULL||7|NULL");
    let keys = server.rows("SHOW INDEX FROM articles").await;
    let names: Vec<&str> = keys
        .split("; ")
        .map(|row| row.split('|').nth(2).unwrap())
        .collect();
    assert_eq!(names, ["PRIMARY", "slug", "t", "made"]);
    server.ok("DROP TABLE articles, meta").await;
    assert_eq!(server.rows("SHOW TABLES").await, "");
}

#[tokio::test]
async fn orders_groups_and_subqueries_of_strings_and_datetimes_use_their_index() {
    let mut server = Server::start();
    let table = "CREATE TABLE t (id int PRIMARY KEY, b varbinary(9), m datetime(3), k varchar(9), \
                 s time, e enum('b','a'), KEY (b), KEY (m), KEY (k), KEY (s), KEY (e))";
    server.ok(table).await;
    let view = "CREATE VIEW prefixed AS SELECT id FROM t WHERE k LIKE 'x%'";
    server.ok(view).await;
    for sql in [
        "SELECT id FROM t WHERE m IN (SELECT m FROM t AS o WHERE id = 1)",
        "SELECT id FROM t WHERE k IN (SELECT k FROM t AS o WHERE id = 1)",
        "SELECT k FROM t WHERE k > 'x'",
        "SELECT k FROM t WHERE k LIKE 'x%'",
        "SELECT id FROM t WHERE b LIKE 'x%'",
        "SELECT id FROM t WHERE k LIKE 'x%' ESCAPE '!'",
        "SELECT id FROM t WHERE k LIKE CONCAT('x', '%')",
        "SELECT id FROM prefixed",
        "SELECT id FROM t WHERE e = 2",
        "SELECT id FROM t WHERE s IN ('10:00', '11:00')",
        "SELECT id FROM t WHERE s <=> '10:00'",
        "SELECT id FROM t WHERE s BETWEEN '10:00' AND '11:00'",
        "SELECT id FROM t ORDER BY e LIMIT 5",
    ] {
        let explained = server.explained(sql).await;
        let is_sought = explained.contains("SEARCH t ") && !explained.contains("SCAN t");
        assert!(is_sought, "{sql}: {explained}");
    }
    for sql in [
        "SELECT id FROM t ORDER BY b LIMIT 5",
        "SELECT id FROM t ORDER BY b DESC LIMIT 5, 5",
        "SELECT k, COUNT(*) FROM t GROUP BY k",
        "SELECT k FROM t ORDER BY k LIMIT 5",
        "SELECT DISTINCT k FROM t",
        "SELECT COUNT(*) FROM t GROUP BY k",
        "SELECT k, SUM(id) FROM t GROUP BY k",
        "SELECT m, COUNT(*) FROM t GROUP BY m",
        "SELECT id FROM t ORDER BY k LIMIT 5",
        "SELECT MAX(k) FROM t",
    ] {
        let explained = server.explained(sql).await;
        let is_in_order = explained.contains("INDEX") && !explained.contains("SORTER");
        assert!(is_in_order, "{sql}: {explained}");
    }
}

#[tokio::test]
async fn keys_of_texts_serve_whatever_the_spelling_of_their_columns() {
    let mut server = Server::start();
    let table = "CREATE TABLE t (ID int PRIMARY KEY, postType varchar(9), Status varchar(9), at int, \
                 KEY k (posttype, status, at))";
    server.ok(table).await;
    let page = "SELECT * FROM t WHERE postType = 'a' AND status = 'b' ORDER BY at DESC LIMIT 5";
    let explained = server.explained(page).await;
    assert!(
        explained.contains("SEARCH t ") && explained.contains("<=?"),
        "{explained}"
    );
    assert!(!explained.contains("SORTER"), "{explained}");
}

#[tokio::test]
async fn an_index_hint_is_obeyed_where_its_index_can_serve() {
    let mut server = Server::start();
    let table = "CREATE TABLE t (id int PRIMARY KEY, a int, b varchar(9), c int, KEY ka (a), KEY kb (b), KEY kc (c))";
    server.ok(table).await;
    for (sql, key) in [
        (
            "SELECT * FROM t FORCE INDEX (ka) WHERE a = 1 AND b = 'x'",
            "t.ka",
        ),
        (
            "SELECT * FROM t AS u USE INDEX (kb) WHERE a = 1 AND b = 'x'",
            "t.kb",
        ),
        (
            "SELECT * FROM t IGNORE INDEX (ka) WHERE a = 1 AND c > 1",
            "t.kc",
        ),
        (
            "SELECT * FROM t FORCE INDEX (kc) WHERE a = 1 ORDER BY c LIMIT 5",
            "t.kc",
        ),
        ("SELECT * FROM t FORCE INDEX (kc) WHERE a = 1", "t.ka"),
        (
            "UPDATE t FORCE INDEX (kc) SET a = 2 WHERE a = 1 AND c > 1",
            "t.kc",
        ),
    ] {
        let explained = server.explained(sql).await;
        assert!(explained.contains(key), "{sql}: {explained}");
    }
}

#[tokio::test]
async fn a_join_of_catalogue_tables_builds_an_index() {
    let mut server = Server::start();
    for join in ["JOIN", "LEFT JOIN"] {
        let sql = format!(
            "SELECT c.COLUMN_NAME FROM information_schema.COLUMNS c {join} information_schema.TABLES t \
             ON t.TABLE_NAME = c.TABLE_NAME AND t.TABLE_SCHEMA = 'a' AND t.TABLE_TYPE = 'b' WHERE c.TABLE_SCHEMA = 'a'"
        );
        let explained = server.explained(&sql).await;
        assert!(explained.contains("SEARCH"), "{explained}");
    }
}

#[tokio::test]
async fn an_alter_of_names_defaults_and_limits_copies_no_table_and_no_index() {
    let mut server = Server::start();
    let table = "CREATE TABLE t (id int PRIMARY KEY, s varchar(5), e enum('a'), n int NOT NULL DEFAULT 1, \
                 g int AS (n + 1), UNIQUE KEY k (s), KEY (e, n))";
    server.ok(table).await;
    let trees =
        "SELECT rowid, rootpage FROM sqlite_schema WHERE name NOT LIKE '%.default' ORDER BY 1";
    let before = server.session.execute(trees, Params::default(), true).await;
    let before = before.unwrap().rows;
    for sql in [
        "ALTER TABLE t ALTER n SET DEFAULT 2",
        "ALTER TABLE t MODIFY s varchar(50) DEFAULT 'x' COMMENT 'y', COMMENT 'z'",
        "ALTER TABLE t MODIFY e enum('a','b') FIRST, ALTER n DROP DEFAULT",
        "ALTER TABLE t CHANGE n m bigint NOT NULL DEFAULT 3, RENAME INDEX k TO j",
        "RENAME TABLE t TO u",
    ] {
        server.ok(sql).await;
        let after = server.session.execute(trees, Params::default(), true).await;
        assert_eq!(after.unwrap().rows, before, "{sql}");
    }
    assert_eq!(outline(&server, "u")[1], "PRIMARY id,e e,j s");
}

#[tokio::test]
async fn a_definition_follows_the_changes_of_other_clients_column_by_column() {
    let mut server = Server::start();
    for sql in [
        "CREATE TABLE t (id int PRIMARY KEY, e enum('a','b'), s varchar(5), n tinyint, KEY k (n), UNIQUE KEY u (e))",
        "ALTER TABLE t MODIFY s varchar(50) FIRST",
    ] {
        server.ok(sql).await;
    }
    for (change, columns, keys) in [
        (
            "ALTER TABLE t ADD x REAL",
            "s varchar(50),id int,e enum('a','b'),n tinyint,x double",
            "PRIMARY id,k n,u e",
        ),
        (
            "ALTER TABLE t RENAME e TO f",
            "s varchar(50),id int,f enum('a','b'),n tinyint,x double",
            "PRIMARY id,k n,u f",
        ),
        (
            "DROP INDEX \"t.k\"; ALTER TABLE t DROP n",
            "s varchar(50),id int,f enum('a','b'),x double",
            "PRIMARY id,u f",
        ),
        (
            "CREATE INDEX own ON t (x); CREATE INDEX part ON t (lower(s))",
            "s varchar(50),id int,f enum('a','b'),x double",
            "PRIMARY id,u f,own x",
        ),
        (
            "DROP INDEX part; ALTER TABLE t DROP s; ALTER TABLE t ADD s TEXT",
            "s text,id int,f enum('a','b'),x double",
            "PRIMARY id,u f,own x",
        ),
        (
            "DROP TABLE t; CREATE TABLE t (id TEXT, f TEXT, s TEXT, n INTEGER)",
            "id text,f text,s text,n bigint",
            "",
        ),
    ] {
        for sql in change.split("; ") {
            server
                .session
                .execute(sql, Params::default(), false)
                .await
                .expect(sql);
        }
        server.read_definitions().await;
        assert_eq!(outline(&server, "t"), [columns, keys], "{change}");
    }

    server
        .ok("CREATE TABLE r (e enum('a','b') NOT NULL, KEY k (e))")
        .await;
    let rename = server
        .session
        .execute("ALTER TABLE r RENAME TO q", Params::default(), false);
    rename.await.unwrap();
    server.read_definitions().await;
    assert_eq!(outline(&server, "q"), ["e enum('a','b')", "k e"]);

    // Several changes in a row, and a new table under the former name.
    let more =
        "ALTER TABLE q ADD b varbinary(3) DEFAULT 'x' FIRST, ADD n int, ADD g int AS (n + 1)";
    server.ok(more).await;
    for sql in [
        "ALTER TABLE q RENAME TO p",
        "ALTER TABLE p RENAME b TO c",
        "ALTER TABLE p ADD x REAL",
        "INSERT INTO p (g) VALUES (NULL)",
    ] {
        let done = server.session.execute(sql, Params::default(), false);
        done.await.expect(sql);
    }
    server.read_definitions().await;
    server.ok("CREATE TABLE q (id int)").await;
    for sql in ["ALTER TABLE p RENAME n TO m", "ALTER TABLE p RENAME g TO h"] {
        let done = server.session.execute(sql, Params::default(), false);
        done.await.expect(sql);
    }
    server.read_definitions().await;
    server.ok("UPDATE p SET m = 1").await;
    let columns = "c varbinary(3),e enum('a','b'),m int,h int,x double";
    assert_eq!(outline(&server, "p"), [columns, "k e"]);
    assert_eq!(server.rows("SELECT CONCAT(e, h) FROM p").await, "a2");
}

/// A table's columns and its keys.
fn outline(server: &Server, table: &str) -> [String; 2] {
    let table = server.definitions.table(table).unwrap();
    let columns =
        (table.columns.iter()).map(|column| format!("{} {}", column.name, column.kind.text()));
    let keys = (table.keys.iter()).map(|key| format!("{} {}", key.name, key.parts[0].0));
    [
        Vec::from_iter(columns).join(","),
        Vec::from_iter(keys).join(","),
    ]
}
