//! Numbers for mirrors. A libSQL client knows its mirror by nothing else, so a number that is used twice corrupts its file.
//! It also makes one request for each number that it has missed, so they must lie close together.

use crate::adapter::{Connection, table_exists};
use crate::disk::nonce;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::column_origins::GENERATIONS_TABLE as TABLE;
use crate::log::logged::{self, Ledger};
use crate::log::meta;
use crate::log::openings::{self, EPOCHS_APART};
use crate::threads::commit::{CommitFailure, commit};
use crate::value::Value;

/// Numbers that one lost epoch may have used, and the most epochs that are allowed for.
const SKIP: u64 = 200;
const SKIPS_MAX: u64 = 3;

/// A generation is also a schema cookie, which has 31 bits.
const FIRST_MAX: u64 = 1 << 30;

/// The generations that a database has had.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Generations {
    /// Random, so that the replicas of another database are recognized.
    pub first: u32,
    /// That of the newest mirror, which also owns the one before it.
    pub current: u32,
}

impl Engine {
    /// Commits the numbers of a new mirror. Use them only when that is acknowledged. `lineage` must differ from that of
    /// the last call if an acknowledged commit may have been lost since. Blocks.
    pub fn next_generation(&self, lineage: String) -> Result<Generations> {
        let _under_way = self.shared().admit()?;
        self.shared().acks.check()?;
        self.with_own_connection(move |connection, shared| {
            connection.execute("BEGIN IMMEDIATE", &[])?;
            let mut ledger = Ledger::begin(connection)?;
            if !table_exists(connection, TABLE)? {
                let columns = "id INTEGER PRIMARY KEY, owner TEXT, lineage TEXT, epoch INTEGER, oldest INTEGER, newest INTEGER";
                logged::run_ddl(connection, &format!("CREATE TABLE {TABLE} ({columns})"))?;
            }
            let generations = advance(connection, &lineage)?;
            ledger.wrote(1, false);
            commit(connection, ledger, shared).map_err(CommitFailure::into_error)?;
            shared.refresh_facts(connection);
            Ok(generations)
        })
    }
}

/// Passes the numbers that may have been used and lost between two epochs.
fn skip(then: u64, epoch: u64, random: u64) -> u64 {
    // What those give up may have had a skip of its own from the same row, and mirrors behind it.
    let given_up = match epoch / EPOCHS_APART > then / EPOCHS_APART {
        true => SKIPS_MAX + 2,
        false => 0,
    };
    SKIP * (given_up + epoch.saturating_sub(then).clamp(1, SKIPS_MAX)) + random % SKIP
}

fn advance(connection: &mut Connection, lineage: &str) -> Result<Generations> {
    let owner: Value = meta::cluster_id(connection)?
        .ok_or(Error::Closed)?
        .to_string()
        .into();
    let (epoch, random) = (openings::last_epoch(connection)?, nonce()?);
    let sql = format!("SELECT lineage = ?, epoch, oldest, newest FROM {TABLE} WHERE owner = ?");
    let stored = connection
        .query_all(&sql, &[lineage.into(), owner.clone()])?
        .pop();
    let stored = stored.map(|row| {
        [0, 1, 2, 3].map(|at| row[at].as_ref().as_integer().unwrap_or(0).cast_unsigned())
    });
    let (first, last) = match stored {
        Some([1, _, first, last]) => (first, last),
        Some([_, then, first, last]) => (first, last + skip(then, epoch, random)),
        None => (1 + random % FIRST_MAX, random % FIRST_MAX),
    };
    let [epoch, first, current] = [epoch, first, last + 2].map(u64::cast_signed);
    connection.execute(&format!("DELETE FROM {TABLE} WHERE id = 1"), &[])?;
    let row = [
        owner,
        lineage.into(),
        epoch.into(),
        first.into(),
        current.into(),
    ];
    connection.execute(
        &format!("INSERT INTO {TABLE} VALUES (1, ?, ?, ?, ?, ?)"),
        &row,
    )?;
    let small = |number| {
        i32::try_from(number)
            .map(i32::cast_unsigned)
            .map_err(|_| Error::Corrupt(format!("a generation of {number}")))
    };
    Ok(Generations {
        first: small(first)?,
        current: small(current)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reclaim_passes_the_skip_of_the_lost_shard_and_a_hundred_mirrors() {
        for (then, lost) in [(1, 2), (1, 4), (5, 900)] {
            let used = skip(then, lost, SKIP - 1) + 2 * 100;
            assert!(skip(then, EPOCHS_APART, 0) > used);
        }
    }
}
