//! The results of stored functions that a statement has gathered, and their limits.

use std::collections::HashMap;
use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_front::retained::Retained;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::stored::{Call, Results};
use tidegate_mysql_schema::program::Program;

use crate::error::out_of_memory;

/// The limits of one statement.
const CALLS_MAX: usize = 100_000;
const BYTES_MAX: usize = 8 << 20;
const ROUNDS_MAX: usize = 1_000;

/// The stored functions of the running query, and their results so far.
pub(crate) struct Calls {
    pub functions: HashMap<String, Arc<Program>>,
    /// The query has no tables, and asks for each call when it reaches it.
    pub are_single: bool,
    pub results: Results,
    pub usage: Usage,
    /// The calls that have succeeded, if the query has no snapshot and must confirm their results.
    pub unconfirmed: Option<Vec<Answered>>,
    /// An error counts only if a later round uses it.
    pub failures: Vec<MysqlError>,
    pub failure_bytes: usize,
    pub memory: Retained,
}

/// A function, its arguments and its result.
pub(crate) type Answered = (Arc<Program>, Vec<Value>, Value);

/// What a statement has used of its limits.
#[derive(Default)]
pub(crate) struct Usage {
    pub calls: usize,
    rounds: usize,
}

impl Usage {
    pub fn add_round(&mut self) -> Result<(), MysqlError> {
        self.rounds += 1;
        check_limit(self.rounds, ROUNDS_MAX)
    }

    fn add_call(&mut self) -> Result<(), MysqlError> {
        self.calls += 1;
        check_limit(self.calls, CALLS_MAX)
    }
}

impl Calls {
    /// Forgets all results, so that the query can begin again.
    pub fn clear(&mut self) {
        self.results = Results::default();
        self.usage = Usage::default();
        self.failures.clear();
        self.failure_bytes = 0;
    }

    pub fn add(&mut self, call: Call, result: Result<Value, MysqlError>) -> Result<(), MysqlError> {
        let result = result.map_err(|error| {
            self.failure_bytes += error.message.len();
            self.failures.push(error);
            self.failures.len() - 1
        });
        self.results.add(call, result);
        self.usage.add_call()?;
        let bytes = self.results.bytes() + self.failure_bytes;
        check_limit(bytes, BYTES_MAX)?;
        let copies = self
            .unconfirmed
            .as_ref()
            .map_or(0, |all| bytes + size_of_val(all.as_slice()));
        match self.memory.resize(bytes + copies) {
            true => Ok(()),
            false => Err(out_of_memory("the result of a stored function")),
        }
    }
}

fn check_limit(used: usize, max: usize) -> Result<(), MysqlError> {
    if used <= max {
        return Ok(());
    }
    let message = format!(
        "A statement may make {CALLS_MAX} different calls of stored functions, in {ROUNDS_MAX} rounds and with {} MiB \
         of arguments and results: select fewer rows at a time",
        BYTES_MAX >> 20
    );
    Err(MysqlError::of(errors::CAPACITY_EXCEEDED, message))
}

#[cfg(test)]
mod tests {
    use super::Usage;

    #[test]
    fn calls_and_rounds_end_at_their_limits() {
        let mut usage = Usage::default();
        assert!((0..100_000).all(|_| usage.add_call().is_ok()));
        assert!((0..1_000).all(|_| usage.add_round().is_ok()));
        assert_eq!(usage.add_call().unwrap_err().number, 3170);
        assert_eq!(usage.add_round().unwrap_err().number, 3170);
    }
}
