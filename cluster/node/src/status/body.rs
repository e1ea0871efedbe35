//! Converts a node's status into the bodies of `/status` and `/lag`. Moments become ages.

use std::time::{Duration, Instant};

use tidegate_access::auth::AuthStatus;
use tidegate_replica::source::transfer::TransferProgress;

use super::{ControlStatus, LinkStatus, NodeStatus, PeerStatus, Proof, ReplicaStatus};
use crate::bodies::status::{
    self as body, Control, Lags, Link, LogExtent, Peer, Replica, Slot, Status, Transfer,
};

impl NodeStatus {
    /// Returns the primary's view of its replicas, or a replica's view of itself.
    pub fn lags(&self) -> Lags {
        Lags {
            cluster_id: self.cluster_id.clone(),
            epoch: self.epoch,
            primary: self.primary.clone(),
            head: self.primary_head.unwrap_or(self.head),
            replicas: self.replica_list().into_iter().map(replica).collect(),
        }
    }

    /// Returns the body of `/status`, without the fields that checks, the engine and named databases add.
    pub fn body(&self) -> Status {
        let Lags {
            cluster_id,
            epoch,
            primary,
            head,
            replicas,
        } = self.lags();
        Status {
            cluster_id,
            epoch,
            primary,
            head,
            replicas,
            node: self.node.clone(),
            cluster_name: self.cluster_name.clone(),
            role: self.role,
            state: self.state.as_str().to_owned(),
            reason: self.reason.as_str().to_owned(),
            detail: self.detail.clone(),
            started: self.started,
            draining: self.draining,
            applied_seq: self.head.seq,
            log: LogExtent {
                floor_seq: self.log_floor,
                records: self.log_records(),
            },
            lag: self.lag,
            link: self.link.as_ref().map(link),
            proof: self.proof.clone().map(proof),
            stalled: self.stalled.clone(),
            control: self.control.as_ref().map(control),
            peers: self.peers.iter().cloned().map(peer).collect(),
            disk: self.disk,
            quarantine: self.quarantine,
            tls: self.tls.as_ref().map(|tls| tls.json("peer_mode")),
            client_tls: self.client_tls.as_ref().map(|tls| tls.json("mode")),
            auth: self.auth.as_ref().map(AuthStatus::json),
            backup: self.backup.clone(),
            uptime_seconds: seconds(self.since.elapsed()),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            keys_fingerprint: tidegate_engine::keys_fingerprint(),
            time_zones: tidegate_engine::functions::zones::version().to_owned(),
            ..Status::default()
        }
    }
}

fn replica(it: ReplicaStatus) -> Replica {
    Replica {
        node: it.node,
        state: it.state.as_str().to_owned(),
        reason: it.reason.as_str().to_owned(),
        ready: it.ready,
        received_seq: it.received_seq,
        applied_seq: it.applied_seq,
        lag: it.lag,
        heartbeat_age_seconds: seconds(it.heartbeat.elapsed()),
        proof: it.proof.map(proof),
        passes: it.passes.ended(),
        pass_rows: it.pass_rows,
        slot: it.slot.map(|slot| Slot {
            state: slot.state.as_str().to_owned(),
            from_seq: slot.from_seq,
        }),
        databases: None,
    }
}

fn proof(it: Proof) -> body::Proof {
    body::Proof {
        verdict: it.verdict,
        at_seq: it.at_seq,
        age_seconds: seconds(it.at.elapsed()),
        detail: it.detail,
        rows: it.rows,
        differing: it.differing,
        repair: it.repair,
    }
}

fn link(it: &LinkStatus) -> Link {
    Link {
        peer: it.peer.clone(),
        attached: it.attached,
        heartbeat_age_seconds: seconds(it.heartbeat.elapsed()),
        connects: it.connects,
        failures: it.failures,
        snapshots: it.snapshots,
        rejoins: it.rejoins,
        transfer: it.transfer.map(transfer),
        error: it.error.clone(),
    }
}

fn transfer(it: TransferProgress) -> Transfer {
    let rate = it.rate();
    Transfer {
        step: it.step.word().to_owned(),
        bytes: it.bytes,
        total_bytes: it.expected,
        bytes_per_second: rate.map(|(rate, _)| rate.round()),
        seconds_left: rate.map(|(_, left)| left.round()),
    }
}

fn control(it: &ControlStatus) -> Control {
    Control {
        epoch: it.epoch,
        members: it.members.clone(),
        lease_remaining_seconds: it.lease_left(Instant::now()).map(seconds),
        ack: it.ack,
        waits_for_only: it.waits_for_only,
        probed: None,
    }
}

fn peer(it: PeerStatus) -> Peer {
    Peer {
        node: it.node,
        url: it.url,
        reachable: it.reachable,
        role: it.role,
        state: it.state,
        epoch: it.epoch,
        head_seq: Some(it.head_seq),
        problem: it.problem,
        also_leads: it.also_leads,
        asks_clients: it.asks_clients,
        ..Peer::default()
    }
}

/// Rounds to milliseconds.
fn seconds(time: Duration) -> f64 {
    (time.as_secs_f64() * 1e3).round() / 1e3
}
