//! The result of a comparison, for people and for programs.

use serde::Serialize;
use serde_json::json;

use super::buckets::{Difference, Differences};
use super::layout::Object;
use crate::figures::quantity;
use crate::{Output, counted, terminal};

/// People are shown so many rows of a table.
const PRINTED_MAX: usize = 10;

const OF_TABLES: &str = "rows, columns, keys, checks";
const OF_DATABASE: &str =
    "views, routines, triggers, the database's collation, time_zone and sql_mode";
const NEVER: &str = "AUTO_INCREMENT counters, names of keys, comments, engines, partitions, definers, users and the bodies of events";

pub(super) struct Report {
    /// No `--table` has narrowed the comparison.
    pub is_whole: bool,
    pub rounds_floats: bool,
    pub tables: Vec<TableReport>,
    pub missing: Vec<Object>,
    pub extra: Vec<Object>,
    pub warnings: Vec<Warning>,
}

#[derive(Serialize)]
pub(super) struct TableReport {
    pub table: String,
    pub equal: bool,
    pub source_rows: u64,
    pub copy_rows: u64,
    pub key: Vec<String>,
    pub missing_columns: Vec<String>,
    pub extra_columns: Vec<String>,
    #[serde(flatten)]
    pub differences: Differences,
    /// A FLOAT differs, perhaps because a dump has rounded it.
    #[serde(skip)]
    pub may_be_rounded: bool,
}

impl Report {
    pub fn is_equal(&self) -> bool {
        self.missing.is_empty()
            && self.extra.is_empty()
            && self.tables.iter().all(|table| table.equal)
    }

    pub fn print(&self, output: Output) {
        let Self {
            tables,
            missing,
            extra,
            warnings,
            ..
        } = self;
        let warnings = Vec::from_iter(warnings.iter().map(|it| it.text.clone()));
        let [compared, not_compared] = self.scope();
        match output {
            Output::Json => println!(
                "{}",
                json!({"equal": self.is_equal(), "tables": tables, "missing": missing, "extra": extra, "warnings": warnings,
                    "compared": compared, "not_compared": not_compared})
            ),
            Output::Text => println!(
                "{}",
                terminal::inert(
                    &[
                        warnings.clone(),
                        self.lines(),
                        vec![format!(
                            "Compared: {compared}.\nNot compared: {not_compared}."
                        )]
                    ]
                    .concat()
                    .join("\n"),
                    &std::io::stdout()
                )
            ),
        }
    }

    /// Returns what has been compared, and what has not.
    fn scope(&self) -> [String; 2] {
        let digits = if self.rounds_floats {
            "the last digits of FLOAT values, "
        } else {
            ""
        };
        match self.is_whole {
            true => [
                format!("{OF_TABLES}, {OF_DATABASE}"),
                format!("{digits}{NEVER}"),
            ],
            false => [
                OF_TABLES.to_owned(),
                format!("other tables, {OF_DATABASE}, {digits}{NEVER}"),
            ],
        }
    }

    fn lines(&self) -> Vec<String> {
        if self.is_equal() {
            let rows = self.tables.iter().map(|table| table.source_rows).sum();
            let size = counted(self.tables.len(), rows);
            return vec![match self.warnings.len() {
                0 => format!("The copy equals the source: {size}."),
                count => format!(
                    "The copy has the rows of the source: {size}. See the {} above.",
                    quantity(count as u64, "warning", "warnings")
                ),
            }];
        }
        let unequal = Vec::from_iter(self.tables.iter().filter(|table| !table.equal));
        let mut lines = Vec::from_iter(unequal.iter().flat_map(|table| table.lines()));
        lines.extend(
            self.missing
                .iter()
                .map(|Object { kind, name }| format!("The copy lacks the {kind} {name}.")),
        );
        lines.extend(
            self.extra
                .iter()
                .map(|Object { kind, name }| format!("Only the copy has the {kind} {name}.")),
        );
        if self
            .missing
            .iter()
            .any(|it| matches!(&*it.kind, "procedure" | "function"))
        {
            lines.push(
                "A dump holds procedures and functions only if it is taken with --routines."
                    .to_owned(),
            );
        }
        if unequal.iter().any(|table| table.may_be_rounded) {
            lines.push("A dump rounds a FLOAT to six digits. Make the column a DOUBLE before the dump, or accept that with --round-floats.".to_owned());
        }
        let all = self.tables.len();
        lines.push(format!("The copy differs from the source. Of the tables that both have, {} of {all} are equal.", all - unequal.len()));
        lines
    }
}

impl TableReport {
    fn lines(&self) -> Vec<String> {
        let Differences {
            changed,
            missing,
            extra,
            counted_all,
            rows,
        } = &self.differences;
        let mut lines = vec![format!(
            "{}: {}{changed} changed, {missing} missing, {extra} extra ({} in the source, {} in the copy)",
            self.table,
            if *counted_all { "" } else { "at least " },
            quantity(self.source_rows, "row", "rows"),
            self.copy_rows
        )];
        lines.extend(
            self.missing_columns
                .iter()
                .map(|name| format!("  missing  column {name}")),
        );
        lines.extend(
            self.extra_columns
                .iter()
                .map(|name| format!("  extra    column {name}")),
        );
        lines.extend(rows.iter().take(PRINTED_MAX).map(|row| self.line_of(row)));
        if rows.len() > PRINTED_MAX {
            lines.push(format!(
                "  With --output json, {} rows are listed.",
                rows.len()
            ));
        }
        lines.push(String::new());
        lines
    }

    fn line_of(&self, row: &Difference) -> String {
        let parts = self
            .key
            .iter()
            .zip(&row.key)
            .map(|(name, value)| match value {
                None => format!("{name} IS NULL"),
                Some(number) if number.parse::<f64>().is_ok() || number.starts_with("0x") => {
                    format!("{name} = {number}")
                }
                Some(text) => format!("{name} = '{text}'"),
            });
        let line = format!("  {:<8} {}", row.kind, Vec::from_iter(parts).join(", "));
        match row.columns.is_empty() {
            true => line,
            false => format!("{line}: {}", row.columns.join(", ")),
        }
    }
}

/// This concerns something other than rows.
pub(super) struct Warning {
    pub text: String,
    /// The comparison cannot tell whether the two differ.
    pub is_doubt: bool,
}

impl Warning {
    pub fn doubt(text: String) -> Self {
        Self {
            text,
            is_doubt: true,
        }
    }
}
