//! Released functions that report errors as text or as [`Trouble`]. Each calls its successor, which returns an
//! [`Error`]; new code uses those.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

use axum::body::Body;
use axum::http::Response;
use tidegate_engine::snapshot::restored::Restoring;
use tidegate_engine::{Seq, Spool};
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::NodeStatus;
use tidegate_replica::archive::line::Mark;
use tidegate_replica::archive::reading::Reading;

use crate::base::{Base, Maker};
use crate::destination::{self, Access, Destination};
use crate::folder::Folder;
use crate::found::{Found, Writer};
use crate::heads::Heads;
use crate::pieces::{self, Piece};
use crate::plan::{Plan, Target};
use crate::restore::{self, Becomes, Proven};
use crate::segment::{LogSegment, State, Stored};
use crate::survey::{Survey, inspect};
use crate::{Error, copy, encrypted, retention, verification};

type Text<T> = Result<T, String>;

/// Why an object cannot be read. [`Error`] tells more causes apart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trouble {
    /// It is unavailable at the moment, and may be intact.
    Away(String),
    /// It can never be read.
    Damaged(String),
}

impl From<Error> for Trouble {
    fn from(error: Error) -> Self {
        match error.is_unreadable() {
            true => Self::Damaged(error.into()),
            false => Self::Away(error.into()),
        }
    }
}

impl From<String> for Trouble {
    fn from(why: String) -> Self {
        Self::Away(why)
    }
}

impl From<Trouble> for String {
    fn from(trouble: Trouble) -> Self {
        match trouble {
            Trouble::Away(why) | Trouble::Damaged(why) => why,
        }
    }
}

impl Folder {
    /// See [`Self::find_all`].
    pub fn all(destination: &Destination) -> Text<Vec<Self>> {
        Ok(Self::find_all(destination)?)
    }

    /// See [`Self::list_bases`].
    pub fn bases(&self, kind: &str) -> Text<BTreeSet<Mark>> {
        Ok(self.list_bases(kind)?)
    }

    /// See [`Self::list_segments`].
    pub fn links(&self, from: Seq) -> Text<BTreeSet<Mark>> {
        Ok(self.list_segments(from)?)
    }

    /// See [`Self::write_base`].
    pub fn add_base(
        &self,
        kind: &str,
        maker: &Maker,
        reading: &Reading,
        follows: &str,
    ) -> Text<Found> {
        Ok(self.write_base(kind, maker, reading, follows)?)
    }

    /// See [`Self::write_segment`].
    pub fn add_link(&self, segment: LogSegment, batches: &[Spool]) -> Text<Option<LogSegment>> {
        Ok(self.write_segment(segment, batches)?)
    }

    /// See [`Self::base_backup`].
    pub fn base(&self, kind: &str, mark: Mark) -> Result<Found, Trouble> {
        Ok(self.base_backup(kind, mark)?)
    }

    /// See [`Self::segment`].
    pub fn link(&self, mark: Mark) -> Result<Option<Stored>, Trouble> {
        Ok(self.segment(mark)?)
    }
}

impl Found {
    /// See [`Self::open`].
    pub fn read(destination: &Destination, name: &str) -> Result<Self, Trouble> {
        Ok(Self::open(destination, name)?)
    }

    /// See [`Self::stream`].
    pub fn pieces(&self, sink: &mut dyn FnMut(&[u8]) -> Text<()>) -> Text<()> {
        read_all(self.site(), &self.all_pieces(), sink)
    }
}

impl Writer {
    /// See [`Self::start`].
    pub fn begin(destination: &Destination, kind: &str, base: Base) -> Text<Option<Self>> {
        Ok(Self::start(destination, kind, base)?)
    }

    /// See [`Self::append`].
    pub fn write(&mut self, bytes: &[u8]) -> Text<()> {
        Ok(self.append(bytes)?)
    }

    /// See [`Self::complete`].
    pub fn finish(self) -> Text<Found> {
        Ok(self.complete()?)
    }
}

impl Heads<'_> {
    /// See [`Self::header`].
    pub fn get(&mut self, mark: Mark) -> Result<Option<LogSegment>, Trouble> {
        Ok(self.header(mark)?)
    }
}

impl Piece {
    /// See [`Self::fetch`].
    pub fn read(&self, destination: &Destination) -> Text<Vec<u8>> {
        Ok(self.fetch(destination)?)
    }

    /// See [`Self::unpack`].
    pub fn open(&self, destination: &Destination, stored: Vec<u8>) -> Text<Vec<u8>> {
        Ok(self.unpack(destination, stored)?)
    }
}

impl Plan {
    /// See [`Self::to`].
    pub fn new(folder: &Folder, target: Target) -> Text<Self> {
        Ok(Self::to(folder, target)?)
    }

    /// See [`Self::spanning`].
    pub fn between(folder: &Folder, from: Mark, to: Mark) -> Text<Self> {
        Ok(Self::spanning(folder, from, to)?)
    }
}

impl Stored {
    /// See [`Self::load`].
    pub fn open(
        destination: &Destination,
        name: &str,
        is: (&str, Mark),
    ) -> Result<Option<Self>, Trouble> {
        Ok(Self::load(destination, name, is)?)
    }

    /// See [`Self::reader`].
    pub fn fetch(&mut self) -> Text<&mut dyn Read> {
        Ok(self.reader()?)
    }

    /// See [`Self::next_batch`].
    pub fn batch(&mut self, state: &State, dir: &Path) -> Text<Spool> {
        Ok(self.next_batch(state, dir)?)
    }

    /// See [`Self::verify`].
    pub fn check(&mut self, dir: &Path) -> Text<()> {
        Ok(self.verify(dir)?)
    }
}

/// See [`destination::connect`].
pub fn open(to: &str, access: &Access) -> Text<Destination> {
    Ok(destination::connect(to, access)?)
}

/// See [`copy::stream`].
pub async fn answer(slot: &EngineSlot, status: NodeStatus) -> Text<Response<Body>> {
    Ok(copy::stream(slot, status).await?)
}

/// See [`inspect`].
pub fn survey(folder: &Folder, contents: Option<&Path>) -> Text<Survey> {
    Ok(inspect(folder, contents)?)
}

/// See [`retention::expire`].
pub fn remove(folder: &Folder, keep: Duration, now_ms: i64) -> Text<usize> {
    Ok(retention::expire(folder, keep, now_ms)?)
}

/// See [`destination::read_ahead`].
pub fn ahead<T: Sync, R: Send>(
    lanes: usize,
    all: &[T],
    work: impl Fn(&T) -> R + Sync,
    mut take: impl FnMut(R) -> Text<()>,
) -> Text<()> {
    Ok(destination::read_ahead(lanes, all, work, |done| {
        Ok(take(done)?)
    })?)
}

/// See [`pieces::stream`].
pub fn read_all(
    destination: &Destination,
    pieces: &[Piece],
    sink: &mut dyn FnMut(&[u8]) -> Text<()>,
) -> Text<()> {
    Ok(pieces::stream(destination, pieces, &mut |bytes| {
        Ok(sink(bytes)?)
    })?)
}

/// The message about an object whose hash differs from the recorded one.
pub fn damaged(destination: &Destination, name: &str) -> String {
    Error::changed(destination, name).into()
}

/// See [`encrypted::refuse_encrypted`].
pub fn require_plain(destination: &Destination, name: &str, bytes: &[u8]) -> Text<()> {
    Ok(encrypted::refuse_encrypted(destination, name, bytes)?)
}

/// See [`restore::restore`].
pub fn run(folder: &Folder, plan: &Plan, into: &Becomes) -> Text<Proven> {
    Ok(restore::restore(folder, plan, into)?)
}

/// See [`restore::stage`].
pub fn replay(folder: &Folder, plan: &Plan, dir: &Path) -> Text<(Restoring, Proven)> {
    Ok(restore::stage(folder, plan, dir)?)
}

/// See [`verification::verify_base`].
pub fn examine(folder: &Folder, mark: Mark, scratch: &Path) -> Text<()> {
    Ok(verification::verify_base(folder, mark, scratch)?)
}

/// See [`verification::verify_latest`].
pub fn examine_end(folder: &Folder, scratch: &Path) -> Text<()> {
    Ok(verification::verify_latest(folder, scratch)?)
}
