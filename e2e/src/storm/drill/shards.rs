//! Two shards. Faults and procedures concern the one that the site is [turned to](super::site::Site::turn_to).

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::Drill;
use super::faults::Kind;
use super::site::SHARDS;
use super::tenants::{LASTING, Loss};
use crate::checker::losses::Disaster;

const ORDER_MAX: Duration = Duration::from_secs(90);
const PERIOD: Duration = Duration::from_millis(250);
/// A fault waits so long for the step of a move that it is aimed at.
const AIM_MAX: Duration = Duration::from_secs(4);
const AIM_PERIOD: Duration = Duration::from_millis(10);
const MOVE: &str = "databases/move";

impl Drill {
    /// Either one. Without shards it draws no number, so that seeds keep their meaning.
    pub(super) fn any_shard(&mut self) -> usize {
        usize::from(self.site.shape.has_shards && self.rng.percent(50))
    }

    /// Has the other shard add this one.
    pub(super) async fn add_shard(&mut self, shard: usize, replaces: bool) -> Result<()> {
        self.end_faults()?;
        let url = format!("http://{}:9070", self.site.members_of(shard)[0]);
        let body = json!({"name": SHARDS[shard], "url": url, "replace": replaces});
        self.order(1 - shard, "shards/add", &body, &[]).await
    }

    /// Waits for the nodes of both, and notes the ids of their clusters.
    pub(super) async fn wait_for_shards(&mut self) -> Result<()> {
        let before = self.site.shard;
        for shard in 0..SHARDS.len() {
            self.site.turn_to(shard);
            let primary = self.wait_until_well().await?;
            if let Some(id) = self.site.status(&primary).await["cluster_id"].as_str() {
                self.site.clusters[shard] = Some(id.to_owned());
            }
        }
        self.site.turn_to(before);
        Ok(())
    }

    /// The only copies of what this shard has committed since the last calm may be gone.
    pub(super) fn note_destroyed(&mut self, what: &'static str, until: Duration, is_told: bool) {
        if self.site.shard == 0 {
            let (at, during) = (self.now(), self.calm..until);
            self.checker.causes.destroyed(Disaster {
                what,
                at,
                during,
                is_told,
            });
        }
        if let Some(tenants) = &self.tenants {
            tenants.accept(
                Loss::Shard(SHARDS[self.site.shard], what),
                self.calm..self.now(),
            );
        }
    }

    /// Something has happened for which the manual allows a `reset`.
    pub(super) fn allow_reset(&self) {
        self.tenants.iter().for_each(|it| it.allow_reset());
    }

    /// Tries once to send the lasting database to its other shard. Gives the source.
    pub(super) async fn begin_move(&mut self) -> Option<usize> {
        let via = self.one_of(&self.site.everyone());
        let row = self.lasting(&via, "").await?;
        let from = SHARDS.iter().position(|it| row["shard"] == *it)?;
        let body = json!({"name": LASTING, "to": SHARDS[1 - from]});
        self.post(&via, MOVE, &body, AIM_MAX).await.ok()?;
        Some(from)
    }

    /// A few moves, each with a cancel, or a fault of either primary, in its middle. Tells whether one was disturbed.
    pub(super) async fn disturb_moves(&mut self) -> Result<bool> {
        let mut is_disturbed = false;
        for _ in 0..3 {
            let kind = self.weighted(&[
                (Some(Kind::Killed), 3),
                (Some(Kind::Frozen), 2),
                (Some(Kind::ShardsParted), 1),
                (None, 2),
            ]);
            let (struck, is_late) = (self.any_shard(), self.rng.percent(60));
            self.wait_for_shards().await?;
            let Some(from) = self.begin_move().await else {
                continue;
            };
            self.site.turn_to(from);
            let source = self.site.primary().await;
            self.site.turn_to(struck);
            let Some((source, victim)) = source.zip(self.site.primary().await) else {
                continue;
            };
            let deadline = Instant::now() + AIM_MAX;
            let copies = |row: Value| row["progress"]["step"] != "handing over";
            while is_late
                && Instant::now() < deadline
                && self.lasting(&source, "&local").await.is_some_and(copies)
            {
                tokio::time::sleep(AIM_PERIOD).await;
            }
            self.pause(100).await;
            if let Some(kind) = kind {
                self.count(format!("{kind:?} in a move"));
                self.strike_with(kind, &victim).await?;
                self.pause(5_000).await;
                is_disturbed = true;
            } else {
                let body = json!({"name": LASTING, "cancel": true});
                let answer = self.post(&victim, MOVE, &body, AIM_MAX).await;
                is_disturbed |= answer.is_ok();
                self.count(
                    answer
                        .map_or("Cancel refused", |()| "Cancel in a move")
                        .to_owned(),
                );
            }
        }
        Ok(is_disturbed)
    }

    /// The target of a move is given up, and returns after its source has taken the database back.
    pub(super) async fn reclaim(&mut self) -> Result<bool> {
        self.settle().await?;
        let Some(from) = self.begin_move().await else {
            return Ok(false);
        };
        let (began, via) = (self.now(), self.site.members_of(from)[0].clone());
        while self
            .lasting(&via, "")
            .await
            .is_none_or(|row| row["shard"] == SHARDS[from])
        {
            ensure!(
                self.now() < began + ORDER_MAX,
                "missed deadline: the move does not end"
            );
            tokio::time::sleep(PERIOD).await;
        }
        self.pause(2_000).await;
        self.step(format!("{} is given up", SHARDS[1 - from]));
        for node in self.site.members_of(1 - from).to_vec() {
            self.kill(&node)?;
        }
        // A write that was sent before the move may have waited for it.
        let tenants = self.tenants.as_ref().context("named databases")?;
        tenants.accept(Loss::Database(LASTING), self.calm..self.now());
        let body = json!({"name": LASTING, "reclaim": true});
        self.order(from, MOVE, &body, &["TIDEGATE_DATABASE_EXISTS"])
            .await?;
        self.pause(3_000).await;
        Ok(true)
    }

    /// Its row, where it is live.
    async fn lasting(&self, via: &str, query: &str) -> Option<Value> {
        let (url, query) = (self.site.url(via), format!("?name={LASTING}{query}"));
        let rows = self.tenants.as_ref()?.list(&url, &query).await.ok()?;
        rows.into_iter().find(|row| row["state"] == "live")
    }

    /// Repeats an order on a shard until it succeeds, or fails with one of the texts in `done`.
    async fn order(
        &mut self,
        shard: usize,
        route: &str,
        body: &Value,
        done: &[&str],
    ) -> Result<()> {
        let (via, deadline) = (
            self.site.members_of(shard)[0].clone(),
            Instant::now() + ORDER_MAX,
        );
        while let Err(error) = self.post(&via, route, body, ORDER_MAX).await {
            if done.iter().any(|text| error.to_string().contains(text)) {
                break;
            }
            ensure!(
                Instant::now() < deadline,
                "missed deadline: {route} {body} keeps failing: {error:#}"
            );
            tokio::time::sleep(PERIOD * 2).await;
        }
        Ok(())
    }

    async fn post(
        &mut self,
        via: &str,
        route: &str,
        body: &Value,
        patience: Duration,
    ) -> Result<()> {
        if let Some(tenants) = self.tenants.as_ref().filter(|_| route == MOVE) {
            tenants.may_move(LASTING);
        }
        let client = self.site.client(via).with_patience(patience);
        let (status, answer) = client.post(&format!("/admin/v1/{route}"), body).await?;
        ensure!(status == 200, "{answer}");
        self.step(format!(
            "  {route} {body} via {via} -> {}",
            answer["message"]
        ));
        Ok(())
    }
}
