//! An entry is any row of the catalog's table (ADR 385).

use serde::{Deserialize, Serialize};

use super::account::Account;
use super::erasure::Erasure;
use super::name::{Id, Name};
use super::records::{Record, Row};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Entry {
    Account(Name, Account),
    Erasure(Erasure),
    /// This replaces the row of a database, so that a reader of new revisions sees the deletion.
    Forgotten(Id),
    #[serde(untagged)]
    Record(Record),
}

impl From<Record> for Entry {
    fn from(record: Record) -> Self {
        Self::Record(record)
    }
}

impl From<Row> for Entry {
    fn from(row: Row) -> Self {
        Self::Record(row.into())
    }
}

impl Entry {
    pub(crate) fn record(&self) -> Option<&Record> {
        match self {
            Self::Record(record) => Some(record),
            _ => None,
        }
    }

    pub(crate) fn into_record(self) -> Option<Record> {
        match self {
            Self::Record(record) => Some(record),
            _ => None,
        }
    }

    pub(crate) fn row(&self) -> Option<&Row> {
        self.record()?.row()
    }

    /// Returns the database whose row this entry writes or deletes.
    pub(crate) fn database(&self) -> Option<Id> {
        match self {
            Self::Forgotten(id) => Some(*id),
            _ => self.row().map(|row| row.id),
        }
    }

    /// An entry replaces the one with the same key.
    pub(crate) fn key(&self) -> String {
        match self {
            Self::Account(name, _) => format!("account {name}"),
            Self::Erasure(erasure) => format!("erasure {}", erasure.id),
            Self::Forgotten(id) => id.to_string(),
            Self::Record(record) => record.key(),
        }
    }
}
