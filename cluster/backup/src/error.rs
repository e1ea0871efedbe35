//! What can go wrong with a backup, by what the caller does about it.

use std::io;

use crate::destination::Destination;

/// Ends the message about an object whose bytes differ from those that were written.
pub(crate) const CHANGED: &str = "differs from what was written";

/// Why an operation on a backup destination failed. Each message names the object.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The destination or the node did not answer, or refused. The object may be intact: try again.
    #[error("{0}")]
    Unavailable(String),
    /// An object is missing or was changed, or what it holds fails a check. Use another backup, and take a new base backup.
    #[error("{0}")]
    Damaged(String),
    /// An object exists, but none of the keys decrypts it.
    #[error("{0}")]
    WrongKey(String),
    /// A later version wrote the object. It is skipped, and never replaced.
    #[error("{0}")]
    TooNew(String),
    /// The archive does not contain the requested state.
    #[error("{0}")]
    NotRecoverable(String),
    /// The URL, credentials, CA file or key file of a destination cannot be used. Correct the settings.
    #[error("{0}")]
    Misconfigured(String),
    /// Any other failure: of the database or the local disk.
    #[error("{0}")]
    Failed(String),
}

impl Error {
    pub(crate) fn missing(destination: &Destination, name: &str) -> Self {
        Self::Damaged(format!("{} is missing", destination.place(name)))
    }

    pub(crate) fn changed(destination: &Destination, name: &str) -> Self {
        Self::Damaged(format!("{} {CHANGED}", destination.place(name)))
    }

    /// A [`Self::Failed`].
    pub fn failed(why: impl std::fmt::Display) -> Self {
        Self::Failed(why.to_string())
    }

    /// True when this version can never read the object, so that another backup has to be used.
    pub fn is_unreadable(&self) -> bool {
        matches!(self, Self::Damaged(_) | Self::TooNew(_))
    }

    /// For a caller that knows the keys to be right: an object that they do not decrypt is damaged.
    pub(crate) fn with_right_keys(self) -> Self {
        match self {
            Self::WrongKey(why) => Self::Damaged(why),
            other => other,
        }
    }

    /// The same cause, with `context` before the message.
    #[must_use]
    pub fn within(mut self, context: &str) -> Self {
        let (Self::Unavailable(why)
        | Self::Damaged(why)
        | Self::WrongKey(why)
        | Self::TooNew(why)
        | Self::NotRecoverable(why)
        | Self::Misconfigured(why)
        | Self::Failed(why)) = &mut self;
        *why = format!("{context}: {why}");
        self
    }
}

/// [`Objects`](crate::destination::Objects) reports its failures as text, which proves nothing about an object.
impl From<String> for Error {
    fn from(why: String) -> Self {
        Self::Unavailable(why)
    }
}

impl From<Error> for String {
    fn from(error: Error) -> Self {
        error.to_string()
    }
}

/// Recovers the cause that a reader of pieces has wrapped.
impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        error.downcast().unwrap_or_else(Self::failed)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::path::Path;

    use super::*;
    use crate::destination::{Access, connect};
    use crate::folder::Folder;
    use crate::pieces::{Content, Packer, Piece};

    fn destination(dir: &Path, digit: &str) -> Destination {
        let keys = dir.join(format!("key-{digit}"));
        std::fs::write(&keys, digit.repeat(64)).expect("a key file");
        let access = Access {
            keys: Some(keys),
            ..Access::default()
        };
        connect(dir.to_str().expect("UTF-8"), &access).expect("a directory")
    }

    #[test]
    fn settings_that_cannot_work_are_told_apart_from_a_destination_that_is_down() {
        let dir = tempfile::tempdir().expect("a directory");
        let access = Access {
            keys: Some(dir.path().join("no-such-key")),
            ..Access::default()
        };
        let error = connect(dir.path().to_str().expect("UTF-8"), &access).err();
        assert!(matches!(error, Some(Error::Misconfigured(why)) if why.contains("no-such-key")));

        let file = dir.path().join("file");
        std::fs::write(&file, "").expect("a file");
        let destination = connect(file.to_str().expect("UTF-8"), &Access::default());
        let listed = Folder::find_all(&destination.expect("valid settings"));
        assert!(matches!(listed, Err(Error::Unavailable(_))));
    }

    #[test]
    fn the_cause_of_a_failed_read_survives_encryption_and_a_reader() {
        let dir = tempfile::tempdir().expect("a directory");
        let (ours, theirs) = (destination(dir.path(), "a"), destination(dir.path(), "b"));
        let mut packer = Packer::new(&ours, "piece-".to_owned());
        // Random bytes do not compress, so the piece has a second frame.
        let mut content = vec![0; 100_000];
        getrandom::fill(&mut content).expect("random bytes");
        packer.write(&content).expect("written");
        let pieces = Piece::all("piece-", &packer.finish().expect("stored"), true);
        packer.keep();
        let read = |destination: &Destination| {
            let mut reader = Content::new(destination, Vec::new(), pieces.clone());
            reader.read_to_end(&mut Vec::new()).map_err(Error::from)
        };
        assert_eq!(read(&ours), Ok(content.len()));
        assert!(matches!(read(&theirs), Err(Error::WrongKey(_))));

        let (name, file) = (&pieces[0].name, dir.path().join(&pieces[0].name));
        let mut stored = std::fs::read(&file).expect("a file");
        *stored.last_mut().expect("bytes") ^= 1;
        std::fs::write(&file, stored).expect("changed");
        assert_eq!(read(&ours), Err(Error::changed(&ours, name)));
        std::fs::remove_file(&file).expect("removed");
        assert_eq!(read(&ours), Err(Error::missing(&ours, name)));
        std::fs::create_dir(&file).expect("a directory in its place");
        assert!(matches!(read(&ours), Err(Error::Unavailable(_))));
    }
}
