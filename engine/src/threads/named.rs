//! The rows that a statement names, whether or not it changes them, and the locks that InnoDB would take for them.
//!
//! The change log tells only what a statement has changed in the committed state. It says nothing of a row that is
//! found and stays as it is, that another transaction has inserted or is about to change, that a new row collides with,
//! or that is its parent. `plan` derives queries for those from the statement, and they run before it. The
//! usual statement, which names one row and finds it, needs none.

mod plan;

use std::collections::HashSet;
use std::sync::Arc;

use plan::{Count, OnDuplicate, Probe, Role, Sought};
pub(crate) use plan::{Naming, Search};

use tidegate_sql::ErrorCode;

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::locking::manager::Locks;
use crate::locking::table::{Claim, Mode, Name, Owner, Resource};
use crate::result::Params;
use crate::statement_gate::SessionValues;
use crate::threads::access::Table;
use crate::threads::cancel::Cancel;
use crate::threads::statement::{self, RunLimits, Statement};
use crate::threads::touched::ROWS_MAX;
use crate::value::Value;

/// The locks of the named rows.
#[derive(Debug, Default)]
pub(crate) struct Needs {
    /// Of rows that exist. A transaction keeps these.
    pub(crate) kept: Vec<Claim>,
    /// Of keys, which another transaction may have given to a row. The statement only waits for these.
    pub(crate) awaited: Vec<Claim>,
}

/// A statement that is about to run, and who runs it.
pub(crate) struct Asking<'a> {
    pub(crate) connection: &'a mut Connection,
    pub(crate) locks: &'a Locks,
    pub(crate) owner: Owner,
    pub(crate) params: &'a Params,
    pub(crate) cancel: &'a Arc<Cancel>,
    pub(crate) limits: RunLimits,
    /// False for one that commits at once: it needs to know only what others hold.
    pub(crate) keeps: bool,
    pub(crate) checks_foreign_keys: bool,
    /// It locks the rows that a write names in its subqueries.
    pub(crate) locks_sources: bool,
}

impl Asking<'_> {
    /// Before the statement. `mode` is for the rows that it reads with a lock or may change.
    pub(crate) fn before(&mut self, naming: &Naming, mode: Mode) -> Result<Needs> {
        let mut needs = Needs::default();
        let is_needed = |sought: &&Sought| match self.keeps {
            true if sought.is_single => false,
            _ => !sought.is_covered || self.is_shared(&sought.table),
        };
        for sought in Vec::from_iter(naming.sought.iter().filter(is_needed)) {
            match (sought.is_source, self.locks_sources || naming.may_join) {
                (false, _) => self.seek(sought, mode, &mut needs)?,
                (true, true) => self.seek(sought, Mode::Shared, &mut needs)?,
                (true, false) => {}
            }
        }
        if self.locks_sources {
            for (table, probe) in &naming.scanned {
                self.lock_scanned(table, probe.as_ref(), &mut needs)?;
            }
        }
        let (checks, on_duplicate) = (self.checks_foreign_keys, naming.on_duplicate);
        let mode_of = |role| match (role, on_duplicate) {
            (Role::Parent, _) => checks.then_some(Mode::Shared),
            (Role::Own, OnDuplicate::Skips) => Some(Mode::Shared),
            (Role::Own, OnDuplicate::Updates) => Some(Mode::Exclusive),
            (Role::Own, OnDuplicate::Fails | OnDuplicate::Replaces) => None,
        };
        self.offer(naming, mode_of, &mut needs)?;
        Ok(needs)
    }

    /// After a statement that has changed or returned no row.
    pub(crate) fn after_nothing(&mut self, naming: &Naming, mode: Mode) -> Result<Needs> {
        let mut needs = Needs::default();
        for sought in naming.sought.iter().filter(|sought| sought.is_single) {
            self.seek(sought, mode, &mut needs)?;
        }
        Ok(needs)
    }

    /// After a write that has failed: the rows that it named, and those that it has collided with, which may be about
    /// to go.
    pub(crate) fn after_error(&mut self, naming: &Naming, error: &Error) -> Result<Needs> {
        let mut needs = Needs::default();
        if !self.connection.is_autocommit() {
            let sought = naming.sought.iter();
            for sought in sought.filter(|sought| sought.is_covered || sought.is_single) {
                self.seek(sought, Mode::Exclusive, &mut needs)?;
            }
            let collides = error.code().is_constraint();
            let mode_of = |role| (collides && role == Role::Own).then_some(Mode::Shared);
            self.offer(naming, mode_of, &mut needs)?;
        }
        Ok(needs)
    }

    fn seek(&mut self, sought: &Sought, mode: Mode, needs: &mut Needs) -> Result<()> {
        let (table, is_shared) = (&sought.table, self.is_shared(&sought.table));
        if self.keeps || is_shared {
            let rows = self.ask(&sought.rows)?;
            let all = ids_of(&rows).map(|id| Resource::Row(table.name.clone(), id));
            match rows.len() > ROWS_MAX {
                true => (needs.kept).push(Resource::Table(table.name.clone()).claim(mode)),
                false => needs.kept.extend(all.map(|row| row.claim(mode))),
            }
        }
        if let Some((key, probe)) = sought.keys.as_ref().filter(|_| is_shared) {
            let rows = self.ask(probe)?;
            let resource = |row: &Vec<Value>| table.resource(*key, row.iter().map(Value::as_ref));
            let all = rows.iter().filter_map(resource);
            needs.awaited.extend(all.map(|key| key.claim(mode)));
        }
        Ok(())
    }

    /// Looks the keys of the new rows up: those for which `mode_of` has a mode.
    fn offer(
        &mut self,
        naming: &Naming,
        mode_of: impl Fn(Role) -> Option<Mode>,
        needs: &mut Needs,
    ) -> Result<()> {
        let Some(offered) = &naming.offered else {
            return Ok(());
        };
        let keys = offered.keys.iter();
        let keys = keys.filter(|key| self.keeps || self.is_shared(&key.table));
        let keys = Vec::from_iter(keys.filter_map(|key| Some((key, mode_of(key.role)?))));
        if keys.is_empty() {
            return Ok(());
        }
        let rows = self.ask(&offered.probe)?;
        for (key, mode) in keys {
            let (table, mut seen, mut has_row) = (&key.table, HashSet::new(), false);
            for values in rows.iter().map(|row| &row[key.columns.clone()]) {
                let resource = table.resource(key.number, values.iter().map(Value::as_ref));
                let Some(resource) = resource.filter(|resource| seen.insert(resource.clone()))
                else {
                    continue;
                };
                let sql = &table.keys[key.number].lookup_sql;
                let found = self.connection.query_all(sql, values)?;
                match found.first().and_then(|row| row.first()?.as_integer()) {
                    Some(id) => {
                        has_row = true;
                        (needs.kept).push(Resource::Row(table.name.clone(), id).claim(mode));
                    }
                    None => needs.awaited.push(resource.claim(mode)),
                }
            }
            if has_row && key.role == Role::Parent {
                (needs.kept).push(Resource::SharedRows(table.name.clone()).claim(Mode::Shared));
            }
        }
        Ok(())
    }

    fn is_shared(&self, table: &Table) -> bool {
        (self.locks).with_table(|locks| locks.is_shared(self.owner, &table.name))
    }

    /// Locks the rows that a write reads from a table without naming them. Without a probe it reads all.
    fn lock_scanned(
        &mut self,
        table: &Name,
        probe: Option<&Probe>,
        needs: &mut Needs,
    ) -> Result<()> {
        let ids = probe.map(|it| self.ask(it)).transpose()?;
        match ids.filter(|rows| rows.len() <= ROWS_MAX) {
            Some(rows) => {
                let all = ids_of(&rows).map(|id| Resource::Row(table.clone(), id));
                needs.kept.extend(all.map(|row| row.claim(Mode::Shared)));
            }
            None => (needs.kept).push(Resource::Table(table.clone()).claim(Mode::Shared)),
        }
        Ok(())
    }

    fn ask(&mut self, probe: &Probe) -> Result<Vec<Vec<Value>>> {
        let values = probe.values_of(self.params);
        probe.ask(values, self.connection, self.cancel, self.limits)
    }
}

impl Naming {
    /// Returns whether the statement reaches this table only by keys. A parent counts if its rows are locked.
    pub(crate) fn reaches_by_keys(&self, table: &Name, locks_parents: bool) -> bool {
        let mut keys = self.offered.iter().flat_map(|it| &it.keys);
        let is_parent =
            locks_parents && keys.any(|it| it.role == Role::Parent && it.table.name == *table);
        (self.keyed.as_ref()).is_some_and(|own| own == table || is_parent)
    }

    /// Returns whether the statement sets a unique key of its table.
    pub(crate) fn offers_keys(&self) -> bool {
        (self.offered.iter().flat_map(|it| &it.keys)).any(|it| it.role == Role::Own)
    }

    /// Returns whether the statement finds existing rows by a key, and no others.
    pub(crate) fn seeks_rows(&self) -> bool {
        self.only_keys.is_some()
    }

    /// Returns the rows on which alone a statement depends, if it names them by a key and all of them exist.
    pub(crate) fn all_rows(
        &self,
        connection: &mut Connection,
        params: &Params,
        cancel: &Arc<Cancel>,
        limits: RunLimits,
    ) -> Result<Option<(&Name, Vec<i64>)>> {
        let (Some(keys), [sought]) = (self.only_keys, self.sought.as_slice()) else {
            return Ok(None);
        };
        let rows = (sought.rows).ask(sought.rows.values_of(params), connection, cancel, limits)?;
        let ids = Vec::from_iter(ids_of(&rows));
        Ok((ids.len() as u64 == keys).then_some((&sought.table.name, ids)))
    }
}

impl Search {
    /// Returns whether a further row could matter to a statement that has changed or returned so many.
    pub(crate) fn is_open(&self, found: u64, params: &Params) -> bool {
        found
            < match self.rows_max {
                Count::Fixed(rows) => rows,
                Count::Parameter(at) => {
                    let rows = params.positional.get(at).and_then(Value::as_integer);
                    rows.map_or(1, i64::cast_unsigned)
                }
            }
    }

    /// Returns those of a statement's values that its condition needs.
    pub(crate) fn values_of(&self, params: &Params) -> Vec<Value> {
        let values = params.positional.iter().take(self.test.parameters - 2);
        values.cloned().collect()
    }

    /// Returns whether a row with an id between these two meets the condition.
    pub(crate) fn finds(
        &self,
        ids: [i64; 2],
        values: &[Value],
        connection: &mut Connection,
        cancel: &Arc<Cancel>,
        limits: RunLimits,
    ) -> Result<bool> {
        let values = [values, &ids.map(Value::from)].concat();
        Ok(!(self.test.ask(values, connection, cancel, limits)?).is_empty())
    }
}

impl Probe {
    fn values_of(&self, params: &Params) -> Vec<Value> {
        let values = params.positional.iter().take(self.parameters);
        values.cloned().collect()
    }

    /// No rows if it fails: what is wrong with the statement is for its own run to tell.
    fn ask(
        &self,
        values: Vec<Value>,
        connection: &mut Connection,
        cancel: &Arc<Cancel>,
        limits: RunLimits,
    ) -> Result<Vec<Vec<Value>>> {
        let statement = Statement {
            inspected: self.known.clone(),
            rewritten: None,
            report: None,
            params: Params::positional(values),
            want_rows: true,
            values: SessionValues::default(),
            cancel: cancel.clone(),
        };
        let ran = statement::run(connection, &statement, limits);
        let has_ended = connection.is_broken()
            || connection.is_autocommit()
            || connection.copy_failure().is_some();
        match ran {
            Ok(result) => Ok(result.rows),
            Err(error) if has_ended || error.code() == ErrorCode::Interrupt => Err(error),
            Err(_) => Ok(Vec::new()),
        }
    }
}

fn ids_of(rows: &[Vec<Value>]) -> impl Iterator<Item = i64> {
    rows.iter().filter_map(|row| row.first()?.as_integer())
}
