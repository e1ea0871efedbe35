//! A record: the columns of one row, as bytes with a header that says their types.

use std::ops::Range;

use super::{malformed, slice};
use crate::error::Result;
use crate::value::ValueRef;

/// A record whose header was read.
pub(crate) struct Record<'r> {
    bytes: &'r [u8],
    /// Serial type of each column, and where its value lies.
    columns: Vec<(u64, Range<usize>)>,
}

impl<'r> Record<'r> {
    /// Reads the header, and checks that every value lies in the record.
    pub fn parse(bytes: &'r [u8]) -> Result<Self> {
        let mut columns = Vec::new();
        each_column(bytes, |serial_type, place| {
            columns.push((serial_type, place));
            Ok(())
        })?;
        Ok(Self { bytes, columns })
    }

    /// A text column. What is not UTF-8 in it is replaced: names and statements are for reading.
    pub fn text(&self, column: usize) -> Option<String> {
        match self.value(column)? {
            ValueRef::Text(text) => Some(String::from_utf8_lossy(text).into_owned()),
            _ => None,
        }
    }

    /// A text column of a file in UTF-16. `unit` reads two bytes in the file's order.
    pub fn utf16_text(&self, column: usize, unit: fn([u8; 2]) -> u16) -> Option<String> {
        let ValueRef::Text(text) = self.value(column)? else {
            return None;
        };
        let units: Vec<u16> = text.as_chunks().0.iter().copied().map(unit).collect();
        Some(String::from_utf16_lossy(&units))
    }

    /// An integer column.
    pub fn integer(&self, column: usize) -> Option<i64> {
        self.value(column)?.as_integer()
    }

    /// The record with other texts in some columns; everything else keeps its bytes.
    pub fn with_texts(&self, texts: &[(usize, &str)]) -> Vec<u8> {
        self.with(|column| {
            let (_, text) = texts.iter().find(|(changed, _)| *changed == column)?;
            Some((13 + 2 * text.len() as u64, text.as_bytes()))
        })
    }

    /// The same with another integer in one column.
    pub fn with_integer(&self, changed: usize, value: i64) -> Vec<u8> {
        let bytes = value.to_be_bytes();
        self.with(|column| (column == changed).then_some((6, bytes.as_slice())))
    }

    /// `other` gives the serial type and the bytes of each column that changes.
    fn with<'v>(&self, other: impl Fn(usize) -> Option<(u64, &'v [u8])>) -> Vec<u8> {
        let (mut types, mut values) = (Vec::new(), Vec::new());
        for (column, (serial_type, place)) in self.columns.iter().enumerate() {
            match other(column) {
                Some((serial_type, bytes)) => {
                    put_varint(&mut types, serial_type);
                    values.extend_from_slice(bytes);
                }
                None => {
                    put_varint(&mut types, *serial_type);
                    values.extend_from_slice(&self.bytes[place.clone()]);
                }
            }
        }
        let mut record = Vec::new();
        put_varint(&mut record, header_bytes(types.len()));
        record.extend_from_slice(&types);
        record.extend_from_slice(&values);
        record
    }

    fn value(&self, column: usize) -> Option<ValueRef<'r>> {
        let (serial_type, place) = self.columns.get(column)?;
        Some(decode(*serial_type, &self.bytes[place.clone()]))
    }
}

/// Hands on each column's serial type and place, without keeping them.
#[inline]
pub(crate) fn each_column(
    record: &[u8],
    mut each: impl FnMut(u64, Range<usize>) -> Result<()>,
) -> Result<()> {
    let (header_end, mut at) = varint(record, 0)?;
    let header_end = usize::try_from(header_end).map_err(|_| malformed())?;
    let mut value_at = header_end;
    while at < header_end {
        let (serial_type, next) = varint(record, at)?;
        at = next;
        let bytes = value_bytes(serial_type)?;
        slice(record, value_at, bytes)?;
        each(serial_type, value_at..value_at + bytes)?;
        value_at += bytes;
    }
    Ok(())
}

/// A value from its serial type and bytes.
#[inline]
pub(crate) fn decode(serial_type: u64, bytes: &[u8]) -> ValueRef<'_> {
    match serial_type {
        0 => ValueRef::Null,
        1..=6 => {
            let negative = bytes.first().is_some_and(|first| first & 0x80 != 0);
            let begin = if negative { -1 } else { 0 };
            let joined = bytes
                .iter()
                .fold(begin, |sum: i64, byte| sum << 8 | i64::from(*byte));
            ValueRef::Integer(joined)
        }
        7 => {
            let bits = bytes
                .iter()
                .fold(0u64, |sum, byte| sum << 8 | u64::from(*byte));
            ValueRef::Real(f64::from_bits(bits))
        }
        8 => ValueRef::Integer(0),
        9 => ValueRef::Integer(1),
        odd if odd % 2 == 1 => ValueRef::Text(bytes),
        _ => ValueRef::Blob(bytes),
    }
}

/// A number of one to nine bytes, high bits first, and where the next field begins.
#[inline]
pub(crate) fn varint(bytes: &[u8], at: usize) -> Result<(u64, usize)> {
    // Nearly all are short.
    if let Some(byte @ ..0x80) = bytes.get(at) {
        return Ok((u64::from(*byte), at + 1));
    }
    let mut value = 0u64;
    for count in 0..9 {
        let byte = *bytes.get(at + count).ok_or_else(malformed)?;
        if count == 8 {
            return Ok((value << 8 | u64::from(byte), at + 9));
        }
        value = value << 7 | u64::from(byte & 0x7f);
        if byte & 0x80 == 0 {
            return Ok((value, at + count + 1));
        }
    }
    unreachable!("the ninth byte ends a number")
}

/// The same the other way.
pub(crate) fn put_varint(bytes: &mut Vec<u8>, value: u64) {
    if value >> 56 != 0 {
        let high = value >> 8;
        bytes.extend((0..8).rev().map(|group| low_seven(high, group) | 0x80));
        bytes.push(value.to_be_bytes()[7]);
        return;
    }
    let groups = (64 - value.leading_zeros()).div_ceil(7).max(1);
    for group in (0..groups).rev() {
        let more = if group > 0 { 0x80 } else { 0 };
        bytes.push(low_seven(value, group) | more);
    }
}

fn low_seven(value: u64, group: u32) -> u8 {
    u8::try_from(value >> (7 * group) & 0x7f).expect("seven bits")
}

/// Length of a header with so many bytes of types: it counts itself.
fn header_bytes(types: usize) -> u64 {
    let types = types as u64;
    (1..=9)
        .map(|own| types + own)
        .find(|total| {
            let mut length = Vec::new();
            put_varint(&mut length, *total);
            length.len() as u64 == total - types
        })
        .expect("a header's length fits into nine bytes")
}

#[inline]
fn value_bytes(serial_type: u64) -> Result<usize> {
    Ok(match serial_type {
        0 | 8 | 9 => 0,
        1..=4 => usize::try_from(serial_type).map_err(|_| malformed())?,
        5 => 6,
        6 | 7 => 8,
        10 | 11 => return Err(malformed()),
        _ => usize::try_from((serial_type - 12) / 2).map_err(|_| malformed())?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_read_back_as_they_were_written() {
        for shift in 0..64 {
            for value in [1u64 << shift, (1 << shift) - 1, u64::MAX >> shift] {
                let mut bytes = vec![7];
                put_varint(&mut bytes, value);
                assert_eq!(varint(&bytes, 1).unwrap(), (value, bytes.len()));
            }
        }
    }

    #[test]
    fn a_text_of_any_length_takes_the_place_of_another() {
        let mut record = vec![4, 17, 1, 12];
        record.extend_from_slice(b"ab\x85");
        for length in [0, 1, 57, 58, 9000] {
            let text = "x".repeat(length);
            let changed = Record::parse(&record).unwrap().with_texts(&[(0, &text)]);
            let changed = Record::parse(&changed).unwrap();
            assert_eq!(changed.text(0), Some(text));
            assert_eq!(changed.integer(1), Some(-123));
            assert_eq!(changed.columns.len(), 3);
        }
    }
}
