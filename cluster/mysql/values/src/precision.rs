//! How many digits an exact number can have, which decides whether the engine's arithmetic holds it (ADR 313).

use sqlparser::ast::{BinaryOperator as Op, Expr};
use tidegate_mysql_functions::exact::DOUBLE_DIGITS;
use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::definition::bare;

use super::typed::Typed;
use super::value_type::Type;

/// A signed integer of 64 bits holds every number of so many digits.
pub const INTEGER_DIGITS: u8 = 18;
/// No query reads 10^15 rows.
pub const COUNT_DIGITS: u8 = 15;
/// Those of an INT.
pub const INT_DIGITS: u8 = 10;
/// The most that a computed DECIMAL has.
const DIGITS_MAX: u8 = 81;

/// Functions whose result is an INT.
const SMALL_CALLS: &str = "length octet_length char_length character_length locate instr ascii field find_in_set \
    isnull sign strcmp year quarter month week day dayofmonth dayofweek dayofyear weekday hour minute second \
    microsecond datediff to_days time_to_sec json_length";

/// [`Type::magnitude`] of a column or a CAST.
pub fn declared(declared: &ColumnType) -> Option<u8> {
    match declared.class() {
        Class::Decimal => {
            u8::try_from(declared.size?.saturating_sub(declared.scale.unwrap_or(0))).ok()
        }
        Class::Integer => {
            let most = declared.range()?.1;
            (most < i64::MAX).then_some(most.checked_ilog10()? as u8 + 1)
        }
        _ => None,
    }
}

/// True if a double holds all numbers with so many digits on both sides of the point.
pub fn fits_double(whole: u8, scale: u8) -> bool {
    usize::from(whole) + usize::from(scale) <= DOUBLE_DIGITS
}

/// The digits of `a op b` in front of the point.
pub fn of_result(a: &Typed, op: &Op, b: &Typed) -> u8 {
    let (x, y) = (a.whole_digits(), b.whole_digits());
    match op {
        Op::Plus | Op::Minus => x.max(y) + 1,
        Op::Multiply => x + y,
        Op::Modulo => x.min(y),
        _ if b.sql.as_number().is_some() && y > 0 => x,
        // A quotient can be below the last digit of its scale.
        _ if b.class == Class::Decimal && b.may_be_digits() => DIGITS_MAX,
        _ => x + b.scale(),
    }
}

impl Type {
    /// The most digits in front of the point.
    pub fn whole_digits(&self) -> u8 {
        let most = match self.class {
            Class::Integer => INTEGER_DIGITS + 1 + u8::from(self.may_be_digits()),
            _ => DIGITS_MAX,
        };
        self.magnitude.map_or(most, |own| own.min(most))
    }

    /// Those behind the point of an exact number.
    pub fn scale(&self) -> u8 {
        match self.class {
            Class::Decimal => self.kind.decimals,
            _ => 0,
        }
    }
}

impl Typed {
    /// The same, with at most so many digits in front of the point.
    pub fn with_magnitude(mut self, digits: u8) -> Self {
        self.magnitude = Some(digits);
        self
    }

    /// The same with the magnitude that the kind of its expression tells.
    pub fn with_magnitude_of(self, expr: &Expr) -> Self {
        if self.magnitude.is_some() || !matches!(self.class, Class::Integer | Class::Decimal) {
            return self;
        }
        let digits = match expr {
            _ if let Some(written) = self.sql.as_number() => of_constant(written),
            Expr::BinaryOp {
                op: Op::Eq | Op::NotEq | Op::Lt | Op::LtEq | Op::Gt | Op::GtEq | Op::And | Op::Or,
                ..
            }
            | Expr::IsNull(_)
            | Expr::IsNotNull(_)
            | Expr::Between { .. }
            | Expr::In { .. }
            | Expr::Like { .. } => 1,
            Expr::Function(call) => match bare(&call.name).to_ascii_lowercase().as_str() {
                "count" | "row_number" | "rank" | "dense_rank" | "unix_timestamp" => COUNT_DIGITS,
                name if SMALL_CALLS.split(' ').any(|known| known == name) => INT_DIGITS,
                _ => return self,
            },
            _ => return self,
        };
        self.with_magnitude(digits)
    }
}

/// Of a number as it is written.
pub fn of_constant(written: &str) -> u8 {
    let digits = written.trim_start_matches(['-', '0']).bytes();
    digits
        .take_while(u8::is_ascii_digit)
        .take(DIGITS_MAX.into())
        .count() as u8
}
