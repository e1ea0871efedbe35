//! SQLite's variable-length integers: big-endian groups of seven bits, and all eight bits of a ninth byte.

use crate::error::{Result, corrupt};

/// Reads the number at `at`, and moves past it.
#[inline]
pub(crate) fn read(bytes: &[u8], at: &mut usize) -> Result<u64> {
    match bytes.get(*at) {
        Some(&byte @ ..0x80) => {
            *at += 1;
            Ok(byte.into())
        }
        _ => read_long(bytes, at).ok_or_else(|| corrupt("a record ends within a number")),
    }
}

/// Reads a length, offset or count, which has at most 31 bits.
#[inline]
pub(crate) fn read_size(bytes: &[u8], at: &mut usize) -> Result<usize> {
    match read(bytes, at)? {
        size @ ..0x8000_0000 => Ok(size as usize),
        _ => Err(corrupt("a size is out of range")),
    }
}

#[inline]
pub(crate) fn write(out: &mut Vec<u8>, number: u64) {
    if number < 0x80 {
        out.push(number as u8);
    } else {
        write_long(out, number);
    }
}

fn read_long(bytes: &[u8], at: &mut usize) -> Option<u64> {
    let mut number = 0;
    for (count, &byte) in bytes.get(*at..)?.iter().enumerate() {
        number = match count {
            8 => number << 8 | u64::from(byte),
            _ => number << 7 | u64::from(byte & 0x7f),
        };
        if count == 8 || byte < 0x80 {
            *at += count + 1;
            return Some(number);
        }
    }
    None
}

fn write_long(out: &mut Vec<u8>, number: u64) {
    let (high, groups, last) = match number >> 56 {
        0 => (number >> 7, number.ilog2() / 7, number as u8 & 0x7f),
        _ => (number >> 8, 8, number as u8),
    };
    out.extend(
        (0..groups)
            .rev()
            .map(|group| (high >> (7 * group)) as u8 | 0x80),
    );
    out.push(last);
}
