//! The alarm about MySQL tables that still have the stored forms of an early release.

use tidegate_databases::DEFAULT;
use tidegate_mysql_server::{EarlyTable, EarlyTables};
use tidegate_node::status::readiness::{Check, EARLY_TABLES_ALARM};

const NAMED_MAX: usize = 10;

/// Returns the alarm, if there are such tables. It names only those of the databases that the caller `may_see`.
pub(super) fn check(all: &EarlyTables, may_see: impl Fn(&str) -> bool) -> Option<Check> {
    if all.is_empty() {
        return None;
    }
    let seen = all.iter().filter(|(database, _)| may_see(database));
    let mut tables =
        seen.flat_map(|(database, tables)| tables.iter().map(move |it| describe(database, it)));
    let mut named = Vec::from_iter(tables.by_ref().take(NAMED_MAX)).join(", ");
    if let more @ 1.. = tables.count() {
        named += &format!(" and {more} more");
    }
    if named.is_empty() {
        named += "`tidegate status` names them";
    }
    let why = format!(
        "MySQL tables of an early release do not compare as MySQL does: {named}. When every node is upgraded, convert \
         each that remains with `ALTER TABLE name FORCE`"
    );
    Some(Check {
        name: EARLY_TABLES_ALARM,
        outcome: Err(why),
    })
}

fn describe(database: &str, table: &EarlyTable) -> String {
    let name = match database {
        DEFAULT => format!("`{}`", table.name),
        _ => format!("`{database}`.`{}`", table.name),
    };
    match table.obstacle {
        Some(obstacle) => format!("{name} ({obstacle})"),
        None => name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_learns_only_the_tables_of_its_databases() {
        let entry = |database: &str| {
            let (name, obstacle) = ("t".to_owned(), None);
            (database.to_owned(), vec![EarlyTable { name, obstacle }])
        };
        let all = EarlyTables::from([entry("mine"), entry("theirs")]);
        let why = check(&all, |it| it == "mine").and_then(|it| it.outcome.err());
        assert!(why.is_some_and(|it| it.contains(": `mine`.`t`. When")));
    }
}
