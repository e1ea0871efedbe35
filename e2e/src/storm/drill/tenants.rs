//! The clients of named databases. Each database has a token of its own, and marks its rows and statements with its name.
//!
//! | module | contents |
//! |---|---|
//! | `writes`, `orders` | what changes the databases |
//! | `customers` | further databases, from sign-up to erasure |
//! | `homes` | on which shards they are |
//! | `probes` | what a token gets to see |
//! | `audit` | what is read for the [checker](crate::checker::databases) when the cluster is calm |

mod audit;
mod customers;
mod homes;
mod orders;
mod probes;
mod writes;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use reqwest::RequestBuilder;
use serde_json::{Value, json};
use tokio::sync::RwLock;

use super::consumer::Consumer;
use super::readers::Readers;
use super::site::{TOKENS_FILE, Targets};
use super::syncers::Syncers;
use crate::checker::databases::{Act, Kind, Lives};
use crate::checker::guarantees::Position;
use crate::client::{Outcome, failure_of, outcome_of};
use crate::history::{Fate, Record};
use crate::node::tidegate;
use crate::paths::text;
use crate::rng::Rng;
pub(super) use customers::Customers;
use homes::Homes;
pub(super) use homes::Loss;

const NAMES: [&str; 6] = ["amber", "aspen", "birch", "beech", "cedar", "cherry"];
/// Never dropped or restored, so that one database meets every fault.
pub(super) const LASTING: &str = NAMES[NAMES.len() - 1];
/// Each fork and its source, whose rows it may show.
const FORKS: [(&str, &str); 2] = [("aspen", "amber"), ("beech", "birch")];

const PATIENCE: Duration = Duration::from_secs(6);

/// See the module's head.
pub(super) struct Tenants {
    http: reqwest::Client,
    tokens: BTreeMap<&'static str, String>,
    began: Instant,
    notes: Mutex<Notes>,
    has_shards: bool,
    /// With shards: of the lasting database.
    consumer: Consumer,
    /// Of the lasting database.
    pub readers: Readers,
    pub syncers: Syncers,
    /// An SQLite file with an empty table.
    import: Vec<u8>,
}

#[derive(Default)]
struct Notes {
    /// Since the last calm.
    acts: Vec<Record<Act>>,
    /// Names with an indeterminate order among those, which get no further one.
    in_doubt: BTreeSet<&'static str>,
    /// The first thing that a token should not have seen.
    leak: Option<String>,
    /// The first write that ran again despite its idempotency key.
    repeated: Option<String>,
    homes: Homes,
    lives: Lives,
    /// The causes for which rows may be lost, by their keys.
    excuses: BTreeMap<i64, String>,
    counts: BTreeMap<String, usize>,
    /// The orders that did not fail, and the first error of each kind, as lines among the drill's steps.
    steps: Vec<(Duration, String)>,
    errors: BTreeSet<String>,
}

/// One database through one node.
struct Visit {
    tenants: Arc<Tenants>,
    name: &'static str,
    via: String,
    url: String,
    rng: Rng,
}

async fn tokens(dir: &Path) -> Result<BTreeMap<&'static str, String>> {
    let (file, mut tokens) = (dir.join(TOKENS_FILE), BTreeMap::new());
    for name in NAMES {
        let command = [
            "token",
            "create",
            name,
            "--role=schema",
            "--database",
            name,
            "--file",
            text(&file)?,
        ];
        let (_, said) = tidegate(&command, PATIENCE * 5).await?;
        let token = said.lines().find(|line| line.starts_with("tgt_"));
        tokens.insert(name, token.with_context(|| said.clone())?.to_owned());
    }
    Ok(tokens)
}

impl Tenants {
    /// Creates the tokens, so call it before any node starts.
    pub async fn new(dir: &Path, has_shards: bool, began: Instant) -> Result<Arc<Self>> {
        let file = dir.join("import.db");
        rusqlite::Connection::open(&file)?.execute_batch(writes::TABLE)?;
        let http = crate::client::plain_http().timeout(PATIENCE);
        let notes = Mutex::new(Notes {
            lives: Lives::new(&NAMES),
            ..Notes::default()
        });
        Ok(Arc::new(Self {
            http: http.build()?,
            tokens: tokens(dir).await?,
            began,
            notes,
            has_shards,
            consumer: Consumer::default(),
            readers: Readers::new(Some(LASTING), "items", began),
            syncers: Syncers::default(),
            import: std::fs::read(file)?,
        }))
    }

    /// Works until the runtime ends. Whatever changes a database holds `turn` for reading. A light load has half the
    /// writes and probes.
    pub fn start(
        self: &Arc<Self>,
        targets: &Targets,
        turn: &Arc<RwLock<()>>,
        is_light: bool,
        seed: u64,
    ) {
        let mut seeds = Rng::new(seed);
        let mut rng = || Rng::new(seeds.next_u64());
        tokio::spawn(
            self.clone()
                .keep_writing(targets.clone(), turn.clone(), is_light, rng()),
        );
        if self.has_shards {
            let path = format!("/db/{LASTING}");
            tokio::spawn(
                self.consumer
                    .clone()
                    .follow(path, "items", targets.clone(), seed),
            );
        }
        for _ in 0..if is_light { 1 } else { 2 } {
            tokio::spawn(
                self.clone()
                    .keep_probing(targets.clone(), turn.clone(), rng()),
            );
        }
        for name in NAMES {
            tokio::spawn(
                self.clone()
                    .keep_ordering(name, targets.clone(), turn.clone(), rng()),
            );
        }
    }

    /// What was done and checked.
    pub fn summary(&self) -> String {
        let notes = self.notes();
        let counts: Vec<_> = notes
            .counts
            .iter()
            .map(|(what, count)| format!("{what} {count}"))
            .collect();
        let Lives {
            confirmed,
            lost,
            inherited,
            ..
        } = &notes.lives;
        format!(
            "named databases: rows confirmed {}, rows lost {}, rows confirmed in copies {inherited}, {}\n  {}; {}",
            confirmed.len(),
            lost.len(),
            counts.join(", "),
            self.readers.summary(),
            self.syncers.summary()
        )
    }

    /// Counts the acknowledged rows, and the causes of those that were lost.
    pub fn add_to(&self, tally: &mut super::Tally) {
        let Notes { lives, excuses, .. } = &*self.notes();
        tally.compared += lives.confirmed.union(&lives.lost).count() as u64;
        tally.note_losses(lives.lost.iter().filter_map(|key| excuses.get(key)));
    }

    /// The steps since the last call, with their times.
    pub fn take_steps(&self) -> Vec<(Duration, String)> {
        std::mem::take(&mut self.notes().steps)
    }

    /// Mostly one of two databases, which change every few seconds, so that the others close.
    fn busy_name(&self, rng: &mut Rng) -> &'static str {
        if self.has_shards && rng.percent(25) {
            return LASTING;
        }
        let among = if rng.percent(85) {
            2
        } else {
            NAMES.len() as u64
        };
        NAMES[(self.began.elapsed().as_secs() / 3 + rng.below(among)) as usize % NAMES.len()]
    }

    fn visit(
        self: &Arc<Self>,
        name: &'static str,
        targets: &Targets,
        rng: &mut Rng,
    ) -> Option<Visit> {
        let all: Vec<_> = targets
            .borrow()
            .iter()
            .map(|(node, client)| (node.clone(), client.url()))
            .collect();
        let (via, url) = rng.choose(&all)?.clone();
        Some(Visit {
            tenants: self.clone(),
            name,
            via,
            url,
            rng: Rng::new(rng.next_u64()),
        })
    }

    /// The live rows of a node's catalog, and those that are being created or are arriving.
    pub async fn list(&self, url: &str, query: &str) -> Result<Vec<Value>> {
        let answer = send(self.http.get(format!("{url}/admin/v1/databases{query}"))).await;
        let (body, _) = answer.map_err(|outcome| anyhow::anyhow!("{outcome:?}"))?;
        let all = body["databases"]
            .as_array()
            .context("a list of databases")?;
        Ok(all
            .iter()
            .filter(|row| row["state"] != "dropped" && row["state"] != "moved")
            .cloned()
            .collect())
    }

    fn count(&self, what: &str, more: usize) {
        *self.notes().counts.entry(what.to_owned()).or_default() += more;
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Visit {
    /// A request with this visit's token for any database, which it selects by path or by header.
    fn request(&mut self, database: &str, path: &str, body: Option<&Value>) -> RequestBuilder {
        let (http, url) = (&self.tenants.http, &self.url);
        let to = |url: String| match body {
            Some(body) => http.post(url).json(body),
            None => http.get(url),
        };
        let request = match database {
            "default" => to(format!("{url}{path}")),
            _ if self.rng.percent(30) => to(format!("{url}{path}")).header("x-namespace", database),
            _ => to(format!("{url}/db/{database}{path}")),
        };
        request.bearer_auth(&self.tenants.tokens[self.name])
    }

    async fn execute(&mut self, sql: &str) -> (Outcome, Option<Position>) {
        self.execute_under(None, sql).await
    }

    async fn execute_under(&mut self, key: Option<i64>, sql: &str) -> (Outcome, Option<Position>) {
        let mut request = self.request(self.name, "/v3/pipeline", Some(&pipeline(sql)));
        if let Some(key) = key {
            request = request.header("tidegate-idempotency-key", key);
        }
        let answer = send(request).await;
        let (outcome, position) = match answer {
            Ok((body, position)) => (outcome_of(&body["results"][0]), position),
            Err(outcome) => (outcome, None),
        };
        self.inspect(sql, &format!("{outcome:?}"));
        (outcome, position)
    }

    fn act(&self, kind: Kind) -> Act {
        Act {
            name: self.name,
            via: self.via.clone(),
            kind,
            id: None,
            epoch: None,
            has_warned: false,
        }
    }

    fn note(&self, what: &str, op: Act, outcome: &Outcome, started: Duration) {
        let (fate, ended) = (Fate::from(outcome), self.tenants.began.elapsed());
        let is_order = !matches!(op.kind, Kind::Write(_));
        let all = if is_order { "orders" } else { "writes" };
        match fate {
            Fate::Acknowledged => self.tenants.count(what, 1),
            Fate::Failed => self.tenants.count(&format!("{all} failed"), 1),
            Fate::Indeterminate => self.tenants.count(&format!("{all} indeterminate"), 1),
        }
        let mut notes = self.tenants.notes();
        if is_order && fate != Fate::Failed
            || matches!(outcome, Outcome::Failed(code, _) if notes.errors.insert(format!("{what} {code}")))
        {
            let said = op
                .id
                .clone()
                .filter(|_| is_order)
                .unwrap_or_else(|| format!("{outcome:?}"));
            notes.steps.push((
                ended,
                format!(
                    "    {} via {} since {started:.1?}: {:.1?} -> {said:.240}",
                    op.name, op.via, op.kind
                ),
            ));
        }
        if is_order && fate == Fate::Indeterminate {
            notes.in_doubt.insert(op.name);
        }
        notes.acts.push(Record {
            op,
            fate,
            started,
            ended,
        });
    }
}

fn pipeline(sql: &str) -> Value {
    json!({"requests": [{"type": "execute", "stmt": {"sql": sql}}, {"type": "close"}]})
}

/// The body and the position of a success, or what became of the request.
async fn send(request: RequestBuilder) -> Result<(Value, Option<Position>), Outcome> {
    let unanswered = |error: reqwest::Error| match error.is_connect() {
        true => Outcome::Failed("CONNECT".to_owned(), error.to_string()),
        false => Outcome::Indeterminate(error.to_string()),
    };
    let response = request.send().await.map_err(unanswered)?;
    let position = response.headers().get("tidegate-position");
    let position = position.and_then(|value| Position::parse(value.to_str().ok()?));
    let is_success = response.status().is_success();
    let body: Value = response.json().await.map_err(unanswered)?;
    if is_success {
        Ok((body, position))
    } else {
        Err(failure_of(&body))
    }
}
