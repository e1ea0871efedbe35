//! Where MySQL passes a DECIMAL through a temporary table, which rounds it to the scale of its type.
//!
//! A quotient is computed with more places than its type has, so the plan decides what is summed and stored. MySQL
//! chooses it by the statement and the keys. Where it also weighs costs, this takes the plan that keeps all places.

use sqlparser::ast::{BinaryOperator, Distinct, Expr, FunctionArguments, Select, SelectItem};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::keys::{Key, KeyKind};
use tidegate_sql::names;

use super::Translator;
use super::calls::is_distinct;
use super::finding::{any_expression, has_group_by};
use super::lookups::conjuncts;
use super::order::Sorted;
use super::scope::GroupPlan;
use super::sql::{Trait, compose};
use super::ties::column_name;
use super::typed::{Bond, Output, Shape, Typed};

/// The most digits of a column.
const COLUMN_DIGITS: u8 = 65;

impl Translator<'_> {
    /// A value as such a table holds it.
    pub(super) fn tabled(&self, value: Typed) -> Typed {
        if value.sql.as_open_scale().is_some() {
            let sql = compose("({})", &[&value.sql]);
            return Typed { sql, ..value };
        }
        match value.digits() {
            Some(digits) if may_overflow(&value) && !self.site.is_in_schema => {
                let cast = "mysql_decimal_cast({}, {}, {})";
                let sql = compose(cast, &[digits, &COLUMN_DIGITS, &value.scale()]);
                Typed { sql, ..value }.bound(Bond::Whole)
            }
            _ => value.exact_if_computed(),
        }
    }

    /// That of the innermost SELECT.
    pub(super) fn group_plan(&self) -> GroupPlan {
        (self.scopes.last()).map_or(GroupPlan::InOrder, |scope| scope.group_plan)
    }

    /// An aggregate as the rest of its query reads it. While groups are summed, AVG is a sum and a count.
    pub(super) fn tabled_aggregate(&self, name: &str, value: Typed) -> Typed {
        // A read keeps the places of a quotient in a number, and not as digits.
        let divides = value.class == Class::Decimal && value.sql.has(Trait::Quotient);
        match self.group_plan() {
            _ if !divides && !has_spare_places(&value) => value,
            GroupPlan::InOrder => value,
            GroupPlan::InTable if name == "avg" => value,
            GroupPlan::InTable | GroupPlan::ThenTable => self.tabled(value),
        }
    }

    /// Operands of which one is an aggregate: the others come from the table too.
    pub(super) fn table_beside_aggregates(&self, parts: &mut [Typed]) {
        if self.group_plan() != GroupPlan::InOrder && parts.iter().any(|it| it.aggregate) {
            for part in parts {
                if !part.aggregate && !part.is_constant() && has_spare_places(part) {
                    *part = self.tabled(part.clone());
                }
            }
        }
    }

    /// Rounds those columns of a SELECT that pass through a table for its windows, its groups or DISTINCT.
    pub(super) fn table_outputs(&self, select: &Select, outputs: &mut [Output], may_merge: bool) {
        let has_windows = outputs.iter().any(|(_, it)| it.sql.has(Trait::Window));
        let merges_rows =
            may_merge && self.keeps_scales() && self.needs_table_for_distinct(select, outputs);
        let has_means = self.group_plan() == GroupPlan::InTable
            && !has_windows
            && outputs.len() == select.projection.len();
        for (at, (_, value)) in outputs.iter_mut().enumerate() {
            if has_means && is_mean(&select.projection[at]) {
                continue;
            }
            let is_grouped = self.group_plan() != GroupPlan::InOrder && !value.aggregate;
            let is_held =
                (has_windows || is_grouped) && self.site.is_write && has_spare_places(value);
            if (merges_rows || is_held) && (!value.is_constant() || value.sql.has(Trait::Window)) {
                *value = self.tabled(value.clone());
            }
        }
    }

    fn needs_table_for_distinct(&self, select: &Select, outputs: &[Output]) -> bool {
        let values = Vec::from_iter(outputs.iter().map(|(_, value)| value));
        has_group_by(select)
            || !(values.iter().any(|it| it.aggregate)
                || self.tell_rows_apart(&values, &self.fixed_columns(select)))
    }

    /// For a GROUP BY without ROLLUP.
    pub(super) fn plan_groups(
        &self,
        select: &Select,
        outputs: &[Output],
        [terms, order]: [&[Sorted]; 2],
    ) -> GroupPlan {
        let fixed = self.fixed_columns(select);
        let merges_rows = may_merge_rows(select, terms, outputs);
        let varies =
            |it: &&Typed| !it.is_constant() && !fixed.iter().any(|name| is_column(it, name));
        let [terms, order] =
            [terms, order].map(|all| Vec::from_iter(all.iter().map(|(it, _)| it).filter(varies)));
        if terms.is_empty() || self.tell_rows_apart(&[], &fixed) {
            return GroupPlan::InOrder;
        }
        let sorts_first = needs_sorted_rows(select);
        if !sorts_first && (merges_rows || !self.has_index_for(&terms, &fixed)) {
            return GroupPlan::InTable;
        }
        let is_certain = sorts_first || (self.sources().len() == 1 && select.selection.is_none());
        let is_term = |it: &&Typed| terms.iter().any(|term| term.sql.is_like(&it.sql));
        match is_certain && !order.iter().all(is_term) {
            true => GroupPlan::ThenTable,
            false => GroupPlan::InOrder,
        }
    }

    /// The names of the columns for which WHERE allows one value.
    fn fixed_columns<'s>(&self, select: &'s Select) -> Vec<&'s str> {
        let own = |expr: &Expr| match expr {
            Expr::Identifier(_) => true,
            Expr::CompoundIdentifier(parts) => matches!(&parts[..], [.., table, _]
                if self.sources().iter().any(|it| names::same(&it.alias, &table.value))),
            _ => false,
        };
        let is_fixed = |expr: &Expr| !any_expression(expr, &|it, queries| queries == 0 && own(it));
        let terms = select.selection.iter().flat_map(conjuncts);
        let columns = terms.filter_map(|term| match term {
            Expr::BinaryOp {
                left,
                op: BinaryOperator::Eq,
                right,
            } => [(left, right), (right, left)]
                .into_iter()
                .find(|(column, value)| own(column) && is_fixed(value)),
            _ => None,
        });
        let named = columns.filter_map(|(column, _)| column_name(column));
        named.map(|name| name.value.as_str()).collect()
    }

    /// True if these values and the fixed columns hold a unique key of the only table.
    fn tell_rows_apart(&self, values: &[&Typed], fixed: &[&str]) -> bool {
        let [source] = self.sources() else {
            return false;
        };
        let Some(table) = self.context.definitions.table(&source.table) else {
            return false;
        };
        let is_known = |name: &str| {
            fixed.iter().any(|it| names::same(it, name))
                || (values.iter().any(|it| is_column(it, name))
                    && table.find(name).is_some_and(|column| !column.nullable))
        };
        table.keys.iter().any(|key| {
            matches!(key.kind, KeyKind::Primary | KeyKind::Unique)
                && key.parts.iter().all(|(name, _)| is_known(name))
        })
    }

    /// True if a key can give the rows in the order of these terms.
    fn has_index_for(&self, terms: &[&Typed], fixed: &[&str]) -> bool {
        let origin = terms[0].origin.as_ref();
        let Some(table) = origin.and_then(|it| self.context.definitions.table(&it.table)) else {
            return terms.iter().all(|it| it.is_derived() && it.is_in_key);
        };
        let primary = table.keys.iter().find(|key| key.kind == KeyKind::Primary);
        let serves = |key: &Key| {
            // Each index ends with the primary key, behind which no term counts.
            let end = primary.filter(|_| key.kind != KeyKind::Primary);
            let parts = [key].into_iter().chain(end).flat_map(|key| &key.parts);
            let mut open = parts.filter(|(name, _)| !fixed.iter().any(|it| names::same(it, name)));
            terms.iter().all(|term| match open.next() {
                Some((name, prefix)) => prefix.is_none() && is_column(term, name),
                None => primary.is_some(),
            })
        };
        table.keys.iter().filter(|key| key.is_index()).any(serves)
    }
}

/// True with DISTINCT, unless it selects all terms of a GROUP BY.
pub(super) fn may_merge_rows(select: &Select, terms: &[Sorted], outputs: &[Output]) -> bool {
    let is_selected = |(term, _): &Sorted| outputs.iter().any(|(_, it)| it.sql == term.sql);
    select.distinct == Some(Distinct::Distinct)
        && (terms.is_empty() || !terms.iter().all(is_selected))
}

/// A term that changes no order. It has a window's result computed also for the rows that a LIMIT drops.
pub(super) fn overflow_check(value: &Typed) -> Option<Sorted> {
    let term = || Typed::new(compose("(typeof({}) = '')", &[&value.sql]), Class::Integer);
    (value.sql.has(Trait::Window) && may_overflow(value) && value.is_repeatable())
        .then(|| (term(), false))
}

fn may_overflow(value: &Typed) -> bool {
    value.may_be_digits() && value.whole_digits() + value.scale() > COLUMN_DIGITS
}

/// True for a DECIMAL that may have other places than its type.
fn has_spare_places(value: &Typed) -> bool {
    value.digits().is_some() && !value.has_own_scale
}

fn is_mean(item: &SelectItem) -> bool {
    matches!(item, SelectItem::UnnamedExpr(Expr::Function(call))
        | SelectItem::ExprWithAlias { expr: Expr::Function(call), .. }
        if bare(&call.name).eq_ignore_ascii_case("avg"))
}

fn is_column(value: &Typed, name: &str) -> bool {
    (value.shape == Shape::Column || value.is_derived())
        && (value.sql.as_column()).is_some_and(|id| names::same(&id.name, name))
}

/// True with an aggregate whose state does not fit a row, and with SQL_BIG_RESULT.
fn needs_sorted_rows(select: &Select) -> bool {
    let gathers = |expr: &Expr, queries| match expr {
        Expr::Function(call) if queries == 0 => match &*bare(&call.name).to_ascii_lowercase() {
            "group_concat" | "json_arrayagg" | "json_objectagg" => true,
            "min" | "max" => false,
            _ => matches!(&call.args, FunctionArguments::List(list) if is_distinct(list)),
        },
        _ => false,
    };
    (select.select_modifiers.as_ref()).is_some_and(|it| it.sql_big_result)
        || any_expression(select, &gathers)
}
