//! The table function that searches an FTS5 table. The gate writes its calls (`statement_gate::search::Plan`).

use std::collections::HashMap;

use tidegate_fts::{Hits, Query, Rank, Search};
use tidegate_sql::ErrorCode;

use super::queue::{self, failed};
use super::shadows::{Index, Overlay, Shadows, text_of};
use crate::adapter::{Nested, RowCursor, RowFunction};
use crate::error::{Error, Result};
use crate::statement_gate::search::{
    FUNCTION, Output, Plan, ROW_ID, SLOTS, SearchTable, Term, from_library, slot_name,
};
use crate::supervision::may_allocate;
use crate::value::Value;

/// The table's name, its declaration and the plan come before the other arguments.
const HEAD: usize = 3;
/// Of sorted rows, the hits of so many are found in one pass over the index.
const HITS_AHEAD: usize = 64;

pub(crate) const SEARCH: RowFunction = RowFunction {
    name: FUNCTION,
    columns: 1 + SLOTS,
    column_name: |at| at.checked_sub(1).map_or(ROW_ID.to_owned(), slot_name),
    arguments_max: HEAD + SLOTS,
    open: || Box::new(None::<Cursor>),
};

/// One call. The inner side of a join is read again for each outer row, mostly with the same arguments.
struct Cursor {
    index: Index,
    plan: Plan,
    /// What the queue held when the call was first read.
    overlay: Option<Overlay>,
    arguments: Vec<Value>,
    search: Option<Search>,
    /// The weights of `rank`, once it was asked for.
    rank: Option<Vec<f64>>,
    /// The ids that are left with their scores, if the search does not give them.
    listed: Option<std::vec::IntoIter<(i64, f64)>>,
    /// The score of the current row, if the rows were sorted by it. The search then stands elsewhere.
    score: Option<f64>,
    /// Of the next sorted rows.
    hits: HashMap<i64, Hits>,
    id: i64,
    /// The current row of the content table, once it was asked for.
    row: Option<Vec<Value>>,
}

impl RowCursor for Option<Cursor> {
    fn first(
        &mut self,
        nested: &mut Nested,
        arguments: Vec<Value>,
        only: Option<i64>,
    ) -> Result<Option<i64>> {
        let cursor = match self {
            Some(cursor) => cursor,
            None => self.insert(Cursor::open(nested, &arguments)?),
        };
        let first = cursor.first(nested, arguments, only)?;
        Ok(cursor.moved(first))
    }

    fn next(&mut self, nested: &mut Nested) -> Result<Option<i64>> {
        let Some(cursor) = self else { return Ok(None) };
        let next = match cursor.listed {
            Some(_) => cursor.next_listed(),
            None => cursor.with_search(nested, |search, shadows| search.next(shadows))?,
        };
        Ok(cursor.moved(next))
    }

    fn value(&mut self, nested: &mut Nested, column: usize) -> Result<Value> {
        match self {
            Some(cursor) if column < cursor.plan.outputs.len() => cursor.value(nested, column),
            _ => Ok(Value::Null),
        }
    }
}

impl Cursor {
    fn open(nested: &mut Nested, arguments: &[Value]) -> Result<Self> {
        let text = |at: usize| {
            arguments
                .get(at)
                .and_then(Value::as_text)
                .ok_or_else(unusable)
        };
        let plan = Plan::parse(text(2)?).filter(|plan| HEAD + plan.arguments() == arguments.len());
        let mut cursor = Self {
            plan: plan.ok_or_else(unusable)?,
            index: Index::new(SearchTable::new(text(0)?, text(1)?)?),
            overlay: None,
            arguments: Vec::new(),
            search: None,
            rank: None,
            listed: None,
            score: None,
            hits: HashMap::new(),
            id: 0,
            row: None,
        };
        if nested.is_writing() && queue::length(nested, &cursor.index.table)? > 0 {
            cursor.overlay = Some(Overlay::default());
            queue::apply(&mut cursor.shadows(nested))?;
        }
        Ok(cursor)
    }

    fn first(
        &mut self,
        nested: &mut Nested,
        arguments: Vec<Value>,
        only: Option<i64>,
    ) -> Result<Option<i64>> {
        let terms = HEAD..HEAD + self.plan.terms.len();
        let is_new = self.arguments.get(terms.clone()) != arguments.get(terms);
        self.arguments = arguments;
        // The index of a FULLTEXT key proposes all rows for a search that is too long for it.
        let wants_all = self.index.table.is_words() && self.arguments.contains(&Value::Null);
        if wants_all || !self.plan.has_match() {
            return self.scan(nested, only);
        }
        if is_new {
            let (query, declaration) = (self.query()?, self.index.table.declaration.clone());
            let search = Search::new(declaration, query, &mut self.shadows(nested));
            (self.search, self.rank) = (Some(search.map_err(from_library)?), None);
        }
        self.listed = only.map(|_| Vec::new().into_iter());
        let first = self.with_search(nested, |search, shadows| match (only, is_new) {
            (None, true) => search.next(shadows),
            _ => search.seek(shadows, only.unwrap_or(i64::MIN)),
        })?;
        self.score = None;
        let (Some(order), None) = (self.plan.order, only) else {
            return Ok(first.filter(|id| only.is_none_or(|only| only == *id)));
        };
        let (mut rows, mut next) = (Vec::new(), first);
        let weights = self.weights(nested, order.output)?;
        self.with_search(nested, |search, shadows| {
            while let Some(id) = next {
                rows.push((id, search.bm25(shadows, &weights)?));
                next = search.next(shadows)?;
            }
            Ok(())
        })?;
        match order.descends {
            true => rows.sort_by(|a, b| b.1.total_cmp(&a.1)),
            false => rows.sort_by(|a, b| a.1.total_cmp(&b.1)),
        }
        self.listed = Some(rows.into_iter());
        self.hits.clear();
        Ok(self.next_listed())
    }

    fn next_listed(&mut self) -> Option<i64> {
        let (id, score) = self.listed.as_mut()?.next()?;
        self.score = self.plan.order.map(|_| score);
        Some(id)
    }

    fn hits(&mut self, nested: &mut Nested) -> Result<Hits> {
        if self.score.is_none() {
            return self.with_search(nested, |search, shadows| search.hits(shadows));
        }
        if !self.hits.contains_key(&self.id) {
            let ahead = self.listed.iter().flat_map(|listed| listed.as_slice());
            let ahead = ahead.take(HITS_AHEAD).map(|(id, _)| *id);
            let mut ids: Vec<i64> = ahead.chain([self.id]).collect();
            ids.sort_unstable();
            self.hits = self.with_search(nested, |search, shadows| {
                let hits = ids.into_iter().map(|id| {
                    search.seek(shadows, id)?;
                    Ok((id, search.hits(shadows)?))
                });
                hits.collect()
            })?;
        }
        Ok(self.hits[&self.id].clone())
    }

    /// All rows, where no content table has them.
    fn scan(&mut self, nested: &mut Nested, only: Option<i64>) -> Result<Option<i64>> {
        let table = &self.index.table;
        if !table.declaration.columnsize {
            return Err(failed(format!(
                "{}: table does not support scanning",
                table.name
            )));
        }
        let ids = self.shadows(nested).ids(only)?;
        self.listed = Some(Vec::from_iter(ids.into_iter().map(|id| (id, 0.0))).into_iter());
        Ok(self.next_listed())
    }

    fn query(&self) -> Result<Query> {
        let mut all: Option<Query> = None;
        for (term, text) in self.plan.terms.iter().zip(&self.arguments[HEAD..]) {
            if let Term::Match(column) = term {
                let text = text_of(text);
                let text = String::from_utf8_lossy(&text);
                let query = Query::parse(&self.index.table.declaration, &text, *column);
                let query = query.and_then(|query| match all.take() {
                    Some(before) => before.and(query),
                    None => Ok(query),
                });
                all = Some(query.map_err(from_library)?);
            }
        }
        all.ok_or_else(unusable)
    }

    fn moved(&mut self, to: Option<i64>) -> Option<i64> {
        (self.id, self.row) = (to.unwrap_or(0), None);
        to
    }

    fn value(&mut self, nested: &mut Nested, slot: usize) -> Result<Value> {
        let sorted_by = self.plan.order.map(|order| order.output);
        match (self.plan.outputs[slot], self.score) {
            (Output::Column(column), _) => {
                let row = self.row(nested)?;
                Ok(row.get(column).cloned().unwrap_or(Value::Null))
            }
            (Output::Highlight | Output::Snippet, _) => {
                let arguments = self.arguments_of(slot).to_vec();
                self.marked_up(nested, &arguments)
            }
            (_, Some(score)) if sorted_by == Some(slot) => Ok(Value::Real(score)),
            (Output::Bm25(_) | Output::Rank, sorted) => {
                let (weights, id) = (self.weights(nested, slot)?, self.id);
                self.with_search(nested, |search, shadows| {
                    if sorted.is_some() {
                        search.seek(shadows, id)?;
                    }
                    search.bm25(shadows, &weights).map(Value::Real)
                })
            }
        }
    }

    fn arguments_of(&self, slot: usize) -> &[Value] {
        let before = self.plan.outputs[..slot].iter();
        let skipped: usize = before.map(|output| output.arguments()).sum();
        let first = HEAD + self.plan.terms.len() + skipped;
        &self.arguments[first..first + self.plan.outputs[slot].arguments()]
    }

    fn weights(&mut self, nested: &mut Nested, slot: usize) -> Result<Vec<f64>> {
        match self.plan.outputs[slot] {
            Output::Rank => self.rank(nested),
            _ => Ok(self.arguments_of(slot).iter().map(number_of).collect()),
        }
    }

    fn rank(&mut self, nested: &mut Nested) -> Result<Vec<f64>> {
        if let Some(weights) = &self.rank {
            return Ok(weights.clone());
        }
        let given = self.plan.terms.iter().rposition(|term| *term == Term::Rank);
        let rank = match given.and_then(|at| self.arguments[HEAD + at].as_text()) {
            Some(text) => Rank::parse(text).map_err(from_library)?,
            None => self.shadows(nested).settings()?.rank,
        };
        let weights = rank.weights().map_err(from_library)?;
        Ok(self.rank.insert(weights).clone())
    }

    /// The value of `highlight()` or `snippet()`, which differ in the number of their arguments.
    fn marked_up(&mut self, nested: &mut Nested, arguments: &[Value]) -> Result<Value> {
        let hits = self.hits(nested)?;
        let declaration = self.index.table.declaration.clone();
        let row = self.row(nested)?.iter();
        let texts: Vec<_> = row
            .map(|v| (*v != Value::Null).then(|| text_of(v)))
            .collect();
        let texts: Vec<Option<&[u8]>> = texts.iter().map(Option::as_deref).collect();
        let column = number_of(&arguments[0]) as i64;
        let (open, close) = (text_of(&arguments[1]), text_of(&arguments[2]));
        // Each byte of a text could be a token of its own.
        let bytes: usize = texts.iter().flatten().map(|text| text.len()).sum();
        if !may_allocate(bytes.saturating_mul(open.len() + close.len()) / 2) {
            return Err(Error::TooLarge("string or blob too big".into()));
        }
        let text = match (arguments, usize::try_from(column)) {
            ([_, _, _, ellipsis, tokens], _) => {
                let (ellipsis, tokens) = (text_of(ellipsis), number_of(tokens) as i64);
                let tokenizer = &declaration.tokenizer;
                let made =
                    hits.snippet(tokenizer, column, &texts, &open, &close, &ellipsis, tokens);
                made.map_err(from_library)?
            }
            (_, Ok(column)) if column < texts.len() => texts[column]
                .map(|text| hits.highlight(&declaration.tokenizer, column, text, &open, &close)),
            _ => Some(Vec::new()),
        };
        Ok(text.map_or(Value::Null, |text| {
            String::from_utf8_lossy(&text).into_owned().into()
        }))
    }

    fn row(&mut self, nested: &mut Nested) -> Result<&[Value]> {
        if self.row.is_none() {
            let id = self.id;
            self.row = self.shadows(nested).row(id)?;
        }
        let table = &self.index.table;
        match (&mut self.row, table.content()) {
            (Some(row), _) => Ok(row),
            (row, None) => Ok(row.insert(vec![Value::Null; table.declaration.columns.len()])),
            (None, Some((content, _))) => Err(Error::Sql {
                code: ErrorCode::CorruptVirtualTable,
                message: format!(
                    "fts5: missing row {} from content table {content}; run INSERT INTO {1}({1}) VALUES ('rebuild')",
                    self.id, table.name
                ),
            }),
        }
    }

    fn shadows<'a>(&'a mut self, nested: &'a mut Nested) -> Shadows<'a, Nested> {
        Shadows {
            index: &self.index,
            source: nested,
            overlay: self.overlay.as_mut(),
        }
    }

    fn with_search<T>(
        &mut self,
        nested: &mut Nested,
        work: impl FnOnce(&mut Search, &mut Shadows<'_, Nested>) -> tidegate_fts::Result<T>,
    ) -> Result<T> {
        let mut shadows = Shadows {
            index: &self.index,
            source: nested,
            overlay: self.overlay.as_mut(),
        };
        work(self.search.as_mut().ok_or_else(unusable)?, &mut shadows).map_err(from_library)
    }
}

fn number_of(value: &Value) -> f64 {
    match value {
        Value::Integer(integer) => *integer as f64,
        Value::Real(real) => *real,
        other => (other.as_text().and_then(|text| text.trim().parse().ok())).unwrap_or(0.0),
    }
}

/// The planner has not passed all arguments.
fn unusable() -> Error {
    failed("unable to use function MATCH in the requested context".into())
}
