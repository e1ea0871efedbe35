//! Rewrites the places where FTS5 tables are read.
//!
//! Without a MATCH, the content table takes the table's place. With one, the search function does: the queries become
//! its arguments, and each column, `rank` and auxiliary function becomes one of its columns.

use turso_parser::ast::*;

use super::derived;
use super::joins::{self, has_column, is_merged};
use super::sources::{Field, Read, Stored, out_of_context, qualified};
use crate::error::{Error, Result};
use crate::names;
use crate::schema_facts::{SchemaFacts, key};
use crate::types::Collation;
use crate::walk::{self, Reach, Visitor};
use crate::workarounds::parsed::{expr_of, select_of};
use crate::workarounds::scope::{Scope, Source};
use crate::workarounds::{aliases, in_tables, views};

/// One walk over a statement.
pub(super) struct Pass<'f> {
    pub scope: Scope<'f>,
    frames: Vec<Frame<'f>>,
    pub changed: bool,
    /// How many WITH tables are being defined.
    with_depth: usize,
    /// The folded names of all WITH tables so far, and of the content tables that are read by name.
    with_tables: Vec<String>,
    contents: Vec<String>,
    /// The visible WITH tables, as they were written.
    written: Vec<CommonTableExpr>,
}

/// The names that one FROM clause offers.
#[derive(Default)]
struct Frame<'f> {
    sources: Vec<Source>,
    reads: Vec<Read<'f>>,
    /// Of the result columns.
    aliases: Vec<String>,
}

/// An FTS5 table, by its frame and its place in that.
type Place = (usize, usize);

/// What a name refers to.
enum Meaning {
    /// A column of an FTS5 table.
    Field(Place, Field),
    /// A column of the source with this name.
    Other(String),
    Unknown,
}

impl<'f> Pass<'f> {
    pub fn new(facts: &'f SchemaFacts) -> Self {
        Self {
            scope: Scope::new(facts),
            frames: Vec::new(),
            changed: false,
            with_depth: 0,
            with_tables: Vec::new(),
            contents: Vec::new(),
            written: Vec::new(),
        }
    }

    /// For the SELECT of a view, which is read as that of a WITH table is.
    pub fn of_view(facts: &'f SchemaFacts) -> Self {
        Self {
            with_depth: 1,
            ..Self::new(facts)
        }
    }

    /// Makes the names of a FROM clause visible, behind those of the table that a statement writes to.
    pub fn enter(
        &mut self,
        target: Option<(Source, Option<Read<'f>>)>,
        from: Option<&mut FromClause>,
    ) -> Result<()> {
        let mut frame = Frame::default();
        if let Some((source, read)) = target {
            frame.sources.push(source);
            frame.reads.extend(read);
        }
        let Some(from) = from else {
            self.push(frame);
            return Ok(());
        };
        for source in walk::sources(from) {
            frame.reads.extend(self.read_of(source)?);
        }
        let sources = self.scope.sources_of(from);
        if !frame.reads.is_empty() {
            if walk::sources(from).any(|source| matches!(source, SelectTable::Sub(..))) {
                return Err(in_parentheses());
            }
            joins::spell_out(from, &sources)?;
        }
        frame.sources.extend(sources);
        self.push(frame);
        Ok(())
    }

    /// Puts what is stored in the place of the FTS5 tables of the clause that was entered last.
    pub fn leave(&mut self, from: Option<&mut FromClause>) -> Result<()> {
        self.scope.pop();
        let frame = self.frames.pop().unwrap_or_default();
        let reads = frame.reads.into_iter();
        let mut reads = reads.filter(|read| read.stored == Stored::Source);
        for source in from.into_iter().flat_map(walk::sources) {
            if self.is_search(source)
                && let Some(read) = reads.next()
            {
                *source = read.into_source()?;
                if let SelectTable::Table(content, ..) = source {
                    self.contents.push(key(content.name.as_str()));
                }
            }
        }
        self.check_contents()
    }

    /// A WITH table would be read in place of a content table of its name.
    fn check_contents(&self) -> Result<()> {
        match (self.contents.iter()).find(|content| self.with_tables.contains(content)) {
            Some(name) => Err(Error::sql(format!(
                "the WITH table {name} hides the content table of an FTS5 table that this statement reads; give it \
                 another name"
            ))),
            None => Ok(()),
        }
    }

    /// Hands each MATCH that all rows must meet to its table.
    pub fn take_terms(
        &mut self,
        from: Option<&mut FromClause>,
        filter: &mut Option<Box<Expr>>,
    ) -> Result<()> {
        if let Some(filter) = filter {
            super::words::propose(filter, &self.scope)?;
        }
        let Some(from) = from.filter(|_| !self.frame().reads.is_empty()) else {
            return Ok(());
        };
        let kind_of = |join: &JoinedSelectTable| match join.operator {
            JoinOperator::TypedJoin(Some(kind)) => kind,
            _ => JoinType::INNER,
        };
        let keeps_right = (from.joins.iter()).any(|join| kind_of(join).contains(JoinType::RIGHT));
        for join in from.joins.iter_mut().filter(|_| !keeps_right) {
            // The ON of a LEFT JOIN filters only its own table.
            let only = match (kind_of(join).contains(JoinType::LEFT), &*join.table) {
                (false, _) => None,
                (true, SelectTable::Table(name, alias, _)) => {
                    Some(alias.as_ref().map_or(&name.name, As::name).as_str())
                }
                (true, _) => continue,
            };
            if let Some(JoinConstraint::On(on)) = &mut join.constraint {
                self.take_conjuncts(on, only)?;
            }
        }
        if let Some(filter) = filter {
            self.take_conjuncts(filter, None)?;
        }
        let frame = self.frames.len() - 1;
        for at in 0..self.frames[frame].reads.len() {
            let mut queries = std::mem::take(&mut self.frames[frame].reads[at].queries);
            (queries.iter_mut()).try_for_each(|query| self.argument(query, (frame, at)))?;
            self.frames[frame].reads[at].queries = queries;
        }
        Ok(())
    }

    /// Expands `*`, and keeps the names of the result columns that will be read from other ones.
    pub fn name_results(&mut self, columns: &mut Vec<ResultColumn>) -> Result<()> {
        let frame = self.frame();
        if !frame.reads.is_empty() {
            let is_search = |s: &Source| frame.reads.iter().any(|read| read.alias == s.name);
            joins::expand_stars(columns, &frame.sources, is_search)?;
        }
        let mut aliases = Vec::new();
        for column in columns {
            let ResultColumn::Expr(value, alias) = column else {
                continue;
            };
            if self.with_depth + self.frames.len() > 1
                && let Meaning::Field((frame, at), Field::Table) = self.meaning(value)?
            {
                // Its reader may search it. SQLite shows the number of a cursor.
                let name = Name::exact(self.frames[frame].reads[at].table.name.clone());
                *alias = alias.take().filter(As::is_explicit).or(Some(As::As(name)));
                **value = Expr::Literal(Literal::Numeric("1".into()));
            } else if let Some(alias) = alias.as_ref().filter(|alias| alias.is_explicit()) {
                aliases.push(key(alias.name().as_str()));
            } else if let Meaning::Field((frame, at), field) = self.meaning(value)? {
                let table = self.frames[frame].reads[at].table;
                let name = match field {
                    Field::Column(at) => &table.declaration.columns[at].name,
                    Field::RowId => "rowid",
                    Field::Rank | Field::Table => "rank",
                };
                *alias = Some(As::As(Name::exact(name.to_owned())));
            } else if let Expr::Id(name) | Expr::Qualified(_, name) = &**value
                && names::is_rowid_alias(name.as_str())
                && self.with_depth + self.frames.len() > 1
            {
                // The engine would name it after an INTEGER PRIMARY KEY, and searches join such subqueries by `rowid`.
                *alias = Some(As::As(name.clone()));
            } else if let (Expr::FunctionCall { .. }, Some(text)) = (&**value, &*alias) {
                *alias = Some(As::As(Name::exact(text.name().as_str().to_owned())));
            }
        }
        self.frame().aliases = aliases;
        Ok(())
    }

    fn push(&mut self, frame: Frame<'f>) {
        self.changed |= !frame.reads.is_empty();
        self.scope.push(frame.sources.clone());
        self.frames.push(frame);
    }

    fn frame(&mut self) -> &mut Frame<'f> {
        self.frames.last_mut().expect("a clause was entered")
    }

    fn is_search(&self, source: &SelectTable) -> bool {
        let (SelectTable::Table(name, ..) | SelectTable::TableCall(name, ..)) = source else {
            return false;
        };
        let text = name.name.as_str();
        self.scope.facts.search_table(text).is_some()
            && (name.namespace.is_some() || !self.scope.is_with_table(text))
    }

    /// Also turns `f(query, rank)` into `f` with two terms.
    fn read_of(&self, source: &mut SelectTable) -> Result<Option<Read<'f>>> {
        if let SelectTable::Sub(inner, _) = source {
            for source in walk::sources(inner) {
                if self.read_of(source)?.is_some() {
                    return Err(in_parentheses());
                }
            }
        }
        if !self.is_search(source) {
            return Ok(None);
        }
        let (name, alias, arguments) = match source.clone() {
            SelectTable::Table(name, alias, _) => (name, alias, Vec::new()),
            SelectTable::TableCall(name, arguments, alias) => (name, alias, arguments),
            _ => return Ok(None),
        };
        let Some(table) = self.scope.facts.search_table(name.name.as_str()) else {
            return Ok(None);
        };
        super::check_content(table, self.scope.facts)?;
        if arguments.len() > 2 {
            let message = format!("too many arguments on {}() - max 2", table.name);
            return Err(Error::sql(message));
        }
        let called = alias.as_ref().map_or(&name.name, As::name).as_str();
        let mut read = Read::new(table, called, Stored::Source);
        for (field, argument) in [Field::Table, Field::Rank].into_iter().zip(arguments) {
            read.add_term(field, *argument);
        }
        *source = SelectTable::Table(name, alias, None);
        Ok(Some(read))
    }

    fn take_conjuncts(&mut self, condition: &mut Expr, only: Option<&str>) -> Result<()> {
        match condition {
            Expr::Binary(left, Operator::And, right) => {
                self.take_conjuncts(left, only)?;
                return self.take_conjuncts(right, only);
            }
            Expr::Parenthesized(inner) if inner.len() == 1 => {
                return self.take_conjuncts(&mut inner[0], only);
            }
            _ => {}
        }
        let Some(((frame, at), field, query)) = self.term(condition)? else {
            return Ok(());
        };
        let is_innermost = frame + 1 == self.frames.len();
        let read = &mut self.frames[frame].reads[at];
        if is_innermost
            && read.stored == Stored::Source
            && only.is_none_or(|only| only == read.alias)
        {
            read.add_term(field, query);
            // False for the row that an outer join adds.
            let id = qualified(&read.alias, row_id_name(read));
            *condition = Expr::not_null(id);
        }
        Ok(())
    }

    /// The parts of `field MATCH query`, `table = query` or `rank = function`.
    fn term(&self, condition: &Expr) -> Result<Option<(Place, Field, Expr)>> {
        let (sides, is_match) = match condition {
            Expr::Like {
                lhs,
                not: false,
                op: LikeOperator::Match,
                rhs,
                escape: None,
            } => (vec![(lhs, rhs)], true),
            Expr::Binary(left, Operator::Equals, right) => {
                (vec![(left, right), (right, left)], false)
            }
            _ => return Ok(None),
        };
        for (column, query) in sides {
            if let Meaning::Field(place, field) = self.meaning(column)?
                && field != Field::RowId
                && (is_match || !matches!(field, Field::Column(_)))
            {
                return Ok(Some((place, field, (**query).clone())));
            }
        }
        Ok(None)
    }

    /// Rewrites an argument of the search function, which is computed before the rows are.
    fn argument(&mut self, argument: &mut Expr, (frame, at): (usize, usize)) -> Result<()> {
        let is_own =
            |expr| matches!(self.meaning(expr), Ok(Meaning::Field(of, _)) if of == (frame, at));
        if walk::any(&*argument, Reach::Own, is_own) {
            return Err(Error::sql(format!(
                "a query or an argument of an FTS5 function cannot read a column of {} itself",
                self.frames[frame].reads[at].table.name
            )));
        }
        walk::expr(argument, self)
    }

    fn meaning(&self, expr: &Expr) -> Result<Meaning> {
        let (qualifier, name) = match expr {
            Expr::Id(name) => (None, name.as_str()),
            Expr::Qualified(table, name) | Expr::DoublyQualified(_, table, name) => {
                (Some(table.as_str()), name.as_str())
            }
            _ => return Ok(Meaning::Unknown),
        };
        if self.frames.iter().all(|frame| frame.reads.is_empty()) {
            return Ok(Meaning::Unknown);
        }
        for (depth, frame) in self.frames.iter().enumerate().rev() {
            if let Some(meaning) = frame.find(depth, qualifier, name)? {
                return Ok(meaning);
            }
        }
        // The engine would find it among the other columns of a content table.
        let mut reads = self.frames.iter().flat_map(|frame| &frame.reads);
        let is_exposed = reads.any(|read| {
            let content = read.table.content();
            let content = content.and_then(|(table, _)| self.scope.facts.table(&table));
            qualifier.is_none_or(|qualifier| names::same(qualifier, &read.alias))
                && content.is_some_and(|t| t.columns.iter().any(|c| names::same(c, name)))
        });
        match is_exposed {
            true => Err(Error::sql(format!("no such column: {expr}"))),
            false => Ok(Meaning::Unknown),
        }
    }

    fn core(
        &mut self,
        core: &mut OneSelect,
        order_by: &mut Vec<SortedColumn>,
        is_limited: bool,
    ) -> Result<()> {
        aliases::name_sources(core, self.scope.depth());
        derived::push_down(core, order_by, &self.written, &mut self.scope)?;
        let OneSelect::Select {
            columns,
            from,
            where_clause,
            ..
        } = core
        else {
            return walk::core(core, self);
        };
        self.enter(None, from.as_mut())?;
        self.name_results(columns)?;
        self.take_terms(from.as_mut(), where_clause)?;
        walk::core(core, self)?;
        for term in order_by.iter_mut() {
            // There an alias comes before a column.
            let mut bare = &*term.expr;
            while let Expr::Collate(inner, _) = bare {
                bare = inner;
            }
            if !matches!(bare, Expr::Id(name) if self.frame().aliases.contains(&key(name.as_str())))
            {
                walk::expr(&mut term.expr, self)?;
            }
        }
        if let ([read], true) = (self.frame().reads.as_mut_slice(), is_limited) {
            read.plan.order = super::order::of(core, order_by, read);
            if read.plan.order.is_some() {
                order_by.clear();
            }
        }
        match core {
            OneSelect::Select { from, .. } => self.leave(from.as_mut()),
            OneSelect::Values(_) => Ok(()),
        }
    }

    /// A MATCH that not every row must meet becomes a search of its own.
    fn as_subquery(&mut self, condition: &mut Expr) -> Result<()> {
        let Some(((frame, at), field, query)) = self.term(condition)? else {
            return Ok(());
        };
        let read = &self.frames[frame].reads[at];
        let column = match field {
            Field::Column(at) => &read.table.declaration.columns[at].name,
            Field::Table => &read.table.name,
            Field::Rank | Field::RowId => return Ok(()),
        };
        let id = row_id_name(read);
        let found = select_of(&format!(
            "SELECT \"~\".{id} FROM main.{} AS \"~\" WHERE \"~\".{} MATCH ({query})",
            names::quote(&read.table.name),
            names::quote(column)
        ))?;
        let is_found = Expr::in_select(qualified(&read.alias, id), false, found);
        *condition = Expr::Parenthesized(vec![is_found.into()]);
        Ok(())
    }

    fn call(&mut self, function: &str, arguments: &mut [Box<Expr>]) -> Result<Expr> {
        let Some((table, arguments)) = arguments.split_first_mut() else {
            return Err(out_of_context(function));
        };
        let Meaning::Field((frame, at), Field::Table) = self.meaning(table)? else {
            return Err(out_of_context(function));
        };
        (arguments.iter_mut()).try_for_each(|argument| self.argument(argument, (frame, at)))?;
        let arguments = arguments.iter().map(|argument| (**argument).clone());
        self.frames[frame].reads[at].call(function, arguments.collect())
    }

    /// True when a column is read from an external content table that gives it a collation. FTS5's have none.
    fn is_collated(&mut self, (frame, at): Place, field: Field) -> bool {
        let read = &self.frames[frame].reads[at];
        let is_read = read.stored == Stored::Source && read.plan.terms.is_empty();
        let (Field::Column(column), Some((content, _)), true) =
            (field, read.table.content(), is_read)
        else {
            return false;
        };
        let name = read.table.content_column(column);
        let content = self.scope.target(&Name::exact(content), None);
        let mut columns = content.columns.as_deref().unwrap_or_default().iter();
        columns.any(|c| names::same(&c.name, &name) && c.kind.collation != Collation::Binary)
    }

    /// What takes the place of a name or of a call, if anything does.
    fn replacement(&mut self, expr: &mut Expr) -> Result<Option<Expr>> {
        if let Expr::FunctionCall { name, args, .. } = expr
            && super::is_auxiliary_function(name.as_str())
        {
            return self.call(&key(name.as_str()), args).map(Some);
        }
        match (self.meaning(expr)?, expr) {
            (Meaning::Field((frame, at), field), _) => {
                let column = self.frames[frame].reads[at].field(field)?;
                match self.is_collated((frame, at), field) {
                    // A function's value has no collation.
                    true => expr_of(&format!("ifnull({column}, NULL)")).map(Some),
                    false => Ok(Some(column)),
                }
            }
            // A content table may have a column of the same name.
            (Meaning::Other(source), Expr::Id(name)) if !source.is_empty() => {
                Ok(Some(qualified(&source, name.as_str())))
            }
            _ => Ok(None),
        }
    }
}

impl Visitor for Pass<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.changed |= in_tables::fix(expr)?;
        if let Expr::Like {
            not: not @ true,
            op: LikeOperator::Match,
            ..
        } = expr
        {
            *not = false;
            let matches = Expr::Parenthesized(vec![std::mem::take(expr).into()]);
            let negated = Expr::unary(UnaryOperator::Not, matches);
            *expr = Expr::Parenthesized(vec![negated.into()]);
        }
        // Of two columns, the left one decides how they compare.
        if let Expr::Binary(left, operator, right) = expr
            && operator.is_comparison()
            && matches!(**right, Expr::Id(_) | Expr::Qualified(..))
            && let Meaning::Field(place, field) = self.meaning(left)?
            && self.is_collated(place, field)
        {
            let column = std::mem::take(&mut **left);
            **left = Expr::Collate(column.into(), Name::exact("BINARY".to_owned()));
        }
        self.as_subquery(expr)?;
        derived::check_left(expr, &self.scope)
    }

    /// A replacement is not walked: its names are no longer the client's.
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        match self.replacement(expr)? {
            Some(replacement) => *expr = replacement,
            None => walk::parts(expr, self)?,
        }
        Ok(())
    }

    fn from(&mut self, from: &mut FromClause, _: Option<&mut Option<Box<Expr>>>) -> Result<()> {
        let facts = self.scope.facts;
        let is_view = |source: &mut SelectTable| {
            matches!(source, SelectTable::Table(name, ..)
                if facts.search_views.contains(&key(name.name.as_str())))
        };
        if walk::sources(from).any(is_view) {
            self.changed |= views::write_out(from, &self.scope, |_| false)?;
        }
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        let (mark, written) = (self.scope.with_tables(), self.written.len());
        walk::with(&mut select.with, self)?;
        if select.body.compounds.is_empty() {
            let is_limited = select.limit.is_some();
            self.core(&mut select.body.select, &mut select.order_by, is_limited)?;
        } else {
            walk::cores(&mut select.body)
                .try_for_each(|core| self.core(core, &mut Vec::new(), false))?;
        }
        if let Some(limit) = &mut select.limit {
            walk::expr(&mut limit.expr, self)?;
            walk::optional(&mut limit.offset, self)?;
        }
        self.scope.forget(mark);
        self.written.truncate(written);
        Ok(())
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(&mut self.scope)
    }

    fn enter_with_table(&mut self, table: &CommonTableExpr) -> Result<()> {
        self.with_depth += 1;
        self.written.push(table.clone());
        self.with_tables.push(key(table.tbl_name.as_str()));
        self.check_contents()
    }

    fn leave_with_table(&mut self, _: &CommonTableExpr) -> Result<()> {
        self.with_depth -= 1;
        Ok(())
    }
}

impl Frame<'_> {
    /// `None` when the name must be looked for further out.
    fn find(&self, depth: usize, qualifier: Option<&str>, name: &str) -> Result<Option<Meaning>> {
        let is_named = |source: &&Source| qualifier.is_none_or(|q| names::same(q, &source.name));
        let sources = || self.sources.iter().filter(is_named);
        let (mut found, mut row_id) = (Vec::new(), None);
        for source in sources().filter(|s| qualifier.is_some() || !is_merged(s, name)) {
            let at = self.reads.iter().position(|read| read.alias == source.name);
            match at.map(|at| (at, Field::of(self.reads[at].table, name))) {
                Some((at, Some(Field::RowId))) => row_id = row_id.or(Some(at)),
                Some((at, Some(field))) => found.push(Meaning::Field((depth, at), field)),
                None if has_column(source, name) => found.push(Meaning::Other(source.name.clone())),
                _ => {}
            }
        }
        let is_row_id = names::is_rowid_alias(name) && sources().any(|s| s.table.is_some());
        let tables = sources().filter(|source| source.table.is_some()).count();
        if found.len() > 1 || (found.is_empty() && row_id.is_some() && tables > 1) {
            return Err(Error::sql(format!("ambiguous column name: {name}")));
        }
        let row_id = row_id.map(|at| Meaning::Field((depth, at), Field::RowId));
        let may_be_here = is_row_id
            || sources().any(|source| source.columns.is_none())
            || (qualifier.is_none() && self.aliases.contains(&key(name)));
        Ok((found.pop().or(row_id)).or(may_be_here.then_some(Meaning::Unknown)))
    }
}

/// A name of the row id that no column has. FTS5 allows no column called `rowid`.
fn row_id_name(read: &Read<'_>) -> &'static str {
    match names::same(&read.table.name, "rowid") {
        true => "_rowid_",
        false => "rowid",
    }
}

fn in_parentheses() -> crate::error::Error {
    Error::sql("an FTS5 table cannot stand in or beside a join in parentheses; use a subquery")
}
