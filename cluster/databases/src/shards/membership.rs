//! Adding, replacing, draining and removing shards.

use std::sync::Arc;

use tidegate_engine::clock;
use tidegate_engine::log::openings;
use tidegate_node::blocking::blocking;

use super::calling::{COMMIT_MAX, Route};
use super::calls::{Applicant, Call, Capacity};
use super::map::{FIRST, Own, SHARDS_MAX, Shard, Standing, Versioned};
use super::placing::roomiest;
use super::rules;
use crate::catalog::{ROWS_MAX, Record, State, View};
use crate::databases::Databases;
use crate::error::{Result, not_ready, refused};
use crate::host::{Term, WAIT_MAX};
use crate::name::{Id, Name};
use crate::wire::{ANSWER_MAX, Done, Order, Question};

impl Databases {
    /// The names and peer addresses of this cluster's nodes that hold data.
    pub(super) fn own_nodes(&self) -> Vec<(String, String)> {
        let members = self
            .parts()
            .frontend
            .status
            .borrow()
            .control
            .clone()
            .map(|it| it.members);
        let mut nodes: Vec<_> = members
            .into_iter()
            .flatten()
            .filter(|it| !it.is_witness)
            .map(|it| (it.node, it.url))
            .collect();
        nodes.sort();
        nodes
    }

    pub(super) async fn introduce(&self) -> Result<Applicant> {
        let (config, node) = (&self.parts().config, &self.parts().node);
        if config.cluster.is_witness {
            return Err(refused(format!(
                "{node} is a witness: name a node that holds data"
            )));
        }
        if self.parts().member == 0 || config.cluster.ack == 0 {
            return Err(refused(format!(
                "a shard needs cluster.mode = managed and cluster.ack of 1 or more, which {node} does not have"
            )));
        }
        let cluster = self.parts().frontend.status.borrow().cluster_id.clone();
        let engine = self
            .parts()
            .frontend
            .engine
            .get()
            .filter(|_| !cluster.is_empty());
        let engine =
            engine.ok_or_else(|| not_ready(format!("{node} has not joined its cluster yet")))?;
        let has_tables =
            blocking(move || openings::has_user_objects(&mut engine.store().reader()?)).await?;
        let has_databases = !is_empty(&self.host.view.borrow());
        Ok(Applicant {
            cluster,
            cluster_name: config.cluster.name.clone(),
            nodes: self.own_nodes(),
            backup_to: config.backup.as_ref().map(|it| it.to.to_string()),
            mysql_database: config.mysql.database.clone(),
            has_tokens: config.auth.sources.is_some(),
            is_empty: !has_tables && !has_databases,
            shard: self.shard(),
        })
    }

    /// Asks the cluster at an address, and checks that it can be this shard beside the others.
    async fn interview(&self, name: &Name, url: &str) -> Result<(Applicant, Applicant)> {
        let own = self.introduce().await?;
        let answer = self
            .host
            .peers
            .call_in(
                String::new(),
                url,
                Question::Shards(Call::Introduce),
                ANSWER_MAX,
            )
            .await;
        let theirs: Applicant = answer.map_err(|why| {
            refused(format!(
                "{why}. Give the peer address of a running node, such as http://HOST:9070"
            ))
        })??;
        let differs = [
            ("cluster.name", own.cluster_name != theirs.cluster_name),
            ("backup.to", own.backup_to != theirs.backup_to),
            (
                "mysql.database",
                own.mysql_database != theirs.mysql_database,
            ),
            ("authentication", own.has_tokens != theirs.has_tokens),
        ];
        if let Some((what, _)) = differs.iter().find(|(_, differs)| *differs) {
            return Err(refused(format!(
                "all shards must have the same {what}, and the node at {url} does not"
            )));
        }
        let view = self.host.view.borrow();
        let present = theirs
            .shard
            .as_ref()
            .or((theirs.cluster == own.cluster).then_some(view.map.name()));
        if let Some(other) = present.filter(|it| *it != name) {
            return Err(refused(format!(
                "the cluster at {url} is or was shard {other}: use a new, empty one"
            )));
        }
        let own_nodes = own.nodes.iter().filter(|_| view.map.name() != name);
        let mut taken = view
            .map
            .members()
            .filter(|it| it.name != *name)
            .flat_map(|it| &it.nodes.value)
            .chain(own_nodes);
        if let Some((node, _)) =
            taken.find(|(node, _)| theirs.nodes.iter().any(|(it, _)| it == node))
        {
            return Err(refused(format!(
                "another shard has a node named {node}: node ids must be unique among all shards"
            )));
        }
        Ok((own, theirs))
    }

    /// On the first shard.
    pub(super) async fn add_shard(
        self: &Arc<Self>,
        term: &Term,
        name: Name,
        url: &str,
    ) -> Result<String> {
        let _alone = self.host.shards.membership.lock().await;
        self.check_may_pass_on(term)?;
        let (own, theirs) = self.interview(&name, url).await?;
        let known = self.host.view.borrow().map.shards.get(&name).cloned();
        let record = match &known {
            Some(it) if !it.is_removed() && it.cluster.value == theirs.cluster => it.clone(),
            it if name == *FIRST || it.as_ref().is_some_and(|it| !it.is_removed()) => {
                return Err(refused(format!(
                    "shard {name} exists: choose another name, or use --replace if it is lost"
                )));
            }
            _ if !theirs.is_empty || theirs.shard.is_some() => return Err(not_empty()),
            it => record_of(&name, &theirs, it.as_ref()),
        };
        self.enable_at(&record).await?;
        let (added, first, epoch) = (
            record.clone(),
            record_of(&FIRST, &own, None),
            term.now().epoch,
        );
        self.record(term, move |view| {
            view.check_trusted()?;
            match known {
                None if view.map.shards.len() >= SHARDS_MAX => {
                    return Err(refused(format!("there are {SHARDS_MAX} shards, with removed ones: use the name of one of those")));
                }
                Some(it) if it.is_removed() && view.map.homes.values().any(|home| home.shard == it.name) => {
                    return Err(refused(format!("its removal is not finished: run `tidegate shard remove {}` again", it.name)));
                }
                _ => {}
            }
            let own = Own { name: FIRST.clone(), incarnation: first.incarnation, epoch };
            let founding = [Record::Shard(first), Record::Own(own)].into_iter().filter(|_| view.map.own.is_none());
            Ok(founding.chain(view.map.news(&[added]).into_iter().map(Record::Shard)).collect())
        })
        .await?;
        self.welcome(term, &record, false).await?;
        Ok(format!(
            "shard {name} was added, with {} nodes",
            theirs.nodes.len()
        ))
    }

    /// On any shard, or on the restored cluster itself.
    pub(super) async fn replace_shard(
        self: &Arc<Self>,
        term: &Term,
        name: Name,
        url: &str,
    ) -> Result<String> {
        let _alone = self.host.shards.membership.lock().await;
        let former = rules::member(&self.host.view.borrow(), &name)?.clone();
        let (_, theirs) = self.interview(&name, url).await?;
        if theirs.shard.is_none() && !theirs.is_empty && name != *FIRST {
            return Err(not_empty());
        }
        let mut record = former.clone();
        if former.cluster.value == theirs.cluster {
            record.nodes.set(theirs.nodes);
        } else if self.probe(&former).await.is_ok() {
            return Err(refused(format!(
                "shard {name} is running: stop its nodes for good before you replace it"
            )));
        } else {
            record = record_of(&name, &theirs, Some(&former));
        }
        self.enable_at(&record).await?;
        self.merge_shards(term, vec![record.clone()]).await?;
        self.welcome(term, &record, true).await?;
        Ok(format!(
            "shard {name} was replaced. It serves once it has compared its names with all shards: see `tidegate shard list`"
        ))
    }

    async fn enable_at(&self, shard: &Shard) -> Result<Done> {
        let route = self.probe(shard).await?;
        self.send(&route, Question::Obey(Order::Enable), COMMIT_MAX)
            .await
            .map_err(not_ready)?
    }

    async fn welcome(self: &Arc<Self>, term: &Term, shard: &Shard, replaces: bool) -> Result<()> {
        let all = self
            .host
            .view
            .borrow()
            .map
            .shards
            .values()
            .cloned()
            .collect();
        let join = async {
            self.call_at::<()>(
                &self.probe(shard).await?,
                Call::Join(shard.name.clone(), all, replaces),
                COMMIT_MAX,
            )
            .await
        };
        join.await
            .map_err(|error| unfinished("the shard has not joined", &error.message))?;
        self.spread(term).await;
        Ok(())
    }

    pub(super) async fn join(
        self: &Arc<Self>,
        term: &Term,
        name: Name,
        shards: Vec<Shard>,
        replaces: bool,
    ) -> Result<()> {
        let (was_empty, epoch) = (self.introduce().await?.is_empty, term.now().epoch);
        self.record(term, move |view| {
            let mut records: Vec<_> = view
                .map
                .news(&shards)
                .into_iter()
                .map(Record::Shard)
                .collect();
            match &view.map.own {
                Some(own) if own.name == name => {}
                None if was_empty && is_empty(view) || name == *FIRST => {
                    let new = shards.iter().find(|it| it.name == name && !replaces);
                    records.push(Record::Own(Own {
                        incarnation: new.map_or(0, |it| it.incarnation),
                        name,
                        epoch,
                    }));
                }
                _ => return Err(not_empty()),
            }
            Ok(records)
        })
        .await?;
        Ok(())
    }

    /// The last step before a join commits. A write to this cluster's `default` is either found here, or refused.
    pub(crate) async fn give_up_default(&self) -> Result<()> {
        let engine = self.parts().frontend.engine.get();
        let engine = engine.ok_or_else(|| not_ready("this node is no longer the primary"))?;
        self.exclude_default(true);
        // The write lock waits for a commit that has begun.
        match blocking(move || engine.with_permit(openings::has_user_objects)).await? {
            true => Err(not_empty()),
            false => Ok(()),
        }
    }

    pub(crate) fn exclude_default(&self, excludes: bool) {
        self.parts().mount.options().lease.exclude_default(excludes);
    }

    /// On the first shard, which becomes the home of the names that were there.
    pub(super) async fn remove_shard(
        self: &Arc<Self>,
        term: &Term,
        name: Name,
        accepts_loss: bool,
    ) -> Result<String> {
        let _alone = self.host.shards.membership.lock().await;
        if name == *FIRST {
            return Err(refused(
                "shard s1 has `default` and the directory, and cannot be removed",
            ));
        }
        let shard = self.host.view.borrow().map.shards.get(&name).cloned();
        let shard = shard.ok_or_else(|| {
            refused(format!(
                "there is no shard `{name}`: see `tidegate shard list`"
            ))
        })?;
        let route = self.probe(&shard).await.ok();
        match &route {
            _ if shard.is_removed() => {}
            Some(route) => {
                let capacity: Capacity = self.call_at(route, Call::Capacity, ANSWER_MAX).await?;
                check_drained(&name, capacity.databases)?;
                // Afterwards no move to it can commit.
                self.set_standing(term, &name, Standing::Draining).await?;
                if let Err(error) = self.retire_at(term, route, accepts_loss).await {
                    self.set_standing(term, &name, shard.standing.value).await?;
                    self.spread(term).await;
                    return Err(error);
                }
            }
            None if accepts_loss => {}
            None => {
                return Err(refused(format!(
                    "shard {name} does not answer, so it may not be empty. If it is lost for good, restore it, or give up its databases with --accept-loss"
                )));
            }
        }
        self.set_standing(term, &name, Standing::Removed).await?;
        let inherited = self.compare_names(term, route).await;
        inherited.map_err(|error| {
            unfinished(
                "the shard is removed, but its names are not free",
                &error.message,
            )
        })?;
        Ok(format!("shard {name} was removed: stop its nodes"))
    }

    /// Has a shard leave, once all others know that it takes nothing, and owe it nothing.
    async fn retire_at(
        self: &Arc<Self>,
        term: &Term,
        route: &Route,
        accepts_loss: bool,
    ) -> Result<()> {
        let name = &route.shard;
        let mut rest = self.greet_all(term, Some(name)).await?;
        rest.push(FIRST.clone());
        for (other, owes) in self.call_each::<bool>(rest, Call::Owes(name.clone())).await {
            if owes? {
                return Err(not_ready(format!(
                    "a database is on its way from shard {other} to {name}"
                ))
                .into());
            }
        }
        self.call_at::<()>(route, Call::Retire(accepts_loss), COMMIT_MAX)
            .await
    }

    pub(super) async fn retire(self: &Arc<Self>, term: &Term, accepts_loss: bool) -> Result<()> {
        self.record(term, move |view| {
            let Some(own) = view.map.shards.get(view.map.name()).filter(|it| !it.is_removed()) else {
                return Ok(Vec::new());
            };
            view.check_trusted()?;
            check_drained(&own.name, view.live.len() + view.creating.len() + view.arriving.len() + view.map.pending.len())?;
            if !view.dropped.is_empty() && !accepts_loss {
                return Err(refused(format!(
                    "shard {} keeps {} dropped databases: wait until databases.keep_dropped has passed, or use --accept-loss",
                    own.name, view.dropped.len()
                )));
            }
            Ok(vec![Record::Shard(own.with_standing(Standing::Removed))])
        })
        .await?;
        Ok(())
    }

    /// On the shard itself.
    pub(super) async fn drain(self: &Arc<Self>, term: &Term, name: Name) -> Result<String> {
        let _alone = self.host.shards.membership.lock().await;
        self.plan_drain(term, name).await
    }

    /// Forks, restores and moves that were under way still arrive on a shard that is drained. They leave it too.
    pub(super) async fn continue_drain(self: &Arc<Self>, term: &Term) -> Result<()> {
        let Ok(_alone) = self.host.shards.membership.try_lock() else {
            return Ok(());
        };
        let due = self.read_settled(term, |view| {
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
    async fn plan_drain(self: &Arc<Self>, term: &Term, name: Name) -> Result<String> {
        self.check_may_pass_on(term)?;
        self.greet(term, &FIRST).await?;
        let mut others = self.open_shards().await?;
        others.retain(|(other, _)| *other != name);
        let mut ids: Vec<Id> = {
            let view = self.host.view.borrow();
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
        ids.sort_by_cached_key(|id| std::cmp::Reverse(self.bytes_of(*id)));
        let plan = ids
            .into_iter()
            .map(|id| Ok((id, Some(roomiest(&mut others, self.bytes_of(id))?))))
            .collect::<Result<_>>()?;
        self.set_standing(term, &name, Standing::Draining).await?;
        self.spread(term).await;
        self.set_targets(term, plan).await?;
        Ok(format!(
            "shard {name} takes no new databases; {} are to leave it",
            self.host.view.borrow().leaving.len()
        ))
    }

    pub(super) async fn reopen(self: &Arc<Self>, term: &Term, name: Name) -> Result<String> {
        let _alone = self.host.shards.membership.lock().await;
        self.greet(term, &FIRST).await.ok();
        if rules::check_open(&self.host.view.borrow(), &name).is_ok() {
            return Ok(format!("shard {name} is not being drained"));
        }
        let plan = self
            .host
            .view
            .borrow()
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
    pub(super) async fn replan(self: &Arc<Self>, term: &Term, id: Id, from: &Name) -> Result<()> {
        let drains = self.read_settled(term, |view| {
            rules::check_open(view, view.map.name()).is_err()
        })?;
        let to = match drains {
            true => Some(roomiest(&mut self.open_shards().await?, self.bytes_of(id))?),
            false => None,
        };
        tracing::warn!(
            database = self.label(id),
            "its move to shard {from} was cancelled, because that takes no databases"
        );
        self.set_targets(term, vec![(id, to)]).await
    }

    async fn set_targets(
        self: &Arc<Self>,
        term: &Term,
        plan: Vec<(Id, Option<Name>)>,
    ) -> Result<()> {
        for part in plan.chunks(ROWS_MAX) {
            let part = part.to_vec();
            self.record(term, move |view| {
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

    async fn set_standing(
        self: &Arc<Self>,
        term: &Term,
        name: &Name,
        standing: Standing,
    ) -> Result<()> {
        let changed = self
            .host
            .view
            .borrow()
            .map
            .shards
            .get(name)
            .map(|it| it.with_standing(standing));
        self.merge_shards(term, changed.into_iter().collect()).await
    }

    /// Shards that do not answer now hear of it later.
    async fn spread(self: &Arc<Self>, term: &Term) {
        drop(tokio::time::timeout(WAIT_MAX, self.greet_all(term, None)).await);
    }
}

fn record_of(name: &Name, applicant: &Applicant, former: Option<&Shard>) -> Shard {
    let now_ms = clock::now_ms();
    let incarnation = former.map_or(now_ms.unsigned_abs(), |it| it.doubted(now_ms).incarnation);
    Shard {
        name: name.clone(),
        incarnation,
        cluster: Versioned {
            version: incarnation,
            value: applicant.cluster.clone(),
        },
        nodes: Versioned {
            version: 0,
            value: applicant.nodes.clone(),
        },
        standing: Versioned {
            version: 0,
            value: Standing::Open,
        },
    }
}

fn is_empty(view: &View) -> bool {
    view.live.is_empty() && view.creating.is_empty()
}

fn not_empty() -> tidegate_front::error::WireError {
    refused(
        "only a new cluster can become a shard: without named databases, and without tables in `default`",
    )
}

fn check_drained(shard: &Name, databases: usize) -> Result<()> {
    match databases {
        0 => Ok(()),
        count => Err(refused(format!(
            "shard {shard} has {count} databases: run `tidegate shard drain {shard}` first"
        ))),
    }
}

fn unfinished(what: &str, why: &str) -> tidegate_front::error::WireError {
    let why = why.trim_end_matches(crate::error::TRY_AGAIN);
    tidegate_front::error::WireError::new(
        "TIDEGATE_INDETERMINATE",
        format!("{what} yet: {why}. Run the command again"),
    )
}
