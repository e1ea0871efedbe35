//! `SOUNDEX`, in MySQL's variant: the code has any length, and a vowel does not separate equal digits.

use super::convert::text;
use super::{Function, function};
use crate::value::Value;

/// The digit of each letter from A to Z; 0 for those that are left out.
const DIGITS: &[u8; 26] = b"01230120022455012623010202";

pub(super) const FUNCTIONS: &[Function] = &[function("mysql_soundex", (1, 1), |a| {
    if let Value::Blob(bytes) = &a[0] {
        let ascii = bytes.iter().copied().filter(u8::is_ascii).map(char::from);
        return Ok(Value::Text(soundex(&String::from_iter(ascii))));
    }
    Ok(text(&a[0]).map_or(Value::Null, |given| Value::Text(soundex(&given))))
})];

fn soundex(given: &str) -> String {
    let mut letters = given
        .chars()
        .filter(|c| c.is_ascii_alphabetic() || *c >= 'À');
    let Some(first) = letters.next() else {
        return String::new();
    };
    let (mut code, mut last) = (String::from(first.to_ascii_uppercase()), digit(first));
    for next in letters.map(digit).filter(|next| *next != '0') {
        if std::mem::replace(&mut last, next) != next {
            code.push(next);
        }
    }
    format!("{code:0<4}")
}

fn digit(letter: char) -> char {
    match u8::try_from(letter.to_ascii_uppercase()) {
        Ok(letter @ b'A'..=b'Z') => DIGITS[usize::from(letter - b'A')].into(),
        _ => '0',
    }
}
