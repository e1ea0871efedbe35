//! Remembers that a node was found diverged, until every base backup that relies on it is marked.
//!
//! The finding is an empty file in the data directory, `archive-doubts/<archive>.<node>`, so it outlasts a restart while
//! the destination is down. Nobody knows since when the node's rows differed, so the doubt has no lower bound.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;

use tidegate_replica::archive::line::Mark;

use crate::folder::{BASES, Folder};
use crate::heads::Heads;
use crate::{Error, renewal};

const DIRECTORY: &str = "archive-doubts";

/// A node, and a base backup that may rely on it.
type Suspicion = (String, Mark);

/// Marks the base backups of one archive, beside the archiving.
pub(crate) struct Sweep {
    data_dir: PathBuf,
    /// Each of these nodes has a file.
    nodes: BTreeSet<String>,
    /// These base backups were there when a node was last found diverged.
    bases: BTreeSet<Mark>,
    /// These were examined for a node. A node that stays diverged is reported again and again.
    examined: BTreeSet<Suspicion>,
    thread: Option<JoinHandle<Result<Vec<Suspicion>, Error>>>,
}

impl Sweep {
    pub fn new(data_dir: &Path, nodes: BTreeSet<String>) -> Self {
        Self {
            data_dir: data_dir.to_owned(),
            nodes,
            bases: BTreeSet::new(),
            examined: BTreeSet::new(),
            thread: None,
        }
    }

    pub fn is_done(&self) -> bool {
        self.nodes.is_empty()
    }

    pub fn add(&mut self, folder: &Folder, node: &str) {
        self.nodes.insert(node.to_owned());
        remember(&self.data_dir, folder.cluster(), node);
    }

    /// Enters the present base backups. Later ones come from a sound or repaired copy.
    pub fn list(&mut self, folder: &Folder) -> Result<(), Error> {
        let bases = folder.list_bases(BASES)?;
        // The log after the one that was the newest has grown since.
        let newest = self.bases.last().copied();
        if newest != bases.last().copied() {
            self.examined
                .retain(|(_, mark)| Some(*mark) != newest && bases.contains(mark));
        }
        self.bases = bases;
        Ok(())
    }

    /// Takes the next step. The files are removed when nothing is left, and the caller `may_forget` them.
    pub fn go_on(&mut self, folder: &Folder, may_forget: bool) {
        if let Some(thread) = self.thread.take_if(|it| it.is_finished()) {
            match thread
                .join()
                .unwrap_or_else(|_| Err(Error::failed("it was interrupted")))
            {
                Ok(done) => self.examined.extend(done),
                Err(error) => {
                    tracing::warn!(%error, "a doubt about base backups is not recorded yet")
                }
            }
        }
        if self.thread.is_some() {
            return;
        }
        let bases = &self.bases;
        let all = self
            .nodes
            .iter()
            .flat_map(|node| bases.iter().rev().map(move |it| (node.clone(), *it)));
        let rest = Vec::from_iter(all.filter(|it| !self.examined.contains(it)));
        if !rest.is_empty() {
            let folder = folder.clone();
            self.thread =
                tidegate_node::threads::spawn(move || mark_all(&folder, &rest).map(|()| rest)).ok();
        } else if may_forget {
            for node in std::mem::take(&mut self.nodes) {
                fs::remove_file(file(&self.data_dir, folder.cluster(), &node)).ok();
            }
        }
    }
}

/// Records durably that a node which may have fed this archive was found diverged.
pub fn remember(data_dir: &Path, archive: &str, node: &str) {
    let (dir, file) = (data_dir.join(DIRECTORY), file(data_dir, archive, node));
    let write = || {
        fs::create_dir_all(&dir)?;
        File::create(&file)?.sync_all()?;
        File::open(&dir)?.sync_all()?;
        File::open(data_dir)?.sync_all()
    };
    if !file.exists()
        && let Err(error) = write()
    {
        tracing::warn!(%error, "a doubt about the archive would not outlast a restart");
    }
}

/// Returns the nodes that are remembered for this archive.
pub fn remembered(data_dir: &Path, archive: &str) -> BTreeSet<String> {
    let entries = fs::read_dir(data_dir.join(DIRECTORY))
        .into_iter()
        .flatten()
        .flatten();
    let node = |entry: fs::DirEntry| {
        let name = entry.file_name().into_string().ok()?;
        Some(name.strip_prefix(archive)?.strip_prefix('.')?.to_owned())
    };
    entries.filter_map(node).collect()
}

pub(crate) fn reason(node: &str, position: u64) -> String {
    format!(
        "{node} uploaded the base backup of position {position} or log segments after it, and was then found diverged"
    )
}

fn file(data_dir: &Path, archive: &str, node: &str) -> PathBuf {
    data_dir.join(DIRECTORY).join(format!("{archive}.{node}"))
}

fn mark_all(folder: &Folder, all: &[Suspicion]) -> Result<(), Error> {
    let from = all
        .iter()
        .map(|(_, mark)| mark.at)
        .min()
        .unwrap_or_default();
    let (bases, segments) = (folder.list_bases(BASES)?, folder.list_segments(from)?);
    for (node, mark) in all {
        let base = match folder
            .base_backup(BASES, *mark)
            .map_err(Error::with_right_keys)
        {
            Err(error) if error.is_unreadable() => continue,
            found => found?.base,
        };
        let next = bases
            .iter()
            .find(|it| it.at > mark.at && !it.is_left(&segments));
        let after = segments
            .range(*mark..)
            .take_while(|it| next.is_none_or(|next| it.at < next.at));
        if base.node == *node || has_uploaded(folder, node, after.copied().collect())? {
            renewal::mark_doubted(folder, &base, &reason(node, base.position))?;
        }
    }
    Ok(())
}

fn has_uploaded(folder: &Folder, node: &str, segments: BTreeSet<Mark>) -> Result<bool, Error> {
    let mut heads = Heads::new(folder, segments.clone());
    for mark in segments {
        match heads.header(mark).map_err(Error::with_right_keys) {
            Ok(Some(segment)) if segment.node == node => return Ok(true),
            Err(error) if !error.is_unreadable() => return Err(error),
            _ => {}
        }
    }
    Ok(false)
}
