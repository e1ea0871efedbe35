//! The service `Repairs` of the peer protocol.
//!
//! A question has no deadline of its own. Its work ends when the caller goes away, or when the role ends that it needs.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::BoxFuture;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_node::status::Role;
use tidegate_proto::MESSAGE_BYTES_MAX;
use tidegate_proto::peer::v1::ControlMessage;
use tidegate_proto::peer::v1::repairs_server::{self, RepairsServer};
use tidegate_replica::channels::Channels;
use tidegate_replica::questions::{Body, Method};
use tidegate_replica::source::caller::Caller;
use tonic::service::Routes;
use tonic::{Request, Response, Status};

use super::{Repairs, Result, Scope, Target};

/// Each stands for the method of [`Repairs`] that answers it.
#[derive(Serialize, Deserialize)]
pub(super) enum Question {
    Agreement(Scope),
    Digest(Target, Option<BTreeSet<String>>),
    Consent(BTreeSet<Target>),
    /// Only a stalled replica of release 0.5.0 asks this.
    Scrub(Target),
    Lead(Scope),
    HandOver(String),
    Overwrite(String, Scope, BTreeSet<Target>),
}

#[derive(Serialize, Deserialize)]
struct Envelope {
    cluster: String,
    /// The node that is meant, unless that is whichever is the primary.
    to: Option<String>,
    question: Question,
}

impl Body for Envelope {
    const METHOD: Method = Method::Repairs;
}

fn failed(why: impl ToString) -> String {
    why.to_string()
}

impl Repairs {
    /// Adds the service to those of the peer listener.
    pub(crate) fn serve_peers(self, others: Routes) -> Routes {
        others.add_service(RepairsServer::new(self).max_decoding_message_size(MESSAGE_BYTES_MAX))
    }

    /// Asks a node, which may be this one.
    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        node: &str,
        question: Question,
    ) -> Result<T> {
        let answer = match node == self.node() {
            true => self.answer(question).await?,
            false => {
                let url = self.url_of(node)?;
                self.send(url, Some(node.to_owned()), question).await?
            }
        };
        serde_json::from_value(answer).map_err(failed)
    }

    pub(super) async fn ask_primary<T: DeserializeOwned>(&self, question: Question) -> Result<T> {
        if self.is_primary() {
            return self.ask(&self.node(), question).await;
        }
        let url = self.databases.parts().primary.borrow().clone();
        let url = url.ok_or_else(|| format!("{} follows no primary at the moment", self.node()))?;
        serde_json::from_value(self.send(url, None, question).await?).map_err(failed)
    }

    pub(super) fn url_of(&self, node: &str) -> Result<String> {
        let status = self.status();
        let url = (status.known_nodes()).find_map(|(name, url)| (name == node).then_some(url));
        url.ok_or_else(|| {
            format!(
                "{node} is not among the peers of {}: check the name, and cluster.peers",
                status.node
            )
        })
    }

    async fn send(&self, url: String, to: Option<String>, question: Question) -> Result<Value> {
        let (settings, cluster) = (&self.databases.parts().settings, self.status().cluster_id);
        let envelope = Envelope {
            cluster,
            to,
            question,
        };
        let channels = Channels::new(*settings);
        let cached = channels.get(&url).map_err(failed)?;
        let answer = channels
            .ask(&cached, &self.node(), &envelope, Duration::MAX)
            .await;
        answer.map_err(|error| format!("{url} does not answer: {error}"))?
    }

    /// The future is boxed because an answer may need further questions.
    fn answer(&self, question: Question) -> BoxFuture<'_, Result<Value>> {
        let stopping = self.databases.parts().frontend.stopping.clone();
        let role = match question {
            Question::Lead(_) | Question::HandOver(_) => None,
            Question::Agreement(_) | Question::Overwrite(..) => Some(Role::Primary),
            _ => Some(self.status().role),
        };
        let mut status = self.admin.status.clone();
        let ended = async move {
            status
                .wait_for(|it| role.is_some_and(|role| role != it.role))
                .await
                .ok();
        };
        Box::pin(async move {
            tokio::select! {
                biased;
                () = ended => Err(format!("{} has changed its role; try again", self.node())),
                () = stopping.cancelled() => Err(format!("{} is stopping", self.node())),
                answer = self.work(question) => answer,
            }
        })
    }

    async fn work(&self, question: Question) -> Result<Value> {
        let done = |()| Value::Null;
        match question {
            Question::Agreement(scope) => self.agreement(scope).await.map(|it| json!(it)),
            Question::Digest(target, tables) => {
                self.digest(target, tables).await.map(|it| json!(it))
            }
            Question::Consent(targets) => self.consent(targets).await.map(done),
            Question::Scrub(target) => self.require_sound(target).await.map(done),
            Question::Lead(scope) => self.lead(scope).await.map(|it| json!(it)),
            Question::HandOver(to) => self.hand_over(&to).await.map(done),
            Question::Overwrite(source, scope, sound) => self
                .overwrite(&source, scope, sound)
                .await
                .map(|it| json!(it)),
        }
    }
}

#[tonic::async_trait]
impl repairs_server::Repairs for Repairs {
    async fn ask(
        &self,
        request: Request<ControlMessage>,
    ) -> std::result::Result<Response<ControlMessage>, Status> {
        Caller::of(&request).check(&request.get_ref().node)?;
        let Envelope {
            cluster,
            to,
            question,
        } = serde_json::from_slice(&request.get_ref().body)
            .map_err(|error| Status::invalid_argument(error.to_string()))?;
        let (node, own) = (self.node(), self.status().cluster_id);
        // A node that cannot open its database does not know its cluster.
        let is_foreign = cluster != own && !cluster.is_empty() && !own.is_empty();
        let answer = match to.filter(|to| *to != node) {
            Some(to) => Err(format!("the node at the address of {to} is {node}")),
            None if is_foreign => Err(format!("{node} belongs to another cluster")),
            None => self.answer(question).await,
        };
        Ok(Response::new(ControlMessage {
            body: json!(answer).to_string().into_bytes(),
            node: String::new(),
        }))
    }
}
