//! What is replicated of text keys waits until every replica has the same collation data (ADR 312).

use tidegate_sql::forms;

use crate::adapter::Connection;
use crate::error::Result;
use crate::log::meta;
use crate::log::slots::{self, SlotState};
use crate::search::words::Making;

/// Returns the replicas with an active replication slot that may compute other keys than this build.
pub(crate) fn with_other_keys(connection: &mut Connection) -> Result<Vec<String>> {
    let (own, mut others) = (Some(forms::fingerprint()), Vec::new());
    for slot in slots::slots(connection)? {
        if slot.state == SlotState::Active && meta::fingerprint(connection, &slot.node)? != own {
            others.push(slot.node);
        }
    }
    Ok(others)
}

/// The index that a new FULLTEXT key gets.
pub(crate) fn making(connection: &mut Connection) -> Result<Making> {
    Ok(match with_other_keys(connection)?.is_empty() {
        true => Making::Stamped,
        false => Making::Nothing,
    })
}
