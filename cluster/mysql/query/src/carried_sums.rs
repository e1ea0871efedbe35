//! `INSERT … SELECT @s := SUM(n) … GROUP BY … ON DUPLICATE KEY UPDATE n = @s`, as Slurm sums up usage.
//!
//! The engine may select all rows before it writes one, so a variable cannot carry a value to the update. The update
//! reads `VALUES(n)` instead, and the groups move to a subquery.

use sqlparser::ast::{
    AssignmentTarget, BinaryOperator, Expr, GroupByExpr, Ident, Insert, OnInsert, Query,
    SelectItem, SetExpr, TableAlias, TableAliasColumnDef, TableFactor,
};
use sqlparser::tokenizer::Token;
use tidegate_mysql_schema::definition::{ColumnDefinition, bare};
use tidegate_mysql_schema::parsing;
use tidegate_sql::names;

use super::Translator;
use super::finding::{any_expression, has_group_by};
use super::variables::{uses, variable};

impl Translator<'_> {
    /// The statement to write in the place of such an INSERT into these columns of `table`. `None` for any other.
    pub fn with_carried_sums(
        &self,
        insert: &Insert,
        table: &str,
        columns: &[ColumnDefinition],
    ) -> Option<Insert> {
        let source = insert.source.as_deref()?;
        if !groups_another_table(source, table) || !uses(source) {
            return None;
        }
        let (query, assigned) = over_groups(source)?;
        let mut insert = insert.clone();
        insert.source = Some(Box::new(query));
        let Some(OnInsert::DuplicateKeyUpdate(sets)) = &mut insert.on else {
            return None;
        };
        for set in sets.iter_mut().filter(|set| uses(&set.value)) {
            let (number, _) = variable(&set.value)?;
            let column = columns.get(assigned.iter().rposition(|it| *it == Some(number))?)?;
            // Another column could keep digits that this one loses.
            let is_same = matches!(&set.target, AssignmentTarget::ColumnName(name) if names::same(&bare(name), &column.name));
            if !is_same || column.auto_increment {
                return None;
            }
            let call = vec![
                Token::make_keyword("VALUES"),
                Token::LParen,
                Token::make_word(&column.name, Some('`')),
                Token::RParen,
            ];
            set.value = parsing::expression(call, self.context.modes).ok()?;
        }
        Some(insert)
    }
}

/// If a query sorts or filters its groups, or reads the written table, MySQL may assign all values before it writes.
fn groups_another_table(query: &Query, table: &str) -> bool {
    let SetExpr::Select(select) = &*query.body else {
        return false;
    };
    let [from] = select.from.as_slice() else {
        return false;
    };
    has_group_by(select)
        && from.joins.is_empty()
        && matches!(&from.relation, TableFactor::Table { name, .. } if !bare(name).eq_ignore_ascii_case(table))
        && select.having.is_none()
        && select.distinct.is_none()
        && select.select_modifiers.is_none()
        && query.with.is_none()
        && query.order_by.is_none()
        && query.limit_clause.is_none()
        && query.locks.is_empty()
        && !any_expression(query, &|expr, queries| {
            queries > 1 || matches!(expr, Expr::Function(call) if call.over.is_some())
        })
}

/// A query that only assigns, over a subquery that does the rest. Also returns the variable that each column assigns.
fn over_groups(query: &Query) -> Option<(Query, Vec<Option<usize>>)> {
    let (mut whole, mut groups) = (query.clone(), query.clone());
    let (SetExpr::Select(outer), SetExpr::Select(inner)) = (&mut *whole.body, &mut *groups.body)
    else {
        return None;
    };
    let (mut assigned, mut columns) = (Vec::new(), Vec::new());
    outer.projection.clear();
    for (at, item) in inner.projection.iter_mut().enumerate() {
        let (SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. }) = item else {
            return None;
        };
        let name = format!("_{at}");
        let mut selected = Expr::Identifier(Ident::new(name.as_str()));
        if let Expr::Nested(nested) = expr
            && let Expr::BinaryOp {
                left,
                op: BinaryOperator::Assignment,
                right,
            } = &mut **nested
        {
            assigned.push(Some(variable(left)?.0));
            let value = std::mem::replace(&mut **right, selected);
            selected = std::mem::replace(expr, value);
        } else {
            assigned.push(None);
        }
        outer.projection.push(SelectItem::UnnamedExpr(selected));
        columns.push(TableAliasColumnDef::from_name(name));
    }
    if uses(&groups) {
        return None;
    }
    outer.selection = None;
    outer.group_by = GroupByExpr::Expressions(Vec::new(), Vec::new());
    outer.from.first_mut()?.relation = TableFactor::Derived {
        lateral: false,
        subquery: Box::new(groups),
        alias: Some(TableAlias {
            explicit: true,
            name: Ident::new("mysql_groups"),
            columns,
            at: None,
        }),
        sample: None,
    };
    Some((whole, assigned))
}
