//! The schema changes that a push may not make.
//!
//! A client sends no rename, and prints its changes for the schema that it has when it pushes. Its rebuild of a table
//! therefore arrives as a CREATE and a DROP, without the rows and without the last step.

use std::collections::{HashMap, HashSet};

use tidegate_engine::ErrorCode;
use tidegate_engine::ddl::fold;
use tidegate_engine::sentences::Mistake;
use tidegate_sql::names::quote;
use tidegate_sql::stored_text::{unquoted, words};

use super::change::{Change, Verb, run};
use super::errors::{START_AGAIN, advise};
use crate::error::WireError;
use crate::session::Session;

/// Refuses a push that would destroy rows, and removes the changes that its drops make void. True if it drops a table or
/// a column: all its changes must then succeed, because they may be meant to save those rows.
pub(super) async fn check(
    session: &mut Session,
    changes: &mut Vec<Change>,
) -> Result<bool, WireError> {
    let drops = changes.iter().filter(|it| it.shape.verb == Verb::DropTable);
    let last_drops: HashMap<_, _> = drops.map(|it| (it.shape.table.clone(), it.at)).collect();
    let is_void = |it: &Change| {
        last_drops
            .get(&it.shape.table)
            .is_some_and(|at| *at > it.at)
    };
    changes.retain(|it| !(it.shape.verb.changes_rows() && is_void(it)));
    check_names(session, changes).await?;

    let (mut created, mut done) = (HashSet::new(), HashSet::new());
    let (mut newest, mut creates_again) = (None, false);
    for change in changes.iter().filter(|_| !last_drops.is_empty()) {
        let table = &change.shape.table;
        match change.shape.verb {
            Verb::CreateTable => {
                newest = Some(change).filter(|it| !is_void(it));
                creates_again |= has_rows(session, table).await?.is_some();
                created.insert(table);
            }
            Verb::DropTable => match (has_rows(session, table).await?, created.remove(table)) {
                (None, false) if !creates_again => done.extend([change.at]),
                (None, false) => return Err(rebuild(table)),
                _ if is_copy(session, newest, table).await? => return Err(rebuild(table)),
                (Some(true), _) => return Err(filled(table)),
                _ => {}
            },
            _ => {}
        }
    }
    changes.retain(|it| !done.contains(&it.at));
    Ok(changes
        .iter()
        .any(|it| matches!(it.shape.verb, Verb::DropTable | Verb::DropColumn)))
}

/// The error for a push that drops something, and has a change that fails.
pub(super) fn incomplete(error: &WireError) -> WireError {
    let advice = format!(
        "Nothing was pushed, because this push also drops a table or a column. Migrate on the server; then {START_AGAIN}"
    );
    advise(error.clone(), &advice)
}

/// Refuses changes that the client has printed with other columns than they were made for.
async fn check_names(session: &mut Session, changes: &[Change]) -> Result<(), WireError> {
    let (mut written, mut by_row_id) = (HashSet::new(), HashSet::new());
    for change in changes {
        let (shape, table) = (&change.shape, &change.shape.table);
        // The client knows neither the columns nor the key of a table that it has renamed.
        let is_unknown = shape.verb.changes_rows()
            && !change.is_barrier()
            && shape.columns.is_empty()
            && shape.key.is_empty()
            && (shape.verb != Verb::Delete
                || (by_row_id.insert(table) && has_key(session, table).await?));
        let what = match shape.verb {
            Verb::DropColumn if written.contains(table) => "drops a column behind changes of",
            Verb::CreateTable if written.contains(table) => "reuses the name of",
            _ if is_unknown => "lacks the rename of",
            verb => {
                written.extend(verb.changes_rows().then_some(table));
                continue;
            }
        };
        return Err(refusal(format!(
            "this push {what} the table {table}, so the client has sent its changes for wrong columns. Nothing was \
             pushed. Migrate on the server; then {START_AGAIN}"
        )));
    }
    Ok(())
}

/// True if a new table seems meant to replace this one: it has its name within its own, or most of its columns. A wrong guess
/// costs no row, because only empty tables are dropped.
async fn is_copy(
    session: &mut Session,
    create: Option<&Change>,
    table: &str,
) -> Result<bool, WireError> {
    let Some(create) = create else {
        return Ok(false);
    };
    let sql = &create.shape.sql;
    let names: HashSet<String> = words(sql)
        .map(|(_, place)| fold(&unquoted(&sql[place])))
        .collect();
    let columns = run(
        session,
        "SELECT name FROM pragma_table_info(?)",
        &[table.into()],
    )
    .await?
    .rows;
    let shared = columns
        .iter()
        .filter_map(|row| row[0].as_text())
        .filter(|it| names.contains(&fold(it)));
    Ok(
        format!("_{}_", create.shape.table).contains(&format!("_{table}_"))
            || 2 * shared.count() > columns.len(),
    )
}

async fn has_key(session: &mut Session, table: &str) -> Result<bool, WireError> {
    let sql = "SELECT 1 FROM pragma_table_info(?) WHERE pk > 0 AND lower(name) NOT IN ('rowid', '_rowid_')";
    Ok(!run(session, sql, &[table.into()]).await?.rows.is_empty())
}

/// `None` if the server has no such table.
async fn has_rows(session: &mut Session, table: &str) -> Result<Option<bool>, WireError> {
    match run(
        session,
        &format!("SELECT 1 FROM {} LIMIT 1", quote(table)),
        &[],
    )
    .await
    {
        Ok(found) => Ok(Some(!found.rows.is_empty())),
        Err(error)
            if matches!(Mistake::of(&error.message), Mistake::NoTable(_))
                && !session.is_autocommit() =>
        {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

fn rebuild(table: &str) -> WireError {
    refusal(format!(
        "this push creates a table and drops {table}, as a rebuild does, but a Turso client sends no rename. Nothing was \
         pushed. If it is no rebuild, drop the table on the server and push again. Otherwise migrate on the server; then {START_AGAIN}"
    ))
}

fn filled(table: &str) -> WireError {
    refusal(format!(
        "this push drops the table {table}, which has rows on the server. Nothing was pushed. If they are to go, drop the \
         table on the server and push again. Otherwise {START_AGAIN}"
    ))
}

fn refusal(message: String) -> WireError {
    WireError::new(ErrorCode::Refused, message)
}
