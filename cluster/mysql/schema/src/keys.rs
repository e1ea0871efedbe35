//! Keys of a table, its own and those into other tables.

use std::fmt::Write;

use sqlparser::ast::{
    Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, IndexColumn, ReferentialAction,
};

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
    /// `FULLTEXT KEY`: remembered, and no index.
    Fulltext,
    /// `SPATIAL KEY`: the same.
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

impl Key {
    /// As `SHOW CREATE TABLE` writes it.
    pub fn show(&self) -> String {
        let part = |(name, prefix): &(String, Option<u64>)| match prefix {
            Some(prefix) => format!("{}({prefix})", quote_name(name)),
            None => quote_name(name),
        };
        let parts: Vec<String> = self.parts.iter().map(part).collect();
        let head = match self.kind {
            KeyKind::Primary => return format!("PRIMARY KEY ({})", parts.join(",")),
            KeyKind::Unique => "UNIQUE KEY",
            KeyKind::Plain => "KEY",
            KeyKind::Fulltext => "FULLTEXT KEY",
            KeyKind::Spatial => "SPATIAL KEY",
        };
        format!("{head} {} ({})", quote_name(&self.name), parts.join(","))
    }

    /// True for those that the engine has an index for.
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
                None => Err(MysqlError::unsupported("a key over an expression")),
            }
        }
        _ => Err(MysqlError::unsupported("a key over an expression")),
    }
}
