//! Columns, as SHOW COLUMNS and `information_schema.COLUMNS` have them.

use tidegate_mysql_functions::zones::Zone;
use tidegate_sql::value::Value;

use super::super::column_type::{Class, ColumnType};
use super::super::definition::{ColumnDefinition, DefaultValue, Table};
use super::{Listing, number, some};

/// `SHOW [FULL] COLUMNS`
pub fn shown(table: &Table, full: bool, zone: &Zone) -> Listing {
    let mut listing = Listing::new(if full {
        "Field Type Collation Null Key Default Extra Privileges Comment"
    } else {
        "Field Type Null Key Default Extra"
    });
    for column in table.visible() {
        let head = [Value::from(column.name.as_str()), column.kind.text().into()];
        let rest = [
            if column.nullable { "YES" } else { "NO" }.into(),
            table.key_word(&column.name).into(),
            default(column, zone),
            extra(column).into(),
        ];
        let mut row: Vec<Value> = head.into();
        if full {
            row.push(some(collation(table, column)));
        }
        row.extend(rest);
        if full {
            row.push(PRIVILEGES.into());
            row.push(column.comment.as_str().into());
        }
        listing.push(row);
    }
    listing
}

const PRIVILEGES: &str = "select,insert,update,references";

fn default(column: &ColumnDefinition, zone: &Zone) -> Value {
    match &column.default_in(zone) {
        Some(DefaultValue::Text(text)) => text.as_str().into(),
        Some(DefaultValue::Bytes(bytes)) => Value::Blob(bytes.clone()),
        Some(DefaultValue::Computed(computed)) => computed.expression.as_str().into(),
        Some(DefaultValue::Now) => column.now().into(),
        None => Value::Null,
    }
}

fn extra(column: &ColumnDefinition) -> String {
    let mut words = Vec::new();
    if column.auto_increment {
        words.push("auto_increment".to_owned());
    }
    if column.default == Some(DefaultValue::Now) || column.computed_default().is_some() {
        words.push("DEFAULT_GENERATED".into());
    }
    if let Some(generated) = &column.generated {
        words.push(format!("{} GENERATED", generated.kind()));
    }
    if column.on_update_now {
        words.push(format!("on update {}", column.now()));
    }
    if column.is_invisible {
        words.push("INVISIBLE".into());
    }
    words.join(" ")
}

fn collation<'t>(table: &'t Table, column: &'t ColumnDefinition) -> Option<&'t str> {
    let is_text = column.kind.class() == Class::Text;
    is_text.then(|| table.collation_of(column))
}

/// `information_schema.COLUMNS`
pub fn all<'t>(database: &str, zone: &Zone, tables: impl Iterator<Item = &'t Table>) -> Listing {
    let mut listing = Listing::new(
        "TABLE_CATALOG TABLE_SCHEMA TABLE_NAME COLUMN_NAME #ORDINAL_POSITION COLUMN_DEFAULT IS_NULLABLE \
         DATA_TYPE #CHARACTER_MAXIMUM_LENGTH #CHARACTER_OCTET_LENGTH #NUMERIC_PRECISION #NUMERIC_SCALE \
         #DATETIME_PRECISION CHARACTER_SET_NAME COLLATION_NAME COLUMN_TYPE COLUMN_KEY EXTRA PRIVILEGES \
         COLUMN_COMMENT GENERATION_EXPRESSION #SRS_ID",
    );
    for table in tables {
        for (at, column) in table.visible().enumerate() {
            listing.push(described(database, zone, table, at, column));
        }
    }
    listing
}

fn described(
    database: &str,
    zone: &Zone,
    table: &Table,
    at: usize,
    column: &ColumnDefinition,
) -> Vec<Value> {
    let head = vec![
        "def".into(),
        database.into(),
        table.name.as_str().into(),
        column.name.as_str().into(),
        number(at + 1),
        default(column, zone),
        if column.nullable { "YES" } else { "NO" }.into(),
    ];
    let rest = vec![
        table.key_word(&column.name).into(),
        extra(column).into(),
        PRIVILEGES.into(),
        column.comment.as_str().into(),
        (column.generated.as_ref())
            .map_or("", |it| &it.expression)
            .into(),
        column
            .kind
            .srid
            .map_or(Value::Null, |srid| Value::Integer(srid.into())),
    ];
    [
        head,
        type_values(&column.kind, collation(table, column)),
        rest,
    ]
    .concat()
}

/// Returns the nine values that describe a type, from `DATA_TYPE` to its whole text.
pub(super) fn type_values(kind: &ColumnType, collation: Option<&str>) -> Vec<Value> {
    let class = kind.class();
    let of = |number: Option<u64>| {
        number.map_or(Value::Null, |n| {
            Value::Integer(i64::try_from(n).unwrap_or(i64::MAX))
        })
    };
    let is_string = matches!(class, Class::Text | Class::Bytes) && !kind.is_spatial();
    let letters = is_string.then(|| kind.length_max().unwrap_or(u64::from(u32::MAX)));
    let bytes = letters.map(|n| {
        if matches!(kind.word, "char" | "varchar") {
            n * 4
        } else {
            n
        }
    });
    let precision = match (class, kind.word) {
        (Class::Integer, "tinyint") => Some(3),
        (Class::Integer, "smallint") => Some(5),
        (Class::Integer, "mediumint") => Some(7),
        (Class::Integer, "int") => Some(10),
        (Class::Integer, _) => Some(if kind.unsigned { 20 } else { 19 }),
        (Class::Decimal, _) => kind.size,
        (Class::Double, "float") => Some(12),
        (Class::Double, _) => Some(22),
        _ => None,
    };
    let scale = if class == Class::Integer {
        Some(0)
    } else {
        kind.scale
    };
    let digits = matches!(class, Class::Moment | Class::Time).then(|| kind.size.unwrap_or(0));
    vec![
        kind.word.into(),
        of(letters),
        of(bytes),
        of(precision),
        of(scale),
        of(digits),
        some(collation.map(|name| name.split('_').next().unwrap_or(name))),
        some(collation),
        kind.text().into(),
    ]
}
