//! How a column's values are stored (ADR 205).
//!
//! The engine's schema has the form, as a mark in the column's declared type. A column without one is of version 1:
//! release 0.1.0 or another client made it, and it stays as it is until it is [converted](crate::upgrade).

use tidegate_mysql_functions::collation::Collation;
use tidegate_mysql_functions::exact::DOUBLE_DIGITS;
use tidegate_sql::forms::{DECIMAL, PREFIX};

use super::super::column_type::Class;
use super::{ColumnDefinition, Table, counts_case};

/// A stored form.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub enum Form {
    /// Version 1, which for most types is the only one.
    #[default]
    Plain,
    /// Text that is compared by its weights.
    Collated(Collation),
    /// A number with more than 15 digits is a blob of them.
    Decimal,
    /// So is one from 2^63 on.
    Unsigned,
    /// A TIMESTAMP in UTC.
    Utc,
    /// Bytes are a blob, also if they are UTF-8.
    Bytes,
    /// A YEAR(2) that stores the number 0 as 2000. Its 0 is the invalid year.
    Year,
}

impl Form {
    /// Its word in a declared type.
    pub fn mark(self) -> Option<String> {
        Some(match self {
            Self::Plain => return None,
            Self::Collated(collation) => collation.to_string(),
            Self::Decimal => DECIMAL.to_owned(),
            Self::Unsigned => format!("{PREFIX}unsigned"),
            Self::Utc => format!("{PREFIX}utc"),
            Self::Bytes => format!("{PREFIX}bytes"),
            Self::Year => format!("{PREFIX}year"),
        })
    }

    /// That of a declared type.
    pub fn of_declared(declared: &str) -> Self {
        let mark = tidegate_sql::forms::mark(declared);
        let mut simple = [
            Self::Decimal,
            Self::Unsigned,
            Self::Utc,
            Self::Bytes,
            Self::Year,
        ]
        .into_iter();
        let collated = mark.and_then(Collation::of_mark).map(Self::Collated);
        collated
            .or_else(|| simple.find(|form| form.mark().as_deref() == mark))
            .unwrap_or_default()
    }

    /// True for text whose collation tells apart what NOCASE takes for equal.
    pub fn contradicts_nocase(self) -> bool {
        matches!(self, Self::Collated(collation) if collation.contradicts_nocase())
    }

    /// True when a value is stored otherwise than in version 1, so that a foreign key cannot join the two.
    pub fn changes_values(self) -> bool {
        matches!(self, Self::Utc | Self::Bytes)
    }
}

impl ColumnDefinition {
    /// True for case-insensitive text that the engine compares by its bytes. Only the indexes of its keys ignore case.
    pub fn lacks_nocase(&self) -> bool {
        self.form.contradicts_nocase() && !self.keeps_nocase
    }

    /// True for a YEAR(2) that stores 2000 also as 0.
    pub fn is_loose_year(&self) -> bool {
        self.form != Form::Year && self.kind.is_short_year()
    }

    /// Its type for the engine, in quotes.
    pub fn declared(&self) -> String {
        let declared = self.kind.declared();
        match self.form.mark() {
            Some(mark) => format!("{} {mark}\"", declared.trim_end_matches('"')),
            None => declared,
        }
    }
}

impl Table {
    /// The form that such a column gets in a new table.
    pub fn current_form(&self, column: &ColumnDefinition) -> Form {
        let (kind, collation) = (&column.kind, self.collation_of(column));
        match kind.class() {
            // A row id is signed.
            _ if column.auto_increment => Form::Plain,
            Class::Text if kind.members.is_empty() && !counts_case(collation) => {
                Form::Collated(Collation::named(collation))
            }
            Class::Decimal if kind.size > Some(DOUBLE_DIGITS as u64) => Form::Decimal,
            Class::Integer if kind.is_short_year() => Form::Year,
            // Also the narrow ones, so that widening them copies nothing.
            Class::Integer if kind.unsigned || kind.word == "bit" => Form::Unsigned,
            Class::Moment if kind.word == "timestamp" => Form::Utc,
            Class::Bytes => Form::Bytes,
            _ => Form::Plain,
        }
    }

    /// The columns that a new table would store in another form.
    pub fn outdated_columns(&self) -> impl Iterator<Item = &ColumnDefinition> {
        let columns = self.columns.iter();
        columns.filter(|column| column.form != self.current_form(column))
    }

    /// False for a table of version 1. A YEAR(2) does not tell, since release 0.2.0 gave it no mark.
    pub fn has_current_forms(&self) -> bool {
        self.columns.iter().any(|column| column.form != Form::Plain)
            || self.outdated_columns().all(|it| it.kind.is_short_year())
    }

    /// Gives all columns their current form.
    pub fn set_forms(&mut self) {
        for at in 0..self.columns.len() {
            self.columns[at].form = self.current_form(&self.columns[at]);
            self.columns[at].keeps_nocase = false;
        }
    }
}
