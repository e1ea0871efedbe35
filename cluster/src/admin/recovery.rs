//! `POST /admin/v1/recover`: recovers a managed cluster from a lost quorum.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use tidegate_backup::clock::utc;
use tidegate_backup::folder::Folder;
use tidegate_backup::{Error, catch_up, destination};
use tidegate_control::control::recovery::Archived;
use tidegate_control::orders::Outcome;
use tidegate_node::bodies::admin::Recovery;
use tidegate_node::config::BackupConfig;

use super::{Admin, read_body, told};

/// Takes `{"accept_loss": false, "dry_run": false}`. 200 when the survivors have begun to start again; 409 if it is
/// refused and nothing was changed; 503 if only some have begun, and it should be repeated.
pub(super) async fn recover(State(admin): State<Arc<Admin>>, body: String) -> Response {
    let order: Recovery = match read_body(&body) {
        Ok(order) => order,
        Err(bad) => return *bad,
    };
    let Some(control) = &admin.control else {
        let why = "this node belongs to a static cluster (cluster.mode), which has no quorum: use `tidegate promote`";
        return told(StatusCode::CONFLICT, why);
    };
    let cluster = admin.status.borrow().cluster_id.clone();
    if cluster.is_empty() {
        let why = "this node is a witness, is empty, or is still opening its database: send the command to a survivor that does. If \
                   there is none, replace the cluster from the archive with `tidegate restore`";
        return told(StatusCode::CONFLICT, why);
    }
    let (archived, epoch) = match admin.backup.clone() {
        None => (Archived::Nothing, 0),
        Some(backup) => {
            let looked = tokio::task::spawn_blocking(move || look(&backup, &cluster)).await;
            let looked = looked.unwrap_or_else(|error| Err(Error::Failed(error.to_string())));
            looked.unwrap_or_else(|why| (Archived::Unreadable(why.to_string()), 0))
        }
    };
    let (outcome, plan) = control
        .recover(archived, epoch, order.accept_loss, order.dry_run)
        .await;

    let code = match outcome {
        Outcome::Done => StatusCode::OK,
        Outcome::Refused => StatusCode::CONFLICT,
        Outcome::Failed => StatusCode::SERVICE_UNAVAILABLE,
    };
    (code, Json(plan)).into_response()
}

/// The archive's latest state, and the latest epoch that it names.
fn look(backup: &BackupConfig, cluster: &str) -> Result<(Archived, u64), Error> {
    let folder = Folder::new(&destination::connect(&backup.to, &backup.access)?, cluster);
    let reach = catch_up::reach(&folder)?;
    let (epoch, end) = reach.end;
    let archived = Archived::Until {
        reach: (epoch, end.position),
        time: format!("{} UTC", utc(end.committed_ms)),
    };
    Ok((archived, reach.epoch))
}
