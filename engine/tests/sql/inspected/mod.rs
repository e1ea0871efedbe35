//! A primary with a replica, and SQLite beside them: the same statements, the same questions.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rusqlite::Connection;
use rusqlite::types::ValueRef;
use tidegate_engine::snapshot::{Installer, Snapshot, adopt};
use tidegate_engine::testing::patient_options;
use tidegate_engine::{
    Applier, BatchLimits, Engine, FinalsKnown, Head, NextEpoch, Params, ReadView, Session, Value,
};

/// What drizzle-kit, Prisma, Rails, Django and SQLAlchemy ask of a schema, put in an order.
const QUESTIONS: [&str; 8] = [
    "SELECT type, name, tbl_name FROM sqlite_master ORDER BY 1, 2, 3",
    "SELECT m.name, p.name, p.type, p.\"notnull\", p.pk FROM sqlite_master AS m \
     JOIN pragma_table_xinfo(m.name) AS p WHERE m.type IN ('table', 'view') \
     AND m.name <> 'sqlite_sequence' ORDER BY m.name, p.cid",
    "SELECT m.name, f.\"table\", f.\"from\", f.\"to\", f.on_update, f.on_delete FROM sqlite_master m, \
     pragma_foreign_key_list(m.name) AS f ORDER BY 1, 2, 3",
    "SELECT m.tbl_name, il.name, ii.name, il.\"unique\", il.origin, il.partial FROM sqlite_master AS m, \
     pragma_index_list(m.name) AS il, pragma_index_info(il.name) AS ii WHERE m.type = 'table' \
     ORDER BY 1, 2, ii.seqno",
    "SELECT name, type FROM pragma_table_list WHERE schema <> 'temp' \
     AND name NOT IN ('sqlite_sequence', 'sqlite_schema') ORDER BY 1",
    "SELECT name, seq FROM sqlite_sequence ORDER BY name",
    "PRAGMA foreign_key_list(\"Post\")",
    "PRAGMA index_xinfo(\"byAuthor\")",
];

/// What both nodes of a cluster must say in the same words.
const TEXTS: &str = "SELECT type, name, tbl_name, sql FROM sqlite_schema";

/// What has to come back as it was declared, to the letter.
const DECLARED: [&str; 4] = [
    "SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY type, name",
    "SELECT m.name, p.* FROM sqlite_schema m, pragma_table_xinfo(m.name) p ORDER BY m.name, p.cid",
    "SELECT m.name, p.* FROM sqlite_schema m, pragma_table_info(m.name, 'main') p ORDER BY m.name, p.cid",
    "SELECT m.name, f.* FROM sqlite_schema m, pragma_foreign_key_list(m.name) f ORDER BY 1, 2, 3",
];

type Rows = Vec<Vec<String>>;

pub struct Bench {
    dir: tempfile::TempDir,
    directories: usize,
    primary: Node,
    replica: Node,
    applier: Option<Applier>,
    known: FinalsKnown,
    sqlite: Connection,
}

struct Node {
    path: PathBuf,
    /// Closed while it restarts.
    open: Option<(Arc<Engine>, Session)>,
}

impl Node {
    fn open(path: &Path) -> Self {
        let mut node = Self {
            path: path.to_owned(),
            open: None,
        };
        node.restart();
        node
    }

    fn restart(&mut self) {
        if let Some((engine, session)) = self.open.take() {
            drop(session);
            engine.shutdown();
        }
        let engine = Engine::open(patient_options(&self.path)).unwrap();
        let session = engine.session();
        self.open = Some((engine, session));
    }

    fn engine(&self) -> &Engine {
        &self.open.as_ref().expect("it is open").0
    }

    async fn ask(&mut self, sql: &str) -> Result<Rows, String> {
        let (_, session) = self.open.as_mut().expect("it is open");
        let answer = session.execute(sql, Params::default(), true).await;
        let answer = answer.map_err(|error| error.to_string())?;
        let rows = answer.rows.iter();
        Ok(rows.map(|row| row.iter().map(text).collect()).collect())
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::Integer(number) => number.to_string(),
        Value::Real(number) => format!("{number:?}"),
        Value::Text(text) => format!("'{text}'"),
        Value::Blob(bytes) => format!("{bytes:02x?}"),
    }
}

fn ask_sqlite(connection: &Connection, sql: &str) -> Result<Rows, String> {
    let ask = || -> rusqlite::Result<Rows> {
        let mut statement = connection.prepare(sql)?;
        let columns = statement.column_count();
        let rows = statement.query_map([], |row| {
            let value = |at: usize| -> rusqlite::Result<Value> {
                Ok(match row.get_ref(at)? {
                    ValueRef::Null => Value::Null,
                    ValueRef::Integer(number) => Value::Integer(number),
                    ValueRef::Real(number) => Value::Real(number),
                    ValueRef::Text(text) => Value::Text(String::from_utf8_lossy(text).into()),
                    ValueRef::Blob(bytes) => Value::Blob(bytes.to_vec()),
                })
            };
            (0..columns)
                .map(|at| value(at).map(|value| text(&value)))
                .collect()
        })?;
        rows.collect()
    };
    ask().map_err(|error| error.to_string())
}

impl Bench {
    pub async fn new() -> Self {
        Self::of(tempfile::tempdir().unwrap())
    }

    /// The data directory of the primary.
    pub fn store(&self) -> &tidegate_engine::Store {
        self.primary.engine().store()
    }

    /// Of a file that SQLite made with this script.
    pub fn imported(script: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("theirs.db");
        let theirs = Connection::open(&file).unwrap();
        theirs.execute_batch(script).unwrap();
        drop(theirs);
        let report = adopt::import(&file, &dir.path().join("0")).unwrap();
        assert!(report.is_acceptable(), "{report:?}");
        let mut bench = Self::of(dir);
        bench.sqlite.execute_batch(script).unwrap();
        bench.replace_replica();
        bench
    }

    fn of(dir: tempfile::TempDir) -> Self {
        let primary = Node::open(&dir.path().join("0"));
        primary.engine().start_primary("n1", "test").unwrap();
        let replica = Node::open(&dir.path().join("1"));
        let applier = replica.engine().start_replica().unwrap();
        let sqlite = Connection::open_in_memory().unwrap();
        sqlite.execute_batch("PRAGMA foreign_keys = ON").unwrap();
        Self {
            dir,
            directories: 2,
            primary,
            replica,
            applier: Some(applier),
            known: FinalsKnown::default(),
            sqlite,
        }
    }

    /// Runs a statement on the primary and in SQLite.
    pub async fn run(&mut self, sql: &str) {
        let ours = self.primary.ask(sql).await;
        let theirs = ask_sqlite(&self.sqlite, sql);
        assert!(
            ours.is_ok() && theirs.is_ok(),
            "{sql}\n{ours:?}\n{theirs:?}"
        );
    }

    /// Runs a statement on both sides if both take it, and says whether they did.
    pub async fn try_run(&mut self, sql: &str) -> bool {
        self.sqlite.execute_batch("BEGIN").unwrap();
        let ran = self.sqlite.execute_batch(sql).is_ok() && self.primary.ask(sql).await.is_ok();
        let end = if ran { "COMMIT" } else { "ROLLBACK" };
        self.sqlite.execute_batch(end).unwrap();
        ran
    }

    /// Runs libSQL's ALTER COLUMN on the primary. If that succeeds, SQLite's text of the table is edited as libSQL does it.
    pub async fn alter_column(
        &mut self,
        table: &str,
        column: &str,
        definition: &str,
    ) -> Result<(), String> {
        let alter = format!("ALTER TABLE [{table}] ALTER COLUMN [{column}] TO {definition}");
        self.primary.ask(&alter).await?;
        let read = "SELECT sql FROM sqlite_schema WHERE name = ?";
        let mut text: String = self
            .sqlite
            .query_row(read, [table], |row| row.get(0))
            .unwrap();
        let mut columns = tidegate_sql::stored_text::layout::columns(&text).into_iter();
        let place = columns.find(|it| it.name == column).unwrap().place;
        drop(columns);
        text.replace_range(place, definition);
        self.sqlite
            .execute_batch("PRAGMA writable_schema = ON")
            .unwrap();
        let write = "UPDATE sqlite_schema SET sql = ? WHERE name = ?";
        self.sqlite.execute(write, [text.as_str(), table]).unwrap();
        self.sqlite
            .execute_batch("PRAGMA writable_schema = RESET")
            .unwrap();
        Ok(())
    }

    /// Repairs what a primary repairs in tables when it begins.
    pub fn renew_tables(&self) {
        self.primary.engine().renew_tables().unwrap();
    }

    /// Demands SQLite's texts, types and defaults of both nodes. `after` is for the message.
    pub async fn as_declared(&mut self, after: &str) {
        self.ship();
        for question in DECLARED {
            let theirs = ask_sqlite(&self.sqlite, question).unwrap();
            for (role, node) in [
                ("primary", &mut self.primary),
                ("replica", &mut self.replica),
            ] {
                let ours = node.ask(question).await.unwrap();
                for (ours, theirs) in ours.iter().zip(&theirs) {
                    assert_eq!(ours, theirs, "{role}: {question} after {after}");
                }
                assert_eq!(
                    ours.len(),
                    theirs.len(),
                    "{role}: {question}\nafter {after}"
                );
            }
        }
    }

    /// Demands the declared types that SQLite gives the columns of a result, when it is run and described.
    pub async fn same_types(&mut self, sql: &str) {
        let theirs = self.types_in_sqlite(sql);
        self.ship();
        for node in [&mut self.primary, &mut self.replica] {
            let (_, session) = node.open.as_mut().expect("it is open");
            let described = session.describe(sql).await.unwrap().columns;
            let result = session.execute(sql, Params::default(), true).await;
            for columns in [described, result.unwrap().columns] {
                let ours: Vec<_> = columns.into_iter().map(|c| c.decltype).collect();
                assert_eq!(ours, theirs, "{sql}");
            }
        }
    }

    /// Asked of a view of it, which has the same for columns with a type and for expressions without an affinity.
    fn types_in_sqlite(&self, sql: &str) -> Vec<Option<String>> {
        let view = format!("DROP VIEW IF EXISTS temp.typed; CREATE TEMP VIEW typed AS {sql}");
        self.sqlite.execute_batch(&view).unwrap();
        let types = "SELECT nullif(type, '') FROM pragma_table_info('typed')";
        let mut statement = self.sqlite.prepare(types).unwrap();
        let types = statement.query_map([], |row| row.get(0)).unwrap();
        let types = types.map(Result::unwrap).collect();
        self.sqlite.execute_batch("DROP VIEW temp.typed").unwrap();
        types
    }

    /// The first column of what both nodes answer alike.
    pub async fn answer(&mut self, sql: &str) -> Vec<String> {
        self.ship();
        let rows = self.primary.ask(sql).await;
        assert_eq!(self.replica.ask(sql).await, rows, "on the replica: {sql}");
        let rows = rows.unwrap().into_iter();
        rows.map(|mut row| row.swap_remove(0)).collect()
    }

    /// How many declared texts the two nodes keep.
    pub fn recorded_texts(&mut self) -> i64 {
        self.ship();
        let sql = "SELECT count(*) FROM _tidegate_meta WHERE key LIKE 'text:%'";
        let counts = [&self.primary, &self.replica].map(|node| {
            let mut connection = node.engine().store().reader().unwrap();
            connection.query_integer(sql, &[]).unwrap().unwrap_or(0)
        });
        counts.iter().sum()
    }

    /// Runs a statement on each node's file by itself, as a version does that keeps no declared texts.
    pub fn run_unrecorded(&mut self, sql: &str) {
        self.ship();
        for node in [&self.primary, &self.replica] {
            let mut connection = node.engine().store().internal().unwrap();
            connection.execute(sql, &[]).unwrap();
        }
        self.restart();
    }

    /// Demands SQLite's error.
    pub async fn fails_alike(&mut self, sql: &str) {
        let ours = self.primary.ask(sql).await.expect_err(sql);
        let theirs = ask_sqlite(&self.sqlite, sql).expect_err(sql);
        assert!(ours.contains(&theirs), "{sql}\n{ours}\n{theirs}");
    }

    /// Demands the rows that SQLite gives: of the primary, and of the replica when it is a question.
    pub async fn same(&mut self, sql: &str) {
        let theirs = ask_sqlite(&self.sqlite, sql).unwrap_or_else(|error| panic!("{sql}: {error}"));
        let ours = self.primary.ask(sql).await;
        assert_eq!(ours.as_ref(), Ok(&theirs), "{sql}");
        if sql.starts_with("SELECT") || sql.starts_with("PRAGMA") {
            self.ship();
            assert_eq!(self.replica.ask(sql).await, ours, "on the replica: {sql}");
        }
    }

    /// Runs a script of one statement a line, and compares everything that can be asked of the schema.
    pub async fn alike(&mut self, script: &str) {
        for sql in script.lines().map(str::trim).filter(|sql| !sql.is_empty()) {
            self.run(sql).await;
        }
        self.ship();
        for question in QUESTIONS {
            // SQLite has no `sqlite_sequence` until a table counts.
            let theirs = ask_sqlite(&self.sqlite, question).unwrap_or_default();
            let ours = self.primary.ask(question).await;
            assert_eq!(ours.as_ref(), Ok(&theirs), "after {script}: {question}");
            let replicas = self.replica.ask(question).await;
            assert_eq!(replicas, ours, "on the replica, after {script}: {question}");
        }
        let texts = self.primary.ask(TEXTS).await;
        assert_eq!(self.replica.ask(TEXTS).await, texts, "after {script}");
        self.texts_make_the_same(script).await;
    }

    /// A dump is made of the texts: SQLite must take them, and find the same names in them.
    async fn texts_make_the_same(&mut self, script: &str) {
        let copy = Connection::open_in_memory().unwrap();
        let sql =
            "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL AND name <> 'sqlite_sequence'";
        for row in self.primary.ask(sql).await.unwrap() {
            let made = copy.execute_batch(row[0].trim_matches('\''));
            made.unwrap_or_else(|error| panic!("after {script}: {}: {error}", row[0]));
        }
        for question in &QUESTIONS[..4] {
            let (copied, theirs) = (
                ask_sqlite(&copy, question),
                ask_sqlite(&self.sqlite, question),
            );
            let fold = |rows: Rows| format!("{rows:?}").to_lowercase();
            match question.contains("foreign") || question.contains("index") {
                // Inside a text the engine's spelling is good enough.
                true => assert_eq!(copied.map(fold), theirs.map(fold), "after {script}"),
                false => assert_eq!(copied, theirs, "after {script}: {question}"),
            }
        }
    }

    /// Stops both nodes and starts them again.
    pub fn restart(&mut self) {
        self.applier = None;
        self.primary.restart();
        let primary = self.primary.engine();
        primary.start_primary("n1", "restart").unwrap();
        self.replica.restart();
        self.follow();
    }

    /// A new replica, which begins with a copy of the primary's file.
    pub fn replace_replica(&mut self) {
        let directory = self.next_directory();
        let snapshot = Snapshot::take(self.primary.engine().store()).unwrap();
        let mut bytes = vec![0; usize::try_from(snapshot.content().bytes).unwrap()];
        snapshot.read_at(0, &mut bytes).unwrap();
        let mut installer = Installer::begin(&directory, snapshot.content().bytes).unwrap();
        installer.write(&bytes).unwrap();
        installer
            .finish(snapshot.content())
            .unwrap()
            .install()
            .unwrap();
        self.applier = None;
        self.replica = Node::open(&directory);
        self.follow();
    }

    /// The replica takes over and gets a new one.
    pub fn promote_replica(&mut self) {
        self.ship();
        self.applier = None;
        let promoted = self
            .replica
            .engine()
            .start_primary_in("n2", "test", NextEpoch::Next);
        promoted.unwrap();
        std::mem::swap(&mut self.primary, &mut self.replica);
        self.replace_replica();
    }

    /// As a directory is that never had a table of names.
    pub fn forget_names(&mut self) {
        self.ship();
        for node in [&self.primary, &self.replica] {
            let mut connection = node.engine().store().internal().unwrap();
            connection
                .execute("DROP TABLE _tidegate_names", &[])
                .unwrap();
        }
    }

    fn next_directory(&mut self) -> PathBuf {
        self.directories += 1;
        self.dir.path().join(self.directories.to_string())
    }

    fn follow(&mut self) {
        self.applier = Some(self.replica.engine().start_replica().unwrap());
        self.known = FinalsKnown::default();
    }

    /// Brings the replica to the primary's position.
    fn ship(&mut self) {
        let (from, to) = (self.primary.engine(), self.replica.engine());
        let applier = self.applier.as_mut().expect("the replica follows");
        let mut connection = from.store().reader().unwrap();
        let mut view = ReadView::begin(&mut connection, from.store().gate()).unwrap();
        let limits = BatchLimits::default();
        let directory = to.store().dir();
        let batch = view.read_batch(applier.position(), &mut self.known, directory, &limits);
        let Some(mut batch) = batch.unwrap() else {
            return;
        };
        let applied = applier.apply(&mut batch.spool).unwrap();
        let head = Head {
            seq: applied.to,
            committed_ms: applied.committed_ms,
        };
        to.note_applied(head).unwrap();
        to.maintain(false);
    }
}
