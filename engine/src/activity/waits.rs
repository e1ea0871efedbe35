//! Who waits for whom.

use std::collections::HashMap;

use crate::locking::table::Resource;

/// A wait for another lock than the write lock. The waiting session renews it each time that it polls.
#[derive(Debug, Clone)]
pub(crate) struct LockWait {
    pub(crate) resource: Resource,
    /// A session that holds it, or else the one that gets it first.
    pub(crate) behind: Option<u32>,
}

/// For each waiter, the session at the head of its chain of waits. Sessions are read one after another, so a chain may
/// be a circle, which has none.
pub(super) fn heads(blocked_by: &HashMap<u32, u32>) -> HashMap<u32, Option<u32>> {
    let mut heads = HashMap::new();
    for waiter in blocked_by.keys() {
        let (mut chain, mut id) = (Vec::new(), *waiter);
        let head = loop {
            if let Some(head) = heads.get(&id) {
                break *head;
            }
            let Some(next) = blocked_by.get(&id) else {
                break Some(id);
            };
            heads.insert(id, None);
            chain.push(id);
            id = *next;
        };
        heads.extend(chain.into_iter().map(|id| (id, head)));
    }
    heads
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_leads_to_its_head_and_a_circle_to_none() {
        let found = heads(&HashMap::from([(3, 2), (2, 1), (7, 8), (8, 7), (9, 8)]));
        let expected = [(2, Some(1)), (3, Some(1)), (7, None), (8, None), (9, None)];
        assert_eq!(found, HashMap::from(expected));
    }
}
