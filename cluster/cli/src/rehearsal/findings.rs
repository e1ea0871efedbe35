//! The problems of a dump and their remedies, for people and for programs.

use mysql_async::ServerError;
use serde::Serialize;

use super::outline::Outline;
use super::script::{Statement, shown};
use super::warnings::{Kind, Warning};
use crate::figures::quantity;
use crate::{Exit, Output, terminal};

const FINDINGS_MAX: usize = 1000;

/// These errors say that a database, a table or a routine does not exist.
const MISSING: [u16; 6] = [1049, 1051, 1146, 1305, 1356, 1824];
/// These errors say that a table lacks a column or a key.
const MISSHAPEN: [u16; 4] = [1054, 1072, 1091, 1136];

#[derive(Default, Serialize)]
pub(super) struct Findings {
    pub statements: u64,
    pub needs_named_databases: bool,
    /// Says why the rest of the file was not read.
    pub stopped: Option<String>,
    refused: Vec<Finding>,
    unchecked: Vec<Place>,
    /// So many stored programs and views have been tried.
    pub programs: u64,
    pub views: u64,
    /// In the order of their lines.
    warnings: Vec<Warning>,
    /// The procedures whose caller needs that role.
    pub needs_schema_role: Vec<String>,
}

#[derive(Serialize)]
struct Place {
    line: usize,
    statement: String,
}

#[derive(Serialize)]
struct Finding {
    #[serde(flatten)]
    place: Place,
    causes: Vec<Cause>,
    /// So many later statements fail because of this one, or in the same way on the same object.
    following: u64,
    #[serde(skip)]
    outline: Outline,
}

#[derive(Serialize)]
pub(super) struct Cause {
    line: usize,
    /// This is empty if the error concerns the whole statement.
    part: String,
    pub code: u16,
    message: String,
    remedy: &'static str,
}

impl Cause {
    pub fn new(line: usize, part: &[u8], error: ServerError) -> Self {
        Self {
            line,
            part: shown(part),
            remedy: remedy(&error),
            code: error.code,
            message: error.message,
        }
    }
}

impl Place {
    fn of(statement: &Statement) -> Self {
        Self {
            line: statement.line,
            statement: shown(&statement.text),
        }
    }
}

impl Finding {
    fn explains(&self, later: &Outline, error: &ServerError) -> bool {
        let own = &self.outline;
        let is_same = !own.name.is_empty() && own.name == later.name;
        match own.verb.as_str() {
            "CREATE" => MISSING.contains(&error.code) && own.is_named_in(&error.message),
            "ALTER" => is_same && MISSHAPEN.contains(&error.code),
            _ => is_same && self.causes.iter().any(|cause| cause.code == error.code),
        }
    }
}

impl Findings {
    pub fn is_full(&self) -> bool {
        self.refused.len() + self.unchecked.len() >= FINDINGS_MAX
    }

    pub fn skip(&mut self, statement: &Statement) {
        self.unchecked.push(Place::of(statement));
    }

    pub fn add(&mut self, statement: &Statement, outline: Outline, causes: Vec<Cause>) {
        self.refused.push(Finding {
            place: Place::of(statement),
            causes,
            following: 0,
            outline,
        });
    }

    /// Counts the error under an earlier finding that explains it. Returns false if there is none.
    pub fn fold(&mut self, outline: &Outline, error: &ServerError) -> bool {
        let Some(earlier) = self
            .refused
            .iter_mut()
            .rfind(|it| it.explains(outline, error))
        else {
            return false;
        };
        earlier.following += 1;
        true
    }

    pub fn warn(&mut self, warning: Warning) {
        let at = self.warnings.partition_point(|it| it.line <= warning.line);
        self.warnings.insert(at, warning);
    }

    pub fn exit(&self, is_strict: bool) -> Exit {
        match self.load_exit() {
            exit if !is_strict || self.warnings.is_empty() || exit == Exit::Failure => exit,
            _ if self.warnings.iter().all(|it| it.kind == Kind::Untried) => Exit::Inconclusive,
            _ => Exit::Failure,
        }
    }

    pub fn load_exit(&self) -> Exit {
        if !self.refused.is_empty() {
            Exit::Failure
        } else if self.stopped.is_some() || !self.unchecked.is_empty() {
            Exit::Inconclusive
        } else {
            Exit::Success
        }
    }

    pub fn print(&self, name: &str, output: Output) {
        let text = match output {
            Output::Json => serde_json::json!(self).to_string(),
            Output::Text => self.lines(name).join("\n"),
        };
        println!("{}", terminal::inert(&text, &std::io::stdout()));
    }

    fn lines(&self, name: &str) -> Vec<String> {
        let mut lines = Vec::new();
        for Finding {
            place,
            causes,
            following,
            ..
        } in &self.refused
        {
            lines.push(format!("{name}:{}: {}", place.line, place.statement));
            for cause in causes {
                if !cause.part.is_empty() {
                    lines.push(format!("  line {}: {}", cause.line, cause.part));
                }
                lines.push(format!(
                    "    error {}: {}\n    {}",
                    cause.code, cause.message, cause.remedy
                ));
            }
            if *following > 0 {
                lines.push(format!("  Later statements that fail with it: {following}"));
            }
        }
        for Place { line, statement } in &self.unchecked {
            lines.push(format!("{name}:{line}: {statement}"));
            lines.push("    The check runs no client command and reads no other file. Put the statements into the dump.".to_owned());
        }
        lines.extend(self.warnings.iter().map(|it| it.text(name)));
        lines.extend(self.stopped.clone());
        if !self.needs_schema_role.is_empty() {
            lines.push(format!(
                "These procedures create, alter or drop tables, so their caller needs a token with `--role schema`: {}.",
                self.needs_schema_role.join(", ")
            ));
        }
        if self.needs_named_databases {
            lines.push(
                "The dump creates a database: run `tidegate db enable` before the load.".to_owned(),
            );
        }
        lines.push(match self.load_exit() {
            Exit::Success => format!("The dump loads: all {} statements pass.", self.statements),
            Exit::Failure => {
                "The dump does not load. Correct these statements, and check it again.".to_owned()
            }
            _ => "Nothing was refused, but a part of the dump was not checked.".to_owned(),
        });
        if self.programs + self.views > 0 || !self.warnings.is_empty() {
            lines.push(format!(
                "The check has tried {} and {}, and has {}.",
                quantity(self.programs, "stored program", "stored programs"),
                quantity(self.views, "view", "views"),
                quantity(self.warnings.len() as u64, "warning", "warnings"),
            ));
        }
        lines
    }
}

fn remedy(error: &ServerError) -> &'static str {
    let has = |words: &str| error.message.contains(words);
    match error.code {
        1235 if has("PARTITION") => "Remove the PARTITION BY clause; the table keeps all its rows.",
        1235 if has("EVENT") => {
            "Dump with --skip-events, and run the event's statements from a scheduler."
        }
        1235 if has("GRANT") || has(" USER") => {
            "Remove the statement, and give access with `tidegate token create`."
        }
        1235 if has("the type") => "Change the column to a string or number type, and dump again.",
        1235 => "Remove or rewrite it; see \"Unsupported features\" in docs/mysql.md.",
        1064 => {
            "Check that the file is complete, and that a stored program stands between DELIMITER lines."
        }
        1049 => "Dump with --databases, or remove the name of the database.",
        1115 | 1273 => "Convert it to utf8mb4, and dump again.",
        1300 | 1366 => {
            "Correct the value, or dump with --hex-blob and --default-character-set=utf8mb4."
        }
        1062 | 1452 | 3819 => "Correct the rows or the constraint, and dump again.",
        1041 | 1153 | 3170 => {
            "Dump with a smaller --net-buffer-length; see \"Statement limits\" in docs/mysql.md."
        }
        1021 | 1114 => "Set TMPDIR to a directory with room for the loaded data.",
        code if MISSING.contains(&code) => {
            "Add the missing object before this line; routines need --routines."
        }
        _ => "Correct the statement; see \"Differences from MySQL\" in docs/mysql.md.",
    }
}
