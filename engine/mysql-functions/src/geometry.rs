//! Checks spatial values. Each is an SRID of four bytes, followed by the well-known binary form of a shape.

use crate::convert::{bytes, from_bytes};
use crate::errors;
use crate::fit::{ColumnLimit, Fit, Misfit, SPATIAL, misfit};
use crate::value::Value;

/// The place of a type is its number in the binary form. The last two are the same type.
pub const TYPES: [&str; 9] = [
    "geometry",
    "point",
    "linestring",
    "polygon",
    "multipoint",
    "multilinestring",
    "multipolygon",
    "geometrycollection",
    "geomcollection",
];

const ANY: u32 = 0;
const COLLECTION: u32 = 7;
const DEPTH_MAX: usize = 32;
const POINT_BYTES: usize = 16;

const HAS_SRID: u64 = 1 << 40;

/// Returns the limit of a column, or `None` if its type is not spatial.
pub fn limit(word: &str, srid: Option<u32>) -> Option<ColumnLimit> {
    let kind = TYPES.iter().position(|it| *it == word)? as u64;
    let srid = srid.map_or(0, |srid| HAS_SRID | u64::from(srid));
    Some(ColumnLimit::Bytes(
        SPATIAL | (kind.min(u64::from(COLLECTION)) << 32) | srid,
        true,
    ))
}

impl Fit {
    pub(crate) fn geometry(&self, value: &Value, limit: u64) -> Result<Value, Misfit> {
        let given = bytes(value).unwrap_or_default().into_owned();
        // Existing rows get the empty value for a new NOT NULL column, and their dump must load.
        if given.is_empty() && !self.strict {
            return Ok(from_bytes(given));
        }
        let (kind, wanted) = (u32::from((limit >> 32) as u8), limit as u32);
        match srid_of(&given, kind) {
            None => Err(misfit(
                errors::CANT_CREATE_GEOMETRY_OBJECT,
                "Cannot get geometry object from data you send to the GEOMETRY field".to_owned(),
            )),
            Some(srid) if limit & HAS_SRID != 0 && srid != wanted => Err(misfit(
                errors::WRONG_SRID_FOR_COLUMN,
                format!(
                    "The SRID of the geometry is {srid}, but the SRID of the column '{}' is {wanted}",
                    self.column
                ),
            )),
            Some(_) => Ok(from_bytes(given)),
        }
    }
}

/// Returns `None` unless the bytes are exactly one shape of this type.
fn srid_of(mut rest: &[u8], kind: u32) -> Option<u32> {
    let srid = number(&mut rest)?;
    shape(&mut rest, kind, 0)?;
    rest.is_empty().then_some(srid)
}

fn shape(rest: &mut &[u8], wanted: u32, depth: usize) -> Option<()> {
    // The internal form is always little-endian.
    *rest = rest.strip_prefix(b"\x01")?;
    let kind =
        number(rest).filter(|kind| depth < DEPTH_MAX && (wanted == ANY || wanted == *kind))?;
    match kind {
        1 => points(rest, 1),
        2 => line(rest),
        3 => (0..count(rest)?).try_for_each(|_| line(rest)),
        4..=6 => (0..count(rest)?).try_for_each(|_| shape(rest, kind - 3, depth + 1)),
        COLLECTION => (0..number(rest)?).try_for_each(|_| shape(rest, ANY, depth + 1)),
        _ => None,
    }
}

fn line(rest: &mut &[u8]) -> Option<()> {
    let length = count(rest)?;
    points(rest, length)
}

fn points(rest: &mut &[u8], count: u32) -> Option<()> {
    *rest = rest.get((count as usize).checked_mul(POINT_BYTES)?..)?;
    Some(())
}

fn count(rest: &mut &[u8]) -> Option<u32> {
    number(rest).filter(|count| *count > 0)
}

fn number(rest: &mut &[u8]) -> Option<u32> {
    let (first, others) = rest.split_first_chunk::<4>()?;
    *rest = others;
    Some(u32::from_le_bytes(*first))
}
