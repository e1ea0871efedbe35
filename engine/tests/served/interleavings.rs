//! Seeded interleavings of transactions, judged by C SQLite.
//!
//! One task drives all sessions, and no statement waits for a lock: it fails, and its transaction goes on. C SQLite
//! then runs what was committed, one transaction after another, and must give each compared answer and the same rows.
//!
//! Each statement is described before it runs, as libSQL's native client does. Some are settings, which must not reach the
//! other sessions.

use std::time::Duration;

use rusqlite::types::Value as Sqlite;
use tidegate_engine::ErrorCode;
use tidegate_engine::locking::{Extent, Isolation, LockMode, OnLocked};
use tidegate_engine::{Error, Params, Session, StatementOptions, Value};
use tidegate_testing::sizes::{count, seeds, sized};

use crate::support::{Node, ok, run};

const STEPS: usize = 1_200;
const SESSIONS: usize = 6;
const SCHEMA: [&str; 10] = [
    "CREATE TABLE u(id INTEGER PRIMARY KEY, name TEXT UNIQUE, n INT CHECK (n >= 0))",
    "CREATE TABLE p(id INTEGER PRIMARY KEY AUTOINCREMENT, u INT REFERENCES u(id) ON DELETE CASCADE, \
     at TEXT DEFAULT (strftime('%Y-%m-%d %H:%M:%f', 'now')), token DEFAULT (random()))",
    "CREATE INDEX p_u ON p(u)",
    "CREATE TABLE audit(id INTEGER PRIMARY KEY, name TEXT)",
    "CREATE TABLE note(body)",
    "CREATE TABLE job(id INTEGER PRIMARY KEY, owner INT)",
    "CREATE TRIGGER counted AFTER INSERT ON p BEGIN UPDATE u SET n = n + 1 WHERE id = new.u; END",
    "CREATE TRIGGER audited AFTER DELETE ON u BEGIN INSERT INTO audit(name) VALUES (old.name); END",
    "INSERT INTO u VALUES (1, 'n1', 1), (2, 'n2', 1), (3, 'n3', 1), (4, 'n4', 1), (5, 'n5', 1)",
    "INSERT INTO job(id) VALUES (1), (2), (3), (4), (5), (6), (7), (8)",
];

const SETTINGS: [&str; 4] = [
    "PRAGMA foreign_keys = OFF",
    "PRAGMA foreign_keys = ON",
    "PRAGMA cache_size = 100",
    "ANALYZE",
];

/// The rows and the count of changes, or whether the error was a violated constraint.
type Answer = Result<(Vec<Vec<Sqlite>>, u64), bool>;

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Write,
    /// Under READ COMMITTED it protects nothing.
    Read,
    /// A locking read, a read of the transaction's own rows, or a savepoint.
    Compared,
    /// Inside a transaction it changes no answer.
    Setting,
}

struct Statement {
    sql: String,
    options: StatementOptions,
    /// For C SQLite, where ids, time and random values are generated: the answer's values are its parameters.
    mirror: Option<String>,
    role: Role,
}

#[derive(Default)]
struct Transaction {
    /// `None` for a plain BEGIN.
    isolation: Option<Isolation>,
    number: usize,
    answered: Vec<(Statement, Answer)>,
    has_written: bool,
    last_step: usize,
}

pub(crate) struct Choices(pub(crate) u64);

impl Choices {
    pub(crate) fn below(&mut self, end: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % end
    }

    fn statement(&mut self, number: usize, is_inside: bool) -> Statement {
        let (k, job) = (1 + self.below(12), 1 + self.below(8));
        let plain = |role, sql: String| Statement {
            sql,
            options: StatementOptions::default(),
            mirror: None,
            role,
        };
        let generating = |sql: String, mirror: String| Statement {
            sql,
            options: StatementOptions::default(),
            mirror: Some(mirror),
            role: Role::Write,
        };
        match self.below(if is_inside { 22 } else { 13 }) {
            0 => generating(
                format!("INSERT INTO u(name, n) VALUES ('n{k}', 1) RETURNING id"),
                format!("INSERT INTO u VALUES (?1, 'n{k}', 1) RETURNING id"),
            ),
            1 => plain(
                Role::Write,
                format!(
                    "INSERT INTO u VALUES ({k}, 'n{k}', 1) ON CONFLICT (id) DO UPDATE SET n = n + 2"
                ),
            ),
            2 | 3 => generating(
                format!("INSERT INTO p(u) VALUES ({k}) RETURNING id, at, token"),
                format!("INSERT INTO p VALUES (?1, {k}, ?2, ?3) RETURNING id, at, token"),
            ),
            4 => generating(
                "INSERT INTO note VALUES (hex(randomblob(4))), ('b') RETURNING rowid, body".into(),
                "INSERT INTO note(rowid, body) VALUES (?1, ?2), (?3, ?4) RETURNING rowid, body"
                    .into(),
            ),
            5 => plain(
                Role::Write,
                format!("UPDATE u SET n = n - 1 WHERE name = 'n{k}' RETURNING n"),
            ),
            6 => plain(
                Role::Write,
                format!("UPDATE OR FAIL u SET n = n - 1 WHERE id BETWEEN {k} AND {k} + 1"),
            ),
            // The check of its keys may run it twice.
            7 if job <= 3 => generating(
                format!("REPLACE INTO u VALUES ({k}, 'n{job}', abs(random() % 5)) RETURNING n"),
                format!("REPLACE INTO u VALUES ({k}, 'n{job}', ?1) RETURNING n"),
            ),
            7 => plain(Role::Write, format!("DELETE FROM u WHERE name = 'n{k}'")),
            8 => plain(
                Role::Write,
                format!("DELETE FROM note WHERE rowid % 12 = {k}"),
            ),
            9 | 10 => plain(
                Role::Write,
                format!(
                    "UPDATE job SET owner = {number} WHERE id = (SELECT min(id) FROM job WHERE owner IS NULL)"
                ),
            ),
            11 | 12 => plain(
                Role::Write,
                format!("UPDATE job SET owner = NULL WHERE id = {job}"),
            ),
            13 => plain(
                Role::Read,
                format!("SELECT count(*), max(n) FROM u JOIN p ON p.u = u.id WHERE u.id = {k}"),
            ),
            14 => plain(
                Role::Read,
                format!("SELECT id, n FROM u WHERE name = 'n{k}'"),
            ),
            15 => {
                let select = format!("SELECT n FROM u WHERE id = {k}");
                let mode = [LockMode::Shared, LockMode::Exclusive][job % 2];
                Statement {
                    options: StatementOptions::locking(Extent::Everything, mode, OnLocked::Wait),
                    ..plain(Role::Compared, select)
                }
            }
            16..=18 => plain(
                Role::Compared,
                format!("SELECT id FROM job WHERE owner = {number} ORDER BY id"),
            ),
            19 | 20 => plain(Role::Setting, SETTINGS[k % SETTINGS.len()].into()),
            _ => plain(
                Role::Compared,
                ["SAVEPOINT s", "ROLLBACK TO s"][job % 2].into(),
            ),
        }
    }
}

fn for_sqlite(value: &Value) -> Sqlite {
    match value.clone() {
        Value::Null => Sqlite::Null,
        Value::Integer(integer) => integer.into(),
        Value::Real(real) => real.into(),
        Value::Text(text) => text.into(),
        Value::Blob(blob) => blob.into(),
    }
}

async fn ask(
    session: &mut Session,
    Statement { sql, options, .. }: &Statement,
) -> Result<Answer, Error> {
    let described = session.describe(sql).await;
    match session
        .execute_with(sql, options, Params::default(), true)
        .await
    {
        Ok(result) => {
            assert_eq!(
                described.expect(sql).columns.len(),
                result.columns.len(),
                "{sql}"
            );
            let rows = result
                .rows
                .iter()
                .map(|row| row.iter().map(for_sqlite).collect());
            Ok(Ok((rows.collect(), result.changes)))
        }
        Err(Error::Sql { code, .. }) if code != ErrorCode::LockTimeout => {
            Ok(Err(code.is_constraint()))
        }
        Err(error) => Err(error),
    }
}

fn ask_sqlite(sqlite: &rusqlite::Connection, sql: &str, role: Role, values: &[Sqlite]) -> Answer {
    let mut statement = sqlite.prepare(sql).unwrap();
    let (count, columns) = (statement.parameter_count(), statement.column_count());
    let values = (0..count).map(|at| values.get(at).cloned().unwrap_or(Sqlite::Null));
    let row = |row: &rusqlite::Row<'_>| (0..columns).map(|at| row.get(at)).collect();
    let rows = statement
        .query_map(rusqlite::params_from_iter(values), row)
        .and_then(Iterator::collect);
    let rows = rows.map_err(|error| {
        error.sqlite_error_code() == Some(rusqlite::ErrorCode::ConstraintViolation)
    })?;
    Ok((
        rows,
        if role == Role::Write {
            sqlite.changes()
        } else {
            0
        },
    ))
}

impl Transaction {
    /// Runs one more statement. False when the transaction has ended without a commit.
    async fn step(&mut self, session: &mut Session, statement: Statement, step: usize) -> bool {
        let answer = match ask(session, &statement).await {
            Ok(answer) => answer,
            Err(error) if error.code() == ErrorCode::LockTimeout => return true,
            Err(error) => {
                self.expect_conflict(&error);
                ok(session, "ROLLBACK").await;
                return false;
            }
        };
        if statement.role == Role::Setting {
            assert!(answer.is_ok(), "{}", statement.sql);
            return true;
        }
        // A read that locks nothing, and a write that left nothing, are not promised to stay true.
        let is_committed_read = self.isolation == Some(Isolation::ReadCommitted);
        let may_keep_rows = statement.sql.contains("OR FAIL");
        if is_committed_read && answer.is_err() && may_keep_rows {
            ok(session, "ROLLBACK").await;
            return false;
        }
        if is_committed_read && statement.sql == "ROLLBACK TO s" && answer.is_ok() {
            self.forget_undone();
        }
        if !(is_committed_read && (statement.role == Role::Read || answer.is_err())) {
            self.has_written |= statement.role == Role::Write;
            self.last_step = step;
            self.answered.push((statement, answer));
        }
        true
    }

    /// A write that is undone has left nothing either, and later reads may have seen it. Earlier reads stay true.
    fn forget_undone(&mut self) {
        let savepoint = (self.answered.iter()).rposition(|(it, _)| it.sql == "SAVEPOINT s");
        let mut later = savepoint.expect("it was set")..self.answered.len();
        if let Some(write) = later.find(|at| self.answered[*at].0.role == Role::Write) {
            self.answered.truncate(write);
        }
    }

    fn expect_conflict(&self, error: &Error) {
        match self.isolation {
            Some(Isolation::Serial) => panic!("a serial transaction failed: {error}"),
            None if self.has_written => {
                panic!("a plain BEGIN failed after its first write: {error}")
            }
            _ => assert_eq!(error.code(), ErrorCode::BusySnapshot, "{error}"),
        }
    }

    /// Commits, and tells at which step it took effect, if that is known.
    async fn commit(&self, session: &mut Session, step: usize) -> Option<usize> {
        if let Err(error) = run(session, "COMMIT").await {
            match error.code() {
                // It has written into the range of another transaction.
                ErrorCode::LockTimeout if self.has_written => drop(ok(session, "ROLLBACK").await),
                _ => self.expect_conflict(&error),
            }
            return None;
        }
        match self.isolation {
            _ if self.has_written => Some(step),
            Some(Isolation::Serial | Isolation::Serializable) => Some(self.last_step),
            _ => None,
        }
    }
}

/// Gives what took effect, each with the step at which it did.
async fn interleave(
    node: &Node,
    seed: u64,
    kinds: &[Option<Isolation>],
) -> Vec<(usize, Transaction)> {
    let mut choices = Choices(seed);
    let mut clients: Vec<(Session, Option<Transaction>)> =
        (0..SESSIONS).map(|_| (node.session(), None)).collect();
    let mut committed = Vec::new();
    for step in 1..=STEPS {
        let (session, open) = &mut clients[choices.below(SESSIONS)];
        session.set_lock_timeout(Some(Duration::ZERO));
        let mut next = Transaction {
            number: step,
            ..Transaction::default()
        };
        match open.take() {
            None if choices.below(3) == 0 => {
                assert!(
                    next.step(session, choices.statement(step, false), step)
                        .await
                );
                committed.push((step, next));
            }
            None => {
                next.isolation = kinds[choices.below(kinds.len())];
                match run(
                    session,
                    next.isolation.map_or("BEGIN", Isolation::begin_sql),
                )
                .await
                {
                    Ok(_) => *open = Some(next),
                    Err(error) => assert_eq!(error.code(), ErrorCode::LockTimeout),
                }
            }
            Some(mut transaction) => match choices.below(25) {
                0 => drop(ok(session, "ROLLBACK").await),
                1..=5 => committed.extend(
                    transaction
                        .commit(session, step)
                        .await
                        .map(|at| (at, transaction)),
                ),
                _ => {
                    let statement = choices.statement(transaction.number, true);
                    *open = transaction
                        .step(session, statement, step)
                        .await
                        .then_some(transaction);
                }
            },
        }
    }
    committed.sort_by_key(|(step, _)| *step);
    committed
}

/// Returns how many statements have met a conflict, and how many have met a lock.
async fn judge(kinds: &[Option<Isolation>]) -> (u64, u64) {
    let (mut conflicts, mut waits) = (0, 0);
    for seed in seeds(1, sized(1, 1, 25)) {
        let (node, sqlite) = (
            Node::start(),
            rusqlite::Connection::open_in_memory().unwrap(),
        );
        sqlite.execute_batch("PRAGMA foreign_keys = ON").unwrap();
        let mut session = node.session();
        for sql in SCHEMA {
            ok(&mut session, sql).await;
            sqlite.execute_batch(sql).unwrap();
        }
        let (mut compared, mut copies) = (0, node.copies());
        for (step, transaction) in interleave(&node, seed, kinds).await {
            sqlite.execute_batch("BEGIN").unwrap();
            for (statement, answer) in &transaction.answered {
                let values = answer
                    .as_ref()
                    .map_or_else(|_| Vec::new(), |(rows, _)| rows.concat());
                let sql = statement.mirror.as_ref().unwrap_or(&statement.sql);
                let expected = ask_sqlite(&sqlite, sql, statement.role, &values);
                assert_eq!(
                    *answer, expected,
                    "seed {seed}, step {step}, {:?}: {sql}",
                    transaction.isolation
                );
                compared += 1;
            }
            sqlite.execute_batch("COMMIT").unwrap();
        }
        for table in ["u", "p", "audit", "note", "job"] {
            let sql = format!("SELECT rowid, * FROM {table} ORDER BY rowid");
            let expected = ask_sqlite(&sqlite, &sql, Role::Read, &[]);
            let statement = Statement {
                sql,
                options: StatementOptions::default(),
                mirror: None,
                role: Role::Read,
            };
            assert_eq!(
                ask(&mut session, &statement).await.unwrap(),
                expected,
                "seed {seed}: {table}"
            );
        }
        assert_eq!(
            copies
                .check(node.engine.store())
                .map_err(|it| it.to_string()),
            Ok(()),
            "seed {seed}"
        );
        let stats = node.engine.transaction_stats();
        println!("seed {seed}: {compared} answers compared, {stats:?}");
        assert!(
            compared > STEPS / 20 && stats.events["resume"] > 10,
            "{compared}, {stats:?}"
        );
        assert!(
            !stats.pinned.keys().any(|reason| *reason != "time"),
            "{stats:?}"
        );
        count("compared", compared as u64);
        conflicts += stats.events.get("conflict").unwrap_or(&0);
        waits += stats.events.get("lock_wait").unwrap_or(&0);
    }
    (conflicts, waits)
}

#[tokio::test]
async fn serial_transactions_and_the_writes_that_pass_them_never_conflict() {
    judge(&[Some(Isolation::Serial), None]).await;
}

#[tokio::test]
async fn serializable_transactions_answer_as_if_they_ran_one_after_another() {
    let (conflicts, _) = judge(&[Some(Isolation::Serializable)]).await;
    assert!(conflicts > 0);
}

#[tokio::test]
async fn under_read_committed_writes_and_locking_reads_do() {
    // Range locks make the later writer wait, so a seed may have no conflict at all.
    let (_, waits) = judge(&[Some(Isolation::ReadCommitted)]).await;
    assert!(waits > 0);
}

/// With several threads in the runtime, statements also run on loan.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_kinds_of_transactions_run_side_by_side() {
    let concurrent = [
        Some(Isolation::Serializable),
        Some(Isolation::ReadCommitted),
    ];
    judge(
        &[
            &concurrent[..],
            &concurrent,
            &[Some(Isolation::Serial), None],
        ]
        .concat(),
    )
    .await;
}
