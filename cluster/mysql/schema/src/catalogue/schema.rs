//! `information_schema`: its tables by name.

use tidegate_sql::value::Value;

use super::super::definition::session_zone;
use super::super::types::Context;
use super::{Listing, columns, keys, lists, programs, tables};

/// True for a table of `information_schema` whose rows each describe the table in their `TABLE_NAME`, and need no other.
pub fn is_by_table(name: &str) -> bool {
    let all = "TABLES VIEWS COLUMNS STATISTICS KEY_COLUMN_USAGE TABLE_CONSTRAINTS REFERENTIAL_CONSTRAINTS PARTITIONS";
    all.split(' ').any(|known| known.eq_ignore_ascii_case(name))
}

/// A table of `information_schema`, or `None` where there is no such one.
pub fn table(name: &str, context: &Context<'_>) -> Option<Listing> {
    let database = context.database;
    let all = || context.definitions.tables();
    let upper = name.to_ascii_uppercase();
    Some(match upper.as_str() {
        "SCHEMATA" => {
            let mut listing = Listing::new(
                "CATALOG_NAME SCHEMA_NAME DEFAULT_CHARACTER_SET_NAME DEFAULT_COLLATION_NAME SQL_PATH",
            );
            let (charset, collation) = context.definitions.charset().resolved();
            for (name, charset, collation) in [
                ("information_schema", "utf8mb3", "utf8mb3_general_ci"),
                (database, charset.as_str(), collation.as_str()),
            ] {
                let row = ["def", name, charset, collation].map(Value::from);
                listing.push([row.to_vec(), vec![Value::Null]].concat());
            }
            listing
        }
        "TABLES" => tables::all(database, context.definitions.tables_and_views()),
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
            let mut listing = Listing::new(
                "TABLE_CATALOG TABLE_SCHEMA TABLE_NAME PARTITION_NAME SUBPARTITION_NAME \
                 #PARTITION_ORDINAL_POSITION #SUBPARTITION_ORDINAL_POSITION PARTITION_METHOD \
                 SUBPARTITION_METHOD PARTITION_EXPRESSION SUBPARTITION_EXPRESSION PARTITION_DESCRIPTION \
                 PARTITION_COMMENT NODEGROUP TABLESPACE_NAME",
            );
            for table in all() {
                let head = ["def", database, table.name.as_str()].map(Value::from);
                listing.push([head.to_vec(), vec![Value::Null; 12]].concat());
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
        "COLLATIONS" => renamed(
            lists::collations(),
            "COLLATION_NAME CHARACTER_SET_NAME ID IS_DEFAULT IS_COMPILED SORTLEN PAD_ATTRIBUTE",
        ),
        "COLLATION_CHARACTER_SET_APPLICABILITY" => {
            let mut listing = Listing::new("COLLATION_NAME CHARACTER_SET_NAME");
            listing.rows = lists::collations()
                .rows
                .into_iter()
                .map(|row| row[..2].to_vec())
                .collect();
            listing
        }
        // Its rows are bound when the statement runs.
        "PROCESSLIST" => Listing::new("#ID USER HOST DB COMMAND #TIME STATE INFO"),
        _ => Listing::new(empty(&upper)?),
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

/// Columns of tables that never have a row here.
fn empty(name: &str) -> Option<&'static str> {
    Some(match name {
        "EVENTS" => {
            "EVENT_CATALOG EVENT_SCHEMA EVENT_NAME DEFINER TIME_ZONE EVENT_BODY EVENT_DEFINITION EVENT_TYPE EXECUTE_AT \
             INTERVAL_VALUE INTERVAL_FIELD SQL_MODE STARTS ENDS STATUS ON_COMPLETION CREATED LAST_ALTERED LAST_EXECUTED \
             EVENT_COMMENT #ORIGINATOR CHARACTER_SET_CLIENT COLLATION_CONNECTION DATABASE_COLLATION"
        }
        "TABLE_PRIVILEGES" => {
            "GRANTEE TABLE_CATALOG TABLE_SCHEMA TABLE_NAME PRIVILEGE_TYPE IS_GRANTABLE"
        }
        "COLUMN_PRIVILEGES" => {
            "GRANTEE TABLE_CATALOG TABLE_SCHEMA TABLE_NAME COLUMN_NAME PRIVILEGE_TYPE IS_GRANTABLE"
        }
        "FILES" => {
            "#FILE_ID FILE_NAME FILE_TYPE TABLESPACE_NAME TABLE_SCHEMA TABLE_NAME LOGFILE_GROUP_NAME ENGINE \
             #FREE_EXTENTS #TOTAL_EXTENTS #EXTENT_SIZE #INITIAL_SIZE #MAXIMUM_SIZE #AUTOEXTEND_SIZE STATUS EXTRA"
        }
        "COLUMN_STATISTICS" => "SCHEMA_NAME TABLE_NAME COLUMN_NAME HISTOGRAM",
        "USER_PRIVILEGES" => "GRANTEE TABLE_CATALOG PRIVILEGE_TYPE IS_GRANTABLE",
        "SCHEMA_PRIVILEGES" => "GRANTEE TABLE_CATALOG TABLE_SCHEMA PRIVILEGE_TYPE IS_GRANTABLE",
        "PLUGINS" => "PLUGIN_NAME PLUGIN_VERSION PLUGIN_STATUS PLUGIN_TYPE PLUGIN_DESCRIPTION",
        _ => return None,
    })
}
