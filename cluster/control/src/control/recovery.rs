//! Recovery from a lost quorum: the survivors form a new Raft group whose epochs outrank those of the old one.
//!
//! ```text
//! `tidegate recover` ── plan ──► each survivor stores the intention, and starts again
//!                                         │ `prepare` removes its votes and its member id
//! an operator deletes control/ ───────────┤
//!                                         ▼
//!              it catches up from the archive; the first election skips to the next generation of epochs
//! ```
//!
//! A **generation** is a million epochs. Only a first election leaves one, so a member that sees an epoch of a later
//! generation than its own group has granted knows that it was left behind (`outranking`). A recovery takes the Unix
//! time as the number of its generation, so that of two which know nothing of each other the later one wins.

mod outranking;
mod plan;
mod requests;

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};
use tidegate_engine::clock;
use tidegate_engine::log::openings::EPOCHS_APART;
use tidegate_node::error::Error;

pub use plan::Archived;

use super::files::{FLOOR, Files};
use super::quorum::MemberId;
use super::wire::{Greeting, Question};
use super::{ANSWER_MAX, Identity, Links, control_error, store};

/// Epochs in a generation.
pub const GENERATION: u64 = EPOCHS_APART;
/// The reason in an epoch record of a managed cluster, or its beginning. Databases store it, so it must not change.
pub(crate) const ELECTED: &str = "elected by the members";
/// The files of an [`Intention`], and of the epoch that has outranked this member.
const INTENTION: &str = "recovery";
pub(super) const OUTRANKED: &str = "outranked";

/// A recovery that an operator has ordered, as each of its nodes stores it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Intention {
    /// The node that took the order.
    pub by: String,
    /// The new members: names and peer addresses.
    pub founders: BTreeMap<String, String>,
    /// The members that are given up.
    pub lost: BTreeMap<String, String>,
    /// The ids that the founders had, which end with it.
    pub former_ids: Vec<MemberId>,
    /// The first epoch of the new generation.
    pub first_epoch: u64,
    /// The founder that catches up from the archive.
    pub catches_up: Option<String>,
    /// The epoch and position that it must reach, unless the operator has accepted that it may not.
    pub must_reach: Option<(u64, u64)>,
}

/// What a member that has seen no election yet must know for the first one.
#[derive(Debug, Clone, Default)]
pub struct Outset {
    pub(super) intention: Option<Intention>,
    /// The lowest epoch that outranks the former members, if this is a recovery.
    pub(super) first_epoch: Option<u64>,
    /// Why it must not go on before an operator decides.
    pub(super) held: Option<String>,
    /// It has not caught up, because there was a group to join. If there is none after all, it must start again.
    pub(super) expects_group: bool,
}

impl Intention {
    /// Tells it from an earlier attempt. Two orders at once, to the same survivors, are one attempt.
    pub(super) fn id(&self) -> u64 {
        self.former_ids.iter().fold(0, |id, former| id ^ former)
    }
}

impl Outset {
    /// Carries out a stored intention. `None` if the member has seen an election, and so is not part of a recovery.
    pub fn prepare(data_dir: &Path) -> Result<Option<Self>, Error> {
        let prepare = || {
            let files = Files::open(data_dir)?;
            let intention: Option<Intention> = files.read(INTENTION)?;
            let own: Option<Identity> = files.read("member")?;
            if let (Some(intention), Some(own)) = (&intention, own)
                && intention.former_ids.contains(&own.id)
            {
                // The id goes last: until then a start begins here again.
                for name in [
                    store::ADOPTED,
                    super::rivalry::YIELDED,
                    "log",
                    "state",
                    "vote",
                    "promise",
                    FLOOR,
                    OUTRANKED,
                    "member",
                ] {
                    files.remove(name)?;
                }
            }
            let (_, _, state) = store::open(&files)?;
            let is_new = state.borrow().epoch == 0;
            Ok(is_new.then(|| Self {
                first_epoch: intention.as_ref().map(|intention| intention.first_epoch),
                intention,
                ..Self::default()
            }))
        };
        prepare().map_err(control_error)
    }

    /// Whether this node is to catch up from the archive. `last_reason`: that of its database's last epoch record.
    pub fn catches_up(&self, node: &str, last_reason: &str) -> bool {
        match &self.intention {
            Some(intention) => intention.catches_up.as_deref() == Some(node),
            // The data of a static cluster begins a managed one without a recovery.
            None => last_reason.starts_with(ELECTED),
        }
    }

    /// The recovery must outrank this epoch.
    pub fn outrank(&mut self, epoch: u64) {
        self.first_epoch = self.first_epoch.max(Some(next_generation(epoch)));
    }

    /// Asks the listed peers, unless a recovery was ordered. A node that finds a Raft group joins it, and needs no archive.
    pub async fn look_for_group(&mut self, links: &Links, node: &str, peers: &[(String, String)]) {
        for (_, url) in peers.iter().filter(|_| self.intention.is_none()) {
            let question = Question::Meet {
                name: node.to_owned(),
            };
            let greeting: Result<Greeting, _> = links.ask(url, &question, ANSWER_MAX).await;
            if greeting.is_ok_and(|greeting| greeting.introduction.is_member) {
                self.expects_group = true;
                self.held = Some(format!(
                    "{node} has not compared its data with the archive yet"
                ));
                return;
            }
        }
    }

    /// True if it has found one.
    pub fn expects_group(&self) -> bool {
        self.expects_group
    }

    /// Takes the epoch and position where the node's data ends now, or why it could not catch up. If that is short of what
    /// the operator was told, the node waits for a decision. A recovery by hand only warns.
    pub fn caught_up(&mut self, node: &str, reached: Result<(u64, u64), String>) {
        let intention = self
            .intention
            .as_ref()
            .filter(|intention| intention.catches_up.as_deref() == Some(node));
        let promised = intention.and_then(|intention| intention.must_reach);
        let why = match (reached, promised) {
            (Err(why), _) => why,
            (Ok(reached), Some((epoch, position))) if reached < (epoch, position) => {
                format!("its backup.to does not reach position {position}")
            }
            (Ok(_), _) => return,
        };
        let what = format!("{node} could not catch up from the archive: {why}");
        match promised {
            None => tracing::warn!(
                "{what}. If it becomes the primary, commits that only the archive has are abandoned"
            ),
            Some(_) => {
                self.held = Some(format!(
                    "{what}. Correct that and restart it, or give up what only the archive has with `tidegate recover \
                     --accept-loss`"
                ));
            }
        }
    }
}

/// The first epoch of the generation that an epoch belongs to; zero before the first recovery.
pub fn generation(epoch: u64) -> u64 {
    epoch - epoch % GENERATION
}

/// That of the present second, or the next one if the clock is behind.
fn next_generation(epoch: u64) -> u64 {
    generation_after(epoch, clock::now_ms())
}

/// The first epoch of a generation that begins at this time, and is above an epoch.
pub fn generation_after(epoch: u64, now_ms: i64) -> u64 {
    let seconds = clock::unsigned(now_ms) / 1000;
    seconds
        .saturating_mul(GENERATION)
        .max(generation(epoch).saturating_add(GENERATION))
}

/// The reason in the record of `epoch`, for a primary whose data reaches to this epoch and position.
/// `loss_accepted`: the latest epoch for which an operator has accepted a loss. `rollback`: the latest for which the
/// voters' floor has shown one, and its description.
pub(crate) fn reason(
    (held, position): (u64, u64),
    epoch: u64,
    loss_accepted: u64,
    rollback: &(u64, String),
) -> String {
    let lost = format!("{}, if any, are lost", beyond((held, position)));
    if generation(epoch) > generation(held) {
        format!("{ELECTED} of a recovery from a lost quorum: {lost}")
    } else if loss_accepted > held {
        format!("{ELECTED}, with --accept-loss: {lost}")
    } else if rollback.0 > held {
        format!("{ELECTED}, after a rollback: {}", rollback.1)
    } else {
        ELECTED.to_owned()
    }
}

/// True if the reason in an epoch record shows that every acknowledged commit was kept.
pub fn is_lossless(reason: &str) -> bool {
    reason == ELECTED
}

/// Returns whether the reason in an epoch record is anything but an election, a restart or a switchover.
pub fn is_forced(why: &str) -> bool {
    !(is_lossless(why)
        || matches!(why, "start" | "a switchover was refused")
        || why.starts_with("switchover from "))
}

/// What data lacks that ends at this epoch and position. An epoch that it has not seen may have lower positions.
fn beyond((epoch, position): (u64, u64)) -> String {
    format!("commits after position {position} or after epoch {epoch}")
}
