//! Notices that another process has restored this node's archive at its start while this one still runs.
//!
//! The next start continues that one's cluster, and so lacks whatever this node commits from then on.

use std::convert::Infallible;
use std::time::Duration;

use tidegate_engine::snapshot::restored::JUMP;
use tidegate_node::status::StatusReceiver;
use tokio::sync::watch;

use super::copy::off_thread;
use super::destination::{self, Access};
use super::folder::{BASES, Folder};
use super::notes;
use crate::Error;

/// Looks once in each interval of the archive, and raises `alarm`.
pub(super) async fn watch(
    place: (String, Access),
    every: Duration,
    status: StatusReceiver,
    alarm: watch::Sender<Option<String>>,
) -> Infallible {
    loop {
        tokio::time::sleep(every).await;
        let ((to, access), cluster) = (place.clone(), status.borrow().cluster_id.clone());
        if cluster.is_empty() || alarm.borrow().is_some() {
            continue;
        }
        let look = move || successor(&Folder::new(&destination::connect(&to, &access)?, &cluster));
        // The archiver reports a destination that cannot be read.
        if let Ok(Some(why)) = off_thread(look).await {
            tracing::error!("{why}");
            alarm.send_replace(Some(why));
        }
    }
}

/// What has become of the commits of a cluster after the position that was restored.
pub(super) fn left_behind(cluster: &str, position: u64) -> String {
    format!(
        "another process has restored cluster {cluster} at position {position}, and its later commits are not \
         carried over"
    )
}

fn successor(folder: &Folder) -> Result<Option<String>, Error> {
    let Some(position) = notes::restored_at(folder)? else {
        return Ok(None);
    };
    // One that ended before its first base backup is passed over by the next start.
    for other in Folder::find_all(folder.site())? {
        let is_own = other.cluster() == folder.cluster();
        if !is_own
            && other
                .list_bases(BASES)?
                .iter()
                .any(|mark| mark.at.get() >= position + JUMP)
        {
            let what = left_behind(folder.cluster(), position);
            return Ok(Some(format!("archive_superseded: {what}. Stop this node")));
        }
    }
    Ok(None)
}
