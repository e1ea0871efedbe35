//! Refuses a statement whose later ranges would read what its earlier ones have changed.

use std::collections::BTreeSet;

use tidegate_engine::{ddl, names};

use super::ranged::{Ranged, sources};
use super::{failure, unsuitable};
use crate::Failure;
use crate::sql::client::Client;

pub(super) async fn check(client: &mut Client, statement: &Ranged<'_>) -> Result<(), Failure> {
    let read = read_tables(client, statement.sql).await?;
    let mut changed = vec![ddl::fold(&statement.written)];
    let mut at = 0;
    while let Some(table) = changed.get(at).cloned() {
        if read.contains(&table) {
            return Err(unsuitable(&format!(
                "it reads {table} a second time, and would see what earlier ranges or the actions of their foreign keys \
                 have changed. Store that query's result in a table first"
            )));
        }
        let keys = format!(
            "SELECT m.name, k.on_delete, k.on_update, k.\"to\", CAST(k.seq AS TEXT) FROM sqlite_schema m, pragma_foreign_key_list(m.name) k \
             WHERE m.type = 'table' AND k.\"table\" = {} COLLATE NOCASE",
            names::literal(&table)
        );
        for key in texts(client, &keys).await? {
            let acts = |action: &str| action == "CASCADE" || action.starts_with("SET");
            // A key without columns refers to the primary key, whose first column is never assigned.
            let is_unnamed = key[3].is_empty() && key[4] != "0";
            let is_assigned = statement
                .assigned
                .iter()
                .any(|it| is_unnamed || names::same(it, &key[3]));
            // What an action or a conflict clause does to its table is not worked out.
            let does_both = at > 0 || statement.resolves_conflicts;
            let follows = acts(&key[1]) && (does_both || statement.deletes())
                || acts(&key[2]) && (does_both || is_assigned);
            let child = ddl::fold(&key[0]);
            if statement.deletes() && key[1].starts_with("SET") && child == changed[0] {
                return Err(unsuitable(
                    "its ON DELETE action would change the rows of later ranges",
                ));
            }
            if follows && !changed.contains(&child) {
                changed.push(child);
            }
        }
        at += 1;
    }
    Ok(())
}

/// Gives the folded names that a statement may read, directly or through views.
async fn read_tables(client: &mut Client, sql: &str) -> Result<BTreeSet<String>, Failure> {
    let views = texts(
        client,
        "SELECT name, sql FROM sqlite_schema WHERE type = 'view'",
    )
    .await?;
    let (mut read, mut left) = (BTreeSet::new(), vec![sql]);
    while let Some(sql) = left.pop() {
        for name in sources(sql).map_err(|why| unsuitable(&why))? {
            if read.insert(name.clone()) {
                let view = views.iter().find(|it| names::same(&it[0], &name));
                left.extend(view.map(|it| it[1].as_str()));
            }
        }
    }
    Ok(read)
}

async fn texts(client: &mut Client, sql: &str) -> Result<Vec<Vec<String>>, Failure> {
    let rows = client.execute(sql).await.map_err(failure)?.rows;
    let texts = rows.iter().map(|row| {
        row.iter()
            .map(|it| it.as_ref().as_text().unwrap_or_default().to_owned())
            .collect()
    });
    Ok(texts.collect())
}
