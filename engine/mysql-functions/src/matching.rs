//! Searches in text under a collation: LOCATE, FIND_IN_SET, GREATEST and LEAST.

use std::collections::HashMap;

use super::binary::on_strings;
use super::collation::Collation;
use super::convert::{integer, text};
use super::padding::order_key;
use super::{Function, MANY, errors, function, unless_null};
use crate::value::Value;

/// The bytes that one search may weigh. Its work can grow with the product of both lengths.
const WEIGHED_BYTES_MAX: usize = 256 << 20;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_position(wanted, text, from, mark)
    function("mysql_position", (4, 4), |a| {
        on_strings(a, |a| {
            let [wanted, given] = [0, 1].map(|at| text(&a[at]).unwrap_or_default());
            let skipped = usize::try_from(integer(&a[2]).unwrap_or(0).saturating_sub(1));
            let mut starts = given.char_indices().map(|(at, _)| at).chain([given.len()]);
            let Some(start) = skipped.ok().and_then(|skipped| starts.nth(skipped)) else {
                return Ok(Value::Integer(0));
            };
            let found = find(marked(&a[3]), &wanted, &given[start..])?;
            Ok(counted_from_one(
                found.map(|at| given[..start + at].chars().count()),
            ))
        })
    }),
    // mysql_extreme_text(1 for the greatest, mark, texts…): the first of equal ones. A `_bin` collation has no mark.
    function("mysql_extreme_text", (3, MANY), |a| {
        unless_null(a, |a| {
            let (all, collation) = (
                a[2..].iter().filter_map(text),
                a[1].as_text().and_then(Collation::of_mark),
            );
            let found = match integer(&a[0]) {
                Some(1) => all.rev().max_by_key(|one| order_key(one, collation)),
                _ => all.min_by_key(|one| order_key(one, collation)),
            };
            Ok(found.map_or(Value::Null, |found| Value::Text(found.into_owned())))
        })
    }),
    // mysql_list_position(wanted, list, mark)
    function("mysql_list_position", (3, 3), |a| {
        on_strings(a, |a| {
            let [wanted, list] = [0, 1].map(|at| text(&a[at]).unwrap_or_default());
            let found = list.split(',').position(equal_to(marked(&a[2]), &wanted));
            // MySQL does not search a list that has fewer bytes.
            Ok(counted_from_one(
                found.filter(|_| list.len() >= wanted.len().max(1)),
            ))
        })
    }),
];

fn marked(mark: &Value) -> Collation {
    mark.as_text()
        .and_then(Collation::of_mark)
        .unwrap_or(Collation::DEFAULT)
}

/// A place as MySQL counts it, and 0 for none.
pub(super) fn counted_from_one(place: Option<usize>) -> Value {
    Value::Integer(place.map_or(0, |at| at as i64 + 1))
}

/// A test for texts that weigh the same as this one. Trailing spaces count.
pub(super) fn equal_to(collation: Collation, wanted: &str) -> impl FnMut(&str) -> bool {
    let key = move |text: &str| collation.key(&[text, "|"].concat());
    let (is_plain, mut own) = (collation.has_prefixes() && wanted.is_ascii(), None);
    move |other| match is_plain && other.is_ascii() {
        true => other.eq_ignore_ascii_case(wanted),
        false => *own.get_or_insert_with(|| key(wanted)) == key(other),
    }
}

/// As in MySQL, a match has as many bytes as what is sought: `è` finds `é` and `ss` finds `ß`, but `e` finds no `é`.
fn find(collation: Collation, wanted: &str, given: &str) -> Result<Option<usize>, String> {
    if wanted.is_empty() || collation.has_prefixes() && wanted.is_ascii() && given.is_ascii() {
        return Ok(given
            .to_ascii_lowercase()
            .find(&wanted.to_ascii_lowercase()));
    }
    let key = collation.key(wanted);
    let may_begin = |c: char| {
        !collation.has_prefixes()
            || key.starts_with(&collation.prefix_key(c.encode_utf8(&mut [0; 4])))
    };
    let (mut ascii, mut others) = ([None; 128], HashMap::new());
    let (mut is_equal, mut weighed) = (equal_to(collation, wanted), 0);
    for (at, first) in given.char_indices() {
        let known = ascii
            .get_mut(first as usize)
            .unwrap_or_else(|| others.entry(first).or_default());
        let part = given.get(at..at + wanted.len());
        let Some(part) = part.filter(|_| *known.get_or_insert_with(|| may_begin(first))) else {
            continue;
        };
        if is_equal(part) {
            return Ok(Some(at));
        }
        weighed += part.len();
        if weighed > WEIGHED_BYTES_MAX {
            return Err(errors::CAPACITY_EXCEEDED
                .text("The strings are too long for a search by their collation; use BINARY"));
        }
    }
    Ok(None)
}
