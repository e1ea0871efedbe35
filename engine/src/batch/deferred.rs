//! Keeps the indexes out of a copy while batches are applied to it, so that no index can fail a restore (ADR 431).
//!
//! A schema statement that concerns such an index meets a stand-in: the same index under a condition that no row
//! meets. So the engine itself renames and drops them, and their texts stay those of the source.

use turso_parser::ast::{Expr, Literal, Operator, Stmt};

use crate::adapter::Connection;
use crate::ddl::parse_one;
use crate::error::Result;
use crate::names;
use crate::schema::texts::{self, Object};
use crate::stored_text::carried;

/// The indexes that a copy should have, and lacks.
#[derive(Default)]
pub struct Deferred(pub(crate) Vec<Object>);

impl Deferred {
    /// Drops the indexes that clients have made with CREATE INDEX.
    pub(crate) fn begin(connection: &mut Connection) -> Result<Self> {
        take(connection).map(Self)
    }

    /// Runs a schema statement if it may concern these indexes, and returns whether it did.
    pub(crate) fn run(
        &mut self,
        connection: &mut Connection,
        sql: &str,
        statement: &Stmt,
    ) -> Result<bool> {
        let (name, creates) = match statement {
            Stmt::CreateIndex { idx_name, .. } if is_deferred(statement) => (idx_name, true),
            Stmt::AlterTable(alter) => (&alter.name, false),
            Stmt::DropIndex { idx_name: name, .. }
            | Stmt::DropTable { tbl_name: name, .. }
            | Stmt::Reindex { name: Some(name) } => (name, false),
            _ => return Ok(false),
        };
        let name = name.name.as_str();
        let (met, others): (Vec<_>, Vec<_>) = std::mem::take(&mut self.0)
            .into_iter()
            .partition(|it| names::same(&it.name, name) || names::same(&it.table, name));
        self.0 = others;
        for index in &met {
            connection.execute(&stand_in(&index.sql)?, &[])?;
        }
        match creates {
            true => texts::run(connection, &stand_in(sql)?)?,
            false => texts::run(connection, sql)?,
        }
        crate::log::meta::note_marker(connection, sql)?;
        for mut index in take(connection)? {
            if creates || met.iter().any(|it| it.name == index.name) {
                index.sql = original(&index.sql)?;
            }
            if creates && met.is_empty() {
                texts::declare(
                    connection,
                    "index",
                    &index.name,
                    &index.sql,
                    &carried::declared(sql),
                )?;
            }
            self.0.push(index);
        }
        Ok(true)
    }
}

fn is_deferred(statement: &Stmt) -> bool {
    matches!(statement, Stmt::CreateIndex { idx_name, tbl_name, using: None, .. }
        if names::is_user(tbl_name.as_str()) && !names::is_auxiliary(idx_name.name.as_str()))
}

fn take(connection: &mut Connection) -> Result<Vec<Object>> {
    let mut taken = Vec::new();
    for object in texts::objects(connection, None)? {
        if object.kind == "index" && is_deferred(&parse_one(&object.sql)?) {
            connection.execute(&format!("DROP INDEX {}", names::quote(&object.name)), &[])?;
            taken.push(object);
        }
    }
    Ok(taken)
}

fn stand_in(sql: &str) -> Result<String> {
    let never = Box::new(Expr::Literal(Literal::Numeric("0".to_owned())));
    with_condition(sql, |condition| {
        Some(match condition {
            Some(it) => Box::new(Expr::Binary(
                never,
                Operator::And,
                Box::new(Expr::Parenthesized(vec![it])),
            )),
            None => never,
        })
    })
}

fn original(stand_in: &str) -> Result<String> {
    with_condition(stand_in, |condition| match *condition? {
        Expr::Binary(_, _, right) => match *right {
            Expr::Parenthesized(mut inner) => inner.pop(),
            other => Some(Box::new(other)),
        },
        _ => None,
    })
}

fn with_condition(
    sql: &str,
    change: impl FnOnce(Option<Box<Expr>>) -> Option<Box<Expr>>,
) -> Result<String> {
    let mut statement = parse_one(sql)?;
    if let Stmt::CreateIndex { where_clause, .. } = &mut statement {
        *where_clause = change(where_clause.take());
    }
    Ok(statement.to_string())
}
