//! Runs a file together with its record.

use tidegate_front::error::WireError;
use tidegate_front::session::Session;
use tidegate_mysql_server::Script;

use super::file::{File, Plan, checksum, first_words};
use super::history::{CREATE, Record, query};
use super::{INDETERMINATE, Result, about, refused};

/// The session in which the statements of one file run.
pub(super) enum Worker {
    Sqlite(Box<Session>),
    Mysql(Script),
}

impl Worker {
    async fn run(&mut self, plan: &Plan, index: usize) -> Result<()> {
        let sql = &plan.statements[index];
        let outcome = match self {
            Self::Sqlite(session) => execute(session, sql).await,
            // Only these classes of SQLSTATE show that the statement had no effect.
            Self::Mysql(script) => {
                script
                    .run(sql)
                    .await
                    .map_err(|error| match error.state.get(..2) {
                        Some("21" | "22" | "23" | "42") => refused(error.message),
                        _ => WireError::new(INDETERMINATE, error.message),
                    })
            }
        };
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

    pub async fn apply(
        &mut self,
        records: &mut Session,
        file: &File,
        plan: &Plan,
        record: Option<&Record>,
    ) -> Result<()> {
        if let Self::Sqlite(session) = self {
            if plan.foreign_keys_off {
                query(session, "PRAGMA foreign_keys = OFF").await?;
            }
            if plan.is_atomic {
                if record.is_some() {
                    return Err(refused(
                        "the file was begun without a transaction: finish it in the same way",
                    ));
                }
                return atomically(session, file, plan).await;
            }
        }
        self.in_steps(records, file, plan, record).await
    }

    /// Records the start and the end of each statement, or of each of the file's own transactions.
    async fn in_steps(
        &mut self,
        records: &mut Session,
        file: &File,
        plan: &Plan,
        record: Option<&Record>,
    ) -> Result<()> {
        let all = &plan.statements;
        let sum = |count: usize| checksum(&all[..count].join("\n"));
        let mut done = 0;
        if let Some(record) = record {
            done = record
                .statements
                .saturating_add(usize::from(record.state == "ran"));
            if done > all.len() || sum(record.statements) != record.checksum {
                return Err(refused(
                    "statements that have run have changed since: restore them",
                ));
            }
            if record.state == "ran" {
                advance(
                    records,
                    file,
                    ("ran", record.statements),
                    ("paused", done),
                    &sum(done),
                )
                .await?;
            }
        } else {
            query(records, CREATE).await?;
            insert(records, file, ("paused", 0), &sum(0)).await?;
        }
        for (index, sql) in all[..done].iter().enumerate() {
            let verb = first_words(sql).into_iter().next().unwrap_or_default();
            if verb == "set" || verb == "pragma" {
                self.run(plan, index).await?;
            }
        }
        while done < all.len() {
            let (start, before) = (done, sum(done));
            advance(
                records,
                file,
                ("paused", start),
                ("running", start),
                &before,
            )
            .await?;
            while done == start || !self.is_committed() {
                if done == all.len() {
                    return Err(refused("the file ends inside a transaction: add COMMIT"));
                }
                if let Err(error) = self.run(plan, done).await {
                    if done == start && error.code != INDETERMINATE && self.is_committed() {
                        advance(
                            records,
                            file,
                            ("running", start),
                            ("paused", start),
                            &before,
                        )
                        .await?;
                    }
                    return Err(error);
                }
                done += 1;
            }
            advance(
                records,
                file,
                ("running", start),
                ("paused", done),
                &sum(done),
            )
            .await?;
        }
        advance(
            records,
            file,
            ("paused", done),
            ("applied", done),
            &file.checksum(),
        )
        .await
    }
}

/// Runs a statement of a file. A check of foreign keys reports its failures as rows.
async fn execute(session: &mut Session, sql: &str) -> Result<()> {
    let words = first_words(sql);
    let is_check = words.first().is_some_and(|it| it == "pragma")
        && words.iter().any(|it| it == "foreign_key_check");
    if !is_check {
        return Box::pin(session.execute_script(sql)).await;
    }
    let rows = query(session, sql).await?;
    let Some(row) = rows.first() else {
        return Ok(());
    };
    Err(refused(format!(
        "foreign_key_check found a row of `{}` without its parent: correct the file or the data",
        row[0].as_text().unwrap_or_default()
    )))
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
    for (index, sql) in plan.statements.iter().enumerate() {
        let outcome = execute(session, sql).await;
        outcome.map_err(|error| about(&format!("statement {}", index + 1), error))?;
    }
    query(session, "COMMIT").await.map(drop)
}

async fn insert(
    session: &mut Session,
    file: &File,
    (state, count): (&str, usize),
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
    file: &File,
    (old_state, old_count): (&str, usize),
    (state, count): (&str, usize),
    checksum: &str,
) -> Result<()> {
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
            "TIDEGATE_NOT_READY",
            "another request has taken this file; try again",
        ));
    }
    Ok(())
}
