//! What the tests share.

use std::future::Future;
use std::sync::Arc;

use tidegate_engine::locking::{Extent, LockMode, OnLocked};
use tidegate_engine::testing::{Copies, patient_options};
use tidegate_engine::{Engine, Options, Params, Result, ResultSet, Session, StatementOptions};
use tidegate_testing::waiting::{Wait, in_time};

/// An engine that takes writes, in a directory of its own.
pub struct Node {
    pub engine: Arc<Engine>,
    dir: tempfile::TempDir,
}

impl Node {
    pub fn start() -> Self {
        Self::start_with(|_| {})
    }

    pub fn start_with(change: impl FnOnce(&mut Options)) -> Self {
        let dir = tidegate_testing::scratch().unwrap();
        let mut options = patient_options(dir.path().join("d"));
        change(&mut options);
        let engine = Engine::open(options).unwrap();
        engine.start_primary("n1", "test").unwrap();
        Self { engine, dir }
    }

    pub fn copies(&self) -> Copies {
        Copies::of(self.engine.store(), self.dir.path()).unwrap()
    }

    pub fn session(&self) -> Session {
        self.engine.session()
    }
}

/// A statement: a bare text, or [`WithOptions`].
pub trait Sql {
    fn text(&self) -> &str;

    fn options(&self) -> &StatementOptions {
        StatementOptions::NONE
    }
}

pub struct WithOptions(pub String, pub StatementOptions);

impl<T: AsRef<str> + ?Sized> Sql for T {
    fn text(&self) -> &str {
        self.as_ref()
    }
}

impl Sql for WithOptions {
    fn text(&self) -> &str {
        &self.0
    }

    fn options(&self) -> &StatementOptions {
        &self.1
    }
}

impl From<&str> for WithOptions {
    fn from(sql: &str) -> Self {
        Self(sql.into(), StatementOptions::default())
    }
}

pub fn locking_read(select: &str, mode: LockMode, on_locked: OnLocked) -> WithOptions {
    let options = StatementOptions::locking(Extent::Everything, mode, on_locked);
    WithOptions(select.into(), options)
}

pub async fn run(session: &mut Session, sql: &(impl Sql + ?Sized)) -> Result<ResultSet> {
    (session.execute_with(sql.text(), sql.options(), Params::default(), true)).await
}

pub async fn ok(session: &mut Session, sql: &(impl Sql + ?Sized)) -> ResultSet {
    run(session, sql)
        .await
        .unwrap_or_else(|error| panic!("{}: {error}", sql.text()))
}

pub async fn integer(session: &mut Session, sql: &str) -> i64 {
    ok(session, sql)
        .await
        .single()
        .unwrap()
        .as_integer()
        .unwrap()
}

/// Waits for a condition; the only clock a test may trust is a generous deadline.
pub async fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    Wait::new(what).until(async || holds()).await.unwrap();
}

impl Node {
    /// Holds the write lock, queues the statements behind it in their order, each from a
    /// session of its own, lets go, and gives back what each came to. All of them wait when
    /// the write lock comes back, so they form one group.
    pub async fn run_together(&self, statements: &[&str]) -> Vec<Result<ResultSet>> {
        let mut holder = self.session();
        ok(&mut holder, "BEGIN IMMEDIATE").await;
        let mut waiting = Vec::new();
        for (n, sql) in statements.iter().enumerate() {
            let mut session = self.session();
            let sql = (*sql).to_owned();
            let task = async move { session.execute(&sql, Params::default(), true).await };
            waiting.push(tokio::spawn(task));
            let queued = || self.engine.stats().write_queue_depth == n as u64 + 1;
            eventually("the write waits", queued).await;
        }
        ok(&mut holder, "ROLLBACK").await;
        let mut outcomes = Vec::new();
        for task in waiting {
            outcomes.push(task.await.unwrap());
        }
        outcomes
    }
}

/// Fails when the future takes longer than a person would wait.
pub async fn promptly<T>(what: &str, future: impl Future<Output = T>) -> T {
    in_time(what, future).await.unwrap()
}

/// The code of an outcome that must be an error.
pub fn code(outcome: &Result<ResultSet>) -> tidegate_engine::ErrorCode {
    match outcome {
        Ok(result) => panic!("expected an error, got {result:?}"),
        Err(error) => error.code(),
    }
}
