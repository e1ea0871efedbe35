//! Gives the engine the JSON functions of `tidegate-json` in the place of its own.

use std::cell::RefCell;
use std::sync::Arc;

use tc::Value;
use tc::native_ext::{FunctionArity, ScalarCall, ScalarFunction};
use tc::types::{IOResultOr, Text, TextSubtype};
use tidegate_json::{ARROW, Answer, Arg, Context, Error, FUNCTIONS, Function, LONG_ARROW};
use tidegate_sql::builtins;
use turso_core as tc;

use super::translate::to_function_error;
use crate::supervision::may_allocate;

thread_local! {
    static CONTEXT: RefCell<Context> = const { RefCell::new(Context::new(may_allocate)) };
}

/// Opens a database with the functions that the gate writes for `->` and `->>`.
pub(super) fn add_to(options: tc::OpenOptions) -> tc::Result<tc::OpenOptions> {
    let options = options.extension_function(external(builtins::ARROW, &ARROW)?);
    Ok(options.extension_function(external(builtins::LONG_ARROW, &LONG_ARROW)?))
}

/// Frees what this thread keeps of large documents.
pub(super) fn shrink_cache() {
    CONTEXT
        .try_with(|context| context.borrow_mut().shrink())
        .ok();
}

/// True for a function whose result can be a multiple of its largest argument.
pub(super) fn builds(name: &str) -> bool {
    FUNCTIONS
        .iter()
        .any(|function| function.builds && function.name == name)
}

/// What the name of a scalar JSON function means. `None` for any other name.
pub(super) fn resolve(name: &str, arg_count: usize) -> tc::Result<Option<tc::Func>> {
    let Some(function) = FUNCTIONS
        .iter()
        .find(|known| known.name.eq_ignore_ascii_case(name))
    else {
        return Ok(None);
    };
    if !function.arguments.contains(&arg_count) {
        let message = format!("wrong number of arguments to function {name}()");
        return Err(tc::LimboError::ParseError(message));
    }
    // `json_object(*)` is the engine's own form.
    if arg_count == 0 && function.name.ends_with("_object") {
        return Ok(None);
    }
    Ok(Some(tc::Func::External(Arc::new(external(
        function.name,
        function,
    )?))))
}

fn external(name: &str, function: &'static Function) -> tc::Result<tc::ExternalFunc> {
    tc::ExternalFunc::new_native_scalar(name.into(), FunctionArity::Variadic, true, Call(function))
}

#[derive(Debug, Clone, Copy)]
struct Call(&'static Function);

impl ScalarFunction for Call {
    type Call = Self;

    fn create_call(&self) -> tc::Result<Self> {
        Ok(*self)
    }
}

impl ScalarCall for Call {
    fn step(&mut self, _: &Arc<tc::Connection>, args: &[tc::Register]) -> IOResultOr<Value> {
        let call = |args: &[Arg<'_>]| CONTEXT.with_borrow_mut(|context| self.0.call(context, args));
        let answer = match args {
            [first, second] => call(&[to_arg(first.get_value()), to_arg(second.get_value())]),
            _ => call(
                &args
                    .iter()
                    .map(|arg| to_arg(arg.get_value()))
                    .collect::<Vec<_>>(),
            ),
        };
        Ok(tc::IOResult::Done(to_value(answer.map_err(to_error)?)))
    }
}

pub(super) fn to_arg(value: &Value) -> Arg<'_> {
    match value {
        Value::Null => Arg::Null,
        Value::Numeric(tc::Numeric::Integer(number)) => Arg::Integer(*number),
        Value::Numeric(tc::Numeric::Float(number)) => Arg::Real(f64::from(*number)),
        Value::Text(text) if text.subtype == TextSubtype::Json => {
            Arg::Json(text.as_str().as_bytes())
        }
        Value::Text(text) => Arg::Text(text.as_str().as_bytes()),
        Value::Blob(blob) => Arg::Blob(blob.as_ref()),
    }
}

/// The engine's text is always UTF-8, so other bytes become U+FFFD.
pub(super) fn to_value(answer: Answer) -> Value {
    let text = |bytes| {
        String::from_utf8(bytes)
            .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned())
    };
    match answer {
        Answer::Null => Value::Null,
        Answer::Integer(number) => Value::from_i64(number),
        Answer::Real(number) => Value::from_f64(number),
        Answer::Text(bytes) => Value::from_text(text(bytes)),
        Answer::Json(bytes) => Value::Text(Text::json(text(bytes))),
        Answer::Blob(bytes) => Value::from_blob(bytes),
    }
}

pub(super) fn to_error(error: Error) -> tc::LimboError {
    match error {
        Error::TooBig => tc::LimboError::TooBig,
        Error::Malformed | Error::Path(_) => to_function_error(&error.to_string()),
        Error::Argument(message) => to_function_error(message),
    }
}
