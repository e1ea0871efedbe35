//! What the named databases of one node share.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tidegate_control::control::quorum::MemberId;
use tidegate_engine::fence::Fence;
use tidegate_front::Frontend;
use tidegate_node::config::{Config, Extra};
use tidegate_node::seen::Sightings;
use tidegate_node::tasks::Tasks;
use tidegate_replica::follower::SourceAddress;
use tidegate_replica::follower::mount::Mount;
use tidegate_replica::ids::{BootId, NodeId};
use tidegate_replica::promise::Promise;
use tidegate_replica::settings::Settings;
use tidegate_replica::source::followers::Followers;
use tokio::sync::{Semaphore, watch};

use crate::archive_book::Archives;
use crate::catalog::{State, View};
use crate::files::Files;
use crate::ledger::{Entry, Fault, Ledger};
use crate::name::Id;
use crate::places::Places;
use crate::shards::book::Book;
use crate::shards::rules::Now;
use crate::tally::Tally;
use crate::threads::Threads;
use crate::uploads::Uploads;
use crate::wire::Peers;

/// A client waits so long for a database to open.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(5);

/// What they need of their node.
pub struct Parts {
    /// Its configuration.
    pub config: Config,
    /// The rest of that.
    pub extra: Extra,
    /// Its name.
    pub node: NodeId,
    /// This run of its process.
    pub boot: BootId,
    /// Its number in a managed cluster; zero in a static one.
    pub member: MemberId,
    /// What it has promised there.
    pub promise: Promise,
    /// Bounds of replication.
    pub settings: Settings,
    /// What was seen of other nodes.
    pub sightings: watch::Receiver<Sightings>,
    /// The peer address of the primary.
    pub primary: SourceAddress,
    /// Of `default`. The role of its engine is that of all databases.
    pub mount: Arc<Mount>,
    /// Of `default`.
    pub followers: Arc<Followers>,
    /// Of `default`, with the node's status.
    pub frontend: Arc<Frontend>,
    /// The owner of their tasks.
    pub tasks: Tasks,
}

/// One time in one role.
#[derive(Debug, Clone)]
pub(crate) struct Term {
    /// Random, so that other nodes also tell it from those of an earlier process.
    pub number: u64,
    pub leading: Option<Leading>,
}

#[derive(Debug, Clone)]
pub(crate) struct Leading {
    pub epoch: u64,
    pub ack: usize,
    /// Of `default`.
    pub fence: Fence,
    /// This node had verified its databases as a replica, so the others keep their results.
    pub is_proven: bool,
    /// The latest epoch that may have begun without some acknowledged commits.
    pub loss_epoch: u64,
}

/// Locks are taken in this order: a database's demand, `view`, `ledger`.
pub(crate) struct Host {
    pub parts: Parts,
    pub files: Files,
    pub peers: Peers,
    pub places: Places,
    pub archives: Archives,
    pub uploads: Uploads,
    pub shards: Book,
    pub tally: Tally,
    pub threads: Threads,
    pub term: watch::Sender<Term>,
    pub view: watch::Sender<View>,
    ledger: Mutex<Ledger>,
    /// This node's inventory has changed in a way that others wait for.
    pub news: watch::Sender<()>,
    /// Anything in the ledger may have changed.
    pub progress: watch::Sender<()>,
    /// Something has changed for every open database.
    pub stir: watch::Sender<()>,
    /// A change of role reopens all that are in use. All at once, they would starve the renewal of the lease.
    pub openings: Semaphore,
    pub closings: Semaphore,
    /// Of empty databases. The catalog takes one change at a time, so more would only time out when they are half done.
    pub creations: Semaphore,
}

impl Term {
    /// On the primary.
    pub fn now(&self) -> Now {
        Now {
            epoch: self.leading.as_ref().map_or(0, |it| it.epoch),
            ms: tidegate_engine::clock::now_ms(),
        }
    }

    pub fn new(leading: Option<Leading>) -> Self {
        Self {
            number: random(),
            leading,
        }
    }
}

impl Host {
    pub fn new(parts: Parts) -> Self {
        let cores = std::thread::available_parallelism().map_or(2, usize::from);
        Self {
            files: Files::of(&parts.config.node.data_dir),
            peers: Peers::new(parts.frontend.status.clone(), parts.settings),
            places: Places::new(parts.extra.databases.open_max),
            term: watch::Sender::new(Term::new(None)),
            view: watch::Sender::default(),
            ledger: Mutex::default(),
            archives: Archives::default(),
            uploads: Uploads::default(),
            shards: Book::default(),
            tally: Tally::default(),
            threads: Threads::new(),
            news: watch::Sender::default(),
            progress: watch::Sender::default(),
            stir: watch::Sender::default(),
            openings: Semaphore::new(cores + 1),
            closings: Semaphore::new(cores),
            creations: Semaphore::new(8),
            parts,
        }
    }

    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        lock(&self.ledger)
    }

    pub fn term(&self) -> Term {
        self.term.borrow().clone()
    }

    /// Returns when this term is over, or the databases stop.
    pub async fn ended(&self, term: &Term) {
        let mut present = self.term.subscribe();
        let ended = async {
            present
                .wait_for(|it| it.number != term.number)
                .await
                .is_ok()
        };
        self.parts.tasks.stopping().run_until_cancelled(ended).await;
    }

    pub fn update(&self, id: Id, change: impl FnOnce(&mut Entry)) {
        if self.ledger().update(id, Instant::now(), change) {
            self.news.send_replace(());
        }
        self.progress.send_replace(());
    }

    /// Looks at a closed database, and enters what it finds. A fault stays until a stream has shown that it is over. Blocks.
    pub fn survey(&self, id: Id) {
        let known = self.ledger().own.get(id).mark;
        let found = self.files.survey(id, known);
        if !found.is_untouched {
            self.ledger().checks.note(id, None);
        }
        // Held until the entry is written, which a later state of the catalog then corrects.
        let view = self.view.borrow();
        let is_live = view.state(id) == Some(State::Live);
        let fault = found
            .fault
            .or_else(|| (is_live && found.mark.is_none()).then(absent));
        self.update(id, |entry| {
            // One that could not be read has been judged by its mark now.
            let was_unread = entry.mark.is_none() && found.mark.is_some();
            entry.fault = fault.or(entry.fault.take().filter(|_| !was_unread));
            (entry.mark, entry.bytes) = (found.mark, found.bytes);
            entry.is_incoming = found.mark.is_some() && view.state(id) == Some(State::Incoming);
        });
    }

    /// This node may write and expire the archive of a database. Only its primary knows whether a shard has had a loss.
    pub fn has_archive(&self, id: Id) -> bool {
        let (term, view) = (self.term(), self.view.borrow());
        let is_current = match term.leading {
            _ if view.map.own.is_none() || id == Id::CATALOG => true,
            Some(_) => view.term == Some(term.number),
            None => self
                .ledger()
                .upstream
                .trusted_at
                .is_some_and(|at| at <= view.revision),
        };
        is_current && view.has_archive(id)
    }

    /// Waits until the ledger shows something.
    pub async fn until<T>(&self, find: impl Fn(&Ledger) -> Option<T>) -> T {
        let mut progress = self.progress.subscribe();
        loop {
            if let Some(found) = find(&self.ledger()) {
                return found;
            }
            progress.changed().await.ok();
        }
    }

    /// A task that may end by itself. If it panics, the node stops.
    pub fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        let may_end = tokio_util::sync::CancellationToken::new();
        may_end.cancel();
        self.parts.tasks.spawn_until(name, may_end, async {
            task.await;
            Ok::<(), std::convert::Infallible>(())
        });
    }

    /// The same for one that is dropped when the databases stop.
    pub fn spawn_until_stop(
        &self,
        name: &'static str,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        let stopping = self.parts.tasks.stopping();
        self.spawn(name, async move {
            stopping.run_until_cancelled(task).await;
        });
    }
}

/// The fault of a live database that was never here.
pub(crate) fn absent() -> Fault {
    Fault::Missing("this node has no copy of it".to_owned())
}

/// The replicas of a static cluster have no numbers, and go by their names.
pub(crate) fn member_of(member: MemberId, node: &str) -> MemberId {
    if member == 0 {
        xxhash_rust::xxh3::xxh3_64(node.as_bytes())
    } else {
        member
    }
}

/// Runs work in its turn. Work that takes long gives its turn to the next.
pub(crate) async fn paced<T>(turns: &Semaphore, work: impl Future<Output = T>) -> T {
    let turn = turns.acquire().await;
    let mut work = std::pin::pin!(work);
    if let Ok(done) = tokio::time::timeout(Duration::from_secs(1), &mut work).await {
        return done;
    }
    drop(turn);
    work.await
}

pub(crate) fn random() -> u64 {
    getrandom::u64().expect("the kernel gives random bytes")
}

pub(crate) fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
