//! Keeps schema statements from making or unmaking strings in double quotes (ADR 417).
//!
//! The engine resolves the words of a view or a trigger anew at each use. A new definition is therefore judged when it is
//! created, and a stored one before and after each statement that changes what its words can name. While its table is
//! missing, as in a rebuild, its strings are those that it had when the table went.

use std::collections::BTreeSet;

use turso_parser::ast::{AlterTableBody, Stmt};

use crate::adapter::Connection;
use crate::ddl::{fold, parse_one};
use crate::error::Result;
use crate::names;
use crate::quotes::Rule;
use crate::schema::texts;
use crate::statement_gate::{QuotedWords, SchemaFacts};
use crate::stored_text::{carried, unquoted, words};
use crate::threads::facts::Facts;
use crate::threads::keys;
use crate::threads::own_words::{all_strings, first_string};
use crate::threads::quoted_strings;
use crate::threads::statement::Statement;
use crate::threads::stored_strings::Strings;

/// Has `run` run a schema statement. It is undone if it changes the meaning of a stored word.
pub(super) fn around(
    connection: &mut Connection,
    known: &Facts,
    statement: &Statement,
    run: impl FnOnce(&mut Connection) -> Result<()>,
) -> Result<()> {
    let (parsed, facts) = (&parse_one(statement.sql())?, known.of_gate());
    let rule = statement.cancel.quotes.get().copied();
    let is_strict = rule == Some(Rule::Strict);
    let is_idle = exists(connection, parsed)?;
    let string = match rule {
        Some(_) if !is_idle => new_string(connection, facts, statement, parsed)?,
        _ => None,
    };
    if let Some(word) = string.as_ref().filter(|_| is_strict) {
        return Err(quoted_strings::no_such_column(word));
    }
    if let Some(name) = vacated_name(parsed).filter(|_| is_strict) {
        let objects = readers(connection, BTreeSet::from([name]))?;
        (known.orphaned).remember(strings_of(connection, facts, &objects)?);
    }
    let changed = changed_names(parsed, is_strict).filter(|_| !is_idle);
    let objects = changed.map_or(Ok(BTreeSet::new()), |it| readers(connection, it))?;
    let before = strings_of(connection, facts, &objects)?.into_iter();
    let before = Vec::from_iter(before.map(|it| known.orphaned.recall(it)));
    if before.is_empty() {
        run(connection)?;
    } else {
        keys::undone_on_error(connection, |connection| {
            run(connection)?;
            let facts = facts.read_again(connection)?;
            let after = strings_of(connection, &facts, &objects)?;
            let is_same =
                |old: &Strings, new: &Strings| (&old.kind, &old.name) == (&new.kind, &new.name);
            before.iter().try_for_each(|old| {
                let new = after.iter().find(|new| is_same(old, new));
                new.map_or(Ok(()), |new| old.check_against(new, is_strict))
            })
        })?;
    }
    if string.is_some() {
        quoted_strings::count(statement, true);
    }
    Ok(())
}

/// True if a statement creates an object that exists. It then fails, or does nothing.
fn exists(connection: &mut Connection, parsed: &Stmt) -> Result<bool> {
    let (kind, name) = match parsed {
        Stmt::CreateTable { tbl_name, .. } => ("table", tbl_name),
        Stmt::CreateIndex { idx_name, .. } => ("index", idx_name),
        Stmt::CreateView { view_name, .. } => ("view", view_name),
        Stmt::CreateTrigger { trigger_name, .. } => ("trigger", trigger_name),
        _ => return Ok(false),
    };
    let rows = connection.schema_rows()?;
    Ok(rows.object(kind, name.name.as_str()).is_some())
}

/// Returns the first string in double quotes of what a statement defines.
fn new_string(
    connection: &mut Connection,
    facts: &SchemaFacts,
    statement: &Statement,
    parsed: &Stmt,
) -> Result<Option<String>> {
    if !matches!(parsed, Stmt::CreateView { .. } | Stmt::CreateTrigger { .. }) {
        return Ok(statement.inspected.outline.named.defined_string.clone());
    }
    let declared = carried::declared(statement.sql());
    if declared.contains('"') {
        for words in QuotedWords::all_in(&declared) {
            if let Some(word) = first_string(connection, &words, facts)? {
                return Ok(Some(word));
            }
        }
    }
    Ok(None)
}

/// Returns the folded name of the table or view that a statement takes away.
fn vacated_name(parsed: &Stmt) -> Option<String> {
    let name = match parsed {
        Stmt::DropTable { tbl_name, .. } => tbl_name,
        Stmt::DropView { view_name, .. } => view_name,
        Stmt::AlterTable(alter) if matches!(alter.body, AlterTableBody::RenameTo(_)) => &alter.name,
        _ => return None,
    };
    Some(fold(name.name.as_str()))
}

/// Returns the names of the tables and views whose columns a statement changes. Without strict quotes, a new column or
/// table is taken as SQLite takes it.
fn changed_names(parsed: &Stmt, is_strict: bool) -> Option<BTreeSet<String>> {
    let changed = match parsed {
        Stmt::AlterTable(alter) => match &alter.body {
            AlterTableBody::DropColumn(_) | AlterTableBody::RenameColumn { .. } => &alter.name.name,
            AlterTableBody::AddColumn(_) if is_strict => &alter.name.name,
            AlterTableBody::RenameTo(new) if is_strict => new,
            _ => return None,
        },
        Stmt::CreateTable { tbl_name, .. } if is_strict => &tbl_name.name,
        Stmt::CreateView { view_name, .. } if is_strict => &view_name.name,
        _ => return None,
    };
    Some(BTreeSet::from([fold(changed.as_str())]))
}

/// Returns the kinds and names of the views and triggers that have double quotes and may read one of these names, also
/// through views.
fn readers(
    connection: &mut Connection,
    mut read: BTreeSet<String>,
) -> Result<BTreeSet<(String, String)>> {
    let (rows, mut found) = (connection.schema_rows()?, BTreeSet::new());
    if !rows.dependents().any(|row| row.text().contains('"')) {
        return Ok(found);
    }
    let mut others = Vec::from_iter(
        rows.dependents()
            .filter(|it| !names::is_auxiliary(&it.name)),
    );
    while !read.is_empty() {
        let reading;
        (reading, others) = (others.into_iter())
            .partition::<Vec<_>, _>(|row| read.iter().any(|name| may_read(row.text(), name)));
        let views = reading.iter().filter(|row| row.kind == "view");
        read = views.map(|row| fold(&row.name)).collect();
        let quoting = reading.iter().filter(|row| row.text().contains('"'));
        found.extend(quoting.map(|row| (row.kind.clone(), row.name.clone())));
    }
    Ok(found)
}

/// True if a stored text spells a folded name, or that of an internal table which stands for it.
fn may_read(sql: &str, name: &str) -> bool {
    let is_it = |word: String| word == name || names::is_internal(&word) && word.contains(name);
    // The search of the text only saves the work of the lexer.
    (name.contains(['"', '\'', '`']) || sql.to_ascii_lowercase().contains(name))
        && words(sql).any(|(_, place)| is_it(fold(&unquoted(&sql[place]))))
}

/// Returns the strings of those objects that have words in double quotes which stand for values.
fn strings_of(
    connection: &mut Connection,
    facts: &SchemaFacts,
    objects: &BTreeSet<(String, String)>,
) -> Result<Vec<Strings>> {
    let mut all = Vec::new();
    for (kind, name) in objects {
        let rows = connection.schema_rows()?;
        let Some(row) = rows.object(kind, name) else {
            continue;
        };
        let sql = texts::shown(connection, kind, name, row.text())?;
        let statements = QuotedWords::all_in(&sql);
        let (mut found, mut is_complete) = (Vec::new(), true);
        for words in &statements {
            let strings = all_strings(connection, words, facts)?;
            is_complete &= strings.is_some();
            found.extend(strings.into_iter().flatten());
        }
        // The engine takes a word in WHEN for a column of the trigger's table, and then cannot find it.
        let own = facts.table(&row.table).filter(|_| kind == "trigger");
        found.retain(|word| !own.is_some_and(|it| it.columns.iter().any(|c| names::same(c, word))));
        all.extend((!statements.is_empty()).then(|| Strings {
            kind: kind.clone(),
            name: name.clone(),
            sql,
            found,
            is_complete,
        }));
    }
    Ok(all)
}
