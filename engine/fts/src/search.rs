//! Runs a query, and ranks its rows.

mod group;
mod node;
mod term;

use std::sync::Arc;

use crate::declaration::{Content, Declaration, Detail};
use crate::error::{Result, corrupt, invalid};
use crate::hits::{Hit, Hits};
use crate::index::positions::{self, Position};
use crate::index::structure::Structure;
use crate::index::totals::{Totals, row_tokens};
use crate::query::Query;
use crate::query::tree::Group;
use crate::store::Store;
use group::GroupRows;
use node::Node;
use term::Context;

/// The parameters of BM25, which FTS5 fixes.
const K1: f64 = 1.2;
const B: f64 = 0.75;
/// The weight of a phrase that occurs in half of the rows or more.
const IDF_MIN: f64 = 1e-6;

/// A cursor over the rows that match a query. The index must not change while it is in use.
pub struct Search {
    context: Context,
    query: Query,
    root: Node,
    /// Each phrase of the query by itself.
    phrases: Vec<Group>,
    /// The last rowid that was sought, and the match that was found for it.
    last: Option<(i64, Option<i64>)>,
    statistics: Option<Statistics>,
    /// For each phrase, its weighted number of occurrences in the current row.
    frequencies: Vec<f64>,
}

struct Statistics {
    average_tokens: f64,
    /// The inverse document frequency of each phrase, once it was needed.
    idf: Vec<Option<f64>>,
}

impl Search {
    /// A cursor before the first row.
    pub fn new(declaration: Arc<Declaration>, query: Query, store: &mut dyn Store) -> Result<Self> {
        let context = Context::new(declaration, Structure::load(store)?, query.terms);
        let mut phrases = Vec::new();
        let root = Node::open(&context, store, &query.root, &mut phrases)?;
        Ok(Self {
            context,
            query,
            root,
            phrases,
            last: None,
            statistics: None,
            frequencies: Vec::new(),
        })
    }

    /// Moves to the next match, in ascending order of rowid.
    pub fn next(&mut self, store: &mut dyn Store) -> Result<Option<i64>> {
        match self.last {
            None => self.seek(store, i64::MIN),
            Some((_, None | Some(i64::MAX))) => Ok(None),
            Some((_, Some(rowid))) => self.seek(store, rowid + 1),
        }
    }

    /// Moves to the first match from `rowid` on. Moving backwards starts the search again.
    pub fn seek(&mut self, store: &mut dyn Store, rowid: i64) -> Result<Option<i64>> {
        if self.last.is_some_and(|(sought, _)| rowid < sought) {
            self.root = Node::open(&self.context, store, &self.query.root, &mut Vec::new())?;
        }
        let found = self.root.seek(&self.context, store, rowid)?;
        self.last = Some((rowid, found));
        Ok(found)
    }

    /// The value of `bm25()` for the current row: the better the match, the more negative. Columns without a weight
    /// have the weight 1.
    pub fn bm25(&mut self, store: &mut dyn Store, weights: &[f64]) -> Result<f64> {
        let mut frequencies = std::mem::take(&mut self.frequencies);
        frequencies.clear();
        frequencies.resize(self.phrases.len(), 0.0);
        self.each_occurrence(store, &mut |phrase, starts| {
            for start in starts {
                frequencies[phrase] += weights.get(positions::column(*start)).unwrap_or(&1.0);
            }
        })?;
        let tokens = self.row_tokens(store)? as f64;
        let statistics = match &mut self.statistics {
            Some(statistics) => statistics,
            absent => absent.insert(Statistics::load(&self.context, store, self.phrases.len())?),
        };
        let damping = K1 * (1.0 - B + B * tokens / statistics.average_tokens);
        let mut score = 0.0;
        for (phrase, &frequency) in frequencies
            .iter()
            .enumerate()
            .filter(|(_, sum)| **sum != 0.0)
        {
            let idf = match &mut statistics.idf[phrase] {
                Some(idf) => *idf,
                absent => *absent.insert(idf(&self.context, store, &self.phrases[phrase])?),
            };
            score += idf * (frequency * (K1 + 1.0) / (frequency + damping));
        }
        self.frequencies = frequencies;
        Ok(-score)
    }

    /// Where the query matched the current row.
    pub fn hits(&mut self, store: &mut dyn Store) -> Result<Hits> {
        let mut found = Vec::new();
        self.each_occurrence(store, &mut |phrase, starts| {
            found.extend(starts.iter().map(|&start| Hit {
                start,
                phrase: phrase as u32,
                tokens: 0,
            }));
        })?;
        for hit in &mut found {
            hit.tokens = self.phrases[hit.phrase as usize].phrases[0].terms.len() as u32;
        }
        Ok(Hits::new(&self.context.declaration, found))
    }

    fn current(&self) -> Result<i64> {
        self.last
            .and_then(|(_, found)| found)
            .ok_or_else(|| invalid("fts5: the search is not on a row"))
    }

    /// Calls `each` with the number and the starts of every phrase that makes the current row match.
    fn each_occurrence(
        &mut self,
        store: &mut dyn Store,
        each: &mut dyn FnMut(usize, &[Position]),
    ) -> Result<()> {
        let (rowid, context) = (self.current()?, &self.context);
        let declaration = &context.declaration;
        if declaration.detail == Detail::Full {
            return self.root.each_match(rowid, &mut |rows| {
                rows.locate(context, store)?;
                (rows.first_phrase..)
                    .zip(&rows.starts)
                    .for_each(|(phrase, starts)| each(phrase, starts));
                Ok(())
            });
        }
        if declaration.content == Content::None {
            return Ok(());
        }
        let document = document(store, rowid)?;
        self.root.each_match(rowid, &mut |rows| {
            let starts = find_in_text(declaration, &rows.group, &document);
            context.admit(starts.len())?;
            each(rows.first_phrase, &starts);
            Ok(())
        })
    }

    fn row_tokens(&self, store: &mut dyn Store) -> Result<i64> {
        let (rowid, declaration) = (self.current()?, &self.context.declaration);
        let columns = &declaration.columns;
        if declaration.columnsize {
            return row_tokens(store, rowid, columns.len());
        }
        if declaration.content == Content::None {
            // SQLite ranks with -1 for each size that it cannot know.
            return Ok(-(columns.iter().filter(|column| column.indexed).count() as i64));
        }
        let texts = columns
            .iter()
            .zip(document(store, rowid)?)
            .filter(|(column, _)| column.indexed);
        Ok(texts
            .map(|(_, text)| declaration.tokenizer.count(&text))
            .sum())
    }
}

impl Statistics {
    fn load(context: &Context, store: &mut dyn Store, phrases: usize) -> Result<Self> {
        let totals = Totals::load(store, context.declaration.columns.len())?;
        if totals.rows == 0 {
            return Err(corrupt("it has entries but counts no rows"));
        }
        let tokens = totals
            .tokens
            .iter()
            .fold(0, |sum: u64, tokens| sum.saturating_add(*tokens));
        Ok(Self {
            average_tokens: tokens as f64 / totals.rows as f64,
            idf: vec![None; phrases],
        })
    }
}

/// The inverse document frequency of a phrase, which takes a pass over its rows.
fn idf(context: &Context, store: &mut dyn Store, phrase: &Group) -> Result<f64> {
    let total = Totals::load(store, 0)?.rows as f64;
    let count = GroupRows::open(context, store, phrase.clone(), 0)?.count(context, store)? as f64;
    let idf = ((total - count + 0.5) / (count + 0.5)).ln();
    Ok(if idf > 0.0 { idf } else { IDF_MIN })
}

fn document(store: &mut dyn Store, rowid: i64) -> Result<Vec<Vec<u8>>> {
    store
        .document(rowid)?
        .ok_or_else(|| corrupt(&format!("row {rowid} is missing from the content table")))
}

/// The positions of a group's only term, for an index that does not store them. As in SQLite, those in UNINDEXED
/// columns count towards the score.
fn find_in_text(declaration: &Declaration, group: &Group, document: &[Vec<u8>]) -> Vec<Position> {
    let term = &group.phrases[0].terms[0];
    let mut starts = Vec::new();
    for (column, text) in document.iter().enumerate().take(declaration.columns.len()) {
        if group
            .columns
            .as_ref()
            .is_some_and(|columns| columns.get(column) != Some(&true))
        {
            continue;
        }
        let mut offset = 0;
        declaration.tokenizer.tokenize(text, &mut |token, _| {
            if token == term.text || (term.is_prefix && token.starts_with(&term.text)) {
                starts.push(positions::position(column, offset));
            }
            offset += 1;
        });
    }
    starts
}
