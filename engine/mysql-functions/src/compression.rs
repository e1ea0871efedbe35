//! COMPRESS and its relatives. The format is the original length in four bytes, and then a zlib stream.

use miniz_oxide::deflate::compress_to_vec_zlib;
use miniz_oxide::inflate::{TINFLStatus, decompress_to_vec_zlib_with_limit};

use crate::convert::{bytes, from_bytes};
use crate::value::Value;
use crate::warnings::warn;
use crate::{Function, Outcome, TEXT_MAX, errors, function};

/// zlib's default.
const LEVEL: u8 = 6;
const LENGTH_MASK: u32 = 0x3FFF_FFFF;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_compress", (1, 1), |a| {
        unless_empty(&a[0], |data| Some(compress(data)))
    }),
    function("mysql_uncompress", (1, 1), |a| {
        unless_empty(&a[0], uncompress)
    }),
    function("mysql_uncompressed_length", (1, 1), |a| {
        Ok(match bytes(&a[0]).as_deref() {
            None => Value::Null,
            Some([]) => Value::Integer(0),
            Some(data) => Value::Integer(parts(data).map_or(0, |(length, _)| length.into())),
        })
    }),
];

fn unless_empty(value: &Value, run: fn(&[u8]) -> Option<Vec<u8>>) -> Outcome {
    Ok(match bytes(value).as_deref() {
        Some([]) => Value::from(""),
        data => data.and_then(run).map_or(Value::Null, from_bytes),
    })
}

fn compress(data: &[u8]) -> Vec<u8> {
    let mut packed = Vec::from((data.len() as u32 & LENGTH_MASK).to_le_bytes());
    packed.extend(compress_to_vec_zlib(data, LEVEL));
    // A CHAR column would drop the space.
    if packed.ends_with(b" ") {
        packed.push(b'.');
    }
    packed
}

fn parts(data: &[u8]) -> Option<(u32, &[u8])> {
    let Some((length, stream @ [_, ..])) = data.split_first_chunk() else {
        warn_of_damage();
        return None;
    };
    Some((u32::from_le_bytes(*length) & LENGTH_MASK, stream))
}

fn uncompress(data: &[u8]) -> Option<Vec<u8>> {
    let (length, stream) = parts(data)?;
    if length as usize > TEXT_MAX {
        warn(errors::TOO_BIG_FOR_UNCOMPRESS, || {
            format!("Uncompressed data size too large; the maximum size is {TEXT_MAX}")
        });
        return None;
    }
    let unpacked = decompress_to_vec_zlib_with_limit(stream, length as usize);
    let report = |status| match status {
        TINFLStatus::HasMoreOutput => warn(errors::ZLIB_Z_BUF_ERROR, || {
            "ZLIB: Not enough room in the output buffer".into()
        }),
        _ => warn_of_damage(),
    };
    unpacked.map_err(|error| report(error.status)).ok()
}

fn warn_of_damage() {
    warn(errors::ZLIB_Z_DATA_ERROR, || {
        "ZLIB: Input data corrupted".into()
    });
}
