//! Names: how to quote them, and which ones belong to Tidegate or to the engine.
//!
//! Clients neither see nor name internal objects. Three internal tables are replicated as ordinary
//! rows ([`DDL_TABLE`], [`HISTORY_TABLE`], [`ANSWERS_TABLE`]); every other one is local to its
//! node, except for [`AUXILIARY`] objects.

/// The engine's change-capture table, made lazily by the engine itself.
pub const CAPTURE_TABLE: &str = "turso_cdc";
/// One row for each statement that changed the schema; its id is its own seq. Replicated.
pub const DDL_TABLE: &str = "_tidegate_ddl";
/// The openings of this database's history. Replicated.
pub const HISTORY_TABLE: &str = "_tidegate_history";
/// What keyed writes were answered. Replicated.
pub const ANSWERS_TABLE: &str = "_tidegate_answers";
/// Settings of this copy: format version, cluster id, floor, declared texts. Local to the node.
pub const META_TABLE: &str = "_tidegate_meta";
/// The key lists of applied batches, packed. Local to the node, but of the same meaning as
/// the capture table: together they are the log.
pub const KEYS_TABLE: &str = "_tidegate_keys";
/// Triggers as the primary has them, asleep on a replica. Local to the node.
pub const DORMANT_TABLE: &str = "_tidegate_dormant";
/// A single captured row, touched when a transaction changes something that leaves no log
/// row of its own (a sequence, `user_version`, a trigger). Local to the node.
pub const TICK_TABLE: &str = "_tidegate_tick";
/// Registered replicas and the positions they have acknowledged. Local to the node.
pub const SLOTS_TABLE: &str = "_tidegate_slots";
/// Names with capitals as they were declared, by the folded ones that the engine stores. Local to
/// the node.
pub const NAMES_TABLE: &str = "_tidegate_names";

/// The prefix of tables, indexes and triggers that implement a feature of a user's schema. They are replicated,
/// compared and backed up as part of that schema, but clients neither see nor name them.
pub const AUXILIARY: &str = "_tidegate_aux_";

/// The prefix of the hidden index of an index's keys. A number, a dot and the name of that index follow.
pub const COMPANION: &str = "_tidegate_aux_key";

/// An empty table, which says that indexes and generated columns are computed with the corrected functions.
pub const CORRECTED_TABLE: &str = "_tidegate_aux_functions_2";

/// The primary keys that rows have lost. It exists while `PRAGMA change_feed_keys` is on.
pub const FORMER_KEYS_TABLE: &str = "_tidegate_aux_former_keys";

/// The prefix of a session's TEMP tables and their indexes. A mark of the session follows, and then the declared name.
/// They are ordinary objects that the catalog does not list.
pub const TEMPORARY: &str = "tidegate_temp_";
/// The prefix of a MySQL connection's temporary tables. Only the MySQL listener sees and names them.
pub const MYSQL_TEMPORARY: &str = "mysql_temporary_";
/// Bytes of [`TEMPORARY`] with the mark: 48 hexadecimal digits and an underscore.
const TEMPORARY_BYTES: usize = TEMPORARY.len() + 49;

/// The planner's statistics. Only an imported file has them.
pub const STATISTICS_TABLE: &str = "sqlite_stat1";

/// The names under which a row's id is known where no column has them.
pub const ROWID_ALIASES: [&str; 3] = ["rowid", "_rowid_", "oid"];

/// True for one of them.
#[inline]
pub fn is_rowid_alias(name: &str) -> bool {
    ROWID_ALIASES.iter().any(|alias| same(alias, name))
}

/// Quotes an identifier for SQL text.
pub fn quote(name: &str) -> String {
    let mut quoted = String::with_capacity(name.len() + 2);
    quoted.push('"');
    for c in name.chars() {
        if c == '"' {
            quoted.push('"');
        }
        quoted.push(c);
    }
    quoted.push('"');
    quoted
}

/// Quotes text as an SQL literal.
pub fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// True for tables that clients may neither see nor name.
#[inline]
pub fn is_internal(name: &str) -> bool {
    has_prefix(name, "_tidegate_") || has_prefix(name, "turso_cdc") || has_prefix(name, "__turso_")
}

/// True for an [`AUXILIARY`] object.
#[inline]
pub fn is_auxiliary(name: &str) -> bool {
    has_prefix(name, AUXILIARY)
}

/// The prefix, with its session's mark, of a [`TEMPORARY`] object.
pub fn temporary_prefix(name: &str) -> Option<&str> {
    let prefix = name.get(..TEMPORARY_BYTES)?;
    let mark = prefix.strip_prefix(TEMPORARY)?.strip_suffix('_')?;
    mark.bytes()
        .all(|byte| byte.is_ascii_hexdigit())
        .then_some(prefix)
}

/// True for a temporary table of a session of either protocol, and for its indexes.
pub fn is_temporary(name: &str) -> bool {
    temporary_prefix(name).is_some() || is_mysql_temporary(name)
}

/// True for a name that begins with [`MYSQL_TEMPORARY`] and a mark: three numbers of 16 digits, each before an underscore.
pub fn is_mysql_temporary(name: &str) -> bool {
    let mark = name
        .get(MYSQL_TEMPORARY.len()..)
        .and_then(|it| it.get(..3 * 17));
    let is_number = |it: &[u8]| it[16] == b'_' && it[..16].iter().all(u8::is_ascii_hexdigit);
    has_prefix(name, MYSQL_TEMPORARY)
        && mark.is_some_and(|it| it.as_bytes().chunks(17).all(is_number))
}

/// Returns the condition that a column of the MySQL listener's definitions names no temporary table.
pub fn is_lasting_sql(column: &str) -> String {
    let mark = format!("{}_", "?".repeat(16)).repeat(3);
    format!("coalesce({column}, '') NOT GLOB '{MYSQL_TEMPORARY}{mark}*'")
}

/// True for names that the engine keeps for its own catalogue.
#[inline]
pub fn is_reserved(name: &str) -> bool {
    has_prefix(name, "sqlite_")
}

/// True for tables whose rows a batch carries: a user's table or a replicated internal one.
#[inline]
pub fn is_replicated(name: &str) -> bool {
    is_user(name) || [DDL_TABLE, HISTORY_TABLE, ANSWERS_TABLE].contains(&name)
}

/// True for an object of the user's schema: its own, or an [`AUXILIARY`] one.
#[inline]
pub fn is_user(name: &str) -> bool {
    (!is_internal(name) && !is_reserved(name)) || is_auxiliary(name)
}

/// Names compare without regard to ASCII case, as in SQLite.
#[inline]
pub fn same(a: &str, b: &str) -> bool {
    a.eq_ignore_ascii_case(b)
}

#[inline]
fn has_prefix(name: &str, prefix: &str) -> bool {
    name.get(..prefix.len())
        .is_some_and(|head| head.eq_ignore_ascii_case(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoting_doubles_the_quote() {
        assert_eq!(quote("we\"ird"), "\"we\"\"ird\"");
        assert_eq!(literal("it's"), "'it''s'");
    }

    #[test]
    fn internal_names_are_recognised_whatever_their_case() {
        assert!(is_internal("TURSO_CDC"));
        assert!(is_internal("_Tidegate_meta"));
        assert!(!is_internal("turso"));
        assert!(is_replicated(DDL_TABLE) && !is_replicated(META_TABLE));
        assert!(!is_user("sqlite_sequence") && is_user("tidegate"));
    }
}
