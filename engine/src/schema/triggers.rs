//! The trigger set: alive on a primary, dormant on a replica.
//!
//! A replica receives final rows, effects of triggers included, so a trigger that fired
//! there would apply its effect twice. Its triggers therefore sleep as rows of
//! `_tidegate_dormant`, in the order in which the primary made them: creation order decides
//! firing order, so the order is part of the schema. A promotion wakes them in the
//! transaction that opens its epoch.
//!
//! The statement of a trigger in the set is the declared one, so that this too reaches a replica and outlives
//! a promotion. Where the stored one differs from it in more than its print, it is that and carries the other.

use super::texts::{self, Texts};
use super::trigger_names::{living, real_name};
use crate::adapter::{Connection, Reads};
use crate::error::{Error, Result};
use crate::names;
use crate::stored_text::carried;
use crate::value::Value;

/// A trigger as the schema holds it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trigger {
    /// Its name.
    pub name: String,
    /// Its CREATE TRIGGER statement.
    pub sql: String,
}

/// The whole set in creation order, whether it is awake here or dormant.
pub fn trigger_set(source: &mut impl Reads) -> Result<Vec<Trigger>> {
    let live = live_triggers(source)?;
    set_beside(source, live)
}

/// The same for a caller that knows the live ones.
pub(crate) fn set_beside(source: &mut impl Reads, live: Vec<Trigger>) -> Result<Vec<Trigger>> {
    let dormant = dormant_triggers(source)?;
    match (live.is_empty(), dormant.is_empty()) {
        (false, false) => Err(Error::Corrupt(format!(
            "{} triggers are active beside {} dormant ones, so their order is lost",
            live.len(),
            dormant.len()
        ))),
        (false, true) => Ok(live),
        (true, _) => Ok(dormant),
    }
}

/// Triggers that would fire, in creation order.
pub fn live_triggers(source: &mut impl Reads) -> Result<Vec<Trigger>> {
    let sql = "SELECT name, sql FROM sqlite_schema WHERE type = 'trigger' ORDER BY rowid";
    let mut triggers = match source.known_schema()? {
        Some(rows) => Vec::from_iter(rows.triggers().map(|row| Trigger {
            name: row.name.clone(),
            sql: row.text().to_owned(),
        })),
        None => read_triggers(source, sql)?,
    };
    if !triggers.is_empty() {
        let texts = Texts::of_triggers(source)?;
        for trigger in &mut triggers {
            if let Some(declared) = texts.declared("trigger", &trigger.name, &trigger.sql) {
                trigger.sql = carried::to_make_again(&trigger.sql, declared);
            }
        }
    }
    Ok(triggers)
}

/// Moves every live trigger into the dormant set. Runs in the caller's transaction, on a
/// connection without capture. Returns how many moved.
pub fn put_to_sleep(connection: &mut Connection) -> Result<usize> {
    let live = live_triggers(connection)?;
    if live.is_empty() {
        return Ok(0);
    }
    let set = trigger_set(connection)?;
    for trigger in &live {
        let drop = format!("DROP TRIGGER {}", names::quote(&trigger.name));
        texts::run(connection, &drop)?;
    }
    replace_dormant(connection, &set)?;
    Ok(set.len())
}

/// Makes the dormant set exactly this one. Runs in the caller's transaction.
pub fn replace_dormant(connection: &mut Connection, set: &[Trigger]) -> Result<()> {
    let table = names::DORMANT_TABLE;
    connection.execute(&format!("DELETE FROM {table}"), &[])?;
    let insert = format!("INSERT INTO {table} (ordinal, name, sql) VALUES (?, ?, ?)");
    for (ordinal, trigger) in (1..).zip(set) {
        let row = [
            Value::Integer(ordinal),
            trigger.name.as_str().into(),
            trigger.sql.as_str().into(),
        ];
        connection.execute(&insert, &row)?;
    }
    Ok(())
}

/// Makes the dormant triggers again, in order. Runs in the caller's transaction. Returns how
/// many woke.
pub fn wake(connection: &mut Connection) -> Result<usize> {
    let dormant = dormant_triggers(connection)?;
    // The set of an earlier version can hold a dropped trigger beside its successor.
    let living = living(
        dormant
            .iter()
            .map(|it| real_name(&it.name, &it.sql))
            .zip(0..),
    );
    for at in &living {
        texts::run(connection, &dormant[*at].sql)?;
    }
    let sql = format!("DELETE FROM {}", names::DORMANT_TABLE);
    connection.execute(&sql, &[])?;
    Ok(living.len())
}

fn dormant_triggers(source: &mut impl Reads) -> Result<Vec<Trigger>> {
    let sql = format!(
        "SELECT name, sql FROM {} ORDER BY ordinal",
        names::DORMANT_TABLE
    );
    read_triggers(source, &sql)
}

fn read_triggers(source: &mut impl Reads, sql: &str) -> Result<Vec<Trigger>> {
    let mut triggers = Vec::new();
    source.read(sql, &[], |row| {
        triggers.push(Trigger {
            name: row.text(0)?.to_owned(),
            sql: row.text(1)?.to_owned(),
        });
        Ok(())
    })?;
    Ok(triggers)
}
