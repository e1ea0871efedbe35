//! Keys, as SHOW INDEX and `information_schema` have them.

use tidegate_sql::value::Value;

use super::super::definition::Table;
use super::super::keys::{Key, KeyKind};
use super::super::mark::called;
use super::{Listing, number};

/// `SHOW INDEX`. Applications compare Sub_part, the length of a prefix, with their own.
pub fn shown(table: &Table) -> Listing {
    let mut listing = Listing::new(
        "Table #Non_unique Key_name #Seq_in_index Column_name Collation #Cardinality #Sub_part Packed Null \
         Index_type Comment Index_comment Visible Expression",
    );
    for key in &table.keys {
        for (at, part) in key.parts.iter().enumerate() {
            listing.push(part_row(table, key, at, part));
        }
    }
    listing
}

fn part_row(
    table: &Table,
    key: &Key,
    at: usize,
    (name, prefix): &(String, Option<u64>),
) -> Vec<Value> {
    let is_unique = matches!(key.kind, KeyKind::Primary | KeyKind::Unique);
    let expression = table.expression_of(name);
    let nullable = table.find(name).is_some_and(|column| column.nullable);
    vec![
        called(&table.name).into(),
        Value::Integer(i64::from(!is_unique)),
        key.name.as_str().into(),
        number(at + 1),
        expression.map_or(name.as_str().into(), |_| Value::Null),
        if key.descending.contains(&at) {
            "D"
        } else {
            "A"
        }
        .into(),
        Value::Integer(0),
        prefix.map_or(Value::Null, |n| {
            Value::Integer(i64::try_from(n).unwrap_or(0))
        }),
        Value::Null,
        if nullable { "YES" } else { "" }.into(),
        match key.kind {
            KeyKind::Fulltext => "FULLTEXT",
            KeyKind::Spatial => "SPATIAL",
            _ => "BTREE",
        }
        .into(),
        "".into(),
        "".into(),
        "YES".into(),
        expression.map_or(Value::Null, Value::from),
    ]
}

/// `information_schema.STATISTICS`
pub fn statistics<'t>(database: &str, tables: impl Iterator<Item = &'t Table>) -> Listing {
    let mut listing = Listing::new(
        "TABLE_CATALOG TABLE_SCHEMA TABLE_NAME #NON_UNIQUE INDEX_SCHEMA INDEX_NAME #SEQ_IN_INDEX COLUMN_NAME \
         COLLATION #CARDINALITY #SUB_PART PACKED NULLABLE INDEX_TYPE COMMENT INDEX_COMMENT IS_VISIBLE EXPRESSION",
    );
    for table in tables {
        for row in shown(table).rows {
            let mut row = row.into_iter();
            let name = row.next().unwrap_or(Value::Null);
            let unique = row.next().unwrap_or(Value::Null);
            let mut all = vec!["def".into(), database.into(), name, unique, database.into()];
            all.extend(row);
            listing.push(all);
        }
    }
    listing
}

/// `information_schema.KEY_COLUMN_USAGE`
pub fn usage<'t>(database: &str, tables: impl Iterator<Item = &'t Table>) -> Listing {
    let mut listing = Listing::new(
        "CONSTRAINT_CATALOG CONSTRAINT_SCHEMA CONSTRAINT_NAME TABLE_CATALOG TABLE_SCHEMA TABLE_NAME COLUMN_NAME \
         #ORDINAL_POSITION #POSITION_IN_UNIQUE_CONSTRAINT REFERENCED_TABLE_SCHEMA REFERENCED_TABLE_NAME \
         REFERENCED_COLUMN_NAME",
    );
    for table in tables {
        let mut push = |name: &str, column: &str, at: usize, parent: Option<(&str, &str)>| {
            let text = |text: Option<&str>| text.map_or(Value::Null, Value::from);
            listing.push(vec![
                "def".into(),
                database.into(),
                name.into(),
                "def".into(),
                database.into(),
                table.name.as_str().into(),
                column.into(),
                number(at + 1),
                parent.map_or(Value::Null, |_| number(at + 1)),
                text(parent.map(|_| database)),
                text(parent.map(|(table, _)| table)),
                text(parent.map(|(_, column)| column)),
            ]);
        };
        for key in table
            .keys
            .iter()
            .filter(|k| matches!(k.kind, KeyKind::Primary | KeyKind::Unique))
        {
            for (at, (column, _)) in key.parts.iter().enumerate() {
                if table.expression_of(column).is_none() {
                    push(&key.name, column, at, None);
                }
            }
        }
        for key in &table.foreign_keys {
            for (at, (column, parent)) in key.columns.iter().zip(&key.parent_columns).enumerate() {
                push(&key.name, column, at, Some((&key.parent, parent)));
            }
        }
    }
    listing
}

/// `information_schema.TABLE_CONSTRAINTS`
pub fn constraints<'t>(database: &str, tables: impl Iterator<Item = &'t Table>) -> Listing {
    let mut listing = Listing::new(
        "CONSTRAINT_CATALOG CONSTRAINT_SCHEMA CONSTRAINT_NAME TABLE_SCHEMA TABLE_NAME CONSTRAINT_TYPE ENFORCED",
    );
    for table in tables {
        let keys = table.keys.iter().filter_map(|key| match key.kind {
            KeyKind::Primary => Some((&key.name, "PRIMARY KEY")),
            KeyKind::Unique => Some((&key.name, "UNIQUE")),
            _ => None,
        });
        let foreign = table
            .foreign_keys
            .iter()
            .map(|key| (&key.name, "FOREIGN KEY"));
        let checks = table.checks().map(|check| (&check.name, "CHECK"));
        for (name, kind) in keys.chain(foreign).chain(checks) {
            listing.push(vec![
                "def".into(),
                database.into(),
                name.as_str().into(),
                database.into(),
                table.name.as_str().into(),
                kind.into(),
                "YES".into(),
            ]);
        }
    }
    listing
}

/// `information_schema.REFERENTIAL_CONSTRAINTS`
pub fn references<'t>(database: &str, tables: impl Iterator<Item = &'t Table>) -> Listing {
    let mut listing = Listing::new(
        "CONSTRAINT_CATALOG CONSTRAINT_SCHEMA CONSTRAINT_NAME UNIQUE_CONSTRAINT_CATALOG \
         UNIQUE_CONSTRAINT_SCHEMA UNIQUE_CONSTRAINT_NAME MATCH_OPTION UPDATE_RULE DELETE_RULE TABLE_NAME \
         REFERENCED_TABLE_NAME",
    );
    for table in tables {
        for key in &table.foreign_keys {
            listing.push(vec![
                "def".into(),
                database.into(),
                key.name.as_str().into(),
                "def".into(),
                database.into(),
                "PRIMARY".into(),
                "NONE".into(),
                key.on_update.unwrap_or("NO ACTION").into(),
                key.on_delete.unwrap_or("NO ACTION").into(),
                table.name.as_str().into(),
                key.parent.as_str().into(),
            ]);
        }
    }
    listing
}

/// `information_schema.CHECK_CONSTRAINTS`
pub fn checks<'t>(database: &str, tables: impl Iterator<Item = &'t Table>) -> Listing {
    let mut listing =
        Listing::new("CONSTRAINT_CATALOG CONSTRAINT_SCHEMA CONSTRAINT_NAME CHECK_CLAUSE");
    for check in tables.flat_map(Table::checks) {
        let row: [&str; 4] = [
            "def",
            database,
            &check.name,
            &format!("({})", check.condition),
        ];
        listing.push(row.map(Value::from).into());
    }
    listing
}
