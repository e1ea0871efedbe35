//! Strings among which COLLATE decides.

use tidegate_mysql_schema::column_type::Class;

use super::Translator;
use super::derivation::Rank;
use super::sql::compose;
use super::typed::Typed;

/// True if COLLATE decides among these.
pub(super) fn has_collate(values: &[Typed]) -> bool {
    values
        .iter()
        .any(|it| it.class == Class::Text && it.rank() == Rank::Collate)
}

impl Translator<'_> {
    /// Beside COLLATE a binary column is text, whose invalid bytes MariaDB marks. In a condition it keeps its index.
    pub(super) fn beside_collate(&self, value: Typed, has_collate: bool) -> Typed {
        if !has_collate
            || value.class != Class::Bytes
            || value.origin.is_none()
            || self.site.is_in_condition
            || !self.has_newest_functions()
        {
            return value;
        }
        Typed::new(
            compose("mysql_from_charset({}, 'utf8mb4', 'mark')", &[&value.sql]),
            Class::Text,
        )
    }
}
