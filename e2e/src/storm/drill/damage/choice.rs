//! What a seed damages, when, and who meets the damage first.

use std::fmt;

use crate::lab::{Harm, Part};
use crate::storm::drill::Drill;
use crate::storm::drill::canaries::Database;
use crate::storm::drill::plan::Offer;

pub(super) struct Choice {
    pub harm: Harm,
    pub part: Part,
    pub database: Database,
    pub moment: Moment,
    pub meeting: Meeting,
    pub hits_primary: bool,
    pub has_second_fault: bool,
}

/// The state of the node when its file is damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Moment {
    Running,
    Stopped,
    Killed,
}

/// A way in which damage could spread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Meeting {
    Query,
    Update,
    Feed,
    Sync,
    Converge,
    Repair,
    /// The damaged node is to become the primary.
    Switchover,
    Compact,
    Base,
}

impl Drill {
    pub(super) fn choose_damage(&mut self) -> Choice {
        let shape = self.site.shape;
        let named = u64::from(shape.has_databases && !shape.has_shards);
        let database = self.owed(
            "database",
            &[
                (Database::Default, 4),
                (Database::Named, 4 * named),
                (Database::Catalog, 2 * named),
            ],
        );
        let mirrored = u64::from(shape.syncs && database != Database::Catalog);
        let part = self.owed(
            "part",
            &[
                (Part::Table, 7),
                (Part::Index, 4),
                (Part::Log, 5),
                (Part::Sums, 2),
                (Part::Mirror, 2 * mirrored),
            ],
        );
        let harm = self.owed(
            "harm",
            &[
                (Harm::Bit, 5),
                (
                    Harm::Bits,
                    8 * u64::from(matches!(part, Part::Table | Part::Index)),
                ),
                (Harm::Zeroed, 3),
                (Harm::Misplaced, 2),
                (Harm::LostWrite, 3),
                (Harm::Short, 2),
                (Harm::Eio, 2),
            ],
        );
        // A start deletes the mirrors, and a stop empties the log.
        let lasts = u64::from(harm != Harm::Eio && part != Part::Mirror);
        let moment = self.owed(
            "node",
            &[
                (Moment::Running, 3),
                (Moment::Stopped, lasts * u64::from(part != Part::Log)),
                (Moment::Killed, lasts * (1 + u64::from(part == Part::Log))),
            ],
        );
        let second_fault_percent = match database {
            _ if !shape.is_managed() => 0,
            _ if shape.dense.is_none() => 50,
            Database::Named => 20,
            _ => 0,
        };
        Choice {
            harm,
            part,
            database,
            moment,
            meeting: self.choose_meeting(database, part),
            hits_primary: self.rng.percent(50) || part == Part::Mirror,
            has_second_fault: self.rng.percent(second_fault_percent),
        }
    }

    /// Several rows of a node that is down change, so that the file is well-formed and its seal differs, as after an edit.
    pub(super) fn choose_damaged_pages(&mut self) -> Choice {
        let any = self.choose_damage();
        Choice {
            harm: Harm::Bits,
            part: Part::Table,
            moment: self.weighted(&[(Moment::Stopped, 2), (Moment::Killed, 1)]),
            ..any
        }
    }

    fn choose_meeting(&mut self, database: Database, part: Part) -> Meeting {
        if part == Part::Mirror {
            return Meeting::Sync;
        }
        let shape = self.site.shape;
        let offered = u64::from(shape.offer >= Offer::Changes);
        let has_rows = offered * u64::from(database != Database::Catalog);
        self.owed(
            "met by",
            &[
                (Meeting::Query, 2),
                (Meeting::Switchover, u64::from(shape.is_managed())),
                (Meeting::Update, 3),
                (Meeting::Feed, 2 * offered),
                (Meeting::Sync, has_rows * u64::from(shape.syncs)),
                (Meeting::Converge, u64::from(shape.nodes > 1)),
                (Meeting::Repair, u64::from(shape.nodes > 1)),
                (Meeting::Compact, has_rows),
                (Meeting::Base, 6 * has_rows * u64::from(shape.has_archive)),
            ],
        )
    }
}

impl Choice {
    /// The lines of the report in which this damage counts.
    pub fn circumstances(&self, role: &str) -> [String; 7] {
        [
            format!("harm: {:?}", self.harm),
            format!("part: {:?}", self.part),
            format!("database: {:?}", self.database),
            format!("node: {:?}", self.moment),
            format!("met by: {:?}", self.meeting),
            format!("role: {role}"),
            format!("second fault: {}", self.has_second_fault),
        ]
    }
}

impl fmt::Display for Choice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?} in {:?} of {:?} ({:?}, then {:?})",
            self.harm, self.part, self.database, self.moment, self.meeting
        )
    }
}
