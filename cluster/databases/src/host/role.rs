//! These methods tell whether this node is the primary, and in which term.

use std::sync::Arc;

use tidegate_control::control::recovery::is_forced;
use tidegate_engine::Engine;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::openings::openings;
use tokio::sync::watch;

use super::Host;
use crate::model::error::{Result, not_enabled, not_ready, refused};
use crate::model::term::{Leading, Term};
use crate::peers::retry::WAIT_MAX;

impl Host {
    pub(crate) fn term(&self) -> Term {
        self.term.borrow().clone()
    }

    /// Returns when this term is over, or the databases stop.
    pub(crate) async fn ended(&self, term: &Term) {
        let mut present = self.watch_term();
        let ended = async {
            present
                .wait_for(|it| it.number != term.number)
                .await
                .is_ok()
        };
        self.parts.tasks.stopping().run_until_cancelled(ended).await;
    }

    /// The present term, if this node is the primary. It begins a moment after `default` has opened.
    pub(crate) async fn leading_term(&self) -> Option<Term> {
        self.parts()
            .frontend
            .engine
            .get()
            .filter(|engine| engine.role() == tidegate_engine::Role::Primary)?;
        let mut term = self.watch_term();
        let leads = term.wait_for(|term| {
            term.leading
                .as_ref()
                .is_some_and(|it| !it.fence.is_closed())
        });
        Some(
            tokio::time::timeout(WAIT_MAX, leads)
                .await
                .ok()?
                .ok()?
                .clone(),
        )
    }

    /// With the number of the term.
    pub(crate) fn leading(&self) -> Result<(u64, Leading)> {
        let term = self.term();
        let elsewhere = || {
            not_ready(format!(
                "{} is not the primary, and named databases are copied only from the primary",
                self.parts().node
            ))
        };
        let leading = term
            .leading
            .filter(|it| !it.fence.is_closed())
            .ok_or_else(elsewhere)?;
        if self.is_enabled() {
            Ok((term.number, leading))
        } else {
            Err(not_enabled())
        }
    }

    /// True while this node is the primary, and has its lease.
    pub(crate) fn leads(&self) -> bool {
        let has_role = self
            .term
            .borrow()
            .leading
            .as_ref()
            .is_some_and(|it| !it.fence.is_closed());
        has_role && self.parts().mount.options().lease.is_valid()
    }

    pub(crate) fn exclude_default(&self, excludes: bool) {
        self.parts().mount.options().lease.exclude_default(excludes);
    }

    /// A commit that passes a name on must outlast this node.
    pub(crate) fn check_may_pass_on(&self, term: &Term) -> Result<()> {
        match self.parts().member != 0 && term.leading.as_ref().is_some_and(|it| it.ack > 0) {
            true => Ok(()),
            false => Err(refused(format!(
                "writes on {} wait for no replica: shards need cluster.mode = managed, and an in-sync replica with cluster.ack of 1 or more",
                self.parts().node
            ))),
        }
    }

    /// Returns false if every failover of the cluster has kept all acknowledged commits. This blocks.
    pub(crate) fn may_have_lost_commits(&self) -> bool {
        let is_lossless = |engine: Arc<Engine>| {
            let _pass = engine.store().gate().enter();
            let mut reader = engine.store().kept_reader_for(Purpose::Local).ok()?;
            let records = openings(&mut *reader).ok()?;
            Some(!records.iter().any(|it| is_forced(&it.why)))
        };
        self.parts.config.cluster.ack_least() == 0
            || self.parts.frontend.engine.get().and_then(is_lossless) != Some(true)
    }

    pub(crate) fn term_number(&self) -> u64 {
        self.term.borrow().number
    }

    fn watch_term(&self) -> watch::Receiver<Term> {
        let mut term = self.term.clone();
        term.mark_unchanged();
        term
    }
}
