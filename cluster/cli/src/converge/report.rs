//! Prints what `tidegate converge` has found.

use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use comfy_table::{Attribute, Cell, Color, ContentArrangement, Table};
use serde_json::json;
use tidegate_node::bodies::checks::Finding;
use tidegate_node::status::Verdict;

use super::{Found, agreement, repair};
use crate::Output;
use crate::figures::or_dash;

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

fn table_of(verdicts: &[Finding]) -> Table {
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    let has_names = verdicts.iter().any(|v| v.database.is_some());
    let has_shards = verdicts.iter().any(|v| matches!(v.shard, Some(Some(_))));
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
        let color = match verdict.verdict {
            Verdict::Equal => Color::Green,
            Verdict::Diverged => Color::Red,
            _ => Color::Yellow,
        };
        let detail = without_summary(&verdict.detail);
        let mut row = vec![
            Cell::new(or_dash(Some(&verdict.node).filter(|it| !it.is_empty()))),
            Cell::new(verdict.verdict.as_str())
                .fg(color)
                .add_attribute(Attribute::Bold),
            Cell::new(or_dash(verdict.at_seq.flatten())),
            Cell::new(crate::terminal::inert(detail, &std::io::stdout())),
        ];
        if has_names {
            row.insert(
                1,
                Cell::new(verdict.database.as_deref().unwrap_or("default")),
            );
        }
        if let Some(Some(shard)) = &verdict.shard {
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
