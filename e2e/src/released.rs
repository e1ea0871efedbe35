//! The released versions: their binaries, and data that those binaries wrote.
//!
//! `TIDEGATE_TEST_RELEASED`, else `../shared/released` from the project, has a directory for each commit with
//! `tidegate.xz` and `data.tar.xz`.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use tempfile::NamedTempFile;

use crate::data::beside_project;

/// The first release: data format 1, no TLS, no backups, no MySQL listener.
pub const FIRST: &str = "19a7c31";
/// The second release: backup format 2, MySQL tables, token and certificate files.
pub const SECOND: &str = "fcfe799";
/// Release 0.2.0: MySQL tables version 2, search and vector indexes, more kinds of tables, changed memberships.
pub const THIRD: &str = "7e62d81";

/// One released version.
pub struct Release {
    /// [`FIRST`], [`SECOND`] or [`THIRD`].
    pub commit: &'static str,
    /// Its daemon, for [`crate::NodeOptions::program`].
    pub program: PathBuf,
    folder: PathBuf,
}

impl Release {
    /// The release of this commit. Without its files the test is listed as skipped.
    pub fn find(commit: &'static str) -> Result<Option<Self>> {
        let Some(folder) = beside_project("TIDEGATE_TEST_RELEASED", "released", commit) else {
            return Ok(None);
        };
        let program =
            std::env::current_exe()?.with_file_name(format!("tidegate-released-{commit}"));
        if !program.exists() {
            unpack_program(&folder.join("tidegate.xz"), &program)?;
        }
        Ok(Some(Self {
            commit,
            program,
            folder,
        }))
    }

    /// All of them, oldest first.
    pub fn all() -> Result<Vec<Self>> {
        Self::of(&[FIRST, SECOND, THIRD])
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
            _ => "0.2.0",
        }
    }

    /// Unpacks the data directories, backups and other files that it wrote.
    pub fn unpack_data(&self, dir: &Path) -> Result<()> {
        let mut tar = Command::new("tar");
        tar.args(["--extract", "--no-same-owner", "--file"]);
        tar.arg(self.folder.join("data.tar.xz"));
        let status = tar.current_dir(dir).status().context("running tar")?;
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
