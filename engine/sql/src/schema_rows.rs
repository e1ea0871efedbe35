//! One version of the schema table in memory, with the indexes that the stored one lacks.
//!
//! Versions share the rows that no statement between them has changed, so their difference is quick to find. Rows count as
//! the same only if they are shared: a table that was dropped and made again may have other declared names and texts.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use turso_parser::token::TokenType;

use crate::builtins::FULLTEXT_CONDITION;
use crate::ddl::fold;
use crate::error::Result;
use crate::names;
use crate::shape::TableShape;
use crate::shared_map::SharedMap;
use crate::stored_text::{unquoted, words};
use crate::value::Value;

/// A row of the schema table.
#[derive(Debug)]
pub struct SchemaRow {
    /// Its row id.
    pub id: i64,
    /// `table`, `index`, `view` or `trigger`.
    pub kind: String,
    /// As it is stored.
    pub name: String,
    /// `tbl_name`
    pub table: String,
    /// Its root page, or zero.
    pub root: i64,
    /// The index of a constraint has none.
    pub sql: Option<String>,
    shape: OnceLock<Result<TableShape>>,
}

/// See the module's head. Rows with the same key come in the order of their ids.
#[derive(Debug, Clone, Default)]
pub struct SchemaRows {
    /// `PRAGMA schema_version`
    pub version: i64,
    rows: SharedMap<Reverse<i64>, Arc<SchemaRow>>,
    index: SharedMap<(Key, i64), Arc<SchemaRow>>,
}

/// By what rows are found. Names are folded.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Key {
    Name(Arc<str>),
    Table(Arc<str>),
    Parent(Arc<str>),
    Root(i64),
    Dependent,
    Fulltext,
    Companion(Reverse<u32>),
}

impl SchemaRow {
    /// From its values.
    pub fn new(id: i64, texts: [&str; 3], root: i64, sql: Option<&str>) -> Self {
        let [kind, name, table] = texts.map(str::to_owned);
        let (sql, shape) = (sql.map(str::to_owned), OnceLock::new());
        Self {
            id,
            kind,
            name,
            table,
            root,
            sql,
            shape,
        }
    }

    /// In the order of the table's columns.
    pub fn values(&self) -> Vec<Value> {
        let [kind, name, table] =
            [&self.kind, &self.name, &self.table].map(|it| it.as_str().into());
        vec![
            kind,
            name,
            table,
            self.root.into(),
            self.sql.as_deref().map_or(Value::Null, Value::from),
        ]
    }

    /// Its statement, or nothing.
    pub fn text(&self) -> &str {
        self.sql.as_deref().unwrap_or_default()
    }

    /// True for a view or a trigger, which can depend on any table.
    pub fn is_dependent(&self) -> bool {
        matches!(self.kind.as_str(), "view" | "trigger")
    }

    /// That of a table, under its stored name.
    pub fn shape(&self) -> Result<TableShape> {
        let parse = || {
            let name = self.name.clone();
            TableShape::parse(self.text()).map(|shape| TableShape { name, ..shape })
        };
        self.shape.get_or_init(parse).clone()
    }

    fn keys(&self) -> Vec<Key> {
        let (mut keys, sql) = (
            vec![
                Key::Name(folded(&self.name)),
                Key::Table(folded(&self.table)),
            ],
            self.text(),
        );
        keys.extend((self.root > 0).then_some(Key::Root(self.root)));
        match self.kind.as_str() {
            "table" => {
                let mut words = words(sql);
                while words.any(|(kind, _)| kind == TokenType::TK_REFERENCES) {
                    keys.extend(
                        words
                            .next()
                            .map(|(_, place)| Key::Parent(folded(&unquoted(&sql[place])))),
                    );
                }
            }
            "index" => {
                keys.extend(sql.contains(FULLTEXT_CONDITION).then_some(Key::Fulltext));
                keys.extend(self.companion_number().map(Reverse).map(Key::Companion));
            }
            _ => keys.push(Key::Dependent),
        }
        keys
    }

    fn companion_number(&self) -> Option<u32> {
        let rest = self.name.strip_prefix(names::COMPANION)?;
        rest.split(|c: char| !c.is_ascii_digit())
            .next()?
            .parse()
            .ok()
    }
}

impl PartialEq for SchemaRow {
    fn eq(&self, other: &Self) -> bool {
        let [own, other] =
            [self, other].map(|it| (it.id, &it.kind, &it.name, &it.table, it.root, &it.sql));
        own == other
    }
}

impl SchemaRows {
    /// Sets the row of an id, or removes it.
    pub fn set(&mut self, id: i64, row: Option<SchemaRow>) {
        if self.get(id) == row.as_ref() {
            return;
        }
        for key in self
            .rows
            .remove(&Reverse(id))
            .iter()
            .flat_map(|old| old.keys())
        {
            self.index.remove(&(key, id));
        }
        if let Some(row) = row.map(Arc::new) {
            self.index
                .extend(row.keys().into_iter().map(|key| ((key, id), row.clone())));
            self.rows.insert(Reverse(id), row);
        }
    }

    /// The row of an id.
    pub fn get(&self, id: i64) -> Option<&SchemaRow> {
        self.rows.get(&Reverse(id)).map(Arc::as_ref)
    }

    /// All rows, the last one first.
    pub fn backwards(&self) -> impl Iterator<Item = &SchemaRow> {
        self.rows.values().map(Arc::as_ref)
    }

    /// The objects of a name.
    pub fn named<'r>(&'r self, name: &str) -> impl Iterator<Item = &'r SchemaRow> + use<'r> {
        self.with(Key::Name(folded(name)))
    }

    /// The one of a kind.
    pub fn object(&self, kind: &str, name: &str) -> Option<&SchemaRow> {
        self.named(name).find(|row| row.kind == kind)
    }

    /// The objects whose names begin so.
    pub fn named_from<'r>(&'r self, start: &str) -> impl Iterator<Item = &'r SchemaRow> + use<'r> {
        let start = folded(start);
        self.starting_at(
            Key::Name(start.clone()),
            move |key| matches!(key, Key::Name(name) if name.starts_with(&*start)),
        )
    }

    /// A table with its indexes and triggers.
    pub fn of_table<'r>(&'r self, table: &str) -> impl Iterator<Item = &'r SchemaRow> + use<'r> {
        self.with(Key::Table(folded(table)))
    }

    /// The tables that have a foreign key to this one.
    pub fn children<'r>(&'r self, parent: &str) -> impl Iterator<Item = &'r SchemaRow> + use<'r> {
        self.with(Key::Parent(folded(parent)))
    }

    /// The table or index with this root page.
    pub fn of_root(&self, page: i64) -> Option<&SchemaRow> {
        self.with(Key::Root(page)).next()
    }

    /// All views and triggers.
    pub fn dependents(&self) -> impl Iterator<Item = &SchemaRow> {
        self.with(Key::Dependent)
    }

    /// All triggers.
    pub fn triggers(&self) -> impl Iterator<Item = &SchemaRow> {
        self.dependents().filter(|row| row.kind == "trigger")
    }

    /// The indexes that may declare a FULLTEXT key.
    pub fn fulltext_indexes(&self) -> impl Iterator<Item = &SchemaRow> {
        self.with(Key::Fulltext)
    }

    /// The highest number that follows [`names::COMPANION`] in the name of an index.
    pub fn last_companion(&self) -> Option<u32> {
        let first = Key::Companion(Reverse(u32::MAX));
        self.starting_at(first, |key| matches!(key, Key::Companion(_)))
            .next()?
            .companion_number()
    }

    /// The folded names of the users' tables whose rows, or those of whose indexes, may differ in another version.
    pub fn changed_tables(&self, other: &Self) -> BTreeSet<String> {
        let ids = self.rows.differences(&other.rows, Arc::ptr_eq).into_iter();
        let rows = ids
            .flat_map(|Reverse(id)| [self.get(id), other.get(id)])
            .flatten();
        rows.filter(|row| !row.is_dependent() && names::is_user(&row.table))
            .map(|row| fold(&row.table))
            .collect()
    }

    fn with(&self, key: Key) -> impl Iterator<Item = &SchemaRow> {
        self.starting_at(key.clone(), move |it| *it == key)
    }

    fn starting_at(
        &self,
        first: Key,
        belongs: impl Fn(&Key) -> bool,
    ) -> impl Iterator<Item = &SchemaRow> {
        let rest = self.index.iter_from(move |(key, _)| *key < first);
        rest.map_while(move |((key, _), row)| belongs(key).then_some(&**row))
    }
}

fn folded(name: &str) -> Arc<str> {
    fold(name).into()
}
