//! Comparisons of an ENUM or a SET with a string.

use tidegate_mysql_functions::members::SEPARATOR;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_values::strings::Strings;

use super::Translator;
use super::compare::collated;
use super::sql::{Sql, compose};
use super::typed::Typed;
use super::value_type::Collation;

impl Translator<'_> {
    /// Both sides of an equality. The string is spelled as the column would store it, so the column's index serves.
    pub(super) fn equal_members(&mut self, left: &Typed, right: &Typed) -> Option<(Sql, Sql)> {
        match self.as_member_of(left, right) {
            Some(member) => Some(collated(left, &member)),
            None => Some(collated(right, &self.as_member_of(right, left)?)).map(|(b, a)| (a, b)),
        }
    }

    fn as_member_of(&mut self, column: &Typed, value: &Typed) -> Option<Typed> {
        let origin = column
            .origin
            .as_ref()
            .filter(|_| column.members.is_some() && value.is_string())?;
        let declared = &self
            .context
            .definitions
            .table(&origin.table)?
            .find(&origin.column)?
            .kind;
        let strings = Strings::of([column, value]);
        if strings.are_bytes
            || strings.of_result() != column.collation_as_text()
            || column.derivation.is_earlier
        {
            return None;
        }
        if self.site.is_in_schema || value.members == column.members {
            return Some(value.clone());
        }
        if self.is_indexed(value) {
            return None;
        }
        let pads =
            strings.derivation.pads() && !declared.members.iter().any(|it| it.ends_with(' '));
        let mut sql = if pads {
            compose("mysql_trim({}, ' ', 2)", &[&value.sql])
        } else {
            value.operand()
        };
        if let Collation::Unicode(weights) = strings.of_result() {
            let members = self.bind_text(&declared.members.join(SEPARATOR));
            sql = compose(
                "mysql_member({}, {}, '{}', {})",
                &[
                    &sql,
                    &u8::from(declared.word == "set"),
                    &weights.to_string(),
                    &members,
                ],
            );
        }
        Some(Typed::new(sql, Class::Text))
    }
}
