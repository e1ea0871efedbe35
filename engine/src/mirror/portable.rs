//! Definitions that every client reads alike. Their engines are older than the SQLite that writes a mirror: one definition
//! that they reject closes the whole file to them, and one that they misread gives wrong rows.

use tidegate_sql::shape::is_quoted_integer;
use turso_parser::ast::{
    ColumnConstraint, ColumnDefinition, CreateTableBody, Expr, NamedTableConstraint, SortOrder,
    SortedColumn, Stmt, TableConstraint,
};
use turso_parser::token::TokenType as T;

use crate::ddl::{fold, parse_one};
use crate::error::Result;
use crate::names;
use crate::stored_text::{unquoted, words};

/// Deterministic in libSQL, which is SQLite 3.45, and unchanged since. Its mathematical functions are not.
const FUNCTIONS: &str = "abs char coalesce concat date datetime glob hex ifnull instr json json_array json_array_length \
    json_extract json_object json_type json_valid julianday length like lower ltrim max min nullif quote replace round rtrim \
    strftime substr substring time trim typeof unicode unixepoch upper";

/// What the date functions have learned since.
const NEWER_FORMATS: [&str; 4] = ["%G", "%g", "%U", "%V"];
const NEWER_MODIFIERS: [&str; 2] = ["'floor'", "'ceiling'"];

/// One way to create a table.
#[derive(Debug, PartialEq, Eq)]
pub struct Definition {
    /// The statement.
    pub sql: String,
    /// The columns whose values it stores.
    pub columns: Vec<String>,
}

/// True if the clients compute it as the mirror's SQLite does.
pub(super) fn is_portable(expression: &Expr) -> bool {
    let sql = expression.to_string();
    let all = Vec::from_iter(words(&sql).map(|(kind, place)| (kind, &sql[place])));
    let is_known = |name| {
        FUNCTIONS
            .split(' ')
            .any(|it| names::same(it, &unquoted(name)))
    };
    let is_new = |text: &str| {
        NEWER_FORMATS.iter().any(|it| text.contains(it)) || NEWER_MODIFIERS.contains(&&*fold(text))
    };
    all.windows(2).all(|pair| match *pair {
        [(T::TK_ID | T::TK_IF, name), (T::TK_LP, _)] | [(T::TK_LIKE_KW, name), _] => is_known(name),
        [(T::TK_STRING, text), _] => !is_new(text),
        _ => true,
    })
}

/// The text of an index or a view, unless it must be omitted.
pub(super) fn other(sql: &str) -> Option<String> {
    let is_kept = match parse_one(sql) {
        Ok(Stmt::CreateIndex {
            columns,
            where_clause,
            ..
        }) => columns
            .iter()
            .map(|it| &it.expr)
            .chain(&where_clause)
            .all(|it| is_portable(it)),
        _ => true,
    };
    is_kept.then(|| with_plain_numbers(sql))
}

/// A table with only the expressions that `keeps` allows: other CHECKs go, and other generated columns become ordinary.
/// Its text stays as it was written if nothing has to change.
pub(super) fn table(sql: &str, keeps: fn(&Expr) -> bool) -> Result<Definition> {
    let written = parse_one(sql)?;
    let (mut statement, mut stored) = (written.clone(), Vec::new());
    if let Stmt::CreateTable {
        body:
            CreateTableBody::ColumnsAndConstraints {
                columns,
                constraints,
                ..
            },
        ..
    } = &mut statement
    {
        constraints.retain(
            |it| !matches!(&it.constraint, TableConstraint::Check { expr, .. } if !keeps(expr)),
        );
        drop_repeated_keys(columns, constraints);
        for column in columns {
            column.constraints.retain(|it| match &it.constraint {
                ColumnConstraint::Check { expr, .. } | ColumnConstraint::Generated { expr, .. } => {
                    keeps(expr)
                }
                _ => true,
            });
            if !column
                .constraints
                .iter()
                .any(|it| matches!(it.constraint, ColumnConstraint::Generated { .. }))
            {
                stored.push(column.col_name.as_str().to_owned());
            }
            respell_integer(column);
        }
    }
    let changed = (statement != written).then(|| statement.to_string());
    Ok(Definition {
        sql: with_plain_numbers(changed.as_deref().unwrap_or(sql)),
        columns: stored,
    })
}

/// In some spellings, Turso and SQLite disagree on whether a primary key is the row id.
fn respell_integer(column: &mut ColumnDefinition) {
    let is_descending = column.constraints.iter().any(|it| {
        matches!(
            it.constraint,
            ColumnConstraint::PrimaryKey {
                order: Some(SortOrder::Desc),
                ..
            }
        )
    });
    let is_integer = |name: &str| is_quoted_integer(name) || names::same(name, "INTEGER");
    let Some(kind) = column.col_type.as_mut().filter(|it| is_integer(&it.name)) else {
        return;
    };
    if kind.size.is_some() || is_descending {
        "INT".clone_into(&mut kind.name);
    } else if is_quoted_integer(&kind.name) {
        "INTEGER".clone_into(&mut kind.name);
    }
}

/// Turso panics at two keys of the same columns with different collations.
fn drop_repeated_keys(columns: &[ColumnDefinition], constraints: &mut Vec<NamedTableConstraint>) {
    let name = |column: &SortedColumn| match &*column.expr {
        Expr::Collate(inner, _) => fold(&unquoted(&inner.to_string())),
        plain => fold(&unquoted(&plain.to_string())),
    };
    let is_key = |column: &&ColumnDefinition| {
        column.constraints.iter().any(|it| {
            matches!(
                it.constraint,
                ColumnConstraint::PrimaryKey { .. } | ColumnConstraint::Unique(_)
            )
        })
    };
    let mut keys: std::collections::HashSet<_> = columns
        .iter()
        .filter(is_key)
        .map(|it| vec![fold(it.col_name.as_str())])
        .collect();
    for it in &*constraints {
        if let TableConstraint::PrimaryKey { columns, .. } = &it.constraint {
            keys.insert(columns.iter().map(name).collect());
        }
    }
    constraints.retain(|it| match &it.constraint {
        TableConstraint::Unique { columns, .. } => keys.insert(columns.iter().map(name).collect()),
        _ => true,
    });
}

/// `1_000` is a syntax error before SQLite 3.46.
fn with_plain_numbers(sql: &str) -> String {
    let (mut text, mut done) = (String::new(), 0);
    for (_, place) in words(sql).filter(|(kind, _)| matches!(kind, T::TK_INTEGER | T::TK_FLOAT)) {
        text += &sql[std::mem::replace(&mut done, place.end)..place.start];
        text += &sql[place].replace('_', "");
    }
    text + &sql[done..]
}
