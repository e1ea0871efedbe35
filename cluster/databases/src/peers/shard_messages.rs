//! What nodes say to each other about shards.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::parcels::FileCall;
use crate::model::account::Account;
use crate::model::ledger::Mark;
use crate::model::load::Load;
use crate::model::map::{Home, Shard};
use crate::model::name::{Id, Name};
use crate::model::rules::{Deed, Sender};

/// An operator's order about shards. Each may be repeated.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum ShardOrder {
    /// Makes the empty cluster at this peer address a shard.
    Add(Name, String),
    /// Puts the restored or empty cluster at this peer address in the place of a shard that is lost.
    Replace(Name, String),
    /// Removes an empty shard.
    Remove {
        /// The shard.
        shard: Name,
        /// Also if it does not answer, or keeps dropped databases.
        accepts_loss: bool,
    },
    /// Begins to move all databases off a shard, which takes no new ones.
    Drain(Name),
    /// Ends that.
    Reopen(Name),
    /// Creates an empty database on a chosen shard.
    Create {
        /// The database.
        name: Name,
        /// In bytes.
        size_limit: Option<u64>,
        /// The shard.
        shard: Name,
    },
    /// Takes an unused name to the shard with the most free space.
    Place(Name),
    /// Begins to move a database to a shard.
    Move(Name, Name),
    /// Ends a move that has not reached its commit point.
    Cancel(Name),
    /// Takes a database back from a shard that is lost, without what was written there.
    Reclaim(Name),
}

/// For a shard's primary, but where noted.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Call {
    /// Answered if it leads. Release 0.5.0 also asks it under the other name.
    #[serde(alias = "ReadsEntries")]
    Leads,
    /// For any node: an [`Applicant`].
    Introduce,
    /// It is this one of these shards from now on. True if it takes another cluster's place.
    Join(Name, Vec<Shard>, bool),
    /// It leaves, if it is empty. True if dropped databases do not count.
    Retire(bool),
    /// Answered in kind, once the news in it are acknowledged.
    Greet(Greeting),
    /// A [`Capacity`].
    Capacity,
    /// A page of its list of databases, after this id.
    List(Option<Id>),
    /// Its rows of that list for one name.
    Named(Name),
    /// A [`Located`].
    Locate(Name),
    /// Passes an unused name to this shard.
    Cede(Name, Name),
    /// Answered when the deed is recorded, and its database is live.
    Deliver(Sender, Box<Deed>),
    /// Delivers a deed with the name's account.
    DeliverAccount(Sender, Box<Deed>, Account),
    /// The home of a name answers with its keyring.
    Keyring(Name),
    /// A shard answers with its accounts of these names, without tokens.
    Restrictions(Vec<Name>),
    /// A page of deeds for this reader, after this name.
    Deeds(Name, Option<Name>),
    /// Its record of one name's home, unless it is reclaiming a database.
    Home(Name),
    /// True if it has yet to tell this shard of a name.
    Owes(Name),
    /// Has its nodes copy a database. Answered with the least advanced [`Intake`].
    Receive(Offer),
    /// For any node: the same for itself.
    TakeIn(Offer),
    /// For any node: makes its copy the database's.
    Install(Id, Mark),
    /// For any node: deletes its copy.
    Discard(Id),
    /// For any node: new requests for a database wait, or go on again.
    Pause(Id, bool),
    /// Begins to move each of these databases to its shard.
    Aim(Vec<(Id, Name)>),
    /// For any node: a call that passes files.
    Files(FileCall),
}

/// A cluster that is to become a shard.
#[derive(Serialize, Deserialize)]
pub(crate) struct Applicant {
    pub cluster: String,
    pub cluster_name: String,
    pub nodes: Vec<(String, String)>,
    pub backup_to: Option<String>,
    pub mysql_database: String,
    pub has_tokens: bool,
    pub is_empty: bool,
    /// Its name as a shard, if it has one.
    pub shard: Option<Name>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Greeting {
    pub sender: Sender,
    pub shards: Vec<Shard>,
    /// The incarnation and revision that the sender has last heard of the receiver.
    pub heard: Option<(u64, i64)>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Located {
    pub home: Home,
    /// The shard that answers has a database of the name, which may still be arriving.
    pub exists: bool,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Offer {
    pub id: Id,
    /// The peer address of the source's primary.
    pub url: String,
    /// Where its history ends, once it is fenced.
    pub end: Option<Mark>,
    /// Its change feed has had subscribers lately.
    pub has_feed: bool,
}

/// One node's copy of a database that is offered. One that is further sorts higher.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Intake {
    /// It is proven equal, and has the end that was named.
    pub is_complete: bool,
    pub is_proven: bool,
    pub position: u64,
    /// For people.
    pub detail: String,
}

/// What a shard's primary says of its room.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Capacity {
    /// Its name.
    pub primary: String,
    /// Live ones, and those that are on their way.
    pub databases: usize,
    /// Its `databases.max`.
    pub databases_max: usize,
    /// Of those, the ones that are to leave, and names whose new home has not confirmed them.
    pub leaving: usize,
    /// Of the files of all named databases.
    pub bytes: u64,
    /// Of all named databases.
    pub load: Load,
    /// It, and the replicas that it knows to be ready.
    pub ready_nodes: usize,
    /// On its disk.
    pub free_bytes: u64,
    /// Why it serves no named database.
    pub problem: Option<String>,
}

/// How far a move is, on the primary that works on it.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "MoveProgress")]
pub struct Progress {
    /// What it is doing, for people.
    pub step: String,
    /// Why the last attempt failed. It is repeated.
    pub problem: Option<String>,
}
