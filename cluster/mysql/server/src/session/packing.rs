//! What of a session goes along to another node.

use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_wire::pack_fields;

use super::Session;
use super::defaults::Defaults;
use crate::diagnostics::EmptyPage;

/// Fields of the same names in a session, its selection and its history.
pub(crate) struct Settings {
    variables: Vec<(String, String)>,
    database: Option<String>,
    was_dropped: bool,
    used: Vec<String>,
    /// This list is empty. Release 0.5.0 expects it in this place, and does not act on it.
    created: Vec<String>,
    has_lock_timeout: bool,
    enforces_grouping: bool,
    last_id: i64,
    row_count: i64,
    found_rows: i64,
    empty_page: Option<i64>,
}
pack_fields!(Settings: variables, database, was_dropped, used, created, has_lock_timeout, enforces_grouping, last_id,
    row_count, found_rows, empty_page);

impl Session {
    pub(crate) fn settings(&self) -> Settings {
        Settings {
            variables: self.defaults.pack(&self.variables),
            database: self.database.clone(),
            was_dropped: self.selection.was_dropped,
            used: self.selection.used.clone(),
            created: Vec::new(),
            has_lock_timeout: self.has_lock_timeout,
            enforces_grouping: self.enforces_grouping && self.defaults.has_own_mode(),
            last_id: self.history.last_id,
            row_count: self.history.row_count,
            found_rows: self.history.found_rows,
            empty_page: self.history.empty_page.as_ref().map(|it| it.offset),
        }
    }

    pub(crate) fn restore_settings(&mut self, settings: Settings) -> Result<(), MysqlError> {
        self.defaults = Defaults::unpack(&settings.variables);
        self.variables.restore(settings.variables)?;
        self.awaits_upgrade = false;
        self.database = settings.database;
        self.selection.was_dropped = settings.was_dropped;
        self.selection.used = settings.used;
        self.has_lock_timeout = settings.has_lock_timeout;
        self.enforces_grouping = settings.enforces_grouping;
        self.history.last_id = settings.last_id;
        self.history.row_count = settings.row_count;
        self.history.found_rows = settings.found_rows;
        self.history.empty_page = settings.empty_page.map(|offset| EmptyPage {
            offset,
            query: None,
        });
        Ok(())
    }

    pub(crate) fn kept_bytes(&self) -> usize {
        self.prepared.bytes() + self.user_variables.bytes()
    }
}
