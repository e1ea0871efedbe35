//! `tidegate backup base`: new base backups for the archives of `default`, of one named database, or of all.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use clap::Args;
use serde_json::Value;
use tidegate_databases::{DEFAULT, Name};

use super::{finish, order, shards};
use crate::address::{Address, CLIENT_DEFAULT, Node};
use crate::{Exit, Failure, Output};

const ORDER: &str = "base-backup?while_advancing";

/// Which archives get a new base backup.
#[derive(Args)]
pub(super) struct BaseArgs {
    #[command(flatten)]
    address: Address,
    /// Takes it of this database, on whichever shard. Default: `default` of the node's own shard
    #[arg(long, value_name = "NAME", value_parser = crate::db::name, help_heading = None)]
    database: Option<Name>,
    /// Takes one of `default`, of the catalog and of every live database, on all shards
    #[arg(long, conflicts_with = "database", help_heading = None)]
    all: bool,
    /// Maximum time to wait, in seconds. Default: as long as the backup advances
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..), help_heading = None)]
    timeout: Option<u64>,
}

pub(super) async fn run(args: &BaseArgs, output: Output) -> Result<Exit, Failure> {
    let Some(seconds) = args.timeout else {
        return take(args, output).await;
    };
    let taken = tokio::time::timeout(Duration::from_secs(seconds), take(args, output)).await;
    taken.map_err(|_| Failure {
        exit: Exit::Inconclusive,
        message: format!("the base backup is not complete after {seconds} s. One that has begun goes on: see `tidegate backup list`"),
    })?
}

async fn take(args: &BaseArgs, output: Output) -> Result<Exit, Failure> {
    let mut node = args.address.node(CLIENT_DEFAULT)?;
    if let Some(name) = &args.database {
        node = shards::owner(node, Some(name)).await?;
    }
    let (exit, report) = match args.database.as_ref().filter(|it| it.as_str() != DEFAULT) {
        Some(name) => order(&node, &format!("{ORDER}&database={name}"), output).await?,
        None if args.all => of_all(&node, output).await?,
        None => order(&node, ORDER, output).await?,
    };
    Ok(finish(exit, &report, output))
}

async fn of_all(node: &Node, output: Output) -> Result<(Exit, Value), Failure> {
    let is_running = AtomicBool::new(false);
    let of_shard = async |node: &Node| {
        let (exit, report) = order(node, &format!("{ORDER}&all"), output).await?;
        is_running.fetch_or(exit != Exit::Success, Ordering::Relaxed);
        Ok(report)
    };
    let report = shards::each(node, output, of_shard).await?;
    Ok(match is_running.into_inner() {
        true => (Exit::Inconclusive, report),
        false => (Exit::Success, report),
    })
}
