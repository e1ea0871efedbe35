//! Reads several segments as one.

use super::cursor::{Cursor, Entry};
use super::structure::Segment;
use crate::declaration::Detail;
use crate::error::Result;
use crate::store::Store;

/// Moves forward through the keys of all segments, and through the newest entry of each row.
#[derive(Clone)]
pub(crate) struct Scan {
    /// The segments that have keys left, from the newest to the oldest.
    cursors: Vec<Cursor>,
    key: Vec<u8>,
    /// The cursors that have entries left for the current key, in the same order.
    active: Vec<usize>,
    /// The cursor on the current entry. `None` before the first and after the last.
    current: Option<usize>,
    /// The least rowid of the other active cursors. Segments seldom interleave, so most steps stay below it.
    bound: i64,
}

impl Scan {
    /// A scan from the first key that is not less than `from`, or with `exact` of that key alone.
    pub(crate) fn open(
        store: &mut dyn Store,
        newest_first: impl Iterator<Item = Segment>,
        detail: Detail,
        from: &[u8],
        exact: bool,
    ) -> Result<Self> {
        let mut cursors = Vec::new();
        for segment in newest_first {
            cursors.extend(Cursor::open(store, segment, detail, from, exact)?);
        }
        let mut scan = Self {
            cursors,
            key: Vec::new(),
            active: Vec::new(),
            current: None,
            bound: 0,
        };
        scan.enter_least_key(store)?;
        Ok(scan)
    }

    /// The current key, or `None` at the end.
    pub(crate) fn key(&self) -> Option<&[u8]> {
        (!self.cursors.is_empty()).then_some(&self.key)
    }

    /// The current entry, which may be a tombstone, or `None` at the end of the key.
    #[inline]
    pub(crate) fn entry(&self) -> Option<Entry> {
        self.current.map(|current| self.cursors[current].entry)
    }

    /// Moves to the first entry of the next key.
    pub(crate) fn next_key(&mut self, store: &mut dyn Store) -> Result<()> {
        self.current = None;
        for number in (0..self.cursors.len()).rev() {
            if self.cursors[number].key == self.key && !self.cursors[number].next_key(store)? {
                self.cursors.remove(number);
            }
        }
        self.enter_least_key(store)
    }

    #[inline]
    pub(crate) fn next_entry(&mut self, store: &mut dyn Store) -> Result<()> {
        let Some(current) = self.current else {
            return Ok(());
        };
        let cursor = &mut self.cursors[current];
        let passed = cursor.entry.rowid;
        if !cursor.next_entry(store)? {
            self.active.retain(|number| *number != current);
        } else if cursor.entry.rowid < self.bound {
            return Ok(());
        }
        self.advance(store, |cursor, store| {
            Ok(cursor.entry.rowid > passed || cursor.next_entry(store)?)
        })
    }

    /// Moves to the first entry from `rowid` on that is no tombstone, and returns its rowid.
    #[inline]
    pub(crate) fn seek_live(&mut self, store: &mut dyn Store, rowid: i64) -> Result<Option<i64>> {
        while let Some(entry) = self.entry() {
            if entry.rowid < rowid.saturating_sub(1) {
                self.advance(store, |cursor, store| {
                    Ok(cursor.entry.rowid >= rowid || cursor.seek_entry(store, rowid)?)
                })?;
            } else if entry.rowid < rowid || !entry.live {
                self.next_entry(store)?;
            } else {
                return Ok(Some(entry.rowid));
            }
        }
        Ok(None)
    }

    /// Replaces `list` by the encoded positions of the current entry. They can be read once.
    #[inline]
    pub(crate) fn read_positions(
        &mut self,
        store: &mut dyn Store,
        list: &mut Vec<u8>,
    ) -> Result<()> {
        list.clear();
        let Some(current) = self.current else {
            return Ok(());
        };
        self.cursors[current].read_positions(store, |piece| list.extend_from_slice(piece))
    }

    /// The cursors of the segments that have keys left.
    pub(crate) fn cursors(&self) -> &[Cursor] {
        &self.cursors
    }

    fn enter_least_key(&mut self, store: &mut dyn Store) -> Result<()> {
        self.active.clear();
        if let Some(least) = self.cursors.iter().map(|cursor| &cursor.key).min() {
            self.key.clone_from(least);
            self.active
                .extend((0..self.cursors.len()).filter(|n| self.cursors[*n].key == self.key));
        }
        self.advance(store, Cursor::next_entry)
    }

    /// Applies `step` to the active cursors, drops those for which it returns false, and picks the current one.
    fn advance(
        &mut self,
        store: &mut dyn Store,
        step: impl Fn(&mut Cursor, &mut dyn Store) -> Result<bool>,
    ) -> Result<()> {
        (self.current, self.bound) = (None, i64::MAX);
        let (mut least, mut kept) = (i64::MAX, 0);
        for place in 0..self.active.len() {
            let number = self.active[place];
            let cursor = &mut self.cursors[number];
            if !step(cursor, store)? {
                continue;
            }
            self.active[kept] = number;
            kept += 1;
            if self.current.is_none() || cursor.entry.rowid < least {
                (self.current, self.bound, least) = (Some(number), least, cursor.entry.rowid);
            } else {
                self.bound = self.bound.min(cursor.entry.rowid);
            }
        }
        self.active.truncate(kept);
        Ok(())
    }
}
