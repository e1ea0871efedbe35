//! The roles that a token can grant.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use tidegate_engine::Rights;

/// Each role includes the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Reads rows and the cluster's status
    Read,
    /// Also changes rows
    Write,
    /// Also changes the schema
    Schema,
    /// Also runs admin commands
    Admin,
}

impl Role {
    /// The word for it, as commands take it.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Admin => "admin",
            role => role.rights().as_str(),
        }
    }

    /// What its statements may do.
    pub fn rights(self) -> Rights {
        match self {
            Self::Read => Rights::Read,
            Self::Write => Rights::Write,
            Self::Schema | Self::Admin => Rights::Schema,
        }
    }
}
