//! Rows with unique keys, over both protocols and through every node. They do not wait for orders.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{RwLock, Semaphore};
use tokio::time::{sleep, timeout};

use super::{LASTING, PATIENCE, Tenants, Visit};
use crate::checker::databases::{Act, Kind};
use crate::checker::guarantees::Position;
use crate::client::Outcome;
use crate::rng::Rng;
use crate::storm::drill::load::connect;
use crate::storm::drill::site::Targets;

const PERIOD: Duration = Duration::from_millis(120);
/// Limits those under way, so that a slow machine gets fewer.
const AT_ONCE: usize = 6;
/// The same in every database, so that a statement that goes astray succeeds.
pub(super) const TABLE: &str =
    "CREATE TABLE IF NOT EXISTS items (id INTEGER PRIMARY KEY, owner TEXT)";

impl Tenants {
    pub(super) async fn keep_writing(
        self: Arc<Self>,
        targets: Targets,
        turn: Arc<RwLock<()>>,
        is_light: bool,
        mut rng: Rng,
    ) {
        let places = Arc::new(Semaphore::new(AT_ONCE));
        for key in 1..=i64::MAX {
            sleep(if is_light { PERIOD * 2 } else { PERIOD }).await;
            let place = places.clone().acquire_owned().await;
            let turn = turn.clone().read_owned().await;
            if let Some(visit) = self.visit(self.busy_name(&mut rng), &targets, &mut rng) {
                let again = self
                    .visit(visit.name, &targets, &mut rng)
                    .filter(|it| self.has_shards && it.name == LASTING && rng.percent(40));
                let targets = targets.clone();
                tokio::spawn(async move {
                    visit.write(key, again, &targets).await;
                    drop((turn, place));
                });
            }
        }
    }
}

impl Visit {
    async fn write(mut self, key: i64, again: Option<Self>, targets: &Targets) {
        let (name, started) = (self.name, self.tenants.began.elapsed());
        let sql = format!("INSERT INTO items SELECT {key}, 'row_of_{name}' AS text_of_{name}");
        let (what, (outcome, position)) = match again {
            Some(again) => ("writes sent twice", self.twice(key, &sql, again).await),
            None if self.rng.percent(25) => {
                ("writes over MySQL", (self.over_mysql(&sql).await, None))
            }
            None => ("writes over HTTP", self.execute(&sql).await),
        };
        if name == LASTING && outcome.is_acknowledged() {
            self.tenants.readers.look_for(key, targets);
        }
        let (id, epoch) = position.map(|at| (at.cluster, at.epoch)).unzip();
        self.note(
            what,
            Act {
                id,
                epoch,
                ..self.act(Kind::Write(key))
            },
            &outcome,
            started,
        );
        if matches!(&outcome, Outcome::Failed(_, why) if why.contains("no such table")) {
            self.execute(TABLE).await;
        }
    }

    /// Under one idempotency key, with time for a move in between. Gives the answer that says more.
    async fn twice(&mut self, key: i64, sql: &str, mut again: Self) -> (Outcome, Option<Position>) {
        let first = self.execute_under(Some(key), sql).await;
        sleep(PERIOD * self.rng.below(10) as u32).await;
        let second = again.execute_under(Some(key), sql).await;
        if matches!(&second.0, Outcome::Failed(code, _) if code.contains("CONSTRAINT")) {
            let what = format!("{sql} ran twice: {first:?}, then {second:?}");
            self.tenants.notes().repeated.get_or_insert(what);
        }
        if first.0.is_acknowledged() || matches!(second.0, Outcome::Failed(..)) {
            return first;
        }
        self.via = again.via;
        second
    }

    async fn over_mysql(&self, sql: &str) -> Outcome {
        let select = async {
            let mut wire = connect(&self.via).await?;
            wire.run(&format!("USE {}", self.name)).await?;
            anyhow::Ok(wire)
        };
        let Ok(Ok(mut wire)) = timeout(PATIENCE, select).await else {
            return Outcome::Failed("USE".to_owned(), "nothing was sent".to_owned());
        };
        let Ok(Ok(answer)) = timeout(PATIENCE, wire.ask(sql)).await else {
            return Outcome::Indeterminate("no answer".to_owned());
        };
        let said = String::from_utf8_lossy(&answer).into_owned();
        self.inspect(sql, &said);
        match answer[..] {
            [0, ..] => Outcome::Acknowledged(Vec::new()),
            [0xff, low, high, ..] if !said.contains("indeterminate") => {
                Outcome::Failed(u16::from_le_bytes([low, high]).to_string(), said)
            }
            _ => Outcome::Indeterminate(said),
        }
    }
}
