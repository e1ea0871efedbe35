//! Where archives lie: a folder, or a bucket of an S3-compatible store.
//!
//! An archive needs little of either: to create something that was not there, to read a part of it, to see what there
//! is, and to remove it. What is there never changes. Names are paths with `/`, and everything is small enough to be
//! held in memory, so that no half of anything is ever seen.
//!
//! All of this waits for its answer, on whatever thread it is called; see [`bucket`](super::bucket) for how.

use std::sync::Arc;
use std::sync::mpsc::sync_channel;

pub use tidegate_node::config::backup::{
    Access, BUCKET, check, directory, diverting_variable, doubt, ignored_profile,
};
use tidegate_node::{capacity, threads};

use super::bucket::Bucket;
use super::disk::Disk;
use super::encrypted::Encrypted;
use super::pieces::PIECE_BYTES;
use crate::Error;

/// So many pieces are read ahead at a time, at most.
pub const PIECES: usize = 4;
/// The same for what is short: a far store takes long to answer, but answers many.
pub const HEADS: usize = 16;

/// What an archive needs of the place where it lies. Errors are sentences that name it.
pub trait Objects: Send + Sync {
    /// Where people find something.
    fn place(&self, name: &str) -> String;
    /// What lies directly below, things and folders alike; nothing where there is no such folder.
    fn names(&self, below: &str) -> Result<Vec<String>, String>;
    /// Names of things directly below, in a folder that has no others in it, from this one on.
    fn names_from(&self, below: &str, first: &str) -> Result<Vec<String>, String>;
    /// Bytes from there on, `most` of them at most; `None` when nothing has the name.
    fn read(&self, name: &str, from: u64, most: usize) -> Result<Option<Part>, String>;
    /// As [`Self::read`], with the cause of an error. A layer that can detect damage or a wrong key overrides it.
    fn fetch(&self, name: &str, from: u64, most: usize) -> Result<Option<Part>, Error> {
        self.read(name, from, most).map_err(Error::Unavailable)
    }
    /// Creates it, so that it outlives a power cut. False when something of its name is there.
    fn create(&self, name: &str, content: Vec<u8>) -> Result<bool, String>;
    /// Removes it; nothing need be there.
    fn remove(&self, name: &str) -> Result<(), String>;
    /// An error when nothing can be created here as an archive needs it. `is_alone`: nobody else writes.
    fn prepare(&self, cluster: &str, is_alone: bool) -> Result<(), String>;
    /// Returns whether an object exists, and would remain as an old version if it were removed.
    fn is_versioned(&self, _name: &str) -> Result<bool, String> {
        Ok(false)
    }
    /// How long the pieces are that are written here, before compression.
    fn piece_bytes(&self) -> usize {
        PIECE_BYTES
    }
}

/// Bytes of something.
#[derive(Debug)]
pub struct Part {
    /// These.
    pub bytes: Vec<u8>,
    /// How long all of it is.
    pub total: u64,
}

/// A backup destination, shared.
pub type Destination = Arc<dyn Objects>;

/// The destination that the user named: a directory, or `s3://bucket/prefix`.
pub fn connect(to: &str, access: &Access) -> Result<Destination, Error> {
    check(to, access).map_err(Error::Misconfigured)?;
    let destination: Destination = match to.strip_prefix(BUCKET) {
        Some(bucket) => Arc::new(Bucket::open(bucket, access).map_err(Error::Misconfigured)?),
        None => Arc::new(Disk::new(directory(to))),
    };
    Ok(match &access.keys {
        Some(file) => Arc::new(Encrypted::new(destination, file).map_err(Error::Misconfigured)?),
        None => destination,
    })
}

/// To see whether something is there so much of it is read: the answer to HEAD has no words for what is wrong, and some
/// stores take a range of one byte for all of it.
pub const GLIMPSE: usize = 64;

/// True when an object has this name, whether or not it can be read.
pub(crate) fn exists(destination: &Destination, name: &str) -> Result<bool, Error> {
    match destination.fetch(name, 0, GLIMPSE) {
        Ok(part) => Ok(part.is_some()),
        Err(Error::Damaged(_) | Error::WrongKey(_)) => Ok(true),
        Err(error) => Err(error),
    }
}

/// A word that nobody else has.
pub fn fresh() -> Result<String, String> {
    let mut word = [0; 8];
    getrandom::fill(&mut word).map_err(|error| format!("cannot generate random bytes: {error}"))?;
    Ok(format!("{:016x}", u64::from_be_bytes(word)))
}

/// True of such a word, and of none at all.
pub fn is_fresh(word: &str) -> bool {
    word.is_empty() || word.len() == 16 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns how many pieces fit into an eighth of the memory. A reader holds its piece both packed and unpacked.
pub(crate) fn pieces_ahead() -> usize {
    let fitting = capacity::memory() / 8 / (2 * PIECE_BYTES as u64);
    fitting.clamp(1, PIECES as u64) as usize
}

/// Does this with each, so many at a time, and hands over what came of it in order. The first error ends it.
pub fn read_ahead<T: Sync, R: Send>(
    workers: usize,
    all: &[T],
    work: impl Fn(&T) -> R + Sync,
    mut take: impl FnMut(R) -> Result<(), Error>,
) -> Result<(), Error> {
    std::thread::scope(|scope| {
        let workers = workers.min(all.len());
        let workers = (0..workers)
            .map(|worker| {
                // One waits here while the next is being made.
                let (done, next) = sync_channel(0);
                let (work, mine) = (&work, all.iter().skip(worker).step_by(workers));
                let started = std::thread::Builder::new().spawn_scoped(scope, move || {
                    for one in mine {
                        if done.send(work(one)).is_err() {
                            return;
                        }
                    }
                });
                started.map(|_| next).map_err(threads::refused)
            })
            .collect::<Result<Vec<_>, _>>()?;
        for index in 0..all.len() {
            let made = workers[index % workers.len()].recv();
            take(made.map_err(|_| Error::failed("read-ahead was interrupted"))?)?;
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_done_ahead_arrives_in_order_and_ends_with_the_first_error() {
        let all: Vec<u32> = (0..50).collect();
        let mut seen = Vec::new();
        let take = |n| {
            seen.push(n);
            Ok(())
        };
        let took = read_ahead(4, &all, |n| n * 2, take);
        took.unwrap();
        assert!(seen.iter().copied().eq((0..50).map(|n| n * 2)));
        let stopped = read_ahead(
            4,
            &all,
            |n| *n,
            |n| match n {
                7 => Err(Error::Failed("seven".to_owned())),
                _ => Ok(()),
            },
        );
        assert_eq!(stopped.unwrap_err().to_string(), "seven");
        read_ahead(4, &[], |n: &u32| *n, |_| Ok(())).unwrap();
    }

    #[test]
    fn a_place_is_a_folder_or_a_bucket_and_nothing_else() {
        let access = Access::default();
        assert!(connect("/var/backups/shop", &access).is_ok());
        let by_url = connect("file:///var/backups/shop", &access).expect("a directory");
        assert_eq!(by_url.place("x"), "/var/backups/shop/x");
        for other in [
            "file://host/x",
            "file:///a%20b",
            "gs://bucket",
            "https://host/bucket",
            "s3://",
        ] {
            assert!(connect(other, &access).is_err(), "{other}");
        }
    }
}
