//! Queries inside a running statement, each prepared once.
//!
//! The engine takes a connection for nested while such a query exists, and then does not end statements or triggers.
//! So a kept one counts only while it runs.
//!
//! Preparing them costs a small search a fifth of its time, so the connection keeps them for its next statements. A
//! table function is given only the engine's own connection, and finds them through the thread.

use std::cell::RefCell;
use std::ops::ControlFlow;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use turso_core as tc;

use super::statements::{bind_all, step_to_end};
use super::translate::from_core_error;
use super::{Bindings, Reads, Row};
use crate::error::Result;
use crate::value::Value;

/// Queries that a connection keeps. A search has up to five for each table.
const KEPT_MAX: usize = 64;

thread_local! {
    /// Those of the connection whose statement runs on this thread.
    static LENT: RefCell<Option<Queries>> = const { RefCell::new(None) };
}

/// Prepared queries by their texts.
#[derive(Default)]
pub(super) struct Queries(FxHashMap<String, Query>);

struct Query {
    statement: tc::Statement,
    /// The version of its schema, if that was committed. A version that is rolled back comes again.
    schema_version: Option<u32>,
}

/// The queries of one place in a statement.
pub(crate) struct Nested {
    connection: Arc<tc::Connection>,
    queries: Queries,
}

impl Queries {
    /// Runs a statement of their connection, which may use them and add others. `run` must not unwind.
    pub(super) fn lent_to<T>(&mut self, run: impl FnOnce() -> T) -> T {
        let outer = LENT.replace(Some(std::mem::take(self)));
        let outcome = run();
        *self = LENT.replace(outer).unwrap_or_default();
        outcome
    }
}

impl Drop for Query {
    fn drop(&mut self) {
        // Dropping the statement ends a level.
        self.statement.get_program().connection.start_nested();
    }
}

impl Nested {
    pub(super) fn new(connection: Arc<tc::Connection>) -> Self {
        Self {
            connection,
            queries: Queries::default(),
        }
    }

    /// True when the statement runs in a transaction that has written.
    pub(crate) fn is_writing(&self) -> bool {
        self.connection.is_in_write_tx()
    }

    /// One that the connection has kept, or a new one. The engine never prepares such a query again by itself.
    fn query(&self, sql: &str) -> Result<Query> {
        let schema_version =
            (!self.is_writing()).then(|| self.connection.current_schema().schema_version);
        let kept = LENT.with_borrow_mut(|lent| lent.as_mut()?.0.remove(sql));
        let is_current = |query: &Query| {
            let program = query.statement.get_program();
            query.schema_version == schema_version
                && Arc::ptr_eq(&program.connection, &self.connection)
                && program.is_compatible_with(&self.connection)
        };
        if let Some(query) = kept.filter(is_current) {
            return Ok(query);
        }
        let prepared = self.connection.prepare_internal(sql);
        let statement = prepared.map_err(from_core_error)?;
        self.connection.end_nested();
        Ok(Query {
            statement,
            schema_version,
        })
    }
}

impl Reads for Nested {
    fn read(
        &mut self,
        sql: &str,
        params: &[Value],
        mut each: impl FnMut(&Row<'_>) -> Result<()>,
    ) -> Result<()> {
        struct Running<'c>(&'c tc::Connection);
        impl Drop for Running<'_> {
            fn drop(&mut self) {
                self.0.end_nested();
            }
        }
        if !self.queries.0.contains_key(sql) {
            let query = self.query(sql)?;
            self.queries.0.insert(sql.to_owned(), query);
        }
        let query = self.queries.0.get_mut(sql).expect("it was prepared");
        self.connection.start_nested();
        let _running = Running(&self.connection);
        let bindings = Bindings {
            positional: params,
            named: &[],
        };
        bind_all(&mut query.statement, bindings)?;
        let mut each = |row: &Row<'_>| each(row).map(ControlFlow::Continue);
        let outcome = step_to_end(&mut query.statement, &mut each);
        query.statement.reset_best_effort();
        // Like any statement, it is not kept after an error.
        query.schema_version.take_if(|_| outcome.is_err());
        outcome.map_err(from_core_error)?.map(drop)
    }
}

impl Drop for Nested {
    fn drop(&mut self) {
        let own = &mut self.queries.0;
        own.retain(|_, query| query.schema_version.is_some());
        // The thread may be ending.
        let _ = LENT.try_with(|lent| {
            if let Some(Queries(kept)) = &mut *lent.borrow_mut() {
                if kept.len() + own.len() > KEPT_MAX {
                    kept.clear();
                }
                kept.extend(own.drain());
            }
        });
    }
}
