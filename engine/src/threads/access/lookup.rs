//! Reads from the engine's programs and schema what a statement can reach. Answers last as long as the schema.

use std::collections::HashMap;
use std::sync::{Arc, PoisonError};

use tidegate_sql::builtins;

use super::{Access, Catalog, Pin, ReservingInsert, Table};
use crate::adapter::{Connection, Row};
use crate::ddl::fold;
use crate::error::Result;
use crate::locking::rewrite::with_reserved_ids;
use crate::locking::table::Name;
use crate::names;
use crate::schema::table_shape;
use crate::statement_gate::{Kind, search};
use crate::stored_text::{unquoted, words};
use crate::threads::facts::Facts;
use crate::threads::keys;
use crate::threads::known::Known;

const SEQUENCES: &str = "sqlite_sequence";
/// Pragmas whose answer any write can change.
const PRAGMAS_OF_PAGES: [&str; 4] = [
    "page_count",
    "freelist_count",
    "integrity_check",
    "quick_check",
];

impl Access {
    /// Of an inspected statement. `sql` is the text that will run, which is prepared on the way.
    pub(crate) fn of(
        connection: &mut Connection,
        facts: &Facts,
        known: &Known,
        sql: &str,
    ) -> Result<Arc<Self>> {
        let usual = connection.has_foreign_keys();
        let kept = &known.access[usize::from(usual)];
        if let Some(access) = kept.get() {
            return Ok(access.clone());
        }
        let access = match &known.kind {
            Kind::Write(info) if !names::is_user(&info.table) || info.table.is_empty() => Self {
                pin: Some(Pin::Catalog),
                ..Self::default()
            },
            // Checks and actions of foreign keys reach further tables.
            Kind::Write(_) if known.foreign_keys == Some(!usual) => {
                connection.enforce_foreign_keys(!usual);
                let access = Self::of_program(connection, facts, sql);
                connection.enforce_foreign_keys(usual);
                access?
            }
            Kind::Read | Kind::Write(_) => Self::of_program(connection, facts, sql)?,
            Kind::Ddl(_) | Kind::HeaderPragma { .. } => Self::of_schema_change(facts, sql),
            _ => Self::default(),
        };
        Ok(kept.get_or_init(|| Arc::new(access)).clone())
    }

    fn of_program(connection: &mut Connection, facts: &Facts, sql: &str) -> Result<Self> {
        let program = keys::with_regular(connection, facts.of_gate(), |c| c.program_of(sql))?;
        let roots = facts.catalog.roots(connection)?;
        let tables = |pages: &[i64]| {
            let tables = pages.iter().filter_map(|page| roots.get(page));
            let mut tables: Vec<Name> = tables.filter(|t| names::is_user(t)).cloned().collect();
            tables.sort();
            tables.dedup();
            tables
        };
        let is_sequences = |page| roots.get(page).is_some_and(|table| &**table == SEQUENCES);
        let reads_catalog = program.read.iter().any(is_sequences) || asks_about_the_file(sql);
        let (mut written, mut read) = (tables(&program.written), tables(&program.read));
        // An FTS5 table is locked under its own name: by what fills its queue, and by every search.
        for table in facts.of_gate().search_tables() {
            let is_queue = |page| {
                roots
                    .get(page)
                    .is_some_and(|found| **found == table.queue())
            };
            if program.written.iter().any(is_queue) {
                written.push(table.name.as_str().into());
            } else if sql.contains(search::FUNCTION) && sql.contains(&names::literal(&table.name)) {
                read.push(table.name.as_str().into());
            }
        }
        read.retain(|table| !written.contains(table));
        Ok(Self {
            read,
            written,
            own_ids: tables(&program.own_ids),
            trigger_ids: tables(&program.trigger_ids),
            aggregates: program.aggregates,
            is_open_ended: program.opens_virtual_table,
            pin: (reads_catalog.then_some(Pin::Catalog))
                .or(program.is_volatile.then_some(Pin::Volatile)),
        })
    }

    /// Every table whose name occurs in it counts as written.
    fn of_schema_change(facts: &Facts, sql: &str) -> Self {
        let words = words(sql).map(|(_, place)| fold(&unquoted(&sql[place])));
        let tables = words.filter(|word| facts.of_gate().table(word).is_some());
        let mut written: Vec<Name> = tables.map(Name::from).collect();
        written.sort();
        written.dedup();
        Self {
            written,
            pin: Some(Pin::Schema),
            ..Self::default()
        }
    }
}

fn asks_about_the_file(sql: &str) -> bool {
    let sql = sql.to_ascii_lowercase();
    // The gate has put a table function in the place of the sequences.
    sql.contains(builtins::SEQUENCE)
        || (sql.contains("pragma") && PRAGMAS_OF_PAGES.iter().any(|pragma| sql.contains(pragma)))
}

impl Table {
    /// A user's table of this name, if there is one.
    pub(crate) fn named(
        connection: &mut Connection,
        facts: &Facts,
        name: &str,
    ) -> Result<Option<Arc<Self>>> {
        let name = fold(name);
        let tables = || (facts.catalog.tables.lock()).unwrap_or_else(PoisonError::into_inner);
        if let Some(table) = tables().get(&name) {
            return Ok(Some(table.clone()));
        }
        let Some(declared) = facts.of_gate().table(&name) else {
            return Ok(None);
        };
        let Some(shape) = table_shape(connection, &name)? else {
            return Ok(None);
        };
        let (quoted, id) = (shape.quoted_name(), names::quote(&shape.rowid_alias));
        let table = Arc::new(Self {
            name: name.as_str().into(),
            unique_keys: connection.unique_keys(&name),
            row_sql: format!("SELECT * FROM {quoted} WHERE {id} = ?"),
            last_id_sql: format!("SELECT {id} FROM {quoted} ORDER BY {id} DESC LIMIT 1"),
            autoincrement: declared.autoincrement,
            shape,
        });
        tables().insert(name, table.clone());
        Ok(Some(table))
    }

    /// The table of an INSERT and its text with reserved ids, if it has a form that allows them.
    pub(crate) fn of_insert(
        connection: &mut Connection,
        facts: &Facts,
        known: &Known,
        sql: &str,
    ) -> Result<Option<ReservingInsert>> {
        let Kind::Write(info) = &known.kind else {
            return Ok(None);
        };
        if facts.of_gate().search_table(&info.table).is_some() {
            // The statement writes to its queue.
            return Ok(None);
        }
        let is_own_text = sql == known.sql;
        if let Some(insert) = known.insert.get().filter(|_| is_own_text) {
            return Ok(insert.clone());
        }
        let insert = Self::named(connection, facts, &info.table)?.and_then(|table| {
            let sql = with_reserved_ids(sql, &table.shape)?.into();
            Some(ReservingInsert { table, sql })
        });
        if is_own_text {
            known.insert.set(insert.clone()).ok();
        }
        Ok(insert)
    }

    /// The id that the engine would give the next row, or the first one above the locked rows.
    pub(crate) fn next_id(
        &self,
        connection: &mut Connection,
        highest_locked: Option<i64>,
    ) -> Result<Option<i64>> {
        let mut last = None;
        let mut note = |row: &Row<'_>| {
            last = last.max(row.get(0).as_integer());
            Ok(())
        };
        connection.query(&self.last_id_sql, &[], &mut note)?;
        if self.autoincrement {
            let sql = "SELECT seq FROM sqlite_sequence WHERE name = ? COLLATE NOCASE";
            connection.query(sql, &[(*self.name).into()], &mut note)?;
            last = last.max(Some(0));
        }
        Ok(last
            .unwrap_or(0)
            .max(highest_locked.unwrap_or(i64::MIN))
            .checked_add(1))
    }
}

impl Catalog {
    fn roots(&self, connection: &mut Connection) -> Result<&HashMap<i64, Name>> {
        if let Some(roots) = self.roots.get() {
            return Ok(roots);
        }
        let mut roots = HashMap::new();
        let sql = "SELECT rootpage, tbl_name FROM sqlite_schema WHERE rootpage > 0";
        connection.query(sql, &[], |row| {
            roots.insert(row.integer(0)?, fold(row.text(1)?).into());
            Ok(())
        })?;
        Ok(self.roots.get_or_init(|| roots))
    }
}
