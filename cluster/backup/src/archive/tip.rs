//! Where the archive ends, and the objects that a restore of that state needs.

use std::sync::Arc;

use tidegate_replica::archive::line::Mark;
use tidegate_replica::ids::Nonce;

use crate::Error;
use crate::base::Base;
use crate::clock;
use crate::found::Found;
use crate::segment::LogSegment;

/// The newest state of the archive.
#[derive(Debug, Clone)]
pub struct Tip {
    /// Its name.
    pub mark: Mark,
    /// When it was committed.
    pub committed_ms: i64,
    /// The node that wrote it.
    pub(crate) node: String,
    pub(super) opening: Nonce,
    /// Hash of the way to it, which the next log segment holds.
    pub(super) way: String,
    /// The log segment that ends there; a base may have none.
    pub(super) link: Option<Mark>,
    /// The newest base.
    pub(crate) base: Base,
    /// Bytes of log segments since.
    pub(super) since_base: u64,
    /// Those log segments.
    pub(super) segments: Vec<Arc<Segment>>,
}

/// What is remembered of a log segment, to see later that it is still there.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) mark: Mark,
    pub(super) seal: String,
    pub(super) upload: String,
    pub(super) pieces: Vec<String>,
    pub(super) bytes: u64,
    /// The node that wrote it.
    node: String,
    /// Its last state on this history, and the way to that.
    end: (Mark, String),
    /// Commit times fall in it.
    falls: bool,
}

impl Tip {
    pub(super) fn of(found: &Found) -> Result<Self, Error> {
        let base = &found.base;
        Ok(Self {
            mark: base.mark(),
            committed_ms: base.committed_ms,
            node: base.node.clone(),
            opening: nonce(&base.opening)?,
            way: base.way().to_owned(),
            link: None,
            base: base.clone(),
            since_base: 0,
            segments: Vec::new(),
        })
    }

    /// Goes on over so many states of a log segment.
    pub(super) fn take(&mut self, segment: &LogSegment, states: usize) {
        let Some(end) = segment.states[..states].last() else {
            return;
        };
        let mut before_ms = self.committed_ms;
        let mut times = segment.states[..states]
            .iter()
            .map(|state| state.committed_ms);
        let falls = times.any(|ms| clock::falls(std::mem::replace(&mut before_ms, ms), ms));
        self.mark = Mark::new(end.position, segment.epoch);
        self.committed_ms = end.committed_ms;
        self.way = segment.way(states);
        self.link = Some(segment.mark());
        self.node.clone_from(&segment.node);
        // A caller that opened a log segment has read this.
        self.opening = nonce(&segment.opening).unwrap_or(self.opening);
        self.since_base = self.since_base.saturating_add(segment.bytes());
        self.segments.push(Arc::new(Segment {
            mark: segment.mark(),
            seal: segment.seal.clone(),
            upload: segment.upload.clone(),
            pieces: segment.pieces.clone(),
            bytes: segment.bytes(),
            end: (self.mark, self.way.clone()),
            node: segment.node.clone(),
            falls,
        }));
    }

    /// Takes a newer base backup as the beginning. False when it does not lie on the way here.
    pub(super) fn adopt(&mut self, base: Base) -> bool {
        let is_at = |mark: Mark, way: &str| base.mark() == mark && base.way() == way;
        let mut segments = self.segments.iter();
        let passed = match segments.position(|segment| is_at(segment.end.0, &segment.end.1)) {
            Some(last) => last + 1,
            None if is_at(self.base.mark(), self.base.way()) => 0,
            None => return false,
        };
        self.segments.drain(..passed);
        self.since_base = self
            .segments
            .iter()
            .map(|segment| segment.bytes)
            .fold(0, u64::saturating_add);
        self.base = base;
        true
    }

    /// True when a restore of this state reads something that this node has uploaded.
    pub(super) fn relies_on(&self, node: &str) -> bool {
        self.base.node == node || self.segments.iter().any(|segment| segment.node == node)
    }

    /// True when commit times have fallen since the base backup.
    pub(super) fn has_fallen(&self) -> bool {
        self.segments.iter().any(|segment| segment.falls)
    }
}

/// An opening, as it is written.
pub(super) fn nonce(text: &str) -> Result<Nonce, Error> {
    let number = u128::from_str_radix(text, 16)
        .map_err(|_| Error::Failed(format!("`{text}` is not an epoch record")))?;
    Ok(Nonce::new(number.to_be_bytes()))
}
