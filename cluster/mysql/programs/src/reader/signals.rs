//! SIGNAL, RESIGNAL and GET DIAGNOSTICS.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::MysqlError;

use super::{Read, Reader, fail};
use crate::body::{Item, Operation, Signal};
use crate::condition::{Pattern, lasting};

/// Only GET DIAGNOSTICS could show these items, and it refuses them.
const OTHER_ITEMS: &str = "CLASS_ORIGIN SUBCLASS_ORIGIN CONSTRAINT_CATALOG CONSTRAINT_SCHEMA CONSTRAINT_NAME \
    CATALOG_NAME SCHEMA_NAME TABLE_NAME COLUMN_NAME CURSOR_NAME";

impl Reader<'_> {
    pub(super) fn signal(&mut self, is_again: bool) -> Read<Operation> {
        let mut signal = Signal {
            is_again,
            state: None,
            number: None,
            message: None,
        };
        if !is_again || (self.at < self.tokens.len() && !self.is_at(0, "SET ;")) {
            let Pattern::State(state) = self.pattern()? else {
                return fail(
                    errors::SIGNAL_BAD_CONDITION_TYPE,
                    "SIGNAL/RESIGNAL can only use a CONDITION defined with SQLSTATE",
                );
            };
            signal.state = Some(lasting(&state));
        }
        let mut separator = "SET";
        while self.take(std::mem::replace(&mut separator, ",")) {
            let item = self.token(|it| it.is("MYSQL_ERRNO MESSAGE_TEXT") || it.is(OTHER_ITEMS))?;
            self.expect("=")?;
            let value = self.expression(",")?;
            let earlier = match () {
                () if item.is("MYSQL_ERRNO") => signal.number.replace(value),
                () if item.is("MESSAGE_TEXT") => signal.message.replace(value),
                () => None,
            };
            if earlier.is_some() {
                return fail(
                    errors::DUP_SIGNAL_SET,
                    format!("Duplicate condition information item '{}'", item.name()),
                );
            }
        }
        Ok(Operation::Signal(Box::new(signal)))
    }

    pub(super) fn diagnostics(&mut self) -> Read<Operation> {
        if self.program.is_none() {
            return Err(MysqlError::unsupported(
                "GET DIAGNOSTICS outside a stored program: use SHOW WARNINGS",
            ));
        }
        let is_stacked = !self.take("CURRENT") && self.take("STACKED");
        self.expect("DIAGNOSTICS")?;
        let (of_condition, mut number) = (self.take("CONDITION"), None);
        if of_condition {
            self.token(|it| !it.is(";"))?;
            number = Some(self.composed(&[(String::new(), self.at - 1..self.at)], "")?);
        }
        let items = self.list(|reader| Ok((reader.target()?, reader.item(of_condition)?)))?;
        Ok(Operation::Diagnostics {
            is_stacked,
            number,
            items,
        })
    }

    fn item(&mut self, of_condition: bool) -> Read<Item> {
        self.expect("=")?;
        match of_condition {
            false if self.take("NUMBER") => Ok(Item::Count),
            false if self.take("ROW_COUNT") => Ok(Item::Rows),
            true if self.take("MYSQL_ERRNO") => Ok(Item::Number),
            true if self.take("RETURNED_SQLSTATE") => Ok(Item::State),
            true if self.take("MESSAGE_TEXT") => Ok(Item::Message),
            true if self.is_at(0, OTHER_ITEMS) => Err(MysqlError::unsupported(&format!(
                "{} in GET DIAGNOSTICS",
                self.name()?
            ))),
            _ => Err(self.wrong()),
        }
    }
}
