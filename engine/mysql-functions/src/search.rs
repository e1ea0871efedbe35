//! Searching for words, as a FULLTEXT key of MySQL does.
//!
//! In a search without operators one word, or one phrase in quotes, is enough. With them `+` asks for a word, `-` keeps
//! rows with it out, and `*` ends the beginning of one.

pub(super) mod expansion;
mod grammar;

use std::cell::{LazyCell, RefCell};
use std::collections::BTreeMap;

pub use self::grammar::from_myisam;
use self::grammar::{Sign, Term, Wanted, plain, with_operators};
use super::convert::{integer, text};
use super::words::{Folding, Word, written_words};
use super::{Function, MANY, Outcome, function};
use crate::errors;
use crate::memory::may_expand;
use crate::value::Value;

/// A word of a row takes this much while it is searched.
const WORD_BYTES: usize = 2 * size_of::<Word<'_>>() + 16;

/// Further words of a search do not add to the relevance.
const RANKED_MAX: usize = 256;

pub(super) const FUNCTIONS: &[Function] = &[
    // mysql_match(wanted, manner, texts…)
    function("mysql_match", (3, MANY), |a| {
        with_search(a, |terms, texts| {
            Value::Integer(i64::from(finds(terms, texts)))
        })
    }),
    // The same arguments. True when the row has one of the ranked words.
    function("mysql_match_any", (3, MANY), |a| {
        with_search(a, |terms, texts| {
            let mut words = ranked(terms).into_iter();
            Value::Integer(
                words
                    .any(|word| !occurrences(word, texts).is_empty())
                    .into(),
            )
        })
    }),
    // mysql_match_query(wanted, manner, for_any): what the index of a key is asked
    function("mysql_match_query", (3, 3), |a| {
        with_search(&a[..2], |terms, _| query(terms, integer(&a[2]) == Some(1)))
    }),
    // The arguments of mysql_match. Gives the numbers of the ranked words that the row has: that of a beginning
    // once for each different word. Numbers from RANKED_MAX on are the places of repeated words: see `are_read`.
    function("mysql_match_words", (3, MANY), |a| {
        with_search(a, |terms, texts| {
            let found = ranked(terms).into_iter().enumerate();
            let found =
                found.flat_map(|(at, word)| vec![at.to_string(); occurrences(word, texts).len()]);
            let all = mentioned(terms, &|_| true);
            let all = &all[..all.len().min(RANKED_MAX)];
            let is_repeated = |at: &usize| all.iter().filter(|it| it.0 == all[*at].0).count() > 1;
            let read = LazyCell::new(|| are_read(terms, texts));
            let repeated = (0..all.len()).filter(is_repeated).filter(|at| read[*at]);
            let found = found.chain(repeated.map(|at| (RANKED_MAX + at).to_string()));
            Value::Text(Vec::from_iter(found).join(" "))
        })
    }),
    // Of those results, joined by commas, and the number of all rows: that number, then that of the rows with each word.
    function("mysql_match_counts", (2, 2), |a| {
        let mut counts = vec![integer(&a[1]).unwrap_or(0).unsigned_abs()];
        for row in text(&a[0]).unwrap_or_default().split(',') {
            for word in row.split(' ').filter_map(|word| word.parse::<u16>().ok()) {
                let at = usize::from(word) + 1;
                counts.resize(counts.len().max(at + 1), 0);
                counts[at] += 1;
            }
        }
        Ok(Value::Text(
            Vec::from_iter(counts.iter().map(u64::to_string)).join(" "),
        ))
    }),
    // mysql_match_rank(counts, wanted, manner, texts…)
    function("mysql_match_rank", (4, MANY), |a| {
        let counts = text(&a[0]).unwrap_or_default();
        let counts = Vec::from_iter(counts.split(' ').filter_map(|count| count.parse().ok()));
        with_search(&a[1..], |terms, texts| {
            Value::Real(relevance(terms, texts, &counts))
        })
    }),
];

/// How to search: 1 for a search with operators or else 0, and optionally a blank and the mark of the columns.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Manner {
    has_operators: bool,
    folding: Folding,
}

impl Manner {
    fn of(value: &Value) -> Self {
        let (has_operators, mark) = match value.as_text().and_then(|text| text.split_once(' ')) {
            Some((number, mark)) => (number == "1", mark),
            None => (integer(value) == Some(1), ""),
        };
        Self {
            has_operators,
            folding: Folding::of_mark(mark),
        }
    }
}

/// An FTS5 query that finds at least the rows that the search finds, or `for_any` those with one
/// of its ranked words. NULL where that takes too many words.
fn query(terms: &[Term], for_any: bool) -> Value {
    let last = terms.iter().rev().take_while(|term| !term.0.adds_rows());
    let required = last.filter(|term| term.0 == Sign::Must && !for_any);
    let required = required.flat_map(|(_, wanted)| wanted.own_words());
    let is_indexed = |(word, is_beginning): &Ranked<'_>| *is_beginning || word.is_known();
    let (words, operator) = match Vec::from_iter(required.filter(is_indexed).take(RANKED_MAX)) {
        required if !required.is_empty() => (required, " AND "),
        _ => match ranked(terms) {
            all if all.len() >= RANKED_MAX => return Value::Null,
            all => (all.into_iter().filter(is_indexed).collect(), " OR "),
        },
    };
    let words = words.iter().map(|(word, is_beginning)| {
        let star = if *is_beginning { "*" } else { "" };
        let tokens = word.tokens().map(|token| format!("\"{token}\"{star}"));
        format!("({})", Vec::from_iter(tokens).join(" OR "))
    });
    Value::Text(match Vec::from_iter(words).join(operator) {
        none if none.is_empty() => "\"\"".to_owned(),
        query => query,
    })
}

/// Returns false if the words of a text do not fit the node's memory. The call then fails.
fn has_room(text: &str) -> bool {
    may_expand(text, || WORD_BYTES * written_words(text).count())
}

/// Calls `run` with the search and the words of the texts. `args` are those of `mysql_match`.
fn with_search(args: &[Value], run: impl FnOnce(&[Term], &[Vec<Word<'_>>]) -> Value) -> Outcome {
    let wanted = text(&args[0]).unwrap_or_default();
    let manner = Manner::of(&args[1]);
    let texts = Vec::from_iter(args[2..].iter().filter_map(text).filter(|it| has_room(it)));
    LAST.with_borrow_mut(|last| {
        let search = match last.take_if(|it| it.text == *wanted && it.manner == manner) {
            Some(known) => last.insert(known),
            None => last.insert(Search::read(wanted.into_owned(), manner)?),
        };
        let texts =
            Vec::from_iter(
                texts
                    .iter()
                    .map(|text| match search.seeks && text.is_ascii() {
                        true => manner.folding.words_beginning(text, &search.folded),
                        false => manner.folding.words_for(text, &search.folded),
                    }),
            );
        Ok(run(&search.terms, &texts))
    })
}

/// The text of a search, with what it was read as.
struct Search {
    text: String,
    manner: Manner,
    terms: Vec<Term>,
    /// All words of the terms.
    folded: Vec<String>,
    /// The other words of a row do not matter, and these are plain enough to be sought in its bytes.
    seeks: bool,
}

impl Search {
    fn read(text: String, manner: Manner) -> Result<Self, String> {
        let terms = match manner.has_operators {
            true => with_operators(&text, manner.folding)
                .ok_or_else(|| errors::PARSE_ERROR.text("syntax error in a search"))?,
            false => plain(&text, manner.folding),
        };
        let words = mentioned(&terms, &|_| true).into_iter();
        let folded = Vec::from_iter(words.map(|(word, _)| word.folded().to_owned()));
        Ok(Self {
            seeks: !needs_places(&terms) && manner.folding.can_seek(&folded),
            text,
            manner,
            terms,
            folded,
        })
    }
}

fn needs_places(terms: &[Term]) -> bool {
    terms.iter().any(|(_, wanted)| match wanted {
        Wanted::Word(_) | Wanted::Beginning(_) => false,
        Wanted::Phrase(_) | Wanted::Near(..) => true,
        Wanted::Group(terms) => needs_places(terms),
    })
}

thread_local! {
    /// A search is read once for as long as a thread meets the same one.
    static LAST: RefCell<Option<Search>> = const { RefCell::new(None) };
}

/// A word, and true if it is the beginning of words.
type Ranked<'w> = (&'w Word<'static>, bool);

impl Wanted {
    fn own_words(&self) -> Vec<Ranked<'_>> {
        match self {
            Self::Word(word) => vec![(word, false)],
            Self::Beginning(word) => vec![(word, true)],
            Self::Phrase(words) | Self::Near(words, _) => {
                words.iter().map(|word| (word, false)).collect()
            }
            Self::Group(_) => Vec::new(),
        }
    }
}

/// Whether a row is found so far, as one term after the other is applied.
#[derive(Default)]
struct Progress {
    is_found: bool,
    has_required: bool,
}

impl Progress {
    fn apply(&mut self, sign: Sign, is_there: impl FnOnce() -> bool) {
        self.is_found = match sign {
            Sign::May | Sign::Raises | Sign::Lowers => self.is_found || is_there(),
            Sign::Negates => self.is_found,
            Sign::Must => (self.is_found || !self.has_required) && is_there(),
            Sign::MustNot => self.is_found && !is_there(),
        };
        self.has_required |= sign == Sign::Must;
    }
}

fn finds(terms: &[Term], texts: &[Vec<Word<'_>>]) -> bool {
    let mut progress = Progress::default();
    for (sign, wanted) in terms {
        progress.apply(*sign, || has(wanted, texts));
    }
    progress.is_found
}

/// For each mentioned word, whether this row is a reason to read it. InnoDB skips a word that could only narrow an empty
/// result.
fn are_read(terms: &[Term], texts: &[Vec<Word<'_>>]) -> Vec<bool> {
    let (mut progress, mut read) = (Progress::default(), Vec::new());
    for (sign, wanted) in terms {
        let narrows = *sign == Sign::MustNot || (*sign == Sign::Must && progress.has_required);
        match wanted {
            Wanted::Group(terms) => read.extend(are_read(terms, texts)),
            Wanted::Phrase(words) | Wanted::Near(words, _) => {
                read.extend(words.iter().map(|_| true))
            }
            _ => read.push(progress.is_found || !narrows),
        }
        progress.apply(*sign, || has(wanted, texts));
    }
    read
}

/// For each mentioned word, false if it follows one in its phrase that no row has.
fn are_reached(terms: &[Term], is_missing: &dyn Fn(Ranked<'_>) -> bool) -> Vec<bool> {
    let of_term = |(_, wanted): &Term| match wanted {
        Wanted::Group(terms) => are_reached(terms, is_missing),
        other => {
            let words = other.own_words();
            let last = words.iter().position(|word| is_missing(*word));
            Vec::from_iter((0..words.len()).map(|at| last.is_none_or(|last| at <= last)))
        }
    };
    terms.iter().flat_map(of_term).collect()
}

/// Why a row is found.
#[derive(Default)]
struct Reasons<'t> {
    words: Vec<Ranked<'t>>,
    /// The operators `>`, `<` and `~` add this to the relevance. It stays between -1 and 1.
    bonus: f32,
}

/// Returns `None` if the row is not found.
fn reasons<'t>(terms: &'t [Term], texts: &[Vec<Word<'_>>]) -> Option<Reasons<'t>> {
    let (mut progress, mut all) = (Progress::default(), Reasons::default());
    for (sign, wanted) in terms {
        let own = match wanted {
            Wanted::Group(terms) => reasons(terms, texts),
            other => has(other, texts).then(|| Reasons {
                words: other.own_words(),
                bonus: 0.0,
            }),
        };
        let was_found = progress.is_found;
        progress.apply(*sign, || own.is_some());
        if !progress.is_found {
            all = Reasons::default();
        } else if let Some(own) = own {
            let times = match wanted {
                Wanted::Beginning(word) => occurrences((word, true), texts).len() as f32,
                _ => 1.0,
            };
            let step = match sign {
                Sign::Raises => times,
                Sign::Lowers | Sign::Negates => -times,
                _ => 0.0,
            };
            let inherited = if was_found && *sign != Sign::Must {
                0.0
            } else {
                own.bonus
            };
            all.bonus = (all.bonus + inherited + step).clamp(-1.0, 1.0);
            all.words.extend(own.words);
        }
    }
    progress.is_found.then_some(all)
}

/// Returns true if all words stand within `span` words, which may reach from one column into the next.
fn are_near(words: &[Word<'_>], span: usize, texts: &[Vec<Word<'_>>]) -> bool {
    let mut last_seen = vec![None; words.len()];
    texts.iter().flatten().enumerate().any(|(at, one)| {
        for (_, seen) in words.iter().zip(&mut last_seen).filter(|it| it.0 == one) {
            *seen = Some(at);
        }
        last_seen
            .iter()
            .min()
            .copied()
            .flatten()
            .is_some_and(|first| at - first < span)
    })
}

fn has(wanted: &Wanted, texts: &[Vec<Word<'_>>]) -> bool {
    let mut all = texts.iter().flatten();
    match wanted {
        Wanted::Word(word) => all.any(|one| one == word && one.is_known()) && word.is_known(),
        Wanted::Beginning(word) => all.any(|one| one.begins_with(word) && one.is_known()),
        Wanted::Phrase(phrase) => {
            // The index is asked for the known words, and has no others.
            let is_it = |(one, word): (&Word<'_>, &Word<'_>)| {
                one == word && (one.is_known() || !word.is_known())
            };
            let holds = |text: &Vec<Word<'_>>| {
                text.windows(phrase.len())
                    .any(|part| part.iter().zip(phrase).all(is_it))
            };
            phrase.iter().any(Word::is_known) && texts.iter().any(holds)
        }
        Wanted::Near(words, span) => are_near(words, *span, texts),
        Wanted::Group(terms) => finds(terms, texts),
    }
}

/// The words that can add to the relevance, or decide which others are read.
fn ranked(terms: &[Term]) -> Vec<Ranked<'_>> {
    let mut all = Vec::new();
    for word in mentioned(terms, &|term| {
        term.0 != Sign::MustNot
            || matches!(
                term.1,
                Wanted::Group(_) | Wanted::Phrase(_) | Wanted::Near(..)
            )
    }) {
        if all.len() < RANKED_MAX && !all.contains(&word) {
            all.push(word);
        }
    }
    for word in mentioned(terms, &|_| true) {
        if all.len() < RANKED_MAX && !all.contains(&word) && all.contains(&(word.0, !word.1)) {
            all.push(word);
        }
    }
    all
}

/// The words of the terms that count, as often as they are written.
fn mentioned<'t>(terms: &'t [Term], counts: &dyn Fn(&Term) -> bool) -> Vec<Ranked<'t>> {
    let words = |(_, wanted): &'t Term| match wanted {
        Wanted::Group(terms) => mentioned(terms, counts),
        other => other.own_words(),
    };
    terms
        .iter()
        .filter(|term| counts(term))
        .flat_map(words)
        .collect()
}

/// How often a row has each of the words that fit, in their alphabetical order.
fn occurrences((word, is_beginning): Ranked<'_>, texts: &[Vec<Word<'_>>]) -> Vec<usize> {
    let is_it = |one: &&Word<'_>| *one == word || (is_beginning && one.begins_with(word));
    let found = texts.iter().flatten().filter(is_it);
    let mut counts = BTreeMap::new();
    for one in found.filter(|one| one.is_known() && (is_beginning || word.is_known())) {
        *counts.entry(one.folded()).or_default() += 1;
    }
    counts.into_values().collect()
}

/// Returns InnoDB's IDF of a word that `with` of all `rows` have.
fn rarity(rows: f64, with: f64) -> f64 {
    if with == rows { 1.0001 } else { rows / with }.log10()
}

/// InnoDB's formula, in its single precision: the sum of TF × IDF² over the words of the terms that a row has. It is not
/// 0 for a row that is found. InnoDB counts the rows with a word again each time that it reads the word,
/// and takes `wall` and `wall*` for one word.
fn relevance(terms: &[Term], texts: &[Vec<Word<'_>>], counts: &[f64]) -> f64 {
    let Some(((rows, with_word), present)) = counts.split_first().zip(reasons(terms, texts)) else {
        return 0.0;
    };
    let ranked = ranked(terms);
    let rows_with = |word: Ranked<'_>| {
        let found = ranked.iter().zip(with_word).find(|(it, _)| **it == word);
        found.map_or(0.0, |(_, rows)| *rows)
    };
    let mut read = Vec::new();
    if let Some(repeated) = with_word.get(RANKED_MAX..) {
        let reached = are_reached(terms, &|word| word.0.is_known() && rows_with(word) == 0.0);
        let all = mentioned(terms, &|_| true)
            .into_iter()
            .zip(repeated)
            .zip(reached);
        read.extend(
            all.filter_map(|((word, rows), is_reached)| {
                (is_reached && *rows > 0.0).then_some(word)
            }),
        );
    }
    let mut seen = Vec::new();
    let ranks = ranked.iter().filter_map(|&word| {
        if rows_with(word) == 0.0 || !present.words.contains(&word) || seen.contains(&word.0) {
            return None;
        }
        seen.push(word.0);
        let alike = read.iter().filter(|it| it.0 == word.0);
        let with = alike
            .map(|it| rows_with(*it))
            .sum::<f64>()
            .max(rows_with(word));
        let rarity = rarity(*rows, with);
        Some((*occurrences(word, texts).first()? as f64 * rarity * rarity) as f32)
    });
    let sum = ranks.fold(present.bonus, |sum, rank| sum + rank);
    if sum == 0.0 { f32::MIN_POSITIVE } else { sum }.into()
}

#[cfg(test)]
mod tests {
    use crate::call;
    use crate::value::Value;

    const TEXTS: [&str; 6] = [
        "The quick brown fox jumps over the lazy dog",
        "don't panic, it's only a test-case",
        "foo_bar baz2 quick",
        "Brown bread and butter",
        "well known well-known",
        "quickly brown",
    ];

    /// The numbers of the texts that are found.
    fn found(wanted: &str, has_operators: i64) -> String {
        let is_found = |text: &&str| {
            let args = [wanted.into(), has_operators.into(), (*text).into()];
            call("mysql_match", &args) == Value::Integer(1)
        };
        let all = (1..).zip(&TEXTS).filter(|(_, text)| is_found(text));
        all.map(|(at, _): (i32, _)| at.to_string()).collect()
    }

    /// What an InnoDB table with these texts finds.
    #[test]
    fn words_are_found_as_by_a_fulltext_key() {
        for (wanted, texts) in [
            ("quick", "13"),
            ("fox butter", "14"),
            ("the", ""),
            ("don", "2"),
            ("foo", ""),
            ("foo_bar", "3"),
            ("WELL-known", "5"),
            ("\"quick brown\"", "1"),
            ("", ""),
        ] {
            assert_eq!(found(wanted, 0), texts, "{wanted}");
        }
    }

    #[test]
    fn operators_ask_for_words_and_keep_others_out() {
        for (wanted, texts) in [
            ("+quick +brown", "1"),
            ("+quick -brown", "3"),
            ("quick brown", "1346"),
            ("quick*", "136"),
            ("\"brown quick\"", ""),
            ("-brown", ""),
            ("+the +quick", ""),
            ("+quick the", "13"),
            ("+(fox bread) +brown", "14"),
            ("+brown >bread <fox", "146"),
            ("\"the quick brown\"", "1"),
            ("\"brown fox\" bread", "14"),
            ("-the +quick", "13"),
            ("quick,brown", "1346"),
        ] {
            assert_eq!(found(wanted, 1), texts, "{wanted}");
        }
        let broken = call("mysql_match", &["quick -".into(), 1.into(), "x".into()]);
        assert!(matches!(broken, Value::Text(error) if error.starts_with("MySQL 1064")));
    }
}
