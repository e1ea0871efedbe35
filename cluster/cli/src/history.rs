//! `tidegate history`: the epochs of a cluster as one node has seen them.

use clap::Args;
use comfy_table::Table;
use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use serde_json::Value;

use super::address::CLIENT_DEFAULT;
use super::database::DatabaseAddress;
use super::figures::quantity;
use super::{Exit, Failure, Output};
use tidegate_backup::clock::utc;

/// Which node to ask.
#[derive(Args)]
pub struct HistoryArgs {
    #[command(flatten)]
    address: DatabaseAddress,
}

/// Shows the history. Exit code 3 when the node does not give it.
pub async fn run(args: HistoryArgs, output: Output) -> Result<Exit, Failure> {
    let node = args.address.node(CLIENT_DEFAULT)?;
    let history = node.get_json("/admin/v1/history").await?;
    if let Some(message) = history["message"].as_str() {
        return Err(Failure::usage(message));
    }
    match output {
        Output::Json => println!("{history}"),
        Output::Text => println!("{}", show(&history)),
    }
    Ok(Exit::Success)
}

fn show(history: &Value) -> String {
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    table.set_header(["epoch", "primary", "since", "opened (UTC)", "starts", "why"]);
    for epoch in history["epochs"].as_array().into_iter().flatten() {
        let word = |name: &str| epoch[name].as_str().unwrap_or_default().to_owned();
        table.add_row([
            epoch["epoch"].to_string(),
            word("node"),
            epoch["first_seq"].to_string(),
            utc(epoch["opened_ms"].as_i64().unwrap_or_default()),
            epoch["starts"].to_string(),
            word("why"),
        ]);
    }
    let mut text = table.to_string();
    for file in history["quarantine"].as_array().into_iter().flatten() {
        text += &format!(
            "\nquarantined on this node: {} ({}, {}, {} deleted)",
            file["file"].as_str().unwrap_or_default(),
            quantity(&file["transactions"], "transaction", "transactions"),
            quantity(&file["rows"], "row", "rows"),
            file["deleted"],
        );
    }
    text
}
