//! Triggers that exist in the memory of one connection, for the length of one statement.
//!
//! They are of two kinds. One notes the rows that collide with an updated row, which the engine may evict without
//! capturing it (ADR 226). The other does nothing: beside a BEFORE UPDATE trigger, the engine takes a path that is
//! correct for generated columns (ADR 227). Those of `cycle_triggers` are added with them.

use std::collections::BTreeSet;

use tc::schema::{EXPR_INDEX_SENTINEL, Schema, Trigger};
use turso_core as tc;
use turso_parser::ast::Stmt;

use super::Connection;
use super::colliding::{self, Colliding, NOTE};
use super::cycle_guard::{self, GUARD};
use super::cycle_triggers;
use super::edited_schema::Edit;
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::names::{self, quote};
use crate::statement_gate::Outline;

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

impl Connection {
    /// Runs one statement with the triggers. Its text must never be prepared without them, and no transaction may
    /// commit meanwhile: that would hand them to other connections.
    pub(crate) fn watching<T>(
        &mut self,
        outline: &Outline,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> (Result<T>, Colliding) {
        colliding::take();
        cycle_guard::take();
        let edits = edits(self, outline);
        let outcome = edits.and_then(|edits| self.run_strictly_under(edits, run));
        // The error of a statement that has ended its transaction must reach the client.
        let outcome = match cycle_guard::take() {
            Some(at) if !self.is_broken() && !self.is_autocommit() => {
                Err(outline.cycles[at].refusal())
            }
            _ => outcome,
        };
        (outcome, colliding::take())
    }

    /// A name that means the row id of a table.
    pub(crate) fn rowid_name(&self, table: &str) -> Option<String> {
        rowid_name(&self.inner.current_schema(), table)
    }
}

/// The trigger that is added last fires first.
fn edits(connection: &Connection, outline: &Outline) -> Result<Vec<Edit>> {
    let schema = connection.inner.current_schema();
    let mut triggers = Vec::new();
    for (at, table) in outline.watched.evicting.iter().enumerate() {
        let cycle = outline.cycles.iter().position(|it| it.table == *table);
        for body in collisions(&schema, table, at, cycle) {
            triggers.push(format!("BEFORE UPDATE ON {} {body}", quote(table)));
        }
    }
    for table in &outline.watched.generated {
        let table = quote(table);
        triggers.push(format!(
            "BEFORE UPDATE ON {table} WHEN 0 BEGIN SELECT 1; END"
        ));
    }
    for (at, cycle) in outline.cycles.iter().enumerate() {
        if let Some(rowid) = rowid_name(&schema, &cycle.table) {
            let keys = connection.unique_indexes(&cycle.table);
            triggers.extend(cycle_triggers::triggers(
                &schema,
                (at, cycle),
                &rowid,
                &keys,
            ));
        }
    }
    let numbered = triggers.iter().enumerate();
    numbered
        .map(|(n, text)| {
            parse_trigger(&format!("CREATE TRIGGER _tidegate_watch_{n} {text}"))
                .map(Edit::add_trigger)
        })
        .collect()
}

/// A trigger for the schema in memory.
pub(super) fn parse_trigger(sql: &str) -> Result<Trigger> {
    match parse_one(sql)? {
        Stmt::CreateTrigger {
            trigger_name,
            tbl_name,
            time,
            event,
            when_clause,
            commands,
            ..
        } => {
            let [name, table] = [trigger_name, tbl_name].map(|it| it.name.as_str().to_owned());
            let (sql, when) = (sql.to_owned(), when_clause.map(|when| *when));
            Ok(Trigger::new(
                name, sql, table, time, event, true, when, commands, false, None,
            ))
        }
        _ => Err(Error::Corrupt(format!("not a trigger: {sql}"))),
    }
}

pub(super) fn rowid_name(schema: &Schema, table: &str) -> Option<String> {
    let table = schema.get_btree_table(ROOT, table)?;
    let free = names::ROWID_ALIASES
        .into_iter()
        .find(|alias| table.get_column(alias).is_none());
    let key = || {
        table
            .columns()
            .iter()
            .find(|column| column.is_rowid_alias())?
            .name
            .clone()
    };
    free.map(str::to_owned).or_else(key)
}

/// The bodies of the triggers that note each row which has a unique value of the new one. A row too many is harmless.
fn collisions(schema: &Schema, name: &str, at: usize, cycle: Option<usize>) -> Vec<String> {
    let (Some(table), Some(rowid)) = (schema.get_btree_table(ROOT, name), rowid_name(schema, name))
    else {
        return Vec::new();
    };
    let rowid = quote(&rowid);
    let report = |event: &str| {
        let guard = cycle.map_or("0".to_owned(), |it| {
            format!("{GUARD}('{event}', {it}, OLD.{rowid})")
        });
        let table = quote(name);
        format!("SELECT {NOTE}({at}, {rowid}), {guard} FROM {table} WHERE +{rowid} <> OLD.{rowid}")
    };
    let others = report("takes_key");
    let mut selects = format!("{} AND {rowid} = NEW.{rowid};", report("takes_id"));
    let mut in_keys = BTreeSet::new();
    // The gate refuses a statement that can evict by a key with an expression.
    let keys = schema.get_indices(ROOT, name).filter(|index| {
        index.unique
            && index
                .columns
                .iter()
                .all(|column| column.pos_in_table != EXPR_INDEX_SENTINEL)
    });
    for index in keys {
        selects += &others;
        for column in &index.columns {
            let collation = quote(&column.collation.to_string());
            selects += &format!(
                " AND {0} = NEW.{0} COLLATE {collation}",
                quote(&column.name)
            );
            match column.expr {
                Some(_) => in_keys.extend(0..table.columns().len()),
                None => in_keys.extend([column.pos_in_table]),
            }
        }
        selects.extend(
            index
                .where_clause
                .iter()
                .map(|filter| format!(" AND ({filter})")),
        );
        selects.push(';');
    }
    let mut bodies = vec![format!("BEGIN {selects} END")];
    // REPLACE turns a NULL into the default after the triggers have run, and that may collide with any row.
    let columns = in_keys.into_iter().filter_map(|at| table.columns().get(at));
    let defaulted: Vec<String> = columns
        .filter(|column| column.notnull() && column.default.is_some())
        .filter_map(|column| Some(format!("NEW.{} IS NULL", quote(column.name.as_deref()?))))
        .collect();
    if !defaulted.is_empty() {
        bodies.push(format!(
            "WHEN {} BEGIN {others}; END",
            defaulted.join(" OR ")
        ));
    }
    bodies
}
