//! Sums up the answers of all databases.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Value, json};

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
    pub pending: BTreeMap<&'a str, &'a Value>,
    versions: BTreeMap<&'a str, usize>,
    recorded: Databases<'a>,
    missing: Databases<'a>,
    warnings: Databases<'a>,
    destructive: BTreeMap<&'a str, Vec<&'a str>>,
}

pub(super) fn texts(array: &Value) -> impl Iterator<Item = &str> {
    array
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
}

pub(super) fn some_of(names: &[&str]) -> String {
    match names.split_at(NAMED_MAX.min(names.len())) {
        (all, []) => all.join(", "),
        (first, rest) => format!("{} and {} more", first.join(", "), rest.len()),
    }
}

impl<'a> Summary<'a> {
    pub fn of(report: &'a Report) -> Self {
        let mut all = Self::default();
        for (name, answer) in &report.done {
            *all.versions
                .entry(answer["version"].as_str().unwrap_or("(none)"))
                .or_default() += 1;
            if answer["pending"][0].is_string() {
                all.pending.insert(name, &answer["pending"]);
            } else if answer["applied"][0].is_string() || answer["recorded"][0].is_string() {
                all.migrated += 1;
            } else {
                all.current += 1;
            }
            for (key, found) in [
                ("recorded", &mut all.recorded),
                ("missing", &mut all.missing),
                ("warnings", &mut all.warnings),
            ] {
                for text in texts(&answer[key]) {
                    found.entry(text).or_default().push(name);
                }
            }
            for (file, statements) in answer["destructive"].as_object().into_iter().flatten() {
                let known = all.destructive.entry(file).or_default();
                if texts(statements).count() > known.len() {
                    *known = texts(statements).collect();
                }
            }
        }
        all
    }

    pub fn json(&self, report: &Report, folder: &Folder) -> Value {
        let mut all = report.added_to(json!(self));
        all["format"] = json!(folder.format);
        all["passed_over"] = json!(folder.passed_over);
        all
    }

    pub fn print(&self, report: &Report, is_status: bool) {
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
                println!("{name} lacks {files}");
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
