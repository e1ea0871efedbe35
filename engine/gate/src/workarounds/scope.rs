//! Which column a name means, and how that column compares.
//!
//! Several kinds hang on types: whether a comparison converts its sides is decided by what the
//! columns were declared as, through views, WITH tables and subqueries. So the names that are
//! visible at a place are kept here as the walk goes down and up again, and worked out from the
//! schema with SQLite's rules. What cannot be known stays unknown, and is then left alone.

use std::collections::HashMap;
use std::rc::Rc;

use turso_parser::ast::*;

use super::columns::{
    Column, Columns, forget_compared_casts, known_function, renamed, without_json_values,
};
use crate::error::Result;
use crate::names;
use crate::schema_facts::{SchemaFacts, key};
use crate::types::{Affinity, Collation, ColumnType};
use crate::walk::{self, Visitor};

/// A table, view or subquery of a FROM clause.
#[derive(Debug, Clone)]
pub(crate) struct Source {
    /// What stands before its columns; empty when it has no name.
    pub name: String,
    /// The table of the schema that it is.
    pub table: Option<String>,
    pub columns: Columns,
    /// The table of a WITH clause that is being defined here.
    pub is_recursive: bool,
    /// NEW or OLD of a trigger.
    pub is_trigger_row: bool,
    /// A function that gives rows.
    pub is_function: bool,
    /// Columns that USING or NATURAL took together with those to the left.
    pub merged: Vec<String>,
}

/// What a name means.
#[derive(Debug, Clone)]
pub(crate) struct Found {
    /// The FROM clause, from the outermost.
    pub frame: usize,
    /// The source in it.
    pub source: usize,
    pub column: Column,
    pub is_recursive: bool,
    pub is_trigger_row: bool,
}

/// The name of a result.
pub(crate) struct Alias {
    pub name: String,
    /// The column that the result is.
    pub column: Option<Found>,
}

struct WithTable {
    name: String,
    columns: Columns,
    state: State,
}

/// How far the definition of a WITH table has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// Only its name is known, from the start of its clause.
    Declared,
    /// It cannot be read yet: its name still means what it meant before.
    Begun,
    /// Its later SELECTs read it.
    Recursive,
    Done,
}

/// What can be named at a place.
pub(crate) struct Scope<'f> {
    pub facts: &'f SchemaFacts,
    /// The table of the INSERT around this place. Its columns are in no FROM clause.
    pub inserted: Option<Name>,
    /// Those of the SELECTs around this place, where the schema has guards.
    pub aliases: Vec<Alias>,
    with_tables: Vec<WithTable>,
    frames: Vec<Vec<Source>>,
    views: HashMap<String, Columns>,
}

impl<'f> Scope<'f> {
    pub fn new(facts: &'f SchemaFacts) -> Self {
        Self {
            facts,
            inserted: None,
            aliases: Vec::new(),
            with_tables: Vec::new(),
            frames: Vec::new(),
            views: HashMap::new(),
        }
    }

    /// Goes down into a FROM clause, or into the target of a statement that writes.
    pub fn push(&mut self, sources: Vec<Source>) {
        self.frames.push(sources);
    }

    /// Goes down into a trigger of this table, where NEW and OLD can be named.
    pub fn push_trigger_rows(&mut self, table: &Name) {
        let rows = ["new", "old"].map(|row| self.trigger_row(table, &Name::exact(row.to_owned())));
        self.push(rows.into());
    }

    /// Goes down into a statement of a trigger.
    pub fn push_command(&mut self, command: &TriggerCmd) {
        let mut sources = Vec::new();
        self.inserted = None;
        match command {
            TriggerCmd::Update { tbl_name, .. } | TriggerCmd::Delete { tbl_name, .. } => {
                sources.push(self.target(tbl_name, None))
            }
            TriggerCmd::Insert { tbl_name, .. } => self.inserted = Some(tbl_name.clone()),
            TriggerCmd::Select(_) => {}
        }
        if let TriggerCmd::Update {
            from: Some(from), ..
        } = command
        {
            sources.extend(self.sources_of(from));
        }
        self.push(sources);
    }

    /// Comes up again.
    pub fn pop(&mut self) {
        self.frames.pop();
    }

    /// How many FROM clauses enclose this place.
    pub fn depth(&self) -> usize {
        self.frames.len()
    }

    /// The sources of the innermost FROM clause.
    pub fn sources(&self) -> &[Source] {
        self.frames.last().map_or(&[], Vec::as_slice)
    }

    /// The sources of a FROM clause, from the outermost.
    pub fn sources_in(&self, frame: usize) -> &[Source] {
        &self.frames[frame]
    }

    /// True when the columns of some source of a FROM clause are not known.
    pub fn has_unknown(&self, frame: usize) -> bool {
        let sources = self.frames.get(frame).map_or(&[][..], Vec::as_slice);
        sources.iter().any(|source| source.columns.is_none())
    }

    /// To be given to [`forget`](Self::forget) when a SELECT ends.
    pub fn with_tables(&self) -> usize {
        self.with_tables.len()
    }

    /// The WITH tables that were added since are gone.
    pub fn forget(&mut self, mark: usize) {
        self.with_tables.truncate(mark);
    }

    /// True when a WITH clause around this place has such a table, also a later one or the one being defined.
    pub fn is_declared(&self, name: &str) -> bool {
        let mut tables = self.with_tables.iter();
        tables.any(|table| names::same(&table.name, name))
    }

    /// True for the WITH table whose later SELECTs are being walked.
    pub fn is_recursive(&self, name: &str) -> bool {
        (self.with_table(name)).is_some_and(|it| it.state == State::Recursive)
    }

    /// A WITH table begins. The later SELECTs of a compound may read it.
    pub fn enter_with_table(&mut self, table: &CommonTableExpr) {
        let at = self.with_tables.len();
        self.with_tables.push(WithTable {
            name: key(table.tbl_name.as_str()),
            columns: None,
            state: State::Begun,
        });
        let columns = self.columns_in(&table.select, Some((at, &table.columns)));
        self.with_tables[at].columns = renamed(columns, &table.columns);
    }

    /// The first SELECT of a WITH table is known: the others may read the table.
    pub fn open_with_table(&mut self, at: usize, columns: Columns) {
        self.with_tables[at].columns = columns;
        self.with_tables[at].state = State::Recursive;
    }

    /// From here on it is a table like others.
    pub fn leave_with_table(&mut self) {
        if let Some(last) = self.with_tables.last_mut() {
            last.state = State::Done;
        }
    }

    /// True when the name means a table of a WITH clause here.
    pub fn is_with_table(&self, name: &str) -> bool {
        self.with_table(name).is_some()
    }

    /// The column that an expression is, if it is one.
    pub fn column(&self, expr: &Expr) -> Option<Found> {
        let (table, name) = match expr {
            Expr::Id(name) => (None, name),
            Expr::Qualified(table, name) | Expr::DoublyQualified(_, table, name) => {
                (Some(table.as_str()), name)
            }
            _ => return None,
        };
        for (frame, sources) in self.frames.iter().enumerate().rev() {
            match find(frame, sources, table, name.as_str()) {
                Search::Found(found) => return Some(*found),
                Search::Unknown => return None,
                Search::Nothing => {}
            }
        }
        None
    }

    /// The source that a column is of.
    pub fn source_of(&self, found: &Found) -> Option<&Source> {
        self.frames.get(found.frame)?.get(found.source)
    }

    /// True for a column of the innermost FROM clause. Where a name is none, SQLite takes an alias of the
    /// results before it looks further out.
    pub fn is_column_here(&self, expr: &Expr) -> bool {
        self.column(expr)
            .is_some_and(|found| found.frame + 1 == self.depth())
    }

    /// True when a name alone can mean a column of one of the outermost FROM clauses. The engine writes a
    /// WITH table out where it is read, so there any name can. It also shows the columns of a WITH table to the
    /// whole of a subquery that reads it somewhere.
    pub fn is_column_within(&self, frames: usize, name: &str) -> bool {
        let may_have = |table: &WithTable| {
            let has = |columns: &[Column]| columns.iter().any(|c| names::same(&c.name, name));
            match table.state {
                State::Declared => false,
                State::Begun | State::Recursive => true,
                State::Done => table.columns.as_deref().is_none_or(has),
            }
        };
        let mut frames = self.frames[..frames].iter();
        self.with_tables.iter().any(may_have)
            || frames.any(|sources| !matches!(find(0, sources, None, name), Search::Nothing))
    }

    /// How an expression compares.
    pub fn kind_of(&mut self, expr: &Expr) -> ColumnType {
        match expr {
            Expr::Parenthesized(values) if values.len() == 1 => self.kind_of(&values[0]),
            Expr::Collate(inner, name) => ColumnType {
                collation: Collation::of(name.as_str()),
                ..self.kind_of(inner)
            },
            Expr::Cast { expr, type_name } => ColumnType {
                affinity: Affinity::of_type(type_name.as_ref()),
                ..self.kind_of(expr)
            },
            Expr::Unary(UnaryOperator::Positive, inner) => ColumnType {
                affinity: Affinity::None,
                ..self.kind_of(inner)
            },
            Expr::Subquery(query) => ColumnType {
                affinity: self
                    .columns_of(query)
                    .and_then(|columns| columns.first().map(|c| c.kind.affinity))
                    .unwrap_or_default(),
                collation: Collation::Binary,
            },
            other => self
                .column(other)
                .map(|found| found.column.kind)
                .unwrap_or_default(),
        }
    }

    /// What a FROM clause offers.
    pub fn sources_of(&mut self, from: &FromClause) -> Vec<Source> {
        let mut sources = self.source(&from.select);
        for join in &from.joins {
            let mut right = self.source(&join.table);
            let merged = match (&join.constraint, join.operator) {
                (Some(JoinConstraint::Using(names)), _) => {
                    names.iter().map(|name| key(name.as_str())).collect()
                }
                (_, JoinOperator::TypedJoin(Some(kind))) if kind.contains(JoinType::NATURAL) => {
                    common(&sources, &right)
                }
                _ => Vec::new(),
            };
            right.iter_mut().for_each(|s| s.merged.clone_from(&merged));
            sources.append(&mut right);
        }
        sources
    }

    /// A table that a statement writes to. A WITH table does not hide it.
    pub fn target(&mut self, name: &Name, alias: Option<&Name>) -> Source {
        let table = QualifiedName::single(name.clone());
        let alias = alias.map(|alias| As::As(alias.clone()));
        let with_tables = std::mem::take(&mut self.with_tables);
        let source = self.table(&table, alias.as_ref());
        self.with_tables = with_tables;
        Source {
            columns: without_json_values(source.columns),
            ..source
        }
    }

    /// The row that sets off a trigger, under the name it has there. Its columns have no type, but the
    /// row id is a number.
    pub fn trigger_row(&mut self, table: &Name, row: &Name) -> Source {
        let mut source = self.target(table, Some(row));
        let facts = self.facts.table(table.as_str());
        let untyped = |column: &Column| {
            let mut column = column.clone();
            if !facts.is_some_and(|table| table.is_row_id(&column.name)) {
                column.kind.affinity = Affinity::None;
            }
            column
        };
        source.is_trigger_row = true;
        source.columns = source
            .columns
            .map(|columns| columns.iter().map(untyped).collect());
        source
    }

    /// Each column that `*` stands for, with the name that goes before it.
    pub fn star(sources: &[Source]) -> Option<Vec<(&str, &Column)>> {
        let mut columns = Vec::new();
        for source in sources {
            let shown = source.columns.as_deref()?.iter();
            let is_merged = |c: &&Column| source.merged.iter().any(|m| names::same(m, &c.name));
            let shown = shown.filter(|column| !is_merged(column));
            columns.extend(shown.map(|column| (source.name.as_str(), column)));
        }
        Some(columns)
    }

    fn with_table(&self, name: &str) -> Option<&WithTable> {
        let mut tables = self.with_tables.iter().rev();
        let is_open = |table: &WithTable| matches!(table.state, State::Recursive | State::Done);
        tables.find(|table| is_open(table) && names::same(&table.name, name))
    }

    fn source(&mut self, table: &SelectTable) -> Vec<Source> {
        match table {
            SelectTable::Table(name, alias, _) => vec![self.table(name, alias.as_ref())],
            SelectTable::TableCall(name, _, alias) => {
                let columns = known_function(name.name.as_str());
                vec![Source {
                    is_function: true,
                    ..plain(name, alias.as_ref(), columns)
                }]
            }
            SelectTable::Select { select, alias, .. } => {
                let columns = self.columns_of(select);
                vec![named(alias.as_ref(), columns)]
            }
            SelectTable::Sub(from, None) => self.sources_of(from),
            SelectTable::Sub(from, alias) => {
                let inner = self.sources_of(from);
                let columns = Self::star(&inner)
                    .map(|columns| columns.into_iter().map(|(_, c)| c.clone()).collect());
                vec![named(alias.as_ref(), without_json_values(columns))]
            }
        }
    }

    fn table(&mut self, name: &QualifiedName, alias: Option<&As>) -> Source {
        let text = name.name.as_str();
        if let (None, Some(found)) = (&name.namespace, self.with_table(text)) {
            let mut source = plain(name, alias, found.columns.clone());
            source.is_recursive = found.state == State::Recursive;
            return source;
        }
        if let Some(table) = self.facts.table(text) {
            let columns = table.columns.iter().zip(&table.types);
            let columns = columns.map(|(name, kind)| Column {
                name: name.clone(),
                kind: *kind,
                ..Column::default()
            });
            let columns: Rc<[Column]> = columns.collect();
            let mut source = plain(name, alias, (!columns.is_empty()).then_some(columns));
            source.table = Some(key(text));
            return source;
        }
        let columns = self.view(text);
        let is_function = columns.is_none();
        Source {
            is_function,
            ..plain(name, alias, columns.or_else(|| known_function(text)))
        }
    }

    /// The columns of a view, worked out once. What surrounds the place that reads it means
    /// nothing to it.
    fn view(&mut self, name: &str) -> Columns {
        let name = key(name);
        if let Some(known) = self.views.get(&name) {
            return known.clone();
        }
        let (select, explicit) = self.facts.view(&name)?;
        self.views.insert(name.clone(), None);
        let with_tables = std::mem::take(&mut self.with_tables);
        let frames = std::mem::take(&mut self.frames);
        let columns = renamed(self.columns_of(select), explicit);
        self.with_tables = with_tables;
        self.frames = frames;
        self.views.insert(name, columns.clone());
        columns
    }
}

impl walk::WithTables for Scope<'_> {
    fn declare(&mut self, with: &With) {
        self.with_tables
            .extend(with.ctes.iter().map(|table| WithTable {
                name: key(table.tbl_name.as_str()),
                columns: None,
                state: State::Declared,
            }));
    }

    fn enter(&mut self, table: &CommonTableExpr) {
        self.enter_with_table(table);
    }

    fn leave(&mut self) {
        self.leave_with_table();
    }
}

/// A walk that knows the names.
pub(super) trait InScope<'f>: Visitor {
    /// The names that are visible.
    fn scope(&mut self) -> &mut Scope<'f>;

    /// One SELECT of a compound, before its names are visible; with the terms of ORDER BY that belong to it.
    fn begin(&mut self, _core: &mut OneSelect, _order_by: &mut [SortedColumn]) -> Result<()> {
        Ok(())
    }

    /// The same after its parts, while its names are visible still.
    fn finish(&mut self, _core: &mut OneSelect, _order_by: &mut [SortedColumn]) -> Result<()> {
        Ok(())
    }
}

/// Walks a SELECT, each part with the names that are visible in it.
pub(super) fn select<'f>(select: &mut Select, v: &mut impl InScope<'f>) -> Result<()> {
    let mark = v.scope().with_tables();
    walk::with(&mut select.with, v)?;
    let SelectBody {
        select: first,
        compounds,
    } = &mut select.body;
    let is_single = compounds.is_empty();
    let order_by = select.order_by.as_mut_slice();
    core(first, if is_single { order_by } else { &mut [] }, v)?;
    for compound in compounds {
        core(&mut compound.select, &mut [], v)?;
    }
    if !is_single {
        walk::sorted(&mut select.order_by, v)?;
    }
    if let Some(limit) = &mut select.limit {
        walk::expr(&mut limit.expr, v)?;
        walk::optional(&mut limit.offset, v)?;
    }
    v.scope().forget(mark);
    Ok(())
}

fn core<'f>(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    v: &mut impl InScope<'f>,
) -> Result<()> {
    v.begin(core, order_by)?;
    let mut sources = match core {
        OneSelect::Select {
            from: Some(from), ..
        } => v.scope().sources_of(from),
        _ => Vec::new(),
    };
    forget_compared_casts(&mut sources, core, order_by)?;
    v.scope().push(sources);
    let outer_aliases = v.scope().aliases.len();
    v.scope().note_aliases(core);
    walk::core(core, v)?;
    walk::sorted(order_by, v)?;
    v.finish(core, order_by)?;
    v.scope().aliases.truncate(outer_aliases);
    v.scope().pop();
    Ok(())
}

fn plain(name: &QualifiedName, alias: Option<&As>, columns: Columns) -> Source {
    Source {
        name: alias.map_or(&name.name, As::name).as_str().to_owned(),
        ..named(None, columns)
    }
}

fn named(alias: Option<&As>, columns: Columns) -> Source {
    Source {
        name: alias.map_or("", |alias| alias.name().as_str()).to_owned(),
        table: None,
        columns,
        is_recursive: false,
        is_trigger_row: false,
        is_function: false,
        merged: Vec::new(),
    }
}

fn common(left: &[Source], right: &[Source]) -> Vec<String> {
    let columns = |sources: &[Source]| -> Vec<String> {
        let columns = sources.iter().filter_map(|s| s.columns.as_deref());
        columns.flatten().map(|column| key(&column.name)).collect()
    };
    let left = columns(left);
    let mut common = columns(right);
    common.retain(|name| left.contains(name));
    common
}

enum Search {
    Found(Box<Found>),
    /// It may be a column of a source that is not known.
    Unknown,
    Nothing,
}

fn find(frame: usize, sources: &[Source], table: Option<&str>, name: &str) -> Search {
    let found = |source: usize, column: Column| {
        Search::Found(Box::new(Found {
            frame,
            source,
            column,
            is_recursive: sources[source].is_recursive,
            is_trigger_row: sources[source].is_trigger_row,
        }))
    };
    let named = |source: &Source| table.is_none_or(|table| names::same(&source.name, table));
    let candidates = || sources.iter().enumerate().filter(|(_, s)| named(s));
    for (i, source) in candidates() {
        let mut columns = source.columns.as_deref().unwrap_or_default().iter();
        if let Some(column) = columns.find(|column| names::same(&column.name, name)) {
            return found(i, column.clone());
        }
    }
    if candidates().any(|(_, source)| source.columns.is_none()) {
        return Search::Unknown;
    }
    match candidates().find(|(_, source)| source.table.is_some()) {
        Some((i, _)) if names::is_rowid_alias(name) => found(i, rowid(name)),
        _ => Search::Nothing,
    }
}

fn rowid(name: &str) -> Column {
    Column {
        name: name.to_owned(),
        kind: ColumnType {
            affinity: Affinity::Number,
            collation: Collation::Binary,
        },
        ..Column::default()
    }
}

pub(super) fn has_row_id(source: &Source) -> bool {
    source.table.is_some() && source.merged.is_empty()
}
