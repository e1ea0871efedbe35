//! What the change log does not name: the counters of AUTOINCREMENT, `user_version` and `application_id`.

use std::collections::BTreeMap;

use rusqlite::Connection;
use tidegate_engine::Result;
use tidegate_engine::ddl::fold;

use super::rows::{Copying, Rows};
use super::sqlite::failed;

/// Writes only what differs, so that no other page is sent.
pub(super) fn copy(copying: &mut Copying<'_, '_>, tables: &BTreeMap<String, Rows>) -> Result<()> {
    let ((sequences, header), to) = (copying.from.counters()?, copying.to);
    for (name, wanted) in [
        ("user_version", header.user_version),
        ("application_id", header.application_id),
    ] {
        if to
            .pragma_query_value(None, name, |row| row.get::<_, i64>(0))
            .map_err(failed)?
            != wanted
        {
            to.pragma_update(None, name, wanted).map_err(failed)?;
        }
    }
    let wanted = sequences.iter().filter_map(|it| {
        Some((
            tables.get(&fold(&it.name))?.name.clone(),
            it.value.as_ref().as_integer()?,
        ))
    });
    set_sequences(to, &wanted.collect()).map_err(failed)
}

fn set_sequences(to: &Connection, wanted: &BTreeMap<String, i64>) -> rusqlite::Result<()> {
    if !to.table_exists(None, "sqlite_sequence")? {
        return Ok(());
    }
    let mut select = to.prepare_cached("SELECT name, seq FROM sqlite_sequence")?;
    let present: BTreeMap<String, i64> = select
        .query_map([], |row| <(String, i64)>::try_from(row))?
        .collect::<rusqlite::Result<_>>()?;
    for (name, _) in present
        .iter()
        .filter(|(name, value)| wanted.get(*name) != Some(value))
    {
        to.execute("DELETE FROM sqlite_sequence WHERE name = ?", [name])?;
    }
    for row in wanted
        .iter()
        .filter(|(name, value)| present.get(*name) != Some(value))
    {
        to.execute("INSERT INTO sqlite_sequence VALUES (?, ?)", row)?;
    }
    Ok(())
}
