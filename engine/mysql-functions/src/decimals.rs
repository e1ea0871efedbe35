//! Exact arithmetic on DECIMAL values.
//!
//! A result is a text with all the digits that MySQL keeps between two operations, which for a quotient are more than
//! it prints. A column is given that text. Everything else gets a number from `mysql_decimal_number`.

use num_bigint::{BigInt, Sign};

use super::convert::text;
use super::exact::{DOUBLE_DIGITS, Exact};
use super::{Function, Outcome, function, unless_null};
use crate::errors;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_decimal(a, scale of a, operator, b, scale of b)
    function("mysql_decimal", (5, 5), |args| unless_null(args, compute)),
    // mysql_decimal_sum(numbers with commas between them)
    function("mysql_decimal_sum", (1, 1), |args| unless_null(args, sum)),
    function("mysql_decimal_number", (1, 1), |args| {
        unless_null(args, |args| number(&text(&args[0]).unwrap_or_default()))
    }),
];

/// The most digits on either side of the point: the size of MySQL's buffer.
pub(super) const DIGITS_MAX: u32 = 81;
/// MySQL computes a quotient in words of nine digits, with at least four digits more than its operands have.
const WORD_DIGITS: u32 = 9;
const QUOTIENT_DIGITS: u32 = 4;

/// `units × 10^-scale`
#[derive(Debug, Default)]
struct Decimal {
    units: BigInt,
    scale: u32,
}

impl Decimal {
    /// A value with at least `scale` digits behind the point.
    fn of(value: &Value, scale: u32) -> Result<Self, String> {
        let number = match value {
            Value::Integer(whole) => Self {
                units: BigInt::from(*whole),
                scale: 0,
            },
            Value::Real(real) => Self::of_exact(Exact::of_double(*real))?,
            other => Self::read(&text(other).unwrap_or_default())?,
        };
        let scale = scale.max(number.scale).min(DIGITS_MAX);
        Ok(number.cut(scale))
    }

    /// Zeros at the end count for the scale.
    fn read(text: &str) -> Result<Self, String> {
        let number = Self::of_exact(Exact::read(text))?;
        let written = text.split_once('.').map_or(0, |(_, digits)| digits.len());
        let scale = number.scale.max(written.min(DIGITS_MAX as usize) as u32);
        Ok(number.cut(scale))
    }

    fn of_exact(exact: Exact) -> Result<Self, String> {
        let exact = exact.rounded(DIGITS_MAX);
        if exact.is_wider_than(DIGITS_MAX) {
            return Err(errors::DATA_OUT_OF_RANGE.text("DECIMAL value is out of range"));
        }
        let scale = exact.scale();
        let units = exact.print(scale).replace('.', "").parse();
        Ok(Self {
            units: units.unwrap_or_default(),
            scale,
        })
    }

    /// With another scale; digits that do not fit are dropped.
    fn cut(self, scale: u32) -> Self {
        let units = match scale.checked_sub(self.scale) {
            Some(0) => self.units,
            Some(more) => self.units * power(more),
            None => self.units / power(self.scale - scale),
        };
        Self { units, scale }
    }

    /// An operation on the units of both, at the larger scale.
    fn aligned(self, other: Self, operation: fn(BigInt, BigInt) -> BigInt) -> Self {
        let scale = self.scale.max(other.scale);
        let units = operation(self.cut(scale).units, other.cut(scale).units);
        Self { units, scale }
    }

    fn is_negative(&self) -> bool {
        self.units.sign() == Sign::Minus
    }

    fn is_below(&self, other: &Self) -> bool {
        &self.units * power(other.scale) < &other.units * power(self.scale)
    }

    /// MySQL drops the scale of a zero that is a difference, or that would be negative.
    fn bare_if_zero(self, drops_scale: bool) -> Self {
        match drops_scale && self.units.sign() == Sign::NoSign {
            true => Self::default(),
            false => self,
        }
    }

    fn divided(self, divisor: &Self) -> Self {
        let words = |digits: u32| digits.next_multiple_of(WORD_DIGITS);
        let least = words(self.scale + divisor.scale + QUOTIENT_DIGITS);
        let scale = least.max(words(self.scale) + words(divisor.scale));
        let scale = scale.min(DIGITS_MAX);
        let units = self.cut(scale + divisor.scale).units / &divisor.units;
        Self { units, scale }
    }

    /// ROUND, or TRUNCATE, to `places` behind the point; negative ones are in front of it.
    fn shortened(self, places: i64, rounds: bool) -> Self {
        let places = places.clamp(-i64::from(DIGITS_MAX), 30);
        let scale = u32::try_from(places).unwrap_or(0);
        let Ok(dropped) = u32::try_from(i64::from(self.scale) - places) else {
            return self.cut(scale);
        };
        let unit = power(dropped);
        let half = if rounds { &unit / 2_u32 } else { BigInt::ZERO };
        let units = match self.units.sign() {
            Sign::Minus => self.units - half,
            _ => self.units + half,
        };
        let units = units / &unit * &unit;
        let own = self.scale;
        Self { units, scale: own }.cut(scale)
    }

    fn print(&self) -> String {
        let scale = self.scale as usize;
        let mut digits = format!("{:0>1$}", self.units.magnitude().to_string(), scale + 1);
        if scale > 0 {
            digits.insert(digits.len() - scale, '.');
        }
        if self.is_negative() {
            digits.insert(0, '-');
        }
        digits
    }
}

/// The aggregate `mysql_sum(x)`, which keeps all digits and gives them as a text.
#[derive(Debug, Default)]
pub struct Sum {
    /// Of the terms that are integers, which most are. `None` before the first term.
    whole: Option<i128>,
    rest: Decimal,
}

impl Sum {
    /// Its name.
    pub const NAME: &str = "mysql_sum";

    /// Adds a term; NULL is none. A number that no DECIMAL holds is an error.
    pub fn add(&mut self, term: &Value) -> Outcome {
        match term {
            Value::Null => {}
            Value::Integer(term) => *self.whole.get_or_insert(0) += i128::from(*term),
            other => {
                let term = Decimal::of(other, 0)?;
                self.rest = std::mem::take(&mut self.rest).aligned(term, |a, b| a + b);
                self.whole.get_or_insert(0);
            }
        }
        Ok(Value::Null)
    }

    /// The sum; NULL without a term.
    pub fn finish(self) -> Value {
        self.whole.map_or(Value::Null, |whole| {
            let whole = Decimal {
                units: whole.into(),
                scale: 0,
            };
            Value::Text(self.rest.aligned(whole, |a, b| a + b).print())
        })
    }
}

fn power(digits: u32) -> BigInt {
    BigInt::from(10).pow(digits)
}

fn compute(args: &[Value]) -> Outcome {
    let scale = |value: &Value| u32::try_from(value.as_integer()?).ok();
    let a = Decimal::of(&args[0], scale(&args[1]).unwrap_or(0))?;
    let b = Decimal::of(&args[3], scale(&args[4]).unwrap_or(0))?;
    let signs_differ = a.is_negative() != b.is_negative();
    let result = match &*text(&args[2]).unwrap_or_default() {
        "same" => a,
        "abs" if !a.is_negative() => a,
        "abs" | "negate" => Decimal {
            units: -a.units,
            scale: a.scale,
        },
        "greatest" if a.is_below(&b) => b,
        "least" if b.is_below(&a) => b,
        "greatest" | "least" => a,
        "+" => a.aligned(b, |a, b| a + b).bare_if_zero(signs_differ),
        "-" => a.aligned(b, |a, b| a - b).bare_if_zero(!signs_differ),
        "*" => Decimal {
            units: a.units * b.units,
            scale: a.scale + b.scale,
        }
        .bare_if_zero(signs_differ),
        "/" | "%" if b.units.sign() == Sign::NoSign => return Ok(Value::Null),
        "/" | "%" if a.units.sign() == Sign::NoSign => Decimal::default(),
        "/" => a.divided(&b),
        "%" => a.aligned(b, |a, b| a % b),
        how @ ("floor" | "ceil") => {
            let has_fraction = (&a.units % power(a.scale)).sign() != Sign::NoSign;
            let step = match (how, a.is_negative()) {
                ("floor", true) if has_fraction => -1,
                ("ceil", false) if has_fraction => 1,
                _ => 0,
            };
            let units = a.cut(0).units + step;
            Decimal { units, scale: 0 }
        }
        how @ ("round" | "truncate") => {
            let places = super::convert::integer(&args[3]).unwrap_or(0);
            a.shortened(places, how == "round")
        }
        _ => {
            return Err(errors::UNKNOWN_ERROR.text("mysql_decimal is not for clients"));
        }
    };
    Ok(Value::Text(result.print()))
}

fn sum(args: &[Value]) -> Outcome {
    let mut total = Decimal::default();
    for term in text(&args[0]).unwrap_or_default().split(',') {
        total = total.aligned(Decimal::read(term)?, |a, b| a + b);
    }
    Ok(Value::Text(total.print()))
}

/// The number that is stored for these digits. If there is none, a double next to them that is neither whole nor
/// short: it compares on the correct side of stored numbers, and a column does not take it for an exact one.
pub(super) fn number(digits: &str) -> Outcome {
    if let Some(stored) = Exact::read(digits).stored() {
        return Ok(stored);
    }
    let nearest: f64 = digits.parse().unwrap_or_default();
    let shortest = Exact::of_double(nearest);
    if shortest.significant() > DOUBLE_DIGITS && nearest.fract() != 0.0 {
        return Ok(Value::Real(nearest));
    }
    let rest = Decimal::read(digits)?.aligned(Decimal::of_exact(shortest)?, |a, b| a - b);
    Ok(Value::Real(match rest.units.sign() {
        Sign::Minus => nearest.next_down(),
        Sign::NoSign => nearest,
        Sign::Plus => nearest.next_up(),
    }))
}
