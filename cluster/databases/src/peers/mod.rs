//! [`Peers`] owns the connections to other nodes, and this folder defines what nodes say over them. It may call only
//! `model`. Its rule is that a caller can always tell a refusal from a missing answer, because only the first is sure
//! to have changed nothing.

pub(crate) mod listed;
pub(crate) mod messages;
pub(crate) mod parcels;
pub(crate) mod retry;
pub(crate) mod shard_messages;
pub(crate) mod tenant_orders;
pub(crate) mod usage_calls;

use std::time::Duration;

use serde::de::DeserializeOwned;
use tidegate_front::error::WireError;
use tidegate_node::status::StatusReceiver;
use tidegate_proto::MESSAGE_BYTES_MAX;
use tidegate_proto::peer::v1::ControlMessage;
use tidegate_proto::peer::v1::databases_client::DatabasesClient;
use tidegate_replica::channels::Channels;
use tidegate_replica::dial;
use tidegate_replica::previous_release::Supported;
use tidegate_replica::settings::Settings;

use self::messages::{ANSWER_MAX, Envelope, Question, Reply};
use crate::model::error::{Result, not_ready, refused};
use crate::model::ledger::Mirror;

/// Connections by peer address.
pub(crate) struct Peers {
    status: StatusReceiver,
    channels: Channels,
}

impl Peers {
    pub fn new(status: StatusReceiver, settings: Settings) -> Self {
        Self {
            status,
            channels: Channels::new(settings),
        }
    }

    /// For a question that may be asked again.
    pub async fn ask<T: DeserializeOwned>(
        &self,
        url: &str,
        question: Question,
        deadline: Duration,
    ) -> Result<T> {
        self.call(url, question, deadline)
            .await
            .map_err(not_ready)?
    }

    /// The outer error says why no answer came.
    pub async fn call<T: DeserializeOwned>(
        &self,
        url: &str,
        question: Question,
        deadline: Duration,
    ) -> Result<Result<T>, String> {
        let cluster = self.status.borrow().cluster_id.clone();
        self.call_in(cluster, url, question, deadline).await
    }

    /// The same for a node of any cluster.
    pub async fn call_in<T: DeserializeOwned>(
        &self,
        cluster: String,
        url: &str,
        question: Question,
        deadline: Duration,
    ) -> Result<Result<T>, String> {
        let node = self.status.borrow().node.clone();
        let body = serde_json::to_vec(&Envelope {
            cluster,
            question,
            adds_advice: Supported,
        })
        .map_err(|error| error.to_string())?;
        let cached = self.channels.get(url).map_err(|error| error.to_string())?;
        let mut client =
            DatabasesClient::new(cached.channel()).max_decoding_message_size(MESSAGE_BYTES_MAX);
        let why = match tokio::time::timeout(
            deadline,
            client.ask(dial::request(ControlMessage { body, node })),
        )
        .await
        {
            Ok(Ok(answer)) => {
                let reply: Reply<T> = serde_json::from_slice(&answer.get_ref().body)
                    .map_err(|error| format!("unexpected response from {url}: {error}"))?;
                return Ok(reply.map_err(|(code, message, retryable)| WireError {
                    message,
                    code: code.into(),
                    retryable,
                }));
            }
            Ok(Err(status))
                if status.code() == tonic::Code::InvalidArgument
                    && status.message().starts_with("unknown variant") =>
            {
                return Ok(Err(refused(format!(
                    "the node at {url} runs a release without this operation: upgrade it"
                ))));
            }
            Ok(Err(status)) => format!("{url}: {}", status.message()),
            Err(_) => format!("{url} did not answer in time"),
        };
        self.channels.forget(url, &cached);
        Err(why)
    }

    /// The whole inventory of a node.
    pub async fn inventory(&self, url: &str) -> Result<Mirror> {
        let mut mirror = Mirror::default();
        while !mirror.is_complete {
            mirror.apply(
                self.ask(url, Question::Inventory(mirror.version), ANSWER_MAX)
                    .await?,
            );
        }
        Ok(mirror)
    }
}
