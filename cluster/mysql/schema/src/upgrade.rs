//! Which stored forms a table gets, and the conversion of one of version 1 (ADR 205).
//!
//! `CHECK TABLE t FOR UPGRADE` says whether a table needs it and lists the rows in its way. `ALTER TABLE t FORCE`
//! converts it, or changes nothing.

use tidegate_mysql_functions::errors;
use tidegate_sql::columns::names_collation;
use tidegate_sql::{forms, names};

use crate::column_type::quote_name;
use crate::definition::{ColumnDefinition, Form, Table};
use crate::engine_text::ddl;
use crate::keys::{ForeignKey, Key, KeyKind};
use crate::types::{Definitions, MysqlError, Step};

/// Groups of colliding rows that CHECK TABLE lists for one key.
pub const LISTED_MAX: usize = 1_000;
/// Characters of one group.
const GROUP_CHARS_MAX: usize = 400;

/// Gives the columns of a new or converted table their forms.
pub fn set_forms(table: &mut Table, definitions: &Definitions) {
    table.set_forms();
    for name in kept_by_foreign_keys(table, definitions) {
        let columns = table.columns.iter_mut();
        for column in columns.filter(|column| names::same(&column.name, &name)) {
            column.form = Form::Plain;
        }
    }
}

/// Refuses a foreign key between columns that store one value differently.
pub fn check_foreign_keys(table: &Table, definitions: &Definitions) -> Result<(), MysqlError> {
    let differ = |[own, other]: &[&ColumnDefinition; 2]| {
        own.form.changes_values() != other.form.changes_values()
    };
    match joined(table, definitions).find(|(_, sides)| differ(sides)) {
        Some((column, _)) => {
            let message = format!(
                "Column '{column}' and the other column of its foreign key have different types or stored forms \
                 (convert both tables with ALTER TABLE … FORCE, then add the foreign key)"
            );
            Err(MysqlError::of(errors::FK_INCOMPATIBLE_COLUMNS, message))
        }
        None => Ok(()),
    }
}

/// The columns whose values must stay as those of version 1 in another table.
fn kept_by_foreign_keys(table: &Table, definitions: &Definitions) -> Vec<String> {
    let kept = joined(table, definitions);
    let kept = kept.filter(|(_, [own, other])| match own.form {
        Form::Year => other.is_loose_year(),
        form => form.changes_values() && other.form == Form::Plain,
    });
    kept.map(|(name, _)| name.clone()).collect()
}

/// The columns that a foreign key joins to another table, with the definitions of both sides.
fn joined<'t>(
    table: &'t Table,
    definitions: &'t Definitions,
) -> impl Iterator<Item = (&'t String, [&'t ColumnDefinition; 2])> {
    let to_parent = |key: &'t ForeignKey| {
        let parent = definitions.table(&key.parent)?;
        Some((&key.columns, parent, &key.parent_columns))
    };
    let to_children = definitions.references_to(&table.name);
    let to_children = to_children.map(|(child, key)| (&key.parent_columns, child, &key.columns));
    let keys = table.foreign_keys.iter().filter_map(to_parent);
    let keys = keys.chain(to_children);
    let keys = keys.filter(|(_, other, _)| !names::same(&other.name, &table.name));
    keys.flat_map(move |(own, other, theirs)| {
        own.iter()
            .zip(theirs)
            .filter_map(move |(own, theirs)| Some((own, [table.find(own)?, other.find(theirs)?])))
    })
}

/// For a table that is about to be copied: steps that fail if its new collations make rows duplicates, and name some.
pub fn collision_checks(old: &Table, new: &Table, definitions: &Definitions) -> Vec<Step> {
    let check = |(key, rows): (&Key, String)| {
        let (table, name) = (quote_name(&old.name), &key.name);
        let head = names::literal(&errors::DUP_ENTRY.text("Duplicate entries "));
        let tail = names::literal(&format!(
            " for key '{name}'. Nothing was changed: CHECK TABLE {table} FOR UPGRADE lists the rows to change first"
        ));
        Step {
            must_be_empty: true,
            ..ddl(format!(
                "SELECT {head} || \"rows\" || {tail} FROM ({rows}) LIMIT 1"
            ))
        }
    };
    collisions(old, new, definitions).map(check).collect()
}

/// For each unique key with a prefix or another form in `new`, a query of `old` for the groups of rows that collide there.
fn collisions<'t>(
    old: &'t Table,
    new: &'t Table,
    definitions: &'t Definitions,
) -> impl Iterator<Item = (&'t Key, String)> {
    let unique = |key: &&Key| matches!(key.kind, KeyKind::Primary | KeyKind::Unique);
    // A copy creates the index of another client from its text, in which a COLLATE clause overrules the column's form.
    let follows_columns = move |key: &&Key| {
        let mut indexes = definitions.indexes_of_others(&old.name);
        !indexes.any(|it| it.key_in(new) == Some(*key) && names_collation(&it.sql))
    };
    let keys = new.keys.iter().filter(unique).filter(follows_columns);
    keys.filter_map(move |key| Some((key, colliding_rows(old, new, key)?)))
}

fn colliding_rows(old: &Table, new: &Table, key: &Key) -> Option<String> {
    let (mut groups, mut values, mut present) = (Vec::new(), Vec::new(), Vec::new());
    let lengths = new.unique_prefixes(key);
    let mut changes = lengths.is_some();
    for (at, (name, _)) in key.parts.iter().enumerate() {
        let (before, after) = (old.find(name)?, new.find(name)?);
        let column = format!("\"t\".{}", names::quote(name));
        let trims = new.trims(after) || new.should_trim(after) && !after.is_of_other_client;
        changes |= before.form != after.form || trims != old.trims(before);
        // A copy that keeps the form keeps both zeros. CHECK TABLE, which compares a table with itself, names them.
        let merges_zeros =
            before.is_loose_year() && (after.form == Form::Year || std::ptr::eq(old, new));
        changes |= merges_zeros;
        let part = forms::part_sql(name, lengths.as_ref().map_or(0, |all| all[at]), None);
        groups.push(match after.form {
            Form::Collated(collation) => format!("mysql_key({part}, '{collation}')"),
            Form::Bytes => format!("CAST({part} AS BLOB)"),
            _ if merges_zeros => format!("iif({part} = 0, 2000, {part})"),
            _ if !new.is_binary(after) => format!("{part} COLLATE NOCASE"),
            _ if trims => format!("rtrim({part})"),
            _ => part,
        });
        values.push(match after.form {
            Form::Bytes => format!("quote(CAST({column} AS BLOB))"),
            _ => format!("quote({column})"),
        });
        present.push(format!("{column} IS NOT NULL"));
    }
    let rows = format!(
        "SELECT substr(group_concat({}, ', '), 1, {GROUP_CHARS_MAX}) AS \"rows\" FROM {} AS \"t\" WHERE {} \
         GROUP BY {} HAVING count(*) > 1 LIMIT {LISTED_MAX}",
        values.join(" || '-' || "),
        names::quote(&old.name),
        present.join(" AND "),
        groups.join(", ")
    );
    changes.then_some(rows)
}

/// For CHECK TABLE: the messages about the rows of `old` that collide in `new`, each as the rest of a SELECT.
pub(crate) fn duplicates(old: &Table, new: &Table, definitions: &Definitions) -> Vec<String> {
    let message = |(key, rows): (&Key, String)| {
        let head = names::literal(&format!("Duplicate entries for key '{}': ", key.name));
        format!("{head} || \"rows\" FROM ({rows})")
    };
    collisions(old, new, definitions).map(message).collect()
}

/// A table that an early release has stored through the MySQL listener, and that does not compare as MySQL does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EarlyTable {
    pub name: String,
    /// For this reason only an operator may convert it.
    pub obstacle: Option<&'static str>,
}

/// Returns the early tables in the order of their names. A table of another client is none.
pub fn early_tables(definitions: &Definitions) -> Vec<EarlyTable> {
    let tables = definitions.tables();
    Vec::from_iter(tables.filter_map(|it| early_table(it, definitions)))
}

/// Judges one table of these definitions.
pub fn early_table(old: &Table, definitions: &Definitions) -> Option<EarlyTable> {
    let is_own = |column: &ColumnDefinition| !column.is_of_other_client;
    if !old.columns.iter().any(is_own) {
        return None;
    }
    let (new, kept) = converted(old, definitions);
    let changed = Vec::from_iter(changed_columns(old, &new).filter(|it| is_own(it)));
    let gains = |form| {
        changed
            .iter()
            .any(|it| it.form != form && old.current_form(it) == form)
    };
    let obstacle = if changed.is_empty() && !old.has_loose_rules() {
        return None;
    } else if !old.columns.iter().all(is_own) {
        Some("another client has changed its columns")
    } else if gains(Form::Utc) {
        Some("SET time_zone to the zone of its TIMESTAMP values first")
    } else if gains(Form::Bytes) {
        Some(
            "its binary strings become blobs, which other clients' views, triggers and queries must expect",
        )
    } else if old
        .columns
        .iter()
        .zip(&new.columns)
        .any(|(a, b)| old.trims(a) != new.trims(b))
    {
        // The text columns of another client's table look the same once a MySQL client has altered it.
        Some("other clients would also ignore the trailing spaces in its binary-collated text")
    } else if !kept.is_empty() {
        Some("drop its foreign key on a binary, TIMESTAMP or YEAR(2) column first")
    } else {
        old.generated()
            .next()
            .map(|_| "its generated columns would be computed again")
    };
    Some(EarlyTable {
        name: old.name.clone(),
        obstacle,
    })
}

/// Returns what `FORCE` makes of a table, and the columns that a foreign key keeps as they are.
fn converted(old: &Table, definitions: &Definitions) -> (Table, Vec<String>) {
    let mut new = old.clone();
    new.tighten();
    new.set_forms();
    let kept = kept_by_foreign_keys(&new, definitions);
    set_forms(&mut new, definitions);
    (new, kept)
}

/// Returns the columns of `old` that `new` stores or compares in another way.
fn changed_columns<'t>(
    old: &'t Table,
    new: &'t Table,
) -> impl Iterator<Item = &'t ColumnDefinition> {
    let both = old.columns.iter().zip(&new.columns);
    let changed = both.filter(|(a, b)| {
        (a.form != b.form && a.form != Form::Year) || a.keeps_nocase || old.trims(a) != new.trims(b)
    });
    changed.map(|(column, _)| column)
}

/// The messages of `CHECK TABLE … FOR UPGRADE`, with their kinds.
pub(crate) fn messages(old: &Table, definitions: &Definitions) -> Vec<(&'static str, String)> {
    let (new, kept) = converted(old, definitions);
    let mut all = Vec::from_iter(
        duplicates(old, &new, definitions)
            .into_iter()
            .map(|it| ("error", it)),
    );
    for column in &kept {
        let text = format!(
            "Column '{column}' keeps its stored form because of a foreign key. Drop the key, convert both \
             tables, and add it again"
        );
        all.push(("note", names::literal(&text)));
    }
    if changed_columns(old, &new).next().is_none() && !old.has_loose_rules() {
        all.push(("status", "'OK'".into()));
    } else {
        let table = quote_name(&old.name);
        let text = format!("Table upgrade required. Run ALTER TABLE {table} FORCE");
        all.push(("error", names::literal(&text)));
    }
    all
}
