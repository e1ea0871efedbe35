//! The routes that apply SQL files to one named database, and list those that it has.

mod apply;
mod file;
mod history;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock, Weak};

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};
use tidegate_access::auth::{Role, Scope, Who};
use tidegate_databases::{Databases, Name};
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
use history::History;

const FILES_MAX: usize = 5000;
const NAME_BYTES_MAX: usize = 255;
const INDETERMINATE: &str = "TIDEGATE_INDETERMINATE";

type Result<T> = std::result::Result<T, WireError>;

/// The MySQL server starts after the routes are built.
pub(crate) type MysqlSlot = Arc<OnceLock<Weak<MysqlServer>>>;

#[derive(Clone)]
struct Parts {
    databases: Arc<Databases>,
    gateway: Arc<Gateway>,
    mysql: MysqlSlot,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Order {
    name: Name,
    files: Vec<File>,
    #[serde(default)]
    dialect: Dialect,
    #[serde(default)]
    dry_run: bool,
}

pub(crate) fn router(databases: Arc<Databases>, gateway: Arc<Gateway>, mysql: MysqlSlot) -> Router {
    Router::new()
        .mount("/admin/v1/databases/migrate", post(migrate))
        .mount("/admin/v1/databases/migrations", get(list))
        .with_state(Parts {
            databases,
            gateway,
            mysql,
        })
}

fn refused(why: impl Into<String>) -> WireError {
    WireError::new("TIDEGATE_REFUSED", why)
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
            WireError::new("TIDEGATE_MALFORMED", "this route needs `name=NAME`")
        })?)?;
    let _pass = match parts.dispatch(&name, Role::Read, &mut request).await? {
        Dispatched::Here(pass) => pass,
        Dispatched::Answered(response) => return Ok(response),
    };
    let who = sender(request.extensions())?;
    let database = parts.databases.find(&name).await?;
    let _hold = database.frontend.engine.acquire().await?;
    let history = read_history(&database.frontend, &who, &[]).await?;
    Ok(Json(json!({"name": name, "files": history.records})).into_response())
}

async fn migrate(State(parts): State<Parts>, request: Request) -> Result<Response> {
    let (head, body) = request.into_parts();
    let bodies = &parts.databases.parts().frontend.bodies;
    let (bytes, held) = bodies.read(&head.headers, body).await?.into_parts();
    let order: Order = parse(&bytes)?;
    order.check()?;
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
    let hold = database.frontend.engine.acquire().await?;
    // A client that goes away must not part a statement from its record.
    let task = tokio::spawn(async move {
        let _kept = (held, pass, hold);
        let mut engine = database.frontend.engine.clone();
        tokio::select! {
            outcome = Box::pin(parts.run(&database.frontend, &order, &who, &scope)) => Some(outcome),
            () = engine.closed() => None,
        }
    });
    match task.await {
        Ok(Some(outcome)) => Ok(Json(outcome?).into_response()),
        _ => Err(WireError::new(
            INDETERMINATE,
            "the migration was interrupted: send it again",
        )),
    }
}

async fn read_history(frontend: &Frontend, who: &Who, files: &[File]) -> Result<History> {
    let mut session = frontend.open_session(who)?;
    session.set_freshness(Freshness::Linearizable);
    match History::read(&mut session, files).await {
        // Only the primary knows whether it offers that level. Any other refusal comes again.
        Err(error) if error.code == "TIDEGATE_REFUSED" => {
            session.set_freshness(Freshness::WithinMs(0));
            History::read(&mut session, files).await
        }
        outcome => outcome,
    }
}

impl Order {
    fn check(&self) -> Result<()> {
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
        Err(WireError::new("TIDEGATE_MALFORMED", why))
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

    async fn run(
        &self,
        frontend: &Frontend,
        order: &Order,
        who: &Who,
        scope: &Scope,
    ) -> Result<Value> {
        let history = read_history(frontend, who, &order.files).await?;
        let engine = frontend.engine.get().ok_or_else(closed)?;
        let (mut plans, mut names, mut version) = (Vec::new(), Vec::new(), None);
        for file in &order.files {
            let named = |error| about(&file.name, error);
            if history.has(file).map_err(named)? {
                version = Some(&file.name);
                continue;
            }
            history
                .check_not_renamed(file, &order.files)
                .map_err(named)?;
            plans.push((
                file,
                file.plan(order.dialect, &engine.options().limits)
                    .map_err(named)?,
            ));
            names.push(&file.name);
        }
        if order.dry_run {
            return Ok(
                json!({"name": order.name, "applied": [], "pending": names, "version": version}),
            );
        }
        let mut records = frontend.open_session(who)?;
        for (file, plan) in plans {
            let mut worker = match order.dialect {
                Dialect::Sqlite => Worker::Sqlite(Box::new(frontend.open_session(who)?)),
                Dialect::Mysql => {
                    let server = self.mysql.get().and_then(Weak::upgrade);
                    let server = server.ok_or_else(|| {
                        refused("this node does not serve MySQL: set listen.mysql")
                    })?;
                    let script =
                        Script::open(server, who.clone(), scope.clone(), order.name.as_str()).await;
                    Worker::Mysql(script.map_err(|it| refused(it.message))?)
                }
            };
            let outcome = worker
                .apply(&mut records, file, &plan, history.record(file))
                .await;
            worker.close().await;
            outcome.map_err(|error| about(&file.name, error))?;
            tracing::info!(target: "audit", who = who.name.as_deref(), database = %order.name, file = %file.name, "applied a migration");
        }
        let version = order.files.last().map(|it| &it.name);
        Ok(json!({"name": order.name, "applied": names, "pending": [], "version": version}))
    }
}
