//! The health listener: probes, status and metrics, GET only.
//!
//! It has a port and connections of its own, so that it answers when clients have used up
//! theirs, and it reads nothing but the status value and counters: no SQL runs for a probe.

mod archive;
mod databases;
mod early_tables;
mod members;
pub(crate) mod oldest_release;
mod outages;
pub(crate) mod past;
mod quarantine;
mod query;
mod reading;
mod setup;
mod versions;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{Extensions, HeaderValue, Response, StatusCode, Uri, header};
use axum::response::IntoResponse;
use axum::routing::get;
use axum::{Extension, Json, Router};
use tidegate_access::auth::Scope;
use tidegate_databases::bodies::StatusWithShards;
use tidegate_databases::tally::Figures;
use tidegate_databases::{Database, Name};
use tidegate_engine::damage::{Damage, Kind};
use tidegate_engine::protocol::Protocol;
use tidegate_front::guards::Guards;
use tidegate_front::listener::spoke_tls_in_vain;
use tidegate_front::routes::Mount;
use tidegate_front::{authentication, error_reply};
use tidegate_mysql_server::EarlyTables;
use tidegate_node::bodies::status::{Convergence, Protocols, Replica, ReplicaProof, Status};
use tidegate_node::deadlines;
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::readiness::{self, Bounds, Check, LagBound};
use tidegate_node::status::{NodeStatus, Position, Role, StatusReceiver, Verdict};
use tidegate_node::status::{damage, replication_status};
use tokio::sync::{Notify, watch};

use crate::metrics::Metrics;
pub(crate) use members::MemberDetails;
use query::Query;
pub(crate) use versions::PeerVersions;

/// Connections of the health listener.
pub const CONNECTIONS_MAX: usize = 256;

/// What stands behind the health listener.
pub struct Health {
    /// The node's status.
    pub status: StatusReceiver,
    /// Bounds of the checks.
    pub bounds: Bounds,
    /// The engine, once it is open.
    pub engine: EngineSlot,
    /// What `/metrics` gives.
    pub metrics: Metrics,
    /// Who gets in.
    pub guards: Guards,
    /// These MySQL tables still have the forms of an early release.
    pub early_tables: watch::Receiver<EarlyTables>,
    /// Wakes the monitor before its time.
    pub test_now: Notify,
}

impl Metrics {
    /// All metrics now.
    pub fn encode(&self, health: &Health) -> String {
        let mut engine = health.engine.get().map(|engine| Figures::of(&engine));
        if let Some(Figures { stats, .. }) = &mut engine {
            let shares = health.guards.shares;
            let refused = shares.map(|shares| ("connections_per_address", shares.refused()));
            let in_vain = ("tls_without_certificate", spoke_tls_in_vain());
            stats.admission_rejected.extend(refused);
            stats.admission_rejected.extend([in_vain]);
        }
        self.of_node(
            health.status(),
            health.checks(&health.default_status()),
            engine,
        )
    }
}

impl Health {
    /// The status with the head of this very moment.
    pub fn status(&self) -> NodeStatus {
        self.covered(self.default_status())
    }

    /// With the worst state and lag of all databases.
    fn covered(&self, mut status: NodeStatus) -> NodeStatus {
        if let Some(databases) = self.metrics.databases() {
            databases.cover(&mut status);
        }
        status
    }

    /// All checks of the node, given the status of `default`.
    pub(crate) fn checks(&self, status: &NodeStatus) -> Vec<Check> {
        let mut checks = readiness::checks(status, &self.bounds_now(), Instant::now());
        if let Err(why) = deadlines::check_workers() {
            replace(&mut checks, failed("engine_read", why));
        }
        checks.push(damage::check(self.damage().as_ref(), status));
        checks.extend(early_tables::check(&self.early_tables.borrow(), |_| false));
        checks.extend(self.metrics.control().map(|control| Check {
            name: readiness::FAILOVER_ALARM,
            outcome: control.failover_alarm(),
        }));
        if let Some(databases) = self.metrics.databases()
            && let Some(outcome) = databases.readiness()
        {
            checks.push(Check {
                name: readiness::DATABASES_CHECK,
                outcome,
            });
            let summary = databases.summary();
            checks.push(Check {
                name: readiness::DATABASES_ALARM,
                outcome: summary.alarm(),
            });
            checks.extend(summary.shard.map(|shard| Check {
                name: readiness::SHARD_ALARM,
                outcome: shard.alarm(),
            }));
        }
        checks
    }

    /// The damage of `default`. The finding of an index check may name a row, and probes need no token.
    fn damage(&self) -> Option<Damage> {
        let mut damage = self.engine.damage()?;
        if damage.kind == Kind::Index && self.guards.desk.is_some() {
            "an index or a table has failed its check; the node's log names it"
                .clone_into(&mut damage.detail);
        }
        Some(damage)
    }

    /// The status as if there were no named databases.
    pub(crate) fn default_status(&self) -> NodeStatus {
        let mut status = self.status.borrow().clone();
        if let Some(engine) = self.engine.get() {
            let head = *engine.head().borrow();
            status.head = Position {
                seq: head.seq.get(),
                committed_ms: head.committed_ms,
            };
            if let Some(primary) = status
                .primary_head
                .as_mut()
                .filter(|it| it.seq < status.head.seq)
            {
                *primary = status.head;
            }
            status.log_floor = engine.floor().borrow().get();
            if let Some(why) = engine.lost_files() {
                replication_status::of_lost_files(&mut status, &why);
            }
        }
        status
    }

    /// The bounds of the checks, with free pages counted as free space: new data fills them before the file grows.
    pub(crate) fn bounds_now(&self) -> Bounds {
        let mut bounds = self.bounds;
        bounds.disk_free_min = bounds.disk_free_min.saturating_sub(self.reusable_bytes());
        bounds
    }

    fn reusable_bytes(&self) -> u64 {
        self.engine
            .get()
            .map_or(0, |engine| engine.last_usage().reusable_bytes)
    }

    /// Returns the body of `/status` for a named database.
    pub(crate) fn database_status(&self, database: &Database) -> Status {
        let checks = self.checks(&self.default_status());
        let all = self.metrics.databases();
        let body = all.map(|all| databases::status_body(all, database, &checks));
        Status {
            sync: self.metrics.mirrors().status_of(&database.label()),
            ..body.unwrap_or_default()
        }
    }

    /// Returns the body of `/status` for the node, given the status of `default`.
    pub(crate) fn status_body(&self, status: &NodeStatus, scope: &Scope) -> Status {
        let mut body = self.covered(status.clone()).body();
        let mut checks = self.checks(status);
        if let Some(check) = early_tables::check(&self.early_tables.borrow(), |it| scope.allows(it))
        {
            replace(&mut checks, check);
        }
        let (passing, failing): (Vec<_>, Vec<_>) = checks.into_iter().partition(Check::passes);
        body.ready = failing.is_empty();
        (body.failing, body.alarms) = (reasons(failing), reasons(passing));
        body.damage = self
            .damage()
            .map(|found| damage::body(&found, damage::advice(&found, status)));
        body.database = self
            .engine
            .get()
            .as_deref()
            .map(crate::compaction::database_status);
        (body.write_lock, body.blocker) = crate::activity::locks_in(None);
        body.sync = self.metrics.mirrors().status(|name| scope.allows(name));
        if let Some(all) = self.metrics.databases() {
            body.databases = Some(all.summary());
            databases::name_worst(all, status, scope, &mut body.replicas);
            databases::name_faulty(all, scope, &mut body.alarms);
        }
        let (engine, named) = (self.engine.get(), self.metrics.databases());
        let named = named.map(|it| &**it);
        outages::of_node((status, engine.as_deref()), named, scope, &mut body.alarms);
        quarantine::raise(&mut body);
        if let Some(node) = self.metrics.all_databases() {
            body.oldest_release = oldest_release::body(node, scope);
            body.protocol = Some(Protocols {
                own: Protocol::CURRENT.get(),
                lowest: node.parts().mount.options().members.lowest().get(),
            });
        }
        let warnings = self.guards.expiry_warnings().into_iter();
        body.warnings = warnings.map(|(name, it)| (name.to_owned(), it)).collect();
        body
    }
}

/// What one listener shows of it.
#[derive(Clone)]
struct View {
    health: Arc<Health>,
    /// Keys of rows that differ, too.
    tells_keys: bool,
}

impl View {
    /// The status of the request's database, or else the node's.
    fn status_for(&self, extensions: &Extensions) -> NodeStatus {
        match self.health.metrics.databases().zip(selected(extensions)) {
            Some((all, database)) => all.status_of(database.id),
            None => self.status(),
        }
    }

    fn scope(&self, extensions: &Extensions) -> Scope {
        match self.health.guards.desk {
            None => Scope::ALL,
            Some(_) => authentication::scope(extensions),
        }
    }

    fn name_worst(&self, extensions: &Extensions, replicas: &mut [Replica]) -> Vec<Verdict> {
        let all = self
            .health
            .metrics
            .databases()
            .filter(|_| selected(extensions).is_none());
        all.map_or_else(Vec::new, |all| {
            databases::name_worst(
                all,
                &self.default_status(),
                &self.scope(extensions),
                replicas,
            )
        })
    }

    fn status(&self) -> NodeStatus {
        self.health.covered(self.default_status())
    }

    fn default_status(&self) -> NodeStatus {
        let mut status = self.health.default_status();
        if !self.tells_keys {
            status.hide_keys();
        }
        status
    }

    fn checks(&self, query: &Query, extensions: &Extensions) -> Result<Vec<Check>, Rejection> {
        let status = self.default_status();
        let mut checks = self.health.checks(&status);
        let disk = checks.iter_mut().find(|check| check.name == "disk");
        if let (Some(Ok(detail)), mib @ 1..) = (
            disk.map(|check| &mut check.outcome),
            self.health.reusable_bytes() >> 20,
        ) {
            *detail += &format!(", and {mib} MiB in free pages");
        }
        // A warning fails no check: certificates that are valid for a day are always about to expire.
        for (name, warning) in self.health.guards.expiry_warnings() {
            let check = checks.iter_mut().find(|check| check.name == name);
            if let Some(Ok(detail)) = check.map(|check| &mut check.outcome) {
                *detail = format!("warning: {warning}");
            }
        }
        if query.has("service") {
            if readiness::excuse_absent_primary(&mut checks, &status, Instant::now())
                && let Some(all) = self.health.metrics.databases()
                && let Some(outcome) = all.readiness_when_heard()
            {
                let name = readiness::DATABASES_CHECK;
                replace(&mut checks, Check { name, outcome });
            }
            if let Some(why) = extensions.get().and_then(MemberDetails::unreached) {
                replace(&mut checks, failed("role", why));
            }
        }
        if let Some(bound) = query.lag_bound("maxlag")? {
            replace(&mut checks, readiness::lag_check(&self.status(), bound));
        }
        match query.one("role") {
            None | Some("read") => {}
            Some("write") if status.role == Role::Primary => {}
            Some("write") => {
                let role = status.role.as_str();
                replace(
                    &mut checks,
                    failed("role", format!("{role}, which does not accept writes")),
                );
            }
            Some(other) => return Err(bad_request(format!("role={other}: read or write"))),
        }
        for name in query.all("exclude") {
            if checks.iter().all(|check| check.name != name) {
                return Err(bad_request(format!(
                    "exclude={name}: the checks are {}",
                    names(&checks)
                )));
            }
        }
        checks.retain(|check| !query.all("exclude").any(|name| name == check.name));
        Ok(checks)
    }
}

/// The routes. They need no authentication, so they do not name rows when clients must authenticate.
pub fn router(health: Arc<Health>) -> Router {
    let view = View {
        tells_keys: health.guards.desk.is_none(),
        health,
    };
    Router::new()
        .mount("/livez", get(livez))
        .mount("/readyz", get(readyz))
        .mount("/readyz/{check}", get(readyz_one))
        .mount("/startupz", get(startupz))
        .mount("/primary", get(primary))
        .mount("/replica", get(replica))
        .mount("/lag", get(lag))
        .mount("/convergence", get(convergence))
        .mount("/status", get(status))
        .mount("/metrics", get(metrics))
        .with_state(view)
}

/// The paths that commands ask for, for the client listener: `tidegate status` works with
/// either address.
pub fn shared_routes(health: Arc<Health>) -> Router {
    let view = View {
        health,
        tells_keys: true,
    };
    Router::new()
        .mount("/readyz", get(readyz))
        .mount("/lag", get(lag))
        .mount("/convergence", get(convergence))
        .mount("/status", get(status))
        .with_state(view)
}

/// The routes under `/db/NAME/`. They do not open the database.
pub(crate) fn database_routes(health: Arc<Health>) -> Router {
    Router::new()
        .mount("/lag", get(lag))
        .mount("/convergence", get(convergence))
        .mount("/status", get(status))
        .mount("/metrics", get(metrics))
        .with_state(View {
            health,
            tells_keys: false,
        })
}

fn selected(extensions: &Extensions) -> Option<&Arc<Database>> {
    extensions.get()
}

type Shared = State<View>;
type Answer = Result<Response<Body>, Rejection>;

/// A request that makes no sense.
struct Rejection(StatusCode, String);

impl IntoResponse for Rejection {
    fn into_response(self) -> Response<Body> {
        text(self.0, self.1 + "\n")
    }
}

async fn livez(State(view): Shared, uri: Uri) -> Response<Body> {
    let check = Check {
        name: "storage",
        outcome: deadlines::check_workers()
            .and_then(|()| readiness::alive(&view.health.status.borrow(), Instant::now())),
    };
    answer(&[check], "livez", Query::of(&uri).has("verbose"))
}

async fn readyz(State(mut view): Shared, uri: Uri, extensions: Extensions) -> Answer {
    // Balancers ask it, on the clients' port too, and say not who they are.
    view.tells_keys &= view.health.guards.desk.is_none();
    let query = Query::of(&uri);
    let checks = view.checks(&query, &extensions)?;
    Ok(answer(&checks, "readyz", query.has("verbose")))
}

async fn readyz_one(
    State(view): Shared,
    Path(name): Path<String>,
    uri: Uri,
    extensions: Extensions,
) -> Answer {
    let checks = view.checks(&Query::of(&uri), &extensions)?;
    match checks.into_iter().find(|check| check.name == name) {
        // Asked for by name, an alarm is as good a reason as any.
        Some(check) => {
            let passed = check.outcome.is_ok();
            Ok(tell(&[check], "readyz", passed, true))
        }
        None => Err(Rejection(
            StatusCode::NOT_FOUND,
            format!(
                "no check {name}; there are {}",
                names(&view.health.checks(&view.default_status()))
            ),
        )),
    }
}

async fn startupz(State(view): Shared, uri: Uri) -> Response<Body> {
    let status = view.status();
    let outcome = match status.started {
        true => Ok("configuration, lock, recovery and listeners are ready".to_owned()),
        false => Err(status.detail),
    };
    let check = Check {
        name: "startup",
        outcome,
    };
    answer(&[check], "startupz", Query::of(&uri).has("verbose"))
}

async fn primary(State(view): Shared, uri: Uri, extensions: Extensions) -> Answer {
    role_answer(&view, &Query::of(&uri), Role::Primary, &extensions)
}

async fn replica(State(view): Shared, uri: Uri, extensions: Extensions) -> Answer {
    role_answer(&view, &Query::of(&uri), Role::Replica, &extensions)
}

fn role_answer(view: &View, query: &Query, role: Role, extensions: &Extensions) -> Answer {
    let mut checks = view.checks(query, extensions)?;
    let status = view.status();
    if status.role != role {
        replace(
            &mut checks,
            failed(
                "role",
                format!("{}, not {}", status.role.as_str(), role.as_str()),
            ),
        );
    }
    if let Some(bound) = query.lag_bound("lag")? {
        replace(&mut checks, readiness::lag_check(&status, bound));
    }
    Ok(answer(&checks, role.as_str(), query.has("verbose")))
}

async fn lag(State(view): Shared, uri: Uri, extensions: Extensions) -> Answer {
    let query = Query::of(&uri);
    let mut body = view.status_for(&extensions).lags();
    if let Some(node) = query.one("node") {
        body.replicas.retain(|replica| replica.node == node);
        if body.replicas.is_empty() {
            let known = format!("replica {node} is not known here");
            return Err(Rejection(StatusCode::NOT_FOUND, known));
        }
    }
    view.name_worst(&extensions, &mut body.replicas);
    let code = match query.lag_bound("max")? {
        Some(bound) if body.replicas.iter().any(|it| !bound.admits(&it.lag)) => {
            StatusCode::SERVICE_UNAVAILABLE
        }
        _ => StatusCode::OK,
    };
    Ok((code, Json(body)).into_response())
}

async fn convergence(State(view): Shared, extensions: Extensions) -> Response<Body> {
    let mut lags = view.status_for(&extensions).lags();
    let of_named = view.name_worst(&extensions, &mut lags.replicas);
    let verdict = lags
        .replicas
        .iter()
        .map(|replica| {
            replica
                .proof
                .as_ref()
                .map_or(Verdict::Inconclusive, |p| p.verdict)
        })
        .chain(of_named)
        .max_by_key(|verdict| match verdict {
            Verdict::Equal => 0,
            Verdict::Running => 1,
            Verdict::Inconclusive => 2,
            Verdict::Diverged => 3,
        });
    // A primary alone has nobody to differ from, and nothing was compared. Nor does it say anything what
    // is equal to rows that the next start will not find.
    let lost = view.health.engine.lost_files();
    let verdict = verdict.filter(|_| lost.is_none());
    let verdict = verdict.unwrap_or(Verdict::Inconclusive);
    let code = match verdict {
        Verdict::Equal => StatusCode::OK,
        Verdict::Running => StatusCode::ACCEPTED,
        Verdict::Inconclusive => StatusCode::FAILED_DEPENDENCY,
        Verdict::Diverged => StatusCode::CONFLICT,
    };
    let proof = |it: Replica| ReplicaProof {
        node: it.node,
        proof: it.proof,
        databases: it.databases,
    };
    let body = Convergence {
        cluster_id: lags.cluster_id,
        epoch: lags.epoch,
        verdict,
        replicas: lags.replicas.into_iter().map(proof).collect(),
    };
    (code, Json(body)).into_response()
}

async fn status(
    State(view): Shared,
    versions: Option<Extension<PeerVersions>>,
    members: Option<Extension<MemberDetails>>,
    uri: Uri,
    extensions: Extensions,
) -> Json<StatusWithShards> {
    let scope = view.scope(&extensions);
    let mut status = match selected(&extensions) {
        Some(database) => view.health.database_status(database),
        None => view.health.status_body(&view.default_status(), &scope),
    };
    let shards = match view.health.metrics.databases() {
        Some(all) if status.shard().is_some() && Query::of(&uri).has("shards") => {
            Some(all.shards().await)
        }
        _ => None,
    };
    if selected(&extensions).is_none() {
        view.health.add_setup(&uri, &scope, &mut status).await;
    }
    if let Some(Extension(versions)) = versions {
        versions.add_to(&mut status.peers);
    }
    if let Some(Extension(members)) = members {
        members.add_to(&mut status);
    }
    Json(StatusWithShards { status, shards })
}

/// What is wrong, by check.
fn reasons(checks: Vec<Check>) -> BTreeMap<String, String> {
    let wrong = checks
        .into_iter()
        .filter_map(|check| Some((check.name.to_owned(), check.outcome.err()?)));
    wrong.collect()
}

async fn metrics(State(view): Shared, uri: Uri, extensions: Extensions) -> Response<Body> {
    let (health, query) = (&view.health, Query::of(&uri));
    let one = |status, slot: &EngineSlot| {
        Metrics::of_database(status, slot.get().map(|engine| Figures::of(&engine)))
    };
    let body = match (
        health.metrics.databases(),
        selected(&extensions),
        query.one("database"),
    ) {
        (None, ..) | (_, None, None) => health.metrics.encode(health),
        (Some(all), Some(database), None) => {
            one(all.status_of(database.id), &database.frontend.engine)
        }
        (_, database, _) if database.is_some() || query.all("database").count() > 1 => {
            return bad_request("select only one database".to_owned()).into_response();
        }
        (Some(all), _, Some(name)) if all.is_default(name) => {
            one(health.default_status(), &health.engine)
        }
        _ if !view.tells_keys => {
            let why = "this needs a token: ask for /db/NAME/metrics on the client listener\n";
            return text(StatusCode::FORBIDDEN, why.to_owned());
        }
        (Some(all), _, Some(name)) => match async { all.find(&Name::parse(name)?).await }.await {
            Ok(database) => one(all.status_of(database.id), &database.frontend.engine),
            Err(error) => return error_reply(&error),
        },
    };
    let mut response = text(StatusCode::OK, body);
    response.headers_mut().insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/openmetrics-text; version=1.0.0; charset=utf-8"),
    );
    response
}

fn answer(checks: &[Check], endpoint: &str, verbose: bool) -> Response<Body> {
    let passed = checks.iter().all(Check::passes);
    tell(checks, endpoint, passed, verbose)
}

fn tell(checks: &[Check], endpoint: &str, passed: bool, verbose: bool) -> Response<Body> {
    // A failing probe always says why: nobody should have to ask twice.
    let body = match passed && !verbose {
        true => "ok\n".to_owned(),
        false => readiness::verbose(checks, endpoint, passed),
    };
    if passed {
        return text(StatusCode::OK, body);
    }
    let mut response = text(StatusCode::SERVICE_UNAVAILABLE, body);
    let soon = HeaderValue::from_static("1");
    response.headers_mut().insert(header::RETRY_AFTER, soon);
    response
}

fn text(status: StatusCode, body: String) -> Response<Body> {
    (status, body).into_response()
}

fn names(checks: &[Check]) -> String {
    Vec::from_iter(checks.iter().map(|check| check.name)).join(", ")
}

fn replace(checks: &mut [Check], with: Check) {
    if let Some(check) = checks.iter_mut().find(|check| check.name == with.name) {
        *check = with;
    }
}

fn failed(name: &'static str, reason: String) -> Check {
    Check {
        name,
        outcome: Err(reason),
    }
}

fn bad_request(message: String) -> Rejection {
    Rejection(StatusCode::BAD_REQUEST, message)
}

impl Query {
    fn lag_bound(&self, name: &str) -> Result<Option<LagBound>, Rejection> {
        let Some(text) = self.one(name) else {
            return Ok(None);
        };
        match LagBound::parse(text) {
            Some(bound) => Ok(Some(bound)),
            None => Err(bad_request(format!(
                "{name}={text}: write it like 5s, 500changes or 16MB"
            ))),
        }
    }
}
