//! Values of a declared type in the text of a statement: the variables of stored programs, NEW and OLD.
//!
//! The type is a word in the text, so plans are cached by it. A client can write the same calls, so a write checks such
//! a value like any other.

use std::mem::discriminant;

use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::column_type::ColumnType;
use super::definition::{Charset, ColumnDefinition, Form, Table};
use super::parsing;
use super::types::{Modes, MysqlError, Parameter};

/// The function that reads a value in stored form as a column of its type is read.
pub const TYPED: &str = "tidegate_typed";
/// The first parameter of a step that calls stored functions. The session binds their results to it.
/// The highest number stands for the process list.
pub const RESULTS: Parameter = Parameter::Kept(usize::MAX - 1);

/// How an expression is converted to a declared type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fitting {
    /// A value that does not fit is an error in strict mode.
    Assignment,
    /// So is any other warning of its query.
    Write,
}

impl Fitting {
    /// Returns the name of its function.
    pub fn function(self) -> &'static str {
        match self {
            Self::Assignment => "tidegate_assigned",
            Self::Write => "tidegate_written",
        }
    }

    /// Finds one by the name of its function.
    pub fn named(name: &str) -> Option<Self> {
        [Self::Assignment, Self::Write]
            .into_iter()
            .find(|it| it.function() == name)
    }
}

/// A type with its collation, its stored form and the name that errors mention.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Declared(String);

impl Declared {
    /// Returns the type of a table's column.
    pub fn of_column(table: &Table, column: &ColumnDefinition) -> Self {
        let flags = [
            ('j', column.checks_json),
            ('s', column.counts_spaces),
            ('b', column.stored_binary == Some(true)),
            ('n', column.stored_binary == Some(false)),
            ('1', !table.has_current_forms()),
        ];
        let flags = String::from_iter(flags.iter().filter(|it| it.1).map(|it| it.0));
        let (kind, mark) = (column.kind.text(), column.form.mark().unwrap_or_default());
        let parts: [&str; 8] = [
            &column.name,
            &kind,
            &mark,
            &flags,
            column.charset.as_deref().unwrap_or_default(),
            column.collation.as_deref().unwrap_or_default(),
            &table.charset,
            &table.collation,
        ];
        Self(format!("t{}", parts.map(hex::encode).join("_")))
    }

    /// Returns the type of a variable, a parameter or a function's result.
    pub fn of_variable(column: &ColumnDefinition) -> Self {
        let table = table_of_variable(column);
        Self::of_column(&table, &table.columns[0])
    }

    /// Returns an expression with one `?`, whose value is in stored form.
    pub fn parameter(&self) -> String {
        format!("{TYPED}({}, ?)", self.0)
    }

    /// Returns an item of a select list that gives the expression in stored form.
    pub fn fitted(&self, expression: &str, how: Fitting) -> String {
        format!("{}({}, ({expression}))", how.function(), self.0)
    }
}

/// Returns a table whose first column has the type of a variable.
pub fn table_of_variable(column: &ColumnDefinition) -> Table {
    let (charset, collation) = Charset::default().resolved();
    let mut table = Table {
        columns: vec![column.clone()],
        charset,
        collation,
        ..Table::default()
    };
    table.set_forms();
    table
}

/// Returns a table whose first column has the type that a [`Declared`] has written as this word.
pub fn table_of_word(word: &str) -> Option<Table> {
    let parts = word.strip_prefix('t')?.split('_');
    let parts: Option<Vec<String>> = parts
        .map(|it| String::from_utf8(hex::decode(it).ok()?).ok())
        .collect();
    let [
        name,
        kind,
        mark,
        flags,
        own_charset,
        own_collation,
        charset,
        collation,
    ] = <[String; 8]>::try_from(parts?).ok()?;
    let column = ColumnDefinition {
        charset: Some(own_charset).filter(|it| !it.is_empty()),
        collation: Some(own_collation).filter(|it| !it.is_empty()),
        form: Form::of_declared(&format!("type {mark}")),
        checks_json: flags.contains('j'),
        counts_spaces: flags.contains('s'),
        stored_binary: flags.contains(['b', 'n']).then(|| flags.contains('b')),
        ..ColumnDefinition::new(&name, column_type(&kind)?)
    };
    let mut table = Table {
        charset,
        collation,
        ..Table::default()
    };
    if column.form != Form::Plain
        && discriminant(&column.form) != discriminant(&table.current_form(&column))
    {
        return None;
    }
    table.columns.push(column);
    if flags.contains('1') {
        // A blob in plain form makes it a table of version 1.
        table
            .columns
            .push(ColumnDefinition::new("", ColumnType::new("blob")));
    }
    Some(table)
}

fn column_type(text: &str) -> Option<ColumnType> {
    /// Of `decimal(9,2) unsigned zerofill`. Only ENUM and SET have more, and no type is nested in them.
    const TOKENS_MAX: usize = 8;
    let tokens = parsing::tokens(text).ok()?;
    let has_members = parsing::is(&tokens, 0, "ENUM") || parsing::is(&tokens, 0, "SET");
    let is_syntax = |it: &&TokenWithSpan| {
        !(has_members && matches!(it.token, Token::SingleQuotedString(_) | Token::Comma))
    };
    if tokens.iter().filter(is_syntax).count() > TOKENS_MAX {
        return None;
    }
    let data = parsing::parser(tokens, Modes::DEFAULT)
        .parse_data_type()
        .ok()?;
    let kind = ColumnType::read(&data).ok()?;
    let sizes = match kind.word {
        "bit" => 1..=64,
        _ if kind.class().is_time() => 0..=6,
        _ if kind.class().is_number() => 0..=255,
        _ => 0..=u64::from(u32::MAX),
    };
    let is_possible =
        kind.size.is_none_or(|it| sizes.contains(&it)) && kind.scale <= kind.size.min(Some(30));
    is_possible.then_some(kind)
}

/// Returns the refusal of a write that calls a stored function, and so has to take its rows one by one.
pub fn call_in_write() -> MysqlError {
    MysqlError::unsupported(
        "a stored function in this statement (assign its result to a variable first)",
    )
}

/// Returns true for that refusal.
pub fn is_call_in_write(error: &MysqlError) -> bool {
    *error == call_in_write()
}
