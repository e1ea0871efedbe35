//! Keeps the changes that a push drops. Their client never sends them again, and its next pull erases them from its file.

use std::collections::BTreeMap;

use tidegate_engine::builtins::DROPPED_CHANGES_TABLE as TABLE;
use tidegate_engine::{Rights, Value};

use super::change::{Change, run};
use crate::error::WireError;
use crate::hrana::Dialect;
use crate::hrana::value::write_value;
use crate::session::Session;

/// Writes a row for each dropped change, in the transaction of the push. `changes` are in the order of their steps.
pub(super) async fn keep(
    session: &mut Session,
    client: Option<&Value>,
    changes: &[Change],
    dropped: &BTreeMap<usize, WireError>,
) -> Result<(), WireError> {
    if dropped.is_empty() {
        return Ok(());
    }
    let create = format!(
        "CREATE TABLE IF NOT EXISTS {TABLE} (id INTEGER PRIMARY KEY, at TEXT NOT NULL, client_id TEXT, \
         statement TEXT NOT NULL, arguments TEXT NOT NULL, error TEXT NOT NULL)"
    );
    {
        let mut creating = session.for_a_moment();
        creating.set_rights(Rights::Schema);
        run(&mut creating, &create, &[]).await?;
    }
    let insert = format!(
        "INSERT INTO {TABLE} (at, client_id, statement, arguments, error) VALUES (datetime('now'), ?, ?, ?, ?)"
    );
    for change in changes {
        if let Some(error) = dropped.get(&change.at) {
            let row = [
                client.cloned().unwrap_or(Value::Null),
                change.shape.sql.as_str().into(),
                arguments(&change.values).into(),
                error.message.as_str().into(),
            ];
            run(session, &insert, &row).await?;
        }
    }
    Ok(())
}

/// Returns the values as a JSON array in Hrana's form, which keeps their types and can be sent again.
fn arguments(values: &[Value]) -> String {
    let each = values.iter().map(|value| {
        let mut out = Vec::new();
        write_value(&mut out, value, Dialect::Libsql);
        String::from_utf8_lossy(&out).into_owned()
    });
    format!("[{}]", Vec::from_iter(each).join(","))
}
