//! Functions that the engine lacks: for statements that the gate rewrites, and SQLite's two about compile options.
//!
//! No text that is stored or replicated holds one: other nodes may run another version, and a file
//! must stay one that SQLite reads.

use std::cmp::Ordering;
use std::sync::Arc;

use tc::native_ext::{Aggregate, AggregateFunction, FunctionArity, ScalarCall, ScalarFunction};
use tc::types::IOResultOr;
use tidegate_sql::builtins::{
    AS_NUMBER, AS_TEXT, COMPILE_OPTIONS, DATED, GLOB_END, GLOB_START, OF_MAX, OF_MIN, OR_INFINITY,
    PREFIX_END, PREFIX_START,
};
use turso_core as tc;

use super::packed::{self, Part, Parts};
use super::replacement::text;
use super::{colliding, cycle_guard, doomed_rows, recording};
use crate::collation::Collation;

/// Opens a database with these functions.
pub(super) fn add_to(options: tc::OpenOptions) -> tc::Result<tc::OpenOptions> {
    let mut options = options.extension_function(super::join::function()?);
    options = options.extension_function(super::like_patterns::function()?);
    options = options.extension_function(packed::function()?);
    options = options.extension_function(super::best_rows::function()?);
    let orders = [Collation::Binary, Collation::NoCase, Collation::RTrim];
    for (names, wanted) in [(OF_MAX, Ordering::Greater), (OF_MIN, Ordering::Less)] {
        for (name, text) in names.into_iter().zip(orders) {
            let function = OfExtreme { wanted, text };
            let function = tc::ExternalFunc::new_native_aggregate(name.into(), 1, function)?;
            options = options.extension_function(function);
        }
    }
    let scalars: [(&str, usize, Compute); 10] = [
        (DATED, 2, |args| dated(&args[0], &args[1])),
        (OR_INFINITY, 1, |args| or_infinity(&args[0])),
        (AS_NUMBER, 1, |args| as_number(&args[0])),
        (AS_TEXT, 1, |args| as_text(&args[0])),
        (PREFIX_START, 2, |args| tc::Value::from_text(prefix(args))),
        (PREFIX_END, 2, |args| behind(prefix(args))),
        (GLOB_START, 1, |args| {
            tc::Value::from_text(glob_prefix(&args[0]))
        }),
        (GLOB_END, 1, |args| behind(glob_prefix(&args[0]))),
        ("sqlite_compileoption_used", 1, |args| has_option(&args[0])),
        ("sqlite_compileoption_get", 1, |args| nth_option(&args[0])),
    ];
    for (name, arguments, compute) in scalars {
        let arity = FunctionArity::Exact(arguments);
        let function = Scalar { compute };
        let function = tc::ExternalFunc::new_native_scalar(name.into(), arity, true, function)?;
        options = options.extension_function(function);
    }
    let with_state: [(&str, usize, Compute); 5] = [
        (colliding::NOTE, 2, |args| {
            colliding::note(&args[0], &args[1])
        }),
        (cycle_guard::GUARD, 3, cycle_guard::guard),
        (recording::ROW_ID, 1, |args| recording::row_id(&args[0])),
        (doomed_rows::DOOM, 2, doomed_rows::doom),
        (doomed_rows::DOOMED, 2, doomed_rows::doomed),
    ];
    for (name, arguments, compute) in with_state {
        let (arity, function) = (FunctionArity::Exact(arguments), Scalar { compute });
        let function = tc::ExternalFunc::new_native_scalar(name.into(), arity, false, function)?;
        options = options.extension_function(function);
    }
    Ok(options)
}

#[derive(Debug)]
struct OfExtreme {
    wanted: Ordering,
    text: Collation,
}

impl AggregateFunction for OfExtreme {
    type Accumulator = Best;

    fn create_accumulator(&self) -> tc::Result<Best> {
        Ok(Best {
            wanted: self.wanted,
            text: self.text,
            pair: Vec::new(),
        })
    }
}

/// The pair found so far.
#[derive(Debug)]
struct Best {
    wanted: Ordering,
    text: Collation,
    pair: Vec<u8>,
}

impl Aggregate for Best {
    /// Of equal keys the first row counts, and without any the last, as in SQLite.
    fn step(&mut self, args: &[tc::Value]) -> IOResultOr<()> {
        if let Some(tc::Value::Blob(pair)) = args.first() {
            let pair: &[u8] = pair.as_ref();
            let is_better = match (key_of(&self.pair), key_of(pair)) {
                (Part::Null, _) => true,
                (_, Part::Null) => false,
                (best, key) => key.compare(&best, self.text) == self.wanted,
            };
            if is_better {
                self.pair.clear();
                self.pair.extend_from_slice(pair);
            }
        }
        Ok(tc::IOResult::Done(()))
    }

    fn finalize(&mut self) -> IOResultOr<tc::Value> {
        let value = Parts(&self.pair).nth(1).unwrap_or_default();
        Ok(tc::IOResult::Done(value.into_value()))
    }
}

fn key_of(pair: &[u8]) -> Part<'_> {
    Parts(pair).next().unwrap_or_default()
}

type Compute = fn(&[tc::Value]) -> tc::Value;

#[derive(Debug, Clone, Copy)]
struct Scalar {
    compute: Compute,
}

impl ScalarFunction for Scalar {
    type Call = Self;

    fn create_call(&self) -> tc::Result<Self> {
        Ok(*self)
    }
}

impl ScalarCall for Scalar {
    fn step(&mut self, _: &Arc<tc::Connection>, args: &[tc::Register]) -> IOResultOr<tc::Value> {
        let args: Vec<tc::Value> = args.iter().map(|arg| arg.get_value().clone()).collect();
        Ok(tc::IOResult::Done((self.compute)(&args)))
    }
}

fn as_number(value: &tc::Value) -> tc::Value {
    let tc::Value::Text(text) = value else {
        return value.clone();
    };
    let is_space = |c: char| matches!(c, ' ' | '\t'..='\r');
    let text = text.as_str().trim_matches(is_space);
    // Rust also reads "inf" and "nan".
    let is_number = |b: u8| matches!(b, b'0'..=b'9' | b'.' | b'+' | b'-' | b'e' | b'E');
    if !text.bytes().all(is_number) {
        return value.clone();
    }
    match (text.parse::<i64>(), text.parse::<f64>()) {
        (Ok(integer), _) => tc::Value::from_i64(integer),
        (_, Ok(real)) => tc::Value::from_f64(real),
        _ => value.clone(),
    }
}

fn or_infinity(value: &tc::Value) -> tc::Value {
    match value.exec_cast("NUMERIC") {
        Ok(tc::Value::Null) => value.exec_cast("REAL"),
        number => number,
    }
    .unwrap_or_else(|_| value.clone())
}

fn dated(time: &tc::Value, modifier: &tc::Value) -> tc::Value {
    let adds_months = |it: String| !it.starts_with('s') && it.contains("month");
    if matches!(time, tc::Value::Text(_) | tc::Value::Blob(_))
        && let written = text(time)
        && written.get(2..3) == Some(":")
        && written.contains('+')
        && adds_months(text(modifier).to_ascii_lowercase())
    {
        return tc::Value::from_text(format!("2000-01-01 {written}"));
    }
    time.clone()
}

fn as_text(value: &tc::Value) -> tc::Value {
    match value {
        tc::Value::Numeric(_) => tc::Value::from_text(value.to_string()),
        other => other.clone(),
    }
}

/// The characters of a LIKE pattern before its first wildcard or escape, in lower case.
fn prefix(args: &[tc::Value]) -> String {
    let escape = match &args[1] {
        tc::Value::Null => None,
        tc::Value::Text(escape) => escape.as_str().chars().next(),
        _ => return String::new(),
    };
    let tc::Value::Text(pattern) = &args[0] else {
        return String::new();
    };
    let is_plain = |c: &char| !matches!(c, '%' | '_' | '\0') && Some(*c) != escape;
    let plain = pattern.as_str().chars().take_while(is_plain);
    plain.map(|c| c.to_ascii_lowercase()).collect()
}

/// The characters of a GLOB pattern before its first wildcard. Only a text has any.
fn glob_prefix(pattern: &tc::Value) -> String {
    let tc::Value::Text(pattern) = pattern else {
        return String::new();
    };
    // SQLite takes U+FFFD to U+FFFF for one and the same character.
    let is_plain = |c: &char| !matches!(c, '*' | '?' | '[' | '\0' | '\u{FFFD}'..='\u{FFFF}');
    pattern.as_str().chars().take_while(is_plain).collect()
}

/// A value that sorts behind every text with this prefix.
fn behind(mut prefix: String) -> tc::Value {
    while let Some(last) = prefix.pop() {
        if let Some(next) = char::from_u32(u32::from(last) + 1) {
            prefix.push(next);
            return tc::Value::from_text(prefix);
        }
    }
    tc::Value::from_blob(Vec::new())
}

/// The prefix `SQLITE_` and the option's value may be left out.
fn has_option(name: &tc::Value) -> tc::Value {
    if matches!(name, tc::Value::Null) {
        return tc::Value::Null;
    }
    let name = name.to_string().to_ascii_uppercase();
    let name = name.strip_prefix("SQLITE_").unwrap_or(&name);
    let is_it = |option: &&str| *option == name || option.split('=').next() == Some(name);
    tc::Value::from_i64(COMPILE_OPTIONS.iter().any(is_it).into())
}

fn nth_option(index: &tc::Value) -> tc::Value {
    let index = index.to_string().parse::<usize>().ok();
    match index.and_then(|index| COMPILE_OPTIONS.get(index)) {
        Some(option) => tc::Value::from_text((*option).to_owned()),
        None => tc::Value::Null,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pair_gives_back_the_value_of_the_largest_key() {
        let text = |text: &str| tc::Value::from_text(text.to_owned());
        let of = |rows: &[(tc::Value, tc::Value)], text: Collation| {
            let function = OfExtreme {
                wanted: Ordering::Greater,
                text,
            };
            let mut best = AggregateFunction::create_accumulator(&function).unwrap();
            for (key, value) in rows {
                let _ = best.step(&[packed::pack([key, value], 0)]).unwrap();
            }
            match best.finalize().unwrap() {
                tc::IOResult::Done(value) => value,
                tc::IOResult::IO(_) => panic!("it reads no file"),
            }
        };
        let rows = [
            (tc::Value::Null, text("none")),
            (text("a"), tc::Value::from_i64(1)),
            (text("B"), tc::Value::from_f64(2.5)),
            (tc::Value::from_i64(9), tc::Value::from_blob(vec![1])),
        ];
        assert_eq!(of(&rows, Collation::Binary), tc::Value::from_i64(1));
        assert_eq!(of(&rows, Collation::NoCase), tc::Value::from_f64(2.5));
        assert_eq!(of(&rows[..1], Collation::Binary), text("none"));
        assert_eq!(of(&[], Collation::Binary), tc::Value::Null);
    }

    #[test]
    fn a_text_becomes_a_number_only_when_all_of_it_is_one() {
        let number = |text: &str| as_number(&tc::Value::from_text(text.to_owned()));
        assert_eq!(number(" 12 "), tc::Value::from_i64(12));
        assert_eq!(number("1e2"), tc::Value::from_f64(100.0));
        for text in ["12a", "inf", "", ".", "0x10"] {
            assert_eq!(
                number(text),
                tc::Value::from_text(text.to_owned()),
                "{text}"
            );
        }
    }
}
