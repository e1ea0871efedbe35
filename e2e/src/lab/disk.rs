//! A small disk that can be full, or lose power.

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use super::tool::tool;
use crate::paths::text;

/// Name of the file that fills it.
pub(super) const BALLAST: &str = "ballast";
/// Neither ordered data nor a timer makes up for a missing sync.
const EXT4: &str = "loop,data=writeback,noauto_da_alloc,noinit_itable,commit=600";

/// A file system in memory, of a fixed size.
pub struct Disk {
    pub(super) path: PathBuf,
    /// The file that has what was synced, if the disk has a cache.
    image: Option<PathBuf>,
}

impl Disk {
    /// Mounts one at `path`, which is made.
    pub fn mount(path: &Path, mebibytes: u32) -> Result<Self> {
        std::fs::create_dir_all(path)?;
        let size = format!("size={mebibytes}m,mode=0700");
        tool(
            "mount",
            &["-t", "tmpfs", "-o", &size, "tmpfs", text(path)?],
            "",
        )?;
        Ok(Self {
            path: path.to_owned(),
            image: None,
        })
    }

    /// Mounts one that has a cache to lose: ext4 on a loop device. Only root can do that.
    pub fn mount_with_cache(path: &Path, mebibytes: u32) -> Result<Self> {
        Self::mount(&path.with_extension("device"), 2 * mebibytes)?;
        Self::mount_on_file(path, mebibytes)
    }

    /// The same with its image beside `path`, because the pages of a tmpfs would count as a cgroup's memory.
    pub(crate) fn mount_on_file(path: &Path, mebibytes: u32) -> Result<Self> {
        let device = path.with_extension("device");
        std::fs::create_dir_all(&device)?;
        let (image, size) = (device.join("image"), format!("{mebibytes}M"));
        let format = ["-q", "-b4096", "-m0", "-Jsize=4", text(&image)?, &size];
        tool("mkfs.ext4", &format, "")?;
        std::fs::create_dir_all(path)?;
        tool("mount", &["-o", EXT4, text(&image)?, text(path)?], "")?;
        Ok(Self {
            path: path.to_owned(),
            image: Some(image),
        })
    }

    /// Loses what was not synced, except in the `written` files, which the kernel happened to write back. Nobody may have a
    /// file open. The result is false for a disk without a cache.
    pub fn cut_power(&self, written: &[PathBuf]) -> Result<bool> {
        let Some(image) = &self.image else {
            return Ok(false);
        };
        for file in written.iter().flat_map(|it| File::open(self.path.join(it))) {
            file.sync_all()?;
        }
        let (copy, mut copied) = (image.with_extension("cut"), None);
        // A copy during which the kernel wrote is no state that the disk ever had.
        while copied != Some(image.metadata()?.modified()?) {
            copied = Some(image.metadata()?.modified()?);
            tool("cp", &["--sparse=always", text(image)?, text(&copy)?], "")?;
        }
        tool("umount", &[text(&self.path)?], "")?;
        std::fs::rename(copy, image)?;
        tool("mount", &["-o", EXT4, text(image)?, text(&self.path)?], "").map(|_| true)
    }

    /// Takes all the space that is left.
    pub fn fill(&self) -> Result<()> {
        let mut ballast = self.ballast()?;
        for size in [1 << 20, 4 << 10] {
            let piece = vec![0; size];
            loop {
                match ballast.write_all(&piece) {
                    Ok(()) => {}
                    Err(error) if error.kind() == ErrorKind::StorageFull => break,
                    Err(error) => bail!("filling {}: {error}", self.path.display()),
                }
            }
        }
        Ok(())
    }

    /// Takes all but so many bytes of it.
    pub fn fill_but(&self, bytes: u64) -> Result<()> {
        self.fill()?;
        let ballast = self.ballast()?;
        Ok(ballast.set_len(ballast.metadata()?.len().saturating_sub(bytes))?)
    }

    /// Removes everything, as if it had been replaced by a new one.
    pub fn wipe(&self) -> Result<()> {
        for entry in std::fs::read_dir(&self.path)? {
            let path = entry?.path();
            match path.is_dir() {
                true => std::fs::remove_dir_all(path)?,
                false if path.ends_with(BALLAST) => {}
                false => std::fs::remove_file(path)?,
            }
        }
        Ok(())
    }

    /// Gives the space back.
    pub fn free(&self) -> Result<()> {
        Ok(std::fs::remove_file(self.path.join(BALLAST))?)
    }

    /// Forbids or allows writing. Nobody may have a file open for writing.
    pub fn set_read_only(&self, read_only: bool) -> Result<()> {
        let mode = if read_only {
            "remount,ro"
        } else {
            "remount,rw"
        };
        tool("mount", &["-o", mode, text(&self.path)?], "").map(drop)
    }

    fn ballast(&self) -> Result<File> {
        let path = self.path.join(BALLAST);
        let file = OpenOptions::new().create(true).append(true).open(path);
        file.context("opening the ballast")
    }
}
