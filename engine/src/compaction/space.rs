//! The disk space that a compaction needs, and how it gets it on a full disk.

use std::fs::File;

use super::Usage;
use super::swap::Pause;
use crate::disk;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::view::ReadView;
use crate::reserve::Loan;
use crate::store::Store;

/// Free beside the copy, for the write-ahead log, which grows while a pass reads. On a small volume, the size of the reserve.
const MARGIN_BYTES: u64 = 16 << 20;
/// Free pages that are returned to the file system in one pause.
const PUNCHED_BYTES_MAX: u64 = 64 << 20;

/// Fails unless the copy fits on the disk. If it does not, the blocks of free pages are returned to the file system first,
/// and then those of the reserve.
pub(super) fn require(engine: &Engine, loan: &Loan<'_>) -> Result<Usage> {
    let (usage, dir) = (engine.usage()?, engine.store().dir());
    let needed = usage.used_bytes() + margin(engine.store());
    let free = || disk::room(dir).map(|space| space.free_bytes);
    let mut next = free()
        .is_ok_and(|free| free + usage.free_bytes >= needed)
        .then_some(1);
    while let Some(from) = next
        && disk::space(dir)?.free_bytes < needed
    {
        next = punch_free_pages(engine, from)?;
    }
    match free()? {
        free if free >= needed => {
            loan.take(needed.saturating_sub(disk::space(dir)?.free_bytes));
            Ok(usage)
        }
        free => Err(Error::NoSpace(format!(
            "the compacted copy needs up to {} MiB at {}, but only {} MiB are free; delete data, or enlarge the volume",
            needed.div_ceil(1 << 20),
            dir.display(),
            free >> 20
        ))),
    }
}

fn margin(store: &Store) -> u64 {
    match store.database().reserve().bytes() {
        0 => MARGIN_BYTES,
        reserve => reserve.min(MARGIN_BYTES),
    }
}

/// Fails when the disk has filled up meanwhile: a compaction gives up, and removes its copy, rather than leave the clients'
/// writes less than a quarter of the margin.
pub(super) fn check_left(store: &Store) -> Result<()> {
    let dir = store.dir();
    match disk::room(dir)?.free_bytes >= margin(store) / 4 {
        true => Ok(()),
        false => Err(Error::NoSpace(format!(
            "{} filled up during the compaction",
            dir.display()
        ))),
    }
}

/// Turns free pages from this one on into holes of the file. Returns where to go on, unless no more can be done.
///
/// Nobody needs what a free page holds once the commit that freed it is durable, no older read is open, and no write
/// takes the page meanwhile.
fn punch_free_pages(engine: &Engine, from: u32) -> Result<Option<u32>> {
    let shared = engine.shared();
    let _pause = Pause::begin(engine)?;
    let mut writer = shared.store.internal()?;
    writer.execute("BEGIN IMMEDIATE", &[])?;
    if shared
        .store
        .gate()
        .drain(shared.options.checkpoint_drain_max)
        .is_none()
    {
        return Ok(None);
    }
    let mut reader = shared.store.reader()?;
    let free = ReadView::begin(&mut reader, shared.store.gate())?.free_pages()?;
    let path = shared.store.database_path();
    if let Err(error) = File::open(path.with_extension("db-wal"))?.sync_data() {
        shared.fail(format!("syncing the write-ahead log failed: {error}"));
        return Err(error.into());
    }
    let page_bytes = reader.page_bytes();
    let mut leaves = free.leaves(from);
    let mut runs: Vec<(u64, u64)> = Vec::new();
    for page in leaves
        .by_ref()
        .take((PUNCHED_BYTES_MAX / page_bytes) as usize)
    {
        let at = u64::from(page - 1) * page_bytes;
        match runs.last_mut() {
            Some((start, bytes)) if *start + *bytes == at => *bytes += page_bytes,
            _ => runs.push((at, page_bytes)),
        }
    }
    let punched = shared.store.database().hooks().punch_holes(&path, &runs);
    shared.retire(writer);
    if let Err(error) = punched {
        tracing::warn!(%error, "free pages cannot be returned to this file system");
        return Ok(None);
    }
    Ok(leaves.next())
}
