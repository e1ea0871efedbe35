//! The function [`PACK`], which puts several values into one blob, since an aggregate of ours can take only one argument.
//!
//! Each value is a tag, the length of what follows, and its bytes.

use std::cmp::Ordering;

use tc::native_ext::FunctionArity;
use tc::{Numeric, Value};
use tidegate_sql::builtins::PACK;
use turso_core as tc;

use super::replacement::{Args, Checked};
use crate::collation::Collation;

const HEAD_BYTES: usize = 1 + size_of::<usize>();

pub(super) fn function() -> tc::Result<tc::ExternalFunc> {
    let checked = Checked {
        bytes: size,
        run: |_, args| Ok(pack(args.iter().map(tc::Register::get_value), size(args))),
    };
    tc::ExternalFunc::new_native_scalar(PACK.into(), FunctionArity::Variadic, true, checked)
}

fn size(args: Args<'_>) -> usize {
    let sizes = args.iter().map(|arg| match arg.get_value() {
        Value::Blob(blob) => blob.len(),
        Value::Text(text) => text.as_str().len(),
        _ => size_of::<i64>(),
    });
    sizes.map(|bytes| HEAD_BYTES + bytes).sum()
}

pub(super) fn pack<'v>(values: impl IntoIterator<Item = &'v Value>, capacity: usize) -> Value {
    let mut packed = Vec::with_capacity(capacity);
    let mut put = |tag: u8, bytes: &[u8]| {
        packed.push(tag);
        packed.extend_from_slice(&bytes.len().to_le_bytes());
        packed.extend_from_slice(bytes);
    };
    for value in values {
        match value {
            Value::Null => put(b'n', &[]),
            Value::Numeric(Numeric::Integer(it)) => put(b'i', &it.to_le_bytes()),
            Value::Numeric(Numeric::Float(it)) => put(b'f', &f64::from(*it).to_le_bytes()),
            Value::Text(text) => put(b't', text.as_str().as_bytes()),
            Value::Blob(blob) => put(b'b', blob),
        }
    }
    Value::from_blob(packed)
}

/// The values of a packed blob.
pub(super) struct Parts<'b>(pub &'b [u8]);

#[derive(Default)]
pub(super) enum Part<'b> {
    #[default]
    Null,
    Number(Value),
    Text(&'b [u8]),
    Blob(&'b [u8]),
}

impl<'b> Iterator for Parts<'b> {
    type Item = Part<'b>;

    fn next(&mut self) -> Option<Part<'b>> {
        let (tag, rest) = self.0.split_first()?;
        let (length, rest) = rest.split_first_chunk()?;
        let (bytes, rest) = rest.split_at_checked(usize::from_le_bytes(*length))?;
        self.0 = rest;
        Some(match (tag, <[u8; 8]>::try_from(bytes)) {
            (b'i', Ok(number)) => Part::Number(Value::from_i64(i64::from_le_bytes(number))),
            (b'f', Ok(number)) => Part::Number(Value::from_f64(f64::from_le_bytes(number))),
            (b't', _) => Part::Text(bytes),
            (b'b', _) => Part::Blob(bytes),
            _ => Part::Null,
        })
    }
}

impl Part<'_> {
    fn class(&self) -> u8 {
        match self {
            Self::Null => 0,
            Self::Number(_) => 1,
            Self::Text(_) => 2,
            Self::Blob(_) => 3,
        }
    }

    pub(super) fn compare(&self, other: &Self, text: Collation) -> Ordering {
        match (self, other) {
            (Self::Number(a), Self::Number(b)) => a.cmp(b),
            (Self::Text(a), Self::Text(b)) => text.compare(a, b),
            (Self::Blob(a), Self::Blob(b)) => a.cmp(b),
            _ => self.class().cmp(&other.class()),
        }
    }

    pub(super) fn into_value(self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::Number(number) => number,
            Self::Text(text) => Value::from_text(String::from_utf8_lossy(text).into_owned()),
            Self::Blob(blob) => Value::from_blob(blob.to_vec()),
        }
    }
}
