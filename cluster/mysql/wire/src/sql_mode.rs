//! The values of `sql_mode`. Each is honoured, has nothing to act on here, or is refused.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::{Modes, MysqlError};
use tidegate_sql::Value;

use super::literals::{Rules, Slot, Statement};

/// What a session begins with.
pub const DEFAULT: &str = "ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,\
                           ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION";

/// The accepted modes in the order in which servers print them, each with the combination mode that includes it.
const ACCEPTED: [(&str, Option<&str>); 20] = [
    ("REAL_AS_FLOAT", Some("ANSI")),
    ("PIPES_AS_CONCAT", Some("ANSI")),
    ("ANSI_QUOTES", Some("ANSI")),
    ("IGNORE_SPACE", Some("ANSI")),
    ("ONLY_FULL_GROUP_BY", None),
    ("NO_UNSIGNED_SUBTRACTION", None),
    ("NO_DIR_IN_CREATE", None),
    ("ANSI", None),
    ("NO_AUTO_VALUE_ON_ZERO", None),
    ("NO_BACKSLASH_ESCAPES", None),
    ("STRICT_TRANS_TABLES", Some("TRADITIONAL")),
    ("STRICT_ALL_TABLES", Some("TRADITIONAL")),
    ("NO_ZERO_IN_DATE", Some("TRADITIONAL")),
    ("NO_ZERO_DATE", Some("TRADITIONAL")),
    ("ALLOW_INVALID_DATES", None),
    ("ERROR_FOR_DIVISION_BY_ZERO", Some("TRADITIONAL")),
    ("TRADITIONAL", None),
    // MySQL 8 refuses a dump that has this mode, so TRADITIONAL does not add it as in MariaDB.
    ("NO_AUTO_CREATE_USER", None),
    ("HIGH_NOT_PRECEDENCE", None),
    ("NO_ENGINE_SUBSTITUTION", Some("TRADITIONAL")),
];

/// What a value of `sql_mode` means.
#[derive(Debug, Clone, Copy)]
pub struct SqlMode {
    /// For the translator.
    pub modes: Modes,
    /// For the scanner.
    pub rules: Rules,
}

impl Default for SqlMode {
    fn default() -> Self {
        Self::of(DEFAULT)
    }
}

impl SqlMode {
    /// Reads what a client sets. The text is what `@@sql_mode` shows from then on: clients look for ANSI_QUOTES in
    /// it, so combination modes are spelled out.
    pub fn read(text: &str) -> Result<(Self, String), MysqlError> {
        let asked = || text.split(',').map(str::trim).filter(|w| !w.is_empty());
        let is_known = |word: &str| ACCEPTED.iter().any(|(m, _)| m.eq_ignore_ascii_case(word));
        if let Some(word) = asked().find(|word| !is_known(word)) {
            let message = format!(
                "Variable 'sql_mode' can't be set to the value of '{word:.64}' (this server does not have that mode)"
            );
            return Err(MysqlError::of(errors::WRONG_VALUE_FOR_VAR, message));
        }
        let has = |name: &str| asked().any(|word| word.eq_ignore_ascii_case(name));
        let set = ACCEPTED.iter();
        let set = set.filter(|(name, within)| has(name) || within.is_some_and(has));
        let text = set.map(|(name, _)| *name).collect::<Vec<_>>().join(",");
        Ok((Self::of(&text), text))
    }

    fn of(text: &str) -> Self {
        let has = |name: &str| text.split(',').any(|word| word == name);
        Self {
            // In a shape `||` always concatenates: the scanner writes OR for its other meaning.
            modes: Modes {
                pipes_as_concat: true,
                ..Modes::read(text)
            },
            rules: Rules {
                latin1: false,
                ansi_quotes: has("ANSI_QUOTES"),
                no_escapes: has("NO_BACKSLASH_ESCAPES"),
                pipes_as_or: !has("PIPES_AS_CONCAT"),
                high_not: has("HIGH_NOT_PRECEDENCE"),
                real_as_float: has("REAL_AS_FLOAT"),
                invalid_dates: has("ALLOW_INVALID_DATES"),
            },
        }
    }
}

/// ALLOW_INVALID_DATES promises to store February 31, and a column would take the zero date for it. So a write with
/// such a value is refused in that mode; all others mean the same with it and without.
pub fn check_dates(rules: Rules, statement: &Statement, given: &[Value]) -> Result<(), MysqlError> {
    let begins =
        |verb: &&str| super::words::verb_of(&statement.shape).is_some_and(|it| it.is(verb));
    if !rules.invalid_dates || !["INSERT", "REPLACE", "UPDATE"].iter().any(begins) {
        return Ok(());
    }
    let literals = statement.slots.iter().filter_map(|slot| match slot {
        Slot::Literal(value, _) => Some(value),
        _ => None,
    });
    let mut texts = literals.chain(given).filter_map(Value::as_text);
    match texts.find(|text| is_past_its_month(text) == Some(true)) {
        Some(text) => Err(MysqlError::unsupported(&format!(
            "storing the date {text} (ALLOW_INVALID_DATES)"
        ))),
        None => Ok(()),
    }
}

/// For a text that is a date, with or without a time: whether its month has fewer days.
fn is_past_its_month(text: &str) -> Option<bool> {
    let is_of_a_date = |byte: u8| byte.is_ascii_digit() || b"-/:. T".contains(&byte);
    if text.len() > 26 || !text.bytes().all(is_of_a_date) {
        return None;
    }
    let mut parts = text.split(['-', '/', ' ', 'T']).map(str::parse::<u16>);
    let mut part = || parts.next()?.ok();
    let (year, month, day) = (part()?, part()?, part()?);
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let days = match month {
        2 => 28 + u16::from(is_leap),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    };
    Some(day > days && day <= 31)
}
