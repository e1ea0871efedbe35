//! Where in a row a term occurs.
//!
//! A list begins in column 0. The number 1 is followed by the next column. Any other number is the distance from
//! the previous offset in the column, plus 2. With `detail=column`, the column numbers are stored as the offsets.

use super::varint;
use crate::error::{Result, corrupt};

/// A column in the upper 32 bits, and the number of a token in that column in the lower.
pub(crate) type Position = u64;

const NEXT_COLUMN: u8 = 1;
const OFFSET_MAX: u32 = i32::MAX as u32;

pub(crate) fn position(column: usize, offset: u32) -> Position {
    (column as u64) << 32 | u64::from(offset)
}

pub(crate) fn column(position: Position) -> usize {
    (position >> 32) as usize
}

pub(crate) fn offset(position: Position) -> u32 {
    position as u32
}

/// Appends a position to a list that ends with `previous`, which is 0 for an empty list.
pub(crate) fn write(list: &mut Vec<u8>, mut previous: Position, next: Position) {
    if column(next) != column(previous) {
        list.push(NEXT_COLUMN);
        varint::write(list, column(next) as u64);
        previous = position(column(next), 0);
    }
    varint::write(list, next - previous + 2);
}

/// Calls `each` with the positions of a list, which ascend.
#[inline]
pub(crate) fn read(list: &[u8], mut each: impl FnMut(Position)) -> Result<()> {
    let (mut at, mut current) = (0, 0);
    while at < list.len() {
        match varint::read_size(list, &mut at)? {
            0 => return Err(corrupt("a position is invalid")),
            1 => {
                let next = position(varint::read_size(list, &mut at)?, 0);
                if next < current {
                    return Err(corrupt("columns are out of order"));
                }
                current = next;
            }
            distance => {
                current += distance as u64 - 2;
                if offset(current) > OFFSET_MAX {
                    return Err(corrupt("a position is out of range"));
                }
                each(current);
            }
        }
    }
    Ok(())
}
