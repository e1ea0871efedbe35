//! What nodes say to each other about named databases: JSON in the one call of the service `Databases`.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_control::control::quorum::MemberId;
use tidegate_replica::previous_release::Supported;

use super::shard_messages::{Call, ShardOrder};
use super::tenant_orders::TenantOrder;
use super::usage_calls::UsageCall;
use crate::model::error::Result;
use crate::model::ledger::{Found, Inspection, Mark, Page, Report, Ruling};
use crate::model::name::{Id, Name};
use crate::model::records::Row;

/// An answer from memory comes within this time.
pub(crate) const ANSWER_MAX: Duration = Duration::from_secs(4);

/// An order may copy a large database. Pings find a primary that is gone.
pub(crate) const ORDER_MAX: Duration = Duration::from_secs(24 * 3600);

/// A file of this size fits into a message in base64. A larger one travels over a stream.
pub(crate) const PARCEL_BYTES_MAX: u64 = 704 << 10;

/// A change of the catalog. Any node takes it, and the primary makes it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Order {
    /// Lets the cluster have named databases.
    Enable,
    /// An empty database, with its size limit.
    Create(Name, Option<u64>),
    /// Ends its sessions and frees its name.
    Drop(Name),
    /// Brings back the database that was last dropped under this name.
    Undrop(Name),
    /// Sets or removes its size limit.
    Limit(Name, Option<u64>),
    /// Turns embedded replicas on or off, or leaves that to `sync.enabled`.
    Sync(Name, Option<bool>),
    /// A copy of a database.
    Fork {
        /// The original.
        from: Name,
        /// The copy.
        name: Name,
        /// A time or position in the archive, as `--at` takes it. Without it, the present state.
        at: Option<String>,
    },
    /// Moves the name to a copy of its database at this time or position.
    Restore(Name, String),
    /// About shards and moves.
    Shards(ShardOrder),
    /// The last step of [`Databases::import`](crate::Databases::import).
    Import {
        /// The new database.
        name: Name,
        /// The file, which the primary has received.
        upload: Id,
        /// Its length.
        bytes: u64,
    },
}

/// An order that was carried out.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Done {
    /// For people.
    pub message: String,
    /// The database as it is now.
    pub database: Option<Row>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Envelope {
    /// The id of the cluster that it is meant for; empty if the caller does not know that.
    pub cluster: String,
    pub question: Question,
    /// Only release 0.5.0 reads this.
    #[serde(skip_deserializing)]
    pub adds_advice: Supported,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Question {
    /// Any node answers whether it still has files of these databases.
    HasRemains(Vec<Id>),
    /// The primary answers which of these databases have an acknowledged erasure.
    Erased(Vec<Id>),
    /// For any node: the [`Page`] of its inventory after this version.
    Inventory(u64),
    /// For any node: named databases may be enabled from now on, by the attempt of this number.
    Enabling(u64),
    /// For any node: that attempt has failed, and enabled nothing.
    NotEnabling(u64),
    /// The same from the primary, as a [`Bulletin`], when there is news or a second has passed.
    Watch {
        term: u64,
        after: u64,
    },
    /// Answered with a [`Receipt`].
    Report {
        term: u64,
        member: MemberId,
        report: Report,
        /// The numbers of the notes of its page.
        notes: BTreeMap<Id, u64>,
    },
    /// Answered with an optional [`Print`].
    Fingerprint(Id),
    /// The answer is an optional [`Parcel`]. Only the primary is asked.
    /// The text is the fingerprint of the replica's keys.
    File(Id, String),
    /// Answered when the database is acknowledged up to this mark.
    Held(Id, Mark),
    /// For any node: the change feeds of these have subscribers.
    FeedsUsed(Vec<Id>),
    /// How far a replica has come with the [`Inspection`] of this number.
    Found(u64, Found),
    /// For the node that writes the archives: a base backup at this mark or later. Answered with its report, or with
    /// none if it is still under way.
    BaseBackup(Id, Option<Mark>),
    /// The revision of the catalog.
    Revision,
    /// The answer describes how far this node is with the new database of this name, or else with a backup.
    Progress(Option<Name>),
    /// Answered with [`Done`].
    Order(Order),
    /// The same for the shard that it concerns.
    Obey(Order),
    /// The primary passes the order on to the home of this name.
    Tenant(Name, Box<TenantOrder>),
    /// The primary carries out the order itself.
    ObeyTenant(Name, Box<TenantOrder>),
    Shards(Call),
    Usage(UsageCall),
    /// A piece of a file to import, in base64, at this offset.
    Upload(Name, Id, u64, String),
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Bulletin {
    pub term: u64,
    pub epoch: u64,
    pub is_proven: bool,
    /// The revision of its catalog, unless its shard is in doubt.
    pub trusted_at: Option<i64>,
    /// Those that the replica has yet to begin.
    pub inspections: Vec<Inspection>,
    pub page: Page,
    /// Only release 0.5.0 reads this.
    #[serde(skip_deserializing)]
    pub may_abstain: Supported,
    /// Only release 0.5.0 reads this.
    #[serde(skip_deserializing)]
    pub sends_files: Supported,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Receipt {
    /// Of the replica's inventory, as the primary has it.
    pub version: u64,
    /// Writes wait for it, and could go on without it.
    pub could_leave: bool,
    #[serde(default)]
    pub ruling: Ruling,
}

/// The fingerprint of a database.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Print {
    pub mark: Option<Mark>,
    pub rows: u64,
    pub digest: String,
}

/// A whole database.
#[derive(Serialize, Deserialize)]
pub(crate) struct Parcel {
    pub print: Print,
    /// This is the xxh3-128 of the pages, in little-endian order.
    pub hash: [u8; 16],
    /// The pages are in base64.
    pub pages: String,
}

/// An answer, or an error's code, message and whether to try again.
pub(crate) type Reply<T> = Result<T, (String, String, bool)>;

pub(crate) fn encode(answer: impl Serialize) -> Vec<u8> {
    to_json(&Reply::Ok(answer))
}

pub(crate) fn to_json(reply: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(reply).expect("replies have no keys but texts")
}

pub(crate) fn done(row: Row, what: &str) -> Done {
    Done {
        message: format!("database `{}` {what}", row.name),
        database: Some(row),
    }
}
