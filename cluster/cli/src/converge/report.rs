//! Prints what `tidegate converge` has found.

use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use comfy_table::{Attribute, Cell, Color, ContentArrangement, Table};
use serde_json::{Value, json};

use super::{Found, agreement, repair};
use crate::Output;

pub(super) fn report(found: &Found, output: Output) {
    let Found {
        verdicts,
        note,
        agreement,
        kept,
        ..
    } = found;
    if output == Output::Json {
        println!(
            "{}",
            json!({"nodes": verdicts, "note": note, "agreement": agreement, "kept": kept})
        );
        return;
    }
    if verdicts.is_empty() {
        eprintln!("inconclusive: {note}");
        return;
    }
    println!("{}", table_of(verdicts));
    for entry in agreement {
        println!("\n{}", agreement::text(entry));
    }
    if !kept.is_empty() {
        println!("\n{}", repair::kept_text(kept));
    }
}

fn table_of(verdicts: &[Value]) -> Table {
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    let has_names = verdicts.iter().any(|v| v["database"].is_string());
    let has_shards = verdicts.iter().any(|v| v["shard"].is_string());
    if has_shards {
        table.set_content_arrangement(ContentArrangement::Dynamic);
    }
    table.set_header(
        ["shard", "node", "database", "verdict", "at", "details"]
            .into_iter()
            .filter(|head| has_names || *head != "database")
            .filter(|head| has_shards || *head != "shard"),
    );
    for verdict in verdicts {
        let word = verdict["verdict"].as_str().unwrap_or("inconclusive");
        let color = match word {
            "equal" => Color::Green,
            "diverged" => Color::Red,
            _ => Color::Yellow,
        };
        let detail = without_summary(verdict["detail"].as_str().unwrap_or_default());
        let mut row = vec![
            Cell::new(verdict["node"].as_str().unwrap_or("–")),
            Cell::new(word).fg(color).add_attribute(Attribute::Bold),
            verdict["at_seq"]
                .as_u64()
                .map_or_else(|| Cell::new("–"), Cell::new),
            Cell::new(crate::terminal::inert(detail, &std::io::stdout())),
        ];
        if has_names {
            row.insert(
                1,
                Cell::new(verdict["database"].as_str().unwrap_or("default")),
            );
        }
        if let Some(shard) = verdict["shard"].as_str() {
            row.insert(0, Cell::new(shard));
        }
        table.add_row(row);
    }
    table
}

/// The first line names one row and counts all. It says nothing new if each of them has a line below.
fn without_summary(detail: &str) -> &str {
    let (first, rest) = detail.split_once('\n').unwrap_or_default();
    let listed = rest.lines().filter(|it| it.contains(" row ")).count();
    match first.ends_with(&format!("({listed} rows named)")) {
        true => rest,
        false => detail,
    }
}
