//! Strings between whose collations MySQL refuses to choose.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;

use super::derivation::{Derivation, Rank};
use super::sql::compose;
use super::typed::Typed;
use super::{Translator, Within};

/// A table that names no collation gets this one. On the application's former server it may have had any other.
const DEFAULT: &str = "utf8mb4_0900_ai_ci";

/// True if COLLATE decides among these.
pub(super) fn has_collate(values: &[Typed]) -> bool {
    values
        .iter()
        .any(|it| it.class == Class::Text && it.rank() == Rank::Collate)
}

/// Those that a function compares with each other.
pub(super) fn compared_arguments<'t>(name: &str, args: &'t [Typed]) -> &'t [Typed] {
    match name {
        "strcmp" | "find_in_set" | "nullif" | "regexp_like" | "regexp_instr" | "regexp_substr" => {
            &args[..args.len().min(2)]
        }
        "field" if !args.iter().any(|arg| arg.class.is_number()) => args,
        _ => &[],
    }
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

    /// For values that are compared. Expressions in a table's definition stay valid as they were accepted.
    pub(super) fn check_collations<'t>(
        &self,
        parts: impl IntoIterator<Item = &'t Typed>,
    ) -> Result<(), MysqlError> {
        let parts = Vec::from_iter(parts.into_iter().map(|part| &part.ty));
        let is_defined = matches!(self.site.clause, Within::Check | Within::GeneratedColumn)
            || self.query.views > 0;
        let code = match parts.len() {
            _ if is_defined
                || !parts
                    .first()
                    .is_some_and(|first| first.is_string() || first.class == Class::Null) =>
            {
                return Ok(());
            }
            2 => errors::CANT_AGGREGATE_2COLLATIONS,
            3 => errors::CANT_AGGREGATE_3COLLATIONS,
            _ => errors::CANT_AGGREGATE_NCOLLATIONS,
        };
        match Derivation::conflict_of(parts) {
            Some([a, b]) if !(self.site.is_in_condition && [&*a, &*b].contains(&DEFAULT)) => {
                Err(MysqlError::of(
                    code,
                    format!("Illegal mix of collations ({a}) and ({b}); choose one with COLLATE"),
                ))
            }
            _ => Ok(()),
        }
    }
}
