//! What a write says of its row, for the message of an error.

use turso_parser::ast::{Expr, InsertBody, Name, OneSelect, Set, Stmt, UpsertDo};

use crate::columns::constant;
use crate::shape::parse_one;
use crate::value::Value;

/// An INSERT, UPDATE or DELETE.
#[derive(Debug, Default)]
pub struct Write {
    /// Its table.
    pub table: String,
    /// It is a DELETE.
    pub deletes: bool,
    /// It is an UPDATE.
    pub updates: bool,
    /// The columns behind the SET of an UPDATE or an upsert.
    pub assigned: Vec<String>,
    /// The columns that it gives a single constant or parameter, with that value.
    pub values: Vec<(String, Value)>,
}

impl Write {
    /// Parses a statement with numbered parameters, which has passed the limits of the gate.
    pub fn of(sql: &str, parameters: &[Value]) -> Option<Self> {
        let given = |name: &Name, value: &Expr| {
            Some((name.as_str().to_owned(), value_of(value, parameters)?))
        };
        let mut write = Self::default();
        let table = match parse_one(sql).ok()? {
            Stmt::Delete { tbl_name, .. } => {
                write.deletes = true;
                tbl_name
            }
            Stmt::Update(update) => {
                write.updates = true;
                write.add_assigned(&update.sets);
                let sets = update.sets.iter();
                write
                    .values
                    .extend(sets.filter_map(|set| given(set.col_names.first()?, &set.expr)));
                update.tbl_name
            }
            Stmt::Insert {
                tbl_name,
                columns,
                body,
                ..
            } => {
                let mut upsert = match &body {
                    InsertBody::Select(_, upsert) => upsert.as_deref(),
                    InsertBody::DefaultValues => None,
                };
                while let Some(clause) = upsert {
                    if let UpsertDo::Set { sets, .. } = &clause.do_clause {
                        write.add_assigned(sets);
                    }
                    upsert = clause.next.as_deref();
                }
                if let InsertBody::Select(select, _) = &body
                    && let OneSelect::Values(rows) = &select.body.select
                    && let [row] = rows.as_slice()
                {
                    let both = columns.iter().zip(row);
                    write
                        .values
                        .extend(both.filter_map(|(name, value)| given(name, value)));
                }
                tbl_name
            }
            _ => return None,
        };
        write.table = table.name.as_str().to_owned();
        Some(write)
    }

    fn add_assigned(&mut self, sets: &[Set]) {
        let columns = sets.iter().flat_map(|set| &set.col_names);
        (self.assigned).extend(columns.map(|name| name.as_str().to_owned()));
    }
}

fn value_of(value: &Expr, parameters: &[Value]) -> Option<Value> {
    match value {
        Expr::Variable(variable) => parameters.get(variable.index.get() as usize - 1).cloned(),
        Expr::Cast { expr, .. } => value_of(expr, parameters),
        Expr::Literal(_) | Expr::Unary(..) => constant(value).map(Value::Text),
        _ => None,
    }
}
