//! Sets system variables.

use std::time::Duration;

use tidegate_engine::{Freshness, Value};
use tidegate_mysql_dialect::{Definitions, Modes, MysqlError};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::variables;
use tidegate_mysql_wire::variables::system_name;
use tidegate_node::config::Transactions;

use super::Session;
use crate::long_query_time;
use crate::transaction::Transaction;

/// Without a scope behind its `@@`, such a variable is set for the next transaction only.
const READ_ONLY: [&str; 2] = ["transaction_read_only", "tx_read_only"];

const ISOLATION: [&str; 2] = ["transaction_isolation", "tx_isolation"];

const ENGINE: [&str; 2] = ["default_storage_engine", "storage_engine"];

/// A system variable as it is written, and its value; `None` for DEFAULT.
pub(crate) type Setting = (String, Option<Value>);

impl Session {
    /// `innodb_lock_wait_timeout`. A serial session that has not set it waits for `sql.permit_wait`.
    pub(crate) fn lock_timeout(&self) -> Option<Duration> {
        let usual = self.variables.usual();
        (usual.is_concurrent || self.has_lock_timeout).then_some(usual.lock_wait)
    }

    /// Between transactions: makes it concurrent once all members allow that. A pooled connection outlasts a rolling update.
    pub(crate) fn follow_upgrade(&mut self) {
        if self.awaits_upgrade
            && self.root.front.transactions().of_mysql() == Transactions::Concurrent
        {
            let mode = Value::from(Transactions::Concurrent.as_str());
            self.awaits_upgrade = self
                .variables
                .set("tidegate_transactions", Some(&mode))
                .is_err();
        }
    }

    /// Tells whether `sql_safe_updates` or `max_join_size` is in force.
    pub(crate) fn checks_safety(&self) -> bool {
        let usual = self.variables.usual();
        usual.has_safe_updates || usual.examined_rows_max.is_some()
    }

    pub(crate) fn apply_all(
        &mut self,
        transaction: &mut Transaction,
        settings: &[Setting],
    ) -> Result<(), MysqlError> {
        let next = transaction.next_read_only();
        let before = (settings.len() > 1).then(|| self.variables.clone());
        let mut all = settings.iter();
        let applied =
            all.try_for_each(|(name, value)| self.apply(transaction, name, value.as_ref()));
        if let (Err(_), Some(before)) = (&applied, before) {
            self.variables = before;
            transaction.set_next_read_only(next);
        }
        applied.and_then(|()| self.note_own_settings(settings))
    }

    fn apply(
        &mut self,
        transaction: &mut Transaction,
        written: &str,
        value: Option<&Value>,
    ) -> Result<(), MysqlError> {
        let name = system_name(written);
        self.awaits_upgrade &= name != "tidegate_transactions";
        let is_for_next = written.starts_with("@@") && !written.contains('.');
        let names: &[&str] = match name.as_str() {
            "names" => &[
                "character_set_client",
                "character_set_connection",
                "character_set_results",
            ],

            name if READ_ONLY.contains(&name) && is_for_next => {
                return self.set_next_access(transaction, value);
            }
            name if READ_ONLY.contains(&name) => {
                self.variables.set(name, value)?;
                transaction.set_next_read_only(None);
                &READ_ONLY
            }
            "sql_log_bin" => {
                self.variables.set(&name, value)?;
                if !self.variables.is_on(&name) {
                    let message = "sql_log_bin = 0 has no effect: all writes are replicated";
                    self.history
                        .diagnostics
                        .warn(errors::NOT_SUPPORTED_YET, message);
                }
                &[]
            }
            "max_join_size" => {
                self.variables.set(&name, value)?;
                let is_unlimited = self
                    .variables
                    .system(&name)
                    .is_some_and(|it| it.parse() == Ok(u64::MAX));
                return self.variables.set(
                    "sql_big_selects",
                    Some(&Value::Integer(is_unlimited.into())),
                );
            }
            "innodb_lock_wait_timeout" => {
                self.has_lock_timeout = value.is_some();
                &["innodb_lock_wait_timeout"]
            }
            variables::FRESHNESS if let Some(value) = value => {
                let level = variables::text_of(value)
                    .parse::<Freshness>()
                    .map_err(|why| {
                        MysqlError::of(
                            errors::WRONG_VALUE_FOR_VAR,
                            format!("Variable '{name}' can't be set to this value ({why})"),
                        )
                    })?;
                return self.variables.set(&name, Some(&level.to_string().into()));
            }
            "long_query_time" if value.is_none() => {
                return self
                    .variables
                    .set(&name, Some(&long_query_time(&self.server.front).into()));
            }
            "tidegate_transactions" if value.is_none() => {
                let of_node = Value::from(self.server.front.transactions().of_mysql().as_str());
                return self.variables.set(&name, Some(&of_node));
            }
            name if ISOLATION.contains(&name) && is_for_next => {
                let mut next = self.variables.clone();
                next.set(name, value)?;
                transaction.set_next_isolation(value.and(next.system(name)).map(str::to_owned));
                &[]
            }
            name if ISOLATION.contains(&name) => &ISOLATION,
            name if ENGINE.contains(&name) => &ENGINE,
            name => return self.variables.set(name, value),
        };
        let mut names = names.iter();
        names.try_for_each(|name| self.variables.set(name, value))
    }

    fn set_next_access(
        &mut self,
        transaction: &mut Transaction,
        value: Option<&Value>,
    ) -> Result<(), MysqlError> {
        if transaction.is_in_transaction() && !transaction.is_locked() {
            let message =
                "Transaction characteristics can't be changed while a transaction is in progress";
            return Err(MysqlError::of(
                errors::CANT_CHANGE_TX_CHARACTERISTICS,
                message,
            ));
        }
        let mut next = self.variables.clone();
        next.set(READ_ONLY[0], value)?;
        transaction.set_next_read_only(Some(next.is_on(READ_ONLY[0])));
        Ok(())
    }

    /// A token that only reads gets no locks, and needs none.
    pub(crate) fn is_concurrent(&self) -> bool {
        self.variables.usual().is_concurrent && !self.only_reads()
    }

    /// The modes by which statements are translated.
    pub(crate) fn modes(&self) -> Modes {
        Modes {
            only_full_group_by: self.enforces_grouping,
            ..self.variables.modes()
        }
    }

    /// Notes a SET that has succeeded, and whether it has named ONLY_FULL_GROUP_BY.
    pub(crate) fn note_grouping(&mut self, is_named: bool) {
        self.enforces_grouping =
            (self.enforces_grouping || is_named) && self.variables.modes().only_full_group_by;
    }

    /// Sets `character_set_database` and `collation_database`.
    pub(crate) fn note_database_charset(&mut self, definitions: &Definitions) {
        self.variables
            .set_database_charset(definitions.charset().resolved());
    }
}
