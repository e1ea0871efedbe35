//! One migration file, and the statements that it stands for.

use serde::Deserialize;
use tidegate_engine::statement_gate::{self, Limits};
use tidegate_mysql_server::Script;

use super::{Result, refused};

#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Dialect {
    #[default]
    Sqlite,
    Mysql,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct File {
    pub name: String,
    sql: String,
    /// Drizzle knows its files by this time, in milliseconds.
    pub drizzle_time: Option<i64>,
}

pub(super) struct Plan {
    pub statements: Vec<String>,
    pub is_atomic: bool,
    pub foreign_keys_off: bool,
}

/// Line ends do not count, because Git converts them.
pub(super) fn checksum(text: &str) -> String {
    digest(text.replace("\r\n", "\n").trim())
}

fn digest(text: &str) -> String {
    let hash = tidegate_access::auth::tokens::hash(text);
    hash.map(|byte| format!("{byte:02x}")).concat()
}

/// Returns the first words of a statement in lower case, without comments and punctuation.
pub(super) fn first_words(mut sql: &str) -> Vec<String> {
    let is_letter = |it: char| it.is_alphanumeric() || it == '_';
    let mut words = Vec::new();
    while let Some(first) = sql.chars().next()
        && words.len() < 4
    {
        sql = if let Some(code) = sql.strip_prefix("/*!") {
            code.trim_start_matches(|it: char| it.is_ascii_digit())
        } else if sql.starts_with("--") || first == '#' {
            sql.split_once('\n').map_or("", |it| it.1)
        } else if sql.starts_with("/*") {
            sql.split_once("*/").map_or("", |it| it.1)
        } else if is_letter(first) {
            let rest = sql.trim_start_matches(is_letter);
            words.push(sql[..sql.len() - rest.len()].to_ascii_lowercase());
            rest
        } else {
            &sql[first.len_utf8()..]
        };
    }
    words
}

fn directive(line: &str) -> Option<&str> {
    line.trim_start()
        .strip_prefix("--")?
        .split_whitespace()
        .next()
}

impl File {
    fn text(&self) -> &str {
        self.sql.trim_start_matches('\u{feff}')
    }

    pub fn checksum(&self) -> String {
        checksum(self.text())
    }

    /// Drizzle hashes a file with the line ends that it had then.
    pub fn drizzle_hashes(&self) -> [String; 2] {
        let unix = self.text().replace("\r\n", "\n");
        [digest(&unix), digest(&unix.replace('\n', "\r\n"))]
    }

    /// golang-migrate knows its files by their leading number.
    pub fn number(&self) -> Option<i64> {
        self.name
            .split(|it: char| !it.is_ascii_digit())
            .next()?
            .parse()
            .ok()
    }

    /// dbmate knows its files by their leading digits.
    pub fn dbmate_version(&self) -> Option<&str> {
        let digits = self.name.split(|it: char| !it.is_ascii_digit()).next();
        digits.filter(|_| {
            self.text()
                .lines()
                .any(|it| directive(it) == Some("migrate:up"))
        })
    }

    pub fn plan(&self, dialect: Dialect, limits: &Limits) -> Result<Plan> {
        let (mut up, mut is_up, mut is_atomic) = (String::new(), true, dialect == Dialect::Sqlite);
        for line in self.text().split_inclusive('\n') {
            match directive(line) {
                Some("migrate:up") => {
                    is_up = true;
                    is_atomic &= !line.contains("transaction:false");
                }
                Some("migrate:down") => is_up = false,
                Some("+goose" | "+migrate") => {
                    return Err(refused(
                        "this format is not supported: run its own tool with `tidegate db each`",
                    ));
                }
                _ if is_up => up.push_str(line),
                _ => {}
            }
        }
        let mut plan = Plan {
            statements: Vec::new(),
            is_atomic,
            foreign_keys_off: dialect == Dialect::Sqlite && self.drizzle_time.is_some(),
        };
        for part in up.split("--> statement-breakpoint") {
            let statements = match dialect {
                Dialect::Sqlite => statement_gate::split(part, limits)?,
                Dialect::Mysql => Script::split(part).map_err(|it| refused(it.message))?,
            };
            for sql in statements {
                plan.add(sql)?;
            }
        }
        Ok(plan)
    }
}

impl Plan {
    fn add(&mut self, sql: String) -> Result<()> {
        let words = first_words(&sql);
        let words: Vec<&str> = words
            .iter()
            .map(String::as_str)
            .filter(|it| *it != "main")
            .collect();
        match words[..] {
            ["use", ..] => return Err(refused("USE would leave the database: remove it")),
            _ if !self.is_atomic => self.statements.push(sql),
            ["begin" | "commit" | "end", ..] => {}
            ["rollback", ..] if !words.contains(&"to") => {
                return Err(refused("ROLLBACK would undo the file's record: remove it"));
            }
            ["pragma", "foreign_keys", value] => {
                self.foreign_keys_off |= matches!(value, "off" | "0" | "false" | "no");
            }
            _ => self.statements.push(sql),
        }
        Ok(())
    }
}
