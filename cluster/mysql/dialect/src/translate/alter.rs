//! ALTER TABLE.
//!
//! The new definition is worked out first, whatever the operations are. When only its words differ, they are
//! all that is written; keys and columns are added in place; everything else is a rebuild:
//! make, copy, drop, rename, then indexes and triggers again.

use sqlparser::ast::{
    AlterTableOperation as Op, RenameTable, RenameTableNameKind, TableConstraint,
};
use sqlparser::tokenizer::Token;
use tidegate_mysql_schema::definition::{ColumnDefinition, Table};
use tidegate_mysql_schema::definitions::TABLE;
use tidegate_mysql_schema::grammar::syntax;
use tidegate_mysql_schema::keys::{Key, KeyKind};
use tidegate_mysql_schema::mark::is_temporary;
use tidegate_mysql_schema::types::{Context, MysqlError, Plan, Step};
use tidegate_sql::names;

use super::alter_syntax::{Alteration, Clause, Reader};
use super::create::{check_name, check_names, drop_key, index_steps, next_id_steps};
use super::table_change::{Change, unknown_key};
use super::{Translator, ddl, upgrade};

/// `words` are those behind `ALTER TABLE`.
pub fn alter_table(words: &[Token], context: &Context<'_>) -> Result<Plan, MysqlError> {
    let alteration = Reader::new(words).table().map_err(|error| syntax(&error))?;
    Translator::new(context, Vec::new()).plan_alter(&alteration)
}

impl Translator<'_> {
    fn plan_alter(&mut self, alter: &Alteration) -> Result<Plan, MysqlError> {
        let old = self.table(&alter.table)?.clone();
        let mut change = Change::new(&old, &alter.options, self.context.definitions)?;
        for clause in &alter.clauses {
            match clause {
                Clause::Operation(operation) => self.alter(&mut change, operation)?,
                Clause::RenameKey(from, to) => self.rename_key(&mut change, from, to)?,
                Clause::DropCheck(name) => change.drop_check(name)?,
            }
        }
        change.convert(&alter.options);
        if alter.options.force {
            if !self.context.definitions.has_current_forms() {
                return Err(MysqlError::unsupported(
                    "ALTER TABLE … FORCE while a node runs release 0.1.0, or has not connected since its upgrade",
                ));
            }
            change.upgrade(self.context.definitions);
        }
        // Dumps send `DISABLE KEYS` for each table, which must not cost a change of the schema.
        if alter.clauses.is_empty() && change.new == old {
            return Ok(Plan::Nothing);
        }
        let Change {
            mut new,
            from,
            mut steps,
            rebuild,
            rename,
            ..
        } = change;
        new.settle()?;
        check_names(&new)?;
        self.check_keys_stay(&new)?;
        upgrade::check_foreign_keys(&new, self.context.definitions)?;
        if rebuild {
            steps = self.rebuild(&old, &new, &from)?;
        }
        if alter.options.force && alter.clauses.is_empty() {
            steps.splice(..0, upgrade::collision_checks(&old, &new));
        }
        steps.splice(..0, upgrade::probe(&new));
        if let Some(next) = new
            .next_id
            .take()
            .filter(|_| new.auto_increment().is_some())
        {
            steps.extend(next_id_steps(&new.name, next.max(1)));
        }
        steps.extend(self.keep_definition(&new));
        if let Some(name) = rename {
            steps.extend(self.rename(&new, &name)?);
        }
        Ok(Plan::Run(if rebuild {
            self.without_foreign_keys(steps)
        } else {
            steps
        }))
    }

    fn rename_key(&self, change: &mut Change, from: &str, to: &str) -> Result<(), MysqlError> {
        let mut keys = change.new.keys.iter();
        let key = keys.find(|key| names::same(&key.name, from)).cloned();
        let key = key.ok_or_else(|| unknown_key(from))?;
        if key.kind == KeyKind::Primary || names::same(to, "PRIMARY") {
            return Err(MysqlError::new(
                1280,
                "42000",
                "Incorrect index name 'PRIMARY'",
            ));
        }
        change.steps.push(drop_key(&mut change.new, from)?);
        let is_index = key.is_index();
        let name = to.to_owned();
        let step = self.add_key(&mut change.new, Key { name, ..key })?;
        change.steps.extend(is_index.then_some(step));
        Ok(())
    }

    fn alter(&self, change: &mut Change, operation: &Op) -> Result<(), MysqlError> {
        match operation {
            Op::AddColumn {
                column_def,
                column_position,
                ..
            } => change.add_column(column_def, column_position.as_ref()),
            Op::DropColumn {
                column_names,
                if_exists,
                ..
            } => column_names
                .iter()
                .try_for_each(|name| change.drop_column(&name.value, *if_exists)),
            Op::ModifyColumn {
                col_name,
                data_type,
                options,
                column_position,
            } => {
                let read = ColumnDefinition::read(col_name, data_type, options.iter())?;
                change.replace(&col_name.value, read, column_position.as_ref())
            }
            Op::ChangeColumn {
                old_name,
                new_name,
                data_type,
                options,
                column_position,
            } => {
                let read = ColumnDefinition::read(new_name, data_type, options.iter())?;
                change.replace(&old_name.value, read, column_position.as_ref())
            }
            Op::RenameColumn {
                old_column_name,
                new_column_name,
            } => change.rename_column(&old_column_name.value, &new_column_name.value),
            Op::AlterColumn { column_name, op } => change.alter_default(column_name, op),
            Op::AddConstraint { constraint, .. } => self.add_constraint(change, constraint),
            Op::DropIndex { name } => {
                let step = drop_key(&mut change.new, &name.value)?;
                change.steps.push(step);
                Ok(())
            }
            Op::DropPrimaryKey { .. } => {
                drop_key(&mut change.new, "PRIMARY")?;
                change.rebuild = true;
                Ok(())
            }
            Op::DropConstraint {
                name, if_exists, ..
            } if change
                .new
                .foreign_keys
                .iter()
                .all(|key| !names::same(&key.name, &name.value)) =>
            {
                change.drop_constraint(&name.value, *if_exists)
            }
            Op::DropForeignKey { name, .. } | Op::DropConstraint { name, .. } => {
                let before = change.new.foreign_keys.len();
                change
                    .new
                    .foreign_keys
                    .retain(|key| !names::same(&key.name, &name.value));
                if change.new.foreign_keys.len() == before {
                    return Err(unknown_key(&name.value));
                }
                change.rebuild = true;
                Ok(())
            }
            Op::RenameTable { table_name } => {
                let (RenameTableNameKind::As(name) | RenameTableNameKind::To(name)) = table_name;
                change.rename = Some(self.table_name(name)?);
                Ok(())
            }
            _ => Err(MysqlError::unsupported("this form of ALTER TABLE")),
        }
    }

    fn add_constraint(
        &self,
        change: &mut Change,
        constraint: &TableConstraint,
    ) -> Result<(), MysqlError> {
        let before = change.new.keys.len();
        let mut with = change.new.clone();
        with.constraint(constraint)?;
        if with.keys.len() == before || matches!(constraint, TableConstraint::PrimaryKey(_)) {
            // A foreign key or the primary one is a part of the table.
            change.new = with;
            change.rebuild = true;
            return Ok(());
        }
        if let Some(key) = with.keys.pop() {
            let is_index = key.is_index();
            let step = self.add_key(&mut change.new, key)?;
            change.steps.extend(is_index.then_some(step));
        }
        Ok(())
    }

    /// The engine needs a unique key where a foreign one leads, and one that names no columns follows the primary key.
    pub(super) fn check_keys_stay(&self, new: &Table) -> Result<(), MysqlError> {
        let definitions = self.context.definitions;
        let old = definitions.stored(&new.name).unwrap_or(new);
        for (_, reference) in definitions.references_to(&new.name) {
            let columns = &reference.parent_columns;
            let serves = |key: &&Key| {
                matches!(key.kind, KeyKind::Primary | KeyKind::Unique)
                    && key.parts.len() == columns.len()
                    && key
                        .parts
                        .iter()
                        .zip(columns)
                        .all(|(part, column)| names::same(&part.0, column))
            };
            if let Some(key) = old.keys.iter().find(serves)
                && columns.iter().all(|column| new.find(column).is_some())
                && !new
                    .keys
                    .iter()
                    .filter(serves)
                    .any(|now| now.kind == key.kind || now.kind == KeyKind::Primary)
            {
                let message = format!(
                    "Cannot drop index '{}': needed in a foreign key constraint",
                    key.name
                );
                return Err(MysqlError::new(1553, "HY000", message));
            }
        }
        Ok(())
    }

    fn rename(&self, table: &Table, to: &str) -> Result<Vec<Step>, MysqlError> {
        if is_temporary(&table.name) {
            return Err(MysqlError::unsupported("RENAME of a temporary table"));
        }
        check_name(to)?;
        if self.context.definitions.is_taken(to) && !names::same(&table.name, to) {
            let message = format!("Table '{to}' already exists");
            return Err(MysqlError::new(1050, "42S01", message));
        }
        let mut steps = Vec::new();
        // Indexes are called after their table, and cannot be renamed.
        for key in &table.keys {
            let mut table = table.clone();
            steps.push(drop_key(&mut table, &key.name)?);
        }
        let (from, new) = (names::quote(&table.name), names::quote(to));
        steps.push(ddl(format!("ALTER TABLE {from} RENAME TO {new}")));
        let renamed = Table {
            name: to.to_owned(),
            ..table.clone()
        };
        steps.extend(index_steps(&renamed));
        let old = names::literal(&table.name);
        if self.context.definitions.is_kept {
            steps.push(ddl(format!("DELETE FROM {TABLE} WHERE name = {old}")));
        }
        steps.extend(self.keep_definition(&renamed));
        Ok(steps)
    }

    pub(super) fn plan_renames(&mut self, renames: &[RenameTable]) -> Result<Plan, MysqlError> {
        let mut steps = Vec::new();
        for rename in renames {
            let table = self.table(&rename.old_name)?.clone();
            let to = self.table_name(&rename.new_name)?;
            steps.extend(self.rename(&table, &to)?);
        }
        Ok(Plan::Run(steps))
    }
}
