//! What a value is compared, sorted and grouped by.

use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::Form;
use tidegate_sql::forms::{DECIMAL, KEY_FUNCTION};

use super::sql::{Sql, compose};
use super::typed::{Shape, Typed};
use super::value_type::Collation;

impl Typed {
    /// The mark of the key that it is compared by.
    pub fn mark(&self) -> Option<String> {
        match (self.class, self.collation, self.form) {
            (Class::Text, Collation::Unicode(weights), _) => Some(weights.to_string()),
            (_, _, Form::Decimal) => Some(DECIMAL.to_owned()),
            _ => None,
        }
    }

    /// Its key in the form with this mark. Only that of an indexed column is spelled as the index has it: in a join,
    /// the statement gate keeps the engine from hashing such an expression.
    pub fn key(&self, mark: &str) -> Sql {
        let is_indexed = self.shape == Shape::Column && self.is_in_key;
        let function = if is_indexed {
            KEY_FUNCTION
        } else {
            "mysql_key"
        };
        let value = match mark == DECIMAL {
            true => self.exact_number(),
            false => self.text(),
        };
        compose("{}({}, '{}')", &[&function, &value, &mark])
    }

    /// What it is sorted and grouped by, if that is not the value.
    pub fn own_key(&self) -> Option<Sql> {
        match (self.sql.as_stored(), self.class) {
            _ if self.is_document() => Some(self.json_key()),
            _ if self.is_year() && self.is_loose_year() => Some(self.full_year()),
            (Some(_), Class::Bytes) => Some(self.stored_bytes()),
            (Some(stored), Class::Moment) if self.kind.decimals == 0 => Some(stored.clone()),
            _ => Some(self.clone().exact_if_computed().key(&self.mark()?)),
        }
    }

    /// Its bytes as a blob. A column that has an index stays bare; any other may hold another client's text.
    pub fn stored_bytes(&self) -> Sql {
        match self.sql.as_stored() {
            Some(stored) if self.shape == Shape::Column && self.is_in_key => stored.clone(),
            _ => self.blob(),
        }
    }
}
