//! Statements that name a WITHOUT ROWID table, which is stored with row ids.
//!
//! SQLite scans such a table in the order of its key, and applications rely on that without an ORDER BY. So a plain
//! scan goes through the key's index, also in a view that is read alone. `rowid` and `oid` are no columns of it;
//! `_rowid_` stays, for tools that page, except where SQLite would take it for the row id of an outer query's table.
//!
//! A trigger gets an ORDER BY instead, because the index takes another name when its table does.

use turso_parser::ast::*;

use super::forms::{bare, is_column, pair};
use super::latest::{WritingOut, keep_name};
use super::parsed::{clause, select_of};
use super::planner::{conjuncts, summarizes, values};
use super::scope::{self, InScope, Scope, Source};
use super::{keys, views};
use crate::error::{Error, Result};
use crate::names;
use crate::schema_facts::{SchemaFacts, TableFacts, key};
use crate::view_facts::VIEW_DEPTH_MAX;
use crate::walk::{self, Reach, Visitor};

/// Aggregates whose value does not depend on the order of rows.
const UNORDERED: [&str; 6] = ["count", "min", "max", "sum", "avg", "total"];

/// Says whether it changed the statement.
pub(crate) fn fix(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let Some(mut pass) = Pass::new(facts) else {
        return Ok(false);
    };
    pass.is_stored = matches!(statement, Stmt::CreateTrigger { .. });
    let (target, named): (_, Vec<&Name>) = match &*statement {
        Stmt::Insert {
            tbl_name, columns, ..
        } => (Some(tbl_name), columns.iter().collect()),
        Stmt::Update(update) => (
            Some(&update.tbl_name),
            update.sets.iter().flat_map(|set| &set.col_names).collect(),
        ),
        Stmt::Delete { tbl_name, .. } => (Some(tbl_name), Vec::new()),
        _ => (None, Vec::new()),
    };
    // The rows of an INSERT cannot name its table.
    pass.first_frame = usize::from(matches!(&*statement,
        Stmt::Insert { body: InsertBody::Select(_, None), returning, .. } if returning.is_empty()));
    if let Some(target) = target {
        let source = pass.scope.target(&target.name, target.alias.as_ref());
        pass.scope.push(vec![source]);
        named
            .into_iter()
            .try_for_each(|name| pass.check(None, name))?;
    }
    walk::statement(statement, &mut pass)?;
    Ok(pass.changed)
}

/// The same for a SELECT that is part of something else.
pub(crate) fn fix_select(select: &mut Select, facts: &SchemaFacts) -> Result<bool> {
    let Some(mut pass) = Pass::new(facts) else {
        return Ok(false);
    };
    walk::select(select, &mut pass)?;
    Ok(pass.changed)
}

/// Refuses a view or a trigger in which the hidden row id would take the place of an outer one.
pub(super) fn check_stored(statement: &Stmt, facts: &SchemaFacts) -> Result<()> {
    let Some(mut pass) = Pass::new(facts) else {
        return Ok(());
    };
    pass.is_stored = true;
    match statement.clone() {
        Stmt::CreateView { mut select, .. } => walk::select(&mut select, &mut pass),
        Stmt::CreateTrigger {
            mut when_clause,
            mut commands,
            ..
        } => {
            walk::optional(&mut when_clause, &mut pass)?;
            commands.iter_mut().try_for_each(|command| {
                pass.scope.push_command(command);
                walk::command(command, &mut pass)?;
                pass.scope.pop();
                Ok(())
            })
        }
        _ => Ok(()),
    }
}

struct Pass<'f> {
    scope: Scope<'f>,
    /// The folded aliases of result columns.
    aliases: Vec<String>,
    is_stored: bool,
    /// The outermost frame of the scope whose row id a subquery can name.
    first_frame: usize,
    /// The next SELECT stands behind EXISTS or IN.
    next_is_set: bool,
    /// The enclosing SELECTs.
    selects: Vec<Enclosing>,
    changed: bool,
}

struct Enclosing {
    /// The order of its rows cannot show.
    is_set: bool,
    is_compound: bool,
    /// The terms of the ORDER BY that it is to get.
    order: Option<String>,
}

impl<'f> Pass<'f> {
    /// `None` where the schema has no such table.
    fn new(facts: &'f SchemaFacts) -> Option<Self> {
        let is_needed = facts.has_table_features
            && facts
                .tables_with(crate::schema_facts::Trait::WithoutRowid)
                .any(TableFacts::is_without_rowid);
        is_needed.then(|| Self {
            scope: Scope::new(facts),
            aliases: Vec::new(),
            is_stored: false,
            first_frame: 0,
            next_is_set: false,
            selects: Vec::new(),
            changed: false,
        })
    }

    fn table(&self, source: &Source) -> Option<&'f TableFacts> {
        let table = self.scope.facts.table(source.table.as_deref()?);
        table.filter(|table| table.is_without_rowid)
    }

    fn has_outer_row_id(&self) -> bool {
        let frames = self.first_frame..self.scope.depth().saturating_sub(1);
        let mut sources = frames.flat_map(|frame| self.scope.sources_in(frame));
        sources.any(|source| source.table.is_some() && self.table(source).is_none())
    }

    fn check(&self, qualifier: Option<&Name>, name: &Name) -> Result<()> {
        let column = name.as_str();
        let is_shown = self.is_stored || column.starts_with('_');
        if !names::is_rowid_alias(column)
            || is_shown && (qualifier.is_some() || !self.has_outer_row_id())
            || self.aliases.contains(&key(column))
        {
            return Ok(());
        }
        let is_named = |source: &&Source| {
            qualifier.is_none_or(|name| names::same(name.as_str(), &source.name))
        };
        let mut sources = self.scope.sources().iter().filter(is_named).peekable();
        let has_none = |source| {
            self.table(source)
                .is_some_and(|table| table.is_row_id(column))
        };
        match sources.peek().is_some() && sources.all(has_none) {
            true => Err(Error::sql(format!("no such column: {column}"))),
            false => Ok(()),
        }
    }

    /// The only table of a SELECT, unless a condition lets the engine search another index or the key itself.
    fn scanned(&self, filter: &Option<Box<Expr>>) -> Option<&'f TableFacts> {
        let ([source], facts) = (self.scope.sources(), self.scope.facts) else {
            return None;
        };
        let table = self.table(source)?;
        let leading = facts.leading_columns(table);
        let name_of = |side: &Expr| self.scope.column(bare(side)).map(|it| key(&it.column.name));
        let leads = |side: &Expr| {
            name_of(side).is_some_and(|name| {
                table.is_row_id(&name)
                    || leading
                        .as_ref()
                        .map_or(table.unique_inputs.contains(&name), |all| {
                            all.contains(&name)
                        })
            })
        };
        // The engine may prefer a scan to a range, and searches the range all the same under INDEXED BY.
        let first = table.primary_key.first().map(|name| key(name));
        let is_key_range = |term: &Expr| {
            use Operator::{Greater, GreaterEquals, Less, LessEquals};
            matches!(term, Expr::Binary(side, Less | LessEquals | Greater | GreaterEquals, _) | Expr::Like { lhs: side, .. } if !self.is_stored && name_of(side) == first)
        };
        let has_unknown = leading.is_none() && facts.indexes_of(&table.name).next().is_some();
        let mut terms = conjuncts(filter).into_iter();
        (!terms.any(|term| has_unknown || !is_key_range(term) && may_search(term, &leads)))
            .then_some(table)
    }

    /// True for a condition on the row of an outer SELECT. It needs an index of the planner's choice.
    fn is_correlated(&self, filter: &Option<Box<Expr>>) -> bool {
        let is_outer = |expr| {
            is_column(expr) && self.scope.column(expr).is_some() && !self.scope.is_column_here(expr)
        };
        let has_unknown = (0..self.scope.depth()).any(|frame| self.scope.has_unknown(frame));
        filter.is_some() && has_unknown || walk::any(filter, Reach::Subqueries, is_outer)
    }

    /// Sorts the scan of a trigger's SELECT.
    fn sort(&mut self, core: &mut OneSelect, table: &TableFacts) -> Result<()> {
        let has_subquery = walk::has_select(core);
        let (
            OneSelect::Select {
                columns,
                distinctness,
                ..
            },
            Some(select),
            Some(_),
        ) = (
            &*core,
            self.selects.last_mut(),
            keys::keyed_table(&table.name, self.scope.facts),
        )
        else {
            return Ok(());
        };
        let order = keys::order(table, &self.scope.sources()[0].name);
        if !select.is_compound && distinctness.is_none() && !values(columns).any(summarizes) {
            select.order = Some(order);
            self.changed = true;
        } else if !has_subquery && values(columns).count() == columns.len() {
            self.sort_source(core, &order)?;
        }
        Ok(())
    }

    /// Sorts in a subquery. Its columns get names of their own, because RENAME COLUMN does not follow a name out of it.
    fn sort_source(&mut self, core: &mut OneSelect, order: &str) -> Result<()> {
        let OneSelect::Select {
            columns,
            from: Some(from),
            where_clause,
            ..
        } = core
        else {
            return Ok(());
        };
        let scope = &self.scope;
        walk::optional(where_clause, &mut WritingOut { columns, scope })?;
        let rows = format!("{from} {}", clause("WHERE", where_clause.take().as_ref()));
        columns.iter_mut().for_each(keep_name);
        let mut read = Vec::new();
        walk::each_mut(core, Reach::Own, |expr| {
            if self.scope.is_column_here(expr) {
                let name = format!("~{}", read.len());
                read.push(format!(", {expr} AS \"{name}\""));
                *expr = Expr::Id(Name::exact(name));
            }
        });
        if let OneSelect::Select {
            from: Some(from), ..
        } = core
        {
            *from.select = SelectTable::Select {
                select: select_of(&format!(
                    "SELECT 1{} FROM {rows} ORDER BY {order}",
                    read.concat()
                ))?,
                alias: None,
                lateral: false,
            };
        }
        self.changed = true;
        Ok(())
    }

    /// The SELECT of a view of one such table, in the order of the key.
    fn ordered_view(&self, name: &QualifiedName, is_filtered: bool) -> Result<Option<Select>> {
        let (facts, view) = (self.scope.facts, name.name.as_str());
        let Some(table) = table_behind(view, facts).filter(|table| table.is_without_rowid) else {
            return Ok(None);
        };
        // The key's index must not keep a condition from another one. A WITH table could hide what the view reads.
        let has_others = table.keys.len() > 1 || facts.indexes_of(&table.name).next().is_some();
        if (is_filtered && has_others) || self.scope.with_tables() > 0 {
            return Ok(None);
        }
        let Some(mut select) = views::definition(view, &self.scope, false)? else {
            return Ok(None);
        };
        Ok(fix_select(&mut select, facts)?.then_some(select))
    }
}

/// True for a condition that an index can answer. `leads` tells the columns with which one begins.
pub(super) fn may_search(term: &Expr, leads: &impl Fn(&Expr) -> bool) -> bool {
    let is_indexed =
        |side: &Expr| pair(side).map_or_else(|| leads(side), |all| all.iter().any(|it| leads(it)));
    match bare(term) {
        Expr::Binary(left, Operator::And, right) => {
            may_search(left, leads) || may_search(right, leads)
        }
        Expr::Binary(left, Operator::Or, right) => {
            may_search(left, leads) && may_search(right, leads)
        }
        Expr::Binary(_, Operator::NotEquals | Operator::IsNot, _) => false,
        Expr::Binary(left, operator, right) => {
            operator.is_comparison() && (is_indexed(left) || is_indexed(right))
        }
        Expr::Between {
            lhs,
            start,
            end,
            not: false,
        } => is_indexed(lhs) || is_indexed(start) || is_indexed(end),
        Expr::InList {
            lhs, not: false, ..
        }
        | Expr::InSelect {
            lhs, not: false, ..
        }
        | Expr::IsNull(lhs) => is_indexed(lhs),
        Expr::Like {
            lhs, not: false, ..
        } => is_indexed(lhs),
        Expr::FunctionCall { name, args, .. } if key(name.as_str()).contains("likel") => {
            args.first().is_some_and(|it| may_search(it, leads))
        }
        _ => false,
    }
}

/// The number of the primary key's automatic index. `None` if two keys up to it may share one.
fn key_number(table: &TableFacts) -> Option<usize> {
    let keys = table.keys.get(..=table.primary_key_at)?;
    let collates = keys.iter().flatten().any(|word| word == "collate");
    let may_share = (1..keys.len()).any(|at| collates || keys[..at].contains(&keys[at]));
    (!may_share).then_some(keys.len())
}

/// The only table that a view reads, also through other views.
fn table_behind<'f>(view: &'f str, facts: &'f SchemaFacts) -> Option<&'f TableFacts> {
    let mut name = view;
    for _ in 0..VIEW_DEPTH_MAX {
        let mut read = facts.read_by_view(name);
        name = read.next().filter(|_| read.next().is_none())?;
        if let Some(table) = facts.table(name) {
            return Some(table);
        }
    }
    None
}

fn is_unordered(column: &ResultColumn) -> bool {
    matches!(column, ResultColumn::Expr(expr, _) if matches!(&**expr,
        Expr::FunctionCall { name, .. } | Expr::FunctionCallStar { name, .. }
            if UNORDERED.iter().any(|known| names::same(known, name.as_str()))))
}

impl Visitor for Pass<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.next_is_set |= matches!(expr, Expr::Exists(_))
            || matches!(expr, Expr::InSelect { lhs, .. } if !walk::has_select(lhs));
        match expr {
            Expr::Id(name) => self.check(None, name),
            Expr::Qualified(table, name) => self.check(Some(table), name),
            // The SELECT that takes the place of a view is in no schema.
            Expr::DoublyQualified(_, view, name) => {
                if table_behind(view.as_str(), self.scope.facts)
                    .is_some_and(TableFacts::is_without_rowid)
                {
                    *expr = Expr::Qualified(view.clone(), name.clone());
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        self.selects.push(Enclosing {
            is_set: std::mem::take(&mut self.next_is_set) && select.limit.is_none(),
            is_compound: !select.body.compounds.is_empty(),
            order: None,
        });
        scope::select(select, self)?;
        if let Some(order) = self.selects.pop().and_then(|it| it.order) {
            select.order_by = select_of(&format!("SELECT 1 ORDER BY {order}"))?.order_by;
        }
        Ok(())
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(&mut self.scope)
    }

    fn columns(&mut self, columns: &mut [ResultColumn]) -> Result<()> {
        for column in columns {
            if let ResultColumn::Expr(_, Some(As::As(alias) | As::Elided(alias))) = column {
                self.aliases.push(key(alias.as_str()));
            }
        }
        Ok(())
    }
}

impl<'f> InScope<'f> for Pass<'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        &mut self.scope
    }

    fn finish(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        if let OneSelect::Select {
            columns,
            from: Some(from),
            where_clause,
            group_by: None,
            ..
        } = core
            && order_by.is_empty()
            && self.selects.last().is_some_and(|select| !select.is_set)
            && !self.is_correlated(where_clause)
            && from.joins.is_empty()
            && !columns.iter().all(is_unordered)
            && let SelectTable::Table(name, alias, indexed @ None) = &mut *from.select
        {
            let table = self.scanned(where_clause);
            if self.is_stored {
                return table.map_or(Ok(()), |table| self.sort(core, table));
            }
            if let Some((table, number)) = table.zip(table.and_then(key_number)) {
                let index = format!("sqlite_autoindex_{}_{number}", key(&table.name));
                *indexed = Some(Indexed::IndexedBy(Name::exact(index)));
                self.changed = true;
            } else if let Some(select) = self.ordered_view(name, where_clause.is_some())? {
                let alias = alias.as_ref().map_or(&name.name, As::name).clone();
                *from.select = SelectTable::Select {
                    select,
                    alias: Some(As::As(alias)),
                    lateral: false,
                };
                self.changed = true;
            }
        }
        Ok(())
    }
}
