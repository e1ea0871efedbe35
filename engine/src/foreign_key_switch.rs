//! Foreign keys switched on or off for one write of a transaction, as MySQL's `foreign_key_checks` needs it.
//!
//! `PRAGMA foreign_keys` has no effect inside a transaction. This switch is a comment at the end of the statement, so
//! it is forwarded and replayed with it. Earlier releases ignore it.

const ON: &str = "/*tidegate: foreign keys on*/";
const OFF: &str = "/*tidegate: foreign keys off*/";

/// The write with the switch.
pub fn with_foreign_keys(write: &str, on: bool) -> String {
    format!("{write} {}", if on { ON } else { OFF })
}

/// What [`with_foreign_keys`] was given.
pub(crate) fn without_switch(sql: &str) -> &str {
    let write = sql.strip_suffix(ON).or_else(|| sql.strip_suffix(OFF));
    write.map_or(sql, str::trim_end)
}

/// The switch of a statement, if it has one.
pub(crate) fn foreign_keys_of(sql: &str) -> Option<bool> {
    (sql.ends_with(ON) || sql.ends_with(OFF)).then(|| sql.ends_with(ON))
}
