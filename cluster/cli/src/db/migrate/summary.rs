//! Sums up the answers of all databases.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Value, json};
use tidegate_databases::bodies::Migrated;

use super::folder::Folder;
use crate::db::sweep::Report;

/// A line of text names so many databases, and counts the rest. JSON has all of them.
const NAMED_MAX: usize = 5;

/// The databases of which each thing is true.
type Databases<'a> = BTreeMap<&'a str, Vec<&'a str>>;

#[derive(Default, Serialize)]
pub(super) struct Summary<'a> {
    migrated: usize,
    current: usize,
    pub pending: BTreeMap<&'a str, &'a [String]>,
    versions: BTreeMap<&'a str, usize>,
    recorded: Databases<'a>,
    missing: Databases<'a>,
    warnings: Databases<'a>,
    destructive: BTreeMap<&'a str, &'a [String]>,
}

pub(super) fn some_of(names: &[&str]) -> String {
    match names.split_at(NAMED_MAX.min(names.len())) {
        (all, []) => all.join(", "),
        (first, rest) => format!("{} and {} more", first.join(", "), rest.len()),
    }
}

impl<'a> Summary<'a> {
    pub fn of(report: &'a Report<Migrated>) -> Self {
        let mut all = Self::default();
        for (name, answer) in &report.done {
            *all.versions
                .entry(answer.version.as_deref().unwrap_or("(none)"))
                .or_default() += 1;
            if !answer.pending.is_empty() {
                all.pending.insert(name, &answer.pending);
            } else if !answer.applied.is_empty() || !answer.recorded.is_empty() {
                all.migrated += 1;
            } else {
                all.current += 1;
            }
            for (texts, found) in [
                (&answer.recorded, &mut all.recorded),
                (&answer.missing, &mut all.missing),
                (&answer.warnings, &mut all.warnings),
            ] {
                for text in texts {
                    found.entry(text).or_default().push(name);
                }
            }
            for (file, statements) in &answer.destructive {
                let known = all.destructive.entry(file).or_default();
                if statements.len() > known.len() {
                    *known = statements;
                }
            }
        }
        all
    }

    pub fn json(&self, report: &Report<Migrated>, folder: &Folder) -> Value {
        let mut all = report.added_to(json!(self));
        all["format"] = json!(folder.format);
        all["passed_over"] = json!(folder.passed_over);
        all
    }

    pub fn print(&self, report: &Report<Migrated>, is_status: bool) {
        report.print_skipped("migrate it");
        for (warning, names) in &self.warnings {
            eprintln!("warning: {}: {warning}", some_of(names));
        }
        for (file, names) in &self.missing {
            println!(
                "{file} is not in the folder, but is applied in {}",
                some_of(names)
            );
        }
        for (file, names) in &self.recorded {
            println!(
                "{file} is part of the baseline, and does not run in {}",
                some_of(names)
            );
        }
        if is_status {
            for (version, count) in &self.versions {
                println!("{count:>7}  {version}");
            }
        } else {
            for (name, files) in &self.pending {
                println!("{name} lacks {}", json!(files));
            }
            for (file, statements) in &self.destructive {
                println!("{file} drops or deletes:\n  {}", statements.join("\n  "));
            }
        }
        println!(
            "{} migrated, {} already current, {} behind, {} failed, {} not tried",
            self.migrated,
            self.current,
            self.pending.len(),
            report.failed.len(),
            report.remaining
        );
    }
}
