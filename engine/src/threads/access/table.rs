//! What locking must know of a table: its keys, and the queries for its rows.

use std::sync::Arc;

use xxhash_rust::xxh3::Xxh3;

use crate::adapter::program::{IndexPart, UniqueIndex};
use crate::ddl::fold;
use crate::locking::table::{Name, Resource};
use crate::locking::terms::Term;
use crate::names;
use crate::schema::TableShape;
use crate::value::ValueRef;

/// See the module's head.
#[derive(Debug)]
pub(crate) struct Table {
    pub(crate) name: Name,
    pub(crate) shape: TableShape,
    /// The row id, and then the unique indexes.
    pub(crate) keys: Vec<Key>,
    /// InnoDB would know a row by these columns: the primary key, or else a unique key without NULLs.
    pub(crate) identity: Vec<String>,
    /// Reads a row by its id.
    pub(crate) row_sql: String,
    /// Reads the parts of all its unique indexes, if there are any.
    pub(crate) keys_sql: Option<String>,
    pub(super) last_id_sql: String,
    pub(crate) autoincrement: bool,
}

/// What no two rows share.
#[derive(Debug)]
pub(crate) struct Key {
    /// Its columns or expressions.
    pub(crate) parts: Vec<String>,
    /// The same, if a statement can name them.
    pub(crate) terms: Option<Vec<Term>>,
    /// Finds the id of the row with a value.
    pub(crate) lookup_sql: String,
    /// For each part: texts that differ may be equal.
    is_collated: Vec<bool>,
}

/// An INSERT in the form that takes its row ids from its recording.
#[derive(Debug, Clone)]
pub(crate) struct ReservingInsert {
    pub(crate) table: Arc<Table>,
    pub(crate) sql: Arc<str>,
}

impl Table {
    pub(super) fn new(
        shape: TableShape,
        indexes: Vec<UniqueIndex>,
        identity: Vec<String>,
        autoincrement: bool,
    ) -> Self {
        let (quoted, id) = (shape.quoted_name(), names::quote(&shape.rowid_alias));
        let held = indexes.iter().flat_map(|index| {
            index.parts.iter().map(|part| match &index.condition {
                Some(condition) => format!("CASE WHEN {condition} THEN {} END", part.sql),
                None => part.sql.clone(),
            })
        });
        let held = Vec::from_iter(held).join(", ");
        let id_column = shape.integer_primary_key.map(|at| &shape.columns[at]);
        let row_id = UniqueIndex {
            parts: vec![IndexPart {
                sql: names::quote(id_column.unwrap_or(&shape.rowid_alias)),
                collation: "BINARY",
            }],
            condition: None,
        };
        let key = |index: UniqueIndex| {
            let equal = |part: &IndexPart| match part.collation {
                "BINARY" => format!("{} = ?", part.sql),
                collation => format!("{} = ? COLLATE {collation}", part.sql),
            };
            let equal = Vec::from_iter(index.parts.iter().map(equal)).join(" AND ");
            let terms = index.parts.iter().map(|part| Term::parse(&part.sql));
            Key {
                terms: terms
                    .collect::<Option<_>>()
                    .filter(|_| index.condition.is_none()),
                lookup_sql: format!("SELECT {id} FROM {quoted} WHERE {equal} LIMIT 1"),
                is_collated: (index.parts.iter().map(|part| part.collation != "BINARY")).collect(),
                parts: index.parts.into_iter().map(|part| part.sql).collect(),
            }
        };
        Self {
            name: fold(&shape.name).into(),
            keys_sql: (!indexes.is_empty())
                .then(|| format!("SELECT {held} FROM {quoted} WHERE {id} = ?")),
            keys: std::iter::once(row_id).chain(indexes).map(key).collect(),
            row_sql: format!("SELECT * FROM {quoted} WHERE {id} = ?"),
            last_id_sql: format!("SELECT {id} FROM {quoted} ORDER BY {id} DESC LIMIT 1"),
            identity,
            autoincrement,
            shape,
        }
    }

    /// True when two terms are the same, under whichever name they know the row id.
    pub(crate) fn is_same(&self, one: &Term, other: &Term) -> bool {
        let is_id = |term: &Term| term.call.is_none() && self.shape.is_row_id(&term.column);
        one == other || (is_id(one) && is_id(other))
    }

    /// The number of the key that a foreign key refers to, and for each of its parts the place among `columns`. Without
    /// columns that is the primary key.
    pub(crate) fn key_of_columns(&self, columns: &[String]) -> Option<(usize, Vec<usize>)> {
        let columns = match columns {
            [] => &self.shape.primary_key,
            _ => columns,
        };
        let place = |term: &Term| {
            let at = columns
                .iter()
                .position(|name| names::same(name, &term.column));
            at.filter(|_| term.call.is_none())
        };
        self.keys.iter().enumerate().find_map(|(number, key)| {
            let order: Vec<usize> = key
                .terms
                .as_ref()?
                .iter()
                .map(place)
                .collect::<Option<_>>()?;
            (order.len() == columns.len()).then_some((number, order))
        })
    }

    /// What is locked for a value of a key: the same for values that the index takes for equal. Nothing with a NULL,
    /// which equals nothing.
    pub(crate) fn resource<'v>(
        &self,
        number: usize,
        mut values: impl Iterator<Item = ValueRef<'v>>,
    ) -> Option<Resource> {
        if number == 0 {
            let id = match whole(values.next()?) {
                ValueRef::Integer(id) => id,
                ValueRef::Text(text) => str::from_utf8(text).ok()?.trim().parse().ok()?,
                _ => return None,
            };
            return Some(Resource::Row(self.name.clone(), id));
        }
        let (mut digest, mut has_null) = (Xxh3::new(), false);
        digest.update(&number.to_le_bytes());
        for (is_collated, value) in self.keys[number].is_collated.iter().zip(values) {
            match whole(value) {
                ValueRef::Null => has_null = true,
                ValueRef::Text(text) if *is_collated => {
                    let folded = text.trim_ascii_end().to_ascii_lowercase();
                    add(&mut digest, ValueRef::Text(&folded));
                }
                value => add(&mut digest, value),
            }
        }
        (!has_null).then(|| Resource::Unique(self.name.clone(), digest.digest()))
    }
}

fn whole(value: ValueRef<'_>) -> ValueRef<'_> {
    match value {
        ValueRef::Real(real) if real.fract() == 0.0 => ValueRef::Integer(real as i64),
        other => other,
    }
}

/// Adds a value so that no other sequence of values gives the same bytes.
pub(crate) fn add(digest: &mut Xxh3, value: ValueRef<'_>) {
    let (tag, number, bytes): (u8, u64, &[u8]) = match value {
        ValueRef::Null => (0, 0, &[]),
        ValueRef::Integer(integer) => (1, integer as u64, &[]),
        ValueRef::Real(real) => (2, real.to_bits(), &[]),
        ValueRef::Text(text) => (3, text.len() as u64, text),
        ValueRef::Blob(blob) => (4, blob.len() as u64, blob),
    };
    let mut head = [tag; 9];
    head[1..].copy_from_slice(&number.to_le_bytes());
    digest.update(&head);
    digest.update(bytes);
}
