//! Moves tables from a restored copy into a running cluster: the statements of `.dump`, run as they are written.

use std::sync::Arc;

use tidegate_engine::names::quote;
use tidegate_engine::{Engine, Value};
use tokio::sync::mpsc;

use super::client::{Answer, Client, Refusal};
use super::values::{literal, literals};
use super::{Failure, REDIRECTED, ask, begins_with, dependents, dump, failure, split};
use crate::address::Node;

/// Where the MySQL server keeps its table definitions.
const DEFINITIONS: &str = "mysql_schema";
/// What a dump says around its objects; a transfer has a transaction of its own.
const FRAME: [&str; 3] = ["PRAGMA foreign_keys=OFF", "BEGIN TRANSACTION", "COMMIT"];
/// Without one transaction, a commit follows so many bytes of statements.
const COMMIT_BYTES: usize = 1 << 20;

/// Which tables go where.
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

    /// Copies the tables from this database.
    pub async fn run(&self, copy: &Arc<Engine>) -> Result<Vec<Arrived>, Failure> {
        let mut source = Client::new(self.node.clone()).on_copy(copy.session());
        for table in &self.tables {
            if count(&mut source, "table", table).await? == 0 {
                return Err(Failure::failed(format!(
                    "that state has no table {table}; `tidegate backup list` shows when tables were created and dropped, and --at chooses the state"
                )));
            }
        }
        let mut loader = Loader {
            client: Client::new(self.node.clone()),
            in_steps: self.in_steps,
            uncommitted_bytes: 0,
            has_committed: false,
            dropped: Vec::new(),
        };
        let arrived = self.load(&mut source, &mut loader).await;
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
        loader.run("BEGIN IMMEDIATE").await?;
        let mut all = Vec::new();
        for table in &self.tables {
            all.push(self.load_table(source, loader, table).await?);
        }
        for search in dependents::search_tables(&mut loader.client, &self.tables).await? {
            let search = quote(&search);
            loader
                .run(&format!(
                    "INSERT INTO {search}({search}) VALUES ('rebuild')"
                ))
                .await?;
        }
        loader.commit().await?;
        for arrived in &mut all {
            let check = format!("PRAGMA foreign_key_check({})", quote(&arrived.table));
            arrived.orphans = loader
                .run(&check)
                .await
                .ok()
                .map(|found| found.rows.len() as u64);
        }
        Ok(all)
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
            loader
                .run(&format!("DROP TABLE IF EXISTS {}", quote(table)))
                .await?;
        }
        let (sender, mut dumped) = mpsc::channel(1);
        let dumping = REDIRECTED.scope(sender, dump::dump(source, Some(table)));
        let loading = async {
            while let Some(text) = dumped.recv().await {
                for item in split::items(&text) {
                    loader.take(item.text, table, counter).await?;
                }
            }
            Ok(())
        };
        tokio::try_join!(dumping, loading)?;
        copy_definition(source, loader, table).await?;
        let rows = format!("SELECT count(*) FROM {}", quote(table));
        Ok(Arrived {
            table: table.to_owned(),
            rows: number(&ask(source, &rows).await?)
                .unwrap_or_default()
                .unsigned_abs(),
            indexes: count(source, "index", table).await?,
            triggers: count(source, "trigger", table).await?,
            counter,
            orphans: None,
            dropped,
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
            self.run("BEGIN IMMEDIATE").await?;
        }
        Ok(())
    }

    async fn commit(&mut self) -> Result<(), Failure> {
        // Also when the answer is lost.
        (self.has_committed, self.uncommitted_bytes) = (true, 0);
        self.run("COMMIT").await.map(drop)
    }

    async fn run(&mut self, sql: &str) -> Result<Answer, Failure> {
        let is_limit = |code: &str| ["TIDEGATE_TXN_TIMEOUT", "TIDEGATE_TOO_LARGE"].contains(&code);
        self.client.execute(sql).await.map_err(|refusal| match refusal {
            Refusal::Sql { code, message } if is_limit(&code) && !self.in_steps => {
                Failure::failed(format!("{message} [{code}]; for a table that is too large for one transaction, add --in-steps"))
            }
            refusal => failure(refusal),
        })
    }
}

/// Makes the table's MySQL definition that of the copy, which may have none.
async fn copy_definition(
    source: &mut Client,
    loader: &mut Loader,
    table: &str,
) -> Result<(), Failure> {
    let own = format!(
        "FROM {DEFINITIONS} WHERE lower(name) = lower({})",
        literal(&table.into())
    );
    let is_there = count(&mut loader.client, "table", DEFINITIONS).await? > 0;
    if is_there {
        loader.run(&format!("DELETE {own}")).await?;
    }
    let declared = format!("SELECT sql FROM sqlite_schema WHERE name = '{DEFINITIONS}'");
    let Some(declared) = ask(source, &declared).await?.rows.pop() else {
        return Ok(());
    };
    if let Some(row) = ask(source, &format!("SELECT * {own}")).await?.rows.pop() {
        if !is_there {
            loader
                .run(declared[0].as_text().unwrap_or_default())
                .await?;
        }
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
