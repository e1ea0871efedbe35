//! The mirrors of a node, and their routes.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use axum::extract::Request;
use axum::response::Response;
use parking_lot::Mutex;
use tidegate_engine::ErrorCode;
use tidegate_engine::{Rights, Role};
use tidegate_front::Frontend;
use tidegate_front::authentication::sender;
use tidegate_front::error::WireError;
use tidegate_node::bodies::status;
use tidegate_node::tasks::Tasks;
use tokio::time::{Instant, sleep, timeout};

use crate::keeper::{Keeper, Source};
use crate::node::{DOWNLOADS_MAX, Node, Settings};
use crate::pages::State;
use crate::report::Report;
use crate::{frames, updates};

/// Mirrors are advanced this often without a request.
const PERIOD: Duration = Duration::from_secs(10);

/// A mirror is deleted after this time without a request, or when it is the least recently used of too many.
const IDLE_MAX: Duration = Duration::from_secs(24 * 60 * 60);
const MIRRORS_MAX: usize = 10_000;

/// See the module's head.
pub struct Mirrors {
    node: Arc<Node>,
    /// By the id of the database. There is never a second one for it, whose generations would overtake these.
    keepers: Mutex<HashMap<String, Arc<Keeper>>>,
}

impl Mirrors {
    /// `frontend` is that of `default`. The data directory must be locked.
    pub fn start(frontend: Arc<Frontend>, settings: Settings, tasks: &Tasks) -> Arc<Self> {
        std::fs::remove_dir_all(&settings.dir).ok();
        let this = Arc::new(Self {
            node: Arc::new(Node::new(frontend, settings)),
            keepers: Mutex::default(),
        });
        let (same, stopping) = (this.clone(), tasks.stopping());
        tasks.spawn("mirrors", async move {
            stopping.run_until_cancelled(same.maintain()).await;
            same.keepers.lock().clear();
            Ok::<(), Infallible>(())
        });
        this
    }

    /// Answers `/info`, `/export/…`, `/sync/…` or `/pull-updates` on the primary, for a client that may read the database.
    pub async fn answer(&self, source: Source, request: Request) -> Result<Response, WireError> {
        (source.check)()?;
        let (keeper, (head, body)) = (self.keeper(source)?, request.into_parts());
        let (body, _held) = keeper
            .source
            .frontend
            .bodies
            .read(&head.headers, body)
            .await?
            .into_parts();
        let unknown = || {
            WireError::new(
                ErrorCode::Malformed,
                format!(
                    "{} {:.100} is not a request of an embedded replica",
                    head.method,
                    head.uri.path()
                ),
            )
        };
        let number = |text: &str| text.parse::<u32>().map_err(|_| unknown());
        let before = |text: &str| number(text)?.checked_sub(1).ok_or_else(unknown);
        let path = Vec::from_iter(head.uri.path().split('/').filter(|it| !it.is_empty()));
        match (head.method.as_str(), &path[..]) {
            ("GET", ["info"]) => frames::info(&keeper).await,
            ("GET", ["export", generation]) => frames::export(&keeper, number(generation)?).await,
            ("GET", ["sync", generation, from, _]) => {
                frames::pull(&keeper, number(generation)?, before(from)?).await
            }
            ("POST", ["sync", generation, from, ..]) => {
                frames::push(&keeper, number(generation)?, before(from)?, body).await
            }
            ("POST", ["pull-updates"]) => {
                let may_push = sender(&head.extensions)?.role.rights() > Rights::Read;
                updates::pull(&keeper, body, may_push).await
            }
            _ => Err(unknown()),
        }
    }

    /// For `status` and the metrics.
    pub fn report(&self) -> Report {
        let describe = |keeper: &Arc<Keeper>| {
            let states = Vec::from_iter(keeper.with_plain().filter_map(|it| it.last()));
            states.first().map(|state| status::Mirror {
                database: keeper.source.name.clone(),
                generation: state.files.generations.current,
                bytes: states.iter().map(State::bytes).sum(),
                sent_bytes: keeper.sent_bytes.load(Relaxed),
                idle_seconds: keeper.used.lock().elapsed().as_secs(),
            })
        };
        let mut mirrors = Vec::from_iter(self.keepers.lock().values().filter_map(describe));
        mirrors.sort_by_key(|it| Reverse(it.sent_bytes));
        Report {
            mirrors,
            builds: self.node.builds.load(Relaxed),
            differences: self.node.differences.load(Relaxed),
            downloads: DOWNLOADS_MAX - self.node.downloads.available_permits(),
            sent_bytes: self.node.sent_bytes.load(Relaxed),
        }
    }

    fn keeper(&self, source: Source) -> Result<Arc<Keeper>, WireError> {
        let id = source.frontend.status.borrow().cluster_id.clone();
        if id.is_empty() {
            return Err(tidegate_front::closed());
        }

        let keeper = self
            .keepers
            .lock()
            .entry(id)
            .or_insert_with(|| Keeper::new(self.node.clone(), source))
            .clone();
        *keeper.used.lock() = Instant::now();
        Ok(keeper)
    }

    async fn maintain(&self) {
        loop {
            sleep(PERIOD.min(self.node.settings.compare_every.max(Duration::from_secs(1)))).await;
            let unwanted = self.take_unwanted();
            if !unwanted.is_empty() {
                tokio::task::spawn_blocking(move || drop(unwanted))
                    .await
                    .ok();
            }
            let all = Vec::from_iter(
                self.keepers
                    .lock()
                    .values()
                    .flat_map(Keeper::with_plain)
                    .cloned(),
            );
            for keeper in all {
                // A long comparison goes on beside the others.
                timeout(Duration::from_secs(1), tokio::spawn(keeper.maintain()))
                    .await
                    .ok();
            }
        }
    }

    fn take_unwanted(&self) -> Vec<(String, Arc<Keeper>)> {
        let leads = self
            .node
            .frontend
            .engine
            .get()
            .is_some_and(|it| it.role() == Role::Primary);
        let mut keepers = self.keepers.lock();
        let mut uses = Vec::from_iter(keepers.values().map(|it| Reverse(*it.used.lock())));
        uses.sort_unstable();
        let is_recent = |used: Instant| {
            used.elapsed() < IDLE_MAX && uses.get(MIRRORS_MAX).is_none_or(|it| used > it.0)
        };
        let is_wanted =
            |it: &Keeper| leads && is_recent(*it.used.lock()) && (it.source.check)().is_ok();
        keepers
            .extract_if(|_, it| {
                it.with_plain().all(|it| Arc::strong_count(it) == 1) && !is_wanted(it)
            })
            .collect()
    }
}
