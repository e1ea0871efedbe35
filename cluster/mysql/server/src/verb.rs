//! The kinds of statements that transactions and locks tell apart.

use tidegate_mysql_wire::words::{each_word, verb_of, words};

/// What a statement does, by its first words.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verb {
    Reads,
    Writes,
    /// It commits what is open, also when it has nothing to do or fails.
    Defines,
    /// CREATE or DROP TEMPORARY TABLE.
    DefinesTemporary,
}

impl Verb {
    pub(crate) fn of(shape: &str) -> Self {
        if shape.starts_with("SELECT ") {
            return Self::Reads;
        }
        let words = words(shape, 2);
        let is = |at: usize, any: &[&str]| {
            let word = words.get(at);
            word.is_some_and(|word| any.iter().any(|text| word.is(text)))
        };
        let defines = is(0, &["CREATE", "ALTER", "DROP", "RENAME", "TRUNCATE"]);
        match () {
            () if defines && is(1, &["TEMPORARY"]) => Self::DefinesTemporary,
            () if defines => Self::Defines,
            () if is(0, &["INSERT", "UPDATE", "DELETE", "REPLACE"]) => Self::Writes,
            () if is(0, &["WITH"]) && verb_of(shape).is_some_and(|it| !it.is("WITH")) => {
                Self::Writes
            }
            () => Self::Reads,
        }
    }
}

/// True for one of these statements.
pub(crate) fn is_order(shape: &str) -> bool {
    let mut words = each_word(shape);
    words
        .next()
        .is_some_and(|it| it.is("CREATE") || it.is("DROP"))
        && words
            .next()
            .is_some_and(|it| it.is("DATABASE") || it.is("SCHEMA"))
}
