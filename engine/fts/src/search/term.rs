//! The rows that contain one term of a query.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::declaration::{Declaration, Detail};
use crate::error::{Error, Result};
use crate::index::cursor::Cursor;
use crate::index::keys::{self, MAIN};
use crate::index::positions::{self, Position};
use crate::index::scan::Scan;
use crate::index::structure::Structure;
use crate::query::tree::Term;
use crate::store::Store;

/// The occurrences in one row, shared among the terms of a query.
const ROW_POSITIONS_MAX: usize = 1 << 24;
/// The occurrences that prefix searches buffer, shared among the terms of a query.
const WINDOW_POSITIONS_MAX: usize = 1 << 21;
/// Rowids from 0 up to this one can be counted in a bitmap of 8 MiB.
const BITMAP_ROWS: i64 = 1 << 26;
/// The leaves that a search keeps so that it need not look up its terms again.
const OPENED_BYTES_MAX: usize = 1 << 20;

/// What all parts of a search share.
pub(super) struct Context {
    pub(super) declaration: Arc<Declaration>,
    pub(super) structure: Structure,
    /// The number of terms in the query, at least 1.
    pub(super) terms: usize,
    opened: RefCell<Opened>,
}

/// Scans on the first entry of their keys. Ranking and highlighting each read the rows of a term once more.
#[derive(Default)]
struct Opened {
    scans: BTreeMap<Vec<u8>, Scan>,
    bytes: usize,
}

impl Context {
    pub(super) fn new(declaration: Arc<Declaration>, structure: Structure, terms: usize) -> Self {
        Self {
            declaration,
            structure,
            terms: terms.max(1),
            opened: RefCell::default(),
        }
    }

    /// A scan of one key in all segments.
    fn scan_of(&self, store: &mut dyn Store, key: Vec<u8>) -> Result<Scan> {
        let mut opened = self.opened.borrow_mut();
        if let Some(scan) = opened.scans.get(&key) {
            return Ok(scan.clone());
        }
        let segments = self.structure.segments();
        let scan = Scan::open(store, segments, self.declaration.detail, &key, true)?;
        let bytes: usize = scan.cursors().iter().map(Cursor::leaf_bytes).sum();
        if opened.bytes + bytes <= OPENED_BYTES_MAX {
            opened.bytes += bytes;
            opened.scans.insert(key, scan.clone());
        }
        Ok(scan)
    }

    /// Fails if a term occurs in a row more often than its share of memory allows.
    pub(super) fn admit(&self, occurrences: usize) -> Result<()> {
        if occurrences.saturating_mul(self.terms) <= ROW_POSITIONS_MAX {
            return Ok(());
        }
        let most = ROW_POSITIONS_MAX / self.terms;
        Err(Error::Limit(format!(
            "fts5: a term occurs more than {most} times in one row; use a query with fewer terms"
        )))
    }
}

/// Moves forward through the rows of a term.
pub(super) enum TermRows {
    /// One doclist, and a buffer for encoded positions.
    Key(Scan, Vec<u8>),
    Prefix(Window),
}

/// The doclists of all keys with a prefix, for one range of rowids at a time.
///
/// Reading them side by side would take a leaf for each key. Instead the keys are read one after the other, and
/// again for the next range if their occurrences did not fit.
pub(super) struct Window {
    prefix: Vec<u8>,
    /// Sorted.
    occurrences: Vec<(i64, Position)>,
    at: usize,
    /// The first rowid after the range, if rows may follow.
    end: Option<i64>,
}

impl TermRows {
    pub(super) fn open(context: &Context, store: &mut dyn Store, term: &Term) -> Result<Self> {
        let index = match term.is_prefix {
            false => Some(MAIN),
            true => keys::prefixes(&context.declaration, &term.text)
                .find_map(|(index, prefix)| (prefix == term.text).then_some(index)),
        };
        let key = [&[index.unwrap_or(MAIN)], &term.text[..]].concat();
        if index.is_none() {
            let window = Window {
                prefix: key,
                occurrences: Vec::new(),
                at: 0,
                end: Some(i64::MIN),
            };
            return Ok(Self::Prefix(window));
        }
        Ok(Self::Key(context.scan_of(store, key)?, Vec::new()))
    }

    /// Moves to the first row from `rowid` on.
    #[inline]
    pub(super) fn seek(
        &mut self,
        context: &Context,
        store: &mut dyn Store,
        rowid: i64,
    ) -> Result<Option<i64>> {
        match self {
            Self::Key(scan, _) => scan.seek_live(store, rowid),
            Self::Prefix(window) => window.seek(context, store, rowid),
        }
    }

    /// The number of all rows of a prefix, if their rowids are small enough to count them without sorting.
    pub(super) fn count_quickly(
        &self,
        context: &Context,
        store: &mut dyn Store,
    ) -> Result<Option<u64>> {
        let Self::Prefix(window) = self else {
            return Ok(None);
        };
        let mut scan = window.scan(context, store)?;
        let mut bitmap = Vec::<u64>::new();
        while scan
            .key()
            .is_some_and(|key| key.starts_with(&window.prefix))
        {
            while let Some(rowid) = scan.seek_live(store, i64::MIN)? {
                if !(0..BITMAP_ROWS).contains(&rowid) {
                    return Ok(None);
                }
                let word = rowid as usize / 64;
                bitmap.resize(bitmap.len().max(word + 1), 0);
                bitmap[word] |= 1 << (rowid % 64);
                scan.next_entry(store)?;
            }
            scan.next_key(store)?;
        }
        Ok(Some(
            bitmap.iter().map(|word| u64::from(word.count_ones())).sum(),
        ))
    }

    /// Replaces `out` by the positions in the current row, as they are stored. They can be read once.
    pub(super) fn read_positions(
        &mut self,
        context: &Context,
        store: &mut dyn Store,
        out: &mut Vec<Position>,
    ) -> Result<()> {
        out.clear();
        match self {
            Self::Key(scan, list) => {
                scan.read_positions(store, list)?;
                context.admit(list.len())?;
                positions::read(list, |position| out.push(position))
            }
            Self::Prefix(window) => {
                let rest = &window.occurrences[window.at..];
                let of_row = rest.iter().take_while(|(rowid, _)| *rowid == rest[0].0);
                out.extend(of_row.map(|(_, position)| position));
                context.admit(out.len())
            }
        }
    }
}

impl Window {
    fn seek(
        &mut self,
        context: &Context,
        store: &mut dyn Store,
        rowid: i64,
    ) -> Result<Option<i64>> {
        loop {
            while let Some(&(found, _)) = self.occurrences.get(self.at) {
                if found >= rowid {
                    return Ok(Some(found));
                }
                self.at += 1;
            }
            let Some(end) = self.end else { return Ok(None) };
            self.fill(context, store, rowid.max(end))?;
        }
    }

    fn scan(&self, context: &Context, store: &mut dyn Store) -> Result<Scan> {
        let segments = context.structure.segments();
        Scan::open(
            store,
            segments,
            context.declaration.detail,
            &self.prefix,
            false,
        )
    }

    fn fill(&mut self, context: &Context, store: &mut dyn Store, start: i64) -> Result<()> {
        let detail = context.declaration.detail;
        let mut capacity = (WINDOW_POSITIONS_MAX / context.terms).max(2);
        // A range as wide as a well-filled previous one will probably fit, so that nothing is read in vain.
        self.end = match (self.occurrences.first(), self.end) {
            (Some(&(first, _)), Some(end)) if self.occurrences.len() > capacity / 2 => {
                start.checked_add_unsigned(end.abs_diff(first))
            }
            _ => None,
        };
        self.occurrences.clear();
        self.at = 0;
        let mut scan = self.scan(context, store)?;
        let mut list = Vec::new();
        while scan.key().is_some_and(|key| key.starts_with(&self.prefix)) {
            while let Some(rowid) = scan.seek_live(store, start)?
                && self.end.is_none_or(|end| rowid < end)
            {
                if detail == Detail::None {
                    self.occurrences.push((rowid, 0));
                }
                scan.read_positions(store, &mut list)?;
                context.admit(list.len())?;
                positions::read(&list, |position| self.occurrences.push((rowid, position)))?;
                if self.occurrences.len() > capacity {
                    self.narrow();
                    // The first row stays whole, however large it is.
                    context.admit(self.occurrences.len())?;
                    capacity = capacity.max(self.occurrences.len() + self.occurrences.len() / 4);
                }
                scan.next_entry(store)?;
            }
            scan.next_key(store)?;
        }
        self.occurrences.sort_by_key(|(rowid, _)| *rowid);
        for of_row in self.occurrences.chunk_by_mut(|a, b| a.0 == b.0) {
            of_row.sort_unstable();
        }
        Ok(())
    }

    /// Gives up the last quarter of the occurrences, but never the first row.
    fn narrow(&mut self) {
        let mut rowids: Vec<_> = self.occurrences.iter().map(|(rowid, _)| *rowid).collect();
        let (before, &mut cut, _) = rowids.select_nth_unstable(self.occurrences.len() / 4 * 3);
        let end = if before.iter().any(|rowid| *rowid < cut) {
            Some(cut)
        } else {
            cut.checked_add(1)
        };
        if let Some(end) = end {
            self.occurrences.retain(|(rowid, _)| *rowid < end);
            self.end = Some(end);
        }
    }
}
