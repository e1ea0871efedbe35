//! Every name that a SELECT uses, with what it means, for rules that change what names are visible.

use turso_parser::ast::*;

use super::terms::result_meant;
use crate::error::Result;
use crate::names;
use crate::walk::{self, Visitor};
use crate::workarounds::forms::{alias_of, bare};
use crate::workarounds::scope::{Found, Scope, Source};

/// What a name means that is not a column of a subquery.
pub(super) enum Meaning<'a> {
    /// A column of the SELECT's own FROM clause.
    Column(&'a Found),
    /// A column of an enclosing SELECT, with this qualifier.
    Outside(&'a str),
    /// A result, by its alias.
    Alias(&'a str),
}

/// Calls `each` for the names of a SELECT whose sources are innermost in the scope. `each` may replace the name, or
/// answer false. The result is true when all names are certain and `each` always answered true.
pub(super) fn visit(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    scope: &mut Scope<'_>,
    each: &mut dyn FnMut(&mut Expr, Meaning<'_>) -> bool,
) -> Result<bool> {
    let mut walk = Names {
        frame: scope.depth() - 1,
        scope,
        aliases: Vec::new(),
        each,
        is_certain: true,
    };
    walk.core(core, order_by)?;
    Ok(walk.is_certain)
}

struct Names<'a, 'f> {
    scope: &'a mut Scope<'f>,
    frame: usize,
    /// Of the SELECT, and of each subquery that the walk is in.
    aliases: Vec<Vec<Name>>,
    each: &'a mut dyn FnMut(&mut Expr, Meaning<'_>) -> bool,
    is_certain: bool,
}

impl Names<'_, '_> {
    /// All but the subqueries of FROM, which do not see their neighbours.
    fn core(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        let OneSelect::Select {
            columns,
            from,
            where_clause,
            group_by,
            window_clause,
            ..
        } = core
        else {
            return walk::core(core, self);
        };
        let is_subquery = !self.aliases.is_empty();
        // The results do not see their own aliases.
        self.aliases.push(Vec::new());
        for column in columns.iter_mut() {
            let is_named_by_value = is_subquery && alias_of(column).is_none();
            if let ResultColumn::Expr(value, _) = column {
                let name = column_name(value).cloned();
                walk::expr(value, self)?;
                let is_renamed = name.is_some_and(|old| {
                    column_name(value).is_none_or(|new| !names::same(old.as_str(), new.as_str()))
                });
                self.is_certain &= !(is_named_by_value && is_renamed);
            }
        }
        self.aliases.pop();
        self.aliases
            .push(columns.iter().filter_map(alias_of).cloned().collect());
        if let Some(from) = from {
            for source in walk::sources(from) {
                match source {
                    SelectTable::TableCall(..) => walk::source(source, self)?,
                    SelectTable::Sub(..) => self.is_certain = false,
                    SelectTable::Table(..) | SelectTable::Select { .. } => {}
                }
            }
            walk::join_conditions(from).try_for_each(|on| walk::expr(on, self))?;
        }
        walk::optional(where_clause, self)?;
        if let Some(group) = group_by {
            group
                .exprs
                .iter_mut()
                .try_for_each(|term| walk::expr(term, self))?;
            walk::optional(&mut group.having, self)?;
        }
        for definition in window_clause {
            walk::window(&mut definition.window, self)?;
        }
        for term in order_by {
            let inner = bare(&term.expr);
            if result_meant(inner, columns).is_none() {
                walk::expr(&mut term.expr, self)?;
            }
        }
        self.aliases.pop();
        Ok(())
    }

    fn name(&mut self, expr: &mut Expr) -> bool {
        let (qualifier, name) = match &*expr {
            Expr::Id(name) => (None, name.clone()),
            Expr::Qualified(table, name) | Expr::DoublyQualified(_, table, name) => {
                (Some(table.clone()), name.clone())
            }
            _ => return true,
        };
        let is_it =
            |alias: &Name| qualifier.is_none() && names::same(alias.as_str(), name.as_str());
        let alias = self
            .aliases
            .iter()
            .rposition(|aliases| aliases.iter().any(is_it));
        let found = self.scope.column(expr);
        // A column comes before an alias of the same SELECT, and after one of a subquery.
        let level = found
            .as_ref()
            .and_then(|found| found.frame.checked_sub(self.frame));
        match (found, level, alias) {
            (_, level, Some(alias)) if level.is_none_or(|level| level < alias) => {
                alias == 0
                    && self.aliases.len() == 1
                    && (self.each)(expr, Meaning::Alias(name.as_str()))
            }
            (Some(found), Some(0), _) => {
                self.is_unique(&found, qualifier.as_ref())
                    && (self.each)(expr, Meaning::Column(&found))
            }
            (Some(_), Some(_), _) => true,
            (Some(_), None, _) => {
                qualifier.is_some_and(|table| (self.each)(expr, Meaning::Outside(table.as_str())))
            }
            (None, ..) => false,
        }
    }

    /// An ambiguous name must stay an error, and a qualifier must not mean a table of a subquery.
    fn is_unique(&self, found: &Found, qualifier: Option<&Name>) -> bool {
        let sources = self.scope.sources_in(self.frame);
        let own = &sources[found.source].name;
        let mut others = (sources.iter().enumerate()).filter(|(at, _)| *at != found.source);
        let is_rival = |(_, other): (usize, &Source)| {
            let mut columns = other.columns.as_deref().unwrap_or_default().iter();
            let has_it = other.columns.is_none()
                || names::is_rowid_alias(&found.column.name)
                || columns.any(|c| names::same(&c.name, &found.column.name));
            names::same(&other.name, own) || qualifier.is_none() && has_it
        };
        let mut deeper =
            (self.frame + 1..self.scope.depth()).flat_map(|frame| self.scope.sources_in(frame));
        !others.any(is_rival)
            && (qualifier.is_some() || !deeper.any(|source| names::same(&source.name, own)))
    }
}

impl Visitor for Names<'_, '_> {
    fn leave_expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.is_certain &= self.name(expr);
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        let is_single = select.body.compounds.is_empty();
        self.is_certain &= select.with.is_none() && (is_single || select.order_by.is_empty());
        for core in walk::cores(&mut select.body) {
            let mut sources = Vec::new();
            if let OneSelect::Select {
                from: Some(from), ..
            } = core
            {
                for source in walk::sources(from) {
                    if let SelectTable::Select { select, .. } = source {
                        walk::select(select, self)?;
                    }
                }
                sources = self.scope.sources_of(from);
            }
            self.scope.push(sources);
            self.core(core, &mut select.order_by)?;
            self.scope.pop();
        }
        Ok(())
    }
}

/// The name of the column that an expression is.
fn column_name(expr: &Expr) -> Option<&Name> {
    match bare(expr) {
        Expr::Id(name) | Expr::Qualified(_, name) | Expr::DoublyQualified(_, _, name) => Some(name),
        _ => None,
    }
}
