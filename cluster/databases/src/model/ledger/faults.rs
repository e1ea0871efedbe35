//! Damage and edits are entered as faults.
//!
//! Earlier releases read only three kinds of fault, so damage is one of those with a prefix. It is `Stalled` while the
//! copy has its whole history, and `Missing` otherwise.

use tidegate_engine::damage::{Damage, Kind};

use super::inventory::{DAMAGED, Entry, Fault, Mark};

const ABSENT: &str = "this node has no copy of it";

/// The fault of a live database that was never here.
pub(crate) fn absent() -> Fault {
    Fault::Missing(ABSENT.to_owned())
}

impl Fault {
    pub(crate) fn is_damage(&self) -> bool {
        self.text().starts_with(DAMAGED)
    }

    pub(crate) fn is_absence(&self) -> bool {
        self.text() == ABSENT
    }

    /// The copy cannot go on, and no checksum tells why.
    pub fn is_stall(&self) -> bool {
        matches!(self, Self::Stalled(_)) && !self.is_damage()
    }

    /// A primary serves the intact pages of such a copy.
    pub(crate) fn is_partial(&self) -> bool {
        matches!(self, Self::Stalled(_)) && self.is_damage()
    }
}

impl Entry {
    /// Returns its mark, if a primary may serve this copy.
    pub fn head(&self) -> Option<Mark> {
        self.mark
            .filter(|_| self.fault.as_ref().is_none_or(Fault::is_partial))
    }

    /// Returns its mark, if this copy has never confirmed more than that.
    pub(super) fn bound(&self) -> Option<Mark> {
        self.mark
            .filter(|_| !matches!(self.fault, Some(Fault::Missing(_))))
    }

    /// Brings the fault into line with the engine's record. Damaged pages do not hide a worse fault.
    pub(crate) fn set_damage(&mut self, damage: Option<&Damage>) {
        match damage {
            None => drop(self.fault.take_if(|it| it.is_damage())),
            Some(it)
                if self.mark.is_none() || matches!(it.kind, Kind::Edited | Kind::LostCommits) =>
            {
                self.fault = Some(Fault::Missing(format!("{DAMAGED}{it}")));
            }
            Some(it) if self.head().is_some() => {
                self.fault = Some(Fault::Stalled(format!("{DAMAGED}{it}")))
            }
            Some(_) => {}
        }
    }
}
