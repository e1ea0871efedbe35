//! Compares the indexes of an open database with their tables, in one read transaction.
//!
//! Checksums cannot see an index that was written wrongly. A finding takes the copy out of service, so this check reports
//! only what another copy can cure. It leaves out rows that break a rule, which all copies share, and pages without an
//! owner, which harm nobody. The engine's own check must confirm each finding.

use std::sync::Arc;

use parking_lot::Mutex;

use crate::adapter::{Connection, table_exists};
use crate::checks::integrity;
use crate::checks::trees::{self, Table};
use crate::error::{Error, Result};
use crate::log::view::begin_snapshot;
use crate::names;
use crate::progress::{Progress, Step};
use crate::sqlite_file::Pages;
use crate::sqlite_file::walk::Seen;

/// Says what is wrong, if anything is. `pace` is called with the size of each page, and its error ends the check.
pub(crate) fn check(
    mut connection: Connection,
    progress: &Progress,
    pace: impl Fn(u64) -> Result<()> + Send + Sync + 'static,
) -> Result<Option<String>> {
    begin_snapshot(&mut connection)?;
    check_snapshot(&Arc::new(Mutex::new(connection)), progress, pace)
}

/// Does the same in the read transaction that the connection has open.
pub(crate) fn check_snapshot(
    shared: &Arc<Mutex<Connection>>,
    progress: &Progress,
    pace: impl Fn(u64) -> Result<()> + Send + Sync + 'static,
) -> Result<Option<String>> {
    let mut connection = shared.lock();
    let tables = trees::tables(&mut connection)?;
    // Until all members compute the corrected functions, an index on one may hold the results of another release.
    let held = match table_exists(&mut connection, names::CORRECTED_TABLE)? {
        true => Vec::new(),
        false => connection.dependent_indexes(),
    };
    let (at, size) = (connection.watermark()?, connection.page_bytes());
    let bytes = connection.database_bytes()?;
    progress.begin(Step::Checking, bytes);
    drop(connection);
    let source = shared.clone();
    let pages = Pages::of_view(bytes, move |number| {
        pace(size)?;
        let mut page = vec![0; size as usize];
        source.lock().read_page(number, at, &mut page)?;
        Ok(page)
    })?;
    let seen = Seen::new(&pages, progress);
    let read = |table| check_table(table, (&pages, &seen), shared, &held);
    let read = tables.iter().try_for_each(read);
    match read.and_then(|()| trees::read_rest(&pages, &seen)) {
        Ok(()) => Ok(None),
        Err(Error::Corrupt(doubt)) => confirm(&mut shared.lock(), &doubt),
        Err(error) => Err(error),
    }
}

fn check_table(
    table: &Table,
    (pages, seen): (&Pages, &Seen<'_>),
    connection: &Mutex<Connection>,
    held: &[(String, String)],
) -> Result<()> {
    let expected = trees::read_table(pages, seen, table, |_| Ok(()))?.sums;
    for (index, expected) in table.indexes.iter().zip(expected) {
        let found = index.read(pages, seen)?;
        let expected = match expected {
            Some(expected) => expected,
            None if held.iter().any(|(_, it)| names::same(it, &index.name)) => continue,
            None => index.ask(&mut connection.lock())?,
        };
        if expected != found {
            return Err(Error::Corrupt(trees::not_fitting(index)));
        }
    }
    Ok(())
}

fn confirm(connection: &mut Connection, doubt: &str) -> Result<Option<String>> {
    tracing::info!(doubt, "running the engine's full integrity check");
    let found = integrity::check_for_damage(connection)?;
    Ok((!found.is_ok()).then(|| format!("{doubt}: {}", found.summary())))
}
