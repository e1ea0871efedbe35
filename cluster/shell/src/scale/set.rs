//! Nodes whose names and addresses differ only in a number, as the pods of a `StatefulSet` do.

use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};
use tidegate_node::bodies::admin::Drain;
use tidegate_node::bodies::status::Status;
use tidegate_node::status::MemberStatus;
use tidegate_replica::ids::NodeId;

use crate::Failure;
use crate::address::{Access, Node};

/// Stands for the number.
const NUMBER: &str = "{}";
/// A cluster has no more members.
const NODES_MAX: usize = 32;
/// Longer than a node works on an order.
const ORDER_MAX: Duration = Duration::from_secs(45);

#[derive(Args)]
pub(super) struct SetArgs {
    /// Name of each node, with {} for its number from 0, such as tidegate-{}
    #[arg(long, value_name = "PATTERN", value_parser = pattern)]
    name: String,
    /// Peer address of each node, with {} for its number
    #[arg(long, value_name = "PATTERN", value_parser = pattern)]
    peer_url: String,
    /// Client address of each node, with {} for its number
    #[arg(long, value_name = "PATTERN", value_parser = pattern)]
    client_url: String,
    #[command(flatten)]
    access: Access,
}

/// Every node that the patterns can name, whether it exists or not.
pub(super) struct Set {
    nodes: Vec<Numbered>,
    count: usize,
}

pub(super) struct Numbered {
    pub(super) name: String,
    pub(super) peer_url: String,
    client: Node,
}

/// The members of the cluster.
pub(super) struct View<'a> {
    /// A member that stays and has just answered.
    pub(super) via: &'a Numbered,
    status: Status,
}

fn pattern(text: &str) -> Result<String, String> {
    match text.contains(NUMBER) {
        true => Ok(text.to_owned()),
        false => Err(format!("it needs {NUMBER} for the number of the node")),
    }
}

impl Set {
    pub(super) fn open(args: &SetArgs, count: usize) -> Result<Self, Failure> {
        let mut nodes = Vec::new();
        for number in 0..NODES_MAX {
            let fill = |pattern: &str| pattern.replace(NUMBER, &number.to_string());
            let name = fill(&args.name);
            let valid = NodeId::new(name.as_str()).map_err(Failure::usage);
            match valid.and_then(|_| Node::open(&fill(&args.client_url), &args.access)) {
                Ok(client) => nodes.push(Numbered {
                    name,
                    peer_url: fill(&args.peer_url),
                    client,
                }),
                // A port may have room for one digit only.
                Err(_) if number >= 10 => break,
                Err(failure) => return Err(failure),
            }
        }
        Ok(Self { nodes, count })
    }

    /// Those that are to be voters, and the others.
    pub(super) fn split(&self) -> (&[Numbered], &[Numbered]) {
        self.nodes.split_at(self.count)
    }

    pub(super) async fn view(&self) -> Result<View<'_>, String> {
        let mut first = None;
        for node in self.split().0 {
            match self.view_via(node).await {
                Ok(view) => return Ok(view),
                Err(why) => first = first.or(Some(why)),
            }
        }
        Err(first.unwrap_or_default())
    }

    /// A member that is cut off has an old list, so the list is that of the primary, if it is one of the set.
    async fn view_via<'a>(&self, via: &'a Numbered) -> Result<View<'a>, String> {
        let status = via.status().await?;
        let mut view = View { via, status };
        let leads = |it: &MemberStatus| it.leads && it.probed().reachable == Some(true);
        if !view.lists(via) || !view.status.members().iter().any(leads) {
            return Err(format!(
                "{} knows no primary of a managed cluster",
                via.name
            ));
        }
        if let Some(primary) = self.nodes.iter().find(|it| view.has(it, |it| it.leads)) {
            view.status = primary.status().await?;
            let lease = view
                .status
                .control
                .as_ref()
                .and_then(|it| it.lease_remaining_seconds);
            if !lease.is_some_and(|left| left > 0.0) {
                return Err(format!("{} holds no lease", primary.name));
            }
        }
        Ok(view)
    }
}

impl Numbered {
    pub(super) async fn status(&self) -> Result<Status, String> {
        let status = self.client.get_json("/status").await;
        let status = status.map_err(|failure| failure.message)?;
        let status: Status = serde_json::from_value(status).map_err(|why| why.to_string())?;
        match status.node == self.name {
            true => Ok(status),
            false => Err(format!(
                "the node at {} is named {:?}, not {}",
                self.client.base(),
                status.node,
                self.name
            )),
        }
    }

    pub(super) async fn set_draining(&self, drains: bool) -> Result<(), String> {
        if self.status().await?.draining == drains {
            return Ok(());
        }
        self.order("drain", &json!(Drain { off: !drains })).await
    }

    /// Prints what the node has done.
    pub(super) async fn order(&self, what: &str, body: &Value) -> Result<(), String> {
        let answer = tokio::time::timeout(ORDER_MAX, self.client.order(what, body)).await;
        let answer = answer.map_err(|_| format!("{} did not answer in time", self.name))?;
        let (status, answer) = answer.map_err(|failure| failure.message)?;
        let message = answer["message"].as_str().unwrap_or_default();
        if status != 200 {
            return Err(message.to_owned());
        }
        super::report(message);
        Ok(())
    }
}

impl View<'_> {
    pub(super) fn lists(&self, node: &Numbered) -> bool {
        self.has(node, |_| true)
    }

    /// Returns whether the node is a member of which this is true.
    pub(super) fn has(&self, node: &Numbered, test: fn(&MemberStatus) -> bool) -> bool {
        self.status
            .members()
            .iter()
            .any(|it| it.node == node.name && test(it))
    }
}
