//! [`Peers`] owns the connections to other nodes, and this folder defines what nodes say over them. It may call only
//! `model`. Its rule is that a caller can always tell a refusal from a missing answer, because only the first is sure
//! to have changed nothing.

pub(crate) mod listed;
pub(crate) mod messages;
pub(crate) mod retry;
pub(crate) mod shard_messages;

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde::de::DeserializeOwned;
use tidegate_front::error::WireError;
use tidegate_node::status::StatusReceiver;
use tidegate_proto::MESSAGE_BYTES_MAX;
use tidegate_proto::peer::v1::ControlMessage;
use tidegate_proto::peer::v1::databases_client::DatabasesClient;
use tidegate_replica::dial;
use tidegate_replica::settings::Settings;
use tonic::transport::Channel;

use self::messages::{ANSWER_MAX, Envelope, Question, Reply};
use crate::model::error::{Result, not_ready, refused};
use crate::model::ledger::Mirror;

/// Connections by peer address.
pub(crate) struct Peers {
    status: StatusReceiver,
    settings: Settings,
    /// With their [generation](Settings::generation).
    channels: Mutex<HashMap<String, (u64, Channel)>>,
}

impl Peers {
    pub fn new(status: StatusReceiver, settings: Settings) -> Self {
        Self {
            status,
            settings,
            channels: Mutex::default(),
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
        let body = serde_json::to_vec(&Envelope { cluster, question })
            .map_err(|error| error.to_string())?;
        let mut client =
            DatabasesClient::new(self.channel(url)?).max_decoding_message_size(MESSAGE_BYTES_MAX);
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
                    code: code.into(),
                    message,
                    retryable,
                }));
            }
            Ok(Err(status)) if status.code() == tonic::Code::Unimplemented => {
                return Ok(Err(refused(format!(
                    "the node at {url} runs a version without named databases: upgrade it"
                ))));
            }
            Ok(Err(status)) => format!("{url}: {}", status.message()),
            Err(_) => format!("{url} did not answer in time"),
        };
        // After a partition a new connection is quicker than TCP's next try.
        self.lock().remove(url);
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

    fn channel(&self, url: &str) -> Result<Channel, String> {
        let (generation, mut channels) = (self.settings.generation(), self.lock());
        if let Some((_, channel)) = channels.get(url).filter(|(of, _)| *of == generation) {
            return Ok(channel.clone());
        }
        let endpoint = dial::endpoint(url, &self.settings).map_err(|error| error.to_string())?;
        let channel = dial::connect_lazy(&endpoint, &self.settings);
        channels.insert(url.to_owned(), (generation, channel.clone()));
        Ok(channel)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, (u64, Channel)>> {
        self.channels.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
