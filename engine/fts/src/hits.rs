//! `highlight()` and `snippet()`.

mod excerpt;
mod markup;

use crate::declaration::Declaration;
use crate::error::{Result, invalid};
use crate::index::positions::{self, Position};
use crate::index::varint;
use crate::tokenizer::Tokenizer;
use excerpt::Excerpt;
pub(crate) use markup::Hit;
use markup::Markup;

/// The occurrences of a query's phrases in one row.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hits {
    /// Sorted.
    found: Vec<Hit>,
    /// The numbers of the UNINDEXED columns, whose size counts as 0.
    unindexed: Vec<usize>,
}

impl Hits {
    pub(crate) fn new(declaration: &Declaration, mut found: Vec<Hit>) -> Self {
        found.sort_unstable();
        let columns = &declaration.columns;
        Self {
            found,
            unindexed: (0..columns.len())
                .filter(|number| !columns[*number].indexed)
                .collect(),
        }
    }

    /// An encoding for passing the hits through SQL as a BLOB. It is not meant to be stored.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        let mut put = |number| varint::write(&mut bytes, number);
        put(self.unindexed.len() as u64);
        self.unindexed.iter().for_each(|column| put(*column as u64));
        for hit in &self.found {
            put(hit.start);
            put(hit.phrase.into());
            put(hit.tokens.into());
        }
        bytes
    }

    /// Reads the result of [`Hits::to_bytes`].
    pub fn from_bytes(bytes: &[u8]) -> Result<Self> {
        Self::decode(bytes)
            .map_err(|_| invalid("fts5: the value is not the match of a full-text search"))
    }

    /// The text of a column with `open` and `close` around each match.
    pub fn highlight(
        &self,
        tokenizer: &Tokenizer,
        column: usize,
        text: &[u8],
        open: &[u8],
        close: &[u8],
    ) -> Vec<u8> {
        let mut markup = Markup::new(text, self.in_column(column), open, close);
        markup.copy_tokens(tokenizer, 0, None);
        markup.finish(true)
    }

    /// At most `tokens` tokens around the best matches, from `column` or, if that is negative, from the best column.
    /// `texts` has all columns. `None` stands for NULL.
    #[expect(
        clippy::too_many_arguments,
        reason = "they are the arguments of the SQL function"
    )]
    pub fn snippet(
        &self,
        tokenizer: &Tokenizer,
        column: i64,
        texts: &[Option<&[u8]>],
        open: &[u8],
        close: &[u8],
        ellipsis: &[u8],
        tokens: i64,
    ) -> Result<Option<Vec<u8>>> {
        let columns = usize::try_from(column).map_or(0..texts.len(), |only| only..only + 1);
        if columns.is_empty() || columns.end > texts.len() {
            return Err(invalid("column index out of range"));
        }
        let tokens = tokens.clamp(i32::MIN.into(), i32::MAX.into());
        let size = |column, count| {
            if self.unindexed.contains(&column) {
                0
            } else {
                count
            }
        };
        let mut best = (columns.start, Excerpt::default());
        let has_hits = |column: &usize| {
            !self.in_column(*column).is_empty() && !self.unindexed.contains(column)
        };
        for column in columns.filter(has_hits) {
            let (sentences, count) =
                excerpt::sentences(tokenizer, texts[column].unwrap_or_default());
            let excerpt = excerpt::best(
                self.in_column(column),
                &sentences,
                size(column, count),
                tokens,
            );
            if excerpt.score > best.1.score {
                best = (column, excerpt);
            }
        }
        let (column, Excerpt { start, .. }) = best;
        let Some(text) = texts[column] else {
            return Ok(None);
        };
        let last = start + tokens - 1;
        let mut markup = Markup::new(text, self.in_column(column), open, close);
        let count = markup.copy_tokens(tokenizer, start, (last >= 0).then_some(last));
        let reaches_end = last >= size(column, count) - 1;
        let before = if start > 0 { ellipsis } else { &[] };
        let after = if reaches_end { &[] } else { ellipsis };
        Ok(Some([before, &markup.finish(reaches_end), after].concat()))
    }

    fn in_column(&self, column: usize) -> &[Hit] {
        let first = self
            .found
            .partition_point(|hit| positions::column(hit.start) < column);
        let end = self
            .found
            .partition_point(|hit| positions::column(hit.start) <= column);
        &self.found[first..end]
    }

    fn decode(bytes: &[u8]) -> Result<Self> {
        let (mut hits, at) = (Self::default(), &mut 0);
        for _ in 0..varint::read_size(bytes, at)? {
            hits.unindexed.push(varint::read_size(bytes, at)?);
        }
        while *at < bytes.len() {
            let start: Position = varint::read(bytes, at)?;
            let (phrase, tokens) = (varint::read_size(bytes, at)?, varint::read_size(bytes, at)?);
            hits.found.push(Hit {
                start,
                phrase: phrase as u32,
                tokens: tokens as u32,
            });
        }
        hits.found.sort_unstable();
        Ok(hits)
    }
}
