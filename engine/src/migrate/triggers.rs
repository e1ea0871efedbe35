//! Triggers that came in before they could be repaired.
//!
//! What a trigger does is run by the engine alone, so its body is stored in words that the engine answers
//! as SQLite does (`statement_gate::answers`). One that an earlier version stored, or that came with an
//! imported file, is still in its own words. A primary makes such triggers again when it begins, in their
//! order, by the way that clients go.

use std::sync::Arc;

use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::names;
use crate::result::Params;
use crate::session::Session;
use crate::statement_gate::is_outdated_trigger;

/// A trigger, and what is to become of it.
struct Stored {
    name: String,
    table: String,
    sql: String,
    state: State,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum State {
    Current,
    /// Its stored text would be another one today.
    Old,
    /// It would not be taken today, and this is why.
    Refused(String),
}

/// Runs [`Engine::renew_triggers`], and logs what it has done.
pub(super) async fn renew(engine: &Arc<Engine>) -> Result<()> {
    let names = engine.renew_triggers().await?;
    if !names.is_empty() {
        tracing::info!(triggers = %names.join(", "), "triggers stored by an earlier version were recreated");
    }
    Ok(())
}

impl Engine {
    /// Makes triggers of earlier versions again, and gives their names. Others go on as they are, and a warning
    /// names them.
    pub async fn renew_triggers(self: &Arc<Self>) -> Result<Vec<String>> {
        // A named database opens often, and the listing needs a connection of its own.
        if self.tenant().is_some()
            && self
                .store()
                .database()
                .lacks_triggers(self.schema_version())
        {
            return Ok(Vec::new());
        }
        let mut session = self.internal_session();
        let mut triggers = self.stored_triggers(&mut session).await?;
        let has_old = triggers.iter().any(|trigger| trigger.state == State::Old);
        if has_old {
            // Clients may be at work: read again what nobody can change any more.
            session
                .execute("BEGIN IMMEDIATE", Params::default(), false)
                .await?;
            triggers = self.stored_triggers(&mut session).await?;
        }
        let mut again: Vec<&Stored> = Vec::new();
        for (at, trigger) in triggers.iter().enumerate() {
            if let State::Refused(why) = &trigger.state {
                tracing::warn!(trigger = %trigger.name, %why, "a stored trigger behaves differently than in SQLite; recreate it");
            }
            let is_again = again.iter().any(|before| before.name == trigger.name);
            if trigger.state != State::Old || is_again {
                continue;
            }
            // Those of one table fire in the order in which they were made.
            let later = triggers[at..]
                .iter()
                .filter(|other| names::same(&other.table, &trigger.table));
            let later: Vec<&Stored> = later.collect();
            match later
                .iter()
                .find(|other| matches!(other.state, State::Refused(_)))
            {
                None => again.extend(later),
                Some(refused) => {
                    tracing::warn!(trigger = %trigger.name, after = %refused.name, "a stored trigger behaves differently than in SQLite; recreate both")
                }
            }
        }
        for trigger in &again {
            let drop = format!("DROP TRIGGER {}", names::quote(&trigger.name));
            session.execute(&drop, Params::default(), false).await?;
        }
        for trigger in &again {
            session
                .execute(&trigger.sql, Params::default(), false)
                .await?;
        }
        if has_old {
            session.execute("COMMIT", Params::default(), false).await?;
        }
        Ok(again
            .into_iter()
            .map(|trigger| trigger.name.clone())
            .collect())
    }

    async fn stored_triggers(&self, session: &mut Session) -> Result<Vec<Stored>> {
        let sql = "SELECT name, tbl_name, sql, _tidegate_stored FROM sqlite_schema \
                   WHERE type = 'trigger' ORDER BY rowid";
        let found = session.execute(sql, Params::default(), true).await?;
        let facts = self.shared().facts.get();
        let rows = found.rows.into_iter().map(|row| {
            let text = |at: usize| row[at].as_text().unwrap_or_default().to_owned();
            let state = match is_outdated_trigger(&text(3), &text(2), facts.of_gate()) {
                Ok(false) => State::Current,
                Ok(true) => State::Old,
                Err(Error::Refused { message, .. }) => State::Refused(message),
                Err(_) => State::Current,
            };
            Stored {
                name: text(0),
                table: text(1),
                sql: text(2),
                state,
            }
        });
        Ok(rows.collect())
    }
}
