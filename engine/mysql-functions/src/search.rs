//! Searching for words, as a FULLTEXT key of MySQL does.
//!
//! In a search without operators one word, or one phrase in quotes, is enough. With them `+` asks for a word, `-` keeps
//! rows with it out, and `*` ends the beginning of one.

use std::cell::{LazyCell, RefCell};
use std::collections::BTreeMap;

use super::convert::{integer, text};
use super::words::{Folding, Word, is_letter};
use super::{Function, MANY, Outcome, function};
use crate::errors;
use crate::value::Value;

/// Most brackets within each other.
const DEPTH_MAX: usize = 30;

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
        let weighs = text(&a[1]).is_some_and(|wanted| wanted.contains(['<', '>', '~']));
        if weighs && Manner::of(&a[2]).has_operators {
            let message = "This version of MySQL doesn't yet support 'the relevance of a search with <, > or ~'";
            return Err(errors::NOT_SUPPORTED_YET.text(message));
        }
        let counts = text(&a[0]).unwrap_or_default();
        let counts = Vec::from_iter(counts.split(' ').filter_map(|count| count.parse().ok()));
        with_search(&a[1..], |terms, texts| {
            Value::Real(relevance(terms, texts, &counts))
        })
    }),
];

/// How to search: 1 for a search with operators or else 0, and optionally a blank and the mark of the columns.
/// Release 0.2.0 reads the number alone.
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
    let last = terms.iter().rev().take_while(|term| term.0 != Sign::May);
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

/// Calls `run` with the search and the words of the texts. `args` are those of `mysql_match`.
fn with_search(args: &[Value], run: impl FnOnce(&[Term], &[Vec<Word<'_>>]) -> Value) -> Outcome {
    let wanted = text(&args[0]).unwrap_or_default();
    let manner = Manner::of(&args[1]);
    let folding = manner.folding;
    let texts = Vec::from_iter(args[2..].iter().filter_map(text));
    let texts = Vec::from_iter(texts.iter().map(|text| folding.words(text).collect()));
    LAST.with_borrow_mut(|last| {
        let is_same = matches!(last, Some((known, how, _)) if *known == *wanted && *how == manner);
        if !is_same {
            let search = match manner.has_operators {
                true => with_operators(&wanted, folding)
                    .ok_or_else(|| errors::PARSE_ERROR.text("syntax error in a search"))?,
                false => plain(&wanted, folding),
            };
            *last = Some((wanted.into_owned(), manner, search));
        }
        Ok(run(
            last.as_ref().map_or(&[], |(_, _, search)| search),
            &texts,
        ))
    })
}

thread_local! {
    /// A search is read once for as long as a thread meets the same one.
    static LAST: RefCell<Option<(String, Manner, Vec<Term>)>> = const { RefCell::new(None) };
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Sign {
    May,
    Must,
    MustNot,
}

#[derive(Debug)]
enum Wanted {
    Word(Word<'static>),
    Beginning(Word<'static>),
    Phrase(Vec<Word<'static>>),
    Group(Vec<Term>),
}

type Term = (Sign, Wanted);

/// A word, and true if it is the beginning of words.
type Ranked<'w> = (&'w Word<'static>, bool);

impl Wanted {
    fn own_words(&self) -> Vec<Ranked<'_>> {
        match self {
            Self::Word(word) => vec![(word, false)],
            Self::Beginning(word) => vec![(word, true)],
            Self::Phrase(words) => words.iter().map(|word| (word, false)).collect(),
            Self::Group(_) => Vec::new(),
        }
    }
}

fn words(text: &str, folding: Folding) -> Vec<Word<'static>> {
    folding.words(text).map(Word::into_owned).collect()
}

/// InnoDB begins a phrase at its first word that the index can have.
fn phrase(text: &str, folding: Folding) -> Wanted {
    Wanted::Phrase(
        words(text, folding)
            .into_iter()
            .skip_while(|it| !it.is_known())
            .collect(),
    )
}

/// Without operators: any word, any phrase.
fn plain(wanted: &str, folding: Folding) -> Vec<Term> {
    let mut terms = Vec::new();
    for (at, part) in wanted.split('"').enumerate() {
        match at % 2 {
            1 => terms.push((Sign::May, phrase(part, folding))),
            _ => terms.extend(
                words(part, folding)
                    .into_iter()
                    .map(|w| (Sign::May, Wanted::Word(w))),
            ),
        }
    }
    terms
}

fn with_operators(wanted: &str, folding: Folding) -> Option<Vec<Term>> {
    let mut rest = wanted;
    let terms = group(&mut rest, 0, folding)?;
    rest.is_empty().then_some(terms)
}

/// Reads up to the end, or to the bracket that closes this group.
fn group(rest: &mut &str, depth: usize, folding: Folding) -> Option<Vec<Term>> {
    let mut terms = Vec::new();
    let mut sign = None;
    while let Some(letter) = rest.chars().next() {
        let behind = &rest[letter.len_utf8()..];
        let found = match letter {
            ')' if depth > 0 => break,
            '+' | '-' | '~' | '<' | '>' => {
                *rest = behind;
                sign = Some(match letter {
                    '+' => Sign::Must,
                    '-' => Sign::MustNot,
                    _ => sign.unwrap_or(Sign::May),
                });
                continue;
            }
            '(' if depth < DEPTH_MAX => {
                *rest = behind;
                let inner = group(rest, depth + 1, folding)?;
                *rest = rest.strip_prefix(')')?;
                Wanted::Group(inner)
            }
            '"' => {
                let (quoted, after) = behind.split_once('"')?;
                *rest = after;
                phrase(quoted, folding)
            }
            '(' | ')' | '@' => return None,
            c if is_letter(c) => {
                let end = rest.find(|c| !is_letter(c)).unwrap_or(rest.len());
                let word = folding.word(&rest[..end]).into_owned();
                *rest = &rest[end..];
                match rest.strip_prefix('*') {
                    Some(after) => {
                        *rest = after;
                        Wanted::Beginning(word)
                    }
                    None => Wanted::Word(word),
                }
            }
            _ => {
                *rest = behind;
                continue;
            }
        };
        terms.push((sign.take().unwrap_or(Sign::May), found));
    }
    // InnoDB applies the terms in the order of their signs, but finishes all that stand before a bracket first.
    for part in terms.chunk_by_mut(|_, next| !matches!(next.1, Wanted::Group(_))) {
        part.sort_by_key(|term| term.0);
    }
    sign.is_none().then_some(terms)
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
            Sign::May => self.is_found || is_there(),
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
            Wanted::Phrase(words) => read.extend(words.iter().map(|_| true)),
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

/// The words for which a row is found. `None` if it is not.
fn reasons<'t>(terms: &'t [Term], texts: &[Vec<Word<'_>>]) -> Option<Vec<Ranked<'t>>> {
    let (mut progress, mut all) = (Progress::default(), Vec::new());
    for (sign, wanted) in terms {
        let words = match wanted {
            Wanted::Group(terms) => reasons(terms, texts),
            other => has(other, texts).then(|| other.own_words()),
        };
        progress.apply(*sign, || words.is_some());
        match progress.is_found {
            true => all.extend(words.into_iter().flatten()),
            false => all.clear(),
        }
    }
    progress.is_found.then_some(all)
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
        Wanted::Group(terms) => finds(terms, texts),
    }
}

/// The words that can add to the relevance, or decide which others are read.
fn ranked(terms: &[Term]) -> Vec<Ranked<'_>> {
    let mut all = Vec::new();
    for word in mentioned(terms, &|term| {
        term.0 != Sign::MustNot || matches!(term.1, Wanted::Group(_) | Wanted::Phrase(_))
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

/// InnoDB's formula, in its single precision: the sum of TF × IDF² over the words of the terms that a row has. It is above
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
        if rows_with(word) == 0.0 || !present.contains(&word) || seen.contains(&word.0) {
            return None;
        }
        seen.push(word.0);
        let alike = read.iter().filter(|it| it.0 == word.0);
        let with = alike
            .map(|it| rows_with(*it))
            .sum::<f64>()
            .max(rows_with(word));
        let rarity = if with == *rows { 1.0001 } else { rows / with }.log10();
        Some((*occurrences(word, texts).first()? as f64 * rarity * rarity) as f32)
    });
    ranks.sum::<f32>().max(f32::MIN_POSITIVE).into()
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
