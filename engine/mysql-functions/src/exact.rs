//! Decimal numbers with all their digits, on the way into a column and out of it.
//!
//! Nothing is computed with them. They are rounded, compared with the range of a type, and become an integer or a
//! double only if that gives the same digits back.

use crate::value::Value;

/// Every decimal number of so many significant digits survives a double.
pub const DOUBLE_DIGITS: usize = 15;
/// From here on a double cannot tell one whole number from the next.
pub const WHOLE_DOUBLE_MAX: f64 = (1_u64 << 53) as f64;
/// No type has so many digits; of a longer number the rest cannot change how it is rounded.
const DIGITS_MAX: usize = 400;
/// An exponent beyond this means the same as this one: too large, or zero.
const EXPONENT_MAX: i64 = 1 << 40;

/// `0.digits × 10^point`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Exact {
    is_negative: bool,
    /// ASCII, without zeros at either end. Zero has none.
    digits: Vec<u8>,
    point: i64,
}

impl Exact {
    /// The number that a text begins with; zero if there is none.
    pub fn read(text: &str) -> Self {
        let (is_negative, rest) = signed(text.trim_ascii_start().as_bytes());
        let (whole, rest) = leading_digits(rest);
        let (fraction, rest) = rest
            .strip_prefix(b".")
            .map_or((&[][..], rest), leading_digits);
        let all = || whole.iter().chain(fraction).copied();
        let zeros = all().take_while(|digit| *digit == b'0').count();
        Self {
            is_negative,
            digits: all().skip(zeros).take(DIGITS_MAX).collect(),
            point: whole.len() as i64 - zeros as i64 + exponent(rest),
        }
        .trimmed()
    }

    /// The shortest digits that give this double back. Infinity counts as the largest double.
    pub fn of_double(number: f64) -> Self {
        Self::read(&format!("{:e}", number.clamp(f64::MIN, f64::MAX)))
    }

    /// The DECIMAL with `scale` digits behind the point that a double stands for. Digits behind the fifteenth are
    /// the noise of binary arithmetic, unless the scale ends just there or the number is whole.
    pub fn of_computed(number: f64, scale: u32) -> Self {
        let shortest = Self::of_double(number);
        let wanted = shortest.point + i64::from(scale);
        let is_whole = number.fract() == 0.0 && number.abs() < WHOLE_DOUBLE_MAX;
        match is_whole || (15..=17).contains(&wanted) {
            true => shortest.rounded(scale),
            false => shortest.cut(DOUBLE_DIGITS as i64).rounded(scale),
        }
    }

    /// The largest number of DECIMAL(`size`, `scale`), or the smallest.
    pub fn limit(size: u32, scale: u32, is_negative: bool) -> Self {
        Self {
            is_negative,
            digits: vec![b'9'; (size as usize).min(DIGITS_MAX)],
            point: i64::from(size) - i64::from(scale),
        }
    }

    /// With so many digits behind the point; halves go away from zero.
    pub fn rounded(self, scale: u32) -> Self {
        let kept = self.point + i64::from(scale);
        self.cut(kept)
    }

    /// Rounded or cut off at so many places behind the point; negative ones are in front of it.
    pub fn shortened(mut self, places: i32, rounds: bool) -> Self {
        let kept = self.point + i64::from(places);
        if !rounds {
            self.digits.truncate(usize::try_from(kept).unwrap_or(0));
        }
        self.cut(kept)
    }

    /// True below zero.
    pub fn is_negative(&self) -> bool {
        self.is_negative
    }

    /// Digits from the first to the last that is not zero.
    pub fn significant(&self) -> usize {
        self.digits.len()
    }

    /// Digits behind the point, up to the last that is not zero.
    pub fn scale(&self) -> u32 {
        let behind = self.digits.len() as i64 - self.point;
        u32::try_from(behind.max(0)).unwrap_or(u32::MAX)
    }

    /// True when it has more than so many digits in front of the point.
    pub fn is_wider_than(&self, digits: u32) -> bool {
        self.point > i64::from(digits)
    }

    /// As a whole number, if it is one and has at most 38 digits.
    pub fn whole(&self) -> Option<i128> {
        let length = usize::try_from(self.point).ok()?;
        if !(self.digits.len()..=38).contains(&length) {
            return None;
        }
        let digits = (0..self.point).map(|at| i128::from(self.digit(at) - b'0'));
        let number = digits.fold(0, |number, digit| number * 10 + digit);
        Some(if self.is_negative { -number } else { number })
    }

    /// As it is stored, if that keeps all of its digits.
    pub fn stored(&self) -> Option<Value> {
        if let Some(whole) = self.whole().and_then(|whole| i64::try_from(whole).ok()) {
            return Some(Value::Integer(whole));
        }
        if self.digits.len() > DOUBLE_DIGITS {
            return None;
        }
        let sign = if self.is_negative { "-" } else { "" };
        let digits = String::from_utf8_lossy(&self.digits);
        let number = format!("{sign}0.{digits}e{}", self.point).parse();
        number.ok().map(Value::Real)
    }

    /// With exactly `scale` digits behind the point. Round it first.
    pub fn print(&self, scale: u32) -> String {
        let mut text = String::from(if self.is_negative { "-" } else { "" });
        let first = (self.point - 1).min(0);
        for at in first..self.point + i64::from(scale) {
            if at == self.point {
                text.push('.');
            }
            text.push(char::from(self.digit(at)));
        }
        text
    }

    /// Bytes that are equal and ordered as the numbers are: the sign, the exponent, the digits. Indexes store them.
    pub fn key(&self) -> Vec<u8> {
        if self.digits.is_empty() {
            return vec![2];
        }
        let exponent = (self.point.clamp(-0x8000, 0x7FFF) + 0x8000) as u16;
        let bytes = exponent.to_be_bytes().into_iter();
        let bytes = bytes.chain(self.digits.iter().copied());
        match self.is_negative {
            true => Vec::from_iter([1].into_iter().chain(bytes.map(|b| !b)).chain([0xFF])),
            false => Vec::from_iter([3].into_iter().chain(bytes)),
        }
    }

    fn digit(&self, at: i64) -> u8 {
        let digit = usize::try_from(at).ok().and_then(|at| self.digits.get(at));
        digit.copied().unwrap_or(b'0')
    }

    /// Rounded to so many significant digits.
    fn cut(mut self, kept: i64) -> Self {
        let goes_up = self.digit(kept) >= b'5';
        self.digits.truncate(usize::try_from(kept).unwrap_or(0));
        if goes_up {
            while self.digits.pop_if(|digit| *digit == b'9').is_some() {}
            match self.digits.last_mut() {
                Some(digit) => *digit += 1,
                None => (self.digits, self.point) = (vec![b'1'], self.point + 1),
            }
        }
        self.trimmed()
    }

    fn trimmed(mut self) -> Self {
        while self.digits.pop_if(|digit| *digit == b'0').is_some() {}
        match self.digits.is_empty() {
            true => Self::default(),
            false => self,
        }
    }
}

fn signed(text: &[u8]) -> (bool, &[u8]) {
    match text {
        [b'-', rest @ ..] => (true, rest),
        [b'+', rest @ ..] => (false, rest),
        _ => (false, text),
    }
}

fn leading_digits(text: &[u8]) -> (&[u8], &[u8]) {
    text.split_at(text.iter().take_while(|byte| byte.is_ascii_digit()).count())
}

fn exponent(text: &[u8]) -> i64 {
    let [b'e' | b'E', rest @ ..] = text else {
        return 0;
    };
    let (is_negative, rest) = signed(rest);
    let digits = leading_digits(rest).0.iter();
    let number = digits.fold(0, |number, digit| {
        (number * 10 + i64::from(digit - b'0')).min(EXPONENT_MAX)
    });
    if is_negative { -number } else { number }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_rounded_by_its_own_digits() {
        for (text, scale, printed) in [
            ("1.005", 2, "1.01"),
            (" -2.5x", 0, "-3"),
            ("-0.004", 2, "0.00"),
            ("0.005", 2, "0.01"),
            ("0.0005", 2, "0.00"),
            ("99.995", 2, "100.00"),
            ("+.5", 0, "1"),
            ("0012e2", 1, "1200.0"),
            ("12e-4", 5, "0.00120"),
            ("1e-99999999999999999999", 2, "0.00"),
            ("0.49999999999999999999", 0, "0"),
            ("e5", 0, "0"),
        ] {
            let number = Exact::read(text).rounded(scale);
            assert_eq!(number.print(scale), printed, "{text}");
        }
    }

    #[test]
    fn a_double_prints_without_its_noise() {
        for (number, scale, printed) in [
            (19.99, 20, "19.99000000000000000000"),
            (0.1 + 0.2, 20, "0.30000000000000000000"),
            (0.145 * 100.0, 0, "15"),
            (12_345_678_901_234.56, 2, "12345678901234.56"),
            (1e23, 0, "100000000000000000000000"),
        ] {
            assert_eq!(Exact::of_computed(number, scale).print(scale), printed);
        }
    }
}
