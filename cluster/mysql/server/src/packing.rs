//! What of a session goes along to another node.

use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_wire::pack::Pack;
use tidegate_mysql_wire::pack_fields;
use tidegate_mysql_wire::packet::Fields;
use tidegate_mysql_wire::session_commands::Begin;

use super::connection::Connection;
use super::crossing::{KEPT_BYTES_MAX, State};
use super::diagnostics::EmptyPage;
use super::error::closing;
use super::prepared::Prepared;
use super::session::Session;
use super::transaction::Lost;
use super::user_variables::UserVariables;

/// Fields of the same names in a connection, its session, selection and transaction.
struct Settings {
    takes_several: bool,
    variables: Vec<(String, String)>,
    database: Option<String>,
    was_dropped: bool,
    used: Vec<String>,
    created: Vec<String>,
    has_lock_timeout: bool,
    enforces_grouping: bool,
    last_id: i64,
    row_count: i64,
    found_rows: i64,
    empty_page: Option<i64>,
    /// True if the client was told.
    lost: Option<bool>,
    unbound: Option<bool>,
    read_only: bool,
    level: String,
    next_read_only: Option<bool>,
    next_isolation: Option<String>,
}
pack_fields!(Settings: takes_several, variables, database, was_dropped, used, created, has_lock_timeout,
    enforces_grouping, last_id, row_count, found_rows, empty_page, lost, unbound, read_only, level, next_read_only,
    next_isolation);

impl Session {
    /// What keeps it on this node, as the end of a sentence.
    pub(super) fn anchor(&self) -> Option<&'static str> {
        if self.holds_any_lock() || self.has_lost_locks() {
            Some("while holding locks (release them first)")
        } else if self.is_in_transaction() && self.transaction.unbound.is_none() {
            Some("in a transaction that has used a table (end it first)")
        } else if !(self.temporary.is_empty() && self.temporary_elsewhere.is_empty()) {
            Some("with temporary tables (drop them first)")
        } else if self.kept_bytes() > KEPT_BYTES_MAX {
            Some("with over 32 MiB of prepared statements and user variables")
        } else {
            None
        }
    }

    /// The same where it would come back to this database, and find a later snapshot.
    pub(super) fn anchor_or_snapshot(&self) -> Option<&'static str> {
        let has_snapshot = self.is_in_transaction() && self.transaction.unbound == Some(true);
        self.anchor()
            .or(has_snapshot.then_some("with a consistent snapshot (end it first)"))
    }

    pub(super) fn kept_bytes(&self) -> usize {
        self.prepared.bytes() + self.user_variables.bytes()
    }

    /// Lets go of what another node has now.
    pub(super) async fn vacate(&mut self) {
        self.forget_transaction().await;
        self.abandon();
        self.release();
        self.rest();
        self.prepared = Prepared::new(self.root.front.bodies.retained());
        self.user_variables = UserVariables::new(self.root.front.bodies.retained());
    }
}

impl Connection {
    /// Of a session without an [anchor](Session::anchor).
    pub(super) fn pack(&self) -> State {
        let (session, mut state) = (&self.session, State::default());
        let (selection, transaction) = (&session.selection, &session.transaction);
        let settings = Settings {
            takes_several: self.takes_several,
            variables: session.variables.settings(),
            database: session.database.clone(),
            was_dropped: selection.was_dropped,
            used: selection.used.clone(),
            created: selection.created.clone(),
            has_lock_timeout: session.has_lock_timeout,
            enforces_grouping: session.enforces_grouping,
            last_id: session.last_id,
            row_count: session.row_count,
            found_rows: session.found_rows,
            empty_page: session.empty_page.as_ref().map(|it| it.offset),
            lost: session.lost.map(|it| it == Lost::Told),
            unbound: transaction.unbound.filter(|_| session.is_in_transaction()),
            read_only: transaction.begun == Begin::Read,
            level: transaction.level.clone(),
            next_read_only: transaction.next_read_only,
            next_isolation: transaction.next_isolation.clone(),
        };
        settings.pack(&mut state.settings.0);
        session.diagnostics.pack(&mut state.settings.0);
        session.user_variables.pack(&mut state.kept.0);
        session.prepared.pack(&mut state.kept.0);
        state
    }

    /// Goes on from this state, in no database yet. An error ends the connection.
    pub(super) async fn unpack(&mut self, state: State) -> Result<(), MysqlError> {
        let failed = |why: &str| closing(&format!("the session could not change its shard: {why}"));
        let session = &mut self.session;
        session.vacate().await;
        session.activity.set_database(session.server.tenant());
        let [from, kept] = &mut [&state.settings, &state.kept].map(|it| Fields::new(&it.0));
        let read = Settings::unpack(from).zip(Pack::unpack(from));
        let (settings, diagnostics) = read.ok_or_else(|| failed("its state is unreadable"))?;
        (session.user_variables.unpack(kept))
            .and_then(|()| session.prepared.unpack(kept))
            .ok_or_else(|| failed("it does not fit into http.request_memory"))?;
        (session.variables.restore(settings.variables)).map_err(|it| failed(&it.message))?;
        self.takes_several = settings.takes_several;
        session.diagnostics = diagnostics;
        session.database = settings.database;
        session.selection.was_dropped = settings.was_dropped;
        session.selection.used = settings.used;
        session.selection.created = settings.created;
        session.has_lock_timeout = settings.has_lock_timeout;
        session.enforces_grouping = settings.enforces_grouping;
        session.last_id = settings.last_id;
        session.row_count = settings.row_count;
        session.found_rows = settings.found_rows;
        session.empty_page = settings.empty_page.map(|offset| EmptyPage {
            offset,
            query: None,
        });
        session.transaction.begun = if settings.read_only {
            Begin::Read
        } else {
            Begin::Write
        };
        if let Some(snapshot) = settings.unbound {
            (session.lost, session.selection.is_unbound) = (None, true);
            let begun = session.start(Some(settings.read_only), snapshot).await;
            begun.map_err(|it| failed(&it.message))?;
        }
        session.lost = settings
            .lost
            .map(|is_told| if is_told { Lost::Told } else { Lost::Untold });
        session.transaction.level = settings.level;
        session.transaction.next_read_only = settings.next_read_only;
        session.transaction.next_isolation = settings.next_isolation;
        Ok(())
    }
}
