//! What operators and probes are told.

use std::time::{Duration, Instant};

use serde::Serialize;
use tidegate_node::status::replication_status::LagBounds;

use crate::catalog::{Row, State, View};
use crate::databases::Databases;
use crate::ledger::{Fault, Lags, Verification};
use crate::load::Load;
use crate::name::{Id, Name};
use crate::shards::ShardSummary;
use crate::shards::calls::Progress;
use crate::tally::Tally;

/// A replica that has not heard its primary's inventory for so long is not ready.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// A line of `tidegate db list`.
#[derive(Debug, Clone, Serialize, serde::Deserialize)]
pub struct Listed {
    /// What the catalog says.
    #[serde(flatten)]
    pub row: Row,
    /// Its engine is open on this node.
    pub open: bool,
    /// Of its file here.
    pub bytes: u64,
    /// Here, lately.
    pub load: Load,
    /// Its head here.
    pub position: Option<u64>,
    /// What is wrong with this node's copy.
    pub fault: Option<Fault>,
    /// The shard of this node, if there are shards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<Name>,
    /// Of its move, on the primary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// It has moved, and its new shard may not list it yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_transit: bool,
}

impl Listed {
    pub(crate) fn order(&self, other: &Self) -> std::cmp::Ordering {
        (&self.row.name, self.row.dropped_ms).cmp(&(&other.row.name, other.row.dropped_ms))
    }
}

/// The named databases of one node, in numbers.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Summary {
    /// That clients can use.
    pub live: usize,
    /// That can be brought back.
    pub dropped: usize,
    /// On this node.
    pub open: usize,
    /// On a replica: not compared with the primary's yet, or found different.
    pub unverified: usize,
    /// More than five seconds behind: here, or on the primary's slowest replica.
    pub lagging: usize,
    /// Missing, diverged or stalled on this node.
    pub faulty: usize,
    /// On a replica: those that have a fault on the primary.
    pub faulty_on_primary: usize,
    /// With quarantined changes, or quarantined as a whole.
    pub quarantined: usize,
    /// If there are shards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shard: Option<ShardSummary>,
}

impl Summary {
    /// What needs attention, although the node may be ready. It names no database.
    pub fn alarm(&self) -> Result<String, String> {
        let counts = [
            (self.faulty, "missing, diverged or stalled on this node"),
            (self.faulty_on_primary, "unusable on the primary"),
            (self.unverified, "not verified"),
            (self.lagging, "copying or lagging"),
            (
                self.quarantined,
                "with files in databases/quarantine/ or databases/ID/quarantine/ (`tidegate db list --output json` has the name of each ID)",
            ),
        ];
        let wrong: Vec<String> = counts
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, what)| format!("{count} {what}"))
            .collect();
        match wrong.is_empty() {
            true => Ok("no database needs attention".to_owned()),
            false => Err(format!("databases: {}", wrong.join("; "))),
        }
    }
}

impl Databases {
    /// Their numbers now.
    pub fn summary(&self) -> Summary {
        let (tally, now) = (&self.host.tally, Instant::now());
        let (open, quarantined) = (tally.open(), tally.quarantined());
        let shard = self.shard_summary();
        let follows = self.host.term().leading.is_none();
        let (view, ledger) = (self.host.view.borrow(), self.host.ledger());
        let late = |lags: &Lags| {
            lags.iter(now)
                .take_while(|(_, it)| *it > LagBounds::default().leave)
                .count()
        };
        let replicas = ledger.replicas.all.values().filter(|it| it.is_linked(now));
        Summary {
            live: view.live.len(),
            dropped: view.dropped.len(),
            open,
            unverified: ledger
                .checks
                .iter()
                .take_while(|(at, _)| follows && at.is_none())
                .count(),
            lagging: replicas
                .map(|it| late(&it.behind))
                .fold(late(&ledger.upstream.behind), usize::max),
            faulty: ledger.faults.len(),
            faulty_on_primary: ledger.upstream.lost().count(),
            quarantined,
            shard,
        }
    }

    /// The size of all their files on this node.
    pub fn bytes(&self) -> u64 {
        self.host.ledger().own.iter().map(|(_, it)| it.bytes).sum()
    }

    /// The size of one's file on this node.
    pub fn bytes_of(&self, id: Id) -> u64 {
        self.host.ledger().own.get(id).bytes
    }

    /// What their engines and streams have counted.
    pub fn tally(&self) -> &Tally {
        &self.host.tally
    }

    /// Those that have files, by name.
    pub fn list(&self) -> Vec<Listed> {
        let mut all = self.listed(|view| {
            view.rows
                .values()
                .filter(|row| row.state.has_files())
                .collect()
        });
        all.sort_by(Listed::order);
        all
    }

    pub(crate) fn listed(&self, choose: impl FnOnce(&View) -> Vec<&Row>) -> Vec<Listed> {
        let (shard, progress) = (
            self.shard(),
            crate::host::lock(&self.host.shards.progress).clone(),
        );
        let open: std::collections::HashSet<Id> = self
            .resident()
            .iter()
            .filter(|it| it.frontend.engine.get().is_some())
            .map(|it| it.id)
            .collect();
        let (view, ledger) = (self.host.view.borrow(), self.host.ledger());
        let list = |row: &Row| {
            let entry = ledger.own.get(row.id);
            Listed {
                row: row.clone(),
                open: open.contains(&row.id),
                bytes: entry.bytes,
                load: Load::default(),
                position: entry.mark.map(|it| it.seq),
                fault: entry.fault.clone(),
                shard: shard.clone(),
                progress: progress.get(&row.id).cloned(),
                in_transit: row.state.is_elsewhere()
                    && view.map.pending.contains(&row.name)
                    && view.map.home(&row.name).id == Some(row.id),
            }
        };
        let mut all: Vec<Listed> = choose(&view).into_iter().map(list).collect();
        drop((view, ledger));
        for one in &mut all {
            one.load = self.host.tally.load(Some(one.row.id));
        }
        all
    }

    /// Whether the named databases let this node be ready; `None` until they are enabled. It names none of them, because
    /// probes have no token.
    pub fn readiness(&self) -> Option<Result<String, String>> {
        self.is_enabled().then(|| self.judge(Instant::now()))
    }

    /// On a replica: has every database verified again.
    pub(crate) fn verify_all(&self) {
        self.host.ledger().checks.required_after = Some(Instant::now());
        self.chores.notify_waiters();
    }

    /// On a replica: how far its checks have come.
    pub(crate) fn verification(&self) -> Verification {
        let (is_ready, is_sound) = (
            self.judge(Instant::now()).is_ok(),
            self.first_fault().is_none(),
        );
        let ledger = self.host.ledger();
        let oldest = ledger.checks.iter().find(|(_, id)| {
            !ledger.faults.get(id).is_some_and(stops)
                && ledger.upstream.mirror.get(*id).fault.is_none()
        });
        Verification {
            oldest: oldest.and_then(|(at, _)| Some(at?.elapsed())),

            is_ready,
            is_sound,
        }
    }

    /// On a replica: [`Self::readiness`] as of the last word of its primary.
    pub fn readiness_when_heard(&self) -> Option<Result<String, String>> {
        let heard = self.host.ledger().upstream.heard;
        heard.map(|at| self.judge(at))
    }

    fn judge(&self, now: Instant) -> Result<String, String> {
        let term = self.host.term();
        let (view, mut ledger) = (self.host.view.borrow(), self.host.ledger());
        let count = view.live.len();
        if let Some(fault) = ledger.faults.get(&Id::CATALOG) {
            return Err(format!("the catalog is {}", fault.word()));
        }
        if view.term != Some(term.number) {
            return Err("the catalog is not open yet".to_owned());
        }
        if term.leading.is_some() {
            return Ok(format!("this node is the reference for {count}"));
        }
        let upstream = &ledger.upstream;
        if upstream.heard.is_none_or(|heard| now - heard > SILENCE_MAX) {
            return Err(format!(
                "no inventory from the primary: {}",
                upstream.problem.as_deref().unwrap_or("connecting")
            ));
        }
        let stopped = ledger
            .faults
            .iter()
            .filter(|(id, fault)| stops(fault) && view.state(**id) == Some(State::Live))
            .count();
        if stopped > 0 {
            return Err(format!(
                "{stopped} diverged or stalled: see `tidegate db list --local`"
            ));
        }
        let bounds = LagBounds::default();
        if upstream
            .behind
            .since(Id::CATALOG)
            .is_some_and(|since| now - since > bounds.leave)
        {
            return Err("the catalog is behind the primary's".to_owned());
        }
        // Without a copy this node cannot even forward its statements.
        let is_lacking = |id: &Id| {
            view.state(*id) == Some(State::Live)
                && upstream
                    .behind
                    .since(*id)
                    .is_some_and(|since| now - since > bounds.leave)
        };
        if ledger.faults.keys().any(is_lacking) {
            return Err("a database is missing here, and is being copied".to_owned());
        }
        // What the primary has lost cannot be compared.
        let checks = || {
            ledger
                .checks
                .iter()
                .filter(|(_, id)| upstream.mirror.get(*id).fault.is_none())
        };
        if checks()
            .find_map(|(at, _)| at)
            .is_some_and(|at| now - at > bounds.proof_age_max)
        {
            return Err("the oldest verification has expired".to_owned());
        }
        let verified = count.saturating_sub(checks().take_while(|(at, _)| at.is_none()).count());
        let text = format!("{verified} of {count} verified");
        let knows_all = upstream.mirror.is_complete
            && upstream.behind.since(Id::CATALOG).is_none()
            && upstream
                .mirror
                .get(Id::CATALOG)
                .mark
                .is_some_and(|it| it.seq <= view.position);
        let passes = knows_all && checks().next().is_some_and(|(at, _)| at.is_some());
        ledger.checks.has_passed |= passes;
        if ledger.checks.has_passed {
            Ok(text)
        } else {
            Err(text)
        }
    }
}

/// Only an operator ends it.
pub(crate) fn stops(fault: &Fault) -> bool {
    !matches!(fault, Fault::Missing(_))
}
