//! ALTER TABLE.
//!
//! The new definition is worked out first, whatever the operations are. When only its words differ, they are
//! all that is written; keys and columns are added in place; everything else is a rebuild:
//! make, copy, drop, rename, then indexes and triggers again.

use sqlparser::ast::{AlterTableOperation as Op, RenameTableNameKind, TableConstraint};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::definition::{Table, session_zone};
use tidegate_mysql_schema::engine_text::{
    default_sql, drop_index, drop_key, marker_step, next_id_steps,
};
use tidegate_mysql_schema::keys::{Key, KeyKind};
use tidegate_mysql_schema::table_change::{Change, unknown_key};
use tidegate_mysql_schema::types::{MysqlError, Plan, Step};
use tidegate_sql::{markers, names};

use super::checks::{feature_step, rules_sql};
use super::create::check_names;
use super::{Writer, ddl, upgrade};
use crate::conditional::{excused, note_needless};
use crate::ddl::{Alteration, Clause};

impl Writer<'_> {
    pub(super) fn plan_alter(&mut self, alter: &Alteration) -> Result<Plan, MysqlError> {
        let old = match self.table(&alter.table) {
            Err(error) if error.is(errors::NO_SUCH_TABLE) => {
                return excused(alter.if_exists, error);
            }
            table => table?.clone(),
        };
        let mut change = self.apply(alter, &old, true).or_else(|error| {
            // Release 0.1.0 also took clauses that build on each other.
            self.apply(alter, &old, false).map_err(|_| error)
        })?;
        let is_idle = (alter.clauses.iter()).all(|(clause, is_conditional)| {
            matches!(clause, Clause::Order(_)) || (*is_conditional && clause.is_needless(&old))
        });
        change.convert(&alter.options);
        if alter.options.force {
            change.upgrade(self.context.definitions);
            let mut markers = self.context.definitions.default_markers(&old.name);
            change.rebuild |= markers.next().is_some() || change.new.generated().next().is_some();
        }
        if alter.options.is_loose && change.new.has_exact_rules() {
            change.new.loosen();
            change.rebuild = true;
        }
        self.change_defaults(&old, &mut change);
        self.change_rules(&old, &mut change)?;
        // Dumps send `DISABLE KEYS` for each table, which must not cost a change of the schema.
        if is_idle && !change.rebuild && change.new == old {
            return Ok(Plan::Nothing);
        }
        let Change {
            mut new,
            from,
            mut steps,
            rebuild,
            rename,
            order,
            ..
        } = change;
        if new.columns.is_empty() {
            let message = "You can't delete all columns with ALTER TABLE; use DROP TABLE instead";
            return Err(MysqlError::of(errors::CANT_REMOVE_ALL_FIELDS, message));
        }
        new.settle()?;
        new.discard_foreign_keys(Some(&old));
        self.check_engine(&old, &new)?;
        super::create::warn_of_charsets(&new, Some(&old));
        check_names(&new)?;
        self.check_generated(&new, Some(&old))?;
        self.check_keys_stay(&new)?;
        upgrade::check_foreign_keys(&new, self.context.definitions)?;
        if rebuild {
            new.take_superseded_keys();
            self.copied = Some(old.name.clone());
            steps = self.rebuild(&old, &new, &from, &order)?;
            self.context.definitions.name_indexes(&mut new);
        } else {
            steps.extend(self.missing_markers(&new));
        }
        if alter.options.force && alter.clauses.is_empty() {
            steps.splice(
                ..0,
                upgrade::collision_checks(&old, &new, self.context.definitions),
            );
        }
        if let Some(next) = new
            .next_id
            .take()
            .filter(|_| new.auto_increment().is_some())
        {
            steps.extend(next_id_steps(&new.name, next.max(1)));
        }
        steps.extend(self.keep_definition(&new));
        steps.extend(feature_step(&new));
        if let Some(name) = rename {
            steps.extend(self.rename(&new, name)?);
        }
        Ok(Plan::Run(if rebuild {
            self.without_foreign_keys(steps)
        } else {
            steps
        }))
    }

    /// Refuses a storage engine without foreign keys for a table that has or is referenced by one.
    fn check_engine(&self, old: &Table, new: &Table) -> Result<(), MysqlError> {
        let mut references = self.context.definitions.references_to(&old.name);
        let is_linked =
            !new.foreign_keys.is_empty() || references.any(|(child, _)| child.name != old.name);
        if is_linked && old.has_foreign_keys_in_mysql() && !new.has_foreign_keys_in_mysql() {
            let message = "Cannot change table's storage engine because the table participates in a foreign key constraint.";
            return Err(MysqlError::of(errors::FK_CANNOT_CHANGE_ENGINE, message));
        }
        Ok(())
    }

    /// The clauses `at_once`, as MySQL means them, or else one after the other.
    fn apply(&self, alter: &Alteration, old: &Table, at_once: bool) -> Result<Change, MysqlError> {
        let mut change = Change::new(old, &alter.options)?;
        change.zone = session_zone(self.context);
        let mut clauses = Vec::from_iter(&alter.clauses);
        if at_once {
            clauses = alter.ordered(old);
            change.set_aside(&alter.displaced(old))?;
        }
        for (clause, is_conditional) in clauses {
            match clause {
                _ if *is_conditional && clause.is_needless(&change.new) => note_needless(clause),
                Clause::Operation(operation) => self.alter(&mut change, operation, alter)?,
                Clause::RenameKey(from, to) => self.rename_key(&mut change, from, to)?,
                Clause::DropCheck(name) => change.drop_check(name)?,
                Clause::Visibility(name, is_invisible) => {
                    change.set_invisible(name, *is_invisible)?
                }
                Clause::Order(columns) => change.sort_by(columns)?,
            }
        }
        Ok(change)
    }

    /// The engine's default also stands for the value of rows that are older than their column. So it stays, and a
    /// marker holds the new one (ADR 260).
    fn change_defaults(&self, old: &Table, change: &mut Change) {
        let definitions = self.context.definitions;
        let markers = Vec::from_iter(definitions.default_markers(&old.name));
        let (mut kept, mut made) = (Vec::new(), Vec::new());
        for (column, from) in change.new.columns.iter().zip(&change.from) {
            let Some(before) = from.as_ref().and_then(|name| old.find(name)) else {
                continue;
            };
            let [was_computed, is_computed] =
                [before, column].map(|it| it.computed_default().is_some());
            if was_computed || is_computed {
                // The table's text marks such a column, but lacks the expression.
                change.rebuild |= was_computed != is_computed;
                continue;
            }
            let is_same = (before.default == column.default || column.default.is_none())
                && default_sql(before) == default_sql(column);
            if is_same || column.auto_increment {
                kept.push(&before.name);
                continue;
            }
            let value = default_sql(column).unwrap_or_else(|| "NULL".into());
            // The gate cannot complete the INSERT of a trigger.
            change.rebuild |= !change.can_keep_default(before)
                || value.starts_with('(')
                || definitions.has_triggers();
            let index =
                definitions.free_index_name(&change.new, &format!("{}.default", column.name));
            made.push(ddl(markers::default_sql(
                &index,
                &old.name,
                &column.name,
                &value,
            )));
        }
        let is_kept = |column: &str| kept.iter().any(|name| name.to_lowercase() == column);
        let outdated = markers.iter().filter(|(column, _)| !is_kept(column));
        let first = outdated.map(|(_, index)| drop_index(index));
        change.steps.splice(..0, first);
        change.steps.extend(made);
    }

    /// What the clauses mean for constraints that they do not name.
    fn change_rules(&self, old: &Table, change: &mut Change) -> Result<(), MysqlError> {
        change.settle_hidden();
        change.new.check_generated(Some(old))?;
        change.rebuild |= self.type_hidden(&mut change.new)?;
        // A condition was translated for the types that its columns had.
        let mut narrow = change.new.clone();
        for (column, from) in narrow.columns.iter_mut().zip(&change.from) {
            if let Some(before) = from.as_ref().and_then(|name| old.find(name)) {
                column.kind = before.kind.clone();
            }
        }
        if !change.rebuild && narrow != change.new {
            change.rebuild = rules_sql(&narrow) != rules_sql(&change.new);
        }
        let mut kept = change.new.clone();
        kept.foreign_keys.retain(|key| {
            !change
                .dropped_references
                .iter()
                .any(|it| names::same(it, &key.name))
        });
        match self.context.foreign_key_checks {
            true => kept.check_references_indexed(old),
            false => Ok(()),
        }
    }

    /// The steps that make new keys unique on their prefixes, and those that were loose.
    fn missing_markers(&self, table: &Table) -> Vec<Step> {
        let step = |key: &Key| {
            let marker = self.context.definitions.free_marker_name(table, key);
            marker_step(
                table,
                &Key {
                    marker,
                    ..key.clone()
                },
            )
        };
        table
            .keys
            .iter()
            .filter(|key| key.marker.is_none())
            .filter_map(step)
            .collect()
    }

    fn rename_key(&self, change: &mut Change, from: &str, to: &str) -> Result<(), MysqlError> {
        let mut keys = change.new.keys.iter();
        let key = keys.find(|key| names::same(&key.name, from)).cloned();
        let key = key.ok_or_else(|| unknown_key(from))?;
        if key.kind == KeyKind::Primary || names::same(to, "PRIMARY") {
            return Err(MysqlError::of(
                errors::WRONG_NAME_FOR_INDEX,
                "Incorrect index name 'PRIMARY'",
            ));
        }
        let dropped = drop_key(&mut change.new, from)?;
        let renamed = Key {
            is_loose: key.is_loose,
            descending: key.descending,
            ..Key::new(to.to_owned(), key.kind, key.parts)
        };
        let made = self.add_key(&mut change.new, renamed)?;
        match change.new.keys.last_mut() {
            Some(renamed) if key.index.is_some() => {
                (renamed.index, renamed.marker) = (key.index, key.marker);
            }
            _ => change.steps.extend(dropped.into_iter().chain(made)),
        }
        Ok(())
    }

    fn alter(
        &self,
        change: &mut Change,
        operation: &Op,
        all: &Alteration,
    ) -> Result<(), MysqlError> {
        match operation {
            Op::AddColumn {
                column_def,
                column_position,
                ..
            } => change.add_column(column_def, column_position.as_ref()),
            Op::DropColumn { column_names, .. } => column_names
                .iter()
                .try_for_each(|name| change.drop_column(&name.value, all.adds(&name.value))),
            Op::ModifyColumn {
                col_name,
                data_type,
                options,
                column_position,
            } => {
                let column = (col_name, data_type, &options[..]);
                change.redeclare(&col_name.value, column, column_position.as_ref())
            }
            Op::ChangeColumn {
                old_name,
                new_name,
                data_type,
                options,
                column_position,
            } => {
                let column = (new_name, data_type, &options[..]);
                let name = change.take_name(&old_name.value);
                change.redeclare(&name, column, column_position.as_ref())
            }
            Op::RenameColumn {
                old_column_name,
                new_column_name,
            } => {
                let name = change.take_name(&old_column_name.value);
                change.rename_column(&name, &new_column_name.value)
            }
            Op::AlterColumn { column_name, op } => change.alter_default(column_name, op),
            Op::AddConstraint { constraint, .. } => self.add_constraint(change, constraint),
            Op::DropIndex { name } => {
                let step = drop_key(&mut change.new, &name.value)?;
                change.steps.extend(step);
                change.rebuild |= names::same(&name.value, "PRIMARY");
                Ok(())
            }
            Op::DropPrimaryKey { .. } => {
                drop_key(&mut change.new, "PRIMARY")?;
                change.rebuild = true;
                Ok(())
            }
            Op::DropConstraint { name, .. }
                if change
                    .new
                    .foreign_keys
                    .iter()
                    .all(|key| !names::same(&key.name, &name.value)) =>
            {
                change.drop_constraint(&name.value)
            }
            Op::DropForeignKey { name, .. } | Op::DropConstraint { name, .. } => {
                let before = change.new.foreign_keys.len();
                change
                    .new
                    .foreign_keys
                    .retain(|key| !names::same(&key.name, &name.value));
                if change.new.foreign_keys.len() == before {
                    // A program may drop the key that this storage engine has discarded.
                    return match change.new.has_foreign_keys_in_mysql() {
                        true => Err(unknown_key(&name.value)),
                        false => Ok(()),
                    };
                }
                change.dropped_references.push(name.value.clone());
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
            change.steps.extend(self.add_key(&mut change.new, key)?);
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
                return Err(MysqlError::of(errors::DROP_INDEX_FK, message));
            }
        }
        Ok(())
    }
}
