//! The system variables of the server's description, with their defaults and the rules for setting them.

use std::sync::LazyLock;

use tidegate_mysql_schema::catalogue::description::{entries, first_word};

use super::login::VERSION;
use super::sql_mode;

/// A name, a default and a rule.
pub type Known = (&'static str, &'static str, Rule);

/// All variables, sorted by name.
pub static KNOWN: LazyLock<Vec<Known>> = LazyLock::new(|| entries("variable").map(read).collect());

/// What setting a variable does. The description writes these names in lower case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rule {
    /// No other value is accepted.
    Fact,
    /// A fact that is `0` or `1`.
    Flag,
    /// A fact that is NULL.
    Null,
    /// It stands for a state of the session, so no value at all is accepted.
    State,
    /// Any value is kept and shown.
    Free,
    /// One of the words that the description writes as `=a|b`. Other values are not implemented.
    Only(&'static str),
    /// A whole number.
    Number,
    /// Seconds, with or without a fraction.
    Seconds,
    /// `0` or `1`.
    Switch,
    /// The name of a character set.
    Charset,
    /// `sql_mode`.
    Mode,
    /// `time_zone`.
    Zone,
}

impl Rule {
    pub fn is_settable(self) -> bool {
        !matches!(self, Self::Fact | Self::Flag | Self::Null | Self::State)
    }

    pub fn is_switch(self) -> bool {
        matches!(
            self,
            Self::Switch | Self::Flag | Self::Only("1|on" | "0|off")
        )
    }
}

/// Finds a variable by its name in lower case.
pub fn known(name: &str) -> Option<Known> {
    let at = KNOWN.binary_search_by(|it| it.0.cmp(name)).ok()?;
    Some(KNOWN[at])
}

fn read((name, rest): (&'static str, &'static str)) -> Known {
    let (rule, value) = first_word(rest);
    let rule = match rule {
        "fact" => Rule::Fact,
        "flag" => Rule::Flag,
        "null" => Rule::Null,
        "state" => Rule::State,
        "free" => Rule::Free,
        "number" => Rule::Number,
        "seconds" => Rule::Seconds,
        "switch" => Rule::Switch,
        "charset" => Rule::Charset,
        "mode" => Rule::Mode,
        "zone" => Rule::Zone,
        other => Rule::Only(
            other
                .strip_prefix('=')
                .expect("the description has only known rules"),
        ),
    };
    let value = match name {
        "license" => env!("CARGO_PKG_LICENSE"),
        "sql_mode" => sql_mode::DEFAULT,
        "version" => VERSION,
        "version_compile_machine" => std::env::consts::ARCH,
        _ => value,
    };
    (name, value, rule)
}
