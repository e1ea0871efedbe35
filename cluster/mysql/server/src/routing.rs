//! Takes a session to the database of its next statement.
//!
//! A session is in one database at a time, which need not be the selected one. Names are resolved for each statement, so
//! one that was dropped or restored is noticed. Locks keep a session where it is, and so does a transaction from its
//! first table on. Before that the transaction moves along: `mysqldump` begins one, and then selects a database.

use std::sync::Arc;

use tidegate_access::auth::Role;
use tidegate_databases::shards::Route;
use tidegate_databases::{DEFAULT, Name};
use tidegate_engine::Value;
use tidegate_engine::parsing::aside;
use tidegate_engine::request_cost::SCAN_SPEEDUP;
use tidegate_front::seats::Seats;
use tidegate_mysql_dialect::{MysqlError, Surroundings};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::session_commands::{Begin, SessionCommand};
use tidegate_mysql_wire::words::each_word;

use super::MysqlServer;
use super::database_orders::is_order;
use super::error::{
    ends_connection, ends_transaction, no_database, unknown_database, wrong_database_name,
};
use super::handshake::Credential;
use super::mentions::{Mentions, reads_database_variable};
use super::selection::{Departure, remember};
use super::session::Session;
use super::transaction::Lost;

/// Backup tools and installers select this schema. It has no tables, and no list has it, so that a dump of all databases
/// leaves it out.
const EMPTY_SCHEMA: &str = "mysql";

static SEATS: Seats = Seats::new();

/// Where a database is.
pub(super) enum Found {
    Here(Arc<MysqlServer>),
    At(Route),
}

impl Session {
    /// Does the same as [`Self::identify`] for a client that may have been idle.
    pub async fn identify_anew(&mut self) -> Result<(), MysqlError> {
        self.client.credential.prepare(&self.root, None).await?;
        self.identify()
    }

    /// Checks a JWT before a command leaves the database in which it began, for this one or for any.
    pub(super) async fn identify_for(&mut self, name: Option<&str>) -> Result<(), MysqlError> {
        if !matches!(self.client.credential, Credential::Said(_)) || self.root.sharded().is_none() {
            return Ok(());
        }
        let name = name.map(|it| self.root.proper_name(it).to_ascii_lowercase());
        if name.is_some() && name.as_deref() == self.server.name() {
            return Ok(());
        }
        Box::pin(self.client.credential.prepare(&self.root, name.as_deref())).await?;
        self.identify()
    }

    /// Asks again who the client is, before each command.
    pub fn identify(&mut self) -> Result<(), MysqlError> {
        let (who, scope) = self.client.credential.identify(&self.root)?;
        (self.selection.role, self.selection.scope) = (who.role, scope);
        let before = std::mem::replace(&mut self.client.who, who).role;
        if self
            .server
            .name()
            .is_some_and(|name| !self.selection.scope.allows(name))
        {
            self.abandon();
        }
        self.take_role(before);
        Ok(())
    }

    /// USE. The database is not opened, and the session goes to another shard only with its next statement.
    pub async fn choose(&mut self, name: &str) -> Result<(), MysqlError> {
        let only = &self.root.config.database;
        if self.is_empty_schema(Some(name)) {
            // Without named databases nothing records whether a transaction has used a table.
            if self.root.enabled().is_none() && self.server.name().is_some() && self.is_pinned() {
                return Err(MysqlError::unsupported(
                    "USE mysql in a transaction or under a lock",
                ));
            }
        } else if self.root.enabled().is_none() && name != only {
            let message = format!(
                "Unknown database '{name}' (this server has one, '{only}': mysql.database sets its name, and `tidegate db enable` allows more)"
            );
            return Err(MysqlError::of(errors::BAD_DB, message));
        }
        self.leave_foreign();
        let found = self.resolve_anew(name).await?;
        let server = match &found {
            Found::Here(server) => server.clone(),
            Found::At(_) => self.root.without_database(),
        };
        // At once: `mysqldump` takes a failed SHOW TABLES for an empty database.
        self.bind_to(name, &found)?;
        self.database = Some(match self.root.proper_name(name) {
            DEFAULT => spelling(&self.root, Some(name)).to_owned(),
            _ => name.to_ascii_lowercase(),
        });
        if !self.is_pinned() {
            self.enter(server);
        }
        Ok(())
    }

    fn is_empty_schema(&self, name: Option<&str>) -> bool {
        name == Some(EMPTY_SCHEMA) && self.root.proper_name(EMPTY_SCHEMA) != DEFAULT
    }

    /// Notes that it selects or uses a database, if it may.
    fn bind_to(&mut self, name: &str, found: &Found) -> Result<(), MysqlError> {
        match found {
            Found::At(_) => self.check_unanchored(name)?,
            Found::Here(server) if server.name() == self.server.name() => {}
            Found::Here(server) => self.check_movable(server)?,
        }
        remember(&mut self.selection.used, self.root.proper_name(name));
        Ok(())
    }

    /// The database of tables that a statement names without one.
    pub(super) fn home(&self) -> Option<String> {
        let has_default = !self.selection.was_dropped && self.selection.scope.allows(DEFAULT);
        self.database
            .clone()
            .or_else(|| has_default.then(|| self.root.default_name().to_owned()))
    }

    /// Before each statement. A prepared one has the [home](Self::home) in which it was prepared.
    pub(super) async fn route(
        &mut self,
        statement: &Statement,
        given: &[Value],
        home: Option<Option<String>>,
    ) -> Result<(), MysqlError> {
        (self.selection.surroundings, self.selection.is_unbound) = (None, false);
        self.selection.gathered = None;
        if Arc::ptr_eq(&self.server, &self.root)
            && self.root.enabled().is_none()
            && !self.is_empty_schema(self.database.as_deref())
        {
            return Ok(());
        }
        // EXECUTE goes where its statement does.
        let executes = each_word(&statement.shape)
            .next()
            .is_some_and(|it| it.is("EXECUTE"));
        let named = executes
            .then(|| self.executed_statement(&statement.shape).map(Box::new))
            .transpose()?;
        let (statement, home) = match &named {
            Some(named) => (&named.0, named.1.clone()),
            None => (statement, home.unwrap_or_else(|| self.home())),
        };
        let routed = Box::pin(self.route_from(statement, given, home.as_deref())).await;
        // A move may have ended while it waited for its database.
        if routed.as_ref().is_err_and(ends_connection)
            && self.selection.departure.is_none()
            && self.is_in_foreign()
        {
            return Box::pin(self.route_from(statement, given, home.as_deref())).await;
        }
        routed
    }

    async fn route_from(
        &mut self,
        statement: &Statement,
        given: &[Value],
        home: Option<&str>,
    ) -> Result<(), MysqlError> {
        let verb = each_word(&statement.shape).next();
        let is = |any: &[&str]| verb.is_some_and(|verb| any.iter().any(|it| verb.is(it)));
        self.leave_foreign();
        if self.is_pinned() {
            match self.hold().await {
                Err(refusal) if refusal.is(errors::BAD_DB) => self.abandon(),
                Err(_) if is(&["ROLLBACK"]) => {}
                held => held?,
            }
        }
        if self.dropped_locks {
            self.rows()?;
        }
        self.selection.is_unbound = true;
        if is(&["USE", "COMMIT", "ROLLBACK"])
            || (self.root.enabled().is_some() && is_order(&statement.shape))
        {
            return Ok(());
        }
        let mut mentions = aside(statement.shape.len() / SCAN_SPEEDUP, || {
            Mentions::of(&statement.shape)
        });
        mentions.selected |=
            is(&["SAVEPOINT"]) && (self.transaction.unbound.is_some() || !self.is_pinned());
        mentions.catalogue |= reads_database_variable(statement);
        let binds = mentions.selected || !mentions.named.is_empty();
        if mentions.sessions {
            self.identify_for(None).await?;
            self.require_entry(binds || mentions.catalogue)?;
        }
        let name = self.target(&mentions, (statement, given), home).await?;
        if binds && self.is_empty_schema(name.as_deref()) && !is(&["SHOW", "SAVEPOINT"]) {
            let message =
                "Access denied to database 'mysql' (it has no tables: select another database)";
            return Err(MysqlError::of(errors::DBACCESS_DENIED, message));
        }
        let is_there = name.as_deref().map(|it| self.root.proper_name(it)) == self.server.name();
        // BEGIN commits what is open, and should not then wait for its turn in a database that the client has left.
        if is(&["BEGIN", "START"])
            && !is_there
            && !self.holds_any_lock()
            && SessionCommand::read(statement).is_ok()
        {
            self.commit_open().await?;
        }
        if !self.is_pinned() || (!is_there && (binds || mentions.catalogue)) {
            // A snapshot is taken at once, so it needs the database before any table does.
            let takes_snapshot =
                is(&["START"]) && each_word(&statement.shape).any(|it| it.is("SNAPSHOT"));
            let server = self
                .server_for(name.as_deref(), &mentions, binds, takes_snapshot)
                .await?;
            self.move_to(server).await?;
            if self.dropped_locks {
                self.rows()?;
            }
        }
        if binds {
            remember(
                &mut self.selection.used,
                self.server.name().unwrap_or(DEFAULT),
            );
            (self.selection.is_unbound, self.transaction.unbound) = (false, None);
        }
        if binds || is(&["BEGIN", "START"]) {
            self.hold_if_needed().await?;
        }
        // A plan that knows all names is not kept.
        let all = match mentions.lists || self.selection.gathered.is_some() {
            true => Some(Box::pin(self.visible_names()).await?),
            false => None,
        };
        let own = spelling(&self.server, name.as_deref());
        if all.is_some() || own != self.server.config.database || home != Some(own) {
            self.selection.surroundings = Some(Arc::new(Surroundings {
                own: own.to_owned(),
                selected: home.map(str::to_owned),
                all,
            }));
        }
        Ok(())
    }

    /// The server for a statement about this database, unless that has to run on another shard.
    async fn server_for(
        &mut self,
        name: Option<&str>,
        mentions: &Mentions,
        binds: bool,
        takes_snapshot: bool,
    ) -> Result<Arc<MysqlServer>, MysqlError> {
        let needs_it =
            binds || takes_snapshot || mentions.catalogue || !mentions.compared.is_empty();
        // What a client says before it selects a database must not depend on the first shard.
        let stays = !needs_it
            && ((self.database.is_none() && !self.root.has_default())
                || (mentions.sessions && self.root.sharded().is_some()));
        let Some(name) = name.filter(|_| !stays) else {
            return Ok(self.root.without_database());
        };
        let found = match self.resolve(name).await {
            Err(refusal)
                if !binds && matches!(refusal.code(), errors::BAD_DB | errors::DBACCESS_DENIED) =>
            {
                return Ok(self.root.without_database());
            }
            found => found?,
        };
        if binds {
            self.bind_to(name, &found)?;
        }
        match found {
            Found::Here(server) => Ok(server),
            Found::At(route) => {
                self.check_unanchored(name)?;
                Err(self.depart(Departure::To(
                    route,
                    self.root.proper_name(name).to_ascii_lowercase(),
                )))
            }
        }
    }

    /// The one database that a statement is about.
    async fn target(
        &mut self,
        mentions: &Mentions,
        (statement, given): (&Statement, &[Value]),
        home: Option<&str>,
    ) -> Result<Option<String>, MysqlError> {
        let mut names = mentions.named.clone();
        if mentions.selected {
            names.push(home.ok_or_else(no_database)?.to_owned());
        }
        let asks_for_one = mentions.lists && mentions.compared.len() == 1 && names.is_empty();
        if mentions.catalogue {
            let surveyed = Box::pin(self.survey(mentions, (statement, given), home)).await?;
            if surveyed.len() == 1 {
                names.extend(surveyed);
            }
        }
        if (mentions.catalogue || asks_for_one)
            && self.selection.gathered.is_none()
            && !mentions.compared.is_empty()
        {
            let values = self.values(statement, given).unwrap_or_default();
            let compared = mentions
                .compared
                .iter()
                .filter_map(|at| values.get(*at)?.as_text());
            names.extend(Box::pin(self.visible_among(compared.collect())).await?);
        }
        let Some(first) = names.first() else {
            return Ok(home.map(str::to_owned));
        };
        let Some(second) = names
            .iter()
            .find(|it| self.root.proper_name(it) != self.root.proper_name(first))
        else {
            return Ok(Some(first.clone()));
        };
        self.resolve_anew(first).await?;
        self.resolve_anew(second).await?;
        Err(MysqlError::unsupported(&format!(
            "two databases in one statement (`{first}` and `{second}`)"
        )))
    }

    /// Identifies the client. Until a tenant's connection uses a database, it counts under its token's list of names.
    pub(super) fn admit(&mut self) -> Result<(), MysqlError> {
        self.identify()?;
        let (scope, seat) = (&self.selection.scope, &self.selection.seat);
        if scope.allows(DEFAULT) || self.is_guest() || !seat.is_unused() {
            return Ok(());
        }
        let names = scope.to_string();
        if seat.take(&SEATS, &names, self.root.config.connections_max) {
            return Ok(());
        }
        let message = format!(
            "Too many connections (database '{names:.100}' has half of mysql.connections_max)"
        );
        Err(MysqlError::of(errors::CON_COUNT, message))
    }

    /// Error 1044 unless the token has this role in the database that its client calls so.
    pub(super) fn require(&self, name: &str, needed: Role) -> Result<(), MysqlError> {
        let why = match self.selection.role_in(self.root.proper_name(name)) {
            Some(_) if needed >= Role::Schema && self.client.who.is_tenant() => {
                "a tenant's token cannot create or drop databases"
            }
            Some(role) if role >= needed => return Ok(()),
            Some(_) => "this needs a token with the role `schema`",
            None => {
                "the token is for other databases: use one for this name, or with the role `admin`"
            }
        };
        let (user, host) = self.client.user.rsplit_once('@').unwrap_or_default();
        let message =
            format!("Access denied for user '{user}'@'{host}' to database '{name:.100}' ({why})");
        Err(MysqlError::of(errors::DBACCESS_DENIED, message))
    }

    /// [`Self::resolve`], without trust in where a database was last found.
    pub(super) async fn resolve_anew(&mut self, name: &str) -> Result<Found, MysqlError> {
        let before = std::mem::replace(&mut self.selection.doubts_routes, true);
        let found = Box::pin(self.resolve(name)).await;
        self.selection.doubts_routes = before;
        found
    }

    /// Rights are checked before existence.
    async fn resolve(&mut self, name: &str) -> Result<Found, MysqlError> {
        self.identify_for(Some(name)).await?;
        if self.is_empty_schema(Some(name)) && self.selection.scope.allows(DEFAULT) {
            return Ok(Found::Here(self.root.without_database()));
        }
        self.require(name, Role::Read)?;
        let root = self.root.clone();
        // A session that cannot leave its database keeps its seat there.
        let may_move =
            !self.is_pinned() || self.transaction.unbound.is_some() && !self.holds_any_lock();
        if root.proper_name(name) == DEFAULT {
            if may_move {
                self.selection.seat.leave();
            }
            let route = match root.sharded() {
                Some(databases) => Box::pin(self.locate(databases, None)).await?,
                None => None,
            };
            return Ok(route.map_or(Found::Here(root), Found::At));
        }
        let databases = root.enabled().ok_or_else(|| unknown_database(name))?;
        let parsed = Name::parse(name).map_err(|error| {
            match (1..=64).contains(&name.len()) && !name.ends_with(' ') {
                true => unknown_database(name),
                false => wrong_database_name(name, &error),
            }
        })?;
        let mut may_have_left = true;
        let found = loop {
            if root.sharded().is_some()
                && let Some(route) = Box::pin(self.locate(databases, Some(&parsed))).await?
            {
                break Found::At(route);
            }
            match self.meanwhile(databases.find(&parsed)).await {
                Ok(database) if self.server.id() == Some(database.id) => {
                    break Found::Here(self.server.clone());
                }
                Ok(database) => break Found::Here(root.of(parsed.as_str(), database)),
                Err(error) if error.retryable && may_have_left && root.sharded().is_some() => {
                    may_have_left = false
                }
                Err(error) => return Err(super::error::refusal(&error, name)),
            }
        };
        let max = root.config.connections_max;
        if may_move && !self.selection.seat.take(&SEATS, parsed.as_str(), max) {
            let message = format!(
                "Too many connections (database '{parsed}' has half of mysql.connections_max)"
            );
            return Err(MysqlError::of(errors::CON_COUNT, message));
        }
        Ok(found)
    }

    /// Those of these databases that the token may use. It needs only their shards.
    pub(super) async fn visible_among(
        &mut self,
        mut names: Vec<&str>,
    ) -> Result<Vec<String>, MysqlError> {
        if self.root.sharded().is_none() {
            let visible = self.visible_names().await?;
            return Ok(names
                .iter()
                .filter_map(|name| visible.iter().find(|it| it.eq_ignore_ascii_case(name)))
                .cloned()
                .collect());
        }
        names.dedup();
        let mut visible = Vec::new();
        for name in names {
            if self.is_visible(name).await? {
                visible.push(name.to_ascii_lowercase());
            }
        }
        Ok(visible)
    }

    /// The databases that the token may use. Without shards and a primary, as far as this node knows.
    pub(super) async fn visible_names(&mut self) -> Result<Vec<String>, MysqlError> {
        const REFRESH_MAX: std::time::Duration = std::time::Duration::from_millis(500);
        let mut names = Vec::new();
        if let Some(databases) = self.root.sharded().cloned() {
            self.identify_for(None).await?;
            names = self.names_everywhere(&databases).await?;
        }
        if let Some(databases) = self
            .root
            .enabled()
            .filter(|it| it.shard().is_none())
            .cloned()
        {
            match self.freshness().is_any() {
                true => drop(tokio::time::timeout(REFRESH_MAX, databases.refresh()).await),
                false => databases
                    .refresh()
                    .await
                    .map_err(|error| self.refusal(&error))?,
            }
            names.extend(databases.names().iter().map(Name::to_string));
        }
        let scope = &self.selection.scope;
        names.retain(|name| scope.allows(name));
        names.extend(
            scope
                .allows(DEFAULT)
                .then(|| self.root.default_name().to_owned()),
        );
        names.sort();
        Ok(names)
    }

    pub(super) fn holds_any_lock(&self) -> bool {
        self.holds_locks() || self.read_lock.is_some() || self.is_locked
    }

    pub(super) fn is_pinned(&self) -> bool {
        self.is_in_transaction() || self.holds_any_lock()
    }

    /// Error 1235 if locks or a transaction keep it from another database.
    fn check_movable(&self, server: &MysqlServer) -> Result<(), MysqlError> {
        let (from, to) = (&self.server.config.database, &server.config.database);
        let what = if self.holds_any_lock() {
            format!("using `{to}` while holding locks in `{from}` (release them first)")
        } else if self.is_in_transaction() && self.transaction.unbound.is_none() {
            format!("two databases in one transaction (`{from}` and `{to}`)")
        } else {
            return Ok(());
        };
        Err(MysqlError::unsupported(&what))
    }

    /// Enters a database, with the open transaction if that has used no table.
    pub(super) async fn move_to(&mut self, server: Arc<MysqlServer>) -> Result<(), MysqlError> {
        if Arc::ptr_eq(&server, &self.server) || !self.is_pinned() {
            self.enter(server);
            return Ok(());
        }
        self.check_movable(&server)?;
        let snapshot = self.transaction.unbound == Some(true);
        let read_only = self.transaction.begun == Begin::Read;
        self.transaction.next_isolation = Some(self.transaction.level.clone());
        self.forget_transaction().await;
        self.enter(server);
        let begun = match self.hold().await {
            Ok(()) => self.start(Some(read_only), snapshot).await,
            failed => failed,
        };
        begun.inspect_err(|error| {
            self.lost = Some(if ends_transaction(error) {
                Lost::Told
            } else {
                Lost::Untold
            })
        })
    }

    /// Its database is gone, or no longer the token's. So are its transaction and its locks.
    pub(super) fn abandon(&mut self) {
        if self.transaction.reading.take().is_some() {
            self.lost = Some(Lost::Untold);
        }
        self.is_locked = false;

        self.enter(self.root.without_database());
    }

    fn enter(&mut self, server: Arc<MysqlServer>) {
        if Arc::ptr_eq(&server, &self.server) {
            return;
        }
        self.release();
        self.selection.hold = None;
        let awaited = &mut self.selection.awaited;
        awaited.extend(
            self.awaited
                .take()
                .map(|position| (self.server.id(), position)),
        );
        self.awaited = awaited
            .extract_if(.., |(id, _)| *id == server.id())
            .last()
            .map(|(_, position)| position);
        self.temporary_elsewhere.append(&mut self.temporary);
        self.temporary = self
            .temporary_elsewhere
            .extract_if(.., |claim| claim.is_of(&server))
            .collect();
        // They hid tables of the same names, which its next statement would now change.
        self.dropped_locks |= self
            .temporary_elsewhere
            .iter()
            .any(|claim| claim.database() == server.name());
        if let Some(page) = &mut self.empty_page {
            page.query = None;
        }
        self.restoring = Default::default();
        self.activity.set_database(server.tenant());
        for memory in [&mut self.prepared.memory, &mut self.user_variables.memory] {
            memory.move_to(server.front.bodies.retained());
        }
        self.server = server;
        self.note_new_snapshot();
        self.take_role(self.client.who.role);
    }

    fn take_role(&mut self, before: Role) {
        let role = self
            .server
            .name()
            .and_then(|name| self.selection.role_in(name))
            .unwrap_or(Role::Read);
        self.client.who.role = role;
        if role != before {
            self.activity.set_client(self.client.listed());
            if let Some(rows) = &mut self.rows {
                rows.set_rights(role.rights());
            }
        }
    }
}

/// `default` has two names, and answers to the one by which it was called.
fn spelling<'a>(server: &'a MysqlServer, called: Option<&str>) -> &'a str {
    match server.name() == Some(DEFAULT)
        && called.is_some_and(|it| it.eq_ignore_ascii_case(DEFAULT))
    {
        true => DEFAULT,
        false if server.name().is_none() && called == Some(EMPTY_SCHEMA) => EMPTY_SCHEMA,
        false => &server.config.database,
    }
}
