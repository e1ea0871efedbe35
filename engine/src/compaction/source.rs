//! Reads b-trees page by page, from the live database or from its copy.

use crate::adapter::Watermark;
use crate::error::Result;
use crate::log::view::ReadView;
use crate::sqlite_file::record::varint;
use crate::sqlite_file::tree::{DEPTH_MAX, Page, Row, local_bytes};
use crate::sqlite_file::{Pages, SCHEMA_ROOT, be_u32, malformed, slice};

/// The pages of one state of a database.
pub(super) trait Source {
    /// One page.
    fn page(&mut self, number: u32) -> Result<Vec<u8>>;
    /// Bytes of a page that hold rows.
    fn usable_bytes(&self) -> usize;
    /// No chain and no level of a tree has more pages.
    fn page_count(&self) -> usize;

    /// A page of a b-tree.
    fn tree_page(&mut self, number: u32) -> Result<Page> {
        Page::of(self.page(number)?, number)
    }
}

/// The live database in a read transaction.
pub(super) struct Live<'v, 'c> {
    pub view: &'v mut ReadView<'c>,
    pub watermark: Watermark,
    pub page_bytes: usize,
    pub usable_bytes: usize,
    pub page_count: usize,
    /// Called for each page that is read. Its error ends the reading.
    pub on_page: &'v mut dyn FnMut() -> Result<()>,
}

impl Source for Live<'_, '_> {
    fn page(&mut self, number: u32) -> Result<Vec<u8>> {
        (self.on_page)()?;
        let mut page = vec![0; self.page_bytes];
        match number > 0 && self.view.read_page(number, self.watermark, &mut page)? {
            true => Ok(page),
            false => Err(malformed()),
        }
    }

    fn usable_bytes(&self) -> usize {
        self.usable_bytes
    }

    fn page_count(&self) -> usize {
        self.page_count
    }
}

impl Source for &Pages {
    fn page(&mut self, number: u32) -> Result<Vec<u8>> {
        self.read(number)
    }

    fn usable_bytes(&self) -> usize {
        Pages::usable_bytes(self)
    }

    fn page_count(&self) -> usize {
        Pages::page_count(self) as usize
    }
}

/// A row, an index entry, or the key of a table's interior page; without a child pointer.
#[derive(Clone, Copy)]
pub(super) struct Cell<'p> {
    /// Its bytes in the page, up to the overflow pointer.
    pub local: &'p [u8],
    /// Where the record begins in them.
    record_at: usize,
    /// Its first overflow page, and the bytes in that chain.
    pub overflow: Option<(u32, usize)>,
}

impl<'p> Cell<'p> {
    /// The cell of a page with this index.
    pub fn of(page: &'p Page, index: usize, usable: usize) -> Result<Self> {
        let at = page.cell(index)? + if page.is_leaf() { 0 } else { 4 };
        let (total, mut record_at) = varint(&page.bytes, at)?;
        let (total, most) = match (page.is_index(), page.is_leaf()) {
            (true, _) => (total, (usable - 12) * 64 / 255 - 23),
            (false, true) => {
                record_at = varint(&page.bytes, record_at)?.1;
                (total, usable - 35)
            }
            (false, false) => (0, 0),
        };
        let total = usize::try_from(total).map_err(|_| malformed())?;
        let local = local_bytes(total, usable, most);
        let overflow = match local < total {
            true => Some((be_u32(&page.bytes, record_at + local)?, total - local)),
            false => None,
        };
        Ok(Self {
            local: slice(&page.bytes, at, record_at - at + local)?,
            record_at: record_at - at,
            overflow,
        })
    }

    /// The row id of a table's row, as it is stored.
    pub fn rowid(&self) -> Result<&'p [u8]> {
        Ok(&self.local[varint(self.local, 0)?.1..self.record_at])
    }

    /// Hands on the number and the used bytes of each overflow page.
    pub fn each_overflow(
        &self,
        source: &mut impl Source,
        mut each: impl FnMut(u32, &[u8]) -> Result<()>,
    ) -> Result<()> {
        let (mut number, mut left) = self.overflow.unwrap_or_default();
        let in_page = source.usable_bytes() - 4;
        if left / in_page > source.page_count() {
            return Err(malformed());
        }
        while left > 0 {
            let (page, used) = (source.page(number)?, left.min(in_page));
            each(number, slice(&page, 4, used)?)?;
            (number, left) = (be_u32(&page, 0)?, left - used);
        }
        Ok(())
    }
}

/// The leaves of a tree in order. Reading it takes only the interior pages.
pub(super) struct Outline {
    pub is_index: bool,
    pub leaves: Vec<u32>,
    /// The numbers of the interior pages.
    pub upper: Vec<u32>,
    /// Between each two leaves: an interior page, by its place in `interior`, and a cell of it.
    dividers: Vec<(u32, u16)>,
    interior: Vec<Page>,
    usable: usize,
}

impl Outline {
    /// Of the tree with this root.
    pub fn read(source: &mut impl Source, root: u32) -> Result<Self> {
        let mut page = source.tree_page(root)?;
        let mut outline = Self {
            is_index: page.is_index(),
            leaves: Vec::new(),
            upper: Vec::new(),
            dividers: Vec::new(),
            interior: Vec::new(),
            usable: source.usable_bytes(),
        };
        let mut height = 0;
        while let Some(first) = page.children()?.first() {
            height += 1;
            if height > DEPTH_MAX {
                return Err(malformed());
            }
            page = source.tree_page(*first)?;
        }
        outline.descend(source, root, height)?;
        Ok(outline)
    }

    /// The leaf at this place.
    pub fn leaf(&self, source: &mut impl Source, at: usize) -> Result<Page> {
        let page = source.tree_page(self.leaves[at])?;
        match page.is_leaf() && page.is_index() == self.is_index {
            true => Ok(page),
            false => Err(malformed()),
        }
    }

    /// What divides the leaf at this place from the next: an entry of an index, or a bound for a table's row ids.
    pub fn divider(&self, at: usize) -> Result<Option<Cell<'_>>> {
        let cell = |(page, cell): &(u32, u16)| {
            Cell::of(
                &self.interior[*page as usize],
                usize::from(*cell),
                self.usable,
            )
        };
        self.dividers.get(at).map(cell).transpose()
    }

    fn descend(&mut self, source: &mut impl Source, number: u32, height: usize) -> Result<()> {
        if height == 0 {
            self.leaves.push(number);
            return Ok(());
        }
        let page = source.tree_page(number)?;
        let is_cycle = self.leaves.len() > source.page_count();
        if page.is_leaf() || page.is_index() != self.is_index || is_cycle {
            return Err(malformed());
        }
        let (children, place) = (page.children()?, self.interior.len() as u32);
        self.interior.push(page);
        self.upper.push(number);
        for (index, child) in children.iter().enumerate() {
            self.descend(source, *child, height - 1)?;
            if index + 1 < children.len() {
                self.dividers.push((place, index as u16));
            }
        }
        Ok(())
    }
}

/// The rows of the schema table.
pub(super) fn schema(source: &mut impl Source) -> Result<Vec<Row>> {
    let outline = Outline::read(source, SCHEMA_ROOT)?;
    let mut rows = Vec::new();
    for at in 0..outline.leaves.len() {
        let page = outline.leaf(source, at)?;
        for index in 0..page.cells {
            let cell = Cell::of(&page, index, outline.usable)?;
            let mut record = cell.local[cell.record_at..].to_vec();
            cell.each_overflow(source, |_, bytes| {
                record.extend_from_slice(bytes);
                Ok(())
            })?;
            rows.push((varint(cell.rowid()?, 0)?.0.cast_signed(), record));
        }
    }
    Ok(rows)
}
