//! Whether an index has a [rare form](super::rare_forms) of a statement, a trigger or a view.
//!
//! The engine uses an index only for the very expression. So such a form stays as it is, and [`guards`](super::guards)
//! keep the rare values out of its table. Nothing that only looks like it may stay.

use turso_parser::ast::*;

use super::arrow_operands::is_raw;
use super::exact_indexes::{exact_form, may_be_exact};
use super::forms::{bare, is_column};
use super::rare_forms::{is_rare_form, mend};
use super::scope::{self, Alias, InScope, Scope};
use super::{indexed_expressions, moved_indexes, uncounted_columns};
use crate::error::Result;
use crate::names;
use crate::object_traits::Shape;
use crate::schema_facts::{SchemaFacts, key};
use crate::walk::{self, Reach, Visitor};

/// The row that a column is of.
#[derive(PartialEq)]
struct Row<'s> {
    table: &'s str,
    /// The FROM clause and the source in it. `None` for the table of an INSERT.
    place: Option<(usize, usize)>,
}

impl Shape {
    pub(crate) fn of(expr: &Expr) -> Self {
        let folded = |name: &Name| Name::exact(key(name.as_str()));
        let mut shape = expr.clone();
        walk::each_mut(&mut shape, Reach::Own, |part| match part {
            Expr::Id(name)
            | Expr::Name(name)
            | Expr::Qualified(_, name)
            | Expr::DoublyQualified(_, _, name) => *part = Expr::Id(folded(name)),
            Expr::Parenthesized(inner) if inner.len() == 1 => {
                *part = std::mem::take(&mut *inner[0])
            }
            Expr::FunctionCall { name, .. } | Expr::Collate(_, name) => *name = folded(name),
            Expr::Cast {
                type_name: Some(it),
                ..
            } => (it.name, it.size) = (key(&it.name), None),
            _ => {}
        });
        Self(shape)
    }
}

/// True when all columns of a form are of one row, and an index of its table has the form.
pub(super) fn is_indexed(expr: &Expr, scope: &Scope<'_>) -> bool {
    if !scope.facts.has_guards || walk::has_select(expr) {
        return false;
    }
    let (mut own, mut rows) = (expr.clone(), Vec::new());
    walk::each_mut(&mut own, Reach::Own, |part| {
        if is_column(part) {
            let (row, name) = scope.origin(part).unzip();
            *part = Expr::Id(Name::exact(name.unwrap_or_default()));
            rows.push(row);
        }
    });
    rows.dedup();
    let [Some(row)] = &rows[..] else {
        return false;
    };
    let own = Shape::of(&own);
    scope
        .facts
        .guards_of(row.table)
        .any(|it| it.shapes.contains(&own))
}

/// Gives a rare form its exact one, if an index has only that.
pub(super) fn follow_exact(expr: &mut Expr, scope: &Scope<'_>) -> bool {
    if scope.facts.has_exact_forms
        && !super::local_times::is_suspect(expr)
        && let Some(exact) = exact_form(expr).filter(may_be_exact)
        && is_indexed(&exact, scope)
        && !is_indexed(expr, scope)
    {
        *expr = exact;
        return true;
    }
    false
}

impl Scope<'_> {
    /// Adds the aliases of a SELECT whose sources are visible.
    pub(super) fn note_aliases(&mut self, core: &OneSelect) {
        let (true, OneSelect::Select { columns, .. }) = (self.facts.has_guards, core) else {
            return;
        };
        for column in columns {
            if let ResultColumn::Expr(value, Some(alias)) = column {
                let (name, column) = (key(alias.name().as_str()), self.column(bare(value)));
                self.aliases.push(Alias { name, column });
            }
        }
    }

    /// The row and the name of the table's column that a name certainly means.
    fn origin(&self, column: &Expr) -> Option<(Row<'_>, String)> {
        let mut found = self.column(column).filter(|it| !it.is_trigger_row);
        if found.is_none() && (0..self.depth()).any(|frame| self.has_unknown(frame)) {
            return None;
        }
        if let (Expr::Id(name), false) = (column, self.is_column_here(column)) {
            for alias in self
                .aliases
                .iter()
                .filter(|it| names::same(&it.name, name.as_str()))
            {
                let meant = alias.column.as_ref().filter(|it| !it.is_trigger_row)?;
                let first = found.get_or_insert_with(|| meant.clone());
                if (first.frame, first.source, &first.column.name)
                    != (meant.frame, meant.source, &meant.column.name)
                {
                    return None;
                }
            }
        }
        let Some(found) = found else {
            let table = self.inserted.as_ref()?.as_str();
            let name = match column {
                Expr::Id(name) => name,
                Expr::Qualified(of, name) if names::same(of.as_str(), table) => name,
                _ => return None,
            };
            return Some((Row { table, place: None }, name.as_str().to_owned()));
        };
        let (table, place) = (
            self.source_of(&found)?.table.as_deref()?,
            Some((found.frame, found.source)),
        );
        // Behind USING, the value can be that of the other table.
        let mut merged = self
            .sources_in(found.frame)
            .iter()
            .flat_map(|it| &it.merged);
        let is_merged =
            matches!(column, Expr::Id(_)) && merged.any(|it| names::same(it, &found.column.name));
        (!is_merged).then_some((Row { table, place }, found.column.name))
    }
}

/// A walk that mends the rare forms which no index has, and what the engine would misread from an index.
pub(crate) struct Mender<'f>(Scope<'f>);

impl<'f> Mender<'f> {
    pub fn new(facts: &'f SchemaFacts) -> Self {
        Self(Scope::new(facts))
    }

    /// Walks a statement of a trigger.
    pub fn command(&mut self, command: &mut TriggerCmd) -> Result<()> {
        self.0.push_command(command);
        walk::command(command, self)?;
        indexed_expressions::fix_command(command, &self.0)?;
        self.0.pop();
        Ok(())
    }
}

impl Visitor for Mender<'_> {
    fn leave_expr(&mut self, expr: &mut Expr) -> Result<()> {
        super::indexed_json::fix(expr, &self.0);
        if is_raw(expr) || is_rare_form(expr) && !is_indexed(expr, &self.0) {
            mend(expr);
        }
        Ok(())
    }

    fn leave_from(&mut self, clause: &mut FromClause) -> Result<()> {
        super::stored_listings::fix(clause);
        Ok(())
    }

    /// It is never computed, and was spelled as its index when the trigger was stored.
    fn conflict_target(&mut self, _: &mut UpsertIndex) -> Result<()> {
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        scope::select(select, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(&mut self.0)
    }
}

impl<'f> InScope<'f> for Mender<'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        &mut self.0
    }

    /// The index may be younger than the trigger.
    fn finish(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        uncounted_columns::fix(core, order_by, &self.0)?;
        indexed_expressions::fix(core, order_by, &self.0)?;
        moved_indexes::fix(core, order_by, &self.0)?;
        Ok(())
    }
}
