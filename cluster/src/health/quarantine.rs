//! The alarm `quarantine`, which lasts until an operator has moved the files away.

use tidegate_node::bodies::status::Status;
use tidegate_node::status::readiness::QUARANTINE_ALARM;

/// Adds the alarm to the status of a database that has quarantine files on this node.
pub(super) fn raise(status: &mut Status) {
    let (files, transactions) = (status.quarantine.files, status.quarantine.transactions);
    if files > 0 {
        let why = format!(
            "this node holds writes that the database lacks (files: {files}, transactions: {transactions}). \
             `tidegate history` lists the files: copy the rows that you need, and move the files away"
        );
        status.alarms.insert(QUARANTINE_ALARM.to_owned(), why);
    }
}
