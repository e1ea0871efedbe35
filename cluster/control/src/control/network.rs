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

use super::addresses::Addresses;
use super::founding::Member;
use super::links::Links;
use super::membership::Record;
use super::quorum::MemberId;
use super::store::Types;
use super::wire::{Consensus, ConsensusCall};

const GIVES_UP_BEFORE: Duration = Duration::from_millis(5);

/// Makes a way to each member.
pub struct Network {
    /// Connections.
    pub links: Arc<Links>,
    /// Where members are dialled.
    pub addresses: Arc<Addresses>,
}

/// The way to one member.
pub struct Way {
    links: Arc<Links>,
    to: MemberId,
    member: Member,
    addresses: Arc<Addresses>,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Way;

    async fn new_client(&mut self, target: MemberId, node: &Record) -> Way {
        Way {
            links: self.links.clone(),
            to: target,
            member: node.member.clone(),
            addresses: self.addresses.clone(),
        }
    }
}

type Failure<E> = RPCError<MemberId, Record, RaftError<MemberId, E>>;

impl Way {
    async fn call<A, E>(&self, call: ConsensusCall, option: RPCOption) -> Result<A, Failure<E>>
    where
        A: DeserializeOwned,
        E: std::error::Error + Serialize + DeserializeOwned,
    {
        let body = Consensus { to: self.to, call };
        // Before openraft gives up itself: the connection is not used again then.
        let deadline = option.hard_ttl().saturating_sub(GIVES_UP_BEFORE);
        let url = self.addresses.of(&self.member);
        let answer = self.links.ask(&url, &body, deadline).await;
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
