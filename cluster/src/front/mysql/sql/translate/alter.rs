//! ALTER TABLE.
//!
//! The new definition is worked out first, whatever the operations are. When only its words differ, they are
//! all that is written; keys and columns are added in place; everything else is a rebuild:
//! make, copy, drop, rename, then indexes and triggers again.

use sqlparser::ast::{
    AlterTable, AlterTableOperation as Op, RenameTable, RenameTableNameKind, TableConstraint,
};
use tidegate_engine::names;

use super::super::definition::{ColumnDefinition, DefaultValue, Table, word_of};
use super::super::definitions::TABLE;
use super::super::keys::{Key, KeyKind};
use super::super::mark::is_temporary;
use super::super::types::{Context, Plan, Refusal, Step};
use super::create::{check_name, column_sql, drop_key, index_steps, next_id_steps, table_sql};
use super::scope::Source;
use super::table_change::{Change, unknown_key};
use super::{Translator, ddl, unknown_table};

/// The name of the new table while the old one is there.
const REBUILT: &str = "mysql_rebuilt";

impl Translator<'_> {
    pub(super) fn plan_alter(&mut self, alter: &AlterTable) -> Result<Plan, Refusal> {
        let old = self.table(&alter.name)?.clone();
        let mut change = Change {
            from: old
                .columns
                .iter()
                .map(|column| Some(column.name.clone()))
                .collect(),
            new: old.clone(),
            steps: Vec::new(),
            rebuild: false,
            rename: None,
        };
        for operation in &alter.operations {
            self.alter(&mut change, operation)?;
        }
        let Change {
            mut new,
            from,
            mut steps,
            rebuild,
            rename,
        } = change;
        new.settle()?;
        self.check_keys_stay(&new)?;
        if rebuild {
            steps = self.rebuild(&old, &new, &from)?;
        }
        if let Some(next) = new.next_id.take() {
            steps.extend(next_id_steps(&new.name, next));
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

    fn alter(&self, change: &mut Change, operation: &Op) -> Result<(), Refusal> {
        match operation {
            Op::AddColumn {
                column_def,
                column_position,
                ..
            } => {
                let before = change.new.keys.len() + change.new.foreign_keys.len();
                change.new.column(column_def)?;
                change.from.push(None);
                let has_key = change.new.keys.len() + change.new.foreign_keys.len() > before;
                let added = change.new.columns.last().cloned();
                let added = added.ok_or_else(|| Refusal::unsupported("this column"))?;
                let in_place =
                    !has_key && !added.auto_increment && added.default != Some(DefaultValue::Now);
                change.rebuild |= !in_place;
                let column = column_sql(&change.new, &added);
                let table = names::quote(&change.new.name);
                change
                    .steps
                    .push(ddl(format!("ALTER TABLE {table} ADD COLUMN {column}")));
                change.move_column(&added.name, column_position.as_ref())
            }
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
            Op::AutoIncrement { value, .. } => {
                let value = word_of(&sqlparser::ast::Expr::Value(value.clone()));
                change.new.next_id = value.and_then(|value| value.parse().ok());
                Ok(())
            }
            Op::Algorithm { .. } | Op::Lock { .. } => Ok(()),
            _ => Err(Refusal::unsupported("this form of ALTER TABLE")),
        }
    }

    fn add_constraint(
        &self,
        change: &mut Change,
        constraint: &TableConstraint,
    ) -> Result<(), Refusal> {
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

    /// The steps that give a table another text.
    fn rebuild(
        &mut self,
        old: &Table,
        new: &Table,
        from: &[Option<String>],
    ) -> Result<Vec<Step>, Refusal> {
        self.check_rebuild(old, new)?;
        let (own, rebuilt) = (names::quote(&old.name), names::quote(REBUILT));
        let mut steps = vec![ddl(table_sql(new, REBUILT)?)];
        let strict = self.context.modes.strict;
        let source = Source::of_table(old, &old.name);
        let (mut targets, mut values) = (Vec::new(), Vec::new());
        for (column, from) in new.columns.iter().zip(from) {
            let Some(from) = from else { continue };
            let Some(field) = source
                .fields
                .iter()
                .find(|field| names::same(&field.name, from))
            else {
                continue;
            };
            let manner = super::insert::Manner {
                strict,
                forgives_null: !strict,
            };
            let typed = source.typed(field);
            let same = old
                .find(from)
                .is_some_and(|known| known.kind == column.kind);
            values.push(if same && (column.nullable || strict) {
                typed.sql.clone()
            } else {
                self.fitted(column, &typed, manner)?
            });
            targets.push(names::quote(&column.name));
        }
        let (targets, values) = (targets.join(", "), values.join(", "));
        let copy = format!("INSERT INTO {rebuilt} ({targets}) SELECT {values} FROM {own}");
        let mut copy = self.step(copy, super::super::types::Answers::Nothing);
        copy.is_ddl = true;
        steps.push(copy);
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
        steps.extend(self.indexes_again(old, new));
        steps.extend(self.context.definitions.triggers(&old.name).map(ddl));
        if !new.foreign_keys.is_empty() && self.context.foreign_key_checks {
            let mut check = ddl(format!("PRAGMA foreign_key_check({own})"));
            check.must_be_empty = true;
            steps.push(check);
        }
        Ok(steps)
    }

    /// An error where the new table would lack something that the client did not ask to be rid of.
    fn check_rebuild(&self, old: &Table, new: &Table) -> Result<(), Refusal> {
        let definitions = self.context.definitions;
        if let Some(rule) = definitions.unsaid(&old.name) {
            return Err(Refusal::unsupported(&format!(
                "this ALTER TABLE of a table that was given {rule} in SQLite's words: change it with `tidegate sql`"
            )));
        }
        for (child, key) in definitions.references_to(&old.name) {
            if let Some(column) = key
                .parent_columns
                .iter()
                .find(|column| new.find(column).is_none())
            {
                let message = format!(
                    "Cannot drop column '{column}': needed in a foreign key constraint '{}' of table '{}' (RENAME COLUMN by itself gives it another name)",
                    key.name, child.name
                );
                return Err(Refusal::new(1829, "HY000", message));
            }
        }
        Ok(())
    }

    /// The engine needs a unique key where a foreign one leads, and one that names no columns follows the primary key.
    pub(super) fn check_keys_stay(&self, new: &Table) -> Result<(), Refusal> {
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
                return Err(Refusal::new(1553, "HY000", message));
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
        steps.extend(index_steps(&own));
        steps
    }

    fn rename(&self, table: &Table, to: &str) -> Result<Vec<Step>, Refusal> {
        if is_temporary(&table.name) {
            return Err(Refusal::unsupported("RENAME of a temporary table"));
        }
        check_name(to)?;
        if self.context.definitions.lasting(to).is_some() && !names::same(&table.name, to) {
            let message = format!("Table '{to}' already exists");
            return Err(Refusal::new(1050, "42S01", message));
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

    pub(super) fn plan_renames(&mut self, renames: &[RenameTable]) -> Result<Plan, Refusal> {
        let mut steps = Vec::new();
        for rename in renames {
            let table = self.table(&rename.old_name)?.clone();
            let to = self.table_name(&rename.new_name)?;
            steps.extend(self.rename(&table, &to)?);
        }
        Ok(Plan::Run(steps))
    }
}

/// `ALTER TABLE t RENAME INDEX a TO b`, which the parser does not know.
pub fn rename_key(
    table: &str,
    from: &str,
    to: &str,
    context: &Context<'_>,
) -> Result<Plan, Refusal> {
    let translator = Translator::new(context, Vec::new());
    let known = context.definitions.table(table);
    let mut table = known
        .ok_or_else(|| unknown_table(context.database, table))?
        .clone();
    let key = table
        .keys
        .iter()
        .find(|key| names::same(&key.name, from))
        .cloned();
    let mut steps = vec![drop_key(&mut table, from)?];
    if let Some(key) = key {
        let is_index = key.is_index();
        let step = translator.add_key(
            &mut table,
            Key {
                name: to.to_owned(),
                ..key
            },
        )?;
        steps.extend(is_index.then_some(step));
    }
    steps.extend(translator.keep_definition(&table));
    Ok(Plan::Run(steps))
}
