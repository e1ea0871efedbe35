//! Deciding the homes of names after a loss.
//!
//! It always takes two rounds with every shard. In the first, each commits that the doubted shard has a new incarnation,
//! and so takes no further deed of the old one. What they answer in the second is therefore all that they will ever hear.

use std::collections::BTreeMap;
use std::ops::Bound;

use tidegate_backup::copy::off_thread;

use super::Membership;
use crate::archive::offline::Archived;
use crate::model::error::Result;
use crate::model::map::Own;
use crate::model::name::Name;
use crate::model::records::{ROWS_MAX, Record, Row, State};
use crate::model::rules::{self, Deed};
use crate::model::term::Term;
use crate::model::travel::Travel;
use crate::peers::shard_messages::Call;
use crate::routing::primaries::{COMMIT_MAX, Route};

/// Deeds and their rows in one answer.
const PAGE_ITEMS: usize = 1_000;

impl Membership {
    pub(crate) async fn regain_trust(&self, term: &Term, incarnation: u64) -> Result<()> {
        self.compare_names(term, None).await?;
        *self.problem.lock() = None;
        tracing::info!("this shard has compared its names with all shards");
        let epoch = term.now().epoch;
        self.catalog
            .record(term, move |view| {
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
    pub(super) async fn compare_names(&self, term: &Term, retired: Option<Route>) -> Result<()> {
        let (own, mut newest, removed) = self.catalog.read_settled(term, |view| {
            (
                view.map.name().clone(),
                rules::orphans(view, term.now()),
                rules::bequeathing(view),
            )
        })?;
        let mut routes = Vec::from_iter(retired);
        for shard in self.greet_all(term, None).await? {
            routes.push(self.routing.route_to(&shard).await?);
        }
        for route in &routes {
            self.gather(route, &own, &mut newest).await?;
        }
        {
            let view = self.host.view();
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
        // These come first, because a repeated comparison skips the names that it has taken.
        for shard in [removed.clone(), vec![own.clone()]].concat() {
            let names = newest
                .values()
                .filter(|it| it.home.shard == shard)
                .map(|it| it.name.clone())
                .collect();
            self.inherit_restrictions(term, names, &routes, (shard != own).then_some(&shard))
                .await?;
        }
        let mut deeds = newest.into_values().peekable();
        while deeds.peek().is_some() {
            let (part, removed, now) = (page(&mut deeds, ROWS_MAX), removed.clone(), term.now());
            self.catalog
                .record(term, move |view| {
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
    pub(super) async fn unknown_rows(&self, term: &Term, shard: &Name) -> Vec<Row> {
        let cluster = self
            .host
            .view()
            .map
            .shards
            .get(shard)
            .map(|it| it.cluster.value.clone());
        let Some((config, cluster)) = self.host.parts().config.backup.clone().zip(cluster) else {
            return Vec::new();
        };
        let archives = self.archives.clone();
        let read =
            off_thread(move || Archived::read(&archives.destination(&config)?, &cluster)).await;
        let read = read.inspect_err(|error| tracing::warn!(%shard, %error, "its archived catalog cannot be read: only `tidegate restore --database` finds the databases that were created there"));
        let (rows, view) = (
            read.ok().flatten().map(|it| it.rows).unwrap_or_default(),
            self.host.view(),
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
                .routing
                .call_at(route, Call::Deeds(own.clone(), after), COMMIT_MAX)
                .await?;
            let Some(last) = page.last() else {
                return Ok(());
            };
            after = Some(last.name.clone());
            rules::keep_newest(newest, page);
        }
    }

    pub(crate) fn deeds(
        &self,
        term: &Term,
        reader: &Name,
        after: Option<Name>,
    ) -> Result<Vec<Deed>> {
        let _steady = self.steady()?;
        self.catalog.read_settled(term, |view| {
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

    /// Why this shard serves no named database.
    pub(crate) fn shard_problem(&self) -> Option<String> {
        let error = self.host.view().check_trusted().err()?;
        let why = error.message.as_str();
        Some(
            self.problem
                .lock()
                .as_ref()
                .map_or_else(|| why.to_owned(), |cause| format!("{why}: {cause}")),
        )
    }

    /// Records why the comparison of names is not finished.
    pub(crate) fn note_comparison_problem(&self, why: String) {
        *self.problem.lock() = Some(why);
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
