//! The inputs of `tidegate db import`, `fork` and `restore`.

use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::Value;
use tidegate_backup::at::At;
use tidegate_databases::Name;
use tidegate_engine::progress::{Progress, Step};
use tidegate_node::options::to_usize;
use tidegate_shell::Failure;
use tidegate_shell::address::Node;
use tidegate_shell::payload::Payload;

use crate::answers;
use crate::progress::watched_or;

const PIECE_BYTES: u64 = 512 << 10;

/// Checks `--at`, which the primary interprets.
pub(super) fn at(text: &str) -> Result<String, String> {
    At::parse(text).map(|_| text.to_owned())
}

/// Sends a file. Status and JSON of the answer.
pub(super) async fn import(node: &Node, name: &Name, file: &Path) -> Result<(u16, Value), Failure> {
    let unusable = |why: io::Error| Failure::usage(format!("{}: {why}", file.display()));
    let source = Arc::new(Source::open(file).map_err(unusable)?);
    // An answer that comes during the upload may be lost with the connection.
    if !answers::databases(node, &format!("?local&name={name}"))
        .await?
        .enabled
    {
        return Err(Failure::failed(
            "this cluster has only the database `default`: run `tidegate db enable` first",
        ));
    }
    let own = Arc::new(Progress::default());
    let (sent, progress) = (source.clone(), own.clone());
    let payload = Payload::new(source.before.len(), move |offset| {
        sent.piece_at(offset, &progress).map(Into::into)
    });
    let path = format!("/admin/v1/databases/import?name={name}");
    let (status, text) = watched_or(&own, node, Some(name), node.upload(&path, payload))
        .await
        .map_err(|failure| source.check().err().map_or(failure, unusable))?;
    let answer = serde_json::from_str(&text)
        .map_err(|_| Failure::failed(node.unexpected("", status, &text)))?;
    Ok((status, answer))
}

/// Only the file itself is sent, so it must hold every commit and stay as it is.
struct Source {
    path: PathBuf,
    file: File,
    before: Metadata,
}

impl Source {
    fn open(path: &Path) -> io::Result<Self> {
        let path = path.canonicalize()?;
        let before = path.metadata()?;
        if !before.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        let source = Self {
            file: File::open(&path)?,
            path,
            before,
        };
        source.check().map(|()| source)
    }

    fn check(&self) -> io::Result<()> {
        let has = |suffix: &str| {
            let mut path = self.path.clone().into_os_string();
            path.push(suffix);
            std::fs::metadata(path).is_ok_and(|found| found.len() > 0)
        };
        if has("-wal")
            || has("-journal")
            || self.file.metadata()?.modified()? != self.before.modified()?
        {
            return Err(io::Error::other(
                "it is in use, or has a -wal or -journal file: import a copy made with `sqlite3 FILE '.backup COPY'`",
            ));
        }
        Ok(())
    }

    /// The file is checked after each piece is read, so the node never gets the end of one that has changed.
    fn piece_at(&self, offset: u64, progress: &Progress) -> io::Result<Vec<u8>> {
        let left = self.before.len() - offset;
        let mut piece = vec![0; to_usize(left.min(PIECE_BYTES))];
        self.file.read_exact_at(&mut piece, offset)?;
        self.check()?;
        if offset == 0 {
            progress.begin(Step::Copying, left);
        }
        progress.add(piece.len() as u64);
        if left <= PIECE_BYTES {
            progress.begin(Step::Checking, 0);
        }
        Ok(piece)
    }
}
