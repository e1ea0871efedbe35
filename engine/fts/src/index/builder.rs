//! Writes one segment, holding one leaf at a time.

use super::cursor::{Entry, HEADER_BYTES};
use super::skips::SkipsBuilder;
use super::structure::{PAGE_MAX, Segment};
use super::varint;
use crate::declaration::Detail;
use crate::error::{Result, corrupt};
use crate::store::StoreMut;

/// A doclist gets an index if it fills this many leaves after its first.
const INDEXED_LEAVES_MIN: u32 = 4;

/// Appends keys and their entries, both in ascending order, to a new or partly written segment.
pub(crate) struct Builder {
    /// `last` is the last leaf that was written.
    segment: Segment,
    detail: Detail,
    page_bytes: usize,
    body: Vec<u8>,
    footer: Vec<u8>,
    key: Vec<u8>,
    /// The offset of the last key on this leaf, or 0.
    key_offset: usize,
    /// The last rowid of the current doclist on this leaf.
    rowid: Option<i64>,
    /// The term and page of the row of `%_idx` that waits for the end of its leaf's last doclist.
    separator: Option<(Vec<u8>, u32)>,
    skips: SkipsBuilder,
}

impl Builder {
    pub(crate) fn new(segment: Segment, detail: Detail, page_bytes: usize) -> Self {
        Self {
            segment,
            detail,
            page_bytes,
            body: vec![0; HEADER_BYTES],
            footer: Vec::new(),
            key: Vec::new(),
            key_offset: 0,
            rowid: None,
            separator: None,
            skips: SkipsBuilder::new(segment, page_bytes, 0),
        }
    }

    /// The last leaf that was written.
    pub(crate) fn last_page(&self) -> u32 {
        self.segment.last
    }

    /// Begins a doclist, which must get at least one entry.
    pub(crate) fn add_key(&mut self, store: &mut dyn StoreMut, key: &[u8]) -> Result<()> {
        if self.body.len() > HEADER_BYTES && self.free() <= key.len() + 2 {
            self.write_leaf(store)?;
        }
        let shared = self
            .key
            .iter()
            .zip(key)
            .take_while(|(old, new)| old == new)
            .count();
        let offset = self.body.len();
        let rest = if self.key_offset == 0 {
            self.write_separator(store)?;
            let page = self.segment.last + 1;
            let length = match page {
                1 => 0,
                // A merge resumes, and the key before this one is not known.
                _ if self.key.is_empty() => key.len(),
                _ => shared + 1,
            };
            self.separator = Some((key[..length].to_vec(), page));
            self.skips.restart(page);
            key
        } else {
            varint::write(&mut self.body, shared as u64);
            &key[shared..]
        };
        varint::write(&mut self.body, rest.len() as u64);
        self.body.extend_from_slice(rest);
        varint::write(&mut self.footer, (offset - self.key_offset) as u64);
        key.clone_into(&mut self.key);
        (self.key_offset, self.rowid) = (offset, None);
        Ok(())
    }

    pub(crate) fn add_entry(
        &mut self,
        store: &mut dyn StoreMut,
        entry: Entry,
        positions: &[u8],
    ) -> Result<()> {
        if self.free() == 0 {
            self.write_leaf(store)?;
        }
        if self.rowid.is_none() && self.key_offset == 0 {
            let offset = self.body.len() as u16;
            self.body[..2].copy_from_slice(&offset.to_be_bytes());
            self.skips.add(store, self.segment.last + 1, entry.rowid)?;
        }
        let previous = self.rowid.replace(entry.rowid).unwrap_or(0);
        varint::write(&mut self.body, entry.rowid.wrapping_sub(previous) as u64);
        if self.detail == Detail::None {
            let zeros = if entry.live {
                2 * usize::from(entry.replaces)
            } else {
                1
            };
            self.body.resize(self.body.len() + zeros, 0);
            return Ok(());
        }
        varint::write(
            &mut self.body,
            2 * positions.len() as u64 + u64::from(entry.replaces),
        );
        let mut rest = positions;
        while rest.len() > self.free() {
            // SQLite expects each number to be on one leaf.
            let mut cut = 0;
            while cut < self.free() {
                varint::read(rest, &mut cut)?;
            }
            self.body.extend_from_slice(&rest[..cut]);
            rest = &rest[cut..];
            if !rest.is_empty() {
                self.write_leaf(store)?;
            }
        }
        self.body.extend_from_slice(rest);
        Ok(())
    }

    /// Writes the last leaf, and returns the segment, which may have no pages.
    pub(crate) fn finish(mut self, store: &mut dyn StoreMut) -> Result<Segment> {
        if self.body.len() > HEADER_BYTES {
            self.write_leaf(store)?;
        }
        self.write_separator(store)?;
        Ok(self.segment)
    }

    fn free(&self) -> usize {
        self.page_bytes
            .saturating_sub(self.body.len() + self.footer.len())
    }

    fn write_leaf(&mut self, store: &mut dyn StoreMut) -> Result<()> {
        let footer = (u16::try_from(self.body.len())
            .ok()
            .filter(|_| self.segment.last < PAGE_MAX))
        .ok_or_else(|| corrupt("a term or segment is too large"))?;
        if self.key_offset == 0 && self.rowid.is_none() {
            self.skips.add_gap();
        }
        self.body[2..HEADER_BYTES].copy_from_slice(&footer.to_be_bytes());
        self.body.append(&mut self.footer);
        self.segment.last += 1;
        store.put_block(self.segment.leaf_id(self.segment.last), &self.body)?;
        self.body.clear();
        self.body.resize(HEADER_BYTES, 0);
        (self.key_offset, self.rowid) = (0, None);
        Ok(())
    }

    fn write_separator(&mut self, store: &mut dyn StoreMut) -> Result<()> {
        let Some((term, page)) = self.separator.take() else {
            return Ok(());
        };
        let indexed = self
            .skips
            .finish(store, self.segment.last - page >= INDEXED_LEAVES_MIN)?;
        store.put_term_page(
            self.segment.id.into(),
            &term,
            2 * i64::from(page) + i64::from(indexed),
        )
    }
}
