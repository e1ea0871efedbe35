//! `/admin/v1/scrub`: `POST` starts a scrub of this node's copies, and `GET` follows it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use parking_lot::{Mutex, MutexGuard};
use tidegate_databases::{Databases, Name};
use tidegate_engine::damage::{self, Depth, Scrub, Scrubbed};
use tidegate_engine::progress::Step;
use tidegate_engine::{Engine, Error, Role, clock};
use tidegate_front::routes::Mount;
use tidegate_node::blocking::blocking;
use tidegate_node::bodies::admin::{self, Message, ScrubEdit, ScrubFinding, ScrubOrder};
use tidegate_node::config::SCRUB_RATE_MIN;
use tidegate_node::tasks::Tasks;

use super::copies::LocalCopy;
use super::schedule::Scrubber;

/// A report lists at most so many copies that are not sound. It counts all.
const FINDINGS_MAX: usize = 1000;

type Refusal = (StatusCode, Json<Message>);

struct Orders {
    node: Arc<Databases>,
    scrubber: Arc<Scrubber>,
    tasks: Tasks,
    /// The running or last one. Its id is zero before the first.
    job: Mutex<Job>,
}

#[derive(Default)]
struct Job {
    id: i64,
    request: ScrubOrder,
    began: Option<Instant>,
    took: Option<Duration>,
    running: Option<(String, Arc<Scrub>)>,
    /// The report has its counts and findings here. Its other fields are filled in when it is asked for.
    found: admin::Scrub,
}

pub(crate) fn router(node: Arc<Databases>, scrubber: Arc<Scrubber>, tasks: Tasks) -> Router {
    let job = Mutex::default();
    Router::new()
        .mount("/admin/v1/scrub", get(follow).post(start))
        .with_state(Arc::new(Orders {
            node,
            scrubber,
            tasks,
            job,
        }))
}

async fn start(
    State(orders): State<Arc<Orders>>,
    body: String,
) -> Result<(StatusCode, Json<admin::Scrub>), Refusal> {
    let request = parse(&body).map_err(|why| told(StatusCode::BAD_REQUEST, &why))?;
    let copies = orders.select(&request)?;
    let mut job = orders.lock();
    if job.id == 0 || job.took.is_some() {
        *job = Job {
            id: clock::now_ms().max(job.id + 1),
            request: request.clone(),
            began: Some(Instant::now()),
            found: admin::Scrub {
                databases: copies.len(),
                ..admin::Scrub::default()
            },
            ..Job::default()
        };
        let (run, stopping) = (orders.clone().run(request, copies), orders.tasks.stopping());
        orders.tasks.spawn_short(async move {
            stopping.run_until_cancelled(run).await;
        });
    } else if job.request != request {
        let why = "another scrub was requested on this node: try again when that has ended";
        return Err(told(StatusCode::CONFLICT, why));
    }
    Ok((StatusCode::ACCEPTED, Json(job.report())))
}

async fn follow(State(orders): State<Arc<Orders>>) -> Result<Json<admin::Scrub>, Refusal> {
    let job = orders.lock();
    match job.id {
        0 => Err(told(
            StatusCode::NOT_FOUND,
            "no scrub was requested since this node started",
        )),
        _ => Ok(Json(job.report())),
    }
}

fn parse(body: &str) -> Result<ScrubOrder, String> {
    let request: ScrubOrder = match body.trim() {
        "" => ScrubOrder::default(),
        body => serde_json::from_str(body).map_err(|why| format!("invalid request body: {why}"))?,
    };
    if request.all && request.database.is_some() {
        return Err("give either `database` or `all`".to_owned());
    }
    match request.bytes_per_second {
        Some(..SCRUB_RATE_MIN) => Err("the rate must be at least 1MiB a second".to_owned()),
        _ => Ok(request),
    }
}

impl Orders {
    fn select(&self, request: &ScrubOrder) -> Result<Vec<LocalCopy>, Refusal> {
        let node = &self.node;
        match request
            .database
            .as_deref()
            .filter(|it| !node.is_default(it))
        {
            None if request.all => Ok(LocalCopy::all(node)),
            None => Ok(vec![LocalCopy::Default]),
            Some(name) => match Name::parse(name).ok().and_then(|name| node.row(&name)) {
                Some(row) => Ok(vec![LocalCopy::Named(row.id)]),
                None => Err(told(
                    StatusCode::NOT_FOUND,
                    "this node has no copy of such a database: `tidegate db list --local` shows those that it has",
                )),
            },
        }
    }

    async fn run(self: Arc<Self>, request: ScrubOrder, copies: Vec<LocalCopy>) {
        for copy in copies {
            let (scrubbed, dir) = (self.scrub(&request, copy).await, copy.dir(&self.node));
            let read = move || Ok((damage::recorded(&dir), damage::unaccepted_edit(&dir)));
            let (recorded, edit) = blocking(read).await.unwrap_or_default();
            let name = copy.label(&self.node);
            self.lock().note(&name, scrubbed, recorded);
            self.lock().note_edit(&name, edit);
        }
        let mut job = self.lock();
        (job.running, job.took) = (None, job.began.map(|began| began.elapsed()));
    }

    async fn scrub(&self, request: &ScrubOrder, copy: LocalCopy) -> Result<Scrubbed, String> {
        if request.accept {
            let has_primary = self.node.parts().primary.borrow().is_some();
            let accept = move |engine: &Engine| accept(engine, has_primary);
            let mut is_accepted = false;
            if let LocalCopy::Named(id) = copy {
                // The opening may be what finds an edit.
                copy.with(&self.node, |_| Ok(())).await.ok();
                let accepted = self.node.local_copy(id).accept().await;
                is_accepted = accepted.map_err(|why| why.message)?;
            }
            is_accepted |= copy.with(&self.node, accept).await?;
            self.lock().found.accepted += usize::from(is_accepted);
        }
        let depth = match request.pages_only {
            true => Depth::Pages,
            false => Depth::Indexes,
        };
        if depth == Depth::Indexes {
            self.scrubber.give_way(copy).await;
        }
        let scrub = Scrub::new(depth, request.bytes_per_second);
        self.lock().running = Some((copy.label(&self.node), scrub.clone()));
        copy.scrub(&self.node, scrub).await
    }

    fn lock(&self) -> MutexGuard<'_, Job> {
        self.job.lock()
    }
}

/// Returns false if nothing was known to be wrong. Such a copy keeps its checksums.
fn accept(engine: &Engine, has_primary: bool) -> tidegate_engine::Result<bool> {
    if engine.damage().or(engine.edit()).is_none() && engine.rolled_back().is_none() {
        return Ok(false);
    }
    if engine.role() == Role::Replica && has_primary {
        let why = "a replica's copy is not accepted while it has a primary to take one from";
        return Err(Error::refused("damaged", why));
    }
    tracing::warn!(dir = %engine.store().dir().display(), "an operator accepts the database as it is");
    engine.accept_damage().map(|()| true)
}

impl Job {
    /// A damaged copy may not open, or may be closed for its replacement. Its record then speaks for it.
    fn note(
        &mut self,
        name: &str,
        scrubbed: Result<Scrubbed, String>,
        recorded: Option<damage::Damage>,
    ) {
        let (found, error) = match scrubbed {
            Ok(found) => (found, None),
            Err(why) => (Scrubbed::default(), Some(why)),
        };
        self.found.read_bytes += found.bytes;
        self.found.new_checksums += found.new_checksums;
        let damage = found.damage.or(recorded);
        match (&damage, &error) {
            (None, None) => return self.found.sound += 1,
            (None, Some(_)) => self.found.unfinished += 1,
            (Some(_), _) => self.found.damaged += 1,
        }
        if self.found.findings.len() < FINDINGS_MAX {
            self.found.findings.push(ScrubFinding {
                database: name.to_owned(),
                kind: damage.as_ref().map(|it| it.kind.word().to_owned()),
                detail: damage.map(|it| it.detail),
                damaged_pages: found.damaged_pages,
                pages: found.pages,
                error,
            });
        }
    }

    fn note_edit(&mut self, name: &str, edit: Option<damage::Damage>) {
        if let Some(edit) = edit.filter(|_| self.found.edits.len() < FINDINGS_MAX) {
            self.found.edits.push(ScrubEdit {
                database: name.to_owned(),
                restore_at: damage::before_edit(edit.found_ms),
                detail: edit.detail,
            });
        }
    }

    fn report(&self) -> admin::Scrub {
        let running = self.running.as_ref();
        let moment = running
            .map(|(_, it)| it.progress().now())
            .unwrap_or_default();
        let took = self.took.or(self.began.map(|began| began.elapsed()));
        let step = match (self.took, moment.step) {
            (Some(_), _) => "done",
            (None, Step::Checking) => "indexes",
            (None, _) => "pages",
        };
        admin::Scrub {
            id: self.id,
            step: step.to_owned(),
            database: running.map(|(name, _)| name.clone()),
            bytes: moment.bytes,
            expected_bytes: moment.expected,
            seconds_left: moment.rate().map(|(_, left)| left.ceil() as u64),
            took_ms: took.unwrap_or_default().as_millis() as u64,
            ..self.found.clone()
        }
    }
}

fn told(code: StatusCode, message: &str) -> Refusal {
    let message = message.to_owned();
    (code, Json(Message { message }))
}
