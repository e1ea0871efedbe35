//! Tables that are made when a statement reads them.
//!
//! What clients may see of the schema is not what the engine stores: names as they were declared,
//! no object of ours, triggers that sleep. A condition in WHERE cannot say that, and a subquery in
//! FROM can stand neither for a table with row ids nor for `pragma_index_list(m.name)`, whose argument
//! is a column of another table. A table function can stand for both. It reads what it needs by
//! queries of its own, inside the statement and so in its snapshot.

use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;
use std::sync::Arc;

use parking_lot::RwLock;
use tidegate_sql::schema_rows::{SchemaRow, SchemaRows};
use tidegate_sql::stored_text::unquoted;
use turso_core::{self as tc, IOExt};
use turso_ext::{
    ConstraintInfo, ConstraintOp, ConstraintUsage, IndexInfo, OrderByInfo, ResultCode,
};
use turso_parser::ast::{Expr, Literal};

use super::result_types::{Origin, origin};
use super::schema_versions::SchemaVersions;
use super::statements::{bind_all, step_to_end};
use super::translate::{contain, from_core_error, to_core};
use super::{Bindings, Connection, Nested, Reads, Row};
use crate::ddl::fold;
use crate::error::{Error, Result};
use crate::known_names::Names;
use crate::opaque::Opaque;
use crate::value::Value;

/// A table function of ours. Its only argument, which may be missing, is the name of an object.
#[derive(Debug, Clone, Copy)]
pub struct Listing {
    /// What statements call it.
    pub name: &'static str,
    /// Its columns, as CREATE TABLE has them. They may end in the hidden `arg` and `schema` of SQLite's
    /// PRAGMA functions, which then take the argument and the name of a schema.
    pub columns: &'static [&'static str],
    /// Makes its rows.
    pub rows: MakeRows,
}

/// Makes the rows of a listing, given its argument.
pub type MakeRows = fn(&mut Inside, Option<&str>) -> Result<Vec<Vec<Value>>>;

/// A statement that is running: queries inside it see what it sees.
pub struct Inside {
    connection: Arc<tc::Connection>,
    schemas: Opaque<Arc<SchemaVersions>>,
    /// Those that it sees, once they were found.
    rows: Option<SchemaRows>,
    names: Option<Arc<Names>>,
    /// The engine's texts of the tables, by their folded names.
    tables: Option<HashMap<String, String>>,
    /// The only name that the rows are made for, as [`name_key`] has it.
    wanted: Option<String>,
}

/// Equal for names that are equal under any collation.
fn name_key(name: &str) -> String {
    fold(name.trim_end())
}

impl Inside {
    /// When only rows with one name in one of their columns will be read: a test for that name. Other rows may be
    /// left out.
    pub(crate) fn wanted(&self) -> Option<impl Fn(&str) -> bool + use<>> {
        let wanted = self.wanted.clone()?;
        Some(move |name: &str| name.trim_end().eq_ignore_ascii_case(&wanted))
    }

    /// The rows of the schema table whose own name or whose table's may be that one, in order.
    pub(crate) fn wanted_of<'r>(&self, rows: &'r SchemaRows) -> Option<Vec<&'r SchemaRow>> {
        let (name, is_wanted) = (self.wanted.as_ref()?, self.wanted()?);
        // Names can differ in trailing spaces alone.
        let named = rows.named_from(name).filter(|row| is_wanted(&row.name));
        let mut found = Vec::from_iter(named.flat_map(|row| rows.of_table(&row.name).chain([row])));
        found.sort_by_key(|row| row.id);
        found.dedup_by_key(|row| row.id);
        Some(found)
    }

    /// For many queries of the same text.
    pub(crate) fn nested(&self) -> Nested {
        Nested::new(self.connection.clone())
    }

    /// The declared names. Read once: no statement that reads them changes them.
    pub(crate) fn names(&mut self) -> Result<Arc<Names>> {
        if let Some(names) = &self.names {
            return Ok(names.clone());
        }
        let names = Arc::new(Names::read(self)?);
        self.names = Some(names.clone());
        Ok(names)
    }

    /// The engine's text of a table. Unless they are in memory, all are read at once: a join asks for one after the other.
    pub(crate) fn stored_table(&mut self, table: &str) -> Result<Option<String>> {
        if self.tables.is_none() {
            if let Some(rows) = self.known_schema()? {
                return Ok(rows.object("table", table).and_then(|row| row.sql.clone()));
            }
            let mut tables = HashMap::new();
            let sql = "SELECT name, sql FROM sqlite_schema WHERE type = 'table'";
            self.read(sql, &[], |row| {
                tables.insert(fold(row.text(0)?), row.text(1)?.to_owned());
                Ok(())
            })?;
            self.tables = Some(tables);
        }
        let tables = self.tables.as_ref();
        Ok(tables.and_then(|tables| tables.get(&fold(table)).cloned()))
    }

    /// For each column of a view, the table and the index of the column that it shows, if it shows one. Nothing
    /// for a view that the engine cannot plan.
    pub(crate) fn origins_of_view(&self, view: &str) -> Vec<Option<(String, usize)>> {
        let schema = self.connection.current_schema();
        let Some(view) = schema.get_view(tc::NamespaceId::ROOT, view) else {
            return Vec::new();
        };
        let select = view.select_stmt.to_string();
        let planned = contain(|| self.connection.prepare_internal(&select));
        if matches!(planned, Err(Error::Panicked(_))) {
            // What the engine does itself after an error. Planning has touched nothing else.
            self.connection.end_nested();
        }
        let Ok(statement) = planned else {
            return Vec::new();
        };
        let origins = (0..statement.num_columns()).map(|at| match origin(&statement, at) {
            Origin::Column(table, column) => Some((table.name.clone(), column)),
            _ => None,
        });
        origins.collect()
    }

    /// The columns of a table, as they were declared. None of a view.
    pub fn columns_of(&self, table: &str) -> Vec<String> {
        let schema = self.connection.current_schema();
        let table = schema.get_btree_table(tc::NamespaceId::ROOT, table);
        let columns = table.iter().flat_map(|table| table.columns());
        columns
            .map(|column| column.name.clone().unwrap_or_default())
            .collect()
    }

    /// The table that an index belongs to.
    pub fn table_of_index(&self, index: &str) -> Option<String> {
        let schema = self.connection.current_schema();
        let mut indexes = schema.all_indexes();
        let found = indexes.find(|known| known.name.eq_ignore_ascii_case(index));
        found.map(|found| found.table_name.clone())
    }

    /// The tables with an AUTOINCREMENT column.
    pub fn counting_tables(&self) -> Vec<String> {
        let schema = self.connection.current_schema();
        let tables = schema.all_tables().filter_map(|table| table.btree());
        let counting = tables.filter(|table| table.has_autoincrement);
        counting.map(|table| table.name.clone()).collect()
    }
}

impl Connection {
    /// True when a table declares a column of this name.
    pub(crate) fn has_column(&self, table: &str, column: &str) -> bool {
        let schema = self.inner.current_schema();
        let table = schema.get_btree_table(tc::NamespaceId::ROOT, table);
        table.is_some_and(|table| table.get_column(column).is_some())
    }

    /// The engine goes on planning by statistics whose table was dropped. Call this in the same transaction: other
    /// connections take this one's schema at the commit.
    pub(crate) fn forget_statistics(&mut self) -> Result<()> {
        self.cache.clear();
        self.change_schema_for_good(|schema| {
            schema.analyze_stats.tables.clear();
            Ok(())
        })
    }

    /// False for a table whose INSERTs leave `sqlite_sequence` alone.
    pub(crate) fn may_have_sequence(&self, table: &str) -> bool {
        let schema = self.inner.current_schema();
        let table = schema.get_btree_table(tc::NamespaceId::ROOT, table);
        table.is_none_or(|table| table.has_autoincrement)
    }

    /// Indexes of a table, those of its constraints included.
    pub(crate) fn index_count(&self, table: &str) -> usize {
        let schema = self.inner.current_schema();
        schema.get_indices(tc::NamespaceId::ROOT, table).count()
    }

    /// Returns the folded names of the columns that a UNIQUE index holds, or that an index's expression or condition or a
    /// generated column reads. `None` stands for all of them.
    pub(crate) fn entangled_columns(&self, table: &str) -> Option<HashSet<String>> {
        let schema = self.inner.current_schema();
        let found = schema.get_btree_table(tc::NamespaceId::ROOT, table)?;
        let columns = found.columns();
        let name_at = |at: usize| Some(fold(columns.get(at)?.name.as_deref()?));
        let mut expressions = Vec::from_iter(columns.iter().filter_map(|it| it.generated_expr()));
        let mut names = HashSet::new();
        for index in schema.get_indices(tc::NamespaceId::ROOT, table) {
            if index.index_method.is_some() {
                return None;
            }
            expressions.extend(index.where_clause.as_deref());
            for part in &index.columns {
                match &part.expr {
                    Some(expression) => expressions.push(expression),
                    None if index.unique => drop(names.insert(name_at(part.pos_in_table)?)),
                    None => {}
                }
            }
        }
        for expression in expressions {
            let walked = tc::walk_expr_mut(&mut expression.clone(), &mut |part: &mut Expr| {
                names.extend(match part {
                    Expr::Id(name)
                    | Expr::Name(name)
                    | Expr::Qualified(_, name)
                    | Expr::DoublyQualified(_, _, name) => Some(fold(name.as_str())),
                    // The term of an index may name its column by a string.
                    Expr::Literal(Literal::String(text)) => Some(fold(&unquoted(text))),
                    Expr::Column { column, .. } => name_at(*column),
                    _ => None,
                });
                Ok(tc::WalkControl::Continue)
            });
            walked.ok()?;
        }
        Some(names)
    }

    /// Returns the first page of a table.
    pub(crate) fn root_page(&self, table: &str) -> Option<u32> {
        let schema = self.inner.current_schema();
        let table = schema.get_btree_table(tc::NamespaceId::ROOT, table)?;
        u32::try_from(table.root_page).ok()
    }

    /// Returns a page as the open transaction sees it, with that one's own changes. `None` if none is open.
    pub(crate) fn page_in_transaction(&mut self, number: u32) -> Result<Option<Vec<u8>>> {
        let pager = self.inner.get_pager();
        if self.is_autocommit() || !pager.holds_read_lock() {
            return Ok(None);
        }
        let read = contain(|| {
            let (page, reading) = pager.io.block(|| pager.read_page(number.into()))?;
            if let Some(reading) = reading {
                pager.io.wait_for_completion(reading)?;
            }
            Ok(page.get_contents().as_ptr().to_vec())
        });
        read.map(Some).map_err(|error| self.note(error))
    }
}

impl Reads for Inside {
    fn read(
        &mut self,
        sql: &str,
        params: &[Value],
        mut each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<()> {
        // Such a statement leaves the transaction to the one it runs in.
        let prepared = self.connection.prepare_internal(sql);
        let mut statement = prepared.map_err(from_core_error)?;
        let bindings = Bindings {
            positional: params,
            named: &[],
        };
        bind_all(&mut statement, bindings, None)?;
        let mut each = |row: &Row<'_>| each(row).map(ControlFlow::Continue);
        step_to_end(&mut statement, &mut each)
            .map_err(from_core_error)?
            .map(drop)
    }

    fn known_schema(&mut self) -> Result<Option<SchemaRows>> {
        if self.rows.is_none() {
            let mut version = None;
            self.read("PRAGMA schema_version", &[], |row| {
                version = row.get(0).as_integer();
                Ok(())
            })?;
            self.rows = version.and_then(|version| self.schemas.get(&self.connection, version));
        }
        Ok(self.rows.clone())
    }
}

/// A listing of one database.
pub(super) struct Registered(pub Listing, pub Arc<SchemaVersions>);

impl std::fmt::Debug for Registered {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(out)
    }
}

/// Outside a database of ours, it shares no schema with other connections.
impl tc::InternalVirtualTable for Listing {
    fn name(&self) -> String {
        self.name.to_owned()
    }

    fn sql(&self) -> String {
        Registered(*self, Arc::default()).sql()
    }

    fn open(
        &self,
        connection: Arc<tc::Connection>,
    ) -> tc::Result<Arc<RwLock<dyn tc::InternalVirtualTableCursor>>> {
        Registered(*self, Arc::default()).open(connection)
    }

    fn best_index(
        &self,
        constraints: &[ConstraintInfo],
        order: &[OrderByInfo],
    ) -> std::result::Result<IndexInfo, ResultCode> {
        Registered(*self, Arc::default()).best_index(constraints, order)
    }
}

impl tc::InternalVirtualTable for Registered {
    fn name(&self) -> String {
        self.0.name.to_owned()
    }

    fn sql(&self) -> String {
        format!(
            "CREATE TABLE x ({}, argument HIDDEN)",
            self.0.columns.join(", ")
        )
    }

    fn open(
        &self,
        connection: Arc<tc::Connection>,
    ) -> tc::Result<Arc<RwLock<dyn tc::InternalVirtualTableCursor>>> {
        Ok(Arc::new(RwLock::new(Cursor {
            listing: self.0,
            inside: Inside {
                connection,
                schemas: Opaque::new(self.1.clone()),
                rows: None,
                names: None,
                tables: None,
                wanted: None,
            },
            argument: None,
            rows: None,
            by_name: HashMap::new(),
            chosen: None,
            at: 0,
        })))
    }

    /// An argument that comes from another table must be known first.
    fn best_index(
        &self,
        constraints: &[ConstraintInfo],
        _: &[OrderByInfo],
    ) -> std::result::Result<IndexInfo, ResultCode> {
        let arg = self.0.columns.iter().position(|c| *c == "arg HIDDEN");
        let equals = |column: usize| {
            let is_on = |c: &ConstraintInfo| c.column_index as usize == column;
            (constraints.iter()).position(|c| c.op == ConstraintOp::Eq && is_on(c))
        };
        let argument = equals(arg.unwrap_or(self.0.columns.len()));
        let schema = arg.and_then(|arg| equals(arg + 1));
        let schema = schema.filter(|at| argument.is_some() && constraints[*at].usable);
        if argument.is_some_and(|at| !constraints[at].usable) {
            return Err(ResultCode::ConstraintViolation);
        }
        // A name that is asked for is looked up, so that joins do not grow with the square of the schema.
        let is_name = |constraint: &ConstraintInfo| {
            let column = self.0.columns.get(constraint.column_index as usize);
            constraint.op == ConstraintOp::Eq
                && constraint.usable
                && column.is_some_and(|column| column.ends_with("name TEXT"))
        };
        let name = constraints.iter().position(is_name);
        let name = name.filter(|_| argument.is_none());
        let usage = |at: usize| ConstraintUsage {
            argv_index: match Some(at) == schema {
                true => Some(2),
                false => (Some(at) == argument.or(name)).then_some(1),
            },
            omit: Some(at) == argument || Some(at) == schema,
        };
        let column = name.and_then(|at| i32::try_from(constraints[at].column_index).ok());
        let plain = IndexInfo::default();
        Ok(IndexInfo {
            idx_num: column.unwrap_or(NO_COLUMN),
            estimated_cost: plain.estimated_cost / if name.is_some() { 1e3 } else { 1.0 },
            constraint_usages: (0..constraints.len()).map(usage).collect(),
            ..plain
        })
    }
}

/// The rows are not chosen by a column.
const NO_COLUMN: i32 = -1;

struct Cursor {
    listing: Listing,
    inside: Inside,
    argument: Option<String>,
    /// Made once for each argument: the inner side of a join is read again for each outer row.
    rows: Option<Vec<Vec<tc::Value>>>,
    /// Their places by column and folded name.
    by_name: HashMap<usize, HashMap<String, Vec<usize>>>,
    /// The places of those that are read now, if not all are.
    chosen: Option<Vec<usize>>,
    at: usize,
}

impl Cursor {
    fn make(&mut self) -> Result<Vec<Vec<tc::Value>>> {
        let rows = (self.listing.rows)(&mut self.inside, self.argument.as_deref())?;
        let rows = rows.iter().map(|row| {
            let values = row.iter().map(|value| to_core(value.as_ref()));
            values.collect::<tc::Result<Vec<_>>>()
        });
        rows.collect::<tc::Result<_>>().map_err(from_core_error)
    }

    /// The rows that can have this name in a column, in whatever way it is compared.
    fn choose(&mut self, column: usize, name: &str) -> Vec<usize> {
        let rows = self.rows.as_deref().unwrap_or_default();
        let places = self.by_name.entry(column).or_insert_with(|| {
            let mut places: HashMap<String, Vec<usize>> = HashMap::new();
            for (place, row) in rows.iter().enumerate() {
                let name = row.get(column).and_then(|value| value.to_text());
                places
                    .entry(name_key(name.unwrap_or_default()))
                    .or_default()
                    .push(place);
            }
            places
        });
        places.get(&name_key(name)).cloned().unwrap_or_default()
    }

    fn place(&self) -> usize {
        match &self.chosen {
            Some(chosen) => chosen.get(self.at).copied().unwrap_or(usize::MAX),
            None => self.at,
        }
    }

    fn row(&self) -> Option<&Vec<tc::Value>> {
        self.rows.as_ref()?.get(self.place())
    }
}

impl tc::InternalVirtualTableCursor for Cursor {
    fn filter(
        &mut self,
        arguments: &[tc::Value],
        _: Option<String>,
        column: i32,
    ) -> std::result::Result<bool, tc::LimboError> {
        let given = arguments.first().and_then(|value| value.to_text());
        let column = usize::try_from(column).ok();
        let schema = arguments.get(1).and_then(|value| value.to_text());
        let is_main = schema.is_none_or(|schema| schema.eq_ignore_ascii_case("main"));
        let argument = given.filter(|_| column.is_none() && is_main);
        // Most statements ask for one name. A join asks for another, and then all rows are made.
        let name = given.filter(|_| column.is_some()).map(name_key);
        let lacks_rows = self.inside.wanted.is_some() && self.inside.wanted != name;
        if self.rows.is_none() || lacks_rows || self.argument.as_deref() != argument {
            self.inside.wanted = name.filter(|_| self.rows.is_none());
            self.argument = argument.map(str::to_owned);
            self.rows = Some(self.make().map_err(to_core_error)?);
            self.by_name.clear();
        }
        self.chosen = match (column, given) {
            (Some(column), Some(name)) => Some(self.choose(column, name)),
            _ => None,
        };
        self.at = 0;
        Ok(self.row().is_some())
    }

    fn next(&mut self) -> std::result::Result<bool, tc::LimboError> {
        self.at += 1;
        Ok(self.row().is_some())
    }

    fn rowid(&self) -> i64 {
        i64::try_from(self.place()).map_or(i64::MAX, |place| place.saturating_add(1))
    }

    fn column(&self, column: usize) -> std::result::Result<tc::Value, tc::LimboError> {
        let argument = || match &self.argument {
            Some(argument) => tc::Value::from_text(argument.clone()),
            None => tc::Value::Null,
        };
        let value = self.row().and_then(|row| row.get(column).cloned());
        Ok(value.unwrap_or_else(argument))
    }
}

/// The way back, for what decides how a statement ends.
pub(super) fn to_core_error(error: Error) -> tc::LimboError {
    match error {
        Error::Interrupted => tc::LimboError::Interrupt,
        Error::Busy => tc::LimboError::Busy,
        Error::Corrupt(message) => tc::LimboError::Corrupt(message),
        other => tc::LimboError::InternalError(other.to_string()),
    }
}
