//! MySQL's latin1, which is Windows-1252 with a character for each of the 256 bytes.

use encoding_rs::WINDOWS_1252;

use super::convert::{bytes, from_bytes};
use super::{Function, function};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_from_latin1", (1, 1), |a| {
        Ok(bytes(&a[0]).map_or(Value::Null, |bytes| Value::Text(decode(&bytes))))
    }),
    // A text with other characters keeps its bytes: a client that logs in with latin1 has sent these.
    function("mysql_to_latin1", (1, 1), |a| {
        let encoded = a[0].as_text().and_then(encode_all);
        Ok(encoded.map_or_else(|| a[0].clone(), from_bytes))
    }),
];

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

/// The bytes of a text, unless it has such a character.
pub fn encode_all(text: &str) -> Option<Vec<u8>> {
    let (bytes, _, is_lossy) = WINDOWS_1252.encode(text);
    (!is_lossy).then(|| bytes.into_owned())
}
