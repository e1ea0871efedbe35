//! What a member keeps about histories that rival its own (ADR 445). `disputes` and `losses` act on it.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};

use super::files::{FLOOR, Files};
use super::founding::Member;
use super::quorum::MemberId;

pub(super) type Addressees = BTreeMap<MemberId, Member>;

/// What a member knows of other histories than its own.
#[derive(Default)]
pub(super) struct Disputes {
    pub state: watch::Sender<Dispute>,
    pub is_chosen: AtomicBool,
    pub suspected: Notify,
    /// These have called from another history, and this member's list may lack them.
    pub callers: Mutex<Addressees>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Dispute {
    #[default]
    None,
    /// No verdict is known yet. The primary goes on, but no other is elected.
    Open,
    /// The members of the other history have yet to give way.
    Won,
    /// This member neither leads, nor follows, nor supports a primary. The text names both histories.
    StandOff(String),
}

/// Ends when a stand-off has begun, or when the present one is over.
pub(super) async fn stand_off_changes(state: &mut watch::Receiver<Dispute>, is_present: bool) {
    let has_changed = |it: &Dispute| matches!(it, Dispute::StandOff(_)) != is_present;
    state.wait_for(has_changed).await.ok();
}

/// A coordinator elects nobody for this reason, until it has caught up.
pub(super) const BEHIND: &str = "another member knows of later decisions than the coordinator";

/// The name of the file that holds a [`Yielded`].
pub(super) const YIELDED: &str = "yielded";

/// A member stores this from when its history gives way until it has rejoined the other.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Yielded {
    /// Its data and its floor belong to the former history while they are of an earlier epoch than this.
    pub rejoins_in: u64,
    /// What is lost, and the epoch after which a record must state it.
    pub loss: Option<(String, u64)>,
}

impl Yielded {
    /// Reads the file, and removes a floor of the former history.
    pub(super) fn read(files: &Files) -> std::io::Result<Option<Self>> {
        let yielded: Option<Self> = files.read(YIELDED)?;
        if yielded
            .as_ref()
            .is_some_and(|it| files.floor().epoch < it.rejoins_in)
        {
            files.remove(FLOOR)?;
        }
        Ok(yielded)
    }
}
