//! Reads the named databases of a calm cluster, and their archives.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use rusqlite::Connection;

use super::{LASTING, NAMES, Tenants, Visit, customers};
use crate::checker::databases::{Act, Found, Kind, late_owner};
use crate::checker::guarantees::{CAST_OUT, Epoch, Keys, Rule};
use crate::client::{Outcome, as_integer};
use crate::history::{Fate, Record};
use crate::node::tidegate;
use crate::paths::text;
use crate::rng::Rng;
use crate::storm::drill::clock::{AGREEMENT_MAX, PERIOD, eventually};
use crate::storm::drill::site::SHARDS;
use crate::storm::drill::{Drill, bulk};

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
        let key_of = |act: &Act| {
            if let Kind::Write(key) = act.kind {
                Some(key)
            } else {
                None
            }
        };
        // An embedded replica may show that one of these was committed, but not when.
        let unanswered: Keys = (tenants.notes().acts.iter())
            .filter(|act| act.fate == Fate::Indeterminate)
            .filter_map(|act| key_of(&act.op))
            .collect();
        let (rollback, discarded) = self.checker.causes.discarded().unzip();
        let discarded = discarded.unwrap_or_default();
        let is_discarded = |act: &Record<Act>| {
            let may_be_late = key_of(&act.op).is_some_and(|key| unanswered.contains(&key));
            act.started < discarded.end && (discarded.start <= act.ended || may_be_late)
        };
        tenants
            .syncers
            .judge(&mut self.checker, &mut tenants.notes().acts, key_of);
        let found = eventually(async || self.agreed_contents(&tenants).await).await?;
        if let Some(lasting) = &found[LASTING] {
            self.checker
                .missed(&tenants.readers.take_misses(), &lasting.keys);
        }
        let homes = eventually(async || self.homes(&tenants).await).await?;
        if tenants.has_shards {
            self.audit_feed(&tenants, found[LASTING].as_ref()).await;
        }
        let violations = {
            let mut notes = tenants.notes();
            let acts = std::mem::take(&mut notes.acts);
            notes.in_doubt.clear();
            let before = std::mem::take(&mut notes.homes);
            notes.homes.certain = homes
                .iter()
                .map(|(name, at)| (*name, SHARDS[*at]))
                .collect();
            let excuse = |act: &Record<Act>| match tenants.has_shards {
                _ if self.checker.was_cast_out(&act.op.via, act.started) => {
                    Some(CAST_OUT.to_owned())
                }
                _ if is_discarded(act) => rollback.map(|it| it.cause().to_owned()),
                true => before.excuse(act),
                false => (self.checker).excuse(act.started..act.ended, act.op.epoch, history),
            };
            let named = |act| Some(format!("in a named database, {}", excuse(act)?));
            (notes.excuses).extend(acts.iter().filter_map(|it| key_of(&it.op).zip(named(it))));
            let may_be_lost = |act: &Record<Act>| excuse(act).is_some();
            let mut all = notes.lives.calm(&acts, may_be_lost, &found, self.now());
            all.extend(notes.repeated.take());
            for is_earlier in [true, false] {
                all.extend(late_owner(acts.iter().filter(|act| {
                    (act.started < discarded.end) == is_earlier
                        && !self.checker.was_cast_out(&act.op.via, act.started)
                })));
            }
            all
        };
        if !violations.is_empty() {
            self.checker
                .violated(Rule::EveryDatabase, violations.join("\n"));
        }
        self.audit_archives(&tenants, &found, &homes).await
    }

    async fn audit_archives(
        &mut self,
        tenants: &Tenants,
        found: &Contents,
        homes: &BTreeMap<&'static str, usize>,
    ) -> Result<()> {
        for (name, found) in found {
            let Some(found) = found.as_ref().filter(|_| self.site.shape.has_archive) else {
                continue;
            };
            self.site.turn_to(homes.get(name).copied().unwrap_or(0));
            let deadline = Instant::now() + AGREEMENT_MAX;
            let mut archived = self.require_archived(name, &found.keys).await;
            while archived.is_err() && Instant::now() < deadline {
                self.heed_archive_alarm().await?;
                tokio::time::sleep(PERIOD).await;
                archived = self.require_archived(name, &found.keys).await;
            }
            self.site.turn_to(0);
            match archived {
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

    /// With shards: the one whose nodes take each database for theirs.
    async fn homes(&self, tenants: &Tenants) -> Result<BTreeMap<&'static str, usize>> {
        let mut homes = BTreeMap::new();
        for shard in (0..SHARDS.len()).filter(|_| tenants.has_shards) {
            for node in self.site.members_of(shard) {
                let rows = tenants.list(&self.site.url(node), "?local").await?;
                for name in NAMES
                    .into_iter()
                    .filter(|name| rows.iter().any(|row| row["name"] == *name))
                {
                    ensure!(
                        *homes.entry(name).or_insert(shard) == shard,
                        "{name} has two owners"
                    );
                }
            }
        }
        Ok(homes)
    }

    async fn audit_feed(&mut self, tenants: &Tenants, found: Option<&Found>) {
        let caught_up = eventually(async || {
            let keys = tenants.consumer.keys();
            let differing = found.map(|it| &it.keys ^ &keys).unwrap_or_default();
            ensure!(
                differing.is_empty(),
                "the consumer of {LASTING} differs in {differing:?}"
            );
            Ok(())
        });
        if let Err(error) = caught_up.await {
            self.checker
                .violated(Rule::CommittedState, error.to_string());
        }
        let resets = tenants.consumer.take_resets();
        tenants.count("feed resets", resets.len());
        if !resets.is_empty() && !tenants.notes().homes.excuses_reset() {
            let what = format!(
                "before {:.1?} the consumer of {LASTING} got {resets:?}",
                self.now()
            );
            self.checker.violated(Rule::CommittedState, what);
        }
    }

    async fn agreed_contents(&self, tenants: &Arc<Tenants>) -> Result<Contents> {
        let mut agreed = None;
        for node in [self.site.with_rows(), self.site.others.clone()].concat() {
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
        for row in tenants.list(&url, "").await? {
            if row["name"]
                .as_str()
                .is_some_and(|it| it.starts_with(customers::PREFIX) || it.starts_with(bulk::PREFIX))
            {
                continue;
            }
            let name = NAMES.into_iter().find(|name| row["name"] == *name);
            let name = name.with_context(|| format!("nobody has created {row}"))?;
            ensure!(
                row["state"] == "live" && row["fault"].is_null() && row["travel"]["to"].is_null(),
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
