//! PROCESSLIST and KILL, and how a connection's statements get into that list.
//!
//! The list has the sessions of both protocols, and on the primary those that replicas forward.

use std::time::Duration;

use tidegate_access::auth::{Role, Who};
use tidegate_databases::DEFAULT;
use tidegate_engine::ErrorCode;
use tidegate_engine::activity::{
    Dialect, KILLED, Listed, Outcome, Phase, Protocol, Running, Scope,
};
use tidegate_engine::tenant::Tenant;
use tidegate_engine::{Cause, Value, activity};
use tidegate_front::kill::{KillError, killer, viewer};
use tidegate_mysql_dialect::{MysqlError, ProcessList};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::words::verb_of;

use super::{Client, Session};
use crate::error::interrupted;
use crate::transaction::Transaction;

/// Without FULL, so many characters of a statement are shown.
const INFO_CHARS: usize = 100;

impl Client {
    /// As operators see it.
    pub(super) fn listed(&self) -> activity::Client {
        let host = self.user.rsplit_once('@').map(|(_, host)| host);
        activity::Client {
            protocol: Protocol::Mysql,
            address: host.and_then(|host| host.parse().ok()),
            token: self.who.name.clone(),
            rights: self.who.role.rights(),
            origin: None,
        }
    }
}

impl Session {
    /// A statement begins that the client has sent as `text`.
    pub(crate) fn begin_statement(&self, text: &[u8], statement: &Statement) -> Running {
        let engine = &self.server.front.engine;
        let is_name = |name: &str| engine.get().is_some_and(|engine| engine.has_name(name));
        let shape = (statement.shape.as_str(), Dialect::Mysql);
        let mut running = self.activity.begin_as(text, shape, &is_name);
        running.set_slow_threshold(self.variables.usual().slow_from);
        if let Some(limit) = self.time_limit(statement) {
            self.activity.limit_time(limit, limit);
        }
        running
    }

    pub(crate) fn end_statement(
        &self,
        transaction: &Transaction,
        running: Running,
        answer: &Result<Answer, MysqlError>,
    ) {
        let outcome = match answer {
            Ok(Answer::Rows { rows, .. }) => Outcome::Rows(rows.len() as u64),
            Ok(Answer::Done { changes, .. }) => Outcome::Rows(*changes),
            Err(refusal) => self.outcome_of(refusal),
        };
        running.end(outcome, transaction.is_in_transaction());
    }

    pub(crate) fn outcome_of(&self, refusal: &MysqlError) -> Outcome {
        match refusal.code() {
            errors::QUERY_INTERRUPTED | errors::QUERY_TIMEOUT => {
                Outcome::of_failure(ErrorCode::Interrupt, self.activity.interruption())
            }
            errors::BAD_NULL
            | errors::DUP_ENTRY
            | errors::ROW_IS_REFERENCED
            | errors::NO_REFERENCED_ROW
            | errors::CHECK_CONSTRAINT_VIOLATED => Outcome::Constraint,
            _ => Outcome::Failed,
        }
    }

    /// The statement's own, or else the shorter of the session's. MySQL's holds for SELECT only, MariaDB's for all.
    pub(crate) fn time_limit(&self, statement: &Statement) -> Option<Duration> {
        if let Some(own) = statement.time_limit {
            return (!own.is_zero()).then_some(own);
        }
        let usual = self.variables.usual();
        let of_select = usual
            .select_time_max
            .filter(|_| is_select(&statement.shape));
        of_select.into_iter().chain(usual.statement_time_max).min()
    }

    /// `KILL [QUERY] id`.
    pub(crate) async fn kill(&self, id: &Value, scope: Scope) -> Result<(), MysqlError> {
        let text = tidegate_mysql_wire::variables::text_of(id);
        let unknown =
            || MysqlError::of(errors::NO_SUCH_THREAD, format!("Unknown thread id: {text}"));
        let id: u32 = text.parse().map_err(|_| unknown())?;
        let who = &self.client.who;
        if id == self.client.connection {
            self.activity.kill(scope, None, killer(who));
            self.activity.note_interruption(Some(Cause::Killed));
            return Err(interrupted(&format!("{KILLED} by its own session")));
        }
        let found = activity::find_where(id, &self.sight()).ok_or_else(unknown)?;
        match self.root.front.kill_found(who, found, scope, None).await {
            Ok(_) => Ok(()),
            Err(KillError::Unknown(_)) => Err(unknown()),
            Err(error) => Err(MysqlError::of(errors::UNKNOWN_ERROR, error.to_string())),
        }
    }

    /// Signed tokens of different databases may share a name, so its role in each session's database decides.
    fn sight(&self) -> impl Fn(&activity::Client, Option<&Tenant>) -> bool + Sync {
        let (selection, who) = (&self.selection, &self.client.who);
        move |client, database| {
            let role = database
                .map_or(Some(DEFAULT), Tenant::name)
                .and_then(|name| selection.role_in(name));
            selection.role == Role::Admin
                || role.is_some_and(|role| {
                    viewer(&Who {
                        role,
                        ..who.clone()
                    })
                    .sees(client)
                })
        }
    }

    /// The sessions that this client may see.
    pub(crate) fn process_list(&self, is_full: bool) -> ProcessList {
        let mut listed = activity::list_where(&self.sight());
        if self.server.name().is_none() && self.selection.role != Role::Admin {
            let without_database =
                activity::list_where(&|_, database| database.is_some_and(|it| it.name().is_none()));
            listed.extend(
                without_database
                    .into_iter()
                    .filter(|it| it.id == self.client.connection),
            );
        }
        listed.sort_by_key(|session| session.id);
        let row = |session| row(session, self.root.default_name(), is_full);
        ProcessList(listed.into_iter().map(row).collect())
    }

    /// Fails if the running statement was killed or has reached its time limit. What cleans up after it can then run.
    pub(crate) fn check_killed(&self) -> Result<(), MysqlError> {
        match self.activity.take_due_stop() {
            Some(stop) => Err(self.refusal(&stop.into())),
            None if self.activity.is_terminated() => Err(interrupted("its session was killed")),
            None => Ok(()),
        }
    }
}

fn is_select(shape: &str) -> bool {
    let first = verb_of(shape.trim_start_matches(['(', ' ']));
    first
        .iter()
        .any(|word| word.is("SELECT") || word.is("WITH"))
}

fn row(session: Listed, database: &str, is_full: bool) -> [Value; 8] {
    let client = &session.client;
    let mut host = (client.address).map_or_else(|| "localhost".to_owned(), |ip| ip.to_string());
    if let Some(origin) = &client.origin {
        host = format!("{host} via {}", origin.node);
    }
    let mut state = match session.phase {
        Phase::Idle => String::new(),
        phase => phase.as_str().to_owned(),
    };
    if let Some(holder) = session.blocked_by {
        state = format!("{state} held by {holder}");
    }
    if session.write_lock.is_some() {
        state += ", holds the write lock";
    }
    let command = match (session.is_killed, session.is_running) {
        (true, _) => "Killed",
        (false, true) => "Query",
        (false, false) => "Sleep",
    };
    let chars = if is_full { usize::MAX } else { INFO_CHARS };
    let text = session.text.as_ref().filter(|_| session.is_running);
    [
        Value::Integer(session.id.into()),
        client.token.as_deref().unwrap_or("anonymous").into(),
        Value::Text(host),
        match session.database.as_deref() {
            Some("") => Value::Null,
            name => name.unwrap_or(database).into(),
        },
        command.into(),
        Value::Integer(session.age.as_secs().cast_signed()),
        Value::Text(state),
        text.map_or(Value::Null, |text| {
            Value::Text(text.chars().take(chars).collect())
        }),
    ]
}
