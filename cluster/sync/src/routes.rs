//! The routes of embedded replicas on the client listener of any node.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::response::Response;
use axum::routing::any;
use tidegate_databases::{DEFAULT, Databases, Name};
use tidegate_engine::ErrorCode;
use tidegate_front::authentication::{Caller, denied};
use tidegate_front::error::WireError;
use tidegate_front::routes::{Mount, route_of};
use tidegate_node::autosize::Limits;
use tidegate_node::tasks::Tasks;
use tidegate_tunnel::{Gateway, is_sync_route};

use crate::keeper::Source;
use crate::mirrors::Mirrors;
use crate::node::Settings;

/// In the data directory.
const DIR: &str = "mirrors";

/// To be put behind authentication.
#[derive(Clone)]
pub struct Routes {
    /// Those of this node.
    pub mirrors: Arc<Mirrors>,
    databases: Arc<Databases>,
    gateway: Arc<Gateway>,
}

impl Routes {
    /// The data directory must be locked.
    pub fn start(databases: Arc<Databases>, gateway: Arc<Gateway>, tasks: &Tasks) -> Self {
        let parts = databases.parts();
        let settings = Settings {
            dir: parts.config.node.data_dir.join(DIR),
            bytes_max: parts.config.sync.max_size,
            memory: parts
                .config
                .node
                .memory
                .unwrap_or_else(|| Limits::read().memory),
            compare_every: parts.config.cluster.proof_renewal,
        };
        Self {
            mirrors: Mirrors::start(parts.frontend.clone(), settings, tasks),
            databases,
            gateway,
        }
    }

    /// Those of `default`.
    pub fn router(self) -> Router {
        let answer = any(move |request: Request| async move { self.answer(None, request).await });
        Router::new()
            .mount("/info", answer.clone())
            .mount("/export/{generation}", answer.clone())
            .mount("/sync/{*frames}", answer.clone())
            .mount("/pull-updates", answer)
    }

    /// For a client that may read this database; `None` stands for `default`.
    pub async fn answer(&self, name: Option<&Name>, request: Request) -> Response {
        Box::pin(self.try_answer(name, request))
            .await
            .unwrap_or_else(|error| denied(&error))
    }

    async fn try_answer(
        &self,
        name: Option<&Name>,
        request: Request,
    ) -> Result<Response, WireError> {
        let poller = route_of(request.uri().path())
            .rechecks_token
            .then(|| Caller::of(request.extensions(), request.headers()))
            .transpose()?;
        let here =
            |request| async move { self.mirrors.answer(self.source(name).await?, request).await };
        let response = self.gateway.at_primary(name, request, here).await?;
        // The answer may hold rows that were written after the token had ended.
        if let Some(poller) = poller {
            poller.prepare().await;
            poller.identify()?;
        }
        Ok(response)
    }

    async fn source(&self, name: Option<&Name>) -> Result<Source, WireError> {
        let Some(name) = name else {
            let (parts, all) = (self.databases.parts(), self.databases.clone());
            return Ok(Source {
                name: DEFAULT.to_owned(),
                frontend: parts.frontend.clone(),
                followers: parts.followers.clone(),
                check: Box::new(move || check_default(&all)),
            });
        };
        let database = self.databases.find(name).await?;
        let off = WireError::new(
            ErrorCode::Refused,
            format!(
                "embedded replicas are off for the database `{name}`: run `tidegate db set {name} --sync`"
            ),
        );
        Ok(Source {
            name: name.to_string(),
            frontend: database.frontend.clone(),
            followers: database.followers.clone(),
            check: Box::new(move || database.syncs()?.then_some(()).ok_or_else(|| off.clone())),
        })
    }
}

fn check_default(databases: &Databases) -> Result<(), WireError> {
    let parts = databases.parts();
    if databases.is_later_shard() {
        return Err(WireError::new(
            ErrorCode::NotReady,
            "`default` is on another shard; try again",
        ));
    }
    if parts.config.sync.enabled {
        return Ok(());
    }
    let why = format!(
        "embedded replicas are off on the primary, {}: set sync.enabled (TIDEGATE_SYNC_ENABLED=true) on every node",
        parts.node
    );
    Err(WireError::new(ErrorCode::Refused, why))
}

/// These clients append their routes, with a slash, to a URL that may end with one.
pub fn trim_slashes(request: &mut Request) {
    let uri = request.uri();
    let is_theirs = |path| is_sync_route(path) || route_of(path).carries_baton();
    if uri.path().starts_with("//")
        && is_theirs(&uri.path()[1..])
        && let Some(trimmed) = uri
            .path_and_query()
            .and_then(|it| it.as_str()[1..].parse().ok())
    {
        *request.uri_mut() = trimmed;
    }
}
