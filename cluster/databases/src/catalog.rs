//! The catalog: a hidden database with a row for each named one, and its copy in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tidegate_engine::adapter::Reads;
use tidegate_engine::snapshot::restored;
use tidegate_engine::tenant::Tenant;
use tidegate_engine::{Engine, Error, Options, Params, Result, Value};
use tidegate_node::blocking::blocking;
use tidegate_node::mounted::Unavailable;
use tidegate_replica::ids::ClusterId;

use crate::error::{elsewhere, not_ready, unknown};
use crate::files::Files;
use crate::name::{Id, Name};
use crate::shards::map::{Home, Map, Own, Shard};
use crate::shards::travel::Travel;

/// A changed row gets the next revision, so a node reads only what is new.
const TABLE: &str = "CREATE TABLE databases (revision INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, entry TEXT NOT NULL)";

/// Rows of one statement.
pub(crate) const ROWS_MAX: usize = 200;

/// One database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// Its id.
    pub id: Id,
    /// Unique among those that are live.
    pub name: Name,
    /// Where it is in its life.
    pub state: State,
    /// In bytes.
    pub size_limit: Option<u64>,
    /// Whether embedded replicas are served. `None` leaves that to `sync.enabled`.
    pub sync: Option<bool>,
    /// When it first became live, in milliseconds since 1970.
    pub created_ms: Option<i64>,
    /// When it ceased to be.
    pub dropped_ms: Option<i64>,
    /// Its moves between shards.
    #[serde(default, skip_serializing_if = "Travel::is_empty")]
    pub travel: Travel,
}

/// Any row of the catalog's table.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// Which shard this is.
    Own(Own),
    /// A shard.
    Shard(Shard),
    /// The shard of a name.
    Home(Name, Home),
    /// A database.
    #[serde(untagged)]
    Database(Row),
}

/// The life of a database.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// Its files are being made and copied.
    Creating,
    /// Clients use it.
    Live,
    /// Its files are kept and replicated, so it can be brought back.
    Dropped,
    /// Its files may be deleted.
    Gone,
    /// Another shard has handed it over, and it is being opened here.
    Incoming,
    /// Another shard has it. Its files are kept as they were, so it can be reclaimed.
    Moved,
    /// Another shard has or had it, with its archive. Its files may be deleted.
    Left,
}

impl State {
    /// False once they may be deleted.
    pub fn has_files(self) -> bool {
        !matches!(self, Self::Gone | Self::Left)
    }

    /// Its archive is another shard's to write and to expire.
    pub fn is_elsewhere(self) -> bool {
        matches!(self, Self::Moved | Self::Left)
    }
}

impl Row {
    /// The same, to be moved to this shard or to none.
    #[must_use]
    pub fn bound_for(&self, to: Option<Name>) -> Self {
        Self {
            travel: Travel {
                to,
                ..self.travel.clone()
            },
            ..self.clone()
        }
    }
}

impl From<Row> for Record {
    fn from(row: Row) -> Self {
        Self::Database(row)
    }
}

impl Record {
    /// The database, if it is one.
    pub fn row(&self) -> Option<&Row> {
        match self {
            Self::Database(row) => Some(row),
            _ => None,
        }
    }

    /// It replaces the record with this key.
    fn key(&self) -> String {
        match self {
            Self::Own(_) => "own".to_owned(),
            Self::Shard(shard) => format!("shard {}", shard.name),
            Self::Home(name, _) => format!("name {name}"),
            Self::Database(row) => row.id.to_string(),
        }
    }
}

/// The rows that a node acts on.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// Every database.
    pub rows: BTreeMap<Id, Row>,
    /// The shards, and the homes of names.
    pub map: Map,
    /// The id of this node's cluster.
    pub cluster: String,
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

    fn put_row(&mut self, row: Row) {
        if let Some(old) = self.rows.remove(&row.id) {
            for names in [&mut self.live, &mut self.arriving] {
                if names.get(&old.name) == Some(&old.id) {
                    names.remove(&old.name);
                }
            }
            self.leaving.remove(&old.id);
            self.moved.remove(&(old.travel.left_ms, old.id));
            self.creating.remove(&old.id);
            self.dropped.remove(&(old.dropped_ms, old.id));
        }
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

/// The rows after a revision, in their order.
pub fn read(source: &mut impl Reads, after: i64) -> Result<Vec<(i64, Record)>> {
    let mut rows = Vec::new();
    source.read(
        "SELECT revision, entry FROM databases WHERE revision > ? ORDER BY revision",
        &[after.into()],
        |row| {
            let entry = serde_json::from_str(row.text(1)?)
                .map_err(|error| Error::Format(format!("a row of the catalog: {error}")))?;
            rows.push((row.integer(0)?, entry));
            Ok(())
        },
    )?;
    Ok(rows)
}

/// Writes rows in one transaction, under the revisions after this one.
pub(crate) async fn write(engine: &Arc<Engine>, after: i64, rows: &[Record]) -> Result<()> {
    let values = |(revision, row): (i64, &Record)| -> [Value; 3] {
        [
            revision.into(),
            row.key().into(),
            serde_json::json!(row).to_string().into(),
        ]
    };
    let params = Params {
        positional: (after + 1..).zip(rows).flat_map(values).collect(),
        ..Params::default()
    };
    let sql = format!(
        "INSERT OR REPLACE INTO databases VALUES {}",
        vec!["(?, ?, ?)"; rows.len()].join(", ")
    );
    engine
        .session()
        .execute(&sql, params, false)
        .await
        .map(drop)
}

/// Makes the catalog of a data directory that has none. It belongs to the cluster that first opens it.
pub async fn found(data_dir: &Path, rows: &[Record]) -> Result<()> {
    let files = Files::of(data_dir);
    let tenant = Arc::new(Tenant::new(ClusterId::random()?, data_dir.to_owned()));
    let staged = files.stage(Id::CATALOG)?;
    let options = Options::new(staged.dir());
    let engine = blocking(move || {
        let engine = Engine::open_for(options, Some(tenant))?;
        engine.start_primary("catalog", "a new catalog")?;
        Ok(engine)
    })
    .await?;
    engine
        .session()
        .execute(TABLE, Params::default(), false)
        .await?;
    for (after, rows) in (0..).step_by(ROWS_MAX).zip(rows.chunks(ROWS_MAX)) {
        write(&engine, after, rows).await?;
    }
    blocking(move || {
        drop(engine);
        restored::begin_anew(staged.dir())?;
        staged.install()
    })
    .await
}
