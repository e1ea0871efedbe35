//! Strings among which COLLATE decides, or nothing does.

use tidegate_mysql_schema::column_type::Class;

use super::Translator;
use super::derivation::{Derivation, Rank};
use super::sql::compose;
use super::typed::Typed;

/// True if COLLATE decides among these.
pub(super) fn has_collate(values: &[Typed]) -> bool {
    values
        .iter()
        .any(|it| it.class == Class::Text && it.rank() == Rank::Collate)
}

impl Translator<'_> {
    /// The arguments of a call in which a binary column follows two collations of which neither yields. It is text
    /// there. MariaDB refuses to compare such strings, and MySQL refuses invalid bytes.
    pub(super) fn beside_conflict(&self, name: &str, args: &[Typed]) -> Option<Vec<Typed>> {
        let (first, how) = match name {
            "replace" | "field" => (0, "fail"),
            "concat" | "concat_ws" => (0, "mark"),
            "export_set" => (1, "mark"),
            _ => return None,
        };
        Derivation::conflict_of(args.iter().skip(first).map(|it| &it.ty))?;
        let texts = args[first..]
            .iter()
            .map(|it| self.column_as_text(it.clone(), how));
        Some(args[..first].iter().cloned().chain(texts).collect())
    }

    /// Beside COLLATE a binary column is text, whose invalid bytes MariaDB marks. In a condition it keeps its index.
    pub(super) fn beside_collate(&self, value: Typed, has_collate: bool) -> Typed {
        match has_collate {
            true => self.column_as_text(value, "mark"),
            false => value,
        }
    }

    /// `how` says what becomes of invalid bytes.
    fn column_as_text(&self, value: Typed, how: &str) -> Typed {
        if value.class != Class::Bytes
            || value.origin.is_none()
            || self.site.is_in_condition
            || self.site.is_in_schema
        {
            return value;
        }
        Typed::new(
            compose(
                "mysql_from_charset({}, 'utf8mb4', '{}')",
                &[&value.sql, &how],
            ),
            Class::Text,
        )
    }
}
