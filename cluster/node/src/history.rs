//! The history as people and programs read it: epochs, who opened each, when and why.

use tidegate_engine::exits::Purpose;
use tidegate_engine::log::openings;
use tidegate_engine::snapshot::quarantine;
use tidegate_engine::{Engine, Opening, Seq};

use crate::bodies::admin::{Epoch, EpochRecord, History, QuarantineFile};
use crate::status::NodeStatus;

/// What one node can tell of the past.
#[derive(Debug, Clone)]
pub struct Past {
    /// The openings it has seen.
    pub openings: Vec<Opening>,
    /// What it alone held.
    pub quarantine: Vec<quarantine::Quarantined>,
}

/// The past of an open database. Blocks for a few rows and files.
pub fn read(engine: &Engine) -> Result<Past, tidegate_engine::Error> {
    Ok(Past {
        openings: openings_of(engine)?,
        quarantine: quarantine::list(engine.store().dir())?,
    })
}

/// The last position of an epoch, once a later one has begun. Blocks for a few rows.
pub fn end_of(engine: &Engine, epoch: u64) -> Result<Option<Seq>, tidegate_engine::Error> {
    let openings = openings_of(engine)?;
    let later = openings.iter().find(|opening| opening.epoch > epoch);
    Ok(later.map(|opening| Seq::new(opening.first_seq.get() - 1)))
}

fn openings_of(engine: &Engine) -> Result<Vec<Opening>, tidegate_engine::Error> {
    let _pass = engine.store().gate().enter();
    let mut connection = engine.store().reader_for(Purpose::Local)?;
    let openings = openings::openings(&mut connection)?;
    connection.close()?;
    Ok(openings)
}

/// Openings by epoch, oldest first.
pub fn epochs(openings: &[Opening]) -> Vec<Epoch> {
    let mut epochs: Vec<Epoch> = Vec::new();
    for opening in openings {
        match epochs.last_mut().filter(|last| last.epoch == opening.epoch) {
            Some(last) => last.starts += 1,
            None => epochs.push(Epoch {
                epoch: opening.epoch,
                node: opening.node.clone(),
                first_seq: opening.first_seq.get(),
                opened_ms: opening.opened_ms,
                why: opening.why.clone(),
                starts: 1,
            }),
        }
    }
    epochs
}

/// The answer of `GET /admin/v1/history`.
pub fn body(status: &NodeStatus, past: &Past) -> History {
    let file = |file: &quarantine::Quarantined| QuarantineFile {
        file: file.path.display().to_string(),
        transactions: file.counts.transactions,
        statements: file.counts.statements,
        rows: file.counts.rows,
        deleted: file.counts.deleted,
    };
    let each = |opening: &Opening| EpochRecord {
        epoch: opening.epoch,
        nonce: hex::encode(opening.nonce),
        first_seq: opening.first_seq.get(),
        node: opening.node.clone(),
        opened_ms: opening.opened_ms,
        why: opening.why.clone(),
    };
    History {
        cluster_id: status.cluster_id.clone(),
        node: status.node.clone(),
        role: status.role,
        epochs: epochs(&past.openings),
        openings: past.openings.iter().map(each).collect(),
        quarantine: past.quarantine.iter().map(file).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn starts_are_counted_within_their_epoch() {
        let opening = |epoch, first, node: &str, why: &str| Opening {
            epoch,
            nonce: [1; 16],
            first_seq: Seq::new(first),
            node: node.to_owned(),
            opened_ms: 5,
            why: why.to_owned(),
        };
        let openings = [
            opening(1, 1, "n1", "start"),
            opening(1, 9, "n1", "start"),
            opening(2, 12, "n2", "promotion; no known loss"),
        ];
        let epochs = epochs(&openings);
        let told: Vec<_> = epochs
            .iter()
            .map(|e| (e.epoch, e.first_seq, e.node.as_str(), e.starts))
            .collect();
        assert_eq!(told, [(1, 1, "n1", 2), (2, 12, "n2", 1)]);
        assert_eq!(epochs[1].why, "promotion; no known loss");
    }
}
