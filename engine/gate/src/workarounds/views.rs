//! Views that cannot stand as they are.
//!
//! The engine puts a view's own text into each statement that reads it. Where that text is of one
//! of the kinds, the statement has to hold the SELECT itself, which is then rewritten like any other
//! part of it. Names in a view mean the schema's tables. So that they still do, a WITH table of
//! the same name is refused.

use turso_parser::ast::*;

use super::forms::is_numeric_cast;
use super::hidden_aliases::named_elsewhere;
use super::list::GateWorkaround::JsonValues;
use super::rare_forms::is_rare_form;
use super::read_twice::Reader;
use super::scope::Scope;
use super::subqueries_beside_in::gives_any_subquery;
use super::{json_values, select_of, stored_listings, validity};
use crate::error::Result;
use crate::names;
use crate::quoting::has_word as has_quoted_word;
use crate::refusals;
use crate::rewrite;
use crate::schema_facts::SchemaFacts;
use crate::view_facts::ViewSigns;
use crate::walk::{self, Node, Reach};

impl ViewSigns {
    /// Of a view's SELECT.
    pub fn of(select: &Select) -> Self {
        let mut signs = Self {
            has_rare_form: stored_listings::are_read(select),
            ..Self::default()
        };
        walk::each_node(select, Reach::Subqueries, |node| match node {
            Node::Expr(expr) => {
                signs.has_odd_type |= is_numeric_cast(expr);
                signs.has_rare_form |= is_rare_form(expr) || super::indexed_json::is_suspect(expr);
                signs.has_subquery |= matches!(
                    expr,
                    Expr::Subquery(_) | Expr::Exists(_) | Expr::InSelect { .. }
                );
            }
            Node::From(clause) => signs.joins |= !clause.joins.is_empty(),
            Node::Select(select) => {
                for core in walk::cores_of(&select.body) {
                    signs.has_odd_type |= gives_any_subquery(core);
                    let named = named_elsewhere(core).into_iter();
                    signs
                        .aliases
                        .extend(named.map(|name| name.as_str().to_owned()));
                }
            }
            Node::Source(_) | Node::WithTable(_) => {}
        });
        signs
    }
}

/// Puts SELECTs in the place of such views, and where that is possible, of those that are wanted.
pub(crate) fn write_out(
    clause: &mut FromClause,
    scope: &Scope<'_>,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<bool> {
    let outside = scope.depth() - 1;
    replace_each(clause, |name| {
        select_behind(name, scope, outside, is_wanted(name.name.as_str()))
    })
}

/// `main.v.a` becomes `v.a`: the SELECT that takes the place of a view is in no schema.
pub(super) fn drop_schema(expr: &mut Expr, scope: &Scope<'_>) {
    if let Expr::DoublyQualified(schema, source, column) = expr
        && names::same(schema.as_str(), "main")
        && scope.facts.table(source.as_str()).is_none()
    {
        *expr = Expr::Qualified(source.clone(), column.clone());
    }
}

/// Puts a SELECT in the place of each name for which `behind` gives one.
pub(super) fn replace_each(
    clause: &mut FromClause,
    behind: impl Fn(&QualifiedName) -> Result<Option<Select>>,
) -> Result<bool> {
    let mut changed = false;
    for source in walk::sources(clause) {
        let SelectTable::Table(name, alias, _) = &*source else {
            continue;
        };
        if let Some(select) = behind(name)? {
            let alias = alias.as_ref().map_or(&name.name, As::name).clone();
            *source = SelectTable::Select {
                select,
                alias: Some(As::As(alias)),
                lateral: false,
            };
            changed = true;
        }
    }
    Ok(changed)
}

/// `outside`: how many FROM clauses the view's own names are searched in after its own.
fn select_behind(
    name: &QualifiedName,
    scope: &Scope<'_>,
    outside: usize,
    is_wanted: bool,
) -> Result<Option<Select>> {
    let text = name.name.as_str();
    let is_hidden = |alias: &String| scope.is_column_within(outside, alias);
    let mut aliases = scope
        .facts
        .signs_of_view(text)
        .into_iter()
        .flat_map(|signs| &signs.aliases);
    let has_to_be = scope.facts.is_written_out(text);
    let is_wanted = aliases.any(is_hidden) || is_wanted;
    if !has_to_be && !is_wanted || name.namespace.is_none() && scope.is_with_table(text) {
        return Ok(None);
    }
    let mut found = definition(text, scope, has_to_be)?;
    if let Some(select) = &mut found {
        JsonValues.apply(|| json_values::fix(Reader::Select(select), scope.facts))?;
    }
    Ok(found)
}

/// Returns the strings in double quotes of a view. Like its aliases, they must not meet a column of its reader.
pub(crate) fn quoted_strings(select: &Select, facts: &SchemaFacts) -> Vec<String> {
    let found = has_quoted_word(select).then(|| validity::fix_strings(&mut select.clone(), facts));
    found.and_then(Result::ok).unwrap_or_default()
}

/// The SELECT that can stand for a view here.
pub(crate) fn definition(text: &str, scope: &Scope<'_>, has_to_be: bool) -> Result<Option<Select>> {
    let Some((select, columns)) = scope.facts.view(text) else {
        return Ok(None);
    };
    if let Some(taken) = scope
        .facts
        .read_by_view(text)
        .find(|read| scope.is_declared(read))
    {
        return match has_to_be && !scope.facts.may_stand(text) {
            true => Err(refusals::VIEW_BESIDE_WITH.refuse(taken)),
            // It may be read as it is, or else the engine knows no such column.
            false => Ok(None),
        };
    }
    // A column that is named by its text keeps that name when its expression is rewritten.
    let mut select = select.clone();
    rewrite::name_columns_of(&mut select)?;
    if has_quoted_word(&select) {
        validity::fix_strings(&mut select, scope.facts)?;
    }
    stored_listings::fix_select(&mut select)?;
    if columns.is_empty() {
        return Ok(Some(select));
    }
    let columns: Vec<String> = columns
        .iter()
        .map(|column| names::quote(column.col_name.as_str()))
        .collect();
    let columns = columns.join(", ");
    let table = names::quote(&format!("~view {text}"));
    let text = format!("WITH {table}({columns}) AS ({select}) SELECT * FROM {table}");
    select_of(&text).map(Some)
}
