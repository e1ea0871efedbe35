//! The schema statements in an archive, with their times: when a table was dropped, and what to restore to.
//!
//! They are records of the batches, so log segments are read, the newest first and within a budget.

mod folding;

use std::collections::BTreeMap;
use std::path::Path;

use serde::Serialize;
use tidegate_engine::Seq;
use tidegate_engine::batch::{BatchReader, Record};
use tidegate_engine::change::LogItem;
use tidegate_replica::archive::line::Mark;

use super::destination::{PIECES, read_ahead};
use super::folder::Folder;
use super::segment::Stored;
use crate::Error;

/// Log segments that are read before the budget is looked at again.
const ROUND_SEGMENTS: usize = 64;

/// A schema statement.
#[derive(Debug, Clone, Serialize)]
pub struct SchemaChange {
    /// Its position.
    pub position: u64,
    /// The time of the first archived state that has it.
    pub committed_ms: i64,
    /// The position of the last archived state without it.
    pub before: u64,
    /// Its text.
    pub sql: String,
}

/// How much is read.
#[derive(Debug, Clone, Copy)]
pub struct Budget {
    /// Changes at most.
    pub changes: usize,
    /// Log segments at most.
    pub segments: usize,
    /// Bytes of batches at most.
    pub bytes: u64,
}

/// What was found.
#[derive(Debug, Default)]
pub struct SchemaChanges {
    /// The oldest first.
    pub changes: Vec<SchemaChange>,
    /// The budget has left earlier ones out, or may have.
    pub is_partial: bool,
    /// Why a log segment could not be read; the first such.
    pub unreadable: Option<String>,
}

/// Reads them. A large batch lies in `scratch` meanwhile.
pub fn read(folder: &Folder, mut budget: Budget, scratch: &Path) -> Result<SchemaChanges, Error> {
    let all = folder.list_segments(Seq::ZERO)?;
    let newest: Vec<Mark> = all.iter().rev().take(budget.segments).copied().collect();
    // Where each epoch's segments begin: what an earlier epoch wrote after that is not part of the history.
    let mut begins = BTreeMap::new();
    for mark in &all {
        begins.entry(mark.epoch).or_insert(mark.at.get());
    }
    let (mut found, mut changes, mut is_spent) = (SchemaChanges::default(), BTreeMap::new(), false);
    for marks in newest.chunks(ROUND_SEGMENTS) {
        read_ahead(
            PIECES,
            marks,
            |mark| folder.segment(*mark),
            |stored| {
                let read = stored.and_then(|stored| {
                    let Some(mut stored) = stored else {
                        return Ok(());
                    };
                    is_spent |=
                        stored.link.bytes() > budget.bytes || changes.len() > budget.changes;
                    if is_spent {
                        return Ok(());
                    }
                    budget.bytes -= stored.link.bytes();
                    let later = begins
                        .iter()
                        .filter(|(epoch, _)| epoch.get() > stored.link.epoch);
                    let end = later.map(|(_, at)| *at).min().unwrap_or(u64::MAX);
                    read_segment(&mut stored, end, scratch, &mut changes)
                });
                found.unreadable = found.unreadable.take().or(read.err().map(String::from));
                Ok(())
            },
        )?;
        if is_spent {
            break;
        }
    }
    let surplus = changes.len().saturating_sub(budget.changes);
    found.is_partial = is_spent || surplus > 0 || newest.len() < all.len();
    found.changes = changes.into_values().skip(surplus).collect();
    Ok(found)
}

/// Adds the changes of its states up to the position `end`.
fn read_segment(
    stored: &mut Stored,
    end: u64,
    scratch: &Path,
    changes: &mut BTreeMap<u64, SchemaChange>,
) -> Result<(), Error> {
    let states = stored.link.states.clone();
    for state in states.iter().take_while(|state| state.position <= end) {
        let batch = stored.next_batch(state, scratch)?;
        let (mut reader, header) = BatchReader::open(&batch).map_err(Error::failed)?;
        let mut logged = Vec::new();
        while let Record::Item(item) = reader.read().map_err(Error::failed)? {
            if let LogItem::Ddl(ddl) = item {
                logged.push(SchemaChange {
                    position: ddl.seq.get(),
                    committed_ms: state.committed_ms,
                    before: header.from.get(),
                    sql: tidegate_engine::declared_sql(&ddl.sql).into_owned(),
                });
            }
        }
        let folded = folding::fold(&logged).into_iter();
        changes.extend(folded.map(|change| (change.position, change)));
    }
    Ok(())
}
