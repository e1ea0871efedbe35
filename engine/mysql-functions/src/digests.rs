//! `MD5`, `SHA1`, `SHA2`, `CRC32` and base 64, for applications that let the database compute them.
//!
//! Nothing of ours is protected by them.

use md5::Md5;
use sha1::Sha1;
use sha2::{Digest as _, Sha224, Sha256, Sha384, Sha512};

use super::convert::{bytes, from_bytes, integer, text};
use super::{Function, errors, function, unless_null, warnings};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_md5", (1, 1), |a| {
        unless_null(a, |a| Ok(in_hex(&a[0], |message| Md5::digest(message))))
    }),
    function("mysql_sha1", (1, 1), |a| {
        unless_null(a, |a| Ok(in_hex(&a[0], |message| Sha1::digest(message))))
    }),
    function("mysql_sha2", (2, 2), |a| {
        unless_null(a, |a| match integer(&a[1]) {
            Some(224) => Ok(in_hex(&a[0], |message| Sha224::digest(message))),
            Some(0 | 256) => Ok(in_hex(&a[0], |message| Sha256::digest(message))),
            Some(384) => Ok(in_hex(&a[0], |message| Sha384::digest(message))),
            Some(512) => Ok(in_hex(&a[0], |message| Sha512::digest(message))),
            _ => {
                warnings::note(errors::WRONG_PARAMETERS_TO_NATIVE_FCT, || {
                    "Incorrect parameters in the call to native function 'sha2'".into()
                });
                Ok(Value::Null)
            }
        })
    }),
    // mysql_crc32(string, the sum of what comes before it)
    function("mysql_crc32", (1, 2), |a| {
        unless_null(a, |a| {
            let mut sum = !(a.get(1).and_then(integer).unwrap_or(0) as u32);
            for byte in bytes(&a[0]).unwrap_or_default().iter() {
                sum ^= u32::from(*byte);
                for _ in 0..8 {
                    sum = (sum >> 1) ^ (0xEDB8_8320 & (sum & 1).wrapping_neg());
                }
            }
            Ok(Value::Integer(i64::from(!sum)))
        })
    }),
    function("mysql_to_base64", (1, 1), |a| {
        unless_null(a, |a| {
            Ok(Value::Text(to_base64(&bytes(&a[0]).unwrap_or_default())))
        })
    }),
    function("mysql_from_base64", (1, 1), |a| {
        unless_null(a, |a| {
            let decoded = from_base64(&text(&a[0]).unwrap_or_default());
            Ok(decoded.map_or(Value::Null, from_bytes))
        })
    }),
];

/// The digest of a value's bytes, in lower-case hexadecimal.
fn in_hex<D: AsRef<[u8]>>(value: &Value, digest: impl FnOnce(&[u8]) -> D) -> Value {
    Value::Text(hex::encode(digest(&bytes(value).unwrap_or_default())))
}

const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// With a line break after 76 characters, as MySQL has it.
fn to_base64(bytes: &[u8]) -> String {
    let mut text = String::new();
    for (at, chunk) in bytes.chunks(3).enumerate() {
        if at > 0 && at % 19 == 0 {
            text.push('\n');
        }
        let at_or_zero = |at: usize| u32::from(chunk.get(at).copied().unwrap_or(0));
        let joined = (at_or_zero(0) << 16) | (at_or_zero(1) << 8) | at_or_zero(2);
        for place in 0..4 {
            let sextet = (joined >> (18 - 6 * place)) & 63;
            text.push(if place <= chunk.len() {
                char::from(ALPHABET[sextet as usize])
            } else {
                '='
            });
        }
    }
    text
}

fn from_base64(text: &str) -> Option<Vec<u8>> {
    let letters: Vec<u8> = text.bytes().filter(|b| !b.is_ascii_whitespace()).collect();
    let mut bytes = Vec::with_capacity(letters.len() / 4 * 3);
    for chunk in letters.chunks(4) {
        let given = chunk.iter().take_while(|b| **b != b'=').count();
        if chunk.len() != 4 || given < 2 || bytes.len() % 3 != 0 || (given < 4 && chunk[3] != b'=')
        {
            return None;
        }
        let mut joined = 0_u32;
        for letter in chunk {
            let sextet = match letter {
                b'=' => 0,
                letter => ALPHABET.iter().position(|known| known == letter)?,
            };
            joined = (joined << 6) | u32::try_from(sextet).ok()?;
        }
        bytes.extend_from_slice(&joined.to_be_bytes()[1..given]);
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    #[test]
    fn digests_are_those_of_the_standards() {
        let of = |name: &str| call(name, &["abc".into()]);
        assert_eq!(
            of("mysql_md5"),
            Value::from("900150983cd24fb0d6963f7d28e17f72")
        );
        assert_eq!(
            of("mysql_sha1"),
            Value::from("a9993e364706816aba3e25717850c26c9cd0d89d")
        );
        assert_eq!(
            call("mysql_sha2", &["abc".into(), 256.into()]),
            Value::from("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
        );
        assert_eq!(
            call("mysql_crc32", &["MySQL".into()]),
            Value::Integer(3_259_397_556)
        );
        // More than one block.
        let long = "x".repeat(200);
        assert_eq!(
            call("mysql_md5", &[long.as_str().into()]),
            Value::from("30a83621ce5422fbdfdd539777458c78")
        );
    }

    #[test]
    fn sha2_has_four_lengths_and_is_null_for_others() {
        let of = |bits: i64| call("mysql_sha2", &["abc".into(), bits.into()]);
        assert_eq!(
            of(224),
            Value::from("23097d223405d8228642a477bda255b32aadbce4bda0b3f7e36c9da7")
        );
        assert_eq!(
            of(384),
            Value::from(
                "cb00753f45a35e8bb5a03d699ac65007272c32ab0eded1631a8b605a43ff5bed8086072ba1e7cc2358baeca134c825a7"
            )
        );
        assert_eq!(
            of(512),
            Value::from(
                "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a\
                 2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f"
            )
        );
        assert_eq!(of(0), of(256));
        assert_eq!(of(1), Value::Null);
    }

    #[test]
    fn base_64_gives_back_what_went_in() {
        for text in [
            "",
            "a",
            "ab",
            "abc",
            "a longer text of more than fifty-seven characters, so two lines",
        ] {
            let coded = call("mysql_to_base64", &[text.into()]);
            assert_eq!(call("mysql_from_base64", &[coded]), Value::from(text));
        }
        assert_eq!(
            call("mysql_to_base64", &["abcd".into()]),
            Value::from("YWJjZA==")
        );
        assert_eq!(call("mysql_from_base64", &["YWJ".into()]), Value::Null);
    }
}
