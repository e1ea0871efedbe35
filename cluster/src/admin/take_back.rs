//! `POST /admin/v1/take-back-archive`: sets a rival history aside, so that the archives follow this cluster again.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{Extensions, Response, StatusCode};
use axum::response::IntoResponse;
use tidegate_backup::copy::off_thread;
use tidegate_backup::folder::Folder;
use tidegate_backup::take_back::{Claim, Taken};
use tidegate_backup::{Error, destination};
use tidegate_databases::{Databases, Name};
use tidegate_node::bodies::admin::TakenBack;
use tidegate_node::status::{Role, State as NodeState};

use super::{Admin, told};

pub(super) async fn take_back(
    State(admin): State<Arc<Admin>>,
    extensions: Extensions,
) -> Response<Body> {
    let (Some(config), Some(databases)) = (&admin.backup, extensions.get::<Arc<Databases>>())
    else {
        let why = "this node has no archive: set backup.to";
        return told(StatusCode::CONFLICT, why);
    };
    let status = admin.status.borrow().clone();
    if status.role != Role::Primary || status.state != NodeState::Ready {
        let other = status.primary.filter(|it| *it != status.node);
        let advice = other.map_or_else(
            || "see `tidegate status`".to_owned(),
            |it| format!("ask {it}"),
        );
        return told(
            StatusCode::CONFLICT,
            format!("only a primary that is ready takes the archive back: {advice}"),
        );
    }
    let (place, slot) = (config.clone(), admin.engine.clone());
    let claim = off_thread(move || {
        let site = destination::connect(&place.to, &place.access)?;
        Claim::of(Folder::new(&site, &status.cluster_id), &slot)
    });
    let taken = async {
        if databases.is_enabled() {
            databases
                .refresh()
                .await
                .map_err(|it| Error::Unavailable(it.message))?;
        }
        databases.take_back_archives(config, claim.await?).await
    };
    match taken.await {
        Ok(taken) => Json(report(taken, databases.shard())).into_response(),
        Err(Error::Unavailable(why)) => told(
            StatusCode::SERVICE_UNAVAILABLE,
            format!("{why}; run the command again"),
        ),
        Err(error) => told(StatusCode::CONFLICT, error.to_string()),
    }
}

fn report(taken: Option<Taken>, shard: Option<Name>) -> TakenBack {
    let Some(taken) = taken else {
        let message =
            "there is nothing to take back: the archive holds no other history".to_owned();
        return TakenBack {
            message,
            ..TakenBack::default()
        };
    };
    let shard = shard.map(|it| format!(" --shard {it}")).unwrap_or_default();
    let message = format!(
        "the archive is taken back, and catches up now. The discarded history is kept until you delete it. To restore it, add --data-dir to:\n  \
         tidegate restore {} --at @{}{shard}",
        taken.place,
        taken.committed_ms.div_euclid(1000)
    );
    TakenBack {
        message,
        archives: taken.archives,
        discarded: Some(taken.place),
        discarded_ms: Some(taken.committed_ms),
    }
}
