//! What lies in a store is input. Heads of links and bases are damaged at random, and also written again so that their
//! own hashes fit: a reader of them gets a sentence, needs no more memory than for others, and never gives out what was
//! not live.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tidegate_backup::base::Base;
use tidegate_backup::folder::BASES;
use tidegate_backup::plan::{Plan, Target};
use tidegate_backup::segment::LogSegment;
use tidegate_backup::survey::inspect;
use tidegate_e2e::rng::Rng;
use tidegate_engine::Seq;
use tidegate_replica::archive::reading::standing;

use super::{World, base_file};

const TURNS: usize = 40;
/// Heads that are changed, one after the other.
const HEADS: usize = 100;
/// One that does not end.
const LONG: usize = 8 << 20;
/// What reading all of them may take more than reading whole ones.
const MEMORY_MAX_KIB: u64 = 128 << 10;
const NUMBERS: [u64; 7] = [0, 1, 1 << 31, 1 << 62, (1 << 63) - 1, 1 << 63, u64::MAX];

/// Changes heads. Says how many were refused, and how many were as good as before.
pub fn run(seed: u64) -> Result<(usize, usize)> {
    let dir = tempfile::tempdir()?;
    let mut world = World::new(seed, dir.path())?;
    world.play(TURNS, 0)?;
    let (links, bases) = world.heads()?;
    let all: Vec<&PathBuf> = links.iter().chain(&bases).collect();
    let mut rng = Rng::new(seed);
    ensure!(!world.read_all("nothing yet")?, "it is whole");
    world.must_give_out_nothing_wrong(all[0], "nothing yet")?;
    let (before, mut refused) = (memory_kib()?, 0);
    for _ in 0..HEADS {
        let path = *rng.choose(&all).context("parts")?;
        let whole = std::fs::read(path)?;
        let (what, changed) = match rng.percent(50) {
            true => ("damaged", damage(&mut rng, whole.clone())),
            false if links.contains(path) => ("forged", forge_link(&mut rng, &whole)?),
            false => ("forged", forge_base(&mut rng, &whole)?),
        };
        std::fs::write(path, &changed)?;
        refused += usize::from(world.read_all(what)?);
        world.must_give_out_nothing_wrong(path, what)?;
        std::fs::write(path, whole)?;
    }
    let more = memory_kib()?.saturating_sub(before);
    ensure!(more < MEMORY_MAX_KIB, "{more} KiB for heads");
    Ok((refused, HEADS - refused))
}

impl World {
    /// Links, and what says that a base is there.
    fn heads(&self) -> Result<(Vec<PathBuf>, Vec<PathBuf>)> {
        let folder = self.folder()?;
        let links = folder
            .list_segments(Seq::ZERO)
            .map_err(anyhow::Error::msg)?;
        let bases = folder.list_bases(BASES).map_err(anyhow::Error::msg)?;
        let links = links.into_iter().map(|mark| folder.link_place(mark).into());
        let bases = bases.into_iter().map(|mark| base_file(&folder, mark));
        Ok((links.collect(), bases.collect()))
    }

    /// Every node that reads heads does, whichever of them writes. True when something was found.
    fn read_all(&mut self, what: &str) -> Result<bool> {
        let folder = self.folder()?;
        let mut told = Vec::new();
        match inspect(&folder, Some(&self.dir)) {
            Ok(found) => told.extend(found.problems),
            Err(why) => told.push(why.to_string()),
        }
        let targets = [
            Target::End,
            Target::Second(i64::MAX),
            Target::Position(u64::MAX),
        ];
        told.extend(
            targets
                .into_iter()
                .filter_map(|target| Plan::to(&folder, target).err())
                .map(String::from),
        );
        let (own, floor) = standing(&self.writer.store)?;
        told.extend(self.new_archive()?.look(&own, floor, self.now()).err());
        for why in &told {
            let is_sentence = why.len() < 1000 && why.contains(' ');
            ensure!(is_sentence, "{what}: {} bytes: {why:.200}", why.len());
        }
        Ok(!told.is_empty())
    }
}

/// Bits, stretches and lengths are others.
fn damage(rng: &mut Rng, mut bytes: Vec<u8>) -> Vec<u8> {
    for _ in 0..=rng.below(3) {
        let length = bytes.len() as u64;
        let at = usize::try_from(rng.below(length.max(1))).unwrap_or(0);
        // Most of what is read as text lies here.
        let at = if rng.percent(70) { at % 400 } else { at };
        let at = at.min(bytes.len());
        match rng.below(6) {
            0 if at < bytes.len() => bytes[at] ^= 1 << rng.below(8),
            1 => bytes.truncate(at),
            2 => {
                let more = rng.bytes(20);
                drop(bytes.splice(at..at, more));
            }
            3 => drop(bytes.splice(at..at, *b"99999999999999999999")),
            4 => drop(bytes.drain(at..(at + 30).min(bytes.len()))),
            _ if rng.percent(10) => {
                let filler = if rng.percent(50) { b' ' } else { b'[' };
                bytes.truncate(at);
                bytes.resize(LONG, filler);
            }
            _ => bytes.rotate_left(at),
        }
    }
    bytes
}

/// Says something else, and its seal fits.
fn forge_link(rng: &mut Rng, whole: &[u8]) -> Result<Vec<u8>> {
    let end = whole.iter().position(|byte| *byte == b'\n');
    let end = end.context("a line")?;
    let mut link: LogSegment = serde_json::from_slice(&whole[..end])?;
    let number = *rng.choose(&NUMBERS).context("numbers")?;
    let word = text(rng);
    let at = usize::try_from(rng.below(link.states.len() as u64))?;
    match rng.below(12) {
        0 => link.from = number,
        1 => link.epoch = number,
        2 => link.opening = word,
        3 => link.follows = word,
        4 => link.base = word,
        5 => link.states[at].position = number,
        6 => link.states[at].committed_ms = number.cast_signed(),
        7 => link.states[at].bytes = number,
        8 => link.states[at].hash = word,
        9 => link.states.truncate(at),
        10 => link.pieces = vec![word; 3],
        _ => link.upload = word,
    }
    let (upload, pieces) = (link.upload.clone(), link.pieces.clone());
    let mut text = serde_json::to_vec(&link.sealed(upload, pieces))?;
    text.extend_from_slice(&whole[end..]);
    Ok(text)
}

/// The same of a base.
fn forge_base(rng: &mut Rng, whole: &[u8]) -> Result<Vec<u8>> {
    let mut base: Base = serde_json::from_slice(whole)?;
    let number = *rng.choose(&NUMBERS).context("numbers")?;
    let word = text(rng);
    match rng.below(11) {
        0 => base.position = number,
        1 => base.epoch = number,
        2 => base.committed_ms = number.cast_signed(),
        3 => base.bytes = number,
        4 => base.hash = word,
        5 => base.opening = word,
        6 => base.follows = word,
        7 => base.holds.schema = word,
        8 => base.holds.tables.clear(),
        9 => base.pieces = vec![word; 3],
        _ => base.upload = word,
    }
    Ok(serde_json::to_vec(&base.sealed())?)
}

fn text(rng: &mut Rng) -> String {
    match rng.below(5) {
        0 => String::new(),
        1 => "../../../x".to_owned(),
        2 => "0".repeat(32),
        3 => "\u{e9}\0".repeat(9),
        _ => "f".repeat(33),
    }
}

/// The most that this process has ever had.
fn memory_kib() -> Result<u64> {
    let status = std::fs::read_to_string(Path::new("/proc/self/status"))?;
    let line = status.lines().find(|line| line.starts_with("VmHWM"));
    let number = line.and_then(|line| line.split_whitespace().nth(1));
    Ok(number.context("VmHWM")?.parse()?)
}
