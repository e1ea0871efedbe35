//! Finds what makes a statement invalid, as the client wrote it.
//!
//! The engine sees only the rewritten statement. A rewrite may drop the faulty part, such as a join that gives no column,
//! or move it to a place where it is allowed. The engine also accepts some statements that SQLite refuses. A DELETE would
//! then remove rows that its author did not mean, so the rules of SQLite are applied here to the original tree.
//!
//! A name is reported only where the columns of all tables that it could belong to are known.

mod calls;
mod names;
mod widths;

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::aggregates::calls_aggregate;
use super::columns::known_function;
use super::forms::{alias_of, bare, position};
use super::latest::is_window;
use super::list::GateWorkaround::Spellings;
use super::scope::{Scope, Source};
use super::spellings;
use crate::error::{Error, Result};
use crate::functions::{FunctionRule, function_rule};
use crate::schema_facts::{SchemaFacts, key};
use crate::types::Collation;
use crate::walk::{self, Node, Reach, Tree, Visitor};

/// Why a statement is invalid.
#[derive(Debug, Clone)]
pub(crate) struct Mistake {
    message: String,
    is_valid_in_mysql: bool,
}

impl Mistake {
    /// Only the MySQL listener may send the statement.
    pub fn outside_mysql(message: String) -> Self {
        Self {
            message,
            is_valid_in_mysql: true,
        }
    }

    pub fn check(&self, is_translated: bool) -> Result<()> {
        match is_translated && self.is_valid_in_mysql {
            true => Ok(()),
            false => Err(Error::sql(self.message.clone())),
        }
    }
}

/// Returns false for a statement that runs now and is so plain that the engine judges all of it, and for a definition.
pub(crate) fn is_due(statement: &Stmt, facts: &SchemaFacts) -> bool {
    let is_query = |it: &CreateTableBody| matches!(it, CreateTableBody::AsSelect(_));
    let mut selects = 0;
    let is_plain = |node: Node<'_>| match node {
        Node::Select(select) => {
            selects += 1;
            let has_having = |it: &OneSelect| {
                matches!(
                    it,
                    OneSelect::Select {
                        group_by: Some(_),
                        ..
                    }
                )
            };
            let is_own = matches!(statement, Stmt::Select(_) | Stmt::Insert { .. });
            is_own
                && selects == 1
                && select.body.compounds.is_empty()
                && !has_having(&select.body.select)
        }
        Node::From(clause) => clause.joins.is_empty() && !matches!(statement, Stmt::Update(_)),
        Node::Source(SelectTable::Table(name, ..)) => !facts.is_view(name.name.as_str()),
        Node::Source(_) | Node::WithTable(_) | Node::Expr(Expr::Raise(..)) => false,
        Node::Expr(Expr::FunctionCall { name, args, .. })
            if !args.is_empty()
                && matches!(function_rule(name.as_str()), FunctionRule::SessionValue(_)) =>
        {
            false
        }
        Node::Expr(Expr::Collate(_, name)) => is_collation(name),
        // The engine drops the other side without reading it.
        Node::Expr(Expr::Binary(left, Operator::And | Operator::Or, right)) => ![left, right]
            .iter()
            .any(|it| matches!(bare(it), Expr::Literal(_))),
        Node::Expr(expr) => !calls_aggregate(expr) && !is_window(expr),
    };
    match statement {
        Stmt::CreateTable { body, .. } => is_query(body),
        Stmt::Select(_) | Stmt::Insert { .. } | Stmt::Update(_) | Stmt::Delete { .. } => {
            let mut is_plain = is_plain;
            walk::any_node(statement, Reach::Subqueries, |node| !is_plain(node))
        }
        _ => false,
    }
}

/// Returns the first mistake, and prefers one that MySQL would report too. The statement's weight has been checked.
pub(crate) fn mistake_in(statement: &mut Stmt, facts: &SchemaFacts) -> Result<Option<Mistake>> {
    Spellings.apply(|| spellings::fix(statement))?;
    let mut views = BTreeSet::new();
    let mut check = Check::of(statement, facts, &mut views);
    check.statement(statement)?;
    Ok(check.mistake)
}

/// Gives single quotes to the words of a view that are strings in double ones, and returns those words.
///
/// The engine would look them up in the statement that reads the view.
pub(crate) fn fix_strings(view: &mut Select, facts: &SchemaFacts) -> Result<Vec<String>> {
    let mut views = BTreeSet::new();
    let mut check = Check::of(view, facts, &mut views);
    check.strings = Some(Vec::new());
    check.select(view)?;
    Ok(check.strings.unwrap_or_default())
}

/// The part of a SELECT or a write that is being walked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Clause {
    Results,
    Having,
    GroupBy,
    OrderBy,
    /// It is computed for single rows, as are WHERE, ON and SET.
    Rows,
}

/// A SELECT or a write around the place of the walk. It has the frame of the scope at its own position.
struct Level {
    clause: Clause,
    /// It has GROUP BY, or an aggregate among the results seen so far.
    has_groups: bool,
    /// One of those aggregates stands outside any window function, without which SQLite allows no HAVING alone.
    has_plain_aggregate: bool,
    /// The results seen so far.
    results: Vec<Output>,
    is_in_aggregate: bool,
    is_in_window: bool,
}

/// What matters of a result to a clause that names it.
#[derive(Default)]
struct Output {
    alias: Option<String>,
    has_aggregate: bool,
    has_window: bool,
}

struct Check<'f, 'v> {
    scope: Scope<'f>,
    levels: Vec<Level>,
    /// For each aggregate around the place: its level, and the innermost level up to that one whose columns it reads.
    owners: Vec<(usize, Option<usize>)>,
    /// An aggregate in a subquery reads a name that was not found, so it may belong to any SELECT around it.
    has_stray_aggregate: bool,
    /// The folded names that FROM clauses read, and those of them that a subquery in an expression reads.
    read: BTreeSet<String>,
    read_by_subqueries: BTreeSet<String>,
    /// The columns of every source can be known. Functions and FTS5 tables have hidden ones.
    knows_columns: bool,
    /// The place is in a WITH table, whose names can also mean columns around its readers.
    has_unseen_columns: bool,
    checked_views: &'v mut BTreeSet<String>,
    mistake: Option<Mistake>,
    /// If this is present, the walk replaces the strings in double quotes and lists them here.
    strings: Option<Vec<String>>,
}

impl<'f, 'v> Check<'f, 'v> {
    fn of(
        tree: &impl Tree,
        facts: &'f SchemaFacts,
        checked_views: &'v mut BTreeSet<String>,
    ) -> Self {
        let mut read_by_subqueries = BTreeSet::new();
        let mut knows_columns = true;
        walk::each_node(tree, Reach::Subqueries, |node| match node {
            Node::Source(SelectTable::Table(name, ..)) => {
                knows_columns &= !facts.is_searched(name.name.as_str())
            }
            Node::Source(SelectTable::TableCall(..) | SelectTable::Sub(..)) => {
                knows_columns = false
            }
            Node::Expr(expr) if walk::is_subquery(expr) => {
                read_by_subqueries.extend(sources_read(expr))
            }
            _ => {}
        });
        Self {
            scope: Scope::new(facts),
            levels: Vec::new(),
            owners: Vec::new(),
            has_stray_aggregate: false,
            read: sources_read(tree),
            read_by_subqueries,
            knows_columns,
            has_unseen_columns: false,
            checked_views,
            mistake: None,
            strings: None,
        }
    }

    fn report(&mut self, message: String) {
        self.note(message, false);
    }

    /// The statement is standard SQL, which SQLite lacks.
    fn report_for_sqlite(&mut self, message: String) {
        self.note(message, true);
    }

    fn note(&mut self, message: String, is_valid_in_mysql: bool) {
        if (self.mistake.as_ref()).is_none_or(|it| it.is_valid_in_mysql && !is_valid_in_mysql) {
            self.mistake = Some(Mistake {
                message,
                is_valid_in_mysql,
            });
        }
    }

    fn enter(&mut self, sources: Vec<Source>) {
        self.scope.push(sources);
        self.levels.push(Level {
            clause: Clause::Rows,
            has_groups: false,
            has_plain_aggregate: false,
            results: Vec::new(),
            is_in_aggregate: false,
            is_in_window: false,
        });
    }

    fn leave(&mut self) {
        self.scope.pop();
        self.levels.pop();
    }

    fn level(&mut self) -> &mut Level {
        self.levels
            .last_mut()
            .expect("each expression is walked within a level")
    }

    fn statement(&mut self, statement: &mut Stmt) -> Result<()> {
        match statement {
            Stmt::Insert {
                with,
                tbl_name,
                body,
                returning,
                ..
            } => {
                self.with(with)?;
                let target = self.target(tbl_name);
                if let InsertBody::Select(rows, upsert) = body {
                    self.select(rows)?;
                    let excluded = Name::exact("excluded".into());
                    let excluded = self.scope.target(&tbl_name.name, Some(&excluded));
                    self.enter(vec![excluded]);
                    self.enter(vec![target.clone()]);
                    walk::upsert(upsert, self)?;
                    self.leave();
                    self.leave();
                }
                self.returning(target, returning)
            }
            Stmt::Update(update) => {
                self.with(&mut update.with)?;
                let target = self.target(&update.tbl_name);
                let joined = self.sources(&mut update.from)?;
                self.enter([vec![target.clone()], joined].concat());
                for set in &mut update.sets {
                    self.expect_width(&set.expr, set.col_names.len());
                    walk::expr(&mut set.expr, self)?;
                }
                self.conditions(&mut update.from, &mut update.where_clause)?;
                self.leave();
                self.returning(target, &mut update.returning)
            }
            Stmt::Delete {
                with,
                tbl_name,
                where_clause,
                returning,
                ..
            } => {
                self.with(with)?;
                let target = self.target(tbl_name);
                self.enter(vec![target.clone()]);
                self.conditions(&mut None, where_clause)?;
                self.leave();
                self.returning(target, returning)
            }
            other => walk::statement(other, self),
        }
    }

    fn target(&mut self, table: &QualifiedName) -> Source {
        self.knows_columns &= !self.scope.facts.is_searched(table.name.as_str());
        self.scope.target(&table.name, table.alias.as_ref())
    }

    /// RETURNING knows the table by its own name, and the engine also by its alias.
    fn returning(&mut self, target: Source, columns: &mut [ResultColumn]) -> Result<()> {
        let name = target.table.clone().unwrap_or_default();
        self.enter(vec![Source {
            name,
            ..target.clone()
        }]);
        self.enter(vec![target]);
        walk::columns(columns, self)?;
        self.leave();
        self.leave();
        Ok(())
    }

    /// SQLite does not look into a WITH table that nothing reads.
    fn with(&mut self, with: &mut Option<With>) -> Result<()> {
        let Some(with) = with else {
            return Ok(());
        };
        walk::WithTables::declare(&mut self.scope, with);
        let mut names = with.ctes.iter().map(|it| key(it.tbl_name.as_str()));
        let is_open =
            self.has_unseen_columns || names.any(|it| self.read_by_subqueries.contains(&it));
        let was_open = std::mem::replace(&mut self.has_unseen_columns, is_open);
        for table in &mut with.ctes {
            self.scope.enter_with_table(table);
            if self.read.contains(&key(table.tbl_name.as_str())) {
                self.select(&mut table.select)?;
                self.check_column_list(table);
            }
            self.scope.leave_with_table();
        }
        self.has_unseen_columns = was_open;
        Ok(())
    }

    /// Checks the subqueries and views of a FROM clause, which do not see its tables, and returns those tables.
    fn sources(&mut self, from: &mut Option<FromClause>) -> Result<Vec<Source>> {
        let Some(from) = from else {
            return Ok(Vec::new());
        };
        self.queries_in(from)?;
        Ok(self.scope.sources_of(from))
    }

    fn queries_in(&mut self, from: &mut FromClause) -> Result<()> {
        walk::sources(from).try_for_each(|source| match source {
            SelectTable::Table(name, _, hint) => self.view(name.name.as_str(), hint.as_ref()),
            SelectTable::Select { select, .. } => self.select(select),
            SelectTable::Sub(inner, _) => self.queries_in(inner),
            SelectTable::TableCall(..) => Ok(()),
        })
    }

    /// A MySQL client may have created the view, so only what is invalid in both dialects counts.
    fn view(&mut self, name: &str, hint: Option<&Indexed>) -> Result<()> {
        let facts = self.scope.facts;
        let Some((select, _)) = facts.view(name).filter(|_| !self.scope.is_declared(name)) else {
            self.check_exists(name);
            return Ok(());
        };
        if let Some(Indexed::IndexedBy(index)) = hint {
            self.report(format!("no such index: {}", index.as_str()));
        }
        if self.checked_views.insert(key(name)) {
            let mut check = Check::of(select, facts, self.checked_views);
            check.select(&mut select.clone())?;
            if let Some(mistake) = check.mistake.filter(|it| !it.is_valid_in_mysql) {
                self.report(mistake.message);
            }
        }
        Ok(())
    }

    /// The engine reports an unknown table itself, unless it drops the ORDER BY in which that stands.
    fn check_exists(&mut self, name: &str) {
        let is_known = self.scope.facts.table(name).is_some()
            || self.scope.is_declared(name)
            || !crate::names::is_user(name)
            || key(name).starts_with("pragma_")
            || known_function(name).is_some();
        let is_sorting = self.levels.iter().any(|it| it.clause == Clause::OrderBy);
        if is_sorting && self.knows_columns && !is_known {
            self.report(format!("no such table: {name}"));
        }
    }

    fn conditions(
        &mut self,
        from: &mut Option<FromClause>,
        filter: &mut Option<Box<Expr>>,
    ) -> Result<()> {
        self.level().clause = Clause::Rows;
        from.iter_mut().try_for_each(|from| self.joins(from))?;
        filter.iter_mut().try_for_each(|filter| self.value(filter))
    }

    fn joins(&mut self, from: &mut FromClause) -> Result<()> {
        walk::sources(from).try_for_each(|source| match source {
            SelectTable::TableCall(_, args, _) => args.iter_mut().try_for_each(|it| self.value(it)),
            SelectTable::Sub(inner, _) => self.joins(inner),
            SelectTable::Table(..) | SelectTable::Select { .. } => Ok(()),
        })?;
        walk::join_conditions(from).try_for_each(|on| self.value(on))
    }

    /// Walks an expression that must give one value.
    fn value(&mut self, expr: &mut Expr) -> Result<()> {
        self.expect_width(expr, 1);
        walk::expr(expr, self)
    }

    fn core(&mut self, core: &mut OneSelect, order_by: &mut [SortedColumn]) -> Result<()> {
        let uses_windows =
            walk::any(core, Reach::Own, is_window) || walk::any(order_by, Reach::Own, is_window);
        let (columns, from, filter, group_by, windows) = match core {
            OneSelect::Select {
                columns,
                from,
                where_clause,
                group_by,
                window_clause,
                ..
            } => (columns, from, where_clause, group_by, window_clause),
            OneSelect::Values(rows) => {
                self.enter(Vec::new());
                self.level().clause = Clause::Results;
                rows.iter_mut()
                    .flatten()
                    .try_for_each(|it| self.value(it))?;
                self.leave();
                return Ok(());
            }
        };
        let sources = self.sources(from)?;
        self.enter(sources);
        self.level().has_groups = group_by.as_ref().is_some_and(|by| !by.exprs.is_empty());
        self.level().clause = Clause::Results;
        for column in columns.iter_mut() {
            let alias = alias_of(column).map(|name| key(name.as_str()));
            self.level().results.push(Output {
                alias,
                ..Output::default()
            });
            match column {
                ResultColumn::Expr(value, _) => self.value(value)?,
                star => self.check_star(star),
            }
        }
        // A named window counts among the results, unless only ORDER BY uses it.
        self.level().results.push(Output::default());
        if !walk::any(&*columns, Reach::Own, is_window) {
            self.level().clause = Clause::OrderBy;
        }
        for definition in windows.iter_mut().filter(|_| uses_windows) {
            self.level().is_in_window = true;
            walk::window(&mut definition.window, self)?;
            self.level().is_in_window = false;
        }
        self.conditions(from, filter)?;
        if let Some(by) = group_by {
            self.level().clause = Clause::GroupBy;
            for (at, term) in by.exprs.iter_mut().enumerate() {
                self.term(term, at, columns)?;
            }
            self.level().has_groups = true;
            if by.exprs.is_empty() && !self.level().has_plain_aggregate {
                self.report_for_sqlite("HAVING clause on a non-aggregate query".into());
            }
            self.level().clause = Clause::Having;
            by.having.iter_mut().try_for_each(|it| self.value(it))?;
        }
        self.level().clause = Clause::OrderBy;
        for (at, term) in order_by.iter_mut().enumerate() {
            if !self.names_result(bare(&term.expr), columns) {
                self.term(&mut term.expr, at, columns)?;
            }
        }
        self.leave();
        Ok(())
    }

    /// Checks a term of GROUP BY or ORDER BY.
    fn term(&mut self, term: &mut Expr, at: usize, columns: &[ResultColumn]) -> Result<()> {
        let Some(position) = position(term) else {
            return self.value(term);
        };
        let is_grouping = self.level().clause == Clause::GroupBy;
        let count = self.count_of(columns);
        self.check_position(
            if is_grouping { "GROUP" } else { "ORDER" },
            at,
            position,
            count,
        );
        let has_star = !columns
            .iter()
            .all(|it| matches!(it, ResultColumn::Expr(..)));
        if let (Ok(result), false) = (usize::try_from(position - 1), has_star) {
            self.use_result(self.levels.len() - 1, result);
        }
        Ok(())
    }
}

impl Visitor for Check<'_, '_> {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        self.check_operands(expr);
        match expr {
            Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..) => self.name(expr),
            Expr::FunctionCall { .. } | Expr::FunctionCallStar { .. } => return self.call(expr),
            Expr::Collate(_, name) if !is_collation(name) => {
                self.report(format!("no such collation sequence: {}", name.as_str()))
            }
            Expr::Raise(..) => {
                self.report("RAISE() may only be used within a trigger-program".into())
            }
            _ => {}
        }
        walk::parts(expr, self)
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        let mark = self.scope.with_tables();
        self.with(&mut select.with)?;
        match select.body.compounds.is_empty() {
            true => self.core(&mut select.body.select, &mut select.order_by)?,
            false => {
                walk::cores(&mut select.body).try_for_each(|core| self.core(core, &mut []))?;
                self.check_compound(select);
            }
        }
        if let Some(limit) = &mut select.limit {
            self.enter(Vec::new());
            self.value(&mut limit.expr)?;
            limit.offset.iter_mut().try_for_each(|it| self.value(it))?;
            self.leave();
        }
        self.scope.forget(mark);
        Ok(())
    }

    /// The target must be the very text of an index, which the engine checks.
    fn conflict_target(&mut self, _: &mut UpsertIndex) -> Result<()> {
        Ok(())
    }
}

/// True for one of SQLite's collations, and for a name that the engine may take as a locale, such as `de-CH`.
fn is_collation(name: &Name) -> bool {
    let language = name.as_str().split(['-', '_']).next().unwrap_or_default();
    Collation::of(name.as_str()) != Collation::Other || (2..=3).contains(&language.len())
}

/// Returns the folded names of the tables, views and WITH tables that a tree reads.
fn sources_read(tree: &impl Tree) -> BTreeSet<String> {
    let mut read = BTreeSet::new();
    walk::each_node(tree, Reach::Subqueries, |node| {
        let name = match node {
            Node::Source(SelectTable::Table(table, ..)) => &table.name,
            Node::Expr(Expr::InTable { rhs, .. }) => &rhs.name,
            _ => return,
        };
        read.insert(key(name.as_str()));
    });
    read
}
