//! The errors of a DROP TABLE that would change other tables. Each says how to go on.

use tidegate_sql::ErrorCode;

use crate::error::Error;

/// The session has not asked for the ON DELETE actions.
pub(super) fn unasked(parent: &str, child: &str) -> Error {
    violation(format!(
        "DROP TABLE {parent} would lose data: it would delete or change rows of {child}. To rebuild a table, run all \
         steps in one transaction, with PRAGMA foreign_keys = OFF as its first statement. To remove {parent}, first drop \
         {child} or delete the rows of {parent}. To let the DROP TABLE cascade, first send PRAGMA foreign_keys = ON \
         on the same connection, outside a transaction"
    ))
}

/// The transaction has replaced the parent or the child. `is_set_aside` says that it renamed the parent first.
pub(super) fn rebuild(parent: &str, child: &str, is_set_aside: bool) -> Error {
    let order = match is_set_aside {
        true => {
            ". Rename the new table instead of the old one, because foreign keys follow a rename"
        }
        false => "",
    };
    violation(format!(
        "this rebuild would lose data: foreign keys are on, so DROP TABLE {parent} has \
         deleted or changed rows of {child}. Run it again with PRAGMA foreign_keys = OFF as the first \
         statement inside the transaction or the migration{order}. If the loss is intended, delete the rows of \
         {parent} before dropping it"
    ))
}

fn violation(message: String) -> Error {
    Error::Sql {
        code: ErrorCode::ForeignKey,
        message,
    }
}
