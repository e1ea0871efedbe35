//! The routes that check and repair named databases: `POST` starts, and `GET …/converge?id=` follows.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Extension, Json, Router};
use tidegate_databases::ledger::{self, Fault};
use tidegate_databases::{Database, Databases, Id};
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_front::error_reply;
use tidegate_front::routes::Mount;
use tidegate_node::bodies::checks::{CheckStarted, Finding, Findings};
use tidegate_node::status::Verdict;

use crate::admin::converge::verdicts_of;
use crate::repairs::{self, Repairs, Scope, Target};

type Shared = State<Arc<Databases>>;
type Selected = Option<Extension<Arc<Database>>>;

/// The routes for all named databases.
pub(super) fn router(databases: Arc<Databases>) -> Router {
    Router::new()
        .mount("/admin/v1/databases/converge", post(start).get(follow))
        .mount("/admin/v1/databases/repair", post(start))
        .with_state(databases)
}

/// Those for the database in a request's extensions.
pub(super) fn of_one(repairs: Repairs) -> Router {
    Router::new()
        .mount("/admin/v1/converge", post(start).get(follow))
        .mount("/admin/v1/repair", post(start))
        .with_state(repairs.databases.clone())
        .layer(Extension(repairs.clone()))
        .merge(repairs::router(repairs))
}

async fn start(
    Extension(repairs): Extension<Repairs>,
    selected: Selected,
    uri: Uri,
    body: Bytes,
) -> Response {
    if !matches!(body.trim_ascii(), b"" | b"{}") || uri.query().is_some_and(|it| !it.is_empty()) {
        let why = "this call takes no arguments: select one database with /db/NAME/";
        return error_reply(&WireError::new(ErrorCode::Malformed, why));
    }
    let (only, is_repair) = (selected.map(|it| it.id), uri.path().ends_with("/repair"));
    let databases = repairs.databases.clone();
    let begin = move |kept| match databases.inspect(only, is_repair) {
        Ok(id) => {
            let started = CheckStarted {
                id: Some(id),
                kept,
                ..CheckStarted::default()
            };
            (StatusCode::ACCEPTED, Json(started)).into_response()
        }
        Err(error) => error_reply(&error),
    };
    if !is_repair {
        return begin(None);
    }
    let scope = only.map_or(Scope::Named, |id| Scope::One(Target::Named(id)));
    repairs
        .with_consent(scope, move |kept| begin(Some(kept)))
        .await
}

async fn follow(State(databases): Shared, selected: Selected, uri: Uri) -> Response {
    let only = selected.map(|it| it.id);
    verdicts_of(&uri, |id| findings(&databases, id, only))
}

/// Returns what a check has found so far, if it is known here.
pub(crate) fn findings(databases: &Databases, id: u64, only: Option<Id>) -> Option<Findings> {
    let findings = databases.findings(id, only)?;
    let nodes = findings
        .iter()
        .flat_map(|(node, it)| verdicts(databases, id, only, node, it));
    Some(Findings {
        ended: findings.iter().all(|(_, it)| it.has_ended),
        nodes: nodes.collect(),
    })
}

/// One for each database with a fault, and one for the others.
fn verdicts(
    databases: &Databases,
    check: u64,
    only: Option<Id>,
    node: &str,
    finding: &ledger::Finding,
) -> Vec<Finding> {
    let differing = databases.differing_tables(check, node);
    let of_fault = |(id, fault): &(Id, Fault)| {
        let label = databases.label(*id);
        let repair = (!matches!(fault, Fault::Missing(_)))
            .then(|| format!("copies {label} from the primary"));
        let verdict = if matches!(fault, Fault::Diverged(_)) {
            Verdict::Diverged
        } else {
            Verdict::Inconclusive
        };
        Finding {
            database: Some(label),
            verdict,
            differing: Some(differing.clone()),
            repair: Some(repair),
            ..Finding::inconclusive(node, fault.detail())
        }
    };
    let mut all: Vec<Finding> = finding.faults.iter().map(of_fault).collect();
    let ledger::Finding { equal, others, .. } = finding;
    let (verdict, detail) = match &finding.problem {
        _ if only.is_some() && !all.is_empty() => return all,
        Some(problem) => (Verdict::Inconclusive, problem.clone()),
        None if !finding.has_ended || *others > all.len() => (
            Verdict::Inconclusive,
            format!("{equal} equal, {others} not proven equal"),
        ),
        None if only.is_some() => (Verdict::Equal, "all rows are equal".to_owned()),
        None => (
            Verdict::Equal,
            format!("named databases found equal: {equal}"),
        ),
    };
    let label = only.map_or_else(|| "*".to_owned(), |id| databases.label(id));
    all.push(Finding {
        node: node.to_owned(),
        database: Some(label),
        verdict,
        detail,
        ..Finding::default()
    });
    all
}
