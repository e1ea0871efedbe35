//! The daemon of the previous release, and data that each release wrote.
//!
//! `TIDEGATE_TEST_RELEASED`, else `../shared/released` from the project, has a directory for each commit, perhaps with a
//! larger `data.tar.xz` than the project's own in `e2e/released`. That of the previous release also has `tidegate.xz`.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use tempfile::{NamedTempFile, TempDir};

use crate::data::{beside_project, outside};

/// The first release: data format 1, no TLS, no backups, no MySQL listener.
pub const FIRST: &str = "19a7c31";
/// The second release: backup format 2, MySQL tables, token and certificate files.
pub const SECOND: &str = "fcfe799";
/// Release 0.2.0: MySQL tables version 2, search and vector indexes, more kinds of tables, changed memberships.
pub const THIRD: &str = "7e62d81";
/// Release 0.3.0: named databases with their catalog and archives, shards, mirrors, the newer log records.
pub const FOURTH: &str = "9c83ae1";
/// Release 0.4.0: stored programs, checksums of pages, and the tokens, usage and migrations of customers.
pub const FIFTH: &str = "8d0c20c";
/// Release 0.5.0: the voters' floor, settings of a database, and strings in double quotes by default.
pub const SIXTH: &str = "5aa5f91";
/// Every release, the oldest first.
pub const ALL: [&str; 6] = [FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH];
/// Only this release works beside today's daemon.
pub const PREVIOUS: &str = SIXTH;

const VARIABLE: &str = "TIDEGATE_TEST_RELEASED";

/// The previous release.
pub struct Release {
    /// Its daemon, for [`crate::NodeOptions::program`].
    pub program: PathBuf,
}

impl Release {
    /// Its nodes report this version.
    pub const VERSION: &str = "0.5.0";

    /// Finds its daemon. Without that the test is listed as skipped.
    pub fn previous() -> Result<Option<Self>> {
        let Some(folder) = beside_project(VARIABLE, "released", PREVIOUS) else {
            return Ok(None);
        };
        let program =
            std::env::current_exe()?.with_file_name(format!("tidegate-released-{PREVIOUS}"));
        if !program.exists() {
            unpack_program(&folder.join("tidegate.xz"), &program)?;
        }
        Ok(Some(Self { program }))
    }
}

/// Unpacks one case of `e2e/released/cases`. The directory has its data directory `n1`, and its other files.
pub fn unpack_case(name: &str) -> Result<TempDir> {
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("released/cases/data.tar.xz");
    extract(&archive, &["--strip-components=1", name])
}

/// An archive of data directories, backups and other files that a release wrote.
#[derive(Debug)]
pub struct Stored {
    /// One of [`ALL`].
    pub commit: &'static str,
    archive: PathBuf,
}

impl Stored {
    /// The project's own archive of this release.
    pub fn own(commit: &'static str) -> Self {
        let archive =
            Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("released/{commit}.tar.xz"));
        Self { commit, archive }
    }

    /// The project's own archives of these releases, and the larger ones outside it.
    pub fn of(commits: &[&'static str]) -> Vec<Self> {
        let mut all = Vec::new();
        for &commit in commits {
            let archive = outside(VARIABLE, "released")
                .join(commit)
                .join("data.tar.xz");
            all.push(Self::own(commit));
            all.extend(archive.exists().then_some(Self { commit, archive }));
        }
        all
    }

    /// Unpacks the archive into a directory of its own.
    pub fn unpack(&self) -> Result<TempDir> {
        extract(&self.archive, &[])
    }
}

fn extract(archive: &Path, more: &[&str]) -> Result<TempDir> {
    println!("unpacking {}", archive.display());
    let dir = crate::scratch()?;
    let mut tar = Command::new("tar");
    tar.args(["--extract", "--no-same-owner", "--file"]);
    tar.arg(archive).arg("--directory").arg(dir.path());
    let status = tar.args(more).status().context("running tar")?;
    ensure!(status.success(), "tar: {status}");
    Ok(dir)
}

/// Several tests may do this at once, so the file appears whole or not at all.
fn unpack_program(packed: &Path, program: &Path) -> Result<()> {
    let dir = program.parent().context("the test is in a directory")?;
    let (file, new) = NamedTempFile::new_in(dir)?.into_parts();
    file.set_permissions(Permissions::from_mode(0o755))?;
    let status = Command::new("xz")
        .args(["--decompress", "--stdout"])
        .arg(packed)
        .stdout(file)
        .status()
        .context("running xz")?;
    ensure!(status.success(), "xz {}: {status}", packed.display());
    Ok(new.persist(program)?)
}
