//! One migration file, and the statements that it stands for.

use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_databases::migration_text::directives::{directive, placeholder};
use tidegate_databases::migration_text::markers::{Markers, UpPart};
use tidegate_databases::migration_text::tokens::{first_words, on_one_line, tokens};
use tidegate_databases::migration_text::undoing::is_named_like_undo;
use tidegate_databases::migration_text::{Format, digits_of};
use tidegate_engine::statement_gate::{self, Limits};
use tidegate_mysql_server::Script;

use super::{Order, Result, refused};

/// A dry run shows so many statements of a file, and counts the rest.
const SHOWN_MAX: usize = 100;

#[derive(Clone, Copy, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub(super) enum Dialect {
    #[default]
    Sqlite,
    Mysql,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub(super) struct File {
    pub name: String,
    sql: String,
    /// Drizzle knows its files by this time, in milliseconds.
    pub drizzle_time: Option<i64>,
    /// The caller vouches that the file is meant to run as it is, whatever its name and its comments resemble.
    #[serde(default)]
    pub plain: bool,
}

pub(super) struct Plan {
    pub statements: Vec<String>,
    pub is_atomic: bool,
    pub is_mysql: bool,
    /// Foreign keys are on when the session begins.
    pub begins_with_keys: bool,
    /// The caller or the file's head switches them on, which lets DROP TABLE cascade.
    pub asks_for_keys: bool,
    /// This says for each statement whether foreign keys are on.
    pub keys: Vec<bool>,
    /// This says the same of a tool that begins with the other setting. It equals `keys` when the caller has chosen a setting.
    pub other_keys: Vec<bool>,
    /// The caller has chosen this foreign key setting.
    chosen_keys: Option<bool>,
}

/// Line ends do not count, because Git converts them.
fn checksum(text: &str) -> String {
    digest(text.replace("\r\n", "\n").trim())
}

fn digest(text: &str) -> String {
    let hash = tidegate_access::auth::tokens::hash(text);
    hash.map(|byte| format!("{byte:02x}")).concat()
}

pub(super) fn verb(sql: &str) -> String {
    first_words(sql).into_iter().next().unwrap_or_default()
}

/// Returns the value to which a statement sets `PRAGMA foreign_keys`.
fn keys_set_by(sql: &str) -> Option<bool> {
    pragma_set_by("foreign_keys", sql)
}

pub(super) fn pragma_set_by(pragma: &str, sql: &str) -> Option<bool> {
    let words = first_words(sql);
    match Vec::from_iter(words.iter().map(String::as_str).filter(|it| *it != "main"))[..] {
        ["pragma", name, value] if name == pragma => {
            Some(!matches!(value, "off" | "0" | "false" | "no"))
        }
        _ => None,
    }
}

/// Tells for each statement whether it stands inside one of the file's own transactions.
pub(super) fn in_transaction(statements: &[String]) -> impl Iterator<Item = bool> {
    statements.iter().scan(false, |is_inside, sql| {
        match verb(sql).as_str() {
            "begin" => *is_inside = true,
            "commit" | "end" => *is_inside = false,
            _ => *is_inside &= !is_rollback(sql),
        }
        Some(*is_inside)
    })
}

pub(super) fn is_rollback(sql: &str) -> bool {
    verb(sql) == "rollback" && !first_words(sql).iter().any(|it| it == "to")
}

/// Returns the setting of each statement in a SQLite session that begins with `on`, and obeys the PRAGMAs.
fn keys_in_sqlite(statements: &[String], mut on: bool) -> Vec<bool> {
    let mut keys = Vec::new();
    for (sql, is_inside) in statements.iter().zip(in_transaction(statements)) {
        on = keys_set_by(sql).filter(|_| !is_inside).unwrap_or(on);
        keys.push(on);
    }
    keys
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
        digits_of(&self.name).parse().ok()
    }

    /// dbmate knows its files by their leading digits.
    pub fn dbmate_version(&self) -> Option<&str> {
        Markers::of(self.text(), Format::Dbmate)
            .has_up
            .then(|| digits_of(&self.name))
    }

    /// Tells whether the file has anything to run, so that a record without statements shows a baseline.
    pub fn has_statements(&self, format: Option<Format>) -> bool {
        let up = UpPart::of(self.text(), format.unwrap_or(Format::Plain));
        up.map_or(true, |up| {
            tokens(&up.sql, false).any(|it| {
                matches!(
                    it.as_str(),
                    "create" | "alter" | "drop" | "insert" | "update" | "delete"
                )
            })
        })
    }

    fn check_name(&self, order: &Order) -> Result<()> {
        let is_named_freely = match order.format {
            Some(Format::Plain) => self.dbmate_version().is_none(),
            Some(Format::Prisma | Format::Drizzle) => self.number().is_none(),
            Some(format) => !Markers::of(self.text(), format).has_up,
            None => false,
        };
        let names = order.files.iter().map(|it| it.name.as_str());
        if is_named_freely && !self.plain && is_named_like_undo(&self.name, names) {
            return Err(refused(format!(
                "the file is named like an undo file: move it out of the folder, or pass --plain-file {} to run it",
                self.name
            )));
        }
        Ok(())
    }

    pub fn plan(&self, order: &Order, limits: &Limits) -> Result<Plan> {
        self.check_name(order)?;
        let is_mysql = order.dialect == Dialect::Mysql;
        let up = UpPart::of(self.text(), order.format.unwrap_or(Format::Plain)).map_err(refused)?;
        if let Some(marker) = up.undo_marker(is_mysql).filter(|_| !self.plain) {
            return Err(refused(format!(
                "`{marker:.80}` looks like the start of an undo part, but is no marker of this folder's format: correct \
                 it, or name the format with --format. If the statements after it are meant to run, pass --plain-file {}",
                self.name
            )));
        }
        if matches!(order.format, None | Some(Format::Plain)) && !self.plain {
            self.check_text(&up.sql, is_mysql)?;
        }
        let mut all = Vec::new();
        for part in up.sql.split("--> statement-breakpoint") {
            all.extend(match order.dialect {
                Dialect::Sqlite => statement_gate::split(part, limits)?,
                Dialect::Mysql => Script::split(part).map_err(|it| refused(it.message))?,
            });
        }
        let mut plan = Plan {
            statements: Vec::new(),
            is_atomic: up.wants_transaction && !is_mysql,
            is_mysql,
            begins_with_keys: order
                .foreign_keys
                .unwrap_or(is_mysql || self.drizzle_time.is_none()),
            asks_for_keys: order.foreign_keys == Some(true)
                || (all.iter().take_while(|it| verb(it) == "pragma"))
                    .any(|it| keys_set_by(it) == Some(true)),
            keys: Vec::new(),
            other_keys: Vec::new(),
            chosen_keys: order.foreign_keys,
        };
        let keys = plan.keys_for(&all, order);
        let other_keys = match is_mysql || order.foreign_keys.is_some() {
            true => keys.clone(),
            false => plan.opposite_of(&keys, &all, order),
        };
        for (index, sql) in all.into_iter().enumerate() {
            if plan.keeps(&sql)? {
                plan.statements.push(sql);
                plan.keys.push(keys[index]);
                plan.other_keys.push(other_keys[index]);
            }
        }
        plan.begins_with_keys &= !plan.is_atomic || !plan.keys.contains(&false);
        Ok(plan)
    }

    fn check_text(&self, sql: &str, is_mysql: bool) -> Result<()> {
        let (found, what) = match (directive(sql, is_mysql), placeholder(sql, is_mysql)) {
            (Some(comment), _) => (
                comment.to_owned(),
                "a directive of another tool, which Tidegate would ignore",
            ),
            (None, Some(name)) => (name, "a placeholder, which Tidegate would not replace"),
            (None, None) => return Ok(()),
        };
        Err(refused(format!(
            "`{found:.80}` looks like {what}: run that tool with `tidegate db each`, or pass --plain-file {} to run the \
             file as it is",
            self.name
        )))
    }
}

/// Returns the setting of each statement of one transaction that begins with the keys on, and obeys the PRAGMAs.
fn keys_from_on(all: &[String], order: &Order) -> Vec<bool> {
    // Drizzle switches the keys on again after the first of several rebuilds.
    let stays_off = order.format == Some(Format::Drizzle);
    let follow = |on: &mut bool, sql: &String| {
        *on = keys_set_by(sql).unwrap_or(*on) && (*on || !stays_off);
        Some(*on)
    };
    all.iter().scan(true, follow).collect()
}

impl Plan {
    fn keys_for(&self, all: &[String], order: &Order) -> Vec<bool> {
        if !self.is_atomic {
            return keys_in_sqlite(all, self.begins_with_keys);
        }
        if order.foreign_keys == Some(true) {
            return keys_from_on(all, order);
        }
        let mut settings = all.iter().filter_map(|it| keys_set_by(it));
        vec![self.begins_with_keys && settings.all(|on| on); all.len()]
    }

    /// No folder says with which setting its tool was run, so each file is also tried with the other.
    fn opposite_of(&self, keys: &[bool], all: &[String], order: &Order) -> Vec<bool> {
        match (self.is_atomic, keys.contains(&true)) {
            (false, _) => keys_in_sqlite(all, !self.begins_with_keys),
            // Inside a tool's transaction, a PRAGMA cannot switch the keys on.
            (true, true) => vec![false; all.len()],
            (true, false) => keys_from_on(all, order),
        }
    }

    fn keeps(&self, sql: &str) -> Result<bool> {
        match verb(sql).as_str() {
            "use" => Err(refused("USE would leave the database: remove it")),
            _ if !self.is_atomic => Ok(true),
            "begin" | "commit" | "end" => Ok(false),
            _ if is_rollback(sql) => {
                Err(refused("ROLLBACK would undo the file's record: remove it"))
            }
            _ => Ok(keys_set_by(sql).is_none()),
        }
    }

    /// Returns the checksum of the first `count` statements, and of the foreign key setting if one is chosen.
    pub fn checksum_of(&self, count: usize) -> String {
        self.checksum_with(count, self.chosen_keys)
    }

    pub fn checksum_with(&self, count: usize, keys: Option<bool>) -> String {
        let plain = checksum(&self.statements[..count].join("\n"));
        match keys {
            Some(on) => digest(&format!("{plain} {on}")),
            None => plain,
        }
    }

    /// Tells whether any statement has this word outside its strings and comments.
    pub fn mentions(&self, word: &str) -> bool {
        self.statements
            .iter()
            .flat_map(|it| tokens(it, self.is_mysql))
            .any(|it| it == word)
    }

    /// Returns the beginnings of the statements that drop, delete or replace, after the first `done` ones.
    pub fn destructive(&self, done: usize) -> Vec<String> {
        let destroys = |sql: &&String| {
            let all = Vec::from_iter(tokens(sql, self.is_mysql));
            let has = |pair: [&str; 2]| all.windows(2).any(|it| it == pair);
            match verb(sql).as_str() {
                "drop" | "delete" | "truncate" | "replace" => true,
                "alter" => all.iter().any(|it| it == "drop"),
                "create" => has(["replace", "table"]),
                _ => has(["or", "replace"]) || has(["replace", "into"]) || has([")", "delete"]),
            }
        };
        let mut found = self.statements.iter().skip(done).filter(destroys);
        let shown = found.by_ref().take(SHOWN_MAX);
        let mut shown =
            Vec::from_iter(shown.map(|it| format!("{:.200}", on_one_line(it, self.is_mysql))));
        if let more @ 1.. = found.count() {
            shown.push(format!("and {more} more"));
        }
        shown
    }
}
