//! The tail of a log: what this copy has changed since the history that it shares with others ended.
//! [`rejoin`](crate::batch::rejoin) says what becomes of it.

use crate::adapter::Connection;
use crate::change::{Interval, LogItem, Seq, Touched};
use crate::error::{Error, Result};
use crate::log;
use crate::log::meta;
use crate::names;

/// The tail inside a transaction whose log ends at `head`.
pub(crate) fn read(connection: &mut Connection, fork: Seq, head: Seq) -> Result<Touched> {
    if fork < meta::floor(connection)? || fork > head {
        return Err(Error::SnapshotRequired(format!(
            "this node's log does not reach from {fork} to {head}"
        )));
    }
    let mut touched = Touched::new();
    for item in log::read_slice(connection, fork, head)? {
        match item {
            LogItem::Interval(interval) => add(&mut touched, &interval.touched),
            LogItem::Ddl(ddl) => {
                return Err(Error::SnapshotRequired(format!(
                    "the schema was changed at {}, which is on this node only",
                    ddl.seq
                )));
            }
        }
    }
    Ok(touched)
}

/// Takes the log back to `fork`, inside the caller's transaction. The tail is known to hold no
/// schema statement.
pub(crate) fn cut_log(connection: &mut Connection, fork: Seq) -> Result<()> {
    let (captured, packed) = (names::CAPTURE_TABLE, names::KEYS_TABLE);
    let at = [fork.to_sql().into()];
    connection.execute(&format!("DELETE FROM {captured} WHERE change_id > ?"), &at)?;
    connection.execute(&format!("DELETE FROM {packed} WHERE from_seq >= ?"), &at)?;
    // A batch may have reached across the fork. Its keys are too many now, which does no harm.
    let both = [fork.to_sql().into(), fork.to_sql().into()];
    connection.execute(
        &format!("UPDATE {packed} SET to_seq = ? WHERE to_seq > ?"),
        &both,
    )?;
    Ok(())
}

/// Adds rows, under the names valid at `from`, to the items of (from, to].
pub(crate) fn add_keys(
    items: &mut Vec<LogItem>,
    (from, to): (Seq, Seq),
    more: &Touched,
) -> Result<()> {
    if more.is_empty() {
        return Ok(());
    }
    check_tables(more.keys())?;
    let end = match items.first_mut() {
        Some(LogItem::Interval(first)) => {
            add(&mut first.touched, more);
            return Ok(());
        }
        Some(LogItem::Ddl(ddl)) => Seq::new(ddl.seq.get() - 1),
        None => to,
    };
    if end <= from {
        return Err(Error::SnapshotRequired(format!(
            "the schema was changed right after {from}"
        )));
    }
    let touched = more.clone();
    let first = Interval {
        from,
        to: end,
        touched,
    };
    items.insert(0, LogItem::Interval(first));
    Ok(())
}

/// An error unless `named` holds every row of the tail.
pub(crate) fn check_covered(tail: &Touched, named: &Touched) -> Result<()> {
    for (table, keys) in tail {
        let named = named.get(table).map_or(&[][..], Vec::as_slice);
        if let Some(key) = keys.iter().find(|key| named.binary_search(key).is_err()) {
            return Err(Error::Diverging(format!(
                "the batch leaves out row {key} of table {table}, which this node has changed"
            )));
        }
    }
    Ok(())
}

fn add(touched: &mut Touched, more: &Touched) {
    for (table, keys) in more {
        let all = touched.entry(table.clone()).or_default();
        all.extend_from_slice(keys);
        all.sort_unstable();
        all.dedup();
    }
}

/// An error if one of these tables is local to each node.
pub(crate) fn check_tables<'a>(mut tables: impl Iterator<Item = &'a String>) -> Result<()> {
    let is_row_table = |name: &str| names::is_replicated(name) && name != names::DDL_TABLE;
    match tables.find(|name| !is_row_table(name)) {
        None => Ok(()),
        Some(name) => Err(Error::Format(format!(
            "a batch touches {name}, which is local to each node"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::Ddl;

    fn keys(table: &str, keys: &[i64]) -> Touched {
        Touched::from([(table.to_owned(), keys.to_vec())])
    }

    fn interval(from: u64, to: u64, touched: Touched) -> LogItem {
        LogItem::Interval(Interval {
            from: Seq::new(from),
            to: Seq::new(to),
            touched,
        })
    }

    fn statement(seq: u64) -> LogItem {
        LogItem::Ddl(Ddl {
            seq: Seq::new(seq),
            sql: "DROP TABLE t".into(),
        })
    }

    fn added(mut items: Vec<LogItem>, more: &Touched) -> Result<Vec<LogItem>> {
        add_keys(&mut items, (Seq::new(10), Seq::new(20)), more)?;
        Ok(items)
    }

    #[test]
    fn the_keys_of_a_tail_come_before_every_schema_statement() {
        let tail = keys("t", &[3, 5]);
        let merged = added(vec![interval(10, 20, keys("t", &[4, 5]))], &tail).unwrap();
        assert_eq!(merged, [interval(10, 20, keys("t", &[3, 4, 5]))]);
        let first = added(vec![statement(12)], &tail).unwrap();
        assert_eq!(first, [interval(10, 11, tail.clone()), statement(12)]);
        assert_eq!(
            added(vec![], &tail).unwrap(),
            [interval(10, 20, tail.clone())]
        );
        let too_large = added(vec![statement(11)], &tail);
        assert!(matches!(too_large, Err(Error::SnapshotRequired(_))));
        let local = added(vec![], &keys(names::META_TABLE, &[1]));
        assert!(matches!(local, Err(Error::Format(_))));
    }

    #[test]
    fn a_row_of_the_tail_that_is_left_out_is_seen() {
        let named = keys("t", &[1, 2, 9]);
        assert!(check_covered(&keys("t", &[1, 9]), &named).is_ok());
        assert!(check_covered(&keys("t", &[3]), &named).is_err());
        assert!(check_covered(&keys("u", &[1]), &named).is_err());
    }
}
