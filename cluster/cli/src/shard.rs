//! `tidegate shard`: the clusters among which named databases are spread.

use clap::{Args, Subcommand};
use comfy_table::{Attribute, Cell, Color};
use serde_json::{Value, json};
use tidegate_databases::Name;

use super::address::{Address, CLIENT_DEFAULT, Node};
use super::db::{Via, judge, name, tell};
use super::figures::{bytes, items, note, rate, table, word};
use super::{Exit, Failure, Output, moving};

/// What to do.
#[derive(Subcommand)]
pub enum ShardCommand {
    /// Makes a new, empty cluster a shard. The first shard is `s1`
    Add {
        #[command(flatten)]
        target: Target,
        /// Peer address of one of its nodes, such as http://10.0.1.1:9070
        peer_url: String,
        /// Puts a restored or empty cluster in the place of a shard that is lost
        #[arg(long)]
        replace: bool,
    },
    /// Lists the shards with their state, size and load
    List {
        #[command(flatten)]
        address: Address,
        /// Exits with 1 if there is a shard besides these, such as s1,s2
        #[arg(long, value_name = "NAMES", value_parser = name, value_delimiter = ',')]
        at_most: Vec<Name>,
    },
    /// Moves all named databases off a shard, which then takes no new ones
    Drain {
        #[command(flatten)]
        target: Target,
        /// Cancels the remaining moves, and lets the shard take databases again
        #[arg(long)]
        cancel: bool,
        /// Returns when the moves have begun
        #[arg(long, conflicts_with = "cancel")]
        no_wait: bool,
    },
    /// Removes an empty shard
    Remove {
        #[command(flatten)]
        target: Target,
        /// Gives up its dropped databases, or all its databases if it does not answer
        #[arg(long)]
        accept_loss: bool,
    },
}

/// Which shard.
#[derive(Args)]
pub struct Target {
    /// Name of the shard: 1 to 64 of a-z, 0-9, `_` and `-`
    #[arg(value_parser = name)]
    name: Name,
    #[command(flatten)]
    via: Via,
}

/// Runs it. Exit code 2 when a change may or may not take effect.
pub async fn run(command: ShardCommand, output: Output) -> Result<Exit, Failure> {
    let (done, hint) = match command {
        ShardCommand::List { address, at_most } => {
            return list(&address.node(CLIENT_DEFAULT)?, &at_most, output).await;
        }
        ShardCommand::Add {
            target,
            peer_url,
            replace,
        } => {
            let hint = format!(
                "`tidegate db move NAME --to {}` moves a database there.",
                target.name
            );
            let body = json!({"url": peer_url, "replace": replace});
            (target.order("add", body).await?, (!replace).then_some(hint))
        }
        ShardCommand::Remove {
            target,
            accept_loss,
        } => (
            target
                .order("remove", json!({"accept_loss": accept_loss}))
                .await?,
            None,
        ),
        ShardCommand::Drain {
            target,
            cancel,
            no_wait,
        } => {
            let begun = target.order("drain", json!({"cancel": cancel})).await?;
            match cancel || no_wait {
                true => (begun, no_wait.then(|| moving::SEE_LIST.to_owned())),
                false => (
                    moving::await_drain(&target.via.node()?, target.name.as_str(), output).await?,
                    None,
                ),
            }
        }
    };
    Ok(tell(&done, hint, output))
}

impl Target {
    async fn order(&self, action: &str, mut body: Value) -> Result<Value, Failure> {
        body["name"] = json!(self.name);
        judge(
            self.via
                .node()?
                .order(&format!("shards/{action}"), &body)
                .await?,
        )
    }
}

async fn list(node: &Node, at_most: &[Name], output: Output) -> Result<Exit, Failure> {
    let list = node.get_json("/admin/v1/shards").await?;
    match (output, items(&list["shards"])) {
        (Output::Json, _) => println!("{list}"),
        (_, []) => {
            println!("this cluster has no shards: `tidegate shard add NAME PEER_URL` adds one")
        }
        (_, all) => println!("{}", show(all)),
    }
    let mut names = items(&list["shards"]).iter().map(|it| word(&it["name"]));
    match names.find(|name| at_most.iter().all(|it| it.as_str() != name)) {
        Some(name) if !at_most.is_empty() => Err(Failure::failed(format!(
            "shard {name} is in service: run `tidegate shard drain {name}` and `tidegate shard remove {name}` first"
        ))),
        _ => Ok(Exit::Success),
    }
}

/// A row for each shard, and their problems.
pub(super) fn show(all: &[Value]) -> String {
    let mut table = table(
        &[
            "shard",
            "state",
            "primary",
            "ready",
            "dbs",
            "size",
            "free",
            "stmts/s",
            "changes/s",
        ],
        3,
    );
    let mut notes = String::new();
    for shard in all {
        let (name, has) = (word(&shard["name"]), &shard["capacity"]);
        let (state, color) = match shard["standing"].as_str() {
            _ if has.is_null() => ("silent", Color::Red),
            _ if shard["problem"].is_string() => ("in doubt", Color::Red),
            Some("open") => ("open", Color::Green),
            _ if has["databases"] == 0 && has["leaving"] == 0 => ("drained", Color::Yellow),
            _ => ("draining", Color::Yellow),
        };
        table.add_row([
            Cell::new(&name),
            Cell::new(state).fg(color).add_attribute(Attribute::Bold),
            Cell::new(word(&has["primary"])),
            Cell::new(format!(
                "{}/{}",
                word(&has["ready_nodes"]),
                items(&shard["nodes"]).len()
            )),
            Cell::new(word(&has["databases"])),
            bytes(&has["bytes"]),
            bytes(&has["free_bytes"]),
            rate(&has["load"]["statements"]),
            rate(&has["load"]["changes"]),
        ]);
        if let Some(problem) = shard["problem"].as_str() {
            notes += &note(&format!("{name}: {problem}"));
        } else if let Some(count @ 1..) = has["leaving"].as_u64() {
            notes += &note(&format!("{name}: {count} leaving; see `tidegate db list`"));
        }
    }
    format!("{table}{notes}")
}
