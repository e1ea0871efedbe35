//! AES_ENCRYPT and AES_DECRYPT in MySQL's default mode, `aes-128-ecb`, and RANDOM_BYTES.

use aes::cipher::{BlockCipherDecrypt, BlockCipherEncrypt, KeyInit};
use aes::{Aes128, Block};
use sha2::{Digest, Sha256};

use crate::convert::{bytes, from_bytes, integer};
use crate::value::Value;
use crate::{Function, Outcome, errors, function, unless_null};

const BLOCK_BYTES: usize = 16;
const RANDOM_BYTES_MAX: i64 = 1024;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_aes_encrypt", (2, 2), |a| unless_null(a, encrypt)),
    function("mysql_aes_decrypt", (2, 2), |a| {
        unless_null(a, |a| Ok(decrypt(a).map_or(Value::Null, from_bytes)))
    }),
    // mysql_random_bytes(length, seed)
    function("mysql_random_bytes", (2, 2), |a| {
        unless_null(a, random_bytes)
    }),
];

/// A longer key is folded onto itself.
fn cipher(key: &Value) -> Aes128 {
    let mut folded = [0; BLOCK_BYTES];
    for (at, byte) in bytes(key).unwrap_or_default().iter().enumerate() {
        folded[at % BLOCK_BYTES] ^= byte;
    }
    Aes128::new(&folded.into())
}

fn each_block(data: &mut [u8], change: impl Fn(&mut Block)) {
    for block in data.as_chunks_mut::<BLOCK_BYTES>().0 {
        change(block.into());
    }
}

fn encrypt(args: &[Value]) -> Outcome {
    let (mut data, cipher) = (
        bytes(&args[0]).unwrap_or_default().into_owned(),
        cipher(&args[1]),
    );
    let padding = BLOCK_BYTES - data.len() % BLOCK_BYTES;
    data.resize(data.len() + padding, padding as u8);
    each_block(&mut data, |block| cipher.encrypt_block(block));
    Ok(from_bytes(data))
}

fn decrypt(args: &[Value]) -> Option<Vec<u8>> {
    let (mut data, cipher) = (bytes(&args[0])?.into_owned(), cipher(&args[1]));
    each_block(&mut data, |block| cipher.decrypt_block(block));
    let last = *data
        .last()
        .filter(|_| data.len().is_multiple_of(BLOCK_BYTES))?;
    let padding = data.split_off(data.len().checked_sub(last.into())?);
    let is_padded =
        (1..=BLOCK_BYTES).contains(&padding.len()) && padding.iter().all(|byte| *byte == last);
    is_padded.then_some(data)
}

/// SHA-256 of a counter and a secret seed, so that a write which repeats the call gets the same bytes.
fn random_bytes(args: &[Value]) -> Outcome {
    let Some(length @ 1..=RANDOM_BYTES_MAX) = integer(&args[0]) else {
        return Err(
            errors::DATA_OUT_OF_RANGE.text("length value is out of range in 'random_bytes'")
        );
    };
    let seed = bytes(&args[1]).unwrap_or_default();
    let all = (0..=u8::MAX).flat_map(|at| Sha256::digest([&[at], &seed[..]].concat()));
    Ok(from_bytes(all.take(length as usize).collect()))
}
