//! A table whose every value is known, so that any reader can tell a value that nobody wrote. No I/O.

/// Each text of the table begins with this, so that damage can be aimed at it.
pub const MARK: &str = "canary#";
/// This rewrites every page of the table and of its index.
pub const UPDATE: &str = "UPDATE canary SET seen = seen + 1";
/// This fills the log without touching the canary, so that a checkpoint follows.
pub const PAD: &str = "REPLACE INTO padding VALUES (1, randomblob(30000))";
/// The first query reads the table, and the second one its index.
pub const QUERIES: [&str; 2] = [
    "SELECT id, iif(memo = note, note, memo || note), seen FROM canary NOT INDEXED",
    "SELECT id, memo, seen FROM canary WHERE memo > '' ORDER BY memo",
];
const ROWS: i64 = 40;

/// The values of `id`, of either text, and of `seen`. One of another type is `None`.
pub type Row = (Option<i64>, Option<String>, Option<i64>);

/// Each of these statements may run twice.
pub fn setup() -> [String; 4] {
    let rows = Vec::from_iter((1..=ROWS).map(|id| format!("({id}, '{0}', '{0}', 0)", memo(id))));
    [
        "CREATE TABLE IF NOT EXISTS padding (id INTEGER PRIMARY KEY, v)".into(),
        "CREATE TABLE IF NOT EXISTS canary (id INTEGER PRIMARY KEY, memo, note, seen)".into(),
        "CREATE INDEX IF NOT EXISTS canary_memo ON canary (memo, seen)".into(),
        format!("INSERT OR IGNORE INTO canary VALUES {}", rows.join(", ")),
    ]
}

/// Gives the number of updates that these rows have had, or says why they are no state that was committed.
pub fn judge(rows: &[Row]) -> Result<i64, String> {
    let seen = rows.first().and_then(|row| row.2).unwrap_or(0);
    for (id, row) in (1..).zip(rows) {
        if *row != (Some(id), Some(memo(id)), Some(seen)) {
            let text = row.1.as_deref().unwrap_or("NULL").replace("....", "");
            let (key, updates) = (row.0, row.2);
            return Err(format!(
                "({key:?}, {text:?}, {updates:?}) as row {id} after {seen} updates"
            ));
        }
    }
    match rows.len() as i64 {
        ROWS => Ok(seen),
        count => Err(format!("{count} rows of {ROWS}")),
    }
}

fn memo(id: i64) -> String {
    format!("{MARK}{id:04}{}", ".".repeat(120))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_a_stale_and_a_missing_row_are_each_told() {
        let sound = Vec::from_iter((1..=ROWS).map(|id| (Some(id), Some(memo(id)), Some(3))));
        assert_eq!(judge(&sound), Ok(3));
        let harms: [fn(&mut Vec<Row>); 3] = [
            |rows| rows[7].1 = Some(memo(9)),
            |rows| rows[7].2 = Some(2),
            |rows| rows.truncate(30),
        ];
        for harm in harms {
            let mut rows = sound.clone();
            harm(&mut rows);
            assert!(judge(&rows).is_err());
        }
    }
}
