//! Reads with one database's token, and searches every answer for the marks of the others.
//!
//! A token's own marks are counted, which shows that an answer of that kind could have had foreign ones.

use std::sync::Arc;
use std::time::Duration;

use reqwest::RequestBuilder;
use serde_json::json;
use tokio::sync::RwLock;

use super::{FORKS, NAMES, Tenants, Visit, pipeline, send};
use crate::rng::Rng;
use crate::storm::drill::site::Targets;

const PERIOD: Duration = Duration::from_millis(200);
/// The change feed is read for so long.
const STAY: Duration = Duration::from_secs(2);
/// Tables that only `default` has.
const DEFAULT_MARKS: [&str; 3] = ["bank_accounts", "bank_transfers", "receipts"];
const FEED: &str = "/v1/changes?since=start&rows=true";
const LISTS: [&str; 2] = ["/admin/v1/activity", "/admin/v1/statements"];
const READ: &str = "SELECT owner FROM items";

impl Tenants {
    pub(super) async fn keep_probing(
        self: Arc<Self>,
        targets: Targets,
        turn: Arc<RwLock<()>>,
        mut rng: Rng,
    ) {
        loop {
            tokio::time::sleep(PERIOD).await;
            drop(turn.read().await);
            if let Some(visit) = self.visit(self.busy_name(&mut rng), &targets, &mut rng) {
                visit.probe().await;
            }
        }
    }
}

impl Visit {
    /// Notes a leak if an answer to this visit has another database's mark.
    pub(super) fn inspect(&self, asked: &str, answer: &str) {
        let others = || NAMES.into_iter().filter(|other| *other != self.name);
        let rows = others()
            .filter(|other| !FORKS.contains(&(self.name, other)))
            .map(|other| format!("row_of_{other}"));
        let mut marks = rows
            .chain(others().map(|other| format!("text_of_{other}")))
            .chain(DEFAULT_MARKS.map(str::to_owned));
        if let Some(at) = marks.find_map(|mark| answer.find(&mark)) {
            self.leak(
                asked,
                &answer[answer.floor_char_boundary(at.saturating_sub(150))..],
            );
        }
    }

    async fn probe(mut self) {
        let name = self.name;
        let (list, failing) = (
            LISTS[self.rng.below(2) as usize],
            format!("SELECT * FROM text_of_{name}"),
        );
        let (what, mark, database, path, sql) = match self.rng.below(9) {
            0 | 1 => ("rows", "row", name, "/v3/pipeline", Some(READ)),
            2 => ("errors", "text", name, "/v3/pipeline", Some(&*failing)),
            3 => ("feed events", "row", name, FEED, None),
            4 | 5 => return self.list_statements().await,
            6 => ("statement texts", "text", "default", list, None),
            _ => return self.ask_for_another().await,
        };
        if let Some((_, answer)) =
            read(self.request(database, path, sql.map(pipeline).as_ref())).await
        {
            self.inspect(path, &answer);
            self.tenants.count(
                &format!("own {what} seen"),
                answer.matches(&format!("{mark}_of_{name}")).count(),
            );
        }
    }

    /// With a transaction open, whose last statement this token may see and no other. Statistics are for administrators.
    async fn list_statements(&mut self) {
        let (name, mark) = (self.name, format!("text_of_{}", self.name));
        let sql = format!("BEGIN; SELECT count(*) AS {mark} FROM items");
        let requests: Vec<_> = sql
            .split("; ")
            .map(|sql| json!({"type": "execute", "stmt": {"sql": sql}}))
            .collect();
        let Ok((stream, _)) =
            send(self.request(name, "/v3/pipeline", Some(&json!({"requests": requests})))).await
        else {
            return;
        };
        tokio::time::sleep(PERIOD * 3).await;
        let statistics = self
            .tenants
            .http
            .get(format!("{}/db/{name}{}", self.url, LISTS[1]));
        for (what, request) in [
            ("statement texts", self.request(name, LISTS[0], None)),
            ("statement shapes", statistics),
        ] {
            let (_, answer) = read(request).await.unwrap_or_default();
            self.inspect(what, &answer);
            self.tenants
                .count(&format!("own {what} seen"), answer.matches(&mark).count());
        }
        let close = json!({"baton": stream["baton"], "requests": [{"type": "close"}]});
        read(self.request(name, "/v3/pipeline", Some(&close))).await;
    }

    /// It must be refused, without learning whether that one exists.
    async fn ask_for_another(&mut self) {
        let other = self
            .rng
            .choose(&NAMES)
            .filter(|other| **other != self.name)
            .map_or("default", |other| other);
        let (path, body) = match self.rng.percent(50) {
            true => (FEED, None),
            false => ("/v3/pipeline", Some(pipeline(READ))),
        };
        let Some((status, answer)) = read(self.request(other, path, body.as_ref())).await else {
            return;
        };
        self.inspect(path, &answer);
        match status {
            200 | 404 => self.leak(&format!("{path} of {other}"), &format!("{status} {answer}")),
            _ => self.tenants.count(
                "refusals of a foreign token",
                usize::from(matches!(status, 401 | 403)),
            ),
        }
    }

    fn leak(&self, asked: &str, answer: &str) {
        let (name, via, now) = (self.name, &self.via, self.tenants.began.elapsed());
        let what = format!(
            "at {now:.1?} the token of {name} asked {via} for {asked}, and saw: {answer:.400}"
        );
        self.tenants.notes().leak.get_or_insert(what);
    }
}

/// The status, and as much of the body as comes in time.
async fn read(request: RequestBuilder) -> Option<(u16, String)> {
    let (mut response, mut body) = (request.timeout(STAY).send().await.ok()?, Vec::new());
    while let Ok(Some(chunk)) = response.chunk().await {
        body.extend(chunk);
    }
    Some((
        response.status().as_u16(),
        String::from_utf8_lossy(&body).into_owned(),
    ))
}
