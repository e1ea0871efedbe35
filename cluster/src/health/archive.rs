//! What `tidegate doctor` must know of the archive itself. The status does not tell a verified archive from a young one.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use tidegate_backup::destination::{self, directory};
use tidegate_backup::folder::{EXAMS, Folder};
use tidegate_node::bodies::setup::Archive;
use tidegate_node::config::BackupConfig;

use super::reading::Reading;

static FACTS: Reading<Archive> = Reading::new();
/// This is read apart, so that its requests cannot make the other facts late.
static VERSIONING: Reading<bool> = Reading::new();

/// Returns `None` if the archive cannot be read in time.
pub(super) async fn facts(
    backup: &BackupConfig,
    data_dir: &Path,
    cluster: String,
) -> Option<Archive> {
    let (backup, data_dir) = (backup.clone(), data_dir.to_owned());
    let id = cluster.clone();
    FACTS
        .get(cluster, move || read(&backup, &data_dir, &id))
        .await
}

/// Returns `None` if the archive cannot be read in time.
pub(super) async fn is_versioned(backup: &BackupConfig, cluster: String) -> Option<bool> {
    let (backup, id) = (backup.clone(), cluster.clone());
    VERSIONING
        .get(cluster, move || read_versioning(&backup, &id))
        .await
}

fn read_versioning(backup: &BackupConfig, cluster: &str) -> Option<bool> {
    let destination = destination::connect(&backup.to, &backup.access).ok()?;
    let folder = Folder::new(&destination, cluster);
    folder.is_versioned().ok()
}

fn read(backup: &BackupConfig, data_dir: &Path, cluster: &str) -> Option<Archive> {
    let destination = destination::connect(&backup.to, &backup.access).ok()?;
    let exams = Folder::new(&destination, cluster).below(EXAMS);
    let times = destination.names(&exams).ok()?;
    let verified_ms = times.iter().filter_map(|it| it.parse::<i64>().ok()).max();
    let device = data_dir.metadata().ok()?.dev();
    let shares_volume = std::fs::metadata(directory(&backup.to)).is_ok_and(|it| it.dev() == device);
    Some(Archive {
        verified_ms,
        shares_volume,
    })
}
