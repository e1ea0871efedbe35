//! These methods wait until the view is new enough, or safe enough, for their caller.

use super::Catalog;
use crate::model::error::{Result, not_ready};
use crate::model::name::Id;
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::messages::{ANSWER_MAX, Question};
use crate::peers::retry::WAIT_MAX;

impl Catalog {
    /// Waits until this node's catalog is as new as the primary's is now.
    pub(crate) async fn refresh(&self) -> Result<()> {
        let term = self.host.term();
        let revision = match term.leading {
            Some(_) if self.host.parts().mount.options().lease.is_valid() => 0,
            Some(_) => return Err(not_ready("this node has lost contact with the majority").into()),
            None => {
                self.host
                    .peers()
                    .ask(&self.host.primary_url()?, Question::Revision, ANSWER_MAX)
                    .await?
            }
        };
        let mut view = self.host.watch_view();
        let current =
            view.wait_for(|view| view.term == Some(term.number) && view.revision >= revision);
        match tokio::time::timeout(WAIT_MAX, current).await {
            Ok(_) => Ok(()),
            Err(_) => {
                Err(not_ready("this node does not have the current list of databases yet").into())
            }
        }
    }

    /// Waits until a replica's view shows all that it has applied of the catalog, because the primary may have
    /// acknowledged that.
    pub(super) async fn read_applied(&self) {
        let term = self.host.term();
        if term.leading.is_some() {
            return;
        }
        let catalog = self.local.get(Id::CATALOG);
        let engine = catalog.frontend.engine.get();
        let Some(applied) = engine.map(|it| it.head().borrow().seq.get()) else {
            return;
        };
        if self.host.view().position < applied && catalog.serves_in(&term) {
            let mut view = self.host.watch_view();
            let shown = view.wait_for(|view| view.position >= applied);
            drop(tokio::time::timeout(WAIT_MAX, shown).await);
        }
    }

    /// Waits while a shard's new primary greets the others. An error if this shard's names are in doubt.
    pub(crate) async fn await_trust(&self) -> Result<()> {
        let mut view = self.host.watch_view();
        drop(tokio::time::timeout(WAIT_MAX, view.wait_for(|view| !view.is_new)).await);
        Ok(view.borrow().check_trusted()?)
    }

    /// The present term of this primary, once its catalog is acknowledged.
    pub(crate) async fn settled(&self) -> Result<Term> {
        let (term, mut view) = (self.host.term(), self.host.watch_view());
        let settled = view.wait_for(|view| view.term == Some(term.number) && view.is_settled);
        drop(tokio::time::timeout(WAIT_MAX / 2, settled).await);
        self.read_settled(&term, |_| ())?;
        Ok(term)
    }

    /// Reads records that no failover takes back.
    pub(crate) fn read_settled<T>(&self, term: &Term, read: impl FnOnce(&View) -> T) -> Result<T> {
        let leads = self.host.leads();
        let view = self.host.view();
        match leads && view.term == Some(term.number) && view.is_settled {
            true => Ok(read(&view)),
            false => Err(not_ready(format!(
                "too few replicas hold the catalog of shard {}",
                view.map.name()
            ))
            .into()),
        }
    }

    pub(crate) async fn await_catalog(&self) -> Result<()> {
        if self.knows_shard() {
            Ok(())
        } else {
            Box::pin(self.refresh()).await
        }
    }
}
