//! Which reads can be stopped at any moment.
//!
//! The engine looks at the time between two of its instructions. Functions, subqueries and comparisons with a pattern
//! can make a single one long, and views hide them, so a read with any of these is never run where others wait.
//! Nor is one of a listing such as `sqlite_schema`: to stop the queries inside it would end its transaction.
//! Plain aggregates take one row at a time, and a collation's key is made of a short parameter or read from an index.

use turso_parser::ast::*;

use super::schema_facts::SchemaFacts;
use super::walk::{self, Visitor};
use crate::error::Result;

/// True for a SELECT of columns from tables, or of their plain aggregates, with conditions that only compare.
pub(super) fn is_light(statement: &mut Stmt, facts: &SchemaFacts) -> bool {
    let Stmt::Select(select) = statement else {
        return false;
    };
    let is_simple = select.with.is_none() && select.body.compounds.is_empty();
    let is_filtered = match &mut select.body.select {
        OneSelect::Select {
            where_clause: Some(filter),
            ..
        } => {
            let mut search = Columns(false);
            walk::expr(filter, &mut search).is_ok() && search.0
        }
        _ => false,
    };
    let mut search = Search {
        facts,
        is_filtered,
        is_light: is_simple,
    };
    walk::parts_of_select(select, &mut search).is_ok() && search.is_light
}

struct Search<'a> {
    facts: &'a SchemaFacts,
    /// Its WHERE reads a column. Otherwise the engine counts all rows in one instruction.
    is_filtered: bool,
    is_light: bool,
}

/// Finds whether an expression reads a column.
struct Columns(bool);

impl Visitor for Columns {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.0 |= matches!(
            expr,
            Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..)
        );
        Ok(())
    }
}

impl Visitor for Search<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.is_light &= is_operator(expr)
            || is_key(expr)
            || (self.is_filtered && is_plain_aggregate(expr))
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

/// True for the key of a MySQL collation, of a parameter or of a column whose index holds it.
fn is_key(expr: &Expr) -> bool {
    let Expr::FunctionCall { name, args, .. } = expr else {
        return false;
    };
    match (name.as_str(), args.first().map(|it| &**it)) {
        ("mysql_key", Some(Expr::Variable(_))) => true,
        (name, _) => name == tidegate_sql::forms::KEY_FUNCTION,
    }
}

fn is_plain_aggregate(expr: &Expr) -> bool {
    const NAMES: [&str; 6] = ["avg", "count", "max", "min", "sum", "total"];
    let (Expr::FunctionCall {
        name, filter_over, ..
    }
    | Expr::FunctionCallStar { name, filter_over }) = expr
    else {
        return false;
    };
    filter_over.over_clause.is_none()
        && NAMES
            .iter()
            .any(|it| it.eq_ignore_ascii_case(name.as_str()))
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
            "SELECT count(*), max(a) FROM t WHERE id < ?",
            "SELECT id FROM t WHERE numeric_encode(a, 'm') = mysql_key(?1, 'm')",
            "SELECT _tidegate_arrow(a, coalesce(1, json(NULL))) FROM t",
        ] {
            assert!(is_light(sql), "{sql}");
        }
        for sql in [
            "SELECT hex(a) FROM t",
            "SELECT a FROM v",
            "SELECT count(*) FROM t",
            "SELECT count(*) FROM t WHERE 1",
            "SELECT sum(id) OVER () FROM t WHERE id < ?",
            "SELECT id FROM t ORDER BY mysql_key(a, 'm')",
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
