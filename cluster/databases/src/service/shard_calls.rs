//! Answers to the calls about shards.

use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;

use super::Service;
use crate::model::error::Result;
use crate::model::rules;
use crate::peers::messages::encode;
use crate::peers::shard_messages::Call;

impl Service {
    pub(super) async fn answer_shard(&self, call: Call) -> Result<Vec<u8>> {
        match call {
            Call::Files(call) => Box::pin(self.answer_files(call)).await,
            Call::Introduce => self.membership.introduce().await.map(encode),
            Call::TakeIn(offer) => self.moves.take_in(offer).await.map(encode),
            Call::Install(id, end) => self.moves.install(id, end, async {}).await.map(encode),
            Call::Discard(id) => self.moves.discard(id).await.map(encode),
            Call::Pause(id, pauses) => {
                self.routing.pause_requests(id, pauses).await;
                Ok(encode(()))
            }
            _ if !self.host.leads() => Err(WireError::new(
                ErrorCode::NotLeading,
                "this node is not the primary",
            )),
            Call::Leads => Ok(encode(())),
            // These answers are hints, which a shard that cannot commit may give too.
            Call::Locate(name) => self.routing.located(&name).await.map(encode),
            Call::Capacity => self.reports.capacity().await.map(encode),
            Call::List(after) => self
                .catalog
                .refresh()
                .await
                .map(|()| encode(self.reports.list_page(after))),
            Call::Named(name) => self
                .catalog
                .refresh()
                .await
                .map(|()| encode(self.reports.list_named(&name))),
            Call::Join(name, shards, replaces) => self
                .membership
                .join(&self.catalog.settled().await?, name, shards, replaces)
                .await
                .map(encode),
            Call::Retire(accepts_loss) => self
                .membership
                .retire(&self.catalog.settled().await?, accepts_loss)
                .await
                .map(encode),
            Call::Greet(theirs) => {
                let (term, sender) = (self.catalog.settled().await?, theirs.sender.shard.clone());
                self.membership.hear_greeting(&term, theirs).await?;
                self.membership.greeting(&term, &sender).map(encode)
            }
            Call::Aim(targets) => self
                .membership
                .aim(&self.catalog.settled().await?, targets)
                .await
                .map(encode),
            Call::Cede(name, to) => self
                .moves
                .cede(&self.catalog.settled().await?, name, to)
                .await
                .map(encode),
            Call::Deliver(sender, deed) => self
                .moves
                .accept(&self.catalog.settled().await?, sender, *deed, None)
                .await
                .map(encode),
            Call::DeliverAccount(sender, deed, account) => self
                .moves
                .accept(&self.catalog.settled().await?, sender, *deed, Some(account))
                .await
                .map(encode),
            Call::Keyring(name) => self.routing.own_keyring(&name).await.map(encode),
            Call::Restrictions(names) => self
                .membership
                .restrictions(&self.catalog.settled().await?, names)
                .map(encode),
            Call::Deeds(reader, after) => self
                .membership
                .deeds(&self.catalog.settled().await?, &reader, after)
                .map(encode),
            Call::Home(name) => {
                let term = self.catalog.settled().await?;
                let _steady = self.membership.steady()?;
                self.catalog
                    .read_settled(&term, |view| encode(view.map.home(&name)))
            }
            Call::Owes(shard) => {
                self.catalog
                    .read_settled(&self.catalog.settled().await?, |view| {
                        encode(
                            view.map
                                .pending
                                .iter()
                                .any(|name| view.map.homes[name].shard == shard),
                        )
                    })
            }
            Call::Receive(offer) => {
                let term = self.catalog.settled().await?;
                self.catalog
                    .read_settled(&term, |view| rules::check_open(view, view.map.name()))??;
                self.moves.check_welcome()?;
                self.moves.receive_all(&term, offer).await.map(encode)
            }
        }
    }
}
