//! Constraints of a table: keys, foreign keys and checks.

use std::fmt::Write;

use sqlparser::ast::{
    Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, IndexColumn, OrderBySort,
    ReferentialAction,
};
use sqlparser::dialect::MySqlDialect;
use sqlparser::tokenizer::{Token, Tokenizer};
use tidegate_mysql_functions::errors;

use super::column_type::quote_name;
use super::definition::{bare, word_of};

use super::types::MysqlError;

/// What a key is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyKind {
    /// `PRIMARY KEY`
    Primary,
    /// `UNIQUE KEY`
    Unique,
    /// `KEY`
    Plain,
    /// `FULLTEXT KEY`: an index without rows, for which the engine keeps one of words.
    Fulltext,
    /// `SPATIAL KEY`: remembered, and no index.
    Spatial,
}

/// A key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Key {
    /// `PRIMARY` for the primary one.
    pub name: String,
    /// What for.
    pub kind: KeyKind,
    /// Columns, each with the length of its prefix.
    pub parts: Vec<(String, Option<u64>)>,
    /// The places of the parts that were declared DESC. The engine reads its index in either direction.
    pub descending: Vec<usize>,
    /// The name of its index in the engine, which keeps that when the key or the table is renamed.
    pub index: Option<String>,
    /// The name of the index that marks its prefixes as unique.
    pub marker: Option<String>,
    /// It is unique on a prefix, but compares whole values, as earlier releases made it.
    pub is_loose: bool,
    /// What made it.
    pub origin: KeyOrigin,
}

/// What made a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyOrigin {
    /// A client asked for it.
    Declared,
    /// A foreign key had no index. It goes when a declared one serves.
    ForeignKey,
    /// A UNIQUE constraint in the text of another client's table.
    Constraint {
        /// An upsert of that table's own rows differs from an UPDATE.
        is_irregular: bool,
    },
}

/// A foreign key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignKey {
    /// The constraint's name.
    pub name: String,
    /// Columns here.
    pub columns: Vec<String>,
    /// The other table.
    pub parent: String,
    /// Columns there.
    pub parent_columns: Vec<String>,
    /// Words behind ON DELETE.
    pub on_delete: Option<&'static str>,
    /// Words behind ON UPDATE.
    pub on_update: Option<&'static str>,
}

/// A CHECK constraint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// Empty until the table has given it one.
    pub name: String,
    /// In MySQL's SQL, without brackets around it.
    pub condition: String,
    /// The engine has only its translation to SQLite's functions, as earlier releases made it.
    pub is_loose: bool,
}

impl Check {
    /// Those of its condition, without blanks.
    pub fn tokens(&self) -> Vec<Token> {
        let mut tokens = Tokenizer::new(&MySqlDialect {}, &self.condition)
            .tokenize()
            .unwrap_or_default();
        tokens.retain(|token| !matches!(token, Token::Whitespace(_)));
        tokens
    }

    /// The words of its condition that may name columns.
    pub fn words(&self) -> Vec<String> {
        let tokens = self.tokens();
        let words =
            tokens
                .iter()
                .enumerate()
                .filter_map(|(at, token)| match (token, tokens.get(at + 1)) {
                    (_, Some(Token::LParen | Token::Period)) => None,
                    (Token::Word(word), _) => Some(word.value.clone()),
                    _ => None,
                });
        words.collect()
    }

    /// True when its condition names this column.
    pub fn uses(&self, column: &str) -> bool {
        self.words()
            .iter()
            .any(|word| word.eq_ignore_ascii_case(column))
    }

    /// As `SHOW CREATE TABLE` writes it.
    pub fn show(&self) -> String {
        format!(
            "CONSTRAINT {} CHECK (({}))",
            quote_name(&self.name),
            self.condition
        )
    }
}

impl Key {
    /// One that has no index yet.
    pub fn new(name: String, kind: KeyKind, parts: Vec<(String, Option<u64>)>) -> Self {
        Self {
            name,
            kind,
            parts,
            descending: Vec::new(),
            index: None,
            marker: None,
            is_loose: false,
            origin: KeyOrigin::Declared,
        }
    }

    /// True for one that another client wrote into its table's text.
    pub fn is_constraint(&self) -> bool {
        matches!(self.origin, KeyOrigin::Constraint { .. })
    }

    /// True when it can be the index of a foreign key on these columns.
    pub fn begins_with(&self, columns: &[String]) -> bool {
        self.is_index()
            && self.parts.len() >= columns.len()
            && (self.parts.iter().zip(columns)).all(|(a, b)| a.0.eq_ignore_ascii_case(b))
    }

    /// Takes a column out of the key.
    pub(crate) fn remove_column(&mut self, name: &str) {
        while let Some(at) = self
            .parts
            .iter()
            .position(|part| tidegate_sql::names::same(&part.0, name))
        {
            self.parts.remove(at);
            self.descending.retain(|place| *place != at);
            for place in &mut self.descending {
                *place -= usize::from(*place > at);
            }
        }
    }

    /// The names of its columns.
    pub fn columns(&self) -> Vec<String> {
        self.parts.iter().map(|part| part.0.clone()).collect()
    }

    /// As `SHOW CREATE TABLE` writes it.
    pub fn show(&self) -> String {
        self.show_with(quote_name)
    }

    /// The same with this spelling of its parts.
    pub(crate) fn show_with(&self, spelled: impl Fn(&str) -> String) -> String {
        let part = |(name, prefix): &(String, Option<u64>)| match prefix {
            Some(prefix) => format!("{}({prefix})", quote_name(name)),
            None => spelled(name),
        };
        let mut parts: Vec<String> = self.parts.iter().map(part).collect();
        for (at, part) in parts.iter_mut().enumerate() {
            if self.descending.contains(&at) {
                part.push_str(" DESC");
            }
        }
        let head = match self.kind {
            KeyKind::Primary => return format!("PRIMARY KEY ({})", parts.join(",")),
            KeyKind::Unique => "UNIQUE KEY",
            KeyKind::Plain => "KEY",
            KeyKind::Fulltext => "FULLTEXT KEY",
            KeyKind::Spatial => "SPATIAL KEY",
        };
        format!("{head} {} ({})", quote_name(&self.name), parts.join(","))
    }

    /// True for those that the engine can look values up in.
    pub fn is_index(&self) -> bool {
        !matches!(self.kind, KeyKind::Fulltext | KeyKind::Spatial)
    }
}

impl ForeignKey {
    /// As `SHOW CREATE TABLE` writes it.
    pub fn show(&self) -> String {
        let list = |columns: &[String]| {
            let quoted: Vec<String> = columns.iter().map(|name| quote_name(name)).collect();
            quoted.join(", ")
        };
        let mut text = format!(
            "CONSTRAINT {} FOREIGN KEY ({}) REFERENCES {} ({})",
            quote_name(&self.name),
            list(&self.columns),
            quote_name(&self.parent),
            list(&self.parent_columns)
        );
        for (event, action) in [("DELETE", self.on_delete), ("UPDATE", self.on_update)] {
            if let Some(action) = action {
                let _ = write!(text, " ON {event} {action}");
            }
        }
        text
    }

    /// Returns error 1451 for a write to the parent of this key, which the table `child` has.
    pub fn protects_parent(&self, database: &str, child: &str) -> MysqlError {
        let key = self.in_error(database, child);
        let message = format!("Cannot delete or update a parent row: {key}");
        MysqlError::of(errors::ROW_IS_REFERENCED, message)
    }

    /// Returns error 1452 for a row of `child` that lacks its parent.
    pub fn lacks_parent(&self, database: &str, child: &str) -> MysqlError {
        let key = self.in_error(database, child);
        let message = format!("Cannot add or update a child row: {key}");
        MysqlError::of(errors::NO_REFERENCED_ROW, message)
    }

    fn in_error(&self, database: &str, child: &str) -> String {
        let shown = |action: Option<&'static str>| action.filter(|it| *it != "NO ACTION");
        let key = Self {
            on_delete: shown(self.on_delete),
            on_update: shown(self.on_update),
            ..self.clone()
        };
        let [database, child] = [database, child].map(quote_name);
        format!(
            "a foreign key constraint fails ({database}.{child}, {})",
            key.show()
        )
    }
}

/// The words of an action.
pub fn action(action: &ReferentialAction) -> &'static str {
    match action {
        ReferentialAction::Restrict => "RESTRICT",
        ReferentialAction::Cascade => "CASCADE",
        ReferentialAction::SetNull => "SET NULL",
        ReferentialAction::NoAction => "NO ACTION",
        ReferentialAction::SetDefault => "SET DEFAULT",
    }
}

/// Returns the places of the parts with DESC.
pub(crate) fn descending(columns: &[IndexColumn]) -> Vec<usize> {
    (0..columns.len())
        .filter(|at| matches!(columns[*at].column.options.sort, Some(OrderBySort::Desc)))
        .collect()
}

/// `name`, or `name(191)`, which the parser takes for a call.
pub fn key_part(column: &IndexColumn) -> Result<(String, Option<u64>), MysqlError> {
    match &column.column.expr {
        Expr::Identifier(name) => Ok((name.value.clone(), None)),
        Expr::Function(Function { name, args, .. }) => {
            let prefix = match args {
                FunctionArguments::List(list) => match list.args.as_slice() {
                    [FunctionArg::Unnamed(FunctionArgExpr::Expr(length))] => {
                        word_of(length).and_then(|length| length.parse().ok())
                    }
                    _ => None,
                },
                _ => None,
            };
            match prefix {
                Some(prefix) => Ok((bare(name), Some(prefix))),
                None => Err(MysqlError::unsupported("this expression in a key")),
            }
        }
        _ => Err(MysqlError::unsupported("this expression in a key")),
    }
}
