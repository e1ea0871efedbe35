//! Two MySQL triggers, each of which must stamp every [receipt](super::receipts) exactly once.

use anyhow::Result;

use crate::wire::Wire;

/// Each may run twice. No key of `stamps` hides a trigger that fires again.
pub(super) const SETUP: [&str; 4] = [
    "CREATE TABLE IF NOT EXISTS stamps (id BIGINT AUTO_INCREMENT PRIMARY KEY, receipt BIGINT, weight INT)",
    "CREATE PROCEDURE IF NOT EXISTS stamp(r BIGINT) INSERT INTO stamps (receipt, weight) VALUES (r, 1000)",
    "CREATE TRIGGER IF NOT EXISTS stamp_before BEFORE INSERT ON receipts FOR EACH ROW \
     INSERT INTO stamps (receipt, weight) VALUES (NEW.id, 1)",
    "CREATE TRIGGER IF NOT EXISTS stamp_after AFTER INSERT ON receipts FOR EACH ROW CALL stamp(NEW.id)",
];

/// Receipt 0 is older than the triggers. A receipt that was rejected or rolled back must leave no stamp.
const UNBALANCED: &str = "SELECT count(*) FROM (SELECT receipt FROM \
    (SELECT receipt, weight FROM stamps UNION ALL SELECT id, -1001 FROM receipts WHERE id <> 0) weights \
    GROUP BY receipt HAVING sum(weight) <> 0) unbalanced";

/// Tells what does not hold on this connection's node. An error says that it cannot be told now.
pub(super) async fn violation(wire: &mut Wire) -> Result<Option<String>> {
    let wrong = wire.value(UNBALANCED).await?;
    Ok((wrong != "0").then(|| format!("{wrong} receipts have skipped or repeated a trigger")))
}
