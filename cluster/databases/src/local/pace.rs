//! The pace of a database says how often it does the work that no client asks for (ADR 388).

use std::time::Duration;

use tidegate_replica::settings::Settings;

use crate::model::name::Id;

/// A database is slow if so many others are resident when it becomes so.
const USUAL_MAX: usize = 64;
pub(super) const SLOW_HEARTBEAT: Duration = Duration::from_secs(4);
const SLOW_CHECKPOINT_IDLE: Duration = Duration::from_secs(15);

/// Commits and their acknowledgements travel at once at either pace.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    Usual,
    Slow,
}

impl Pace {
    pub(super) fn of(id: Id, resident: usize) -> Self {
        match id == Id::CATALOG || resident < USUAL_MAX {
            true => Self::Usual,
            false => Self::Slow,
        }
    }

    /// Returns the settings of a follower, which asks its source for the same interval of heartbeats.
    pub(super) fn settings(self, mut settings: Settings) -> Settings {
        if self == Self::Slow {
            settings.heartbeat_interval = SLOW_HEARTBEAT;
        }
        settings
    }

    /// Returns the time without writes after which the log is checkpointed.
    pub(super) fn checkpoint_idle(self, usual: Duration) -> Duration {
        match self {
            Self::Usual => usual,
            Self::Slow => usual.max(SLOW_CHECKPOINT_IDLE),
        }
    }
}
