//! Deciding the homes of names after a loss.
//!
//! It always takes two rounds with every shard. In the first, each commits that the doubted shard has a new incarnation,
//! and so takes no further deed of the old one. What they answer in the second is therefore all that they will ever hear.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use tidegate_backup::clock::utc;
use tidegate_backup::copy::off_thread;
use tokio::sync::RwLockReadGuard;

use super::calling::{COMMIT_MAX, Route};
use super::calls::Call;
use super::map::{Home, Own};
use super::rules::{self, Deed};
use super::travel::Travel;
use crate::archived::Archived;
use crate::catalog::{ROWS_MAX, Record, Row, State};
use crate::databases::Databases;
use crate::error::{Result, not_ready, refused};
use crate::host::{Term, lock};
use crate::name::Name;
use crate::report::Listed;
use crate::wire::ANSWER_MAX;

/// Deeds and their rows in one answer.
const PAGE_ITEMS: usize = 1_000;

impl Databases {
    pub(super) async fn regain_trust(
        self: &Arc<Self>,
        term: &Term,
        incarnation: u64,
    ) -> Result<()> {
        self.compare_names(term, None).await?;
        *lock(&self.host.shards.problem) = None;
        tracing::info!("this shard has compared its names with all shards");
        let epoch = term.now().epoch;
        self.record(term, move |view| {
            Ok(vec![Record::Own(Own {
                name: view.map.name().clone(),
                incarnation,
                epoch,
            })])
        })
        .await?;
        Ok(())
    }

    /// Takes over every newer record of a name that concerns this shard. `retired`: a removed shard that still answers.
    pub(super) async fn compare_names(
        self: &Arc<Self>,
        term: &Term,
        retired: Option<Route>,
    ) -> Result<()> {
        let (own, mut newest, removed) = self.read_settled(term, |view| {
            (
                view.map.name().clone(),
                rules::orphans(view, term.now()),
                rules::bequeathing(view),
            )
        })?;
        let mut routes = Vec::from_iter(retired);
        for shard in self.greet_all(term, None).await? {
            routes.push(self.route_to(&shard).await?);
        }
        for route in &routes {
            self.gather(route, &own, &mut newest).await?;
        }
        {
            let view = self.host.view.borrow();
            newest.retain(|_, it| rules::concerns(&view, it, &removed));
        }
        for shard in &removed {
            if newest.values().any(|it| it.home.shard == *shard) {
                for row in self.unknown_rows(term, shard).await {
                    if let Some(deed) = newest
                        .get_mut(&row.name)
                        .filter(|it| it.home.shard == *shard)
                    {
                        deed.earlier.push(row);
                    }
                }
            }
        }
        let mut deeds = newest.into_values().peekable();
        while deeds.peek().is_some() {
            let (part, removed, now) = (page(&mut deeds, ROWS_MAX), removed.clone(), term.now());
            self.record(term, move |view| {
                let learn = |deed: Deed| {
                    let is_heir = removed.contains(&deed.home.shard);
                    rules::relearn(view, deed, is_heir, now)
                };
                Ok(part.into_iter().flat_map(learn).collect())
            })
            .await?;
        }
        Ok(())
    }

    /// The databases in the archived catalog of a lost shard that this one has never heard of, as dropped by now. Without
    /// them, a restore by name would find an earlier database.
    async fn unknown_rows(&self, term: &Term, shard: &Name) -> Vec<Row> {
        let cluster = self
            .host
            .view
            .borrow()
            .map
            .shards
            .get(shard)
            .map(|it| it.cluster.value.clone());
        let Some((config, cluster)) = self.parts().config.backup.clone().zip(cluster) else {
            return Vec::new();
        };
        let host = self.host.clone();
        let read =
            off_thread(move || Archived::read(&host.archives.destination(&config)?, &cluster))
                .await;
        let read = read.inspect_err(|error| tracing::warn!(%shard, %error, "its archived catalog cannot be read: only `tidegate restore --database` finds the databases that were created there"));
        let (rows, view) = (
            read.ok().flatten().map(|it| it.rows).unwrap_or_default(),
            self.host.view.borrow(),
        );
        let unknown = rows.into_iter().filter(|row| {
            !view.rows.contains_key(&row.id)
                && (row.dropped_ms.is_some() || row.state == State::Live)
        });
        unknown
            .map(|row| Row {
                state: State::Left,
                dropped_ms: row.dropped_ms.or(Some(term.now().ms)),
                travel: Travel::default(),
                ..row
            })
            .collect()
    }

    async fn gather(
        &self,
        route: &Route,
        own: &Name,
        newest: &mut BTreeMap<Name, Deed>,
    ) -> Result<()> {
        let mut after = None;
        loop {
            let page: Vec<Deed> = self
                .call_at(route, Call::Deeds(own.clone(), after), COMMIT_MAX)
                .await?;
            let Some(last) = page.last() else {
                return Ok(());
            };
            after = Some(last.name.clone());
            rules::keep_newest(newest, page);
        }
    }

    pub(super) fn deeds(
        &self,
        term: &Term,
        reader: &Name,
        after: Option<Name>,
    ) -> Result<Vec<Deed>> {
        let _steady = self.steady()?;
        self.read_settled(term, |view| {
            let names = view.map.homes.range((
                after.map_or(Bound::Unbounded, Bound::Excluded),
                Bound::Unbounded,
            ));
            page(
                &mut names.map(|(name, _)| rules::deed_to_compare(view, name, reader, term.now())),
                PAGE_ITEMS,
            )
        })
    }

    pub(super) fn steady(&self) -> Result<RwLockReadGuard<'_, ()>> {
        Ok(self
            .host
            .shards
            .reclaiming
            .try_read()
            .map_err(|_| not_ready("a database is being reclaimed"))?)
    }

    /// The shard that has the newest files of a database that it has moved away.
    pub(super) async fn keeper_of(&self, name: &Name) -> Result<Name> {
        let (all, silent) = self.list_everywhere(Some(name)).await;
        if let [one, other, ..] = &silent[..] {
            return Err(not_ready(format!(
                "neither {one} nor {other} answers, and a reclaim needs all shards but the lost one"
            ))
            .into());
        }
        let kept = all
            .into_iter()
            .filter(|it| it.row.state == State::Moved && it.row.dropped_ms.is_none());
        let newest = kept.max_by_key(|it| it.row.travel.number);
        newest
            .and_then(|it| it.shard)
            .ok_or_else(|| rules::nothing_kept(name))
    }

    /// On that shard.
    pub(super) async fn reclaim(self: &Arc<Self>, term: &Term, name: Name) -> Result<String> {
        self.check_may_pass_on(term)?;
        let (id, own) = self.read_settled(term, |view| {
            rules::reclaimable(view, &name).map(|row| (row.id, view.map.name().clone()))
        })??;
        let mark = self
            .host
            .ledger()
            .own
            .get(id)
            .sound_mark()
            .ok_or_else(|| rules::nothing_kept(&name))?;
        let _alone = self.host.shards.reclaiming.write().await;
        let others = self.host.view.borrow().map.others();
        let holder = self.newest_home(&name, others).await.0.shard;
        let record = rules::member(&self.host.view.borrow(), &holder)?.clone();
        let newest = if self.probe(&record).await.is_ok() {
            // Its home was restored or replaced without it.
            let rows: Vec<Listed> = self
                .call(&holder, Call::Named(name.clone()), ANSWER_MAX)
                .await?;
            let is_known = rows.iter().any(|it| {
                it.row.state == State::Live || it.row.id == id && !it.row.state.is_elsewhere()
            });
            if is_known || holder != own && self.host.view.borrow().map.pending.contains(&name) {
                return Err(refused(format!(
                    "shard {holder} answers, and has not lost `{name}`: use `tidegate db move --to`, or `tidegate db restore`"
                )));
            }
            self.place(&name, Some(&own)).await?;
            let home = self.host.view.borrow().map.home(&name);
            Some(home).filter(|it| it.shard == own)
        } else {
            self.merge_shards(term, vec![record.doubted(term.now().ms)])
                .await?;
            let (home, is_complete) = self
                .newest_home(&name, self.greet_all(term, Some(&holder)).await?)
                .await;
            Some(home).filter(|it| is_complete && it.shard == holder)
        };
        let newest = newest.ok_or_else(|| {
            not_ready(format!(
                "the other shards do not confirm that `{name}` is on {holder}"
            ))
        })?;
        let (taken, now) = (name.clone(), term.now());
        let left_ms = self.row_of(id).and_then(|row| row.travel.left_ms);
        let mut later = self.unknown_rows(term, &holder).await;
        later.retain(|row| row.name == name);
        let later = later.split_off(later.len().saturating_sub(ROWS_MAX));
        let warning = match later.iter().any(|row| row.created_ms > left_ms) {
            true => {
                "; warning: another database has had this name since, which `tidegate db restore --at` brings back"
            }
            false => "",
        };
        self.forget_stay(id);
        let recorded = self
            .record(term, move |view| {
                let mut records = rules::reclaim(view, &taken, &newest, now)?;
                records.extend(later.into_iter().map(Record::from));
                Ok(records)
            })
            .await;
        // A commit that outlasts its caller's patience is decided before another shard may ask.
        drop(self.changing.lock().await);
        recorded?;
        Ok(format!(
            "database `{name}` is on shard {own} again, as it left it at {} UTC (position {}): what was written since is lost{warning}",
            utc(left_ms.unwrap_or_default()),
            mark.seq
        ))
    }

    /// Also says whether all have answered.
    async fn newest_home(&self, name: &Name, shards: Vec<Name>) -> (Home, bool) {
        let answers = self
            .call_each::<Home>(shards, Call::Home(name.clone()))
            .await;
        let (is_complete, own) = (
            answers.iter().all(|(_, it)| it.is_ok()),
            self.host.view.borrow().map.home(name),
        );
        let homes = answers.into_iter().filter_map(|(_, it)| it.ok());
        (
            homes.fold(own, |a, b| if b.rank() > a.rank() { b } else { a }),
            is_complete,
        )
    }
}

/// The next deeds, until they and their rows are so many.
fn page(deeds: &mut impl Iterator<Item = Deed>, items_max: usize) -> Vec<Deed> {
    let (mut page, mut items) = (Vec::new(), 0);
    while items < items_max
        && let Some(deed) = deeds.next()
    {
        items += 1 + usize::from(deed.database.is_some()) + deed.earlier.len();
        page.push(deed);
    }
    page
}
