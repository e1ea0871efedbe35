//! `WITH QUERY EXPANSION`, which searches a second time for all words of the rows that the first search has found.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::fmt::Write;

use super::{Manner, has_room, mentioned, rarity, with_search};
use crate::convert::{integer, number, text};
use crate::value::Value;
use crate::words::Word;
use crate::{Function, MANY, Outcome, errors, function};

/// The rows of the first search can have this many different words.
const WORDS_MAX: usize = 50_000;

pub(crate) const FUNCTIONS: &[Function] = &[
    // mysql_expansion_words(manner, texts…): the different words of a row, with a blank behind each.
    function("mysql_expansion_words", (2, MANY), |a| {
        Ok(Value::Text(
            frequencies(a).into_keys().map(|word| word + " ").collect(),
        ))
    }),
    // mysql_expansion(wanted, manner, words of the rows found, words of all rows, number of all rows): each word that the
    // second search adds, and its rarity.
    function("mysql_expansion", (5, 5), added_words),
    // mysql_expansion_rank(those words, relevance in the first search, manner, texts…)
    function("mysql_expansion_rank", (4, MANY), |a| Ok(rank(a).into())),
];

/// Returns how often a row has each word. The arguments are a manner and the row's texts.
fn frequencies(args: &[Value]) -> BTreeMap<String, u32> {
    let (folding, mut counts) = (Manner::of(&args[0]).folding, BTreeMap::new());
    for text in args[1..].iter().filter_map(text).filter(|it| has_room(it)) {
        for word in folding.words(&text).filter(Word::is_known) {
            *counts.entry(word.identity()).or_default() += 1;
        }
    }
    counts
}

fn added_words(args: &[Value]) -> Outcome {
    let [found, all] = [&args[2], &args[3]].map(|words| text(words).unwrap_or_default());
    let mut rows_with: HashMap<&str, f64> = found
        .split_ascii_whitespace()
        .map(|word| (word, 0.0))
        .collect();
    if rows_with.len() > WORDS_MAX {
        return Err(errors::NOT_SUPPORTED_YET.text(&format!(
            "WITH QUERY EXPANSION found rows with more than {WORDS_MAX} different words; search for rarer words, or without expansion"
        )));
    }
    let rows = integer(&args[4]).unwrap_or(0) as f64;
    with_search(&args[..2], |terms, _| {
        for (word, _) in mentioned(terms, &|_| true) {
            rows_with.remove(word.identity().as_str());
        }
        for word in all.split_ascii_whitespace() {
            rows_with.entry(word).and_modify(|rows| *rows += 1.0);
        }
        let mut added = String::new();
        for (word, with) in rows_with {
            let _ = write!(added, "{word} {} ", rarity(rows, with));
        }
        Value::Text(added)
    })
}

thread_local! {
    /// The added words are read once for as long as a thread meets the same ones.
    static LAST: RefCell<(String, HashMap<String, f64>)> = RefCell::default();
}

fn rank(args: &[Value]) -> f64 {
    let added = text(&args[0]).unwrap_or_default();
    LAST.with_borrow_mut(|(known, rarities)| {
        if *known != added {
            let mut parts = added.split_ascii_whitespace();
            let pair = || Some((parts.next()?.to_owned(), parts.next()?.parse().ok()?));
            *rarities = std::iter::from_fn(pair).collect();
            *known = added.to_string();
        }
        let of_word = |(word, count): (String, u32)| {
            let rarity = rarities.get(&word)?;
            Some((f64::from(count) * rarity * rarity) as f32)
        };
        let first = number(&args[1]).unwrap_or(0.0) as f32;
        let ranks = frequencies(&args[2..]).into_iter().filter_map(of_word);
        ranks.fold(first, |sum, rank| sum + rank).into()
    })
}
