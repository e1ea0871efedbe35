//! Where the checksums of a mirror come from (ADR 378).
//!
//! SQLite does not show which pages it reads or writes. A checksum of what it has left on the disk would vouch for a page
//! that it made from a damaged one. So it does all its work twice, in the mirror and in a **twin** that no client gets,
//! and a page has a checksum only once both agree on it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use xxhash_rust::xxh3::xxh3_64;

/// Both protocols fix it.
pub(crate) const PAGE_BYTES: usize = 4096;
pub(crate) const FRAME_HEADER_BYTES: usize = 24;
pub(crate) const FRAME_BYTES: usize = FRAME_HEADER_BYTES + PAGE_BYTES;
const LOG_HEADER_BYTES: u64 = 32;

/// The files of the mirror and of its twin.
pub(crate) const BASE_FILES: [&str; 2] = ["mirror.db", "twin.db"];
pub(crate) const LOG_FILES: [&str; 2] = ["mirror.db-wal", "twin.db-wal"];

/// A frame of a write-ahead log.
#[derive(Clone, Copy)]
pub(crate) struct Frame {
    /// The number of its page.
    pub number: u32,
    /// On the last frame of a transaction, the pages of the database. Otherwise zero.
    pub commit: u32,
    pub sum: u64,
}

/// The checksums of the pages of the base in this directory.
pub(crate) fn base_sums(dir: &Path) -> io::Result<Vec<u64>> {
    let [own, twin] = BASE_FILES.map(|name| read_base(dir.join(name)));
    let own = own?;
    (own == twin?).then_some(own).ok_or_else(disagreement)
}

/// The mirror's frames of the transaction that both have just committed. `known` counts the frames of each log, and is
/// moved on.
pub(crate) fn new_frames(dir: &Path, known: &mut [u32; 2]) -> io::Result<Vec<Frame>> {
    let [own, twin] = [0, 1].map(|at| read_log(dir.join(LOG_FILES[at]), &mut known[at]));
    // The order of the frames depends on when the cache was full.
    let outcome = |frames: &[Frame]| {
        let pages = BTreeMap::from_iter(frames.iter().map(|it| (it.number, it.sum)));
        (pages, frames.last().map(|it| it.commit))
    };
    let own = own?;
    (outcome(&own) == outcome(&twin?))
        .then_some(own)
        .ok_or_else(disagreement)
}

/// Where a frame, counted from 1, begins in its log.
pub(crate) fn place_of(frame: u32) -> u64 {
    LOG_HEADER_BYTES + u64::from(frame - 1) * FRAME_BYTES as u64
}

fn read_base(path: PathBuf) -> io::Result<Vec<u64>> {
    let file = File::open(path)?;
    let pages = file.metadata()?.len().div_ceil(PAGE_BYTES as u64);
    let (mut file, mut page) = (
        BufReader::with_capacity(64 * PAGE_BYTES, file),
        [0; PAGE_BYTES],
    );
    (0..pages)
        .map(|_| file.read_exact(&mut page).map(|()| xxh3_64(&page)))
        .collect()
}

fn read_log(path: PathBuf, known: &mut u32) -> io::Result<Vec<Frame>> {
    let (file, mut added, mut bytes) = (File::open(path)?, Vec::new(), [0; FRAME_BYTES]);
    let length = file.metadata()?.len();
    while place_of(*known + 2) <= length {
        *known += 1;
        file.read_exact_at(&mut bytes, place_of(*known))?;
        let [number, commit] = [0, 1].map(|at| u32::from_be_bytes(bytes.as_chunks().0[at]));
        let sum = xxh3_64(&bytes[FRAME_HEADER_BYTES..]);
        added.push(Frame {
            number,
            commit,
            sum,
        });
    }
    let is_one_transaction =
        added.iter().position(|it| it.commit > 0) == added.len().checked_sub(1);
    if !is_one_transaction || (*known > 0 && length != place_of(*known + 1)) {
        return Err(io::Error::other(
            "the mirror is damaged: its write-ahead log does not end at its last commit",
        ));
    }
    Ok(added)
}

fn disagreement() -> io::Error {
    io::Error::other("the mirror is damaged: its two files were written alike, and differ")
}
