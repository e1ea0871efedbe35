//! The codes of errors, as clients and other nodes see them. `docs/http.md` says what they mean.

use std::fmt;

macro_rules! error_codes {
    ($($(#[$doc:meta])* $variant:ident = ($name:literal, $status:literal, $is_retryable:literal),)*) => {
        /// The kind of an error. Code decides by this value, and never by a message.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum ErrorCode {
            $($(#[$doc])* $variant,)*
        }

        impl ErrorCode {
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// Returns the word that clients see. A released one must not change.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// Returns the HTTP status of a request that fails as a whole with this code.
            pub const fn status(self) -> u16 {
                match self {
                    $(Self::$variant => $status,)*
                }
            }

            /// Returns whether the same request may succeed later.
            pub const fn is_retryable(self) -> bool {
                match self {
                    $(Self::$variant => $is_retryable,)*
                }
            }
        }
    };
}

error_codes! {
    Malformed = ("TIDEGATE_MALFORMED", 400, false),
    Refused = ("TIDEGATE_REFUSED", 400, false),
    Unauthenticated = ("TIDEGATE_UNAUTHENTICATED", 401, false),
    Forbidden = ("TIDEGATE_FORBIDDEN", 403, false),
    UnknownDatabase = ("TIDEGATE_UNKNOWN_DATABASE", 404, false),
    DatabaseExists = ("TIDEGATE_DATABASE_EXISTS", 409, false),
    Overloaded = ("TIDEGATE_OVERLOADED", 503, true),
    ReadOnly = ("TIDEGATE_READ_ONLY", 421, false),
    Indeterminate = ("TIDEGATE_INDETERMINATE", 504, false),
    Fenced = ("TIDEGATE_FENCED", 503, true),
    Stale = ("TIDEGATE_STALE", 503, true),
    NotEnoughReplicas = ("TIDEGATE_NOT_ENOUGH_REPLICAS", 503, true),
    TransactionTimeout = ("TIDEGATE_TXN_TIMEOUT", 408, true),
    TooLarge = ("TIDEGATE_TOO_LARGE", 413, false),
    NotReady = ("TIDEGATE_NOT_READY", 503, true),
    StreamExpired = ("STREAM_EXPIRED", 410, true),
    StreamLost = ("STREAM_LOST", 410, true),
    StreamNotFound = ("STREAM_NOT_FOUND", 404, false),
    BusySnapshot = ("SQLITE_BUSY_SNAPSHOT", 409, true),
    Deadlock = ("TIDEGATE_DEADLOCK", 409, true),
    Busy = ("SQLITE_BUSY", 503, true),
    Interrupt = ("SQLITE_INTERRUPT", 408, false),
    Full = ("SQLITE_FULL", 507, true),
    Io = ("SQLITE_IOERR", 500, false),
    Corrupt = ("SQLITE_CORRUPT", 500, false),
    Internal = ("SQLITE_INTERNAL", 500, false),
    CorruptVirtualTable = ("SQLITE_CORRUPT_VTAB", 500, false),
    Error = ("SQLITE_ERROR", 400, false),
    Abort = ("SQLITE_ABORT", 400, false),
    Mismatch = ("SQLITE_MISMATCH", 400, false),
    Misuse = ("SQLITE_MISUSE", 400, false),
    Range = ("SQLITE_RANGE", 400, false),
    ReadOnlyStatement = ("SQLITE_READONLY", 400, false),
    Schema = ("SQLITE_SCHEMA", 400, false),
    Constraint = ("SQLITE_CONSTRAINT", 400, false),
    Check = ("SQLITE_CONSTRAINT_CHECK", 400, false),
    Datatype = ("SQLITE_CONSTRAINT_DATATYPE", 400, false),
    ForeignKey = ("SQLITE_CONSTRAINT_FOREIGNKEY", 400, false),
    NotNull = ("SQLITE_CONSTRAINT_NOTNULL", 400, false),
    PrimaryKey = ("SQLITE_CONSTRAINT_PRIMARYKEY", 400, false),
    RowId = ("SQLITE_CONSTRAINT_ROWID", 400, false),
    Trigger = ("SQLITE_CONSTRAINT_TRIGGER", 400, false),
    Unique = ("SQLITE_CONSTRAINT_UNIQUE", 400, false),
    /// A statement waited too long for a lock. Its transaction stays open.
    LockTimeout = ("TIDEGATE_LOCK_TIMEOUT", 500, false),
    /// A locking read would have had to wait. Its transaction stays open.
    LockNowait = ("TIDEGATE_LOCK_NOWAIT", 500, false),
    /// The statement was derived from an earlier schema, and was not run.
    SchemaChanged = ("TIDEGATE_SCHEMA_CHANGED", 500, false),
    /// The caller, which is another node, should look for the primary again.
    NotLeading = ("NOT_LEADING", 500, false),
}

impl ErrorCode {
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|code| code.as_str() == name)
    }

    /// Reads the code that another node has sent. An unknown one does not tell whether the request has run.
    pub fn received(name: &str) -> Self {
        Self::named(name).unwrap_or(Self::Indeterminate)
    }

    /// Returns whether the code is `SQLITE_CONSTRAINT` or one of its extended codes.
    pub fn is_constraint(self) -> bool {
        self.as_str().starts_with(Self::Constraint.as_str())
    }

    /// Returns whether SQLite has the same code.
    pub fn is_of_sqlite(self) -> bool {
        self.as_str().starts_with("SQLITE_")
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_read_back_and_an_unknown_one_promises_nothing() {
        for &code in ErrorCode::ALL {
            assert_eq!(ErrorCode::received(code.as_str()), code);
        }
        assert_eq!(ErrorCode::received("NEW"), ErrorCode::Indeterminate);
    }
}
