//! The order of PAD SPACE, in which a text that goes on with a tab comes before its own beginning.
//!
//! Stored keys only lack the trailing spaces, and so have it behind (ADR 332). The two orders agree on texts without a
//! *low* character, one that weighs less than a space. An empty mark stands for a `_bin` collation.

use std::cmp::Ordering;

use super::collation::{CASED, Collation};
use super::convert::text;
use super::expect::UNEXPECTED;
use super::{Function, function, keys};
use crate::errors;
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_order_key(text, mark)
    function("mysql_order_key", (2, 2), |a| {
        Ok(key_of(a).map_or(Value::Null, Value::Blob))
    }),
    // mysql_order_keyed(text, mark): as `mysql_keyed`.
    function("mysql_order_keyed", (2, 2), |a| {
        Ok(key_of(a).map_or(Value::Null, |key| keys::packed(key, &a[0])))
    }),
    // mysql_order_floor(text, mark): an index has no text before this that is equal or greater.
    function("mysql_order_floor", (2, 2), |a| Ok(of_text(a, floor))),
    // mysql_order_ceiling(text, mark): it has all texts before this that are equal or less.
    function("mysql_order_ceiling", (2, 2), |a| Ok(of_text(a, ceiling))),
    // mysql_order_expect(text, mark): the text. It stops at a low character, as `mysql_expect` does at a NUL.
    function("mysql_order_expect", (2, 2), |a| {
        match text(&a[0]).and_then(|it| first_low(&it, collation_of(a))) {
            Some(_) => Err(errors::NOT_SUPPORTED_YET.text(UNEXPECTED)),
            None => Ok(a[0].clone()),
        }
    }),
];

fn collation_of(args: &[Value]) -> Option<Collation> {
    args[1].as_text().and_then(Collation::of_mark)
}

fn key_of(args: &[Value]) -> Option<Vec<u8>> {
    let cased = args[1].as_text().and_then(|mark| mark.strip_prefix(CASED));
    let given = text(&args[0])?;
    Some(match cased.and_then(Collation::of_mark) {
        Some(collation) => collation.cased_key(&given),
        None => order_key(&given, collation_of(args)),
    })
}

fn of_text(args: &[Value], make: impl FnOnce(&str, Option<Collation>) -> Value) -> Value {
    text(&args[0]).map_or(Value::Null, |it| make(&it, collation_of(args)))
}

/// How a character compares with a space. `None` for a control character without weight.
fn beside_space(c: char, collation: Option<Collation>) -> Option<Ordering> {
    match c {
        ' '..='~' => Some(c.cmp(&' ')),
        _ if !collation.is_some_and(Collation::is_uca) => Some(c.cmp(&' ')),
        '\t'..='\r' | '\u{85}' | '\u{2028}' | '\u{2029}' => Some(Ordering::Less),
        _ if c.is_whitespace() => Some(Ordering::Equal),
        _ => (!c.is_control()).then_some(Ordering::Greater),
    }
}

fn first_low(text: &str, collation: Option<Collation>) -> Option<usize> {
    text.find(|c| beside_space(c, collation) == Some(Ordering::Less))
}

fn floor(text: &str, collation: Option<Collation>) -> Value {
    let Some(low) = first_low(text, collation) else {
        return stored(text, collation);
    };
    let is_blank = |c| beside_space(c, collation) != Some(Ordering::Greater);
    match stored(text[..low].trim_end_matches(is_blank), collation) {
        // The low character decides before any accent does.
        Value::Blob(key) => Value::Blob(key.into_iter().take_while(|byte| *byte > 1).collect()),
        other => other,
    }
}

fn ceiling(text: &str, collation: Option<Collation>) -> Value {
    let after_space = if collation.is_some_and(Collation::is_uca) {
        '_'
    } else {
        '!'
    };
    stored(
        &format!("{} {after_space}", text.trim_end_matches(' ')),
        collation,
    )
}

/// What an index holds.
fn stored(text: &str, collation: Option<Collation>) -> Value {
    collation.map_or_else(|| text.into(), |it| Value::Blob(it.key(text)))
}

/// The end counts as a space, and behind each space a digit says whether what follows is less, the same or more.
pub(super) fn order_key(text: &str, collation: Option<Collation>) -> Vec<u8> {
    if let Some(unpadded) = collation.filter(|it| !it.pads()) {
        return unpadded.key(text);
    }
    let (mut spelled, mut spaces) = (String::with_capacity(2 * text.len() + 2), 0);
    for c in text.trim_end_matches(' ').chars() {
        match beside_space(c, collation) {
            Some(Ordering::Equal) => spaces += 1,
            Some(order) if spaces > 0 => {
                let space = if order.is_lt() { " 0" } else { " 2" };
                spelled.extend(std::iter::repeat_n(space, std::mem::take(&mut spaces)));
                spelled.push(c);
            }
            _ => spelled.push(c),
        }
    }
    spelled.extend(std::iter::repeat_n(" 1", spaces + 1));
    match collation {
        Some(collation) => collation.key(&spelled),
        None => spelled.into_bytes(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bounds_hold_and_only_low_characters_change_the_order() {
        let parts = ["", "a", "á", " ", "\t", "\u{1}", "\u{A0}"];
        let texts = parts.map(|a| parts.map(|b| parts.map(|c| [a, b, c].concat())));
        let bytes = |value| match value {
            Value::Blob(key) => key,
            other => other.as_text().unwrap().trim_end_matches(' ').into(),
        };
        for name in [
            "",
            "utf8mb4_general_ci",
            "utf8mb4_unicode_ci",
            "uca1400_as_ci",
        ] {
            let by = (!name.is_empty()).then(|| Collation::named(name));
            let all = Vec::from_iter(texts.as_flattened().as_flattened().iter().map(|it| {
                let keys = [floor, stored, ceiling].map(|of| bytes(of(it, by)));
                (it, order_key(it, by), keys, first_low(it, by).is_some())
            }));
            for (a, a_order, [a_floor, a_key, _], a_is_low) in &all {
                for (b, _, [_, b_key, b_ceiling], b_is_low) in
                    all.iter().filter(|b| *a_order <= b.1)
                {
                    assert!(a_floor <= b_key && a_key < b_ceiling, "{name} {a:?} {b:?}");
                    assert!(
                        *a_is_low || *b_is_low || a_key <= b_key,
                        "{name} {a:?} {b:?}"
                    );
                }
            }
        }
    }
}
