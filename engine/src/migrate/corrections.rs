//! The step from the engine's functions to the corrected ones, for the indexes that they compute (ADR 300).
//!
//! One transaction creates [`CORRECTED_TABLE`], which ends the holding of functions (`adapter::held`), and rebuilds each
//! index whose entries change by that. It consists of schema statements and of the rows of FTS5 indexes, so replicas and
//! restores take the same step at the same position.
//!
//! | file | what |
//! |---|---|
//! | `duplicates` | unique indexes in which rows now collide |
//! | `keys`, `weights` | the same step for the keys and words of collations |
//! | `local` | a rebuild that is not replicated |
//! | `primary` | when a primary takes the step |
//! | `recheck`, `rounding` | a database that another machine has written, or an earlier release after the step |
//! | `tables` | definitions with an arrow that the engine misreads |

mod duplicates;
mod keys;
pub(crate) mod local;
pub(crate) mod primary;
pub(crate) mod recheck;
mod rounding;
mod tables;
pub(crate) mod weights;

use turso_parser::ast::Stmt;

use crate::adapter::Connection;
use crate::checks::index_check::Index;
use crate::error::{Error, Result};
use crate::log::{logged, meta};
use crate::names::{self, CORRECTED_TABLE};
use crate::schema::objects::Objects;
use crate::schema::{TableShape, exact_indexes, parse_one, texts};
use crate::search::computed::Content;
use crate::statement_gate::ExactIndex;
use crate::statement_gate::arrow_paths::respell;
use crate::statement_gate::search::SearchTable;
use crate::stored_text::carried;

/// Runs a schema statement, and logs it if the database has a log.
type Run = fn(&mut Connection, &str) -> Result<()>;

/// What the step has done.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Corrected {
    /// The indexes and FTS5 tables whose entries have changed.
    pub rebuilt: Vec<String>,
    /// For each unique index among them in which rows now collide: a sentence that names the rows.
    pub duplicates: Vec<String>,
}

/// Takes the step, inside the caller's transaction. After an error, roll back.
pub(crate) fn correct(connection: &mut Connection, run: Run) -> Result<Corrected> {
    let mut before = Vec::new();
    for (table, index) in dependents(connection)? {
        before.push((index.ask(connection)?, table, index));
    }
    let contents = Content::of(connection, connection.dependent_searches())?;
    run(connection, &marker())?;
    let mut corrected = Corrected::default();
    for (entries, table, mut index) in before {
        let redefined = respelled(connection, &index)?;
        if let Some(sql) = &redefined {
            index.redefine(&table, sql.clone())?;
        }
        let after = index.ask(connection);
        if entries == after.map_err(|error| of_index(&index.name, error))? && redefined.is_none() {
            continue;
        }
        match (duplicates::find(connection, &table, &index)?, redefined) {
            (Some(found), _) => corrected.duplicates.push(found.keep(connection, run)?),
            (None, None) => run(connection, &reindex(&index))?,
            (None, Some(sql)) => replace(connection, &index, &sql, run)?,
        }
        corrected.rebuilt.push(index.name);
    }
    for content in contents {
        let has_changed = content.follow(connection);
        if has_changed.map_err(|error| of_index(content.name(), error))? {
            corrected.rebuilt.push(content.name().to_owned());
        }
    }
    Ok(corrected)
}

/// For a file that has just got our tables: SQLite has computed its indexes.
pub(crate) fn adopt(connection: &mut Connection) -> Result<()> {
    meta::set_weights(connection, tidegate_sql::forms::WEIGHTS)?;
    if connection.held_functions().is_empty() {
        return Ok(());
    }
    texts::run(connection, &marker())?;
    for (_, index) in dependents(connection)? {
        if let Some(sql) = respelled(connection, &index)? {
            replace(connection, &index, &sql, texts::run)?;
        }
    }
    Ok(())
}

/// For a file that is about to lose our tables: SQLite will use its indexes.
pub(crate) fn export(connection: &mut Connection) -> Result<()> {
    if !connection.held_functions().is_empty() {
        let corrected = connection.in_transaction(|connection| correct(connection, texts::run))?;
        for duplicates in corrected.duplicates {
            tracing::warn!("{duplicates}");
        }
    }
    if !meta::colliding(connection)?.is_empty() {
        for duplicates in
            connection.in_transaction(|it| local::replace_colliding(it, texts::run))?
        {
            tracing::warn!("{duplicates}");
        }
    }
    Ok(())
}

/// Has `run` run a schema statement. The first index, generated column or FTS5 content with a corrected function uses it
/// from the start.
pub(crate) fn with_corrected_functions(
    connection: &mut Connection,
    statement: &Stmt,
    run: impl FnOnce(&mut Connection) -> Result<()>,
) -> Result<()> {
    if connection.begins_to_hold(statement) {
        logged::run_ddl(connection, &marker())?;
    }
    // A view and the FTS5 table over it can come in either order, and neither statement computes anything.
    let may_begin = (matches!(statement, Stmt::CreateView { .. })
        || SearchTable::of_stand_in(statement).is_some())
        && connection.held_functions().is_empty();
    run(connection)?;
    if may_begin && !connection.held_functions().is_empty() {
        logged::run_ddl(connection, &marker())?;
    }
    Ok(())
}

/// The statement that ends the holding.
pub(crate) fn marker() -> String {
    format!("CREATE TABLE {CORRECTED_TABLE} (id INTEGER PRIMARY KEY)")
}

/// The text that an index would be stored with today, if the engine misreads one of its operands or rows.
fn respelled(connection: &mut Connection, index: &Index) -> Result<Option<String>> {
    let Some(stored) = &index.sql else {
        return Ok(None);
    };
    let mut statement = parse_one(stored)?;
    let is_respelled = respell(&mut statement);
    let exact = exact_indexes::if_needed(connection, ExactIndex::of(&statement));
    let exact = exact.map_err(|error| of_index(&index.name, error))?;
    let Some(statement) = exact.or(is_respelled.then_some(statement)) else {
        return Ok(None);
    };
    let declared = texts::shown(connection, "index", &index.name, stored)?;
    Ok(Some(carried::with_declared(
        &statement.to_string(),
        &declared,
    )))
}

fn replace(connection: &mut Connection, index: &Index, sql: &str, run: Run) -> Result<()> {
    run(
        connection,
        &format!("DROP INDEX {}", names::quote(&index.name)),
    )?;
    run(connection, sql)
}

fn reindex(index: &Index) -> String {
    // Without the schema, the name could be that of a collation.
    format!("REINDEX main.{}", names::quote(&index.name))
}

/// The indexes whose entries may come from a corrected function, with their tables.
fn dependents(connection: &mut Connection) -> Result<Vec<(TableShape, Index)>> {
    with_tables(connection, connection.dependent_indexes())
}

/// Indexes by the names of their tables and their own.
fn with_tables(
    connection: &mut Connection,
    named: Vec<(String, String)>,
) -> Result<Vec<(TableShape, Index)>> {
    let (objects, mut found) = (Objects::of(connection)?, Vec::new());
    for (table, name) in named {
        let missing = || Error::Corrupt(format!("index {name} of {table} is not in the schema"));
        let mut shape = objects.shape(&table)?.ok_or_else(missing)?;
        shape.name.make_ascii_lowercase();
        let mut indexes = Index::of(connection, &shape)?.into_iter();
        let index = indexes.find(|index| names::same(&index.name, &name));
        found.push((shape, index.ok_or_else(missing)?));
    }
    Ok(found)
}

/// A corrected function can reject a stored value that the engine's accepted.
fn of_index(index: &str, error: Error) -> Error {
    match error {
        Error::Sql { code, message } => Error::Sql {
            code,
            message: format!(
                "index {index} cannot be computed: {message}; correct the rows, or drop the index"
            ),
        },
        other => other,
    }
}
