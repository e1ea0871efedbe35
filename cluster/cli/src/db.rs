//! `tidegate db`: the named databases of a cluster.

mod copies;
mod each;
mod erase;
pub(super) mod list;
mod migrate;
mod relocate;
mod sweep;
mod tokens;
mod usage;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use serde_json::{Value, json};
use tidegate_databases::Name;
use tidegate_databases::bodies::{
    CreateDatabase, DropDatabase, EnableDatabases, ForkDatabase, RestoreDatabase, SetAccess,
    SetDatabase,
};
use tidegate_engine::ErrorCode;

use super::address::{Access, CLIENT_DEFAULT, Node};
use super::progress::watched;
use super::{Exit, Failure, Output};
use tidegate_node::config::units;

/// Without this name, clap would take a nested `Option` for a flag whose value may be left out.
type SizeLimit = Option<u64>;

/// What to do.
#[derive(Subcommand)]
pub enum DbCommand {
    /// Lets the cluster have named databases. Earlier versions cannot open its data afterwards
    Enable(Via),
    /// Lists the named databases, and the dropped ones that are still kept
    List(list::ListArgs),
    /// Creates an empty database
    Create {
        #[command(flatten)]
        target: Target,
        /// Largest size of the database, such as 500MB
        #[arg(long, value_name = "SIZE", value_parser = units::bytes)]
        size_limit: Option<u64>,
        /// Shard to create it on. Default: the one with the most free space
        #[arg(long, value_name = "SHARD", value_parser = name)]
        shard: Option<Name>,
    },
    /// Applies a folder of SQL files to each database that lacks them
    Migrate(migrate::MigrateArgs),
    /// Runs a program once for each database
    Each(each::EachArgs),
    /// Moves a database to another shard while it serves
    Move(relocate::MoveArgs),
    /// Drops a database and ends its sessions; its files are kept for databases.keep_dropped
    Drop(Target),
    /// Deletes a dropped database from all nodes and archives; without --confirm, lists its ids
    Erase(erase::EraseArgs),
    /// Creates a database with its first token, and prints the token
    Signup(tokens::SignupArgs),
    /// Manages the tokens of one database
    #[command(subcommand)]
    Token(tokens::TokenCommand),
    /// Refuses the clients of a database; replication and backups go on
    Suspend {
        #[command(flatten)]
        target: Target,
        /// Refuses only writes
        #[arg(long)]
        read_only: bool,
    },
    /// Lifts the suspension of a database
    Resume(Target),
    /// Shows the requests, rows and bytes that each database has used
    Usage(usage::UsageArgs),
    /// Creates a database from an SQLite file
    Import {
        #[command(flatten)]
        target: Target,
        /// SQLite database file; it is not modified
        file: PathBuf,
    },
    /// Creates a database as a copy of another
    Fork {
        /// Database to copy; may be `default`
        #[arg(value_parser = name)]
        from: Name,
        #[command(flatten)]
        target: Target,
        /// Copies the archived state of this time or position, such as '5m ago'. Default: the present state
        #[arg(long, value_name = "TIME|POSITION", value_parser = copies::at)]
        at: Option<String>,
        /// Shard of the copy. Default: the one with the most free space
        #[arg(long, value_parser = name)]
        shard: Option<Name>,
    },
    /// Brings back a dropped database, or returns one to an earlier state
    Restore {
        #[command(flatten)]
        target: Target,
        /// Replaces the database by its archived state of this time or position, such as '5m ago'
        #[arg(long, value_name = "TIME|POSITION", value_parser = copies::at)]
        at: Option<String>,
    },
    /// Changes one setting of a database: its size limit, embedded replicas, or strict quotes
    #[command(group = clap::ArgGroup::new("setting").required(true))]
    Set {
        #[command(flatten)]
        target: Target,
        /// Largest size of the database, such as 500MB, or `none`
        #[arg(long, value_name = "SIZE", value_parser = size_or_none, group = "setting")]
        size_limit: Option<SizeLimit>,
        /// Serves embedded replicas of it, whatever sync.enabled says
        #[arg(long, group = "setting")]
        sync: bool,
        /// Serves no embedded replicas of it, whatever sync.enabled says
        #[arg(long, group = "setting")]
        no_sync: bool,
        /// Whether a word in double quotes that names no column is an error; `node` follows sql.strict_quotes
        #[arg(long, value_name = "CHOICE", value_parser = ["on", "off", "node"], group = "setting")]
        strict_quotes: Option<String>,
    },
}

/// Which database.
#[derive(Args)]
pub struct Target {
    /// Name of the database: 1 to 64 of a-z, 0-9, `_` and `-`
    #[arg(value_parser = name)]
    name: Name,
    #[command(flatten)]
    via: Via,
}

/// Which node to ask.
#[derive(Args)]
pub struct Via {
    /// Client address of any node
    #[arg(long, value_name = "URL", env = "TIDEGATE_URL")]
    url: Option<String>,
    #[command(flatten)]
    access: Access,
}

/// Runs it. Exit code 2 when a change may or may not take effect.
pub async fn run(command: DbCommand, output: Output) -> Result<Exit, Failure> {
    let (via, action, body, hint) = match command {
        DbCommand::List(args) => return list::run(args, output).await,
        DbCommand::Migrate(args) => return migrate::run(args, output).await,
        DbCommand::Each(args) => return each::run(args, output).await,
        DbCommand::Move(args) => return relocate::run(args, output).await,
        DbCommand::Import { target, file } => {
            let done = judge(copies::import(&target.via.node()?, &target.name, &file).await?)?;
            return Ok(tell(&done, None, output));
        }
        DbCommand::Fork {
            from,
            target,
            at,
            shard,
        } => {
            let name = target.name.clone();
            let body = ForkDatabase {
                name,
                from,
                at,
                shard,
            };
            return copy(&target, "fork", &json!(body), output).await;
        }
        DbCommand::Restore { target, at } => {
            let name = target.name.clone();
            let body = json!(RestoreDatabase { name, at });
            return copy(&target, "restore", &body, output).await;
        }
        DbCommand::Erase(args) => return erase::run(args, output).await,
        DbCommand::Signup(args) => return tokens::sign_up(args, output).await,
        DbCommand::Token(command) => return tokens::run(command, output).await,
        DbCommand::Usage(args) => return usage::run(args, output).await,
        DbCommand::Suspend {
            target: Target { name, via },
            read_only,
        } => {
            let access = if read_only { "read_only" } else { "none" }.to_owned();
            (via, "access", json!(SetAccess { name, access }), None)
        }
        DbCommand::Resume(Target { name, via }) => {
            let access = "full".to_owned();
            (via, "access", json!(SetAccess { name, access }), None)
        }
        DbCommand::Enable(via) => (
            via,
            "enable",
            json!(EnableDatabases::default()),
            Some("Create one with `tidegate db create NAME`.".to_owned()),
        ),
        DbCommand::Create {
            target: Target { name, via },
            size_limit,
            shard,
        } => {
            let node = via.node()?;
            let base = Some(node.base())
                .filter(|base| base.starts_with("http"))
                .unwrap_or("http://HOST:PORT");
            let hint = format!("Its URL is {base}/db/{name}/");
            (
                via,
                "create",
                json!(CreateDatabase {
                    name,
                    size_limit,
                    shard
                }),
                Some(hint),
            )
        }
        DbCommand::Drop(Target { name, via }) => {
            let hint = format!(
                "`tidegate db restore {name}` brings it back, until databases.keep_dropped has passed."
            );
            (via, "drop", json!(DropDatabase { name }), Some(hint))
        }
        DbCommand::Set {
            target: Target { name, via },
            size_limit,
            sync,
            no_sync,
            strict_quotes,
        } => {
            let body = SetDatabase {
                name,
                size_limit,
                sync: (sync || no_sync).then_some(Some(sync)),
                strict_quotes: strict_quotes.map(|it| (it != "node").then_some(it == "on")),
            };
            (via, "set", json!(body), None)
        }
    };
    let done = order(&via.node()?, action, &body).await?;
    Ok(tell(&done, hint, output))
}

/// Gives an order that copies a database, and shows its progress.
async fn copy(
    target: &Target,
    action: &str,
    body: &Value,
    output: Output,
) -> Result<Exit, Failure> {
    let node = target.via.node()?;
    let done = watched(&node, Some(&target.name), order(&node, action, body)).await?;
    Ok(tell(&done, None, output))
}

pub(super) fn tell(done: &Value, hint: Option<String>, output: Output) -> Exit {
    if output == Output::Json {
        println!("{done}");
    } else {
        println!("{}", done["message"].as_str().unwrap_or_default());
        if let Some(hint) = hint {
            eprintln!("{hint}");
        }
    }
    Exit::Success
}

/// The answer to an order that was carried out.
pub(super) async fn order(node: &Node, action: &str, body: &Value) -> Result<Value, Failure> {
    judge(node.order(&format!("databases/{action}"), body).await?)
}

pub(super) fn judge((status, answer): (u16, Value)) -> Result<Value, Failure> {
    let exit = match answer["code"].as_str().and_then(ErrorCode::named) {
        _ if status == 200 => return Ok(answer),
        Some(ErrorCode::Indeterminate) => Exit::Inconclusive,
        Some(ErrorCode::Malformed) => Exit::Usage,
        _ => Exit::Failure,
    };
    let message = answer["message"]
        .as_str()
        .map_or_else(|| answer.to_string(), str::to_owned);
    Err(Failure { exit, message })
}

impl Via {
    pub(super) fn node(&self) -> Result<Node, Failure> {
        self.access.node(self.url.as_deref(), CLIENT_DEFAULT)
    }
}

pub(super) fn name(text: &str) -> Result<Name, String> {
    Name::try_from(text.to_owned())
}

fn size_or_none(text: &str) -> Result<SizeLimit, String> {
    match text {
        "none" => Ok(None),
        size => units::bytes(size).map(Some),
    }
}
