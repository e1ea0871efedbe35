//! Long contents in pieces: small enough to be held in memory, packed, and each with a hash.
//!
//! The names of pieces begin with a word of the node that writes them. So two that write the same at a time never mix
//! theirs, and what says which pieces there are is created last, by one of them.

use std::io::{Cursor, Read};
use std::vec::IntoIter;

use xxhash_rust::xxh3::xxh3_128;

use super::base::hex;
use super::destination::{Destination, pieces_ahead, read_ahead};
use crate::Error;

/// Bytes of a piece before it is packed; the last may be shorter. None is inflated to more.
pub const PIECE_BYTES: usize = 16 << 20;
/// What cannot be packed becomes a little longer.
const STORED_BYTES_MAX: usize = PIECE_BYTES + (1 << 20);
/// Of zstd: what takes more time saves little.
const LEVEL: i32 = 3;

/// Takes a content and creates its pieces. What it has created is removed when it is dropped before its end.
pub struct Packer {
    destination: Destination,
    /// What stands before their numbers.
    before: String,
    filled: Vec<u8>,
    hashes: Vec<String>,
    is_done: bool,
}

/// A piece that is there.
#[derive(Debug, Clone)]
pub struct Piece {
    /// Its name, or that of what it lies in.
    pub name: String,
    /// Where it begins there; it goes to the end.
    pub from: u64,
    /// Of all that lies there.
    pub hash: String,
    /// Versions before this one did not pack.
    pub is_packed: bool,
}

/// A content, from its pieces.
pub struct Content {
    destination: Destination,
    pieces: IntoIter<Piece>,
    open: Cursor<Vec<u8>>,
}

impl Packer {
    /// Whose names begin so.
    pub fn new(destination: &Destination, before: String) -> Self {
        Self {
            destination: destination.clone(),
            before,
            filled: Vec::new(),
            hashes: Vec::new(),
            is_done: false,
        }
    }

    /// Takes more of it.
    pub fn write(&mut self, mut bytes: &[u8]) -> Result<(), String> {
        let piece_bytes = self.destination.piece_bytes();
        while !bytes.is_empty() {
            // What fits into one piece stays here until the end.
            if self.filled.len() == piece_bytes {
                self.end_piece()?;
            }
            let part = bytes.len().min(piece_bytes - self.filled.len());
            self.filled.extend_from_slice(&bytes[..part]);
            bytes = &bytes[part..];
        }
        Ok(())
    }

    /// Takes all of it.
    pub fn copy(&mut self, mut from: impl Read) -> Result<(), String> {
        let mut buffer = vec![0; 256 << 10];
        loop {
            let length = from.read(&mut buffer).map_err(|error| error.to_string())?;
            match length {
                0 => return Ok(()),
                length => self.write(&buffer[..length])?,
            }
        }
    }

    /// Everything as one packed piece, if it is not longer. Nothing was created then.
    pub fn small(&self) -> Option<Result<Vec<u8>, String>> {
        self.hashes.is_empty().then(|| pack(&self.filled))
    }

    /// Creates the last one, and gives the hash of each.
    pub fn finish(&mut self) -> Result<Vec<String>, String> {
        if !self.filled.is_empty() {
            self.end_piece()?;
        }
        Ok(self.hashes.clone())
    }

    /// Something speaks of the pieces now.
    pub fn keep(mut self) {
        self.is_done = true;
    }

    /// Creates the object that names the pieces; false when its name is taken. From here on the pieces stay: an
    /// upload that failed, or found its name taken, may have been stored all the same.
    pub(super) fn commit(&mut self, name: &str, head: Vec<u8>) -> Result<bool, String> {
        self.is_done = true;
        self.destination.create(name, head)
    }

    /// Removes the pieces, after the object of that name was read and names another upload.
    pub(super) fn discard(mut self) {
        self.is_done = false;
    }

    fn end_piece(&mut self) -> Result<(), String> {
        let (name, stored) = (name(&self.before, self.hashes.len()), pack(&self.filled)?);
        self.filled.clear();
        self.hashes.push(hash(&stored));
        // Nobody else has this name: it is there when the answer to a first attempt was lost.
        self.destination.create(&name, stored).map(drop)
    }
}

impl Drop for Packer {
    fn drop(&mut self) {
        if !self.is_done {
            for index in 0..self.hashes.len() {
                self.destination.remove(&name(&self.before, index)).ok();
            }
        }
    }
}

impl Piece {
    /// All pieces whose names begin so.
    pub fn all(before: &str, hashes: &[String], is_packed: bool) -> Vec<Self> {
        let pieces = hashes.iter().enumerate();
        let piece = |(index, hash): (usize, &String)| Self {
            name: name(before, index),
            from: 0,
            hash: hash.clone(),
            is_packed,
        };
        pieces.map(piece).collect()
    }

    /// What it holds, if that is what was written.
    pub fn fetch(&self, destination: &Destination) -> Result<Vec<u8>, Error> {
        self.unpack(destination, self.stored(destination)?)
    }

    /// Compares it with its hash, and says how many bytes were read for that.
    pub(super) fn check(&self, destination: &Destination) -> Result<u64, Error> {
        let stored = self.stored(destination).map_err(Error::with_right_keys)?;
        match hash(&stored) == self.hash {
            true => Ok(stored.len() as u64),
            false => Err(Error::changed(destination, &self.name)),
        }
    }

    fn stored(&self, destination: &Destination) -> Result<Vec<u8>, Error> {
        let part = destination.fetch(&self.name, self.from, STORED_BYTES_MAX)?;
        Ok(part
            .ok_or_else(|| Error::missing(destination, &self.name))?
            .bytes)
    }

    /// The same of bytes that were read already.
    pub fn unpack(&self, destination: &Destination, stored: Vec<u8>) -> Result<Vec<u8>, Error> {
        let is_whole = hash(&stored) == self.hash;
        let opened = match self.is_packed {
            true if is_whole => zstd::bulk::decompress(&stored, PIECE_BYTES).ok(),
            false if is_whole => Some(stored),
            _ => None,
        };
        opened.ok_or_else(|| Error::changed(destination, &self.name))
    }
}

impl Content {
    /// Begins with what was read already.
    pub fn new(destination: &Destination, opened: Vec<u8>, pieces: Vec<Piece>) -> Self {
        Self {
            destination: destination.clone(),
            pieces: pieces.into_iter(),
            open: Cursor::new(opened),
        }
    }
}

/// Its errors wrap an [`Error`].
impl Read for Content {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        loop {
            match self.open.read(buffer)? {
                0 if !buffer.is_empty() => {}
                length => return Ok(length),
            }
            let Some(piece) = self.pieces.next() else {
                return Ok(0);
            };
            self.open = Cursor::new(
                piece
                    .fetch(&self.destination)
                    .map_err(std::io::Error::other)?,
            );
        }
    }
}

/// Hands over one after the other, and reads some ahead meanwhile.
pub fn stream(
    destination: &Destination,
    pieces: &[Piece],
    sink: &mut dyn FnMut(&[u8]) -> Result<(), Error>,
) -> Result<(), Error> {
    read_ahead(
        pieces_ahead(),
        pieces,
        |piece| piece.fetch(destination),
        |read| sink(&read?),
    )
}

/// As hashes of what lies there are written.
pub fn hash(stored: &[u8]) -> String {
    hex(xxh3_128(stored))
}

fn name(before: &str, index: usize) -> String {
    format!("{before}{index:04}")
}

fn pack(plain: &[u8]) -> Result<Vec<u8>, String> {
    zstd::bulk::compress(plain, LEVEL).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::super::destination::{Access, connect};
    use super::*;

    #[test]
    fn a_content_comes_back_from_its_pieces_and_one_that_broke_off_leaves_none() {
        let dir = tempfile::tempdir().expect("a directory");
        let destination = connect(dir.path().to_str().expect("UTF-8"), &Access::default());
        let destination = destination.expect("a folder");
        let content: Vec<u8> = (0..PIECE_BYTES + 5).map(|at| (at >> 7) as u8).collect();
        let pack = |before: &str| {
            let mut packer = Packer::new(&destination, before.to_owned());
            packer.copy(&content[..]).expect("space");
            assert!(packer.small().is_none());
            let hashes = packer.finish().expect("space");
            (packer, hashes)
        };
        let (packer, hashes) = pack("a/kept-");
        packer.keep();
        drop(pack("a/dropped-"));
        assert_eq!(destination.names("a").map(|names| names.len()), Ok(2));

        let pieces = Piece::all("a/kept-", &hashes, true);
        let (mut again, mut read) = (Vec::new(), Vec::new());
        let sink = &mut |part: &[u8]| {
            again.extend_from_slice(part);
            Ok(())
        };
        stream(&destination, &pieces, sink).expect("whole");
        let mut reader = Content::new(&destination, Vec::new(), pieces);
        reader.read_to_end(&mut read).expect("whole");
        assert!(again == content && read == content);
    }

    #[test]
    fn a_piece_that_would_inflate_to_more_than_one_is_refused() {
        let dir = tempfile::tempdir().expect("a directory");
        let destination = connect(dir.path().to_str().expect("UTF-8"), &Access::default());
        let destination = destination.expect("a folder");
        let stored = pack(&vec![0; PIECE_BYTES + 1]).expect("packed");
        let piece = Piece {
            name: "bomb".to_owned(),
            from: 0,
            hash: hash(&stored),
            is_packed: true,
        };
        assert!(stored.len() < 10_000 && piece.unpack(&destination, stored).is_err());
    }
}
