//! Lays out a review, 80 columns wide.

use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use comfy_table::{Attribute, Cell, Color, ColumnConstraint, Table, Width};
use serde::Serialize;
use serde_json::json;

use super::findings::{Finding, Level};
use super::review::Review;
use crate::figures::{WIDTH, note, word};
use crate::terminal::inert;

/// The columns are so wide with their padding. A space follows each of the first two.
const LEVEL_WIDTH: u16 = 10;
const CHECK_WIDTH: u16 = 12;
const TEXT_WIDTH: u16 = WIDTH - LEVEL_WIDTH - CHECK_WIDTH - 2;

pub(super) fn text(review: &Review) -> String {
    let id = crate::status::short_id(&review.cluster_id);
    let head = format!(
        "cluster {} ({id})  nodes {}",
        review.cluster_name,
        list(&review.nodes)
    );
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    let rows = review.findings.iter().chain(&review.notes);
    table.add_rows(rows.map(|it| row(it, review)));
    table.set_constraints(
        [LEVEL_WIDTH, CHECK_WIDTH, TEXT_WIDTH]
            .map(|it| ColumnConstraint::Absolute(Width::Fixed(it))),
    );
    let mut text = note(&head).trim_start().to_owned();
    if !review.findings.is_empty() || !review.notes.is_empty() {
        text += &format!("\n{}", table.trim_fmt());
    }
    for (check, evidence) in &review.passed {
        text += &note(&format!("ok  {:<11} {evidence}", list([check])));
    }
    for (label, checks) in [
        ("not checked on every node", &review.incomplete),
        ("skipped", &review.skipped),
    ] {
        if !checks.is_empty() {
            text += &note(&format!("{label}: {}", list(checks)));
        }
    }
    text + &note(&totals(review))
}

fn row(finding: &Finding, review: &Review) -> [Cell; 3] {
    let color = match finding.level {
        Level::Critical => Color::Red,
        Level::Warning => Color::Yellow,
        Level::Unknown => Color::Cyan,
        Level::Note => Color::Blue,
    };
    let problem = match finding.nodes.is_empty() || finding.nodes == review.nodes {
        true => finding.problem.clone(),
        false => format!("{}: {}", list(&finding.nodes), finding.problem),
    };
    let text = format!("{}\n→ {}", wrap(&problem, ""), wrap(&finding.remedy, "  "));
    [
        Cell::new(list([finding.level]))
            .fg(color)
            .add_attribute(Attribute::Bold),
        Cell::new(list([finding.check])),
        Cell::new(inert(&text, &std::io::stdout())),
    ]
}

fn totals(review: &Review) -> String {
    let levels = review.findings.chunk_by(|a, b| a.level == b.level);
    let counts = levels.map(|same| match (same[0].level, same.len()) {
        (Level::Warning, count @ 2..) => format!("{count} warnings"),
        (level, count) => format!("{count} {}", list([level])),
    });
    match review.findings.is_empty() {
        true => "no findings".to_owned(),
        false => format!("{}; docs/production.md explains each check", list(counts)),
    }
}

/// Joins names, as the JSON spells them.
fn list(all: impl IntoIterator<Item = impl Serialize>) -> String {
    let words: Vec<_> = all.into_iter().map(|it| word(&json!(it))).collect();
    words.join(", ")
}

/// Breaks lines between words, but not within backticks, so that a command can be copied.
fn wrap(text: &str, indent: &str) -> String {
    let width = usize::from(TEXT_WIDTH) - 2 - indent.len();
    let mut is_quoted = false;
    let mut lines: Vec<String> = Vec::new();
    for piece in text.split(|letter| {
        is_quoted ^= letter == '`';
        letter == ' ' && !is_quoted
    }) {
        match lines.last_mut() {
            Some(line) if line.chars().count() + piece.chars().count() < width => {
                *line += &format!(" {piece}")
            }
            _ => lines.push(piece.to_owned()),
        }
    }
    lines.join(&format!("\n{indent}"))
}
