//! `SELECT json_group_array(value) FROM (SELECT value FROM json_each(…))`.
//!
//! SQLite merges a subquery, view or WITH table that only filters and joins, so an array or an object in `value` still
//! counts as JSON. The engine makes a string of it. So such a table gets a twin of the column, which holds the value
//! quoted as JSON, and the function that builds a document reads the twin through `json()`.

use turso_parser::ast::*;

use super::aliases::name_sources;
use super::columns::Column;
use super::forms::{is_column, merges_columns};
use super::json_subqueries::{passed_on, places_of_values};
use super::latest::name_stars;
use super::parsed::expr_of;
use super::read_twice::Reader;
use super::scope::{self, InScope, Scope, Source};
use super::views;
use crate::calls::call;
use crate::error::Result;
use crate::schema_facts::SchemaFacts;
use crate::walk::{self, Reach, Tree, Visitor};

const TWIN: &str = "~json";

/// Returns true for a call that may put a column into a document.
pub(super) fn is_suspect(expr: &Expr) -> bool {
    matches!(expr, Expr::FunctionCall { name, args, .. }
    if places_of_values(name.as_str()).is_some_and(|(first, step)| {
        let mut values = args.iter().skip(first).step_by(step);
        values.any(|it| walk::any(it, Reach::Own, is_column))
    }))
}

/// Rewrites a whole statement or query, if one of its calls reads such a column.
pub(super) fn fix(mut reader: Reader<'_>, facts: &SchemaFacts) -> Result<bool> {
    // USING would not merge the twins of its columns, and NATURAL would compare them.
    fn may_need(tree: &impl Tree) -> bool {
        walk::any(tree, Reach::Subqueries, is_suspect) && !merges_columns(tree)
    }
    let has_call = match &reader {
        Reader::Select(select) => may_need(&**select),
        Reader::Change(statement) => may_need(&**statement),
    };
    let mut run = |rewrites| {
        let mut pass = Pass {
            scope: Scope::new(facts),
            rewrites,
            is_needed: false,
        };
        match &mut reader {
            Reader::Select(select) => walk::select(select, &mut pass),
            Reader::Change(statement) => pass.statement(statement),
        }
        .map(|()| pass.is_needed)
    };
    Ok(has_call && run(false)? && run(true)?)
}

struct Pass<'f> {
    scope: Scope<'f>,
    /// A first walk only finds out whether the second is needed.
    rewrites: bool,
    is_needed: bool,
}

impl Pass<'_> {
    fn statement(&mut self, statement: &mut Stmt) -> Result<()> {
        match statement {
            Stmt::Update(update) => {
                self.with_clause(&mut update.with)?;
                let mark = self.scope.with_tables();
                self.scope.add_with_tables(update.with.as_ref());
                let sources = update.from.as_ref().map(|it| self.scope.sources_of(it));
                self.scope.forget(mark);
                self.scope.push(sources.unwrap_or_default());
            }
            Stmt::Insert { with, .. } | Stmt::Delete { with, .. } => self.with_clause(with)?,
            Stmt::CreateTrigger {
                when_clause,
                commands,
                ..
            } => {
                walk::optional(when_clause, self)?;
                for command in commands {
                    self.scope.push_command(command);
                    walk::command(command, self)?;
                    self.scope.pop();
                }
                return Ok(());
            }
            _ => {}
        }
        walk::statement(statement, self)
    }

    fn with_clause(&mut self, with: &mut Option<With>) -> Result<()> {
        let Some(with) = with.as_mut().filter(|_| self.rewrites) else {
            return Ok(());
        };
        let mark = self.scope.with_tables();
        for table in &mut with.ctes {
            let places = self.add_twins(&mut table.select)?;
            let named = places.into_iter().filter_map(|at| table.columns.get(at));
            let twins = Vec::from_iter(named.map(|column| IndexedColumn {
                col_name: twin_of(column.col_name.as_str()),
                ..column.clone()
            }));
            table.columns.extend(twins);
            self.scope.enter_with_table(table);
            self.scope.leave_with_table();
        }
        self.scope.forget(mark);
        Ok(())
    }

    /// Gives the SELECT of a table its twins, and returns the places of their columns.
    fn add_twins(&mut self, select: &mut Select) -> Result<Vec<usize>> {
        let Some(known) = self.scope.columns_of(select) else {
            return Ok(Vec::new());
        };
        let known = Vec::from_iter(known.iter().filter(|it| !is_twin(it)));
        let places = Vec::from_iter((0..known.len()).filter(|at| known[*at].is_json_value));
        if places.is_empty() {
            return Ok(places);
        }
        name_sources(&mut select.body.select, self.scope.depth());
        let OneSelect::Select { columns, from, .. } = &mut select.body.select else {
            return Ok(Vec::new());
        };
        let mark = self.scope.with_tables();
        self.scope.add_with_tables(select.with.as_ref());
        let sources = from.as_ref().map(|it| self.scope.sources_of(it));
        self.scope.forget(mark);
        name_stars(columns, &without_twins(&sources.unwrap_or_default()))?;
        for &at in &places {
            if let Some(ResultColumn::Expr(value, _)) = columns.get(at) {
                let quoted = expr_of(&format!("nullif(json_quote({value}), 'null')"))?;
                let name = As::As(twin_of(&known[at].name));
                columns.push(ResultColumn::Expr(Box::new(quoted), Some(name)));
            }
        }
        Ok(places)
    }

    fn read_twin(&mut self, value: &mut Expr) {
        let found = self.scope.column(value);
        let source = found.as_ref().and_then(|it| self.scope.source_of(it));
        if source.is_some_and(|it| !it.is_function)
            && found.is_some_and(|it| it.column.is_json_value)
        {
            self.is_needed = true;
            if let (
                true,
                Expr::Id(name) | Expr::Qualified(_, name) | Expr::DoublyQualified(_, _, name),
            ) = (self.rewrites, &mut *value)
            {
                *name = twin_of(name.as_str());
                *value = call("json", [std::mem::take(value)]);
            }
        } else if let (parts, true) = passed_on(value) {
            parts.into_iter().for_each(|it| self.read_twin(it));
        }
    }
}

impl Visitor for Pass<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        if self.rewrites {
            super::in_tables::fix(expr)?;
        }
        if let Expr::FunctionCall { name, args, .. } = expr
            && let Some((first, step)) = places_of_values(name.as_str())
        {
            let values = args.iter_mut().skip(first).step_by(step);
            values.for_each(|it| self.read_twin(it));
        }
        Ok(())
    }

    fn from(&mut self, clause: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        if !self.rewrites {
            return Ok(());
        }
        let mut passing = Vec::new();
        for source in walk::sources(clause) {
            if let SelectTable::Table(name, ..) = &*source {
                let alone = FromClause {
                    select: Box::new(source.clone()),
                    joins: Vec::new(),
                };
                let is_passing = self.scope.sources_of(&alone).iter().any(has_twin);
                passing.extend(is_passing.then(|| name.clone()));
            }
        }
        views::replace_each(clause, |name| {
            let view = name.name.as_str();
            let is_table = name.namespace.is_none() && self.scope.is_with_table(view);
            match !is_table && passing.contains(name) {
                true => views::definition(view, &self.scope, true),
                false => Ok(None),
            }
        })?;
        for source in walk::sources(clause) {
            if let SelectTable::Select { select, .. } = source {
                self.add_twins(select)?;
            }
        }
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        self.with_clause(&mut select.with)?;
        scope::select(select, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(&mut self.scope)
    }
}

impl<'f> InScope<'f> for Pass<'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        &mut self.scope
    }

    fn begin(&mut self, core: &mut OneSelect, _: &mut [SortedColumn]) -> Result<()> {
        if self.rewrites {
            name_sources(core, self.scope.depth());
        }
        Ok(())
    }

    /// A star must not show the twins.
    fn finish(&mut self, core: &mut OneSelect, _: &mut [SortedColumn]) -> Result<()> {
        let sources = self.scope.sources();
        match core {
            OneSelect::Select { columns, .. } if self.rewrites && sources.iter().any(has_twin) => {
                name_stars(columns, &without_twins(sources))
            }
            _ => Ok(()),
        }
    }
}

fn twin_of(column: &str) -> Name {
    Name::exact(format!("{column}{TWIN}"))
}

fn is_twin(column: &Column) -> bool {
    column.name.ends_with(TWIN)
}

fn has_twin(source: &Source) -> bool {
    let mut columns = source.columns.as_deref().unwrap_or_default().iter();
    !source.is_function && columns.any(|it| it.is_json_value)
}

fn without_twins(sources: &[Source]) -> Vec<Source> {
    let shown = |source: &Source| Source {
        columns: (source.columns.as_ref())
            .map(|columns| columns.iter().filter(|it| !is_twin(it)).cloned().collect()),
        ..source.clone()
    };
    sources.iter().map(shown).collect()
}
