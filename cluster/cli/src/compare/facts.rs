//! What two databases must have in common beside their rows: settings, definitions and bodies.

use std::collections::BTreeMap;

use tidegate_mysql_wire::literals::Rules;
use tidegate_mysql_wire::tokens::Tokens;

use super::layout::{Object, quoted};
use super::report::Warning;
use super::server::Server;
use super::wording::{collation, column_type, inside, joined, words};
use crate::Failure;

/// A longer value is shown from just before its first difference.
const SHOWN_CHARS: usize = 160;
const CHARS_BEFORE: usize = 30;

/// Facts that begin like this are expressions. A server may have rewritten one without changing its meaning.
const WORDED: [&str; 2] = ["body of ", "check ("];

/// These modes change no result.
const IDLE_MODES: [&str; 3] = [
    "NO_AUTO_CREATE_USER",
    "NO_DIR_IN_CREATE",
    "NO_ENGINE_SUBSTITUTION",
];

/// The offsets of a zone in the winter and the summer of two years. A name such as SYSTEM proves nothing.
const SETTINGS: &str = "SELECT @@sql_mode, @@collation_database, @@time_zone, CONCAT_WS(' ', \
    FROM_UNIXTIME(1042632000), FROM_UNIXTIME(1058270400), FROM_UNIXTIME(1768478400), FROM_UNIXTIME(1784116800), \
    FROM_UNIXTIME(1774094400))";

/// Values by what they describe. A fact without a value only exists or does not.
#[derive(Default)]
pub(super) struct Facts(BTreeMap<String, Option<String>>);

impl Facts {
    pub fn set(&mut self, what: String, value: String) {
        self.0.insert(what, Some(value));
    }

    pub fn add(&mut self, what: String) {
        self.0.insert(what, None);
    }

    /// Returns a sentence for each difference. The comparison of rows names the columns that only one side has.
    pub fn differences(&self, copy: &Self) -> Vec<Warning> {
        let mut all = Vec::new();
        let mut note = |what: &str, text: String| {
            let is_doubt = WORDED.iter().any(|it| what.starts_with(it));
            all.push(Warning { text, is_doubt });
        };
        for (what, ours) in &self.0 {
            match (ours, copy.0.get(what)) {
                (None, None) => note(what, format!("The copy lacks the {what}.")),
                (Some(ours), Some(Some(theirs))) if ours != theirs => {
                    note(what, differing(what, ours, theirs))
                }
                _ => {}
            }
        }
        for (what, value) in &copy.0 {
            if value.is_none() && !self.0.contains_key(what) {
                note(what, format!("Only the copy has the {what}."));
            }
        }
        all
    }
}

fn differing(what: &str, ours: &str, theirs: &str) -> String {
    let common = ours
        .chars()
        .zip(theirs.chars())
        .take_while(|(a, b)| a == b)
        .count();
    let is_long = ours.len().max(theirs.len()) > SHOWN_CHARS;
    let skipped = if is_long {
        common.saturating_sub(CHARS_BEFORE)
    } else {
        0
    };
    let [ours, theirs] = [ours, theirs].map(|text| {
        let mut rest = text.chars().skip(skipped);
        let part = String::from_iter(rest.by_ref().take(SHOWN_CHARS));
        let dots = |has_more: bool| if has_more { "…" } else { "" };
        format!("{}{part}{}", dots(skipped > 0), dots(rest.next().is_some()))
    });
    format!("The {what} differs.\n  source: {ours}\n  copy:   {theirs}")
}

/// What a new session begins with.
pub(super) struct Settings {
    facts: Facts,
    zone: String,
    times: String,
}

impl Settings {
    pub async fn read(server: &mut Server) -> Result<Self, Failure> {
        let [mode, collated, zone, times] = server.texts(SETTINGS).await?.pop().unwrap_or_default();
        let mut facts = Facts::default();
        facts.set("default sql_mode".to_owned(), modes(&mode));
        facts.set(
            "default collation of the database".to_owned(),
            collation(&collated),
        );
        Ok(Self { facts, zone, times })
    }

    pub fn differences(&self, copy: &Self) -> Vec<Warning> {
        let mut all = self.facts.differences(&copy.facts);
        if self.times != copy.times {
            let [ours, theirs] = [self, copy].map(|it| {
                let time = it.times.split(' ').nth(1).unwrap_or_default();
                format!("{}, where noon UTC in January is {time}", it.zone)
            });
            all.push(Warning {
                text: differing("default time_zone", &ours, &theirs),
                is_doubt: false,
            });
        }
        all
    }
}

fn modes(list: &str) -> String {
    let mut all = Vec::from_iter(list.split(',').filter(|it| !IDLE_MODES.contains(it)));
    all.sort_unstable();
    all.join(",")
}

/// Returns the facts about a view or a stored program.
pub(super) async fn of_program(server: &mut Server, object: &Object) -> Result<Facts, Failure> {
    let (kind, name) = (object.kind.as_str(), object.own_name());
    let sql = format!("SHOW CREATE {kind} {}", quoted(name));
    let [_, second, third] = server.texts(&sql).await?.pop().unwrap_or_default();
    let (mode, text) = if kind == "view" {
        (String::new(), second)
    } else {
        (second, third)
    };
    if text.is_empty() {
        return Err(server.failure("its user may not see the text"));
    }
    let has = |wanted| mode.split(',').any(|it| it == wanted);
    let rules = Rules {
        ansi_quotes: has("ANSI_QUOTES"),
        no_escapes: has("NO_BACKSLASH_ESCAPES"),
        ..Rules::default()
    };
    let mut facts = Facts::default();
    let body = words(body_of(kind, &text, rules).unwrap_or(&text), rules);
    facts.set(format!("body of the {kind} {name}"), joined(inside(&body)));
    facts.set(format!("sql_mode of the {kind} {name}"), modes(&mode));
    Ok(facts)
}

/// Returns what follows the header in the answer to SHOW CREATE.
fn body_of<'t>(kind: &str, text: &'t str, rules: Rules) -> Option<&'t str> {
    let mut tokens = Tokens::new(text.as_bytes(), 0, rules).peekable();
    let last = match kind {
        "view" => tokens.find(|it| it.is("AS"))?,
        "trigger" => {
            tokens.find(|it| it.is("EACH"))?;
            let row = tokens.next()?;
            match tokens.next_if(|it| it.is("FOLLOWS PRECEDES")) {
                Some(_) => tokens.next()?,
                None => row,
            }
        }
        _ => {
            let mut depth = 0;
            let closing = tokens.find(|it| {
                depth += i32::from(it.is("(")) - i32::from(it.is(")"));
                depth == 0 && it.is(")")
            })?;
            // The type of the result ends that line, and each characteristic has an indented line of its own.
            let mut rest = text[closing.end()..].split_once('\n')?.1;
            while rest.starts_with("    ") {
                rest = rest.split_once('\n')?.1;
            }
            return Some(rest);
        }
    };
    Some(&text[last.end()..])
}

/// Returns the parameters of all routines, and the order of all triggers.
pub(super) async fn of_headers(server: &mut Server) -> Result<Facts, Failure> {
    let parameters = "SELECT CONCAT('header of the ', LOWER(ROUTINE_TYPE), ' ', SPECIFIC_NAME), \
        IF(ORDINAL_POSITION = 0, 'returns', CONCAT(PARAMETER_MODE, ' ', PARAMETER_NAME)), DTD_IDENTIFIER, COLLATION_NAME \
        FROM information_schema.PARAMETERS WHERE SPECIFIC_SCHEMA = DATABASE() ORDER BY ORDINAL_POSITION";
    let triggers = "SELECT CONCAT('order of the triggers ', ACTION_TIMING, ' ', EVENT_MANIPULATION, ' ON ', EVENT_OBJECT_TABLE), \
        TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = DATABASE() ORDER BY ACTION_ORDER";
    let routines = "SELECT CONCAT('header of the ', LOWER(ROUTINE_TYPE), ' ', ROUTINE_NAME), LOWER(ROUTINE_TYPE) \
        FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = DATABASE()";
    let mut lists = BTreeMap::<String, Vec<String>>::new();
    for sql in [routines, parameters, triggers] {
        for [what, name, kind, collated] in server.texts(sql).await? {
            let item = [
                name.to_lowercase(),
                column_type(&kind),
                collation(&collated),
            ]
            .join(" ");
            lists
                .entry(what)
                .or_default()
                .push(item.trim_end().to_owned());
        }
    }
    let all = lists
        .into_iter()
        .map(|(what, list)| (what, Some(list.join(", "))));
    Ok(Facts(all.collect()))
}
