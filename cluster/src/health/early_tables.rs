//! The alarm about MySQL tables that still have the stored forms of an early release.

use tidegate_mysql_server::EarlyTable;
use tidegate_node::status::readiness::{Check, EARLY_TABLES_ALARM};

const NAMED_MAX: usize = 10;

/// Returns the alarm, if there are such tables. A probe needs no token, so it is not told their names.
pub(super) fn check(tables: &[EarlyTable], names_tables: bool) -> Option<Check> {
    let describe = |table: &EarlyTable| match table.obstacle {
        Some(obstacle) => format!("`{}` ({obstacle})", table.name),
        None => format!("`{}`", table.name),
    };
    let mut named = Vec::from_iter(tables.iter().take(NAMED_MAX).map(describe)).join(", ");
    if let more @ 1.. = tables.len().saturating_sub(NAMED_MAX) {
        named += &format!(" and {more} more");
    }
    let named = if names_tables {
        &named
    } else {
        "`tidegate status` names them"
    };
    let why = format!(
        "MySQL tables of an early release do not compare as MySQL does: {named}. When every node is upgraded, convert \
         each that remains with `ALTER TABLE name FORCE`"
    );
    (!tables.is_empty()).then_some(Check {
        name: EARLY_TABLES_ALARM,
        outcome: Err(why),
    })
}
