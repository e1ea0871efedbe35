//! The results of stored functions that a statement has gathered, and their limits.

use std::collections::HashMap;
use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_front::retained::Retained;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::stored::{Call, Results};
use tidegate_mysql_schema::program::Program;

use super::error::out_of_memory;

/// The limits of one statement.
const CALLS_MAX: usize = 100_000;
const BYTES_MAX: usize = 8 << 20;
pub(crate) const ROUNDS_MAX: usize = 1_000;

/// The stored functions of the running query, and their results so far.
pub(crate) struct Calls {
    pub functions: HashMap<String, Arc<Program>>,
    /// The query has no tables, and asks for each call when it reaches it.
    pub are_single: bool,
    pub results: Results,
    pub count: usize,
    /// An error counts only if a later round uses it.
    pub failures: Vec<MysqlError>,
    pub failure_bytes: usize,
    pub memory: Retained,
}

impl Calls {
    pub fn add(&mut self, call: Call, result: Result<Value, MysqlError>) -> Result<(), MysqlError> {
        let result = result.map_err(|error| {
            self.failure_bytes += error.message.len();
            self.failures.push(error);
            self.failures.len() - 1
        });
        self.results.add(call, result);
        self.count += 1;
        let bytes = self.results.bytes() + self.failure_bytes;
        if self.count > CALLS_MAX || bytes > BYTES_MAX {
            return Err(too_many_calls());
        }
        match self.memory.resize(bytes) {
            true => Ok(()),
            false => Err(out_of_memory("the result of a stored function")),
        }
    }
}

pub(crate) fn too_many_calls() -> MysqlError {
    let message = format!(
        "A statement may make {CALLS_MAX} different calls of stored functions, in {ROUNDS_MAX} rounds and with {} MiB \
         of arguments and results: select fewer rows at a time",
        BYTES_MAX >> 20
    );
    MysqlError::of(errors::CAPACITY_EXCEEDED, message)
}
