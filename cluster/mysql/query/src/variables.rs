//! `@x := value` in a query (ADR 211).
//!
//! The scanner numbers the variables that a statement assigns. The query runs between two SELECTs of a UNION ALL: the
//! first hands the engine their values, and the last gives them back to the session in a row of its own. The engine
//! computes a select list once for each row in the order in which it reads them, so only there may a variable carry
//! something from row to row.

use std::ops::ControlFlow;

use sqlparser::ast::{
    BinaryOperator, Expr, JoinConstraint, JoinOperator, LimitClause, OrderByKind, Query, Select,
    SelectItem, SetExpr, TableAlias, TableFactor, TableWithJoins, Value as Literal, Visit,
    WildcardAdditionalOptions, visit_expressions,
};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::Form;
use tidegate_mysql_schema::grammar::VARIABLE;
use tidegate_mysql_schema::role::Role;
use tidegate_mysql_schema::types::{MysqlError, Parameter};
use tidegate_sql::names;

use super::Translator;
use super::finding::{any_expression, has_group_by};
use super::scope::Variables;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Shape, Typed};
use super::value_type::Type;

/// The number of the variable that an expression is, and the parameter with its value.
pub(super) fn variable(expr: &Expr) -> Option<(usize, &Expr)> {
    let Expr::Prefixed { prefix, value } = expr else {
        return None;
    };
    let number: u8 = prefix.value.strip_prefix(VARIABLE)?.parse().ok()?;
    Some((number.into(), value))
}

/// True for an assignment, and for a variable that is assigned somewhere.
pub(super) fn is_variable(expr: &Expr) -> bool {
    match expr {
        Expr::BinaryOp { op, .. } => *op == BinaryOperator::Assignment,
        other => variable(other).is_some(),
    }
}

impl Translator<'_> {
    /// The query to write in the place of one that assigns variables.
    pub fn with_variables(&mut self, query: &Query) -> Result<Option<Query>, MysqlError> {
        if !uses(query) {
            return Ok(None);
        }
        let (mut query, mut initial) = (query.clone(), Vec::new());
        arrange(&mut query, &mut initial)?;
        self.begin_variables(initial)?;
        Ok(Some(query))
    }

    /// From here on variables can be used. `initial` has values that replace those of the session.
    pub fn begin_variables(&mut self, initial: Vec<(usize, Expr)>) -> Result<(), MysqlError> {
        let run = self.bind(Parameter::Uuid);
        let mut known = vec![None; usize::from(u8::MAX) + 1];
        for (number, value) in initial {
            let value = self.expression(&value)?;
            if known[number]
                .replace((self.held_by_variable(&value), type_of(&value)))
                .is_some()
            {
                return Err(refusal("twice in subqueries without FROM"));
            }
        }
        self.statement.variables = Some(Variables {
            head: self.drawn_by_engine(compose("{}, random()", &[&run])),
            known,
            carrying: Vec::new(),
            reads: Vec::new(),
            stored: Vec::new(),
            is_random: false,
        });
        Ok(())
    }

    /// An expression for which [`is_variable`] is true.
    pub(super) fn assigned_variable(&mut self, expr: &Expr) -> Result<Typed, MysqlError> {
        let (name, value) = match expr {
            Expr::BinaryOp { left, right, .. } => (&**left, Some(&**right)),
            name => (name, None),
        };
        let misplaced = || refusal("in this part of a statement (use SET)");
        let (number, before) = variable(name).ok_or_else(misplaced)?;
        let mut settled = self.statement.settled_variables.iter();
        if let Some((_, last)) = settled.find(|it| it.0 == number && value.is_none()) {
            return Ok(last.clone());
        }
        let reads = self
            .statement
            .variables
            .as_ref()
            .ok_or_else(misplaced)?
            .reads
            .len();
        let before = self.expression(before)?;
        let value = value.map(|value| self.expression(value)).transpose()?;
        // A variable holds `b'…'` as a string, and a BIT column as a number.
        let value = value.map(|value| match value.shape {
            Shape::Constant => value.with_bits_as_bytes(),
            _ => value,
        });
        let (first, new) = (
            self.held_by_variable(&before),
            value.as_ref().map(|it| self.held_by_variable(it)),
        );
        let is_new = !self.site.is_in_schema;
        let all = self.statement.variables.as_mut().ok_or_else(misplaced)?;
        let own = all.known[number].get_or_insert_with(|| (first, type_of(&before)));
        let Some((value, new)) = value.zip(new) else {
            all.reads.push(number);
            if is_new && own.1.class == Class::Decimal {
                return Ok(of_variable(
                    compose("mysql_variable({}, {}, 1)", &[&all.head, &number]),
                    own.1.scale(),
                ));
            }
            let sql = compose("mysql_variable({}, {})", &[&all.head, &number]);
            return Ok(Typed::of(sql, own.1.clone()));
        };
        own.1 = type_of(&value);
        let sql = compose("mysql_assign({}, {}, {})", &[&all.head, &number, &new]);
        if all.reads[reads..].contains(&number) {
            all.carrying.push(sql.clone());
        }
        Ok(match is_new && value.class == Class::Decimal {
            true => of_variable(sql, value.scale()),
            false => Typed::of(sql, value.computed()),
        }
        .over([&value]))
    }

    /// A DECIMAL goes into a variable with its own digits.
    fn held_by_variable(&self, value: &Typed) -> Sql {
        match value.class == Class::Decimal && !self.site.is_in_schema {
            true => compose("mysql_variable_digits({})", &[&value.as_digits()]),
            false => value.sql.clone(),
        }
    }

    /// The session's DECIMAL variable with these digits. Its type has the largest scale, which a condition does without.
    pub(super) fn decimal_variable(&mut self, digits: &Expr) -> Result<Typed, MysqlError> {
        let value = self.expression(digits)?;
        Ok(
            match value.class == Class::Decimal
                && !self.site.is_in_condition
                && !self.site.is_in_schema
            {
                true => of_variable(value.as_digits(), 30).with_magnitude(value.whole_digits()),
                false => value,
            },
        )
    }

    /// Returns the query between the SELECTs that pass its variables in and out, and the role of its step.
    pub(super) fn between_variables(
        &mut self,
        query: Sql,
        columns: usize,
    ) -> Result<(Sql, Option<Role>), MysqlError> {
        if self.statement.variables.is_none() {
            return Ok((query, None));
        }
        let (start, last) = self.end_variables(&query)?;
        let sql = compose(
            "SELECT {columns}, {variables} WHERE {} UNION ALL SELECT *, {variables} FROM ({}) \
             UNION ALL SELECT {columns}, {}",
            &[
                &nulls(columns),
                &nulls(last.len()),
                &start,
                &query,
                &last.joined(", "),
            ],
        );
        Ok((sql, Some(Role::Assigns)))
    }

    /// For the text that uses them: a false condition that hands the engine their values, and what reads each.
    /// Their scales follow, which are NULL but for numbers of any width.
    pub fn end_variables(&mut self, query: &Sql) -> Result<(Sql, Vec<Sql>), MysqlError> {
        let mut all = self
            .statement
            .variables
            .take()
            .ok_or_else(|| refusal("here"))?;
        for assignment in &all.carrying {
            self.spend(query.len())?;
            let written = all.carrying.iter().filter(|other| *other == assignment);
            if query.count(assignment) > written.count() {
                return Err(refusal(
                    "whose value is used twice (select it in a subquery)",
                ));
            }
        }
        while all.known.pop_if(|last| last.is_none()).is_some() {}
        let scales = all
            .known
            .iter()
            .flatten()
            .map(|(_, ty)| match ty.may_be_digits() {
                true => Sql::number(ty.scale()),
                false => Sql::null(),
            });
        let scales = Vec::from_iter(scales);
        let initial = all.known.into_iter().map(|known| Some(known?.0));
        let initial: Vec<Sql> = Option::from_iter(initial).ok_or_else(|| refusal("here"))?;
        let last = scales.iter().enumerate().map(|(at, scale)| {
            let digits = if !scale.is_null() && !self.site.is_in_schema {
                ", 1"
            } else {
                ""
            };
            compose("mysql_variable({}, {}{})", &[&all.head, &at, &digits])
        });
        let start = compose(
            "mysql_variables({}, {})",
            &[&all.head, &initial.joined(", ")],
        );
        Ok((start, last.chain(scales.iter().cloned()).collect()))
    }
}

/// A DECIMAL that prints these digits, whatever the scale of its type.
fn of_variable(digits: Sql, scale: u8) -> Typed {
    let mut made = Typed::of_digits(digits.marked(Trait::Wide).marked(Trait::Variable), scale);
    made.has_own_scale = true;
    made
}

/// A select list of so many NULLs.
pub fn nulls(count: usize) -> Sql {
    vec![Sql::null(); count].joined(", ")
}

/// A variable that is NULL counts as a string.
fn type_of(value: &Typed) -> Type {
    match value.class {
        Class::Null => Type::of(Class::Text),
        // A later row can assign any other number.
        class => Type {
            magnitude: None,
            form: if class == Class::Decimal {
                Form::Decimal
            } else {
                value.form
            },
            ..Type::merged([&value.ty])
        },
    }
}

/// Makes the order in which the engine computes the variables that of MySQL, or refuses the query. The assignments of
/// subqueries without FROM move to `initial`.
fn arrange(query: &mut Query, initial: &mut Vec<(usize, Expr)>) -> Result<(), MysqlError> {
    if query.with.iter().any(uses) || query.limit_clause.iter().any(uses) {
        return Err(refusal("in WITH"));
    }
    query.order_by.iter().try_for_each(check_subqueries)?;
    let is_sorted = query.order_by.is_some();
    let SetExpr::Select(select) = &mut *query.body else {
        return Err(refusal("in a UNION or a query in parentheses"));
    };
    let is_listed = select.projection.iter().any(uses);
    if select.selection.iter().chain(&select.having).any(uses) || uses(&select.group_by) {
        return Err(refusal("in WHERE, GROUP BY or HAVING"));
    }
    select.projection.iter().try_for_each(check_subqueries)?;
    let has_window = |item: &SelectItem| {
        any_expression(item, &|expr, queries| {
            queries == 0 && matches!(expr, Expr::Function(call) if call.over.is_some())
        })
    };
    if is_listed
        && (has_group_by(select)
            || select.having.is_some()
            || select.distinct.is_some()
            || select.projection.iter().any(has_window))
    {
        return Err(refusal(
            "beside GROUP BY, HAVING, DISTINCT or OVER (move those to a subquery)",
        ));
    }
    arrange_sources(select, initial)?;
    match is_listed && is_sorted {
        true => {
            sort_first(query).ok_or_else(|| refusal("beside this ORDER BY (sort in a subquery)"))
        }
        false => Ok(()),
    }
}

/// The engine runs a subquery once unless it reads the outer row.
pub fn check_subqueries(part: &impl Visit) -> Result<(), MysqlError> {
    match any_expression(part, &|expr, queries| {
        queries > 0 && variable(expr).is_some()
    }) {
        true => Err(refusal("in a subquery outside FROM")),
        false => Ok(()),
    }
}

fn arrange_sources(
    select: &mut Select,
    initial: &mut Vec<(usize, Expr)>,
) -> Result<(), MysqlError> {
    let tables = sources(select).filter(|source| !is_one_row(source)).count();
    for source in sources(select).filter(|source| uses(&**source)) {
        let is_initial = is_one_row(source);
        let TableFactor::Derived { subquery, .. } = source else {
            return Err(refusal("in this part of FROM"));
        };
        if is_initial {
            take_initial(subquery, initial);
        }
        if !uses(subquery) {
            continue;
        }
        // Inside of a join, the engine may run it again for each row.
        if is_initial || tables > 1 {
            return Err(refusal("in a subquery that is joined"));
        }
        arrange(subquery, initial)?;
        keep_whole(subquery);
    }
    let joins = select.from.iter().flat_map(|tables| &tables.joins);
    match joins.map(|join| &join.join_operator).any(uses) {
        true => Err(refusal("in ON")),
        false => Ok(()),
    }
}

fn sources(select: &mut Select) -> impl Iterator<Item = &mut TableFactor> {
    select.from.iter_mut().flat_map(|tables| {
        let joined = tables.joins.iter_mut().map(|join| &mut join.relation);
        std::iter::once(&mut tables.relation).chain(joined)
    })
}

/// `(SELECT @n := 0) AS init`
fn is_one_row(source: &TableFactor) -> bool {
    matches!(source, TableFactor::Derived { subquery, lateral: false, .. }
        if matches!(&*subquery.body, SetExpr::Select(select) if select.from.is_empty() && select.selection.is_none()))
}

fn take_initial(query: &mut Query, initial: &mut Vec<(usize, Expr)>) {
    let SetExpr::Select(select) = &mut *query.body else {
        return;
    };
    for item in &mut select.projection {
        if let SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } = item
            && let Expr::Nested(inner) = expr
            && let Expr::BinaryOp {
                left,
                op: BinaryOperator::Assignment,
                right,
            } = &**inner
            && let Some((number, _)) = variable(left).filter(|_| !uses(right))
        {
            let value = (**right).clone();
            initial.push((number, value.clone()));
            *expr = value;
        }
    }
}

/// MySQL sorts the rows of one table before it computes the select list, and the engine afterwards. So the table
/// becomes a sorted subquery. `None` for a join, and for an order that depends on the select list.
fn sort_first(query: &mut Query) -> Option<()> {
    let order = query.order_by.take()?;
    let mut sorted = query.clone();
    let (SetExpr::Select(select), SetExpr::Select(inner), OrderByKind::Expressions(terms)) =
        (&mut *query.body, &mut *sorted.body, &order.kind)
    else {
        return None;
    };
    let is_alias = |name: &str| {
        (select.projection.iter()).any(|item| matches!(item, SelectItem::ExprWithAlias { alias, .. } if names::same(&alias.value, name)))
    };
    let is_column = |term: &Expr| match term {
        Expr::Identifier(name) => !is_alias(&name.value),
        other => matches!(other, Expr::CompoundIdentifier(_)),
    };
    let is_product = |operator: &JoinOperator| {
        matches!(
            operator,
            JoinOperator::Join(JoinConstraint::None)
                | JoinOperator::Inner(JoinConstraint::None)
                | JoinOperator::CrossJoin(JoinConstraint::None)
        )
    };
    let mut joins = select.from.iter().flat_map(|tables| &tables.joins);
    if !terms.iter().all(|term| is_column(&term.expr))
        || !joins.all(|join| is_product(&join.join_operator))
    {
        return None;
    }
    (select.selection, inner.select_modifiers) = (None, None);
    let mut tables = sources(select).filter(|source| !is_one_row(source));
    let (table, None) = (tables.next()?, tables.next()) else {
        return None;
    };
    let alias = match &*table {
        TableFactor::Table {
            alias: Some(alias), ..
        }
        | TableFactor::Derived {
            alias: Some(alias), ..
        } => alias.name.clone(),
        TableFactor::Table { name, .. } => name.0.last()?.as_ident()?.clone(),
        _ => return None,
    };
    inner.projection = vec![SelectItem::Wildcard(WildcardAdditionalOptions::default())];
    inner.from = vec![TableWithJoins {
        relation: table.clone(),
        joins: Vec::new(),
    }];
    (sorted.with, sorted.limit_clause, sorted.order_by) = (None, None, Some(order));
    keep_whole(&mut sorted);
    *table = TableFactor::Derived {
        lateral: false,
        subquery: Box::new(sorted),
        alias: Some(TableAlias {
            explicit: true,
            name: alias,
            columns: Vec::new(),
            at: None,
        }),
        sample: None,
    };
    Some(())
}

/// With a LIMIT, no outer condition can be moved into a subquery, and its order stays.
fn keep_whole(query: &mut Query) {
    query
        .limit_clause
        .get_or_insert_with(|| LimitClause::LimitOffset {
            limit: Some(Expr::value(Literal::Number(i64::MAX.to_string(), false))),
            offset: None,
            limit_by: Vec::new(),
        });
}

/// True if it reads or assigns a variable that the statement assigns.
pub fn uses(part: &impl Visit) -> bool {
    any_expression(part, &|expr, _| variable(expr).is_some())
}

/// Returns each such variable once, with its number.
pub fn used_in(part: &impl Visit) -> Vec<(usize, Expr)> {
    let mut found: Vec<(usize, Expr)> = Vec::new();
    let _: ControlFlow<()> = visit_expressions(part, |expr| {
        if let Some((number, _)) = variable(expr)
            && found.iter().all(|it| it.0 != number)
        {
            found.push((number, expr.clone()));
        }
        ControlFlow::Continue(())
    });
    found
}

/// The error for `:=` in this place.
pub fn refusal(place: &str) -> MysqlError {
    MysqlError::unsupported(&format!("a variable that is assigned with := {place}"))
}
