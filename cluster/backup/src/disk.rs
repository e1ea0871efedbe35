//! A folder. Everything is made ready under another name, and then created under its own by one step that fails when
//! another node was faster.

use std::fs::{self, File, OpenOptions};
use std::io::{ErrorKind, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use super::destination::{Objects, Part, fresh};

/// Behind the name of what is not ready yet.
const NEW: &str = ".new-";

/// See the module's head.
#[derive(Debug)]
pub struct Disk {
    root: PathBuf,
}

impl Disk {
    /// Need not be there yet.
    pub fn new(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }
}

impl Objects for Disk {
    fn place(&self, name: &str) -> String {
        self.root.join(name).display().to_string()
    }

    fn names(&self, below: &str) -> Result<Vec<String>, String> {
        let dir = self.root.join(below);
        let wrong = |error: std::io::Error| failed(&dir, &error);
        let entries = match fs::read_dir(&dir) {
            Err(error) if error.kind() == ErrorKind::NotFound && !below.is_empty() => {
                return Ok(Vec::new());
            }
            entries => entries.map_err(wrong)?,
        };
        let mut names = Vec::new();
        for entry in entries {
            names.extend(entry.map_err(wrong)?.file_name().into_string());
        }
        Ok(names)
    }

    fn names_from(&self, below: &str, first: &str) -> Result<Vec<String>, String> {
        let mut names = self.names(below)?;
        names.retain(|name| &**name >= first);
        Ok(names)
    }

    fn read(&self, name: &str, from: u64, most: usize) -> Result<Option<Part>, String> {
        let path = self.root.join(name);
        match read(&path, from, most) {
            Ok(part) => Ok(Some(part)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(failed(&path, &error)),
        }
    }

    fn create(&self, name: &str, content: Vec<u8>) -> Result<bool, String> {
        let path = self.root.join(name);
        let mut new = path.clone().into_os_string();
        new.push(format!("{NEW}{}", fresh()?));
        let new = PathBuf::from(new);
        let created = create(&path, &new, &content);
        // Also when there was no space for it.
        fs::remove_file(&new).ok();
        match created {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
            Err(error) => Err(failed(&path, &error)),
        }
    }

    fn remove(&self, name: &str) -> Result<(), String> {
        let path = self.root.join(name);
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(failed(&path, &error)),
            _ => {
                // A folder goes with the last of what was in it.
                path.parent().map(fs::remove_dir);
                Ok(())
            }
        }
    }

    fn prepare(&self, cluster: &str, _is_alone: bool) -> Result<(), String> {
        let dir = self.root.join(cluster);
        fs::create_dir_all(&dir).map_err(|error| failed(&dir, &error))
    }
}

fn read(path: &Path, from: u64, most: usize) -> std::io::Result<Part> {
    let mut file = File::open(path)?;
    let total = file.metadata()?.len();
    file.seek(SeekFrom::Start(from))?;
    let mut bytes = Vec::new();
    file.take(most as u64).read_to_end(&mut bytes)?;
    Ok(Part { bytes, total })
}

fn create(path: &Path, new: &Path, content: &[u8]) -> std::io::Result<()> {
    let dir = path.parent().unwrap_or(path);
    // The caller takes `AlreadyExists` to mean that the object is there.
    fs::create_dir_all(dir).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => std::io::Error::other(
            "a file or a dangling link is in the place of a folder on this path: remove it, or mount its target",
        ),
        _ => error,
    })?;
    // Rows are nobody else's business.
    let mut options = OpenOptions::new();
    let mut file = options.write(true).create_new(true).mode(0o600).open(new)?;
    file.write_all(content)?;
    file.sync_all()?;
    fs::hard_link(new, path).map_err(|error| match error.kind() {
        // The file was just created beside it, so this is not about permissions.
        ErrorKind::PermissionDenied | ErrorKind::Unsupported => std::io::Error::other(format!(
            "{error}: a backup directory needs a file system with hard links"
        )),
        _ => error,
    })?;
    // The folder may be new as well.
    for dir in [Some(dir), dir.parent()].into_iter().flatten() {
        File::open(dir)?.sync_all()?;
    }
    Ok(())
}

fn failed(path: &Path, error: &std::io::Error) -> String {
    let advice = match error.kind() {
        ErrorKind::ReadOnlyFilesystem => "; under systemd, add the directory to ReadWritePaths",
        _ => "",
    };
    format!("{}: {error}{advice}", path.display())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_obstacle_in_the_path_is_not_taken_for_the_object() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("file"), "").unwrap();
        std::os::unix::fs::symlink("unmounted", dir.path().join("link")).unwrap();
        let disk = Disk::new(dir.path());
        for name in ["file/object", "link/object", "link/deeper/object"] {
            let error = disk.create(name, vec![1]).unwrap_err();
            assert!(error.contains("in the place of a folder"), "{error}");
        }
        assert_eq!(disk.create("folder/object", vec![1]), Ok(true));
        assert_eq!(disk.create("folder/object", vec![2]), Ok(false));
    }
}
