//! The order of PAD SPACE, in which a text that goes on with a tab comes before its own beginning.
//!
//! Stored keys only lack the trailing spaces, and so have it behind (ADR 332).

use super::collation::Collation;
use super::convert::text;
use super::{Function, function};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_order_key(text, mark): without a mark, for a `_bin` collation.
    function("mysql_order_key", (2, 2), |a| {
        let collation = a[1].as_text().and_then(Collation::of_mark);
        Ok(text(&a[0]).map_or(Value::Null, |it| Value::Blob(order_key(&it, collation))))
    }),
];

/// The end counts as a space, and behind each space a digit says whether what follows is less, the same or more.
pub(super) fn order_key(text: &str, collation: Option<Collation>) -> Vec<u8> {
    let key = |text: &str| collation.map_or_else(|| text.into(), |it| it.key(text));
    if collation.is_some_and(|it| !it.pads()) {
        return key(text);
    }
    let (space, mut digit) = (key(" 1"), '1');
    let mut backwards = String::from("1 ");
    for c in text.trim_end_matches(' ').chars().rev() {
        match c {
            ' ' => backwards.push(digit),
            _ if c.is_control() && key(&format!("{c}1")) < space => digit = '0',
            _ => digit = '2',
        }
        backwards.push(c);
    }
    key(&String::from_iter(backwards.chars().rev()))
}
