//! Functions that choose among their arguments by a number: MAKE_SET, EXPORT_SET and INTERVAL.

use super::binary::{bytewise, on_strings};
use super::convert::{integer, number, text};
use super::{Function, MANY, TEXT_MAX, function, too_large};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("mysql_make_set", (2, MANY), |a| {
        let Some(bits) = integer(&a[0]) else {
            return Ok(Value::Null);
        };
        bytewise(&a[1..], |names| {
            let chosen = (0..64).zip(names).filter(|(at, _)| bits >> at & 1 == 1);
            Ok(Value::Text(
                Vec::from_iter(chosen.filter_map(|(_, name)| text(name))).join(","),
            ))
        })
    }),
    // mysql_export_set(bits, on, off, separator, count)
    function("mysql_export_set", (5, 5), |a| {
        on_strings(a, |a| {
            let [on, off, separator] = [1, 2, 3].map(|at| text(&a[at]).unwrap_or_default());
            let [bits, count] = [0, 4].map(|at| integer(&a[at]).unwrap_or(0));
            let count = (count as u32).min(64) as usize;
            if (on.len().max(off.len()) + separator.len()) * count > TEXT_MAX {
                return Err(too_large());
            }
            let all = (0..count).map(|at| if bits >> at & 1 == 1 { &*on } else { &*off });
            Ok(Value::Text(Vec::from_iter(all).join(&separator)))
        })
    }),
    // mysql_interval(value, bounds…): all are numbers, or all are the keys of decimals.
    function("mysql_interval", (2, MANY), |a| {
        let is_reached = |bound: &&Value| match (&a[0], bound) {
            (Value::Blob(key), Value::Blob(bound)) => bound <= key,
            _ => number(bound) <= number(&a[0]),
        };
        Ok(Value::Integer(match a[0] {
            Value::Null => -1,
            _ => a[1..].iter().take_while(is_reached).count() as i64,
        }))
    }),
];
