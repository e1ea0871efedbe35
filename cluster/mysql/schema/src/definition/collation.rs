//! Character sets and collations. Text is always UTF-8, so a name decides only how it compares.

use tidegate_mysql_functions::errors;

use super::super::column_type::Class;
use super::super::introducer::Introducer;
use super::super::spelling::default_collation;
use super::super::types::MysqlError;
use super::{ColumnDefinition, Table};

/// `CHARACTER SET` and `COLLATE` of a statement, in lower case.
#[derive(Debug, Clone, Default)]
pub struct Charset {
    /// The character set.
    pub name: Option<String>,
    /// The collation.
    pub collation: Option<String>,
}

impl Charset {
    /// True when the statement names one of the two.
    pub fn is_given(&self) -> bool {
        self.name.is_some() || self.collation.is_some()
    }

    /// Character set and collation: one that is missing follows from the other.
    pub fn resolved(&self) -> (String, String) {
        let implied = self
            .collation
            .as_deref()
            .and_then(|name| name.split('_').next());
        // MariaDB's `uca1400_…` belong to any character set.
        let implied = implied.filter(|name| !name.starts_with("uca"));
        let name = self.name.as_deref().or(implied).unwrap_or("utf8mb4");
        let collation = self.collation.as_deref().unwrap_or(default_collation(name));
        (listed_name(name), listed_name(collation))
    }

    /// Refuses a collation whose name does not tell whether case counts.
    pub fn check(&self) -> Result<(), MysqlError> {
        self.collation.as_deref().map_or(Ok(()), check_collation)
    }
}

/// Refuses a collation, named in lower case, whose name does not tell whether case counts.
pub fn check_collation(name: &str) -> Result<(), MysqlError> {
    if counts_case(name) || name.ends_with("_ci") || name.ends_with("_w2") {
        return Ok(());
    }
    let message = format!("Unknown collation: '{name}'");
    Err(MysqlError::of(errors::UNKNOWN_COLLATION, message))
}

/// Returns a character set or a collation as the catalogue lists it: in lower case, and with `utf8mb3` for `utf8`.
pub(super) fn listed_name(written: &str) -> String {
    let name = written.to_ascii_lowercase();
    match name.strip_prefix("utf8") {
        Some(rest) if rest.is_empty() || rest.starts_with('_') => format!("utf8mb3{rest}"),
        _ => name,
    }
}

/// True for a collation, named in lower case, under which `a` is not `A`.
pub fn counts_case(collation: &str) -> bool {
    collation == "binary"
        || ["_bin", "_cs", "_cs_ks"]
            .iter()
            .any(|end| collation.ends_with(end))
}

/// True for a collation, named in lower case, that ignores trailing spaces.
pub fn pads(collation: &str) -> bool {
    !collation
        .split('_')
        .any(|word| matches!(word, "0900" | "nopad" | "binary"))
}

impl Table {
    /// True for text whose collation counts case and ignores trailing spaces.
    pub fn should_trim(&self, column: &ColumnDefinition) -> bool {
        let name = self.collation_of(column);
        column.kind.class() == Class::Text
            && column.stored_binary.is_none()
            && counts_case(name)
            && pads(name)
            && !column.kind.members.iter().any(|it| it.ends_with(' '))
    }

    /// True if the engine's column does so.
    pub fn trims(&self, column: &ColumnDefinition) -> bool {
        !column.counts_spaces && self.should_trim(column)
    }

    /// The character set of a column, if it lacks characters which the column takes all the same.
    pub fn narrow_charset<'t>(&'t self, column: &'t ColumnDefinition) -> Option<&'t str> {
        let implied = column
            .collation
            .as_deref()
            .and_then(|name| name.split('_').next());
        let implied = implied.filter(|name| !name.starts_with("uca"));
        let name = column
            .charset
            .as_deref()
            .or(implied)
            .unwrap_or(&self.charset);
        let is_whole = matches!(
            name,
            "utf8mb4" | "utf16" | "utf16le" | "utf32" | "gb18030" | "binary"
        );
        (column.kind.class() == Class::Text && column.kind.members.is_empty() && !is_whole)
            .then_some(name)
    }

    /// A text column's own collation, or that of its own character set, or the table's.
    pub fn collation_of<'t>(&'t self, column: &'t ColumnDefinition) -> &'t str {
        let implied = column.charset.as_deref().map(default_collation);
        column
            .collation
            .as_deref()
            .or(implied)
            .unwrap_or(&self.collation)
    }

    /// The character set in which MySQL would store a column's text. In a table of version 1 it is always UTF-8.
    pub fn encoding_of(&self, column: &ColumnDefinition) -> Introducer {
        let implied = column
            .collation
            .as_deref()
            .and_then(|name| name.split('_').next());
        let names = [column.charset.as_deref(), implied, Some(&self.charset)];
        let mut known = names.into_iter().flatten();
        match known.find_map(|name| Introducer::of(name.as_bytes())) {
            None | Some(Introducer::Utf8 | Introducer::Binary) => Introducer::Utf8,
            Some(other) if column.kind.class() == Class::Text && self.has_current_forms() => other,
            Some(_) => Introducer::Utf8,
        }
    }

    /// True when its text counts case and compares by bytes.
    pub fn is_binary(&self, column: &ColumnDefinition) -> bool {
        let by_name = || counts_case(self.collation_of(column));
        column.kind.class() != Class::Text || column.stored_binary.unwrap_or_else(by_name)
    }

    /// Makes the columns compare as they do in `stored`, which was read from the engine's schema.
    pub fn compare_as(&mut self, stored: &Self) {
        for at in 0..self.columns.len() {
            let column = &self.columns[at];
            let Some(known) = stored.find(&column.name) else {
                continue;
            };
            let is_binary = counts_case(stored.collation_of(known));
            if column.kind.class() == Class::Text && is_binary != self.is_binary(column) {
                self.columns[at].stored_binary = Some(is_binary);
            }
            self.columns[at].form = known.form;
            self.columns[at].keeps_nocase = known.keeps_nocase;
            self.columns[at].counts_spaces =
                known.counts_spaces && self.should_trim(&self.columns[at]);
            self.columns[at].unconverted.clone_from(&known.unconverted);
        }
    }

    /// `DEFAULT CHARSET`: for columns to come. Those that exist keep what they have.
    pub fn set_default_charset(&mut self, to: &Charset) {
        let (charset, collation) = to.resolved();
        for column in &mut self.columns {
            let inherits = column.charset.is_none() && column.collation.is_none();
            if inherits && column.kind.class() == Class::Text && collation != self.collation {
                column.charset = Some(self.charset.clone());
                column.collation = Some(self.collation.clone());
            }
        }
        (self.charset, self.collation) = (charset, collation);
    }

    /// `CONVERT TO`: for all columns.
    pub fn convert_to(&mut self, to: &Charset) {
        for column in &mut self.columns {
            (column.charset, column.collation, column.stored_binary) = (None, None, None);
        }
        (self.charset, self.collation) = to.resolved();
    }
}
