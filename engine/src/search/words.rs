//! Keeps one auxiliary FTS5 table for each FULLTEXT key of a MySQL client (`statement_gate::search`, ADR 221).

use tidegate_sql::forms;

use super::queue;
use super::schema::{self, Run};
use crate::adapter::Connection;
use crate::ddl::parse_one;
use crate::error::Result;
use crate::names;
use crate::statement_gate::SchemaFacts;
use crate::statement_gate::search::{SearchTable, WORDS_PREFIX, words_declaration};

/// Which indexes all members can keep up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Making {
    Nothing,
    /// Those of this build.
    Stamped,
    /// The same, also in the place of those of release 0.2.0.
    Renewed,
}

/// What gives each key its index, and leaves no other.
pub(crate) struct Changes {
    pub dropped: Vec<SearchTable>,
    pub made: Vec<SearchTable>,
}

/// Drops the tables whose key has gone or changed, and builds those that are missing.
pub(crate) fn settle(
    connection: &mut Connection,
    before: &SchemaFacts,
    run: Run,
    making: Making,
) -> Result<()> {
    let facts = before.read_again(connection)?;
    Changes::of(connection, &facts, making)?.run(connection, run)
}

impl Changes {
    pub(crate) fn of(
        connection: &mut Connection,
        facts: &SchemaFacts,
        making: Making,
    ) -> Result<Self> {
        let mut wanted = Vec::new();
        for index in connection.schema_rows()?.fulltext_indexes() {
            wanted.extend(words_declaration(&parse_one(index.text())?, facts));
        }
        wanted.sort();
        wanted.dedup();
        let mut dropped = Vec::new();
        for table in facts.search_tables().filter(|table| table.is_words()) {
            let is_outdated = table.has_foreign_words()
                || (making == Making::Renewed && table.words_stamp().is_none());
            match wanted.iter().position(|using| *using == table.using) {
                Some(at) if !is_outdated => drop(wanted.remove(at)),
                _ => dropped.push(table.clone()),
            }
        }
        let (mut numbers, mut made) = (1_u32.., Vec::new());
        // FTS5 takes no column called `rank`. Such a key is searched by a scan.
        for table in wanted
            .iter()
            .flat_map(|using| SearchTable::new(WORDS_PREFIX, using))
        {
            let mark = table
                .mark_of_content(facts)
                .unwrap_or("unmarked")
                .to_ascii_lowercase();
            let stamp = match making {
                Making::Nothing => break,
                Making::Stamped | Making::Renewed => format!("_{}_{mark}", forms::fingerprint()),
            };
            let mut names = numbers
                .by_ref()
                .map(|number| format!("{WORDS_PREFIX}{number}{stamp}"));
            made.extend(
                names
                    .find(|name| facts.table(name).is_none())
                    .map(|name| SearchTable { name, ..table }),
            );
        }
        Ok(Self { dropped, made })
    }

    pub(crate) fn run(&self, connection: &mut Connection, run: Run) -> Result<()> {
        for table in &self.dropped {
            drop_table(connection, table, run)?;
        }
        for table in &self.made {
            let SearchTable { name, using, .. } = table;
            run(
                connection,
                &SearchTable::stand_in(&format!("CREATE VIRTUAL TABLE {name}{using}"))?,
            )?;
            schema::create_parts(connection, table, name, run)?;
            let queue = names::quote(&table.queue());
            connection.execute(
                &format!("INSERT INTO {queue} (command) VALUES ('rebuild')"),
                &[],
            )?;
            queue::index(connection, table)?;
        }
        Ok(())
    }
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
