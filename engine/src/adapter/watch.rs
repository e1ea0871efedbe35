//! Triggers that exist in the memory of one connection, for the length of one statement.
//!
//! They are of two kinds. One notes the rows that collide with an updated row, which the engine may evict without
//! capturing it (ADR 226). The other does nothing: beside a BEFORE UPDATE trigger, the engine takes a path that is
//! correct for generated columns (ADR 227).

use std::collections::BTreeSet;

use tc::schema::{EXPR_INDEX_SENTINEL, Schema, Trigger};
use turso_core as tc;
use turso_parser::ast::Stmt;

use super::Connection;
use super::colliding::{self, Colliding, NOTE};
use super::edited_schema::Edit;
use crate::ddl::parse_one;
use crate::error::{Error, Result};
use crate::names::{self, quote};
use crate::statement_gate::Watched;

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

impl Connection {
    /// Runs one statement with the triggers. Its text must never be prepared without them, and no transaction may
    /// commit meanwhile: that would hand them to other connections.
    pub(crate) fn watching<T>(
        &mut self,
        watched: &Watched,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> (Result<T>, Colliding) {
        colliding::take();
        let edits = edits(&self.inner.current_schema(), watched);
        let outcome = edits.and_then(|edits| self.run_strictly_under(edits, run));
        (outcome, colliding::take())
    }

    /// A name that means the row id of a table.
    pub(crate) fn rowid_name(&self, table: &str) -> Option<String> {
        rowid_name(&self.inner.current_schema(), table)
    }
}

fn edits(schema: &Schema, watched: &Watched) -> Result<Vec<Edit>> {
    let mut triggers = Vec::new();
    for (at, table) in watched.evicting.iter().enumerate() {
        for body in collisions(schema, table, at) {
            triggers.push(trigger(triggers.len(), table, &body)?);
        }
    }
    for table in &watched.generated {
        triggers.push(trigger(
            triggers.len(),
            table,
            "WHEN 0 BEGIN SELECT 1; END",
        )?);
    }
    Ok(triggers.into_iter().map(Edit::add_trigger).collect())
}

fn trigger(number: usize, table: &str, body: &str) -> Result<Trigger> {
    let table = quote(table);
    parse_trigger(&format!(
        "CREATE TRIGGER _tidegate_watch_{number} BEFORE UPDATE ON {table} {body}"
    ))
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

fn rowid_name(schema: &Schema, table: &str) -> Option<String> {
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
fn collisions(schema: &Schema, name: &str, at: usize) -> Vec<String> {
    let (Some(table), Some(rowid)) = (schema.get_btree_table(ROOT, name), rowid_name(schema, name))
    else {
        return Vec::new();
    };
    let rowid = quote(&rowid);
    let others = format!(
        "SELECT {NOTE}({at}, {rowid}) FROM {} WHERE +{rowid} <> OLD.{rowid}",
        quote(name)
    );
    let mut selects = format!("{others} AND {rowid} = NEW.{rowid};");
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
