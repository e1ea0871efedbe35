//! ALTER COLUMN of a column that is PRIMARY KEY or UNIQUE.
//!
//! The new definition has to repeat these words, but the parser accepts them in no ALTER TABLE.

use turso_parser::ast::{AlterTableBody, CreateTableBody, Stmt};
use turso_parser::token::TokenType;

use crate::parsing::parse;
use crate::stored_text::{carried, splice, words};

/// The statement up to the column's name, which carries the client's text. `None` for any other text.
pub(super) fn shortened(sql: &str) -> Option<String> {
    if words(sql).next()?.0 != TokenType::TK_ALTER
        || words(sql).any(|it| it.0 == TokenType::TK_VARIABLE)
    {
        return None;
    }
    let place = splice::new_definition(sql)?;
    let definition = &sql[place.clone()];
    let head = &sql[..place.start + words(definition).next()?.1.end];
    let alters_column = matches!(parse(head).ok()?, Stmt::AlterTable(it) if matches!(it.body, AlterTableBody::AlterColumn { .. }));
    let is_one_column = matches!(
        parse(&format!("CREATE TABLE t ({definition})")).ok()?,
        Stmt::CreateTable { body: CreateTableBody::ColumnsAndConstraints { columns, constraints, .. }, .. }
            if columns.len() == 1 && constraints.is_empty()
    );
    (alters_column && is_one_column).then(|| carried::with_declared(head, sql))
}
