//! The columns that a SELECT gives: their names and how they compare.
//!
//! SQLite gives a result column the type of what it is made of, and a column of a compound that of
//! the first SELECT, unless another one gives values of another class. The same is worked out here
//! for subqueries, views and WITH tables.

use std::collections::BTreeSet;
use std::rc::Rc;

use turso_parser::ast::*;

use super::aggregates::{calls_aggregate, may_pick};
use super::forms::{arm_alone, bare, excluded, is_numeric_cast, merges_columns};
use super::scope::{Scope, Source, has_row_id};
use crate::error::Result;
use crate::names;
use crate::schema_facts::key;
use crate::types::{Affinity, ColumnType};
use crate::walk::{self, Visitor};

/// The columns of a table or SELECT, where they are known.
pub(crate) type Columns = Option<Rc<[Column]>>;

/// A column under the name it has at this place.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Column {
    pub name: String,
    pub kind: ColumnType,
    /// It is made by a subquery, and the engine does not know its type.
    pub is_forgotten: bool,
    /// A CAST to NUMERIC makes it, in a compound at least in one SELECT.
    pub is_numeric_cast: bool,
    /// It passes on the hidden column of an FTS5 table.
    pub is_search_table: bool,
    /// It is the `value` of `json_each` or `json_tree`, also behind SELECTs that only filter and join.
    pub is_json_value: bool,
}

impl Scope<'_> {
    /// Makes the tables of a WITH clause visible, without a walk through them.
    pub fn add_with_tables(&mut self, with: Option<&With>) {
        for table in with.iter().flat_map(|with| &with.ctes) {
            self.enter_with_table(table);
            self.leave_with_table();
        }
    }

    /// The result columns of a SELECT.
    pub fn columns_of(&mut self, select: &Select) -> Columns {
        self.columns_in(select, None)
    }

    /// The same for one SELECT of a compound.
    pub fn columns_of_arm(&mut self, compound: &Select, arm: &OneSelect) -> Columns {
        self.columns_of(&arm_alone(compound, arm))
    }

    /// The same for the SELECT of a WITH table, which is told its columns by the first one.
    pub fn columns_in(
        &mut self,
        select: &Select,
        own: Option<(usize, &[IndexedColumn])>,
    ) -> Columns {
        let mark = self.with_tables();
        self.add_with_tables(select.with.as_ref());
        let mut arms = vec![self.results(&select.body.select, &select.order_by)];
        if let (Some((at, names)), false) = (own, select.body.compounds.is_empty()) {
            let first = arms[0].as_deref().map(strip);
            self.open_with_table(at, renamed(first, names));
        }
        for compound in &select.body.compounds {
            arms.push(self.results(&compound.select, &[]));
        }
        self.forget(mark);
        let arms: Option<Vec<_>> = arms.into_iter().collect();
        let columns = arms.map(|arms| combined(&arms));
        match has_json_values(&columns) && !only_filters(select) {
            true => without_json_values(columns),
            false => columns,
        }
    }

    fn results(&mut self, core: &OneSelect, order_by: &[SortedColumn]) -> Option<Vec<ResultOf>> {
        let (columns, from) = match core {
            OneSelect::Values(rows) => return rows.first().map(|row| values(row)),
            OneSelect::Select { columns, from, .. } => (columns, from),
        };
        let sources = from.as_ref().map(|from| self.sources_of(from));
        self.push(sources.unwrap_or_default());
        // See `latest`: where the columns beside max() go through a function.
        let are_picked = !self.sources().iter().all(has_row_id) && may_pick(core, order_by);
        let results = self.results_of(columns, are_picked);
        self.pop();
        results
    }

    fn is_search_table(&self, expr: &Expr) -> bool {
        let (Expr::Id(name) | Expr::Qualified(_, name), false) =
            (expr, self.facts.searches.is_empty())
        else {
            return false;
        };
        match self.column(expr) {
            Some(found) => found.column.is_search_table,
            None => self.facts.search_table(name.as_str()).is_some(),
        }
    }

    fn results_of(&mut self, columns: &[ResultColumn], are_picked: bool) -> Option<Vec<ResultOf>> {
        let mut results = Vec::new();
        for column in columns {
            match column {
                ResultColumn::Expr(expr, alias) => {
                    let kind = self.kind_of(expr);
                    let is_forgotten = match bare(expr) {
                        Expr::Subquery(_) => true,
                        Expr::FunctionCall { .. } => false,
                        _ if are_picked => true,
                        Expr::Unary(UnaryOperator::Positive, inner) => excluded(inner).is_some(),
                        other => self.column(other).is_some_and(|c| c.column.is_forgotten),
                    };
                    let is_numeric_cast = is_numeric_cast(bare(expr))
                        || self
                            .column(bare(expr))
                            .is_some_and(|c| c.column.is_numeric_cast);
                    results.push(ResultOf {
                        classes: Classes::of(bare(expr), kind.affinity),
                        column: Column {
                            name: result_name(expr, alias.as_ref()),
                            kind,
                            is_forgotten,
                            is_numeric_cast,
                            is_search_table: self.is_search_table(expr),
                            is_json_value: self
                                .column(expr)
                                .is_some_and(|c| c.column.is_json_value),
                        },
                    });
                }
                ResultColumn::Star => {
                    let columns = Self::star(self.sources())?.into_iter();
                    results.extend(columns.map(|column| ResultOf::copy(column, are_picked)));
                }
                ResultColumn::TableStar(table) => {
                    let mut sources = self.sources().iter();
                    let source = sources.find(|s| names::same(&s.name, table.as_str()))?;
                    let columns = source.columns.as_deref()?.iter();
                    results.extend(columns.map(|column| ResultOf::copy(("", column), are_picked)));
                }
            }
        }
        Some(results)
    }
}

/// Clears [`Column::is_numeric_cast`] where a SELECT only compares the column, so that 1 is as good as 1.0.
pub(super) fn forget_compared_casts(
    sources: &mut [Source],
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
) -> Result<()> {
    let has_cast = |columns: &Rc<[Column]>| columns.iter().any(|column| column.is_numeric_cast);
    let tables = sources.iter_mut().filter_map(|s| s.columns.as_mut());
    let mut tables = tables.filter(|columns| has_cast(columns)).peekable();
    if tables.peek().is_none() {
        return Ok(());
    }
    let mut values = Values::default();
    walk::core(core, &mut values)?;
    walk::sorted(order_by, &mut values)?;
    for column in tables.flat_map(Rc::make_mut) {
        column.is_numeric_cast &= values.has_star || values.names.contains(&key(&column.name));
    }
    Ok(())
}

/// The columns that are read other than as a side of a comparison.
#[derive(Default)]
struct Values {
    names: BTreeSet<String>,
    has_star: bool,
}

impl Visitor for Values {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        match expr {
            Expr::Binary(left, operator, right) if operator.is_comparison() => {
                let mut sides = [left, right].into_iter();
                sides.try_for_each(|side| match **side {
                    Expr::Id(_) | Expr::Qualified(..) => Ok(()),
                    _ => walk::expr(side, self),
                })
            }
            Expr::Id(name) | Expr::Qualified(_, name) | Expr::DoublyQualified(_, _, name) => {
                self.names.insert(key(name.as_str()));
                Ok(())
            }
            _ => walk::parts(expr, self),
        }
    }

    fn columns(&mut self, columns: &mut [ResultColumn]) -> Result<()> {
        self.has_star |= !columns.iter().all(|c| matches!(c, ResultColumn::Expr(..)));
        Ok(())
    }
}

/// A result column, and which classes of values it may give.
struct ResultOf {
    column: Column,
    classes: Classes,
}

impl ResultOf {
    fn copy((_, column): (&str, &Column), is_picked: bool) -> Self {
        let mut column = column.clone();
        column.is_forgotten |= is_picked;
        Self {
            classes: Classes::of_affinity(column.kind.affinity),
            column,
        }
    }
}

/// Whether numbers and texts can come of an expression.
#[derive(Debug, Clone, Copy)]
struct Classes {
    number: bool,
    text: bool,
}

impl Classes {
    const ALL: Self = Self {
        number: true,
        text: true,
    };
    const NUMBER: Self = Self {
        number: true,
        text: false,
    };
    const TEXT: Self = Self {
        number: false,
        text: true,
    };

    fn of_affinity(affinity: Affinity) -> Self {
        match affinity {
            Affinity::Number => Self::NUMBER,
            Affinity::Text => Self::TEXT,
            Affinity::None | Affinity::Blob => Self::ALL,
        }
    }

    fn of(expr: &Expr, affinity: Affinity) -> Self {
        match expr {
            Expr::Literal(Literal::Null | Literal::Blob(_)) => Self {
                number: false,
                text: false,
            },
            Expr::Literal(Literal::String(_)) | Expr::Binary(_, Operator::Concat, _) => Self::TEXT,
            Expr::FunctionCall { name, .. } if name.as_str() == tidegate_sql::builtins::JOIN => {
                Self::TEXT
            }
            Expr::Literal(_) | Expr::Binary(..) | Expr::Unary(..) => Self::NUMBER,
            _ => Self::of_affinity(affinity),
        }
    }
}

/// The columns of a compound: names and types of the first SELECT, but a column whose values can
/// be of another class than its type has none.
fn combined(arms: &[Vec<ResultOf>]) -> Rc<[Column]> {
    let first = arms.first().map_or(&[][..], Vec::as_slice);
    let columns = first.iter().enumerate().map(|(i, result)| {
        let mut column = result.column.clone();
        let others = arms.iter().skip(1).filter_map(|arm| arm.get(i));
        for other in others {
            column.is_numeric_cast |= other.column.is_numeric_cast;
            let conflict = match column.kind.affinity {
                Affinity::None => {
                    column.kind.affinity = other.column.kind.affinity;
                    false
                }
                Affinity::Text => other.classes.number,
                Affinity::Number => other.classes.text,
                Affinity::Blob => false,
            };
            if conflict {
                column.kind.affinity = Affinity::Blob;
            }
        }
        column
    });
    columns.collect()
}

fn has_json_values(columns: &Columns) -> bool {
    (columns.as_deref().unwrap_or_default().iter()).any(|it| it.is_json_value)
}

/// Returns the columns of a table through which JSON passes as plain text.
pub(super) fn without_json_values(mut columns: Columns) -> Columns {
    if has_json_values(&columns) {
        let all = columns.iter_mut().flat_map(Rc::make_mut);
        all.for_each(|it| it.is_json_value = false);
    }
    columns
}

fn only_filters(select: &Select) -> bool {
    matches!(&select.body.select, OneSelect::Select { distinctness: None, group_by: None, columns, .. }
        if !walk::any(columns, walk::Reach::Own, calls_aggregate))
        && select.body.compounds.is_empty()
        && select.order_by.is_empty()
        && select.limit.is_none()
        && !merges_columns(select)
}

fn strip(results: &[ResultOf]) -> Rc<[Column]> {
    results.iter().map(|result| result.column.clone()).collect()
}

/// The columns under the names that are written behind the table's name.
pub(super) fn renamed(columns: Columns, names: &[IndexedColumn]) -> Columns {
    if names.is_empty() {
        return columns;
    }
    let columns = columns?;
    let renamed = columns.iter().enumerate().map(|(i, column)| Column {
        name: names
            .get(i)
            .map_or(&column.name[..], |name| name.col_name.as_str())
            .to_owned(),
        ..column.clone()
    });
    Some(renamed.collect())
}

pub(super) fn result_name(expr: &Expr, alias: Option<&As>) -> String {
    match (alias, expr) {
        (Some(As::As(name) | As::Elided(name)), _) => name.as_str().to_owned(),
        (_, Expr::Id(name) | Expr::Qualified(_, name) | Expr::DoublyQualified(_, _, name)) => {
            name.as_str().to_owned()
        }
        (Some(As::ImplicitColumnName(name)), _) => name.as_str().to_owned(),
        (None, other) => other.to_string(),
    }
}

fn values(row: &[Box<Expr>]) -> Vec<ResultOf> {
    let columns = row.iter().enumerate().map(|(i, expr)| ResultOf {
        classes: Classes::of(expr, Affinity::None),
        column: Column {
            name: format!("column{}", i + 1),
            ..Column::default()
        },
    });
    columns.collect()
}

/// The columns of the functions that stand in FROM, and of the catalogue.
pub(super) fn known_function(name: &str) -> Columns {
    let columns = match key(name).as_str() {
        "json_each" | "json_tree" => "key value type atom id parent fullkey path",
        "generate_series" => "value",
        "sqlite_schema" | "sqlite_master" => "type name tbl_name rootpage sql",
        "sqlite_sequence" => "name seq",
        _ => return None,
    };
    // Those of JSON are declared without a type, which is not the same as to have none.
    let affinity = match key(name).starts_with("json_") {
        true => Affinity::Blob,
        false => Affinity::None,
    };
    let columns = columns.split(' ').map(|name| Column {
        name: name.to_owned(),
        kind: ColumnType {
            affinity,
            ..ColumnType::default()
        },
        is_json_value: name == "value" && affinity == Affinity::Blob,
        ..Column::default()
    });
    Some(columns.collect())
}
