//! What a replica tells the primary of the client behind a forwarded call, and how it has one killed.
//!
//! A session cannot take a second call while one runs, so a kill travels over another session and names its target.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::activity::{self, Activity, Client, Origin, Outcome, Protocol, Scope};
use tidegate_engine::{Params, Result, ResultSet, Rights, Session, StatementOptions};
use tidegate_proto::peer::v1 as pb;

use crate::wire::Step;

/// On a replica: marks the session's statement as forwarded, and describes it for the primary.
pub fn describe(activity: &Activity) -> pb::SessionClient {
    let (client, forwarding) = (activity.client(), activity.note_forwarded());
    let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
    let (limit, left) = forwarding.time_limit.unwrap_or_default();
    pb::SessionClient {
        session: forwarding.session,
        statement: forwarding.statement,
        protocol: client.protocol.as_str().to_owned(),
        address: client.address.map(|address| address.to_string()),
        token_name: client.token.as_deref().map(str::to_owned),
        time_limit_us: micros(limit),
        time_left_us: micros(left),
        killed_by: forwarding.killed_by,
    }
}

/// On the primary: the client that a forwarded session serves at the moment. Sessions are pooled, so that changes.
pub(super) struct Served {
    replica: Arc<str>,
    activity: Option<Activity>,
    /// This is the client of the current call.
    client: pb::SessionClient,
}

impl Served {
    pub(super) fn new(replica: &str) -> Self {
        Self {
            replica: replica.into(),
            activity: None,
            client: pb::SessionClient::default(),
        }
    }

    /// Before each call.
    pub(super) fn serve(
        &mut self,
        session: &mut Session,
        client: Option<pb::SessionClient>,
        rights: Rights,
    ) {
        let client = client.unwrap_or_default();
        let is_same = match client.session {
            0 => !session.is_autocommit(),
            key => key == self.client.session,
        };
        let owner = Client {
            protocol: [Protocol::Hrana, Protocol::Mysql]
                .into_iter()
                .find(|protocol| protocol.as_str() == client.protocol)
                .unwrap_or_default(),
            address: client.address.as_deref().and_then(|text| text.parse().ok()),
            token: client.token_name.as_deref().map(Arc::from),
            rights,
            origin: Some(self.origin(client.session)),
        };
        match &self.activity {
            Some(activity) if is_same && !is_over(activity, session) => activity.set_client(owner),
            _ => session.set_activity(self.activity.insert(Activity::new(owner)).clone()),
        }
        self.client = client;
    }

    /// The client's session, if it holds named locks or table locks. Only the end of the stream tells the replica
    /// that they are lost, so a kill must end that.
    pub(super) fn lock_holder(&self, session: &Session) -> Option<Activity> {
        self.activity
            .as_ref()
            .filter(|_| session.holds_session_locks())
            .cloned()
    }

    /// Runs one statement of the call.
    pub(super) async fn execute(
        &self,
        session: &mut Session,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        wants_rows: bool,
    ) -> Result<ResultSet> {
        // An empty statement only carries a kill, unless it asks for a piece of a result.
        let is_listed = !sql.is_empty() || options.piece.is_some();
        let running = is_listed.then(|| self.begin(session, sql)).flatten();
        let result = session.execute_with(sql, options, params, wants_rows).await;
        end(running, session, result.as_ref().map(Outcome::of_result));
        result
    }

    /// See [`Session::execute_whole`].
    pub(super) async fn execute_whole(
        &self,
        session: &mut Session,
        steps: &[Step],
    ) -> Vec<Result<ResultSet>> {
        let running = steps
            .get(1)
            .and_then(|first| self.begin(session, &first.sql));
        let outcomes = session.execute_whole(&Step::borrowed(steps)).await;
        if let Some(running) = running {
            let parts = steps
                .iter()
                .zip(&outcomes)
                .map(|(step, outcome)| match outcome {
                    Ok(result) => (
                        step.sql.as_str(),
                        result.elapsed,
                        Outcome::of_result(result),
                    ),
                    Err(error) => (step.sql.as_str(), Duration::ZERO, failed(session, error)),
                });
            running.end_as(parts, &|name| session.has_name(name), false);
        }
        outcomes
    }

    /// Runs a script.
    pub(super) async fn execute_script(&self, session: &mut Session, sql: &str) -> Result<()> {
        let running = self.begin(session, sql);
        let result = session.execute_script(sql).await;
        end(running, session, result.as_ref().map(|()| Outcome::Rows(0)));
        result
    }

    /// Kills what another session runs for the same replica.
    pub(super) fn kill(&self, kill: &pb::SessionKill) {
        let scope = match kill.ends_transaction {
            true => Scope::Session,
            false => Scope::Statement,
        };
        for activity in activity::find_forwarded(&self.origin(kill.session)) {
            activity.kill(scope, Some(kill.statement), &kill.by);
        }
    }

    fn begin(&self, session: &Session, sql: &str) -> Option<activity::Running> {
        let (activity, client) = (self.activity.as_ref()?, &self.client);
        let running = activity.begin(sql, &|name| session.has_name(name));
        if client.statement != 0 {
            activity.renumber(client.statement);
        }
        if client.time_limit_us != 0 {
            let (limit, left) = (client.time_limit_us, client.time_left_us);
            activity.limit_time(Duration::from_micros(limit), Duration::from_micros(left));
        }
        if let Some(by) = &client.killed_by {
            activity.kill(Scope::Statement, None, by);
        }
        Some(running)
    }

    fn origin(&self, session: u64) -> Origin {
        Origin {
            node: self.replica.clone(),
            session,
        }
    }
}

/// True when it was killed, and the client goes on with nothing of it left.
fn is_over(activity: &Activity, session: &Session) -> bool {
    activity.is_terminated() && session.is_autocommit() && !session.holds_session_locks()
}

fn end(
    running: Option<activity::Running>,
    session: &Session,
    outcome: std::result::Result<Outcome, &tidegate_engine::Error>,
) {
    if let Some(running) = running {
        running.end(
            outcome.unwrap_or_else(|error| failed(session, error)),
            !session.is_autocommit(),
        );
    }
}

fn failed(session: &Session, error: &tidegate_engine::Error) -> Outcome {
    let failure = session.failure(error.clone());
    Outcome::of_failure(failure.code, failure.cause)
}
