//! DECIMAL arithmetic in 128 bits, which most amounts fit. `None` leaves a case to [`crate::decimals`].

use crate::value::Value;

/// A double holds every number with fewer units.
const DOUBLE_UNITS: i64 = 1_000_000_000_000_000;
/// The powers of ten that a double holds exactly.
const POWERS: [f64; 23] = [
    1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16,
    1e17, 1e18, 1e19, 1e20, 1e21, 1e22,
];
const DIGITS_MAX: usize = 38;

/// `units × 10^-scale`
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Fixed {
    pub units: i128,
    pub scale: u32,
}

impl Fixed {
    /// A value with at least `scale` digits behind the point.
    pub fn of(value: &Value, scale: u32) -> Option<Self> {
        let own = match value {
            Value::Integer(whole) => Self {
                units: (*whole).into(),
                scale: 0,
            },
            Value::Real(real) => return Self::of_double(*real, scale),
            Value::Text(text) => Self::read(text.as_bytes())?,
            Value::Blob(digits) => Self::read(digits)?,
            Value::Null => return None,
        };
        own.widened(scale)
    }

    fn of_double(real: f64, least: u32) -> Option<Self> {
        for (scale, power) in (least..).zip(POWERS.get(least as usize..)?) {
            let units = (real * power + 0.5_f64.copysign(real)) as i64;
            if units.unsigned_abs() >= DOUBLE_UNITS.unsigned_abs() {
                break;
            }
            if units as f64 / power == real {
                return Some(Self {
                    units: units.into(),
                    scale,
                });
            }
        }
        None
    }

    fn read(text: &[u8]) -> Option<Self> {
        let digits = text.strip_prefix(b"-").unwrap_or(text);
        let (mut units, mut scale) = (0, None);
        for (at, byte) in digits.iter().enumerate() {
            match byte {
                b'0'..=b'9' if at < DIGITS_MAX => units = units * 10 + i128::from(byte - b'0'),
                b'.' if scale.is_none() => scale = Some((digits.len() - at - 1) as u32),
                _ => return None,
            }
        }
        Some(Self {
            units: if digits.len() < text.len() {
                -units
            } else {
                units
            },
            scale: scale.unwrap_or(0),
        })
    }

    fn widened(self, scale: u32) -> Option<Self> {
        if scale <= self.scale {
            return Some(self);
        }
        let units = self
            .units
            .checked_mul(10_i128.checked_pow(scale - self.scale)?)?;
        Some(Self { units, scale })
    }

    pub fn plus(self, other: Self) -> Option<Self> {
        let (a, b) = (self.widened(other.scale)?, other.widened(self.scale)?);
        Some(Self {
            units: a.units.checked_add(b.units)?,
            ..a
        })
    }

    pub fn minus(self, other: Self) -> Option<Self> {
        self.plus(Self {
            units: other.units.checked_neg()?,
            ..other
        })
    }

    pub fn times(self, other: Self) -> Option<Self> {
        Some(Self {
            units: self.units.checked_mul(other.units)?,
            scale: self.scale + other.scale,
        })
    }

    /// The quotient, cut off at `scale`, which is not below its own.
    pub fn divided(self, divisor: Self, scale: u32) -> Option<Self> {
        let units = self
            .widened(scale + divisor.scale)?
            .units
            .checked_div(divisor.units)?;
        Some(Self { units, scale })
    }

    /// With at most so many digits behind the point; halves go away from zero.
    pub fn rounded(self, scale: u32) -> Option<Self> {
        if scale >= self.scale {
            return Some(self);
        }
        let unit = 10_i128.checked_pow(self.scale - scale)?;
        let units = self.units.checked_add(self.units.signum() * (unit / 2))? / unit;
        Some(Self { units, scale })
    }

    /// As [`crate::wide::stored`] gives it, if that is a number of the engine.
    pub fn stored(self) -> Option<Value> {
        let (mut units, mut scale) = (i64::try_from(self.units).ok()?, self.scale as usize);
        while scale > 0 && units % 10 == 0 {
            (units, scale) = (units / 10, scale - 1);
        }
        match scale {
            0 => Some(Value::Integer(units)),
            _ if units.unsigned_abs() >= DOUBLE_UNITS.unsigned_abs() => None,
            _ => Some(Value::Real(units as f64 / POWERS.get(scale)?)),
        }
    }

    pub fn print(self) -> String {
        with_point(self.units.to_string(), self.scale)
    }
}

/// A printed integer as that many units of this scale.
pub(crate) fn with_point(mut units: String, scale: u32) -> String {
    let (sign, scale) = (usize::from(units.starts_with('-')), scale as usize);
    while units.len() - sign <= scale {
        units.insert(sign, '0');
    }
    if scale > 0 {
        units.insert(units.len() - scale, '.');
    }
    units
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exact::Exact;
    use crate::wide;

    #[test]
    fn a_number_has_the_stored_value_of_the_general_path() {
        let mut state = 1_i64;
        for turn in 0..20_000_u32 {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            let number = Fixed {
                units: (state >> (turn % 64)).into(),
                scale: turn % 25,
            };
            let digits = Exact::read(&number.print());
            let stored = wide::stored(&digits);
            assert!(
                number.stored().is_none_or(|own| own == stored),
                "{number:?}"
            );
            let again = Fixed::of(&stored, turn % 7);
            assert!(
                again.is_none_or(|again| Exact::read(&again.print()) == digits),
                "{number:?}"
            );
        }
    }
}
