//! The UNIQUE and CHECK constraints in a table's text, for the MySQL listener.

use turso_parser::ast::{ColumnConstraint, CreateTableBody, Expr, Name, Stmt, TableConstraint};

use crate::columns::column_name;
use crate::names;
use crate::shape::parse_one;

/// Of one table.
#[derive(Debug, Default)]
pub struct Constraints {
    /// The name, which may be empty, and the columns of each UNIQUE constraint.
    pub unique: Vec<(String, Vec<String>)>,
    /// The name, which may be empty, and the condition of each CHECK.
    pub checks: Vec<(String, String)>,
    /// The names of those that have an [exact condition](exact_condition).
    pub exact: Vec<String>,
    /// It has a generated column or a conflict clause, so an upsert of its own rows differs from an UPDATE.
    pub is_irregular: bool,
}

/// How the call of a MySQL function begins in a CHECK. Its name and its arguments follow. The result is NULL
/// unless a CASE around it asks one of the [`QUESTIONS`] in this way, and for C SQLite and earlier releases (ADR 310).
pub const CALL: &str = "printf(NULL, ";

/// The names, as literals, with whose [call](CALL) the listener's conditions begin.
pub const QUESTIONS: [&str; 2] = ["'mysql_exact_rules'", "'mysql_other_client'"];

/// A condition that is `exact` where MySQL's functions can be [called](CALL), and `portable` elsewhere.
pub fn exact_condition(exact: &str, portable: &str) -> String {
    format!("CASE WHEN {CALL}'mysql_exact_rules') THEN {exact} ELSE {portable} END")
}

impl Constraints {
    /// Those of a CREATE TABLE.
    pub fn read(sql: &str) -> Self {
        let mut found = Self::default();
        let Ok(Stmt::CreateTable {
            body:
                CreateTableBody::ColumnsAndConstraints {
                    columns,
                    constraints,
                    ..
                },
            ..
        }) = parse_one(sql)
        else {
            return found;
        };
        let text = |name: &Option<Name>| name.as_ref().map_or("", Name::as_str).to_owned();
        for column in &columns {
            for named in &column.constraints {
                found.of_column(
                    text(&named.name),
                    column.col_name.as_str(),
                    &named.constraint,
                );
            }
        }
        for named in &constraints {
            found.of_table(text(&named.name), &named.constraint);
        }
        found
    }

    fn of_column(&mut self, name: String, column: &str, constraint: &ColumnConstraint) {
        use ColumnConstraint as C;
        match constraint {
            C::Unique(clause) => {
                self.is_irregular |= clause.is_some();
                self.unique.push((name, vec![column.to_owned()]));
            }
            C::Check { expr, .. } => self.checks.push((name, expr.to_string())),
            C::Generated { .. }
            | C::PrimaryKey {
                conflict_clause: Some(_),
                ..
            }
            | C::NotNull {
                conflict_clause: Some(_),
                ..
            } => self.is_irregular = true,
            _ => {}
        }
    }

    fn of_table(&mut self, name: String, constraint: &TableConstraint) {
        use TableConstraint as C;
        match constraint {
            C::Unique {
                columns,
                conflict_clause,
            } => {
                self.is_irregular |= conflict_clause.is_some();
                let columns: Option<_> = columns.iter().map(|it| unique_column(&it.expr)).collect();
                self.unique.extend(columns.map(|columns| (name, columns)));
            }
            C::Check { expr, .. } if is_exact(expr) => self.exact.push(name),
            C::Check { expr, .. } => self.checks.push((name, expr.to_string())),
            C::PrimaryKey {
                conflict_clause, ..
            } => self.is_irregular |= conflict_clause.is_some(),
            C::ForeignKey { .. } => {}
        }
    }
}

/// Values that differ under another collation than NOCASE may be equal in their column.
fn unique_column(term: &Expr) -> Option<String> {
    match term {
        Expr::Collate(inner, name) if names::same(name.as_str(), "NOCASE") => column_name(inner),
        other => column_name(other),
    }
}

fn is_exact(condition: &Expr) -> bool {
    let Expr::Case {
        when_then_pairs, ..
    } = condition
    else {
        return false;
    };
    let first = when_then_pairs.first().map(|(when, _)| &**when);
    matches!(first, Some(Expr::FunctionCall { name, .. }) if name.as_str() == "printf")
}
