//! Damages the bytes of a file as a disk does. SQLite is not used, because a node would take that for an edit.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::rng::Rng;

/// The size of a disk's block, and of a database's page.
const BLOCK: usize = 4096;
const LOG_HEADER: usize = 32;
const FRAME: usize = 24 + BLOCK;
/// [`Harm::Bits`] strikes this many blocks, and sometimes up to twice as many.
const SEVERAL: u64 = 3;
const SALTS: Range<usize> = 16..24;

/// What a disk does wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Harm {
    /// One bit changes.
    Bit,
    /// One bit changes in each of several blocks, if possible in a value that no index has.
    Bits,
    /// A block reads as zeros.
    Zeroed,
    /// A block has the bytes of another.
    Misplaced,
    /// A block has the bytes that it had earlier.
    LostWrite,
    /// The file ends early.
    Short,
    /// Reads fail. No byte changes, so this takes a [`super::Tracer`].
    Eio,
}

/// What the damaged bytes belong to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// A page of a table, or the first page.
    Table,
    /// A page of an index.
    Index,
    /// The write-ahead log.
    Log,
    /// The page checksums.
    Sums,
    /// The file from which embedded replicas sync.
    Mirror,
}

/// The damage that is to be done to a file.
pub struct Aim<'a> {
    /// A lost write becomes a changed bit if nothing was written.
    pub harm: Harm,
    /// What the file is, and which of its pages count.
    pub part: Part,
    /// The children of this page are preferred.
    pub root: Option<usize>,
    /// Blocks with this text are preferred, and a bit changes just behind it.
    pub mark: &'a [u8],
    /// The file at an earlier time.
    pub earlier: &'a [u8],
}

/// Damage that was done.
pub struct Wound {
    /// What was done.
    pub harm: Harm,
    /// The offset of the first wrong or missing byte, or of its block.
    pub at: usize,
    file: PathBuf,
    /// The block as it was left.
    left: Vec<u8>,
    /// A log that has restarted has other salts, and its old frames are dead.
    salts: Option<Vec<u8>>,
    /// The other blocks that were damaged at the same time.
    further: Vec<Wound>,
}

impl Aim<'_> {
    /// Damages the file, and keeps its modification time. The result is `None` if it has no such part.
    pub fn inflict(&self, path: &Path, rng: &mut Rng) -> Result<Option<Wound>> {
        let count = match self.harm {
            Harm::Bits if rng.percent(30) => SEVERAL + 1 + rng.below(SEVERAL),
            Harm::Bits => SEVERAL,
            _ => 1,
        };
        let mut further = Vec::new();
        for _ in 0..count {
            let wound = self.strike(path, &further, rng)?;
            further.extend(wound);
        }
        Ok(further.pop().map(|last| Wound { further, ..last }))
    }

    /// Damages one block that has no wound yet.
    fn strike(&self, path: &Path, wounds: &[Wound], rng: &mut Rng) -> Result<Option<Wound>> {
        let Ok(file) = File::options().write(true).open(path) else {
            return Ok(None);
        };
        let mut bytes = std::fs::read(path).unwrap_or_default();
        let Some((harm, start)) = self.choose(&bytes, wounds, rng) else {
            return Ok(None);
        };
        let (old, modified) = (block(&bytes, start), file.metadata()?.modified()?);
        let inside = self.offset_in(old, rng);
        let others: Vec<_> = bytes.chunks(BLOCK).filter(|it| *it != old).collect();
        let filled = |from: &[u8]| [from, &[0; BLOCK]].concat()[..old.len()].to_vec();
        let (at, new) = match harm {
            Harm::Bit | Harm::Bits => (start + inside, vec![old[inside] ^ (1 << rng.below(4))]),
            Harm::Zeroed => (start, filled(&[])),
            Harm::Misplaced => (start, filled(rng.choose(&others).unwrap_or(&&[][..]))),
            Harm::LostWrite => (start, filled(block(self.earlier, start))),
            Harm::Short | Harm::Eio => (start + inside * rng.below(2) as usize, Vec::new()),
        };
        file.write_all_at(&new, at as u64)?;
        bytes[at..][..new.len()].copy_from_slice(&new);
        if harm == Harm::Short {
            file.set_len(at as u64)?;
            bytes.truncate(at);
        }
        file.set_modified(modified)?;
        Ok(Some(Wound {
            harm,
            at,
            file: path.to_owned(),
            left: block(&bytes, start).to_vec(),
            salts: (bytes.get(SALTS).filter(|_| self.part == Part::Log)).map(<[u8]>::to_vec),
            further: Vec::new(),
        }))
    }

    /// Gives the harm that is possible, and the offset of its block.
    fn choose(&self, bytes: &[u8], wounds: &[Wound], rng: &mut Rng) -> Option<(Harm, usize)> {
        let mut starts: Vec<usize> = (0..bytes.len()).step_by(BLOCK).collect();
        starts.retain(|at| match self.part {
            Part::Table | Part::Mirror => *at == 0 || matches!(bytes[*at], 0x05 | 0x0d),
            Part::Index => matches!(bytes[*at], 0x02 | 0x0a),
            Part::Log | Part::Sums => block(bytes, *at).iter().any(|byte| *byte != 0),
        });
        starts.retain(|at| wounds.iter().all(|it| it.at / BLOCK != at / BLOCK));
        let mut prefer = |is_wanted: &dyn Fn(usize) -> bool| {
            let is_any = starts.iter().any(|at| is_wanted(*at));
            starts.retain(|at| !is_any || is_wanted(*at));
            is_any
        };
        let was_written = |at| block(bytes, at) != block(self.earlier, at);
        let harm = match self.harm {
            Harm::LostWrite if !prefer(&was_written) => Harm::Bit,
            harm => harm,
        };
        if self.part == Part::Log && rng.percent(90) {
            let end = end_of_log(bytes);
            prefer(&|at| at < end);
        }
        if rng.percent(75) || harm == Harm::Bits {
            let leaves = self
                .root
                .map_or(Vec::new(), |it| children(block(bytes, (it - 1) * BLOCK)));
            prefer(&|at| leaves.contains(&(at / BLOCK + 1)));
            prefer(&|at| !self.marks(block(bytes, at)).is_empty());
        }
        Some((harm, *rng.choose(&starts)?))
    }

    fn offset_in(&self, block: &[u8], rng: &mut Rng) -> usize {
        let mut places = self.marks(block);
        // The last mark of a page is in the last text of a row.
        if let Some(last) = places.last().filter(|_| self.harm == Harm::Bits) {
            return *last;
        }
        if places.is_empty() || rng.percent(20) {
            places = (0..block.len()).filter(|at| block[*at] != 0).collect();
        }
        rng.choose(&places).copied().unwrap_or(0)
    }

    fn marks(&self, block: &[u8]) -> Vec<usize> {
        let last = self.mark.last().copied().unwrap_or(0);
        let is_behind = |at: &usize| block[at - 1] == last && block[..*at].ends_with(self.mark);
        // A page has only stale bytes before its cells.
        let cells = match (self.part, block) {
            (Part::Table | Part::Index, [0x0a | 0x0d, _, _, _, _, high, low, ..]) => {
                u16::from_be_bytes([*high, *low])
            }
            _ => 0,
        };
        (usize::from(cells) + 1..block.len())
            .filter(is_behind)
            .collect()
    }
}

impl Wound {
    /// Tells whether any of the damaged bytes are still part of the file.
    pub fn remains(&self) -> bool {
        if self.further.iter().any(Self::remains) {
            return true;
        }
        let Ok(bytes) = std::fs::read(&self.file) else {
            return false;
        };
        let now = block(&bytes, self.at - self.at % BLOCK);
        match &self.salts {
            Some(salts) => bytes.get(SALTS) == Some(salts),
            // A short file that has grown again has a hole.
            None => (now.strip_prefix(&self.left[..]))
                .is_some_and(|rest| rest.iter().all(|byte| *byte == 0)),
        }
    }
}

fn block(bytes: &[u8], at: usize) -> &[u8] {
    &bytes[at.min(bytes.len())..(at + BLOCK).min(bytes.len())]
}

/// The numbers of the pages to which an interior page of a tree points.
fn children(page: &[u8]) -> Vec<usize> {
    let number = |at: usize, length: usize| {
        let bytes = page.iter().skip(at).take(length);
        bytes.fold(0, |sum, byte| sum << 8 | usize::from(*byte))
    };
    let cells = (0..number(3, 2)).map(|cell| number(12 + 2 * cell, 2));
    cells.chain([8]).map(|at| number(at, 4)).collect()
}

/// Frames behind this offset are left over from before the log's restart.
fn end_of_log(bytes: &[u8]) -> usize {
    let frames = bytes.get(LOG_HEADER..).unwrap_or_default();
    let is_live = |frame: &&[u8; FRAME]| frame[8..16] == bytes[SALTS];
    LOG_HEADER
        + FRAME
            * frames
                .as_chunks::<FRAME>()
                .0
                .iter()
                .take_while(is_live)
                .count()
}
