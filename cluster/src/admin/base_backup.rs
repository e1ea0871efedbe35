//! `POST /admin/v1/base-backup`: has archives go on from a new base backup, whichever node writes them.
//!
//! It concerns `default`, with `?database=NAME` one database of this shard, and with `?all` all of them.
//! With `?while_advancing`, the time limit counts from the last advance of a backup.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{Extensions, Response, StatusCode, Uri};
use axum::response::IntoResponse;
use futures_util::{StreamExt, stream};
use tidegate_access::auth::Role;
use tidegate_backup::{COPY_DAMAGED, renewal};
use tidegate_databases::catalog::State as Life;
use tidegate_databases::{Databases, Id, Name};
use tidegate_front::authentication::authorize_in;
use tidegate_front::error::WireError;
use tidegate_node::bodies::admin::Backup;
use tidegate_node::config::BackupConfig;
use tidegate_node::status::State as NodeState;

use super::{Admin, told};

/// So many named databases are asked for at once, which leaves turns for the log segments of closed ones.
const AT_ONCE: usize = 2;
/// `?all` gives up after so many databases have failed.
const FAILURES_MAX: usize = 5;
/// The alarm `backup` may take so long to end after its cause.
const ALARM_DELAY: Duration = Duration::from_secs(3);

type Answer = (StatusCode, Json<Backup>);

/// Decides how long an answer waits. It holds the databases whose backups prolong the wait.
struct Patience(Option<Arc<Databases>>);

impl Patience {
    async fn ended(&self) {
        renewal::stalled(|| self.copied()).await;
    }

    /// Returns the step and its amount, without the times that follow them.
    async fn copied(&self) -> Option<String> {
        let line = self.0.as_ref()?.progress(None).await?;
        line.split(',').next().map(str::to_owned)
    }

    async fn take(&self, databases: &Databases, id: Id) -> Result<Option<Backup>, WireError> {
        tokio::select! {
            report = databases.take_base_backup(id) => report,
            () = self.ended() => Ok(None),
        }
    }
}

pub(super) async fn take(
    State(admin): State<Arc<Admin>>,
    extensions: Extensions,
    uri: Uri,
) -> Response<Body> {
    let Some(config) = &admin.backup else {
        let why = "this node has no archive: set backup.to";
        return told(StatusCode::CONFLICT, why);
    };
    // Programs for release 0.3.0 may send other parameters, which it never read.
    let selects = |pair: &&str| matches!(pair.split('=').next(), Some("all" | "database"));
    let pairs = uri.query().unwrap_or_default().split('&');
    let is_patient = pairs
        .clone()
        .any(|it| matches!(it, "while_advancing" | "while_advancing=true"));
    let watched = extensions.get::<Arc<Databases>>().filter(|_| is_patient);
    let patience = Patience(watched.cloned());
    let query = Vec::from_iter(pairs.filter(selects)).join("&");
    let default = of_default(&admin, config, &patience);
    match (
        query.split_once('=').unwrap_or((&query, "")),
        extensions.get::<Arc<Databases>>(),
    ) {
        (("", "") | ("all", "false"), _) => default.await.into_response(),
        (("all", "" | "true"), Some(databases)) => of_all(databases, default.await, &patience)
            .await
            .into_response(),
        (("database", name), Some(databases)) => {
            let answer = match databases.is_default(name) {
                true => Ok(default.await),
                false => of_named(databases, name, &extensions, &patience).await,
            };
            let named = |(code, mut body): Answer| {
                body.database = Some(name.to_owned());
                (code, body)
            };
            answer.map(named).into_response()
        }
        _ => {
            let why = "this call takes either ?database=NAME or ?all";
            told(StatusCode::BAD_REQUEST, why)
        }
    }
}

async fn of_default(admin: &Admin, config: &BackupConfig, patience: &Patience) -> Answer {
    let status = admin.status.borrow().clone();
    let head = admin
        .engine
        .get()
        .map(|engine| engine.head().borrow().seq.get());
    let Some(head) = head.filter(|_| status.state == NodeState::Ready) else {
        let why = format!(
            "{} is not ready, or holds no rows: ask another node",
            status.node
        );
        return message(StatusCode::SERVICE_UNAVAILABLE, &why);
    };
    if let Some(why) = rivalry(admin) {
        return message(StatusCode::CONFLICT, &why);
    }
    let place = (config.to.clone(), config.access.clone());
    // Whichever node writes the archive next takes the request over, but a failover may discard the position.
    let mut present = admin.status.clone();
    let discarded = present.wait_for(|it| {
        let engine = admin.engine.get().filter(|_| it.epoch > status.epoch);
        engine.is_some_and(|engine| engine.head().borrow().seq.get() < head)
    });
    let forced = tokio::select! {
        forced = renewal::obtain(place, status.cluster_id.clone(), head) => forced,
        () = patience.ended() => return answer(None),
        why = own_damage(admin) => return message(StatusCode::INTERNAL_SERVER_ERROR, &why),
        true = async { discarded.await.is_ok() } => {
            let why = "a failover has discarded the state that was to be backed up; try again";
            return message(StatusCode::SERVICE_UNAVAILABLE, why);
        }
    };
    match forced {
        Ok(found) => answer(Some(renewal::report(&found))),
        Err(error) => message(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string()),
    }
}

/// Returns the alarm once the archive holds another history, or this node is the uploader and its copy is unfit.
async fn own_damage(admin: &Admin) -> String {
    loop {
        tokio::time::sleep(ALARM_DELAY).await;
        let backup = admin.status.borrow().backup.clone();
        if let Some(why) = rivalry(admin) {
            return why;
        }
        let Some(why) = backup.filter(|it| it.writes).and_then(|it| it.problem) else {
            continue;
        };
        if why.contains(COPY_DAMAGED) && !why.starts_with("database ") {
            return why;
        }
        // The alarm shows one problem, which may be that of a named database.
        if let Some(damage) = admin.engine.damage() {
            return format!(
                "{COPY_DAMAGED}: {}; `tidegate status` names the way out",
                damage.detail
            );
        }
    }
}

fn rivalry(admin: &Admin) -> Option<String> {
    let problem = admin.status.borrow().backup.clone()?.problem;
    problem.filter(|it| it.starts_with("archive_ahead") && it.contains("take-back"))
}

async fn of_named(
    databases: &Databases,
    name: &str,
    extensions: &Extensions,
    patience: &Patience,
) -> Result<Answer, WireError> {
    let name = Name::parse(name)?;
    authorize_in(extensions, name.as_str(), Role::Admin)?;
    let id = databases.find(&name).await?.id;
    Ok(answer(patience.take(databases, id).await?))
}

/// Adds the named databases and the catalog to the answer for `default`.
async fn of_all(
    databases: &Databases,
    (mut code, mut body): Answer,
    patience: &Patience,
) -> Result<Answer, WireError> {
    if !code.is_success() || !databases.is_enabled() {
        body.databases = Some(0);
        return Ok((code, body));
    }
    databases.refresh().await?;
    // A name is looked up at its turn, because its database may be dropped or replaced before.
    let live = databases
        .names()
        .into_iter()
        .filter_map(|name| Some(databases.row(&name)?.id));
    let mut outcomes = stream::iter(live.chain([Id::CATALOG]))
        .map(|id| async move { (id, patience.take(databases, id).await) })
        .buffer_unordered(AT_ONCE);
    let (mut done, mut running, mut failures) = (0, 0, Vec::new());
    while failures.len() < FAILURES_MAX
        && let Some((id, outcome)) = outcomes.next().await
    {
        match outcome {
            Ok(Some(_)) => done += usize::from(id != Id::CATALOG),
            Ok(None) => running += 1,
            Err(_)
                if databases
                    .row_of(id)
                    .is_some_and(|row| row.state != Life::Live) => {}
            Err(error) => failures.push(format!(
                "database `{}`: {}",
                databases.label(id),
                error.message
            )),
        }
    }
    if !failures.is_empty() {
        let why = format!(
            "not every database has a new base backup: {}",
            failures.join("; ")
        );
        return Ok(message(StatusCode::INTERNAL_SERVER_ERROR, &why));
    }
    let of_default = &body.message;
    let mut text = format!("{of_default}; named databases with a current base backup: {done}");
    if running > 0 {
        (code, text) = (
            StatusCode::ACCEPTED,
            format!("{text}; still running: {running}"),
        );
    }
    (body.message, body.databases) = (text, Some(done));
    Ok((code, body))
}

/// Without a report, the base backup is still under way.
fn answer(report: Option<Backup>) -> Answer {
    let text = "the base backup is requested, but not complete yet: see `tidegate backup list`, and the alarm `backup`";
    report.map_or_else(
        || message(StatusCode::ACCEPTED, text),
        |report| (StatusCode::OK, Json(report)),
    )
}

fn message(code: StatusCode, text: &str) -> Answer {
    (code, Json(Backup::new(text.to_owned(), None)))
}
