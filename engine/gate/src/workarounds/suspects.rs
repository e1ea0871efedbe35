//! What makes a statement worth a second look.
//!
//! Hardly any statement meets one of the kinds, and telling for sure costs a walk that knows
//! tables and types. So the walk that every statement takes anyway notes cheap signs; without one,
//! nothing else happens.

use turso_parser::ast::*;

use super::forms::{bare, converts_base, has_type, is_extreme, is_numeric_cast, keeps_right, pair};
use super::latest::is_window;
use super::{
    compound_collations, compound_limits, compound_values, enclosed_terms, except_beside_in,
    grouped_order, grouped_subqueries, hidden_aliases, ignored_limits, left_joins, no_hash_join,
    row_values, subqueries_beside_in, table_functions,
};
use crate::schema_facts::SchemaFacts;
use crate::walk::{self, Node, Reach};

/// The signs seen so far.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Suspects {
    seen: bool,
    /// One SELECT was seen: others are within it or beside it.
    has_select: bool,
    /// There is more than one SELECT.
    has_inner_select: bool,
    /// Rows are grouped.
    has_groups: bool,
    /// An aggregate is called.
    aggregates: bool,
    /// Tables are joined.
    joins: bool,
    /// A table has an index on an expression.
    has_expression_index: bool,
    /// A condition or a group names an alias.
    names_alias: bool,
    /// There is a window function.
    has_window: bool,
    /// A column stands in parentheses.
    encloses_column: bool,
    /// A join by hash may lose rows.
    may_lose_rows: bool,
    /// A column is put into a JSON document.
    embeds_column: bool,
    /// A view or a table function is read.
    reads_derived: bool,
}

impl Suspects {
    /// True when the statement must pass [`fix`](super::fix).
    pub fn any(self) -> bool {
        let beside_joins = self.has_expression_index || self.has_window || self.may_lose_rows;
        self.seen
            || self.has_window && self.encloses_column
            || self.embeds_column && self.reads_derived
            || self.joins && beside_joins
            || self.has_expression_index
                && (self.names_alias || self.aggregates || self.has_groups || self.has_inner_select)
            || (self.has_groups || self.has_window) && self.has_inner_select
    }

    /// An expression.
    pub fn expr(&mut self, expr: &Expr) {
        self.seen |= super::arrow_operands::is_arrow(expr) || super::percentiles::is_suspect(expr);
        self.seen |= super::like_escapes::is_suspect(expr);
        self.seen = self.seen
            || super::repeated_aggregates::is_suspect(expr)
            || super::blobs::is_suspect(expr)
            || super::indexed_json::is_suspect(expr)
            || super::arguments::has_computed_format(expr)
            || super::rare_values::is_time_difference(expr)
            || super::bare_times::is_suspect(expr)
            || super::local_times::is_suspect(expr);
        self.seen |= super::row_subqueries::is_suspect(expr);
        self.encloses_column |= super::window_names::is_enclosed_column(expr);
        self.has_window |= is_window(expr);
        self.aggregates = self.aggregates || super::aggregates::calls_aggregate(expr);
        self.embeds_column |= super::json_values::is_suspect(expr);
        self.may_lose_rows |=
            no_hash_join::is_suspect(expr) || super::stale_row_ids::is_suspect(expr);
        self.seen |= compound_values::is_suspect(expr) || row_values::is_suspect(expr);
        self.seen |= match expr {
            Expr::FunctionCall { name, args, .. } => is_extreme(name, args.len()),
            Expr::Binary(left, operator, right) => {
                operator.is_comparison() && has_type(left) && has_type(right)
            }
            Expr::Between {
                lhs, start, end, ..
            } => has_type(lhs) && (has_type(start) || has_type(end)),
            Expr::InSelect { lhs, rhs, .. } => {
                pair(bare(lhs)).is_some()
                    || subqueries_beside_in::is_suspect(lhs, rhs)
                    || except_beside_in::is_suspect(rhs)
            }
            Expr::InTable { .. } => true,
            Expr::Cast { .. } => is_numeric_cast(expr),
            Expr::Case {
                base: Some(_),
                when_then_pairs,
                ..
            } => converts_base(when_then_pairs),
            _ => false,
        };
    }

    /// A SELECT: where names can be mistaken for aliases.
    pub fn select(&mut self, select: &Select) {
        let ordered = select.order_by.iter().any(|term| !is_plain(&term.expr));
        self.seen |= ordered || has_having(&select.body) || compound_limits::is_suspect(select);
        self.seen = self.seen || compound_collations::is_suspect(select);
        self.seen |= ignored_limits::is_suspect(select) || enclosed_terms::is_suspect(select);
        let first = &select.body.select;
        self.seen = self.seen || grouped_order::is_suspect(first, &select.order_by);
        let is_inner = std::mem::replace(&mut self.has_select, true);
        self.has_inner_select |= is_inner;
        self.has_groups |= has_groups(&select.body);
        for core in walk::cores_of(&select.body) {
            let names_alias = !self.seen && !hidden_aliases::named_elsewhere(core).is_empty();
            self.names_alias |= names_alias;
            self.seen = self.seen
                || is_inner && subqueries_beside_in::gives_any_subquery(core)
                || !hidden_aliases::named_in_on(core).is_empty()
                || is_inner && !grouped_subqueries::aggregates_of_columns(core).is_empty()
                || is_inner && names_alias;
        }
    }

    /// A table of a WITH clause.
    pub fn with_table(&mut self) {
        self.seen = true;
    }

    /// A FROM clause.
    pub fn from(&mut self, clause: &FromClause) {
        self.joins |= !clause.joins.is_empty();
        let mut sources =
            std::iter::once(&clause.select).chain(clause.joins.iter().map(|it| &it.table));
        self.reads_derived |= sources.any(|it| matches!(**it, SelectTable::TableCall(..)));
        self.seen = self.seen
            || super::arguments::has_series(clause)
            || table_functions::is_suspect(clause)
            || clause.joins.iter().any(|join| keeps_right(join.operator))
            || super::constant_ranges::is_suspect(clause)
            || left_joins::is_suspect(clause);
    }

    /// The table of an UPDATE or a DELETE, which the engine joins with those of its FROM clause and its subqueries.
    pub fn target(&mut self, statement: &Stmt, name: &str, facts: &SchemaFacts) {
        let has_from = matches!(statement, Stmt::Update(update) if update.from.is_some());
        self.seen |= (has_from || self.has_select)
            && (self.has_expression_index || facts.has_expression_index(name));
    }

    /// A table that is read.
    pub fn table(&mut self, name: &str, facts: &SchemaFacts) {
        self.seen |= facts.is_suspect_view(name);
        self.reads_derived = self.reads_derived || facts.is_view(name);
        if facts.has_expression_index(name) {
            self.has_expression_index = true;
            self.seen |= facts.indexes_of(name).any(|it| it.has_nested_terms);
        }
    }
}

/// The signs in a SELECT of the schema.
pub(crate) fn of_select(select: &Select, facts: &SchemaFacts) -> Suspects {
    let mut suspects = Suspects::default();
    walk::each_node(select, Reach::Subqueries, |node| match node {
        Node::Expr(expr) => suspects.expr(expr),
        Node::Select(select) => suspects.select(select),
        Node::From(clause) => suspects.from(clause),
        Node::Source(SelectTable::Table(name, ..)) => suspects.table(name.name.as_str(), facts),
        Node::Source(_) => {}
        Node::WithTable(_) => suspects.with_table(),
    });
    suspects
}

/// True for a stored text that groups or joins rows. An index on an expression can make it need a workaround later.
pub(crate) fn minds_indexes(tree: &impl walk::Tree) -> bool {
    walk::any_node(tree, Reach::Subqueries, |node| match node {
        Node::Select(select) => any_core(&select.body, super::aggregates::has_groups),
        Node::From(clause) => !clause.joins.is_empty(),
        Node::Expr(expr) => matches!(expr, Expr::Exists(_) | Expr::InSelect { .. }),
        _ => false,
    })
}

/// A term of ORDER BY that can only mean one thing.
fn is_plain(expr: &Expr) -> bool {
    matches!(
        bare(expr),
        Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..) | Expr::Literal(_)
    )
}

fn has_having(body: &SelectBody) -> bool {
    any_core(
        body,
        |core| matches!(core, OneSelect::Select { group_by: Some(group), .. } if group.having.is_some()),
    )
}

fn has_groups(body: &SelectBody) -> bool {
    any_core(body, |core| {
        matches!(
            core,
            OneSelect::Select {
                group_by: Some(_),
                ..
            }
        )
    })
}

fn any_core(body: &SelectBody, is_it: impl Fn(&OneSelect) -> bool) -> bool {
    is_it(&body.select) || body.compounds.iter().any(|c| is_it(&c.select))
}
