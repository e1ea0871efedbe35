//! The rows of one table in the schema table, which has no index.
//!
//! The engine's memory tells how many there are. They are sought where they were found last, and then from the end, where
//! new ones are, until all are there. Each row is read anew, so an outdated place, or that of another database, costs only time.

use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

use parking_lot::Mutex;

use crate::adapter::{Connection, Reads, Row};
use crate::ddl::fold;
use crate::error::Result;
use crate::names;
use crate::value::Value;

/// Tables whose places are remembered; then all are forgotten.
const TABLES_MAX: usize = 16_384;
const SELECT: &str = "SELECT type, name, tbl_name, rootpage, sql, rowid FROM sqlite_schema";

/// Row ids, by the folded name of the table.
static PLACES: LazyLock<Mutex<HashMap<String, Vec<i64>>>> = LazyLock::new(Mutex::default);

impl Connection {
    /// The rows of a table, its indexes and its triggers, in order.
    pub(crate) fn schema_rows(&mut self, table: &str) -> Result<Vec<Vec<Value>>> {
        let count = self.schema_row_count(table);
        find(self, table, count)
    }
}

/// The same for a caller that may know their number.
pub(crate) fn find(
    source: &mut impl Reads,
    table: &str,
    count: Option<usize>,
) -> Result<Vec<Vec<Value>>> {
    let (mut found, key) = (BTreeMap::new(), fold(table));
    let take = |found: &mut BTreeMap<i64, Vec<Value>>, row: &Row<'_>| {
        if names::same(row.text(2)?, table) {
            found.insert(row.integer(5)?, row.to_values()?);
        }
        Ok(())
    };
    let Some(count) = count else {
        source.read(SELECT, &[], |row| take(&mut found, row))?;
        return Ok(found.into_values().collect());
    };
    let places = PLACES.lock().get(&key).cloned().unwrap_or_default();
    let runs = places.chunk_by(|one, next| one + 1 == *next);
    let mut runs = runs.map(|run| (run[run.len() - 1], run.len() as i64));
    let (mut last, mut rows) = (i64::MAX, count as i64);
    // One text for both ways: after a schema statement each is compiled anew.
    let sql = format!("{SELECT} WHERE rowid <= ? ORDER BY rowid DESC LIMIT ?");
    while found.len() < count {
        let (run, mut reached) = (runs.next(), None);
        let (from, limit) = run.unwrap_or((last, rows));
        source.read(&sql, &[from.into(), limit.into()], |row| {
            reached = Some(row.integer(5)?);
            take(&mut found, row)
        })?;
        match (run, reached) {
            (Some(_), _) => {}
            (None, Some(place)) => (last, rows) = (place.saturating_sub(1), rows.saturating_mul(8)),
            (None, None) => break,
        }
    }
    let mut all = PLACES.lock();
    if all.len() >= TABLES_MAX {
        all.clear();
    }
    all.insert(key, found.keys().copied().collect());
    Ok(found.into_values().collect())
}
