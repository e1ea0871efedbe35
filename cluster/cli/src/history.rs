//! `tidegate history`: the epochs of a cluster as one node has seen them.

use clap::Args;
use comfy_table::Table;
use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use tidegate_node::bodies::admin::History;

use super::address::CLIENT_DEFAULT;
use super::answers::read;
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

    match output {
        Output::Json => println!("{history}"),
        Output::Text => println!("{}", show(&read(&history)?)),
    }
    Ok(Exit::Success)
}

fn show(history: &History) -> String {
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    table.set_header(["epoch", "primary", "since", "opened (UTC)", "starts", "why"]);
    for epoch in &history.epochs {
        table.add_row([
            epoch.epoch.to_string(),
            epoch.node.clone(),
            epoch.first_seq.to_string(),
            utc(epoch.opened_ms),
            epoch.starts.to_string(),
            epoch.why.clone(),
        ]);
    }
    let mut text = table.to_string();
    for file in &history.quarantine {
        text += &format!(
            "\nquarantined on this node: {} ({}, {}, {} deleted)",
            file.file,
            quantity(file.transactions, "transaction", "transactions"),
            quantity(file.rows, "row", "rows"),
            file.deleted,
        );
    }
    text
}
