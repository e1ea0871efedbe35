//! Enabling, creating and dropping.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::clock;
use tidegate_front::error::WireError;
use tidegate_node::blocking::blocking;

use crate::catalog::{self, Row, State, View};
use crate::databases::Databases;
use crate::error::{
    NOT_LEADING, Result, exists, in_doubt, not_enabled, not_ready, refused, unknown,
};
use crate::host::{Term, WAIT_MAX, lock};
use crate::ledger::Ledger;
use crate::name::{Id, Name};
use crate::patience::Patience;
use crate::shards::calls::{Call, ShardOrder};
use crate::shards::rules::check_home;
use crate::shards::travel::Travel;
use crate::wire::{ANSWER_MAX, Done, ORDER_MAX, Order, Question};

/// Databases that are being created at once.
const BUILDING_MAX: usize = 64;
/// With so many dropped databases on the disks, no new one is created.
const DROPPED_MAX: usize = 20_000;
/// The internal tables of an empty database must fit.
const SIZE_LIMIT_MIN: u64 = 256 << 10;

/// A database to create.
pub(crate) struct New {
    pub name: Name,
    pub size_limit: Option<u64>,
    /// The live database of that name, which is dropped in the same transaction.
    pub replaces: Option<Id>,
}

/// While this is kept, a database that is `creating` is not taken for abandoned.
pub(crate) struct Building<'a>(&'a Databases, Id);

impl Databases {
    /// Has the primary carry out an order, and waits until this node's catalog shows it. Check the caller's rights first.
    pub async fn order(self: &Arc<Self>, order: Order) -> Result<Done> {
        let mut patience = Patience::default();
        loop {
            let outcome = match self.await_primary(&mut patience).await? {
                None => self.carry_out(order.clone(), false).await,
                Some(url) => self.forward_order(&url, order.clone()).await,
            };
            match outcome {
                Err(error) if error.code == NOT_LEADING => patience.bear(error).await?,
                outcome => return outcome,
            }
        }
    }

    /// The address of a primary that answers; `None` for this node. So one that is gone leaves no order in doubt.
    pub(crate) async fn await_primary(&self, patience: &mut Patience) -> Result<Option<String>> {
        while self.leading_term().await.is_none() {
            let asking = async {
                let (url, question) = (self.primary_url()?, Question::Shards(Call::Leads));
                self.host
                    .peers
                    .ask(&url, question, ANSWER_MAX)
                    .await
                    .map(|()| url)
            };
            match asking.await {
                Ok(url) => return Ok(Some(url)),
                Err(error) => patience.bear(error).await?,
            }
        }
        Ok(None)
    }

    async fn forward_order(&self, url: &str, order: Order) -> Result<Done> {
        let answer = self.host.peers.call(url, Question::Order(order), ORDER_MAX);
        let done = answer.await.map_err(in_doubt)??;
        if !self.parts().config.cluster.is_witness {
            self.refresh().await.ok();
        }
        Ok(done)
    }

    /// The present term, if this node is the primary. It begins a moment after `default` has opened.
    async fn leading_term(&self) -> Option<Term> {
        self.parts()
            .frontend
            .engine
            .get()
            .filter(|engine| engine.role() == tidegate_engine::Role::Primary)?;
        let mut term = self.host.term.subscribe();
        let leads = term.wait_for(|term| {
            term.leading
                .as_ref()
                .is_some_and(|it| !it.fence.is_closed())
        });
        Some(
            tokio::time::timeout(WAIT_MAX, leads)
                .await
                .ok()?
                .ok()?
                .clone(),
        )
    }

    /// On the primary. It goes on if the caller goes away.
    /// Unless it `is_dispatched`, it may be for another shard. [`NOT_LEADING`] means that it has not begun.
    pub(crate) async fn carry_out(
        self: &Arc<Self>,
        order: Order,
        is_dispatched: bool,
    ) -> Result<Done> {
        let term = self
            .leading_term()
            .await
            .filter(|term| self.leads() && term.leading.iter().all(|it| it.fence.check().is_ok()))
            .ok_or_else(|| WireError::new(NOT_LEADING, "no primary takes changes at the moment"))?;
        if !self.is_enabled() && !matches!(order, Order::Enable) {
            return Err(not_enabled());
        }
        let ((answer, answered), this) = (tokio::sync::oneshot::channel(), self.clone());
        self.host.spawn_until_stop("database order", async move {
            let done = if is_dispatched {
                this.obey(&term, order).await
            } else {
                this.dispatch_order(&term, order).await
            };
            answer.send(done).ok();
        });
        answered
            .await
            .map_err(|_| in_doubt("the primary is stopping"))?
    }

    pub(crate) async fn create_empty(
        self: &Arc<Self>,
        term: &Term,
        name: Name,
        size_limit: Option<u64>,
    ) -> Result<Done> {
        let turn = tokio::time::timeout(3 * WAIT_MAX, self.host.creations.acquire());
        let _turn = turn.await.map_err(|_| too_many())?;
        let size_limit = inherited_limit(&self.host.view.borrow(), &name, size_limit)?;
        let empty =
            |dir: PathBuf| async { Ok(blocking(move || crate::files::write_blank(&dir)).await?) };
        let row = self
            .create(
                term,
                New {
                    name,
                    size_limit,
                    replaces: None,
                },
                empty,
            )
            .await?;
        Ok(Done {
            message: format!("database `{}` was created", row.name),
            database: Some(row),
        })
    }

    /// On the shard that the order concerns, which alone logs it.
    pub(crate) async fn obey(self: &Arc<Self>, term: &Term, order: Order) -> Result<Done> {
        let is_step = matches!(order, Order::Shards(ShardOrder::Place(_)));
        let done = self.perform(term, order).await?;
        if !is_step {
            tracing::info!("{}", done.message);
        }
        Ok(done)
    }

    async fn perform(self: &Arc<Self>, term: &Term, order: Order) -> Result<Done> {
        // Each order that needs this checks it when it commits.
        self.await_trust().await.ok();
        let (row, what) = match order {
            Order::Enable => return self.enable().await,
            Order::Create(name, size_limit) => {
                return self.create_empty(term, name, size_limit).await;
            }
            Order::Shards(order) => return Box::pin(self.obey_shard_order(term, order)).await,
            Order::Drop(name) => {
                self.check_named(&name)?;
                let stranded = self.stranded(&name).await?;
                (
                    self.change(term, move |view| {
                        // One that cannot arrive has no files here. Its archive can bring it back.
                        if let Some(row) =
                            view.incoming(&name).filter(|row| stranded == Some(row.id))
                        {
                            return Ok(vec![Row {
                                state: State::Gone,
                                ..dropped(row)
                            }]);
                        }
                        check_home(view, &name)?;
                        Ok(vec![dropped(
                            view.named(&name).ok_or_else(|| unknown(&name))?,
                        )])
                    })
                    .await?,
                    "was dropped",
                )
            }
            Order::Fork { from, name, at } => return self.fork(term, from, name, at).await,
            Order::Restore(name, at) => return self.restore(term, name, Some(at)).await,
            Order::Import {
                name,
                upload,
                bytes,
            } => return self.adopt(term, name, upload, bytes).await,
            Order::Undrop(name) if self.needs_archive(&name) => {
                return self.restore(term, name, None).await;
            }
            Order::Undrop(name) => (self.undrop(term, name).await?, "is back"),
            Order::Sync(name, sync) => (
                self.set(term, name, move |row| Row { sync, ..row }).await?,
                match sync {
                    Some(true) => "serves embedded replicas",
                    Some(false) => "serves no embedded replicas",
                    None => "follows sync.enabled",
                },
            ),
            Order::Limit(name, size_limit) => {
                check_limit(size_limit)?;
                let row = self
                    .set(term, name, move |row| Row { size_limit, ..row })
                    .await?;
                self.get(row.id).tenant.set_size_limit(size_limit);
                (
                    row,
                    if size_limit.is_some() {
                        "has its new size limit"
                    } else {
                        "has no size limit"
                    },
                )
            }
        };
        Ok(Done {
            message: format!("database `{}` {what}", row.name),
            database: Some(row),
        })
    }

    /// Changes a setting of a live database.
    async fn set(
        self: &Arc<Self>,
        term: &Term,
        name: Name,
        changed: impl FnOnce(Row) -> Row + Send + 'static,
    ) -> Result<Row> {
        self.check_named(&name)?;
        self.change(term, move |view: &View| {
            check_home(view, &name)?;
            let row = view.named(&name).ok_or_else(|| unknown(&name))?;
            Ok(vec![changed(row.clone())])
        })
        .await
    }

    /// `build` leaves a closed database without a cluster id in the directory that it is given. That becomes live once the
    /// in-sync set has it. Until then a failure leaves a row that `upkeep` abandons.
    pub(crate) async fn create<F: Future<Output = Result<()>>>(
        self: &Arc<Self>,
        term: &Term,
        new: New,
        build: impl FnOnce(PathBuf) -> F,
    ) -> Result<Row> {
        let New {
            name,
            size_limit,
            replaces,
        } = new;
        if self.is_default(name.as_str()) {
            return Err(exists(&name));
        }
        check_limit(size_limit)?;
        let (id, max) = (Id::random()?, self.parts().extra.databases.max);
        let _building = Building::begin(self, id)?;
        let sync = last_named(&self.host.view.borrow(), &name).and_then(|row| row.sync);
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
        let row = self.change(term, move |view| {
check_room(view, &row.name, replaces, max)?;
if view.dropped.len() >= DROPPED_MAX {
return Err(refused(format!("{DROPPED_MAX} dropped databases are kept: wait until some expire, or lower databases.keep_dropped")));
}
Ok(vec![row]) }).await?;

        let files = self.host.files.clone();
        let staged = blocking(move || files.stage(id)).await?;
        build(staged.dir().to_owned()).await?;
        blocking(move || staged.install()).await?;
        let database = self.get(id);
        let _copying = database.stream().await?;
        self.wait_for_copies(term, id).await?;
        // Otherwise the archived catalog could name a database that has no base backup. An outage stops only a replacement.
        let patience = WAIT_MAX * if replaces.is_some() { 6 } else { 1 }
            + Duration::from_secs(self.host.files.bytes(id) >> 22);
        if self.parts().config.backup.is_some()
            && !self.flush_archive(id, patience).await
            && replaces.is_some()
        {
            return Err(not_ready(
                "the restored database could not be archived, so the present one stays",
            )
            .into());
        }

        let row = self
            .change(term, move |view| {
                check_room(view, &row.name, replaces, max)?;
                let replaced = view.named(&row.name).map(dropped);
                let row = Row {
                    state: State::Live,
                    created_ms: Some(clock::now_ms()),
                    ..row.bound_for(view.named(&row.name).and_then(|it| it.travel.to.clone()))
                };
                Ok(std::iter::once(row).chain(replaced).collect())
            })
            .await?;
        // Its first write usually follows at once.
        database.demand.lock().written = Some(Instant::now());
        tokio::time::timeout(Duration::from_millis(50), database.acquire())
            .await
            .ok();
        Ok(row)
    }

    /// Waits until every replica that writes wait for has reported a whole copy, for as long as those are getting one.
    pub(crate) async fn wait_for_copies(&self, term: &Term, id: Id) -> Result<()> {
        let lacking = |ledger: &Ledger| {
            let head = ledger.own.get(id).sound_mark().unwrap_or_default();
            let mut awaited = ledger
                .replicas
                .awaited
                .all()
                .filter_map(|member| ledger.replicas.all.get(&member));
            let found = awaited.find(|it| {
                !it.mirror
                    .get(id)
                    .sound_mark()
                    .is_some_and(|at| at.has_reached(head, head))
            })?;
            Some((
                found.node.clone(),
                found.is_linked(Instant::now()) && !found.wrong.contains(&id),
            ))
        };
        // A minute, and the time of a copy at 1 MB/s.
        let deadline = Instant::now() + Duration::from_secs(60 + (self.host.files.bytes(id) >> 20));
        let mut was_stuck = false;
        loop {
            tokio::select! {
                () = self.host.until(|ledger| lacking(ledger).is_none().then_some(())) => return Ok(()),
                () = self.host.ended(term) => return Err(not_ready("this node is no longer the primary").into()),
                () = tokio::time::sleep(WAIT_MAX) => {}
            }
            let Some((node, is_copying)) = lacking(&self.host.ledger()) else {
                continue;
            };
            if std::mem::replace(&mut was_stuck, !is_copying) && !is_copying
                || Instant::now() > deadline
            {
                return Err(WireError::new(
                    "TIDEGATE_NOT_ENOUGH_REPLICAS",
                    format!(
                        "the replica {node} did not copy the database, so nothing was changed: see its log, and try again"
                    ),
                ));
            }
        }
    }

    async fn undrop(self: &Arc<Self>, term: &Term, name: Name) -> Result<Row> {
        self.check_named(&name)?;
        self.refresh().await?;
        let max = self.parts().extra.databases.max;
        let find = move |view: &View| -> Result<Row> {
            check_room(view, &name, None, max)?;
            let row = view
                .dropped
                .iter()
                .rev()
                .map(|(_, id)| &view.rows[id])
                .find(|row| row.name == name)
                // A later one may have been dropped on another shard.
                .filter(|row| {
                    !view
                        .rows_named(&name)
                        .any(|it| it.state.is_elsewhere() && it.dropped_ms > row.dropped_ms)
                });
            let gone = || {
                WireError::new(
                    "TIDEGATE_UNKNOWN_DATABASE",
                    format!(
                        "no dropped database named `{name}` is kept: restore it from the archive, with --at"
                    ),
                )
            };
            Ok(Row {
                state: State::Live,
                dropped_ms: None,
                ..row.ok_or_else(gone)?.clone()
            })
        };
        let id = find(&self.host.view.borrow())?.id;
        let _copying = self.get(id).stream().await?;
        self.wait_for_copies(term, id).await?;
        self.change(term, move |view| {
            Ok(Some(find(view)?)
                .filter(|row| row.id == id)
                .into_iter()
                .collect())
        })
        .await
    }

    async fn enable(self: &Arc<Self>) -> Result<Done> {
        let _alone = self.founding.lock().await;
        let has_catalog = self.host.ledger().own.get(Id::CATALOG).mark.is_some();
        if !has_catalog {
            self.check_peers().await?;
            let attempt = crate::host::random();
            let founded = self.found_catalog(attempt).await;
            if founded.is_err() && !self.host.files.dir(Id::CATALOG).exists() {
                self.withdraw(attempt).await;
            }
            founded?;
        }
        let engine = self
            .parts()
            .frontend
            .engine
            .get()
            .ok_or_else(|| in_doubt("this node is no longer the primary"))?;
        blocking(move || engine.enable_databases()).await?;
        let followers = self.parts().followers.status().borrow().clone();
        let has_arrived = |ledger: &Ledger| {
            let mut attached = followers
                .iter()
                .filter(|(_, it)| it.heard.elapsed() < WAIT_MAX);
            attached
                .all(|(node, _)| {
                    ledger
                        .replicas
                        .all
                        .values()
                        .any(|it| it.node == node.as_str() && it.verification.is_ready)
                })
                .then_some(())
        };
        tokio::time::timeout(2 * WAIT_MAX, self.host.until(has_arrived))
            .await
            .ok();
        self.refresh()
            .await
            .map_err(|error| in_doubt(error.message))?;
        self.check_all_told()?;
        let message = if has_catalog {
            "named databases are enabled already"
        } else {
            "named databases are enabled"
        };
        Ok(Done {
            message: message.to_owned(),
            database: None,
        })
    }

    async fn found_catalog(&self, attempt: u64) -> Result<()> {
        self.announce(attempt).await?;
        let catalog = self.get(Id::CATALOG);
        let _files = catalog.files.lock().await;
        if self.host.files.dir(Id::CATALOG).exists() {
            self.host.files.quarantine(Id::CATALOG)?;
        }
        catalog::found(&self.parts().config.node.data_dir, &[]).await?;
        catalog.survey().await;
        Ok(())
    }

    /// Every node must be able to hold named databases, and none may have a catalog that a new one would contradict.
    async fn check_peers(&self) -> Result<()> {
        if self
            .host
            .ledger()
            .own
            .iter()
            .any(|(id, _)| id != Id::CATALOG)
        {
            return Err(refused(
                "this node has named databases, but has lost their catalog: switch over to another node, or restore the cluster",
            ));
        }

        for (node, url) in self.peers() {
            let inventory = self.host.peers.inventory(&url).await;
            let inventory = inventory.map_err(|error| {
                refused(format!(
                    "every node must be running this version, and {node} is not: {}",
                    error.message
                ))
            })?;
            if inventory.get(Id::CATALOG).mark.is_some() {
                return Err(refused(format!(
                    "{node} has a catalog that this node lacks: run `tidegate switchover --to {node}`"
                )));
            }
        }
        match self.parts().followers.support_databases() {
            true => Ok(()),
            false => Err(refused(
                "a replica runs a version without named databases: upgrade every node first",
            )),
        }
    }

    /// The names and peer addresses of the other nodes.
    pub(crate) fn peers(&self) -> Vec<(String, String)> {
        let control = self.parts().frontend.status.borrow().control.clone();
        let mut all: Vec<_> = match control {
            Some(control) => control
                .members
                .into_iter()
                .map(|it| (it.node, it.url))
                .collect(),
            None => self
                .parts()
                .sightings
                .borrow()
                .peers
                .values()
                .map(|it| (it.name.as_ref().unwrap_or(&it.url).clone(), it.url.clone()))
                .collect(),
        };
        all.retain(|(node, _)| node != self.parts().node.as_str());
        all
    }

    pub(crate) fn check_named(&self, name: &Name) -> Result<()> {
        match self.is_default(name.as_str()) {
            true => Err(refused(format!(
                "`{name}` is the default database, which cannot be dropped, replaced, limited or moved"
            ))),
            false => Ok(()),
        }
    }
}

impl<'a> Building<'a> {
    pub(crate) fn begin(databases: &'a Databases, id: Id) -> Result<Self> {
        let mut building = lock(&databases.building);
        if building.len() >= BUILDING_MAX {
            return Err(too_many());
        }
        building.push(id);
        Ok(Self(databases, id))
    }
}

impl Drop for Building<'_> {
    fn drop(&mut self) {
        lock(&self.0.building).retain(|id| *id != self.1);
    }
}

fn dropped(row: &Row) -> Row {
    Row {
        state: State::Dropped,
        dropped_ms: Some(clock::now_ms()),
        ..row.bound_for(None)
    }
}

fn too_many() -> WireError {
    WireError::new(
        "TIDEGATE_OVERLOADED",
        "too many databases are being created. Nothing was changed; try again",
    )
}

fn check_room(view: &View, name: &Name, replaces: Option<Id>, max: usize) -> Result<()> {
    check_home(view, name)?;
    match view.live.get(name) {
        Some(id) if Some(*id) != replaces => Err(exists(name)),
        None if view.live.len() >= max => Err(refused(format!(
            "the cluster has reached its limit of {max} databases (databases.max): drop one first"
        ))),

        _ => Ok(()),
    }
}

/// The database whose settings the next one of this name inherits.
fn last_named<'a>(view: &'a View, name: &Name) -> Option<&'a Row> {
    let earlier = view.rows_named(name).filter(|row| row.created_ms.is_some());
    earlier.max_by_key(|row| row.dropped_ms.unwrap_or(i64::MAX))
}

/// A tenant that may drop and create its database must not shed its limit that way.
fn inherited_limit(view: &View, name: &Name, asked: Option<u64>) -> Result<Option<u64>> {
    match last_named(view, name).and_then(|row| row.size_limit) {
        Some(limit) if asked > Some(limit) && view.named(name).is_none() => Err(refused(format!(
            "the name `{name}` keeps its size limit of {limit} bytes: create it without one, then run `tidegate db set`"
        ))),
        limit => Ok(asked.or(limit)),
    }
}

fn check_limit(bytes: Option<u64>) -> Result<()> {
    match bytes.is_some_and(|bytes| bytes < SIZE_LIMIT_MIN) {
        true => Err(WireError::new(
            "TIDEGATE_MALFORMED",
            format!("a size limit must be at least {} KiB", SIZE_LIMIT_MIN >> 10),
        )),
        false => Ok(()),
    }
}
