//! A reclaim takes a database back from a lost shard, as it was when it moved there.

use tidegate_backup::clock::utc;
use tokio::sync::RwLockReadGuard;

use super::Membership;
use crate::model::entry::Entry;
use crate::model::error::{Result, not_ready, refused};
use crate::model::map::Home;
use crate::model::name::{Id, Name};
use crate::model::records::{ROWS_MAX, Record, State};
use crate::model::rules;
use crate::model::term::Term;
use crate::peers::listed::Listed;
use crate::peers::messages::ANSWER_MAX;
use crate::peers::shard_messages::Call;

impl Membership {
    /// What this node remembers of a database is from before it was on another shard.
    pub(crate) fn forget_stay(&self, id: Id) {
        self.routing.resume_requests(id);
        self.archives.forget_archive(id);
    }

    pub(crate) fn steady(&self) -> Result<RwLockReadGuard<'_, ()>> {
        Ok(self
            .reclaiming
            .try_read()
            .map_err(|_| not_ready("a database is being reclaimed"))?)
    }

    /// The shard that has the newest files of a database that it has moved away.
    pub(crate) async fn keeper_of(&self, name: &Name) -> Result<Name> {
        let (all, silent) = self.routing.list_everywhere(Some(name)).await;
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
    pub(crate) async fn reclaim(&self, term: &Term, name: Name) -> Result<String> {
        self.host.check_may_pass_on(term)?;
        let (id, own) = self.catalog.read_settled(term, |view| {
            rules::reclaimable(view, &name).map(|row| (row.id, view.map.name().clone()))
        })??;
        let mark = self
            .host
            .sound_mark(id)
            .ok_or_else(|| rules::nothing_kept(&name))?;
        let _alone = self.reclaiming.write().await;
        let others = self.host.view().map.others();
        let holder = self.newest_home(&name, others).await.0.shard;
        let record = rules::member(&self.host.view(), &holder)?.clone();
        let newest = if self.routing.probe(&record).await.is_ok() {
            // Its home was restored or replaced without it.
            let rows: Vec<Listed> = self
                .routing
                .call(&holder, Call::Named(name.clone()), ANSWER_MAX)
                .await?;
            let is_known = rows.iter().any(|it| {
                it.row.state == State::Live || it.row.id == id && !it.row.state.is_elsewhere()
            });
            if is_known || holder != own && self.host.view().map.pending.contains(&name) {
                return Err(refused(format!(
                    "shard {holder} answers, and has not lost `{name}`: use `tidegate db move --to`, or `tidegate db restore`"
                )));
            }
            self.routing.place(&name, Some(&own)).await?;
            let home = self.host.view().map.home(&name);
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
        let left_ms = self.catalog.row_of(id).and_then(|row| row.travel.left_ms);
        let mut later = self.unknown_rows(term, &holder).await;
        later.retain(|row| row.name == name);
        let later = later.split_off(later.len().saturating_sub(ROWS_MAX));
        let warning = match later.iter().any(|row| row.created_ms > left_ms) {
            true => {
                "; warning: another database has had this name since, which `tidegate db restore --at` brings back"
            }
            false => "",
        };
        let archived = self.archived_accounts(&holder).await.remove(&name);
        self.forget_stay(id);
        let recorded = self
            .catalog
            .enter(term, move |view| {
                let mut records = rules::reclaim(view, &taken, &newest, now)?;
                records.extend(later.into_iter().map(Record::from));
                let mut entries: Vec<Entry> = records.into_iter().map(Entry::from).collect();
                if let Some(archived) = archived {
                    let mut account = view.accounts.get(&taken).cloned().unwrap_or_default();
                    account.restrict_as(&archived);
                    entries.push(Entry::Account(taken, account));
                }
                Ok(entries)
            })
            .await;
        // A commit that outlasts its caller's patience is decided before another shard may ask.
        self.catalog.await_changes().await;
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
            .routing
            .call_each::<Home>(shards, Call::Home(name.clone()))
            .await;
        let (is_complete, own) = (
            answers.iter().all(|(_, it)| it.is_ok()),
            self.host.view().map.home(name),
        );
        let homes = answers.into_iter().filter_map(|(_, it)| it.ok());
        (
            homes.fold(own, |a, b| if b.rank() > a.rank() { b } else { a }),
            is_complete,
        )
    }
}
