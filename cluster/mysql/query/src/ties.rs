//! Breaks the ties of an order by the primary key, in which InnoDB holds the rows of a table.
//!
//! The engine holds them by row id, which is that key only if it is AUTO_INCREMENT. Its indexes end with the row id too.
//! So the first rows in the order of an index keep their ties: to break them would sort all rows.

use sqlparser::ast::{BinaryOperator, Expr, Ident};
use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::keys::{Key, KeyKind};
use tidegate_sql::names;

use super::Translator;
use super::finding::any_expression;
use super::lookups::conjuncts;
use super::order::Sorted;
use super::scope::Source;
use super::sql::Sql;
use super::typed::{Shape, Typed};

/// The keys of so many tables of a join break its ties.
const TABLES_MAX: usize = 4;

/// The key by which InnoDB would hold the rows of a source.
struct Clustered<'t> {
    table: &'t Table,
    key: &'t Key,
    columns: Vec<Typed>,
    /// The engine holds the rows in the same order.
    is_row_id: bool,
}

/// Returns the names of the columns that a condition requires to equal something that is no column.
pub fn sought_columns(condition: Option<&Expr>) -> Vec<&str> {
    let terms = condition.map(conjuncts).unwrap_or_default();
    Vec::from_iter(terms.into_iter().filter_map(|term| {
        match term {
            Expr::BinaryOp {
                left,
                op: BinaryOperator::Eq,
                right,
            } => column_name(left)
                .xor(column_name(right))
                .map(|it| it.value.as_str()),
            _ => None,
        }
    }))
}

/// Returns true if a condition names a column of this name anywhere.
pub fn mentions(condition: Option<&Expr>, column: &str) -> bool {
    let is_it =
        |part: &Expr, _: usize| column_name(part).is_some_and(|it| names::same(&it.value, column));
    condition.is_some_and(|it| any_expression(it, &is_it))
}

/// Returns the name of an expression that is a column, without its qualifiers.
pub(super) fn column_name(expr: &Expr) -> Option<&Ident> {
    match expr {
        Expr::Identifier(name) => Some(name),
        Expr::CompoundIdentifier(parts) => parts.last(),
        _ => None,
    }
}

fn is_unique(table: &Table, key: &Key) -> bool {
    let is_whole = |(name, prefix): &(String, Option<u64>)| {
        prefix.is_none()
            && table
                .find(name)
                .is_some_and(|it| !it.nullable && !it.is_hidden())
    };
    key.kind == KeyKind::Primary || (key.kind == KeyKind::Unique && key.parts.iter().all(is_whole))
}

/// Returns a column as a term that asks for no index, and needs none of its conditions.
fn exact(column: Typed) -> Typed {
    Typed {
        origin: None,
        ..column
    }
}

impl<'a> Translator<'a> {
    /// Returns the order of the rows of the innermost scope, with the terms that break its ties. An empty `order` gets
    /// terms too, so the caller must know that it can be observed.
    pub fn with_ties(
        &self,
        mut order: Vec<Sorted>,
        condition: Option<&Expr>,
        is_limited: bool,
    ) -> Vec<Sorted> {
        let sought = sought_columns(condition);
        let is_sought = |name: &str| sought.iter().any(|it| names::same(it, name));
        let is_joined = self.sources().len() > 1;
        let sources = self.sources().iter().take(TABLES_MAX);
        let mut all =
            Vec::from_iter(sources.filter_map(|source| Some((source, self.clustered(source)?))));
        all.retain(|(source, it)| {
            let is_fixed = |(name, _): &(String, Option<u64>)| {
                let column = Sql::column(&source.alias, name);
                (is_sought(name) && !is_joined)
                    || order.iter().any(|term| *term.0.sql.bare() == column)
            };
            let is_unique = |key: &&Key| {
                is_unique(it.table, key)
                    || (key.kind == KeyKind::Unique
                        && !is_joined
                        && key.parts.iter().all(|it| is_sought(&it.0)))
            };
            !(it.table.keys.iter().filter(is_unique)).any(|key| key.parts.iter().all(is_fixed))
        });
        let Some((first, _)) = order.first() else {
            let [(_, only)] = &all[..] else { return order };
            // MySQL gives the rows of a range in the order of its index, and so does the engine.
            let has_range = only.table.keys.iter().any(|key| {
                key != only.key
                    && key.is_index()
                    && mentions(condition, &key.parts[0].0)
                    && !key.parts.iter().all(|it| is_sought(&it.0))
            });
            let terms = only
                .columns
                .iter()
                .filter(|_| !is_joined && !only.is_row_id && !has_range);
            return terms.map(|it| (it.clone(), false)).collect();
        };
        let place = self.place_in_index(first, condition, is_joined);
        let has_row_ids = all.iter().all(|(_, it)| it.is_row_id);
        let needs_none = match place {
            Some(_) => is_limited || has_row_ids,
            // A whole sort keeps the order in which it has read equal rows.
            None => has_row_ids && !is_limited && !is_joined,
        };
        if !needs_none {
            // MySQL reads the matches of a lookup backwards for DESC, and sorts a whole table.
            let is_backwards = place > Some(0) && !is_joined && order.iter().all(|it| it.1);
            let columns = all.into_iter().flat_map(|(_, it)| it.columns);
            order.extend(columns.map(|it| (exact(it), is_backwards)));
        }
        order
    }

    /// Returns the key columns of the tables that these values read, or of all if there are no values. Row ids are left
    /// out unless `has_row_ids`.
    pub(super) fn keys_of_rows(&self, values: &[Typed], has_row_ids: bool) -> Vec<Typed> {
        let is_read = |source: &&Source| {
            values.is_empty()
                || values
                    .iter()
                    .any(|it| it.sql.reads_column_of(&source.alias))
        };
        let all = self.sources().iter().filter(is_read).take(TABLES_MAX);
        let all = Vec::from_iter(all.filter_map(|source| self.clustered(source)));
        match has_row_ids || all.iter().any(|it| !it.is_row_id) {
            true => all
                .into_iter()
                .flat_map(|it| it.columns)
                .map(exact)
                .collect(),
            false => Vec::new(),
        }
    }

    /// Returns the columns by which InnoDB would hold the rows of a source, unless the engine holds them so.
    pub fn order_of_storage(&self, source: &Source) -> Vec<Sorted> {
        let clustered = self.clustered(source).filter(|it| !it.is_row_id);
        let columns = clustered.into_iter().flat_map(|it| it.columns);
        columns.map(|it| (exact(it), false)).collect()
    }

    /// Returns the place of a column in an index that may give its order.
    fn place_in_index(
        &self,
        column: &Typed,
        condition: Option<&Expr>,
        is_joined: bool,
    ) -> Option<usize> {
        let origin = column
            .origin
            .as_ref()
            .filter(|_| column.shape == Shape::Column)?;
        let table = self.context.definitions.table(&origin.table)?;
        let places = table
            .keys
            .iter()
            .filter(|key| key.is_index())
            .filter_map(|key| {
                let at = (key.parts.iter()).position(|it| names::same(&it.0, &origin.column))?;
                let is_given =
                    |(name, _): &(String, Option<u64>)| is_joined || mentions(condition, name);
                key.parts[..at].iter().all(is_given).then_some(at)
            });
        places.max()
    }

    fn clustered(&self, source: &Source) -> Option<Clustered<'a>> {
        let table = self.context.definitions.table(&source.table)?;
        // The other storage engines hold rows in the order of their insertion.
        let is_clustered = table.has_foreign_keys_in_mysql() && !self.is_in_definition();
        let key = table
            .keys
            .iter()
            .find(|key| is_clustered && is_unique(table, key))?;
        let columns = key.parts.iter().map(|(name, _)| {
            let is_it =
                |it: &&super::scope::Field| it.origin.is_some() && names::same(&it.name, name);
            Some(source.typed(source.fields.iter().find(is_it)?))
        });
        Some(Clustered {
            table,
            key,
            columns: columns.collect::<Option<_>>()?,
            is_row_id: table
                .auto_increment()
                .is_some_and(|id| names::same(&id.name, &key.parts[0].0)),
        })
    }
}
