//! Reads the engine's sentences, so that no code above the adapter depends on their words (ADR 372).
//!
//! The engine gives `SQLITE_ERROR` for most mistakes, and names the object only in its sentence. An error that comes from
//! another node or over HTTP is only a code and that sentence, so the reading takes a text and needs no engine.

/// What the message of a failed statement says. A name is followed by whatever the message has after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mistake<'a> {
    /// A row breaks a rule. `place` is the name of a CHECK, or columns as in `t.a, t.b` or `t.(a, b)`.
    Violation {
        rule: Rule,
        place: &'a str,
    },
    /// A row lacks its parent.
    Orphan,
    /// A foreign key refers to columns that are not a unique key.
    UnfitParentKey,
    /// A row id is not an integer.
    RowIdType,
    /// A value does not fit a column of a STRICT table.
    ColumnType,
    IntegerOverflow,
    /// A table cannot be renamed while this trigger names one that is absent.
    TriggerLacksTable(&'a str),
    NoTable(&'a str),
    NoColumn(&'a str),
    /// The table of an INSERT lacks a column that the statement lists.
    NoTargetColumn(&'a str),
    NoFunction(&'a str),
    NoIndex,
    NoSavepoint,
    /// No unique key matches an ON CONFLICT clause.
    NoConflictKey,
    AmbiguousColumn(&'a str),
    /// The name of a new table, view or trigger is taken.
    TableExists(&'a str),
    IndexExists(&'a str),
    MisusedAggregate,
    /// An expression is deeper than the parser allows.
    TooDeep,
    Unsupported,
    Syntax,
    Other,
}

/// A kind of constraint whose violation names a place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rule {
    Unique,
    PrimaryKey,
    NotNull,
    Check,
}

/// What a line of `PRAGMA integrity_check` reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flaw<'a> {
    /// A page has no owner.
    UnusedPage,
    /// A NOT NULL column, given as `table.column`, holds NULL.
    Null(&'a str),
    /// A row of this table breaks a CHECK.
    BrokenCheck(&'a str),
    Other,
}

impl<'a> Mistake<'a> {
    pub fn of(message: &'a str) -> Self {
        let found = Self::of_row(message)
            .or_else(|| Self::of_name(message))
            .or_else(|| Self::of_text(message));
        found.unwrap_or(Self::Other)
    }

    fn of_row(message: &'a str) -> Option<Self> {
        let violation = |rule: Rule| {
            let rest = message.strip_prefix(rule.keyword())?;
            let place = rest.strip_prefix(" constraint failed: ")?;
            Some(Self::Violation { rule, place })
        };
        match message {
            "datatype mismatch" => Some(Self::RowIdType),
            "integer overflow" => Some(Self::IntegerOverflow),
            _ if message.starts_with("FOREIGN KEY constraint failed") => Some(Self::Orphan),
            _ if message.starts_with("foreign key mismatch") => Some(Self::UnfitParentKey),
            _ if message.starts_with("cannot store ") => Some(Self::ColumnType),
            _ => [Rule::Unique, Rule::PrimaryKey, Rule::NotNull, Rule::Check]
                .into_iter()
                .find_map(violation),
        }
    }

    fn of_name(message: &'a str) -> Option<Self> {
        let after = |words: &str| {
            let (_, rest) = message.split_once(words)?;
            Some(rest.strip_prefix(": ").unwrap_or(rest.trim_start()))
        };
        let taken = || {
            let (head, _) = message.split_once(" already exists")?;
            let (kind, name) = head.rsplit_once(' ').unwrap_or(("", head));
            Some(match kind.contains("index") {
                true => Self::IndexExists(name),
                false => Self::TableExists(name),
            })
        };
        let trigger = message
            .strip_prefix("error in trigger ")
            .and_then(|it| it.split_once(": no such table"));
        trigger
            .map(|(name, _)| Self::TriggerLacksTable(name))
            .or_else(|| after("no such table").map(Self::NoTable))
            .or_else(|| after("no such column").map(Self::NoColumn))
            .or_else(|| after("has no column named").map(Self::NoTargetColumn))
            .or_else(|| after("ambiguous column name").map(Self::AmbiguousColumn))
            .or_else(|| after("no such function").map(Self::NoFunction))
            .or_else(taken)
    }

    fn of_text(message: &str) -> Option<Self> {
        let phrases = [
            ("no such index", Self::NoIndex),
            ("no such savepoint", Self::NoSavepoint),
            ("ON CONFLICT clause does not match", Self::NoConflictKey),
            ("misuse of aggregate", Self::MisusedAggregate),
            ("maximum depth", Self::TooDeep),
            ("not supported", Self::Unsupported),
            ("syntax error", Self::Syntax),
        ];
        let mut phrases = phrases.into_iter();
        phrases.find_map(|(words, mistake)| message.contains(words).then_some(mistake))
    }
}

impl Rule {
    /// Returns the words with which SQL declares it.
    pub fn keyword(self) -> &'static str {
        match self {
            Self::Unique => "UNIQUE",
            Self::PrimaryKey => "PRIMARY KEY",
            Self::NotNull => "NOT NULL",
            Self::Check => "CHECK",
        }
    }
}

impl<'a> Flaw<'a> {
    pub fn of(line: &'a str) -> Self {
        let after = |words: &str| line.split_once(words).map(|(_, rest)| rest);
        (after("NULL value in ").map(Self::Null))
            .or_else(|| after("CHECK constraint failed in ").map(Self::BrokenCheck))
            .or_else(|| after("never used").map(|_| Self::UnusedPage))
            .unwrap_or(Self::Other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_in_a_sentence_does_not_change_its_meaning() {
        let check = Mistake::Violation {
            rule: Rule::Check,
            place: "no such table",
        };
        for (message, mistake) in [
            ("CHECK constraint failed: no such table", check),
            (
                "no such column: syntax error",
                Mistake::NoColumn("syntax error"),
            ),
            (
                "table index_cards already exists",
                Mistake::TableExists("index_cards"),
            ),
            ("index cards already exists", Mistake::IndexExists("cards")),
            (
                "table t has no column named a",
                Mistake::NoTargetColumn("a"),
            ),
            ("a trigger's own words", Mistake::Other),
        ] {
            assert_eq!(Mistake::of(message), mistake);
        }
    }
}
