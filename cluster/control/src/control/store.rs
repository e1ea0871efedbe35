//! What openraft keeps: its vote and log, and the state that committed entries make.
//!
//! Both are in memory and in [`Files`]; an answer leaves when the file is durable. The log is one
//! file that is written again for each entry: it holds a few dozen entries at most, because the
//! state behind them is durable itself.
//!
//! openraft ends for good at the first error. So a full disk is none: this member falls silent until
//! there is space.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::io::Cursor;
use std::ops::RangeBounds;
use std::sync::Arc;
use std::time::Duration;

use openraft::storage::{LogFlushed, RaftLogStorage, RaftStateMachine};
use openraft::{
    Entry, EntryPayload, ErrorSubject, ErrorVerb, LogId, LogState, OptionalSend, RaftLogReader,
    RaftSnapshotBuilder, Snapshot, SnapshotMeta, StorageError, StoredMembership, Vote,
};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::files::Files;
use super::founding::Member;
use super::lease_members::KnownList;
use super::membership::Record;
use super::quorum::{MemberId, Quorum};
use super::state::{Command, State};
use super::trail::Trail;

openraft::declare_raft_types!(
    /// What the consensus is about.
    pub Types:
        D = Command,
        R = Outcome,
        NodeId = MemberId,
        Node = Record,
        Entry = Entry<Types>,
        SnapshotData = Cursor<Vec<u8>>,
        AsyncRuntime = super::runtime::Runtime,
);

/// What became of a committed command: nothing, if it came too late.
pub type Outcome = Result<(), String>;

type Result<T, E = StorageError<MemberId>> = std::result::Result<T, E>;

/// A full disk is tried again after this time.
const FULL_PERIOD: Duration = Duration::from_secs(1);

/// The next start takes the state in this file, and an empty log.
pub(super) const ADOPTED: &str = "adopted";

/// The vote and the log.
#[derive(Clone)]
pub struct Log {
    files: Files,
    log: Arc<Mutex<Entries>>,
    pub(super) known_list: KnownList,
    pub(super) owner: Option<MemberId>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Entries {
    purged: Option<LogId<MemberId>>,
    entries: BTreeMap<u64, Entry<Types>>,
}

/// The state machine.
pub struct Machine {
    files: Files,
    agreed: watch::Sender<Agreed>,
    state: watch::Sender<State>,
    known_list: KnownList,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Agreed {
    pub applied: Option<LogId<MemberId>>,
    membership: StoredMembership<MemberId, Record>,
    pub state: State,
    /// An earlier release drops the whole trail when it applies an entry, so a trail never has a gap.
    #[serde(default)]
    pub trail: Trail,
}

/// The data of a snapshot.
#[derive(Serialize, Deserialize)]
struct Image {
    #[serde(flatten)]
    state: State,
    #[serde(default)]
    trail: Trail,
}

/// Makes a snapshot of the state at one moment.
pub struct Copier {
    agreed: Agreed,
}

/// Opens both. The state is seen through the `watch`.
pub fn open(files: &Files) -> std::io::Result<(Log, Machine, watch::Receiver<State>)> {
    if let Some(adopted) = files.read::<Agreed>(ADOPTED)? {
        let (purged, entries) = (adopted.applied, BTreeMap::new());
        // A member with an earlier vote could lead in a term below that of its log.
        let vote: Option<Vote<MemberId>> = files.read("vote")?;
        if let Some(leader) = purged.map(|it| it.leader_id)
            && vote.is_none_or(|it| *it.leader_id() < leader)
        {
            files.replace("vote", &Vote::new(leader.term, leader.node_id))?;
        }
        files.replace("log", &Entries { purged, entries })?;
        files.replace("state", &adopted)?;
        files.remove(ADOPTED)?;
    }
    let log = Log {
        owner: None,
        known_list: KnownList::default(),
        log: Arc::new(Mutex::new(files.read("log")?.unwrap_or_default())),
        files: files.clone(),
    };
    let agreed: Agreed = files.read("state")?.unwrap_or_default();
    let state = watch::Sender::new(agreed.state.clone());
    let seen = state.subscribe();
    let machine = Machine {
        known_list: log.known_list.clone(),
        files: files.clone(),
        agreed: watch::Sender::new(agreed),
        state,
    };
    Ok((log, machine, seen))
}

impl Entries {
    fn last_id(&self) -> Option<LogId<MemberId>> {
        let last = self.entries.values().next_back();
        last.map(|entry| entry.log_id).or(self.purged)
    }
}

impl Agreed {
    pub fn members(&self) -> impl Iterator<Item = (MemberId, Member)> {
        let nodes = self.membership.nodes();
        nodes.map(|(id, record)| (*id, record.member.clone()))
    }

    pub fn quorum(&self) -> Quorum {
        Quorum::new(self.membership.membership().get_joint_config().clone())
    }

    fn apply(&mut self, entry: Entry<Types>) -> Outcome {
        self.applied = Some(entry.log_id);
        match entry.payload {
            EntryPayload::Blank => {}
            EntryPayload::Normal(command) => {
                self.state.apply(&command)?;
                if let Command::Grant(grant) = &command {
                    self.trail.note_grant(self.state.revision, grant);
                }
            }
            EntryPayload::Membership(membership) => {
                let before = self.ids();
                self.state.members_changed();
                self.membership = StoredMembership::new(Some(entry.log_id), membership);
                let after = self.ids();
                if after != before {
                    let ids = after.0.iter().chain([&after.1]);
                    let ids = ids.flat_map(|set| set.iter().chain([&0]));
                    let digest =
                        ids.fold(0, |sum, id| crc32c::crc32c_append(sum, &id.to_le_bytes()));
                    self.trail
                        .note_members(self.state.revision, digest, after.0 != before.0);
                }
            }
        }
        Ok(())
    }

    /// Returns the sets of voters, and all members.
    fn ids(&self) -> (Vec<BTreeSet<MemberId>>, BTreeSet<MemberId>) {
        let all = self.membership.nodes().map(|(id, _)| *id);
        (self.quorum().sets().to_vec(), all.collect())
    }
}

impl Log {
    /// Returns the trail that this state would have if the whole log were applied.
    pub(super) fn trail_after(&self, agreed: &Agreed) -> Trail {
        let next = agreed.applied.map_or(0, |it| it.index + 1);
        let mut agreed = std::borrow::Cow::Borrowed(agreed);
        for (_, entry) in self.lock().entries.range(next..) {
            agreed.to_mut().apply(entry.clone()).ok();
        }
        agreed.trail.clone()
    }

    pub(super) fn last_index(&self) -> Option<u64> {
        self.lock().last_id().map(|it| it.index)
    }

    fn lock(&self) -> MutexGuard<'_, Entries> {
        self.log.lock()
    }

    /// Changes the log, in its file first.
    #[expect(clippy::result_large_err, reason = "openraft prescribes the error")]
    async fn change(&self, change: impl FnOnce(&mut Entries)) -> Result<()> {
        let mut next = self.lock().clone();
        change(&mut next);
        let written = replace(&self.files, "log", next.clone()).await;
        written.map_err(|e| failed(ErrorSubject::Logs, e))?;
        *self.lock() = next;
        Ok(())
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry<Types>>> {
        let log = self.lock();
        Ok(log.entries.range(range).map(|(_, e)| e.clone()).collect())
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<Types>> {
        let log = self.lock();
        Ok(LogState {
            last_purged_log_id: log.purged,
            last_log_id: log.last_id(),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<MemberId>) -> Result<()> {
        let written = replace(&self.files, "vote", *vote).await;
        written.map_err(|e| failed(ErrorSubject::Vote, e))
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<MemberId>>> {
        let unread = |e| StorageError::from_io_error(ErrorSubject::Vote, ErrorVerb::Read, e);
        let mut vote: Option<Vote<MemberId>> = self.files.read("vote").map_err(unread)?;
        // openraft would let a leader resume its term, in which it would reuse log ids if its disk has gone back.
        if let Some(vote) = &mut vote {
            vote.committed &= vote.leader_id().voted_for() != self.owner;
        }
        Ok(vote)
    }

    async fn append<I>(&mut self, entries: I, callback: LogFlushed<Types>) -> Result<()>
    where
        I: IntoIterator<Item = Entry<Types>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let new: Vec<_> = entries.into_iter().collect();
        if new
            .iter()
            .any(|it| matches!(it.payload, EntryPayload::Membership(_)))
        {
            self.known_list.forget();
        }
        self.change(|log| {
            log.entries
                .extend(new.into_iter().map(|e| (e.log_id.index, e)))
        })
        .await?;
        callback.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, log_id: LogId<MemberId>) -> Result<()> {
        self.known_list.forget();
        self.change(|log| drop(log.entries.split_off(&log_id.index)))
            .await
    }

    async fn purge(&mut self, log_id: LogId<MemberId>) -> Result<()> {
        self.change(|log| {
            log.entries = log.entries.split_off(&(log_id.index + 1));
            log.purged = Some(log_id);
        })
        .await
    }
}

impl Machine {
    pub(super) fn watch(&self) -> watch::Receiver<Agreed> {
        self.agreed.subscribe()
    }

    #[expect(clippy::result_large_err, reason = "openraft prescribes the error")]
    async fn adopt(&mut self, next: Agreed) -> Result<()> {
        let written = replace(&self.files, "state", next.clone()).await;
        written.map_err(|e| failed(ErrorSubject::StateMachine, e))?;
        self.agreed.send_replace(next.clone());
        self.state.send_if_modified(|state| {
            let moved = *state != next.state;
            *state = next.state;
            moved
        });
        Ok(())
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotBuilder = Copier;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogId<MemberId>>, StoredMembership<MemberId, Record>)> {
        let agreed = self.agreed.borrow();
        Ok((agreed.applied, agreed.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Outcome>>
    where
        I: IntoIterator<Item = Entry<Types>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut next = self.agreed.borrow().clone();
        let outcomes = entries.into_iter().map(|it| next.apply(it)).collect();
        self.adopt(next).await?;
        Ok(outcomes)
    }

    async fn get_snapshot_builder(&mut self) -> Copier {
        Copier {
            agreed: self.agreed.borrow().clone(),
        }
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta<MemberId, Record>,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> Result<()> {
        self.known_list.forget();
        let image = serde_json::from_slice(snapshot.get_ref());
        let Image { state, trail } =
            image.map_err(|e| failed(ErrorSubject::Snapshot(None), e.into()))?;
        self.adopt(Agreed {
            applied: meta.last_log_id,
            membership: meta.last_membership.clone(),
            state,
            trail,
        })
        .await
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<Types>>> {
        if self.agreed.borrow().applied.is_none() {
            return Ok(None);
        }
        // The state is durable, so it is its own snapshot.
        let mut copier = self.get_snapshot_builder().await;
        copier.build_snapshot().await.map(Some)
    }
}

impl RaftSnapshotBuilder<Types> for Copier {
    async fn build_snapshot(&mut self) -> Result<Snapshot<Types>> {
        let (state, trail) = (self.agreed.state.clone(), self.agreed.trail.clone());
        let bytes = serde_json::to_vec(&Image { state, trail });
        let bytes = bytes.map_err(|e| failed(ErrorSubject::Snapshot(None), e.into()))?;
        let applied = self.agreed.applied;
        Ok(Snapshot {
            meta: SnapshotMeta {
                last_log_id: applied,
                last_membership: self.agreed.membership.clone(),
                snapshot_id: applied.map_or_else(|| "0".to_owned(), |id| id.to_string()),
            },
            snapshot: Box::new(Cursor::new(bytes)),
        })
    }
}

/// Puts new content in a file's place, away from the runtime's threads. Waits while the disk is full.
pub(super) async fn replace(
    files: &Files,
    name: &'static str,
    content: impl Serialize + Send + Sync + 'static,
) -> std::io::Result<()> {
    let content = Arc::new(content);
    let mut is_told = false;
    loop {
        let (files, content) = (files.clone(), content.clone());
        let written = tokio::task::spawn_blocking(move || files.replace(name, &*content)).await;
        match written.map_err(std::io::Error::other)? {
            Err(error) if is_full(&error) => {
                if !is_told {
                    tracing::error!(%error, "this member cannot vote until disk space is available");
                    is_told = true;
                }
                tokio::time::sleep(FULL_PERIOD).await;
            }
            written => return written,
        }
    }
}

fn is_full(error: &std::io::Error) -> bool {
    use std::io::ErrorKind::{QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded)
}

fn failed(subject: ErrorSubject<MemberId>, error: std::io::Error) -> StorageError<MemberId> {
    StorageError::from_io_error(subject, ErrorVerb::Write, error)
}

#[cfg(test)]
mod tests {
    use openraft::storage::RaftLogStorageExt;
    use openraft::testing::{StoreBuilder, Suite};
    use openraft::{CommittedLeaderId, Membership, RaftLogReader};
    use tempfile::TempDir;

    use super::super::files::CONTROL_DIR;
    use super::super::files::testing::{STEPS_MAX, crash};
    use super::super::state::Grant;
    use super::*;

    struct Builder;

    impl StoreBuilder<Types, Log, Machine, TempDir> for Builder {
        async fn build(&self) -> Result<(TempDir, Log, Machine)> {
            let dir = tempfile::tempdir().unwrap();
            let (log, machine, _) = open(&Files::open(dir.path()).unwrap()).unwrap();
            Ok((dir, log, machine))
        }
    }

    #[test]
    fn it_keeps_what_openraft_asks_of_a_store() {
        Suite::test_all(Builder).unwrap();
    }

    fn entry(term: u64, index: u64) -> Entry<Types> {
        Entry {
            log_id: LogId::new(CommittedLeaderId::new(term, 1), index),
            payload: EntryPayload::Blank,
        }
    }

    #[tokio::test]
    async fn a_primary_chosen_by_another_list_of_members_is_not_granted() {
        let dir = tempfile::tempdir().unwrap();
        let (_, mut machine, state) = open(&Files::open(dir.path()).unwrap()).unwrap();
        let grant = Grant {
            revision: state.borrow().revision,
            epoch: 1,
            primary: 1,
            in_sync: [1].into(),
            ack: 0,
            reach: (0, 0),
            stamp: None,
        };
        let of = |index, payload| Entry {
            payload,
            ..entry(1, index)
        };
        let list = Membership::new(vec![[1, 2].into()], ());
        let changed = of(0, EntryPayload::Membership(list));
        let granted = of(1, EntryPayload::Normal(Command::Grant(grant)));
        let outcomes = machine.apply([changed, granted]).await.unwrap();
        assert!(outcomes[0].is_ok() && outcomes[1].is_err(), "{outcomes:?}");
        assert_eq!(state.borrow().primary, None);
    }

    #[test]
    fn a_snapshot_with_a_trail_reads_as_a_bare_state_and_the_other_way_round() {
        let (mut state, mut trail) = (State::default(), Trail::default());
        (state.epoch, state.primary, state.in_sync) = (3, Some(u64::MAX), [u64::MAX].into());
        trail.note_members(1, 7, true);
        let bare = serde_json::to_vec(&state).unwrap();
        let image = serde_json::to_vec(&Image { state, trail }).unwrap();
        let read: Image = serde_json::from_slice(&bare).unwrap();
        assert_eq!(read.state, serde_json::from_slice(&image).unwrap());
        let whole: Image = serde_json::from_slice(&image).unwrap();
        assert_eq!((read.trail.end(), whole.trail.end()), (0, 1));
    }

    #[tokio::test]
    async fn a_full_disk_is_waited_for_and_no_error() {
        let dir = tempfile::tempdir().unwrap();
        let files = Files::open(dir.path()).unwrap();
        let (mut log, ..) = open(&files).unwrap();
        let (vote, new) = (
            Vote::new(2, 1),
            dir.path().join(CONTROL_DIR).join("vote.new"),
        );
        std::os::unix::fs::symlink("/dev/full", &new).unwrap();
        let saved = tokio::time::timeout(FULL_PERIOD / 4, log.save_vote(&vote)).await;
        assert!(saved.is_err(), "{saved:?}");
        std::fs::remove_file(&new).unwrap();
        log.save_vote(&vote).await.unwrap();
        assert_eq!(log.read_vote().await.unwrap(), Some(vote));
    }

    async fn found(log: &mut Log) -> Vec<(u64, u64)> {
        let entries = log.try_get_log_entries(..).await.unwrap();
        let ids = entries
            .iter()
            .map(|e| (e.log_id.leader_id.term, e.log_id.index));
        ids.collect()
    }

    #[tokio::test]
    async fn entries_votes_and_state_are_there_after_a_kill_at_any_step() {
        for done in 0..=STEPS_MAX {
            let dir = tempfile::tempdir().unwrap();
            let files = Files::open(dir.path()).unwrap();
            let (mut log, mut machine, _) = open(&files).unwrap();
            let vote = Vote::new(1, 1);
            log.save_vote(&vote).await.unwrap();
            log.blocking_append([entry(1, 0), entry(1, 1)])
                .await
                .unwrap();
            machine.apply([entry(1, 0)]).await.unwrap();
            // A third entry, a vote and a state are under way when the power fails.
            let mut more = log.lock().clone();
            more.entries.insert(2, entry(1, 2));
            let mut later = machine.agreed.borrow().clone();
            later.state.epoch = 9;
            crash(dir.path(), "log", &more, done, || {});
            crash(dir.path(), "vote", &Vote::new(2, 3), done, || {});
            crash(dir.path(), "state", &later, done, || {});
            let (mut log, machine, state) = open(&files).unwrap();
            let entries = found(&mut log).await;
            assert_eq!(entries[..2], [(1, 0), (1, 1)], "{done} steps");
            assert!(entries.len() == 2 || (done > 2 && entries[2] == (1, 2)));
            let voted = log.read_vote().await.unwrap().unwrap();
            assert!(voted == vote || (done > 2 && voted == Vote::new(2, 3)));
            assert!(state.borrow().epoch == if done == STEPS_MAX { 9 } else { 0 });
            assert!(machine.agreed.borrow().applied.is_some());
        }
    }
}
