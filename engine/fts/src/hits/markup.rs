//! Copies a text, and marks the matches in it.

use std::ops::Range;

use crate::index::positions::{self, Position};
use crate::tokenizer::Tokenizer;

/// One occurrence of a phrase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Hit {
    pub(crate) start: Position,
    pub(crate) phrase: u32,
    pub(crate) tokens: u32,
}

impl Hit {
    /// The numbers of its tokens within the column.
    pub(super) fn span(self) -> Range<i64> {
        let first = i64::from(positions::offset(self.start));
        first..first + i64::from(self.tokens)
    }
}

pub(super) struct Markup<'a> {
    text: &'a [u8],
    hits: &'a [Hit],
    open: &'a [u8],
    close: &'a [u8],
    out: Vec<u8>,
    /// The bytes of `text` that are dealt with.
    copied: usize,
    is_open: bool,
}

impl<'a> Markup<'a> {
    pub(super) fn new(text: &'a [u8], hits: &'a [Hit], open: &'a [u8], close: &'a [u8]) -> Self {
        Self {
            text,
            hits,
            open,
            close,
            out: Vec::new(),
            copied: 0,
            is_open: false,
        }
    }

    /// Copies from token `first` to token `last`, or else to the last match. Returns the number of tokens in the text.
    pub(super) fn copy_tokens(
        &mut self,
        tokenizer: &Tokenizer,
        first: i64,
        last: Option<i64>,
    ) -> i64 {
        let mut spans = joined(self.hits)
            .into_iter()
            .skip_while(|span| span.start < first)
            .peekable();
        let mut count = 0;
        tokenizer.tokenize(self.text, &mut |_, bytes| {
            let number = count;
            count += 1;
            if last.is_some_and(|last| number < first || number > last) {
                return;
            }
            if last.is_some() && number == first && first > 0 {
                self.copied = bytes.start;
            }
            let begun = spans
                .peek()
                .map(|span| span.start)
                .filter(|start| *start <= number);
            // Trigrams overlap, so a mark stays open until a token begins after it.
            if begun.is_none_or(|start| start == number) && bytes.start > self.copied {
                self.mark(false);
            }
            if begun == Some(number) && !self.is_open {
                self.copy_to(bytes.start);
                self.mark(true);
            }
            if spans.next_if(|span| span.end == number + 1).is_some() {
                self.copy_to(bytes.end);
            }
            if last == Some(number) {
                if begun.is_none() {
                    self.mark(false);
                }
                self.copy_to(bytes.end);
            }
        });
        count
    }

    pub(super) fn finish(mut self, with_rest: bool) -> Vec<u8> {
        self.mark(false);
        if with_rest {
            self.copy_to(self.text.len());
        }
        self.out
    }

    fn mark(&mut self, is_open: bool) {
        if std::mem::replace(&mut self.is_open, is_open) != is_open {
            self.out
                .extend_from_slice(if is_open { self.open } else { self.close });
        }
    }

    fn copy_to(&mut self, end: usize) {
        if end > self.copied {
            self.out.extend_from_slice(&self.text[self.copied..end]);
            self.copied = end;
        }
    }
}

/// The spans of the hits, with those that share a token joined.
fn joined(hits: &[Hit]) -> Vec<Range<i64>> {
    let mut spans: Vec<Range<i64>> = Vec::new();
    for span in hits.iter().map(|hit| hit.span()) {
        match spans.last_mut() {
            Some(last) if span.start < last.end => last.end = last.end.max(span.end),
            _ => spans.push(span),
        }
    }
    spans
}
