//! Chooses the part of a column that `snippet()` shows.
//!
//! Each hit proposes two excerpts: one centred on the hits that follow it, and one from the start of its sentence.
//! The first with the highest score wins.

use std::collections::BTreeMap;

use super::markup::Hit;
use crate::tokenizer::Tokenizer;

/// For the first hit of each phrase. Further hits score 1.
const PHRASE_SCORE: usize = 1000;
const SENTENCE_SCORE: usize = 100;
const FIRST_SENTENCE_SCORE: usize = 120;

#[derive(Clone, Copy, Default)]
pub(super) struct Excerpt {
    /// The number of its first token.
    pub(super) start: i64,
    pub(super) score: usize,
}

/// The numbers of the tokens that begin sentences, and the number of tokens.
pub(super) fn sentences(tokenizer: &Tokenizer, text: &[u8]) -> (Vec<i64>, i64) {
    let (mut starts, mut count) = (Vec::new(), 0);
    // The last byte before `seen` that is not a space.
    let (mut seen, mut visible) = (0, None);
    tokenizer.tokenize(text, &mut |_, bytes| {
        let is_visible = |at: &usize| !matches!(text[*at], b' ' | b'\t' | b'\n' | b'\r');
        visible = (seen..bytes.start).rfind(is_visible).or(visible);
        seen = bytes.start;
        if count == 0 || visible.is_some_and(|at| at + 1 < seen && matches!(text[at], b'.' | b':'))
        {
            starts.push(count);
        }
        count += 1;
    });
    (starts, count)
}

/// The best excerpt of `length` tokens from a column of `size` tokens.
pub(super) fn best(hits: &[Hit], sentences: &[i64], size: i64, length: i64) -> Excerpt {
    let mut best = Excerpt::default();
    let mut propose = |start, score| {
        if score > best.score {
            best = Excerpt { start, score };
        }
    };
    let (mut from_hit, mut from_sentence) = (Window::new(hits), Window::new(hits));
    for first in hits.iter().map(|hit| hit.span().start) {
        if let inside @ [.., last] = from_hit.slide(first, length) {
            let centred = first - (length - (last.span().end - first)) / 2;
            propose(centred.min(size - length).max(0), from_hit.score(inside));
        }
        if size > length
            && let Some(&start) =
                sentences[..sentences.partition_point(|start| *start <= first)].last()
            && start < first
        {
            let inside = from_sentence.slide(start, length);
            let bonus = if start == 0 {
                FIRST_SENTENCE_SCORE
            } else {
                SENTENCE_SCORE
            };
            propose(start, from_sentence.score(inside) + bonus);
        }
    }
    best
}

/// The hits that begin within a range of tokens, which only moves forward.
struct Window<'a> {
    hits: &'a [Hit],
    first: usize,
    end: usize,
    /// The number of hits of each phrase that has any.
    phrases: BTreeMap<u32, usize>,
}

impl<'a> Window<'a> {
    fn new(hits: &'a [Hit]) -> Self {
        Self {
            hits,
            first: 0,
            end: 0,
            phrases: BTreeMap::new(),
        }
    }

    fn slide(&mut self, start: i64, length: i64) -> &'a [Hit] {
        while let Some(hit) = self
            .hits
            .get(self.end)
            .filter(|hit| hit.span().start < start + length)
        {
            *self.phrases.entry(hit.phrase).or_default() += 1;
            self.end += 1;
        }
        while let Some(hit) = self.hits[self.first..self.end]
            .first()
            .filter(|hit| hit.span().start < start)
        {
            if let Some(count @ 2..) = self.phrases.remove(&hit.phrase) {
                self.phrases.insert(hit.phrase, count - 1);
            }
            self.first += 1;
        }
        &self.hits[self.first..self.end]
    }

    fn score(&self, inside: &[Hit]) -> usize {
        self.phrases.len() * (PHRASE_SCORE - 1) + inside.len()
    }
}
