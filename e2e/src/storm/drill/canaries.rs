//! Writes the [canary] table of a database, and reads it in every way that rows can leave a node.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use rusqlite::Connection;
use serde_json::Value;

use super::Drill;
use super::tenants::LASTING;
use crate::checker::canary::{self, QUERIES, Row};
use crate::client::{Client, as_integer};
use crate::embedded::Embedded;

const PATIENCE: Duration = Duration::from_secs(12);
const SERVING_MAX: Duration = Duration::from_secs(75);
const PERIOD: Duration = Duration::from_millis(250);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Database {
    Default,
    Named,
    /// The catalog has no canary, so that of the named database stands in.
    Catalog,
}

impl Database {
    pub fn select(self, client: &Client) -> Client {
        match self {
            Self::Default => client.clone(),
            _ => client.in_database(LASTING),
        }
    }
}

impl Drill {
    pub(super) fn client_of(&self, node: &str, database: Database) -> Client {
        database.select(&self.site.client(node).with_patience(PATIENCE))
    }

    /// The directory of a database, relative to a data directory.
    pub(super) async fn folder_of(&self, node: &str, database: Database) -> Result<PathBuf> {
        if database == Database::Default {
            return Ok(PathBuf::new());
        }
        let client = self.client_of(node, Database::Default);
        let (_, said) = (client.get(&format!("/admin/v1/databases?name={LASTING}"))).await?;
        let listed: Value = serde_json::from_str(&said)?;
        let mut rows = listed["databases"].as_array().into_iter().flatten();
        let row = rows.find(|row| row["state"] == "live" && row["fault"].is_null());
        let id = row.and_then(|row| row["id"].as_str());
        let id = id.with_context(|| format!("{node} lists {said}"))?;
        Ok(PathBuf::from("databases").join(match database {
            Database::Catalog => id.replace(|it| it != '-', "0"),
            _ => id.to_owned(),
        }))
    }

    /// Creates the table where it is missing, and gives the number of its updates once every node has them all.
    pub(super) async fn agreed_canary(&mut self, database: Database) -> Result<i64> {
        let deadline = Instant::now() + SERVING_MAX;
        loop {
            let primary = self.wait_until_well().await?;
            let mut counts = Vec::new();
            for node in self.site.with_rows() {
                let client = self.client_of(&node, database);
                let rows = client.execute("SELECT min(seen) FROM canary", &[]).await;
                counts.push(rows.rows().map(|rows| as_integer(&rows[0][0])));
            }
            if let Ok(Some(first)) = counts[0]
                && (counts.iter()).all(|it| matches!(it, Ok(Some(count)) if *count == first))
            {
                return Ok(first);
            }
            ensure!(Instant::now() < deadline, "the canaries say {counts:?}");
            if !counts.iter().any(|it| matches!(it, Ok(Some(_)))) {
                for sql in canary::setup() {
                    let outcome = self.client_of(&primary, database).execute(&sql, &[]).await;
                    if !outcome.is_acknowledged() {
                        break;
                    }
                }
            }
            tokio::time::sleep(PERIOD).await;
        }
    }

    /// The number of the root page of a table or an index, in this node's file.
    pub(super) async fn root_of(
        &self,
        node: &str,
        database: Database,
        name: &str,
    ) -> Option<usize> {
        let sql = format!("SELECT rootpage FROM sqlite_schema WHERE name = '{name}'");
        let rows = self.client_of(node, database).execute(&sql, &[]).await;
        as_integer(&rows.rows().ok()?.first()?[0])?.try_into().ok()
    }

    /// Tries one update, and counts it if it is acknowledged.
    pub(super) async fn update_canary(&self, via: &str, database: Database) -> i64 {
        let client = self.client_of(via, database);
        i64::from(client.execute(canary::UPDATE, &[]).await.is_acknowledged())
    }

    /// Reads the table and its index for the checker. An error of the node is returned.
    pub(super) async fn query_canary(&mut self, node: &str, database: Database) -> Result<()> {
        let client = self.client_of(node, database);
        for outcome in client.pipeline(&QUERIES.map(|sql| (sql, &[][..]))).await {
            let row = |it: &Vec<Value>| {
                let memo = it[1]["value"].as_str().map(str::to_owned);
                (as_integer(&it[0]), memo, as_integer(&it[2]))
            };
            let rows = Vec::from_iter(outcome.rows()?.iter().map(row));
            self.checker.saw(&format!("a client of {node}"), &rows);
        }
        Ok(())
    }

    /// Does the same as a new consumer of the change feed.
    pub(super) async fn follow_canary(&mut self, node: &str, database: Database) -> Result<()> {
        let http = crate::client::plain_http().timeout(PATIENCE);
        let url = self.client_of(node, database).url()
            + "/v1/changes?tables=canary&rows=true&since=start";
        let mut response = http.build()?.get(url).send().await?.error_for_status()?;
        let (mut text, mut rows) = (String::new(), Vec::new());
        while let Some(chunk) = response.chunk().await? {
            text += &String::from_utf8_lossy(&chunk);
            while let Some(end) = text.find('\n') {
                let line: String = text.drain(..=end).collect();
                let event: Value =
                    serde_json::from_str(line.strip_prefix("data:").unwrap_or("null"))?;
                if event["type"] == "put" {
                    let row = &event["row"];
                    let memo = row["note"].as_str().map(str::to_owned);
                    rows.push((row["id"].as_i64(), memo, row["seen"].as_i64()));
                } else if event["position"].is_string() {
                    self.checker.saw(&format!("the feed of {node}"), &rows);
                    return Ok(());
                }
            }
        }
        bail!("the feed has ended")
    }

    /// Does the same as new embedded replicas.
    pub(super) async fn sync_canary(&mut self, node: &str, database: Database) -> Result<()> {
        let who = format!("an embedded replica of {node}");
        for mut replica in Embedded::both()? {
            replica.sync(&self.client_of(node, database).url()).await?;
            match replica.read(stored) {
                Ok(rows) => self.checker.saw(&who, &rows),
                Err(error) => self.checker.invented(&who, &format!("{error:#}")),
            }
        }
        Ok(())
    }
}

/// The rows in a file that no node owns. There are none in a state from before the table.
pub(super) fn stored(file: &Connection) -> Result<Vec<Row>> {
    if !file.table_exists(None, "canary")? {
        return Ok(Vec::new());
    }
    let mut select = file.prepare(QUERIES[0])?;
    let rows = select.query_map([], |it| {
        Ok((it.get(0).ok(), it.get(1).ok(), it.get(2).ok()))
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
}
