//! Calls that start work: `POST /admin/v1/…` on the client listener.
//!
//! The health listener answers GET only, so that nobody who may look may also change. Work
//! that takes time is started here and watched in `/status`.

mod base_backup;
mod members;
mod recovery;
mod take_back;

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{Response, StatusCode, Uri};
use axum::response::IntoResponse;
use axum::routing::{get, post};
use serde::Deserialize;
use serde_json::{Map, Value};
use tidegate_backup::copy::{self, Refused};
use tidegate_control::control::Control;
use tidegate_control::orders::{self, AdminCommand, Asked, Outcome, Promotion};
use tidegate_control::roles::promotion::Accept;
use tidegate_front::routes::Mount;
use tidegate_node::blocking::blocking;
use tidegate_node::bodies::admin::{Backup, Drain, Forget, Message, Switchover};
use tidegate_node::config::BackupConfig;
use tidegate_node::history;
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::{Role, StatusReceiver};
use tidegate_replica::follower::FollowerHandle;
use tidegate_replica::ids::NodeId;
use tidegate_replica::source::followers::Followers;
use tidegate_replica::source::slots::{self, Forgotten};
use tokio::sync::{mpsc, watch};

/// What stands behind the calls.
pub struct Admin {
    /// On a primary: who follows.
    pub followers: Arc<Followers>,
    /// On a replica: its follower.
    pub follower: watch::Receiver<Option<FollowerHandle>>,
    /// Who this node is.
    pub status: StatusReceiver,
    /// The database, which keeps the slots of those who follow.
    pub engine: EngineSlot,
    /// Where orders about its role go.
    pub orders: mpsc::Sender<Asked>,
    /// In a managed cluster: who decides about roles.
    pub control: Option<Arc<Control>>,
    /// Where it archives itself, if it does.
    pub backup: Option<BackupConfig>,
}

/// The routes.
pub fn router(admin: Arc<Admin>) -> Router {
    let compaction = crate::compaction::router(admin.engine.clone());
    Router::new()
        .mount("/admin/v1/forget", post(forget))
        .mount("/admin/v1/promote", post(promote))
        .mount("/admin/v1/demote", post(demote))
        .mount("/admin/v1/switchover", post(switchover))
        .mount("/admin/v1/drain", post(drain))
        .mount("/admin/v1/history", get(history_of))
        .mount("/admin/v1/copy", get(copy))
        .mount("/admin/v1/backup", post(backup))
        .mount("/admin/v1/base-backup", post(base_backup::take))
        .mount("/admin/v1/take-back-archive", post(take_back::take_back))
        .mount("/admin/v1/recover", post(recovery::recover))
        .merge(members::router(admin.control.clone()))
        .with_state(admin)
        .merge(compaction)
}

/// Takes the slot of a node that will not come back: `{"node": "n2"}`. From then on the log is
/// not kept for it. In a managed cluster it is a member no more. 404 when nothing is known of it, 409
/// while it is connected, or must stay a member.
async fn forget(State(admin): State<Arc<Admin>>, body: String) -> Response<Body> {
    let asked = serde_json::from_str::<Map<String, Value>>(&body).and_then(Forget::deserialize);
    let Some(node) = asked.ok().and_then(|it| NodeId::new(it.node.as_str()).ok()) else {
        let form = r#"the body must be {"node": "NAME"}, with a node's name"#;
        return told(StatusCode::BAD_REQUEST, form);
    };
    let left = match admin.dismiss(node.as_str()).await {
        Ok(left) => left,
        Err(why) => return told(StatusCode::CONFLICT, why),
    };
    let Some(engine) = admin.engine.get() else {
        let closed =
            "this node has no database open at the moment; try again soon, or ask another one";
        return told(StatusCode::SERVICE_UNAVAILABLE, closed);
    };
    let (followers, name) = (admin.followers.clone(), node.clone());
    let forget = move || slots::forget(&engine, &followers, &name);
    let forgotten = tokio::task::spawn_blocking(forget).await;
    match forgotten.map_err(|error| error.to_string()) {
        Ok(Ok(Forgotten::Yes | Forgotten::Unknown)) if left.is_some() => {
            told(StatusCode::OK, left.unwrap_or_default())
        }
        Ok(Ok(Forgotten::Yes)) => {
            tracing::warn!(%node, "removed: the change log is no longer retained for it");
            told(
                StatusCode::OK,
                format!("the change log is no longer retained for {node}"),
            )
        }
        Ok(Ok(Forgotten::Unknown)) => told(
            StatusCode::NOT_FOUND,
            format!("node {node} is not known here"),
        ),
        Ok(Ok(Forgotten::IsConnected)) => told(
            StatusCode::CONFLICT,
            format!("{node} is connected and would register again at once; stop it first"),
        ),
        Ok(Err(error)) => told(StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
        Err(error) => told(StatusCode::INTERNAL_SERVER_ERROR, error),
    }
}

/// Makes this replica the primary of a new epoch:
/// `{"accept": {"transactions": N} | "any", "dry_run": false}`. 409 with what would be lost when
/// that is not accepted, or with the reason why it may not lead.
async fn promote(State(admin): State<Arc<Admin>>, body: String) -> Response<Body> {
    let Promotion { accept, dry_run } = match read_body(&body) {
        Err(bad) => return *bad,
        Ok(promotion) => promotion,
    };
    let own = admin.status.borrow().node.clone();
    match &admin.control {
        Some(_) if dry_run => {
            let text = "a managed cluster elects a member that holds every acknowledged write; there is no loss to \
                 estimate";
            told(StatusCode::OK, text)
        }
        Some(control) => {
            // Nobody counts there what would be lost, so a number covers nothing.
            let accepts_loss = matches!(accept, Some(Accept::Any));
            moved(control.move_to(&own, accepts_loss).await)
        }
        None => admin.order(AdminCommand::Promote { accept, dry_run }).await,
    }
}

/// Has another node lead, without loss: `{"to": "n2"}`, or `{}`. In a managed cluster any member takes it,
/// in a static one the primary. 409 when it was not done, with the reason.
async fn switchover(State(admin): State<Arc<Admin>>, body: String) -> Response<Body> {
    let Switchover { to, accept_loss } = match serde_json::from_str(&body) {
        Ok(asked) => asked,
        Err(error) => {
            return told(
                StatusCode::BAD_REQUEST,
                format!("invalid request body: {error}"),
            );
        }
    };
    match (&admin.control, to) {
        (_, None) if accept_loss => told(StatusCode::BAD_REQUEST, "accept_loss needs `to`"),
        (Some(control), Some(to)) => moved(control.move_to(&to, accept_loss).await),
        (Some(control), None) => moved(control.move_to_any().await),
        (None, to) => match to.map_or_else(|| orders::successor(&admin.status.borrow()), Ok) {
            Ok(to) => admin.order(AdminCommand::SwitchOver { to }).await,
            Err(why) => moved(Err(why)),
        },
    }
}

fn moved(outcome: Result<String, String>) -> Response<Body> {
    match outcome {
        Ok(text) => told(StatusCode::OK, text),
        Err(why) => told(StatusCode::CONFLICT, why),
    }
}

/// Makes this primary, or former primary, a replica. 409 when it is one.
async fn demote(State(admin): State<Arc<Admin>>) -> Response<Body> {
    admin.order(AdminCommand::Demote).await
}

/// Makes this node unready while it goes on serving; `{"off": true}` ends that. A managed primary also hands over.
async fn drain(State(admin): State<Arc<Admin>>, body: String) -> Response<Body> {
    let off = match read_body::<Drain>(&body) {
        Err(bad) => return *bad,
        Ok(drain) => drain.off,
    };
    let drained = admin.order(AdminCommand::Drain { off }).await;
    if let Some(control) = &admin.control
        && !off
        && drained.status().is_success()
        && let Some(handed) = control.step_aside().await
    {
        let text = handed.unwrap_or_else(|why| format!("It has not handed over: {why}"));
        let node = admin.status.borrow().node.clone();
        return moved(Ok(format!("{node} is drained, and still serves. {text}")));
    }
    drained
}

/// The openings that this node has seen, and its epochs.
async fn history_of(State(admin): State<Arc<Admin>>) -> Response<Body> {
    let Some(engine) = admin.engine.get() else {
        let closed =
            "this node has no database open at the moment; try again soon, or ask another one";
        return told(StatusCode::SERVICE_UNAVAILABLE, closed);
    };
    let status = admin.status.borrow().clone();
    let read = blocking(move || history::read(&engine)).await;
    match read {
        Ok(past) => axum::Json(history::body(&status, &past)).into_response(),
        Err(error) => told(StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
    }
}

/// The database as it is now, for a backup. 503 when it cannot be taken; with `?unready` the node need not be ready.
async fn copy(State(admin): State<Arc<Admin>>, uri: Uri) -> Response<Body> {
    let status = admin.status.borrow().clone();
    let streamed = match uri.query() {
        Some("unready" | "unready=true") => copy::stream_unready(&admin.engine, status).await,
        _ => copy::stream(&admin.engine, status).await,
    };
    match streamed {
        Ok(answer) => answer,
        Err(error) => told(StatusCode::SERVICE_UNAVAILABLE, String::from(error)),
    }
}

/// A backup of the database as it is now, in the place where this node archives itself.
async fn backup(
    State(admin): State<Arc<Admin>>,
    extensions: axum::http::Extensions,
) -> Response<Body> {
    let Some(config) = admin.backup.clone() else {
        let why = "this node has no backup destination: set backup.to, or pass one with `tidegate backup --to`";
        return told(StatusCode::CONFLICT, why);
    };
    let status = admin.status.borrow().clone();
    let databases = extensions
        .get::<Arc<tidegate_databases::Databases>>()
        .filter(|it| it.is_enabled())
        .cloned();
    // It goes on if the client goes away.
    let all = tokio::spawn(async move {
        let found = copy::put(
            admin.engine.clone(),
            status,
            config.to.clone(),
            config.access.clone(),
        )
        .await?;
        match databases {
            Some(databases) => Ok((found, Some(databases.back_up(&config).await?))),
            None => Ok((found, None)),
        }
    });
    match all
        .await
        .unwrap_or_else(|error| Err(Refused::Now(error.to_string())))
    {
        Ok((found, named)) => {
            let base = copy::told(&found.base, Some(found.dir()));
            let (rows, at) = (found.base.holds.rows(), found.base.position);
            let more = named
                .map(|count| match count {
                    1 => ", and 1 named database".to_owned(),
                    _ => format!(", and {count} named databases"),
                })
                .unwrap_or_default();
            let noun = if rows == 1 { "row" } else { "rows" };
            let text = format!(
                "backed up {rows} {noun}, position {at}, into {}{more}",
                found.dir()
            );
            axum::Json(Backup::new(text, Some(base))).into_response()
        }
        Err(Refused::Now(why) | Refused::Damaged(why)) => {
            told(StatusCode::SERVICE_UNAVAILABLE, why)
        }
        Err(Refused::ByPlace(why)) => told(StatusCode::INTERNAL_SERVER_ERROR, why),
    }
}

/// An empty body is the default.
pub(crate) fn read_body<T: Default + serde::de::DeserializeOwned>(
    body: &str,
) -> Result<T, Box<Response<Body>>> {
    if body.trim().is_empty() {
        return Ok(T::default());
    }
    serde_json::from_str(body).map_err(|error| {
        Box::new(told(
            StatusCode::BAD_REQUEST,
            format!("invalid request body: {error}"),
        ))
    })
}

pub(crate) fn told(code: StatusCode, message: impl ToString) -> Response<Body> {
    let message = message.to_string();
    (code, axum::Json(Message { message })).into_response()
}

impl Admin {
    /// Has a member of a managed cluster leave it. `None` if there is none of this name.
    async fn dismiss(&self, name: &str) -> Result<Option<String>, String> {
        let status = self.status.borrow().control.clone();
        let members = status.map_or_else(Vec::new, |control| control.members);
        match &self.control {
            Some(control) if members.iter().any(|member| member.node == name) => {
                control.dismiss(name).await.map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Has the keeper of this node's role do something, and waits.
    async fn order(&self, order: AdminCommand) -> Response<Body> {
        if self.status.borrow().role == Role::Witness {
            let why = "a witness holds no rows, so it cannot change its role or be drained";
            return told(StatusCode::CONFLICT, why);
        }
        let done = match orders::ask(&self.orders, order).await {
            Ok(done) => done,
            Err(why) => return told(StatusCode::SERVICE_UNAVAILABLE, why),
        };
        let code = match done.outcome {
            Outcome::Done => StatusCode::OK,
            Outcome::Refused => StatusCode::CONFLICT,
            Outcome::Failed => StatusCode::INTERNAL_SERVER_ERROR,
        };
        (code, axum::Json(done)).into_response()
    }
}
