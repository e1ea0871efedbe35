//! MySQL's latin1, which is Windows-1252 with a character for each of the 256 bytes.

use encoding_rs::WINDOWS_1252;

use super::convert::bytes;
use super::{Function, function};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[function("mysql_from_latin1", (1, 1), |a| {
    Ok(bytes(&a[0]).map_or(Value::Null, |bytes| Value::Text(decode(&bytes))))
})];

/// The text of these bytes.
pub fn decode(bytes: &[u8]) -> String {
    WINDOWS_1252
        .decode_without_bom_handling(bytes)
        .0
        .into_owned()
}

/// The bytes of a text, with `?` for a character that latin1 lacks.
pub fn encode(text: &str) -> Vec<u8> {
    let byte = |c: char| match WINDOWS_1252.encode(c.encode_utf8(&mut [0; 4])) {
        (bytes, _, false) => bytes[0],
        _ => b'?',
    };
    let chars = text.chars();
    Vec::from_iter(chars.map(|c| if c.is_ascii() { c as u8 } else { byte(c) }))
}
