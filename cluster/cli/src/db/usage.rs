//! `tidegate db usage`.

use clap::Args;
use comfy_table::Cell;
use serde_json::json;
use tidegate_databases::Name;
use tidegate_databases::bodies::UsageList;
use tidegate_node::error::Exit;
use tidegate_shell::{Failure, Output};

use super::Via;
use crate::answers::read;
use crate::figures::{bytes, table, word};

/// Whose usage to show.
#[derive(Args)]
pub struct UsageArgs {
    /// Name of the database. Default: all
    #[arg(value_parser = super::name)]
    name: Option<Name>,
    #[command(flatten)]
    via: Via,
}

pub(super) async fn run(args: UsageArgs, output: Output) -> Result<Exit, Failure> {
    let node = args.via.node()?;
    let query = args
        .name
        .map(|it| format!("?name={it}"))
        .unwrap_or_default();
    let answer = node
        .get_json(&format!("/admin/v1/databases/usage{query}"))
        .await?;
    let usage: UsageList = read(&answer)?;
    if output == Output::Json {
        println!("{answer}");
    } else {
        let heads = [
            "name",
            "access",
            "requests",
            "rows scanned",
            "rows written",
            "returned",
            "size",
        ];
        let mut table = table(&heads, 2);
        for line in &usage.databases {
            table.add_row([
                Cell::new(&line.name),
                Cell::new(word(&json!(line.access))),
                Cell::new(line.requests),
                Cell::new(line.rows_scanned),
                Cell::new(line.rows_written),
                bytes(Some(line.bytes_returned)),
                bytes(Some(line.bytes)),
            ]);
        }
        println!("{table}");
    }
    if usage.complete {
        return Ok(Exit::Success);
    }
    eprintln!("warning: a node did not answer, so totals may be too low or missing");
    Ok(Exit::Inconclusive)
}
