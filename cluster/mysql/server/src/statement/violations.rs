//! Names the key that a write has violated. Programs read it from the message, and the engine's error lacks it.

use tidegate_engine::{Value, names};
use tidegate_mysql_dialect::{Action, Definitions, MysqlError, Outline, Step, Variant};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::expect::UNEXPECTED;
use tidegate_mysql_schema::definition::Form;
use tidegate_mysql_schema::keys::ForeignKey;
use tidegate_mysql_schema::{Write, violation};
use tidegate_sql::forms::KEY_FUNCTION;

use super::Execution;
use crate::duplicate;
use crate::error::ends_transaction;

impl Execution<'_> {
    /// Returns MySQL's error for that of a step, which was bound to these values.
    pub(super) async fn in_mysql_words(
        &mut self,
        refusal: MysqlError,
        (step, outline): (&Step, &Outline),
        values: &[Value],
    ) -> MysqlError {
        if !matches!(
            refusal.code(),
            errors::DUP_ENTRY | errors::NO_REFERENCED_ROW
        ) {
            return refusal;
        }
        let tables = self.session.server().plans.known();
        let write = Write::of(&step.sql, values).unwrap_or_default();
        if refusal.is(errors::DUP_ENTRY) {
            let told = duplicate::told(&refusal.message, &write, &tables);
            return MysqlError {
                message: told.unwrap_or(refusal.message),
                ..refusal
            };
        }
        // An UPDATE may run as an upsert, and an upsert as an UPDATE.
        let adds_rows = outline.action != Action::Update && !write.updates;
        if write.deletes || (!step.is_ddl && violation::is_of_parent(&write, adds_rows, &tables)) {
            return self.of_parent(&write, outline, &tables);
        }
        let named = self.of_child(&write, adds_rows, &tables).await;
        named.unwrap_or(refusal)
    }

    fn of_parent(&self, write: &Write, outline: &Outline, tables: &Definitions) -> MysqlError {
        let mut keys = Vec::from_iter(tables.references_to(&write.table));
        keys.retain(|(_, key)| !write.updates || assigns_any(write, &key.parent_columns));
        let acts = |key: &ForeignKey| {
            let action = if write.updates {
                key.on_update
            } else {
                key.on_delete
            };
            matches!(action, Some("CASCADE" | "SET NULL"))
        };
        // The exact plan asks for the children of all keys but those of the table itself.
        let has_asked = self.variant == Variant::Exact;
        keys.retain(|(child, key)| !has_asked || (child.name == write.table && !acts(key)));
        // A second run would fire triggers again.
        let may_repeat = self.variant == Variant::Usual
            && outline.by_row.is_none()
            && !self.transaction.is_lost();
        match keys[..] {
            [(child, key)] if !acts(key) => {
                key.protects_parent(&self.session.server().config.database, &child.name)
            }
            _ if may_repeat => MysqlError::of(errors::NOT_SUPPORTED_YET, UNEXPECTED),
            _ => MysqlError::of(
                errors::ROW_IS_REFERENCED,
                "Cannot delete or update a parent row: a foreign key constraint fails",
            ),
        }
    }

    /// Returns the refusal of a child whose parent only the collation finds. The engine does not see that parent.
    async fn of_other_spelling(
        &mut self,
        write: &Write,
        key: &ForeignKey,
        tables: &Definitions,
    ) -> Option<MysqlError> {
        let (parent, given) = (tables.stored(&key.parent)?, values_of(write, key)?);
        let (mut collated, mut plain) = (Vec::new(), Vec::new());
        for (at, name) in (1..).zip(&key.parent_columns) {
            let (form, column) = (parent.find(name)?.form, names::quote(name));
            plain.push(format!("{column} = ?{at}"));
            collated.push(match form {
                Form::Collated(mark) => {
                    format!("{KEY_FUNCTION}({column}, '{mark}') = mysql_key(?{at}, '{mark}')")
                }
                _ => format!("{column} = ?{at}"),
            });
        }
        if collated == plain {
            return None;
        }
        let sql = format!(
            "SELECT max({}) FROM {} WHERE {}",
            plain.join(" AND "),
            names::quote(&parent.name),
            collated.join(" AND ")
        );
        match self.transaction.query(self.session, &sql, given).await {
            Ok(found) => (*found.rows.first()?.first()? == Value::Integer(0)).then(|| {
                MysqlError::unsupported(&format!(
                    "a value of the foreign key {} that differs from its parent in more than the case of ASCII \
                     letters (spell it as {} does)",
                    key.name, parent.name
                ))
            }),
            Err(error) => ends_transaction(&error).then_some(error),
        }
    }

    /// Among several keys it looks for the parent of each, if the statement tells its values.
    async fn of_child(
        &mut self,
        write: &Write,
        adds_rows: bool,
        tables: &Definitions,
    ) -> Option<MysqlError> {
        let table = tables.stored(&write.table)?;
        let database = self.session.server().config.database.clone();
        let mut keys = Vec::from_iter(&table.foreign_keys);
        keys.retain(|key| adds_rows || assigns_any(write, &key.columns));
        for key in &keys {
            if let Some(refusal) = self.of_other_spelling(write, key, tables).await {
                return Some(refusal);
            }
        }
        if let [only] = keys[..] {
            return Some(only.lacks_parent(&database, &table.name));
        }
        keys.sort_by_key(|key| {
            table
                .keys
                .iter()
                .position(|it| it.begins_with(&key.columns))
        });
        for key in keys {
            let Some(given) = values_of(write, key) else {
                continue;
            };
            let equal = (key.parent_columns.iter()).map(|it| format!("{} = ?", names::quote(it)));
            let sql = format!(
                "SELECT 1 FROM {} WHERE {} LIMIT 1",
                names::quote(&key.parent),
                Vec::from_iter(equal).join(" AND ")
            );
            match self.transaction.query(self.session, &sql, given).await {
                Ok(found) if found.rows.is_empty() => {
                    return Some(key.lacks_parent(&database, &table.name));
                }
                Ok(_) => {}
                Err(error) => return ends_transaction(&error).then_some(error),
            }
        }
        None
    }
}

fn assigns_any(write: &Write, columns: &[String]) -> bool {
    let is_assigned = |name: &String| write.assigned.iter().any(|it| names::same(it, name));
    columns.iter().any(is_assigned)
}

/// Returns the values that a write gives to the columns of a key, if it tells all and none is NULL.
fn values_of(write: &Write, key: &ForeignKey) -> Option<Vec<Value>> {
    let given = key.columns.iter().map(|column| {
        let (_, value) = (write.values.iter()).find(|it| names::same(&it.0, column))?;
        (*value != Value::Null).then(|| value.clone())
    });
    given.collect()
}
