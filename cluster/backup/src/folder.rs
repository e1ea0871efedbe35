//! What lies where.
//!
//! ```text
//! <cluster id>/base/<state>/<word>-0000 …   pieces of the database
//! <cluster id>/base/<state>/base.json       what they are: without it there is no backup
//! <cluster id>/log/<state>                  a log segment that begins there
//! <cluster id>/log/<state>.<word>-0000 …    its contents, where they are long
//! <cluster id>/kept/<state>                 the base with which the archive begins: what was before is given up
//! <cluster id>/exam/<time>                  when a restore verification passed
//! <cluster id>/renew/<state>.<seal>         a request for a base backup that supersedes this one
//! <cluster id>/note/<event>                 that the cluster was recovered, or restored at a start
//! <cluster id>/copy/<state>/…               a backup that an operator asked for, like a base: no log segment goes on from it
//! ```
//!
//! Nothing is ever overwritten. So two nodes that write at a time do no harm, and what is there never changes.

use std::collections::BTreeSet;
use std::io::Read;
use std::sync::Arc;

use tidegate_engine::progress::{Progress, Step};
use tidegate_engine::{Seq, Spool};
use tidegate_node::underway;
use tidegate_replica::archive::line::Mark;
use tidegate_replica::archive::reading::Reading;
use tidegate_replica::ids::ClusterId;
use xxhash_rust::xxh3::Xxh3;

use super::base::{Base, Maker};
use super::destination::{Destination, HEADS, exists, fresh, read_ahead};
use super::found::{BASE, Found, Writer};
use super::pieces::{Packer, hash};
use super::segment::{LogSegment, Stored};
use crate::Error;

/// Where the archive has its bases, and where backups lie that an operator asked for.
pub const BASES: &str = "base";
/// See [`BASES`].
pub const COPIES: &str = "copy";
/// Where log segments lie.
pub const LINKS: &str = "log";
/// Where it is said when it was examined.
pub const EXAMS: &str = "exam";
/// Where it is said with which base the archive begins.
pub const KEPT: &str = "kept";
/// Where new base backups are requested.
pub(super) const RENEW: &str = "renew";
/// Where recoveries and restores are noted.
pub(super) const NOTES: &str = "note";

/// What waits for its upload lies in a file that has no page checksums.
pub(super) const SPOOL_CHANGED: &str =
    "a temporary file of the backup has changed on this node's disk: check the disk";

/// The part of a place that belongs to one cluster.
#[derive(Clone)]
pub struct Folder {
    destination: Destination,
    cluster: String,
    progress: Option<Arc<Progress>>,
}

/// The place of one backup, as people write it: the place that it lies in, and its name there.
pub fn single(at: &str) -> Option<(&str, String)> {
    let mut parts = at.trim_end_matches('/').rsplitn(4, '/');
    let (state, kind, cluster) = (parts.next()?, parts.next()?, parts.next()?);
    state.parse::<Mark>().ok()?;
    ClusterId::parse(cluster)?;
    let is_base = kind == BASES || kind == COPIES;
    let name = format!("{cluster}/{kind}/{state}/{BASE}");
    is_base.then_some((parts.next()?, name))
}

impl Folder {
    /// Of this cluster; need not be there yet.
    pub fn new(destination: &Destination, cluster: &str) -> Self {
        Self {
            destination: destination.clone(),
            cluster: cluster.to_owned(),
            progress: None,
        }
    }

    /// Returns the same folder for a caller that watches its restores and verifications.
    #[must_use]
    pub fn shown_by(&self, progress: &Arc<Progress>) -> Self {
        Self {
            progress: Some(progress.clone()),
            ..self.clone()
        }
    }

    pub(crate) fn progress(&self) -> Arc<Progress> {
        self.progress.clone().unwrap_or_default()
    }

    /// Every cluster that has a part in it, by id.
    pub fn find_all(destination: &Destination) -> Result<Vec<Self>, Error> {
        let mut all = destination.names("")?;
        all.retain(|name| ClusterId::parse(name).is_some());
        all.sort();
        let mut found = Vec::new();
        for cluster in all {
            let below = destination.names(&cluster)?;
            if below.iter().any(|name| name == BASES || name == COPIES) {
                found.push(Self::new(destination, &cluster));
            }
        }
        Ok(found)
    }

    /// The cluster's id.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Where everything lies.
    pub fn site(&self) -> &Destination {
        &self.destination
    }

    /// An error when nothing can be made in it. `is_alone`: no other node writes.
    pub fn prepare(&self, is_alone: bool) -> Result<(), String> {
        self.destination.prepare(&self.cluster, is_alone)
    }

    /// The bases with which the archive began, the present one last. None before something was given up.
    pub fn kept(&self) -> Result<BTreeSet<Mark>, String> {
        self.marks(KEPT)
    }

    /// Where the archive begins, as far as something was given up.
    pub fn first(&self) -> Result<Seq, String> {
        Ok(self.kept()?.last().map_or(Seq::ZERO, |mark| mark.at))
    }

    pub(super) fn marks(&self, kind: &str) -> Result<BTreeSet<Mark>, String> {
        let names = self.destination.names(&self.below(kind))?;
        Ok(names.iter().filter_map(|name| name.parse().ok()).collect())
    }

    /// The folder of things of one kind.
    pub fn below(&self, kind: &str) -> String {
        format!("{}/{kind}", self.cluster)
    }

    /// The upload of its first base backup broke off or is under way, so it holds no state. With a log segment, or a
    /// note of what was given up, it once had a base backup, and is damaged instead.
    pub fn is_unfinished(&self) -> Result<bool, Error> {
        Ok(self.list_bases(BASES)?.is_empty()
            && self.list_bases(COPIES)?.is_empty()
            && self.kept()?.is_empty()
            && self.list_segments(Seq::ZERO)?.is_empty())
    }

    /// Every base that was not given up, or every backup that an operator asked for.
    pub fn list_bases(&self, kind: &str) -> Result<BTreeSet<Mark>, Error> {
        let mut marks: Vec<Mark> = self.marks(kind)?.into_iter().collect();
        if kind == BASES {
            let first = self.first()?;
            marks.retain(|mark| mark.at >= first);
        }
        let mut there = BTreeSet::new();
        let mut all = marks.iter();
        let is_there = |mark: &Mark| exists(&self.destination, &self.base_name(kind, *mark));
        read_ahead(HEADS, &marks, is_there, |is_there| {
            let mark = all.next().copied();
            there.extend(mark.filter(|_| is_there.as_ref().is_ok_and(|there| *there)));
            is_there.map(drop)
        })?;
        Ok(there)
    }

    /// Returns whether the store kept versions when the latest base backup was written.
    pub fn is_versioned(&self) -> Result<bool, Error> {
        // The last one may be unfinished.
        for mark in self.marks(BASES)?.into_iter().rev().take(2) {
            if self.site().is_versioned(&self.base_name(BASES, mark))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Every log segment that begins there or later, and was not given up.
    pub fn list_segments(&self, from: Seq) -> Result<BTreeSet<Mark>, Error> {
        let first = Mark::new(from.max(self.first()?).get(), 0);
        let names = self
            .destination
            .names_from(&self.below(LINKS), &first.to_string())?;
        Ok(names.iter().filter_map(|name| name.parse().ok()).collect())
    }

    /// Removes these, several at a time and so in no particular order.
    pub(crate) fn remove_all(&self, names: &[String]) -> Result<(), Error> {
        let remove = |name: &String| self.site().remove(name);
        read_ahead(HEADS, names, remove, |done| Ok(done?))
    }

    /// What says that a base is there.
    pub fn base_name(&self, kind: &str, mark: Mark) -> String {
        format!("{}/{kind}/{mark}/{BASE}", self.cluster)
    }

    /// The name of a log segment.
    pub fn link_name(&self, mark: Mark) -> String {
        format!("{}/{LINKS}/{mark}", self.cluster)
    }

    /// Where people find a base.
    pub fn base_place(&self, mark: Mark) -> String {
        self.destination.place(&self.base_name(BASES, mark))
    }

    /// Where people find a log segment.
    pub fn link_place(&self, mark: Mark) -> String {
        self.destination.place(&self.link_name(mark))
    }

    /// True when something has this name.
    pub fn is_there(&self, name: &str) -> Result<bool, String> {
        Ok(exists(&self.destination, name)?)
    }

    /// A base, if it is whole and lies where it belongs.
    pub fn base_backup(&self, kind: &str, mark: Mark) -> Result<Found, Error> {
        let name = self.base_name(kind, mark);
        let found = Found::open(&self.destination, &name)?;
        match found.base.cluster == self.cluster && found.base.mark() == mark {
            true => Ok(found),
            false => Err(Error::changed(&self.destination, &name)),
        }
    }

    /// Writes what was read as a base, or as a backup that an operator asked for. `follows`: the way to it, if log
    /// segments lead there. Gives the one that is there already, if there is a whole one of the same state.
    pub fn write_base(
        &self,
        kind: &str,
        maker: &Maker,
        reading: &Reading,
        follows: &str,
    ) -> Result<Found, Error> {
        let base = Base::new(maker, reading, follows).map_err(Error::Failed)?;
        let copy = reading
            .copy
            .as_ref()
            .ok_or_else(|| Error::failed("no pages were read"))?;
        let Some(mut writer) = Writer::start(&self.destination, kind, base.clone())? else {
            return self.base_backup(kind, base.mark());
        };
        let (mut offset, mut chunk, mut hash) = (0, vec![0; 1 << 20], Xxh3::new());
        let progress = underway::begin(None);
        progress.begin(Step::Copying, base.bytes);
        while offset < base.bytes {
            let length = copy.read_at(offset, &mut chunk);
            let length = length.map_err(Error::failed)?;
            writer.append(&chunk[..length])?;
            hash.update(&chunk[..length]);
            offset += length as u64;
            progress.add(length as u64);
        }
        if hash.digest128() != copy.content().hash {
            return Err(Error::failed(SPOOL_CHANGED));
        }
        writer.complete()
    }

    /// What a log segment says of itself, if it is there. Its contents are read when they are asked for.
    pub fn segment(&self, mark: Mark) -> Result<Option<Stored>, Error> {
        Stored::load(
            &self.destination,
            &self.link_name(mark),
            (&self.cluster, mark),
        )
    }

    /// Creates a log segment of these batches, and gives it back as it lies there. `None` when another one has its
    /// name.
    pub fn write_segment(
        &self,
        segment: LogSegment,
        batches: &[Spool],
    ) -> Result<Option<LogSegment>, Error> {
        let (name, word) = (
            self.link_name(segment.mark()),
            fresh().map_err(Error::Failed)?,
        );
        let mut packer = Packer::new(&self.destination, format!("{name}.{word}-"));
        for batch in batches {
            pack(batch, &mut packer)?;
        }
        let (segment, contents) = match packer.small() {
            Some(small) => {
                let small = small.map_err(Error::Failed)?;
                (segment.sealed(String::new(), vec![hash(&small)]), small)
            }
            None => (segment.sealed(word, packer.finish()?), Vec::new()),
        };
        let mut text = serde_json::to_vec(&segment).map_err(Error::failed)?;
        text.push(b'\n');
        text.extend(contents);
        if packer.commit(&name, text)? {
            return Ok(Some(segment));
        }
        match self.segment(segment.mark()) {
            // The answer to the first attempt was lost.
            Ok(Some(there)) if there.link.seal == segment.seal => return Ok(Some(segment)),
            Ok(Some(_)) => packer.discard(),
            Ok(None) | Err(_) => {}
        }
        Ok(None)
    }
}

/// Appends a batch. [`Error::Failed`] says that it must be read from the database again.
fn pack(batch: &Spool, packer: &mut Packer) -> Result<(), Error> {
    let (mut reader, mut chunk, mut hash) = (batch.reader(), vec![0; 256 << 10], Xxh3::new());
    loop {
        match reader.read(&mut chunk).map_err(Error::failed)? {
            0 if hash.digest128() == batch.hash() => return Ok(()),
            0 => return Err(Error::failed(SPOOL_CHANGED)),
            length => {
                hash.update(&chunk[..length]);
                packer.write(&chunk[..length])?;
            }
        }
    }
}
