//! What a session knows of itself: `@@x`.
//!
//! The first five round trips of each WordPress page set and read such values. They are answered from
//! memory and never reach the engine: where `SET sql_mode` takes a write lock, pages die of it.
//!
//! Each variable says what setting it does. Some change how statements are read or run; some are taken
//! without effect, because nothing here depends on them; the others are facts, and refuse.

use std::time::Duration;

use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::zones::Zone;
use tidegate_mysql_schema::types::{Modes, MysqlError};
use tidegate_sql::Value;

use super::charsets;
use super::known_variables::{KNOWN, Rule, known};
use super::literals::Rules;
use super::sql_mode::SqlMode;
use super::time_limit;

/// Longest value of one, in bytes.
const VALUE_BYTES_MAX: usize = 2 << 10;

/// How fresh reads must be. The server checks its values.
pub const FRESHNESS: &str = "tidegate_freshness";

/// MySQL's default for `lock_wait_timeout`, a year. It stands for no limit of its own.
const TABLE_LOCK_WAIT_DEFAULT: &str = "31536000";

/// The variables of one session.
#[derive(Debug, Clone)]
pub struct Variables {
    /// The variables that a session or the configuration can set, sorted by name.
    system: Vec<(String, String)>,
    mode: SqlMode,
    zone: Zone,
    usual: Usual,
    has_freshness: bool,
}

/// What every statement asks for. Finding these by name was the largest of the server's own costs.
#[derive(Debug, Clone, Copy, Default)]
pub struct Usual {
    /// Each statement commits by itself.
    pub autocommit: bool,
    /// Transactions only read, unless they say otherwise.
    pub read_only: bool,
    /// Foreign keys are checked.
    pub foreign_key_checks: bool,
    /// How long a client may be silent.
    pub wait_timeout_s: u64,
    /// What the client has set for the time, since 1970.
    pub timestamp_us: Option<i64>,
    /// `tidegate_transactions` is `concurrent`.
    pub is_concurrent: bool,
    /// `innodb_lock_wait_timeout`.
    pub lock_wait: Duration,
    /// `lock_wait_timeout`, unless it has its default.
    pub table_lock_wait: Option<Duration>,
    /// `group_concat_max_len`, unless it is beyond any length.
    pub concat_bytes_max: Option<i64>,
    /// `sql_select_limit`.
    pub select_limit: Option<i64>,
    /// `sql_safe_updates`.
    pub has_safe_updates: bool,
    /// `max_join_size`, unless `sql_big_selects` lifts it.
    pub examined_rows_max: Option<i64>,
    /// `max_execution_time`.
    pub select_time_max: Option<Duration>,
    /// MariaDB's `max_statement_time`.
    pub statement_time_max: Option<Duration>,
    /// `long_query_time`.
    pub slow_from: Duration,
    /// `character_set_client` is latin1.
    pub sends_latin1: bool,
    /// `character_set_results` is latin1.
    pub reads_latin1: bool,
    /// `character_set_client` is binary.
    pub sends_bytes: bool,
    /// `character_set_results` is binary.
    pub reads_bytes: bool,
    /// `sql_mode` has NO_UNSIGNED_SUBTRACTION.
    pub subtracts_signed: bool,
    /// `default_storage_engine` is not InnoDB.
    pub has_other_engine: bool,
}

impl Variables {
    /// As a session begins, with those values that the configuration gives.
    pub fn new(given: &[(&str, String)]) -> Self {
        let system = KNOWN.iter().filter_map(|&(name, default, rule)| {
            let given = given.iter().find(|it| it.0 == name).map(|it| it.1.as_str());
            // The translation of VERSION() reads its variable.
            let value = given.or((rule.is_settable() || name == "version").then_some(default))?;
            Some((name.to_owned(), value.to_owned()))
        });
        let mut variables = Self {
            system: system.collect(),
            mode: SqlMode::default(),
            zone: Zone::Fixed(0),
            usual: Usual::default(),
            has_freshness: false,
        };
        variables.read_usual();
        variables
    }

    /// Those that every statement asks for.
    pub fn usual(&self) -> Usual {
        self.usual
    }

    /// Returns those that a session or the configuration can set.
    pub fn all(&self) -> &[(String, String)] {
        &self.system
    }

    /// Those that a session can set, as far as they differ from their built-in values.
    pub fn settings(&self) -> Vec<(String, String)> {
        let set = self.system.iter().filter(|(name, value)| {
            known(name).is_some_and(|(_, usual, rule)| rule.is_settable() && value != usual)
        });
        set.cloned().collect()
    }

    /// Replaces its [settings](Self::settings).
    pub fn restore(&mut self, settings: Vec<(String, String)>) -> Result<(), MysqlError> {
        for (name, _) in self.settings() {
            self.set(&name, None)?;
        }
        settings
            .into_iter()
            .try_for_each(|(name, value)| self.set(&name, Some(&value.into())))
    }

    /// Returns all variables as SHOW VARIABLES prints them: a switch is ON or OFF.
    pub fn shown(&self) -> Vec<(String, String)> {
        let shown = KNOWN.iter().map(|&(name, default, rule)| {
            let value = self.system(name).unwrap_or(default);
            let value = match switch(value).filter(|_| rule.is_switch()) {
                Some("1") => "ON",
                Some(_) => "OFF",
                None => value,
            };
            (name.to_owned(), value.to_owned())
        });
        shown.collect()
    }

    /// Takes the database's default, which is not the session's to set.
    pub fn set_database_charset(&mut self, (charset, collation): (String, String)) {
        for (name, value) in [
            ("character_set_database", charset),
            ("collation_database", collation),
        ] {
            if let Some(at) = self.place(name) {
                self.system[at].1 = value;
            }
        }
    }

    /// What `sql_mode` changes about statements,
    pub fn modes(&self) -> Modes {
        self.mode.modes
    }

    /// and about strings.
    pub fn rules(&self) -> Rules {
        Rules {
            latin1: self.usual.sends_latin1,
            ..self.mode.rules
        }
    }

    /// The session's time zone.
    pub fn zone(&self) -> &Zone {
        &self.zone
    }

    /// Its name, unless its times are those of UTC.
    pub fn zone_name(&self) -> Option<&str> {
        (!self.zone.is_utc()).then(|| self.system("time_zone"))?
    }

    /// [`FRESHNESS`], unless it has its default.
    pub fn freshness(&self) -> Option<&str> {
        self.has_freshness.then(|| self.system(FRESHNESS))?
    }

    /// `collation_connection`, unless that is the default.
    pub fn collation(&self) -> Option<&str> {
        let collation = self.system("collation_connection");
        collation.filter(|name| *name != "utf8mb4_0900_ai_ci")
    }

    /// `default_storage_engine`, unless that is InnoDB.
    pub fn engine(&self) -> Option<&str> {
        (self.usual.has_other_engine).then(|| self.system("default_storage_engine"))?
    }

    /// A variable of the server, as text.
    pub fn system(&self, name: &str) -> Option<&str> {
        match self.place(name) {
            Some(at) => Some(&self.system[at].1),
            None => known(name).map(|it| it.1),
        }
    }

    /// True for a variable that is switched on.
    pub fn is_on(&self, name: &str) -> bool {
        self.system(name) == Some("1")
    }

    /// What `@@x`, `@@session.x` or `@@global.x` is.
    pub fn get(&self, written: &str) -> Result<Value, MysqlError> {
        let name = system_name(written);
        let value = self.system(&name).ok_or_else(|| unknown(&name))?;
        // Numbers are numbers, but for those that count with fractions.
        Ok(match value.parse::<i64>() {
            Ok(number) => Value::Integer(number),
            Err(_) if matches!(known(&name), Some((.., Rule::Null))) => Value::Null,
            Err(_) => Value::from(value),
        })
    }

    /// Sets a variable of the server for this session. `None` stands for DEFAULT.
    pub fn set(&mut self, name: &str, value: Option<&Value>) -> Result<(), MysqlError> {
        let name = system_name(name);
        let (_, default, rule) = known(&name).ok_or_else(|| unknown(&name))?;
        let text = value.map_or_else(|| default.to_owned(), text_of);
        let set = match rule {
            _ if rule != Rule::State && self.system(&name) == Some(text.as_str()) => return Ok(()),
            Rule::Flag if switch(&text) == self.system(&name) => return Ok(()),
            Rule::Fact | Rule::Flag | Rule::Null | Rule::State => {
                let message = format!("Variable '{name}' is a read only variable");
                return Err(MysqlError::of(errors::INCORRECT_GLOBAL_LOCAL_VAR, message));
            }
            Rule::Free => Some(text.clone()),
            Rule::Only(words) => {
                let known = words.split('|').find(|it| it.eq_ignore_ascii_case(&text));
                // A word that the description spells with capitals is shown so.
                known.map(|it| match it.bytes().any(|it| it.is_ascii_uppercase()) {
                    true => it.to_owned(),
                    false => text.clone(),
                })
            }
            Rule::Number => text.parse::<u64>().ok().map(|number| number.to_string()),
            Rule::Seconds => {
                time_limit::seconds(&text).map(|time| format!("{:.6}", time.as_secs_f64()))
            }
            Rule::Switch => switch(&text).map(str::to_owned),
            Rule::Charset => charsets::check_name(&text).map(|()| Some(text.clone()))?,
            Rule::Mode => {
                let (mode, shown) = SqlMode::read(&text)?;
                self.mode = mode;
                Some(shown)
            }
            Rule::Zone => self.set_zone(&text),
        };
        let (Some(set), Some(at)) = (set, self.place(&name)) else {
            return Err(wrong(&name, &text, rule));
        };
        self.system[at].1 = set;
        self.read_usual();
        Ok(())
    }

    fn read_usual(&mut self) {
        self.has_freshness = self.system(FRESHNESS) != Some("auto");
        let text = |name| self.system(name).unwrap_or_default();
        let seconds: f64 = text("timestamp").parse().unwrap_or_default();
        let select_time = text("max_execution_time")
            .parse()
            .map(Duration::from_millis);
        let statement_time = time_limit::seconds(text("max_statement_time"));
        self.usual = Usual {
            sends_latin1: text("character_set_client").eq_ignore_ascii_case("latin1"),
            reads_latin1: text("character_set_results").eq_ignore_ascii_case("latin1"),
            sends_bytes: text("character_set_client").eq_ignore_ascii_case("binary"),
            reads_bytes: text("character_set_results").eq_ignore_ascii_case("binary"),
            subtracts_signed: text("sql_mode").contains("NO_UNSIGNED_SUBTRACTION"),
            has_other_engine: text("default_storage_engine") != "InnoDB",
            is_concurrent: text("tidegate_transactions").eq_ignore_ascii_case("concurrent"),
            lock_wait: Duration::from_secs(
                text("innodb_lock_wait_timeout").parse().unwrap_or_default(),
            ),
            table_lock_wait: Some(text("lock_wait_timeout"))
                .filter(|seconds| *seconds != TABLE_LOCK_WAIT_DEFAULT)
                .and_then(|seconds| seconds.parse().ok().map(Duration::from_secs)),
            select_time_max: select_time.ok().filter(|time| !time.is_zero()),
            statement_time_max: statement_time.filter(|time| !time.is_zero()),
            slow_from: time_limit::seconds(text("long_query_time")).unwrap_or(Duration::MAX),
            concat_bytes_max: text("group_concat_max_len").parse().ok(),
            select_limit: text("sql_select_limit").parse().ok(),
            has_safe_updates: self.is_on("sql_safe_updates"),
            examined_rows_max: text("max_join_size")
                .parse()
                .ok()
                .filter(|_| !self.is_on("sql_big_selects")),
            autocommit: self.is_on("autocommit"),
            read_only: self.is_on("transaction_read_only"),
            foreign_key_checks: self.is_on("foreign_key_checks"),
            wait_timeout_s: text("wait_timeout").parse().unwrap_or(28_800),
            timestamp_us: (seconds > 0.0).then_some((seconds * 1e6) as i64),
        };
    }

    fn set_zone(&mut self, text: &str) -> Option<String> {
        self.zone = Zone::named(text)?;
        Some(text.to_owned())
    }

    fn place(&self, name: &str) -> Option<usize> {
        let found = self
            .system
            .binary_search_by(|(known, _)| known.as_str().cmp(name));
        found.ok()
    }
}

fn switch(text: &str) -> Option<&'static str> {
    match text.to_ascii_lowercase().as_str() {
        "1" | "on" | "true" => Some("1"),
        "0" | "off" | "false" => Some("0"),
        _ => None,
    }
}

/// Without its scope, in small letters.
pub fn system_name(written: &str) -> String {
    let name = written
        .trim_start_matches('@')
        .replace('`', "")
        .to_ascii_lowercase();
    let scopes = ["session.", "global.", "local."];
    let name = scopes
        .iter()
        .find_map(|scope| name.strip_prefix(scope))
        .unwrap_or(&name);
    name.to_owned()
}

/// Refuses a value that is longer than any that a variable takes.
pub fn check_length(name: &str, value: Option<&Value>) -> Result<(), MysqlError> {
    if value.is_some_and(|value| value.size_bytes() > VALUE_BYTES_MAX) {
        let name = system_name(name);
        let message =
            format!("Variable '{name}' can't be set to a value of over {VALUE_BYTES_MAX} bytes");
        return Err(MysqlError::of(errors::WRONG_VALUE_FOR_VAR, message));
    }
    Ok(())
}

/// A value as a variable shows it.
pub fn text_of(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::Integer(number) => number.to_string(),
        Value::Real(number) => number.to_string(),
        Value::Text(text) => text.clone(),
        Value::Blob(bytes) => String::from_utf8_lossy(bytes).into_owned(),
    }
}

fn unknown(name: &str) -> MysqlError {
    MysqlError::of(
        errors::UNKNOWN_SYSTEM_VARIABLE,
        format!("Unknown system variable '{name}'"),
    )
}

fn wrong(name: &str, text: &str, rule: Rule) -> MysqlError {
    match rule {
        Rule::Zone => {
            let message = format!(
                "Unknown or incorrect time zone: '{text}' (use a name such as 'Europe/Berlin', or an offset such as '+02:00')"
            );
            MysqlError::of(errors::UNKNOWN_TIME_ZONE, message)
        }
        _ => {
            let message = format!("Variable '{name}' can't be set to the value of '{text}'");
            MysqlError::of(errors::WRONG_VALUE_FOR_VAR, message)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_in_order_so_that_names_are_found() {
        assert!(KNOWN.is_sorted_by(|a, b| a.0 < b.0));
        let variables = Variables::new(&[("port", "3307".into())]);
        assert_eq!(variables.get("@@GLOBAL.port"), Ok(Value::Integer(3307)));
        assert_eq!(variables.get("@@nope").expect_err("unknown").number, 1193);
    }

    #[test]
    fn modes_change_how_statements_are_read() {
        let mut variables = Variables::new(&[]);
        assert!(variables.modes().strict);
        let mode = Value::from("ansi_quotes, NO_BACKSLASH_ESCAPES");
        variables
            .set("@@session.sql_mode", Some(&mode))
            .expect("two modes");
        assert_eq!(
            variables.system("sql_mode"),
            Some("ANSI_QUOTES,NO_BACKSLASH_ESCAPES")
        );
        assert!(
            !variables.modes().strict
                && variables.rules().ansi_quotes
                && variables.rules().no_escapes
        );
        variables.set("sql_mode", None).expect("the default");
        assert!(variables.modes().strict && !variables.rules().no_escapes);
        variables
            .set("sql_mode", Some(&Value::from("SOMETHING")))
            .expect_err("no mode");
    }

    #[test]
    fn what_would_change_answers_is_refused_and_what_would_not_is_taken() {
        let mut variables = Variables::new(&[]);
        for (name, value, number) in [
            ("time_zone", "+05:30", 0),
            ("time_zone", "Europe/Atlantis", 1298),
            ("character_set_client", "latin2", 1115),
            ("autocommit", "OFF", 0),
            ("autocommit", "perhaps", 1231),
            ("sql_select_limit", "-5", 1231),
            ("version", "5", 1238),
            ("nope", "1", 1193),
            ("wait_timeout", "60", 0),
        ] {
            let set = variables.set(name, Some(&Value::from(value)));
            assert_eq!(
                set.map_or_else(|refusal| refusal.number, |()| 0),
                number,
                "{name} {value}"
            );
        }
        assert_eq!(
            (variables.zone().offset_at(0), variables.usual().autocommit),
            (19_800, false)
        );
    }
}
