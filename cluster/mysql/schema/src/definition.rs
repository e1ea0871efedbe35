//! A table as MySQL knows it.
//!
//! The engine's schema has no place for comments, key prefixes, members of an ENUM or `ON UPDATE`, so each
//! table created by a MySQL client has a row in `mysql_schema` with the text of its `SHOW CREATE TABLE`. That
//! text is read back by the same parser that read the client's.

mod collation;
mod column;
mod computed;
mod defaults;
mod form;
mod references;
mod rules;
mod sqlite_checks;
mod text;
mod typing;
mod zoned_defaults;

use sqlparser::ast::{
    ColumnDef, ColumnOption, CommentDef, CreateTable, CreateTableOptions, Ident, SqlOption,
    TableConstraint,
};

use tidegate_mysql_functions::errors;

use super::keys::{Check, ForeignKey, Key, KeyKind, action, descending, key_part};
use super::mark::called;
pub use super::spelling::{bare, constant_of, word_of};
use super::spelling::{last_name, names};
use super::types::MysqlError;
pub use collation::{Charset, check_collation, counts_case, pads};
pub use column::{
    ColumnDefinition, DefaultValue, Generated, Unconverted, default_value, hex_bytes, hex_literal,
};

pub(crate) use computed::parse_computed;
pub use form::Form;
pub use rules::LOOSE_ATTRIBUTE;
pub(crate) use typing::typed;
pub use zoned_defaults::session_zone;

/// The collation that the parser gives for `VARCHAR(9) BINARY`; the table puts the character set in front of it.
pub const BINARY_ATTRIBUTE: &str = "_bin";

/// How the name of a column begins that holds the expression of a key.
pub const HIDDEN: &str = "!hidden!";

/// Of one table. Each is compared with all columns.
const CHECKS_MAX: usize = 256;

/// A table.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Table {
    /// Its name in the engine; that of a temporary table begins with a mark.
    pub name: String,
    /// In order.
    pub columns: Vec<ColumnDefinition>,
    /// In order; the primary one first.
    pub keys: Vec<Key>,
    /// Foreign keys.
    pub foreign_keys: Vec<ForeignKey>,
    /// `DEFAULT CHARSET`
    pub charset: String,
    /// `COLLATE`
    pub collation: String,
    /// `ENGINE`, as it was asked for.
    pub engine: String,
    /// `COMMENT`
    pub comment: String,
    /// `AUTO_INCREMENT=`, only while the table is made.
    pub next_id: Option<i64>,
    /// A view: it has columns and nothing else.
    pub is_view: bool,
}

impl Table {
    /// Reads a stored definition.
    pub fn read(create: &CreateTable) -> Result<Self, MysqlError> {
        Self::without_columns(create, (&Charset::default(), "InnoDB"))?.filled(
            create,
            &create.columns,
            Vec::new(),
        )
    }

    /// Reads a client's CREATE TABLE with this `default` character set and storage engine, and with the columns of `CREATE TABLE … SELECT`.
    pub fn read_with(
        create: &CreateTable,
        default: (&Charset, &str),
        selected: Vec<ColumnDefinition>,
    ) -> Result<Self, MysqlError> {
        let table = Self::without_columns(create, default)?;
        let columns = Vec::from_iter(create.columns.iter().map(|it| typed(it, &table.charset)));
        table.filled(create, &columns, selected)
    }

    fn without_columns(
        create: &CreateTable,
        (default, engine): (&Charset, &str),
    ) -> Result<Self, MysqlError> {
        let mut table = Self {
            name: last_name(&create.name)?,
            engine: engine.into(),
            ..Self::default()
        };
        if let CreateTableOptions::Plain(options) = &create.table_options {
            options.iter().for_each(|option| table.option(option));
        }
        if let Some(CommentDef::WithEq(text) | CommentDef::WithoutEq(text)) = &create.comment {
            table.comment.clone_from(text);
        }
        let asked = Charset {
            name: Some(table.charset.clone()).filter(|name| !name.is_empty()),
            collation: Some(table.collation.clone()).filter(|name| !name.is_empty()),
        };
        (table.charset, table.collation) =
            if asked.is_given() { &asked } else { default }.resolved();
        Ok(table)
    }

    fn filled(
        mut self,
        create: &CreateTable,
        columns: &[ColumnDef],
        selected: Vec<ColumnDefinition>,
    ) -> Result<Self, MysqlError> {
        for column in columns {
            self.column(column)?;
        }
        self.add_selected(selected)?;
        self.columns.sort_by_key(ColumnDefinition::is_hidden);
        for constraint in &create.constraints {
            self.constraint(constraint)?;
        }
        self.settle()?;
        if rules::asks_for_loose(create) {
            self.loosen();
        }
        Ok(self)
    }

    fn option(&mut self, option: &SqlOption) {
        match option {
            SqlOption::Comment(CommentDef::WithEq(text) | CommentDef::WithoutEq(text)) => {
                self.comment.clone_from(text);
            }
            SqlOption::NamedParenthesizedList(list) if same(&list.key.value, "ENGINE") => {
                if let Some(name) = &list.name {
                    self.engine.clone_from(&name.value);
                }
            }
            SqlOption::KeyValue { key, value } => {
                let key = key.to_string().to_ascii_uppercase();
                let value = word_of(value).unwrap_or_default();
                if key.contains("CHARSET") || key.contains("CHARACTER SET") {
                    self.charset = value.to_ascii_lowercase();
                } else if key.contains("COLLATE") {
                    self.collation = value.to_ascii_lowercase();
                } else if key == "AUTO_INCREMENT" {
                    self.next_id = value.parse().ok();
                }
            }
            _ => {}
        }
    }

    /// Adds the columns of a query at the end. One that is declared already moves there and keeps its declaration.
    pub fn add_selected(&mut self, selected: Vec<ColumnDefinition>) -> Result<(), MysqlError> {
        let mut declared = self.columns.len();
        for mut column in selected {
            match self
                .columns
                .iter()
                .position(|known| same(&known.name, &column.name))
            {
                Some(at) if at < declared => {
                    column = self.columns.remove(at);
                    declared -= 1;
                }
                Some(_) => return Err(duplicate_column(&column.name)),
                None => drop(column.collation.take_if(|name| *name == self.collation)),
            }
            self.columns.push(column);
        }
        Ok(())
    }

    /// Adds a column with the keys that are written behind it.
    pub fn column(&mut self, column: &ColumnDef) -> Result<(), MysqlError> {
        let mut options = column.options.clone();
        for named in &mut options {
            if let ColumnOption::Check(check) = &mut named.option {
                check.name = named.name.take();
            }
        }
        let options = options.iter().map(|named| &named.option);
        let (column, keys) = ColumnDefinition::read(&column.name, &column.data_type, options)?;
        for (kind, reference) in keys {
            match reference {
                Some(reference) => self.foreign_keys.push(reference),
                None => self.keys.push(Key::new(
                    String::new(),
                    kind,
                    vec![(column.name.clone(), None)],
                )),
            }
        }
        if self
            .columns
            .iter()
            .any(|known| same(&known.name, &column.name))
        {
            return Err(duplicate_column(&column.name));
        }
        self.columns.push(column);
        Ok(())
    }

    /// Adds a key or a foreign key.
    pub fn constraint(&mut self, constraint: &TableConstraint) -> Result<(), MysqlError> {
        use TableConstraint as C;
        let name = |names: [&Option<Ident>; 2]| {
            let given = names.into_iter().flatten().next();
            given.map(|name| name.value.clone()).unwrap_or_default()
        };
        let (name, kind, columns) = match constraint {
            C::PrimaryKey(key) => ("PRIMARY".to_owned(), KeyKind::Primary, &key.columns),
            C::Unique(key) => (
                name([&key.index_name, &key.name]),
                KeyKind::Unique,
                &key.columns,
            ),
            C::Index(key) => (name([&key.name, &None]), KeyKind::Plain, &key.columns),
            C::FulltextOrSpatial(key) => {
                let kind = if key.fulltext {
                    KeyKind::Fulltext
                } else {
                    KeyKind::Spatial
                };
                (name([&key.opt_index_name, &None]), kind, &key.columns)
            }
            C::ForeignKey(key) if key.characteristics.is_none() => {
                self.foreign_keys.push(ForeignKey {
                    name: name([&key.name, &key.index_name]),
                    columns: names(&key.columns),
                    parent: last_name(&key.foreign_table)?,
                    parent_columns: names(&key.referred_columns),
                    on_delete: key.on_delete.as_ref().map(action),
                    on_update: key.on_update.as_ref().map(action),
                });
                return Ok(());
            }
            C::Check(check) => {
                let check = Check::read(check)?;
                if let Some(last) = self.columns.last_mut() {
                    last.checks.push(check);
                }
                return Ok(());
            }
            _ => return Err(MysqlError::unsupported("this constraint")),
        };
        let parts = columns.iter().map(key_part).collect::<Result<_, _>>()?;
        let origin = references::origin(constraint);
        self.keys.push(Key {
            origin,
            descending: descending(columns),
            ..Key::new(name, kind, parts)
        });
        Ok(())
    }

    /// What holds only for the whole: names of keys, NOT NULL of the primary one, its place.
    pub fn settle(&mut self) -> Result<(), MysqlError> {
        self.settle_checks()?;
        for column in &mut self.columns {
            if column.collation.as_deref() == Some(BINARY_ATTRIBUTE) {
                let charset = column.charset.as_ref().unwrap_or(&self.charset);
                column.collation = Some(format!("{charset}_bin"));
            }
        }
        self.index_references();
        self.settle_keys()?;
        self.name_references();
        Ok(())
    }

    /// The same for the keys alone.
    pub fn settle_keys(&mut self) -> Result<(), MysqlError> {
        self.keys.sort_by_key(|key| key.kind != KeyKind::Primary);
        let primaries = self.keys.iter().filter(|key| key.kind == KeyKind::Primary);
        if primaries.count() > 1 {
            return Err(MysqlError::of(
                errors::MULTIPLE_PRI_KEY,
                "Multiple primary key defined",
            ));
        }
        for at in 0..self.keys.len() {
            let key = &self.keys[at];
            for (part, _) in &key.parts {
                if key.kind == KeyKind::Spatial
                    && self
                        .find(part)
                        .is_some_and(|it| it.nullable && it.kind.is_spatial())
                {
                    let message = "All parts of a SPATIAL index must be NOT NULL";
                    return Err(MysqlError::of(errors::SPATIAL_CANT_HAVE_NULL, message));
                }
                if self.find(part).is_none() {
                    let message = format!("Key column '{part}' doesn't exist in table");
                    return Err(MysqlError::of(errors::KEY_COLUMN_DOES_NOT_EXIST, message));
                }
            }
            if key.kind == KeyKind::Primary {
                let parts: Vec<String> = key.parts.iter().map(|part| part.0.clone()).collect();
                for column in &mut self.columns {
                    column.nullable &= !parts.iter().any(|part| same(part, &column.name));
                }
                self.keys[at].name = "PRIMARY".into();
            } else if key.name.is_empty() {
                let first = &key.parts[0].0;
                let name = if first.starts_with(HIDDEN) {
                    "functional_index"
                } else {
                    first
                };
                self.keys[at].name = self.free_name(name, at);
            }
        }
        Ok(())
    }

    /// Names each CHECK, and gives it to the first column that it uses.
    pub fn settle_checks(&mut self) -> Result<(), MysqlError> {
        let columns = self.columns.iter_mut();
        let checks: Vec<Check> = columns.flat_map(|column| column.checks.drain(..)).collect();
        if checks.len() > CHECKS_MAX {
            let message = format!("A table may have {CHECKS_MAX} CHECK constraints");
            return Err(MysqlError::of(errors::CAPACITY_EXCEEDED, message));
        }
        let prefix = format!("{}_chk_", called(&self.name));
        let number_of = |check: &Check| check.name.strip_prefix(&prefix)?.parse::<u32>().ok();
        let mut number = u64::from(checks.iter().filter_map(number_of).max().unwrap_or(0));
        for mut check in checks {
            if check.name.is_empty() {
                number += 1;
                check.name = format!("{prefix}{number}");
            }
            if self.checks().any(|known| same(&known.name, &check.name)) {
                let message = format!("Duplicate check constraint name '{}'.", check.name);
                return Err(MysqlError::of(errors::CHECK_CONSTRAINT_DUP_NAME, message));
            }
            let words = check.words();
            let mut columns = self.columns.iter_mut();
            let Some(first) = columns.find(|c| words.iter().any(|word| same(word, &c.name))) else {
                let message = format!(
                    "Check constraint '{}' refers to no column of its table",
                    check.name
                );
                return Err(MysqlError::of(errors::BAD_FIELD, message));
            };
            first.checks.push(check);
        }
        Ok(())
    }

    /// All its CHECK constraints.
    pub fn checks(&self) -> impl Iterator<Item = &Check> {
        self.columns.iter().flat_map(|column| &column.checks)
    }

    /// Drops the CHECK constraints for which `keeps` is false. True if there was one.
    pub fn retain_checks(&mut self, keeps: impl Fn(&Check) -> bool) -> bool {
        let before = self.checks().count();
        for column in &mut self.columns {
            column.checks.retain(&keeps);
        }
        self.checks().count() < before
    }

    pub(crate) fn free_name(&self, first: &str, at: usize) -> String {
        let taken = |name: &str| {
            let others = self
                .keys
                .iter()
                .enumerate()
                .filter(|(other, _)| *other != at);
            others.into_iter().any(|(_, key)| same(&key.name, name))
        };
        if !taken(first) {
            return first.to_owned();
        }
        let numbered = (2..).map(|n| format!("{first}_{n}"));
        numbered
            .into_iter()
            .find(|name| !taken(name))
            .unwrap_or_default()
    }

    /// Gives a column another name, also in keys, foreign keys and generated columns.
    pub fn rename_column(&mut self, from: &str, to: &str) {
        for generated in self.columns.iter_mut().flat_map(|it| &mut it.generated) {
            generated.rename(&[from.to_owned()], &[to.to_owned()]);
        }
        for column in &mut self.columns {
            if let Some(DefaultValue::Computed(computed)) = &mut column.default {
                computed.rename(&[from.to_owned()], &[to.to_owned()]);
            }
        }
        let columns = self.columns.iter_mut().map(|column| &mut column.name);
        let parts = self.keys.iter_mut().flat_map(|key| &mut key.parts);
        let own = self
            .foreign_keys
            .iter_mut()
            .flat_map(|key| &mut key.columns);
        let all = columns.chain(parts.map(|part| &mut part.0)).chain(own);
        for name in all.filter(|name| same(name, from)) {
            to.clone_into(name);
        }
    }

    /// A column by name.
    pub fn find(&self, name: &str) -> Option<&ColumnDefinition> {
        self.columns.iter().find(|column| same(&column.name, name))
    }

    /// The columns that MySQL clients see.
    pub fn visible(&self) -> impl Iterator<Item = &ColumnDefinition> {
        self.columns.iter().filter(|column| !column.is_hidden())
    }

    /// Returns the columns of `*`, and of an INSERT that names none.
    pub fn listed(&self) -> impl Iterator<Item = &ColumnDefinition> {
        self.visible().filter(|column| !column.is_invisible)
    }

    /// The expression of a key's part, if it is one.
    pub fn expression_of(&self, part: &str) -> Option<&str> {
        let column = self.find(part).filter(|column| column.is_hidden())?;
        Some(&column.generated.as_ref()?.expression)
    }

    /// The column that the table numbers.
    pub fn auto_increment(&self) -> Option<&ColumnDefinition> {
        self.columns.iter().find(|column| column.auto_increment)
    }

    /// `PRI`, `UNI` or `MUL`, as DESCRIBE says it.
    pub fn key_word(&self, column: &str) -> &'static str {
        let leads = |key: &&Key| same(&key.parts[0].0, column);
        let word = |key: &Key| match key.kind {
            KeyKind::Primary => "PRI",
            KeyKind::Unique if key.parts.len() == 1 => "UNI",
            _ => "MUL",
        };
        let in_primary = self.keys.iter().any(|key| {
            key.kind == KeyKind::Primary && key.parts.iter().any(|part| same(&part.0, column))
        });
        if in_primary {
            return "PRI";
        }
        let words: Vec<&str> = self.keys.iter().filter(leads).map(word).collect();
        let best = words.iter().find(|word| **word == "UNI").or(words.first());
        best.copied().unwrap_or("")
    }
}

fn same(a: &str, b: &str) -> bool {
    a.eq_ignore_ascii_case(b)
}

fn duplicate_column(name: &str) -> MysqlError {
    MysqlError::of(
        errors::DUP_FIELDNAME,
        format!("Duplicate column name '{name}'"),
    )
}
