//! The collation of a value in its session.

use std::borrow::Cow;

use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::pads;

use super::Translator;
use super::derivation::{Derivation, Rank};
use super::sql::{Sql, Trait, compose};
use super::typed::{Shape, Typed};
use super::value_type::{Collation, Family};

impl Translator<'_> {
    pub(super) fn collation_name<'n>(&'n self, of: &'n Derivation) -> &'n str {
        let name = of
            .name
            .as_deref()
            .or_else(|| self.variable("collation_connection"));
        name.unwrap_or("utf8mb4_0900_ai_ci")
    }

    /// The same, sorted and grouped by its collation also where no column gave it one.
    pub(super) fn weighed(&self, value: Typed) -> Typed {
        match self.collation_between(&[&value]) {
            weights @ Collation::Unicode(_) if value.family() == Family::Text => {
                value.with_collation(weights)
            }
            _ => value,
        }
    }

    /// Returns a value as it is sorted and grouped: text to which no column gave a collation has that of the connection.
    /// The result serves only as a key, because a binary collation would no longer yield to that of a column.
    pub(super) fn among_rows<'t>(&self, value: &'t Typed) -> Cow<'t, Typed> {
        let Some(collation) = self.implied_collation(value) else {
            return Cow::Borrowed(value);
        };
        let mut text = value.clone().with_collation(collation).shaped(Shape::Made);
        text.derivation.trims = text.is_binary() && pads(self.collation_name(&value.derivation));
        Cow::Owned(text)
    }

    /// Returns the collation of a computed text whose type has none.
    pub(super) fn implied_collation(&self, value: &Typed) -> Option<Collation> {
        let lacks_one = value.family() == Family::Text
            && value.collation == Collation::Nocase
            && (!value.has_collation() || value.origin.is_none() || value.is_derived())
            && !value.may_be_blob();
        let collation = lacks_one.then(|| self.collation_between(&[value]))?;
        (collation != Collation::Nocase).then_some(collation)
    }

    /// Gives the text of a JSON function `utf8mb4_bin`, which yields to the collation of a column. Constraints and
    /// generated columns keep that of the connection, under which their rows were stored.
    pub(super) fn with_json_collation(&self, function: &str, mut result: Typed) -> Typed {
        if matches!(function, "json_unquote" | "json_quote" | "json_pretty")
            && result.class == Class::Text
            && !self.site.is_in_definition()
        {
            result.derivation = Derivation::new(Rank::Constant, "utf8mb4_bin");
        }
        result
    }

    /// CHARSET, COLLATION and COERCIBILITY.
    pub(super) fn described(&mut self, function: &str, value: &Typed) -> Typed {
        let is_mixed = value.derivation.conflict.is_some();
        let name = match value.class {
            Class::Text if is_mixed => {
                format!("{}_bin", value.derivation.charset().unwrap_or("utf8mb4"))
            }
            Class::Text if value.rank() != Rank::Null => {
                self.collation_name(&value.derivation).to_lowercase()
            }
            Class::Json => "utf8mb4_bin".into(),
            _ => "binary".into(),
        };
        let mut made = match function {
            "coercibility"
                if value.family() == Family::Bit
                    && (value.origin.is_some() || value.sql.has(Trait::Query)) =>
            {
                Typed::new(Sql::number(Rank::Implicit as u8), Class::Integer)
            }
            "coercibility" if is_mixed => Typed::new(Sql::number(1), Class::Integer),
            "coercibility" => Typed::new(Sql::number(value.rank() as u8), Class::Integer),
            "charset" => Typed::new(
                self.bind_text(name.split('_').next().unwrap_or(&name)),
                Class::Text,
            ),
            _ => Typed::new(self.bind_text(&name), Class::Text),
        };
        // An aggregate still makes one row, and a bare number would be a place in ORDER BY.
        let unused = if value.aggregate {
            value.sql.clone()
        } else {
            Sql::null()
        };
        made.sql = compose("coalesce({}, {})", &[&made.sql, &unused]);
        made
    }
}
