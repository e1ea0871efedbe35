//! A log segment of an archive: the way from one state to later ones.
//!
//! A line of JSON says what it is; the batches follow, one for each state, as they would be sent to a replica.
//!
//! Each state has a hash of the whole way to it, and a log segment holds that of the state where it begins. So nothing
//! can be put in between, left out, or put in another's place. A log segment may also begin in the middle of another
//! one: the rest of that is what only a former primary had.
//!
//! The batches are one content, packed like that of a base. As a rule it is short, and lies behind the line.

use std::io::Read;
use std::path::Path;

use serde::{Deserialize, Serialize};
use tidegate_engine::Spool;
use tidegate_engine::batch::spool::SPOOL_MEMORY_DEFAULT;
use tidegate_replica::archive::line::{Mark, POSITION_MAX};
use xxhash_rust::xxh3::xxh3_128;

use super::base::{FORMAT, Holds, PLAIN, hex, seal};
use super::destination::{Destination, Part, is_fresh};
use super::encrypted::refuse_encrypted;
use super::pieces::{Content, Piece};
use crate::Error;
use crate::error::CHANGED;

/// The first line is shorter than this.
const HEAD_BYTES_MAX: usize = 256 << 20;
/// So much is read at first: most log segments are shorter.
const FIRST_BYTES: usize = 64 << 10;
/// Of a log segment that was not packed so much is read at a time.
const PLAIN_BYTES: usize = 4 << 20;

/// What it says of itself. Hashes are written as 32 hexadecimal digits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogSegment {
    /// [`FORMAT`], or an earlier one.
    pub format: u32,
    /// The cluster's id.
    pub cluster: String,
    /// The node that wrote it.
    pub node: String,
    /// The version of that node.
    pub version: String,
    /// The position where it begins.
    pub from: u64,
    /// The epoch in which it ends.
    pub epoch: u64,
    /// The opening under which its last transaction was written.
    pub opening: String,
    /// Hash of the way to the state where it begins; see [`Self::way`].
    pub follows: String,
    /// The newest base that was there before it.
    pub base: String,
    /// The states that it leads to, one for each second with changes at most.
    pub states: Vec<State>,
    /// Hash of each piece of its batches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pieces: Vec<String>,
    /// With what their names begin behind that of the log segment; empty when there is one, behind the line.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub upload: String,
    /// Hash of everything above, as this program writes it.
    #[serde(default)]
    pub seal: String,
}

/// A committed state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// Its position.
    pub position: u64,
    /// When its newest transaction was committed; see [`super::base::Base::committed_ms`].
    pub committed_ms: i64,
    /// Length of the batch that leads to it.
    pub bytes: u64,
    /// Hash of that batch.
    pub hash: String,
    /// What it holds, where that was read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holds: Option<Holds>,
}

/// One that lies there, with its batches.
pub struct Stored {
    /// What it says of itself.
    pub link: LogSegment,
    destination: Destination,
    name: String,
    batches: Batches,
}

/// Read when they are asked for.
enum Batches {
    /// Where the line ends, and what was read behind it.
    Behind(u64, Part),
    Open(Box<dyn Read + Send>),
}

/// Batches of a log segment that was not packed: it may be long.
struct Plain {
    destination: Destination,
    name: String,
    at: u64,
    total: u64,
    read: std::io::Cursor<Vec<u8>>,
}

impl LogSegment {
    /// Its name.
    pub fn mark(&self) -> Mark {
        Mark::new(self.from, self.epoch)
    }

    /// The last of its states.
    pub fn end(&self) -> Option<&State> {
        self.states.last()
    }

    /// Hash of the way to the state behind so many of them.
    pub fn way(&self, states: usize) -> String {
        let states = self.states[..states].iter();
        states.fold(self.follows.clone(), |way, state| state.way(&way))
    }

    /// Bytes of its batches.
    pub fn bytes(&self) -> u64 {
        self.states
            .iter()
            .map(|state| state.bytes)
            .fold(0, u64::saturating_add)
    }

    /// Complete, with its batches in these pieces: nothing in it may change any more.
    pub fn sealed(self, upload: String, pieces: Vec<String>) -> Self {
        let open = Self {
            upload,
            pieces,
            seal: String::new(),
            ..self
        };
        Self {
            seal: open.expected_seal(),
            ..open
        }
    }

    fn expected_seal(&self) -> String {
        seal(&Self {
            seal: String::new(),
            ..self.clone()
        })
    }

    /// `at`: its location, for the message.
    fn check(&self, at: &str, (cluster, mark): (&str, Mark)) -> Result<(), Error> {
        if !(PLAIN..=FORMAT).contains(&self.format) {
            return Err(Error::TooNew(format!(
                "{at} has format {}; this version reads up to {FORMAT}",
                self.format
            )));
        }
        let mut last = self.from;
        let mut states = self.states.iter();
        let ascends = states.all(|s| s.position > std::mem::replace(&mut last, s.position));
        let is_own = self.cluster == cluster && self.mark() == mark && !self.states.is_empty();
        let is_named = last <= POSITION_MAX && is_fresh(&self.upload);
        match is_own && ascends && is_named && self.seal == self.expected_seal() {
            true => Ok(()),
            false => Err(Error::Damaged(format!("{at} {CHANGED}"))),
        }
    }
}

impl State {
    /// Hash of the way to it, from that to the state before.
    pub fn way(&self, before: &str) -> String {
        let step = format!("{before} {} {}", self.position, self.hash);
        hex(xxh3_128(step.as_bytes()))
    }
}

impl Stored {
    /// Opens it, and checks what it says of itself. `None` when nothing is there. `is`: its cluster, and its name.
    pub fn load(
        destination: &Destination,
        name: &str,
        is: (&str, Mark),
    ) -> Result<Option<Self>, Error> {
        let Some(mut read) = destination.fetch(name, 0, FIRST_BYTES)? else {
            return Ok(None);
        };
        refuse_encrypted(destination, name, &read.bytes)?;
        let at = destination.place(name);
        let mut searched = 0;
        let end = loop {
            let found = read.bytes[searched..]
                .iter()
                .position(|&byte| byte == b'\n');
            if let Some(found) = found {
                break searched + found;
            }
            searched = read.bytes.len();
            // What is no line of ours is not read to its end.
            let may_end = read.bytes.starts_with(b"{") && searched < HEAD_BYTES_MAX;
            let more = match may_end && (searched as u64) < read.total {
                true => destination.fetch(name, searched as u64, searched)?,
                false => None,
            };
            let more = more.filter(|part| !part.bytes.is_empty());
            let more = more.ok_or_else(|| Error::changed(destination, name))?;
            read.bytes.extend(more.bytes);
        };
        let segment = serde_json::from_slice(&read.bytes[..end]);
        let segment: LogSegment =
            segment.map_err(|error| Error::Damaged(format!("{at}: {error}: it {CHANGED}")))?;
        segment.check(&at, is)?;
        read.bytes.drain(..=end);
        Ok(Some(Self {
            link: segment,
            destination: destination.clone(),
            name: name.to_owned(),
            batches: Batches::Behind(end as u64 + 1, read),
        }))
    }

    /// Where people find it.
    pub fn at(&self) -> String {
        self.destination.place(&self.name)
    }

    /// Fetches its batches, or the first of them if there are many.
    pub fn reader(&mut self) -> Result<&mut dyn Read, Error> {
        if let Batches::Behind(from, part) = &mut self.batches {
            let (from, total) = (*from, part.total);
            let read = std::mem::take(&mut part.bytes);
            let content = self.content(from, read, total)?;
            self.batches = Batches::Open(content);
        }
        match &mut self.batches {
            Batches::Open(content) => Ok(content),
            Batches::Behind(..) => Err(Error::changed(&self.destination, &self.name)),
        }
    }

    fn content(&self, from: u64, read: Vec<u8>, total: u64) -> Result<Box<dyn Read + Send>, Error> {
        let (destination, name) = (self.destination.clone(), self.name.clone());
        let is_all = from + read.len() as u64 == total;
        if self.link.format == PLAIN {
            return Ok(Box::new(Plain {
                destination,
                name,
                at: from + read.len() as u64,
                total,
                read: std::io::Cursor::new(read),
            }));
        }
        let (opened, pieces) = match (&*self.link.upload, &self.link.pieces[..]) {
            ("", [hash]) => {
                let piece = Piece {
                    name,
                    from,
                    hash: hash.clone(),
                    is_packed: true,
                };
                let opened = match is_all {
                    true => piece.unpack(&destination, read)?,
                    false => piece.fetch(&destination)?,
                };
                (opened, Vec::new())
            }
            (upload, hashes) if !upload.is_empty() && is_all && read.is_empty() => {
                let before = format!("{name}.{upload}-");
                (Vec::new(), Piece::all(&before, hashes, true))
            }
            _ => return Err(self.damaged()),
        };
        Ok(Box::new(Content::new(&destination, opened, pieces)))
    }

    /// The batch of the next state, whole. A long one lies in `dir` meanwhile.
    pub fn next_batch(&mut self, state: &State, dir: &Path) -> Result<Spool, Error> {
        let mut spool = Spool::new(dir, SPOOL_MEMORY_DEFAULT);
        let mut buffer = vec![0; 256 << 10];
        let batches = self.reader()?;
        while spool.len() < state.bytes {
            let left = usize::try_from(state.bytes - spool.len()).unwrap_or(usize::MAX);
            let part = buffer.len().min(left);
            match batches.read(&mut buffer[..part])? {
                0 => break,
                length => spool.append(&buffer[..length]).map_err(Error::failed)?,
            }
        }
        match spool.len() == state.bytes && hex(spool.hash()) == state.hash {
            true => Ok(spool),
            false => Err(self.damaged()),
        }
    }

    /// Reads everything, and that nothing lies behind it.
    pub fn verify(&mut self, dir: &Path) -> Result<(), Error> {
        for state in self.link.states.clone() {
            self.next_batch(&state, dir)?;
        }
        match self.reader()?.read(&mut [0]) {
            Ok(0) => Ok(()),
            _ => Err(self.damaged()),
        }
    }

    fn damaged(&self) -> Error {
        Error::changed(&self.destination, &self.name)
    }
}

impl Read for Plain {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        match self.read.read(buffer)? {
            0 if !buffer.is_empty() => {}
            length => return Ok(length),
        }
        if self.at >= self.total {
            return Ok(0);
        }
        let more = self.destination.fetch(&self.name, self.at, PLAIN_BYTES);
        let Some(part) = more.map_err(std::io::Error::other)? else {
            return Ok(0);
        };
        self.at += part.bytes.len() as u64;
        self.read = std::io::Cursor::new(part.bytes);
        self.read.read(buffer)
    }
}
