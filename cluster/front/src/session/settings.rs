//! The settings of a Hrana stream, in the form in which its baton carries them (ADR 416).

use std::fmt;

use tidegate_engine::Freshness;
use tidegate_engine::session::SessionState;
use tidegate_node::config::Transactions;

use super::Session;
use super::switches::Switches;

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
            freshness: freshness.parse().ok()?,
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
        match self.drops_cascade {
            true => write!(f, "-{}", self.freshness.to_string().to_uppercase()),
            false => write!(f, "-{}", self.freshness),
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
