//! How openraft reaches the other members.

use std::sync::Arc;
use std::time::Duration;

use openraft::error::{InstallSnapshotError, RPCError, RaftError, RemoteError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse,
    VoteRequest, VoteResponse,
};
use openraft::{RaftNetwork, RaftNetworkFactory};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use super::addresses::Addresses;
use super::files::Files;
use super::founding::Member;
use super::links::Links;
use super::membership::Record;
use super::quorum::MemberId;
use super::store::{Agreed, Log, Types};
use super::wire::{Consensus, ConsensusCall, Probes, store_time, trail_for};

/// A call gets at least so many steps. A member may have to store a vote, cut its log and append to it.
const CALL_STEPS: u32 = 4;

/// Makes a way to each member.
#[derive(Clone)]
pub struct Network {
    /// Connections.
    pub links: Arc<Links>,
    /// Where members are dialled.
    pub addresses: Arc<Addresses>,
    /// What the members say of their disks.
    pub probes: watch::Receiver<Probes>,
    /// This member's own disk.
    pub files: Files,
    /// This member's log.
    pub(super) log: Log,
    /// What it has applied.
    pub(super) applied: watch::Receiver<Agreed>,
    /// No step is longer than this.
    pub lease: Duration,
}

/// The way to one member.
pub struct Way {
    network: Network,
    to: MemberId,
    member: Member,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Way;

    async fn new_client(&mut self, target: MemberId, node: &Record) -> Way {
        Way {
            network: self.clone(),
            to: target,
            member: node.member.clone(),
        }
    }
}

type Failure<E> = RPCError<MemberId, Record, RaftError<MemberId, E>>;

impl Way {
    /// Disks often slow down together, and this member knows it of its own first.
    fn step(&self, url: &str) -> Duration {
        let network = &self.network;
        let theirs = store_time(&network.probes.borrow(), self.to);
        let store = theirs.max(network.files.store_time()).unwrap_or_default();
        (store + network.links.round_trip(url).unwrap_or_default()).min(network.lease)
    }

    #[expect(clippy::result_large_err, reason = "openraft prescribes the error")]
    async fn call<A, E>(&self, call: ConsensusCall, option: RPCOption) -> Result<A, Failure<E>>
    where
        A: DeserializeOwned,
        E: std::error::Error + Serialize + DeserializeOwned,
    {
        let (applied, trail) = {
            let agreed = self.network.applied.borrow();
            (agreed.state.revision, self.network.log.trail_after(&agreed))
        };
        let body = Consensus {
            to: self.to,
            call,
            trail: trail_for(&trail, &self.network.probes.borrow(), self.to),
            applied,
        };
        let url = self.network.addresses.of(&self.member);
        let deadline = option.hard_ttl().max(self.step(&url) * CALL_STEPS);
        let answer = self.network.links.ask(&url, &body, deadline).await;
        let answer: Result<A, RaftError<MemberId, E>> =
            answer.map_err(|error| RPCError::Unreachable(Unreachable::new(&error)))?;
        answer.map_err(|error| RPCError::RemoteError(RemoteError::new(self.to, error)))
    }
}

impl RaftNetwork<Types> for Way {
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<MemberId>, RPCError<MemberId, Record, RaftError<MemberId>>>
    {
        self.call(ConsensusCall::Append(rpc), option).await
    }

    async fn install_snapshot(
        &mut self,
        rpc: InstallSnapshotRequest<Types>,
        option: RPCOption,
    ) -> Result<
        InstallSnapshotResponse<MemberId>,
        RPCError<MemberId, Record, RaftError<MemberId, InstallSnapshotError>>,
    > {
        self.call(ConsensusCall::Snapshot(rpc), option).await
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<MemberId>,
        option: RPCOption,
    ) -> Result<VoteResponse<MemberId>, RPCError<MemberId, Record, RaftError<MemberId>>> {
        self.call(ConsensusCall::Vote(rpc), option).await
    }

    fn backoff(&self) -> openraft::network::Backoff {
        // A member that comes back is found within a moment; dialling one that is away is cheap.
        let wait = Duration::from_millis(100);
        openraft::network::Backoff::new(std::iter::repeat(wait))
    }
}
