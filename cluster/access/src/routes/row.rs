//! One row of the table of routes, and the rules that follow from it.

use http::Method;

use super::operation::Operation;
use crate::auth::Role;

/// A path and its rules, which hold for every method.
#[derive(Debug)]
pub struct Route {
    /// The path or pattern, in the router's syntax.
    pub path: &'static str,
    /// What the client listener requires. The health listener requires nothing.
    pub need: Need,
    /// What the route concerns, which decides who answers.
    pub reach: Reach,
    /// Where the route is served.
    pub listener: Listener,
    /// Dashboards and commands poll the route, so a GET leaves no audit line.
    pub is_polled: bool,
    /// The answer can outlast the token, so the handler checks the token again.
    pub rechecks_token: bool,
    /// The methods that the route takes. A row without any only gives rules to the paths that it matches.
    pub operations: &'static [Operation],
}

/// What a route requires of its caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// Nothing: clients send no credential there, or there is nothing to see.
    Nothing,
    /// Nothing yet: a WebSocket says who it is in its first message.
    Hello,
    /// At least this role. Statements ask for more by themselves.
    Role(Role),
}

/// What a route concerns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// The node that is asked, or its cluster. A request may select a database only if the route needs no token.
    Node,
    /// The databases that the request itself names. The handler checks the token against those names.
    Catalog,
    /// The rows of the selected database. Its shard answers, also for `default`.
    Sql(Hrana),
    /// The same over a WebSocket, which finds its database after `hello`.
    Socket,
    /// The changes of the selected database. Its shard answers, also for `default`.
    Feed,
    /// The mirror of the selected database, which only its primary has.
    Primary,
    /// A named database on its shard, or `default` on the node that is asked.
    Database(Part),
    /// The selected database as the node that is asked has it. The request is never forwarded.
    LocalCopy,
    /// The dashboard's page, which belongs to no database.
    Page,
    /// A call of the dashboard, which passes the selected database on to the node that it calls.
    Call,
    /// Whatever the rest of the path concerns, on the primary of a shard.
    Shard,
}

/// The requests of Hrana over HTTP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hrana {
    /// One statement.
    Execute,
    /// One batch.
    Batch,
    /// A pipeline of libSQL's clients.
    PipelineV2,
    /// A pipeline of Turso's clients.
    PipelineV3,
    /// A batch whose results are streamed.
    Cursor,
}

/// The part of a database that a route uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// Its status. The database is not opened.
    Status,
    /// Its sessions and their statistics. The database is not opened.
    Sessions,
    /// Its consistency checks, which open the database themselves.
    Checks,
    /// Its engine. The database stays open until the answer has been sent.
    Engine,
}

/// Where a route is served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Listener {
    /// On the client listener.
    Client,
    /// On the health listener.
    Health,
    /// On both.
    Both,
    /// Only to the dashboard's relay.
    Relay,
}

impl Route {
    /// True if a request leaves a line in the audit log.
    pub fn is_audited(&self, method: &Method) -> bool {
        let is_get = method == Method::GET;
        match self.reach {
            // The shard that answers knows what was asked, and writes the line.
            Reach::Shard => false,
            Reach::Catalog if !is_get => true,
            _ => self.need == Need::Role(Role::Admin) && !(is_get && self.is_polled),
        }
    }

    /// True if a request can continue a stream, and must then reach the node that holds it.
    pub fn carries_baton(&self) -> bool {
        matches!(
            self.reach,
            Reach::Sql(Hrana::PipelineV2 | Hrana::PipelineV3 | Hrana::Cursor)
        )
    }

    /// True if the route is also served under `/db/NAME/`.
    pub fn is_per_database(&self) -> bool {
        match self.reach {
            Reach::Node => self.need == Need::Nothing,
            reach => !matches!(reach, Reach::Catalog | Reach::Page | Reach::Shard),
        }
    }

    /// What stands before the first variable of a pattern.
    pub(super) fn stem(&self) -> Option<&'static str> {
        self.path.split_once('{').map(|(stem, _)| stem)
    }

    pub(super) const fn on(self, listener: Listener) -> Self {
        Self { listener, ..self }
    }

    pub(super) const fn polled(self) -> Self {
        Self {
            is_polled: true,
            ..self
        }
    }

    pub(super) const fn rechecking(self) -> Self {
        Self {
            rechecks_token: true,
            ..self
        }
    }
}

pub(super) const fn row(
    path: &'static str,
    need: Need,
    reach: Reach,
    operations: &'static [Operation],
) -> Route {
    Route {
        path,
        need,
        reach,
        listener: Listener::Client,
        is_polled: false,
        rechecks_token: false,
        operations,
    }
}
