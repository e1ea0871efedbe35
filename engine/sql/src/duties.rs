//! Markers of what only the MySQL listener can do for a table (ADR 390).
//!
//! Each is an index without rows.

use turso_parser::ast::{Expr, Literal, Operator, Stmt};

use crate::columns::constant;
use crate::names;

/// The text of each such marker contains this literal.
pub const WORD: &str = "'mysql duty'";

/// What the listener has to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Duty {
    /// Fire a trigger for each inserted row.
    InsertTrigger,
    /// Fire a trigger for each updated row.
    UpdateTrigger,
    /// Fire a trigger for each deleted row.
    DeleteTrigger,
    /// Keep stored programs in the table of definitions.
    Programs,
    /// Understand a feature that does not concern other clients.
    Feature,
}

impl Duty {
    const ALL: [Self; 5] = [
        Self::InsertTrigger,
        Self::UpdateTrigger,
        Self::DeleteTrigger,
        Self::Programs,
        Self::Feature,
    ];

    fn word(self) -> &'static str {
        match self {
            Self::InsertTrigger => "insert",
            Self::UpdateTrigger => "update",
            Self::DeleteTrigger => "delete",
            Self::Programs => "programs",
            Self::Feature => "feature",
        }
    }

    /// True for the three kinds of triggers.
    pub fn is_trigger(self) -> bool {
        matches!(
            self,
            Self::InsertTrigger | Self::UpdateTrigger | Self::DeleteTrigger
        )
    }
}

/// What a marker says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Marker {
    /// What the listener has to do.
    pub duty: Duty,
    /// The name of the trigger or feature.
    pub name: String,
}

impl Marker {
    /// Reads what [`marker_sql`] has written.
    pub fn of(statement: &Stmt) -> Option<Self> {
        let Stmt::CreateIndex {
            where_clause: Some(condition),
            ..
        } = statement
        else {
            return None;
        };
        let Expr::Binary(word, Operator::Equals, text) = &**condition else {
            return None;
        };
        if !matches!(&**word, Expr::Literal(Literal::String(word)) if word == WORD) {
            return None;
        }
        let text = constant(text)?;
        let (word, name) = text.split_once(' ')?;
        let duty = Duty::ALL.into_iter().find(|duty| duty.word() == word)?;
        let name = name.to_owned();
        Some(Self { duty, name })
    }

    /// The same for the text of any object of the schema.
    pub fn of_sql(sql: &str) -> Option<Self> {
        if !sql.contains(WORD) {
            return None;
        }
        Self::of(&crate::ddl::parse_one(sql).ok()?)
    }

    /// Its subject, as a message names it.
    pub fn subject(&self) -> String {
        let name = &self.name;
        match self.duty {
            Duty::Programs | Duty::Feature => format!("MySQL's {name}"),
            _ => format!("the MySQL trigger {name}"),
        }
    }
}

/// Creates a marker, which depends on no column.
pub fn marker_sql(index: &str, table: &str, duty: Duty, name: &str) -> String {
    let [index, table] = [index, table].map(names::quote);
    let unless = match duty {
        Duty::Programs | Duty::Feature => "IF NOT EXISTS ",
        _ => "",
    };
    let text = names::literal(&format!("{} {name}", duty.word()));
    format!("CREATE INDEX {unless}{index} ON {table} (0 + 0) WHERE {WORD} = {text}")
}

/// Creates the marker of a database with stored programs, unless it exists.
pub fn programs_sql() -> String {
    let table = crate::builtins::DEFINITIONS_TABLE;
    let index = format!("{table}.programs");
    marker_sql(&index, table, Duty::Programs, "stored programs")
}
