//! What ALTER TABLE does to a definition, column by column.

use sqlparser::ast::{
    AlterColumnOperation, ColumnDef, ColumnOption, ColumnOptionDef, DataType, Ident,
    MySQLColumnPosition,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::zones::Zone;
use tidegate_sql::names;

use crate::column_type::Class;
use crate::ddl::Options;
use crate::definition::{ColumnDefinition, DefaultValue, Form, Table, typed};
use crate::engine_text::{column_sql, ddl, drop_key};
use crate::keys::{Check, ForeignKey, Key, KeyKind};
use crate::types::{Definitions, MysqlError, Step};
use crate::upgrade;

/// A table on its way to another definition.
pub struct Change {
    /// The definition so far.
    pub new: Table,
    /// For each column of the new table, the old one that it comes from.
    pub from: Vec<Option<String>>,
    /// What can be done in place.
    pub steps: Vec<Step>,
    /// Something cannot.
    pub rebuild: bool,
    /// The table's new name.
    pub rename: Option<String>,
    /// The old columns that the rows are sorted by, each with true for DESC.
    pub order: Vec<(String, bool)>,
    /// The names of the foreign keys that were dropped. The statement may give them again.
    pub dropped_references: Vec<String>,
    /// The zone in which the statement declares defaults.
    pub zone: Zone,
    /// New and changed columns get the current stored forms.
    has_current_forms: bool,
    /// The character set of declared columns that name none.
    charset: String,
    /// Columns that have made room for others, each with its name for the time being.
    aside: Vec<(String, String)>,
}

impl Change {
    /// Begins with the options, since columns that the statement declares take the new character set.
    pub fn new(old: &Table, options: &Options) -> Result<Self, MysqlError> {
        options.default.check()?;
        options.convert.check()?;
        let mut new = old.clone();
        if options.default.is_given() {
            new.set_default_charset(&options.default);
        }
        new.engine = options.engine.clone().unwrap_or(new.engine);
        new.comment = options.comment.clone().unwrap_or(new.comment);
        new.next_id = options.next_id;
        let from = old.columns.iter().map(|column| Some(column.name.clone()));
        let charset = match options.convert.is_given() {
            true => options.convert.resolved().0,
            false => new.charset.clone(),
        };
        Ok(Self {
            new,
            charset,
            from: from.collect(),
            steps: Vec::new(),
            rebuild: false,
            rename: None,
            order: Vec::new(),
            dropped_references: Vec::new(),
            zone: Zone::Fixed(0),
            aside: Vec::new(),
            has_current_forms: old.has_current_forms(),
        })
    }

    /// Frees the names of columns that are going to be renamed.
    pub fn set_aside(&mut self, columns: &[&str]) -> Result<(), MysqlError> {
        for (number, name) in columns.iter().enumerate() {
            let passing = format!("mysql_renamed_{number}");
            self.rename_column(name, &passing)?;
            self.aside.push(((*name).to_owned(), passing));
        }
        Ok(())
    }

    /// What a column that is about to be renamed is called by now.
    pub fn take_name(&mut self, name: &str) -> String {
        match self
            .aside
            .iter()
            .position(|(old, _)| names::same(old, name))
        {
            Some(at) => self.aside.remove(at).1,
            None => name.to_owned(),
        }
    }

    /// Ends with `CONVERT TO`, which holds for the columns that the statement declares too.
    pub fn convert(&mut self, options: &Options) {
        if !options.convert.is_given() {
            return;
        }
        let counts = |table: &Table| {
            Vec::from_iter(
                table
                    .columns
                    .iter()
                    .map(|column| (table.is_binary(column), table.trims(column))),
            )
        };
        let before = counts(&self.new);
        self.new.convert_to(&options.convert);
        if options.default.is_given() {
            self.new.set_default_charset(&options.default);
        }
        self.rebuild |= counts(&self.new) != before;
        for at in 0..self.new.columns.len() {
            let column = &self.new.columns[at];
            let form = self.form_for(column);
            if column.kind.class() == Class::Text && form != column.form {
                (self.new.columns[at].form, self.rebuild) = (form, true);
            }
        }
    }

    /// `FORCE`: all columns get the current stored forms, and all constraints become exact.
    pub fn upgrade(&mut self, definitions: &Definitions) {
        self.rebuild |= self.new.checks().any(|check| check.is_loose);
        self.rebuild |= self.new.columns.iter().any(|column| column.keeps_nocase);
        let trimmed = |table: &Table| table.columns.iter().filter(|it| table.trims(it)).count();
        let trimmed_before = trimmed(&self.new);
        self.new.tighten();
        self.rebuild |= trimmed(&self.new) != trimmed_before;
        let forms = |table: &Table| Vec::from_iter(table.columns.iter().map(|column| column.form));
        let before = forms(&self.new);
        upgrade::set_forms(&mut self.new, definitions);
        for (column, before) in self.new.columns.iter_mut().zip(before) {
            if before == Form::Year {
                column.form = before;
            }
            column.stored_binary.take_if(|_| column.form != before);
            self.rebuild |= column.form != before;
        }
    }

    fn form_for(&self, column: &ColumnDefinition) -> Form {
        match self.new.current_form(column) {
            form if self.has_current_forms => form,
            _ => Form::Plain,
        }
    }

    /// ADD COLUMN.
    pub fn add_column(
        &mut self,
        column: &ColumnDef,
        to: Option<&MySQLColumnPosition>,
    ) -> Result<(), MysqlError> {
        let keys = |table: &Table| table.keys.len() + table.foreign_keys.len();
        let before = keys(&self.new);
        self.new.column(&typed(column, &self.charset))?;
        self.from.push(None);
        let at = self.new.columns.len() - 1;
        self.new.columns[at].form = self.form_for(&self.new.columns[at]);
        self.new.columns[at].counts_spaces = !self.has_current_forms;
        self.new.columns[at].keeps_nocase = false;
        self.new.columns[at].settle_default_in(&self.zone)?;
        let added = &self.new.columns[at];
        // In place, the rows that exist get the engine's default, which has to be a literal.
        let is_cast =
            matches!(&added.default, Some(DefaultValue::Text(text)) if text.contains('\0'));
        self.rebuild |= keys(&self.new) > before
            || !added.checks.is_empty()
            || added.auto_increment
            || added.generated.is_some()
            || !added.has_plain_default()
            || is_cast;
        let (table, sql) = (names::quote(&self.new.name), column_sql(&self.new, added));
        self.steps
            .push(ddl(format!("ALTER TABLE {table} ADD COLUMN {sql}")));
        self.move_column(&column.name.value, to)
    }

    fn position(&self, name: &str) -> Result<usize, MysqlError> {
        let at = self
            .new
            .columns
            .iter()
            .position(|column| names::same(&column.name, name));
        at.ok_or_else(|| {
            let message = format!("Unknown column '{name}' in '{}'", self.new.name);
            MysqlError::of(errors::BAD_FIELD, message)
        })
    }

    /// The definition's order is MySQL's; the engine's stays as it is.
    pub fn move_column(
        &mut self,
        name: &str,
        to: Option<&MySQLColumnPosition>,
    ) -> Result<(), MysqlError> {
        let Some(to) = to else {
            return Ok(());
        };
        let at = self.position(name)?;
        let (column, from) = (self.new.columns.remove(at), self.from.remove(at));
        let to = match to {
            MySQLColumnPosition::First => 0,
            MySQLColumnPosition::After(other) => self.position(&other.value)? + 1,
        };
        self.new.columns.insert(to, column);
        self.from.insert(to, from);
        Ok(())
    }

    /// `ORDER BY`, which InnoDB ignores for a table with a primary key.
    pub fn sort_by(&mut self, columns: &[(String, bool)]) -> Result<(), MysqlError> {
        for (name, is_descending) in columns {
            let from = self.from[self.position(name)?].clone();
            if self.new.keys.iter().all(|key| key.kind != KeyKind::Primary) {
                self.order.extend(from.map(|from| (from, *is_descending)));
                self.rebuild = true;
            }
        }
        Ok(())
    }

    /// Drops the hidden columns that have lost their keys, and puts the others last.
    pub fn settle_hidden(&mut self) {
        let mut all = Vec::from_iter(self.new.columns.drain(..).zip(self.from.drain(..)));
        all.retain(|(column, _)| {
            let mut parts = self.new.keys.iter().flat_map(|key| &key.parts);
            let stays = !column.is_hidden() || parts.any(|part| part.0 == column.name);
            self.rebuild |= !stays;
            stays
        });
        all.sort_by_key(|(column, _)| column.is_hidden());
        (self.new.columns, self.from) = all.into_iter().unzip();
    }

    /// DROP COLUMN. Its keys pass to the column that the statement adds in its place, if it `is_replaced`.
    pub fn drop_column(&mut self, name: &str, is_replaced: bool) -> Result<(), MysqlError> {
        let at = self.position(name).map_err(|_| unknown_key(name))?;
        self.drop_checks_of(name)?;
        self.rebuild |=
            self.new.is_in_generation(name) || self.new.columns[at].computed_default().is_some();
        self.new.columns.remove(at);
        self.from.remove(at);
        let is_used = self
            .new
            .keys
            .iter()
            .any(|key| key.parts.iter().any(|part| names::same(&part.0, name)))
            || self
                .new
                .foreign_keys
                .iter()
                .any(|key| key.columns.iter().any(|c| names::same(c, name)));
        for key in self.new.keys.iter_mut().filter(|_| !is_replaced) {
            key.remove_column(name);
        }
        self.new.keys.retain(|key: &Key| !key.parts.is_empty());
        self.rebuild |= is_used || self.new.columns.is_empty();
        let (table, column) = (names::quote(&self.new.name), names::quote(name));
        self.steps
            .push(ddl(format!("ALTER TABLE {table} DROP COLUMN {column}")));
        Ok(())
    }

    /// A CHECK that uses only this column goes with it.
    fn drop_checks_of(&mut self, column: &str) -> Result<(), MysqlError> {
        self.new.settle_checks()?;
        let is_other = |word: &String| !names::same(word, column) && self.new.find(word).is_some();
        for check in self.new.checks() {
            if check.uses(column) && check.words().iter().any(is_other) {
                return Err(used_by_check(check, column));
            }
        }
        self.rebuild |= self.new.retain_checks(|check| !check.uses(column));
        Ok(())
    }

    /// DROP CHECK, which drops no other kind of constraint.
    pub fn drop_check(&mut self, name: &str) -> Result<(), MysqlError> {
        if !self
            .new
            .retain_checks(|check| !names::same(&check.name, name))
        {
            let message = format!("Check constraint '{name}' is not found in the table.");
            return Err(MysqlError::of(errors::CHECK_CONSTRAINT_NOT_FOUND, message));
        }
        self.rebuild = true;
        Ok(())
    }

    /// DROP CONSTRAINT of a CHECK or a unique key.
    pub fn drop_constraint(&mut self, name: &str) -> Result<(), MysqlError> {
        let is_it = |key: &Key| key.kind == KeyKind::Unique && names::same(&key.name, name);
        if self
            .new
            .retain_checks(|check| !names::same(&check.name, name))
        {
            self.rebuild = true;
        } else if self.new.keys.iter().any(is_it) {
            self.steps.extend(drop_key(&mut self.new, name)?);
        } else {
            return Err(unknown_key(name));
        }
        Ok(())
    }

    /// Reads the new column of a MODIFY or a CHANGE, and puts it in the place of `name`.
    pub fn redeclare(
        &mut self,
        name: &str,
        (new_name, data_type, options): (&Ident, &DataType, &[ColumnOption]),
        to: Option<&MySQLColumnPosition>,
    ) -> Result<(), MysqlError> {
        let options = options.iter().cloned();
        let column = ColumnDef {
            name: new_name.clone(),
            data_type: data_type.clone(),
            options: options
                .map(|option| ColumnOptionDef { name: None, option })
                .collect(),
        };
        let column = typed(&column, &self.charset);
        let options = column.options.iter().map(|it| &it.option);
        let read = ColumnDefinition::read(new_name, &column.data_type, options)?;
        self.replace(name, read, to)
    }

    /// Does the same for a column that was read already.
    pub fn replace(
        &mut self,
        name: &str,
        (column, keys): (ColumnDefinition, Vec<(KeyKind, Option<ForeignKey>)>),
        to: Option<&MySQLColumnPosition>,
    ) -> Result<(), MysqlError> {
        let at = self.position(name)?;
        let old = self.new.columns[at].clone();
        if !names::same(name, &column.name) {
            self.rename_column(name, &column.name)?;
        }
        let mut column = column;
        column.form = match self.new.current_form(&old) == self.new.current_form(&column) {
            true => old.form,
            false => self.form_for(&column),
        };
        column.counts_spaces = match self.new.should_trim(&old) {
            true => old.counts_spaces,
            false => !self.has_current_forms,
        };
        column.keeps_nocase = old.keeps_nocase;
        column.settle_default_in(&self.zone)?;
        let is_primary = self.new.keys.iter().any(|key| {
            key.kind == KeyKind::Primary
                && key
                    .parts
                    .iter()
                    .any(|part| names::same(&part.0, &column.name))
        });
        column.nullable &= !is_primary;
        for (kind, _) in keys {
            let parts = vec![(column.name.clone(), None)];
            self.new.keys.push(Key::new(String::new(), kind, parts));
            self.rebuild = true;
        }
        if old.generated.is_none() && column.generated.as_ref().is_some_and(|it| !it.is_stored) {
            let message = "'Changing the STORED status' is not supported for generated columns.";
            return Err(MysqlError::of(errors::ACTION_ON_GENERATED_COLUMN, message));
        }
        // Rows get the last default that the statement gives their new column.
        self.rebuild |= self.from[at].is_none() && old.default != column.default;
        self.rebuild |= !self.is_only_words(&old, &column) || !column.checks.is_empty();
        // A prefix that was the whole value stays so.
        let parts = self.new.keys.iter_mut().flat_map(|key| &mut key.parts);
        for (_, length) in parts.filter(|part| names::same(&part.0, &column.name)) {
            length.take_if(|length| !old.exceeds(*length) && column.exceeds(*length));
        }
        // As in MySQL 8, they belong to the table.
        column.checks.extend(old.checks);
        let new_name = column.name.clone();
        self.new.columns[at] = column;
        self.move_column(&new_name, to)
    }

    /// True when the engine's column stays as it is: all that was stored fits, too.
    fn is_only_words(&self, old: &ColumnDefinition, new: &ColumnDefinition) -> bool {
        let sql = |column: &ColumnDefinition| {
            let plain = ColumnDefinition {
                name: "c".into(),
                kind: old.kind.clone(),
                default: None,
                lacks_default: false,
                ..column.clone()
            };
            column_sql(&self.new, &plain)
        };
        // A wider generated column may hold more of its value.
        let [before, after] =
            [old, new].map(|it| (it.generated.as_ref()).map(|how| (&how.expression, &it.kind)));
        old.kind.widens_to(&new.kind)
            && before == after
            && sql(old) == sql(new)
            && (old.checks_json || !new.checks_json)
    }

    /// RENAME COLUMN, and the new name of a CHANGE.
    pub fn rename_column(&mut self, from: &str, to: &str) -> Result<(), MysqlError> {
        let at = self.position(from)?;
        if self
            .new
            .columns
            .iter()
            .enumerate()
            .any(|(other, c)| other != at && names::same(&c.name, to))
        {
            let message = format!("Duplicate column name '{to}'");
            return Err(MysqlError::of(errors::DUP_FIELDNAME, message));
        }
        if let Some(check) = self.new.checks().find(|check| check.uses(from)) {
            return Err(used_by_check(check, from));
        }
        self.new.rename_column(from, to);
        let table = names::quote(&self.new.name);
        // For the engine, a name in another case is taken.
        let path = match names::same(from, to) {
            true => vec![from, "mysql_renamed", to],
            false => vec![from, to],
        };
        for pair in path.windows(2) {
            let (old, new) = (names::quote(pair[0]), names::quote(pair[1]));
            let sql = format!("ALTER TABLE {table} RENAME COLUMN {old} TO {new}");
            self.steps.push(ddl(sql));
        }
        Ok(())
    }

    /// `ALTER c SET INVISIBLE`
    pub fn set_invisible(&mut self, name: &str, is_invisible: bool) -> Result<(), MysqlError> {
        let at = self.position(name)?;
        self.new.columns[at].is_invisible = is_invisible;
        Ok(())
    }

    /// `ALTER c SET DEFAULT 5`
    pub fn alter_default(
        &mut self,
        name: &Ident,
        operation: &AlterColumnOperation,
    ) -> Result<(), MysqlError> {
        let at = self.position(&name.value)?;
        let old = self.new.columns[at].clone();
        self.new.columns[at].default = match operation {
            AlterColumnOperation::SetDefault { value } => old.declared_default(value)?,
            AlterColumnOperation::DropDefault => None,
            _ => return Err(MysqlError::unsupported("this form of ALTER TABLE")),
        };
        self.new.columns[at].lacks_default = false;
        self.new.columns[at].settle_default_in(&self.zone)?;
        self.rebuild |= self.from[at].is_none();
        if self.can_keep_default(&old) {
            return Ok(());
        }
        // Even to the same default, a copy repairs one that release 0.1.0 wrote in another form.
        let is_plain = old.has_plain_default() && !old.kind.class().is_time();
        let has_nul = (old.stored_default().as_text()).is_some_and(|text| text.contains('\0'));
        self.rebuild |= !is_plain || has_nul;
        // Another client's NOT NULL column has no default in the engine either.
        self.rebuild |= old.default.is_none() && !old.nullable;
        Ok(())
    }

    /// True when the default that the engine has for this column can stay as it is.
    pub fn can_keep_default(&self, column: &ColumnDefinition) -> bool {
        self.has_current_forms
            && !column.is_of_other_client
            && column.unconverted.is_none()
            && !matches!(&column.default, Some(DefaultValue::Text(text)) if text.contains('\0'))
    }
}

/// 1091
pub fn unknown_key(name: &str) -> MysqlError {
    let message = format!("Can't DROP '{name}'; check that column/key exists");
    MysqlError::of(errors::CANT_DROP_FIELD_OR_KEY, message)
}

fn used_by_check(check: &Check, column: &str) -> MysqlError {
    let message = format!(
        "Check constraint '{}' uses column '{column}', hence column cannot be dropped or renamed.",
        check.name
    );
    MysqlError::of(errors::DEPENDENT_BY_CHECK_CONSTRAINT, message)
}
