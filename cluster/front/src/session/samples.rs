//! What a replica has heard of its primary's position, and when.

use std::time::Instant;

use parking_lot::{Mutex, MutexGuard};

use crate::position::Position;

/// Every write that was acknowledged before `asked` lies at or before `position`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sample {
    pub asked: Instant,
    pub answered: Instant,
    pub position: Position,
}

/// The latest sample that the copy holds, and the earliest that it does not hold yet. The second is not replaced by later
/// ones, which a replica with a steady lag would never reach.
type Pair = (Option<Sample>, Option<Sample>);

/// Those of one database.
#[derive(Default)]
pub(super) struct Samples(Mutex<Pair>);

impl Sample {
    pub(super) fn is_held_at(&self, head: Position) -> bool {
        head.epoch == self.position.epoch && head.seq >= self.position.seq
    }
}

impl Samples {
    /// For a copy that ends here.
    pub(super) fn at(&self, head: Position) -> Pair {
        *self.advance(head)
    }

    pub(super) fn note(&self, sample: Sample, head: Position) {
        self.advance(head).1.get_or_insert(sample);
    }

    fn advance(&self, head: Position) -> MutexGuard<'_, Pair> {
        let mut pair = self.0.lock();
        let passed = pair.1.take_if(|it| it.position <= head);
        let held = pair
            .0
            .into_iter()
            .chain(passed)
            .filter(|it| it.is_held_at(head));
        pair.0 = held.max_by_key(|it| it.asked);
        pair
    }
}
