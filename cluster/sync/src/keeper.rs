//! The mirror of one database on its primary. Requests that arrive during one step share the next.
//!
//! Turso clients cannot open a file with an FTS5 table. Once they ask for such a database, its keeper gets a second, **plain**
//! keeper for them. Until then both kinds of client share one mirror.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures_util::future::OptionFuture;
use parking_lot::Mutex;
use tidegate_engine::mirror::Generations;
use tidegate_engine::{Engine, Error, Role, Seq};
use tidegate_front::error::WireError;
use tidegate_front::{Frontend, closed};
use tidegate_node::blocking::blocking;
use tidegate_replica::source::followers::Followers;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

use crate::lineage::{lineage, tenure};
use crate::mirror::Mirror;
use crate::node::{Job, Node, check_space};
use crate::pages::State;
use crate::rounds::Rounds;

/// The next step waits so many times as long as the last one took, within these bounds. That leaves the processor to
/// writes, and libSQL clients sync a file for each step.
const REST_FACTOR: u32 = 3;
const REST_MIN: Duration = Duration::from_millis(10);
const REST_MAX: Duration = Duration::from_millis(200);

/// A database that cannot be mirrored is not tried again for so many times as long as the attempt took, within these bounds.
const RETRY_FACTOR: u32 = 5;
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);

/// A database on this node.
pub struct Source {
    /// Its name.
    pub name: String,
    /// Its engine and status.
    pub frontend: Arc<Frontend>,
    /// For retaining its change log.
    pub followers: Arc<Followers>,
    /// An error once it has been dropped or moved, or sync is off for it.
    pub check: Box<dyn Fn() -> Result<(), WireError> + Send + Sync>,
}

/// See the module's head.
pub(crate) struct Keeper {
    pub node: Arc<Node>,
    pub source: Arc<Source>,
    pub rounds: Rounds,
    pub used: Mutex<Instant>,
    pub sent_bytes: AtomicU64,
    plain: OnceLock<Arc<Keeper>>,
    is_plain: bool,
    /// The positions from which the two keepers need the change log, by `is_plain`.
    needed: Arc<Mutex<[Option<Seq>; 2]>>,
    acknowledged: Mutex<Option<State>>,
    work: tokio::sync::Mutex<Work>,
}

struct Work {
    mirror: Option<Mirror>,
    /// In which it was built, and the engine that was last seen to be in it.
    tenure: ([u8; 16], Weak<Engine>),
    /// Of a build that has failed. Clients must walk through each one that is given out.
    unused: Option<Generations>,
    /// Those of the next mirror. A libSQL client syncs inside its own transaction, so a replacement that waited for the write
    /// lock would wait for that client.
    reserved: Option<JoinHandle<Result<Generations, Error>>>,
    next_step: Instant,
    compared: Instant,
    /// The answer for all who have asked before this moment.
    answer: Option<(Instant, Result<State, WireError>)>,
}

impl Keeper {
    pub fn new(node: Arc<Node>, source: Source) -> Arc<Self> {
        Self::beside(None, node, Arc::new(source))
    }

    /// Makes a plain keeper if the database has a `first` one.
    fn beside(first: Option<&Self>, node: Arc<Node>, source: Arc<Source>) -> Arc<Self> {
        let now = Instant::now();
        let work = Work {
            mirror: None,
            tenure: Default::default(),
            unused: None,
            reserved: None,
            next_step: now,
            compared: now,
            answer: None,
        };
        Arc::new(Self {
            node,
            source,
            rounds: Rounds::default(),
            used: now.into(),
            sent_bytes: 0.into(),
            plain: OnceLock::new(),
            is_plain: first.is_some(),
            needed: first.map(|it| it.needed.clone()).unwrap_or_default(),
            acknowledged: Mutex::default(),
            work: work.into(),
        })
    }

    /// The state that was last given out, unless its files have failed since.
    pub fn last(&self) -> Option<State> {
        self.acknowledged
            .lock()
            .clone()
            .filter(|it| it.files.damage.get().is_none())
    }

    /// An acknowledged state with every write that was acknowledged before this call. A client that gives up does not end
    /// the work.
    pub async fn current(self: &Arc<Self>) -> Result<State, WireError> {
        let (this, asked) = (self.clone(), Instant::now());
        tokio::spawn(async move { this.answer(asked).await })
            .await
            .map_err(|_| closed())?
    }

    /// The same from a mirror that Turso clients can open.
    pub async fn current_without_searches(self: &Arc<Self>) -> Result<State, WireError> {
        let _open = self.source.frontend.engine.acquire().await?;
        if self.plain.get().is_none() && !self.engine()?.has_search_tables() {
            let state = self.current().await?;
            // An FTS5 table may have been created meanwhile.
            if !state.files.has_searches {
                return Ok(state);
            }
        }
        let new = || Self::beside(Some(self), self.node.clone(), self.source.clone());
        self.plain.get_or_init(new).current().await
    }

    /// This keeper, and its plain one if it has one.
    pub fn with_plain(self: &Arc<Self>) -> impl Iterator<Item = &Arc<Self>> {
        std::iter::once(self).chain(self.plain.get())
    }

    /// Advances it between requests, so that the change log can be trimmed, and compares it when that is due.
    pub async fn maintain(self: Arc<Self>) {
        let Ok(mut work) = self.work.try_lock() else {
            return;
        };
        let is_due = work.compared.elapsed() > self.node.settings.compare_every;
        let turn = is_due.then(|| self.node.turn.try_acquire().ok()).flatten();
        if check_space(&self.node.settings, 0).is_err() {
            self.keep(&mut work, None);
        }
        let last_step = work.next_step;
        if let Err(error) = self.advance(&mut work, turn.is_some()).await {
            tracing::trace!(%error, "the mirror waits for the next request");
        }
        if last_step.elapsed() > Duration::from_secs(5) {
            work.mirror.iter_mut().for_each(Mirror::rest);
        }
    }

    async fn answer(self: Arc<Self>, asked: Instant) -> Result<State, WireError> {
        let mut work = self.work.lock().await;
        if let Some((_, answer)) = work.answer.as_ref().filter(|(until, _)| *until > asked) {
            return answer.clone();
        }
        (self.source.check)()?;
        let _open = self.source.frontend.engine.acquire().await?;
        if self.is_behind(&work)? {
            sleep_until(work.next_step).await;
        }
        let began = Instant::now();
        let state = self.refresh(&mut work).await;
        let until = match &state {
            Err(Error::TooLarge(_) | Error::Refused { .. }) => {
                Instant::now() + (began.elapsed() * RETRY_FACTOR).clamp(RETRY_MIN, RETRY_MAX)
            }
            _ => began,
        };
        work.answer
            .insert((until, state.map_err(WireError::from)))
            .1
            .clone()
    }

    async fn refresh(self: &Arc<Self>, work: &mut Work) -> Result<State, Error> {
        self.advance(work, false).await?;
        if work.mirror.is_none() {
            self.build(work).await?;
        }
        let (state, position) = work
            .mirror
            .as_ref()
            .map(|it| (it.state.clone(), it.position))
            .ok_or(Error::Closed)?;
        work.engine()?.confirm_as_primary(position).await?;
        *self.acknowledged.lock() = Some(state.clone());
        Ok(state)
    }

    /// Afterwards the mirror is at the head, or gone.
    async fn advance(self: &Arc<Self>, work: &mut Work, compares: bool) -> Result<(), Error> {
        let engine = self.engine()?;
        let present = Arc::downgrade(&engine);
        if !present.ptr_eq(&work.tenure.1) {
            let found = blocking(move || tenure(&engine)).await?;
            if std::mem::replace(&mut work.tenure, (found, present)).0 != found {
                (work.unused, work.reserved) = (None, None);
                self.keep(work, None);
            }
        }
        self.discard_damaged(work);
        let (is_due, engine, began) = (
            compares || self.is_behind(work)?,
            work.engine()?,
            Instant::now(),
        );
        let Some(mirror) = work.mirror.take_if(|_| is_due) else {
            return Ok(());
        };
        let (advanced, database) = (
            self.run(engine, move |job| mirror.advance(job, compares))
                .await,
            &self.source.name,
        );
        match &advanced {
            Ok(_) | Err(Error::Closed) => {}
            Err(Error::SnapshotRequired(why)) => {
                tracing::info!(database, "the mirror is replaced: {why}")
            }
            Err(Error::Diverging(why)) => {
                self.node.differences.fetch_add(1, Ordering::Relaxed);
                tracing::error!(
                    database,
                    "{why}: it is replaced, and embedded replicas download it again"
                );
            }
            Err(error) => {
                tracing::warn!(database, %error, "the mirror cannot be advanced, and is replaced")
            }
        }
        self.keep(work, advanced.ok());
        work.next_step = Instant::now() + (began.elapsed() * REST_FACTOR).clamp(REST_MIN, REST_MAX);
        if compares {
            work.compared = began;
        }
        Ok(())
    }

    fn discard_damaged(&self, work: &mut Work) {
        if let Some(why) = work
            .mirror
            .as_ref()
            .and_then(|it| it.state.files.damage.get())
        {
            tracing::warn!(database = self.source.name, "{why}: it is replaced");
            self.keep(work, None);
        }
    }

    async fn build(self: &Arc<Self>, work: &mut Work) -> Result<(), Error> {
        // Before its turn, because this may wait for the database's write lock.
        let generations = self.generations(work).await?;
        let _turn = self.node.turn.acquire().await;
        let engine = work.engine()?;
        self.retain_log(Some(engine.head().borrow().seq));
        let build = move |job: Job<'_>| Mirror::build(job, generations);
        let mirror = self
            .run(engine, build)
            .await
            .inspect_err(|_| self.keep(work, None))?;
        tracing::info!(
            database = self.source.name,
            bytes = mirror.state.bytes(),
            "built a mirror for embedded replicas"
        );
        self.node.builds.fetch_add(1, Ordering::Relaxed);
        (work.compared, work.unused) = (Instant::now(), None);
        self.keep(work, Some(mirror));
        Ok(())
    }

    /// Committed numbers for a new mirror. It also begins to reserve the next ones.
    async fn generations(&self, work: &mut Work) -> Result<Generations, Error> {
        if let Some(unused) = work.unused {
            return Ok(unused);
        }
        let reserve = |engine: Arc<Engine>| {
            let node = self.node.frontend.clone();
            blocking(move || engine.next_generation(lineage(&engine, &node)?))
        };
        let generations = match OptionFuture::from(work.reserved.take()).await {
            Some(Ok(Ok(reserved))) => reserved,
            _ => reserve(work.engine()?).await?,
        };
        if !self.is_plain {
            work.reserved = Some(tokio::spawn(reserve(work.engine()?)));
        }
        Ok(*work.unused.insert(generations))
    }

    /// The work ends early when the database closes, sync is turned off, or the disk fills.
    async fn run(
        self: &Arc<Self>,
        engine: Arc<Engine>,
        work: impl FnOnce(Job<'_>) -> Result<Mirror, Error> + Send + 'static,
    ) -> Result<Mirror, Error> {
        let this = self.clone();
        blocking(move || {
            let settings = &this.node.settings;
            work(Job {
                engine,
                settings,
                shows_searches: !this.is_plain,
                may_go_on: &|| {
                    (this.source.check)().map_err(|_| Error::Closed)?;
                    this.engine().and_then(|_| check_space(settings, 0))
                },
            })
        })
        .await
    }

    fn keep(&self, work: &mut Work, mirror: Option<Mirror>) {
        self.retain_log(mirror.as_ref().map(|it| it.position));
        if mirror.is_none() {
            (*self.acknowledged.lock(), work.answer) = (None, None);
        }
        work.mirror = mirror;
    }

    fn retain_log(&self, from: Option<Seq>) {
        let mut needed = self.needed.lock();
        needed[usize::from(self.is_plain)] = from;
        self.source
            .followers
            .keep_for_mirror(needed.iter().flatten().min().copied());
    }

    fn is_behind(&self, work: &Work) -> Result<bool, Error> {
        let head: Seq = self.engine()?.head().borrow().seq;
        Ok(work.mirror.as_ref().is_some_and(|it| it.position < head))
    }

    fn engine(&self) -> Result<Arc<Engine>, Error> {
        let frontend = &self.source.frontend;
        frontend
            .engine
            .get()
            .filter(|it| it.role() == Role::Primary && !frontend.stopping.is_cancelled())
            .ok_or(Error::Closed)
    }
}

impl Work {
    /// Positions of the mirror mean nothing in another.
    fn engine(&self) -> Result<Arc<Engine>, Error> {
        self.tenure.1.upgrade().ok_or(Error::Closed)
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.retain_log(None);
    }
}
