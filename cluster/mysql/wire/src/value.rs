//! How a value looks to the client: as text, or in the bytes of its column's type.
//!
//! The engine keeps five kinds of values and lets any of them stand in any column; MySQL promises that a
//! column holds its type, and PHP makes an integer of what is said to be one. So the columns of a result
//! are looked at once before they are announced ([`settle`]): one that holds a value which its type
//! cannot say is announced as text instead.
//!
//! Numbers are written as MySQL writes them: DECIMAL with all its digits, a double with as few as tell it
//! from its neighbours and with an exponent from 1e15 on, a FLOAT with six.

use std::io::Write;

use tidegate_mysql_functions::convert::{print_double, print_fixed, print_scaled};
use tidegate_mysql_functions::wide;
use tidegate_mysql_schema::types::{Column, ColumnKind, flags, wire};
use tidegate_sql::Value;

use super::packet::put_sized;

/// `decimals` of a double that prints what it has.
pub const FREE: u8 = 31;
/// Collation number of text,
const TEXT: u16 = 255;
/// and of bytes and numbers.
pub(crate) const BYTES: u16 = 63;

/// That of `latin1_swedish_ci`.
pub(crate) const LATIN1: u16 = 8;

/// A type of text, for whatever is not known better.
pub const ANY_TEXT: ColumnKind = kind(wire::VAR_STRING, 1_020, FREE, TEXT);
/// A whole number.
pub const WHOLE: ColumnKind = kind(wire::LONGLONG, 21, 0, BYTES);

const fn kind(wire: u8, length: u32, decimals: u8, charset: u16) -> ColumnKind {
    ColumnKind {
        wire,
        length,
        decimals,
        flags: if charset == BYTES { flags::BINARY } else { 0 },
        charset,
    }
}

/// A column without a table.
pub fn column(name: impl Into<String>, kind: ColumnKind) -> Column {
    Column {
        name: name.into(),
        kind,
        table: String::new(),
        original_table: String::new(),
        original_name: String::new(),
    }
}

/// The type of the first value that has one.
pub fn kind_of<'a>(values: impl Iterator<Item = &'a Value>) -> ColumnKind {
    for value in values {
        return match value {
            Value::Null => continue,
            Value::Integer(_) => WHOLE,
            Value::Real(_) => kind(wire::DOUBLE, 23, FREE, BYTES),
            Value::Text(_) => ANY_TEXT,
            Value::Blob(_) => kind(wire::BLOB, u32::MAX, 0, BYTES),
        };
    }
    ANY_TEXT
}

/// Announces as text what its type cannot say.
pub fn settle(columns: &mut [Column], rows: &[Vec<Value>]) {
    for (at, column) in columns.iter_mut().enumerate() {
        let mut values = rows.iter().filter_map(|row| row.get(at));
        // A computed whole number is signed until a value shows otherwise.
        if column.kind.wire == wire::LONGLONG
            && values.clone().any(|value| wide::of_blob(value).is_some())
        {
            column.kind.flags |= flags::UNSIGNED;
            if !values.clone().all(|value| fits(&column.kind, value)) {
                column.kind.wire = wire::DECIMAL;
            }
        }
        if let Some(odd) = values.find(|value| !fits(&column.kind, value)) {
            let is_blob = matches!(odd, Value::Blob(_));
            column.kind = if is_blob {
                kind_of([odd].into_iter())
            } else {
                ANY_TEXT
            };
        }
    }
}

fn fits(kind: &ColumnKind, value: &Value) -> bool {
    let is_unsigned = kind.flags & flags::UNSIGNED != 0;
    let bits = match kind.wire {
        wire::TINY => 8,
        wire::SHORT | wire::YEAR => 16,
        wire::INT24 => 24,
        wire::LONG => 32,
        wire::LONGLONG => 64,
        wire::FLOAT | wire::DOUBLE => {
            return !matches!(value, Value::Text(_) | Value::Blob(_));
        }
        wire::DATE | wire::DATETIME | wire::TIMESTAMP | wire::TIME => {
            return match value {
                Value::Null => true,
                Value::Text(text) => moment(kind.wire, text).is_some(),
                _ => false,
            };
        }
        _ => return true,
    };
    match value {
        Value::Null => true,
        Value::Blob(_) => is_unsigned && bits == 64 && wide::unsigned_of_blob(value).is_some(),
        Value::Integer(number) if is_unsigned => {
            *number >= 0 && (bits == 64 || number >> bits == 0)
        }
        Value::Integer(number) => {
            let beyond = number >> (bits - 1);
            beyond == 0 || beyond == -1
        }
        _ => false,
    }
}

/// Writes a value behind its length, as rows of a text query have it.
pub fn put_text(out: &mut Vec<u8>, value: &Value, kind: &ColumnKind) {
    match value {
        Value::Null => out.push(0xfb),
        Value::Text(text) => put_sized(out, text.as_bytes()),
        Value::Blob(bytes) => put_sized(out, wide_number(value, kind).as_ref().unwrap_or(bytes)),
        Value::Integer(_) | Value::Real(_) => {
            // No number is longer than a length of one byte can say, but for a DECIMAL of a huge double.
            let start = out.len();
            out.push(0);
            number(out, value, kind);
            let length = out.len() - start - 1;
            match u8::try_from(length) {
                Ok(length @ 0..=0xfa) => out[start] = length,
                _ => {
                    let long = out.split_off(start + 1);
                    out.truncate(start);
                    put_sized(out, &long);
                }
            }
        }
    }
}

/// How a number looks that is stored as a blob of its digits.
pub fn wide_number(value: &Value, kind: &ColumnKind) -> Option<Vec<u8>> {
    let mut digits = match kind.wire {
        wire::BIT => wide::unsigned_of_blob(value)?.to_be_bytes().to_vec(),
        wire::LONGLONG => wide::unsigned_of_blob(value)?.to_string().into_bytes(),
        wire::DECIMAL => {
            let scale = u32::from(kind.decimals);
            wide::of_blob(value)?
                .rounded(scale)
                .print(scale)
                .into_bytes()
        }
        _ => return None,
    };
    fill(&mut digits, 0, kind);
    Some(digits)
}

/// Puts the zeros of ZEROFILL before the number that begins at `start`.
fn fill(out: &mut Vec<u8>, start: usize, kind: &ColumnKind) {
    if let Some(width) = kind.filled_width() {
        let zeros = (width as usize).saturating_sub(out.len() - start);
        out.splice(start..start, std::iter::repeat_n(b'0', zeros));
    }
}

fn number(out: &mut Vec<u8>, value: &Value, kind: &ColumnKind) {
    let (start, decimals) = (out.len(), usize::from(kind.decimals));
    let is_fixed =
        kind.decimals < FREE && matches!(kind.wire, wire::DECIMAL | wire::FLOAT | wire::DOUBLE);
    let written = match (value, kind.wire) {
        (Value::Integer(number), wire::BIT) => {
            let length = (kind.length as usize).div_ceil(8).clamp(1, 8);
            out.write_all(&number.to_be_bytes()[8 - length..])
        }
        (Value::Integer(number), _) if decimals > 0 && is_fixed => {
            write!(out, "{number}.{:0decimals$}", 0)
        }
        (Value::Integer(number), _) if kind.is_short_year() => {
            write!(out, "{:02}", number % 100)
        }
        (Value::Integer(0), wire::YEAR) => write!(out, "0000"),
        (Value::Integer(number), _) => write!(out, "{number}"),
        (Value::Real(number), wire::DECIMAL) if is_fixed => {
            write!(out, "{}", print_fixed(*number, decimals))
        }
        (Value::Real(number), _) if is_fixed => {
            write!(out, "{}", print_scaled(*number, kind.decimals))
        }
        (Value::Real(number), wire::FLOAT) => {
            let six = format!("{number:.5e}").parse().unwrap_or(*number);
            write!(out, "{}", print_double(six))
        }
        (Value::Real(number), _) => write!(out, "{}", print_double(*number)),
        _ => Ok(()),
    };
    written.expect("a Vec takes everything");
    fill(out, start, kind);
}

/// Writes a value that is not NULL as its type has it in the rows of a prepared statement. The column was
/// [settled](settle), so that the type can say it.
pub fn put_binary(out: &mut Vec<u8>, value: &Value, kind: &ColumnKind) {
    let number = match value {
        Value::Integer(number) => *number,
        other => wide::unsigned_of_blob(other).map_or(0, u64::cast_signed),
    };
    let double = match value {
        Value::Real(number) => *number,
        _ => number as f64,
    };
    let bytes = number.to_le_bytes();
    match kind.wire {
        wire::TINY => out.extend_from_slice(&bytes[..1]),
        wire::SHORT | wire::YEAR => out.extend_from_slice(&bytes[..2]),
        wire::LONG | wire::INT24 => out.extend_from_slice(&bytes[..4]),
        wire::LONGLONG => out.extend_from_slice(&bytes),
        wire::FLOAT => out.extend_from_slice(&(double as f32).to_le_bytes()),
        wire::DOUBLE => out.extend_from_slice(&double.to_le_bytes()),
        wire::DATE | wire::DATETIME | wire::TIMESTAMP | wire::TIME => {
            let text = match value {
                Value::Text(text) => text.as_str(),
                _ => "",
            };
            put_sized(out, &moment(kind.wire, text).unwrap_or_default());
        }
        _ => put_text(out, value, kind),
    }
}

/// A date or a time in its bytes: nothing behind the last part that is not zero.
fn moment(wire: u8, text: &str) -> Option<Vec<u8>> {
    if wire == wire::TIME {
        return time(text);
    }
    let (date, time) = match text.split_once(' ') {
        Some((date, time)) => (date, Some(time)),
        None => (text, None),
    };
    let mut parts = date.split('-').map(|part| part.parse::<u16>().ok());
    let (year, month, day) = (parts.next()??, parts.next()??, parts.next()??);
    if parts.next().is_some() {
        return None;
    }
    let [hour, minute, second, micros] = time.map_or(Some([0; 4]), clock)?;
    let (month, day) = (u8::try_from(month).ok()?, u8::try_from(day).ok()?);
    let mut bytes = year.to_le_bytes().to_vec();
    bytes.extend([month, day]);
    if [hour, minute, second, micros] != [0; 4] {
        bytes.extend([u8::try_from(hour).ok()?, minute as u8, second as u8]);
    }
    if micros != 0 {
        bytes.extend(micros.to_le_bytes());
    }
    Some(bytes)
}

fn time(text: &str) -> Option<Vec<u8>> {
    let (is_negative, text) = match text.strip_prefix('-') {
        Some(text) => (1, text),
        None => (0, text),
    };
    let [hours, minute, second, micros] = clock(text)?;
    if [hours, minute, second, micros] == [0; 4] {
        return Some(Vec::new());
    }
    let mut bytes = vec![is_negative];
    bytes.extend((hours / 24).to_le_bytes());
    bytes.extend([(hours % 24) as u8, minute as u8, second as u8]);
    if micros != 0 {
        bytes.extend(micros.to_le_bytes());
    }
    Some(bytes)
}

/// Hours, minutes, seconds, microseconds.
fn clock(text: &str) -> Option<[u32; 4]> {
    let (whole, part) = text.split_once('.').unwrap_or((text, ""));
    let mut parts = whole.split(':').map(|part| part.parse::<u32>().ok());
    let (hours, minute, second) = (parts.next()??, parts.next()??, parts.next()??);
    let is_good = parts.next().is_none() && minute < 60 && second < 60 && part.len() <= 6;
    let micros = format!("{part:0<6}").parse().ok()?;
    is_good.then_some([hours, minute, second, micros])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(value: Value, kind: ColumnKind) -> String {
        let mut out = Vec::new();
        put_text(&mut out, &value, &kind);
        assert_eq!(usize::from(out[0]), out.len() - 1);
        String::from_utf8(out.split_off(1)).expect("digits")
    }

    #[test]
    fn numbers_are_written_as_mysql_writes_them() {
        let double = kind(wire::DOUBLE, 23, FREE, BYTES);
        let float = kind(wire::FLOAT, 12, FREE, BYTES);
        let money = kind(wire::DECIMAL, 12, 2, BYTES);
        let filled = ColumnKind {
            flags: flags::ZEROFILL | flags::UNSIGNED,
            length: 5,
            ..WHOLE
        };
        for (value, kind, written) in [
            (Value::Integer(-7), WHOLE, "-7"),
            (Value::Integer(42), filled, "00042"),
            (Value::Integer(12), money, "12.00"),
            (Value::Real(12.5), money, "12.50"),
            (Value::Real(1.0), double, "1"),
            (Value::Real(0.1), double, "0.1"),
            (Value::Real(1e14), double, "100000000000000"),
            (Value::Real(1e15), double, "1e15"),
            (Value::Real(-1.5e-20), double, "-1.5e-20"),
            (Value::Real(f64::from(1.1_f32)), float, "1.1"),
            (Value::Real(0.0), double, "0"),
        ] {
            assert_eq!(text(value, kind), written);
        }
        let huge = Value::Real(1e300);
        let mut out = Vec::new();
        put_text(&mut out, &huge, &money);
        assert_eq!((out[0], out.len()), (0xfc, 3 + 304));
    }

    #[test]
    fn a_column_with_a_value_that_its_type_cannot_say_is_announced_as_text() {
        let tiny = ColumnKind {
            wire: wire::TINY,
            ..WHOLE
        };
        let mut columns = vec![column("a", tiny), column("b", tiny), column("c", WHOLE)];
        let row = |a: i64, c: Value| vec![Value::Integer(a), Value::Integer(-128), c];
        let rows = [row(128, Value::Null), row(1, Value::Blob(vec![1]))];
        settle(&mut columns, &rows);
        let wires: Vec<u8> = columns.iter().map(|column| column.kind.wire).collect();
        assert_eq!(wires, [wire::VAR_STRING, wire::TINY, wire::BLOB]);
    }

    #[test]
    fn dates_and_times_are_packed_without_their_zeros() {
        for (wire, text, bytes) in [
            (wire::DATE, "2024-02-03", &[0xe8, 7, 2, 3][..]),
            (wire::DATETIME, "0000-00-00 00:00:00", &[0, 0, 0, 0]),
            (
                wire::DATETIME,
                "2024-02-03 04:05:06",
                &[0xe8, 7, 2, 3, 4, 5, 6],
            ),
            (
                wire::DATETIME,
                "2024-02-03 04:05:06.5",
                &[0xe8, 7, 2, 3, 4, 5, 6, 0x20, 0xa1, 7, 0],
            ),
            (wire::TIME, "-26:03:04", &[1, 1, 0, 0, 0, 2, 3, 4]),
            (wire::TIME, "00:00:00", &[]),
        ] {
            assert_eq!(moment(wire, text).as_deref(), Some(bytes), "{text}");
        }
        for text in [
            "",
            "tomorrow",
            "2024-02",
            "2024-02-03 04:61:00",
            "2024-02-03T04",
        ] {
            assert_eq!(moment(wire::DATETIME, text), None, "{text}");
        }
    }
}
