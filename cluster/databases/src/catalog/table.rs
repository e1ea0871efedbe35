//! The catalog is stored as one table in a hidden database.

use std::path::Path;
use std::sync::Arc;

use tidegate_engine::adapter::Reads;
use tidegate_engine::snapshot::restored;
use tidegate_engine::tenant::Tenant;
use tidegate_engine::{Engine, Error, Options, Params, Result, Value};
use tidegate_node::blocking::blocking;
use tidegate_replica::ids::ClusterId;

use crate::host::files::Files;
use crate::model::entry::Entry;
use crate::model::name::Id;
use crate::model::records::{ROWS_MAX, Record};

/// A changed row gets the next revision, so a node reads only what is new.
const TABLE: &str = "CREATE TABLE databases (revision INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, entry TEXT NOT NULL)";

/// Returns all entries after a revision, in their order.
pub(crate) fn read_entries(source: &mut impl Reads, after: i64) -> Result<Vec<(i64, Entry)>> {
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
pub(crate) async fn write(engine: &Arc<Engine>, after: i64, rows: &[Entry]) -> Result<()> {
    let values = |(revision, row): (i64, &Entry)| -> [Value; 3] {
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
    let entries = Vec::from_iter(rows.iter().cloned().map(Entry::from));
    found_entries(data_dir, &entries).await
}

/// Makes a catalog as [`found`] does, from any entries.
pub(crate) async fn found_entries(data_dir: &Path, rows: &[Entry]) -> Result<()> {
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
