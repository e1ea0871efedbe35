//! How a node tells that its copy of `default` is damaged, and what an operator can do about it.

use tidegate_engine::damage::{Damage, Kind};

use super::readiness::{Check, DAMAGE_ALARM};
use super::{NodeStatus, Reason, Role, State};
use crate::bodies::status::CopyDamage;

/// The way out for a copy that has no other to turn to.
pub const RESTORE: &str = "restore a backup into an empty data directory (`tidegate restore`)";

/// Says what happens next, or what an operator has to do.
pub fn advice(damage: &Damage, status: &NodeStatus) -> String {
    let alone = match damage.kind {
        Kind::Index => {
            format!("run REINDEX and then `tidegate scrub`; if a table is malformed, {RESTORE}")
        }
        Kind::Unreadable => format!("repair the disk and run `tidegate scrub`, or {RESTORE}"),
        Kind::Frame => format!(
            "{RESTORE}, or restart the node and give up its latest commits with `tidegate scrub --accept`"
        ),
        _ => format!("{RESTORE}, or take the file as it is with `tidegate scrub --accept`"),
    };
    let alone = alone + &unarchived(status).unwrap_or_default();
    let has_stopped = matches!(status.state, State::IoError | State::ConfigConflict);
    let first = match (status.role, status.control.is_some()) {
        (Role::Replica, true) => "This node rebuilds itself from a sound primary",
        (Role::Replica, false) => {
            "This node rebuilds itself from a sound primary; if there is no primary, run `tidegate promote` on a sound node"
        }
        _ if status.replicas.is_empty() && status.peers.is_empty() => {
            return format!("This node has no replica: {alone}");
        }
        (_, true) => {
            "This node hands over to a sound in-sync member, unless failover is paused (`tidegate switchover`), and then rebuilds itself"
        }
        _ if status.peers.is_empty() => {
            "Stop this node, run `tidegate promote` on a sound replica, and start this node with that one as --peer"
        }
        _ if has_stopped => {
            "Run `tidegate promote` on a sound replica, and this node rebuilds itself"
        }
        _ => {
            "Run `tidegate switchover --to NODE` with a sound replica, and this node rebuilds itself"
        }
    };
    format!("{first}. If no copy is sound, {alone}")
}

/// Says what a restore would lose. Damage to a row that is not yet archived stalls the archive, and ends the writes.
fn unarchived(status: &NodeStatus) -> Option<String> {
    let (archived, head) = (status.backup.as_ref()?.position, status.head.seq);
    (status.role == Role::Primary && (1..head).contains(&archived)).then(|| {
        format!(
            ". A restore would now lose every write after position {archived}, where the archive ends; this node is at \
             {head}. Stop the clients first. If the archive does not catch up, save each readable table with \
             `tidegate sql -c '.dump TABLE'`, and keep the data directory"
        )
    })
}

/// Returns the field `damage` of a status.
pub fn body(damage: &Damage, advice: String) -> CopyDamage {
    CopyDamage {
        kind: damage.kind.word().to_owned(),
        detail: damage.detail.clone(),
        found_ms: damage.found_ms,
        advice,
    }
}

/// The alarm `damage`. Damage that takes a node out of service also sets the state `io_error`, which fails `role`.
pub fn check(damage: Option<&Damage>, status: &NodeStatus) -> Check {
    // A primary that serves has this reason only if its file was edited or rolled back.
    let is_warned = status.role == Role::Primary
        && status.reason == Reason::Disk
        && status.state != State::IoError;
    Check {
        name: DAMAGE_ALARM,
        outcome: match damage {
            Some(damage) => Err(format!("{damage}. {}", advice(damage, status))),
            None if is_warned => Err(status.detail.clone()),
            None => Ok("none is known".to_owned()),
        },
    }
}
