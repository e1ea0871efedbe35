//! Our errors in MySQL's words.
//!
//! Laravel looks for texts, Doctrine for numbers, PDO for the SQLSTATE: all three are MySQL's. What we
//! would say ourselves stands behind it in parentheses.
//!
//! Numbers decide what a client does next. 1213 says that the transaction is gone and may be run again, so
//! it stands for everything that rolled one back; 1205 leaves it open. What may or may not have been
//! committed is 1105, a number that nobody answers by sending the statement again.

use tidegate_engine::Cause;
use tidegate_engine::ErrorCode;
use tidegate_engine::sentences::Mistake;
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::{MysqlError, called};
use tidegate_mysql_functions::errors;

const READ_ONLY: &str = "Cannot execute statement in a READ ONLY transaction.";

/// What an error means for the connection.
pub fn ends_connection(refusal: &MysqlError) -> bool {
    refusal.is(errors::SERVER_SHUTDOWN) || refusal.is(errors::CON_COUNT)
}

/// An error that ends the connection.
pub fn closing(why: &str) -> MysqlError {
    MysqlError::of(
        errors::SERVER_SHUTDOWN,
        format!("Server shutdown in progress ({why})"),
    )
}

/// True for an error after which the transaction is gone.
pub fn ends_transaction(refusal: &MysqlError) -> bool {
    refusal.is(errors::LOCK_DEADLOCK)
}

/// True when nothing was run, because the statement was translated for an earlier schema.
pub fn is_schema_changed(refusal: &MysqlError) -> bool {
    refusal.is(errors::TABLE_DEF_CHANGED)
}

/// See [`is_schema_changed`].
pub fn schema_changed() -> MysqlError {
    let message = "Table definition has changed, please retry transaction";
    MysqlError::of(errors::TABLE_DEF_CHANGED, message)
}

/// The statement was killed.
pub fn interrupted(ours: &str) -> MysqlError {
    MysqlError::of(
        errors::QUERY_INTERRUPTED,
        format!("Query execution was interrupted ({ours})"),
    )
}

/// True for a statement that was killed, or stopped at a time limit.
pub fn is_interrupted(refusal: &MysqlError) -> bool {
    matches!(
        refusal.code(),
        errors::QUERY_INTERRUPTED | errors::QUERY_TIMEOUT
    )
}

/// A write where the client has asked for none.
pub fn read_only() -> MysqlError {
    MysqlError::of(errors::CANT_EXECUTE_IN_READ_ONLY_TRANSACTION, READ_ONLY)
}

/// The session has said `FLUSH TABLES WITH READ LOCK`.
pub fn conflicting_read_lock() -> MysqlError {
    let message = "Can't execute the query because you have a conflicting read lock";
    MysqlError::of(errors::CANT_UPDATE_WITH_READLOCK, message)
}

/// A table was named without a database, and none is selected.
pub fn no_database() -> MysqlError {
    MysqlError::of(errors::NO_DB, "No database selected")
}

/// No live database has this name.
pub fn unknown_database(name: &str) -> MysqlError {
    MysqlError::of(errors::BAD_DB, format!("Unknown database '{name:.100}'"))
}

/// The same for DROP DATABASE.
pub fn nothing_to_drop(name: &str) -> MysqlError {
    let message = format!("Can't drop database '{name}'; database doesn't exist");
    MysqlError::of(errors::DB_DROP_EXISTS, message)
}

/// No database can have this name.
pub fn wrong_database_name(name: &str, why: &WireError) -> MysqlError {
    let message = format!("Incorrect database name '{name:.100}' ({})", why.message);
    MysqlError::of(errors::WRONG_DB_NAME, message)
}

/// All connections together hold as much as they may.
pub fn out_of_memory(what: &str) -> MysqlError {
    let message = format!(
        "Out of memory; {what} does not fit at the moment (close prepared statements, or raise http.request_memory)"
    );
    MysqlError::of(errors::OUT_OF_RESOURCES, message)
}

/// An error of the engine or the cluster, as MySQL's.
pub fn refusal(error: &WireError, database: &str) -> MysqlError {
    let ours = error.message.as_str();
    if error.cause == Some(Cause::Killed) {
        return interrupted(ours);
    }
    if let Some(own) = MysqlError::from_engine(ours) {
        return own;
    }
    let said = |code: errors::Code, text: &str| MysqlError::of(code, format!("{text} ({ours})"));
    let deadlock = "Deadlock found when trying to get lock; try restarting transaction";
    let timeout = "Lock wait timeout exceeded; try restarting transaction";
    let mistake = Mistake::of(ours);
    let place = match mistake {
        Mistake::Violation { place, .. } => place,
        _ => ours,
    };
    match error.code {
        ErrorCode::Unique | ErrorCode::PrimaryKey | ErrorCode::RowId => said(
            errors::DUP_ENTRY,
            &format!("Duplicate entry for key '{}'", one_key(place)),
        ),
        ErrorCode::NotNull => {
            let column = place.rsplit('.').next().unwrap_or(place);
            MysqlError::of(
                errors::BAD_NULL,
                format!("Column '{column}' cannot be null"),
            )
        }
        _ if mistake == Mistake::UnfitParentKey => MysqlError::unsupported(&format!(
            "a foreign key to columns that are not a unique key: add one on exactly those columns ({ours})"
        )),
        ErrorCode::ForeignKey => said(
            errors::NO_REFERENCED_ROW,
            "Cannot add or update a child row: a foreign key constraint fails",
        ),
        ErrorCode::Check => MysqlError::of(
            errors::CHECK_CONSTRAINT_VIOLATED,
            format!("Check constraint '{place}' is violated."),
        ),
        // The word is all that tells it from a failure with the same number.
        ErrorCode::Indeterminate if !ours.contains("indeterminate") => {
            MysqlError::of(errors::UNKNOWN_ERROR, format!("indeterminate: {ours}"))
        }
        ErrorCode::BusySnapshot
        | ErrorCode::Deadlock
        | ErrorCode::TransactionTimeout
        | ErrorCode::Fenced
        | ErrorCode::StreamLost
        | ErrorCode::StreamExpired => said(errors::LOCK_DEADLOCK, deadlock),
        ErrorCode::LockTimeout
        | ErrorCode::LockNowait
        | ErrorCode::Overloaded
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::Busy => said(errors::LOCK_WAIT_TIMEOUT, timeout),
        ErrorCode::NotReady => said(errors::SERVER_SHUTDOWN, "Server shutdown in progress"),
        ErrorCode::ReadOnly | ErrorCode::ReadOnlyStatement => {
            said(errors::CANT_EXECUTE_IN_READ_ONLY_TRANSACTION, READ_ONLY)
        }
        ErrorCode::SchemaChanged => schema_changed(),
        ErrorCode::UnknownDatabase => unknown_database(database),
        ErrorCode::Forbidden => said(errors::TABLEACCESS_DENIED, "command denied to user"),
        ErrorCode::Unauthenticated => said(errors::ACCESS_DENIED, "Access denied"),
        ErrorCode::Refused => said(
            errors::NOT_SUPPORTED_YET,
            "This version of MySQL doesn't yet support this statement",
        ),
        ErrorCode::Interrupt => said(
            errors::QUERY_TIMEOUT,
            "Query execution was interrupted, maximum statement execution time exceeded",
        ),
        _ if mistake == Mistake::IntegerOverflow => {
            said(errors::DATA_OUT_OF_RANGE, "BIGINT value is out of range")
        }
        ErrorCode::Full => said(errors::RECORD_FILE_FULL, "The table is full"),
        code if code.is_of_sqlite() => of_statement(mistake, ours, database),
        _ => MysqlError::of(errors::UNKNOWN_ERROR, ours),
    }
}

/// Several columns are told as one key.
fn one_key(columns: &str) -> String {
    let table = columns.split('.').next().unwrap_or_default();
    let mut names = columns
        .split(", ")
        .map(|name| name.rsplit('.').next().unwrap_or(name));
    let first = names.next().unwrap_or_default();
    names.fold(format!("{table}.{first}"), |key, name| key + "_" + name)
}

/// Translates what is wrong with the statement itself.
fn of_statement(mistake: Mistake<'_>, ours: &str, database: &str) -> MysqlError {
    let (code, text) = match mistake {
        Mistake::NoTable(name) => {
            let table = bare(name);
            let table = called(table.strip_prefix("main.").unwrap_or(table));
            (
                errors::NO_SUCH_TABLE,
                format!("Table '{database}.{table}' doesn't exist"),
            )
        }
        Mistake::NoColumn(name) | Mistake::NoTargetColumn(name) => (
            errors::BAD_FIELD,
            format!("Unknown column '{}' in 'field list'", bare(name)),
        ),
        Mistake::AmbiguousColumn(name) => (
            errors::NON_UNIQ,
            format!("Column '{}' in field list is ambiguous", bare(name)),
        ),
        Mistake::NoFunction(name) => (
            errors::SP_DOES_NOT_EXIST,
            format!("FUNCTION {database}.{} does not exist", bare(name)),
        ),
        Mistake::IndexExists(name) => (
            errors::DUP_KEYNAME,
            format!("Duplicate key name '{}'", bare(name)),
        ),
        Mistake::TableExists(name) => (
            errors::TABLE_EXISTS,
            format!("Table '{}' already exists", bare(name)),
        ),
        Mistake::MisusedAggregate => (
            errors::INVALID_GROUP_FUNC_USE,
            "Invalid use of group function".to_owned(),
        ),
        Mistake::Syntax => (
            errors::PARSE_ERROR,
            format!("You have an error in your SQL syntax ({ours})"),
        ),
        Mistake::TriggerLacksTable(name) => {
            return MysqlError::unsupported(&format!(
                "this ALTER TABLE beside the SQLite trigger '{name}': drop the trigger, and create it again afterwards ({ours})"
            ));
        }
        Mistake::Unsupported => {
            return MysqlError::unsupported(&format!("this statement ({ours})"));
        }
        _ => (errors::UNKNOWN_ERROR, ours.to_owned()),
    };
    MysqlError::of(code, text)
}

/// Returns the name with which a text begins, without its quotes.
fn bare(text: &str) -> &str {
    let end = text.find([' ', ',', ')']).unwrap_or(text.len());
    text[..end].trim_matches(['"', '`', '\'', ':'])
}

/// What it hears until it says ROLLBACK.
pub(crate) fn lost() -> MysqlError {
    let message = "Deadlock found when trying to get lock; try restarting transaction (the transaction was rolled \
                   back, after an earlier error, a time limit, or because this node closed its database)";
    MysqlError::of(errors::LOCK_DEADLOCK, message)
}

/// A name of a savepoint as the engine reads it.
pub(crate) fn no_savepoint(name: &str) -> MysqlError {
    MysqlError::of(
        errors::SP_DOES_NOT_EXIST,
        format!("SAVEPOINT {name} does not exist"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_an_interruption_follows_its_cause_and_not_its_words() {
        for message in ["other words", tidegate_engine::activity::KILLED] {
            let error = WireError::new(ErrorCode::Interrupt, message);
            let told = |cause| {
                refusal(
                    &WireError {
                        cause: Some(cause),
                        ..error.clone()
                    },
                    "shop",
                )
            };
            assert!(told(Cause::Killed).is(errors::QUERY_INTERRUPTED));
            assert!(told(Cause::TimeLimit).is(errors::QUERY_TIMEOUT));
        }
    }

    #[test]
    fn numbers_states_and_words_are_those_that_clients_look_for() {
        for (code, message, number, words) in [
            (
                ErrorCode::Unique,
                "UNIQUE constraint failed: t.a, t.b",
                1062,
                "Duplicate entry for key 't.a_b'",
            ),
            (
                ErrorCode::NotNull,
                "NOT NULL constraint failed: t.a",
                1048,
                "Column 'a' cannot be null",
            ),
            (
                ErrorCode::Error,
                "no such table: x",
                1146,
                "Table 'shop.x' doesn't exist",
            ),
            (
                ErrorCode::Error,
                "no such column: a.b",
                1054,
                "Unknown column 'a.b'",
            ),
            (
                ErrorCode::Error,
                "table \"t\" already exists",
                1050,
                "Table 't' already exists",
            ),
            (
                ErrorCode::Error,
                "near \"x\": syntax error",
                1064,
                "error in your SQL syntax",
            ),
            (
                ErrorCode::BusySnapshot,
                "stale",
                1213,
                "Deadlock found when trying to get lock",
            ),
            (
                ErrorCode::Overloaded,
                "full",
                1205,
                "Lock wait timeout exceeded; try restarting",
            ),
            (
                ErrorCode::Indeterminate,
                "nobody knows",
                1105,
                "indeterminate: nobody knows",
            ),
            (
                ErrorCode::NotReady,
                "stopping",
                1053,
                "Server shutdown in progress",
            ),
        ] {
            let error = WireError::new(code, message);
            let found = refusal(&error, "shop");
            assert_eq!(found.number, number, "{message}");
            assert!(found.message.contains(words), "{}", found.message);
            assert_eq!(found.state.len(), 5);
        }
    }
}
