//! [`Peers`] owns the connections to other nodes, and this folder defines what nodes say over them. It may call only
//! `model`. Its rule is that a caller can always tell a refusal from a missing answer, because only the first is sure
//! to have changed nothing.

pub(crate) mod listed;
pub(crate) mod messages;
pub(crate) mod parcels;
pub(crate) mod retry;
pub(crate) mod shard_messages;
pub(crate) mod tenant_answers;
pub(crate) mod tenant_orders;
pub(crate) mod usage_calls;

use std::time::Duration;

use serde::de::DeserializeOwned;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_node::status::StatusReceiver;
use tidegate_replica::channels::Channels;
use tidegate_replica::previous_release::Supported;
use tidegate_replica::questions::{Body, Method};
use tidegate_replica::settings::Settings;

use self::messages::{ANSWER_MAX, Envelope, Question, Reply};
use crate::model::error::{Result, not_ready};
use crate::model::ledger::Mirror;

/// Connections by peer address.
pub(crate) struct Peers {
    status: StatusReceiver,
    channels: Channels,
}

impl Body for Envelope {
    const METHOD: Method = Method::Databases;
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
        let envelope = Envelope {
            cluster,
            question,
            adds_advice: Supported,
        };
        let cached = self.channels.get(url).map_err(|error| error.to_string())?;
        let reply = self.channels.ask(&cached, &node, &envelope, deadline).await;
        let reply: Reply<T> = reply.map_err(|error| format!("{url}: {error}"))?;
        Ok(reply.map_err(|(code, message, retryable)| WireError {
            retryable,
            ..WireError::new(ErrorCode::received(&code), message)
        }))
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
