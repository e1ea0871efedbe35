//! A column as MySQL knows it.

use sqlparser::ast::{ColumnOption, Expr, Ident, Value as Literal};

use super::super::column_type::{Class, ColumnType};
use super::super::keys::{Check, ForeignKey, KeyKind};
use super::super::types::MysqlError;
use super::collation::listed_name;
use super::{Form, bare, same, word_of};

/// A column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ColumnDefinition {
    /// Its name.
    pub name: String,
    /// Its type.
    pub kind: ColumnType,
    /// NULL may be stored.
    pub nullable: bool,
    /// What an INSERT without it stores.
    pub default: Option<DefaultValue>,
    /// Numbered by the table.
    pub auto_increment: bool,
    /// `ON UPDATE CURRENT_TIMESTAMP`
    pub on_update_now: bool,
    /// `COLLATE`, where it is not the table's.
    pub collation: Option<String>,
    /// `CHARACTER SET`, where it is not the table's.
    pub charset: Option<String>,
    /// `COMMENT`
    pub comment: String,
    /// `CHECK (json_valid(column))`, by which MariaDB's dumps say JSON.
    pub checks_json: bool,
    /// The CHECK constraints of the table among whose columns it is the first.
    pub checks: Vec<Check>,
    /// Whether the engine's column counts case, where that is not what the collation's name says. Earlier
    /// releases knew fewer names, and the indexes that they made decide how their columns compare.
    pub stored_binary: Option<bool>,
    /// The engine's column lacks the `COLLATE RTRIM` that a `_bin` collation may ask for (ADR 332).
    pub counts_spaces: bool,
    /// The engine's column has NOCASE, although its collation contradicts that (ADR 332).
    pub keeps_nocase: bool,
    /// A date or a datetime whose default in the engine's schema is not in the form of the column.
    pub unconverted: Option<Unconverted>,
    /// How its values are stored.
    pub form: Form,
    /// `GENERATED ALWAYS AS`
    pub generated: Option<Generated>,
    /// The column is `INVISIBLE`, so `*` omits it.
    pub is_invisible: bool,
    /// The engine has it with a type that a MySQL client did not write.
    pub is_of_other_client: bool,
    /// Another client made it NOT NULL without a default, so the engine has none either.
    pub lacks_default: bool,
    /// In a table's first column: the CHECK constraints that other clients wrote, in SQLite's SQL, with their names.
    pub sqlite_checks: Vec<(String, String)>,
}

/// How a column is computed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Generated {
    /// In MySQL's SQL. Columns stand in backquotes, and nothing else does.
    pub expression: String,
    /// It was declared STORED or PERSISTENT.
    pub is_stored: bool,
}

/// A default that rows may hold as it was declared: earlier releases and other clients do not convert it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unconverted {
    /// As it is stored: `0`.
    pub written: String,
    /// In the form of the column: `0000-00-00 00:00:00`.
    pub meant: String,
}

/// A column's default.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DefaultValue {
    /// A constant, as text.
    Text(String),
    /// A hexadecimal constant. Once it is checked, only bytes that are not UTF-8.
    Bytes(Vec<u8>),
    /// The time of the statement.
    Now,
    /// Any other expression.
    Computed(Generated),
}

/// A key that a column's options ask for, or a reference.
type ColumnKey = (KeyKind, Option<ForeignKey>);

impl ColumnDefinition {
    /// A column that may be NULL and has no default.
    pub fn new(name: &str, kind: ColumnType) -> Self {
        Self {
            name: name.to_owned(),
            kind,
            nullable: true,
            default: None,
            auto_increment: false,
            on_update_now: false,
            collation: None,
            charset: None,
            comment: String::new(),
            checks_json: false,
            checks: Vec::new(),
            stored_binary: None,
            counts_spaces: false,
            keeps_nocase: false,
            unconverted: None,
            form: Form::Plain,
            generated: None,
            is_invisible: false,
            is_of_other_client: false,
            lacks_default: false,
            sqlite_checks: Vec::new(),
        }
    }

    /// True for the column that holds the expression of a key. Such columns come last.
    pub fn is_hidden(&self) -> bool {
        self.generated.is_some() && self.name.starts_with(super::HIDDEN)
    }

    fn serial(name: &str) -> Self {
        let kind = ColumnType {
            unsigned: true,
            ..ColumnType::new("bigint")
        };
        Self {
            nullable: false,
            auto_increment: true,
            ..Self::new(name, kind)
        }
    }

    /// Reads a column, and the keys in its options.
    pub fn read<'o>(
        name: &Ident,
        data: &sqlparser::ast::DataType,
        options: impl Iterator<Item = &'o ColumnOption>,
    ) -> Result<(Self, Vec<ColumnKey>), MysqlError> {
        let (mut column, mut keys) = match same(&data.to_string(), "SERIAL") {
            true => (Self::serial(&name.value), vec![(KeyKind::Unique, None)]),
            false => (Self::new(&name.value, ColumnType::read(data)?), Vec::new()),
        };
        for option in options {
            match option {
                ColumnOption::PrimaryKey(_) => keys.push((KeyKind::Primary, None)),
                ColumnOption::Unique(_) => keys.push((KeyKind::Unique, None)),
                // MySQL reads REFERENCES behind a column, and forgets it.
                ColumnOption::ForeignKey(_) => {}
                other => column.option(other)?,
            }
        }
        Ok((column, keys))
    }

    fn option(&mut self, option: &ColumnOption) -> Result<(), MysqlError> {
        match option {
            ColumnOption::Null => self.nullable = true,
            ColumnOption::NotNull => self.nullable = false,
            ColumnOption::Default(value) => self.default = self.declared_default(value)?,
            ColumnOption::OnUpdate(value)
                if default_value(value) == Ok(Some(DefaultValue::Now)) =>
            {
                self.on_update_now = true;
            }
            ColumnOption::Comment(text) => self.comment.clone_from(text),
            ColumnOption::Collation(name) => {
                self.collation = Some(listed_name(&bare(name)));
            }
            ColumnOption::CharacterSet(name) => {
                self.charset = Some(listed_name(&bare(name)));
            }
            ColumnOption::DialectSpecific(tokens)
                if (tokens.iter()).all(|token| same(&token.to_string(), "AUTO_INCREMENT")) =>
            {
                (self.auto_increment, self.nullable) = (true, false);
            }
            _ if let Some(generated) = Generated::of_option(option) => {
                self.generated = Some(generated);
            }
            ColumnOption::Check(check) if asks_for_json(&check.expr, &self.name) => {
                self.checks_json = true;
            }
            ColumnOption::Check(check) => self.checks.push(Check::read(check)?),
            ColumnOption::Srid(number)
                if self.kind.is_spatial()
                    && let Ok(srid) = number.to_string().parse::<u32>() =>
            {
                self.kind.srid = Some(srid);
            }
            ColumnOption::Invisible => self.is_invisible = true,
            ColumnOption::DialectSpecific(tokens)
                if tokens.iter().all(|it| it.to_string() == "VISIBLE") =>
            {
                self.is_invisible = false;
            }
            _ => return Err(MysqlError::unsupported("this option of a column")),
        }
        Ok(())
    }

    /// The zero of its type: what NULL becomes where it is not allowed, and is no error.
    pub fn implicit_default(&self) -> &'static str {
        match (self.kind.class(), self.kind.word) {
            (Class::Integer | Class::Decimal | Class::Double, _) => "0",
            (Class::Date, _) => "0000-00-00",
            (Class::Time, _) => "00:00:00",
            (Class::Moment, _) => "0000-00-00 00:00:00",
            (Class::Json, _) => "null",
            _ => "",
        }
    }

    pub(crate) fn now(&self) -> String {
        match self.kind.size {
            Some(digits)
                if digits > 0 && matches!(self.kind.class(), Class::Moment | Class::Time) =>
            {
                format!("CURRENT_TIMESTAMP({digits})")
            }
            _ => "CURRENT_TIMESTAMP".into(),
        }
    }
}

/// `json_valid(column)`
fn asks_for_json(check: &Expr, column: &str) -> bool {
    let text = check.to_string().replace('`', "");
    same(&text, &format!("json_valid({column})"))
}

/// The bytes of `0x41` or `x'41'`.
pub fn hex_bytes(literal: &Literal) -> Option<Vec<u8>> {
    let Literal::HexStringLiteral(digits) = literal else {
        return None;
    };
    let digits = digits.strip_prefix("0x").unwrap_or(digits);
    hex::decode("0".repeat(digits.len() % 2) + digits).ok()
}

/// Bytes as a constant, in MySQL's SQL and in the engine's.
pub fn hex_literal(bytes: &[u8]) -> String {
    format!("x'{}'", hex::encode(bytes))
}

/// What stands behind DEFAULT; nothing for NULL.
pub fn default_value(value: &Expr) -> Result<Option<DefaultValue>, MysqlError> {
    let is_now = |name: &str| {
        ["CURRENT_TIMESTAMP", "NOW", "LOCALTIME", "LOCALTIMESTAMP"]
            .iter()
            .any(|known| same(known, name))
    };
    match value {
        Expr::Value(literal) if matches!(literal.value, Literal::Null) => Ok(None),
        Expr::Function(function) if is_now(&bare(&function.name)) => Ok(Some(DefaultValue::Now)),
        Expr::Identifier(name) if is_now(&name.value) => Ok(Some(DefaultValue::Now)),
        Expr::Nested(inner) => match &**inner {
            Expr::Identifier(name) if !is_now(&name.value) && name.quote_style != Some('"') => {
                Err(MysqlError::unsupported("a column as DEFAULT"))
            }
            inner => default_value(inner),
        },
        Expr::Value(literal) if matches!(literal.value, Literal::HexStringLiteral(_)) => {
            let bytes = hex_bytes(&literal.value).map(DefaultValue::Bytes);
            bytes
                .map(Some)
                .ok_or_else(|| MysqlError::unsupported("this constant"))
        }
        Expr::TypedString(typed) => default_value(&Expr::Value(typed.value.clone())),
        Expr::Prefixed { prefix, value } if same(&prefix.value, "_binary") => default_value(value),
        other => word_of(other)
            .map(|text| Some(DefaultValue::Text(text)))
            .ok_or_else(|| MysqlError::unsupported("an expression as DEFAULT without parentheses")),
    }
}
