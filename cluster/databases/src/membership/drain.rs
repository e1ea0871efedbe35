//! A drain gives every database of a shard another shard to move to.

use super::Membership;
use crate::model::error::Result;
use crate::model::map::{FIRST, Standing};
use crate::model::name::{Id, Name};
use crate::model::records::{ROWS_MAX, State};
use crate::model::rules;
use crate::model::term::Term;
use crate::routing::placement::roomiest;

impl Membership {
    /// On the shard itself.
    pub(crate) async fn drain(&self, term: &Term, name: Name) -> Result<String> {
        let _alone = self.changing.lock().await;
        self.plan_drain(term, name).await
    }

    /// Forks, restores and moves that were under way still arrive on a shard that is drained. They leave it too.
    pub(super) async fn continue_drain(&self, term: &Term) -> Result<()> {
        let Ok(_alone) = self.changing.try_lock() else {
            return Ok(());
        };
        let due = self.catalog.read_settled(term, |view| {
            let own = view.map.name();
            (view.live.len() > view.leaving.len()
                && view.check_trusted().is_ok()
                && rules::check_open(view, own).is_err())
            .then(|| own.clone())
        })?;
        if let Some(own) = due {
            self.plan_drain(term, own).await?;
        }
        Ok(())
    }

    /// The largest databases choose first.
    async fn plan_drain(&self, term: &Term, name: Name) -> Result<String> {
        self.host.check_may_pass_on(term)?;
        self.greet(term, &FIRST).await?;
        let mut others = self.routing.open_shards().await?;
        others.retain(|(other, _)| *other != name);
        let mut ids: Vec<Id> = {
            let view = self.host.view();
            let is_under_way = |id: &Id| {
                others
                    .iter()
                    .any(|(it, _)| view.rows[id].travel.to.as_ref() == Some(it))
            };
            view.live
                .values()
                .copied()
                .filter(|id| !is_under_way(id))
                .collect()
        };
        ids.sort_by_cached_key(|id| std::cmp::Reverse(self.host.bytes_of(*id)));
        let plan = ids
            .into_iter()
            .map(|id| Ok((id, Some(roomiest(&mut others, self.host.bytes_of(id))?))))
            .collect::<Result<_>>()?;
        self.set_standing(term, &name, Standing::Draining).await?;
        self.spread(term).await;
        self.set_targets(term, plan).await?;
        Ok(format!(
            "shard {name} takes no new databases; {} are to leave it",
            self.host.view().leaving.len()
        ))
    }

    pub(crate) async fn reopen(&self, term: &Term, name: Name) -> Result<String> {
        let _alone = self.changing.lock().await;
        self.greet(term, &FIRST).await.ok();
        if rules::check_open(&self.host.view(), &name).is_ok() {
            return Ok(format!("shard {name} is not being drained"));
        }
        let plan = self
            .host
            .view()
            .leaving
            .iter()
            .map(|id| (*id, None))
            .collect();
        self.set_targets(term, plan).await?;
        self.set_standing(term, &name, Standing::Open).await?;
        self.spread(term).await;
        Ok(format!(
            "shard {name} keeps its databases, and takes new ones"
        ))
    }

    /// The target of a move takes no databases any more. A drain chooses another; any other move is cancelled.
    pub(crate) async fn replan(&self, term: &Term, id: Id, from: &Name) -> Result<()> {
        let drains = self.catalog.read_settled(term, |view| {
            rules::check_open(view, view.map.name()).is_err()
        })?;
        let to = match drains {
            true => Some(roomiest(
                &mut self.routing.open_shards().await?,
                self.host.bytes_of(id),
            )?),
            false => None,
        };
        tracing::warn!(
            database = self.catalog.label(id),
            "its move to shard {from} was cancelled, because that takes no databases"
        );
        self.set_targets(term, vec![(id, to)]).await
    }

    pub(super) async fn set_targets(
        &self,
        term: &Term,
        plan: Vec<(Id, Option<Name>)>,
    ) -> Result<()> {
        for part in plan.chunks(ROWS_MAX) {
            let part = part.to_vec();
            self.catalog
                .record(term, move |view| {
                    let aim = |(id, to)| {
                        Some(
                            view.rows
                                .get(&id)
                                .filter(|row| row.state == State::Live)?
                                .bound_for(to)
                                .into(),
                        )
                    };
                    Ok(part.into_iter().filter_map(aim).collect())
                })
                .await?;
        }
        Ok(())
    }
}
