//! Gives a session the defaults of `time_zone` and `sql_mode` for the database of its next statement (ADR 458).

use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_mysql_dialect::{Definitions, MysqlError};
use tidegate_mysql_wire::defaults::{self, NAMES};
use tidegate_mysql_wire::literals::{Slot, Statement};
use tidegate_mysql_wire::session_commands::{Assignment, SessionCommand};
use tidegate_mysql_wire::variables::{Variables, system_name};
use tidegate_node::config::MysqlConfig;

use super::Session;
use crate::user_variables::is_user_variable;

/// The place of `sql_mode` among [`NAMES`].
const MODE: usize = 0;

/// The node's default for each of [`NAMES`]. `None` stands for the built-in one.
#[derive(Clone, Default)]
pub struct NodeDefaults(Arc<[Option<String>; 2]>);

impl NodeDefaults {
    /// Checks the keys `mysql.sql_mode` and `mysql.time_zone`. An error has the key and the reason.
    pub fn of(config: &MysqlConfig) -> Result<Self, (String, String)> {
        let read = |name: &str, value: &str| match value.eq_ignore_ascii_case("DEFAULT") {
            true => Ok(None),
            false => defaults::checked(name, value)
                .map(Some)
                .map_err(|error| (format!("mysql.{name}"), error.message)),
        };
        let (mode, zone) = (&config.sql_mode, &config.time_zone);
        Ok(Self(Arc::new([
            read(NAMES[0], mode)?,
            read(NAMES[1], zone)?,
        ])))
    }
}

/// What a session knows of each of [`NAMES`].
#[derive(Default)]
pub(super) struct Defaults([Inherited; 2]);

#[derive(Default)]
struct Inherited {
    /// The default for the running statement, unless that is the built-in one.
    value: Option<String>,
    /// The client has set the variable, so it does not follow its default.
    is_own: bool,
}

impl Defaults {
    /// Tells whether the client has set `sql_mode`.
    pub fn has_own_mode(&self) -> bool {
        self.0[MODE].is_own
    }

    /// Puts that back when a stored program ends, as its `sql_mode` does.
    pub fn set_own_mode(&mut self, is_own: bool) {
        self.0[MODE].is_own = is_own;
    }

    /// Returns the value of `@@global.x`, if x has a default.
    pub fn global(&self, written: &str) -> Option<Value> {
        let is_global = written.get(..9)?.eq_ignore_ascii_case("@@global.");
        let at = place(written).filter(|_| is_global)?;
        Some(
            self.0[at]
                .value
                .as_deref()
                .unwrap_or(defaults::built_in(NAMES[at]))
                .into(),
        )
    }

    /// Returns the settings that go along to another node. There the session takes its defaults anew.
    pub fn pack(&self, variables: &Variables) -> Vec<(String, String)> {
        let mut all = variables.settings();
        all.retain(|(name, _)| !NAMES.contains(&name.as_str()));
        let own = NAMES.iter().zip(&self.0).filter(|(_, it)| it.is_own);
        all.extend(own.filter_map(|(name, _)| {
            Some(((*name).to_owned(), variables.system(name)?.to_owned()))
        }));
        all
    }

    /// Returns the state of a session that has arrived with these settings.
    pub fn unpack(settings: &[(String, String)]) -> Self {
        Self(NAMES.map(|name| Inherited {
            value: None,
            is_own: settings.iter().any(|it| it.0 == name),
        }))
    }
}

fn place(written: &str) -> Option<usize> {
    let name = system_name(written);
    NAMES.iter().position(|it| *it == name)
}

/// Returns false for a statement that the session answers from its memory, whatever the defaults are.
pub(super) fn depends_on_defaults(statement: &Statement) -> bool {
    let is_computed = |it: &Assignment| {
        let is_reset = it.value.eq_ignore_ascii_case("DEFAULT") && place(&it.name).is_some();
        is_reset || is_user_variable(&it.name) || it.value.contains(['(', '"', '@'])
    };
    let reads_one = |slot: &Slot| matches!(slot, Slot::Variable(name) if place(name).is_some());
    statement.slots.iter().any(reads_one)
        || match SessionCommand::read(statement) {
            Ok(Some(SessionCommand::Set(all))) => all.iter().any(is_computed),
            Ok(Some(_)) => false,
            _ => true,
        }
}

impl Session {
    /// Takes the defaults of the database that has these definitions.
    pub(crate) fn take_defaults(&mut self, definitions: &Definitions) -> Result<(), MysqlError> {
        for (at, name) in NAMES.into_iter().enumerate() {
            let wanted = definitions
                .variable(name)
                .or(self.root.defaults.0[at].as_deref());
            let known = &mut self.defaults.0[at];
            if known.value.as_deref() != wanted {
                known.value = wanted.map(str::to_owned);
                if !known.is_own {
                    self.inherit(at)?;
                }
            }
        }
        Ok(())
    }

    /// Notes the variables of a SET that has succeeded. Those without a value return to their defaults.
    pub(super) fn note_own_settings(
        &mut self,
        settings: &[(String, Option<Value>)],
    ) -> Result<(), MysqlError> {
        for (name, value) in settings {
            let Some(at) = place(name) else { continue };
            self.defaults.0[at].is_own = value.is_some();
            if value.is_none() {
                self.inherit(at)?;
            }
        }
        Ok(())
    }

    fn inherit(&mut self, at: usize) -> Result<(), MysqlError> {
        let value = self.defaults.0[at].value.as_deref().map(Value::from);
        self.variables.set(NAMES[at], value.as_ref())?;
        if at == MODE {
            self.enforces_grouping = value.is_some() && self.variables.modes().only_full_group_by;
        }
        Ok(())
    }
}
