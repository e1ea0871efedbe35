//! `tidegate db erase`.

use clap::Args;
use serde_json::{Value, json};
use tidegate_databases::Id;
use tidegate_node::error::Exit;
use tidegate_shell::{Failure, Output};

use super::{Target, order};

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
    confirm: Option<Vec<String>>,
    /// Includes its archives from before a restore of the cluster. The former cluster must no longer run
    #[arg(long)]
    inherited: bool,
}

pub(super) async fn run(args: EraseArgs, output: Output) -> Result<Exit, Failure> {
    let body = json!({"name": args.target.name, "id": args.id, "confirm": args.confirm, "inherited": args.inherited});
    let answer = order(&args.target.via.node()?, "erase", &body).await?;
    if output == Output::Json {
        println!("{answer}");
    } else {
        println!("{}", answer["message"].as_str().unwrap_or_default());
        for (key, label) in [
            ("ids", "id"),
            ("spared", "spared"),
            ("pending", "pending"),
            ("unreached", "not reached"),
        ] {
            for line in texts(&answer[key]) {
                println!("{label}: {line}");
            }
        }
        let ids = texts(&answer["ids"]).join(",");
        if args.confirm.is_none() && !ids.is_empty() {
            eprintln!("To erase it permanently, add `--confirm {ids}`.");
        }
    }
    Ok(if texts(&answer["pending"]).is_empty() {
        Exit::Success
    } else {
        Exit::Inconclusive
    })
}

fn listed_id(text: &str) -> Result<String, String> {
    Id::try_from(text.to_owned())
        .map(String::from)
        .map_err(|why| format!("{why}; run the command without --confirm to list the ids"))
}

fn texts(list: &Value) -> Vec<&str> {
    list.as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .collect()
}
