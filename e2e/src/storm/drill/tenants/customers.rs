//! One customer after another goes from sign-up to erasure, one stage between two calms.
//!
//! The orders of a stage first meet the faults. At the calm they are repeated, as after a lost answer, and checked.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::{NAMES, PATIENCE, Tenants, pipeline, send};
use crate::checker::guarantees::Rule;
use crate::client::{Outcome, integer, outcome_of};
use crate::node::tidegate;
use crate::paths::{files, text};
use crate::rng::Rng;
use crate::storm::drill::Drill;
use crate::storm::drill::clock::{eventually, unix_time};

/// The name of each customer's database begins with this.
pub(super) const PREFIX: &str = "customer_";
/// Customers are copies of this database, which has the number of the newest.
const TEMPLATE: &str = "customer_template";
const TRIAL: &str = "customer_trial";
const MIGRATION: &str = "CREATE TABLE IF NOT EXISTS runs (v);\nINSERT INTO runs VALUES (1);\n";
const SECRET: &str = "the-secret-of-a-customer-in-the-drill";
const ERASE: &str = "databases/erase";
const WRITE: &str = "INSERT INTO runs VALUES (2)";
const DELAY_MS_MAX: u64 = 3_000;
const ORDER_MAX: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    SignUp,
    MigrateAndRevoke,
    Suspend,
    Erase,
}

#[derive(Clone)]
struct Customer {
    tenants: Arc<Tenants>,
    migrations: String,
    number: u32,
    stage: Stage,
    /// At this Unix time the token was valid.
    valid_at: u64,
}

pub(in crate::storm::drill) struct Customers {
    present: Customer,
    /// A generator of its own leaves the seed's other choices as they are.
    rng: Rng,
    attempts: JoinSet<()>,
}

impl Customers {
    pub fn new(tenants: Arc<Tenants>, dir: &Path, seed: u64) -> Result<Self> {
        let migrations = dir.join("migrations");
        std::fs::create_dir_all(&migrations)?;
        std::fs::write(migrations.join("0001_runs.sql"), MIGRATION)?;
        Ok(Self {
            present: Customer {
                tenants,
                migrations: text(&migrations)?.to_owned(),
                number: 1,
                stage: Stage::SignUp,
                valid_at: 0,
            },
            rng: Rng::new(!seed.rotate_left(16)),
            attempts: JoinSet::new(),
        })
    }
}

impl Drill {
    /// Tries the orders of the stage, and sometimes a rebalancing, while the next faults strike.
    pub(in crate::storm::drill) fn begin_customer_orders(&mut self) {
        let (urls, is_updated) = (self.customer_urls(), self.site.outdated().is_empty());
        let Some(customers) = self.customers.as_mut().filter(|_| is_updated) else {
            return;
        };
        let (customer, rng) = (customers.present.clone(), &mut customers.rng);
        let url = urls[rng.below(urls.len() as u64) as usize].clone();
        let delay = Duration::from_millis(rng.below(DELAY_MS_MAX));
        let rebalances = rng.percent(40) && customer.tenants.has_shards;
        customers.attempts.spawn(async move {
            tokio::time::sleep(delay).await;
            let tenants = &customer.tenants;
            if rebalances {
                for name in NAMES {
                    tenants.may_move(name);
                }
                let answer = customer
                    .post(&url, "shards/rebalance", json!({"apply": true}))
                    .await;
                tenants.count("rebalancings", answer.is_ok().into());
            }
            let outcome = tokio::time::timeout(PATIENCE, customer.order(&url)).await;
            let outcome = outcome.map(|it| it.map_err(|error| format!("{error:#}")));
            let step = format!(
                "    {} via {url}: {:?} -> {outcome:?}",
                customer.name(),
                customer.stage
            );
            tenants.notes().steps.push((tenants.began.elapsed(), step));
        });
    }

    /// Completes the stage in a calm cluster, and checks it on every node.
    pub(in crate::storm::drill) async fn check_customer(&mut self) -> Result<()> {
        let (urls, is_updated) = (self.customer_urls(), self.site.outdated().is_empty());
        let Some(mut customers) = self.customers.take_if(|_| is_updated) else {
            return Ok(());
        };
        while let Some(attempt) = customers.attempts.join_next().await {
            attempt?;
        }
        let url = customers.rng.choose(&urls).context("a member with rows")?;
        let customer = &mut customers.present;
        if let Err(error) = self.complete_stage(customer, url, &urls).await {
            let what = format!("{} at {:?}: {error:#}", customer.name(), customer.stage);
            self.checker.violated(Rule::EveryDatabase, what);
            return Ok(());
        }
        self.count(format!("Customer: {:?}", customer.stage));
        customer.advance();
        self.customers = Some(customers);
        Ok(())
    }

    async fn complete_stage(&self, customer: &Customer, url: &str, urls: &[String]) -> Result<()> {
        eventually(async || customer.order(url).await).await?;
        if customer.stage != Stage::Erase {
            // A disaster disables all tokens, which would hide one that it has revived.
            eventually(async || customer.manage(url, "tokens/confirm", json!({})).await).await?;
        }
        match customer.stage {
            Stage::SignUp => {
                eventually(async || customer.renew_template(url).await).await?;
                // The second fork is a copy of the image that the first has left.
                for _ in 0..2 {
                    eventually(async || customer.fork_trial(url).await).await?;
                    for url in urls {
                        let read = async || customer.on(TRIAL, url, "SELECT v FROM newest").await;
                        let rows = eventually(read).await?;
                        let wanted = [[integer(customer.number.into())]];
                        ensure!(rows == wanted, "a fork has {rows:?} at {url}");
                    }
                }
                eventually(async || customer.write_marker(url).await).await?;
                let found = eventually(async || self.files_with(&customer.marker())).await?;
                ensure!(!found.is_empty(), "no file has the marker");
            }
            Stage::MigrateAndRevoke => {
                for url in urls {
                    // A node may accept a token for a few seconds after its revocation.
                    eventually(async || {
                        ensure!(
                            !customer.is_admitted(url).await?,
                            "{url} accepts the revoked token"
                        );
                        customer.require_one_run(url).await
                    })
                    .await?;
                }
                if self.site.shape.has_archive {
                    customer.go_back(url).await?;
                }
            }
            Stage::Suspend => {
                for url in urls {
                    let is_admitted = eventually(async || customer.is_admitted(url).await).await?;
                    ensure!(!is_admitted, "{url} accepts the revoked token again");
                    let outcome = customer.execute(url, WRITE, None).await;
                    ensure!(
                        !outcome.is_acknowledged(),
                        "{url} takes a write despite the suspension"
                    );
                    eventually(async || customer.require_one_run(url).await).await?;
                }
            }
            Stage::Erase => {
                eventually(async || {
                    let left = self.files_with(&customer.marker())?;
                    ensure!(left.is_empty(), "the erased marker is in {left:?}");
                    Ok(())
                })
                .await?;
            }
        }
        Ok(())
    }

    fn customer_urls(&self) -> Vec<String> {
        let nodes = [self.site.with_rows(), self.site.others.clone()].concat();
        nodes.iter().map(|node| self.site.url(node)).collect()
    }

    /// Searches the disks of all members.
    fn files_with(&self, marker: &str) -> Result<Vec<PathBuf>> {
        let mut found = Vec::new();
        for node in self.site.everyone() {
            found.extend(files(&self.site.dir.join(node))?);
        }
        found.retain(|file| {
            std::fs::read(file).is_ok_and(|it| String::from_utf8_lossy(&it).contains(marker))
        });
        Ok(found)
    }
}

impl Customer {
    fn name(&self) -> String {
        format!("{PREFIX}{}", self.number)
    }

    fn token(&self) -> String {
        format!("tgd_{}.{SECRET}", self.name())
    }

    fn marker(&self) -> String {
        format!("row_of_{}", self.name())
    }

    fn advance(&mut self) {
        self.stage = match self.stage {
            Stage::SignUp => {
                self.valid_at = unix_time().as_secs() + 1;
                Stage::MigrateAndRevoke
            }
            Stage::MigrateAndRevoke => Stage::Suspend,
            Stage::Suspend => Stage::Erase,
            Stage::Erase => {
                self.number += 1;
                Stage::SignUp
            }
        };
    }

    /// Gives the orders of the present stage, which are safe to repeat.
    async fn order(&self, url: &str) -> Result<()> {
        match self.stage {
            Stage::SignUp => {
                // A disaster may have disabled the token of an earlier attempt.
                self.manage(url, "tokens/confirm", json!({})).await.ok();
                let token = json!({"label": "app", "role": "schema", "secret": SECRET});
                self.renew_template(url).await?;
                self.fork_trial(url).await?;
                let body = json!({"token": token, "template": TEMPLATE});
                self.manage(url, "signup", body).await
            }
            Stage::MigrateAndRevoke => {
                self.manage(url, "tokens/revoke", json!({"label": "app"}))
                    .await?;
                self.migrate(url).await
            }
            Stage::Suspend => {
                self.manage(url, "access", json!({"access": "read_only"}))
                    .await
            }
            Stage::Erase => {
                // An earlier attempt may have dropped it. The erasure fails if none has.
                self.manage(url, "drop", json!({})).await.ok();
                match self.erase(url, false).await {
                    // No cluster that the drill has replaced still runs.
                    Err(error) if error.to_string().contains("--inherited") => {
                        self.erase(url, true).await
                    }
                    outcome => outcome,
                }
            }
        }
    }

    async fn renew_template(&self, url: &str) -> Result<()> {
        // It usually exists. The statements fail if it does not.
        let body = json!({"name": TEMPLATE});
        self.post(url, "databases/create", body).await.ok();
        let table = "CREATE TABLE IF NOT EXISTS newest (id INTEGER PRIMARY KEY, v)";
        self.on(TEMPLATE, url, table).await?;
        let row = format!("REPLACE INTO newest VALUES (1, {})", self.number);
        self.on(TEMPLATE, url, &row).await.map(drop)
    }

    /// Replaces the trial database with a new fork of the template.
    async fn fork_trial(&self, url: &str) -> Result<()> {
        let (old, new) = (
            json!({"name": TRIAL}),
            json!({"name": TRIAL, "from": TEMPLATE}),
        );
        self.post(url, "databases/drop", old).await.ok();
        self.post(url, "databases/fork", new).await.map(drop)
    }

    /// Runs a statement in another database than the customer's.
    async fn on(&self, database: &str, url: &str, sql: &str) -> Result<Vec<Vec<Value>>> {
        let route = format!("{url}/db/{database}/v3/pipeline");
        let answer = send(self.tenants.http.post(route).json(&pipeline(sql))).await;
        answer
            .map_or_else(
                |outcome| outcome,
                |(body, _)| outcome_of(&body["results"][0]),
            )
            .rows()
    }

    async fn migrate(&self, url: &str) -> Result<()> {
        let name = self.name();
        let command = [
            "db",
            "migrate",
            &self.migrations,
            "--accept-history",
            "--database",
            &name,
            "--url",
            url,
        ];
        let (code, said) = tidegate(&command, ORDER_MAX).await?;
        ensure!(code == 0, "the migration exits with {code}: {said}");
        Ok(())
    }

    async fn erase(&self, url: &str, inherited: bool) -> Result<()> {
        let mut body = json!({"name": self.name(), "inherited": inherited});
        let listed = match self.post(url, ERASE, body.clone()).await {
            // A restored cluster may not know a dropped database. The disks are searched all the same.
            Err(error) if error.to_string().contains("no such database") => return Ok(()),
            listed => listed?,
        };
        body["confirm"] = listed["ids"].clone();
        let done = self.post(url, ERASE, body).await?;
        ensure!(
            done["complete"] == true,
            "the erasure is incomplete: {}",
            done["pending"]
        );
        Ok(())
    }

    /// Restores the database to a time before the revocation, unless a disaster has taken that time from the archive.
    async fn go_back(&self, url: &str) -> Result<()> {
        let body = json!({"at": format!("@{}", self.valid_at)});
        let restored = self.manage(url, "restore", body).await;
        self.tenants
            .count("customers restored", restored.is_ok().into());
        eventually(async || self.migrate(url).await).await
    }

    /// Writes with the customer's token, and requires that the usage counts the row.
    async fn write_marker(&self, url: &str) -> Result<()> {
        let name = self.name();
        let insert = format!("INSERT INTO notes VALUES ('row_of_' || '{name}')");
        for sql in ["CREATE TABLE IF NOT EXISTS notes (v)", &insert] {
            self.execute(url, sql, Some(self.token())).await.rows()?;
        }
        let route = format!("{url}/admin/v1/databases/usage?name={name}");
        let (usage, _) = send(self.tenants.http.get(route))
            .await
            .map_err(|it| anyhow!("usage: {it:?}"))?;
        ensure!(
            usage["databases"][0]["rows_written"].as_u64() > Some(0),
            "the usage lacks a write: {usage}"
        );
        Ok(())
    }

    /// Fails if the node neither accepts the token nor refuses it.
    async fn is_admitted(&self, url: &str) -> Result<bool> {
        let request = self.request(url, "SELECT 1").bearer_auth(self.token());
        let status = request.send().await?.status().as_u16();
        ensure!(
            matches!(status, 200 | 401),
            "{url} answers the token with {status}"
        );
        Ok(status == 200)
    }

    async fn require_one_run(&self, url: &str) -> Result<()> {
        let rows = self.execute(url, "SELECT v FROM runs", None).await.rows()?;
        ensure!(
            rows == [[integer(1)]],
            "{url} has {rows:?} instead of the migration's one row"
        );
        Ok(())
    }

    fn request(&self, url: &str, sql: &str) -> reqwest::RequestBuilder {
        let route = format!("{url}/db/{}/v3/pipeline", self.name());
        self.tenants.http.post(route).json(&pipeline(sql))
    }

    async fn execute(&self, url: &str, sql: &str, token: Option<String>) -> Outcome {
        let mut request = self.request(url, sql);
        if let Some(token) = token {
            request = request.bearer_auth(token);
        }
        match send(request).await {
            Ok((body, _)) => outcome_of(&body["results"][0]),
            Err(outcome) => outcome,
        }
    }

    async fn manage(&self, url: &str, route: &str, mut body: Value) -> Result<()> {
        body["name"] = json!(self.name());
        self.post(url, &format!("databases/{route}"), body)
            .await
            .map(drop)
    }

    async fn post(&self, url: &str, route: &str, body: Value) -> Result<Value> {
        let request = self.tenants.http.post(format!("{url}/admin/v1/{route}"));
        let answer = send(request.json(&body).timeout(ORDER_MAX)).await;
        answer
            .map(|(body, _)| body)
            .map_err(|it| anyhow!("{route}: {it:?}"))
    }
}
