//! A write-ahead log by the published format: what is committed in it, and one of our own.
//!
//! ```text
//! header  32 bytes   magic, version, page size, number of the log, two salts, checksum
//! frame   24 bytes   page, pages of the database or 0, the salts again, checksum; then the page
//! ```
//!
//! The checksum of a frame goes on from that of the frame before it, so the log ends where one does
//! not fit. Only frames up to the last one that names a size of the database are committed.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufReader, BufWriter, ErrorKind, Read, Write};
use std::path::Path;

use super::be_u32;
use crate::disk;
use crate::error::{Error, Result};

pub(crate) const HEADER_BYTES: usize = 32;
pub(crate) const FRAME_HEADER_BYTES: usize = 24;
/// The last bit says in which order the checksum reads the bytes of a number.
const MAGIC: u32 = 0x377f_0682;
const VERSION: u32 = 3_007_000;

/// What a log has committed.
pub(crate) struct Log {
    /// The log itself.
    pub file: File,
    /// Bytes of a page.
    pub page_bytes: u32,
    /// Where the newest image of each page begins.
    pub pages: BTreeMap<u32, u64>,
    /// Pages of the database after the last commit.
    pub page_count: u32,
}

impl Log {
    /// Reads a log; `None` where there is none or nothing in it is committed.
    pub fn read(path: &Path) -> Result<Option<Self>> {
        Self::read_each(path, |_, _| {})
    }

    /// Does the same, and shows each valid frame to `each`, with its place.
    pub fn read_each(path: &Path, each: impl FnMut(u64, &[u8])) -> Result<Option<Self>> {
        let file = match File::open(path) {
            Ok(file) => file,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error.into()),
        };
        let mut reader = BufReader::with_capacity(64 << 10, file.try_clone()?);
        let mut header = [0; HEADER_BYTES];
        if !fill(&mut reader, &mut header)? {
            return Ok(None);
        }
        let Some(mut sum) = Checksum::of_header(&header)? else {
            return Ok(None);
        };
        let page_bytes = be_u32(&header, 8)?;
        let mut log = Self {
            file,
            page_bytes,
            pages: BTreeMap::new(),
            page_count: 0,
        };
        log.read_frames(&mut reader, &header[16..24], &mut sum, each)?;
        Ok((log.page_count > 0).then_some(log))
    }

    fn read_frames(
        &mut self,
        reader: &mut impl Read,
        salts: &[u8],
        sum: &mut Checksum,
        mut each: impl FnMut(u64, &[u8]),
    ) -> Result<()> {
        let mut frame = vec![0; FRAME_HEADER_BYTES + self.page_bytes as usize];
        let mut at = HEADER_BYTES as u64;
        let mut open = Vec::new();
        while fill(reader, &mut frame)? {
            sum.add(&frame[..8])?;
            sum.add(&frame[FRAME_HEADER_BYTES..])?;
            if &frame[8..16] != salts || !sum.is(&frame[16..24])? {
                break;
            }
            each(at, &frame);
            open.push((be_u32(&frame, 0)?, at + FRAME_HEADER_BYTES as u64));
            at += frame.len() as u64;
            let page_count = be_u32(&frame, 4)?;
            if page_count > 0 {
                self.pages.extend(open.drain(..));
                self.page_count = page_count;
            }
        }
        self.pages.retain(|page, _| *page <= self.page_count);
        Ok(())
    }
}

/// Tells whether a log simply ends after so many committed frames. A damaged one has a bad header, or a commit behind them.
pub(crate) fn is_unbroken(path: &Path, frames: u64) -> Result<bool> {
    let (mut reader, mut header) = (BufReader::new(File::open(path)?), [0; HEADER_BYTES]);
    if !fill(&mut reader, &mut header)? {
        return Ok(true);
    }
    if Checksum::of_header(&header)?.is_none() {
        return Ok(false);
    }
    let mut frame = vec![0; FRAME_HEADER_BYTES + be_u32(&header, 8)? as usize];
    reader.seek_relative((frames * frame.len() as u64).cast_signed())?;
    while fill(&mut reader, &mut frame)? {
        if frame[8..16] == header[16..24] && be_u32(&frame, 4)? > 0 {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Writes a log that holds one transaction. It appears whole or not at all: a process that opens the
/// database next finds every page of it changed, or none.
pub(crate) fn write(
    path: &Path,
    page_bytes: u32,
    pages: &BTreeMap<u32, Vec<u8>>,
    page_count: u32,
) -> Result<()> {
    disk::replace(path, |file| {
        let mut writer = BufWriter::new(file);
        let (header, mut sum) = (new_header(page_bytes)?, Checksum::new(MAGIC));
        sum.add(&header[..24])?;
        writer.write_all(&header)?;
        for (index, (number, page)) in pages.iter().enumerate() {
            let is_last = index + 1 == pages.len();
            let commits = if is_last { page_count } else { 0 };
            let place = [number.to_be_bytes(), commits.to_be_bytes()].concat();
            sum.add(&place)?;
            sum.add(page)?;
            writer.write_all(&place)?;
            writer.write_all(&header[16..24])?;
            writer.write_all(&sum.to_bytes())?;
            writer.write_all(page)?;
        }
        Ok(writer.flush()?)
    })
}

/// Returns a header with random salts, which no frame of an earlier log fits.
pub(crate) fn new_header(page_bytes: u32) -> Result<Vec<u8>> {
    let mut header = [MAGIC, VERSION, page_bytes, 0]
        .map(u32::to_be_bytes)
        .concat();
    header.extend(disk::nonce()?.to_be_bytes());
    let mut sum = Checksum::new(MAGIC);
    sum.add(&header)?;
    header.extend(sum.to_bytes());
    Ok(header)
}

/// Two sums over numbers of four bytes, each also the other's summand.
struct Checksum {
    big_endian: bool,
    sums: [u32; 2],
}

impl Checksum {
    fn new(magic: u32) -> Self {
        Self {
            big_endian: magic & 1 == 1,
            sums: [0; 2],
        }
    }

    /// The sum after a log's header; `None` when this is no header of a log.
    fn of_header(header: &[u8]) -> Result<Option<Self>> {
        let magic = be_u32(header, 0)?;
        let page_bytes = be_u32(header, 8)?;
        let is_size = page_bytes.is_power_of_two() && (512..=65_536).contains(&page_bytes);
        if magic & !1 != MAGIC || be_u32(header, 4)? != VERSION || !is_size {
            return Ok(None);
        }
        let mut sum = Self::new(magic);
        sum.add(&header[..24])?;
        Ok(sum.is(&header[24..32])?.then_some(sum))
    }

    fn add(&mut self, bytes: &[u8]) -> Result<()> {
        let [mut a, mut b] = self.sums;
        let (pairs, []) = bytes.as_chunks::<8>() else {
            return Err(Error::Corrupt(
                "the write-ahead log has an invalid page size".into(),
            ));
        };
        for pair in pairs {
            let first = [pair[0], pair[1], pair[2], pair[3]];
            let second = [pair[4], pair[5], pair[6], pair[7]];
            let read = match self.big_endian {
                true => u32::from_be_bytes,
                false => u32::from_le_bytes,
            };
            a = a.wrapping_add(read(first)).wrapping_add(b);
            b = b.wrapping_add(read(second)).wrapping_add(a);
        }
        self.sums = [a, b];
        Ok(())
    }

    fn is(&self, written: &[u8]) -> Result<bool> {
        Ok([be_u32(written, 0)?, be_u32(written, 4)?] == self.sums)
    }

    fn to_bytes(&self) -> [u8; 8] {
        let mut bytes = [0; 8];
        bytes[..4].copy_from_slice(&self.sums[0].to_be_bytes());
        bytes[4..].copy_from_slice(&self.sums[1].to_be_bytes());
        bytes
    }
}

/// Fills the buffer; false at the end of the file, where a part of a frame may be left.
fn fill(reader: &mut impl Read, buffer: &mut [u8]) -> Result<bool> {
    match reader.read_exact(buffer) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(false),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::super::Pages;

    /// What is behind the last commit, a transaction that was undone and one that was cut off, is
    /// no part of the database.
    #[test]
    fn a_log_that_a_crash_left_is_settled_as_sqlite_settles_it() {
        let live = tempfile::tempdir().expect("a directory");
        let path = live.path().join("file.db");
        let sqlite = rusqlite::Connection::open(&path).expect("a file");
        sqlite
            .execute_batch(
                "PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; PRAGMA cache_size = 5;
                 CREATE TABLE t (v); INSERT INTO t VALUES (zeroblob(90000)), (zeroblob(50000));
                 DELETE FROM t WHERE rowid = 1; PRAGMA wal_checkpoint; INSERT INTO t VALUES (3);
                 BEGIN; UPDATE t SET v = randomblob(200000); ROLLBACK; INSERT INTO t VALUES (4);
                 BEGIN; UPDATE t SET v = randomblob(200000)",
            )
            .expect("statements");
        let copies = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
        for copy in &copies {
            for name in ["file.db", "file.db-wal"] {
                std::fs::copy(live.path().join(name), copy.path().join(name)).expect("a copy");
            }
        }
        let [ours, theirs] = copies.each_ref().map(|copy| copy.path().join("file.db"));
        let mut pages = Pages::open(&ours).expect("its pages");
        pages.settle().expect("settled");
        let sqlite = rusqlite::Connection::open(&theirs).expect("the copy");
        sqlite
            .execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")
            .expect("a checkpoint");
        drop(sqlite);
        let [ours, theirs] = [ours, theirs].map(|path| std::fs::read(path).expect("bytes"));
        assert!(ours == theirs, "{} and {} bytes", ours.len(), theirs.len());
    }
}
