//! Functions that return their argument, or stop the statement at a value with which it must not go on.

use super::fit::Fit;
use super::{Function, function};
use crate::errors;
use crate::value::Value;

/// The message of the error of `mysql_expect`, whose number is 1235.
pub const UNEXPECTED: &str = "This version of MySQL doesn't yet support 'a NUL in case-insensitive text \
    that this statement compares (give the column a _bin collation)'";

/// What a scalar subquery gives for several rows: minus infinity, which is no value of MySQL. The engine runs
/// subqueries before it knows that they are needed, so the error is raised only where the value is used.
pub const SEVERAL_ROWS: &str = "-9e999";

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_expect(value, least length): stops at a text that holds a NUL or is shorter, and would be compared wrongly.
    function("mysql_expect", (2, 2), |args| {
        let least = args[1].as_integer().unwrap_or(0);
        match &args[0] {
            Value::Text(text) if text.contains('\0') || (text.len() as i64) < least => {
                Err(errors::NOT_SUPPORTED_YET.text(UNEXPECTED))
            }
            value => Ok(value.clone()),
        }
    }),
    function("mysql_expect_row", (1, 1), |args| match &args[0] {
        Value::Real(f64::NEG_INFINITY) => {
            Err(errors::SUBQUERY_NO_1_ROW.text("Subquery returns more than 1 row"))
        }
        value => Ok(value.clone()),
    }),
    // The engine goes on in doubles where a sum or a product leaves 64 bits.
    function("mysql_expect_signed", (1, 1), |args| match &args[0] {
        Value::Real(real) if real.abs() < i64::MAX as f64 => Ok(args[0].clone()),
        Value::Real(_) | Value::Blob(_) => {
            Err(errors::DATA_OUT_OF_RANGE.text("BIGINT value is out of range"))
        }
        value => Ok(value.clone()),
    }),
    function("mysql_expect_unsigned", (1, 1), |args| match &args[0] {
        value if super::wide::unsigned_of_blob(value).is_some() => Ok(value.clone()),
        Value::Integer(..0) | Value::Real(_) | Value::Blob(_) => {
            Err(errors::DATA_OUT_OF_RANGE.text("BIGINT UNSIGNED value is out of range"))
        }
        value => Ok(value.clone()),
    }),
    // A string as a number in a strict write. With a second argument it is only checked.
    function("mysql_expect_number", (1, 2), |args| {
        let number = Fit::operand(args[0].clone()).map_err(|misfit| misfit.to_string())?;
        Ok(if args.len() == 1 {
            number
        } else {
            args[0].clone()
        })
    }),
    // mysql_expect_whole(digits): their number, where that cannot carry a scale.
    function("mysql_expect_whole", (1, 1), |args| match &args[0] {
        Value::Text(digits) if digits.contains('.') => {
            Err(errors::NOT_SUPPORTED_YET.text(OPEN_SCALE))
        }
        digits => Ok(super::convert::numeric(digits)),
    }),
    // mysql_expect_zero(product, string among its factors). A column keeps no negative zero, as in MariaDB, which takes
    // no blank string for a zero.
    function("mysql_expect_zero", (2, 2), |args| match args {
        [Value::Real(zero @ 0.0), Value::Text(factor)]
            if zero.is_sign_negative() && factor.trim_ascii().is_empty() =>
        {
            Err(errors::NOT_SUPPORTED_YET.text(NEGATIVE_ZERO))
        }
        _ => Ok(args[0].clone()),
    }),
    // mysql_expect_ascii(string): for a character set that is not converted here.
    function(
        "mysql_expect_ascii",
        (1, 1),
        |args| match super::convert::bytes(&args[0]).is_none_or(|bytes| bytes.is_ascii()) {
            true => Ok(args[0].clone()),
            false => Err(errors::NOT_SUPPORTED_YET.text(FOREIGN_BYTES)),
        },
    ),
];

const NEGATIVE_ZERO: &str = "This version of MySQL doesn't yet support 'storing the negative zero that a blank \
    string makes (write 0 for the string)'";

/// The message of error 1235 for digits whose scale would be lost.
pub const OPEN_SCALE: &str = "This version of MySQL doesn't yet support 'this use of the seconds of a computed string \
    in a write (CAST the string to TIME(6) or DATETIME(6))'";

/// The message of error 1235 for such a character set.
pub const FOREIGN_BYTES: &str = "This version of MySQL doesn't yet support 'text as the bytes of its column's \
    character set, beyond UTF-8 and latin1 (connect and dump with utf8mb4)'";
