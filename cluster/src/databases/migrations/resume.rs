//! Decides whether a new session can finish a file as the interrupted session would have (ADR 412).
//!
//! Only settings and variables that were given constants can be restored. Everything else that the earlier statements may
//! have left in their session counts as lost, until a later statement sets it again.

use std::collections::BTreeSet;

use tidegate_databases::migration_text::tokens::tokens;
use tidegate_front::error::WireError;

use super::file::{Plan, in_transaction};
use super::{Result, refused};

const LAST_ID: [&str; 4] = [
    "last_insert_id()",
    "last_insert_rowid()",
    "@@last_insert_id",
    "@@identity",
];
/// Every statement may change these values.
const COUNTERS: [&str; 7] = [
    "row_count()",
    "found_rows()",
    "changes()",
    "total_changes()",
    "@@warning_count",
    "@@error_count",
    "@@timestamp",
];
const PURE_FUNCTIONS: &str = "concat concat_ws replace if ifnull coalesce lower upper trim cast convert unhex select database";
const VARYING_WORDS: &str = "from for current_timestamp current_date current_time current_user localtime localtimestamp \
    utc_timestamp utc_date utc_time";
/// A stored program or a prepared statement may change these settings without naming them with `@@`.
const SETTINGS: &str = "time_zone foreign_key_checks sql_mode group_concat_max_len autocommit";

/// How a file goes on.
#[derive(Default)]
pub(super) struct Resumption {
    /// So many statements have run.
    pub done: usize,
    /// These of them run again, to restore the session.
    pub repeated: Vec<usize>,
    /// These later ones may run only once the new session has generated an id.
    pub readers_of_id: BTreeSet<usize>,
}

/// The tokens of a statement. A function is one token, such as `now()`, and a setting has no scope.
struct Words(Vec<String>);

struct Losses {
    /// A statement that has one of these tokens reads something that is lost.
    names: BTreeSet<String>,
    /// These lost settings affect any statement.
    settings: BTreeSet<String>,
    /// The stored programs, any of which a statement may run.
    programs: Words,
    /// The strings that EXECUTE may run.
    strings: Words,
}

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

pub(super) fn lost(index: usize, what: &str) -> WireError {
    refused(format!(
        "statement {} depends on `{what}`, which was lost when the file was interrupted: set or create it again \
         after the statements that have run, or write its value in its place",
        index + 1
    ))
}

impl Resumption {
    pub fn of(plan: &Plan, done: usize, programs: &str) -> Result<Self> {
        let mut resumption = Self {
            done,
            ..Self::default()
        };
        if done == 0 {
            return Ok(resumption);
        }
        let (mut losses, mut had_id) = (Losses::new(plan, programs), false);
        let all = Vec::from_iter(
            plan.statements
                .iter()
                .map(|it| Words::of(it, plan.is_mysql)),
        );
        for (index, is_inside) in in_transaction(&plan.statements[..done]).enumerate() {
            let words = &all[index];
            let is_spent = (words.has("transaction") && !words.has("session")
                || words.has("insert_id"))
                && all[index..done].iter().any(|it| it.verb() != "set");
            let is_repeated = match words.verb() {
                "set" if losses.is_constant(words) => !is_spent,
                "pragma" => words.is_lasting_pragma() && !(is_inside && words.has("foreign_keys")),
                _ => {
                    losses.lose(words);
                    had_id |= losses.names.contains(LAST_ID[0]);
                    false
                }
            };
            if is_repeated {
                losses.regain(words);
                resumption.repeated.push(index);
            }
        }
        for (index, words) in all.iter().enumerate().skip(done) {
            if let Some(what) = losses.needed_by(words) {
                return Err(lost(index, what));
            }
            if had_id && LAST_ID.iter().any(|it| words.has(it)) {
                resumption.readers_of_id.insert(index);
            }
            losses.regain(words);
        }
        Ok(resumption)
    }
}

impl Words {
    fn of(sql: &str, is_mysql: bool) -> Self {
        let mut all: Vec<String> = Vec::new();
        for token in tokens(sql, is_mysql) {
            if token == "("
                && all.len() > 1
                && let Some(name) = all
                    .last_mut()
                    .filter(|it| it.starts_with(|it: char| it.is_alphanumeric() || it == '_'))
            {
                name.push_str("()");
            }
            all.push(token.replace("@@session.", "@@").replace("@@local.", "@@"));
        }
        Self(all)
    }

    /// Reads the contents of strings as statements too.
    fn within(text: &str) -> Self {
        let blanks = ["\\n", "\\r", "\\t", "\\", "'", "\"", "#", "--", "/*"];
        Self::of(
            &blanks
                .iter()
                .fold(text.to_owned(), |text, it| text.replace(it, " ")),
            true,
        )
    }

    fn at(&self, index: usize) -> &str {
        self.0.get(index).map_or("", String::as_str)
    }

    fn verb(&self) -> &str {
        self.at(0)
    }

    fn has(&self, word: &str) -> bool {
        self.0.iter().any(|it| it == word)
    }

    fn is_lasting_pragma(&self) -> bool {
        let others = "user_version application_id foreign_key_check defer_foreign_keys";
        !self
            .0
            .iter()
            .any(|it| is_among(others, it.trim_end_matches("()")))
    }

    fn may_run_programs(&self) -> bool {
        match self.verb() {
            "create" => self.has("table") && self.has("select"),
            "set" => self.has("("),
            verb => !is_among(
                "alter drop rename begin start commit prepare deallocate lock unlock",
                verb,
            ),
        }
    }

    /// Returns the places of the variables and settings that are certainly assigned.
    fn targets(&self) -> BTreeSet<usize> {
        // Any other SELECT may find no row, and then its variable keeps its value.
        if self.verb() == "select"
            && is_among("count() min() max() sum()", self.at(1))
            && !self
                .0
                .iter()
                .any(|it| is_among("group having limit over over()", it))
        {
            return (1..self.0.len())
                .filter(|at| self.at(at - 1) == "into")
                .collect();
        }
        let (mut found, mut depth, mut is_due) = (BTreeSet::new(), 0, true);
        for (index, word) in self.0.iter().enumerate().filter(|_| self.verb() == "set") {
            match word.as_str() {
                "(" => depth += 1,
                ")" => depth -= 1,
                "," => is_due |= depth == 0,
                "=" | ":" if std::mem::take(&mut is_due) => found.extend([index - 1]),
                _ => {}
            }
        }
        found
    }

    /// Returns the user variables that may be assigned. In a program, `=` may belong to a SET.
    fn assigned(&self, is_program: bool) -> Vec<String> {
        let (mut found, mut receives) = (Vec::new(), false);
        for (index, word) in self.0.iter().enumerate() {
            let next = self.at(index + 1);
            match word.as_str() {
                "call" | "load" | "diagnostics" => receives = true,
                "into" => receives |= next.starts_with('@'),
                ";" => receives = false,
                "from" => receives &= self.verb() != "select",
                _ if !word.starts_with('@') || word.starts_with("@@") => {}
                _ if receives || next == ":" || is_program && next == "=" => {
                    found.push(word.clone())
                }
                _ => {}
            }
        }
        found
    }

    /// Returns the names of the temporary tables and prepared statements that are created.
    fn created(&self) -> Vec<String> {
        let start = |index: usize| match self.at(index) {
            "prepare" if self.at(index + 2) == "from" => Some(index + 1),
            "create" | "replace" if is_among("temp temporary", self.at(index + 1)) => {
                Some(index + 3)
            }
            "table" | "exists"
                if self.verb() == "create"
                    && self.at(index + 1) == "temp"
                    && self.at(index + 2) == "." =>
            {
                Some(index + 3)
            }
            _ => None,
        };
        let name = |start: usize| {
            self.0
                .iter()
                .skip(start)
                .find(|it| !is_among("if not exists", it))
        };
        let names = (0..self.0.len()).filter_map(start).filter_map(name);
        names
            .map(|it| it.trim_end_matches("()").to_owned())
            .collect()
    }

    /// Returns the settings that a program may change.
    fn settings(&self) -> Vec<String> {
        let set = self
            .0
            .windows(2)
            .filter(|it| it[1] == "=" && (it[0].starts_with("@@") || is_among(SETTINGS, &it[0])));
        set.map(|it| variable(&it[0])).collect()
    }
}

/// Returns the token by which the target of a SET is read.
fn variable(target: &str) -> String {
    format!(
        "{}{target}",
        if target.starts_with('@') { "" } else { "@@" }
    )
}

impl Losses {
    fn new(plan: &Plan, stored: &str) -> Self {
        let (mut programs, mut strings) = (Words::within(stored), Words(Vec::new()));
        for sql in &plan.statements {
            let words = Words::of(sql, plan.is_mysql);
            match words.verb() {
                "create"
                    if words
                        .0
                        .iter()
                        .any(|it| is_among("trigger procedure function", it)) =>
                {
                    programs.0.extend(Words::within(&format!("; {sql}")).0);
                }
                "set" | "select" | "prepare" | "execute" => {
                    let quoted = sql.find(['\'', '"']).map_or("", |at| &sql[at..]);
                    strings.0.extend(Words::within(&format!("; {quoted}")).0);
                }
                _ => {}
            }
        }
        let names = COUNTERS.map(str::to_owned).into();
        Self {
            names,
            settings: BTreeSet::new(),
            programs,
            strings,
        }
    }

    fn is_constant(&self, set: &Words) -> bool {
        let varies = |word: &String| match word.strip_suffix("()") {
            Some(function) => !is_among(PURE_FUNCTIONS, function),
            None => is_among(VARYING_WORDS, word),
        };
        !set.0.iter().any(varies) && self.read_by(set).is_none()
    }

    fn is_lost(&self, word: &str) -> bool {
        self.names.contains(word) || self.names.contains(word.trim_end_matches("()"))
    }

    fn read_by<'a>(&self, words: &'a Words) -> Option<&'a str> {
        let (targets, created) = (words.targets(), words.created());
        let is_read = |at: &usize| {
            !targets.contains(at)
                && !created
                    .iter()
                    .any(|it| it == words.at(*at).trim_end_matches("()"))
        };
        (0..words.0.len())
            .filter(is_read)
            .map(|at| words.at(at))
            .find(|it| self.is_lost(it))
    }

    fn needed_by<'a>(&'a self, words: &'a Words) -> Option<&'a str> {
        if words.verb() == "drop" && words.has("temporary") && words.has("exists") {
            return None;
        }
        let in_programs = || {
            // A program that has written reads its own counters.
            let mut has_written = false;
            let found = self.programs.0.iter().enumerate().find(|(at, word)| {
                has_written &= !is_among("body trigger procedure function", word);
                has_written |= *word == "insert" && self.programs.at(at + 1) != "on";
                self.is_lost(word) && !(has_written && word.ends_with("()"))
            });
            found
                .map(|it| it.1.as_str())
                .filter(|_| words.may_run_programs())
        };
        self.read_by(words)
            .or_else(|| {
                self.settings
                    .first()
                    .map(String::as_str)
                    .filter(|_| words.verb() != "set")
            })
            .or_else(|| {
                self.read_by(&self.strings)
                    .filter(|_| words.verb() == "execute")
            })
            .or_else(in_programs)
    }

    /// Notes what a statement that is not repeated may have left in its session.
    fn lose(&mut self, words: &Words) {
        let mut gone = Vec::from_iter(words.targets().into_iter().map(|at| variable(words.at(at))));
        gone.extend([words.assigned(false), words.created()].concat());
        let hidden = [
            (&self.programs, words.may_run_programs()),
            (&self.strings, words.verb() == "execute"),
        ];
        for (program, _) in hidden.iter().filter(|it| it.1) {
            gone.extend(
                [
                    program.assigned(true),
                    program.created(),
                    program.settings(),
                ]
                .concat(),
            );
        }
        if words.may_run_programs() {
            self.names.extend(LAST_ID.map(str::to_owned));
        }
        if is_among("drop deallocate", words.verb()) && (words.has("table") || words.has("prepare"))
        {
            self.names.retain(|it| !words.has(it));
        }
        self.settings
            .extend(gone.iter().filter(|it| it.starts_with("@@")).cloned());
        self.names.extend(gone);
    }

    /// Notes what a statement of the new session certainly sets.
    fn regain(&mut self, words: &Words) {
        let targets = words.targets().into_iter().map(|at| variable(words.at(at)));
        for name in targets.chain(words.created().into_iter().filter(|_| !words.has("exists"))) {
            self.names.remove(&name);
            self.settings.remove(&name);
        }
        self.names
            .retain(|name| match (words.verb(), name.as_str()) {
                ("insert" | "replace" | "update" | "delete", "row_count()" | "changes()")
                | ("select", "found_rows()") => false,
                ("insert" | "replace", name) => !LAST_ID.contains(&name),
                _ => true,
            });
    }
}
