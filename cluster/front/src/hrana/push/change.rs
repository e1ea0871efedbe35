//! What a step of a push does. The client prints each changed row as one of three statements, with its values as arguments.

use std::collections::HashMap;
use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_engine::ddl::fold;
use tidegate_engine::result::{Params, ResultSet};
use tidegate_sql::names::{is_rowid_alias, quote};
use tidegate_sql::stored_text::{unquoted, words};

use crate::error::WireError;
use crate::session::Session;

/// A longer statement is not the change of a row, which has at most 2,000 columns.
const TOKENS_MAX: usize = 30_000;
/// The column that names a row without a primary key.
pub(super) const ROW_ID: &str = "rowid";

#[derive(Clone)]
pub(super) struct Change {
    /// Its step in the batch.
    pub at: usize,
    pub shape: Arc<Shape>,
    /// The values of the columns, and for an UPDATE or a DELETE then those of the key.
    pub values: Vec<Value>,
}

/// What the changes with the same text share. Names are folded.
#[derive(Clone)]
pub(super) struct Shape {
    pub verb: Verb,
    pub table: String,
    pub columns: Vec<String>,
    /// The primary key. It is empty if the statement does not name its row by one.
    pub key: Vec<String>,
    /// The text that runs.
    pub sql: String,
    /// The statement may depend on any change before it, and any later one on it.
    is_barrier: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verb {
    /// An INSERT also overwrites the row with its key.
    Insert,
    Update,
    Delete,
    CreateTable,
    DropTable,
    DropColumn,
    Other,
}

/// Identifies a row by its table and the values of a key.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Row(String);

/// The columns and values that find a stored row.
pub(super) type Target = (Vec<String>, Vec<Value>);

/// The shapes of a push, so that each text is read once.
#[derive(Default)]
pub(super) struct Shapes(HashMap<(String, usize), Arc<Shape>>);

impl Change {
    pub fn is_barrier(&self) -> bool {
        self.shape.is_barrier
    }

    /// The value that it gives a column.
    pub fn value(&self, column: &str) -> Option<&Value> {
        self.values
            .get(self.shape.columns.iter().position(|it| it == column)?)
    }

    pub fn key(&self) -> Vec<Value> {
        let key = &self.shape.key;
        match self.shape.verb {
            Verb::Insert => key
                .iter()
                .filter_map(|it| self.value(it))
                .cloned()
                .collect(),
            _ => self.values[self.values.len() - key.len()..].to_vec(),
        }
    }

    pub fn row(&self) -> Option<Row> {
        Row::new(&self.shape.table, self.shape.key.iter().zip(&self.key()))
    }

    /// Returns the columns and values that find its stored row: the primary key, or else the row id.
    pub fn target(&self) -> Option<Target> {
        match self.shape.verb {
            _ if !self.shape.key.is_empty() => Some((self.shape.key.clone(), self.key())),
            Verb::Update | Verb::Delete if !self.is_barrier() => {
                Some((vec![ROW_ID.to_owned()], vec![self.values.last()?.clone()]))
            }
            _ => None,
        }
    }

    /// Returns a row that is the same for all keys that some collation takes for equal.
    pub fn similar_rows(&self) -> Option<Row> {
        let plain = |value| match value {
            Value::Text(text) => Value::Text(fold(text.trim_end_matches(' '))),
            other => other,
        };
        let key = Vec::from_iter(self.key().into_iter().map(plain));
        Row::new(&self.shape.table, self.shape.key.iter().zip(&key))
    }

    /// The row that an UPDATE leaves, which is another if it changes the key.
    pub fn row_afterwards(&self) -> Option<Row> {
        let old = self.key();
        let key = self.shape.key.iter().zip(&old);
        Row::new(
            &self.shape.table,
            key.map(|(name, old)| (name, self.value(name).unwrap_or(old))),
        )
    }

    /// One change with the effect of this one and of a later UPDATE of its row.
    pub fn followed_by(mut self, update: &Self) -> Self {
        for (column, value) in update.shape.columns.iter().zip(&update.values) {
            match self.shape.columns.iter().position(|it| it == column) {
                Some(at) => self.values[at] = value.clone(),
                None => {
                    self.values.insert(self.shape.columns.len(), value.clone());
                    Arc::make_mut(&mut self.shape).columns.push(column.clone());
                }
            }
        }
        if let Some(own) = Arc::get_mut(&mut self.shape) {
            own.sql = own.print(&own.condition(""));
        }
        self
    }
}

impl Row {
    /// A key that is empty or holds a NULL identifies no row.
    pub fn new<'k>(
        table: &str,
        key: impl Iterator<Item = (&'k String, &'k Value)>,
    ) -> Option<Self> {
        let part = |(name, value): (&String, &Value)| match value {
            Value::Null => None,
            // 1 and 1.0 are the same key.
            Value::Integer(number) => Some(format!("{name:?}{number}")),
            Value::Real(number) => Some(format!("{name:?}{number}")),
            other => Some(format!("{name:?}{other:?}")),
        };
        let mut parts = key.map(part).collect::<Option<Vec<_>>>()?;
        parts.sort_unstable();
        (!parts.is_empty()).then(|| Self(format!("{table:?}{}", parts.concat())))
    }
}

impl Verb {
    pub fn changes_rows(self) -> bool {
        matches!(self, Self::Insert | Self::Update | Self::Delete)
    }
}

impl Shapes {
    pub fn of(&mut self, sql: &str, arguments: usize) -> Arc<Shape> {
        let known = self.0.entry((sql.to_owned(), arguments));
        known
            .or_insert_with(|| Arc::new(Shape::read(sql, arguments)))
            .clone()
    }
}

impl Shape {
    /// The condition for its key. Without its table, the quoted name of a renamed column would be a string that matches nothing.
    pub fn condition(&self, collation: &str) -> String {
        let table = quote(&self.table);
        let term = |(at, name): (usize, &String)| {
            let column = format!("{table}.{}", quote(name));
            match collation {
                "" => format!("{column} IS ?"),
                // The first comparison uses the index.
                _ => format!(
                    "{column} IS ?{0} AND {column} COLLATE {collation} IS ?{0}",
                    at + 1
                ),
            }
        };
        Vec::from_iter(self.key.iter().enumerate().map(term)).join(" AND ")
    }

    fn read(sql: &str, arguments: usize) -> Self {
        let tokens = tokens(sql);
        let plain = Self::by_first_words(sql, &tokens);
        plain.with_columns(&tokens, arguments).unwrap_or(plain)
    }

    /// The client sends an ALTER as it was typed, and a DROP without quotes.
    fn by_first_words(sql: &str, tokens: &[String]) -> Self {
        let mut head = Vec::from_iter(tokens.iter().take(8).map(String::as_str));
        if let Some(dot) = head.iter().position(|it| *it == ".").filter(|at| *at > 0) {
            head.drain(dot - 1..=dot);
        }
        let (verb, table, is_barrier) = match head[..] {
            ["insert", "into", table, ..] => (Verb::Insert, table, true),
            ["update", table, ..] => (Verb::Update, table, true),
            ["delete", "from", table, ..] => (Verb::Delete, table, true),
            ["create", "table", "if", "not", "exists", table, ..]
            | ["create", "table", table, ..] => (Verb::CreateTable, table, false),
            ["drop", "table", "if", "exists", table, ..] | ["drop", "table", table, ..] => {
                (Verb::DropTable, table, true)
            }
            ["alter", "table", table, "drop", ..] => (Verb::DropColumn, table, true),
            ["alter", "table", table, "add", ..]
            | ["create" | "drop", "index" | "view", table, ..] => (Verb::Other, table, false),
            _ => (Verb::Other, "sqlite_schema", true),
        };
        Self {
            verb,
            table: unquoted(table),
            columns: Vec::new(),
            key: Vec::new(),
            sql: sql.to_owned(),
            is_barrier,
        }
    }

    /// `None` unless the client's library has printed the statement. An application's `transform` can send any other.
    fn with_columns(&self, found: &[String], arguments: usize) -> Option<Self> {
        let names = |part: &[String]| {
            let quoted = part.iter().filter(|it| it.starts_with('"'));
            Vec::from_iter(quoted.map(|it| unquoted(it)))
        };
        let mut parts = found
            .split(|it| matches!(it.as_str(), "where" | "conflict" | "do"))
            .map(names);
        let mut shape = Self {
            columns: parts
                .next()
                .filter(|_| self.verb.changes_rows())?
                .get(1..)?
                .to_vec(),
            key: parts.next().unwrap_or_default(),
            is_barrier: false,
            ..self.clone()
        };
        if shape.verb == Verb::Insert && found.get(3..5).is_some_and(|it| it == ["(", ")"]) {
            return Some(shape);
        }
        let printed = tokens(&shape.print(&list(&shape.key, " AND ", |it| format!("{it} = ?"))));
        if printed != found
            || found.len() == TOKENS_MAX
            || found.iter().filter(|it| *it == "?").count() != arguments
        {
            return None;
        }
        match &shape.key[..] {
            [name] if is_rowid_alias(name) && name != "oid" => shape.key.clear(),
            _ if shape.verb != Verb::Insert => shape.sql = shape.print(&shape.condition("")),
            _ => {}
        }
        Some(shape)
    }

    fn print(&self, condition: &str) -> String {
        let table = quote(&self.table);
        let columns = |print: fn(String) -> String| list(&self.columns, ", ", print);
        let insert = || {
            format!(
                "INSERT INTO {table} ({}) VALUES ({})",
                columns(|it| it),
                columns(|_| "?".into())
            )
        };
        match self.verb {
            Verb::Insert if self.key.is_empty() => insert(),
            Verb::Insert => format!(
                "{} ON CONFLICT ({}) DO UPDATE SET {}",
                insert(),
                list(&self.key, ", ", |it| it),
                columns(|it| format!("{it} = excluded.{it}"))
            ),
            Verb::Update => format!(
                "UPDATE {table} SET {} WHERE {condition}",
                columns(|it| it + " = ?")
            ),
            _ => format!("DELETE FROM {table} WHERE {condition}"),
        }
    }
}

/// Runs one statement. The session's future is large, so it is boxed here once.
pub(super) async fn run(
    session: &mut Session,
    sql: &str,
    values: &[Value],
) -> Result<ResultSet, WireError> {
    Box::pin(session.execute_patiently(sql, params(values), true)).await
}

pub(super) fn params(values: &[Value]) -> Params {
    Params {
        positional: values.to_vec(),
        named: Vec::new(),
    }
}

pub(super) fn list(names: &[String], separator: &str, print: fn(String) -> String) -> String {
    Vec::from_iter(names.iter().map(|it| print(quote(it)))).join(separator)
}

/// The tokens in lower case, without the differences between the clients' versions.
fn tokens(sql: &str) -> Vec<String> {
    let spell = |token: String| match token.as_str() {
        "is" => "=".to_owned(),
        "rowid" => quote(&token),
        _ => token,
    };
    words(sql)
        .take(TOKENS_MAX)
        .map(|(_, place)| spell(fold(&sql[place])))
        .collect()
}
