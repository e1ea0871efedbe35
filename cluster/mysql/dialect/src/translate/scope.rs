//! What a name stands for: tables with their columns, aliases, and what surrounds a subquery.

use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::mark::called;
use tidegate_mysql_schema::types::{ColumnKind, MysqlError, flags};
use tidegate_sql::names;

use super::typed::{Bond, Shape, Typed};

/// A column of a table, a subquery or a WITH table.
#[derive(Debug, Clone)]
pub struct Field {
    /// Its name.
    pub name: String,
    /// What its values are.
    pub class: Class,
    /// Its type on the wire.
    pub kind: ColumnKind,
    /// Its text counts case.
    pub binary: bool,
    /// The table's own name and the column's, for a table's column.
    pub origin: Option<[String; 2]>,
    /// USING has made one of it and an earlier one.
    pub merged: bool,
    /// It is that earlier one: `*` has it first.
    pub shared: bool,
}

/// Something in FROM.
#[derive(Debug, Clone)]
pub struct Source {
    /// The name that it goes by.
    pub alias: String,
    /// The table's own name; empty for subqueries.
    pub table: String,
    /// Its columns.
    pub fields: Vec<Field>,
}

/// The names that one SELECT sees.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    /// In the order of FROM.
    pub sources: Vec<Source>,
    /// Of the select list.
    pub aliases: Vec<(String, Typed)>,
    /// Aliases may be used where this stands: HAVING, GROUP BY, ORDER BY.
    pub uses_aliases: bool,
    /// They come before columns of that name: ORDER BY.
    pub aliases_first: bool,
    /// Columns that SET has given a new value: the table's alias, the column's name and the value's text.
    pub replaced: Vec<[String; 3]>,
    /// In a write: the text that tells its rows apart, and how many random values were asked for.
    pub draws: Option<(String, usize)>,
    /// What its conditions say is equal, for `ONLY_FULL_GROUP_BY`.
    pub equalities: Vec<Equality>,
}

impl Source {
    /// A table by its definition.
    pub fn of_table(table: &Table, alias: &str) -> Self {
        let fields = table.columns.iter().map(|column| {
            let binary = table.is_binary(column);
            let mut kind = column
                .kind
                .kind(binary && column.kind.class() == Class::Text);
            let mut set = |flag, on| kind.flags |= if on { flag } else { 0 };
            set(flags::NOT_NULL, !column.nullable);
            set(flags::AUTO_INCREMENT, column.auto_increment);
            set(
                flags::NO_DEFAULT,
                !column.nullable && column.default.is_none(),
            );
            let word = table.key_word(&column.name);
            set(flags::PRIMARY_KEY, word == "PRI");
            set(flags::UNIQUE_KEY, word == "UNI");
            set(flags::MULTIPLE_KEY, word == "MUL");
            Field {
                name: column.name.clone(),
                class: column.kind.class(),
                kind,
                binary,
                origin: Some([called(&table.name).to_owned(), column.name.clone()]),
                merged: false,
                shared: false,
            }
        });
        Self {
            alias: alias.to_owned(),
            table: called(&table.name).to_owned(),
            fields: fields.collect(),
        }
    }

    /// A column of it.
    pub fn typed(&self, field: &Field) -> Typed {
        let sql = match self.alias.as_str() {
            // A CHECK names no table.
            "" => names::quote(&field.name),
            alias => format!("{}.{}", names::quote(alias), names::quote(&field.name)),
        };
        let origin = field.origin.clone();
        let [table, column] = origin.unwrap_or_default();
        Typed {
            kind: field.kind,
            binary: field.binary,
            origin: Some([self.alias.clone(), table, column]),
            ..Typed::new(sql, field.class).shaped(if field.origin.is_some() {
                Shape::Column
            } else {
                Shape::Made
            })
        }
    }
}

impl Scope {
    /// A name without a table.
    pub fn find(&self, name: &str, clause: &str) -> Result<Option<Typed>, MysqlError> {
        let alias = || {
            let found = self
                .aliases
                .iter()
                .find(|(alias, _)| names::same(alias, name));
            found
                .filter(|_| self.uses_aliases)
                .map(|(_, typed)| typed.clone())
        };
        if self.aliases_first
            && let Some(typed) = alias()
        {
            return Ok(Some(typed));
        }
        let mut found = self.sources.iter().flat_map(|source| {
            let fields = source.fields.iter().filter(|field| !field.merged);
            let fields = fields.filter(|field| names::same(&field.name, name));
            fields.map(move |field| source.typed(field))
        });
        match (found.next(), found.next()) {
            (Some(_), Some(_)) => {
                let message = format!("Column '{name}' in {clause} is ambiguous");
                Err(MysqlError::new(1052, "23000", message))
            }
            (Some(typed), None) => Ok(Some(self.as_set(name, typed))),
            (None, _) => Ok(alias()),
        }
    }

    /// A column of the table that goes by this name.
    pub fn find_in(&self, table: &str, name: &str) -> Option<Typed> {
        let source = self
            .sources
            .iter()
            .find(|source| names::same(&source.alias, table))?;
        let mut fields = source.fields.iter();
        let field = fields.find(|field| names::same(&field.name, name))?;
        Some(self.as_set(name, source.typed(field)))
    }

    /// From here on this column of the table that goes by `alias` means `value`.
    pub fn replace(&mut self, alias: &str, column: &str, value: String) {
        self.replaced
            .push([alias.to_owned(), column.to_owned(), value]);
    }

    fn as_set(&self, name: &str, typed: Typed) -> Typed {
        let own = typed.origin.as_ref().map_or("", |[alias, ..]| alias);
        let mut sets = self.replaced.iter().rev();
        match sets.find(|[alias, column, _]| names::same(alias, own) && names::same(column, name)) {
            Some([.., value]) => Typed {
                sql: value.clone(),
                ..typed
            }
            .bound(Bond::Operator)
            .shaped(Shape::Made),
            None => typed,
        }
    }
}

/// The name that means a table's row number.
pub fn row_id(table: &Table) -> &'static str {
    let is_free = |name: &&&str| table.find(name).is_none();
    ["rowid", "_rowid_", "oid"]
        .iter()
        .find(is_free)
        .copied()
        .unwrap_or("rowid")
}

/// A column, and the one that it equals; `None` for any other value.
pub(super) type Equality = (String, Option<String>);
