//! Which shard has a session's database, and whether the session may go there.
//!
//! A session leaves before a statement begins: routing fails with a [`Departure`] noted, and its connection acts on that.

use std::collections::BTreeSet;
use std::sync::Arc;

use tidegate_databases::catalog::State;
use tidegate_databases::shards::{Location, Route};
use tidegate_databases::{Databases, Name};
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;

use super::Session;
use super::routing::Router;
use super::selection::Departure;
use crate::credential::Credential;
use crate::error::{closing, refusal};
use crate::prepared::Prepared;
use crate::user_variables::UserVariables;
use crate::{MysqlServer, Serves};

impl MysqlServer {
    /// Its databases, if there are shards or may be.
    pub(crate) fn sharded(&self) -> Option<&Arc<Databases>> {
        self.enabled()
            .filter(|it| it.shard().is_some() || !it.knows_shard())
    }

    /// False where `default` is the first shard's, or may be.
    pub(crate) fn has_default(&self) -> bool {
        self.enabled()
            .is_none_or(|it| it.knows_shard() && !it.is_later_shard())
    }
}

impl Router<'_> {
    /// Lets go of what another node has now.
    pub(crate) async fn vacate(&mut self) {
        self.transaction.forget_transaction(self.session).await;
        self.abandon();
        self.transaction.release(self.session);
        self.session.drop_pass();
        self.transaction.rest(self.session);
        self.session.prepared = Prepared::new(self.session.root.front.bodies.retained());
        self.session.user_variables = UserVariables::new(self.session.root.front.bodies.retained());
    }

    /// The way to a database, unless that is on this shard. Waits through the end of a move.
    pub(super) async fn locate(
        &mut self,
        databases: &Databases,
        name: Option<&Name>,
    ) -> Result<Option<Route>, MysqlError> {
        if let Some(name) = name.filter(|_| self.session.selection.doubts_routes) {
            databases.reroute(name);
        }
        // The move would wait for what an earlier statement of this command has held.
        self.session.drop_pass();
        self.transaction.rest(self.session);
        let continues =
            self.transaction.is_pinned() && self.session.server.name() == name.map(Name::as_str);
        let found = self
            .transaction
            .meanwhile(self.session, databases.locate(name, continues))
            .await;
        match found.map_err(|error| refusal(&error, name.map_or("", Name::as_str)))? {
            Location::At(route) => Ok(Some(route)),
            Location::Here(pass) => {
                self.session.selection.pass = Some(pass);
                Ok(None)
            }
        }
    }

    /// Leaves such a database, and loses its transaction and its locks there.
    pub(super) fn leave_foreign(&mut self) {
        if self.session.is_in_foreign() {
            self.abandon();
        }
    }

    /// An error if it could not go to this database of another shard. It ends a connection whose own database has left.
    pub(super) fn check_unanchored(&self, name: &str) -> Result<(), MysqlError> {
        let Some(anchor) = self.transaction.anchor(self.session) else {
            return Ok(());
        };
        let is_it = |other: &str| other.eq_ignore_ascii_case(name);
        let mut temporary = self.transaction.temporary().all();
        let has_moved = temporary.any(|it| it.database().is_some_and(is_it))
            || (!self.transaction.is_pinned()
                && self
                    .session
                    .selection
                    .used
                    .last()
                    .is_some_and(|it| is_it(it)));
        Err(match has_moved {
            true => closing(&format!(
                "`{name}` has moved to another shard, and this session cannot follow it: connect again"
            )),
            false => MysqlError::unsupported(&format!("using `{name}` on another shard {anchor}")),
        })
    }

    /// Session ids are those of the entry node, so KILL and PROCESSLIST run there.
    pub(crate) fn require_entry(&mut self, uses_table: bool) -> Result<(), MysqlError> {
        if !self.session.is_guest() {
            return Ok(());
        }
        match self
            .transaction
            .anchor_or_snapshot(self.session)
            .or(uses_table.then_some("in a statement that uses a table"))
        {
            Some(why) => Err(MysqlError::unsupported(&format!(
                "KILL or PROCESSLIST through another shard {why}"
            ))),
            None => Err(self.session.depart(Departure::Back)),
        }
    }

    /// The named databases of all shards. An error unless all answer.
    pub(super) async fn names_everywhere(
        &mut self,
        databases: &Databases,
    ) -> Result<Vec<String>, MysqlError> {
        let incomplete = |why: &str| {
            MysqlError::of(
                errors::UNKNOWN_ERROR,
                format!("The list of databases would be incomplete ({why})"),
            )
        };
        if !databases.knows_shard() {
            databases
                .refresh()
                .await
                .map_err(|it| incomplete(&it.message))?;
        }
        let (all, silent) = self
            .transaction
            .meanwhile(self.session, databases.list_everywhere(None))
            .await;
        if let Some(shard) = silent.first() {
            return Err(incomplete(&format!("shard {shard} does not answer")));
        }
        let named = |states: &[State]| {
            let rows = all
                .iter()
                .map(|it| &it.row)
                .filter(|it| states.contains(&it.state));
            BTreeSet::from_iter(rows.map(|it| it.name.to_string()))
        };
        let mut names = named(&[State::Live, State::Incoming]);
        // Its target may have answered before it arrived.
        for name in &named(&[State::Moved]) - &names {
            if self
                .is_visible(&name)
                .await
                .map_err(|it| incomplete(&it.message))?
            {
                names.insert(name);
            }
        }
        Ok(Vec::from_iter(names))
    }

    /// True for a database of any shard that the token may use.
    pub(super) async fn is_visible(&mut self, name: &str) -> Result<bool, MysqlError> {
        match self.resolve_anew(name).await {
            Err(error)
                if matches!(
                    error.code(),
                    errors::BAD_DB | errors::DBACCESS_DENIED | errors::WRONG_DB_NAME
                ) =>
            {
                Ok(false)
            }
            found => found.map(|_| true),
        }
    }
}

impl Session {
    /// Its client is connected to a node of another shard.
    pub(crate) fn is_guest(&self) -> bool {
        matches!(self.client.credential, Credential::Vouched(..))
    }

    /// True in a database that is not this shard's, or no longer.
    pub(crate) fn is_in_foreign(&self) -> bool {
        match &self.server.serves {
            Serves::Default => self.root.enabled().is_some_and(|it| it.is_later_shard()),
            Serves::Named(database) => {
                let row = self.root.sharded().and_then(|it| it.row_of(database.id));
                row.is_some_and(|it| it.state.is_elsewhere())
            }
            Serves::Nothing(_) => false,
        }
    }

    /// Gives the error that ends its routing. No client sees that.
    pub(super) fn depart(&mut self, departure: Departure) -> MysqlError {
        self.selection.departure = Some(departure);
        closing("this statement is for another shard")
    }

    /// Its next statement has to run on another node.
    pub(crate) fn is_departing(&self) -> bool {
        self.selection.departure.is_some()
    }

    pub(crate) fn take_departure(&mut self) -> Option<Departure> {
        self.selection.departure.take()
    }

    /// While this is on, it does not trust where a database was last found.
    pub(crate) fn doubt_routes(&mut self, doubts: bool) {
        self.selection.doubts_routes = doubts;
    }

    /// A move of its database need not wait for it any longer.
    pub(crate) fn drop_pass(&mut self) {
        self.selection.pass = None;
    }
}
