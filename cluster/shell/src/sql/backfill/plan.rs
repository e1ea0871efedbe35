//! Refuses a join whose ranges would each read a whole table, because its time would grow with the square of the rows.

use tidegate_engine::names;

use super::ranged::Ranged;
use super::{failure, unsuitable};
use crate::Failure;
use crate::sql::client::Client;

/// A table of so many rows has few ranges, so any plan will do.
const FEW_ROWS: u32 = 10_000;

/// Asks the node how it would run a range. `key` is the quoted column that is walked.
pub(super) async fn check(
    client: &mut Client,
    statement: &Ranged<'_>,
    key: &str,
) -> Result<(), Failure> {
    let (table, alias) = (names::quote(&statement.table), &statement.alias);
    let beyond = format!("SELECT 1 FROM {table} LIMIT 1 OFFSET {FEW_ROWS}");
    if !statement.joins
        || client
            .execute(&beyond)
            .await
            .map_err(failure)?
            .rows
            .is_empty()
    {
        return Ok(());
    }
    let key = format!("{}.{key}", names::quote(alias));
    let range = statement.within(&format!("{key} >= 1 AND {key} < 100"));
    let explain = format!("EXPLAIN QUERY PLAN {range}");
    let plan = client.execute(&explain).await.map_err(failure)?;
    let steps: Vec<&str> = plan
        .rows
        .iter()
        .filter_map(|row| row.last()?.as_text())
        .collect();
    // The rows of the range must lead the join. A subquery's steps have a parent.
    let outer = plan
        .rows
        .iter()
        .filter(|row| row.get(1).and_then(|it| it.as_integer()) == Some(0));
    let first = outer
        .filter_map(|row| row.last()?.as_text())
        .find(|it| it.starts_with("SEARCH "));
    let scan = steps.into_iter().find(|it| reads_all(it));
    match scan.or(first.filter(|it| !searches_range(it, alias))) {
        None => Ok(()),
        Some(step) => Err(unsuitable(&format!(
            "each range would repeat the step `{step}`. Index the joined columns, which must have the same type on both \
             sides, and write other conditions as `(condition) IS TRUE`. If the step reads few rows, pass --allow-scans"
        ))),
    }
}

/// A hash join and an ephemeral index read their table whole. The functions of JSON read only their argument.
fn reads_all(step: &str) -> bool {
    let harmless = ["SCAN CONSTANT ROW", "SCAN json_each", "SCAN json_tree"];
    step.starts_with("SCAN ") && !harmless.iter().any(|it| step.starts_with(it))
        || step.starts_with("HASH JOIN ")
        || step.contains(" INDEX ephemeral_")
}

fn searches_range(step: &str, alias: &str) -> bool {
    let own = format!("SEARCH {alias} USING ").to_lowercase();
    step.to_lowercase().starts_with(&own)
        && (step.contains("INTEGER PRIMARY KEY") || step.contains(">=?"))
}
