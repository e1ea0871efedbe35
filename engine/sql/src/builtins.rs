//! Names of the functions and table functions that the gate writes into statements and the engine implements.
//!
//! No stored or replicated text contains one. Clients cannot call them, but for [`AS_GLOB`] and [`OR_INFINITY`].

use crate::names;

/// The table in which the MySQL listener keeps its definitions of tables. Its rows are part of the schema.
pub const DEFINITIONS_TABLE: &str = "mysql_schema";

/// The new table while a MySQL client's ALTER TABLE copies rows.
pub const MYSQL_REBUILD_TABLE: &str = "mysql_rebuilt";

/// The new table while a DROP COLUMN copies rows.
pub const REBUILD_TABLE: &str = "tidegate_rebuild";

/// The changes that pushes of embedded replicas have dropped. Those replicas do not get this table.
pub const DROPPED_CHANGES_TABLE: &str = "tidegate_dropped_changes";

/// Tidegate's own tables without a reserved prefix.
pub const OWN_TABLES: [&str; 3] = [DEFINITIONS_TABLE, MYSQL_REBUILD_TABLE, REBUILD_TABLE];

/// The condition of the index by which the MySQL listener declares a FULLTEXT key. No row meets it.
pub const FULLTEXT_CONDITION: &str = "'fulltext' = ''";

/// The compile-time options of SQLite that are true of a node. Drivers ask for them to find out what they can use.
pub const COMPILE_OPTIONS: [&str; 5] = [
    "ENABLE_MATH_FUNCTIONS",
    "ENABLE_FTS5",
    "OMIT_LOAD_EXTENSION",
    "SOUNDEX",
    "THREADSAFE=1",
];

/// `pack(a, b, …)`: all in one blob.
pub const PACK: &str = "_tidegate_pack";
/// `best(pack(rules, n, keys…, row ids…))`: the row ids of the first `n` rows by those keys, as a JSON array of arrays.
/// The rules have three letters for each key: `A` or `D` for its direction, `F` or `L` for the place of NULL, and the
/// initial of its collation. Of equal rows the earlier comes first.
pub const BEST: &str = "_tidegate_best";
/// `of_max(pack(key, value))`: the value of the row with the largest key, by how texts compare:
/// BINARY, NOCASE, RTRIM. One argument, because the engine mixes up those of aggregates of others
/// that have several.
pub const OF_MAX: [&str; 3] = [
    "_tidegate_of_max",
    "_tidegate_of_max_nocase",
    "_tidegate_of_max_rtrim",
];
/// The same for the smallest.
pub const OF_MIN: [&str; 3] = [
    "_tidegate_of_min",
    "_tidegate_of_min_nocase",
    "_tidegate_of_min_rtrim",
];
/// `as_number(x)`: a text that is a number becomes one, as in a comparison with a number's column.
pub const AS_NUMBER: &str = "_tidegate_as_number";
/// `as_text(x)`: a number becomes a text, as in a comparison with a text's column.
pub const AS_TEXT: &str = "_tidegate_as_text";
/// `prefix_start(pattern, escape)`: no text that matches the LIKE pattern sorts before it under NOCASE.
pub const PREFIX_START: &str = "_tidegate_prefix_start";
/// `prefix_end(pattern, escape)`: none sorts after it.
pub const PREFIX_END: &str = "_tidegate_prefix_end";
/// `glob_start(pattern)`: no text that matches the GLOB pattern sorts before it under BINARY.
pub const GLOB_START: &str = "_tidegate_glob_start";
/// `glob_end(pattern)`: none sorts after it.
pub const GLOB_END: &str = "_tidegate_glob_end";
/// `as_glob(pattern[, escape])`: the GLOB pattern that matches what a case-sensitive LIKE would.
pub const AS_GLOB: &str = "_tidegate_as_glob";
/// `arrow(document, operand)`: SQLite's `->`.
pub const ARROW: &str = "_tidegate_arrow";
/// The same for `->>`.
pub const LONG_ARROW: &str = "_tidegate_long_arrow";
/// `join(a, b, …)`: SQLite's `||`. Bytes that are not UTF-8 stay a blob.
pub const JOIN: &str = "_tidegate_join";
/// `or_infinity(x)`: `CAST(x AS NUMERIC)`, where an integer beyond the range of reals is infinite.
pub const OR_INFINITY: &str = "_tidegate_or_infinity";
/// `dated(time, modifier)`: the time on 2000-01-01, if it has a zone but no date and the modifier adds months.
pub const DATED: &str = "_tidegate_dated";
/// `fail(message)` undoes the statement with this error, and `fail(subject, reason)` with that refusal.
pub const FAIL: &str = "_tidegate_fail";
/// `finds(query, …)`: true if that query gives a row for the other arguments. A CHECK cannot have a subquery.
pub const FINDS: &str = "_tidegate_finds";
/// `may_be_misread(document)`: false if it has neither an escape nor a hexadecimal number.
pub const MAY_BE_MISREAD: &str = "_tidegate_may_be_misread";
/// `in_zone(function, …)`: that date function of the other arguments, with SQLite's `'utc'`.
pub const IN_ZONE: &str = "_tidegate_in_zone";
/// `rule(NULL, name, …)`: that MySQL function of the other arguments.
pub const RULE: &str = "_tidegate_rule";
/// `always()`: true. It marks the mended form of a CHECK.
pub const ALWAYS: &str = "_tidegate_always";
/// `is_corrected()`: false while functions are held. It marks the mended form of a generated column.
pub const IS_CORRECTED: &str = "_tidegate_is_corrected";
/// The functions that stand for operators.
pub const OPERATORS: [&str; 4] = [ARROW, LONG_ARROW, JOIN, OR_INFINITY];
/// `query(sql, …)`: the first value of a query that runs inside the statement, with the other arguments as parameters.
pub const QUERY: &str = "_tidegate_query";
/// The same, but each text runs only once in a statement.
pub const QUERY_ONCE: &str = "_tidegate_query_once";

/// The listing that replaces `sqlite_schema`.
pub const SCHEMA: &str = "_tidegate_list_schema";
/// The listing that replaces `sqlite_temp_schema(prefix)`: the TEMP objects of one session.
pub const TEMP_SCHEMA: &str = "_tidegate_list_temp_schema";
/// The listing that replaces `sqlite_sequence`.
pub const SEQUENCE: &str = "_tidegate_list_sequence";
/// The listing that replaces `pragma_table_list`.
pub const TABLE_LIST: &str = "_tidegate_list_tables";
/// The listing that replaces `pragma_table_info`.
pub const TABLE_INFO: &str = "_tidegate_list_columns";
/// The listing that replaces `pragma_table_xinfo`.
pub const TABLE_XINFO: &str = "_tidegate_list_all_columns";
/// The listing that replaces `pragma_index_list`.
pub const INDEX_LIST: &str = "_tidegate_list_indexes";
/// The listing that replaces `pragma_index_info`.
pub const INDEX_INFO: &str = "_tidegate_list_index_columns";
/// The listing that replaces `pragma_index_xinfo`.
pub const INDEX_XINFO: &str = "_tidegate_list_index_all_columns";
/// The listing that replaces `pragma_foreign_key_list`.
pub const FOREIGN_KEY_LIST: &str = "_tidegate_list_foreign_keys";
/// The listing that replaces `pragma_integrity_check`.
pub const INTEGRITY_CHECK: &str = "_tidegate_list_pragma_integrity_check";
/// The listing that replaces `pragma_quick_check`.
pub const QUICK_CHECK: &str = "_tidegate_list_pragma_quick_check";

const LISTINGS: [(&[&str], &str); 11] = [
    (&["sqlite_schema", "sqlite_master"], SCHEMA),
    (&["sqlite_sequence"], SEQUENCE),
    (&["pragma_table_list"], TABLE_LIST),
    (&["pragma_table_info"], TABLE_INFO),
    (&["pragma_table_xinfo"], TABLE_XINFO),
    (&["pragma_index_list"], INDEX_LIST),
    (&["pragma_index_info"], INDEX_INFO),
    (&["pragma_index_xinfo"], INDEX_XINFO),
    (&["pragma_foreign_key_list"], FOREIGN_KEY_LIST),
    (&["pragma_integrity_check"], INTEGRITY_CHECK),
    (&["pragma_quick_check"], QUICK_CHECK),
];

/// The listing that clients read in place of a catalogue table.
pub fn listing(name: &str) -> Option<&'static str> {
    let mut all = LISTINGS.into_iter();
    let found = all.find(|(known, _)| known.iter().any(|known| names::same(known, name)));
    found.map(|(_, listing)| listing)
}
