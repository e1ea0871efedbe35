//! The view is the copy of the catalog that a node keeps in memory.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_engine::Result;
use tidegate_node::mounted::Unavailable;

use super::account::Account;
use super::entry::Entry;
use super::erasure::Erasure;
use super::error::{elsewhere, not_ready, unknown};
use super::map::Map;
use super::name::{Id, Name};
use super::records::{Record, Row, State};

/// The rows that a node acts on.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// Every database.
    pub rows: BTreeMap<Id, Row>,
    /// The shards, and the homes of names.
    pub map: Map,
    /// The id of this node's cluster.
    pub cluster: String,
    pub(crate) accounts: BTreeMap<Name, Account>,
    pub(crate) erasures: BTreeMap<Id, Erasure>,
    pub(crate) by_name: BTreeSet<(Name, Id)>,
    pub(crate) live: BTreeMap<Name, Id>,
    pub(crate) creating: BTreeSet<Id>,
    pub(crate) arriving: BTreeMap<Name, Id>,
    /// The live ones that are to move.
    pub(crate) leaving: BTreeSet<Id>,
    /// By the time of the move.
    pub(crate) moved: BTreeSet<(Option<i64>, Id)>,
    /// A shard's new primary has not looked for signs of a loss yet.
    pub(crate) is_new: bool,
    /// By the time of the drop.
    pub(crate) dropped: BTreeSet<(Option<i64>, Id)>,
    /// A database has, or once had, the name in `mysql.database`. Its clients must never get `default` instead.
    pub(crate) has_alias: bool,
    pub(crate) revision: i64,
    /// The catalog's position.
    pub(crate) position: u64,
    /// The term in which it was read.
    pub(crate) term: Option<u64>,
    /// On the primary: it is acknowledged. The first one of a term serves reads before it is.
    pub(crate) is_settled: bool,
    /// A drop of this one may have been committed.
    pub(crate) barred: Option<Id>,
}

impl View {
    /// The live database of a name.
    pub fn named(&self, name: &Name) -> Option<&Row> {
        self.rows.get(self.live.get(name)?)
    }

    /// The one that is arriving under a name.
    pub fn incoming(&self, name: &Name) -> Option<&Row> {
        self.rows.get(self.arriving.get(name)?)
    }

    /// All that have or had a name.
    pub fn rows_named(&self, name: &Name) -> impl Iterator<Item = &Row> + use<'_> {
        let name = name.clone();
        self.by_name
            .range((name.clone(), Id::CATALOG)..)
            .take_while(move |(other, _)| *other == name)
            .map(|(_, id)| &self.rows[id])
    }

    /// An error on a cluster that has a shard's catalog, but is not that shard.
    pub(crate) fn check_included(&self) -> Result<(), Unavailable> {
        let name = self.map.name();
        match self.map.includes(&self.cluster) {
            true => Ok(()),
            false if self.cluster.is_empty() => Err(not_ready("this node is starting")),
            false if self.map.shards[name].is_removed() => Err(not_ready(format!(
                "shard {name} was removed: use a node of another shard"
            ))),
            false => Err(not_ready(format!(
                "this cluster is a restored or replaced copy of shard {name}; `tidegate shard add {name} PEER_URL --replace` puts it in service"
            ))),
        }
    }

    /// An error while another shard may be the home of names that this one takes for its own.
    pub(crate) fn check_trusted(&self) -> Result<(), Unavailable> {
        self.check_included()?;
        match self.map.is_compared() && !self.is_new {
            true => Ok(()),
            false => Err(not_ready(format!(
                "shard {} is comparing its names with the other shards",
                self.map.name()
            ))),
        }
    }

    /// Why clients may not use a database.
    pub(crate) fn refusal(&self, id: Id) -> Option<Unavailable> {
        if self.admits(id) {
            return None;
        }
        let moves = |row: &&Row| {
            row.travel.to.is_some() || row.state.is_elsewhere() || row.state == State::Incoming
        };
        let dropped = || {
            Unavailable { message: "this database was dropped, or replaced by a restore. Nothing was run; connect again".to_owned(), ..unknown(id) }
        };
        let moved = || {
            self.rows
                .get(&id)
                .filter(moves)
                .map(|row| elsewhere(&row.name))
        };
        Some(
            self.check_trusted()
                .err()
                .or_else(moved)
                .unwrap_or_else(dropped),
        )
    }

    /// This shard may write and expire the archive of a database.
    pub(crate) fn has_archive(&self, id: Id) -> bool {
        id == Id::CATALOG
            || self.check_trusted().is_ok()
                && self
                    .state(id)
                    .is_some_and(|it| !it.is_elsewhere() && it != State::Incoming)
    }

    /// `None` for an unknown one.
    pub fn state(&self, id: Id) -> Option<State> {
        match id {
            Id::CATALOG => Some(State::Live),
            _ => self.rows.get(&id).map(|row| row.state),
        }
    }

    /// Clients may use it.
    pub fn admits(&self, id: Id) -> bool {
        self.state(id) == Some(State::Live)
            && self.barred != Some(id)
            && (id == Id::CATALOG || self.map.is_compared() && self.map.includes(&self.cluster))
    }

    /// Returns whether every copy of a database is to be deleted.
    pub(crate) fn is_erased(&self, id: Id) -> bool {
        self.erasures.contains_key(&id) && !self.state(id).is_some_and(State::has_files)
    }

    /// For messages.
    pub fn label(&self, id: Id) -> String {
        match self.rows.get(&id) {
            Some(row) if row.state == State::Dropped => format!("{} (dropped)", row.name),
            Some(row) => row.name.to_string(),
            None if id == Id::CATALOG => "(catalog)".to_owned(),
            None => id.to_string(),
        }
    }

    /// Enters a committed record.
    pub fn put(&mut self, revision: i64, record: Record) {
        self.revision = revision;
        match record {
            Record::Own(own) => self.map.own = Some(own),
            Record::Shard(shard) => self.map.shards.extend([(shard.name.clone(), shard)]),
            Record::Home(name, home) => self.map.put_home(name, home),
            Record::Database(row) => self.put_row(row),
        }
    }

    /// Adds a committed entry.
    pub(crate) fn enter(&mut self, revision: i64, entry: Entry) {
        self.revision = revision;
        match entry {
            Entry::Account(name, account) => self.accounts.extend([(name, account)]),
            Entry::Erasure(erasure) => self.erasures.extend([(erasure.id, erasure)]),
            Entry::Forgotten(id) => self.remove_row(id),
            Entry::Record(record) => self.put(revision, record),
        }
    }

    fn remove_row(&mut self, id: Id) {
        if let Some(old) = self.rows.remove(&id) {
            for names in [&mut self.live, &mut self.arriving] {
                if names.get(&old.name) == Some(&old.id) {
                    names.remove(&old.name);
                }
            }
            self.leaving.remove(&old.id);
            self.moved.remove(&(old.travel.left_ms, old.id));
            self.creating.remove(&old.id);
            self.dropped.remove(&(old.dropped_ms, old.id));
            self.by_name.remove(&(old.name, id));
        }
    }

    fn put_row(&mut self, row: Row) {
        self.remove_row(row.id);
        match row.state {
            State::Creating => self.creating.extend([row.id]),
            State::Live => self.live.extend([(row.name.clone(), row.id)]),
            State::Dropped => self.dropped.extend([(row.dropped_ms, row.id)]),
            State::Incoming => self.arriving.extend([(row.name.clone(), row.id)]),
            State::Moved => self.moved.extend([(row.travel.left_ms, row.id)]),
            State::Gone | State::Left => {}
        }
        self.leaving.extend(row.travel.to.as_ref().map(|_| row.id));
        self.by_name.insert((row.name.clone(), row.id));
        self.rows.insert(row.id, row);
    }
}
