//! The keys of recent blocks of the log, shared by all subscribers that catch up.
//!
//! After a failover they all resume at once. If each read the whole log for itself, a few hundred would together be
//! slower than the writers, however quiet their own tables are.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tidegate_engine::change::Touched;
use tidegate_engine::memory::claims::kept::{Kept, Total};
use tidegate_engine::{ReadView, Result, Seq};

use crate::filter::Filter;

/// Positions of a block. Blocks begin at multiples of it.
const BLOCK: u64 = 256;
/// The newest blocks are kept: about a million keys.
const BLOCKS_MAX: usize = 4_096;
/// A block that ends a large batch of a replica has more keys than this, and is not kept.
const BLOCK_KEYS_MAX: usize = 4_096;
/// A table's entry in a block takes about so many bytes beside its name and keys.
const TABLE_BYTES: usize = 128;

/// The blocks of all databases have this total.
static BLOCKS: Total = Total::new();

/// For one open database, whose log never changes below its head. By the position before each block.
#[derive(Default)]
pub(crate) struct Blocks(Mutex<BTreeMap<u64, (Arc<Touched>, Kept)>>);

impl Blocks {
    /// What [`ReadView::touched`] returns, for the tables of `filter`. `from` must not be below the floor.
    pub(crate) fn touched(
        &self,
        view: &mut ReadView<'_>,
        from: Seq,
        to: Seq,
        filter: &Filter,
    ) -> Result<Touched> {
        let mut all = Touched::new();
        let mut start = from.get();
        while start < to.get() {
            let end = to.get().min((start / BLOCK + 1) * BLOCK);
            let part = self.part(view, start, end)?;
            for (table, keys) in part.iter().filter(|(table, _)| filter.has(table)) {
                all.entry(table.clone()).or_default().extend(keys);
            }
            start = end;
        }
        for keys in all.values_mut() {
            keys.sort_unstable();
            keys.dedup();
        }
        Ok(all)
    }

    /// A block, or a part of one.
    fn part(&self, view: &mut ReadView<'_>, start: u64, end: u64) -> Result<Arc<Touched>> {
        let is_whole = end - start == BLOCK;
        let kept = self.0.lock().get(&start).map(|it| it.0.clone());
        if let Some(kept) = kept.filter(|_| is_whole) {
            return Ok(kept);
        }
        let read = Arc::new(view.touched(Seq::new(start), Seq::new(end))?);
        let keys: usize = read.values().map(Vec::len).sum();
        if is_whole && keys <= BLOCK_KEYS_MAX {
            let names: usize = read.keys().map(|it| TABLE_BYTES + it.len()).sum();
            let mut memory = BLOCKS.holder();
            memory.resize(names + keys * size_of::<i64>());
            let mut blocks = self.0.lock();
            blocks.insert(start, (read.clone(), memory));
            while (blocks.len() > BLOCKS_MAX || BLOCKS.exceeds_assured())
                && blocks.pop_first().is_some()
            {}
        }
        Ok(read)
    }
}
