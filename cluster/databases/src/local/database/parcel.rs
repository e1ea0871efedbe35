//! A small closed database travels as one message. These methods pack and unpack it without an engine.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::{meta, slots};
use tidegate_engine::{
    Error, ReadView, Result, Seq, Slot, SlotState, Store, clock, keys_fingerprint, snapshot,
};
use tidegate_replica::ids::NodeId;

use super::Database;
use super::fingerprint::{read, release};
use crate::host::files::Staged;
use crate::model::name::Id;
use crate::peers::messages::{ANSWER_MAX, PARCEL_BYTES_MAX, Parcel, Print};

impl Database {
    /// Packs the primary's copy for a replica. The result is `None` if the copy is open, large or faulty, or if
    /// the replica computes other keys.
    pub(crate) async fn pack(self: &Arc<Self>, node: &str, keys: &str) -> Option<Parcel> {
        let node = NodeId::new(node)
            .ok()
            .filter(|_| keys == keys_fingerprint())?;
        if self.demand.lock().is_running || self.host.bytes_of(self.id) > PARCEL_BYTES_MAX {
            return None;
        }
        // All replicas ask for a new database at the same moment.
        let files = tokio::time::timeout(ANSWER_MAX / 4, self.files.clone().lock_owned());
        let files = files.await.ok()?;
        self.with_closed(files, move |store, stop| pack(store, &node, stop))
            .await
    }

    /// Leaves a checked copy, whose rows are the primary's, in a directory that is not in place yet.
    pub(crate) async fn unpack(&self, parcel: Parcel) -> Result<(Staged, Print)> {
        let (files, id) = (self.host.files().clone(), self.id);
        let unpack = move || -> Result<(Staged, Print)> {
            let pages = STANDARD
                .decode(&parcel.pages)
                .map_err(|error| Error::Format(error.to_string()))?;
            let staged = files.stage_apart(id)?;
            snapshot::small::receive(staged.dir(), &pages, u128::from_le_bytes(parcel.hash))?;
            let store = Store::open(staged.dir())?;
            let print = read(&store, &|| false)?;
            let owner = meta::cluster_id(&mut store.reader_for(Purpose::Local)?)?;
            release(store)?;
            if print != parcel.print || owner.map(Id::from) != Some(id) {
                return Err(Error::Format(
                    "the copy differs from the primary's database".to_owned(),
                ));
            }
            Ok((staged, print))
        };
        let unpacking = self.runtime().spawn_blocking(unpack);
        unpacking
            .await
            .map_err(|error| Error::Io(error.to_string()))?
    }
}

fn pack(store: &Store, node: &NodeId, stop: &dyn Fn() -> bool) -> Result<Parcel> {
    let (print, mut pages) = (read(store, stop)?, Vec::<u8>::new());
    let (content, head) = {
        let mut connection = store.reader_for(Purpose::Snapshot)?;
        let mut view = ReadView::begin_long(&mut connection, store.gate())?;
        let content = snapshot::copy_pages(&mut view, &mut |chunk| {
            if stop() || (pages.len() + chunk.len()) as u64 > PARCEL_BYTES_MAX {
                return Err(Error::Closed);
            }
            pages.extend_from_slice(chunk);
            Ok(())
        })?;
        (content, view.head())
    };
    keep_slot(store, node, head)?;
    Ok(Parcel {
        print,
        hash: content.hash.to_le_bytes(),
        pages: STANDARD.encode(pages),
    })
}

/// Makes later openings retain the log for the replica, as they do after a stream.
fn keep_slot(store: &Store, node: &NodeId, head: Seq) -> Result<()> {
    let mut connection = store.internal()?;
    // Without these notes the slot would stand for an early release, and newer SQL features would be refused.
    let (name, level, keys) = (
        node.as_str(),
        meta::Level::MysqlDuties,
        Some(keys_fingerprint()),
    );
    if meta::level(&mut connection, name)? != level
        || meta::fingerprint(&mut connection, name)? != keys
    {
        connection.in_transaction(|connection| {
            meta::set_level(connection, name, level)?;
            meta::set_fingerprint(connection, name, keys.as_deref())
        })?;
    }
    let all = slots::slots(&mut connection)?;
    match all.iter().find(|it| it.node == node.as_str()) {
        Some(it) if it.state == SlotState::Active && it.from <= head => return Ok(()),
        None if all.len() >= slots::SLOTS_MAX => return Err(Error::Busy),
        _ => {}
    }
    let slot = Slot {
        node: node.to_string(),
        from: head,
        seen_ms: clock::now_ms(),
        state: SlotState::Active,
    };
    slots::store(&mut connection, &[slot])
}
