//! Columns and indexes in the engine's SQL.

use tidegate_mysql_functions::errors;
use tidegate_sql::value::Value;
use tidegate_sql::{markers, names};

use crate::column_type::Class;
use crate::definition::{ColumnDefinition, DefaultValue, Form, Table, hex_literal};
use crate::keys::{Key, KeyKind};
use crate::types::{Answers, MysqlError, Place, Step};

/// A column for the engine.
pub fn column_sql(table: &Table, column: &ColumnDefinition) -> String {
    let name = names::quote(&column.name);
    if column.auto_increment {
        return format!("{name} INTEGER PRIMARY KEY AUTOINCREMENT");
    }
    let mut sql = format!("{name} {}", column.declared());
    if column.kind.class() == Class::Text && !table.is_binary(column) && !column.lacks_nocase() {
        sql.push_str(" COLLATE NOCASE");
    } else if table.trims(column) {
        sql.push_str(" COLLATE RTRIM");
    }
    if !column.nullable {
        sql.push_str(" NOT NULL");
    }
    match default_sql(column) {
        Some(value) => format!("{sql} DEFAULT {value}"),
        None => sql,
    }
}

/// What stands behind DEFAULT in the engine.
pub fn default_sql(column: &ColumnDefinition) -> Option<String> {
    let text = match &column.default {
        Some(DefaultValue::Now) => return Some("CURRENT_TIMESTAMP".into()),
        Some(DefaultValue::Computed(_)) => return None,
        // The engine would give other clients' rows the nearest double.
        Some(_) if column.inexact_default().is_some() => return None,
        Some(DefaultValue::Text(text)) => text.clone(),
        // A blob there would count as another client's default, with which the table is not copied.
        Some(DefaultValue::Bytes(_)) if column.form == Form::Plain => return None,
        Some(DefaultValue::Bytes(_)) => String::new(),
        None if column.nullable || column.lacks_default || column.generated.is_some() => {
            return None;
        }
        None => match column.stored_zero() {
            _ if column.kind.word == "enum" => column.kind.members.first()?.clone(),
            Value::Text(zero) if column.kind.class() == Class::Moment => zero,
            _ => column.implicit_default().to_owned(),
        },
    };
    Some(match column.stored_default() {
        Value::Blob(bytes) => hex_literal(&bytes),
        Value::Text(text) if column.form == Form::Bytes => hex_literal(text.as_bytes()),
        _ if column.kind.class().is_number() && text.parse::<f64>().is_ok() => text,
        // SQLite ends the text of a schema at a NUL. A blob would not equal the same bytes in a row.
        _ if text.contains('\0') => format!("(CAST({} AS TEXT))", hex_literal(text.as_bytes())),
        _ => names::literal(&text),
    })
}

/// The steps that make a table's indexes.
pub fn index_steps(table: &Table) -> Vec<Step> {
    let numbered = table.auto_increment();
    let is_table_itself = |key: &&Key| match numbered {
        // The number is the row's own, whatever MySQL's primary key is.
        Some(column) => key.parts.len() == 1 && names::same(&key.parts[0].0, &column.name),
        None => key.kind == KeyKind::Primary,
    };
    let keys = table
        .keys
        .iter()
        .filter(|key| key.kind != KeyKind::Spatial && !is_table_itself(key));
    let markers = table.keys.iter().filter_map(|key| marker_step(table, key));
    keys.map(|key| ddl(index_sql(table, key)))
        .chain(markers)
        .collect()
}

/// The step that makes a key unique on its prefixes. It follows that of the key's index.
pub fn marker_step(table: &Table, key: &Key) -> Option<Step> {
    let condition = markers::prefix_condition(&table.held_prefixes(key)?);
    let name =
        (key.marker.clone()).unwrap_or_else(|| format!("{}.{}.prefix", table.name, key.name));
    let (name, table) = (names::quote(&name), names::quote(&table.name));
    Some(ddl(format!(
        "CREATE INDEX {name} ON {table} ({}) WHERE {condition}",
        columns_of(key)
    )))
}

/// The CREATE INDEX of a key.
pub fn index_sql(table: &Table, key: &Key) -> String {
    let unique = if matches!(key.kind, KeyKind::Primary | KeyKind::Unique) {
        "UNIQUE "
    } else {
        ""
    };
    let condition = match key.kind {
        KeyKind::Fulltext => format!(" WHERE {}", tidegate_sql::builtins::FULLTEXT_CONDITION),
        _ => String::new(),
    };
    let name = (key.index.clone()).unwrap_or_else(|| format!("{}.{}", table.name, key.name));
    format!(
        "CREATE {unique}INDEX {} ON {} ({}){condition}",
        names::quote(&name),
        names::quote(&table.name),
        columns_of(key)
    )
}

/// `"a", "b"`
pub fn columns_of(key: &Key) -> String {
    key.parts
        .iter()
        .map(|(name, _)| names::quote(name))
        .collect::<Vec<_>>()
        .join(", ")
}

/// The number that the table gives next.
pub fn next_id_steps(table: &str, next: i64) -> [Step; 2] {
    let name = names::literal(table);
    [
        ddl(format!("DELETE FROM sqlite_sequence WHERE name = {name}")),
        ddl(format!(
            "INSERT INTO sqlite_sequence (name, seq) VALUES ({name}, {})",
            next - 1
        )),
    ]
}

/// Takes a key out of the definition, and gives the steps that drop its indexes.
pub fn drop_key(table: &mut Table, name: &str) -> Result<Vec<Step>, MysqlError> {
    let at = table
        .keys
        .iter()
        .position(|key| names::same(&key.name, name));
    let Some(at) = at else {
        let message = format!("Can't DROP '{name}'; check that column/key exists");
        return Err(MysqlError::of(errors::CANT_DROP_FIELD_OR_KEY, message));
    };
    if table.keys[at].is_constraint() {
        return Err(MysqlError::unsupported(
            "dropping or renaming a UNIQUE constraint that was given in SQLite syntax",
        ));
    }
    Ok(drop_indexes(&table.keys.remove(at)))
}

/// The steps that drop what the engine has of a key.
pub fn drop_indexes(key: &Key) -> Vec<Step> {
    key.marker
        .iter()
        .chain(&key.index)
        .map(|name| drop_index(name))
        .collect()
}

/// The step that drops an index.
pub fn drop_index(name: &str) -> Step {
    ddl(format!("DROP INDEX IF EXISTS {}", names::quote(name)))
}

/// One statement that changes tables.
pub fn ddl(sql: impl Into<String>) -> Step {
    Step {
        sql: sql.into(),
        parameters: Vec::new(),
        answers: Answers::Nothing,
        ignores_errors: false,
        is_ddl: true,
        must_be_empty: false,
        place: Place::Inside,
        role: None,
        options: Default::default(),
    }
}

/// Returns the tokens of a text for the engine, each with its place.
pub fn words(sql: &str) -> impl Iterator<Item = (usize, &str)> {
    tidegate_sql::stored_text::words(sql).map(|(_, place)| (place.start, &sql[place]))
}
