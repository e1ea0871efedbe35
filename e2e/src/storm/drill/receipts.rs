//! A MySQL table whose constraints are derived from markers, which every start, snapshot and restore must keep.

use anyhow::Result;

use crate::wire::Wire;

/// Each may run twice.
pub(super) const SETUP: [&str; 2] = [
    "CREATE TABLE IF NOT EXISTS receipts (id BIGINT PRIMARY KEY, code VARCHAR(40) NOT NULL CHECK (code <> 'é'), \
     net DECIMAL(30, 2) NOT NULL, gross DECIMAL(32, 2) AS (net * 1001) STORED, \
     UNIQUE (code(12)), UNIQUE ((ABS(net))))",
    "REPLACE INTO receipts (id, code, net) VALUES (0, 'the very first', 1234567890123.45)",
];

/// Rows that a constraint rejects, and its error.
const REJECTED: [(&str, u16); 3] = [
    ("-1, 'THE VÉRY FIR tree', 0.01", 1062),
    ("-2, 'É', 0.02", 3819),
    ("-3, 'a refund', -1234567890123.45", 1062),
];
const WRONG_ROWS: &str = "SELECT count(*) FROM receipts r LEFT JOIN bank_transfers t USING (id) \
    WHERE IF(r.id = 0, gross <> 1235802458013573.45, t.id IS NULL OR gross <> net * 1001)";

/// The statement that a transfer adds to its transaction.
pub(super) fn of_transfer(id: i64) -> String {
    insert(&format!("{id}, 'reçu {id}', {id}00000000000000.45"))
}

fn insert(row: &str) -> String {
    format!("INSERT INTO receipts (id, code, net) VALUES ({row})")
}

/// What does not hold on this connection's node. An error says that it cannot be told now.
pub(super) async fn violations(wire: &mut Wire) -> Result<Vec<String>> {
    let mut found = Vec::new();
    for (row, error) in REJECTED {
        let answer = wire.ask(&insert(row)).await?;
        match answer[..] {
            [0, ..] => found.push(format!("the receipt ({row}) was accepted")),
            [0xff, low, high, ..] if u16::from_le_bytes([low, high]) == error => {}
            _ => anyhow::bail!("({row}): {}", String::from_utf8_lossy(&answer)),
        }
    }
    let wrong = wire.value(WRONG_ROWS).await?;
    if wrong != "0" {
        found.push(format!(
            "{wrong} receipts lack their transfer or their exact amount"
        ));
    }
    Ok(found)
}
