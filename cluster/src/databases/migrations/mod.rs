//! The routes that apply SQL files to one named database, and list those that it has.

mod agreement;
mod apply;
mod file;
mod finished;
mod history;
mod keys;
mod naming;
mod resume;
mod survey;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock, Weak};

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_access::auth::{Role, Scope, Who};
use tidegate_databases::bodies::{Migrated, Migrations};
use tidegate_databases::migration_text::Format;
use tidegate_databases::{Database, Databases, Name};
use tidegate_engine::ErrorCode;
use tidegate_engine::Freshness;
use tidegate_front::authentication::{Selected, authorize_in, scope, sender};
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;
use tidegate_front::{Frontend, closed};
use tidegate_mysql_server::{MysqlServer, Script};
use tidegate_tunnel::{Dispatched, Gateway};

use super::admin::{check_holds_data, parse};
use apply::Worker;
use file::{Dialect, File};
use finished::Finished;
use history::History;
use survey::{Survey, Task};

const FILES_MAX: usize = 5000;
const NAME_BYTES_MAX: usize = 255;

type Result<T> = std::result::Result<T, WireError>;

/// The MySQL server starts after the routes are built.
pub(crate) type MysqlSlot = Arc<OnceLock<Weak<MysqlServer>>>;

#[derive(Clone)]
struct Parts {
    databases: Arc<Databases>,
    gateway: Arc<Gateway>,
    mysql: MysqlSlot,
    finished: Arc<Finished>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "MigrateDatabase")]
pub(crate) struct Order {
    name: Name,
    files: Vec<File>,
    #[serde(default)]
    dialect: Dialect,
    #[serde(default)]
    dry_run: bool,
    /// With a format, the files are a whole folder, and are compared with the whole history.
    #[schemars(with = "Format", default)]
    format: Option<Format>,
    #[schemars(with = "bool", default)]
    foreign_keys: Option<bool>,
    /// This file and those before it are recorded without running.
    #[schemars(with = "String", default)]
    baseline: Option<String>,
    #[serde(default)]
    accept_history: bool,
}

/// An order that is being carried out in its database.
struct Run<'a> {
    parts: &'a Parts,
    database: &'a Database,
    frontend: &'a Frontend,
    order: &'a Order,
    /// This is the hash of the order's bytes.
    digest: u128,
    who: &'a Who,
    scope: &'a Scope,
}

pub(crate) fn router(databases: Arc<Databases>, gateway: Arc<Gateway>, mysql: MysqlSlot) -> Router {
    Router::new()
        .mount("/admin/v1/databases/migrate", post(migrate))
        .mount("/admin/v1/databases/migrations", get(list))
        .with_state(Parts {
            databases,
            gateway,
            mysql,
            finished: Arc::default(),
        })
}

fn refused(why: impl Into<String>) -> WireError {
    WireError::new(ErrorCode::Refused, why)
}

fn about(subject: &str, mut error: WireError) -> WireError {
    error.message = format!("{subject}: {}", error.message);
    error
}

async fn list(State(parts): State<Parts>, mut request: Request) -> Result<Response> {
    let name = request
        .uri()
        .query()
        .and_then(|it| it.strip_prefix("name="));
    let name =
        Name::parse(name.ok_or_else(|| {
            WireError::new(ErrorCode::Malformed, "this route needs `name=NAME`")
        })?)?;
    let _pass = match parts.dispatch(&name, Role::Read, &mut request).await? {
        Dispatched::Here(pass) => pass,
        Dispatched::Answered(response) => return Ok(response),
    };
    let who = sender(request.extensions())?;
    let database = parts.databases.find(&name).await?;
    let _hold = database.frontend.engine.acquire().await?;
    let history = read_history(&database.frontend, &who, &[]).await?;
    Ok(Json(Migrations {
        name,
        files: history.records,
    })
    .into_response())
}

async fn migrate(State(parts): State<Parts>, request: Request) -> Result<Response> {
    let (head, body) = request.into_parts();
    let bodies = &parts.databases.parts().frontend.bodies;
    let (bytes, held) = bodies.read(&head.headers, body).await?.into_parts();
    let order: Order = tidegate_front::body::decode(&bytes, || parse(&bytes)).await??;
    order.check()?;
    let digest = xxhash_rust::xxh3::xxh3_128(&bytes);
    let mut request = Request::from_parts(head, Body::from(bytes));
    let pass = match parts
        .dispatch(&order.name, Role::Schema, &mut request)
        .await?
    {
        Dispatched::Here(pass) => pass,
        Dispatched::Answered(response) => return Ok(response),
    };
    let (who, scope) = (sender(request.extensions())?, scope(request.extensions()));
    let database = parts.databases.find(&order.name).await?;
    if let Some(answer) = parts.finished.answer(&database, digest).await {
        return Ok(Json(answer).into_response());
    }
    let hold = database.frontend.engine.acquire().await?;
    // A client that goes away must not part a statement from its record.
    let task = tokio::spawn(async move {
        let _kept = (held, pass, hold);
        let mut engine = database.frontend.engine.clone();
        let run = Run {
            parts: &parts,
            database: &database,
            digest,
            frontend: &database.frontend,
            order: &order,
            who: &who,
            scope: &scope,
        };
        tokio::select! {
            outcome = Box::pin(run.all()) => Some(outcome),
            () = engine.closed() => None,
        }
    });
    match task.await {
        Ok(Some(outcome)) => Ok(Json(outcome?).into_response()),
        _ => Err(WireError::new(
            ErrorCode::Indeterminate,
            "the migration was interrupted: send it again",
        )),
    }
}

async fn read_history(frontend: &Frontend, who: &Who, files: &[File]) -> Result<History> {
    let mut session = frontend.open_session(who)?;
    session.set_freshness(Freshness::Linearizable);
    match History::read(&mut session, files).await {
        // Only the primary knows whether it offers that level. Any other refusal comes again.
        Err(error) if error.code == ErrorCode::Refused => {
            session.set_freshness(Freshness::WithinMs(0));
            History::read(&mut session, files).await
        }
        outcome => outcome,
    }
}

impl Order {
    fn baseline_length(&self) -> usize {
        let last = self
            .files
            .iter()
            .position(|it| Some(&it.name) == self.baseline.as_ref());
        last.map_or(0, |index| index + 1)
    }

    fn check(&self) -> Result<()> {
        if self.baseline.is_some() && self.baseline_length() == 0 {
            return Err(WireError::new(
                ErrorCode::Malformed,
                "`baseline` must be the name of one of the files",
            ));
        }
        let mut names = BTreeSet::new();
        let are_named = self.files.iter().all(|it| {
            (1..=NAME_BYTES_MAX).contains(&it.name.len())
                && !it.name.contains(char::is_control)
                && names.insert(&it.name)
        });
        if are_named && self.files.len() <= FILES_MAX {
            return Ok(());
        }
        let why = format!(
            "give at most {FILES_MAX} files, with different names of 1 to {NAME_BYTES_MAX} bytes"
        );
        Err(WireError::new(ErrorCode::Malformed, why))
    }
}

impl Parts {
    async fn dispatch(&self, name: &Name, role: Role, request: &mut Request) -> Result<Dispatched> {
        check_holds_data(&self.databases)?;
        authorize_in(request.extensions(), name.as_str(), role)?;
        // The request travels under its own path, without a database before it.
        request.extensions_mut().remove::<Selected>();
        self.gateway.dispatch(Some(name), request).await
    }
}

impl Run<'_> {
    async fn all(&self) -> Result<Migrated> {
        let (order, who) = (self.order, self.who.name.as_deref());
        let (history, mut survey) = self.survey().await?;
        if order.dry_run || survey.is_finished() {
            return Ok(survey.answer(order));
        }
        if let Some(last) = survey.baseline.last() {
            let mut session = self.frontend.open_session(self.who)?;
            let outcome = apply::record_baseline(&mut session, &survey.baseline).await;
            session.close().await;
            outcome?;
            tracing::info!(target: "audit", who, database = %order.name, file = %last.name, "recorded a baseline of migrations");
        }
        if !survey.removed.is_empty() {
            let mut session = self.frontend.open_session(self.who)?;
            apply::record_removal(&mut session, &survey.removed).await?;
        }
        for task in &survey.tasks {
            let file = &task.file.name;
            let warnings = Box::pin(self.one(task, &history))
                .await
                .map_err(|mut error| {
                    for warning in &survey.warnings {
                        error.message += &format!("; warning: {warning}");
                    }
                    about(file, error)
                })?;
            tracing::info!(target: "audit", who, database = %order.name, %file, "applied a migration");
            for warning in warnings {
                tracing::warn!(database = %order.name, %file, "{warning}");
                survey.warnings.push(format!("{file}: {warning}"));
            }
        }
        // This serves the next run, which usually follows a failure in another database.
        self.survey().await.ok();
        Ok(survey.answer(order))
    }

    /// Compares the order with the history, and remembers the answer if nothing is left to do.
    async fn survey(&self) -> Result<(History, Survey<'_>)> {
        let at = self.database.readable_mark().await;
        let history = read_history(self.frontend, self.who, &self.order.files).await?;
        let engine = self.frontend.engine.get().ok_or_else(closed)?;
        let survey = Survey::of(self.order, &history, &engine.options().limits)?;
        if let Some(at) = at.filter(|_| survey.is_finished()) {
            let (id, answer) = (self.database.id, survey.answer(self.order));
            self.parts.finished.keep(id, self.digest, at, &answer);
        }
        Ok((history, survey))
    }

    /// Applies a file, and returns the warnings about it.
    async fn one(&self, task: &Task<'_>, history: &History) -> Result<Vec<String>> {
        if !task.plan.is_atomic && task.plan.keys != task.plan.other_keys {
            let mut worker = self.worker().await?;
            let outcome = worker.rehearse(task).await;
            worker.close().await;
            outcome?;
        }
        let mut records = self.frontend.open_session(self.who)?;
        let mut before = None;
        if keys::may_leave_orphans(&task.plan) {
            records.set_freshness(Freshness::WithinMs(0));
            before = Some(keys::orphans(&mut records).await);
        }
        let mut worker = self.worker().await?;
        let outcome = worker
            .apply(&mut records, task, history.record(task.file))
            .await;
        worker.close().await;
        outcome?;
        Ok(match before {
            Some(before) => keys::new_orphans(before, keys::orphans(&mut records).await),
            None => Vec::new(),
        })
    }

    async fn worker(&self) -> Result<Worker> {
        if self.order.dialect == Dialect::Sqlite {
            return Ok(Worker::Sqlite(Box::new(
                self.frontend.open_session(self.who)?,
            )));
        }
        let server = self.parts.mysql.get().and_then(Weak::upgrade);
        let server =
            server.ok_or_else(|| refused("this node does not serve MySQL: set listen.mysql"))?;
        let script = Script::open(
            server,
            self.who.clone(),
            self.scope.clone(),
            self.order.name.as_str(),
        )
        .await;
        Ok(Worker::Mysql(script.map_err(|it| refused(it.message))?))
    }
}
