//! Making a value fit for its column, as MySQL does before it stores one.
//!
//! In strict mode what does not fit is an error; without it, it is cut, clamped or zeroed. The same code
//! serves values that the MySQL server binds and `mysql_fit(value, '…')` around expressions.

use super::convert::{bytes, print_double, text};
use super::fit_numbers::OPERAND;
pub use super::fit_numbers::{ALL_BITS, ALL_DIGITS, Bounds, SHORT_YEAR, YEAR};
use super::json::Json;
use super::members::{SEPARATOR, collation_entry, parted};
use super::{Function, error_text, function};
use crate::value::Value;
use crate::{errors, report, warnings};

pub(super) const FUNCTIONS: &[Function] = &[function("mysql_fit", (2, 2), |args| {
    let printed = text(&args[1]).unwrap_or_default();
    let rule = Fit::parse(&printed);
    let rule = rule.ok_or_else(|| errors::UNKNOWN_ERROR.text("mysql_fit is not for clients"))?;
    let fitted = match (Bounds::parse(&printed), printed.as_bytes().get(FLAGS)) {
        (Some(bounds), _) => rule.apply_within(&args[0], bounds),
        (None, Some(b'1')) => rule.apply_to_double(args[0].clone()),
        _ => rule.apply(args[0].clone()),
    };
    fitted.map_err(|misfit| misfit.to_string())
})];

/// The longest BINARY that a value is filled up to: the size of a whole row in MySQL, whose BINARY ends at 255.
const FILLED_BYTES_MAX: usize = 65_535;

/// Added to the length of a CHAR, which drops trailing spaces.
pub const TRIMMED: u64 = 1 << 40;

/// A limit of bytes from this number on holds a spatial type and an SRID. Earlier releases refuse every value under it.
pub(crate) const SPATIAL: u64 = 1 << 48;

/// Flags at the start of a printed rule. One more says that the value is a DOUBLE; earlier versions pass over it.
const FLAGS: usize = 4;

/// What a column takes.
#[derive(Debug, Clone, PartialEq)]
pub enum ColumnLimit {
    /// Whole numbers from one to another.
    Integer(i64, i64),
    /// Bits up to this number. Text is read as the bytes that it is.
    Bits(i64),
    /// All digits, those behind the point, and whether it may be negative.
    Decimal(u32, u32, bool),
    /// Doubles.
    Double,
    /// Numbers with the digits of a single.
    Single,
    /// So many characters.
    Letters(u64),
    /// Text of so many bytes.
    Text(u64),
    /// So many bytes, filled up with zeros when the flag is set.
    Bytes(u64, bool),
    /// Days.
    Date,
    /// Times with so many digits behind the second.
    Time(u32),
    /// Both.
    Moment(u32),
    /// One of these.
    Enum(Vec<String>),
    /// Some of these.
    Set(Vec<String>),
    /// JSON text.
    Json,
    /// Text of so many bytes that has to be JSON, and stays as it was written.
    JsonText(u64),
}

/// How to make a value fit.
#[derive(Debug, Clone, PartialEq)]
pub struct Fit {
    /// What for.
    pub room: ColumnLimit,
    /// What does not fit is an error.
    pub strict: bool,
    /// So is a zero date.
    pub no_zero_date: bool,
    /// A date of which the month or the day is zero does not fit.
    pub no_zero_in_date: bool,
    /// 0 becomes NULL: the table gives a number.
    pub zero_generates: bool,
    /// What NULL becomes where it is not allowed, and no error.
    pub for_null: Option<&'static str>,
    /// The column's name, for errors.
    pub column: String,
}

/// A value that does not fit: MySQL's number, SQLSTATE and words.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Misfit {
    /// MySQL's number.
    pub number: u16,
    /// SQLSTATE.
    pub state: &'static str,
    /// The text.
    pub message: String,
}

impl std::fmt::Display for Misfit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&error_text::build(self.number, self.state, &self.message))
    }
}

impl Fit {
    /// The value as it is to be stored. NULL stays NULL.
    pub fn apply(&self, value: Value) -> Result<Value, Misfit> {
        if value == Value::Null && self.for_null.is_some() {
            warnings::warn_only(errors::BAD_NULL, || {
                format!("Column '{}' cannot be null", self.column)
            });
            return warnings::quietly(|| self.convert(value));
        }
        self.convert(value)
    }

    fn convert(&self, value: Value) -> Result<Value, Misfit> {
        let value = match (value, self.for_null) {
            (Value::Null, None) => return Ok(Value::Null),
            (Value::Null, Some(_)) if self.room.is_year() => Value::Integer(0),
            (Value::Null, Some(text)) => Value::from(text),
            (value, _) => value,
        };
        self.check_encoding(&value)?;
        match &self.room {
            limit if limit.is_year() => self.year(&value),
            limit if *limit == OPERAND => Self::operand(value),
            ColumnLimit::Integer(least, most) => self.integer(&value, *least, *most),
            ColumnLimit::Bits(most) => self.bits(&value, *most),
            ColumnLimit::Decimal(size, scale, signed) => {
                self.decimal(&value, *size, *scale, *signed)
            }
            ColumnLimit::Double => self.floating(&value, false),
            ColumnLimit::Single => self.floating(&value, true),
            ColumnLimit::Letters(most) => self.letters(value, *most),
            ColumnLimit::Text(most) => self.text(value, *most),
            ColumnLimit::Bytes(limit, true) if *limit >= SPATIAL => self.geometry(&value, *limit),
            ColumnLimit::Bytes(most, fill) => self.bytes(&value, *most, *fill),
            ColumnLimit::Date | ColumnLimit::Moment(_) => self.moment(&value),
            ColumnLimit::Time(digits) => self.time(&value, (*digits).min(6)),
            ColumnLimit::Enum(members) => self.member(&value, members),
            ColumnLimit::Set(members) => self.members(&value, members),
            ColumnLimit::JsonText(most) => {
                if document(&value)?.is_none() {
                    let message = format!("Check constraint '{}' is violated.", self.column);
                    return Err(misfit(errors::CHECK_CONSTRAINT_VIOLATED, message));
                }
                self.text(value, *most)
            }
            ColumnLimit::Json => match document(&value)? {
                Some(mut json) => {
                    json.read_doubles();
                    Ok(Value::Text(json.to_string()))
                }
                None => Err(misfit(
                    errors::INVALID_JSON_TEXT,
                    format!(
                        "Invalid JSON text: \"Invalid value.\" at position 0 in value for column '{}'.",
                        self.column
                    ),
                )),
            },
        }
    }

    pub(super) fn at_column(&self) -> String {
        format!("for column '{}' at row {}", self.column, report::row())
    }

    /// An error in strict mode, and else a warning. A rule without a column only converts.
    fn object(&self, code: errors::Code, what: impl FnOnce() -> String) -> Result<(), Misfit> {
        let message = || format!("{} {}", what(), self.at_column());
        if self.strict {
            return Err(misfit(code, message()));
        }
        if !self.column.is_empty() {
            warnings::warn_only(code, message);
        }
        Ok(())
    }

    /// For a loss that every mode allows, such as that of trailing spaces or of decimal places.
    pub(super) fn note_truncated(&self) {
        if !self.column.is_empty() {
            warnings::note(errors::DATA_TRUNCATED, || {
                format!("Data truncated {}", self.at_column())
            });
        }
    }

    /// For a string that is longer than its column.
    fn cut(&self) -> Result<(), Misfit> {
        match self.strict {
            true => Err(self.too_long()),
            false => self.truncated(Value::Null).map(drop),
        }
    }

    pub(super) fn misfit_value(
        &self,
        kind: &str,
        value: &Value,
        otherwise: impl FnOnce() -> Value,
    ) -> Result<Value, Misfit> {
        let given = text(value).unwrap_or_default();
        let code = if matches!(kind, "datetime" | "date" | "time") {
            if !self.strict {
                return self.truncated(otherwise());
            }
            errors::TRUNCATED_WRONG_VALUE
        } else {
            errors::TRUNCATED_WRONG_VALUE_FOR_FIELD
        };
        self.object(code, || format!("Incorrect {kind} value: '{given:.128}'"))?;
        Ok(otherwise())
    }

    pub(super) fn truncated(&self, otherwise: Value) -> Result<Value, Misfit> {
        self.object(errors::DATA_TRUNCATED, || "Data truncated".into())?;
        Ok(otherwise)
    }

    pub(super) fn out_of_range(&self, otherwise: Value) -> Result<Value, Misfit> {
        self.object(errors::WARN_DATA_OUT_OF_RANGE, || {
            "Out of range value".into()
        })?;
        Ok(otherwise)
    }

    /// Bytes that are not UTF-8 are text in a character set that is not known here, so no column of text takes them,
    /// in any mode: every other client would read something else.
    fn check_encoding(&self, value: &Value) -> Result<(), Misfit> {
        if let ColumnLimit::Letters(_)
        | ColumnLimit::Text(_)
        | ColumnLimit::Json
        | ColumnLimit::JsonText(_) = self.room
            && let Value::Blob(bytes) = value
            && let Err(error) = std::str::from_utf8(bytes)
        {
            let wrong = bytes[error.valid_up_to()..].iter().take(6);
            let shown: Vec<String> = wrong.map(|byte| format!("\\x{byte:02X}")).collect();
            let message = format!(
                "Incorrect string value: '{}' {} (text is UTF-8: connect with utf8mb4, and keep bytes in a BLOB)",
                shown.concat(),
                self.at_column()
            );
            return Err(misfit(errors::TRUNCATED_WRONG_VALUE_FOR_FIELD, message));
        }
        Ok(())
    }

    fn letters(&self, value: Value, most: u64) -> Result<Value, Misfit> {
        if most >= TRIMMED {
            let value = match value {
                Value::Text(text) if text.ends_with(' ') => text.trim_end_matches(' ').into(),
                other => other,
            };
            let mut fitted = self.letters(value, most - TRIMMED)?;
            if let Value::Text(text) = &mut fitted {
                text.truncate(text.trim_end_matches(' ').len());
            }
            return Ok(fitted);
        }
        let most = usize::try_from(most).unwrap_or(usize::MAX);
        let given = match value {
            Value::Text(text) => text,
            Value::Blob(_) => return self.misfit_value("string", &value, || value.clone()),
            Value::Real(real) => print_within(real, most),
            other => text(&other).unwrap_or_default().into_owned(),
        };
        if given.len() <= most {
            return Ok(Value::Text(given));
        }
        let Some((end, _)) = given.char_indices().nth(most) else {
            return Ok(Value::Text(given));
        };
        match given[end..].trim_end_matches(' ') {
            "" => self.note_truncated(),
            _ => self.cut()?,
        }
        Ok(Value::from(&given[..end]))
    }

    pub(super) fn too_long(&self) -> Misfit {
        misfit(
            errors::DATA_TOO_LONG,
            format!("Data too long {}", self.at_column()),
        )
    }

    fn text(&self, value: Value, most: u64) -> Result<Value, Misfit> {
        let most = usize::try_from(most).unwrap_or(usize::MAX);
        let given = match value {
            Value::Text(text) => text,
            Value::Blob(_) => return self.misfit_value("string", &value, || value.clone()),
            other => text(&other).unwrap_or_default().into_owned(),
        };
        if given.len() <= most {
            return Ok(Value::Text(given));
        }
        self.cut()?;
        let end = (0..=most)
            .rev()
            .find(|end| given.is_char_boundary(*end))
            .unwrap_or(0);
        Ok(Value::from(&given[..end]))
    }

    fn bytes(&self, value: &Value, most: u64, fill: bool) -> Result<Value, Misfit> {
        let most = usize::try_from(most).unwrap_or(usize::MAX);
        let mut given = match value {
            Value::Real(real) => print_within(*real, most).into_bytes(),
            other => bytes(other).unwrap_or_default().into_owned(),
        };
        if given.len() > most {
            self.cut()?;
            given.truncate(most);
        }
        if fill {
            if most > FILLED_BYTES_MAX {
                return Err(self.too_long());
            }
            given.resize(most, 0);
        }
        Ok(super::convert::from_bytes(given))
    }

    /// As text, for `mysql_fit`.
    pub fn print(&self) -> String {
        let room = match &self.room {
            ColumnLimit::Integer(least, most) => format!("i:{least}:{most}"),
            ColumnLimit::Bits(most) => format!("h:{most}"),
            ColumnLimit::Decimal(size, scale, signed) => {
                format!("n:{size}:{scale}:{}", u8::from(*signed))
            }
            ColumnLimit::Double => "f".into(),
            ColumnLimit::Single => "g".into(),
            // Earlier versions pass over the second number.
            ColumnLimit::Letters(most @ TRIMMED..) => format!("l:{}:1", most - TRIMMED),
            ColumnLimit::Letters(most) => format!("l:{most}"),
            ColumnLimit::Text(most) => format!("t:{most}"),
            ColumnLimit::Bytes(most, fill) => format!("b:{most}:{}", u8::from(*fill)),
            ColumnLimit::Date => "d".into(),
            ColumnLimit::Time(digits) => format!("c:{digits}"),
            ColumnLimit::Moment(digits) => format!("m:{digits}"),
            ColumnLimit::Enum(members) => format!("e:{}", parted(members).0.join(SEPARATOR)),
            ColumnLimit::Set(members) => format!("s:{}", parted(members).0.join(SEPARATOR)),
            ColumnLimit::Json => "j".into(),
            ColumnLimit::JsonText(most) => format!("k:{most}"),
        };
        let flags: [bool; FLAGS] = [
            self.strict,
            self.no_zero_date,
            self.zero_generates,
            self.no_zero_in_date,
        ];
        let mut flags: String = flags.iter().map(|on| if *on { '1' } else { '0' }).collect();
        // Earlier versions pass over it there.
        if let ColumnLimit::Enum(members) | ColumnLimit::Set(members) = &self.room {
            flags.extend(parted(members).1.map(collation_entry));
        }
        format!("{flags}\u{2}{room}\u{2}{}", self.column)
    }

    /// The same for [`Self::apply_to_double`].
    pub fn print_for_double(&self) -> String {
        let mut printed = self.print();
        printed.insert(FLAGS, '1');
        printed
    }

    /// Reads what [`Self::print`] wrote.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.splitn(3, '\u{2}');
        let (flags, room, column) = (parts.next()?, parts.next()?, parts.next()?);
        let (kind, rest) = room.split_once(':').unwrap_or((room, ""));
        let numbers: Vec<i64> = rest.split(':').filter_map(|n| n.parse().ok()).collect();
        let at = |at: usize| numbers.get(at).copied();
        let size = |place: usize| u64::try_from(at(place)?).ok();
        let small = |place: usize| u32::try_from(at(place)?).ok();
        let collation = || {
            flags
                .split_once(SEPARATOR)
                .map(|(_, mark)| collation_entry(mark))
        };
        let members = || {
            rest.split(SEPARATOR)
                .map(str::to_owned)
                .chain(collation())
                .collect()
        };
        let flag = |place: usize| flags.as_bytes().get(place) == Some(&b'1');
        Some(Self {
            room: match kind {
                "i" => ColumnLimit::Integer(at(0)?, at(1)?),
                "h" => ColumnLimit::Bits(at(0)?),
                "n" => ColumnLimit::Decimal(small(0)?, small(1)?, at(2)? == 1),
                "f" => ColumnLimit::Double,
                "g" => ColumnLimit::Single,
                "l" if at(1) == Some(1) => ColumnLimit::Letters(size(0)? | TRIMMED),
                "l" => ColumnLimit::Letters(size(0)?),
                "t" => ColumnLimit::Text(size(0)?),
                "b" => ColumnLimit::Bytes(size(0)?, at(1)? == 1),
                "d" => ColumnLimit::Date,
                "c" => ColumnLimit::Time(small(0)?),
                "m" => ColumnLimit::Moment(small(0)?),
                "e" => ColumnLimit::Enum(members()),
                "s" => ColumnLimit::Set(members()),
                "j" => ColumnLimit::Json,
                "k" => ColumnLimit::JsonText(size(0)?),
                _ => return None,
            },
            strict: flag(0),
            no_zero_date: flag(1),
            zero_generates: flag(2),
            no_zero_in_date: flag(3),
            for_null: None,
            column: column.to_owned(),
        })
    }
}

/// A double in so many characters if it can be: with an exponent, or with fewer digits behind the point.
fn print_within(real: f64, most: usize) -> String {
    let whole = print_double(real);
    if whole.len() <= most {
        return whole;
    }
    let point = whole.find('.').filter(|_| !whole.contains('e'));
    let rounded = point.and_then(|point| {
        let places = most.checked_sub(point)?.saturating_sub(1);
        let rounded: f64 = format!("{real:.places$}").parse().ok()?;
        (rounded != 0.0).then(|| print_double(rounded))
    });
    let mut shorter = [format!("{real:e}")].into_iter().chain(rounded);
    shorter.find(|text| text.len() <= most).unwrap_or(whole)
}

pub(super) fn misfit(code: errors::Code, message: String) -> Misfit {
    Misfit {
        number: code.number(),
        state: code.state(),
        message,
    }
}

/// Returns `None` for a value that is no document.
fn document(value: &Value) -> Result<Option<Json>, Misfit> {
    let json = Json::parse(&text(value).unwrap_or_default());
    match json.is_none() && crate::memory::take_refusal() {
        true => Err(misfit(
            errors::OUT_OF_RESOURCES,
            crate::memory::REFUSAL.to_owned(),
        )),
        false => Ok(json),
    }
}

#[cfg(test)]
#[path = "fit_tests.rs"]
mod tests;
