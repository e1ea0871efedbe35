//! A table's columns with all that its text says of them, for protocols that describe tables in words of
//! their own.

use turso_parser::ast::{
    AlterTableBody, ColumnConstraint, ColumnDefinition, CreateTableBody, Expr, Literal,
    SortedColumn, Stmt, Type, TypeSize, UnaryOperator,
};

use crate::error::Result;
use crate::shape::{TableShape, parse_one, shape_of};

/// A column as CREATE TABLE declares it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DeclaredColumn {
    /// Its name.
    pub name: String,
    /// Its type, without quotes; empty where none is given.
    pub declared: String,
    /// NULL is refused.
    pub not_null: bool,
    /// A constant as text, without quotes.
    pub default: Option<String>,
    /// Texts compare by bytes.
    pub is_binary: bool,
}

/// The columns of a CREATE TABLE, and its shape. Nothing for other statements.
pub fn declared_columns(sql: &str) -> Result<Option<(TableShape, Vec<DeclaredColumn>)>> {
    Ok(declared_table(sql)?.map(|table| (table.shape, table.columns)))
}

/// A table as CREATE TABLE declares it.
#[derive(Debug, Clone)]
pub struct DeclaredTable {
    /// Its shape.
    pub shape: TableShape,
    /// Its columns.
    pub columns: Vec<DeclaredColumn>,
    /// The names of those that have `COLLATE RTRIM`.
    pub trimming: Vec<String>,
}

/// The table of a CREATE TABLE. Nothing for other statements.
pub fn declared_table(sql: &str) -> Result<Option<DeclaredTable>> {
    let Stmt::CreateTable { tbl_name, body, .. } = parse_one(sql)? else {
        return Ok(None);
    };
    let CreateTableBody::ColumnsAndConstraints { columns, .. } = &body else {
        return Ok(None);
    };
    let trimming = columns.iter().filter(|column| trims(column));
    let columns = columns.iter().map(|column| {
        let declared = column.col_type.as_ref().map(type_text);
        let mut found = DeclaredColumn {
            name: column.col_name.as_str().to_owned(),
            declared: declared.unwrap_or_default().replace('"', ""),
            is_binary: true,
            ..DeclaredColumn::default()
        };
        for constraint in &column.constraints {
            match &constraint.constraint {
                ColumnConstraint::NotNull { nullable, .. } => found.not_null = !nullable,
                ColumnConstraint::Default(value) => found.default = constant(value),
                ColumnConstraint::Collate { collation_name } => {
                    found.is_binary = !collation_name.as_str().eq_ignore_ascii_case("NOCASE");
                }
                _ => {}
            }
        }
        found
    });
    Ok(Some(DeclaredTable {
        shape: shape_of(tbl_name.name.as_str(), &body)?,
        columns: columns.collect(),
        trimming: trimming.map(|it| it.col_name.as_str().to_owned()).collect(),
    }))
}

/// The columns of a CREATE TABLE or an ADD COLUMN.
pub fn added_by(statement: &Stmt) -> &[ColumnDefinition] {
    match statement {
        Stmt::CreateTable {
            body: CreateTableBody::ColumnsAndConstraints { columns, .. },
            ..
        } => columns,
        Stmt::AlterTable(alter) => match &alter.body {
            AlterTableBody::AddColumn(column) => std::slice::from_ref(column),
            _ => &[],
        },
        _ => &[],
    }
}

/// True for a column with `COLLATE RTRIM`.
pub fn trims(column: &ColumnDefinition) -> bool {
    column.constraints.iter().any(|it| match &it.constraint {
        ColumnConstraint::Collate {
            collation_name: name,
        } => name.as_str().eq_ignore_ascii_case("RTRIM"),
        _ => false,
    })
}

/// An index as CREATE INDEX declares it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeclaredIndex {
    /// UNIQUE
    pub is_unique: bool,
    /// Its columns.
    pub columns: Vec<String>,
    /// What stands behind WHERE.
    pub condition: Option<String>,
    /// The constant of a [marker of a default](crate::markers::default), as [`DeclaredColumn::default`] has it.
    pub default: Option<Option<String>>,
}

/// The index of a CREATE INDEX, if it has only columns, in ascending order and with their own collations.
pub fn declared_index(sql: &str) -> Option<DeclaredIndex> {
    let statement = parse_one(sql).ok()?;
    let default = crate::markers::default(&statement).map(|(_, value)| constant(&value));
    let Stmt::CreateIndex {
        unique,
        columns,
        where_clause,
        ..
    } = statement
    else {
        return None;
    };
    let name = |part: &SortedColumn| column_name(&part.expr).filter(|_| part.order.is_none());
    Some(DeclaredIndex {
        is_unique: unique,
        columns: columns.iter().map(name).collect::<Option<_>>()?,
        condition: where_clause.map(|condition| condition.to_string()),
        default,
    })
}

/// Of an index of all rows: whether it is UNIQUE, and for each term its column, or the text of its expression.
pub fn index_terms(sql: &str) -> Option<(bool, Vec<String>)> {
    let Stmt::CreateIndex {
        unique,
        columns,
        where_clause: None,
        ..
    } = parse_one(sql).ok()?
    else {
        return None;
    };
    let terms = columns.iter().map(|term| {
        let bare = match &*term.expr {
            Expr::Collate(inner, _) => inner,
            other => other,
        };
        column_name(bare).unwrap_or_else(|| bare.to_string())
    });
    Some((unique, terms.collect()))
}

/// Returns whether a term of a CREATE INDEX has a COLLATE clause.
pub fn names_collation(sql: &str) -> bool {
    matches!(parse_one(sql), Ok(Stmt::CreateIndex { columns, .. })
        if columns.iter().any(|term| matches!(*term.expr, Expr::Collate(..))))
}

pub(super) fn column_name(expr: &Expr) -> Option<String> {
    match expr {
        Expr::Id(name) | Expr::Name(name) => Some(name.as_str().to_owned()),
        _ => None,
    }
}

fn type_text(kind: &Type) -> String {
    let name = &kind.name;
    let number = |size: &Expr| constant(size).unwrap_or_default();
    match &kind.size {
        None => name.clone(),
        Some(TypeSize::MaxSize(size)) => format!("{name}({})", number(size)),
        Some(TypeSize::TypeSize(size, scale)) => {
            format!("{name}({},{})", number(size), number(scale))
        }
    }
}

pub(super) fn constant(value: &Expr) -> Option<String> {
    match value {
        Expr::Literal(Literal::String(text)) => {
            let inner = text.strip_prefix('\'')?.strip_suffix('\'')?;
            Some(inner.replace("''", "'"))
        }
        Expr::Literal(Literal::Numeric(number)) => Some(number.clone()),
        Expr::Literal(Literal::CurrentTimestamp) => Some("CURRENT_TIMESTAMP".into()),
        Expr::Cast {
            expr,
            type_name: Some(kind),
        } if kind.name.eq_ignore_ascii_case("TEXT") => match &**expr {
            Expr::Literal(Literal::Blob(digits)) => text_of_blob(digits),
            _ => None,
        },
        Expr::Unary(UnaryOperator::Negative, inner) => Some(format!("-{}", constant(inner)?)),
        Expr::Parenthesized(inner) => match inner.as_slice() {
            [one] => constant(one),
            _ => None,
        },
        _ => None,
    }
}

/// `CAST(x'6100' AS TEXT)` is how a schema says a text with a NUL.
fn text_of_blob(literal: &str) -> Option<String> {
    let digits = literal.trim_matches(['x', 'X', '\'']);
    String::from_utf8(hex::decode(digits).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_says_its_type_its_default_and_whether_case_counts() {
        let sql = "CREATE TABLE t (id INTEGER PRIMARY KEY, name \"varchar(20)\" COLLATE NOCASE \
                   NOT NULL DEFAULT 'it''s', n NUMERIC(10,2) DEFAULT -1)";
        let (shape, columns) = declared_columns(sql).unwrap().expect("a table");
        assert_eq!(shape.integer_primary_key, Some(0));
        let said: Vec<_> = columns
            .iter()
            .map(|c| {
                (
                    c.declared.as_str(),
                    c.default.as_deref(),
                    c.not_null,
                    c.is_binary,
                )
            })
            .collect();
        assert_eq!(said[0], ("INTEGER", None, false, true));
        assert_eq!(said[1], ("varchar(20)", Some("it's"), true, false));
        assert_eq!(said[2].1, Some("-1"));
    }
}
