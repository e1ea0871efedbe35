//! Killing a statement or a session, for the admin route and for MySQL's KILL.

use std::time::{Duration, Instant};

use tidegate_access::auth::{Role, Who};
use tidegate_engine::activity::{self, Activity, Client, Progress, Scope, Viewer};
use tidegate_engine::tenant::Tenant;
use tidegate_node::bodies::activity::KillOutcome;

use crate::Frontend;

/// A kill is answered when it has taken effect, or after this time.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// The pause between two looks doubles up to this.
const PAUSE_MAX: Duration = Duration::from_millis(50);

/// Why a kill has done nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KillError {
    /// There is no such session, or it is another token's.
    #[error("this node has no session {0} that you may kill; session numbers belong to one node")]
    Unknown(u32),
    /// It runs on the primary, which could not be told.
    #[error("the session's work is forwarded, and the primary could not be told: {0}")]
    Primary(String),
}

/// The sessions that a caller may see and kill.
pub fn viewer(who: &Who) -> Viewer<'_> {
    match who.role {
        Role::Admin => Viewer::Admin,
        role => Viewer::Token(who.name.as_deref().unwrap_or_default(), role.rights()),
    }
}

/// The name that errors and logs give the caller of a kill.
pub fn killer(who: &Who) -> &str {
    who.name.as_deref().unwrap_or("an operator")
}

impl Frontend {
    /// Whether a caller of this database sees a session. Through `default`, an admin sees those of all databases.
    pub fn shows(&self, who: &Who, client: &Client, database: Option<&Tenant>) -> bool {
        let own = self.engine.tenant().map(|tenant| tenant.id());
        (own.is_none() && who.role == Role::Admin)
            || (own == database.map(Tenant::id) && viewer(who).sees(client))
    }

    /// Kills in the session with this number. With `only`, a statement of another number is left alone.
    pub async fn kill(
        &self,
        who: &Who,
        id: u32,
        scope: Scope,
        only: Option<u64>,
    ) -> Result<KillOutcome, KillError> {
        let found = activity::find_where(id, &|client, database| self.shows(who, client, database));
        self.kill_found(who, found.ok_or(KillError::Unknown(id))?, scope, only)
            .await
    }

    /// The same for a session that the caller may kill. It may be of any database: all have the same primary.
    pub async fn kill_found(
        &self,
        who: &Who,
        activity: Activity,
        scope: Scope,
        only: Option<u64>,
    ) -> Result<KillOutcome, KillError> {
        // A kill is forwarded over a session of this database.
        let _open = match activity.forwarded_key(scope) {
            Some(_) => self.engine.acquire().await.ok(),
            None => None,
        };
        let by = killer(who);
        activity.log_kill(scope, by);
        let statement = activity.kill(scope, only, by);
        let (began, mut pause) = (Instant::now(), Duration::from_millis(1));
        loop {
            let progress = statement.map(|statement| activity.progress(statement));
            let is_running = progress == Some(Progress::Pending);
            // Again and again: it may overtake the call that it is meant for.
            if is_running || scope == Scope::Session {
                self.kill_on_primary(&activity, scope, statement, by)
                    .await?;
            }
            match (scope, progress) {
                _ if is_running => {}
                (Scope::Session, _)
                    if activity.has_local_transaction() || activity.has_session_locks() => {}
                (Scope::Session, _) => {
                    activity.note_no_transaction();
                    return Ok(KillOutcome::Ended);
                }
                (Scope::Statement, Some(Progress::Stopped)) => return Ok(KillOutcome::Stopped),
                (Scope::Statement, Some(_)) => return Ok(KillOutcome::Completed),
                (Scope::Statement, None) => return Ok(KillOutcome::Idle),
            }
            if began.elapsed() > WAIT_MAX {
                return Ok(KillOutcome::Pending);
            }
            tokio::time::sleep(pause).await;
            pause = (2 * pause).min(PAUSE_MAX);
        }
    }

    async fn kill_on_primary(
        &self,
        activity: &Activity,
        scope: Scope,
        statement: Option<u64>,
        by: &str,
    ) -> Result<(), KillError> {
        let (Some(forwarder), Some(session)) = (&self.forwarder, activity.forwarded_key(scope))
        else {
            return Ok(());
        };
        let kill = tidegate_proto::peer::v1::SessionKill {
            session,
            statement: statement.unwrap_or_default(),
            ends_transaction: scope == Scope::Session,
            by: by.to_owned(),
        };
        forwarder.kill(kill).await.map_err(KillError::Primary)
    }
}
