//! The disk space that a compaction needs, and how it gets it on a full disk.

use std::fs::File;
use std::path::Path;

use super::Usage;
use super::swap::Pause;
use crate::disk;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::view::ReadView;

/// Free beside the copy, for the write-ahead log, which grows while a pass reads.
const RESERVE_BYTES: u64 = 16 << 20;
/// A compaction gives up, and removes its copy, rather than leave the clients' writes less than this.
const LEFT_BYTES_MIN: u64 = 4 << 20;
/// Free pages that are returned to the file system in one pause.
const PUNCHED_BYTES_MAX: u64 = 64 << 20;

/// Fails unless the copy fits on the disk. If it does not, the blocks of free pages are returned to the file system first.
pub(super) fn require(engine: &Engine) -> Result<Usage> {
    let (usage, dir) = (engine.usage()?, engine.store().dir());
    let needed = usage.used_bytes() + RESERVE_BYTES;
    let free = || disk::space(dir).map(|space| space.free_bytes);
    let mut next = Some(1).filter(|_| free().is_ok_and(|free| free + usage.free_bytes >= needed));
    while let Some(from) = next
        && free()? < needed
    {
        next = punch_free_pages(engine, from)?;
    }
    match free()? {
        free if free >= needed => Ok(usage),
        free => Err(Error::NoSpace(format!(
            "the compacted copy needs up to {} MiB at {}, but only {} MiB are free; delete data, or enlarge the volume",
            needed.div_ceil(1 << 20),
            dir.display(),
            free >> 20
        ))),
    }
}

/// Fails when the disk has filled up meanwhile.
pub(super) fn check_left(dir: &Path) -> Result<()> {
    match disk::space(dir)?.free_bytes >= LEFT_BYTES_MIN {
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
