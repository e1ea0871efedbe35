//! Moves tables from a restored copy into a running cluster: the statements of `.dump`, run as they are written.

use std::sync::Arc;

use tidegate_engine::ErrorCode;
use tidegate_engine::duties::{self, Duty, Marker};
use tidegate_engine::names::{quote, same};
use tidegate_engine::{Engine, Value};
use tokio::sync::{mpsc, watch};

use super::client::{Answer, Client, Refusal};
use super::values::{literal, literals};
use super::{Failure, REDIRECTED, ask, begins_with, comparison, dependents, dump, failure, split};
use crate::address::Node;

/// Where the MySQL server keeps its table definitions.
const DEFINITIONS: &str = "mysql_schema";
/// What a dump says around its objects; a transfer has a transaction of its own.
const FRAME: [&str; 3] = ["PRAGMA foreign_keys=OFF", "BEGIN TRANSACTION", "COMMIT"];
/// Without one transaction, a commit follows so many bytes of statements.
const COMMIT_BYTES: usize = 1 << 20;

/// Which tables go where.
#[derive(Clone)]
pub struct Transfer {
    /// Any node of the cluster.
    pub node: Node,
    /// Their names.
    pub tables: Vec<String>,
    /// Tables of these names are dropped first.
    pub replaces: bool,
    /// Commits as it goes, instead of once.
    pub in_steps: bool,
}

/// A table that has arrived.
#[derive(Debug, serde::Serialize)]
pub struct Arrived {
    /// Its name.
    pub table: String,
    /// Its rows.
    pub rows: u64,
    /// Its indexes, without those of constraints.
    pub indexes: u64,
    /// Its triggers.
    pub triggers: u64,
    /// Its AUTOINCREMENT counter.
    pub counter: Option<i64>,
    /// Rows whose foreign key has no parent in the cluster; none if that could not be checked.
    pub orphans: Option<u64>,
    /// The SQL of the replaced table, indexes and triggers that the restored table lacks or defines differently.
    pub dropped: Vec<String>,
    /// Its rows were read back from the cluster, and equal those of the copy.
    pub verified: bool,
    /// What else the user must know.
    #[serde(skip)]
    pub warnings: Vec<String>,
}

/// The connection to the cluster.
struct Loader {
    client: Client,
    in_steps: bool,
    uncommitted_bytes: usize,
    has_committed: bool,
    /// [`Arrived::dropped`] of all tables so far, for the message after a failure.
    dropped: Vec<String>,
}

impl Transfer {
    /// Fails if the node does not answer, or has one of the tables and may not replace it.
    pub async fn check(&self) -> Result<(), Failure> {
        let mut client = Client::new(self.node.clone());
        let mut outcome = Ok(());
        for table in &self.tables {
            outcome = match count(&mut client, "table", table).await {
                Ok(1..) if !self.replaces => Err(Failure::usage(format!(
                    "table {table} exists in the cluster: add --replace to drop it with its current rows. To keep them, copy them first with `CREATE TABLE old AS SELECT * FROM {}`",
                    quote(table)
                ))),
                counted => counted.map(drop),
            };
            if outcome.is_err() {
                break;
            }
        }
        client.close().await;
        outcome
    }

    /// Copies the tables from this database. Once `interrupted` is true, it rolls back and fails.
    pub async fn run(
        &self,
        copy: &Arc<Engine>,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<Vec<Arrived>, Failure> {
        let client = || Client::new(self.node.clone()).until(interrupted);
        let mut source = client().on_copy(copy.session());
        let transfer = Self {
            tables: tables_named(&mut source, &self.tables).await?,
            ..self.clone()
        };
        transfer.check().await?;
        let mut loader = Loader {
            client: client(),
            in_steps: self.in_steps,
            uncommitted_bytes: 0,
            has_committed: false,
            dropped: Vec::new(),
        };
        let arrived = transfer.load(&mut source, &mut loader).await;
        loader.client.close().await;
        let dropped = match loader.dropped.is_empty() {
            true => String::new(),
            false => format!(
                ". These definitions are not in the backup and may have been dropped: {}",
                loader.dropped.join("; ")
            ),
        };
        arrived.map_err(|failure| match loader.has_committed {
            true => Failure::failed(format!(
                "{}. The tables may be incomplete. Stop the clients that write to them, copy any rows they wrote, then run the command again with --replace, which drops those rows{dropped}",
                failure.message
            )),
            false => Failure::failed(format!("{}. Nothing was changed", failure.message)),
        })
    }

    async fn load(
        &self,
        source: &mut Client,
        loader: &mut Loader,
    ) -> Result<Vec<Arrived>, Failure> {
        // Dropping a table must not cascade, and its parents may come later.
        loader.run("PRAGMA foreign_keys = OFF").await?;
        loader.begin().await?;
        let mut all = Vec::new();
        for table in &self.tables {
            all.push(self.load_table(source, loader, table).await?);
        }
        if self.in_steps {
            // Reading all rows back would outlast a transaction too.
            loader.commit().await?;
        }
        for arrived in &mut all {
            loader.verify(source, arrived).await?;
        }
        if self.in_steps {
            loader.begin().await?;
        }
        self.rebuild_search_tables(loader, &mut all).await?;
        loader.commit().await?;
        for arrived in &mut all {
            self.check_foreign_keys(loader, arrived).await;
        }
        Ok(all)
    }

    async fn rebuild_search_tables(
        &self,
        loader: &mut Loader,
        all: &mut [Arrived],
    ) -> Result<(), Failure> {
        for (search, content) in dependents::search_tables(&mut loader.client, &self.tables).await?
        {
            let has_content = count(&mut loader.client, "table", &content).await?
                + count(&mut loader.client, "view", &content).await?
                > 0;
            let name = quote(&search);
            let rebuild = format!("INSERT INTO {name}({name}) VALUES ('rebuild')");
            match all.iter_mut().find(|arrived| same(&arrived.table, &search)) {
                Some(arrived) if !has_content => arrived.warnings.push(format!(
                    "the cluster lacks {content}, the content of {search}: restore or create it, then run `{rebuild}`"
                )),
                _ => drop(loader.run(&rebuild).await?),
            }
        }
        Ok(())
    }

    /// Counts the rows without a parent: its own, and those that refer to it.
    async fn check_foreign_keys(&self, loader: &mut Loader, arrived: &mut Arrived) {
        let table = &arrived.table;
        let check = |table: &str| format!("PRAGMA foreign_key_check({})", quote(table));
        let own = loader.run(&check(table)).await;
        arrived.orphans = own.ok().map(|found| found.rows.len() as u64);
        let Ok(mut children) = dependents::children(&mut loader.client, table).await else {
            let warning = format!("the foreign keys that refer to {table} could not be checked");
            arrived.warnings.push(warning);
            return;
        };
        children.retain(|child| !self.tables.iter().any(|restored| same(restored, child)));
        for child in children {
            let is_ours =
                |row: &&Vec<Value>| row[2].as_text().is_some_and(|parent| same(parent, table));
            let found = loader.run(&check(&child)).await;
            let found = match found.map(|found| found.rows.iter().filter(is_ours).count()) {
                Ok(0) => continue,
                Ok(orphans) => format!(
                    "rows of {child} refer to rows that the restored table {table} does not have ({orphans} in all)"
                ),
                Err(_) => format!("the foreign keys of {child} could not be checked"),
            };
            arrived
                .warnings
                .push(format!("{found}; see `{}`", check(&child)));
        }
    }

    async fn load_table(
        &self,
        source: &mut Client,
        loader: &mut Loader,
        table: &str,
    ) -> Result<Arrived, Failure> {
        let declared = format!(
            "SELECT 1 FROM sqlite_schema WHERE lower(name) = lower({}) AND sql LIKE '% AUTOINCREMENT%'",
            literal(&table.into())
        );
        let declares_counter = !ask(source, &declared).await?.rows.is_empty();
        // No id that was handed out since the backup is handed out again.
        let (then, now) = (
            counter(source, table).await?,
            counter(&mut loader.client, table).await?,
        );
        let counter = then.max(now.filter(|_| then.is_some() || declares_counter));
        let restored = dependents::definitions(source, table).await?;
        let mut dropped = dependents::definitions(&mut loader.client, table).await?;
        dropped.retain(|sql| self.replaces && !restored.contains(sql));
        loader.dropped.extend_from_slice(&dropped);
        if self.replaces {
            drop_table(loader, table).await?;
        }
        let (sender, dumped) = mpsc::channel(1);
        let dumping = REDIRECTED.scope(sender, dump::dump(source, Some(table)));
        let loading = async {
            // Dropped with a failure, which ends the dump.
            let mut dumped = dumped;
            while let Some(text) = dumped.recv().await {
                for item in split::items(&text) {
                    loader.take(item.text, table, counter).await?;
                }
            }
            Ok(())
        };
        // Neither is abandoned: the stream could not be closed after a request without an answer.
        let (dumping, loading) = tokio::join!(dumping, loading);
        loading.and(dumping)?;
        copy_definition(source, loader, table).await?;
        let rows = format!("SELECT count(*) FROM {}", quote(table));
        let marked = markers(source, table).await?;
        let of_triggers = marked.iter().filter(|(_, duty)| duty.is_trigger()).count();
        Ok(Arrived {
            table: table.to_owned(),
            rows: number(&ask(source, &rows).await?)
                .unwrap_or_default()
                .unsigned_abs(),
            indexes: count(source, "index", table).await? - marked.len() as u64,
            triggers: count(source, "trigger", table).await? + of_triggers as u64,
            counter,
            orphans: None,
            dropped,
            verified: false,
            warnings: Vec::new(),
        })
    }
}

impl Loader {
    /// Runs a statement of the dump. The counter is set with the table, before any client can insert into it.
    async fn take(&mut self, sql: &str, table: &str, counter: Option<i64>) -> Result<(), Failure> {
        let sets_counter = [
            "DELETE FROM sqlite_sequence ",
            "INSERT INTO sqlite_sequence ",
        ];
        if FRAME.contains(&sql.trim_end_matches(';'))
            || sets_counter.iter().any(|start| sql.starts_with(start))
        {
            return Ok(());
        }
        // Between steps a client can take a key, and the table's ON CONFLICT clause would then discard a row.
        match sql.strip_prefix("INSERT INTO ") {
            Some(rest) if self.in_steps => {
                self.run(&format!("INSERT OR ABORT INTO {rest}")).await?
            }
            _ => self.run(sql).await?,
        };
        let second = sql.split_whitespace().nth(1).unwrap_or_default();
        if let Some(counter) =
            counter.filter(|_| begins_with(sql, &["CREATE"]) && begins_with(second, &["TABLE"]))
        {
            self.run(&format!(
                "INSERT INTO sqlite_sequence VALUES ({}, {counter})",
                literal(&table.into())
            ))
            .await?;
        }
        self.uncommitted_bytes += sql.len();
        if self.in_steps && self.uncommitted_bytes >= COMMIT_BYTES {
            self.commit().await?;
            self.begin().await?;
        }
        Ok(())
    }

    /// Reads a table back. What is committed stays, and clients may have written to it.
    async fn verify(&mut self, source: &mut Client, arrived: &mut Arrived) -> Result<(), Failure> {
        let table = &arrived.table;
        match comparison::difference(source, &mut self.client, table).await {
            Ok(None) => arrived.verified = true,
            Ok(Some(difference)) if self.in_steps => arrived.warnings.push(format!(
                "{difference}: a client wrote to the table, or a value was not restored exactly"
            )),
            Ok(Some(difference)) => {
                return Err(Failure::failed(format!(
                    "after it was written, {difference}; --in-steps restores the table nevertheless"
                )));
            }
            Err(refusal) if refusal.is_too_large() => arrived.warnings.push(format!(
                "{table} could not be read back to verify it: {}",
                failure(refusal).message
            )),
            Err(refusal) => return Err(self.failure(refusal)),
        }
        Ok(())
    }

    async fn begin(&mut self) -> Result<(), Failure> {
        self.run("BEGIN IMMEDIATE").await?;
        super::keep_strings(&mut self.client).await
    }

    async fn commit(&mut self) -> Result<(), Failure> {
        self.client.require_uninterrupted()?;
        // Also when the answer is lost.
        (self.has_committed, self.uncommitted_bytes) = (true, 0);
        self.run("COMMIT").await.map(drop)
    }

    async fn run(&mut self, sql: &str) -> Result<Answer, Failure> {
        let answer = self.client.execute(sql).await;
        answer.map_err(|refusal| self.failure(refusal))
    }

    fn failure(&self, refusal: Refusal) -> Failure {
        let is_limit = |code: &str| {
            matches!(
                ErrorCode::named(code),
                Some(ErrorCode::TransactionTimeout | ErrorCode::TooLarge)
            )
        };
        match refusal {
            Refusal::Sql { code, message } if is_limit(&code) && !self.in_steps => {
                Failure::failed(format!(
                    "{message} [{code}]; for a table that is too large for one transaction, add --in-steps"
                ))
            }
            refusal => failure(refusal),
        }
    }
}

/// The tables of the copy that these arguments name, each once. One that is not a table's name may be a list.
async fn tables_named(source: &mut Client, given: &[String]) -> Result<Vec<String>, Failure> {
    let mut tables: Vec<String> = Vec::new();
    for argument in given {
        let names = match count(source, "table", argument).await? {
            0 => argument.split(',').map(str::trim).collect(),
            _ => vec![argument.as_str()],
        };
        for name in names {
            if count(source, "table", name).await? == 0 {
                return Err(Failure::failed(no_table(source, name).await?));
            }
            if !tables.iter().any(|known| same(known, name)) {
                tables.push(name.to_owned());
            }
        }
    }
    Ok(tables)
}

async fn no_table(source: &mut Client, name: &str) -> Result<String, Failure> {
    Ok(match count(source, "view", name).await? {
        0 => format!(
            "that state has no table {name}; `tidegate backup list` shows when tables were created and dropped, and --at chooses the state"
        ),
        _ => format!(
            "{name} is a view, which has no rows to restore. To create it again, run: {}",
            dependents::definitions(source, name).await?.join("; ")
        ),
    })
}

/// The names and duties of the markers that the MySQL listener has put on a table.
async fn markers(client: &mut Client, table: &str) -> Result<Vec<(String, Duty)>, Failure> {
    let sql = format!(
        "SELECT name, sql FROM sqlite_schema WHERE type = 'index' AND lower(tbl_name) = lower({})",
        literal(&table.into())
    );
    let rows = ask(client, &sql).await?.rows;
    let read = rows.iter().filter_map(|row| {
        let marker = Marker::of_sql(row[1].as_text()?)?;
        Some((row[0].as_text()?.to_owned(), marker.duty))
    });
    Ok(read.collect())
}

/// Drops the marker that protects stored programs. If there was one, the caller must create it again before it commits.
async fn unprotect(loader: &mut Loader) -> Result<bool, Failure> {
    let mut found = markers(&mut loader.client, DEFINITIONS).await?;
    found.retain(|(_, duty)| *duty == Duty::Programs);
    for (index, _) in &found {
        loader.run(&format!("DROP INDEX {}", quote(index))).await?;
    }
    Ok(!found.is_empty())
}

/// The condition for the definitions of a table's MySQL triggers, whose first line names it as a string of MySQL.
fn is_trigger_of(table: &str) -> String {
    let escaped = table
        .replace('\\', "\\\\")
        .replace('\'', "''")
        .replace('\n', "\\n")
        .replace('\r', "\\r");
    let line = literal(&Value::Text(format!("table '{escaped}'\n")));
    format!("name GLOB 'sqlite_program trigger *' AND instr(lower(definition), lower({line})) = 1")
}

/// Drops a table with its MySQL triggers.
async fn drop_table(loader: &mut Loader, table: &str) -> Result<(), Failure> {
    let has_programs = !same(table, DEFINITIONS) && unprotect(loader).await?;
    loader
        .run(&format!("DROP TABLE IF EXISTS {}", quote(table)))
        .await?;
    if has_programs {
        let delete = format!("DELETE FROM {DEFINITIONS} WHERE {}", is_trigger_of(table));
        loader.run(&delete).await?;
        loader.run(&duties::programs_sql()).await?;
    }
    Ok(())
}

/// Makes the table's MySQL definition and triggers those of the copy, which may have none.
async fn copy_definition(
    source: &mut Client,
    loader: &mut Loader,
    table: &str,
) -> Result<(), Failure> {
    let marked = markers(source, table).await?;
    let has_triggers = marked.iter().any(|(_, duty)| duty.is_trigger());
    let had_programs = unprotect(loader).await?;
    copy_definition_rows(source, loader, table).await?;
    if had_programs || has_triggers {
        loader.run(&duties::programs_sql()).await?;
    }
    Ok(())
}

async fn copy_definition_rows(
    source: &mut Client,
    loader: &mut Loader,
    table: &str,
) -> Result<(), Failure> {
    let own = format!(
        "FROM {DEFINITIONS} WHERE lower(name) = lower({}) OR {}",
        literal(&table.into()),
        is_trigger_of(table)
    );
    let is_there = count(&mut loader.client, "table", DEFINITIONS).await? > 0;
    if is_there {
        loader.run(&format!("DELETE {own}")).await?;
    }
    let declared = format!("SELECT sql FROM sqlite_schema WHERE name = '{DEFINITIONS}'");
    let Some(declared) = ask(source, &declared).await?.rows.pop() else {
        return Ok(());
    };
    let rows = ask(source, &format!("SELECT * {own}")).await?.rows;
    if !is_there && !rows.is_empty() {
        loader
            .run(declared[0].as_text().unwrap_or_default())
            .await?;
    }
    for row in rows {
        loader
            .run(&format!(
                "INSERT INTO {DEFINITIONS} VALUES ({})",
                literals(&row)
            ))
            .await?;
    }
    Ok(())
}

/// Objects of this kind that were declared for a table.
async fn count(client: &mut Client, kind: &str, table: &str) -> Result<u64, Failure> {
    let sql = format!(
        "SELECT count(*) FROM sqlite_schema WHERE type = '{kind}' AND sql IS NOT NULL AND lower(tbl_name) = lower({})",
        literal(&table.into())
    );
    Ok(number(&ask(client, &sql).await?)
        .unwrap_or_default()
        .unsigned_abs())
}

async fn counter(client: &mut Client, table: &str) -> Result<Option<i64>, Failure> {
    if count(client, "table", "sqlite_sequence").await? == 0 {
        return Ok(None);
    }
    let sql = format!(
        "SELECT seq FROM sqlite_sequence WHERE lower(name) = lower({})",
        literal(&table.into())
    );
    Ok(number(&ask(client, &sql).await?))
}

fn number(answer: &Answer) -> Option<i64> {
    answer.rows.first()?.first().and_then(Value::as_integer)
}
