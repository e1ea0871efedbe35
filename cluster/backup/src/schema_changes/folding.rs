//! From the statements that were logged to those that clients sent.
//!
//! One statement of a client may be logged as several, some about objects that clients do not see. A transaction is
//! never split between batches, so the statements of one batch are folded together.

use tidegate_engine::builtins::{DEFINITIONS_TABLE, MYSQL_REBUILD_TABLE, REBUILD_TABLE};
use tidegate_engine::ddl::DdlEffect;
use tidegate_engine::names;
use tidegate_sql::stored_text;

use super::SchemaChange;

/// The index that it creates and drops to announce a change of them.
const ANNOUNCEMENT: &str = "mysql_schema_moved";
/// `CREATE UNIQUE INDEX IF NOT EXISTS name ON table` has so many.
const HEAD_WORDS: usize = 9;

/// Drops what is about internal objects, and makes one ALTER TABLE of the steps that copy a table.
pub(super) fn fold(logged: &[SchemaChange]) -> Vec<SchemaChange> {
    let mut logged = logged.iter().peekable();
    let mut folded = Vec::new();
    while let Some(first) = logged.next() {
        let copied = copied_table(first, logged.clone());
        let Some((table, steps)) = copied else {
            folded.extend(
                Some(first)
                    .filter(|change| !is_internal(&change.sql))
                    .cloned(),
            );
            continue;
        };
        logged.nth(steps);
        while logged
            .next_if(|next| is_index_of(&next.sql, &table) || is_of_engine(&next.sql))
            .is_some()
        {}
        // The copy for a DROP COLUMN is followed by the client's own statement.
        let is_told = |next: &&SchemaChange| {
            let words = Vec::from_iter(head(&next.sql).iter().map(|it| it.to_ascii_lowercase()));
            matches!(&words[..], [_, _, name, verb, ..] if *name == table && verb == "drop")
        };
        if names_mysql_copy(&first.sql) || !logged.peek().is_some_and(is_told) {
            folded.push(SchemaChange {
                sql: format!("ALTER TABLE {}", names::quote(&table)),
                ..*first
            });
        }
    }
    folded
}

/// If `first` begins a copy: the table, and where among the rest the copy takes its name or is dropped.
fn copied_table<'a>(
    first: &SchemaChange,
    rest: impl Iterator<Item = &'a SchemaChange>,
) -> Option<(String, usize)> {
    let copy = match DdlEffect::of(&first.sql).ok()? {
        DdlEffect::CreateTable(copy) => copy,
        DdlEffect::DropTable(table) if names_mysql_copy(&first.sql) => {
            let (at, next) = rest
                .enumerate()
                .find(|(_, step)| !is_of_engine(&step.sql))?;
            let is_remade = DdlEffect::of(&next.sql).ok()? == DdlEffect::CreateTable(table.clone());
            return (is_remade && table != MYSQL_REBUILD_TABLE).then_some((table, at));
        }
        _ => return None,
    };
    if copy != MYSQL_REBUILD_TABLE && copy.trim_end_matches('_') != REBUILD_TABLE {
        return None;
    }
    let mut dropped = None;
    for (at, step) in rest.enumerate() {
        match DdlEffect::of(&step.sql).ok()? {
            _ if is_of_engine(&step.sql) => {}
            DdlEffect::DropTable(table) if dropped.is_none() => dropped = Some(table),
            DdlEffect::CreateTable(table) if dropped.as_ref() == Some(&table) => {}
            DdlEffect::DropTable(table) if table == copy => return Some((dropped?, at)),
            DdlEffect::RenameTable { from, to }
                if from == copy && dropped.as_ref() == Some(&to) =>
            {
                return Some((to, at));
            }
            _ => return None,
        }
    }
    None
}

/// The first words of a statement, without quotes: its kind, and the names of its object and of an index's table.
fn head(sql: &str) -> Vec<String> {
    let mut head = Vec::new();
    for word in stored_text::words(sql).map(|(_, place)| &sql[place]) {
        let is_end = ["(", ";", "AS", "ADD", "RENAME"]
            .iter()
            .any(|end| names::same(word, end));
        match word {
            // The word before it was the name of a schema.
            "." => drop(head.pop()),
            _ if is_end || head.len() == HEAD_WORDS => break,
            _ => head.push(stored_text::unquoted(word)),
        }
    }
    head
}

/// An unused table is dropped and created instead of copied. A comment in the DROP TABLE then names the copy.
fn names_mysql_copy(sql: &str) -> bool {
    sql.contains(&format!("/* {MYSQL_REBUILD_TABLE} */"))
        || head(sql).iter().any(|it| it == MYSQL_REBUILD_TABLE)
}

fn is_of_engine(sql: &str) -> bool {
    head(sql).iter().any(|it| names::is_internal(it))
}

fn is_internal(sql: &str) -> bool {
    // Only a client drops or alters the table of definitions.
    let creates = sql.starts_with("CREATE");
    head(sql).iter().any(|name| {
        names::is_internal(name)
            || names::is_temporary(name)
            || name == ANNOUNCEMENT
            || creates && name == DEFINITIONS_TABLE
    })
}

fn is_index_of(sql: &str, table: &str) -> bool {
    matches!(&head(sql)[..], [verb, .., on, name] if verb == "CREATE" && on == "ON" && names::same(name, table))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_comments_mean_what_they_mean_to_the_engine() {
        assert!(is_index_of(
            "CREATE UNIQUE INDEX IF NOT EXISTS main.i ON [my (t)](a)",
            "my (t)"
        ));
        assert!(!is_internal("DROP TABLE \"not _tidegate_own\""));
        assert!(!is_internal("DROP TABLE /* _tidegate_own */ t"));
        assert!(is_internal("DROP TABLE \"_tidegate_own\";"));
    }

    #[test]
    fn a_table_that_is_made_again_is_listed_as_altered() {
        let logged = [
            "CREATE TABLE tidegate_rebuild (c0, c1)",
            "DROP TABLE \"t\"",
            "CREATE TABLE t (a, b)",
            "DROP TABLE tidegate_rebuild",
            "CREATE INDEX i ON t (a)",
            "ALTER TABLE t DROP b",
        ]
        .map(|sql| SchemaChange {
            position: 1,
            committed_ms: 0,
            before: 0,
            sql: sql.into(),
        });
        let listed = |count| Vec::from_iter(fold(&logged[..count]).into_iter().map(|it| it.sql));
        assert_eq!(listed(5), ["ALTER TABLE \"t\""]);
        assert_eq!(listed(6), ["ALTER TABLE t DROP b"]);
    }
}
