//! Gives the engine the functions of MySQL clients.

use std::sync::Arc;

use tc::native_ext::{Aggregate, AggregateFunction, FunctionArity, ScalarCall, ScalarFunction};
use tc::types::IOResultOr;
use tidegate_mysql_functions::DoubleSum;
use tidegate_sql::builtins::RULE;
use turso_core as tc;

use super::translate::{from_core, to_core};
use crate::functions::convert::number;
use crate::functions::report::has_effect;
use crate::functions::warnings::checked;
use crate::functions::{Function, MANY, Sum, all};
use crate::memory::claims::try_claim;
use crate::supervision::{is_running, may_allocate, may_take};
use crate::value::Value;

/// Opens a database with these functions.
pub(super) fn add_to(options: tc::OpenOptions) -> tc::Result<tc::OpenOptions> {
    crate::functions::memory::set_guard(may_expand);
    let mut options = options;
    for function in all() {
        let arity = if function.least == function.most {
            FunctionArity::Exact(function.least)
        } else {
            FunctionArity::Variadic
        };
        let name = function.name.into();
        let scalar = Call { function };
        let is_pure = !has_effect(function.name);
        let function = tc::ExternalFunc::new_native_scalar(name, arity, is_pure, scalar)?;
        options = options.extension_function(function);
    }
    for (name, is_mean) in DoubleSum::NAMES.into_iter().zip([false, true]) {
        let sum = DoubleSum::default();
        let function = tc::ExternalFunc::new_native_aggregate(
            name.into(),
            1,
            SummingDoubles { sum, is_mean },
        )?;
        options = options.extension_function(function);
    }
    let sum = tc::ExternalFunc::new_native_aggregate(Sum::NAME.into(), 1, Summing::default())?;
    let rule =
        tc::ExternalFunc::new_native_scalar(RULE.into(), FunctionArity::Variadic, true, Carrier)?;
    Ok(options.extension_function(sum).extension_function(rule))
}

/// A value that is converted before its statement runs is on a thread that must not wait.
fn may_expand(bytes: usize) -> bool {
    match is_running() {
        true => may_take(bytes),
        false => try_claim(bytes).is_ok(),
    }
}

#[derive(Debug, Default)]
struct Summing(Sum);

impl AggregateFunction for Summing {
    type Accumulator = Self;

    fn create_accumulator(&self) -> tc::Result<Self> {
        Ok(Self::default())
    }
}

impl Aggregate for Summing {
    fn step(&mut self, args: &[tc::Value]) -> IOResultOr<()> {
        if let Some(term) = args.first().and_then(|term| from_core(term).to_value()) {
            checked(|| self.0.add(&term)).map_err(tc::LimboError::Constraint)?;
        }
        Ok(tc::IOResult::Done(()))
    }

    fn finalize(&mut self) -> IOResultOr<tc::Value> {
        let sum = std::mem::take(&mut self.0).finish();
        Ok(tc::IOResult::Done(to_core(sum.as_ref())?))
    }
}

#[derive(Debug, Clone, Copy)]
struct SummingDoubles {
    sum: DoubleSum,
    is_mean: bool,
}

impl AggregateFunction for SummingDoubles {
    type Accumulator = Self;

    fn create_accumulator(&self) -> tc::Result<Self> {
        Ok(*self)
    }
}

impl Aggregate for SummingDoubles {
    fn step(&mut self, args: &[tc::Value]) -> IOResultOr<()> {
        if let Some(term) = args
            .first()
            .and_then(|term| number(&from_core(term).to_value()?))
        {
            self.sum.add(term);
        }
        Ok(tc::IOResult::Done(()))
    }

    fn finalize(&mut self) -> IOResultOr<tc::Value> {
        let sum = std::mem::take(&mut self.sum).result(self.is_mean);
        Ok(tc::IOResult::Done(to_core(sum.as_ref())?))
    }
}

#[derive(Debug, Clone, Copy)]
struct Call {
    function: &'static Function,
}

impl ScalarFunction for Call {
    type Call = Self;

    fn create_call(&self) -> tc::Result<Self> {
        Ok(*self)
    }
}

impl ScalarCall for Call {
    fn step(&mut self, _: &Arc<tc::Connection>, args: &[tc::Register]) -> IOResultOr<tc::Value> {
        self.run(args)
    }
}

/// [`RULE`], through which a CHECK calls these functions (ADR 310).
#[derive(Debug, Clone, Copy)]
struct Carrier;

impl ScalarFunction for Carrier {
    type Call = Self;

    fn create_call(&self) -> tc::Result<Self> {
        Ok(*self)
    }
}

impl ScalarCall for Carrier {
    fn step(&mut self, _: &Arc<tc::Connection>, args: &[tc::Register]) -> IOResultOr<tc::Value> {
        if let [_, name, rest @ ..] = args
            && let tc::Value::Text(name) = name.get_value()
            && let Some(function) = crate::functions::rules::named(name.as_str())
        {
            return Call { function }.run(rest);
        }
        Ok(tc::IOResult::Done(tc::Value::Null))
    }
}

impl Call {
    fn run(self, args: &[tc::Register]) -> IOResultOr<tc::Value> {
        let Function {
            name, least, most, ..
        } = self.function;
        if args.len() < *least || (*most != MANY && args.len() > *most) {
            let message = format!("wrong number of arguments to function {name}()");
            return Err(Box::new(tc::LimboError::ParseError(message)));
        }
        let values: Option<Vec<Value>> = args
            .iter()
            .map(|arg| from_core(arg.get_value()).to_value())
            .collect();
        // Text of other programs' files need not be UTF-8.
        let Some(values) = values else {
            return Ok(tc::IOResult::Done(tc::Value::Null));
        };
        // As a constraint: the statement is undone, and the transaction goes on.
        let value = self
            .function
            .call(&values)
            .map_err(tc::LimboError::Constraint)?;
        // Each value has a limit, but a row can ask for many.
        let given: usize = values.iter().map(Value::size_bytes).sum();
        if value.size_bytes() > 2 * given && !may_allocate(value.size_bytes()) {
            return Err(Box::new(tc::LimboError::TooBig));
        }
        Ok(tc::IOResult::Done(to_core(value.as_ref())?))
    }
}
