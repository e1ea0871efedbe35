//! A small database travels as one message, if it is closed or is being created. These methods pack and unpack it.

use std::sync::Arc;
use std::time::Instant;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::{meta, slots};
use tidegate_engine::snapshot::restored::JUMP;
use tidegate_engine::{
    Error, ReadView, Result, Seq, Slot, SlotState, Store, clock, keys_fingerprint, snapshot,
};
use tidegate_node::blocking::blocking;
use tidegate_replica::ids::NodeId;

use super::Database;
use super::fingerprint::read;
use crate::host::files::Staged;
use crate::model::ledger::Equal;
use crate::model::name::Id;
use crate::model::records::State;
use crate::peers::messages::{ANSWER_MAX, PARCEL_BYTES_MAX, Parcel, Print, Question};

impl Database {
    /// Packs the primary's copy for a replica. The result is `None` if the copy is live and open, is large or faulty, or if
    /// the replica computes other keys.
    pub(crate) async fn pack(self: &Arc<Self>, node: &str, keys: &str) -> Option<Parcel> {
        let node = NodeId::new(node)
            .ok()
            .filter(|_| keys == keys_fingerprint())?;
        if self.host.bytes_of(self.id) > PARCEL_BYTES_MAX {
            return None;
        }
        if self.is_running() {
            return self.pack_new().await;
        }
        // All replicas ask for a new database at the same moment.
        let files = tokio::time::timeout(ANSWER_MAX / 4, self.files.clone().lock_owned());
        let files = files.await.ok()?;
        self.with_closed(files, move |store, stop| {
            let (parcel, head) = pack(store, read(store, stop)?, stop)?;
            keep_slot(store, &node, head).map(|()| parcel)
        })
        .await
    }

    /// Packs a database that is being created, and so has no writer. The stream that follows takes the slot.
    async fn pack_new(self: &Arc<Self>) -> Option<Parcel> {
        let state = self.host.view().state(self.id);
        state.filter(|it| *it == State::Creating)?;
        let (_open, this) = (self.open().await.ok()?, self.clone());
        let pack = move || {
            let (engine, slot) = (this.slot().get()?, this.slot());
            let (store, stop) = (engine.store(), &|| slot.get().is_none());
            // The second replica gets the fingerprint that was taken for the first.
            let mut printed = this.printed.lock();
            let mark = this.host.sound_mark(this.id)?;
            let print = match printed.take().filter(|it| it.mark == Some(mark)) {
                Some(print) => print,
                None => read(store, stop).ok()?,
            };
            *printed = Some(print.clone());
            drop(printed);
            Some(pack(store, print, stop).ok()?.0)
        };
        self.runtime().spawn_blocking(pack).await.ok()?
    }

    /// On a replica that holds the files' lock: fetches a small fork that the primary is creating. That spares a blank
    /// database, a snapshot and a check. After any failure the stream copies it.
    pub(super) async fn fetch_new(self: &Arc<Self>) -> Option<()> {
        let (id, began) = (self.id, Instant::now());
        let is_new = matches!(self.host.view().state(id), None | Some(State::Creating));
        let (url, term) = {
            let ledger = self.host.ledger();
            let (own, theirs) = (ledger.own.get(id), ledger.upstream.mirror.get(id));
            // The log of any other new database leads from its beginning, and costs less than its file.
            let is_fork = theirs.sound_mark()?.seq >= JUMP;
            let is_absent = own.mark.is_none() && own.bytes == 0;
            let is_wanted = is_new && is_fork && is_absent && theirs.bytes <= PARCEL_BYTES_MAX;
            let url = ledger.upstream.url.clone().filter(|_| is_wanted)?;
            (url, ledger.upstream.term)
        };
        let question = Question::File(id, keys_fingerprint());
        let asked = self
            .host
            .peers()
            .ask::<Option<Parcel>>(&url, question, ANSWER_MAX);
        let unpacked = self.unpack(asked.await.ok()??).await;
        let (staged, print) = unpacked
            .inspect_err(|error| tracing::warn!(%error, "it cannot be copied as a file"))
            .ok()?;
        let (host, mark) = (self.host.clone(), print.mark?);
        let equal = Equal {
            began,
            rows: print.rows,
            basis: mark.nonce,
        };
        let install = move || {
            let is_of_same_primary = host.ledger().upstream.term == term;
            if is_of_same_primary && !host.files().dir(id).try_exists()? {
                staged.install()?;
                host.enter_fetched(id, mark, equal);
            }
            Ok(())
        };
        blocking(install).await.ok()
    }

    /// Leaves a checked copy, whose rows are the primary's, in a directory that is not in place yet.
    pub(crate) async fn unpack(&self, parcel: Parcel) -> Result<(Staged, Print)> {
        let (files, id) = (self.host.files().clone(), self.id);
        let unpack = move || -> Result<(Staged, Print)> {
            let pages = STANDARD
                .decode(&parcel.pages)
                .map_err(|error| Error::Format(error.to_string()))?;
            let staged = files.stage_apart(id)?;
            let verify = |store: &Store| {
                let owner = meta::cluster_id(&mut *store.kept_reader_for(Purpose::Local)?)?;
                if read(store, &|| false)? == parcel.print && owner.map(Id::from) == Some(id) {
                    return Ok(());
                }
                let why = "the copy differs from the primary's database";
                Err(Error::Format(why.to_owned()))
            };
            let hash = u128::from_le_bytes(parcel.hash);
            snapshot::small::receive(staged.dir(), &pages, hash, verify)?;
            Ok((staged, parcel.print))
        };
        let unpacking = self.runtime().spawn_blocking(unpack);
        unpacking
            .await
            .map_err(|error| Error::Io(error.to_string()))?
    }
}

/// Returns the parcel with its position. Its receiver rejects it unless the fingerprint is of these pages.
fn pack(store: &Store, print: Print, stop: &dyn Fn() -> bool) -> Result<(Parcel, Seq)> {
    let mut pages = Vec::<u8>::new();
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
    let parcel = Parcel {
        print,
        hash: content.hash.to_le_bytes(),
        pages: STANDARD.encode(pages),
    };
    Ok((parcel, head))
}

/// Makes later openings retain the log for the replica, as they do after a stream.
fn keep_slot(store: &Store, node: &NodeId, head: Seq) -> Result<()> {
    let mut connection = store.internal()?;
    // Without this note, a new FULLTEXT key would get no index.
    let (name, keys) = (node.as_str(), Some(keys_fingerprint()));
    if meta::fingerprint(&mut connection, name)? != keys {
        connection.in_transaction(|it| meta::set_fingerprint(it, name, keys.as_deref()))?;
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
