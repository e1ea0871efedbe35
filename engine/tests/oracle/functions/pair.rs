//! A node beside C SQLite, and the tally of their answers.

use std::collections::BTreeMap;

use tidegate_engine::Value;
use tidegate_testing::cases::Cases;
use tidegate_testing::sizes::repeat;

use super::chains::{Given, Outcome, ask};
use super::exceptions;
use crate::answer::Answer;
use crate::node::Node;

/// Differences that are printed for one function: the shortest ones.
const SHOWN: usize = 4;

/// The statements around one call.
#[derive(Default)]
pub struct Trial {
    pub name: String,
    pub is_compared: bool,
    /// All values that the function receives.
    pub args: Vec<Given>,
    /// With their parameters. The answer is the first error, or else the rows of the last.
    pub statements: Vec<(String, Vec<Given>)>,
    pub cleanup: Option<&'static str>,
}

#[derive(Default)]
struct Count {
    calls: u64,
    has_run: bool,
    differences: u64,
    shown: Vec<String>,
}

pub struct Pair {
    pub seed: u64,
    pub cases: Cases,
    node: Node,
    sqlite: rusqlite::Connection,
    counts: BTreeMap<String, Count>,
    /// The number of differences with a known cause, and the functions that had them.
    excepted: BTreeMap<&'static str, BTreeMap<String, u64>>,
}

pub fn sqlite() -> rusqlite::Connection {
    rusqlite::Connection::open_in_memory().expect("memory")
}

impl Pair {
    pub fn new() -> Self {
        let mut pair = Self {
            seed: 0,
            cases: Cases::default(),
            node: Node::new(),
            sqlite: sqlite(),
            counts: BTreeMap::new(),
            excepted: BTreeMap::new(),
        };
        pair.create_tables();
        pair
    }

    fn create_tables(&mut self) {
        for sql in super::places::TABLES {
            self.ours(sql, &[]).expect(sql);
            self.theirs(sql, &[]).expect(sql);
        }
    }

    pub fn ours(&mut self, sql: &str, params: &[Given]) -> Outcome {
        let row = |row: Vec<Value>| row.into_iter().map(to_given).collect();
        match self
            .node
            .ask_with(sql, params.iter().map(to_value).collect())
        {
            Answer::Rows(rows) => Ok(rows.into_iter().map(row).collect()),
            other => Err(other.told()),
        }
    }

    pub fn theirs(&mut self, sql: &str, params: &[Given]) -> Outcome {
        ask(&self.sqlite, sql, params)
    }

    /// True once a call has reached the function, or the gate has refused the function.
    pub fn has_run(&self, name: &str) -> bool {
        self.counts.get(name).is_some_and(|count| count.has_run)
    }

    /// Runs a query with a column for each trial, and then those trials whose columns differ. An error tells nothing.
    pub fn run_batch(&mut self, sql: &str, trials: &[Trial]) {
        let params: Vec<Given> = trials.iter().flat_map(|trial| trial.args.clone()).collect();
        let Ok(theirs) = self.theirs(sql, &params) else {
            self.cases.skipped += trials.len() as u64;
            return;
        };
        let ours = self.ours(sql, &params).unwrap_or_default().concat();
        for (index, trial) in trials.iter().enumerate() {
            match ours.get(index) == theirs[0].get(index) {
                true => {
                    self.counts.entry(trial.name.clone()).or_default().calls += 1;
                    self.cases.compared += 1;
                }
                false => self.run(trial),
            }
        }
    }

    pub fn run(&mut self, trial: &Trial) {
        let ours = self.outcome(trial, Self::ours);
        let theirs = trial.is_compared.then(|| self.outcome(trial, Self::theirs));
        let count = self.counts.entry(trial.name.clone()).or_default();
        count.calls += 1;
        count.has_run |= match &ours {
            Ok(_) => true,
            Err(message) => !trial.is_compared && !is_misuse(message),
        };
        let cause = match &theirs {
            _ if self.node.is_spent => None,
            Some(theirs) if theirs.as_ref().ok() != ours.as_ref().ok() => {
                exceptions::cause(trial, &ours, theirs)
            }
            Some(_) => {
                self.cases.compared += 1;
                return;
            }
            None => {
                self.cases.skipped += 1;
                return;
            }
        };
        match cause {
            Some(cause) => {
                self.cases.excused += 1;
                let functions = self.excepted.entry(cause).or_default();
                *functions.entry(trial.name.clone()).or_default() += 1;
            }
            None => {
                let (seed, script) = (repeat(self.seed), trial.script());
                let (ours, theirs) = (told(&ours), theirs.as_ref().map(told).unwrap_or_default());
                count.differences += 1;
                count.shown.push(format!(
                    "  {script:.1500} -- {seed}\n    ours   {ours:.400}\n    SQLite {theirs:.400}"
                ));
                count.shown.sort_by_key(String::len);
                count.shown.truncate(SHOWN);
            }
        }
        if self.node.is_spent {
            (self.node, self.sqlite) = (Node::new(), sqlite());
            self.create_tables();
        }
    }

    fn outcome(&mut self, trial: &Trial, ask: fn(&mut Self, &str, &[Given]) -> Outcome) -> Outcome {
        let mut statements = trial.statements.iter();
        let outcome = statements.try_fold(Vec::new(), |_, (sql, params)| ask(self, sql, params));
        if let Some(sql) = trial.cleanup {
            ask(self, sql, &[]).ok();
        }
        outcome
    }

    /// Prints the tally, and returns the number of differences without a known cause.
    pub fn report(&self) -> u64 {
        for (name, count) in self
            .counts
            .iter()
            .filter(|(_, count)| count.differences > 0)
        {
            let shown = count.shown.join("\n");
            println!(
                "{name}: {} of {} differ\n{shown}",
                count.differences, count.calls
            );
        }
        for (cause, functions) in &self.excepted {
            println!("{cause}: {functions:?}");
        }
        let calls: u64 = self.counts.values().map(|count| count.calls).sum();
        let differences = self.counts.values().map(|count| count.differences).sum();
        println!(
            "{calls} calls of {} functions, {differences} differences",
            self.counts.len()
        );
        differences
    }
}

impl Trial {
    pub fn script(&self) -> String {
        let statements = self
            .statements
            .iter()
            .map(|(sql, params)| match params.len() {
                0 => format!("{sql};"),
                _ => format!("{sql}; /* {} */", literals(params)),
            });
        statements.collect::<Vec<_>>().join(" ")
    }
}

/// True for the error of a call that never got to the function.
fn is_misuse(message: &str) -> bool {
    let signs = [
        "no such",
        "number of arguments",
        "syntax error",
        "misuse",
        "WITHIN GROUP",
    ];
    signs.iter().any(|sign| message.contains(sign))
}

fn literals(values: &[Given]) -> String {
    values
        .iter()
        .map(Given::literal)
        .collect::<Vec<_>>()
        .join(", ")
}

fn told(outcome: &Outcome) -> String {
    match outcome {
        Ok(rows) => rows
            .iter()
            .map(|row| literals(row))
            .collect::<Vec<_>>()
            .join(" | "),
        Err(message) => message.clone(),
    }
}

fn to_value(given: &Given) -> Value {
    match given.clone() {
        Given::Null => Value::Null,
        Given::Integer(number) => Value::Integer(number),
        Given::Real(number) => Value::Real(number),
        Given::Text(text) | Given::Json(text) => Value::Text(text),
        Given::Blob(bytes) => Value::Blob(bytes),
    }
}

fn to_given(value: Value) -> Given {
    match value {
        Value::Null => Given::Null,
        Value::Integer(number) => Given::Integer(number),
        Value::Real(number) => Given::Real(number),
        Value::Text(text) => Given::Text(text),
        Value::Blob(bytes) => Given::Blob(bytes),
    }
}
