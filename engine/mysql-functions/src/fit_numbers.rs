//! Making a number fit for its column.
//!
//! Digits that neither a 64-bit integer nor a double keeps are stored as a [`wide`] number. In a column of version 1
//! they are refused in every `sql_mode`: lax mode changes values as MySQL does, and in no other way.

use super::convert::{bytes, leading_number, number, text};
use super::exact::{DOUBLE_DIGITS, Exact, WHOLE_DOUBLE_MAX};
use super::fit::{ColumnLimit, Fit, Misfit};
use super::wide;
use crate::errors;
use crate::value::Value;

/// The limit of a YEAR. No other type has this range, and earlier versions read it as any other.
pub const YEAR: ColumnLimit = ColumnLimit::Integer(0, 2155);
/// That of a YEAR(2), which takes the number 0 for 2000. Earlier versions must not get it.
pub const SHORT_YEAR: ColumnLimit = ColumnLimit::Integer(1, 2155);

impl ColumnLimit {
    /// True for [`YEAR`] and [`SHORT_YEAR`].
    pub fn is_year(&self) -> bool {
        matches!(*self, YEAR | SHORT_YEAR)
    }
}

/// Stands for no column, but for an operand that has to be a number. It is never printed.
pub(super) const OPERAND: ColumnLimit = ColumnLimit::Integer(0, 0);

/// As the upper limit of an integer or of bits: 2^64 - 1.
pub const ALL_BITS: i64 = -1;
/// Added to the size of a DECIMAL that stores all its digits.
pub const ALL_DIGITS: u32 = 1 << 8;

/// What `DOUBLE(8,2) UNSIGNED` or such a FLOAT asks beside its type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// All digits, and those behind the point.
    pub digits: Option<(u32, u32)>,
    /// It may be negative.
    pub signed: bool,
}

impl Bounds {
    /// Those in what [`Fit::print_within`] wrote.
    pub(super) fn parse(printed: &str) -> Option<Self> {
        let room = printed.split('\u{2}').nth(1)?;
        let rest = room.strip_prefix("f:").or(room.strip_prefix("g:"))?;
        let mut numbers = rest.split(':').filter_map(|number| number.parse().ok());
        Some(Self {
            signed: numbers.next()? == 1,
            digits: numbers.next().zip(numbers.next()),
        })
    }
}

impl Fit {
    /// The rule of a YEAR without strict mode.
    pub fn of_year() -> Self {
        Self {
            room: YEAR,
            strict: false,
            no_zero_date: false,
            no_zero_in_date: false,
            zero_generates: false,
            for_null: None,
            column: String::new(),
        }
    }

    /// The rule of a string that a strict write compares or computes with as a number.
    pub fn of_operand() -> Self {
        Self {
            room: OPERAND,
            strict: true,
            ..Self::of_year()
        }
    }

    /// All of a string has to be a number, unless it is empty.
    pub(super) fn operand(value: Value) -> Result<Value, Misfit> {
        let (Value::Text(_) | Value::Blob(_)) = value else {
            return Ok(value);
        };
        let given = text(&value).unwrap_or_default();
        match leading_number(&given) {
            (number, is_whole) if is_whole || given.trim_ascii().is_empty() => Ok(number),
            _ => Err(super::fit::misfit(
                errors::TRUNCATED_WRONG_VALUE,
                format!("Truncated incorrect DOUBLE value: '{given:.128}'"),
            )),
        }
    }

    /// 1 to 69 are years after 2000, and 70 to 99 before it. So is a zero that is text, unless it has four digits.
    pub(super) fn year(&self, value: &Value) -> Result<Value, Misfit> {
        if matches!(value, Value::Real(real) if *real < 0.0) {
            return self.out_of_range(Value::Integer(0));
        }
        let number = self.integer(value, -1, 9999)?.as_integer().unwrap_or(0);
        let is_2000 = |text: &str| text.len() != 4 && text.trim_start().starts_with('0');
        Ok(Value::Integer(match number {
            0 if matches!(value, Value::Text(text) if is_2000(text)) => 2000,
            0 if self.room == SHORT_YEAR && matches!(value, Value::Integer(_) | Value::Real(_)) => {
                2000
            }
            1..70 => number + 2000,
            70..100 => number + 1900,
            0 | 1901..=2155 => number,
            _ => return self.out_of_range(Value::Integer(0)),
        }))
    }

    /// [`Self::print`] for a FLOAT or a DOUBLE with bounds. Earlier versions pass over them.
    pub fn print_within(&self, bounds: Bounds) -> String {
        let printed = self.print();
        let (head, column) = printed.split_at(printed.len() - self.column.len() - 1);
        let digits = bounds
            .digits
            .map(|(size, scale)| format!(":{size}:{scale}"));
        let signed = u8::from(bounds.signed);
        format!("{head}:{signed}{}{column}", digits.unwrap_or_default())
    }

    /// Rounds as MySQL does, in floating point and with halves to the even digit.
    pub fn apply_within(&self, value: &Value, bounds: Bounds) -> Result<Value, Misfit> {
        if *value == Value::Null {
            return Ok(Value::Null);
        }
        let mut number = number(&self.floating(value, false)?).unwrap_or_default();
        if number < 0.0 && !bounds.signed {
            return self.out_of_range(Value::Real(0.0));
        }
        if let Some((size, scale)) = bounds.digits {
            let power = |digits: u32| super::doubles::power_of_ten(digits.min(255).into());
            let most = power(size.saturating_sub(scale)) - 1.0 / power(scale);
            let fraction = (number - number.floor()) * power(scale);
            number = number.floor() + fraction.round_ties_even() / power(scale);
            if number.abs() > most {
                self.out_of_range(Value::Null)?;
                number = most.copysign(number);
            }
        }
        self.apply(Value::Real(number))
    }

    /// Like [`Self::apply`] where a real is a DOUBLE, and not a DECIMAL that was computed in one: its digits are
    /// exact, and halves go to the even integer.
    pub fn apply_to_double(&self, value: Value) -> Result<Value, Misfit> {
        match (&self.room, value) {
            (limit, Value::Real(real)) if limit.is_year() => self.year(&Value::Real(real.floor())),
            (limit, value) if *limit == OPERAND => Self::operand(value),
            (ColumnLimit::Integer(least, most), Value::Real(real)) => {
                self.whole(real.round_ties_even() as i128, *least, *most)
            }
            // At a tie MySQL takes the even 17th digit. The CHECKs of existing generated columns require the greater one.
            (ColumnLimit::Decimal(size, scale, signed), Value::Real(real)) => {
                self.fixed(Exact::of_double(real), *size, *scale, *signed)
            }
            (ColumnLimit::Bits(most), Value::Real(real)) if real < i64::MAX as f64 => {
                self.bits(&Value::Integer(real as i64), *most)
            }
            (ColumnLimit::Bits(most), Value::Real(real)) => self.whole(real as i128, 0, *most),
            (_, value) => self.apply(value),
        }
    }

    /// The value as a number, or what is wrong with its text.
    fn number(&self, value: &Value, kind: &str) -> Result<Value, Misfit> {
        if matches!(value, Value::Integer(_) | Value::Real(_)) {
            return Ok(value.clone());
        }
        let given = text(value).unwrap_or_default();
        let (number, is_whole) = leading_number(&given);
        if is_whole {
            return Ok(number);
        }
        let begins = given
            .trim_start()
            .starts_with(|c: char| c.is_ascii_digit() || c == '-');
        let is_truncated = match kind {
            "decimal" => begins && !self.strict,
            "double" | "float" => true,
            _ => begins,
        };
        if is_truncated {
            return self.truncated(number);
        }
        self.misfit_value(kind, value, || number)
    }

    pub(super) fn integer(&self, value: &Value, least: i64, most: i64) -> Result<Value, Misfit> {
        let exact = match value {
            Value::Integer(number) => return self.whole(i128::from(*number), least, most),
            // The engine goes on in doubles where a sum or a product leaves 64 bits.
            Value::Real(real)
                if matches!(most, i64::MAX | ALL_BITS) && real.abs() >= WHOLE_DOUBLE_MAX =>
            {
                return Err(self.inexact("it was computed beyond 2^53 in floating point"));
            }
            // Also a DECIMAL that would be rounded to 0.
            Value::Real(real) if least == 0 && *real < 0.0 => return self.whole(-1, least, most),
            Value::Real(real) => Exact::of_computed(*real, 0),
            other => Exact::read(&text(other).unwrap_or_default()).rounded(0),
        };
        let beyond = match exact.is_negative() {
            true => i128::MIN,
            false => i128::MAX,
        };
        // What is too large is told before what is behind the number.
        let fitted = self.whole(exact.whole().unwrap_or(beyond), least, most)?;
        self.number(value, "integer")?;
        Ok(fitted)
    }

    fn whole(&self, number: i128, least: i64, most: i64) -> Result<Value, Misfit> {
        if (least, most) == (0, i64::MAX) && number > i128::from(most) {
            return Err(self.inexact(
                "this column ends at 9223372036854775807; unless it is AUTO_INCREMENT, ALTER TABLE … FORCE lifts that",
            ));
        }
        let most = match most {
            ALL_BITS => i128::from(u64::MAX),
            most => i128::from(most),
        };
        let nearest = number.clamp(i128::from(least), most);
        let fitted = match nearest {
            0 if self.zero_generates => Value::Null,
            _ => wide::stored_whole(nearest),
        };
        match nearest == number {
            true => Ok(fitted),
            false => self.out_of_range(fitted),
        }
    }

    /// Text is read as the bytes that it is, and a negative number as its 64 bits.
    pub(super) fn bits(&self, value: &Value, most: i64) -> Result<Value, Misfit> {
        let number = match value {
            Value::Integer(number) => i128::from(number.cast_unsigned()),
            Value::Real(real) if *real < 0.0 || real.abs() >= WHOLE_DOUBLE_MAX => {
                return self.integer(value, 0, most);
            }
            Value::Real(real) => real.round() as i128,
            other if let Some(number) = wide::unsigned_of_blob(other) => i128::from(number),
            other => {
                let bytes = bytes(other).unwrap_or_default();
                bytes.iter().fold(0_i128, |number, byte| {
                    number.saturating_mul(256).saturating_add(i128::from(*byte))
                })
            }
        };
        if self.strict && (0..i64::MAX).contains(&most) && number > i128::from(most) {
            return Err(self.too_long());
        }
        self.whole(number, 0, most)
    }

    pub(super) fn decimal(
        &self,
        value: &Value,
        size: u32,
        scale: u32,
        signed: bool,
    ) -> Result<Value, Misfit> {
        self.number(value, "decimal")?;
        let Value::Real(real) = value else {
            let exact = Exact::read(&text(value).unwrap_or_default());
            return self.fixed(exact, size, scale, signed);
        };
        let exact = Exact::of_computed(*real, scale);
        let shortest = Exact::of_double(*real).rounded(scale);
        let is_certain = shortest.significant() <= DOUBLE_DIGITS
            || (real.fract() == 0.0 && real.abs() < WHOLE_DOUBLE_MAX);
        if !is_certain && !exact.is_wider_than((size % ALL_DIGITS).saturating_sub(scale)) {
            return Err(match size < ALL_DIGITS {
                true => self.too_many_digits(),
                false => self.inexact("it was computed beyond 15 digits in floating point"),
            });
        }
        // One without noise is left for `fixed` to round, which notes that.
        let given =
            Some(Exact::of_double(*real)).filter(|given| given.significant() <= DOUBLE_DIGITS);
        self.fixed(given.unwrap_or(exact), size, scale, signed)
    }

    fn fixed(&self, number: Exact, size: u32, scale: u32, signed: bool) -> Result<Value, Misfit> {
        if number.is_negative() && !signed {
            return self.out_of_range(Value::Integer(0));
        }
        let (keeps_all, size) = (size >= ALL_DIGITS, size % ALL_DIGITS);
        let is_rounded = number.scale() > scale;
        let mut number = number.rounded(scale);
        if number.is_wider_than(size.saturating_sub(scale)) {
            self.out_of_range(Value::Null)?;
            number = Exact::limit(size, scale, number.is_negative());
        } else if is_rounded {
            crate::warnings::note(errors::DATA_TRUNCATED, || {
                format!("Data truncated {}", self.at_column())
            });
        }
        match keeps_all {
            true => Ok(wide::stored(&number)),
            false => number.stored().ok_or_else(|| self.too_many_digits()),
        }
    }

    /// A DOUBLE, or with `is_single` a FLOAT.
    pub(super) fn floating(&self, value: &Value, is_single: bool) -> Result<Value, Misfit> {
        let (kind, most) = match is_single {
            true => ("float", f64::from(f32::MAX)),
            false => ("double", f64::MAX),
        };
        let number = match self.number(value, kind)? {
            Value::Integer(number) => number as f64,
            Value::Real(number) => number,
            _ => 0.0,
        };
        if number.abs() > most {
            return self.out_of_range(Value::Real(most.copysign(number)));
        }
        Ok(Value::Real(match is_single {
            true => f64::from(number as f32),
            false => number,
        }))
    }

    fn too_many_digits(&self) -> Misfit {
        self.inexact("this column keeps 15 significant digits; ALTER TABLE … FORCE lifts that")
    }

    fn inexact(&self, why: &str) -> Misfit {
        super::fit::misfit(
            errors::WARN_DATA_OUT_OF_RANGE,
            format!("Out of range value {} ({why})", self.at_column()),
        )
    }
}
