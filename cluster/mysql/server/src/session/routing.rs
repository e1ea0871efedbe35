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
use tidegate_mysql_dialect::{Gathered, MysqlError, Surroundings};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::session_commands::SessionCommand;
use tidegate_mysql_wire::words::each_word;

use super::Session;
use super::defaults::depends_on_defaults;
use super::selection::{Departure, remember};
use crate::MysqlServer;
use crate::credential::Credential;
use crate::dump_state::DumpState;
use crate::environment::Environment;
use crate::error::{ends_connection, no_database, refusal, unknown_database, wrong_database_name};
use crate::mentions::{Mentions, reads_database_variable};
use crate::named_statements::executed_statement;
use crate::transaction::Transaction;
use crate::verb::is_order;

/// Backup tools and installers select this schema. It has no tables, and no list has it, so that a dump of all databases
/// leaves it out.
const EMPTY_SCHEMA: &str = "mysql";

static SEATS: Seats = Seats::new();

/// Changes the database of a session and of its transaction together.
pub(crate) struct Router<'s> {
    pub(super) session: &'s mut Session,
    pub(super) transaction: &'s mut Transaction,
    /// The catalogue of the statement that is being routed, if that is about several databases.
    pub(super) gathered: Option<Arc<Gathered>>,
}

impl<'s> Router<'s> {
    pub fn new(session: &'s mut Session, transaction: &'s mut Transaction) -> Self {
        Self {
            session,
            transaction,
            gathered: None,
        }
    }
}

/// Where a database is.
pub(crate) enum Found {
    Here(Arc<MysqlServer>),
    At(Route),
}

impl Router<'_> {
    /// Does the same as [`Self::identify`] for a client that may have been idle.
    pub(crate) async fn identify_anew(&mut self) -> Result<(), MysqlError> {
        self.session
            .client
            .credential
            .prepare(&self.session.root, None)
            .await?;
        self.identify()
    }

    /// Checks a JWT before a command leaves the database in which it began, for this one or for any.
    pub(crate) async fn identify_for(&mut self, name: Option<&str>) -> Result<(), MysqlError> {
        if !matches!(self.session.client.credential, Credential::Said(_))
            || self.session.root.sharded().is_none()
        {
            return Ok(());
        }
        let name = name.map(|it| self.session.root.proper_name(it).to_ascii_lowercase());
        if name.is_some() && name.as_deref() == self.session.server.name() {
            return Ok(());
        }
        Box::pin(
            self.session
                .client
                .credential
                .prepare(&self.session.root, name.as_deref()),
        )
        .await?;
        self.identify()
    }

    /// Asks again who the client is, before each command.
    pub(crate) fn identify(&mut self) -> Result<(), MysqlError> {
        let (who, scope) = self
            .session
            .client
            .credential
            .identify(&self.session.root)?;
        (self.session.selection.role, self.session.selection.scope) = (who.role, scope);
        let before = std::mem::replace(&mut self.session.client.who, who).role;
        if self
            .session
            .server
            .name()
            .is_some_and(|name| !self.session.selection.scope.allows(name))
        {
            self.abandon();
        }
        self.take_role(before);
        Ok(())
    }

    /// USE. The database is not opened, and the session goes to another shard only with its next statement.
    pub(crate) async fn choose(&mut self, name: &str) -> Result<(), MysqlError> {
        let only = &self.session.root.config.database;
        if self.session.is_empty_schema(Some(name)) {
            // Without named databases nothing records whether a transaction has used a table.
            if self.session.root.enabled().is_none()
                && self.session.server.name().is_some()
                && self.transaction.is_pinned()
            {
                return Err(MysqlError::unsupported(
                    "USE mysql in a transaction or under a lock",
                ));
            }
        } else if self.session.root.enabled().is_none() && name != only {
            self.require_none_elsewhere().await?;
            let message = format!(
                "Unknown database '{name}' (this server has one, '{only}': mysql.database sets its name, and `tidegate db enable` allows more)"
            );
            return Err(MysqlError::of(errors::BAD_DB, message));
        }
        self.leave_foreign();
        let found = self.resolve_anew(name).await?;
        let server = match &found {
            Found::Here(server) => server.clone(),
            Found::At(_) => self.session.root.without_database(),
        };
        // At once: `mysqldump` takes a failed SHOW TABLES for an empty database.
        self.bind_to(name, &found)?;
        self.session.database = Some(match self.session.root.proper_name(name) {
            DEFAULT => spelling(&self.session.root, Some(name)).to_owned(),
            _ => name.to_ascii_lowercase(),
        });
        if !self.transaction.is_pinned() {
            self.enter(server);
        }
        Ok(())
    }

    /// Fails on a replica that may not have heard yet that its cluster has named databases.
    async fn require_none_elsewhere(&self) -> Result<(), MysqlError> {
        let root = &self.session.root;
        let leads = root.front.status.borrow().role == tidegate_node::status::Role::Primary;
        match root.databases.as_ref().filter(|_| !leads) {
            Some(databases) => (Box::pin(databases.check_none_at_primary()).await)
                .map_err(|error| self.session.refusal(&error)),
            None => Ok(()),
        }
    }

    /// Notes that it selects or uses a database, if it may.
    fn bind_to(&mut self, name: &str, found: &Found) -> Result<(), MysqlError> {
        match found {
            Found::At(_) => self.check_unanchored(name)?,
            Found::Here(server) if server.name() == self.session.server.name() => {}
            Found::Here(server) => self.check_movable(server)?,
        }
        remember(
            &mut self.session.selection.used,
            self.session.root.proper_name(name),
        );
        Ok(())
    }

    /// Before each statement. A prepared one has the [home](Session::home) in which it was prepared.
    pub(crate) async fn route(
        mut self,
        statement: &Statement,
        given: &[Value],
        home: Option<Option<String>>,
    ) -> Result<Environment, MysqlError> {
        let environment = self.go_to_database(statement, given, home).await?;
        if depends_on_defaults(statement) && !is_order(&statement.shape) {
            self.take_defaults().await?;
        }
        Ok(environment)
    }

    /// Gives the session the defaults of the database in which it is.
    pub(crate) async fn take_defaults(&mut self) -> Result<(), MysqlError> {
        let schema = self.transaction.local_schema(self.session).await?;
        self.session.take_defaults(&schema.definitions)
    }

    async fn go_to_database(
        &mut self,
        statement: &Statement,
        given: &[Value],
        home: Option<Option<String>>,
    ) -> Result<Environment, MysqlError> {
        self.transaction.set_movable(false);
        if Arc::ptr_eq(&self.session.server, &self.session.root)
            && self.session.root.enabled().is_none()
            && !self
                .session
                .is_empty_schema(self.session.database.as_deref())
        {
            return Ok(Environment::default());
        }
        // EXECUTE goes where its statement does.
        let executes = each_word(&statement.shape)
            .next()
            .is_some_and(|it| it.is("EXECUTE"));
        let named = executes
            .then(|| executed_statement(self.session, &statement.shape).map(Box::new))
            .transpose()?;
        let (statement, home) = match &named {
            Some(named) => (&named.0, named.1.clone()),
            None => (statement, home.unwrap_or_else(|| self.session.home())),
        };
        let routed = Box::pin(self.route_from(statement, given, home.as_deref())).await;
        // A move may have ended while it waited for its database.
        if routed.as_ref().is_err_and(ends_connection)
            && self.session.selection.departure.is_none()
            && self.session.is_in_foreign()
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
    ) -> Result<Environment, MysqlError> {
        let verb = each_word(&statement.shape).next();
        let is = |any: &[&str]| verb.is_some_and(|verb| any.iter().any(|it| verb.is(it)));
        self.leave_foreign();
        if self.transaction.is_pinned() {
            match self.transaction.hold(self.session).await {
                Err(refusal) if refusal.is(errors::BAD_DB) => self.abandon(),
                Err(_) if is(&["ROLLBACK"]) => {}
                held => held?,
            }
        }
        self.transaction.check_locks()?;
        self.transaction.set_movable(true);
        if is(&["USE", "COMMIT", "ROLLBACK"])
            || (self.session.root.enabled().is_some() && is_order(&statement.shape))
        {
            return Ok(Environment::default());
        }
        let mut mentions = aside(statement.shape.len() / SCAN_SPEEDUP, || {
            Mentions::of(&statement.shape)
        });
        mentions.selected |=
            is(&["SAVEPOINT"]) && (self.transaction.is_unbound() || !self.transaction.is_pinned());
        mentions.catalogue |= reads_database_variable(statement);
        let binds = mentions.selected || !mentions.named.is_empty();
        if mentions.sessions {
            self.identify_for(None).await?;
            self.require_entry(binds || mentions.catalogue)?;
        }
        let name = self.target(&mentions, (statement, given), home).await?;
        if binds && self.session.is_empty_schema(name.as_deref()) && !is(&["SHOW", "SAVEPOINT"]) {
            let message =
                "Access denied to database 'mysql' (it has no tables: select another database)";
            return Err(MysqlError::of(errors::DBACCESS_DENIED, message));
        }
        let is_there = name.as_deref().map(|it| self.session.root.proper_name(it))
            == self.session.server.name();
        // BEGIN commits what is open, and should not then wait for its turn in a database that the client has left.
        if is(&["BEGIN", "START"])
            && !is_there
            && !self.transaction.holds_any_lock()
            && SessionCommand::read(statement).is_ok()
        {
            self.transaction.commit_open(self.session).await?;
        }
        if !self.transaction.is_pinned() || (!is_there && (binds || mentions.catalogue)) {
            // A snapshot is taken at once, so it needs the database before any table does.
            let takes_snapshot = is(&["START"])
                && matches!(
                    SessionCommand::read(statement),
                    Ok(Some(SessionCommand::Begin { snapshot: true, .. }))
                );
            let server = self
                .server_for(name.as_deref(), &mentions, binds, takes_snapshot)
                .await?;
            self.move_to(server).await?;
            self.transaction.check_locks()?;
        }
        if binds {
            self.session.note_used();
            self.transaction.bind_to_database();
        }
        if binds || is(&["BEGIN", "START"]) {
            self.transaction.hold_if_needed(self.session).await?;
        }
        // A plan that knows all names is not kept.
        let all = match mentions.lists || self.gathered.is_some() {
            true => Some(Box::pin(self.visible_names()).await?),
            false => None,
        };
        let own = spelling(&self.session.server, name.as_deref());
        let is_plain =
            all.is_none() && own == self.session.server.config.database && home == Some(own);
        let surroundings = (!is_plain).then(|| {
            Arc::new(Surroundings {
                own: own.to_owned(),
                selected: home.map(str::to_owned),
                all,
            })
        });
        Ok(Environment::routed(surroundings, self.gathered.take()))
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
            && ((self.session.database.is_none() && !self.session.root.has_default())
                || (mentions.sessions && self.session.root.sharded().is_some()));
        let Some(name) = name.filter(|_| !stays) else {
            return Ok(self.session.root.without_database());
        };
        let found = match self.resolve(name).await {
            Err(refusal)
                if !binds && matches!(refusal.code(), errors::BAD_DB | errors::DBACCESS_DENIED) =>
            {
                return Ok(self.session.root.without_database());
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
                Err(self.session.depart(Departure::To(
                    route,
                    self.session.root.proper_name(name).to_ascii_lowercase(),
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
            && self.gathered.is_none()
            && !mentions.compared.is_empty()
        {
            let values = self.session.values(statement, given).unwrap_or_default();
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
            .find(|it| self.session.root.proper_name(it) != self.session.root.proper_name(first))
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
    pub(crate) fn admit(&mut self) -> Result<(), MysqlError> {
        self.identify()?;
        let (scope, seat) = (&self.session.selection.scope, &self.session.selection.seat);
        if scope.allows(DEFAULT) || self.session.is_guest() || !seat.is_unused() {
            return Ok(());
        }
        let names = scope.to_string();
        if seat.take(&SEATS, &names, self.session.root.config.connections_max) {
            return Ok(());
        }
        let message = format!(
            "Too many connections (database '{names:.100}' has half of mysql.connections_max)"
        );
        Err(MysqlError::of(errors::CON_COUNT, message))
    }

    /// [`Self::resolve`], without trust in where a database was last found.
    pub(crate) async fn resolve_anew(&mut self, name: &str) -> Result<Found, MysqlError> {
        let before = std::mem::replace(&mut self.session.selection.doubts_routes, true);
        let found = Box::pin(self.resolve(name)).await;
        self.session.selection.doubts_routes = before;
        found
    }

    /// Rights are checked before existence.
    async fn resolve(&mut self, name: &str) -> Result<Found, MysqlError> {
        self.identify_for(Some(name)).await?;
        if self.session.is_empty_schema(Some(name)) && self.session.selection.scope.allows(DEFAULT)
        {
            return Ok(Found::Here(self.session.root.without_database()));
        }
        self.session.require(name, Role::Read)?;
        let root = self.session.root.clone();
        // A session that cannot leave its database keeps its seat there.
        let may_move = !self.transaction.is_pinned()
            || self.transaction.is_unbound() && !self.transaction.holds_any_lock();
        if root.proper_name(name) == DEFAULT {
            if may_move {
                self.session.selection.seat.leave();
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
            match self
                .transaction
                .meanwhile(self.session, databases.find(&parsed))
                .await
            {
                Ok(database) if self.session.server.id() == Some(database.id) => {
                    break Found::Here(self.session.server.clone());
                }
                Ok(database) => break Found::Here(root.of(parsed.as_str(), database)),
                Err(error) if error.retryable && may_have_left && root.sharded().is_some() => {
                    may_have_left = false
                }
                Err(error) => return Err(refusal(&error, name)),
            }
        };
        let max = root.config.connections_max;
        if may_move
            && !self
                .session
                .selection
                .seat
                .take(&SEATS, parsed.as_str(), max)
        {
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
        if self.session.root.sharded().is_none() {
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
        self.session.settle_freshness();
        let mut names = Vec::new();
        if let Some(databases) = self.session.root.sharded().cloned() {
            self.identify_for(None).await?;
            names = self.names_everywhere(&databases).await?;
        }
        if let Some(databases) = self
            .session
            .root
            .enabled()
            .filter(|it| it.shard().is_none())
            .cloned()
        {
            match !self.session.reads_fresh() {
                true => drop(tokio::time::timeout(REFRESH_MAX, databases.refresh()).await),
                false => databases
                    .refresh()
                    .await
                    .map_err(|error| self.session.refusal(&error))?,
            }
            names.extend(databases.names().iter().map(Name::to_string));
        }
        let scope = &self.session.selection.scope;
        names.retain(|name| scope.allows(name));
        names.extend(
            scope
                .allows(DEFAULT)
                .then(|| self.session.root.default_name().to_owned()),
        );
        names.sort();
        Ok(names)
    }

    /// Error 1235 if locks or a transaction keep it from another database.
    fn check_movable(&self, server: &MysqlServer) -> Result<(), MysqlError> {
        let (from, to) = (
            &self.session.server.config.database,
            &server.config.database,
        );
        let what = if self.transaction.holds_any_lock() {
            format!("using `{to}` while holding locks in `{from}` (release them first)")
        } else if self.transaction.is_in_transaction() && !self.transaction.is_unbound() {
            format!("two databases in one transaction (`{from}` and `{to}`)")
        } else {
            return Ok(());
        };
        Err(MysqlError::unsupported(&what))
    }

    /// Enters a database, with the open transaction if that has used no table.
    pub(crate) async fn move_to(&mut self, server: Arc<MysqlServer>) -> Result<(), MysqlError> {
        if Arc::ptr_eq(&server, &self.session.server) || !self.transaction.is_pinned() {
            self.enter(server);
            return Ok(());
        }
        self.check_movable(&server)?;
        self.transaction.forget_transaction(self.session).await;
        self.enter(server);
        self.transaction.begin_again(self.session).await
    }

    /// Its database is gone, or no longer the token's. So are its transaction and its locks.
    pub(crate) fn abandon(&mut self) {
        self.transaction.lose_database();
        self.enter(self.session.root.without_database());
    }

    fn enter(&mut self, server: Arc<MysqlServer>) {
        if Arc::ptr_eq(&server, &self.session.server) {
            return;
        }
        self.transaction.change_database(self.session, &server);
        if let Some(page) = &mut self.session.history.empty_page {
            page.query = None;
        }
        self.session.history.restoring = DumpState::default();
        self.session.activity.set_database(server.tenant());
        for memory in [
            &mut self.session.prepared.memory,
            &mut self.session.user_variables.memory,
        ] {
            memory.move_to(server.front.bodies.retained());
        }
        self.session.server = server;
        self.transaction.note_new_snapshot(self.session);
        self.take_role(self.session.client.who.role);
    }

    fn take_role(&mut self, before: Role) {
        let role = self
            .session
            .server
            .name()
            .and_then(|name| self.session.selection.role_in(name))
            .unwrap_or(Role::Read);
        self.session.client.who.role = role;
        if role != before {
            self.session
                .activity
                .set_client(self.session.client.listed());
            self.transaction.set_rights(role.rights());
        }
    }

    /// Checks the client's JWT before a command. Work in a database of this shard must not wait for other shards, so
    /// for a session that `is_here` only that database counts; see [`Self::identify_for`].
    pub(crate) async fn check_credential(&mut self, is_here: bool) -> Result<(), MysqlError> {
        let database = self
            .session
            .server
            .name()
            .filter(|_| is_here && self.session.root.sharded().is_some());
        self.session
            .client
            .credential
            .prepare(&self.session.root, database)
            .await
    }
}

impl Session {
    fn is_empty_schema(&self, name: Option<&str>) -> bool {
        name == Some(EMPTY_SCHEMA) && self.root.proper_name(EMPTY_SCHEMA) != DEFAULT
    }

    /// The database of tables that a statement names without one.
    pub(crate) fn home(&self) -> Option<String> {
        let has_default = !self.selection.was_dropped && self.selection.scope.allows(DEFAULT);
        self.database
            .clone()
            .or_else(|| has_default.then(|| self.root.default_name().to_owned()))
    }

    /// Error 1044 unless the token has this role in the database that its client calls so.
    pub(crate) fn require(&self, name: &str, needed: Role) -> Result<(), MysqlError> {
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

    /// Lets it write to no database but this one.
    pub(crate) fn confine_to(&mut self, database: &str) {
        self.selection.confined_to = Some(self.root.proper_name(database).to_owned());
    }

    /// Notes that a statement has used the database in which it is.
    pub(crate) fn note_used(&mut self) {
        remember(
            &mut self.selection.used,
            self.server.name().unwrap_or(DEFAULT),
        );
    }

    /// Notes that the database of a DROP DATABASE no longer exists.
    pub(crate) fn note_dropped(&mut self, name: &str) {
        let used = &mut self.selection.used;
        used.retain(|it| !it.eq_ignore_ascii_case(name));
    }

    /// Selects no database any more, if the client has dropped the selected one.
    pub(crate) fn forget_used(&mut self, name: &str) {
        let dropped = self.database.take_if(|it| it.eq_ignore_ascii_case(name));
        self.selection.was_dropped |= dropped.is_some();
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
