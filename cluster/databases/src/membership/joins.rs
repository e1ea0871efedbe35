//! A cluster joins as a new shard, or in the place of a lost one.

use tidegate_engine::ErrorCode;
use tidegate_engine::clock;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::openings;
use tidegate_node::blocking::blocking;

use super::Membership;
use crate::model::error::{Result, not_empty, not_ready, refused};
use crate::model::map::{FIRST, Own, SHARDS_MAX, Shard, Standing, Versioned};
use crate::model::name::Name;
use crate::model::records::Record;
use crate::model::rules;
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::messages::{ANSWER_MAX, Done, Order, Question};
use crate::peers::shard_messages::{Applicant, Call};
use crate::routing::primaries::COMMIT_MAX;

impl Membership {
    pub(crate) async fn introduce(&self) -> Result<Applicant> {
        let (config, node) = (&self.host.parts().config, &self.host.parts().node);
        if config.cluster.is_witness {
            return Err(refused(format!(
                "{node} is a witness: name a node that holds data"
            )));
        }
        if self.host.parts().member == 0 || config.cluster.ack_least() == 0 {
            return Err(refused(format!(
                "a shard needs cluster.mode = managed and cluster.ack of 1 or more, which {node} does not have"
            )));
        }
        let cluster = self.host.cluster_id();
        let engine = self
            .host
            .parts()
            .frontend
            .engine
            .get()
            .filter(|_| !cluster.is_empty());
        let engine =
            engine.ok_or_else(|| not_ready(format!("{node} has not joined its cluster yet")))?;
        let has_tables = blocking(move || {
            openings::has_user_objects(&mut engine.store().reader_for(Purpose::Local)?)
        })
        .await?;
        let has_databases = !is_empty(&self.host.view());
        Ok(Applicant {
            cluster,
            cluster_name: config.cluster.name.clone(),
            nodes: self.host.own_nodes(),
            backup_to: config.backup.as_ref().map(|it| it.to.to_string()),
            mysql_database: config.mysql.database.clone(),
            has_tokens: config.auth.sources.is_some(),
            is_empty: !has_tables && !has_databases,
            shard: self.catalog.shard(),
        })
    }

    /// Asks the cluster at an address, and checks that it can be this shard beside the others.
    async fn interview(&self, name: &Name, url: &str) -> Result<(Applicant, Applicant)> {
        let own = self.introduce().await?;
        let answer = self
            .host
            .peers()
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
        let view = self.host.view();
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
    pub(crate) async fn add_shard(&self, term: &Term, name: Name, url: &str) -> Result<String> {
        let _alone = self.changing.lock().await;
        self.host.check_may_pass_on(term)?;
        let (own, theirs) = self.interview(&name, url).await?;
        let known = self.host.view().map.shards.get(&name).cloned();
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
        self.catalog.record(term, move |view| {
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
    pub(crate) async fn replace_shard(&self, term: &Term, name: Name, url: &str) -> Result<String> {
        let _alone = self.changing.lock().await;
        let former = rules::member(&self.host.view(), &name)?.clone();
        let (_, theirs) = self.interview(&name, url).await?;
        if theirs.shard.is_none() && !theirs.is_empty && name != *FIRST {
            return Err(not_empty());
        }
        let mut record = former.clone();
        if former.cluster.value == theirs.cluster {
            record.nodes.set(theirs.nodes);
        } else if self.routing.probe(&former).await.is_ok() {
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
        let route = self.routing.probe(shard).await?;
        self.routing
            .send(&route, Question::Obey(Order::Enable), COMMIT_MAX)
            .await
            .map_err(not_ready)?
    }

    async fn welcome(&self, term: &Term, shard: &Shard, replaces: bool) -> Result<()> {
        let all = self.host.view().map.shards.values().cloned().collect();
        let join = async {
            self.routing
                .call_at::<()>(
                    &self.routing.probe(shard).await?,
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

    pub(crate) async fn join(
        &self,
        term: &Term,
        name: Name,
        shards: Vec<Shard>,
        replaces: bool,
    ) -> Result<()> {
        let (was_empty, epoch) = (self.introduce().await?.is_empty, term.now().epoch);
        self.catalog
            .record(term, move |view| {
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

pub(super) fn unfinished(what: &str, why: &str) -> tidegate_front::error::WireError {
    tidegate_front::error::WireError::new(
        ErrorCode::Indeterminate,
        format!("{what} yet: {why}. Run the command again"),
    )
}
