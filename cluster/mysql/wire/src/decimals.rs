//! DECIMAL values in the place of parameters, which are only integers, doubles and strings.

use tidegate_mysql_schema::types::wire;
use tidegate_sql::Value;

use super::literals::{Slot, Statement};
use super::words::{Word, words};

/// A statement with more words stays as it is.
const WORDS_MAX: usize = 100_000;

impl Statement {
    /// The same with a CAST around each DECIMAL that the client has bound as an operand: as a string, it would count
    /// as a double. `None` if it has none.
    pub fn with_bound_decimals(&self, types: &[(u8, u8)], given: &[Value]) -> Option<Self> {
        let mut scales = types.iter().zip(given).map(|((kind, _), value)| {
            let digits = value
                .as_text()
                .filter(|_| matches!(*kind, wire::DECIMAL | wire::LONGLONG))?;
            let written = digits
                .split_once('.')
                .map_or(0, |(_, fraction)| fraction.len());
            let needed = tidegate_mysql_functions::exact::Exact::read(digits).scale();
            Some(written.max(needed as usize).min(30))
        });
        scales.clone().flatten().next()?;
        self.respelled(|slot, is_operand| {
            let scale = (*slot == Slot::Given).then(|| scales.next())???;
            is_operand.then(|| format!("(CAST(? AS DECIMAL(65,{scale})))"))
        })
    }

    /// The same with other text for some `?`. `spell` learns whether it is an operand of arithmetic. The client's own
    /// parameters have to stay in that text, and all others to go.
    pub fn respelled(&self, mut spell: impl FnMut(&Slot, bool) -> Option<String>) -> Option<Self> {
        let all = words(&self.shape, WORDS_MAX);
        let marks = Vec::from_iter((0..all.len()).filter(|at| all[*at].is("?")));
        if marks.len() != self.slots.len() {
            return None;
        }
        let is_operator = |word: &Word<'_>| {
            ["+", "-", "*", "/", "%", "DIV", "MOD"]
                .iter()
                .any(|sign| word.is(sign))
        };
        let mut new = Self {
            shape: String::new(),
            slots: Vec::new(),
            ..self.clone()
        };
        // Where each mark ended, and where its text ends.
        let mut ends = vec![(0, 0)];
        for (at, slot) in marks.into_iter().zip(&self.slots) {
            let is_operand = all[at.saturating_sub(1)..].iter().take(3).any(is_operator);
            let (mark, text) = (&all[at], spell(slot, is_operand));
            if text.is_none() || *slot == Slot::Given {
                new.slots.push(slot.clone());
            }
            let Some(text) = text else { continue };
            new.shape
                .extend([&self.shape[ends[ends.len() - 1].0..mark.at], &text]);
            ends.push((mark.end(), new.shape.len()));
            if *slot == Slot::Given {
                new.edits.push((mark.at..mark.end(), "?".into()));
            }
        }
        new.shape += &self.shape[ends[ends.len() - 1].0..];
        new.edits.sort_by_key(|(place, _)| place.start);
        let moved = |at: usize| {
            let (old, new) = ends[ends.partition_point(|(old, _)| *old <= at) - 1];
            at - old + new
        };
        let literals = new.slots.iter_mut().filter_map(|slot| match slot {
            Slot::Literal(_, place) => Some(place),
            _ => None,
        });
        for place in literals.chain(new.edits.iter_mut().map(|(place, _)| place)) {
            *place = moved(place.start)..moved(place.end);
        }
        Some(new)
    }
}
