//! Packs a connection for another node.

use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_wire::pack::Pack;
use tidegate_mysql_wire::packet::Fields;

use super::connection::Connection;
use super::crossing::State;
use super::error::closing;

impl Connection {
    /// Of a session without an [anchor](crate::transaction::Transaction::anchor).
    pub(super) fn pack(&self) -> State {
        let (session, mut state) = (&self.session, State::default());
        let (settings, kept) = (&mut state.settings.0, &mut state.kept.0);
        self.takes_several.pack(settings);
        session.settings().pack(settings);
        self.transaction.characteristics().pack(settings);
        session.history().diagnostics.pack(settings);
        session.user_variables().pack(kept);
        session.prepared().pack(kept);
        state
    }

    /// Goes on from this state, in no database yet. An error ends the connection.
    pub(super) async fn unpack(&mut self, state: State) -> Result<(), MysqlError> {
        let failed = |why: &str| closing(&format!("the session could not change its shard: {why}"));
        self.router().vacate().await;
        let session = &mut self.session;
        session.activity().set_database(session.server().tenant());
        let [from, kept] = &mut [&state.settings, &state.kept].map(|it| Fields::new(&it.0));
        let ((takes_several, settings), (characteristics, diagnostics)) =
            Pack::unpack(from).ok_or_else(|| failed("its state is unreadable"))?;
        (session.user_variables_mut().unpack(kept))
            .and_then(|()| session.prepared_mut().unpack(kept))
            .ok_or_else(|| failed("it does not fit into http.request_memory"))?;
        session
            .restore_settings(settings)
            .map_err(|it| failed(&it.message))?;
        session.history_mut().diagnostics = diagnostics;
        self.takes_several = takes_several;
        let taken = self
            .transaction
            .take_over(&self.session, characteristics)
            .await;
        taken.map_err(|it| failed(&it.message))
    }
}
