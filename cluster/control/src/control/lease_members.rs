//! The member list for leases, which must not wait for a slow disk.
//!
//! openraft answers nothing while it stores a vote or an entry, and a few of those outlast a lease. The list that it gave
//! last is used meanwhile, unless the store has since begun to write something that may change it. So a member never
//! renews by an earlier list than it has stored or acknowledged.

use std::sync::Arc;

use parking_lot::Mutex;

use super::members::Members;

/// Clones share the list.
#[derive(Clone, Default)]
pub(super) struct KnownList(Arc<Mutex<Known>>);

#[derive(Default)]
struct Known {
    changes: u64,
    members: Option<Arc<Members>>,
}

impl KnownList {
    /// The store calls this before it writes something that may change the list.
    pub(super) fn forget(&self) {
        let mut known = self.0.lock();
        known.changes += 1;
        known.members = None;
    }

    /// Keeps the list that `reading` gives, unless it may have changed meanwhile.
    pub(super) async fn refresh(
        &self,
        reading: impl Future<Output = Result<Members, String>>,
    ) -> Result<Arc<Members>, String> {
        let changes = self.0.lock().changes;
        let members = reading.await.map(Arc::new);
        let mut known = self.0.lock();
        if known.changes == changes {
            known.members = members.clone().ok();
        }
        members
    }

    pub(super) fn get(&self) -> Option<Arc<Members>> {
        self.0.lock().members.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use openraft::storage::{RaftLogStorage, RaftLogStorageExt, RaftStateMachine};
    use openraft::{Entry, EntryPayload, LogId, Membership, RaftSnapshotBuilder};

    use super::*;
    use crate::control::files::Files;
    use crate::control::quorum::Quorum;
    use crate::control::store::{self, Types};

    async fn read(list: &KnownList, meanwhile: impl FnOnce()) {
        let reading = async {
            meanwhile();
            Ok(Members {
                listed: None,
                quorum: Quorum::default(),
                agreed: Quorum::default(),
                all: BTreeMap::new(),
                records: BTreeMap::new(),
            })
        };
        list.refresh(reading).await.unwrap();
    }

    #[tokio::test]
    async fn no_lease_goes_by_a_list_that_the_store_may_have_changed() {
        let dir = tempfile::tempdir().unwrap();
        let (mut log, mut machine, _) = store::open(&Files::open(dir.path()).unwrap()).unwrap();
        let (list, log_id) = (log.known_list.clone(), LogId::default());
        let entry = |payload| [Entry::<Types> { log_id, payload }];
        read(&list, || ()).await;
        log.blocking_append(entry(EntryPayload::Blank))
            .await
            .unwrap();
        assert!(list.get().is_some());
        let next = Membership::new(vec![BTreeSet::from([1])], ());
        log.blocking_append(entry(EntryPayload::Membership(next)))
            .await
            .unwrap();
        assert!(list.get().is_none());

        read(&list, || ()).await;
        log.truncate(log_id).await.unwrap();
        assert!(list.get().is_none());

        read(&list, || ()).await;
        let copy = machine
            .get_snapshot_builder()
            .await
            .build_snapshot()
            .await
            .unwrap();
        machine
            .install_snapshot(&copy.meta, copy.snapshot)
            .await
            .unwrap();
        assert!(list.get().is_none());

        read(&list, || list.forget()).await;
        assert!(list.get().is_none());
    }
}
