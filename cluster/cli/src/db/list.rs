//! `tidegate db list`.

use std::cmp::Reverse;
use std::collections::HashSet;

use clap::{Args, ValueEnum};
use comfy_table::{Cell, Color};
use serde_json::{Value, json};
use tidegate_databases::bodies::DatabaseList;
use tidegate_databases::catalog::State;
use tidegate_databases::report::Listed;
use tidegate_node::error::Exit;
use tidegate_shell::address::{Address, CLIENT_DEFAULT, Node};
use tidegate_shell::{Failure, Output, terminal};

use crate::answers::read;
use crate::figures::{bytes, items, note, or_dash, rate, table, word};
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
    let answer = fetch(&args.address.node(CLIENT_DEFAULT)?, args.local, args.sort).await?;
    let list: DatabaseList = read(&answer)?;
    let (all, silent) = (&list.databases, list.silent());
    match output {
        Output::Json => println!("{answer}"),
        _ if !list.enabled => println!(
            "this cluster has only the database `default`: `tidegate db enable` allows more"
        ),
        _ if all.is_empty() && silent.is_empty() => {
            println!("no named databases: `tidegate db create NAME` creates one")
        }
        Output::Text => {
            println!("{}", show(all, args.local));
            for listed in all {
                if listed.row.state == State::Live && listed.is_suspended() {
                    let access = word(&json!(listed.access));
                    println!("{} is suspended: its access is {access}", listed.row.name);
                }
            }
        }
    }
    for shard in silent {
        eprintln!("warning: shard {shard} does not answer, so its databases are not listed");
    }
    if !list.current && silent.is_empty() {
        eprintln!("warning: the primary did not confirm this list, so it may be out of date");
    }
    Ok(match list.current && silent.is_empty() {
        true => Exit::Success,
        false => Exit::Inconclusive,
    })
}

/// The live databases with the highest load. None on the health listener, which tells no names.
pub(crate) async fn busiest(node: &Node) -> Vec<Value> {
    let list = fetch(node, false, Sort::Load).await.unwrap_or_default();
    let live = items(&list["databases"])
        .iter()
        .filter(|it| read::<Listed>(it).is_ok_and(|it| it.row.state == State::Live));
    live.take(BUSIEST).cloned().collect()
}

async fn fetch(node: &Node, is_local: bool, sort: Sort) -> Result<Value, Failure> {
    let query = if is_local { "?local" } else { "" };
    let mut list = node
        .get_json(&format!("/admin/v1/databases{query}"))
        .await?;
    let weight = |it: Listed| match sort {
        Sort::Name => 0,
        Sort::Size => it.bytes,
        // Rates are not negative, so their bits are in the same order.
        Sort::Load => (it.load.statements + it.load.changes).abs().to_bits(),
    };
    if let Some(Value::Array(all)) = list.get_mut("databases") {
        all.sort_by_cached_key(|it| Reverse(read(it).map_or(0, weight)));
    }
    Ok(list)
}

/// The copy that a move leaves behind is shown only if its successor is not.
pub(crate) fn show(all: &[Listed], is_local: bool) -> String {
    let has_shards = all.iter().any(|it| it.shard.is_some());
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
        .filter(|it| it.row.state != State::Moved)
        .map(|it| it.row.id)
        .collect();
    for database in all
        .iter()
        .filter(|it| it.row.state != State::Moved || !owned.contains(&it.row.id))
    {
        let Listed {
            row: entry, load, ..
        } = database;
        if let (State::Live, Some(fault)) = (entry.state, &database.fault) {
            notes += &format!(
                "\n{} is {} on {place}: {}",
                entry.name,
                fault.word(),
                fault.detail()
            );
        }
        let mut row = vec![
            Cell::new(&entry.name),
            state(database),
            bytes(Some(database.bytes)),
            bytes(entry.size_limit),
            rate(Some(load.statements)),
            rate(Some(load.changes)),
        ];
        if has_shards {
            row.insert(1, Cell::new(or_dash(database.shard.as_ref())));
        } else {
            row.push(Cell::new(or_dash(entry.created_ms.map(utc))));
        }
        table.add_row(row);
    }
    for (step, problem) in moves(all).into_iter().take(MOVES_SHOWN) {
        notes += &note(&problem.map_or(step, |why| format!("held up: {why}")));
    }
    format!("{table}{}", terminal::inert(&notes, &std::io::stdout()))
}

fn state(database: &Listed) -> Cell {
    let row = &database.row;
    match (row.state, &database.fault, &row.travel.to) {
        (State::Dropped, ..) => Cell::new(format!("dropped {}", or_dash(row.dropped_ms.map(utc)))),
        (State::Live, Some(fault), _) => Cell::new(fault.word()).fg(Color::Red),
        (State::Live, _, Some(to)) => Cell::new(format!("moving to {to}")).fg(Color::Yellow),
        (State::Live, ..) if database.open => Cell::new("open").fg(Color::Green),
        (State::Live, ..) => Cell::new("idle"),
        (other, ..) => Cell::new(word(&json!(other))).fg(Color::Yellow),
    }
}
