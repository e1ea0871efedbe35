//! These methods deal with a primary's copy that is damaged, edited or unconfirmed.

use std::sync::Arc;

use tidegate_engine::disk::DATABASE_FILE;
use tidegate_engine::{Engine, Error, damage};
use tidegate_node::blocking::blocking;
use tidegate_node::mounted::Unavailable;

use super::Database;
use crate::model::error::{Result, ways_out};
use crate::model::ledger::absent;
use crate::peers::retry::WAIT_MAX;

impl Database {
    /// Takes a copy that the primary refuses to open as it is, on an operator's word. Returns false for any other copy.
    #[doc(hidden)]
    pub async fn accept_withheld(self: &Arc<Self>) -> Result<bool> {
        if !self.is_withheld() {
            return Ok(false);
        }
        let files = tokio::time::timeout(WAIT_MAX, self.files.clone().lock_owned()).await;
        let (files, this) = (files.map_err(|_| self.too_slow())?, self.clone());
        let accept = move || {
            let (_files, host, id) = (files, &this.host, this.id);
            let dir = host.files().dir(id);
            if !this.is_withheld() || host.mark(id).is_none() || !dir.join(DATABASE_FILE).exists() {
                return Ok(false);
            }
            tracing::warn!(
                database = this.label(),
                "an operator accepts the database as it is"
            );
            damage::accept(&dir)?;
            host.survey_afresh(id).map(|()| true)
        };
        Ok(blocking(accept).await?)
    }

    fn is_withheld(&self) -> bool {
        self.host.term().leading.is_some() && self.check_servable().is_err()
    }

    pub(super) fn check_servable(&self) -> Result<(), Unavailable> {
        let entry = self.host.ledger().own.get(self.id).clone();
        if entry.bytes > 0 && (entry.fault.is_none() || entry.head().is_some()) {
            return Ok(());
        }
        let (fault, name) = (entry.fault.unwrap_or_else(absent), self.label());
        Err(Unavailable {
            code: "SQLITE_IOERR",
            message: format!(
                "database `{name}` cannot be used on the primary ({fault}). {}",
                ways_out(self.id, &name)
            ),
        })
    }

    /// Judges what the opening has found, before anything is written or served. This blocks.
    pub(super) fn check_opened(&self, engine: &Engine) -> Result<(), Error> {
        self.host.enter_findings(self.id);
        self.check_servable()
            .map_err(|why| Error::Io(why.message))?;
        // Only a node without replicas gets here with an edited file, which is its owner's to edit.
        engine.edit().map_or(Ok(()), |_| engine.accept_edit())
    }

    /// Enters the open engine's damage. Returns whether the primary may go on serving the copy.
    pub(super) fn enter_damage(&self, engine: &Engine) -> bool {
        let damage = engine.damage();
        self.host
            .update(self.id, |entry| entry.set_damage(damage.as_ref()));
        self.host.ledger().own.get(self.id).head().is_some()
    }
}
