//! A source keeps a snapshot whose connection has broken, so that its receiver can ask for the rest.
//!
//! The receiver names the copy in the metadata of its calls, and the source repeats that in its response. Earlier
//! releases do neither, and begin again.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tidegate_proto::peer::v1 as pb;
use tokio::sync::{mpsc, watch};
use tonic::Status;
use tonic::metadata::MetadataMap;

const METADATA: &str = "tidegate-copy";
/// Both sides keep a broken transfer for this long.
pub(crate) const KEPT_MAX: Duration = Duration::from_secs(300);
/// The source has only one copy on its disk, so it waits no longer than this while another node needs one.
const CONTENDED_MAX: Duration = Duration::from_secs(10);
const CALLS_QUEUED_MAX: usize = 4;

pub(crate) type Outbound = mpsc::Sender<Result<pb::SnapshotChunk, Status>>;

/// What a call wants of the copy to which its receiver has given this number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Ticket {
    pub copy: u64,
    pub wish: Wish,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wish {
    Begin,
    /// The receiver has the bytes before this offset.
    From(u64),
    /// The receiver has everything, or has given up.
    Release,
}

impl Ticket {
    pub fn of(metadata: &MetadataMap) -> Option<Self> {
        let (copy, wish) = metadata.get(METADATA)?.to_str().ok()?.split_once('/')?;
        let wish = match wish {
            "begin" => Wish::Begin,
            "release" => Wish::Release,
            offset => Wish::From(offset.parse().ok()?),
        };
        Some(Self {
            copy: copy.parse().ok()?,
            wish,
        })
    }

    pub fn put(self, metadata: &mut MetadataMap) {
        let text = match self.wish {
            Wish::Begin => format!("{}/begin", self.copy),
            Wish::From(offset) => format!("{}/{offset}", self.copy),
            Wish::Release => format!("{}/release", self.copy),
        };
        metadata.insert(METADATA, text.parse().expect("the text is ASCII"));
    }
}

/// The snapshots of one database that wait for their turn, are being sent, or are kept.
#[derive(Default)]
pub(crate) struct Transfers {
    entries: watch::Sender<BTreeMap<u64, Entry>>,
    entered: AtomicU64,
}

struct Entry {
    node: String,
    copy: Option<u64>,
    calls: mpsc::Sender<(Wish, Outbound)>,
}

/// One transfer is listed until this is dropped.
pub(crate) struct Listed<'a> {
    all: &'a Transfers,
    key: u64,
    node: &'a str,
    calls: mpsc::Receiver<(Wish, Outbound)>,
}

impl Transfers {
    pub fn is_empty(&self) -> bool {
        self.entries.borrow().is_empty()
    }

    pub fn enter<'a>(&'a self, node: &'a str, copy: Option<u64>) -> Listed<'a> {
        let key = self.entered.fetch_add(1, Ordering::Relaxed);
        let (sender, calls) = mpsc::channel(CALLS_QUEUED_MAX);
        let entry = Entry {
            node: node.to_owned(),
            copy,
            calls: sender,
        };
        self.entries.send_modify(|all| drop(all.insert(key, entry)));
        Listed {
            all: self,
            key,
            node,
            calls,
        }
    }

    /// Passes a later call to the transfer that it names.
    pub fn pass(&self, node: &str, ticket: Ticket, outbound: Outbound) -> Result<(), Status> {
        let all = self.entries.borrow();
        all.values()
            .find(|it| it.node == node && it.copy == Some(ticket.copy))
            .and_then(|it| it.calls.try_send((ticket.wish, outbound)).ok())
            .ok_or_else(|| Status::not_found("the source no longer has this snapshot"))
    }
}

impl Listed<'_> {
    /// Waits for the receiver's next call. Returns its offset and its stream, or `None` if it releases the copy.
    pub async fn next_call(&mut self) -> Option<(u64, Outbound)> {
        match self.calls.recv().await? {
            (Wish::From(offset), outbound) => Some((offset, outbound)),
            _ => None,
        }
    }

    /// Does the same, for as long as the copy may be kept without a receiver.
    pub async fn await_return(&mut self) -> Option<(u64, Outbound)> {
        let (entries, node) = (&self.all.entries, self.node);
        let begun_again = async {
            let is_twice =
                |all: &BTreeMap<u64, Entry>| all.values().filter(|it| it.node == node).count() > 1;
            entries.subscribe().wait_for(is_twice).await.ok();
        };
        let contended = async {
            tokio::time::sleep(CONTENDED_MAX).await;
            entries.subscribe().wait_for(|all| all.len() > 1).await.ok();
        };
        tokio::select! {
            call = self.next_call() => call,
            () = begun_again => None,
            () = contended => None,
            () = tokio::time::sleep(KEPT_MAX) => None,
        }
    }
}

impl Drop for Listed<'_> {
    fn drop(&mut self) {
        self.all
            .entries
            .send_modify(|all| drop(all.remove(&self.key)));
    }
}
