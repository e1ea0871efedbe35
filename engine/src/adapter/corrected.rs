//! Built-in functions for which the engine's result is not SQLite's.
//!
//! An index that an earlier release built may hold the engine's results, so these are listed apart from `sized`.

use std::f64::consts::LN_2;

use tc::{Numeric, Value};
use turso_core as tc;

use super::printf;
use super::replacement::{Args, Checked, MANY, Replacement, as_integer, at, length, text};

pub(super) const ALL: &[Replacement] = &[
    ("acosh", 1, 1, small(|_, args| Ok(of_number(args, acosh)))),
    ("asinh", 1, 1, small(|_, args| Ok(of_number(args, asinh)))),
    ("atanh", 1, 1, small(|_, args| Ok(of_number(args, atanh)))),
    ("char", 1, MANY, CHAR),
    ("chr", 1, MANY, CHAR),
    ("concat_ws", 2, MANY, CONCAT_WS),
    ("format", 1, MANY, PRINTF),
    ("printf", 1, MANY, PRINTF),
    ("randomblob", 1, 1, RANDOMBLOB),
    ("round", 2, 2, small(|_, args| Ok(round(args)))),
    ("zeroblob", 1, 1, ZEROBLOB),
];

/// These give what the engine gave in release 0.2.0, for the indexes that hold its results. The engine calls Rust's
/// functions, whose last digits have changed since.
pub(super) const FORMER: &[Replacement] = &[
    (
        "acosh",
        1,
        1,
        small(|_, args| Ok(of_number(args, former_acosh))),
    ),
    (
        "asinh",
        1,
        1,
        small(|_, args| Ok(of_number(args, former_asinh))),
    ),
];

/// The engine drops the high bits of a code.
const CHAR: Checked = small(|_, args| {
    let codes = args
        .iter()
        .map(|arg| u32::try_from(as_integer(arg.get_value())));
    let characters = codes.map(|code| code.ok().and_then(char::from_u32).unwrap_or('\u{fffd}'));
    Ok(Value::from_text(characters.collect::<String>()))
});

/// The engine takes a blob for NULL.
const CONCAT_WS: Checked = Checked {
    bytes: |args| length(at(args, 0)).saturating_mul(args.len() - 2),
    run: |_, args| {
        let values = args[1..].iter().map(tc::Register::get_value);
        let parts: Vec<_> = values
            .filter(|value| !matches!(value, Value::Null))
            .map(text)
            .collect();
        Ok(match at(args, 0) {
            Value::Null => Value::Null,
            separator => Value::from_text(parts.join(&*text(separator))),
        })
    },
};

/// It checks the size of its result as that grows.
const PRINTF: Checked = small(|_, args| printf::format(args));

/// For this and the next, the engine reads a size such as `'2.0'` or `' 2'` as none.
const ZEROBLOB: Checked = Checked {
    bytes: blob_size,
    run: |_, args| Value::from_i64(as_integer(at(args, 0))).exec_zeroblob(),
};
const RANDOMBLOB: Checked = Checked {
    bytes: blob_size,
    run: |connection, args| {
        let (pager, size) = (connection.get_pager(), as_integer(at(args, 0)));
        Value::from_i64(size).exec_randomblob(|blob| pager.io.fill_bytes(blob))
    },
};

/// From here on, adding 1 to the square of a number does not change it.
const LARGE: f64 = (1 << 28) as f64;

const fn small(run: fn(&tc::Connection, Args<'_>) -> tc::Result<Value>) -> Checked {
    Checked { bytes: |_| 0, run }
}

fn blob_size(args: Args<'_>) -> usize {
    usize::try_from(as_integer(at(args, 0))).unwrap_or(0)
}

/// The engine reads `'1e2'` places as 100, and SQLite as 1.
fn round(args: Args<'_>) -> Value {
    let (number, places) = match at(args, 1) {
        Value::Null => return Value::Null,
        places => (at(args, 0), as_integer(places)),
    };
    // The engine prints the number and parses it. Far from a tie, arithmetic gives the same sooner.
    if let (Value::Numeric(number), 1..=9) = (number, places) {
        let scale = f64::from(10_u32.pow(places as u32));
        let scaled = number.to_f64() * scale;
        if (1.0..1e12).contains(&scaled.abs()) && (scaled - scaled.round()).abs() < 0.499 {
            return Value::from_f64(scaled.round() / scale);
        }
    }
    number.exec_round(Some(&Value::from_i64(places)))
}

/// NULL for what is no number, and outside the function's domain.
fn of_number(args: Args<'_>, function: fn(f64) -> f64) -> Value {
    let number = Numeric::from_value_strict(at(args, 0));
    number.map_or(Value::Null, |number| {
        Value::from_f64(function(number.to_f64()))
    })
}

fn former_acosh(x: f64) -> f64 {
    (x + (x - 1.0).sqrt() * (x + 1.0).sqrt()).ln()
}

fn former_asinh(x: f64) -> f64 {
    let (size, inverse) = (x.abs(), 1.0 / x.abs());
    let sum = size + size / (inverse.hypot(1.0) + inverse);
    sum.ln_1p().copysign(x)
}

// Rust's `atanh`, which the engine calls, loses digits near -1. Its `acosh` and `asinh` change between versions of Rust,
// which the results in an index must not.

fn acosh(x: f64) -> f64 {
    let excess = x - 1.0;
    match x {
        ..1.0 => f64::NAN,
        1.0..=2.0 => (excess + (2.0 * excess + excess * excess).sqrt()).ln_1p(),
        LARGE.. => x.ln() + LN_2,
        _ => (2.0 * x - 1.0 / (x + (x * x - 1.0).sqrt())).ln(),
    }
}

fn asinh(x: f64) -> f64 {
    let (size, root) = (x.abs(), (x * x + 1.0).sqrt());
    let result = match size {
        _ if size < 1.0 / LARGE => size,
        ..=2.0 => (size + x * x / (1.0 + root)).ln_1p(),
        LARGE.. => size.ln() + LN_2,
        _ => (2.0 * size + 1.0 / (root + size)).ln(),
    };
    result.copysign(x)
}

fn atanh(x: f64) -> f64 {
    let (size, twice) = (x.abs(), 2.0 * x.abs());
    let result = match size {
        _ if size < 1.0 / LARGE => size,
        ..0.5 => (twice + twice * size / (1.0 - size)).ln_1p() / 2.0,
        _ => (twice / (1.0 - size)).ln_1p() / 2.0,
    };
    result.copysign(x)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn held_functions_give_the_results_of_release_0_2_0() {
        assert_eq!(former_acosh(1.000_000_1), 0.000_447_213_591_903_650_57);
        assert_eq!(former_asinh(3.0), 1.818_446_459_232_066_8);
        assert_eq!(former_asinh(1e308), f64::INFINITY);
        assert!(former_acosh(0.3).is_nan() && former_acosh(-2.0).is_nan());
    }
}
