//! The settings of a Hrana stream, in the form in which its baton carries them (ADR 416).

use std::fmt;

use tidegate_engine::Freshness;
use tidegate_engine::session::SessionState;
use tidegate_node::config::Transactions;

use super::Session;
use super::switches::Switches;

/// The batons that clients hold have this word where no level was named. A client's own `any` has a space behind it, which
/// every node ignores when it reads a level.
const UNNAMED: &str = "any";

/// Everything that a client can set on a stream.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Settings {
    foreign_keys: bool,
    /// Capitals in the level of freshness stand for this. Nodes of 0.5.0 accept those, and would reject a further digit.
    drops_cascade: bool,
    begin_immediate: bool,
    is_concurrent: bool,
    switches: Switches,
    freshness: Freshness,
}

impl Settings {
    /// Reads the form that [`fmt::Display`] writes.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (flags, freshness) = text.split_once('-')?;
        let flag = |digit: u8| matches!(digit, b'0' | b'1').then_some(digit == b'1');
        let flags: Vec<bool> = flags.bytes().map(flag).collect::<Option<_>>()?;
        let (&[foreign_keys, begin_immediate, is_concurrent], switches) =
            flags.split_first_chunk::<3>()?;
        Some(Self {
            foreign_keys,
            drops_cascade: freshness.contains(char::is_uppercase),
            begin_immediate,
            is_concurrent,
            switches: Switches(switches.try_into().ok()?),
            freshness: match freshness.eq_ignore_ascii_case(UNNAMED) {
                true => Freshness::Auto,
                false => freshness.parse().ok()?,
            },
        })
    }

    pub(crate) fn has_foreign_keys(self) -> bool {
        self.foreign_keys
    }
}

impl fmt::Display for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let flags = [self.foreign_keys, self.begin_immediate, self.is_concurrent];
        for flag in flags.into_iter().chain(self.switches.0) {
            write!(f, "{}", u8::from(flag))?;
        }
        let level = match self.freshness {
            Freshness::Auto => UNNAMED.to_owned(),
            Freshness::Any => format!("{UNNAMED} "),
            level => level.to_string(),
        };
        match self.drops_cascade {
            true => write!(f, "-{}", level.to_uppercase()),
            false => write!(f, "-{level}"),
        }
    }
}

impl Session {
    pub(crate) fn settings(&self) -> Settings {
        let state = self.state();
        Settings {
            foreign_keys: state.foreign_keys,
            drops_cascade: state.drops_cascade,
            begin_immediate: state.begin_immediate,
            is_concurrent: self.transactions == Transactions::Concurrent,
            switches: self.switches,
            freshness: self.wish.own,
        }
    }

    pub(crate) fn set_settings(&mut self, settings: Settings) {
        self.restore(SessionState {
            foreign_keys: settings.foreign_keys,
            drops_cascade: settings.drops_cascade,
            begin_immediate: settings.begin_immediate,
            ..self.state()
        });
        self.transactions = match settings.is_concurrent {
            true => Transactions::Concurrent,
            false => Transactions::Serial,
        };
        (self.switches, self.wish.own) = (settings.switches, settings.freshness);
    }
}
