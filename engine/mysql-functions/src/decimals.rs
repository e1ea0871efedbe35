//! Exact arithmetic on DECIMAL values.
//!
//! A result is a text with all the digits that MySQL keeps between two operations, which for a quotient are more than
//! it prints. A column is given that text. Everything else gets a number from `mysql_wide`.

use num_bigint::{BigInt, Sign};

use super::convert::{text, warn_truncated};
use super::exact::{DOUBLE_DIGITS, Exact};
use super::fixed::{Fixed, with_point};
use super::{Function, Outcome, function, unless_null, wide};
use crate::errors;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_decimal(a, scale of a, operator, b, scale of b)
    function("mysql_decimal", (5, 5), |args| {
        // The left one warns also beside NULL.
        if let (Value::Real(_), Value::Null) = (&args[0], &args[3]) {
            Decimal::of(&args[0], 0)?;
        }
        unless_null(args, compute)
    }),
    // mysql_decimal_sum(numbers with commas between them)
    function("mysql_decimal_sum", (1, 1), |args| unless_null(args, sum)),
    function("mysql_decimal_number", (1, 1), |args| {
        match Fixed::of(&args[0], 0).and_then(Fixed::stored) {
            Some(stored) => Ok(stored),
            None => unless_null(args, |args| number(&text(&args[0]).unwrap_or_default())),
        }
    }),
    // (a, scale of a, b, scale of b): the result as it is stored, which needs no text.
    function("mysql_decimal_plus", (4, 4), |args| {
        stored(args, "+", Fixed::plus)
    }),
    function("mysql_decimal_minus", (4, 4), |args| {
        stored(args, "-", Fixed::minus)
    }),
    function("mysql_decimal_times", (4, 4), |args| {
        stored(args, "*", Fixed::times)
    }),
    // mysql_decimal_word(number, scale, place): nine digits of its units, with its sign. A window can sum those.
    function("mysql_decimal_word", (3, 3), |args| unless_null(args, word)),
    // mysql_decimal_words(scale, sum of the lowest words, …): the digits of the whole sum.
    function("mysql_decimal_words", (2, 16), |args| {
        unless_null(args, words)
    }),
];

/// The most digits on either side of the point: the size of MySQL's buffer.
pub(super) const DIGITS_MAX: u32 = 81;
/// MySQL computes a quotient in words of nine digits, with at least four digits more than its operands have.
const WORD_DIGITS: u32 = 9;
const QUOTIENT_DIGITS: u32 = 4;

/// The most places that MySQL keeps of a product.
const PRODUCT_PLACES: u32 = 31;
/// With so many digits in front of the point, the cut of a factor reaches the leading places of a product.
const LONG_PRODUCT_DIGITS: u32 = 37;
const LONG_PRODUCT: &str = "This version of MySQL doesn't yet support 'a DECIMAL product with so many digits on both \
    sides of the point (ROUND the factors)'";

/// `units × 10^-scale`
#[derive(Debug, Default)]
struct Decimal {
    units: BigInt,
    scale: u32,
}

impl From<Fixed> for Decimal {
    fn from(Fixed { units, scale }: Fixed) -> Self {
        Self {
            units: units.into(),
            scale,
        }
    }
}

impl Decimal {
    /// A value with at least `scale` digits behind the point.
    fn of(value: &Value, scale: u32) -> Result<Self, String> {
        if let Some(small) = Fixed::of(value, scale) {
            return Ok(small.into());
        }
        let number = match value {
            Value::Integer(whole) => Self {
                units: BigInt::from(*whole),
                scale: 0,
            },
            Value::Real(real) if real.abs() >= 1e81 => {
                warn_truncated("DECIMAL", &text(value).unwrap_or_default());
                Self::of_exact(Exact::limit(65, 0, *real < 0.0))?
            }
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
            return Err(out_of_range());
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

    /// MySQL 8 drops the scale of a zero, unless that is a sum of zeros.
    fn bare_if_zero(self, drops_scale: bool) -> Self {
        match drops_scale && self.units.sign() == Sign::NoSign {
            true => Self::default(),
            false => self,
        }
    }

    fn divided(self, divisor: &Self) -> Self {
        let scale = quotient_scale(self.scale, divisor.scale);
        let units = self.cut(scale + divisor.scale).units / &divisor.units;
        let quotient = Self { units, scale };
        let room = DIGITS_MAX.saturating_sub(quotient.whole_words() * WORD_DIGITS);
        quotient.cut(scale.min(room))
    }

    fn whole_digits(&self) -> u32 {
        (self.units.magnitude().to_string().len() as u32).saturating_sub(self.scale)
    }

    fn whole_words(&self) -> u32 {
        self.whole_digits().div_ceil(WORD_DIGITS)
    }

    /// True if only zeros follow so many words behind the point.
    fn ends_within(&self, words: u32) -> bool {
        let rest = &self.units % power(self.scale.saturating_sub(words * WORD_DIGITS));
        rest.sign() == Sign::NoSign
    }

    /// True if both factors keep their digits when they are cut for a product with `room` words behind its point.
    fn multiplies_within(&self, other: &Self, room: u32) -> bool {
        let mut factors = [self, other].map(|it| (it, it.scale.div_ceil(WORD_DIGITS)));
        factors.sort_by_key(|(_, words)| *words);
        let [(short, few), (long, many)] = factors;
        let excess = (few + many).saturating_sub(room);
        short.ends_within(few.saturating_sub(excess / 2))
            && long.ends_within(many.saturating_sub(excess.div_ceil(2)))
    }

    /// Where the buffer is too small, the servers cut the factors. MySQL finds more room in it than MariaDB.
    fn times(&self, other: &Self) -> Result<Self, String> {
        let product = Self {
            units: &self.units * &other.units,
            scale: self.scale + other.scale,
        };
        let [a, b] = [self, other].map(Self::whole_digits);
        let whole = (a + b).div_ceil(WORD_DIGITS);
        let [most, least] = [whole, a.div_ceil(WORD_DIGITS) + b.div_ceil(WORD_DIGITS)]
            .map(|words| (DIGITS_MAX / WORD_DIGITS).saturating_sub(words));
        let fits = |room: &u32| self.multiplies_within(other, *room) && product.ends_within(*room);
        match [least, most].into_iter().find(fits) {
            Some(room)
                if room > least
                    && product.scale > PRODUCT_PLACES
                    && room * WORD_DIGITS > PRODUCT_PLACES
                    && a + b >= LONG_PRODUCT_DIGITS =>
            {
                Ok(product.cut(PRODUCT_PLACES))
            }
            Some(room) => Ok(product.cut((self.scale + other.scale).min(room * WORD_DIGITS))),
            None if (LONG_PRODUCT_DIGITS..=DIGITS_MAX).contains(&(a + b))
                && product.units.sign() != Sign::NoSign =>
            {
                Err(errors::NOT_SUPPORTED_YET.text(LONG_PRODUCT))
            }
            None => Ok(product),
        }
    }

    /// ROUND, or TRUNCATE, to `places` behind the point; negative ones are in front of it.
    fn shortened(self, places: i64, rounds: bool) -> Self {
        // MySQL 8 adds no zeros, and MariaDB would add more than 30.
        let most = if places > 30 { self.scale.min(30) } else { 30 };
        let places = places.clamp(-i64::from(DIGITS_MAX), most.into());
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

    /// FLOOR, or CEIL.
    fn whole(self, goes_up: bool) -> Self {
        let step = match (goes_up, self.is_negative()) {
            (false, true) if !self.ends_within(0) => -1,
            (true, false) if !self.ends_within(0) => 1,
            _ => 0,
        };
        Self {
            units: self.cut(0).units + step,
            scale: 0,
        }
    }

    fn print(&self) -> String {
        with_point(self.units.to_string(), self.scale)
    }

    /// As a result, which has to fit MySQL's buffer.
    fn checked(self) -> Outcome {
        let digits = self.print();
        let whole = digits
            .trim_start_matches('-')
            .bytes()
            .take_while(u8::is_ascii_digit);
        match whole.count() > DIGITS_MAX as usize {
            true => Err(out_of_range()),
            false => Ok(Value::Text(digits)),
        }
    }
}

fn out_of_range() -> String {
    errors::DATA_OUT_OF_RANGE.text("DECIMAL value is out of range")
}

/// The places that a quotient is computed with, for operands of these scales.
fn quotient_scale(dividend: u32, divisor: u32) -> u32 {
    let words = |digits: u32| digits.next_multiple_of(WORD_DIGITS);
    let least = words(dividend + divisor + QUOTIENT_DIGITS);
    least.max(words(dividend) + words(divisor)).min(DIGITS_MAX)
}

/// The aggregate `mysql_sum(x)`, which keeps all digits and gives them as a text.
#[derive(Debug, Default)]
pub struct Sum {
    /// Of the terms that fit, which most do. `None` before the first term.
    small: Option<Fixed>,
    rest: Decimal,
    /// The last term has made it zero.
    has_cancelled: bool,
}

impl Sum {
    /// Its name.
    pub const NAME: &str = "mysql_sum";

    /// Adds a term; NULL is none. A number that no DECIMAL holds is an error. After a term such as `0.33333~4`, the
    /// sum so far is rounded to that many places.
    pub fn add(&mut self, term: &Value) -> Outcome {
        if let Some((digits, places)) = term.as_text().and_then(|it| it.split_once('~')) {
            self.add(&digits.into())?;
            self.round(places.parse().unwrap_or(0).min(DIGITS_MAX));
            return Ok(Value::Null);
        }
        if *term == Value::Null {
            return Ok(Value::Null);
        }
        let small = self.small.get_or_insert_default();
        let sum = Fixed::of(term, small.scale).and_then(|term| small.plus(term));
        self.has_cancelled = sum.is_some_and(|sum| sum.units == 0 && small.units != 0);
        match sum {
            // Terms that cancel leave no scale.
            Some(_) if self.has_cancelled => *small = Fixed::default(),
            Some(sum) => *small = sum,
            None => {
                let term = Decimal::of(term, 0)?;
                self.rest = std::mem::take(&mut self.rest).aligned(term, |a, b| a + b);
            }
        }
        Ok(Value::Null)
    }

    fn round(&mut self, places: u32) {
        let small = self.small.get_or_insert_default();
        match small.rounded(places) {
            Some(rounded) if self.rest.units.sign() == Sign::NoSign => *small = rounded,
            _ => {
                let (small, rest) = (std::mem::take(small), std::mem::take(&mut self.rest));
                let sum = rest.aligned(small.into(), |a, b| a + b);
                self.rest = sum.shortened(places.into(), true);
            }
        }
    }

    /// The sum; NULL without a term. Terms that cancel give the integer 0, which has no scale whatever their type.
    pub fn finish(self) -> Value {
        if self.has_cancelled && self.rest.units.sign() == Sign::NoSign {
            return Value::Integer(0);
        }
        self.small.map_or(Value::Null, |small| {
            Value::Text(match self.rest.units.sign() {
                Sign::NoSign => small.print(),
                _ => self.rest.aligned(small.into(), |a, b| a + b).print(),
            })
        })
    }
}

fn power(digits: u32) -> BigInt {
    BigInt::from(10).pow(digits)
}

fn scale_of(value: &Value) -> u32 {
    value.as_integer().unwrap_or(0).clamp(0, DIGITS_MAX.into()) as u32
}

/// A number and its scale.
fn small(pair: &[Value]) -> Option<Fixed> {
    Fixed::of(&pair[0], scale_of(&pair[1]))
}

fn stored(args: &[Value], sign: &str, operation: fn(Fixed, Fixed) -> Option<Fixed>) -> Outcome {
    let (a, b) = args.split_at(2);
    match small(a).and_then(|a| operation(a, small(b)?)?.stored()) {
        Some(result) => Ok(result),
        None => unless_null(args, |_| {
            Ok(wide::rounded(&general(a, sign, b)?, DIGITS_MAX))
        }),
    }
}

fn word(args: &[Value]) -> Outcome {
    let (scale, below) = (scale_of(&args[1]), scale_of(&args[2]) * WORD_DIGITS);
    let units = small(args).and_then(|number| number.rounded(scale));
    if let Some((number, unit)) = units.zip(10_i128.checked_pow(below)) {
        return Ok(Value::Integer(
            (number.units / unit % 10_i128.pow(WORD_DIGITS)) as i64,
        ));
    }
    let number = Decimal::of(&args[0], scale)?.shortened(scale.into(), true);
    let word = number.units / power(below) % power(WORD_DIGITS);
    Ok(Value::Integer(word.try_into().unwrap_or(0)))
}

fn words(args: &[Value]) -> Outcome {
    let units = args[1..].iter().rfold(BigInt::ZERO, |units, word| {
        units * 10_u32.pow(WORD_DIGITS) + word.as_integer().unwrap_or(0)
    });
    Decimal {
        units,
        scale: scale_of(&args[0]),
    }
    .checked()
}

fn compute(args: &[Value]) -> Outcome {
    let sign = args[2].as_text().unwrap_or_default();
    let result = small(args)
        .zip(small(&args[3..]))
        .and_then(|(a, b)| match sign {
            "same" => Some(a),
            "+" => a.plus(b),
            "-" => a.minus(b),
            "*" => a.times(b),
            "/" => a.divided(b, quotient_scale(a.scale, b.scale)),
            _ => None,
        });
    // The scale of a zero has rules of its own.
    match result.filter(|result| result.units != 0) {
        Some(result) => Ok(Value::Text(result.print())),
        None => general(args, sign, &args[3..]),
    }
}

/// Each side is a number and its scale.
fn general(left: &[Value], sign: &str, right: &[Value]) -> Outcome {
    let a = Decimal::of(&left[0], scale_of(&left[1]))?;
    let b = Decimal::of(&right[0], scale_of(&right[1]))?;
    let signs_differ = a.is_negative() != b.is_negative();
    let result = match sign {
        "same" => a,
        "abs" if !a.is_negative() => a,
        "abs" | "negate" => Decimal {
            units: -a.units,
            scale: a.scale,
        },
        // A zero without a scale is MySQL's, which takes the last of equal values.
        "greatest" if a.scale == 0 && a.units.sign() == Sign::NoSign && !b.is_negative() => b,
        "greatest" if a.is_below(&b) => b,
        "least" if b.is_below(&a) => b,
        "greatest" | "least" => a,
        "+" => a.aligned(b, |a, b| a + b).bare_if_zero(signs_differ),
        "-" => a.aligned(b, |a, b| a - b).bare_if_zero(!signs_differ),
        "*" => a.times(&b)?.bare_if_zero(true),
        "/" | "%" if b.units.sign() == Sign::NoSign => return Ok(Value::Null),
        "/" | "%" if a.units.sign() == Sign::NoSign => Decimal::default(),
        "/" => a.divided(&b).bare_if_zero(true),
        "%" => a.aligned(b, |a, b| a % b).bare_if_zero(true),
        "floor" | "ceil" => a.whole(sign == "ceil"),
        "at most" => {
            let places = a.scale.min(scale_of(&right[0]));
            a.shortened(places.into(), true)
        }
        how @ ("round" | "truncate") => {
            let places = super::convert::integer(&right[0]).unwrap_or(0);
            a.shortened(places, how == "round")
        }
        _ => {
            return Err(errors::UNKNOWN_ERROR.text("mysql_decimal is not for clients"));
        }
    };
    result.checked()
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
