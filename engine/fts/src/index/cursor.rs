//! Reads one segment, holding one leaf at a time.

use super::skips::Skips;
use super::structure::Segment;
use super::varint;
use crate::declaration::Detail;
use crate::error::{Result, corrupt};
use crate::store::Store;

pub(crate) const HEADER_BYTES: usize = 4;

/// An entry of a doclist, without its positions.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Entry {
    pub(crate) rowid: i64,
    /// Whether it replaces an entry of an older segment.
    pub(crate) replaces: bool,
    /// False for a tombstone.
    pub(crate) live: bool,
}

/// Moves forward through the keys of a segment, and through the entries of the current key.
#[derive(Clone)]
pub(crate) struct Cursor {
    pub(crate) segment: Segment,
    pub(crate) key: Vec<u8>,
    pub(crate) entry: Entry,
    /// The leaf on which the current key is stored, and the offset after the key.
    pub(crate) key_end: (u32, usize),
    detail: Detail,
    leaf: Leaf,
    at: usize,
    /// Whether `entry` belongs to the current key.
    has_entry: bool,
    /// Bytes of the current entry's positions that lie ahead.
    unread: usize,
    /// The leaf whose last doclist is known to have an index.
    indexed_page: Option<u32>,
    skips: Option<Box<Skips>>,
}

#[derive(Clone, Default)]
struct Leaf {
    page: u32,
    bytes: Vec<u8>,
    /// The offset of the rowid that precedes all keys, or 0.
    first_rowid: usize,
    footer: usize,
    /// The offset of the next key, or of the footer if no key follows.
    doclist_end: usize,
    /// The next unread item of the footer.
    footer_at: usize,
    /// Whether a key of this leaf has been read.
    had_key: bool,
}

impl Leaf {
    fn load(store: &mut dyn Store, segment: Segment, page: u32) -> Result<Self> {
        let bytes = store
            .block(segment.leaf_id(page))?
            .ok_or_else(|| corrupt("a leaf is missing"))?;
        let [a, b, c, d, ..] = bytes[..] else {
            return Err(corrupt("a leaf has no header"));
        };
        let first_rowid = u16::from_be_bytes([a, b]).into();
        let footer = u16::from_be_bytes([c, d]).into();
        if !(HEADER_BYTES..=bytes.len()).contains(&footer) {
            return Err(corrupt("the footer of a leaf is out of range"));
        }
        let mut leaf = Self {
            page,
            bytes,
            first_rowid,
            footer,
            footer_at: footer,
            ..Self::default()
        };
        leaf.find_next_key(HEADER_BYTES)?;
        if first_rowid != 0 && !(HEADER_BYTES..leaf.doclist_end).contains(&first_rowid) {
            return Err(corrupt("the first rowid of a leaf is out of range"));
        }
        Ok(leaf)
    }

    /// Moves `doclist_end` on, to an offset of at least `least`.
    fn find_next_key(&mut self, least: usize) -> Result<()> {
        if self.footer_at == self.bytes.len() {
            self.doclist_end = self.footer;
            return Ok(());
        }
        self.doclist_end += varint::read_size(&self.bytes, &mut self.footer_at)?;
        if !(least..self.footer).contains(&self.doclist_end) {
            return Err(corrupt("the offset of a term is out of range"));
        }
        Ok(())
    }

    fn has_next_key(&self) -> bool {
        self.doclist_end < self.footer
    }
}

impl Cursor {
    /// A cursor on the first key that is not less than `from`, if there is one. With `exact`, it looks only on the
    /// leaf where `from` itself would be.
    pub(crate) fn open(
        store: &mut dyn Store,
        segment: Segment,
        detail: Detail,
        from: &[u8],
        exact: bool,
    ) -> Result<Option<Self>> {
        if segment.last == 0 {
            return Ok(None);
        }
        let (page, indexed) = match from {
            [] => (segment.first, false),
            _ => locate(store, segment, from)?,
        };
        let mut cursor = Self {
            segment,
            key: Vec::new(),
            entry: Entry::default(),
            key_end: (page, 0),
            detail,
            leaf: Leaf::load(store, segment, page)?,
            at: HEADER_BYTES,
            has_entry: false,
            unread: 0,
            indexed_page: indexed.then_some(page),
            skips: None,
        };
        if !cursor.leaf.has_next_key() {
            return Err(corrupt("a leaf lacks its terms"));
        }
        while (!exact || cursor.leaf.has_next_key()) && cursor.next_key(store)? {
            if cursor.key[..] >= *from {
                return Ok((!exact || cursor.key == from).then_some(cursor));
            }
        }
        Ok(None)
    }

    /// Moves to the next key, before its first entry.
    pub(crate) fn next_key(&mut self, store: &mut dyn Store) -> Result<bool> {
        while !self.leaf.has_next_key() {
            if !self.next_leaf(store)? {
                return Ok(false);
            }
        }
        let leaf = &mut self.leaf;
        let (body, mut at) = (&leaf.bytes[..leaf.footer], leaf.doclist_end);
        let shared = if leaf.had_key {
            varint::read_size(body, &mut at)?
        } else {
            0
        };
        let length = varint::read_size(body, &mut at)?;
        match (self.key.get(shared..), body.get(at..at + length)) {
            (Some(old), Some(new)) if new > old => {
                self.key.truncate(shared);
                self.key.extend_from_slice(new);
            }
            _ => return Err(corrupt("a term is invalid or out of order")),
        }
        self.at = at + length;
        leaf.had_key = true;
        leaf.find_next_key(self.at)?;
        self.key_end = (leaf.page, self.at);
        (self.has_entry, self.unread) = (false, 0);
        let is_indexed = self.indexed_page == Some(leaf.page) && !leaf.has_next_key();
        self.skips = is_indexed.then(|| Box::new(Skips::new(self.segment, leaf.page)));
        Ok(true)
    }

    /// Moves to the next entry of the current key.
    #[inline]
    pub(crate) fn next_entry(&mut self, store: &mut dyn Store) -> Result<bool> {
        if self.at + self.unread < self.leaf.doclist_end {
            self.at += self.unread;
        } else if !self.reach_next_entry(store)? {
            return Ok(false);
        }
        let body = &self.leaf.bytes[..self.leaf.doclist_end];
        let is_whole = !self.has_entry || self.at == self.leaf.first_rowid;
        let number = varint::read(body, &mut self.at)? as i64;
        let rowid = if is_whole {
            number
        } else {
            self.entry.rowid.wrapping_add(number)
        };
        if self.has_entry && rowid <= self.entry.rowid {
            return Err(corrupt("rowids are out of order"));
        }
        self.has_entry = true;
        if self.detail == Detail::None {
            let zeros = body[self.at..]
                .iter()
                .take(2)
                .take_while(|byte| **byte == 0)
                .count();
            self.at += zeros;
            self.entry = Entry {
                rowid,
                replaces: zeros > 0,
                live: zeros != 1,
            };
        } else {
            let size = varint::read_size(body, &mut self.at)?;
            self.unread = size / 2;
            self.entry = Entry {
                rowid,
                replaces: size % 2 == 1,
                live: size > 1,
            };
        }
        Ok(true)
    }

    /// Moves from an entry before `rowid` to the first one that is not.
    pub(crate) fn seek_entry(&mut self, store: &mut dyn Store, rowid: i64) -> Result<bool> {
        if let Some(skips) = &mut self.skips {
            let mut target = 0;
            while let Some((page, _)) = skips.next_up_to(store, rowid)? {
                target = page;
            }
            if target > self.leaf.page {
                self.leaf = Leaf::load(store, self.segment, target)?;
                if self.leaf.first_rowid == 0 {
                    return Err(corrupt("a doclist index names a leaf without rowids"));
                }
                (self.at, self.unread) = (self.leaf.first_rowid, 0);
            }
        }
        while self.next_entry(store)? {
            if self.entry.rowid >= rowid {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Passes the positions of the current entry to `each`, in one piece for each leaf. They can be read once.
    #[inline]
    pub(crate) fn read_positions(
        &mut self,
        store: &mut dyn Store,
        mut each: impl FnMut(&[u8]),
    ) -> Result<()> {
        loop {
            let length = self.unread.min(self.leaf.doclist_end - self.at);
            each(&self.leaf.bytes[self.at..self.at + length]);
            self.at += length;
            self.unread -= length;
            if self.unread == 0 {
                return Ok(());
            }
            if self.leaf.has_next_key() || !self.next_leaf(store)? {
                return Err(corrupt("a position list is cut off"));
            }
            let is_misplaced = match self.leaf.first_rowid {
                0 => HEADER_BYTES + self.unread < self.leaf.doclist_end,
                first => HEADER_BYTES + self.unread != first,
            };
            if is_misplaced {
                return Err(corrupt("a position list does not end at the next rowid"));
            }
        }
    }

    /// The size of the leaf that it holds.
    pub(crate) fn leaf_bytes(&self) -> usize {
        self.leaf.bytes.len()
    }

    /// The leaf that the cursor has reached.
    pub(crate) fn page(&self) -> u32 {
        self.leaf.page
    }

    /// The leaf of the current key, rewritten to begin with that key.
    pub(crate) fn trimmed_leaf(&self, store: &mut dyn Store) -> Result<Vec<u8>> {
        let (page, start) = self.key_end;
        let mut leaf = Leaf::load(store, self.segment, page)?;
        let mut block = vec![0; HEADER_BYTES];
        varint::write(&mut block, self.key.len() as u64);
        block.extend_from_slice(&self.key);
        let doclist = block.len();
        block.extend_from_slice(&leaf.bytes[start..leaf.footer]);
        let footer = u16::try_from(block.len()).map_err(|_| corrupt("a leaf is too large"))?;
        block[2..HEADER_BYTES].copy_from_slice(&footer.to_be_bytes());
        varint::write(&mut block, HEADER_BYTES as u64);
        while leaf.doclist_end < start {
            leaf.find_next_key(leaf.doclist_end)?;
        }
        if leaf.has_next_key() {
            varint::write(
                &mut block,
                (doclist + leaf.doclist_end - start - HEADER_BYTES) as u64,
            );
            block.extend_from_slice(&leaf.bytes[leaf.footer_at..]);
        }
        Ok(block)
    }

    /// Passes the unread positions and the ends of leaves. False at the end of the doclist.
    fn reach_next_entry(&mut self, store: &mut dyn Store) -> Result<bool> {
        self.read_positions(store, |_| {})?;
        while self.at == self.leaf.doclist_end {
            if self.leaf.has_next_key() || !self.next_leaf(store)? {
                return Ok(false);
            }
            if self.at < self.leaf.doclist_end && self.at != self.leaf.first_rowid {
                return Err(corrupt("a leaf does not begin with a rowid"));
            }
        }
        Ok(true)
    }

    fn next_leaf(&mut self, store: &mut dyn Store) -> Result<bool> {
        if self.leaf.page >= self.segment.last {
            return Ok(false);
        }
        self.leaf = Leaf::load(store, self.segment, self.leaf.page + 1)?;
        self.at = HEADER_BYTES;
        Ok(true)
    }
}

/// The leaf on which a key would be, and whether the last doclist that begins there has an index.
pub(crate) fn locate(store: &mut dyn Store, segment: Segment, key: &[u8]) -> Result<(u32, bool)> {
    let found = store.term_page(segment.id.into(), key)?.unwrap_or(0);
    match u32::try_from(found >> 1) {
        // The rows for leaves that a merge has consumed remain until it ends.
        Ok(page) if page < segment.first => Ok((segment.first, false)),
        Ok(page) if page <= segment.last => Ok((page, found & 1 == 1)),
        _ => Err(corrupt("a term points outside its segment")),
    }
}
