//! Reads from the engine's programs and schema what a statement can reach. Answers last as long as the schema.

use std::sync::Arc;

use tidegate_fts::Content;
use tidegate_sql::builtins;

use super::{Access, Pin, ReservingInsert, Table};
use crate::adapter::{Connection, Row};
use crate::ddl::fold;
use crate::error::Result;
use crate::locking::rewrite::{with_reserved_ids, with_reserved_ids_of_query};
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
            Kind::Write(_) if known.options.foreign_keys == Some(!usual) => {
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
        let rows = connection.schema_rows()?;
        let table_at = |page: &i64| rows.of_root(*page).map(|row| fold(&row.table));
        let tables = |pages: &[i64]| {
            let tables = pages.iter().filter_map(table_at);
            let mut tables: Vec<Name> = tables
                .filter(|t| names::is_user(t))
                .map(Name::from)
                .collect();
            tables.sort();
            tables.dedup();
            tables
        };
        let is_sequences = |page| table_at(page).is_some_and(|table| table == SEQUENCES);
        let reads_catalog = program.read.iter().any(is_sequences) || asks_about_the_file(sql);
        let (mut written, mut read) = (tables(&program.written), tables(&program.read));
        let fired = rows
            .triggers()
            .filter(|_| program.trigger_opens_virtual_table);
        let texts = fired.map(|row| row.text()).chain([sql]);
        let searching = Vec::from_iter(texts.filter(|text| text.contains(search::FUNCTION)));
        // An FTS5 table is locked under its own name: by what fills its queue, and by every search.
        for table in facts.of_gate().search_tables() {
            let is_queue = |page| table_at(page).is_some_and(|found| found == table.queue());
            let is_searched =
                (searching.iter()).any(|text| text.contains(&names::literal(&table.name)));
            match (program.written.iter().any(is_queue), is_searched) {
                (true, _) => written.push(table.name.as_str().into()),
                (false, true) => read.push(table.name.as_str().into()),
                (false, false) => continue,
            }
            // Searches and commands read the content through queries of their own.
            if let Content::External(content) = &table.declaration.content {
                let sql = format!("SELECT * FROM {}", names::quote(content));
                match connection.program_of(&sql) {
                    Ok(program) => read.extend(tables(&program.read)),
                    // It does not exist, or is a view that only the gate can read.
                    Err(_) => {
                        let all = facts
                            .of_gate()
                            .tables()
                            .map(|table| fold(&table.name).into());
                        read.extend(all.filter(|table: &Name| names::is_user(table)));
                    }
                }
            }
        }
        read.sort();
        read.dedup();
        read.retain(|table| !written.contains(table));
        let hides = |table: &Name| {
            facts.of_gate().search_table(table).is_some()
                || rows.of_table(table).any(|row| row.kind == "trigger")
        };
        Ok(Self {
            has_hidden_effects: written.is_empty() || written.iter().any(hides),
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
        let tables = || facts.catalog.tables.lock();
        if let Some(table) = tables().get(&name) {
            return Ok(Some(table.clone()));
        }
        let Some(declared) = facts.of_gate().table(&name) else {
            return Ok(None);
        };
        let Some(shape) = table_shape(connection, &name)? else {
            return Ok(None);
        };
        let mut indexes = connection.unique_indexes(&name);
        // An expression or a condition may name its table as that was called before a RENAME.
        indexes.retain(|index| {
            let parts = index.parts.iter().map(|part| part.sql.as_str());
            let list = Vec::from_iter(parts.chain(index.condition.as_deref())).join(", ");
            let sql = format!("SELECT {list} FROM {}", shape.quoted_name());
            !list.contains('.') || connection.prepare(&sql).is_ok()
        });
        let identity = match shape.primary_key.is_empty() {
            true => connection.first_complete_key(&name),
            false => shape.primary_key.clone(),
        };
        let table = Arc::new(Self::new(shape, indexes, identity, declared.autoincrement));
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
            let sql = with_reserved_ids(sql, &table.shape).or_else(|| {
                // What is wrong with the client's text is reported for that text.
                let sql = with_reserved_ids_of_query(sql, &table.shape)?;
                let prepare = |connection: &mut Connection| connection.prepare(&sql);
                keys::with_regular(connection, facts.of_gate(), prepare).ok()?;
                Some(sql)
            });
            Some(ReservingInsert {
                table,
                sql: sql?.into(),
            })
        });
        if is_own_text {
            known.insert.set(insert.clone()).ok();
        }
        Ok(insert)
    }

    /// The id before that which the engine would give the next row.
    pub(crate) fn last_id(&self, connection: &mut Connection) -> Result<i64> {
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
        Ok(last.unwrap_or(0))
    }
}
