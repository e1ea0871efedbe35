//! Shows operators the statements of a session; see [`tidegate_engine::activity`].

use std::time::{Duration, Instant};

use tidegate_engine::ErrorCode;
use tidegate_engine::activity::{Activity, Outcome, Running};
use tidegate_engine::result::ResultSet;

use super::{Forwarded, Session};
use crate::error::WireError;

impl Session {
    /// Lets the node's own work see and change what only the MySQL listener may, such as temporary tables.
    pub fn act_as_listener(&mut self) {
        self.set_activity(Activity::new(tidegate_engine::activity::Client {
            protocol: tidegate_engine::activity::Protocol::Mysql,
            ..Default::default()
        }));
    }

    /// What it runs from now on belongs to this session of a client.
    pub fn set_activity(&mut self, activity: Activity) {
        if let Ok(local) = self.local.open() {
            local.set_activity(activity.clone());
        } else if let Some(tenant) = self.forwarder.as_ref().and_then(|way| way.engine.tenant()) {
            activity.set_database(Some(tenant.clone()));
        }
        self.activity = Some(activity);
    }

    pub(crate) fn has_activity(&self) -> bool {
        self.activity.is_some()
    }

    /// A statement of Hrana begins. MySQL's statements have several steps, and are marked by their connection.
    pub(super) fn begin(&self, sql: &str) -> Option<Running> {
        let activity = self.activity.as_ref()?;
        Some(activity.begin(sql, &|name| self.local.has_name(name)))
    }

    pub(super) fn end(&self, running: Option<Running>, outcome: Result<Outcome, &WireError>) {
        if let Some(running) = running {
            running.end(outcome.unwrap_or_else(outcome_of), !self.is_autocommit());
        }
    }

    /// Ends statements that were sent to the primary together. A failed one is given the time that the others left.
    pub(super) fn end_ahead(
        &self,
        (running, began): (Option<Running>, Instant),
        texts: &[String],
        results: &[Result<ResultSet, WireError>],
    ) {
        let Some(running) = running else {
            return;
        };
        let known: Duration = results.iter().flatten().map(|result| result.elapsed).sum();
        let parts = texts.iter().zip(results).map(|(sql, result)| match result {
            Ok(result) => (sql.as_str(), result.elapsed, Outcome::of_result(result)),
            Err(error) => (
                sql.as_str(),
                began.elapsed().saturating_sub(known),
                outcome_of(error),
            ),
        });
        running.end_as(
            parts,
            &|name| self.local.has_name(name),
            !self.is_autocommit(),
        );
    }

    /// Behind a call to the primary.
    pub(super) fn note_returned(&self, error: Option<&WireError>) {
        if let Some(activity) = &self.activity {
            let is_open = matches!(self.forwarded, Forwarded::Open(_));
            let was_interrupted = error.is_some_and(|error| error.code == ErrorCode::Interrupt);
            activity.note_returned(is_open, was_interrupted);
            if was_interrupted {
                activity.note_interruption(error.and_then(|error| error.cause));
            }
        }
    }
}

fn outcome_of(error: &WireError) -> Outcome {
    Outcome::of_failure(error.code, error.cause)
}
