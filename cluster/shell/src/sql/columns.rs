//! What columns take: numbers or anything.
//!
//! SQLite keeps a text that is no number in a column of numbers, where sums and comparisons go wrong
//! without a word. So a new column is one of numbers only if all its values are, and one that exists
//! gets nothing else.

/// The types that a new column may have, the strictest first.
const TYPES: [&str; 3] = ["INTEGER", "REAL", "TEXT"];

/// These stand between the thousands of a number with a decimal comma.
const GROUPING: [char; 4] = ['.', ' ', '\u{a0}', '\u{202f}'];

/// A column that a file fills.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    /// Its name.
    pub name: String,
    /// Its type, as declared.
    pub declared: String,
    /// True if it is declared to hold numbers.
    pub is_number: bool,
    /// The engine makes a number of a text that looks like one.
    converts: bool,
    /// It makes a double of an integer too.
    is_real: bool,
}

/// What a new column's values are like.
#[derive(Debug, Clone, Default)]
pub struct Seen {
    /// The strictest of [`TYPES`] for all of them.
    kind: usize,
    has_values: bool,
    numbers: usize,
    /// The first that is no number, with its line.
    other: Option<(usize, String)>,
    /// There are different ones that are no numbers.
    has_others: bool,
    /// The first fraction has so many digits.
    scale: Option<usize>,
    has_other_scales: bool,
    /// The first fraction that ends in a zero which a double would not keep, with its line.
    padded: Option<(usize, String)>,
    /// The first integer that a double would round, with its line.
    long: Option<(usize, String)>,
}

impl Column {
    /// Of this name and type.
    pub fn new(name: &str, declared: &str) -> Self {
        let upper = declared.to_ascii_uppercase();
        let has = |words: &[&str]| words.iter().any(|word| upper.contains(word));
        let is_text = has(&["CHAR", "CLOB", "TEXT"]);
        Self {
            name: name.to_owned(),
            declared: declared.to_owned(),
            is_number: has(&["INT"])
                || !is_text
                    && has(&[
                        "REAL", "FLOA", "DOUB", "NUMERIC", "NUMBER", "DECIMAL", "MONEY",
                    ]),
            converts: has(&["INT"])
                || !(is_text || has(&["BLOB"]) || ["", "ANY"].contains(&&*upper)),
            is_real: !has(&["INT"]) && !is_text && has(&["REAL", "FLOA", "DOUB"]),
        }
    }

    /// Returns whether it is declared to hold whole numbers.
    pub fn is_integer(&self) -> bool {
        self.declared.to_ascii_uppercase().contains("INT")
    }

    /// Returns whether the engine would store this text as a number with other digits.
    pub fn rounds(&self, text: &str) -> bool {
        let has_digit = text.contains(|c: char| c.is_ascii_digit());
        let double = match text.parse::<f64>() {
            Ok(double) if self.converts && has_digit => double,
            _ => return false,
        };
        // A type such as STRING converts too, although nobody has said that zeros and spelling mean nothing.
        if !self.is_number && (type_of(text) == 2 || is_padded(text)) {
            return true;
        }
        let is_whole = double.fract() == 0.0 && double.abs() < i64::MAX as f64;
        match self.is_real {
            false if text.parse::<i64>().is_ok() => false,
            false if is_whole => significant(&format!("{double:.0}")) != significant(text),
            _ => !fits_double(text),
        }
    }
}

impl Seen {
    /// Another value.
    pub fn add(&mut self, line: usize, text: &str) {
        let text = text.trim();
        if text.is_empty() {
            return;
        }
        self.has_values = true;
        self.kind = self.kind.max(type_of(text));
        if self.kind < 2 {
            self.add_number(line, text);
        }
        match &self.other {
            _ if is_number(text) => self.numbers += 1,
            _ if is_digits(text) => {}
            Some((_, other)) => self.has_others |= other != text,
            None => self.other = Some((line, text.to_owned())),
        }
    }

    fn add_number(&mut self, line: usize, text: &str) {
        let fraction = text.split_once('.').map_or("", |(_, it)| it);
        self.has_other_scales |= *self.scale.get_or_insert(fraction.len()) != fraction.len();
        if is_padded(text) {
            self.padded.get_or_insert_with(|| (line, text.to_owned()));
        }
        if !fits_double(text) {
            self.long.get_or_insert_with(|| (line, text.to_owned()));
        }
    }

    /// Returns a value that a column of the type REAL would not give back, such as `1.10` beside `1.1`.
    fn spoiled(&self) -> Option<&(usize, String)> {
        let padded = self.padded.as_ref().filter(|_| self.has_other_scales);
        padded.or(self.long.as_ref()).filter(|_| self.kind == 1)
    }

    /// The type for a column of these values.
    pub fn declared(&self) -> &'static str {
        match self.has_values && self.spoiled().is_none() {
            true => TYPES[self.kind],
            false => "TEXT",
        }
    }

    /// The line and the value that keep a column of numbers from being one: another way to write a
    /// number, or a single word such as `n/a`, the unit below a header or `Total` in the last row.
    pub fn intruder(&self) -> Option<(usize, &str)> {
        let (line, text) = self.other.as_ref()?;
        let is_word = text.starts_with('#') || !text.contains(|c: char| c.is_ascii_digit());
        let is_alone = is_word && !self.has_others && self.numbers > 1;
        (is_alone || is_like_number(text)).then_some((*line, text))
    }

    /// What a person should know who took this for a column of numbers.
    pub fn remark(&self, name: &str) -> Option<String> {
        if let Some((line, text)) = self.spoiled() {
            return Some(format!(
                "{name} is TEXT: as a number, `{text}` in line {line} would lose a digit. For numbers, create the table first"
            ));
        }
        let (line, text) = self.other.as_ref().filter(|_| self.numbers > 0)?;
        Some(format!(
            "{name} is TEXT: `{text}` in line {line} is not a number"
        ))
    }
}

/// A number as many countries write it, `1.234,50`, in the way of SQL.
pub fn with_decimal_point(text: &str) -> Option<String> {
    let (whole, fraction) = text.split_once(',').unwrap_or((text, "0"));
    let (sign, whole) = match whole.strip_prefix('-') {
        Some(whole) => ("-", whole),
        None => ("", whole),
    };
    let groups: Vec<&str> = whole.split(GROUPING).collect();
    let is_grouped = groups.len() == 1 || groups[0].len() < 4 && !groups[0].starts_with('0');
    let are_full = groups[1..].iter().all(|group| group.len() == 3);
    let are_digits = groups.iter().chain([&fraction]).all(|part| {
        let mut digits = part.bytes();
        !part.is_empty() && digits.all(|byte| byte.is_ascii_digit())
    });
    let whole = groups.concat();
    (is_grouped && are_full && are_digits).then(|| match text.contains(',') {
        true => format!("{sign}{whole}.{fraction}"),
        false => format!("{sign}{whole}"),
    })
}

/// Returns whether a text has several groups and no fraction, as an IP address or a telephone number has.
pub fn may_be_code(text: &str) -> bool {
    !text.contains(',') && text.trim().matches(GROUPING).count() > 1
}

/// True for what a column of numbers keeps as one, with all its digits.
pub fn is_number(text: &str) -> bool {
    match is_digits(text) {
        true => text.parse::<i64>().is_ok(),
        false => text.parse::<f64>().is_ok_and(f64::is_finite),
    }
}

fn is_digits(text: &str) -> bool {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns whether a fraction ends in a zero that a double would not keep.
fn is_padded(text: &str) -> bool {
    text.split_once('.')
        .is_some_and(|(_, it)| it.len() > 1 && it.ends_with('0') && is_digits(it))
}

/// `12,5`, `1.234,50`, `$12`, `40 %`, `1.5 kg` and the like.
fn is_like_number(text: &str) -> bool {
    let bare = text.trim_matches(|c: char| "$€£¥%+-".contains(c) || c.is_whitespace());
    let bare = match bare.rsplit_once(' ') {
        Some((number, unit)) if unit.len() < 4 && unit.chars().all(char::is_alphabetic) => number,
        _ => bare,
    };
    let is_part = |c: char| c.is_ascii_digit() || c.is_whitespace() || ['.', ','].contains(&c);
    let is_bare = bare == text;
    !bare.is_empty() && bare.chars().all(is_part) && (!is_bare || text.matches(',').count() == 1)
}

/// The strictest type for a value. A number counts if it is written as the node would write it, so that
/// `007` stays what it is.
fn type_of(text: &str) -> usize {
    if text
        .parse::<i64>()
        .is_ok_and(|number| number.to_string() == text)
    {
        return 0;
    }
    let digits = text.strip_prefix('-').unwrap_or(text);
    let has_sign = digits.starts_with(['+', '-', '.']);
    let is_word = digits.starts_with(|c: char| c.is_ascii_alphabetic());
    let is_odd = has_sign || is_word || is_code(text) || is_digits(text) || text.ends_with('.');
    if !is_odd && fits_double(text) { 1 } else { 2 }
}

/// Returns whether a number has leading zeros, or an exponent that no program would write, as `007` and `12E3` have.
pub fn is_code(number: &str) -> bool {
    let digits = number.trim_start_matches(['+', '-']);
    let whole = digits.find(|c: char| !c.is_ascii_digit());
    let whole = whole.unwrap_or(digits.len());
    let has_odd_exponent = digits.split_once(['e', 'E']).is_some_and(|(mantissa, it)| {
        // Programs write one digit before the point, and a sign. Spreadsheets, which write a capital, pad to two digits.
        let is_short = digits.contains('E') && !mantissa.contains('.') && it.len() < 3;
        whole != 1 || is_short || !it.starts_with(['+', '-'])
    });
    (whole > 1 && digits.starts_with('0')) || has_odd_exponent
}

/// Returns the digits of a number without its sign, point, exponent and outer zeros.
fn significant(text: &str) -> String {
    let mantissa = text.split(['e', 'E']).next().unwrap_or_default();
    let digits = String::from_iter(mantissa.chars().filter(char::is_ascii_digit));
    digits.trim_matches('0').to_owned()
}

/// Returns whether the nearest double, printed with as many digits, gives those of this number.
fn fits_double(text: &str) -> bool {
    /// No double has more significant digits.
    const DIGITS_MAX: usize = 767;
    let digits = significant(text);
    let decimals = digits.len().clamp(1, DIGITS_MAX) - 1;
    let is_alike = |it: f64| {
        [format!("{it:e}"), format!("{it:.decimals$e}")]
            .map(|it| significant(&it))
            .contains(&digits)
    };
    text.parse::<f64>()
        .is_ok_and(|it| it.is_finite() && is_alike(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_what_would_be_written_as_one() {
        for (text, kind) in [
            ("7", 0),
            ("-9223372036854775808", 0),
            ("1.50", 1),
            ("-0.25", 1),
            ("1e+09", 1),
            ("0.30000000000000004", 1),
            ("0.12345678901234567891", 2),
            ("12E3", 2),
            ("12E-3", 2),
            ("4E-1", 2),
            ("4E-01", 1),
            ("4e-7", 1),
            ("007", 2),
            ("+7", 2),
            ("9223372036854775808", 2),
            ("1.2.3", 2),
            ("inf", 2),
            ("", 2),
        ] {
            assert_eq!(type_of(text), kind, "{text}");
        }
    }

    #[test]
    fn a_declared_type_tells_whether_a_column_takes_only_numbers() {
        for (declared, is_number) in [
            ("INTEGER", true),
            ("decimal(10,2)", true),
            ("VARCHAR(9)", false),
            ("DATETIME", false),
            ("BOOLEAN", false),
            ("", false),
        ] {
            assert_eq!(
                Column::new("c", declared).is_number,
                is_number,
                "{declared}"
            );
        }
    }

    #[test]
    fn a_column_that_would_store_other_digits_says_so() {
        for (declared, text, rounds) in [
            ("STRING", "1.250", true),
            ("STRING", "12E3", true),
            ("DATETIME", "0930", true),
            ("BOOLEAN", "1", false),
            ("NUMBER(9,2)", "1.50", false),
            ("INT", "7.433986025116129e+18", true),
            ("INT", "1e+18", false),
            ("REAL", "7.433986025116129e+18", false),
            ("REAL", "9007199254740993", true),
            ("TEXT", "1.250", false),
        ] {
            let column = Column::new("c", declared);
            assert_eq!(column.rounds(text), rounds, "{text} as {declared}");
        }
    }

    #[test]
    fn a_column_is_one_of_numbers_if_all_its_values_are() {
        for (values, declared, intruder, is_remarked) in [
            (vec!["1", " 2 ", ""], "INTEGER", None, false),
            (vec!["1", "2", "n/a", "n/a"], "TEXT", Some("n/a"), true),
            (vec!["$", "1", "2"], "TEXT", Some("$"), true),
            (vec!["1,5"], "TEXT", Some("1,5"), false),
            (vec!["$2.50"], "TEXT", Some("$2.50"), false),
            (vec!["2 kg"], "TEXT", Some("2 kg"), false),
            (vec!["11", "12", "12a"], "TEXT", None, true),
            (vec!["38", "40", "M", "L"], "TEXT", None, true),
            (vec!["007", "8"], "TEXT", None, false),
            (vec!["1.50", "2.25"], "REAL", None, false),
            (vec!["2.0", "3", "2.25"], "REAL", None, false),
            (vec!["1.10", "1.1"], "TEXT", None, true),
            (vec!["9007199254740993", "0.5"], "TEXT", None, true),
            (vec!["Ada", "Bob"], "TEXT", None, false),
            (vec!["€", "$", "-"], "TEXT", None, false),
            (
                vec!["31.12.2024", "2024-12-31", "10.0.0.1"],
                "TEXT",
                None,
                false,
            ),
            (vec!["", ""], "TEXT", None, false),
        ] {
            let mut seen = Seen::default();
            values.iter().for_each(|value| seen.add(2, value));
            assert_eq!(seen.declared(), declared, "{values:?}");
            assert_eq!(seen.intruder(), intruder.map(|text| (2, text)));
            assert_eq!(seen.remark("c").is_some(), is_remarked, "{values:?}");
        }
    }

    #[test]
    fn numbers_with_a_decimal_comma_are_told_from_dates() {
        for (text, number) in [
            ("12,5", Some("12.5")),
            ("-1.234,50", Some("-1234.50")),
            ("1\u{a0}234", Some("1234")),
            ("7", Some("7")),
            ("31.12.2024", None),
            ("0.125", None),
            ("1,234.5", None),
            ("1,", None),
        ] {
            assert_eq!(with_decimal_point(text).as_deref(), number, "{text}");
        }
    }
}
