//! ENUM and SET. A column stores the names of members as its definition spells them.

use std::cmp::Ordering;

use super::collation::Collation;
use super::convert::{integer, text};
use super::fit::{Fit, Misfit, misfit};
use super::matching::{counted_from_one, equal_to};
use super::{Function, MANY, errors, function, unless_null};
use crate::letter_case::lowercase;
use crate::value::Value;

/// Separates the members of a printed list, so no member holds it.
pub const SEPARATOR: &str = "\u{1}";

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_index(value, is_set, members…): the value as the number that it is.
    function("mysql_index", (2, MANY), |a| {
        unless_null(a, |a| {
            let given = text(&a[0]).unwrap_or_default();
            let members = Vec::from_iter(a[2..].iter().filter_map(text));
            let place = |name| place_among(&members, None, name);
            if integer(&a[1]) != Some(1) {
                return Ok(counted_from_one(place(&given)));
            }
            let places = names_in(&given).filter_map(place).filter(|at| *at < 64);
            Ok(Value::Integer(places.fold(0, |bits, at| bits | 1 << at)))
        })
    }),
    // mysql_member(text, is_set, mark, members): the stored value that is equal to the text, or else the text.
    function("mysql_member", (4, 4), |a| {
        let (Value::Text(given), Value::Text(members)) = (&a[0], &a[3]) else {
            return Ok(a[0].clone());
        };
        let members = Vec::from_iter(members.split(SEPARATOR));
        let spelled =
            |name| place_among(&members, a[2].as_text(), name).map_or(name, |at| members[at]);
        Ok(Value::Text(match integer(&a[1]) {
            Some(1) => Vec::from_iter(given.splitn(members.len(), ',').map(spelled)).join(","),
            _ => spelled(given).to_owned(),
        }))
    }),
    // mysql_member_bound(sign, text, key, mark, members)
    function("mysql_member_bound", (5, 5), |a| {
        unless_null(a, |a| Ok(bound(a)))
    }),
];

/// A bound for the index of an ENUM: the text if NOCASE admits each member by it that the key admits, and otherwise one
/// that admits all.
fn bound(args: &[Value]) -> Value {
    let [sign, mark, members] = [0, 3, 4].map(|at| args[at].as_text().unwrap_or_default());
    let admits = |order| {
        sign.contains(match order {
            Ordering::Less => '<',
            Ordering::Equal => '=',
            Ordering::Greater => '>',
        })
    };
    if let (Value::Text(text), Value::Blob(key), Some(collation)) =
        (&args[1], &args[2], Collation::of_mark(mark))
    {
        let folded = text.to_ascii_lowercase();
        let is_kept = |member: &str| {
            admits(member.to_ascii_lowercase().cmp(&folded))
                || !admits(collation.key(member).cmp(key))
        };
        if !text.contains('\0') && members.split(SEPARATOR).chain([""]).all(is_kept) {
            return args[1].clone();
        }
    }
    match admits(Ordering::Less) {
        true => Value::Blob(Vec::new()),
        false => Value::from(""),
    }
}

/// Behind the members in a rule, this says how they match: by the collation with this mark, or else exactly.
pub fn collation_entry(mark: &str) -> String {
    format!("{SEPARATOR}{mark}")
}

/// The members of a rule, and the mark of its [`collation_entry`].
pub(super) fn parted(entries: &[String]) -> (&[String], Option<&str>) {
    match entries.split_last() {
        Some((last, members)) if let Some(mark) = last.strip_prefix(SEPARATOR) => {
            (members, Some(mark))
        }
        _ => (entries, None),
    }
}

fn names_in(set: &str) -> impl Iterator<Item = &str> {
    set.split(',').filter(|_| !set.is_empty())
}

/// The same spelling goes first. Without a mark, only case is ignored.
fn place_among(members: &[impl AsRef<str>], mark: Option<&str>, name: &str) -> Option<usize> {
    let all = || members.iter().map(AsRef::as_ref);
    all()
        .position(|member| member == name)
        .or_else(|| match mark {
            Some(mark) => all().position(equal_to(Collation::of_mark(mark)?, name)),
            None => {
                let name = lowercase(name);
                all().position(|member| lowercase(member) == name)
            }
        })
}

impl Fit {
    pub(super) fn member(&self, value: &Value, entries: &[String]) -> Result<Value, Misfit> {
        let (members, mark) = parted(entries);
        let place = |number: i64| usize::try_from(number.checked_sub(1)?).ok();
        let given = text(value).unwrap_or_default();
        let (named, trimmed) = (
            |name| place_among(members, mark, name),
            given.trim_end_matches(' '),
        );
        let found = match value {
            Value::Integer(number) => place(*number),
            Value::Real(number) => place(*number as i64),
            _ => named(&given)
                .or_else(|| named(trimmed))
                .or_else(|| place(trimmed.trim_ascii_start().parse().ok()?)),
        };
        if let Some(member) = found.and_then(|at| members.get(at)) {
            return Ok(Value::Text(member.clone()));
        }
        let invalid = self.truncated(Value::from(""))?;
        match members.iter().any(String::is_empty) {
            true => Err(self.ambiguous("an invalid value in an ENUM that has an empty member")),
            false => Ok(invalid),
        }
    }

    pub(super) fn members(&self, value: &Value, entries: &[String]) -> Result<Value, Misfit> {
        let (members, mark) = parted(entries);
        let given = text(value).unwrap_or_default();
        let named =
            |names| Vec::from_iter(names_in(names).map(|name| place_among(members, mark, name)));
        let mut places = named(&given);
        if places.contains(&None) {
            places = named(given.trim_end_matches(' '));
        }
        // A number has a bit for each member.
        let bits = match value {
            Value::Integer(bits) => Some(bits.cast_unsigned()),
            Value::Real(bits) => Some((*bits as i64).cast_unsigned()),
            _ => given
                .trim_ascii_start()
                .parse()
                .ok()
                .filter(|_| places.contains(&None)),
        };
        if let Some(bits) = bits {
            let set = (0..64_usize).filter(|at| (bits >> at) & 1 == 1);
            places = set.map(|at| (at < members.len()).then_some(at)).collect();
        }
        let kept = (0..members.len()).filter(|at| places.contains(&Some(*at)));
        let kept = Vec::from_iter(kept.map(|at| members[at].as_str()));
        if kept.first() == Some(&"") {
            return Err(self.ambiguous("a value of a SET that begins with its empty member"));
        }
        let kept = Value::from(kept.join(","));
        match places.contains(&None) {
            true => self.truncated(kept),
            false => Ok(kept),
        }
    }

    /// For a value whose name is that of another one.
    fn ambiguous(&self, what: &str) -> Misfit {
        let message = format!(
            "This version of MySQL doesn't yet support '{what} (give `{}` the name of a member)'",
            self.column
        );
        misfit(errors::NOT_SUPPORTED_YET, message)
    }
}
