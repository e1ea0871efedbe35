//! An ALTER TABLE that copies the table: make, copy, drop, rename, then indexes and triggers again.
//!
//! An unused table is only dropped and made: for a rename the engine parses every text of the schema.

use tidegate_mysql_functions::errors;
use tidegate_mysql_query::scope::row_id;
use tidegate_mysql_query::sql::{Joined, Sql, compose};
use tidegate_mysql_query::typed::Typed;
use tidegate_mysql_query::value_type::Type;
use tidegate_mysql_schema::definition::{ColumnDefinition, Table};
use tidegate_mysql_schema::engine_text::{index_steps, next_id_steps};
use tidegate_mysql_schema::types::{Answers, MysqlError, Step};
use tidegate_sql::builtins::MYSQL_REBUILD_TABLE as REBUILT;
use tidegate_sql::names;

use super::create::table_sql;
use super::insert_checks::Rows;
use super::programs::trigger_markers;
use super::stored::Manner;
use super::{Writer, ddl};

/// The one name of the row id that a WITHOUT ROWID table has too.
const ROW_ID: &str = "_rowid_";

/// Renames columns in the table that is about to be dropped, so that the views of other clients follow.
fn renames(old: &Table, new: &Table, from: &[Option<String>]) -> Vec<Step> {
    let rename = |(column, from): (&ColumnDefinition, &Option<String>)| {
        let from = from.as_ref().filter(|_| old.find(&column.name).is_none())?;
        let [table, from, to] = [&old.name, from, &column.name].map(|it| names::quote(it));
        Some(ddl(format!(
            "ALTER TABLE {table} RENAME COLUMN {from} TO {to}"
        )))
    };
    new.columns.iter().zip(from).filter_map(rename).collect()
}

/// Returns whether each old column keeps its name and its position.
fn keeps_places(old: &Table, new: &Table, from: &[Option<String>]) -> bool {
    let mut now = new.columns.iter().zip(from);
    old.columns.iter().all(|before| {
        now.next().is_some_and(|(column, from)| {
            column.name == before.name && from.as_ref() == Some(&before.name)
        })
    })
}

impl Writer<'_> {
    /// The steps that give a table another text. `from` has the old name of each new column.
    pub(super) fn rebuild(
        &mut self,
        old: &Table,
        new: &Table,
        from: &[Option<String>],
        order: &[(String, bool)],
    ) -> Result<Vec<Step>, MysqlError> {
        self.check_rebuild(old, new, from)?;
        let definitions = self.context.definitions;
        // The rename of a copy also checks the views and triggers of other clients against the new columns.
        let keeps_names = old.columns.len() == new.columns.len()
            && (old.columns.iter().zip(&new.columns)).all(|(old, new)| old.name == new.name);
        // Also for its refusals, which must not depend on the rows.
        let mut steps = self.exchange(old, new, from, order)?;
        if definitions.is_unused(&old.name) && keeps_names && !definitions.has_triggers() {
            // By the comment a backup lists it as an ALTER TABLE. The log would print a name with capitals anew.
            let name = names::quote(&old.name.to_ascii_lowercase());
            let drop = format!("DROP TABLE /* {REBUILT} */ {name}");
            steps = vec![ddl(drop), ddl(table_sql(new, &old.name)?)];
        }
        // The engine renames no table while a trigger names one that is absent. A trigger's text is created again only
        // where it means the same as before.
        let beside = match keeps_places(old, new, from) {
            true => definitions.triggers_beside(&old.name),
            false => Vec::new(),
        };
        let drops = beside
            .iter()
            .map(|(name, _)| ddl(format!("DROP TRIGGER {}", names::quote(name))));
        steps.splice(..0, drops);
        steps.extend(self.indexes_again(old, new));
        steps.extend(trigger_markers(&old.name, definitions));
        steps.extend(self.context.definitions.triggers(&old.name).map(ddl));
        steps.extend(beside.iter().map(|(_, sql)| ddl(*sql)));
        if self.context.foreign_key_checks {
            steps.extend(self.reference_checks(old, new));
        }
        Ok(steps)
    }

    /// Puts a copy in the place of the table.
    fn exchange(
        &mut self,
        old: &Table,
        new: &Table,
        from: &[Option<String>],
        order: &[(String, bool)],
    ) -> Result<Vec<Step>, MysqlError> {
        let (own, rebuilt) = (names::quote(&old.name), names::quote(REBUILT));
        let mut steps = vec![ddl(table_sql(new, REBUILT)?)];
        if let (Some(next), Some(_)) = (new.next_id, new.auto_increment()) {
            // Rows that get their numbers now begin there.
            steps.extend(next_id_steps(REBUILT, next.max(1)));
        }
        steps.push(self.copy(old, new, from, order)?);
        steps.extend(renames(old, new, from));
        if old.auto_increment().is_some() && new.auto_increment().is_some() {
            // Numbers of rows that are gone are not given again.
            let (from, to) = (names::literal(&old.name), names::literal(REBUILT));
            steps.push(ddl(format!(
                "UPDATE sqlite_sequence SET seq = max(seq, coalesce((SELECT o.seq FROM sqlite_sequence AS o \
                 WHERE o.name = {from}), 0)) WHERE name = {to}"
            )));
        }
        steps.push(ddl(format!("DROP TABLE {own}")));
        steps.push(ddl(format!("ALTER TABLE {rebuilt} RENAME TO {own}")));
        Ok(steps)
    }

    fn copy(
        &mut self,
        old: &Table,
        new: &Table,
        from: &[Option<String>],
        order: &[(String, bool)],
    ) -> Result<Step, MysqlError> {
        self.store_into(new);
        let source = self.source_of(old, &old.name);
        let (mut targets, mut values) = (Vec::new(), Vec::new());
        for (column, from) in new.columns.iter().zip(from) {
            if column.generated.is_some() {
                continue;
            }
            let mut known = old.columns.iter().zip(&source.fields);
            let known = from
                .as_ref()
                .and_then(|from| known.find(|(known, _)| names::same(&known.name, from)));
            values.push(match known {
                Some((known, field)) => self.copied(known, column, source.typed(field))?,
                None if column.computed_default().is_some() => continue,
                None => self.default_of(column, false)?,
            });
            targets.push(names::quote(&column.name));
        }
        // Other clients see row ids.
        if new.auto_increment().is_none()
            && order.is_empty()
            && [old, new].iter().all(|it| it.find(ROW_ID).is_none())
        {
            targets.push(ROW_ID.into());
            values.push(ROW_ID.into());
        } else if targets.is_empty() {
            targets.push(row_id(new).into());
            values.push(Sql::null());
        }
        let sorted = order.iter().filter_map(|(name, is_descending)| {
            let field = source.fields.iter().find(|field| field.name == *name)?;
            Some((source.typed(field), *is_descending))
        });
        let mut sorted = Vec::from_iter(sorted);
        if new.auto_increment().is_some() && old.auto_increment().is_none() {
            sorted.extend(self.order_of_storage(&source));
        }
        let (order, _) = self.order_clause(&sorted);
        self.count_rows(&mut values);
        let rows = Rows {
            names: targets,
            source: compose(
                "SELECT {} FROM {}{}",
                &[&values.joined(", "), &names::quote(&old.name), &order],
            ),
        };
        let Rows { names, source } = self.with_generated(new, rows, self.context.modes.strict)?;
        let sql = format!(
            "INSERT INTO {} ({}) {source}",
            names::quote(REBUILT),
            names.join(", ")
        );
        Ok(Step {
            is_ddl: true,
            ..self.step(sql, Answers::Count)
        })
    }

    /// A value goes through a conversion only when the statement changes its column.
    fn copied(
        &mut self,
        old: &ColumnDefinition,
        new: &ColumnDefinition,
        value: Typed,
    ) -> Result<Sql, MysqlError> {
        let strict = self.context.modes.strict;
        let is_same = old.kind == new.kind
            && (old.auto_increment || !new.auto_increment)
            && (old.checks_json || !new.checks_json);
        if is_same && (new.nullable || !old.nullable || strict) {
            // Only the default in the schema tells that rows may hold it unconverted.
            let keeps_default = old.default.is_some() && old.default == new.default;
            return Ok(match old.form == new.form {
                true if keeps_default || old.form.changes_values() => value.sql.bare().clone(),
                true => self.in_its_form(&value),
                false if old.is_loose_year() && !new.is_loose_year() => value.full_year(),
                false => {
                    let value = self.in_its_form(&value);
                    self.encoded(new, value, false)
                }
            });
        }
        // 0 asks for a number only in a column that had none before.
        let new = ColumnDefinition {
            auto_increment: new.auto_increment && !old.auto_increment,
            ..new.clone()
        };
        let manner = Manner {
            strict,
            forgives_null: !strict,
        };
        let mut value = self.altered(value, &Type::declared(&new.kind));
        if old.kind.gains_empty_member(&new.kind) && !self.site().is_in_schema {
            let error = MysqlError::unsupported(
                "adding an empty member to an ENUM that holds invalid values (update those rows first)",
            );
            let error = names::literal(&errors::NOT_SUPPORTED_YET.text(&error.message));
            value.sql = compose(
                "iif(mysql_forbid({value} = '', {}), {value}, {value})",
                &[&value.operand(), &error],
            );
        }
        self.fitted(&new, &value, manner)
    }

    /// For the table's own foreign keys, and for those that lead to a column whose values or collation change.
    fn reference_checks(&self, old: &Table, new: &Table) -> Vec<Step> {
        let compared = |table: &Table, name: &str| {
            let column = table.find(name)?;
            Some((
                column.kind.clone(),
                column.auto_increment,
                table.is_binary(column),
                table.trims(column),
                column.lacks_nocase(),
                column.is_loose_year(),
            ))
        };
        let changes = |name: &String| compared(old, name) != compared(new, name);
        let references = self.context.definitions.references_to(&old.name);
        let children = references.filter(|(_, key)| key.parent_columns.iter().any(changes));
        let own = (!new.foreign_keys.is_empty()).then_some(&new.name);
        let tables = children.map(|(child, _)| &child.name).chain(own);
        let checks = tables.map(|name| Step {
            must_be_empty: true,
            ..ddl(format!("PRAGMA foreign_key_check({})", names::quote(name)))
        });
        let keys = new.foreign_keys.iter();
        let exact = keys.filter_map(|key| self.false_references(new, key));
        let exact = exact.map(|sql| Step {
            must_be_empty: true,
            ..ddl(sql)
        });
        checks.chain(exact).collect()
    }

    /// An error where the new table would lack something that the client did not ask to be rid of.
    fn check_rebuild(
        &self,
        old: &Table,
        new: &Table,
        from: &[Option<String>],
    ) -> Result<(), MysqlError> {
        let definitions = self.context.definitions;
        if let Some(rule) = definitions.unsaid(&old.name) {
            return Err(MysqlError::unsupported(&format!(
                "this ALTER TABLE of a table that was given {rule} in SQLite syntax: change it with `tidegate sql`"
            )));
        }
        // Another column may have taken its name.
        let stays = |name: &str| {
            (new.columns.iter().zip(from)).any(|(column, from)| {
                names::same(&column.name, name)
                    && from.as_ref().is_some_and(|it| names::same(it, name))
            })
        };
        for (child, key) in definitions.references_to(&old.name) {
            if let Some(column) = key.parent_columns.iter().find(|column| !stays(column)) {
                let message = format!(
                    "Cannot drop column '{column}': needed in a foreign key constraint '{}' of table '{}' (RENAME COLUMN by itself gives it another name)",
                    key.name, child.name
                );
                return Err(MysqlError::of(errors::FK_COLUMN_CANNOT_DROP_CHILD, message));
            }
        }
        Ok(())
    }

    /// Those of other clients from their own text, which may say more than a key, unless the statement changes them.
    fn indexes_again(&self, old: &Table, new: &Table) -> Vec<Step> {
        let (mut own, mut steps) = (new.clone(), Vec::new());
        for index in self.context.definitions.indexes_of_others(&old.name) {
            let key = index.key_in(new);
            if key == index.key_in(old) {
                own.keys.retain(|own| Some(own) != key);
                steps.push(ddl(index.sql.as_str()));
            }
        }
        self.context.definitions.name_indexes(&mut own);
        steps.extend(index_steps(&own));
        steps
    }
}
