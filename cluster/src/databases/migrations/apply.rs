//! Runs a file together with its record.

use tidegate_databases::bodies::MigrationRecord;
use tidegate_databases::migration_text::tokens::tokens;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_front::session::Session;
use tidegate_mysql_server::Script;

use super::file::{File, Plan, verb};
use super::history::{CREATE, REMOVED, query, texts};
use super::keys::{Trial, advised, execute, unproven};
use super::resume::lost;
use super::survey::Task;
use super::{Result, about, refused};

/// A file's `state`, and the number of its statements that have run.
type Progress = (&'static str, usize);

/// The session in which the statements of one file run.
pub(super) enum Worker {
    Sqlite(Box<Session>),
    Mysql(Script),
}

impl Worker {
    async fn execute(&mut self, sql: &str) -> Result<()> {
        let script = match self {
            Self::Sqlite(session) => return execute(session, sql).await,
            Self::Mysql(script) => script,
        };
        // Only these classes of SQLSTATE show that the statement had no effect.
        script
            .run(sql)
            .await
            .map_err(|error| match error.state.get(..2) {
                Some("42") if error.message.contains("the role `") => refused(format!(
                    "a file may write only to its own database: remove the name of any other ({})",
                    error.message
                )),
                Some("21" | "22" | "23" | "42") => refused(error.message),
                _ => WireError::new(ErrorCode::Indeterminate, error.message),
            })
    }

    async fn run(&mut self, task: &Task<'_>, index: usize) -> Result<()> {
        let last_id = match self {
            Self::Sqlite(session) => session.state().values.last_insert_rowid,
            Self::Mysql(script) => script.last_id(),
        };
        if last_id == 0 && task.resumption.readers_of_id.contains(&index) {
            return Err(lost(index, "the last inserted id"));
        }
        let outcome = self.execute(&task.plan.statements[index]).await;
        outcome.map_err(|error| about(&format!("statement {}", index + 1), error))
    }

    fn is_committed(&self) -> bool {
        match self {
            Self::Sqlite(session) => session.is_autocommit(),
            Self::Mysql(script) => script.is_committed(),
        }
    }

    pub async fn close(self) {
        match self {
            Self::Sqlite(session) => session.close().await,
            Self::Mysql(script) => script.close().await,
        }
    }

    async fn set_keys(&mut self, plan: &Plan) -> Result<()> {
        match (plan.begins_with_keys, plan.is_mysql) {
            (true, false) if plan.asks_for_keys => self.execute("PRAGMA foreign_keys = ON").await,
            (true, _) => Ok(()),
            (false, true) => self.execute("SET foreign_key_checks = 0").await,
            (false, false) => self.execute("PRAGMA foreign_keys = OFF").await,
        }
    }

    /// Tries a file without a transaction inside one, if foreign keys may matter. The caller closes the session.
    pub async fn rehearse(&mut self, task: &Task<'_>) -> Result<()> {
        self.set_keys(&task.plan).await?;
        if let Self::Sqlite(session) = self {
            query(session, "BEGIN IMMEDIATE").await?;
            let mut trial = Trial {
                session,
                plan: &task.plan,
                start: task.resumption.done,
            };
            if trial.is_doubtful().await? {
                trial.run().await.map_err(unproven)?;
            }
            query(session, "ROLLBACK").await?;
        }
        Ok(())
    }

    pub async fn apply(
        &mut self,
        records: &mut Session,
        task: &Task<'_>,
        record: Option<&MigrationRecord>,
    ) -> Result<()> {
        self.set_keys(&task.plan).await?;
        match self {
            Self::Sqlite(session) if task.plan.is_atomic => {
                atomically(session, task.file, &task.plan).await
            }
            _ => self.in_steps(records, task, record).await,
        }
    }

    async fn in_steps(
        &mut self,
        records: &mut Session,
        task: &Task<'_>,
        record: Option<&MigrationRecord>,
    ) -> Result<()> {
        let mut done = task.resumption.done;
        match record {
            Some(it) if it.state == "ran" => {
                advance(records, task, ("ran", it.statements), ("paused", done)).await?
            }
            Some(_) => {}
            None => {
                query(records, CREATE).await?;
                insert(records, task.file, ("paused", 0), &task.plan.checksum_of(0)).await?;
            }
        }
        for index in &task.resumption.repeated {
            self.run(task, *index).await?;
        }
        while done < task.plan.statements.len() {
            done = self.step(records, task, done).await?;
        }
        advance(records, task, ("paused", done), ("applied", done)).await
    }

    /// Runs one statement, or one of the file's own transactions, and records its start and its end.
    async fn step(
        &mut self,
        records: &mut Session,
        task: &Task<'_>,
        start: usize,
    ) -> Result<usize> {
        advance(records, task, ("paused", start), ("running", start)).await?;
        let mut done = start;
        while done == start || !self.is_committed() {
            if done == task.plan.statements.len() {
                return Err(refused("the file ends inside a transaction: add COMMIT"));
            }
            if let Err(mut error) = self.run(task, done).await {
                if done == start && error.code != ErrorCode::Indeterminate && self.is_committed() {
                    if may_be_half_done(records, &task.plan, start, &error).await? {
                        error.message += ". A part of the statement may have taken effect. Undo that part and set the \
                            file's `state` in tidegate_migrations to 'paused', or complete it and set 'ran'";
                    } else {
                        advance(records, task, ("running", start), ("paused", start)).await?;
                    }
                }
                return Err(error);
            }
            done += 1;
        }
        advance(records, task, ("running", start), ("paused", done)).await?;
        Ok(done)
    }
}

/// Tells whether a failed statement may have kept changes. Programs do that, and so does SQLite's resolution FAIL.
async fn may_be_half_done(
    session: &mut Session,
    plan: &Plan,
    index: usize,
    error: &WireError,
) -> Result<bool> {
    let sql = &plan.statements[index];
    if plan.is_mysql {
        return Ok(match verb(sql).as_str() {
            "call" | "begin" | "if" | "case" | "loop" | "while" | "repeat" | "for" => true,
            "execute" => plan.statements[..=index]
                .iter()
                .any(|it| it.to_lowercase().contains("call ")),
            _ => tokens(sql, true).nth(1).is_some_and(|it| it == ":"),
        });
    }
    let has_fail = |sql: &String| {
        let all = Vec::from_iter(tokens(sql, false));
        all.windows(2)
            .any(|it| matches!(it[0].as_str(), "or" | "conflict" | "(") && it[1] == "fail")
    };
    let definitions = "SELECT sql FROM sqlite_schema WHERE sql LIKE '%fail%'";
    Ok(has_fail(sql)
        || error.code.is_constraint() && texts(session, definitions).await?.iter().any(has_fail))
}

/// Notes that the operator has removed these applied files on purpose.
pub(super) async fn record_removal(session: &mut Session, names: &[String]) -> Result<()> {
    let names = Vec::from_iter(names.iter().map(|it| it.replace('\'', "''"))).join("', '");
    let sql = format!(
        "UPDATE tidegate_migrations SET checksum = checksum || '{REMOVED}' WHERE name IN ('{names}')"
    );
    query(session, &sql).await.map(drop)
}

/// Records files as applied, all or none, without running them.
pub(super) async fn record_baseline(session: &mut Session, files: &[&File]) -> Result<()> {
    query(session, "BEGIN IMMEDIATE").await?;
    query(session, CREATE).await?;
    for file in files {
        insert(session, file, ("applied", 0), &file.checksum()).await?;
    }
    query(session, "COMMIT").await.map(drop)
}

/// The record comes first, so that its primary key excludes a second runner.
async fn atomically(session: &mut Session, file: &File, plan: &Plan) -> Result<()> {
    query(session, "BEGIN IMMEDIATE").await?;
    query(session, CREATE).await?;
    insert(
        session,
        file,
        ("applied", plan.statements.len()),
        &file.checksum(),
    )
    .await?;
    Trial {
        session,
        plan,
        start: 0,
    }
    .run()
    .await?;
    match query(session, "COMMIT").await {
        Err(error) if plan.keys != plan.other_keys => Err(advised(error)),
        outcome => outcome.map(drop),
    }
}

async fn insert(
    session: &mut Session,
    file: &File,
    (state, count): Progress,
    checksum: &str,
) -> Result<()> {
    let sql = format!(
        "INSERT INTO tidegate_migrations VALUES ('{}', '{checksum}', '{state}', {count}, datetime('now')) \
         ON CONFLICT DO NOTHING RETURNING 1",
        file.name.replace('\'', "''")
    );
    claim(session, &sql).await
}

async fn advance(
    session: &mut Session,
    task: &Task<'_>,
    (old_state, old_count): Progress,
    (state, count): Progress,
) -> Result<()> {
    let file = task.file;
    let checksum = match state {
        "applied" => file.checksum(),
        _ => task.plan.checksum_of(count),
    };
    let sql = format!(
        "UPDATE tidegate_migrations SET state = '{state}', statements = {count}, checksum = '{checksum}', \
         at = datetime('now') WHERE name = '{}' AND state = '{old_state}' AND statements = {old_count} RETURNING 1",
        file.name.replace('\'', "''")
    );
    claim(session, &sql).await
}

async fn claim(session: &mut Session, sql: &str) -> Result<()> {
    if query(session, sql).await?.is_empty() {
        return Err(WireError::new(
            ErrorCode::NotReady,
            "another request has taken this file; try again",
        ));
    }
    Ok(())
}
