//! What `tidegate doctor` must know of the archive itself. The status does not tell a verified archive from a young one.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tidegate_node::threads;
use tokio::sync::{Mutex, oneshot};

use crate::backup::destination::{self, directory};
use crate::backup::folder::{EXAMS, Folder};
use crate::config::BackupConfig;

/// The facts count as unknown after this time, which is shorter than the patience of the dashboard's relay.
const READ_MAX: Duration = Duration::from_secs(3);
/// A reading is reused for so long, because the health listener asks for no token.
const REUSE_MAX: Duration = Duration::from_secs(2);

/// The reading thread holds the lock, so a destination that hangs occupies only one thread.
static LAST: Mutex<Option<Reading>> = Mutex::const_new(None);

struct Reading {
    cluster: String,
    at: Instant,
    facts: Option<Value>,
}

/// Returns `None` if the archive cannot be read in time.
pub(super) async fn facts(
    backup: &BackupConfig,
    data_dir: &Path,
    cluster: String,
) -> Option<Value> {
    let (backup, data_dir) = (backup.clone(), data_dir.to_owned());
    let reading = async move {
        let mut last = LAST.lock().await;
        if let Some(known) = &*last
            && known.cluster == cluster
            && known.at.elapsed() < REUSE_MAX
        {
            return known.facts.clone();
        }
        let (sender, receiver) = oneshot::channel::<Option<Value>>();
        threads::spawn(move || {
            let facts = read(&backup, &data_dir, &cluster);
            sender.send(facts.clone()).ok();
            let at = Instant::now();
            *last = Some(Reading { cluster, at, facts });
        })
        .ok()?;
        receiver.await.ok()?
    };
    tokio::time::timeout(READ_MAX, reading).await.ok()?
}

fn read(backup: &BackupConfig, data_dir: &Path, cluster: &str) -> Option<Value> {
    let destination = destination::connect(&backup.to, &backup.access).ok()?;
    let exams = Folder::new(&destination, cluster).below(EXAMS);
    let times = destination.names(&exams).ok()?;
    let verified_ms = times.iter().filter_map(|it| it.parse::<i64>().ok()).max();
    let device = data_dir.metadata().ok()?.dev();
    let shares_volume = std::fs::metadata(directory(&backup.to)).is_ok_and(|it| it.dev() == device);
    Some(json!({"verified_ms": verified_ms, "shares_volume": shares_volume}))
}
