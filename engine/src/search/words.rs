//! Keeps one auxiliary FTS5 table for each FULLTEXT key of a MySQL client (`statement_gate::search`, ADR 221).

use super::queue;
use super::schema::{self, Run};
use crate::adapter::Connection;
use crate::ddl::parse_one;
use crate::error::Result;
use crate::names;
use crate::schema::texts;
use crate::statement_gate::SchemaFacts;
use crate::statement_gate::search::{SearchTable, WORDS_PREFIX, words_declaration};

/// Drops the tables whose key has gone or changed. With `may_create`, builds those that are missing.
pub(crate) fn settle(connection: &mut Connection, run: Run, may_create: bool) -> Result<()> {
    let facts = SchemaFacts::read(connection)?;
    let mut wanted = Vec::new();
    for index in texts::objects(connection, None)? {
        if index.kind == "index"
            && index
                .sql
                .contains(tidegate_sql::builtins::FULLTEXT_CONDITION)
        {
            wanted.extend(words_declaration(&parse_one(&index.sql)?, &facts));
        }
    }
    wanted.sort();
    wanted.dedup();
    for table in facts.search_tables().filter(|table| table.is_words()) {
        match wanted.iter().position(|using| *using == table.using) {
            Some(at) => drop(wanted.remove(at)),
            None => drop_table(connection, table, run)?,
        }
    }
    let names = (1..).map(|number: u32| format!("{WORDS_PREFIX}{number}"));
    let free = names.filter(|name| facts.table(name).is_none());
    for (using, name) in wanted.iter().filter(|_| may_create).zip(free) {
        // FTS5 takes no column called `rank`. Such a key is searched by a scan.
        let Ok(table) = SearchTable::new(&name, using) else {
            continue;
        };
        run(
            connection,
            &SearchTable::stand_in(&format!("CREATE VIRTUAL TABLE {name}{using}"))?,
        )?;
        schema::create_parts(connection, &table, &name, run)?;
        let queue = names::quote(&table.queue());
        connection.execute(
            &format!("INSERT INTO {queue} (command) VALUES ('rebuild')"),
            &[],
        )?;
        queue::index(connection, &table)?;
    }
    Ok(())
}

/// Drops those of one table.
pub(super) fn drop_of(
    connection: &mut Connection,
    facts: &SchemaFacts,
    table: &str,
    run: Run,
) -> Result<()> {
    let is_its = |index: &&SearchTable| {
        index.is_words()
            && index
                .content()
                .is_some_and(|(of, _)| names::same(&of, table))
    };
    (facts.search_tables().filter(is_its)).try_for_each(|index| drop_table(connection, index, run))
}

fn drop_table(connection: &mut Connection, table: &SearchTable, run: Run) -> Result<()> {
    run(connection, &format!("DROP TABLE {}", table.name))?;
    schema::drop_parts(connection, table, run)
}
