//! The functions that run a query inside a statement, where the engine would run no subquery.

use std::cell::RefCell;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use tc::native_ext::{FunctionArity, ScalarCall, ScalarFunction};
use tc::types::IOResultOr;
use tidegate_sql::builtins::{QUERY, QUERY_ONCE};
use turso_core as tc;

use super::listing::to_core_error;
use super::translate::{from_core, not_utf8, to_core, to_function_error};
use super::{Connection, Database, Nested, Reads};
use crate::error::{Error, Result};
use crate::value::Value;

thread_local! {
    /// Of the statement that runs on this thread, by their texts.
    static QUERIES: RefCell<Option<FxHashMap<String, Query>>> = const { RefCell::new(None) };
}

enum Query {
    Prepared(Nested),
    Answered(Value),
}

impl Database {
    /// The options with these functions.
    pub(super) fn with_query_functions(
        mut options: tc::OpenOptions,
    ) -> tc::Result<tc::OpenOptions> {
        for (name, is_once) in [(QUERY, false), (QUERY_ONCE, true)] {
            let function = tc::ExternalFunc::new_native_scalar(
                name.into(),
                FunctionArity::Variadic,
                false,
                Call { is_once },
            )?;
            options = options.extension_function(function);
        }
        super::mended::add_to(options)
    }
}

impl Connection {
    /// Runs a statement, whose queries last as long as it does. `run` must not unwind.
    pub(super) fn with_inner_queries<T>(run: impl FnOnce() -> T) -> T {
        let outer = QUERIES.take();
        let outcome = run();
        drop(QUERIES.replace(outer));
        outcome
    }
}

#[derive(Debug, Clone, Copy)]
struct Call {
    is_once: bool,
}

impl Call {
    fn value(self, connection: &Arc<tc::Connection>, args: &[tc::Register]) -> Result<Value> {
        let values = args.iter().map(|arg| from_core(arg.get_value()).to_value());
        let values: Vec<Value> = values.collect::<Option<_>>().ok_or_else(not_utf8)?;
        let [Value::Text(sql), parameters @ ..] = values.as_slice() else {
            return Ok(Value::Null);
        };
        // It is taken out, because it may call such a function itself.
        let known = QUERIES.with_borrow_mut(|all| all.as_mut()?.remove(sql));
        let mut query = known.unwrap_or_else(|| {
            Query::Prepared(Nested::new(connection.clone()).with_our_functions())
        });
        let mut value = Value::Null;
        match &mut query {
            Query::Answered(known) => value.clone_from(known),
            Query::Prepared(nested) => {
                nested.read(sql, parameters, |row| row.value(0).map(|it| value = it))?
            }
        }
        if self.is_once {
            query = Query::Answered(value.clone());
        }
        QUERIES.with_borrow_mut(|all| all.get_or_insert_default().insert(sql.clone(), query));
        Ok(value)
    }
}

impl ScalarFunction for Call {
    type Call = Self;

    fn create_call(&self) -> tc::Result<Self> {
        Ok(*self)
    }
}

impl ScalarCall for Call {
    fn step(
        &mut self,
        connection: &Arc<tc::Connection>,
        args: &[tc::Register],
    ) -> IOResultOr<tc::Value> {
        let value = self.value(connection, args).map_err(|error| match error {
            Error::Sql { message, .. } | Error::Refused { message, .. } => {
                to_function_error(&message)
            }
            Error::TooLarge(_) => tc::LimboError::TooBig,
            other => to_core_error(other),
        })?;
        Ok(tc::IOResult::Done(to_core(value.as_ref())?))
    }
}
