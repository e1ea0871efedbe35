//! These methods deal with a primary's copy that is damaged, edited or unconfirmed.

use std::sync::Arc;
use std::time::Instant;

use tidegate_engine::ErrorCode;
use tidegate_engine::{Engine, Error, Options, damage};
use tidegate_node::blocking::blocking;
use tidegate_node::mounted::Unavailable;

use super::Database;
use crate::model::error::{Result, refused, ways_out};
use crate::model::ledger::{Mark, absent};
use crate::peers::retry::WAIT_MAX;

impl Database {
    /// Takes a copy as it is, on an operator's word, if the primary refuses to open it or has an alarm about its edit.
    /// Returns false for any other copy.
    pub async fn accept(self: &Arc<Self>) -> Result<bool> {
        if !self.is_withheld() {
            return self.accept_served_edit().await;
        }
        self.host.edited().remove(&self.id);
        if let Some(node) = self.replica_ahead() {
            return Err(refused(format!(
                "{node} has changes that this copy lacks: run `tidegate switchover --to {node}` instead"
            )));
        }
        let files = tokio::time::timeout(WAIT_MAX, self.files.clone().lock_owned()).await;
        let (files, this) = (files.map_err(|_| self.too_slow())?, self.clone());
        let accept = move || {
            let (_files, host, id) = (files, &this.host, this.id);
            let dir = host.files().dir(id);
            if !this.is_withheld() || host.files().bytes(id) == 0 {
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

    async fn accept_served_edit(&self) -> Result<bool> {
        let dir = self.host.files().dir(self.id);
        let forget = move || match (damage::edited(&dir), damage::unaccepted_edit(&dir)) {
            (None, Some(_)) => damage::forget_edit(&dir).map(|()| true),
            _ => Ok(false),
        };
        let was_recorded = blocking(forget).await?;
        Ok(self.host.edited().remove(&self.id).is_some() || was_recorded)
    }

    /// Returns a connected replica whose copy is sound and farther.
    fn replica_ahead(&self) -> Option<String> {
        let (ledger, now) = (self.host.ledger(), Instant::now());
        let (own, mut all) = (ledger.own.get(self.id).mark, ledger.replicas.all.values());
        let found = all.find(|it| it.is_linked(now) && it.mark(self.id) > own)?;
        Some(found.node.clone())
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
            code: ErrorCode::Io,
            message: format!(
                "database `{name}` cannot be used on the primary ({fault}). {}",
                ways_out(self.id, &name, self.host.has_replicas())
            ),
        })
    }

    /// Opens the engine, and judges what that has found before anything is written or served. This blocks.
    pub(super) fn open_checked(
        &self,
        options: Options,
        mark: Option<Mark>,
    ) -> Result<Arc<Engine>, Error> {
        let opened = Engine::open_for(options, Some(self.tenant.clone()));
        if let (Err(Error::Corrupt(_) | Error::Format(_) | Error::Io(_)), Some(mark)) =
            (&opened, mark)
        {
            self.host.files().distrust(self.id, mark);
        }
        let engine = opened?;
        self.host.enter_findings(self.id);
        self.check_servable()
            .map_err(|why| Error::Io(why.message))?;
        // Only a node without replicas gets here with an edited file, which is its owner's to edit.
        if let Some(edit) = damage::unaccepted_edit(engine.store().dir()) {
            self.host.edited().insert(self.id, edit.found_ms);
            engine.serve_edit()?;
        }
        Ok(engine)
    }

    /// Enters the open engine's damage. Returns whether the primary may go on serving the copy.
    pub(super) fn enter_damage(&self, engine: &Engine) -> bool {
        let damage = engine.damage();
        self.host
            .update(self.id, |entry| entry.set_damage(damage.as_ref()));
        self.host.ledger().own.get(self.id).head().is_some()
    }
}
