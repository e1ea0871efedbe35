//! The words of a FULLTEXT key, and when two of them are equal. Indexes store them: see `forms::fingerprint`.
//!
//! A word is made of letters, digits and `_`, has three characters or more, and is none of a few that stand everywhere.
//! An index has it in small letters, which is all that release 0.2.0 writes and asks for, and also folded by the
//! collation where that differs.

use std::borrow::Cow;

use super::collation::Collation;
use super::convert::text;
use crate::value::Value;

/// Stands in the place of a mark for a collation in which case counts.
pub const BINARY: &str = "binary";

/// Shorter words are not found, nor are longer ones.
const CHARS: std::ops::RangeInclusive<usize> = 3..=84;

/// For more words, splitting a text once is faster than seeking each.
const SOUGHT_MAX: usize = 12;

/// Words that are not found either.
const EVERYWHERE: [&str; 36] = [
    "a", "about", "an", "are", "as", "at", "be", "by", "com", "de", "en", "for", "from", "how",
    "i", "in", "is", "it", "la", "of", "on", "or", "that", "the", "this", "to", "was", "what",
    "when", "where", "who", "will", "with", "und", "the", "www",
];

/// What does not count when words are compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Folding {
    Nothing,
    /// For a column without a mark.
    Case,
    Collation(Collation),
}

impl Folding {
    pub(crate) fn of_mark(mark: &str) -> Self {
        match mark {
            BINARY => Self::Nothing,
            _ => Collation::of_mark(mark).map_or(Self::Case, Self::Collation),
        }
    }

    /// All words of a text in their order.
    pub(crate) fn words(self, text: &str) -> impl Iterator<Item = Word<'_>> {
        written_words(text).map(move |written| self.word(written))
    }

    /// Does the same for a search of these folded words. Most words of a row begin with none of them, and are not
    /// folded: they keep their places, and equal nothing.
    pub(crate) fn words_for<'t>(self, text: &'t str, sought: &[String]) -> Vec<Word<'t>> {
        let is_simple = !matches!(self, Self::Collation(it) if !it.folds_plain_letters());
        let is_other = |written: &[u8]| {
            let begins_it = |word: &String| {
                let start = written.get(..word.len());
                start.is_some_and(|it| it.eq_ignore_ascii_case(word.as_bytes()))
            };
            is_simple
                && written.iter().all(u8::is_ascii_alphabetic)
                && !sought.iter().any(begins_it)
        };
        let word = |written: &'t str| match is_other(written.as_bytes()) {
            true => Word {
                written: written.into(),
                folded: String::new(),
                folding: self,
            },
            false => self.word(written),
        };
        written_words(text).map(word).collect()
    }

    /// Returns true if [`Self::words_beginning`] finds each word of an ASCII text that can equal one of these.
    pub(crate) fn can_seek(self, sought: &[String]) -> bool {
        let is_plain = |word: &String| word.bytes().all(|byte| byte.is_ascii_lowercase());
        sought.len() <= SOUGHT_MAX
            && sought.iter().all(is_plain)
            && !matches!(self, Self::Collation(it) if !it.folds_plain_letters())
    }

    /// Returns the words of an ASCII text that begin with one of these, without looking at the others.
    pub(crate) fn words_beginning<'t>(self, text: &'t str, sought: &[String]) -> Vec<Word<'t>> {
        let bytes = text.as_bytes();
        let is_inner = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
        let mut starts = Vec::new();
        for word in sought.iter().map(String::as_bytes) {
            let Some(&first) = word.first() else { continue };
            let places = memchr::memchr2_iter(first, first.to_ascii_uppercase(), bytes);
            starts.extend(places.filter(|&at| {
                !bytes[..at].last().is_some_and(is_inner)
                    && (bytes[at..].get(..word.len()))
                        .is_some_and(|it| it.eq_ignore_ascii_case(word))
            }));
        }
        starts.sort_unstable();
        starts.dedup();
        let word_at = |at: usize| written_words(&text[at..]).next();
        let words = starts.into_iter().filter_map(word_at);
        words.map(|written| self.word(written)).collect()
    }

    pub(crate) fn word(self, written: &str) -> Word<'_> {
        let folded = match self {
            Self::Collation(collation) => collation.folded(written),
            _ => String::new(),
        };
        Word {
            // Some letters have no weight.
            folded: if folded.is_empty() {
                written.to_lowercase()
            } else {
                folded
            },
            written: written.into(),
            folding: self,
        }
    }
}

/// Returns the words of a text as they are written.
pub(crate) fn written_words(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split(|c: char| !c.is_alphanumeric() && c != '_');
    parts.filter(|part| !part.is_empty())
}

#[derive(Debug)]
pub(crate) struct Word<'t> {
    written: Cow<'t, str>,
    /// The same for equal words, and for some others.
    folded: String,
    folding: Folding,
}

impl Word<'_> {
    pub(crate) fn into_owned(self) -> Word<'static> {
        Word {
            written: self.written.into_owned().into(),
            folded: self.folded,
            folding: self.folding,
        }
    }

    pub(crate) fn folded(&self) -> &str {
        &self.folded
    }

    /// True when it can be found.
    pub(crate) fn is_known(&self) -> bool {
        let is_small = |byte: u8| byte.is_ascii() && !byte.is_ascii_uppercase();
        let small = match self.written.bytes().all(is_small) {
            true => Cow::Borrowed(&*self.written),
            false => Cow::Owned(self.written.to_lowercase()),
        };
        CHARS.contains(&small.chars().count()) && !EVERYWHERE.contains(&&*small)
    }

    pub(crate) fn has_known_length(&self) -> bool {
        CHARS.contains(&self.written.chars().count())
    }

    /// Returns a text without blanks that just the equal words share.
    pub(crate) fn identity(&self) -> String {
        match self.folding {
            Folding::Nothing => self.written.to_string(),
            Folding::Collation(it) if it.counts_accents() => hex::encode(it.key(&self.written)),
            _ => self.folded.replace(' ', "-"),
        }
    }

    pub(crate) fn begins_with(&self, other: &Word<'_>) -> bool {
        let mut ends = self
            .written
            .char_indices()
            .map(|(at, c)| at + c.len_utf8())
            .take(*CHARS.end());
        self.folded.starts_with(&other.folded)
            && ends.any(|end| other.has_details_of(&self.written[..end]))
    }

    /// What an index has of it.
    pub(crate) fn tokens(&self) -> impl Iterator<Item = String> + use<> {
        let small = self.written.to_lowercase();
        let folded = (small != self.folded).then(|| self.folded.clone());
        std::iter::once(small).chain(folded)
    }

    /// Compares what counts, and is lost in `folded`.
    fn has_details_of(&self, other: &str) -> bool {
        match self.folding {
            Folding::Nothing => self.written == other,
            Folding::Collation(it) if it.counts_accents() => it.key(&self.written) == it.key(other),
            _ => true,
        }
    }
}

impl PartialEq for Word<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.folded == other.folded && self.has_details_of(&other.written)
    }
}

/// What the index of a column with this mark is given for a value.
pub fn tokens(value: &Value, mark: &str) -> String {
    let text = text(value).unwrap_or_default();
    let known = Folding::of_mark(mark).words(&text).filter(Word::is_known);
    Vec::from_iter(known.flat_map(|word| word.tokens())).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeking_finds_the_words_that_splitting_finds() {
        let text = "Wall-wall _wall wall_2 2wall w_all WALLS,stonewall wal\nwall";
        let sought = ["wall", "wal", "all"].map(String::from);
        for folding in [
            Folding::Case,
            Folding::Nothing,
            Folding::Collation(Collation::DEFAULT),
        ] {
            assert!(folding.can_seek(&sought));
            let is_sought = |it: &Word<'_>| sought.iter().any(|word| it.folded.starts_with(word));
            let split = Vec::from_iter(folding.words(text).filter(is_sought));
            assert_eq!(split.len(), 6);
            assert_eq!(folding.words_beginning(text, &sought), split);
        }
    }
}
