//! `tidegate shard`: the clusters among which named databases are spread.

use clap::{Args, Subcommand};
use comfy_table::{Attribute, Cell, Color};
use serde::Serialize;
use serde_json::{Value, json};
use tidegate_databases::Name;
use tidegate_databases::bodies::{AddShard, DrainShard, RemoveShard, ShardList};
use tidegate_databases::shards::map::Standing;
use tidegate_databases::shards::{Rebalancing, ShardReport};

use super::address::{Address, CLIENT_DEFAULT, Node};
use super::answers::read;
use super::db::{Via, judge, name, tell};
use super::figures::{bytes, note, or_dash, rate, table};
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
    /// Prints the moves that would even out the shards' size and load
    Rebalance {
        #[command(flatten)]
        via: Via,
        /// Carries out the moves
        #[arg(long)]
        apply: bool,
        /// Returns when the moves have begun
        #[arg(long, requires = "apply")]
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
        ShardCommand::Rebalance {
            via,
            apply,
            no_wait,
        } => {
            return rebalance(&via.node()?, apply, no_wait, output).await;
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
            let body = |name| AddShard {
                name,
                url: peer_url,
                replace,
            };
            (target.order("add", body).await?, (!replace).then_some(hint))
        }
        ShardCommand::Remove {
            target,
            accept_loss,
        } => (
            target
                .order("remove", |name| RemoveShard { name, accept_loss })
                .await?,
            None,
        ),
        ShardCommand::Drain {
            target,
            cancel,
            no_wait,
        } => {
            let begun = target
                .order("drain", |name| DrainShard { name, cancel })
                .await?;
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
    async fn order<T: Serialize>(
        &self,
        action: &str,
        body: impl FnOnce(Name) -> T,
    ) -> Result<Value, Failure> {
        let body = json!(body(self.name.clone()));
        judge(
            self.via
                .node()?
                .order(&format!("shards/{action}"), &body)
                .await?,
        )
    }
}

async fn rebalance(
    node: &Node,
    apply: bool,
    no_wait: bool,
    output: Output,
) -> Result<Exit, Failure> {
    let mut answer = judge(
        node.order("shards/rebalance", &json!({"apply": apply}))
            .await?,
    )?;
    let Rebalancing { moves, .. } = read(&answer)?;
    if moves.is_empty() {
        return Ok(tell(&answer, None, output));
    }
    if output == Output::Text {
        let mut table = table(&["database", "from", "to", "size", "load/s"], 3);
        for it in &moves {
            table.add_row([
                Cell::new(&it.name),
                Cell::new(&it.from),
                Cell::new(&it.to),
                bytes(Some(it.bytes)),
                rate(Some(it.load)),
            ]);
        }
        println!("{table}");
    }
    let hint = match (apply, no_wait) {
        (false, _) => Some("`tidegate shard rebalance --apply` carries them out."),
        (true, true) => Some(moving::SEE_LIST),
        (true, false) => {
            answer["message"] = moving::await_plan(node, &moves, output).await?;
            None
        }
    };
    Ok(tell(&answer, hint.map(str::to_owned), output))
}

async fn list(node: &Node, at_most: &[Name], output: Output) -> Result<Exit, Failure> {
    let list = node.get_json("/admin/v1/shards").await?;
    let ShardList { shards, .. } = read(&list)?;
    match (output, &shards[..]) {
        (Output::Json, _) => println!("{list}"),
        (_, []) => {
            println!("this cluster has no shards: `tidegate shard add NAME PEER_URL` adds one")
        }
        (_, all) => println!("{}", show(all)),
    }
    let mut names = shards.iter().map(|it| &it.name);
    match names.find(|name| !at_most.contains(name)) {
        Some(name) if !at_most.is_empty() => Err(Failure::failed(format!(
            "shard {name} is in service: run `tidegate shard drain {name}` and `tidegate shard remove {name}` first"
        ))),
        _ => Ok(Exit::Success),
    }
}

/// A row for each shard, and their problems.
pub(super) fn show(all: &[ShardReport]) -> String {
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
        let (name, has) = (&shard.name, shard.capacity.as_ref());
        let (state, color) = match has {
            None => ("silent", Color::Red),
            _ if shard.problem.is_some() => ("in doubt", Color::Red),
            _ if shard.standing == Standing::Open => ("open", Color::Green),
            Some(has) if has.databases == 0 && has.leaving == 0 => ("drained", Color::Yellow),
            _ => ("draining", Color::Yellow),
        };
        let ready = or_dash(has.map(|it| it.ready_nodes));
        table.add_row([
            Cell::new(name),
            Cell::new(state).fg(color).add_attribute(Attribute::Bold),
            Cell::new(or_dash(has.map(|it| &it.primary))),
            Cell::new(format!("{ready}/{}", shard.nodes.len())),
            Cell::new(or_dash(has.map(|it| it.databases))),
            bytes(has.map(|it| it.bytes)),
            bytes(has.map(|it| it.free_bytes)),
            rate(has.map(|it| it.load.statements)),
            rate(has.map(|it| it.load.changes)),
        ]);
        if let Some(problem) = &shard.problem {
            notes += &note(&format!("{name}: {problem}"));
        } else if let Some(count @ 1..) = has.map(|it| it.leaving) {
            notes += &note(&format!("{name}: {count} leaving; see `tidegate db list`"));
        }
    }
    format!("{table}{notes}")
}
