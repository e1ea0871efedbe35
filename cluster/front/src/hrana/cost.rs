//! The memory that decoded requests take while they run, one after the other.

use std::collections::BTreeSet;

use tidegate_engine::request_cost::{self, Admission, UNSCANNED_BYTES};

use super::push::Push;
use super::request::{Batch, Request, Sql, Statement};
use super::stream::Stream;
use crate::error::WireError;

/// A push keeps about this much for each change while it puts them in order.
const CHANGE_BYTES: usize = 256;

/// The cost of the largest text and of the largest parameters among some statements of a stream.
pub(super) struct Cost<'a> {
    stream: &'a Stream,
    text: usize,
    values: usize,
    changes: usize,
    /// The bytes of all parameters and large texts, which are in memory already.
    present: usize,
    /// The addresses of the texts that were scanned. Each step of a batch may name the same stored one.
    scanned: BTreeSet<usize>,
}

impl Stream {
    /// Waits for the memory of the statements that `add` names.
    pub(super) async fn admit(
        &mut self,
        add: impl FnOnce(&mut Cost<'_>),
    ) -> Result<Admission, WireError> {
        let (present, bytes) = {
            let mut cost = Cost {
                stream: self,
                text: 0,
                values: 0,
                changes: 0,
                present: 0,
                scanned: BTreeSet::new(),
            };
            add(&mut cost);
            (
                cost.present,
                cost.text + cost.values + cost.changes * CHANGE_BYTES,
            )
        };
        let may_hold_locks = !self.is_autocommit();
        Ok(request_cost::admit_beside(present, bytes, may_hold_locks).await?)
    }
}

impl Cost<'_> {
    pub(super) fn requests(&mut self, requests: &[Request]) {
        for request in requests {
            match request {
                Request::Execute(statement) => self.statement(statement),
                Request::Batch(batch) => self.batch(batch),
                Request::Sequence(sql) | Request::Describe(sql) => self.sql(sql),
                // A later request of the pipeline may run it.
                Request::StoreSql(_, text) => self.scan(text),
                Request::Close | Request::CloseSql(_) | Request::GetAutocommit => {}
            }
        }
    }

    pub(super) fn batch(&mut self, batch: &Batch) {
        for step in &batch.steps {
            self.statement(&step.statement);
        }
        if Push::is_one(&batch.steps) {
            self.changes = self.changes.max(batch.steps.len());
        }
    }

    pub(super) fn statement(&mut self, statement: &Statement) {
        self.sql(&statement.sql);
        let values = request_cost::of_values(&statement.args, &statement.named_args);
        self.values = self.values.max(values);
        self.present += request_cost::size_of_values(&statement.args, &statement.named_args);
    }

    fn sql(&mut self, sql: &Sql) {
        let stream = self.stream;
        if let Some(text) = stream.stored.find(sql) {
            self.scan(text);
        }
    }

    fn scan(&mut self, text: &str) {
        if text.len() > UNSCANNED_BYTES && self.scanned.insert(text.as_ptr().addr()) {
            self.text = self.text.max(request_cost::of_sql(text));
            self.present += text.len();
        }
    }
}
