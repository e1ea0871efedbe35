//! What a function is, and the limit on its result.

use crate::errors;
use crate::value::Value;

/// A failed call: its [text](crate::error_text) names MySQL's number and SQLSTATE.
pub type Outcome = Result<Value, String>;

/// A function, with the fewest and the most arguments that it takes.
#[derive(Debug, Clone, Copy)]
pub struct Function {
    /// Its name, in lower case.
    pub name: &'static str,
    /// Fewest arguments.
    pub least: usize,
    /// Most arguments.
    pub most: usize,
    /// What it does.
    pub run: fn(&[Value]) -> Outcome,
}

/// Any number of arguments.
pub const MANY: usize = usize::MAX;

/// The largest text that a function may make of small ones.
pub(crate) const TEXT_MAX: usize = 64 << 20;

/// The error for a result beyond that.
pub(crate) fn too_large() -> String {
    errors::WARN_ALLOWED_PACKET_OVERFLOWED.text(&format!(
        "The result of a function is larger than {} MiB",
        TEXT_MAX >> 20
    ))
}

impl Function {
    /// Runs it. Calls in each other could double a string with each level, so none grows past a limit.
    pub fn call(&self, args: &[Value]) -> Outcome {
        let result = crate::memory::checked(|| crate::warnings::checked(|| (self.run)(args)))?;
        let largest = args.iter().map(Value::size_bytes).max().unwrap_or(0);
        match result.size_bytes() > largest.max(TEXT_MAX + 64) {
            true => Err(too_large()),
            false => Ok(result),
        }
    }
}

/// A function of the list.
pub(crate) const fn function(
    name: &'static str,
    arguments: (usize, usize),
    run: fn(&[Value]) -> Outcome,
) -> Function {
    Function {
        name,
        least: arguments.0,
        most: arguments.1,
        run,
    }
}

/// Runs a function on arguments without a NULL; any NULL makes the answer one.
pub(crate) fn unless_null(args: &[Value], run: impl FnOnce(&[Value]) -> Outcome) -> Outcome {
    if args.iter().any(|arg| matches!(arg, Value::Null)) {
        return Ok(Value::Null);
    }
    run(args)
}
