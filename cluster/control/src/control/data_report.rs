//! What a runtime worker tells the control thread about the databases.

use super::floor::Floor;
use super::preference::Candidacy;

/// The state of the databases at one moment.
#[derive(Default)]
pub(super) struct Report {
    pub candidacy: Candidacy,
    /// The epoch in which this member led. The fields below hold only for that one.
    pub epoch: Option<u64>,
    pub floor: Option<Floor>,
    pub cannot_write: Option<String>,
}
