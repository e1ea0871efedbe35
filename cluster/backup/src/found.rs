//! A base where it lies: a database in pieces, and what says that they are one.

use std::collections::BTreeSet;

use tidegate_engine::snapshot::Content;
use tidegate_replica::archive::line::POSITION_MAX;

use super::base::{Base, FORMAT, PLAIN};
use super::destination::{
    Destination, GLIMPSE, PIECES, exists, fresh, is_fresh, pieces_ahead, read_ahead,
};
use super::encrypted::refuse_encrypted;
use super::pieces::{Packer, Piece, stream};
use crate::Error;
use crate::error::CHANGED;

/// Without this there is no base.
pub const BASE: &str = "base.json";
/// It is shorter than this: some 100,000 tables and 10 TB.
const BASE_BYTES_MAX: usize = 64 << 20;
/// Pieces that are tried to tell a damaged `base.json` from a wrong key.
const WITNESSES_MAX: usize = 4;

/// A base that is being written.
pub struct Writer {
    destination: Destination,
    name: String,
    base: Base,
    packer: Packer,
    /// A damaged one of the same state has the name.
    replaces: bool,
}

/// One that is there.
#[derive(Clone)]
pub struct Found {
    destination: Destination,
    name: String,
    /// What it says of itself.
    pub base: Base,
}

impl Writer {
    /// Begins one of this kind ([`BASES`](super::folder::BASES)). `None` when the same state lies there already,
    /// and was read back whole. A damaged one is replaced.
    pub fn start(destination: &Destination, kind: &str, base: Base) -> Result<Option<Self>, Error> {
        let dir = format!("{}/{kind}/{}", base.cluster, base.mark());
        let name = format!("{dir}/{BASE}");
        let replaces = exists(destination, &name)?;
        if replaces {
            let Some(why) = damage_of(destination, &name)? else {
                return Ok(None);
            };
            tracing::warn!(why, "replacing a damaged backup of the same position");
        }
        let upload = fresh().map_err(Error::Failed)?;
        Ok(Some(Self {
            packer: Packer::new(destination, format!("{dir}/{upload}-")),
            destination: destination.clone(),
            name,
            base: Base { upload, ..base },
            replaces,
        }))
    }

    /// Appends bytes of the database.
    pub fn append(&mut self, bytes: &[u8]) -> Result<(), Error> {
        Ok(self.packer.write(bytes)?)
    }

    /// The same as [`Self::complete`], where length and hash were not known at the start.
    pub(crate) fn complete_with(mut self, content: Content) -> Result<Found, Error> {
        self.base = self.base.with(content);
        self.complete()
    }

    /// Makes it one, if everything has arrived.
    pub fn complete(mut self) -> Result<Found, Error> {
        self.base.format = FORMAT;
        self.base.pieces = self.packer.finish()?;
        let base = self.base.sealed();
        let text = serde_json::to_vec_pretty(&base).map_err(Error::failed)?;
        let (destination, name) = (self.destination, self.name);
        // Another node may have repaired it during the upload.
        if self.replaces
            && exists(&destination, &name)?
            && damage_of(&destination, &name)?.is_some()
        {
            // Only now that all new pieces are there. The old ones stay until retention takes them.
            destination.remove(&name)?;
        }
        if !self.packer.commit(&name, text)? {
            // Another one has made it of the same state; or this one has, and did not hear of it.
            let found = Found::open(&destination, &name)?;
            if found.base.upload != base.upload {
                self.packer.discard();
            }
            return Ok(found);
        }
        Ok(Found {
            destination,
            name,
            base,
        })
    }
}

impl Found {
    /// What it says of itself.
    pub fn open(destination: &Destination, name: &str) -> Result<Self, Error> {
        let at = destination.place(name);
        let text = destination.fetch(name, 0, BASE_BYTES_MAX);
        let text = text.map_err(|error| unreadable(destination, name, error))?;
        let text = text.ok_or_else(|| Error::missing(destination, name))?;
        refuse_encrypted(destination, name, &text.bytes)?;
        let base = serde_json::from_slice(&text.bytes)
            .map_err(|error| Error::Damaged(format!("{at}: {error}: it {CHANGED}")));
        let base: Base = base?;
        if !(PLAIN..=FORMAT).contains(&base.format) {
            return Err(Error::TooNew(format!(
                "{at} has format {}; this version reads up to {FORMAT}",
                base.format
            )));
        }
        if !base.is_whole() || base.position > POSITION_MAX || !is_fresh(&base.upload) {
            return Err(Error::changed(destination, name));
        }
        Ok(Self {
            destination: destination.clone(),
            name: name.to_owned(),
            base,
        })
    }

    /// Where people find it.
    pub fn dir(&self) -> String {
        let place = self.destination.place(&self.name);
        let dir = place.strip_suffix(BASE).unwrap_or(&place);
        dir.trim_end_matches('/').to_owned()
    }

    /// Hands the database to `sink`, piece by piece, each checked.
    pub fn stream(&self, sink: &mut dyn FnMut(&[u8]) -> Result<(), Error>) -> Result<(), Error> {
        stream(&self.destination, &self.all_pieces(), sink)
    }

    /// Reads every piece back.
    pub(super) fn check(&self) -> Result<(), Error> {
        let check = |piece: &Piece| piece.check(&self.destination).map(drop);
        read_ahead(pieces_ahead(), &self.all_pieces(), check, |checked| checked)
    }

    /// Sees that every piece is there, without reading them.
    pub(super) fn require_pieces(&self) -> Result<(), Error> {
        let dir = self.name.rsplit_once('/').map_or("", |(dir, _)| dir);
        let pieces = self.all_pieces();
        let names = pieces.iter().map(|piece| piece.name.clone());
        require_listed(&self.destination, self.destination.names(dir)?, names)
    }

    pub(super) fn all_pieces(&self) -> Vec<Piece> {
        let dir = self.name.strip_suffix(BASE).unwrap_or_default();
        let is_packed = self.base.format > PLAIN;
        let before = match is_packed {
            true => format!("{dir}{}-", self.base.upload),
            false => dir.to_owned(),
        };
        Piece::all(&before, &self.base.pieces, is_packed)
    }
}

/// Reads a base backup back, and says why it has to be replaced, if it has.
fn damage_of(destination: &Destination, name: &str) -> Result<Option<String>, Error> {
    match Found::open(destination, name).and_then(|found| found.check()) {
        Ok(()) => Ok(None),
        Err(Error::Damaged(why)) => Ok(Some(why)),
        // That includes a backup of a later version, which is never replaced.
        Err(error) => Err(error),
    }
}

/// An error when one of these objects is missing. `listed`: the last parts of the names that a listing gave. Some
/// stores list only a part of what they have, so the first few that it lacks are asked for by name.
pub(super) fn require_listed(
    destination: &Destination,
    listed: Vec<String>,
    names: impl Iterator<Item = String>,
) -> Result<(), Error> {
    let listed = BTreeSet::from_iter(listed);
    let is_listed = |name: &str| listed.contains(name.rsplit('/').next().unwrap_or(name));
    for name in names.filter(|name| !is_listed(name)).take(PIECES) {
        if !exists(destination, &name)? {
            return Err(Error::missing(destination, &name));
        }
    }
    Ok(())
}

/// A `base.json` that no key opens is damaged if a key opens a piece beside it.
fn unreadable(destination: &Destination, name: &str, error: Error) -> Error {
    let dir = name.rsplit_once('/').map_or("", |(dir, _)| dir);
    let has_witness = || {
        let names = destination.names(dir).unwrap_or_default();
        let pieces = names.iter().filter(|name| !name.starts_with(BASE));
        let opens = |piece: &String| {
            let read = destination.read(&format!("{dir}/{piece}"), 0, GLIMPSE);
            read.is_ok_and(|part| part.is_some())
        };
        pieces.take(WITNESSES_MAX).any(opens)
    };
    match error {
        Error::WrongKey(_) if !dir.is_empty() && has_witness() => Error::changed(destination, name),
        error => error,
    }
}
