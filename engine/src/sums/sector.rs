//! The unit of the file of sums: 63 numbers and their own checksum, in the 512 bytes that a disk writes whole.
//!
//! The checksum tells damage of this file from damage of the database.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::watchdog::watch;

pub(super) const BYTES: usize = 512;
pub(super) const WORDS: usize = 63;

pub(super) type Sector = [u64; WORDS];

/// Gives zeros for a sector that was never written, and `None` for one that is damaged.
pub(super) fn read(file: &File, number: u64) -> Option<Sector> {
    let mut bytes = [0; BYTES];
    watch(0, || file.read_at(&mut bytes, number * BYTES as u64)).ok()?;
    let word = |at: usize| u64::from_le_bytes(bytes.as_chunks().0[at]);
    (word(WORDS) == check(&bytes, number) || bytes == [0; BYTES]).then(|| std::array::from_fn(word))
}

pub(super) fn write(file: &File, number: u64, sector: &Sector) -> io::Result<()> {
    let mut bytes = [0; BYTES];
    for (place, word) in bytes.as_chunks_mut().0.iter_mut().zip(sector) {
        *place = word.to_le_bytes();
    }
    let check = check(&bytes, number);
    bytes[WORDS * 8..].copy_from_slice(&check.to_le_bytes());
    watch(0, || file.write_all_at(&bytes, number * BYTES as u64))
}

fn check(bytes: &[u8; BYTES], number: u64) -> u64 {
    xxh3_64_with_seed(&bytes[..WORDS * 8], number)
}
