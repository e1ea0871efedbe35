//! `information_schema`: its tables by name.

use tidegate_sql::value::Value;

use super::super::definition::session_zone;
use super::super::types::Context;
use super::{Listing, columns, description, keys, lists, log_tables, programs, tables};

/// True for a table of `information_schema` whose rows each describe the table in their `TABLE_NAME`, and need no other.
pub fn is_by_table(name: &str) -> bool {
    let all = "TABLES VIEWS COLUMNS STATISTICS KEY_COLUMN_USAGE TABLE_CONSTRAINTS REFERENTIAL_CONSTRAINTS PARTITIONS";
    all.split(' ').any(|known| known.eq_ignore_ascii_case(name))
}

/// Returns true if MySQL has a view of this name, whose columns keep their upper case in a result. It fills the others as
/// temporary tables.
pub fn is_view(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let filled = [
        "ENGINES",
        "OPTIMIZER_TRACE",
        "PLUGINS",
        "PROCESSLIST",
        "PROFILING",
    ];
    !(filled.contains(&name.as_str())
        || name.starts_with("INNODB_")
        || name.ends_with("_PRIVILEGES"))
}

/// A table of `information_schema`, or `None` where there is no such one.
pub fn table(name: &str, context: &Context<'_>) -> Option<Listing> {
    let (name, columns) =
        description::entries("table").find(|it| it.0.eq_ignore_ascii_case(name))?;
    let whole = Listing::new(columns);
    Some(match filled(name, context) {
        Some(own) => completed(own, whole),
        None => whole,
    })
}

/// Gives rows the columns of MySQL's table. Those that they lack are NULL.
fn completed(own: Listing, mut whole: Listing) -> Listing {
    let place = |name: &str| own.columns.iter().position(|it| it.0 == name);
    let places = Vec::from_iter(whole.columns.iter().map(|it| place(&it.0)));
    if places.iter().copied().eq((0..own.columns.len()).map(Some)) {
        return own;
    }
    for row in &own.rows {
        whole.push(
            places
                .iter()
                .map(|at| at.map_or(Value::Null, |at| row[at].clone()))
                .collect(),
        );
    }
    whole
}

/// Returns `None` for a table that never has rows here.
fn filled(name: &str, context: &Context<'_>) -> Option<Listing> {
    let database = context.database;
    let all = || context.definitions.tables();
    Some(match name {
        "SCHEMATA" => {
            let mut listing = Listing::new(
                "CATALOG_NAME SCHEMA_NAME DEFAULT_CHARACTER_SET_NAME DEFAULT_COLLATION_NAME SQL_PATH DEFAULT_ENCRYPTION",
            );
            let (charset, collation) = context.definitions.charset().resolved();
            for (name, charset, collation) in [
                ("information_schema", "utf8mb3", "utf8mb3_general_ci"),
                (database, charset.as_str(), collation.as_str()),
            ] {
                let row = ["def", name, charset, collation].map(Value::from);
                listing.push([row.to_vec(), vec![Value::Null, "NO".into()]].concat());
            }
            listing
        }
        "TABLES" => {
            let own = context.definitions.tables_and_views();
            tables::all(database, own.chain(log_tables::of(context)))
        }
        "VIEWS" => tables::views(database, context.definitions.views()),
        "COLUMNS" => columns::all(
            database,
            &session_zone(context),
            context.definitions.tables_and_views(),
        ),
        "CHECK_CONSTRAINTS" => keys::checks(database, all()),
        "TRIGGERS" => programs::triggers(context),
        "ROUTINES" => programs::routines(context),
        "PARAMETERS" => programs::parameters(context),
        "STATISTICS" => keys::statistics(database, all()),
        "KEY_COLUMN_USAGE" => keys::usage(database, all()),
        "TABLE_CONSTRAINTS" => keys::constraints(database, all()),
        "REFERENTIAL_CONSTRAINTS" => keys::references(database, all()),
        "PARTITIONS" => {
            let mut listing = Listing::new("TABLE_CATALOG TABLE_SCHEMA TABLE_NAME");
            for table in all() {
                let head = ["def", database, table.name.as_str()].map(Value::from);
                listing.push(head.into());
            }
            listing
        }
        "ENGINES" => renamed(
            lists::engines(),
            "ENGINE SUPPORT COMMENT TRANSACTIONS XA SAVEPOINTS",
        ),
        "CHARACTER_SETS" => renamed(
            lists::charsets(),
            "CHARACTER_SET_NAME DESCRIPTION DEFAULT_COLLATE_NAME MAXLEN",
        ),
        "COLLATIONS" | "COLLATION_CHARACTER_SET_APPLICABILITY" => renamed(
            lists::collations(),
            "COLLATION_NAME CHARACTER_SET_NAME ID IS_DEFAULT IS_COMPILED SORTLEN PAD_ATTRIBUTE",
        ),
        // Its rows are bound when the statement runs.
        "PROCESSLIST" => Listing::new("#ID USER HOST DB COMMAND #TIME STATE INFO"),
        _ => return None,
    })
}

fn renamed(listing: Listing, names: &str) -> Listing {
    let names = names.split_ascii_whitespace().map(str::to_owned);
    let columns = names
        .zip(&listing.columns)
        .map(|(name, (_, class))| (name, *class))
        .collect();
    Listing {
        columns,
        rows: listing.rows,
    }
}
