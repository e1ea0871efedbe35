//! An operator for each name, who creates, imports, drops, brings back, forks and restores it whatever else goes on.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::json;
use tokio::sync::RwLock;

use super::writes::TABLE;
use super::{FORKS, LASTING, PATIENCE, Tenants, Visit, send};
use crate::checker::databases::Kind;
use crate::client::Outcome;
use crate::rng::Rng;
use crate::storm::drill::site::Targets;

const PAUSE_MS_MAX: u64 = 3_000;

impl Tenants {
    pub(super) async fn keep_ordering(
        self: Arc<Self>,
        name: &'static str,
        targets: Targets,
        turn: Arc<RwLock<()>>,
        mut rng: Rng,
    ) {
        for round in 0..=u64::MAX {
            let turn = turn.read().await;
            let is_in_doubt = self.notes().in_doubt.contains(name);
            if let Some(visit) = self
                .visit(name, &targets, &mut rng)
                .filter(|_| !is_in_doubt)
                && let Ok(listed) = self.list(&visit.url, "").await
            {
                visit
                    .order(listed.iter().any(|row| row["name"] == name), round == 0)
                    .await;
            }
            drop(turn);
            tokio::time::sleep(Duration::from_millis(rng.below(PAUSE_MS_MAX))).await;
        }
    }
}

impl Visit {
    async fn order(mut self, is_live: bool, is_first: bool) {
        let (name, started) = (self.name, self.tenants.began.elapsed());
        let unix = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        let second = unix.as_secs() - 2 - self.rng.below(5);
        let at = Some(started.saturating_sub(unix - Duration::from_secs(second)));
        let source = FORKS.iter().find(|(fork, _)| *fork == name);
        let (what, route, kind) = match (is_live, self.rng.below(100), source) {
            (true, ..) if name == LASTING => return,
            (false, ..) if is_first || name == LASTING => ("created", "create", Kind::Create),
            (_, 0..7, _) => ("restored", "restore", Kind::Copy { from: name, at }),
            (true, 7..18, _) => ("dropped", "drop", Kind::Drop),
            (true, 18..45, _) if self.tenants.has_shards => return self.relocate().await,
            (true, ..) => return,
            (false, 7..45, _) => ("brought back", "restore", Kind::BringBack),
            (false, 45..60, Some((_, from))) => {
                ("forked at a time", "fork", Kind::Copy { from, at })
            }
            (false, _, Some((_, from))) => ("forked", "fork", Kind::Copy { from, at: None }),
            (false, 45..70, None) => ("imported", "import", Kind::Create),
            (false, _, None) => ("created", "create", Kind::Create),
        };
        let mut body = json!({"name": name});
        if let Kind::Copy { from, at } = kind {
            if from != name {
                body["from"] = json!(from);
            }
            if at.is_some() {
                body["at"] = json!(format!("@{second}"));
            }
        }
        let (http, url) = (
            &self.tenants.http,
            format!("{}/admin/v1/databases/{route}", self.url),
        );
        let request = match route {
            "import" => http
                .post(format!("{url}?name={name}"))
                .body(self.tenants.import.clone()),
            _ => http.post(url).json(&body),
        };
        self.tenants.may_move(name);
        let mut act = self.act(kind);
        let outcome = match send(request.timeout(PATIENCE * 4)).await {
            Ok((done, _)) => {
                act.id = done["database"]["id"].as_str().map(str::to_owned);
                act.has_warned = done["message"]
                    .to_string()
                    .to_lowercase()
                    .contains("warning");
                self.tenants
                    .count("copies with a warning", act.has_warned.into());
                Outcome::Acknowledged(Vec::new())
            }
            Err(outcome) => {
                // A warning is lost with its answer.
                act.has_warned = matches!(outcome, Outcome::Indeterminate(_));
                outcome
            }
        };
        self.note(what, act, &outcome, started);
        if kind == Kind::Create && outcome.is_acknowledged() {
            self.execute(TABLE).await;
        }
    }
}
