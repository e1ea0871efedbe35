//! Rewrites writes to FTS5 tables, also in triggers.
//!
//! A table with its own content is written as its content table, whose triggers fill the queue. Commands, and all
//! writes to the other kinds, become rows of the queue.

use turso_parser::ast::*;

use super::reads::Pass;
use super::sources::{Field, Read, Stored};
use super::table::{Entry, QUEUE_PREFIX, SearchTable, Shadow};
use crate::error::{Error, Result};
use crate::names;
use crate::walk;
use crate::workarounds::scope::Source;

/// Rewrites a statement of any kind.
pub(super) fn statement(statement: &mut Stmt, pass: &mut Pass<'_>) -> Result<()> {
    match statement {
        Stmt::Select(select) => walk::select(select, pass),
        Stmt::Insert { .. } => insert(statement, pass),
        Stmt::Update(_) | Stmt::Delete { .. } => change(statement, pass),
        Stmt::CreateView { select, .. } => {
            // It is stored as it was written, and rewritten where it is read.
            walk::select(&mut select.clone(), &mut Pass::of_view(pass.scope.facts))
        }
        Stmt::CreateTrigger {
            when_clause,
            commands,
            ..
        } => {
            walk::optional(when_clause, pass)?;
            for written in std::mem::take(commands) {
                match rebuilt_table(&written, pass) {
                    Some(table) => commands.extend(rebuild(table)?),
                    None => commands.push(written),
                }
            }
            commands.iter_mut().try_for_each(|c| command(c, pass))?;
            check_row_ids(commands)
        }
        _ => Ok(()),
    }
}

/// The table with external content that a trigger's statement rebuilds.
fn rebuilt_table<'f>(command: &TriggerCmd, pass: &Pass<'f>) -> Option<&'f SearchTable> {
    let TriggerCmd::Insert {
        tbl_name,
        col_names,
        select,
        ..
    } = command
    else {
        return None;
    };
    let table = pass.scope.facts.search_table(tbl_name.as_str())?;
    let is_rebuild = matches!(&col_names[..], [column] if names::same(column.as_str(), &table.name))
        && names::same(&select.to_string(), "VALUES ('rebuild')");
    (is_rebuild && !table.has_content() && !table.is_contentless()).then_some(table)
}

/// Queues the rows that the content table has now, in place of the changes so far. The queue is read later, when that
/// table may have other rows.
fn rebuild(table: &SearchTable) -> Result<Vec<TriggerCmd>> {
    let (name, queue) = (names::quote(&table.name), names::quote(&table.queue()));
    let columns = table.declaration.columns.iter();
    let columns: String = columns
        .map(|c| format!(", {}", names::quote(&c.name)))
        .collect();
    commands_of(&format!(
        "DELETE FROM {queue} WHERE command IS NULL OR command IN ('delete', 'delete-all'); \
         INSERT INTO {name} ({name}) VALUES ('delete-all'); \
         INSERT INTO {name} (rowid{columns}) SELECT rowid{columns} FROM main.{name}"
    ))
}

fn commands_of(body: &str) -> Result<Vec<TriggerCmd>> {
    match crate::parse(&format!("CREATE TRIGGER t INSERT ON t BEGIN {body}; END"))? {
        Stmt::CreateTrigger { commands, .. } => Ok(commands),
        _ => Err(Error::sql(format!("not the body of a trigger: {body}"))),
    }
}

/// After a write to a queue, `last_insert_rowid()` in the same trigger would give the id of the queue's row.
fn check_row_ids(commands: &mut [TriggerCmd]) -> Result<()> {
    struct Refuse;
    impl walk::Visitor for Refuse {
        fn expr(&mut self, expr: &mut Expr) -> Result<()> {
            match expr {
                Expr::FunctionCall { name, .. } | Expr::FunctionCallStar { name, .. }
                    if names::same(name.as_str(), "last_insert_rowid") =>
                {
                    Err(Error::sql(
                        "a trigger cannot call last_insert_rowid() after a command on an FTS5 table, or after a write \
                         to one with external or no content; give the row its rowid, and use that value",
                    ))
                }
                _ => Ok(()),
            }
        }
    }
    let is_queued = |command: &TriggerCmd| matches!(command, TriggerCmd::Insert { tbl_name, .. } if tbl_name.as_str().starts_with(QUEUE_PREFIX));
    let mut later = commands.iter_mut().skip_while(|c| !is_queued(c)).skip(1);
    later.try_for_each(|command| walk::command(command, &mut Refuse))
}

fn command(command: &mut TriggerCmd, pass: &mut Pass<'_>) -> Result<()> {
    if let TriggerCmd::Insert { tbl_name, .. }
    | TriggerCmd::Update { tbl_name, .. }
    | TriggerCmd::Delete { tbl_name, .. } = command
    {
        super::check_write(tbl_name.as_str(), false, pass.scope.facts)?;
    }
    let mut whole = crate::parse(&command.to_string())?;
    let changed = std::mem::take(&mut pass.changed);
    statement(&mut whole, pass)?;
    if pass.changed {
        *command = commands_of(&whole.to_string())?.remove(0);
    }
    pass.changed |= changed;
    Ok(())
}

fn insert(statement: &mut Stmt, pass: &mut Pass<'_>) -> Result<()> {
    let Stmt::Insert {
        with,
        tbl_name,
        columns,
        body,
        returning,
        ..
    } = statement
    else {
        return Ok(());
    };
    walk::with(with, pass)?;
    let mut upsert = &mut None;
    if let InsertBody::Select(select, clause) = body {
        walk::select(select, pass)?;
        upsert = clause;
    }
    let table = pass.scope.facts.search_table(tbl_name.name.as_str());
    let mut stored = Stored::Content;
    if let Some(table) = table {
        if upsert.is_some() {
            let message = format!(
                "UPSERT not implemented for virtual table \"{}\"",
                table.name
            );
            return Err(Error::sql(message));
        }
        stored = rename_columns(table, columns)?;
    }
    let target = target(tbl_name, stored, pass);
    pass.enter(Some(target), None)?;
    walk::upsert(upsert, pass)?;
    pass.name_results(returning)?;
    walk::columns(returning, pass)?;
    if table.is_some() && matches!(body, InsertBody::DefaultValues) {
        columns.clear();
    }
    pass.leave(None)
}

/// Names the columns of an INSERT as the table that takes it does.
fn rename_columns(table: &SearchTable, columns: &mut Vec<Name>) -> Result<Stored> {
    let fields = match columns.is_empty() {
        true => (0..table.declaration.columns.len())
            .map(Field::Column)
            .collect(),
        false => (columns.iter())
            .map(|name| {
                Field::of(table, name.as_str()).ok_or_else(|| {
                    let (table, name) = (&table.name, name.as_str());
                    Error::sql(format!("table {table} has no column named {name}"))
                })
            })
            .collect::<Result<Vec<_>>>()?,
    };
    let is_hidden = |field: &Field| matches!(field, Field::Table | Field::Rank);
    let stored = match table.has_content() && !fields.iter().any(is_hidden) {
        true => Stored::Content,
        false => Stored::Queue,
    };
    let name = |field| match field {
        Field::Column(at) => format!("c{at}"),
        Field::RowId if stored == Stored::Content => "id".to_owned(),
        Field::RowId => "new_id".to_owned(),
        Field::Rank => "argument".to_owned(),
        Field::Table => "command".to_owned(),
    };
    *columns = fields.into_iter().map(name).map(Name::exact).collect();
    Ok(stored)
}

/// The table that a statement writes to. An FTS5 table gets the name of the one that is written for it.
fn target<'f>(
    name: &mut QualifiedName,
    stored: Stored,
    pass: &mut Pass<'f>,
) -> (Source, Option<Read<'f>>) {
    let source = pass.scope.target(&name.name, name.alias.as_ref());
    let Some(table) = pass.scope.facts.search_table(name.name.as_str()) else {
        return (source, None);
    };
    *name = QualifiedName::single(Name::exact(match stored {
        Stored::Queue => table.queue(),
        _ => table.shadow(Shadow::Content),
    }));
    let read = Read::new(table, &source.name, stored);
    (source, Some(read))
}

/// An UPDATE or a DELETE.
fn change(statement: &mut Stmt, pass: &mut Pass<'_>) -> Result<()> {
    let (mut no_sets, mut no_from) = (Vec::new(), None);
    let (with, name, sets, from, filter, returning) = match statement {
        Stmt::Update(Update {
            with,
            tbl_name,
            sets,
            from,
            where_clause,
            returning,
            ..
        }) => (with, tbl_name, sets, from, where_clause, returning),
        Stmt::Delete {
            with,
            tbl_name,
            where_clause,
            returning,
            ..
        } => (
            with,
            tbl_name,
            &mut no_sets,
            &mut no_from,
            where_clause,
            returning,
        ),
        _ => return Ok(()),
    };
    if let Some(table) = pass.scope.facts.search_table(name.name.as_str()) {
        if !table.has_content() {
            if !returning.is_empty() {
                let message =
                    "RETURNING is not available for an FTS5 table without its own content";
                return Err(Error::sql(message));
            }
            let mut queued = crate::parse(&as_insert(table, name, sets, from, filter)?)?;
            if let Stmt::Insert {
                with: queued_with, ..
            } = &mut queued
            {
                *queued_with = with.take();
            }
            *statement = queued;
            return insert(statement, pass);
        }
        for column in sets.iter_mut().flat_map(|set| &mut set.col_names) {
            *column = Name::exact(match assigned(table, column)? {
                Some(at) => table.content_column(at),
                None => "id".to_owned(),
            });
        }
    }
    walk::with(with, pass)?;
    let target = target(name, Stored::Content, pass);
    pass.enter(Some(target), from.as_mut())?;
    pass.take_terms(from.as_mut(), filter)?;
    walk::sets(sets, pass)?;
    if let Some(from) = from {
        walk::from(from, None, pass)?;
    }
    walk::optional(filter, pass)?;
    if from.is_none() {
        pass.name_results(returning)?;
    }
    walk::columns(returning, pass)?;
    pass.leave(from.as_mut())
}

/// The INSERT that queues the rows which an UPDATE or a DELETE changes. As in SQLite, their old values are those
/// that the content table has now.
fn as_insert(
    table: &SearchTable,
    name: &QualifiedName,
    sets: &[Set],
    from: &Option<FromClause>,
    filter: &Option<Box<Expr>>,
) -> Result<String> {
    let alias = names::quote(name.alias.as_ref().unwrap_or(&name.name).as_str());
    let columns = table.declaration.columns.iter();
    let mut old = vec![format!("{alias}.rowid")];
    old.extend(columns.map(|column| format!("{alias}.{}", names::quote(&column.name))));
    let mut new = old.clone();
    for set in sets {
        let values = match (&*set.expr, set.col_names.len()) {
            (_, 1) => std::slice::from_ref(&set.expr),
            (Expr::Parenthesized(values), count) if values.len() == count => values,
            _ => return Err(one_by_one()),
        };
        for (column, value) in set.col_names.iter().zip(values) {
            new[assigned(table, column)?.map_or(0, |at| at + 1)] = format!("({value})");
        }
    }
    let (mut targets, mut values) = (format!("kind, old_id{}", table.numbered("o")), old);
    if !sets.is_empty() {
        targets += &format!(", new_id{}", table.numbered("c"));
        values.extend(new);
    }
    let mut text = format!(
        "INSERT INTO {} ({targets}) SELECT {}, {} FROM main.{} AS {alias}",
        names::quote(&table.queue()),
        Entry::Change as i64,
        values.join(", "),
        names::quote(&table.name)
    );
    if let Some(from) = from {
        text += &format!(", {from}");
    }
    if let Some(filter) = filter {
        text += &format!(" WHERE {filter}");
    }
    if from.is_some() {
        // A row is updated once, however many partners it has.
        text += &format!(" GROUP BY {alias}.rowid");
    }
    Ok(text)
}

/// The column that SET assigns to; `None` for the row id.
fn assigned(table: &SearchTable, column: &Name) -> Result<Option<usize>> {
    match Field::of(table, column.as_str()) {
        Some(Field::Column(at)) => Ok(Some(at)),
        Some(Field::RowId) => Ok(None),
        _ => Err(Error::sql(format!("no such column: {}", column.as_str()))),
    }
}

fn one_by_one() -> Error {
    Error::sql("assign the columns of an FTS5 table without its own content one by one")
}
