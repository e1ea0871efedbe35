//! A table function whose rows and columns are computed as the engine asks for them.
//!
//! Unlike a listing it has many arguments and rows, and runs the same few queries many times inside the statement.

use std::sync::Arc;

use parking_lot::{Mutex, RwLock};
use tidegate_sql::ErrorCode;
use turso_core as tc;
use turso_ext::{
    ConstraintInfo, ConstraintOp, ConstraintUsage, IndexInfo, OrderByInfo, ResultCode,
};

use super::listing::to_core_error;
use super::translate::{contain, from_core, not_utf8, to_core, to_statement_error};
use super::{Database, Nested};
use crate::error::{Error, Result};
use crate::value::Value;

/// How many rows the planner is told to expect.
const ROWS_EXPECTED: u32 = 100;

/// See the module's head.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RowFunction {
    pub(crate) name: &'static str,
    /// How many it has. The first is an integer that identifies the row.
    pub(crate) columns: usize,
    pub(crate) column_name: fn(usize) -> String,
    pub(crate) arguments_max: usize,
    pub(crate) open: fn() -> Box<dyn RowCursor>,
}

/// One place in a statement where the function is read.
pub(crate) trait RowCursor: Send {
    /// Goes to the first row and gives its id. With `only`, rows of other ids may be left out.
    fn first(
        &mut self,
        nested: &mut Nested,
        arguments: Vec<Value>,
        only: Option<i64>,
    ) -> Result<Option<i64>>;

    /// Goes to the next row.
    fn next(&mut self, nested: &mut Nested) -> Result<Option<i64>>;

    /// A value of the current row, counted from the column behind the id.
    fn value(&mut self, nested: &mut Nested, column: usize) -> Result<Value>;
}

struct Cursor {
    state: Mutex<(Box<dyn RowCursor>, Nested)>,
    id: i64,
    columns: usize,
}

impl Database {
    /// Lets statements read a function. Call it before the first connection is made.
    pub(crate) fn add_function(&self, function: RowFunction) -> Result<()> {
        contain(|| self.inner.register_internal_vtab(function).map(drop))
    }
}

impl tc::InternalVirtualTable for RowFunction {
    fn name(&self) -> String {
        self.name.to_owned()
    }

    fn sql(&self) -> String {
        let mut columns: Vec<String> = (0..self.columns).map(self.column_name).collect();
        columns[0] += " INTEGER";
        columns.extend((0..self.arguments_max).map(|at| format!("{}_{at} HIDDEN", self.name)));
        format!("CREATE TABLE x ({})", columns.join(", "))
    }

    fn open(
        &self,
        connection: Arc<tc::Connection>,
    ) -> tc::Result<Arc<RwLock<dyn tc::InternalVirtualTableCursor>>> {
        Ok(Arc::new(RwLock::new(Cursor {
            state: Mutex::new(((self.open)(), Nested::new(connection))),
            id: 0,
            columns: self.columns,
        })))
    }

    /// All arguments must be known first. An id that is asked for follows them.
    fn best_index(
        &self,
        constraints: &[ConstraintInfo],
        _: &[OrderByInfo],
    ) -> std::result::Result<IndexInfo, ResultCode> {
        let is_argument = |c: &ConstraintInfo| c.column_index as usize >= self.columns;
        let mut arguments: Vec<usize> = (0..constraints.len())
            .filter(|at| is_argument(&constraints[*at]))
            .collect();
        if arguments.iter().any(|at| !constraints[*at].usable) {
            return Err(ResultCode::ConstraintViolation);
        }
        arguments.sort_by_key(|at| constraints[*at].column_index);
        let is_id =
            |c: &ConstraintInfo| c.column_index == 0 && c.op == ConstraintOp::Eq && c.usable;
        let id = constraints.iter().position(is_id);
        arguments.extend(id);
        let usage = |at: usize| ConstraintUsage {
            argv_index: (1..)
                .zip(&arguments)
                .find(|(_, a)| **a == at)
                .map(|(n, _)| n),
            omit: is_argument(&constraints[at]),
        };
        Ok(IndexInfo {
            idx_num: id.is_some().into(),
            estimated_rows: if id.is_some() { 1 } else { ROWS_EXPECTED },
            constraint_usages: (0..constraints.len()).map(usage).collect(),
            ..IndexInfo::default()
        })
    }
}

impl Cursor {
    fn moved(&mut self, to: Result<Option<i64>>) -> tc::Result<bool> {
        let id = to.map_err(passed_on)?;
        self.id = id.unwrap_or(0);
        Ok(id.is_some())
    }
}

impl tc::InternalVirtualTableCursor for Cursor {
    fn filter(&mut self, values: &[tc::Value], _: Option<String>, has_id: i32) -> tc::Result<bool> {
        let values = values.iter().map(|value| from_core(value).to_value());
        let arguments: Option<Vec<Value>> = values.collect();
        let mut arguments = arguments.ok_or_else(|| passed_on(not_utf8()))?;
        let only = match (has_id != 0).then(|| arguments.pop()).flatten() {
            Some(Value::Null) => return Ok(false),
            only => only.and_then(|id| id.as_integer()),
        };
        let (cursor, nested) = self.state.get_mut();
        let first = cursor.first(nested, arguments, only);
        self.moved(first)
    }

    fn next(&mut self) -> tc::Result<bool> {
        let (cursor, nested) = self.state.get_mut();
        let next = cursor.next(nested);
        self.moved(next)
    }

    fn rowid(&self) -> i64 {
        self.id
    }

    fn column(&self, column: usize) -> tc::Result<tc::Value> {
        if column == 0 {
            return Ok(tc::Value::from_i64(self.id));
        }
        if column >= self.columns {
            return Ok(tc::Value::Null);
        }
        let (cursor, nested) = &mut *self.state.lock();
        to_core(
            cursor
                .value(nested, column - 1)
                .map_err(passed_on)?
                .as_ref(),
        )
    }
}

/// An error of the statement leaves its transaction open, as in SQLite.
fn passed_on(error: Error) -> tc::LimboError {
    match error {
        Error::Sql { code, message } => to_statement_error(code, &message),
        Error::Refused { message, .. } => to_statement_error(ErrorCode::Error, &message),
        Error::TooLarge(_) => tc::LimboError::TooBig,
        other => to_core_error(other),
    }
}
