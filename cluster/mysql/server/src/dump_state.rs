//! What `restoring` remembers from one statement to the next.

/// What a session knows of the dump that it may be loading.
#[derive(Default)]
pub(super) struct DumpState {
    /// The table that its last statements have filled, with true if that may become loose.
    pub(super) filled: Option<(String, bool)>,
    /// Its last SET was the one behind each CREATE TABLE, the only sign of `mysqldump --compact`.
    pub(super) is_compact: bool,
    /// The table of that CREATE TABLE.
    pub(super) created: Option<String>,
    /// Its open transaction has run a statement.
    pub(super) has_work: bool,
}
