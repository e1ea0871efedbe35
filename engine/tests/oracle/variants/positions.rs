//! The positions in which a query can stand within another statement.
//!
//! The table `probe` receives rows that the query returns and rows that its LIMIT cuts off, so that IN is true for some
//! of them and false for others. Whatever writes is a trial (see `Question::run`), which ends by reading the table.

use tidegate_engine::Value;
use tidegate_engine::names::quote;

use crate::answer::Answer;
use crate::generator::Rng;
use crate::script::{Question, Table};
use crate::sqlite::Sqlite;
use crate::words;

/// The columns of `probe` for values. A wider query stands only where `probe` is not needed.
const WIDTH_MAX: usize = 16;
/// The most rows that `probe` takes from an answer.
const ROWS_MAX: usize = 8;

/// Returns the table `probe`, which is empty between trials.
pub fn probe(rng: &mut Rng) -> Table {
    let types = ["", "", "", "INTEGER", "TEXT"];
    let values = (1..=WIDTH_MAX).map(|at| (format!("p{at}"), rng.pick(&types).to_owned()));
    Table {
        name: "probe".into(),
        columns: values.chain([("mark".into(), String::new())]).collect(),
        rules: Vec::new(),
        options: "",
        rows: Vec::new(),
    }
}

/// A query, and what the statements around it must know.
pub struct Positions<'q> {
    query: &'q str,
    names: Vec<String>,
    /// The query determines which row comes first.
    has_first_row: bool,
    /// The columns of `probe` that correspond to those of the query.
    columns: String,
    /// The start of a trial, which fills `probe`.
    fill: String,
}

impl<'q> Positions<'q> {
    pub fn of(query: &'q str, sqlite: &Sqlite) -> Self {
        let rows_of = |answer| match answer {
            Answer::Rows(rows) => rows,
            _ => Vec::new(),
        };
        let (answer, names) = sqlite.ask_named(&Question::plain(query));
        let mut rows = rows_of(answer);
        let has_first_row = words::is_ordered(query) || rows.len() < 2;
        rows.truncate(ROWS_MAX);
        if let Some(all) = words::without_limit(query) {
            let all = rows_of(sqlite.ask(&Question::plain(all)));
            rows.extend(all.into_iter().take(ROWS_MAX));
        }
        rows.extend([Value::Null, Value::Integer(2)].map(|value| vec![value; names.len()]));
        let rows = list(
            rows.iter()
                .map(|row| format!("({})", list(row.iter().map(literal)))),
        );
        let columns = list((1..=names.len()).map(|at| format!("p{at}")));
        Self {
            fill: format!("BEGIN; INSERT INTO probe ({columns}) VALUES {rows}"),
            query,
            names,
            has_first_row,
            columns,
        }
    }

    /// Returns a statement or a trial for each position.
    pub fn all(&self, tables: &[Table], rng: &mut Rng) -> Vec<String> {
        let mut all = self.as_table(rng);
        if self.names.len() <= WIDTH_MAX {
            all.extend(self.in_expressions(rng));
            all.extend(self.in_writes(rng));
            all.push(self.in_write_of(&rng.pick(tables), rng));
        }
        all
    }

    fn as_table(&self, rng: &mut Rng) -> Vec<String> {
        let query = self.query;
        let how = rng.pick(&["", "", "MATERIALIZED ", "NOT MATERIALIZED "]);
        vec![
            format!("SELECT * FROM ({query}) AS nested"),
            format!("WITH nested AS {how}({query}) SELECT * FROM nested"),
            format!("BEGIN; CREATE VIEW nested AS {query}; SELECT * FROM nested"),
        ]
    }

    fn in_expressions(&self, rng: &mut Rng) -> Vec<String> {
        let Self {
            query,
            columns,
            fill,
            ..
        } = self;
        let mut test = |test: &str| match rng.below(5) {
            0 => format!(
                "{fill}; CREATE VIEW nested AS SELECT {columns} FROM probe WHERE {test}; SELECT * FROM nested"
            ),
            1 | 2 => format!("{fill}; SELECT {columns}, {test} AS found FROM probe"),
            _ => format!("{fill}; SELECT {columns} FROM probe WHERE {test}"),
        };
        vec![
            test(&self.membership(columns, "IN")),
            test(&self.membership(columns, "NOT IN")),
            test(&self.existence()),
            match (self.has_first_row, self.names.len()) {
                (true, 1) => format!("SELECT ({query}) AS first"),
                // SQLite leaves the affinity of a compound's columns open.
                (true, _) if !words::is_compound(query) && !skips_distinct_rows(query) => {
                    test(&format!("({columns}) IS ({query})"))
                }
                _ => format!("SELECT (SELECT count(*) FROM ({query})) AS counted"),
            },
        ]
    }

    fn in_writes(&self, rng: &mut Rng) -> Vec<String> {
        let Self {
            query,
            columns,
            fill,
            ..
        } = self;
        let mut writes = vec![
            format!("INSERT INTO probe ({columns}) {query}"),
            format!("DELETE FROM probe WHERE {}", self.condition(columns, rng)),
            format!(
                "UPDATE probe SET mark = 1 WHERE {}",
                self.condition(columns, rng)
            ),
        ];
        writes.push(format!(
            "CREATE TRIGGER nested AFTER INSERT ON probe WHEN new.mark BEGIN {}; END; INSERT INTO probe (mark) VALUES (2)",
            rng.pick(&writes)
        ));
        let trial = |write| format!("{fill}; {write}; SELECT {columns}, mark FROM probe");
        writes.iter().map(trial).collect()
    }

    /// Deletes from a table of the schema, which the query itself may read.
    fn in_write_of(&self, table: &Table, rng: &mut Rng) -> String {
        let columns = table.columns.iter().cycle().take(self.names.len());
        let row = list(columns.map(|(name, _)| name.clone()));
        let (name, condition) = (quote(&table.name), self.condition(&row, rng));
        format!("BEGIN; DELETE FROM {name} WHERE {condition}; SELECT * FROM {name}")
    }

    fn condition(&self, row: &str, rng: &mut Rng) -> String {
        let query = self.query;
        match rng.below(8) {
            0 => format!("NOT {}", self.existence()),
            1 | 2 => self.membership(row, "NOT IN"),
            // A column that lost its name in the subquery could mean one of the written table.
            3 | 4 if self.names.len() < 4 && !words::is_compound(query) => {
                let names = list(self.names.iter().map(|name| quote(name)));
                format!("({row}) IN (SELECT {names} FROM ({query}) AS nested)")
            }
            _ => self.membership(row, "IN"),
        }
    }

    /// SQLite 3.51 turns an inner EXISTS into a join, and counts the rows of that join for an OFFSET unless it sorts them.
    fn existence(&self) -> String {
        let query = self.query;
        match words::has_any(query, &["offset"]) && words::has_any(query, &["exists"]) {
            true => format!("EXISTS (SELECT * FROM ({query}))"),
            false => format!("EXISTS ({query})"),
        }
    }

    /// In triggers, and where NULL differs from false, the gate takes at most three columns before IN.
    fn membership(&self, row: &str, operator: &str) -> String {
        let Self { query, columns, .. } = self;
        match Vec::from_iter(row.split(", "))[..] {
            [only] => format!("{only} {operator} ({query})"),
            [first, _, _, _, ..] => format!(
                "{first} {operator} (WITH wide ({columns}) AS ({query}) SELECT p1 FROM wide)"
            ),
            // Beside NULL, the gate reads the compound as a table, whose affinities SQLite leaves open.
            _ if words::is_compound(query) => format!(
                "({row}) {operator} ({query}) AND {} NOTNULL",
                row.replace(',', " ||")
            ),
            _ => format!("({row}) {operator} ({query})"),
        }
    }
}

/// If the OFFSET of such a query skips every row, SQLite may still not compare a row value with NULLs.
fn skips_distinct_rows(query: &str) -> bool {
    words::has_any(query, &["distinct"]) && words::has_any(query, &["offset"])
}

fn list(items: impl Iterator<Item = String>) -> String {
    Vec::from_iter(items).join(", ")
}

fn literal(value: &Value) -> String {
    match value {
        Value::Integer(number) => number.to_string(),
        Value::Real(number) if number.is_finite() => format!("{number:.2}"),
        Value::Null | Value::Real(_) => "NULL".into(),
        Value::Text(text) => format!("'{}'", text.replace('\'', "''")),
        Value::Blob(bytes) => format!("x'{}'", hex::encode(bytes)),
    }
}
