//! Which reads can be stopped at any moment.
//!
//! The engine looks at the time between two of its instructions. Functions, subqueries and comparisons with a pattern
//! can make a single one long, and views hide them, so a read with any of these is never run where others wait.
//! Nor is one of a listing such as `sqlite_schema`: to stop the queries inside it would end its transaction.

use turso_parser::ast::*;

use super::schema_facts::SchemaFacts;
use super::walk::{self, Visitor};
use crate::error::Result;

/// True for a SELECT of columns from tables, with conditions that only compare.
pub(super) fn is_light(statement: &mut Stmt, facts: &SchemaFacts) -> bool {
    let Stmt::Select(select) = statement else {
        return false;
    };
    let is_simple = select.with.is_none() && select.body.compounds.is_empty();
    let mut search = Search {
        facts,
        is_light: is_simple,
    };
    walk::parts_of_select(select, &mut search).is_ok() && search.is_light
}

struct Search<'a> {
    facts: &'a SchemaFacts,
    is_light: bool,
}

impl Visitor for Search<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.is_light &= is_operator(expr)
            || matches!(
                expr,
                Expr::Between { .. }
                    | Expr::Binary(..)
                    | Expr::Collate(..)
                    | Expr::DoublyQualified(..)
                    | Expr::Id(_)
                    | Expr::InList { .. }
                    | Expr::IsNull(_)
                    | Expr::Literal(_)
                    | Expr::Name(_)
                    | Expr::NotNull(_)
                    | Expr::Parenthesized(_)
                    | Expr::Qualified(..)
                    | Expr::Unary(..)
                    | Expr::Variable(_)
            );
        Ok(())
    }

    fn select(&mut self, _select: &mut Select) -> Result<()> {
        self.is_light = false;
        Ok(())
    }

    fn from(
        &mut self,
        from: &mut FromClause,
        _filter: Option<&mut Option<Box<Expr>>>,
    ) -> Result<()> {
        for source in walk::sources(from) {
            self.is_light &= match source {
                SelectTable::Table(name, ..) => {
                    let name = name.name.as_str();
                    self.facts.table(name).is_some()
                        && !self.facts.is_view(name)
                        && self.facts.search_table(name).is_none()
                }
                _ => false,
            };
        }
        Ok(())
    }
}

/// True for the calls that the workarounds write for an operator.
fn is_operator(expr: &Expr) -> bool {
    let Expr::FunctionCall { name, args, .. } = expr else {
        return false;
    };
    match name.as_str() {
        "json" => args
            .iter()
            .all(|arg| matches!(**arg, Expr::Literal(Literal::Null))),
        name => name == "coalesce" || tidegate_sql::builtins::OPERATORS.contains(&name),
    }
}

#[cfg(test)]
mod tests {
    use super::super::parse;
    use super::*;

    #[test]
    fn reads_that_cannot_be_stopped_at_any_moment_are_not_light() {
        let texts = [
            ("t", "CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT)"),
            ("v", "CREATE VIEW v AS SELECT hex(a) AS a FROM t"),
        ];
        let facts = SchemaFacts::from_texts(texts.map(|(n, t)| (n.to_owned(), t.to_owned())));
        let is_light = |sql: &str| is_light(&mut parse(sql).unwrap(), &facts);
        for sql in [
            "SELECT a FROM t WHERE id = ?",
            "SELECT * FROM t AS x JOIN t USING (id) WHERE x.a IN ('a', ?2) ORDER BY a LIMIT 10",
            "SELECT -1",
            "SELECT _tidegate_arrow(a, coalesce(1, json(NULL))) FROM t",
        ] {
            assert!(is_light(sql), "{sql}");
        }
        for sql in [
            "SELECT hex(a) FROM t",
            "SELECT a FROM v",
            "SELECT name FROM _tidegate_list_schema",
            "SELECT a FROM t WHERE a LIKE ?",
            "SELECT a FROM t WHERE id = (SELECT 1)",
            "SELECT a FROM (SELECT a FROM t)",
            "SELECT a FROM t UNION SELECT a FROM t",
            "WITH w AS (SELECT 1) SELECT * FROM w",
            "SELECT value FROM json_each(?)",
            "SELECT a FROM t ORDER BY hex(a)",
            "DELETE FROM t",
        ] {
            assert!(!is_light(sql), "{sql}");
        }
    }
}
