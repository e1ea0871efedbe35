//! Makes a GLOB pattern of a LIKE pattern, for `PRAGMA case_sensitive_like`.

use tc::Value;
use tc::native_ext::FunctionArity;
use tidegate_sql::builtins::AS_GLOB;
use turso_core as tc;

use super::replacement::{Args, Checked, at, length, text};
use super::translate::to_function_error;

pub(super) fn function() -> tc::Result<tc::ExternalFunc> {
    let checked = Checked {
        bytes: |args| 3 * length(at(args, 0)),
        run: |_, args| convert(args),
    };
    tc::ExternalFunc::new_native_scalar(
        AS_GLOB.into(),
        FunctionArity::OneOf(&[1, 2]),
        true,
        checked,
    )
}

fn convert(args: Args<'_>) -> tc::Result<Value> {
    if args
        .iter()
        .any(|arg| matches!(arg.get_value(), Value::Null))
    {
        return Ok(Value::Null);
    }
    let escape = args.get(1).map(|arg| text(arg.get_value()).parse());
    let escape = escape
        .transpose()
        .map_err(|_| to_function_error("ESCAPE expression must be a single character"))?;
    Ok(Value::from_text(as_glob(&text(at(args, 0)), escape)))
}

fn as_glob(pattern: &str, escape: Option<char>) -> String {
    let (mut glob, mut rest) = (String::new(), pattern.chars());
    while let Some(first) = rest.next() {
        let is_escaped = Some(first) == escape;
        match if is_escaped { rest.next() } else { Some(first) } {
            Some('%') if !is_escaped => glob.push('*'),
            Some('_') if !is_escaped => glob.push('?'),
            Some(sign @ ('*' | '?' | '[')) => glob.extend(['[', sign, ']']),
            Some(plain) => glob.push(plain),
            // A pattern that ends with its escape matches nothing, and so does one with an open bracket.
            None => glob.push('['),
        }
    }
    glob
}
