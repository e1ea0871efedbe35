//! The released versions: their binaries, and data that those binaries wrote.
//!
//! `TIDEGATE_TEST_RELEASED`, else `../shared/released` from the project, has a directory for each commit with
//! `tidegate.xz`, and perhaps a larger `data.tar.xz` than the project's own in `e2e/released`.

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
/// Every release, the oldest first.
pub const ALL: [&str; 5] = [FIRST, SECOND, THIRD, FOURTH, FIFTH];

const VARIABLE: &str = "TIDEGATE_TEST_RELEASED";

/// One released version.
pub struct Release {
    /// One of [`ALL`].
    pub commit: &'static str,
    /// Its daemon, for [`crate::NodeOptions::program`].
    pub program: PathBuf,
}

impl Release {
    /// The release of this commit. Without its files the test is listed as skipped.
    pub fn find(commit: &'static str) -> Result<Option<Self>> {
        let Some(folder) = beside_project(VARIABLE, "released", commit) else {
            return Ok(None);
        };
        let program =
            std::env::current_exe()?.with_file_name(format!("tidegate-released-{commit}"));
        if !program.exists() {
            unpack_program(&folder.join("tidegate.xz"), &program)?;
        }
        Ok(Some(Self { commit, program }))
    }

    /// All of them, oldest first.
    pub fn all() -> Result<Vec<Self>> {
        Self::of(&ALL)
    }

    /// Those of these commits. A missing one is left out, and the test listed as skipped.
    pub fn of(commits: &[&'static str]) -> Result<Vec<Self>> {
        let found = commits.iter().map(|commit| Self::find(commit));
        found.filter_map(Result::transpose).collect()
    }

    /// The version that its nodes report.
    pub fn version(&self) -> &'static str {
        match self.commit {
            FIRST | SECOND => "0.1.0",
            THIRD => "0.2.0",
            FOURTH => "0.3.0",
            _ => "0.4.0",
        }
    }

    /// Unpacks the largest archive of files that it wrote.
    pub fn unpack_data(&self, dir: &Path) -> Result<()> {
        let largest = Stored::of(&[self.commit]).pop();
        largest
            .context("each release has an archive")?
            .unpack_into(dir)
    }
}

/// An archive of data directories, backups and other files that a release wrote.
#[derive(Debug)]
#[non_exhaustive]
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

    /// The project's own archives of these releases, and those that lie beside their binaries.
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
        let dir = crate::scratch()?;
        self.unpack_into(dir.path())?;
        Ok(dir)
    }

    fn unpack_into(&self, dir: &Path) -> Result<()> {
        println!("unpacking {}", self.archive.display());
        let mut tar = Command::new("tar");
        tar.args(["--extract", "--no-same-owner", "--file"]);
        tar.arg(&self.archive).arg("--directory").arg(dir);
        let status = tar.status().context("running tar")?;
        ensure!(status.success(), "tar: {status}");
        Ok(())
    }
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
