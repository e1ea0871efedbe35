//! Answers to the calls about shards.

use std::sync::Arc;

use tidegate_front::error::WireError;

use super::calls::Call;
use super::rules;
use crate::databases::Databases;
use crate::error::{NOT_LEADING, Result, not_ready};
use crate::host::{Term, WAIT_MAX};
use crate::wire::encode;

impl Databases {
    /// True while this node is the primary, and has its lease.
    pub fn leads(&self) -> bool {
        let has_role = self
            .host
            .term
            .borrow()
            .leading
            .as_ref()
            .is_some_and(|it| !it.fence.is_closed());
        has_role && self.parts().mount.options().lease.is_valid()
    }

    pub(crate) async fn answer_shard(self: &Arc<Self>, call: Call) -> Result<Vec<u8>> {
        match call {
            Call::Introduce => self.introduce().await.map(encode),
            Call::TakeIn(offer) => self.take_in(offer).await.map(encode),
            Call::Install(id, end) => self.install(id, end, async {}).await.map(encode),
            Call::Discard(id) => self.discard(id).await.map(encode),
            Call::Pause(id, pauses) => {
                self.pause_requests(id, pauses).await;
                Ok(encode(()))
            }
            _ if !self.leads() => Err(WireError::new(NOT_LEADING, "this node is not the primary")),
            Call::Leads => Ok(encode(())),
            // These answers are hints, which a shard that cannot commit may give too.
            Call::Locate(name) => self.located(&name).await.map(encode),
            Call::Capacity => self.capacity().await.map(encode),
            Call::List(after) => self.refresh().await.map(|()| encode(self.list_page(after))),
            Call::Named(name) => self
                .refresh()
                .await
                .map(|()| encode(self.list_named(&name))),
            Call::Join(name, shards, replaces) => self
                .join(&self.settled().await?, name, shards, replaces)
                .await
                .map(encode),
            Call::Retire(accepts_loss) => self
                .retire(&self.settled().await?, accepts_loss)
                .await
                .map(encode),
            Call::Greet(theirs) => {
                let (term, sender) = (self.settled().await?, theirs.sender.shard.clone());
                self.hear_greeting(&term, theirs).await?;
                self.greeting(&term, &sender).map(encode)
            }
            Call::Cede(name, to) => self
                .cede(&self.settled().await?, name, to)
                .await
                .map(encode),
            Call::Deliver(sender, deed) => self
                .accept(&self.settled().await?, sender, *deed)
                .await
                .map(encode),
            Call::Deeds(reader, after) => self
                .deeds(&self.settled().await?, &reader, after)
                .map(encode),
            Call::Home(name) => {
                let term = self.settled().await?;
                let _steady = self.steady()?;
                self.read_settled(&term, |view| encode(view.map.home(&name)))
            }
            Call::Owes(shard) => self.read_settled(&self.settled().await?, |view| {
                encode(
                    view.map
                        .pending
                        .iter()
                        .any(|name| view.map.homes[name].shard == shard),
                )
            }),
            Call::Receive(offer) => {
                let term = self.settled().await?;
                self.read_settled(&term, |view| rules::check_open(view, view.map.name()))??;
                self.check_welcome()?;
                self.receive_all(&term, offer).await.map(encode)
            }
        }
    }

    /// The present term of this primary, once its catalog is acknowledged.
    pub(super) async fn settled(&self) -> Result<Term> {
        let (term, mut view) = (self.host.term(), self.host.view.subscribe());
        let settled = view.wait_for(|view| view.term == Some(term.number) && view.is_settled);
        drop(tokio::time::timeout(WAIT_MAX / 2, settled).await);
        self.read_settled(&term, |_| ())?;
        Ok(term)
    }

    /// Reads records that no failover takes back.
    pub(super) fn read_settled<T>(
        &self,
        term: &Term,
        read: impl FnOnce(&crate::catalog::View) -> T,
    ) -> Result<T> {
        let leads = self.leads();
        let view = self.host.view.borrow();
        match leads && view.term == Some(term.number) && view.is_settled {
            true => Ok(read(&view)),
            false => Err(not_ready(format!(
                "too few replicas hold the catalog of shard {}",
                view.map.name()
            ))
            .into()),
        }
    }
}
