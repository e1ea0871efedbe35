//! Tables, as SHOW TABLES, SHOW TABLE STATUS and `information_schema.TABLES` have them.
//!
//! Sizes and counts of rows are 0 here. The translation adds them to a query that asks for them.

use tidegate_sql::value::Value;

use super::super::definition::Table;
use super::super::definitions::View;
use super::{Listing, description};

/// `SHOW [FULL] TABLES`
pub fn shown<'t>(title: &str, full: bool, tables: impl Iterator<Item = &'t Table>) -> Listing {
    let named = tables.map(|table| (table.name.as_str(), table_type(table)));
    listed(title, full, named)
}

/// `SHOW [FULL] TABLES FROM information_schema`
pub fn shown_of_catalogue(full: bool) -> Listing {
    let named = description::entries("table").map(|(name, _)| (name, "SYSTEM VIEW"));
    listed("Tables_in_information_schema", full, named)
}

fn listed<'t>(title: &str, full: bool, named: impl Iterator<Item = (&'t str, &'t str)>) -> Listing {
    let mut listing = Listing::new("_");
    listing.columns[0].0 = title.to_owned();
    if full {
        listing.columns.extend(Listing::new("Table_type").columns);
    }
    for (name, kind) in named {
        let mut row: Vec<Value> = vec![name.into()];
        row.extend(full.then(|| Value::from(kind)));
        listing.push(row);
    }
    listing
}

/// `SHOW TABLE STATUS`
pub fn status<'t>(tables: impl Iterator<Item = &'t Table>) -> Listing {
    let mut listing = Listing::new(
        "Name Engine #Version Row_format #Rows #Avg_row_length #Data_length #Max_data_length #Index_length \
         #Data_free #Auto_increment Create_time Update_time Check_time Collation Checksum Create_options Comment",
    );
    for table in tables {
        listing.push([vec![table.name.as_str().into()], facts(table)].concat());
    }
    listing
}

/// Engine to comment, which both have.
fn facts(table: &Table) -> Vec<Value> {
    if table.is_view {
        return [vec![Value::Null; 16], vec!["VIEW".into()]].concat();
    }
    let zero = || Value::Integer(0);
    vec![
        table.engine.as_str().into(),
        Value::Integer(10),
        "Dynamic".into(),
        zero(),
        zero(),
        zero(),
        zero(),
        zero(),
        zero(),
        table
            .auto_increment()
            .map_or(Value::Null, |_| Value::Integer(1)),
        Value::Null,
        Value::Null,
        Value::Null,
        table.collation.as_str().into(),
        Value::Null,
        "".into(),
        table.comment.as_str().into(),
    ]
}

/// `information_schema.TABLES`
pub fn all<'t>(database: &str, tables: impl Iterator<Item = &'t Table>) -> Listing {
    let mut listing = Listing::new(
        "TABLE_CATALOG TABLE_SCHEMA TABLE_NAME TABLE_TYPE ENGINE #VERSION ROW_FORMAT #TABLE_ROWS \
         #AVG_ROW_LENGTH #DATA_LENGTH #MAX_DATA_LENGTH #INDEX_LENGTH #DATA_FREE #AUTO_INCREMENT CREATE_TIME \
         UPDATE_TIME CHECK_TIME TABLE_COLLATION CHECKSUM CREATE_OPTIONS TABLE_COMMENT",
    );
    for table in tables {
        let head = vec![
            "def".into(),
            database.into(),
            table.name.as_str().into(),
            table_type(table).into(),
        ];
        listing.push([head, facts(table)].concat());
    }
    listing
}

/// Returns the rows of `information_schema.TABLES` for the views of that schema itself.
pub fn of_catalogue() -> impl Iterator<Item = Vec<Value>> {
    description::entries("table").map(|(name, _)| {
        let head = ["def", "information_schema", name, "SYSTEM VIEW"].map(Value::from);
        [head.to_vec(), vec![Value::Null; 16], vec!["".into()]].concat()
    })
}

fn table_type(table: &Table) -> &'static str {
    if table.is_view { "VIEW" } else { "BASE TABLE" }
}

/// `information_schema.VIEWS`
pub fn views<'v>(database: &str, views: impl Iterator<Item = &'v View>) -> Listing {
    let mut listing = Listing::new(
        "TABLE_CATALOG TABLE_SCHEMA TABLE_NAME VIEW_DEFINITION CHECK_OPTION IS_UPDATABLE DEFINER \
         SECURITY_TYPE CHARACTER_SET_CLIENT COLLATION_CONNECTION",
    );
    for view in views {
        let clauses = view.clauses();
        let row: [&str; 10] = [
            "def",
            database,
            &view.table.name,
            &view.query,
            "NONE",
            "NO",
            &clauses.definer,
            &clauses.security,
            "utf8mb4",
            "utf8mb4_general_ci",
        ];
        listing.push(row.map(Value::from).into());
    }
    listing
}
