//! Keeps a strict write from failing for a value that it computes and does not use.
//!
//! `CASE WHEN mysql_hold() THEN mysql_release(x, defers) END` computes x without failing. With `defers`, a substitute
//! comes out in a parcel with its warning, which `mysql_settle` raises where the value is read.

use std::hash::{BuildHasher, RandomState};
use std::mem::replace;
use std::sync::LazyLock;

use crate::errors::Code;
use crate::value::Value;
use crate::warnings::{warn, with_current};
use crate::{Outcome, error_text};

/// How a parcel begins. It is random, so that no stored value looks like one.
pub(crate) static SEAL: LazyLock<[[u8; 8]; 2]> =
    LazyLock::new(|| [0, 1].map(|half| RandomState::new().hash_one(half).to_le_bytes()));

/// The collector as `mysql_hold` has found it.
pub(crate) struct Held {
    failure: Option<String>,
    counts: (u64, u64),
}

/// Calls that are open at once. The engine's expressions are less deep.
const HELD_MAX: usize = 1024;

pub(crate) fn hold(_: &[Value]) -> Outcome {
    with_current(|current| {
        if current.held.len() < HELD_MAX {
            current.held.push(Held {
                failure: current.failure.take(),
                counts: (current.raised.count, current.raised.notes),
            });
        }
    });
    Ok(Value::Integer(1))
}

pub(crate) fn release(args: &[Value]) -> Outcome {
    let parcel = with_current(|current| {
        let before = current.held.pop()?;
        let failure = replace(&mut current.failure, before.failure)?;
        (args[1] == Value::Integer(1)).then(|| {
            current.forget_since(before.counts);
            packed(&failure, &args[0])
        })
    });
    Ok(parcel.flatten().unwrap_or_else(|| args[0].clone()))
}

pub(crate) fn settle(args: &[Value]) -> Outcome {
    let Some((failure, value)) = unpacked(&args[0]) else {
        return Ok(args[0].clone());
    };
    let (number, _, message) = error_text::parse(failure).ok_or(failure)?;
    warn(Code::of(number), || message.to_owned());
    Ok(value)
}

fn packed(failure: &str, value: &Value) -> Value {
    let (kind, bytes) = match value {
        Value::Null => (b'n', Vec::new()),
        Value::Integer(number) => (b'i', number.to_le_bytes().to_vec()),
        Value::Real(number) => (b'r', number.to_le_bytes().to_vec()),
        Value::Text(text) => (b't', text.as_bytes().to_vec()),
        Value::Blob(bytes) => (b'b', bytes.clone()),
    };
    let length = failure.len().to_le_bytes();
    Value::Blob(
        [
            SEAL.as_flattened(),
            &length,
            failure.as_bytes(),
            &[kind],
            &bytes,
        ]
        .concat(),
    )
}

fn unpacked(parcel: &Value) -> Option<(&str, Value)> {
    let Value::Blob(parcel) = parcel else {
        return None;
    };
    let (length, rest) = parcel
        .strip_prefix(SEAL.as_flattened())?
        .split_first_chunk()?;
    let (failure, rest) = rest.split_at_checked(usize::from_le_bytes(*length))?;
    let value = match rest.split_first()? {
        (b'i', bytes) => Value::Integer(i64::from_le_bytes(bytes.try_into().ok()?)),
        (b'r', bytes) => Value::Real(f64::from_le_bytes(bytes.try_into().ok()?)),
        (b't', bytes) => str::from_utf8(bytes).ok()?.into(),
        (b'b', bytes) => Value::Blob(bytes.to_vec()),
        _ => Value::Null,
    };
    Some((str::from_utf8(failure).ok()?, value))
}
