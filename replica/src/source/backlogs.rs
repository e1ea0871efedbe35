//! A source keeps a batch whose stream keeps breaking, so that its follower can ask for the rest (ADR 443).
//!
//! The batch cannot be read a second time, because its rows have changed since. Only the first batch of a stream is kept,
//! because a later one relies on the final values of those before it. It is kept only if the follower has reported a break.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tidegate_engine::{Engine, Seq};
use tokio::runtime::Handle;
use tonic::metadata::MetadataMap;

use super::Source;
use super::feeding::cut_part;
use super::resumption::KEPT_MAX;
use super::ring::Dated;
use crate::error::Result;
use crate::ids::NodeId;

const METADATA: &str = "tidegate-batch";

/// How much a follower has of the batch that starts at its position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Bookmark {
    pub to: Seq,
    /// The checksum of the first part tells two readings of one stretch of the log apart.
    pub first_crc32c: u32,
    pub offset: u64,
}

impl Bookmark {
    pub fn of(metadata: &MetadataMap) -> Option<Self> {
        let mut fields = metadata.get(METADATA)?.to_str().ok()?.split('/');
        Some(Self {
            to: Seq::new(fields.next()?.parse().ok()?),
            first_crc32c: fields.next()?.parse().ok()?,
            offset: fields.next()?.parse().ok()?,
        })
    }

    pub fn put(self, metadata: &mut MetadataMap) {
        let text = format!("{}/{}/{}", self.to.get(), self.first_crc32c, self.offset);
        metadata.insert(METADATA, text.parse().expect("the text is ASCII"));
    }
}

/// The kept batches of one database. Each follower has one at most.
#[derive(Clone, Default)]
pub(super) struct Backlogs(Arc<Mutex<BTreeMap<NodeId, Arc<Kept>>>>);

pub(super) struct Kept {
    /// The next engine may have another history.
    engine: Weak<Engine>,
    dated: Arc<Dated>,
}

/// One stream's hold on its follower's kept batch. When this is dropped, the batch stays for [`KEPT_MAX`].
pub(super) struct Keeping {
    all: Backlogs,
    node: NodeId,
    /// This is `None` until the stream's first batch is known.
    kept: Option<Weak<Kept>>,
    runtime: Handle,
}

impl Backlogs {
    pub fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Does nothing if a later stream has taken the batch over.
    fn release(&self, kept: &Weak<Kept>) {
        self.0
            .lock()
            .retain(|_, it| !std::ptr::eq(Arc::as_ptr(it), kept.as_ptr()));
    }
}

impl Drop for Keeping {
    fn drop(&mut self) {
        if let Some(kept) = self.kept.take().filter(|it| it.strong_count() > 0) {
            let all = self.all.clone();
            self.runtime.spawn(async move {
                tokio::time::sleep(KEPT_MAX).await;
                all.release(&kept);
            });
        }
    }
}

impl Source<'_> {
    /// Begins a stream with the rest of the kept batch, if that is the one of the follower's bookmark.
    pub(super) fn resume(&mut self) -> Result<()> {
        let all = self.attached.followers.backlogs.clone();
        let node = self.attached.node().clone();
        let kept = all.0.lock().remove(&node);
        let Some(bookmark) = self.bookmark else {
            return Ok(());
        };
        self.keeping = Some(Keeping {
            all,
            node,
            kept: None,
            runtime: self.runtime.clone(),
        });
        let Some(kept) = kept else {
            return Ok(());
        };
        let batch = &kept.dated.batch;
        let first = cut_part(batch, 0, self.settings.batch_part_bytes, 0)?;
        let is_same = kept.engine.ptr_eq(&Arc::downgrade(&self.engine))
            && (batch.from, batch.to) == (self.sent(), bookmark.to)
            && first.is_some_and(|(head, _)| head.crc32c == bookmark.first_crc32c)
            && bookmark.offset < batch.spool.len();
        if is_same {
            self.send_committed(&kept.dated, bookmark.offset)?;
        }
        Ok(())
    }

    /// Keeps a batch before it is sent, because the follower may notice a break before this side does.
    pub(super) fn keep_if_first(&mut self, dated: &Arc<Dated>) {
        if let Some(keeping) = self.keeping.as_mut().filter(|it| it.kept.is_none()) {
            let kept = Arc::new(Kept {
                engine: Arc::downgrade(&self.engine),
                dated: dated.clone(),
            });
            keeping.kept = Some(Arc::downgrade(&kept));
            let mut all = keeping.all.0.lock();
            // A newer stream may have begun while this one read the batch.
            if !self.attached.cancel.is_cancelled() || !all.contains_key(&keeping.node) {
                all.insert(keeping.node.clone(), kept);
            }
        }
    }

    /// Returns the batch that is kept for this stream.
    pub(super) fn kept(&self) -> Option<Arc<Kept>> {
        self.keeping.as_ref()?.kept.as_ref()?.upgrade()
    }

    /// Frees the kept batch once the follower has all of it.
    pub(super) fn release_if_received(&mut self) {
        if let Some(kept) = self.kept()
            && self.account.lock().feeding.progress().received() >= kept.dated.batch.to
        {
            let all = &self.attached.followers.backlogs;
            all.release(&Arc::downgrade(&kept));
        }
    }
}
