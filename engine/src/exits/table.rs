//! The table that decides whether rows may leave a node.

/// Why a database is read. These are the columns of the table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// A client's statement, also a forwarded one, a mirror for embedded replicas, or a fork.
    Client,
    /// The change feed.
    Feed,
    /// A replication stream.
    Stream,
    /// The batch by which a peer rejoins or is repaired.
    Rejoin,
    /// All pages, for a peer.
    Snapshot,
    /// The log segments of the archive.
    Archive,
    /// A backup that the node itself writes to the archive.
    Backup,
    /// An on-demand backup.
    Download,
    /// The file of `tidegate backup --file`, which may be the last way to the rows.
    Export,
    /// No row leaves: the node reads its own tables, computes digests, or fills its quarantine.
    Local,
}

/// What may speak against a copy. These are the rows of the table, and several can hold at once.
///
/// A store knows the first four. The others follow from the node's status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Condition {
    /// Another program has changed the file, and this copy does not lead.
    Edited,
    /// Another program has changed the file, and that counts as damage.
    Distrusted,
    /// The last commit may be one that the primary lacks.
    InDoubt,
    /// The copy has other damage, which fails the reads that meet it.
    Damaged,
    /// The file was edited, and it is not known yet whether that counts as damage.
    Unjudged,
    /// The node is a witness, or has not joined a cluster.
    Empty,
    /// The node is starting, or its role is disputed.
    Unplaced,
    /// The node is in the state `io_error`.
    Failed,
    /// The rows differ from the primary's.
    Diverged,
    /// The replica cannot apply a batch, or is taking a snapshot.
    Stalled,
    /// No consistency check has proven the replica's rows.
    Unverified,
    /// The node is not ready, because it may lack recent commits or has no space.
    Behind,
    /// The node is being drained.
    Draining,
}

/// Whether rows leave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ruling {
    /// They do.
    Yes,
    /// They do, with a warning.
    Warn,
    /// Only a follower that lacks no row is served, because its consistency check can verify the file.
    Check,
    /// They do not.
    No,
}

impl Condition {
    /// Looks up one cell of the table.
    #[inline]
    pub fn ruling(self, purpose: Purpose) -> Ruling {
        use Ruling::{Check, No, Warn, Yes};
        #[rustfmt::skip]
        let                     [client, feed, stream, rejoin, snapshot, archive, backup, download, export] = match self {
            Self::Edited     => [Yes,    Yes,  No,     No,     No,       Yes,     Yes,    Yes,      Warn],
            Self::Distrusted => [No,     No,   Check,  No,     No,       No,      No,     No,       No],
            Self::InDoubt    => [No,     No,   No,     No,     No,       No,      No,     No,       Warn],
            Self::Damaged    => [Yes,    Yes,  Yes,    Yes,    No,       Yes,     No,     Yes,      Yes],
            Self::Unjudged   => [No,     No,   No,     No,     No,       No,      No,     No,       Warn],
            Self::Empty      => [No,     No,   No,     No,     No,       No,      No,     No,       No],
            Self::Unplaced   => [Yes,    No,   Yes,    Yes,    Yes,      No,      No,     No,       Warn],
            Self::Failed     => [Yes,    No,   Yes,    Yes,    Yes,      No,      No,     No,       No],
            Self::Diverged   => [No,     No,   Yes,    Yes,    Yes,      No,      No,     No,       Warn],
            Self::Stalled    => [No,     Yes,  Yes,    Yes,    Yes,      No,      No,     No,       Warn],
            Self::Unverified => [No,     No,   Yes,    Yes,    Yes,      Yes,     Yes,    Yes,      Yes],
            Self::Behind     => [Yes,    Yes,  Yes,    Yes,    Yes,      No,      No,     No,       Warn],
            Self::Draining   => [Yes,    Yes,  Yes,    Yes,    Yes,      Yes,     Yes,    No,       Warn],
        };
        match purpose {
            Purpose::Client => client,
            Purpose::Feed => feed,
            Purpose::Stream => stream,
            Purpose::Rejoin => rejoin,
            Purpose::Snapshot => snapshot,
            Purpose::Archive => archive,
            Purpose::Backup => backup,
            Purpose::Download => download,
            Purpose::Export => export,
            Purpose::Local => Yes,
        }
    }

    /// Describes it in words that follow "this node" or a node's name.
    pub fn words(self) -> &'static str {
        match self {
            Self::Edited | Self::Distrusted | Self::Unjudged => {
                "has a database that another program has changed, and its rows are not verified"
            }
            Self::InDoubt => "has crashed, and may hold a last commit that its primary lacks",
            Self::Damaged => "has a damaged database",
            Self::Empty => "has no data",
            Self::Unplaced => "has no settled role",
            Self::Failed => "has a storage failure",
            Self::Diverged => "differs from the primary",
            Self::Stalled => "cannot apply the primary's changes",
            Self::Unverified => "has not verified its rows against the primary yet",
            Self::Behind => "is not ready",
            Self::Draining => "is being drained",
        }
    }
}
