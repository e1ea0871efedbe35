//! Chooses the successor of a primary that is out of disk space. No I/O.
//!
//! Such a primary is reachable, serves reads and renews its lease, but refuses every write. No failure detector
//! notices that, so members report their free space.

use std::collections::BTreeMap;

use tidegate_node::status::readiness::DISK_FREE_MIN;

use super::quorum::MemberId;
use super::state::State;

/// Another member must have more disk space than is just enough, or the two take turns.
pub(super) const ENOUGH: u64 = 2 * DISK_FREE_MIN;

/// The one with the most free space of those in sync, if the primary has none. `free` is in bytes; who is not
/// in it has not said.
pub(super) fn low_disk_move(state: &State, free: &BTreeMap<MemberId, u64>) -> Option<MemberId> {
    let primary = state.primary?;
    if *free.get(&primary)? >= DISK_FREE_MIN {
        return None;
    }
    let others = state.in_sync.iter().filter(|member| **member != primary);
    let by_free_space = others.filter_map(|member| Some((*free.get(member)?, *member)));
    let (most, member) = by_free_space.max()?;
    (most >= ENOUGH).then_some(member)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(free_mib: [Option<u64>; 4]) -> Option<MemberId> {
        let state = State {
            primary: Some(1),
            in_sync: [1, 2, 3].into(),
            ..State::default()
        };
        let all = (1..).zip(free_mib);
        let free = all.filter_map(|(member, mib)| Some((member, mib? << 20)));
        low_disk_move(&state, &free.collect())
    }

    #[test]
    fn a_primary_with_a_full_disk_is_replaced_by_the_member_with_most_space() {
        assert_eq!(chosen([Some(3), Some(200), Some(300), None]), Some(3));
        assert_eq!(chosen([Some(3), Some(200), None, None]), Some(2));
    }

    #[test]
    fn a_primary_with_disk_space_stays() {
        assert_eq!(chosen([Some(64), Some(900), Some(900), None]), None);
        assert_eq!(chosen([None, Some(900), Some(900), None]), None);
    }

    #[test]
    fn a_primary_with_a_full_disk_stays_when_no_member_in_sync_has_much_more() {
        assert_eq!(chosen([Some(3), Some(100), Some(3), None]), None);
        assert_eq!(chosen([Some(3), None, None, Some(900)]), None);
    }
}
