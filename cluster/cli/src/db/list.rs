//! `tidegate db list`.

use std::collections::HashSet;

use clap::{Args, ValueEnum};
use comfy_table::{Cell, Color};
use serde_json::Value;
use tidegate_node::error::Exit;
use tidegate_shell::address::{Address, CLIENT_DEFAULT, Node};
use tidegate_shell::{Failure, Output, terminal};

use crate::figures::{bytes, items, note, rate, table, word};
use crate::moving::moves;
use tidegate_backup::clock::utc;

/// Of the busiest databases, `tidegate status` shows so many.
const BUSIEST: usize = 5;
/// Lines about moves, below the table.
const MOVES_SHOWN: usize = 10;

/// Which list, and in which order.
#[derive(Args)]
pub struct ListArgs {
    #[command(flatten)]
    address: Address,
    /// Order of the list
    #[arg(long, value_enum, default_value = "name")]
    sort: Sort,
    /// Lists the copies on this node. Default with shards: those on the primaries of all shards
    #[arg(long)]
    local: bool,
}

#[derive(Clone, Copy, ValueEnum)]
enum Sort {
    /// Alphabetical
    Name,
    /// The largest first
    Size,
    /// The most statements and changes first
    Load,
}

pub(super) async fn run(args: ListArgs, output: Output) -> Result<Exit, Failure> {
    let list = fetch(&args.address.node(CLIENT_DEFAULT)?, args.local, args.sort).await?;
    let (all, silent) = (items(&list["databases"]), items(&list["silent_shards"]));
    match output {
        Output::Json => println!("{list}"),
        _ if list["enabled"] == false => println!(
            "this cluster has only the database `default`: `tidegate db enable` allows more"
        ),
        _ if all.is_empty() && silent.is_empty() => {
            println!("no named databases: `tidegate db create NAME` creates one")
        }
        Output::Text => println!("{}", show(all, args.local)),
    }
    for shard in silent {
        eprintln!(
            "warning: shard {} does not answer, so its databases are not listed",
            word(shard)
        );
    }
    if list["current"] == false && silent.is_empty() {
        eprintln!("warning: the primary did not confirm this list, so it may be out of date");
    }
    Ok(Exit::Success)
}

/// The live databases with the highest load. None on the health listener, which tells no names.
pub(crate) async fn busiest(node: &Node) -> Vec<Value> {
    let list = fetch(node, false, Sort::Load).await.unwrap_or_default();
    let live = items(&list["databases"])
        .iter()
        .filter(|it| it["state"] == "live");
    live.take(BUSIEST).cloned().collect()
}

async fn fetch(node: &Node, is_local: bool, sort: Sort) -> Result<Value, Failure> {
    let query = if is_local { "?local" } else { "" };
    let mut list = node
        .get_json(&format!("/admin/v1/databases{query}"))
        .await?;
    let number = |value: &Value| value.as_f64().unwrap_or_default();
    let weight = |it: &Value| match sort {
        Sort::Name => 0.0,
        Sort::Size => number(&it["bytes"]),
        Sort::Load => number(&it["load"]["statements"]) + number(&it["load"]["changes"]),
    };
    if let Some(Value::Array(all)) = list.get_mut("databases") {
        all.sort_by(|a, b| weight(b).total_cmp(&weight(a)));
    }
    Ok(list)
}

/// The copy that a move leaves behind is shown only if its successor is not.
pub(crate) fn show(all: &[Value], is_local: bool) -> String {
    let has_shards = all.iter().any(|it| it["shard"].is_string());
    let mut heads = vec!["name", "state", "size", "limit", "stmts/s", "changes/s"];
    if has_shards {
        heads.insert(1, "shard");
    } else {
        heads.push("created (UTC)");
    }
    let (mut table, mut notes) = (table(&heads, 2 + usize::from(has_shards)), String::new());
    let place = if has_shards && !is_local {
        "its primary"
    } else {
        "this node"
    };
    let owned: HashSet<_> = all
        .iter()
        .filter(|it| it["state"] != "moved")
        .map(|it| it["id"].as_str())
        .collect();
    for database in all
        .iter()
        .filter(|it| it["state"] != "moved" || !owned.contains(&it["id"].as_str()))
    {
        let name = word(&database["name"]);
        let time = |field: &str| database[field].as_i64().map_or_else(|| "–".to_owned(), utc);
        let fault = database["fault"]
            .as_object()
            .and_then(|fault| fault.iter().next());
        let state = match (
            word(&database["state"]).as_str(),
            fault,
            database["travel"]["to"].as_str(),
        ) {
            ("dropped", ..) => Cell::new(format!("dropped {}", time("dropped_ms"))),
            ("live", Some((kind, why)), _) => {
                notes += &format!("\n{name} is {kind} on {place}: {}", word(why));
                Cell::new(kind).fg(Color::Red)
            }
            ("live", _, Some(to)) => Cell::new(format!("moving to {to}")).fg(Color::Yellow),
            ("live", ..) if database["open"] == true => Cell::new("open").fg(Color::Green),
            ("live", ..) => Cell::new("idle"),
            (other, ..) => Cell::new(other).fg(Color::Yellow),
        };
        let mut row = vec![
            Cell::new(name),
            state,
            bytes(&database["bytes"]),
            bytes(&database["size_limit"]),
            rate(&database["load"]["statements"]),
            rate(&database["load"]["changes"]),
        ];
        if has_shards {
            row.insert(1, Cell::new(word(&database["shard"])));
        } else {
            row.push(Cell::new(time("created_ms")));
        }
        table.add_row(row);
    }
    for (step, problem) in moves(all).into_iter().take(MOVES_SHOWN) {
        notes += &note(&problem.map_or(step, |why| format!("held up: {why}")));
    }
    format!("{table}{}", terminal::inert(&notes, &std::io::stdout()))
}
