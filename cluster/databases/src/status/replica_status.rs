//! How the replicas stand with the named databases, in the words of the node's status. No database is opened for it.

use std::time::Instant;

use tidegate_node::status::replication_status::{LagBounds, told};
use tidegate_node::status::{Lag, NodeStatus, Position, Proof, Role, State, Verdict};

use super::Reports;
use crate::model::ledger::{Entry, Fault, Lags, Ledger, Mark, Replica};
use crate::model::name::Id;

/// One replica's copies of all named databases, or of one.
#[derive(Debug, Clone)]
pub struct Standing {
    /// The replica.
    pub node: String,
    /// The state that these copies alone would give it.
    pub state: State,
    /// The worst of their verdicts.
    pub verdict: Verdict,
    /// The most seconds and the most changes that one is behind.
    pub lag: Lag,
    /// The one that has been behind for the longest time.
    pub slowest: Option<Id>,
    /// The one with the worst fault.
    pub faulty: Option<(Id, Fault)>,
    /// The head of the only one.
    applied: u64,
}

/// What the ledger has of one replica.
struct Copies<'a> {
    behind: &'a Lags,
    source: &'a dyn Fn(Id) -> &'a Entry,
    mark: &'a dyn Fn(Id) -> Option<Mark>,
    faults: Vec<(Id, &'a Fault)>,
    heard: Option<Instant>,
    is_ready: bool,
    is_verified: bool,
}

impl Reports {
    /// One for each of [`NodeStatus::replica_list`].
    pub(crate) fn standings(&self, status: &NodeStatus, only: Option<Id>) -> Vec<Standing> {
        let is_ready = self.replication.readiness().is_some_and(|it| it.is_ok());
        let ledger = self.host.ledger();
        let (mut standings, lost): (Vec<_>, _) = if status.role == Role::Replica {
            let own = status
                .link
                .iter()
                .map(|_| of_itself(&ledger, &status.node, only, is_ready));
            (
                own.collect(),
                ledger
                    .upstream
                    .lost()
                    .filter(|(id, _)| only.is_none_or(|it| it == *id))
                    .min_by_key(|it| it.0),
            )
        } else {
            let all = status
                .replicas
                .iter()
                .map(|it| of_replica(&ledger, &it.node, only));
            let mut faults = ledger.faults.iter().map(|(id, it)| (*id, it));
            (
                all.collect(),
                faults.find(|(id, _)| only.is_none_or(|it| it == *id)),
            )
        };
        if let Some((id, fault)) = lost {
            for standing in standings.iter_mut().filter(|it| it.faulty.is_none()) {
                standing.verdict = Verdict::Inconclusive;
                standing.faulty =
                    Some((id, Fault::Missing(format!("the primary's copy is {fault}"))));
            }
        }
        standings
    }

    /// Makes the states and lags of the node's status the worst of all databases. Positions and proofs stay `default`'s.
    pub(crate) fn cover(&self, status: &mut NodeStatus) {
        let standings = self.standings(status, None);
        if let (Role::Replica, Some(own)) = (status.role, standings.first()) {
            return own.worsen(&mut status.state, status.lag.as_mut());
        }
        for (replica, standing) in status.replicas.iter_mut().zip(standings) {
            standing.worsen(&mut replica.state, Some(&mut replica.lag));
            replica.ready &= standing.state == State::Ready;
        }
    }

    /// The node's status as if this were its only database. It has nothing of `default`'s rows.
    pub(crate) fn status_of(&self, id: Id) -> NodeStatus {
        let mut status = self.host.parts().frontend.status.borrow().clone();
        status.hide_keys();
        let database = self.local.get(id);
        let standings = self.standings(&status, Some(id));
        database.renew_status();
        let open = database.frontend.status.borrow().clone();
        status.log_floor = database
            .frontend
            .engine
            .get()
            .map_or(u64::MAX, |it| it.floor().borrow().get());
        let ledger = self.host.ledger();
        let position = |entry: &Entry| Position {
            seq: entry.mark.map_or(0, |it| it.seq),
            committed_ms: 0,
        };
        status.head = position(ledger.own.get(id));
        status.log_floor = status.log_floor.min(status.head.seq);
        (status.cluster_id, status.backup) = (open.cluster_id, open.backup);
        (status.passes, status.pass_rows, status.stalled) = (open.passes, open.pass_rows, None);
        status.quarantine = self.host.tally().quarantine(Some(id));
        if let (Role::Replica, Some(own)) = (status.role, standings.first()) {
            let proof = ledger.checks.proof(id);
            let proof = proof.diverged.or(proof.equal).as_ref().map(told);
            status.proof = proof
                .filter(|it| it.verdict == own.verdict)
                .or_else(|| Some(own.proof()));
            status.primary_head = Some(position(ledger.upstream.mirror.get(id)));
            (status.state, status.lag) = (own.state, Some(own.lag));
            if let Some(link) = &mut status.link {
                (link.snapshots, link.rejoins, link.taken, link.transfer) =
                    open.link.map_or_else(Default::default, |it| {
                        (it.snapshots, it.rejoins, it.taken, it.transfer)
                    });
            }
            return status;
        }
        if let Some(fault) = ledger.faults.get(&id) {
            (status.state, status.detail) = (State::IoError, fault.to_string());
        }
        for (replica, standing) in status.replicas.iter_mut().zip(standings) {
            let stream = open.replicas.iter().find(|it| it.node == replica.node);
            (
                replica.passes,
                replica.pass_rows,
                replica.sent,
                replica.slot,
            ) = stream.map_or_else(Default::default, |it| {
                (it.passes, it.pass_rows, it.sent, it.slot)
            });
            if replica.state != State::Disconnected {
                replica.state = standing.state;
            }
            (replica.received_seq, replica.applied_seq) = (standing.applied, standing.applied);
            (replica.lag, replica.ready) = (standing.lag, replica.state == State::Ready);
            let age = ledger
                .replicas
                .all
                .values()
                .find(|it| it.node == replica.node)
                .and_then(|it| it.verification.oldest);
            let mut proof = standing.proof();
            proof.at = age
                .and_then(|age| proof.at.checked_sub(age))
                .unwrap_or(proof.at);
            replica.proof = Some(proof);
        }
        status
    }
}

impl Copies<'_> {
    fn standing(&self, node: &str, only: Option<Id>) -> Standing {
        let (bounds, now) = (LagBounds::default(), Instant::now());
        let counts = |id: Id| only.is_none_or(|only| only == id);
        let seq = |mark: Option<Mark>| mark.map_or(0, |it| it.seq);
        let behind = || self.behind.iter(now).filter(|(id, _)| counts(*id));
        let changes = behind()
            .map(|(id, _)| seq((self.source)(id).mark).saturating_sub(seq((self.mark)(id))));
        let silence = self
            .heard
            .map(|at| now - at)
            .filter(|it| *it > bounds.silence);
        let time = behind()
            .next()
            .map(|(_, it)| it)
            .max(silence)
            .unwrap_or_default();
        let is_away = self.heard.is_none() || silence > Some(bounds.leave);
        let faults = self.faults.iter().filter(|(id, _)| counts(*id));
        let faulty = faults.min_by_key(|(_, it)| {
            (
                !matches!(it, Fault::Diverged(_)),
                matches!(it, Fault::Missing(_)),
            )
        });
        let verdict = match faulty {
            Some((_, Fault::Diverged(_))) => Verdict::Diverged,
            Some(_) => Verdict::Inconclusive,
            None if is_away => Verdict::Inconclusive,
            None if self.is_verified => Verdict::Equal,
            None => Verdict::Running,
        };
        let state = match faulty {
            _ if only.is_none() && self.is_ready && !is_away => State::Ready,
            Some((_, fault)) if fault.is_damage() => State::IoError,
            Some((_, Fault::Diverged(_))) => State::Diverged,
            Some((_, Fault::Stalled(_))) => State::Stalled,
            Some(_) => State::CatchingUp,
            None if is_away => State::CatchingUp,
            None if time > bounds.leave => State::Lagging,
            None if only.is_some() && self.is_verified => State::Ready,
            None => State::Verifying,
        };
        Standing {
            node: node.to_owned(),
            state,
            verdict,
            lag: Lag {
                changes: changes.max().unwrap_or(0),
                seconds: time.as_millis() as f64 / 1e3,
                ..Lag::default()
            },
            slowest: behind().next().map(|(id, _)| id),
            faulty: faulty.map(|(id, fault)| (*id, (*fault).clone())),
            applied: seq(only.and_then(self.mark)),
        }
    }
}

impl Standing {
    /// The primary is not told when a closed database was compared, nor how many rows it has.
    fn proof(&self) -> Proof {
        Proof {
            verdict: self.verdict,
            at_seq: 0,
            at: Instant::now(),
            detail: self
                .faulty
                .as_ref()
                .map(|(_, it)| it.detail().to_owned())
                .unwrap_or_default(),
            rows: 0,
            differing: Vec::new(),
            repair: None,
        }
    }

    fn worsen(&self, state: &mut State, lag: Option<&mut Lag>) {
        if *state == State::Ready {
            *state = self.state;
        }
        if let Some(lag) = lag {
            lag.seconds = lag.seconds.max(self.lag.seconds);
            lag.changes = lag.changes.max(self.lag.changes);
        }
    }
}

fn of_itself(ledger: &Ledger, node: &str, only: Option<Id>, is_ready: bool) -> Standing {
    let oldest = match only {
        Some(id) => ledger.checks.verified(id),
        None => ledger
            .checks
            .iter()
            .next()
            .and_then(|(at, _)| at)
            .filter(|_| is_ready),
    };
    Copies {
        behind: &ledger.upstream.behind,
        source: &|id| ledger.upstream.mirror.get(id),
        mark: &|id| ledger.own.get(id).mark,
        faults: ledger.faults.iter().map(|(id, it)| (*id, it)).collect(),
        heard: ledger.upstream.heard,
        is_ready,
        is_verified: oldest.is_some_and(|at| at.elapsed() <= LagBounds::default().proof_age_max),
    }
    .standing(node, only)
}

fn of_replica(ledger: &Ledger, node: &str, only: Option<Id>) -> Standing {
    let unheard = Replica::default();
    let named = ledger.replicas.all.values().filter(|it| it.node == node);
    let replica = named.max_by_key(|it| it.heard).unwrap_or(&unheard);
    let checks = &replica.verification;
    Copies {
        behind: &replica.behind,
        source: &|id| ledger.own.get(id),
        mark: &|id| replica.mark(id).or(replica.mirror.get(id).mark),
        faults: replica
            .wrong
            .iter()
            .filter_map(|id| Some((*id, replica.mirror.get(*id).fault.as_ref()?)))
            .collect(),
        heard: replica.heard,
        is_ready: checks.is_ready,
        is_verified: checks
            .oldest
            .is_some_and(|age| age <= LagBounds::default().proof_age_max)
            && only.map_or(checks.is_ready, |id| replica.mark(id).is_some()),
    }
    .standing(node, only)
}
