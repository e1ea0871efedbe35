//! Statements that the session answers itself, read into what they ask for.
//!
//! They are about the session and its transactions, never about tables. A question such as `SELECT
//! @@version, DATABASE()` is one too: it is read here where nothing else stands in it.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::Value;

use super::control;
use super::literals::{Slot, Statement};
use super::words::{Kind, Word, each_word, words};

/// Most words of a SET, and most items of a question.
const WORDS_MAX: usize = 4_000;

/// What a session is told.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SessionCommand {
    /// A transaction begins; one that is open is committed.
    Begin {
        /// READ ONLY or READ WRITE, if it says either.
        read_only: Option<bool>,
        /// WITH CONSISTENT SNAPSHOT.
        snapshot: bool,
    },
    /// It ends; another one begins behind it if asked for.
    End {
        /// With a COMMIT.
        keeps: bool,
        /// AND CHAIN.
        chain: bool,
        /// RELEASE: the connection ends.
        release: bool,
    },
    /// `SAVEPOINT x`.
    Savepoint(String),
    /// `ROLLBACK TO x`.
    RollbackTo(String),
    /// `RELEASE SAVEPOINT x`.
    Release(String),
    /// Another database.
    Use(String),
    /// `LOCK TABLES`: WRITE or READ.
    Lock {
        /// Their names as they are written, each with true for WRITE.
        tables: Vec<(String, bool)>,
        /// `WAIT n`; 0 for NOWAIT.
        wait_s: Option<u64>,
    },
    /// `FLUSH TABLES … WITH READ LOCK` or `FOR EXPORT`.
    ReadLock,
    /// `UNLOCK TABLES`.
    Unlock,
    /// Values for variables, one after the other.
    Set(Vec<Assignment>),
    /// Values of variables and of the session.
    Ask(Vec<Item>),
    /// `SHOW WARNINGS` and `SHOW ERRORS`.
    Warnings {
        /// ERRORS.
        only_errors: bool,
        /// Rows to skip.
        offset: usize,
        /// The most rows.
        limit: usize,
    },
    /// `SHOW [FULL] PROCESSLIST`.
    Processes {
        /// With whole statements.
        is_full: bool,
    },
    /// `KILL [QUERY | CONNECTION] id`.
    Kill {
        /// The expression for the session's number.
        id: String,
        /// QUERY.
        only_statement: bool,
    },
}

/// How a transaction begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Begin {
    /// It may write, and waits for its turn now.
    #[default]
    Write,
    /// WITH CONSISTENT SNAPSHOT: it reads for long, and others write meanwhile.
    Snapshot,
    /// READ ONLY.
    Read,
}

/// One value that is set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assignment {
    /// `@x` or the name of a system variable; `names` stands for the three of a character set.
    pub name: String,
    /// For all sessions of the server, which nobody may.
    pub is_global: bool,
    /// What is set, as it is written.
    pub value: String,
}

/// One item of a question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    /// The name of its column.
    pub name: String,
    /// What it asks for.
    pub asks: Asked,
}

/// What can be asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Asked {
    /// The variable at this place among the statement's slots.
    Variable(String),
    /// `VERSION()` and the like, in capitals.
    Function(String),
}

/// Functions that the session answers.
const FUNCTIONS: [&str; 11] = [
    "VERSION",
    "DATABASE",
    "SCHEMA",
    "USER",
    "CURRENT_USER",
    "SESSION_USER",
    "SYSTEM_USER",
    "CONNECTION_ID",
    "LAST_INSERT_ID",
    "FOUND_ROWS",
    "ROW_COUNT",
];

impl SessionCommand {
    /// Reads a statement; `None` for one about tables.
    pub fn read(statement: &Statement) -> Result<Option<Self>, MysqlError> {
        let sql = &statement.shape;
        let mut all = each_word(sql);
        let Some(first) = &all.next() else {
            return Ok(None);
        };
        if first.is("SET") {
            return set(sql).map(Some);
        }
        if first.is("SELECT") {
            return Ok(all.next().and_then(|it| ask(statement, it)).map(Self::Ask));
        }
        if first.is("SHOW") {
            return show(sql);
        }
        if first.is("KILL") {
            return kill(sql).map(Some);
        }
        control::read(sql, first)
    }
}

/// Error 1064, for a statement that cannot be read from here on.
pub fn syntax_error(rest: &str) -> MysqlError {
    let near: String = rest.chars().take(80).collect();
    let message = format!("You have an error in your SQL syntax near '{near}'");
    MysqlError::of(errors::PARSE_ERROR, message)
}

/// MariaDB's HARD and SOFT make no difference: nothing is left half done either way.
fn kill(sql: &str) -> Result<SessionCommand, MysqlError> {
    let all = words(sql, 4);
    let mut rest = &all[1..];
    let mut take = |wanted: &str| {
        let is_next = rest.first().is_some_and(|word| word.is(wanted));
        rest = &rest[usize::from(is_next)..];
        is_next
    };
    let _ = take("HARD") || take("SOFT");
    let only_statement = !take("CONNECTION") && take("QUERY");
    let id = rest.first().ok_or_else(|| syntax_error(""))?;
    Ok(SessionCommand::Kill {
        id: sql[id.at..].to_owned(),
        only_statement,
    })
}

fn show(sql: &str) -> Result<Option<SessionCommand>, MysqlError> {
    let is_list = |what: &Word<'_>| what.is("WARNINGS") || what.is("ERRORS");
    match &words(sql, 7)[..] {
        [_, what] if what.is("PROCESSLIST") => {
            Ok(Some(SessionCommand::Processes { is_full: false }))
        }
        [_, full, what] if full.is("FULL") && what.is("PROCESSLIST") => {
            Ok(Some(SessionCommand::Processes { is_full: true }))
        }
        [_, what, rest @ ..] if is_list(what) => {
            let number =
                |word: &Word<'_>| word.text.parse().map_err(|_| syntax_error(&sql[word.at..]));
            let (offset, limit) = match rest {
                [] => (0, usize::MAX),
                [word, ..] if !word.is("LIMIT") => return Err(syntax_error(&sql[word.at..])),
                [_, limit] => (0, number(limit)?),
                [_, offset, word, limit] if word.is(",") => (number(offset)?, number(limit)?),
                [_, limit, word, offset] if word.is("OFFSET") => (number(offset)?, number(limit)?),
                [other, ..] => return Err(syntax_error(&sql[other.at..])),
            };
            Ok(Some(SessionCommand::Warnings {
                only_errors: what.is("ERRORS"),
                offset,
                limit,
            }))
        }
        [_, count, open, all, close, what]
            if count.is("COUNT")
                && open.is("(")
                && all.is("*")
                && close.is(")")
                && is_list(what) =>
        {
            let name = match what.is("ERRORS") {
                true => "@@session.error_count",
                false => "@@session.warning_count",
            };
            Ok(Some(SessionCommand::Ask(vec![Item {
                name: name.into(),
                asks: Asked::Variable(name.into()),
            }])))
        }
        _ => Ok(None),
    }
}

/// `SET a = 1, @b = 'x'`, `SET NAMES x COLLATE y`, `SET TRANSACTION …`.
fn set(sql: &str) -> Result<SessionCommand, MysqlError> {
    let all = words(sql, WORDS_MAX);
    if all.len() == WORDS_MAX {
        return Err(MysqlError::of(errors::PARSE_ERROR, "this SET is too long"));
    }
    if let Some((scope, rest)) = transaction(&all[1..]) {
        return control::characteristics(sql, rest, scope).map(SessionCommand::Set);
    }
    let mut parts = vec![];
    let (mut depth, mut start) = (0_i32, 1);
    for (at, word) in all.iter().enumerate() {
        depth += i32::from(word.is("(")) - i32::from(word.is(")"));
        if depth == 0 && word.is(",") {
            parts.push(&all[start..at]);
            start = at + 1;
        }
    }
    parts.push(&all[start.min(all.len())..]);
    let assignments = parts.into_iter().map(|part| assignment(sql, part));
    let assignments: Result<Vec<_>, _> = assignments.collect();
    Ok(SessionCommand::Set(
        assignments?.into_iter().flatten().collect(),
    ))
}

fn assignment(sql: &str, mut part: &[Word<'_>]) -> Result<Vec<Assignment>, MysqlError> {
    let near = part.first().map_or("", |word| &sql[word.at..]);
    let wrong = || syntax_error(near);
    let first = part.first().ok_or_else(wrong)?;
    let one = |name: &str, value: &str| Assignment {
        name: name.to_owned(),
        is_global: false,
        value: value.to_owned(),
    };
    let is = |at: usize, word: &str| part.get(at).is_some_and(|found| found.is(word));
    let charset = match () {
        () if first.is("NAMES") || first.is("CHARSET") => part.get(1..),
        () if is(1, "SET") && (first.is("CHARACTER") || first.is("CHAR")) => part.get(2..),
        () => None,
    };
    match charset {
        Some([charset]) => return Ok(vec![one("names", charset.text)]),
        Some([charset, collate, collation]) if collate.is("COLLATE") => {
            let collation = one("collation_connection", collation.text);
            return Ok(vec![one("names", charset.text), collation]);
        }
        Some(_) => return Err(wrong()),
        None => {}
    }
    let scoped = ["SESSION", "LOCAL", "GLOBAL", "PERSIST", "PERSIST_ONLY"];
    let scope = scoped
        .iter()
        .position(|scope| first.is(scope) && !is(1, "=") && !is(1, ":="));
    let is_global = scope.is_some_and(|scope| scope > 1);
    if scope.is_some() {
        part = &part[1..];
    }
    let [name, equals, value, ..] = part else {
        return Err(wrong());
    };
    if !equals.is("=") && !equals.is(":=") || first.is("PASSWORD") {
        return Err(wrong());
    }
    let end = part.last().map_or(value.end(), Word::end);
    let written = name.name();
    Ok(vec![Assignment {
        is_global: is_global || written.to_ascii_lowercase().starts_with("@@global."),
        value: sql[value.at..end].to_owned(),
        name: written,
    }])
}

/// Of `SET [scope] TRANSACTION …`: how a variable of that scope begins, and the words that follow.
fn transaction<'a, 'b>(words: &'b [Word<'a>]) -> Option<(&'static str, &'b [Word<'a>])> {
    match words {
        [word, rest @ ..] if word.is("TRANSACTION") => Some(("@@", rest)),
        [scope, word, rest @ ..] if word.is("TRANSACTION") => match () {
            () if scope.is("SESSION") || scope.is("LOCAL") => Some(("", rest)),
            () if scope.is("GLOBAL") => Some(("@@global.", rest)),
            () => None,
        },
        _ => None,
    }
}

/// `None` where anything else is asked for.
fn ask(statement: &Statement, first: Word<'_>) -> Option<Vec<Item>> {
    let sql = &statement.shape;
    // Nearly every SELECT is about tables, which its first item tells.
    let asks = matches!(statement.slots.first(), Some(Slot::Variable(_))) && first.is("?");
    if !asks && !FUNCTIONS.iter().any(|function| first.is(function)) {
        return None;
    }
    let all = words(sql, WORDS_MAX);
    let mut rest = all.get(1..).filter(|_| all.len() < WORDS_MAX)?;
    let (mut items, mut slots) = (Vec::new(), statement.slots.iter());
    loop {
        let (first, behind) = rest.split_first()?;
        let (name, asks, behind) = if first.is("?") {
            let Slot::Variable(written) = slots.next()? else {
                return None;
            };
            (written.clone(), Asked::Variable(written.clone()), behind)
        } else {
            let [open, close, behind @ ..] = behind else {
                return None;
            };
            let function = first.text.to_ascii_uppercase();
            let is_known = FUNCTIONS.contains(&function.as_str()) && open.is("(") && close.is(")");
            let name = is_known.then(|| sql[first.at..close.end()].to_owned())?;
            (name, Asked::Function(function), behind)
        };
        let (alias, behind) = alias(behind);
        items.push(Item {
            name: alias.unwrap_or(name),
            asks,
        });
        match behind {
            [] => return Some(items),
            [comma, more @ ..] if comma.is(",") => rest = more,
            [limit, _] if limit.is("LIMIT") && is_one(slots.next()) => return Some(items),
            _ => return None,
        }
    }
}

fn is_one(slot: Option<&Slot>) -> bool {
    matches!(slot, Some(Slot::Literal(Value::Integer(1), _)))
}

fn alias<'a, 'b>(rest: &'b [Word<'a>]) -> (Option<String>, &'b [Word<'a>]) {
    match rest {
        [word, name, rest @ ..] if word.is("AS") => (Some(name.name()), rest),
        [name, rest @ ..] if name.kind != Kind::Mark && !name.is("LIMIT") && !name.is("FROM") => {
            (Some(name.name()), rest)
        }
        _ => (None, rest),
    }
}

#[cfg(test)]
#[path = "session_commands_tests.rs"]
mod tests;
