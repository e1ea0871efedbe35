//! Every new database is listed, built, copied and archived before it becomes live.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tidegate_access::auth::tokens;
use tidegate_access::reload::read_text;
use tidegate_engine::clock;
use tidegate_engine::progress::{Progress, Step};
use tidegate_node::blocking::blocking;
use tidegate_node::underway;

use super::Lifecycle;
use super::settings::{check_limit, inherited_limit, last_named};
use crate::host::files::write_blank;
use crate::local::building::Building;
use crate::model::account::Account;
use crate::model::entry::Entry;
use crate::model::error::{Result, exists, not_ready, refused, too_many};
use crate::model::ledger::Mark;
use crate::model::name::{Id, Name};
use crate::model::records::{Row, State};
use crate::model::rules::check_home;
use crate::model::term::Term;
use crate::model::travel::Travel;
use crate::model::view::View;
use crate::peers::messages::Done;
use crate::peers::retry::WAIT_MAX;

/// With so many dropped databases on the disks, no new one is created.
const DROPPED_MAX: usize = 20_000;
/// Every node refuses a revoked token after this time.
const REVOCATION_MAX: Duration = Duration::from_secs(5);

/// A database to create.
pub(crate) struct New {
    pub name: Name,
    pub size_limit: Option<u64>,
    /// The live database of that name, which is dropped in the same transaction.
    pub replaces: Option<Id>,
}

/// A sign-up gives a fork these, which it does not take from its original.
#[derive(Default)]
pub(crate) struct Extras {
    pub size_limit: Option<u64>,
    pub account: Option<Account>,
}

/// A build can learn settings from its original, which apply unless [`New`] has others.
#[derive(Default)]
pub(super) struct Inherited {
    pub size_limit: Option<u64>,
    /// A known mark spares an opening.
    pub mark: Option<Mark>,
}

impl From<()> for Inherited {
    fn from((): ()) -> Self {
        Self::default()
    }
}

impl Lifecycle {
    pub(crate) async fn create_empty(
        &self,
        term: &Term,
        name: Name,
        size_limit: Option<u64>,
    ) -> Result<Done> {
        self.create_empty_with(term, name, size_limit, None).await
    }

    /// Creates an empty database, which becomes live together with its account.
    pub(crate) async fn create_empty_with(
        &self,
        term: &Term,
        name: Name,
        size_limit: Option<u64>,
        account: Option<Account>,
    ) -> Result<Done> {
        let _name = self.reservations.reserve(term, &name).await?;
        let has_account = self.host.view().accounts.contains_key(&name);
        let turns = match has_account || self.may_have_jwts(&name) {
            true => &self.reuses,
            false => &self.creations,
        };
        let turn = tokio::time::timeout(3 * WAIT_MAX, turns.acquire());
        let _turn = turn.await.map_err(|_| too_many())?;
        let size_limit = inherited_limit(&self.host.view(), &name, size_limit)?;
        let empty = |dir: PathBuf, _: Arc<Progress>| async {
            Ok(blocking(move || write_blank(&dir)).await?)
        };
        let row = self
            .create_reserved(
                term,
                New {
                    name,
                    size_limit,
                    replaces: None,
                },
                account,
                None,
                empty,
            )
            .await?;
        Ok(Done {
            message: format!("database `{}` was created", row.name),
            database: Some(row),
        })
    }

    /// Returns whether a former owner of the name may still hold a JWT, which would open the next database too.
    fn may_have_jwts(&self, name: &Name) -> bool {
        let sources = self.host.parts().config.auth.sources.as_ref();
        sources.is_some_and(|it| it.keys.is_some()) && self.had_owner(name)
    }

    fn had_owner(&self, name: &Name) -> bool {
        let view = self.host.view();
        // The row of an erased database is forgotten, and its erasure is not.
        last_named(&view, name).is_some() || view.erasures.values().any(|it| it.name == *name)
    }

    /// Fails if a former owner of the name has a token in the tokens file. Only the operator can revoke that.
    async fn check_file_tokens(&self, name: &Name) -> Result<()> {
        let sources = self.host.parts().config.auth.sources.as_ref();
        let file = sources.and_then(|it| it.tokens.clone());
        let Some(file) = file.filter(|_| self.had_owner(name)) else {
            return Ok(());
        };
        let read = move || Ok(read_text(&file).and_then(|text| tokens::parse_scoped(&text)));
        let entries = blocking(read).await?.map_err(refused)?;
        match entries.iter().find(|it| it.1.lists(name.as_str())) {
            Some((entry, _)) => Err(refused(format!(
                "another customer had the name `{name}`, and the token `{}` of the tokens file still names it: run \
                 `tidegate token revoke` first, or choose another name",
                entry.name
            ))),
            None => Ok(()),
        }
    }

    /// `build` leaves a closed database without a cluster id in the directory that it is given. That becomes live once the
    /// in-sync set has it. Until then a failure leaves a row that `expiry` abandons.
    pub(super) async fn create<F: Future<Output = Result<()>>>(
        &self,
        term: &Term,
        new: New,
        build: impl FnOnce(PathBuf, Arc<Progress>) -> F,
    ) -> Result<Row> {
        self.create_with(term, new, None, build).await
    }

    /// Creates a database as [`Self::create`] does, and commits its account in the transaction that makes it live.
    pub(super) async fn create_with<F: Future<Output = Result<impl Into<Inherited>>>>(
        &self,
        term: &Term,
        new: New,
        account: Option<Account>,
        build: impl FnOnce(PathBuf, Arc<Progress>) -> F,
    ) -> Result<Row> {
        let _name = self.reservations.reserve(term, &new.name).await?;
        self.create_reserved(term, new, account, None, build).await
    }

    /// Creates a database as [`Self::create`] does, in the lineage of `origin`.
    pub(super) async fn create_restored<F: Future<Output = Result<Inherited>>>(
        &self,
        term: &Term,
        new: New,
        origin: Option<Id>,
        build: impl FnOnce(PathBuf, Arc<Progress>) -> F,
    ) -> Result<Row> {
        let _name = self.reservations.reserve(term, &new.name).await?;
        self.create_reserved(term, new, None, origin, build).await
    }

    async fn create_reserved<F: Future<Output = Result<impl Into<Inherited>>>>(
        &self,
        term: &Term,
        new: New,
        account: Option<Account>,
        origin: Option<Id>,
        build: impl FnOnce(PathBuf, Arc<Progress>) -> F,
    ) -> Result<Row> {
        let New {
            name,
            size_limit,
            replaces,
        } = new;
        if self.catalog.is_default(name.as_str()) {
            return Err(exists(&name));
        }
        check_limit(size_limit)?;
        // Only a sign-up brings an account.
        if account.is_some() {
            self.check_file_tokens(&name).await?;
        }
        let keeps_owner =
            replaces.is_some_and(|old| origin.is_none_or(|it| it.shares_lineage(old)));
        let changes_owner = replaces.is_some() && !keeps_owner;
        let (id, max) = (
            origin.map_or_else(Id::random, Id::descendant)?,
            self.host.parts().config.databases.max,
        );
        let last = last_named(&self.host.view(), &name).map(|row| row.id);
        let restores_last = origin
            .zip(last)
            .is_some_and(|(it, last)| it.shares_lineage(last));
        let ends_jwts = !keeps_owner && !restores_last && self.may_have_jwts(&name);
        let _building = Building::begin(&self.local, id)?;
        let sync = last_named(&self.host.view(), &name).and_then(|row| row.sync);
        let row = Row {
            id,
            name,
            sync,
            state: State::Creating,
            size_limit,
            created_ms: None,
            dropped_ms: None,
            travel: Travel::default(),
        };
        let listed = row.clone();
        let list = move |view: &View, ahead: &[Entry]| -> Result<Vec<Entry>> {
            if origin.is_some_and(|id| view.is_erased(id)) {
                return Err(refused("the database was erased meanwhile"));
            }
            if changes_owner {
                check_no_tokens(view, &listed.name)?;
            }
            // Unfinished databases count, so that none is built only to be refused.
            let unfinished = view
                .creating
                .iter()
                .map(|id| &view.rows[id].name)
                .filter(|name| **name != listed.name && view.named(name).is_none());
            let coming = unfinished.count() + count(ahead, State::Creating);
            check_room_beside(view, &listed.name, replaces, max, coming)?;
            if view.dropped.len() >= DROPPED_MAX {
                return Err(refused(format!(
                    "{DROPPED_MAX} dropped databases are kept: wait until some expire, or lower databases.keep_dropped"
                )));
            }
            let revocation = ends_jwts.then(|| {
                let mut account = view.accounts.get(&listed.name).cloned().unwrap_or_default();
                account.revoke_jwts();
                Entry::Account(listed.name.clone(), account)
            });
            Ok(std::iter::once(listed.into()).chain(revocation).collect())
        };
        self.catalog.enter_grouped(term, list).await?;
        // Nodes may still believe the former owner's tokens. The time of the drop is of no use, as clocks differ.
        let is_reused = !keeps_owner && self.host.view().accounts.contains_key(&row.name);
        if is_reused {
            tokio::time::sleep(REVOCATION_MAX).await;
        }
        // A loss may have left disabled tokens, which a new owner must not be able to confirm.
        let account = account.or_else(|| (is_reused && origin.is_none()).then(Account::default));

        let files = self.host.files().clone();
        let staged = blocking(move || files.stage(id)).await?;
        let progress = underway::begin(Some(row.name.as_str()));
        let inherited: Inherited = build(staged.dir().to_owned(), progress.clone())
            .await?
            .into();
        progress.begin(Step::Syncing, 0);
        let files = self.host.files().clone();
        blocking(move || {
            staged.install()?;
            if let Some(mark) = inherited.mark {
                files.note(id, mark);
            }
            Ok(())
        })
        .await?;
        let database = self.local.get(id);
        let _copying = database.stream().await?;
        self.replication.wait_for_copies(term, id).await?;
        // Otherwise the archived catalog could name a database that has no base backup. An outage stops only a replacement.
        let patience = WAIT_MAX * if replaces.is_some() { 6 } else { 1 }
            + Duration::from_secs(self.host.files().bytes(id) >> 22);
        if self.host.parts().config.backup.is_some()
            && !self.archives.flush_archive(id, patience).await
            && replaces.is_some()
        {
            return Err(not_ready(
                "the restored database could not be archived, so the present one stays",
            )
            .into());
        }

        let finish = move |view: &View, ahead: &[Entry]| -> Result<Vec<Entry>> {
            check_room_beside(view, &row.name, replaces, max, count(ahead, State::Live))?;
            if changes_owner {
                check_no_tokens(view, &row.name)?;
            }
            let replaced = view.named(&row.name).map(dropped);
            let row = Row {
                state: State::Live,
                size_limit: size_limit.or(inherited.size_limit),
                created_ms: Some(clock::now_ms()),
                ..row.bound_for(view.named(&row.name).and_then(|it| it.travel.to.clone()))
            };
            // A suspension and a revocation of JWTs stay with the name.
            let account = account.map(|Account { tokens, .. }| {
                let kept = view.accounts.get(&row.name).cloned().unwrap_or_default();
                Entry::Account(row.name.clone(), Account { tokens, ..kept })
            });
            let rows = std::iter::once(row).chain(replaced);
            Ok(rows.map(Entry::from).chain(account).collect())
        };
        let entries = match replaces {
            // A commit can end only one live database.
            Some(_) => {
                self.catalog
                    .enter(term, move |view| finish(view, &[]))
                    .await?
            }
            None => self.catalog.enter_grouped(term, finish).await?,
        };
        let row = entries.first().and_then(Entry::row).cloned();
        let row = row.ok_or_else(|| not_ready("the catalog has changed meanwhile"))?;
        // Its first write usually follows at once.
        database.note_write();
        tokio::time::timeout(Duration::from_millis(50), database.acquire())
            .await
            .ok();
        Ok(row)
    }
}

/// The present owner's tokens must not open the data of an earlier one.
fn check_no_tokens(view: &View, name: &Name) -> Result<()> {
    if view
        .accounts
        .get(name)
        .is_none_or(|it| it.tokens.is_empty())
    {
        return Ok(());
    }
    Err(refused(format!(
        "another database had the name `{name}` at that time: fork it under a new name, or revoke all tokens first"
    )))
}

pub(super) fn dropped(row: &Row) -> Row {
    Row {
        state: State::Dropped,
        dropped_ms: Some(clock::now_ms()),
        ..row.bound_for(None)
    }
}

pub(super) fn check_room(view: &View, name: &Name, replaces: Option<Id>, max: usize) -> Result<()> {
    check_room_beside(view, name, replaces, max, 0)
}

fn count(entries: &[Entry], state: State) -> usize {
    let rows = entries.iter().filter_map(Entry::row);
    rows.filter(|row| row.state == state).count()
}

/// Checks that a database can become live after `coming` others.
fn check_room_beside(
    view: &View,
    name: &Name,
    replaces: Option<Id>,
    max: usize,
    coming: usize,
) -> Result<()> {
    check_home(view, name)?;
    match view.live.get(name) {
        Some(id) if Some(*id) != replaces => Err(exists(name)),
        None if view.live.len() + coming >= max => Err(refused(format!(
            "the cluster has reached its limit of {max} databases (databases.max): drop one first"
        ))),

        _ => Ok(()),
    }
}
