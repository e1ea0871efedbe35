//! The row ids of new rows, while open transactions have inserted rows that nobody else can see.
//!
//! An INSERT **reserves** its ids above all locked rows, and only waits while another holds the table's next ids. Where
//! the engine **chooses** ids, as in a trigger, a replay gives the same ones only if nobody commits a higher row
//! meanwhile. Such a statement locks the next ids, and waits for the transaction with the highest row. That one waits
//! for nobody, so inserts alone make no deadlock.

use tidegate_sql::ddl::DdlEffect;

use crate::adapter::Connection;
use crate::error::Result;
use crate::locking::manager::Locks;
use crate::locking::table::{Claim, Mode, Name, Owner, Resource, Scope, YieldsTo};
use crate::names;
use crate::statement_gate::{Inspected, Kind};
use crate::threads::access::Table;
use crate::threads::facts::Facts;

/// The first id that an INSERT reserves.
pub(crate) fn first(
    locks: &Locks,
    connection: &mut Connection,
    table: &Table,
) -> Result<Option<i64>> {
    let (last, taken) = (table.last_id(connection)?, locks.highest_id(&table.name));
    Ok(last.max(taken.unwrap_or(last)).checked_add(1))
}

/// For a write that sees only what is committed: an id that the table has passed need not be remembered.
pub(crate) fn forget_if_passed(
    locks: &Locks,
    connection: &mut Connection,
    table: &Table,
) -> Result<()> {
    let last = table.last_id(connection)?;
    locks.forget_ids(|name, id| *name == *table.name && id <= last);
    Ok(())
}

/// A statement that drops or renames a table, or may set its sequence, makes its spent ids free again.
pub(crate) fn forget_if_reset(locks: &Locks, statement: &Inspected) {
    match &statement.kind {
        Kind::Ddl(_) if locks.has_spent_ids() => {
            if let Ok(DdlEffect::DropTable(gone) | DdlEffect::RenameTable { from: gone, .. }) =
                DdlEffect::of(&statement.sql)
            {
                locks.forget_ids(|table, _| *table == gone);
            }
        }
        Kind::Write(info) if !names::is_user(&info.table) => locks.forget_ids(|_, _| true),
        _ => {}
    }
}

/// What one who reserves ids has to wait for.
pub(crate) fn to_reserve(table: &Name) -> Claim {
    Resource::Ids(table.clone()).claim(Mode::Shared)
}

/// What one who lets the engine choose them has to hold.
pub(crate) fn to_choose(table: &Name) -> Claim {
    Resource::Ids(table.clone()).claim(Mode::Exclusive)
}

/// The lock that stands in the way of choosing ids in these tables, if one does.
pub(crate) fn blocker(
    (locks, owner): (&Locks, Owner),
    connection: &mut Connection,
    facts: &Facts,
    tables: &[Name],
) -> Result<Option<Claim>> {
    for name in tables {
        let highest = locks.with_table(|locks| locks.highest_row_of_others(owner, name));
        let (Some(highest), Some(table)) = (highest, Table::named(connection, facts, name)?) else {
            continue;
        };
        if highest > table.last_id(connection)? {
            // Newer inserts wait behind it. A deadlock takes this grant back without ending anybody.
            let queued = locks.with_table(|locks| {
                locks.acquire(owner, &[to_choose(name)], Scope::Statement, YieldsTo::All)
            });
            let row = Resource::Row(name.clone(), highest).claim(Mode::Exclusive);
            return Ok(Some(queued.err().unwrap_or(row)));
        }
    }
    Ok(None)
}
