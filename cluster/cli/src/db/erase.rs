//! `tidegate db erase`.

use clap::Args;
use serde_json::json;
use tidegate_databases::Id;
use tidegate_databases::bodies::{EraseDatabase, Erased};
use tidegate_node::error::Exit;
use tidegate_shell::{Failure, Output};

use super::{Target, order};
use crate::answers::read;

/// Which database to erase.
#[derive(Args)]
pub struct EraseArgs {
    #[command(flatten)]
    target: Target,
    /// Any id of the database. Default: the one that was dropped last under the name
    #[arg(long)]
    id: Option<String>,
    /// Erases these ids, which must be all that were listed. This cannot be undone
    #[arg(long, value_name = "IDS", value_delimiter = ',', value_parser = listed_id)]
    confirm: Option<Vec<Id>>,
    /// Includes its archives from before a restore of the cluster. The former cluster must no longer run
    #[arg(long)]
    inherited: bool,
}

pub(super) async fn run(args: EraseArgs, output: Output) -> Result<Exit, Failure> {
    let id = args.id.map(Id::try_from).transpose();
    let body = EraseDatabase {
        name: args.target.name,
        id: id.map_err(Failure::usage)?,
        confirm: args.confirm.map(FromIterator::from_iter),
        inherited: args.inherited,
    };
    let answer = order(&args.target.via.node()?, "erase", &json!(body)).await?;
    let erased: Erased = read(&answer)?;
    if output == Output::Json {
        println!("{answer}");
    } else {
        println!("{}", erased.message);
        let texts = |ids: &[Id]| Vec::from_iter(ids.iter().map(Id::to_string));
        for (label, lines) in [
            ("id", &texts(&erased.ids)),
            ("spared", &texts(&erased.spared)),
            ("pending", &erased.pending),
            ("not reached", &erased.unreached),
        ] {
            for line in lines {
                println!("{label}: {line}");
            }
        }
        let ids = texts(&erased.ids).join(",");
        if body.confirm.is_none() && !ids.is_empty() {
            eprintln!("To erase it permanently, add `--confirm {ids}`.");
        }
    }
    Ok(if erased.pending.is_empty() {
        Exit::Success
    } else {
        Exit::Inconclusive
    })
}

fn listed_id(text: &str) -> Result<Id, String> {
    Id::try_from(text.to_owned())
        .map_err(|why| format!("{why}; run the command without --confirm to list the ids"))
}
