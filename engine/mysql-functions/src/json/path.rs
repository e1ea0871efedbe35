//! Paths: `$.a[last]`, `$[1 to 3]`, `$**.b`.

use std::collections::HashSet;
use std::ops::Range;

use super::{Json, Reader, Step};

/// Each leg can visit the whole document.
const LEGS_MAX: usize = 256;

/// A position in an array.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cell {
    FromStart(usize),
    FromEnd(usize),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Leg {
    Key(String),
    Cell(Cell),
    Range(Cell, Cell),
    AnyKey,
    AnyCell,
    /// `**`
    Descendants,
}

impl Cell {
    fn read(text: &str) -> Option<Self> {
        let number = |text: &str| text.trim().parse().ok();
        match text.trim().strip_prefix("last") {
            Some("") => Some(Self::FromEnd(0)),
            Some(back) => number(back.trim().strip_prefix('-')?).map(Self::FromEnd),
            None => number(text).map(Self::FromStart),
        }
    }

    /// The one element, or the empty range at that end of the array which it lies beyond.
    pub(crate) fn within(self, length: usize) -> Range<usize> {
        match self {
            Self::FromStart(at) if at < length => at..at + 1,
            Self::FromStart(_) => length..length,
            Self::FromEnd(back) if back < length => length - back - 1..length - back,
            Self::FromEnd(_) => 0..0,
        }
    }
}

impl Leg {
    /// True if it can lead to several values.
    pub(crate) fn is_wildcard(&self) -> bool {
        !matches!(self, Self::Key(_) | Self::Cell(_))
    }

    fn read(reader: &mut Reader<'_>) -> Option<Self> {
        if reader.take("**") {
            let goes_on = reader.rest.trim_start().starts_with(['.', '[']);
            return goes_on.then_some(Self::Descendants);
        }
        if reader.take("[") {
            let inside;
            (inside, reader.rest) = reader.rest.split_once(']')?;
            return Self::of_brackets(inside.trim());
        }
        reader.take(".").then_some(())?;
        if reader.take("*") {
            return Some(Self::AnyKey);
        }
        if reader.rest.starts_with('"') {
            return reader.text().map(Self::Key);
        }
        // As in MariaDB, a name such as `a-b` needs no quotes.
        let name = reader.rest.split(['.', '[']).next()?.split("**").next()?;
        reader.rest = &reader.rest[name.len()..];
        (!name.is_empty()).then(|| Self::Key(name.trim().to_owned()))
    }

    fn of_brackets(inside: &str) -> Option<Self> {
        let Some((first, last)) = inside.split_once(" to ") else {
            return match inside {
                "*" => Some(Self::AnyCell),
                _ => Cell::read(inside).map(Self::Cell),
            };
        };
        match (Cell::read(first)?, Cell::read(last)?) {
            (Cell::FromStart(a), Cell::FromStart(b)) | (Cell::FromEnd(b), Cell::FromEnd(a))
                if a > b =>
            {
                None
            }
            (first, last) => Some(Self::Range(first, last)),
        }
    }

    /// `add` tells whether the value is new.
    fn follow<'j>(&self, from: &'j Json, wraps: bool, add: &mut dyn FnMut(&'j Json) -> bool) {
        let cells = match from {
            Json::Array(all) => all,
            _ if wraps && *self != Self::AnyCell => std::slice::from_ref(from),
            _ => &[],
        };
        let length = cells.len();
        let found: &mut dyn Iterator<Item = &'j Json> = match self {
            Self::Key(key) => &mut from.member(key).into_iter(),
            Self::AnyKey => &mut from.pairs().iter().map(|(_, value)| value),
            Self::AnyCell => &mut cells.iter(),
            Self::Cell(cell) => &mut cells[cell.within(length)].iter(),
            Self::Range(first, last) => &mut cells[..last.within(length).end]
                .iter()
                .skip(first.within(length).start),
            Self::Descendants => {
                if add(from) {
                    from.children()
                        .for_each(|child| self.follow(child, wraps, add));
                }
                return;
            }
        };
        for value in found {
            add(value);
        }
    }

    pub(super) fn of_step(step: &Step) -> Self {
        match step {
            Step::Key(key) => Self::Key(key.clone()),
            Step::Index(at) => Self::Cell(Cell::FromStart(*at)),
            Step::FromEnd(back) => Self::Cell(Cell::FromEnd(*back)),
            Step::AnyKey => Self::AnyKey,
            Step::AnyIndex => Self::AnyCell,
        }
    }

    pub(super) fn into_step(self) -> Option<Step> {
        Some(match self {
            Self::Key(key) => Step::Key(key),
            Self::Cell(Cell::FromStart(at)) => Step::Index(at),
            Self::Cell(Cell::FromEnd(back)) => Step::FromEnd(back),
            Self::AnyKey => Step::AnyKey,
            Self::AnyCell => Step::AnyIndex,
            Self::Range(..) | Self::Descendants => return None,
        })
    }
}

pub(crate) fn read(text: &str) -> Option<Vec<Leg>> {
    let mut reader = Reader {
        rest: text.trim().strip_prefix('$')?,
    };
    let mut legs = Vec::new();
    while !reader.rest.is_empty() && legs.len() < LEGS_MAX {
        legs.push(Leg::read(&mut reader)?);
    }
    reader.rest.is_empty().then_some(legs)
}

impl Json {
    /// Everything that the path leads to. With `wraps`, a value that is no array counts as an array of one.
    pub(crate) fn along(&self, path: &[Leg], wraps: bool) -> Vec<&Self> {
        let may_repeat = path.contains(&Leg::Descendants);
        path.iter().fold(vec![self], |reached, leg| {
            let (mut found, mut seen) = (Vec::new(), HashSet::new());
            for from in reached {
                leg.follow(from, wraps, &mut |value| {
                    let is_new = !may_repeat || seen.insert(std::ptr::from_ref(value));
                    found.extend(is_new.then_some(value));
                    is_new
                });
            }
            found
        })
    }

    /// The value at a path without wildcards.
    pub(crate) fn at(&mut self, path: &[Leg]) -> Option<&mut Self> {
        path.iter().try_fold(self, |from, leg| match (from, leg) {
            (Self::Object(pairs), Leg::Key(key)) => {
                Some(&mut pairs.iter_mut().find(|(known, _)| known == key)?.1)
            }
            (Self::Array(all), Leg::Cell(cell)) => {
                let range = cell.within(all.len());
                all[range].first_mut()
            }
            (single, Leg::Cell(cell)) if !cell.within(1).is_empty() => Some(single),
            _ => None,
        })
    }
}
