//! Changes an index.

use crate::declaration::Declaration;
use crate::error::Result;
use crate::index::keys;
use crate::index::merge::Merger;
use crate::index::pending::Pending;
use crate::index::structure::{STRUCTURE_ID, Structure};
use crate::index::totals::{TOTALS_ID, Totals, encode_sizes};
use crate::settings::Settings;
use crate::store::StoreMut;

/// A document of at most this size is buffered without asking for [`Room`].
const UNASKED_BYTES: usize = 256 << 10;

/// The rows of `%_data` in a new table.
pub fn initial_blocks() -> [(i64, Vec<u8>); 2] {
    [
        (TOTALS_ID, Vec::new()),
        (STRUCTURE_ID, Structure::default().encode()),
    ]
}

/// Applies a series of changes within one transaction.
///
/// The stored index is consistent again only after [`Writer::finish`]. After any error, roll back. Values are given
/// for every declared column, as text, with NULL as empty text.
pub struct Writer<'a> {
    declaration: &'a Declaration,
    settings: Settings,
    pending: Pending,
    room: Option<Box<dyn Room>>,
    /// Read when first needed, so that `delete_all` works on a damaged index.
    records: Option<Records>,
}

/// Decides whether there is memory for a document. The writer buffers a whole document before it can write any of it.
pub trait Room {
    /// Fails unless this document may be indexed or removed.
    fn require(&self, declaration: &Declaration, values: &[&[u8]]) -> Result<()>;
}

/// The structure and the totals, each as stored and as changed.
struct Records {
    stored: (Structure, Totals),
    structure: Structure,
    totals: Totals,
}

impl<'a> Writer<'a> {
    /// Begins a series of changes.
    pub fn open(declaration: &'a Declaration, settings: &Settings) -> Self {
        Self {
            declaration,
            settings: settings.clone(),
            pending: Pending::default(),
            room: None,
            records: None,
        }
    }

    /// Asks `room` before each large document. It is dropped with the writer.
    pub fn within(mut self, room: impl Room + 'static) -> Self {
        self.room = Some(Box::new(room));
        self
    }

    /// Indexes a row. Rowids may come in any order.
    pub fn insert(
        &mut self,
        store: &mut dyn StoreMut,
        rowid: i64,
        values: &[impl AsRef<[u8]>],
    ) -> Result<()> {
        let sizes = self.buffer(store, rowid, values, false)?;
        self.records(store)?.totals.add(&sizes);
        if self.declaration.columnsize {
            store.put_docsize(rowid, &encode_sizes(&sizes))?;
        }
        Ok(())
    }

    /// Removes a row, given the values with which it was indexed.
    pub fn delete(
        &mut self,
        store: &mut dyn StoreMut,
        rowid: i64,
        old: &[impl AsRef<[u8]>],
    ) -> Result<()> {
        let sizes = self.buffer(store, rowid, old, true)?;
        self.records(store)?.totals.subtract(&sizes)?;
        if self.declaration.columnsize {
            store.delete_docsize(rowid)?;
        }
        Ok(())
    }

    /// The same for a row that may have been indexed with only some of these tokens. The total of tokens stays as it
    /// is, so the index is of no use for ranks.
    pub fn delete_unranked(
        &mut self,
        store: &mut dyn StoreMut,
        rowid: i64,
        old: &[impl AsRef<[u8]>],
    ) -> Result<()> {
        self.buffer(store, rowid, old, true)?;
        self.records(store)?.totals.subtract(&[])?;
        if self.declaration.columnsize {
            store.delete_docsize(rowid)?;
        }
        Ok(())
    }

    /// Empties the index, without reading it. To rebuild the index, insert every row afterwards.
    pub fn delete_all(&mut self, store: &mut dyn StoreMut) -> Result<()> {
        (self.pending, self.records) = (Pending::default(), None);
        store.clear()?;
        initial_blocks()
            .iter()
            .try_for_each(|(id, block)| store.put_block(*id, block))
    }

    /// The command `optimize`: merges all segments into one.
    pub fn optimize(&mut self, store: &mut dyn StoreMut) -> Result<()> {
        self.flush(store)?;
        self.with_merger(store, |merger| merger.optimize())
    }

    /// The command `merge`: writes about so many leaves. A negative number merges towards a single segment.
    pub fn merge(&mut self, store: &mut dyn StoreMut, pages: i64) -> Result<()> {
        self.flush(store)?;
        self.with_merger(store, |merger| {
            if pages >= 0 {
                return merger.merge(pages.unsigned_abs(), merger.settings.usermerge);
            }
            merger.gather();
            merger.merge(pages.unsigned_abs(), 2)
        })
    }

    /// Writes the buffered changes as a segment, and does a share of merging in proportion to their size.
    pub fn finish(mut self, store: &mut dyn StoreMut) -> Result<()> {
        self.flush(store)?;
        let Some(Records {
            stored,
            mut structure,
            totals,
        }) = self.records
        else {
            return Ok(());
        };
        if structure != stored.0 {
            structure.drop_empty_levels();
            store.put_block(STRUCTURE_ID, &structure.encode())?;
        }
        if totals != stored.1 {
            store.put_block(TOTALS_ID, &totals.encode())?;
        }
        Ok(())
    }

    fn buffer(
        &mut self,
        store: &mut dyn StoreMut,
        rowid: i64,
        values: &[impl AsRef<[u8]>],
        deletes: bool,
    ) -> Result<Vec<u64>> {
        if self.pending.bytes() >= self.settings.pending_bytes {
            self.flush(store)?;
        }
        if let Some(room) = &self.room
            && values.iter().map(|it| it.as_ref().len()).sum::<usize>() > UNASKED_BYTES
        {
            room.require(
                self.declaration,
                &Vec::from_iter(values.iter().map(AsRef::as_ref)),
            )?;
        }
        self.pending.begin(rowid, deletes);
        keys::of_document(self.declaration, values, |key, position| {
            self.pending.add(key, position)
        })
    }

    fn flush(&mut self, store: &mut dyn StoreMut) -> Result<()> {
        if self.pending.bytes() == 0 {
            return Ok(());
        }
        let pending = std::mem::take(&mut self.pending);
        self.with_merger(store, |merger| merger.add(pending))
    }

    fn with_merger(
        &mut self,
        store: &mut dyn StoreMut,
        work: impl FnOnce(&mut Merger) -> Result<()>,
    ) -> Result<()> {
        let (settings, detail) = (&self.settings.clone(), self.declaration.detail);
        let structure = &mut self.records(store)?.structure;
        work(&mut Merger {
            store,
            structure,
            settings,
            detail,
        })
    }

    fn records(&mut self, store: &mut dyn StoreMut) -> Result<&mut Records> {
        match &mut self.records {
            Some(records) => Ok(records),
            absent => {
                let structure = Structure::load(store)?;
                let totals = Totals::load(store, self.declaration.columns.len())?;
                let stored = (structure.clone(), totals.clone());
                Ok(absent.insert(Records {
                    stored,
                    structure,
                    totals,
                }))
            }
        }
    }
}
