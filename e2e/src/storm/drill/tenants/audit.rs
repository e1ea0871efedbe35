//! Reads the named databases of a calm cluster, and their archives.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rusqlite::Connection;

use super::{NAMES, Tenants, Visit};
use crate::checker::databases::{Act, Found};
use crate::checker::guarantees::{Epoch, Keys, Rule};
use crate::client::{Outcome, as_integer};
use crate::history::Record;
use crate::node::tidegate;
use crate::paths::text;
use crate::rng::Rng;
use crate::storm::drill::Drill;

const AGREEMENT_MAX: Duration = Duration::from_secs(45);
const PERIOD: Duration = Duration::from_millis(500);
const KEYS: &str = "SELECT id FROM items";

type Contents = BTreeMap<&'static str, Option<Found>>;

impl Drill {
    /// Call it while the load is held, and before the checker of `default` forgets what was destroyed.
    pub(in crate::storm::drill) async fn audit_tenants(&mut self, history: &[Epoch]) -> Result<()> {
        let Some(tenants) = self.tenants.clone() else {
            return Ok(());
        };
        if let Some(leak) = tenants.notes().leak.take() {
            self.checker.violated(Rule::Isolation, leak);
        }
        let found = eventually(async || self.agreed_contents(&tenants).await).await?;
        let violations = {
            let mut notes = tenants.notes();
            let acts = std::mem::take(&mut notes.acts);
            notes.in_doubt.clear();
            let may_be_lost = |act: &Record<Act>| {
                self.checker
                    .excuses(&act.op.via, act.started, act.op.epoch, history)
            };
            notes.lives.calm(&acts, may_be_lost, &found, self.now())
        };
        if !violations.is_empty() {
            self.checker
                .violated(Rule::EveryDatabase, violations.join("\n"));
        }
        for (name, found) in &found {
            let Some(found) = found.as_ref().filter(|_| self.site.shape.has_archive) else {
                continue;
            };
            match eventually(async || self.require_archived(name, &found.keys).await).await {
                Ok(()) => tenants.count("archives compared", 1),
                Err(error) => {
                    self.checker
                        .violated(Rule::ArchiveAdvances, format!("{name}: {error:#}"));
                    break;
                }
            }
        }
        Ok(())
    }

    async fn agreed_contents(&self, tenants: &Arc<Tenants>) -> Result<Contents> {
        let mut agreed = None;
        for node in self.site.with_rows() {
            let own = self
                .contents(tenants, &node)
                .await
                .with_context(|| format!("the named databases of {node}"))?;
            let first = agreed.get_or_insert_with(|| own.clone());
            for name in NAMES {
                ensure!(
                    first[name] == own[name],
                    "{name} is {:?}, but on {node} {:?}",
                    first[name],
                    own[name]
                );
            }
        }
        agreed.context("a member with rows")
    }

    async fn contents(&self, tenants: &Arc<Tenants>, node: &str) -> Result<Contents> {
        let url = self.site.url(node);
        let mut contents = Contents::from(NAMES.map(|name| (name, None)));
        for row in tenants.list(&url).await? {
            let name = NAMES.into_iter().find(|name| row["name"] == *name);
            let name = name.with_context(|| format!("nobody has created {row}"))?;
            ensure!(
                row["state"] == "live" && row["fault"].is_null(),
                "not in service: {row}"
            );
            let mut visit = Visit {
                tenants: tenants.clone(),
                name,
                via: node.to_owned(),
                url: url.clone(),
                rng: Rng::new(0),
            };
            let rows = match visit.execute(KEYS).await.0 {
                Outcome::Failed(_, why) if why.contains("no such table") => Vec::new(),
                outcome => outcome.rows().context(name)?,
            };
            let found = Found {
                id: row["id"].as_str().context("an id")?.to_owned(),

                keys: rows.iter().filter_map(|row| as_integer(&row[0])).collect(),
            };
            ensure!(
                contents.insert(name, Some(found)).flatten().is_none(),
                "{name} is live twice"
            );
        }
        Ok(contents)
    }

    async fn require_archived(&self, name: &str, live: &Keys) -> Result<()> {
        let (file, primary) = (self.site.dir.join("tenant.db"), self.site.primary().await);
        let status = self.site.status(&primary.context("a primary")?).await;
        let cluster = status["cluster_id"].as_str().context("the cluster's id")?;
        std::fs::remove_file(&file).ok();
        let command = [
            "restore",
            text(self.site.store.folder())?,
            "--cluster",
            cluster,
            "--database",
            name,
            "--file",
            text(&file)?,
        ];
        let (code, said) = tidegate(&command, AGREEMENT_MAX).await?;
        ensure!(matches!(code, 0 | 2), "the restore fails: {said}");
        let keys: Keys = match Connection::open(&file)?.prepare(KEYS) {
            Ok(mut rows) => rows
                .query_map([], |row| row.get(0))?
                .collect::<Result<_, _>>()?,
            Err(_) => Keys::new(),
        };
        ensure!(
            keys == *live,
            "the archive lacks {:?}, and has {:?} too: {said}",
            live - &keys,
            &keys - live
        );
        Ok(())
    }
}

async fn eventually<T>(attempt: impl AsyncFn() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + AGREEMENT_MAX;
    loop {
        match attempt().await {
            Err(_) if Instant::now() < deadline => tokio::time::sleep(PERIOD).await,
            result => return result,
        }
    }
}
