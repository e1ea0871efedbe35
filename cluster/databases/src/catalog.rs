//! The catalog: a hidden database with a row for each named one, and its copy in memory.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tidegate_engine::adapter::Reads;
use tidegate_engine::snapshot::restored;
use tidegate_engine::tenant::Tenant;
use tidegate_engine::{Engine, Error, Options, Params, Result, Value};
use tidegate_node::blocking::blocking;
use tidegate_replica::ids::ClusterId;

use crate::files::Files;
use crate::name::{Id, Name};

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
    /// When it first became live, in milliseconds since 1970.
    pub created_ms: Option<i64>,
    /// When it ceased to be.
    pub dropped_ms: Option<i64>,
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
}

/// The rows that a node acts on.
#[derive(Debug, Default)]
pub(crate) struct View {
    pub rows: HashMap<Id, Row>,
    pub live: BTreeMap<Name, Id>,
    pub creating: BTreeSet<Id>,
    /// By the time of the drop.
    pub dropped: BTreeSet<(Option<i64>, Id)>,
    /// A database has, or once had, the name in `mysql.database`. Its clients must never get `default` instead.
    pub has_alias: bool,
    pub revision: i64,
    /// The catalog's position.
    pub position: u64,
    /// The term in which it was read.
    pub term: Option<u64>,
    /// On the primary: it is acknowledged. The first one of a term serves reads before it is.
    pub is_settled: bool,
    /// A drop of this one may have been committed.
    pub barred: Option<Id>,
}

impl View {
    pub fn named(&self, name: &Name) -> Option<&Row> {
        self.rows.get(self.live.get(name)?)
    }

    pub fn state(&self, id: Id) -> Option<State> {
        match id {
            Id::CATALOG => Some(State::Live),
            _ => self.rows.get(&id).map(|row| row.state),
        }
    }

    /// Clients may use it.
    pub fn admits(&self, id: Id) -> bool {
        self.state(id) == Some(State::Live) && self.barred != Some(id)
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

    pub fn put(&mut self, revision: i64, row: Row) {
        if let Some(old) = self.rows.remove(&row.id) {
            if self.live.get(&old.name) == Some(&old.id) {
                self.live.remove(&old.name);
            }
            self.creating.remove(&old.id);
            self.dropped.remove(&(old.dropped_ms, old.id));
        }
        match row.state {
            State::Creating => self.creating.extend([row.id]),
            State::Live => self.live.extend([(row.name.clone(), row.id)]),
            State::Dropped => self.dropped.extend([(row.dropped_ms, row.id)]),
            State::Gone => {}
        }
        self.revision = revision;
        self.rows.insert(row.id, row);
    }
}

/// The rows after a revision, in their order.
pub fn read(source: &mut impl Reads, after: i64) -> Result<Vec<(i64, Row)>> {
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
pub(crate) async fn write(engine: &Arc<Engine>, after: i64, rows: &[Row]) -> Result<()> {
    let values = |(revision, row): (i64, &Row)| -> [Value; 3] {
        [
            revision.into(),
            row.id.to_string().into(),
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
pub async fn found(data_dir: &Path, rows: &[Row]) -> Result<()> {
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
