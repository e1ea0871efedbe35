//! Shards pass files to each other with these messages: the copy for a fork, and the quarantine of a moved database.

use serde::{Deserialize, Serialize};

use crate::model::name::{Id, Name};

/// Any node answers these calls.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum FileCall {
    /// An answer shows that the node knows these calls.
    Probe,
    /// The primary copies a database, as of now or of this time, and answers with a [`Loan`].
    Lend(Name, Option<String>),
    /// The loan is no longer needed.
    Release(Id),
    /// The answer is the piece of a file that begins at this offset, in base64.
    Read(Shelf, String, u64),
    /// The node fetches these files into the quarantine of its database, and answers when they are durable.
    Collect(Id, Parcel),
}

/// A directory that another shard may read.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Shelf {
    Loan(Id),
    Quarantine(Id),
}

/// The files of a shelf, and the node that has them.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Parcel {
    pub cluster: String,
    pub url: String,
    pub files: Vec<Packed>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Packed {
    pub name: String,
    pub bytes: u64,
    pub digest: String,
}

/// A closed and proven copy of a database, of which another shard makes a fork.
#[derive(Serialize, Deserialize)]
pub(crate) struct Loan {
    pub id: Id,
    pub parcel: Parcel,
    pub size_limit: Option<u64>,
    /// The end of the message for the operator.
    pub what: String,
}
