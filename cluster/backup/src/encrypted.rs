//! A place of which nobody else can read or change anything.
//!
//! ```text
//!  4   "TGE1"
//! 28   salt
//!      frames of 64 KiB, the last one shorter, each with a tag of 16 bytes behind it
//! ```
//!
//! AES-256-GCM. Each thing has a key of its own, made of ours, its salt and its name: so none can be put in the place
//! of another. Frames are numbered, and the last one says so: none can be left out. Names can be read by anybody who
//! sees them: they hold positions and times.
//!
//! After a key rotation the old keys stay in the file, after the new ones. GCM cannot tell a wrong key from a damaged first frame, so
//! both are [`Error::WrongKey`] here; a caller that has opened other objects of the same base backup takes it for damage.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::hkdf::{HKDF_SHA256, Prk, Salt};

use super::destination::{Destination, Objects, Part};
use crate::Error;

const MAGIC: &[u8; 4] = b"TGE1";
const HEAD_BYTES: usize = 32;
const FRAME_BYTES: usize = 64 << 10;
const TAG_BYTES: usize = 16;
const STORED_BYTES: usize = FRAME_BYTES + TAG_BYTES;
/// A longer file holds something else.
const FILE_BYTES_MAX: u64 = 64 << 10;
const KEYS_MAX: usize = 64;

/// See the module's head.
pub struct Encrypted {
    destination: Destination,
    /// The first writes, all of them read.
    keys: Vec<[u8; 32]>,
}

/// An error when these are bytes of something encrypted: the reader has no key.
pub fn refuse_encrypted(destination: &Destination, name: &str, bytes: &[u8]) -> Result<(), Error> {
    match bytes.starts_with(MAGIC) {
        true => Err(Error::WrongKey(format!(
            "wrong_key: {} is encrypted: pass its key file (backup.key_file, --backup-key-file)",
            destination.place(name)
        ))),
        false => Ok(()),
    }
}

impl Encrypted {
    /// With the keys in a file: 64 hexadecimal digits in each line.
    pub fn new(destination: Destination, file: &Path) -> Result<Self, String> {
        let wrong = |why: &dyn std::fmt::Display| format!("{}: {why}", file.display());
        let text = File::open(file)
            .and_then(|open| tidegate_access::text::read(open.take(FILE_BYTES_MAX)))
            .map_err(|error| wrong(&error))?;
        let lines = text.lines().map(str::trim);
        let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
        let keys: Option<Vec<[u8; 32]>> = lines.map(key).collect();
        match keys {
            Some(keys) if (1..=KEYS_MAX).contains(&keys.len()) => Ok(Self { destination, keys }),
            _ => Err(wrong(&format!(
                "must contain keys of 64 hexadecimal digits, one per line, {KEYS_MAX} at most"
            ))),
        }
    }

    /// The key that has sealed this first frame.
    fn key_of(
        &self,
        name: &str,
        head: &[u8],
        frame: &[u8],
        is_last: bool,
    ) -> Result<LessSafeKey, Error> {
        let (magic, salt) = head.split_at_checked(MAGIC.len()).unwrap_or_default();
        let keys = self.keys.iter().filter(|_| magic == MAGIC);
        for key in keys {
            let key = derive(key, salt, name).map_err(Error::Failed)?;
            if open(&key, 0, is_last, &mut frame.to_vec()).is_some() {
                return Ok(key);
            }
        }
        let at = self.destination.place(name);
        Err(Error::WrongKey(match magic == MAGIC {
            true => format!(
                "wrong_key: no key decrypts {at}. Keep old keys in the key file, after the new one"
            ),
            false => format!(
                "wrong_key: {at} is not encrypted: read it without --backup-key-file. An encrypted archive needs a backup destination of its own"
            ),
        }))
    }
}

impl Objects for Encrypted {
    fn place(&self, name: &str) -> String {
        self.destination.place(name)
    }

    fn names(&self, below: &str) -> Result<Vec<String>, String> {
        self.destination.names(below)
    }

    fn names_from(&self, below: &str, first: &str) -> Result<Vec<String>, String> {
        self.destination.names_from(below, first)
    }

    fn read(&self, name: &str, from: u64, most: usize) -> Result<Option<Part>, String> {
        Ok(self.fetch(name, from, most)?)
    }

    fn fetch(&self, name: &str, from: u64, most: usize) -> Result<Option<Part>, Error> {
        let frame = from / FRAME_BYTES as u64;
        let skipped = usize::try_from(from % FRAME_BYTES as u64).unwrap_or(0);
        let frames = (skipped + most).div_ceil(FRAME_BYTES).max(1);
        // The first frame says which key it is; as a rule it is wanted anyway.
        let wanted = if frame == 0 { frames } else { 1 };
        let first = self
            .destination
            .fetch(name, 0, HEAD_BYTES + wanted * STORED_BYTES)?;
        let Some(first) = first else {
            return Ok(None);
        };
        let stored = first.total.saturating_sub(HEAD_BYTES as u64);
        let count = stored.div_ceil(STORED_BYTES as u64);
        let total = stored.saturating_sub(count * TAG_BYTES as u64);
        let (head, body) = first.bytes.split_at_checked(HEAD_BYTES).unwrap_or_default();
        let one = &body[..body.len().min(STORED_BYTES)];
        let key = self.key_of(name, head, one, count == 1)?;
        let body = match frame {
            0 => body.to_vec(),
            _ => {
                let at = HEAD_BYTES as u64 + frame * STORED_BYTES as u64;
                let more = match at < first.total {
                    true => self.destination.fetch(name, at, frames * STORED_BYTES)?,
                    false => None,
                };
                more.map(|part| part.bytes).unwrap_or_default()
            }
        };
        let mut bytes = Vec::with_capacity(frames * FRAME_BYTES);
        for (number, sealed) in (frame..).zip(body.chunks(STORED_BYTES)) {
            let mut sealed = sealed.to_vec();
            let opened = open(&key, number, number + 1 == count, &mut sealed);
            bytes.extend_from_slice(opened.ok_or_else(|| Error::changed(&self.destination, name))?);
        }
        bytes.drain(..skipped.min(bytes.len()));
        bytes.truncate(most);
        Ok(Some(Part { bytes, total }))
    }

    fn create(&self, name: &str, content: Vec<u8>) -> Result<bool, String> {
        let mut sealed = MAGIC.to_vec();
        sealed.resize(HEAD_BYTES, 0);
        getrandom::fill(&mut sealed[MAGIC.len()..])
            .map_err(|error| format!("cannot generate random bytes: {error}"))?;
        let key = derive(&self.keys[0], &sealed[MAGIC.len()..], name)?;
        let count = content.len().div_ceil(FRAME_BYTES).max(1);
        sealed.reserve(content.len() + count * TAG_BYTES);
        for number in 0..count {
            let end = content.len().min((number + 1) * FRAME_BYTES);
            let mut frame = content[number * FRAME_BYTES..end].to_vec();
            let (nonce, last) = place(number as u64, number + 1 == count);
            key.seal_in_place_append_tag(nonce, Aad::from(last), &mut frame)
                .map_err(|_| "encryption failed".to_owned())?;
            sealed.extend_from_slice(&frame);
        }
        self.destination.create(name, sealed)
    }

    fn remove(&self, name: &str) -> Result<(), String> {
        self.destination.remove(name)
    }

    fn prepare(&self, cluster: &str, is_alone: bool) -> Result<(), String> {
        self.destination.prepare(cluster, is_alone)
    }

    fn is_versioned(&self, name: &str) -> Result<bool, String> {
        self.destination.is_versioned(name)
    }

    fn piece_bytes(&self) -> usize {
        self.destination.piece_bytes()
    }
}

fn key(line: &str) -> Option<[u8; 32]> {
    hex::FromHex::from_hex(line).ok()
}

fn derive(key: &[u8; 32], salt: &[u8], name: &str) -> Result<LessSafeKey, String> {
    let made: Prk = Salt::new(HKDF_SHA256, salt).extract(key);
    let parts = [b"tidegate backup ".as_slice(), name.as_bytes()];
    let made = made.expand(&parts, &AES_256_GCM).map(UnboundKey::from);
    made.map(LessSafeKey::new)
        .map_err(|_| "key derivation failed".to_owned())
}

/// Where a frame stands, and whether it is the last.
fn place(number: u64, is_last: bool) -> (Nonce, [u8; 1]) {
    let mut nonce = [0; NONCE_LEN];
    nonce[NONCE_LEN - 8..].copy_from_slice(&number.to_be_bytes());
    (Nonce::assume_unique_for_key(nonce), [u8::from(is_last)])
}

fn open<'a>(
    key: &LessSafeKey,
    number: u64,
    is_last: bool,
    sealed: &'a mut [u8],
) -> Option<&'a [u8]> {
    let (nonce, last) = place(number, is_last);
    let opened = key.open_in_place(nonce, Aad::from(last), sealed);
    opened.ok().map(|opened| &*opened)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::disk::Disk;
    use super::*;

    fn with(dir: &Path, keys: &str) -> Encrypted {
        let file = dir.join("keys");
        std::fs::write(&file, keys).expect("room");
        Encrypted::new(Arc::new(Disk::new(dir)), &file).expect("keys")
    }

    #[test]
    fn any_part_comes_back_and_nothing_that_was_moved_cut_or_changed() {
        let dir = tempfile::tempdir().expect("a directory");
        let destination = with(dir.path(), &"5a".repeat(32));
        let lengths = [
            0,
            1,
            FRAME_BYTES - 1,
            FRAME_BYTES,
            FRAME_BYTES + 1,
            3 * FRAME_BYTES,
        ];
        for length in lengths {
            let content: Vec<u8> = (0..length).map(|at| (at / 251) as u8).collect();
            let name = format!("a/{length}");
            assert_eq!(destination.create(&name, content.clone()), Ok(true));
            assert_eq!(destination.create(&name, Vec::new()), Ok(false));
            for (from, most) in [
                (0, length + 1),
                (0, 7),
                (length / 2, FRAME_BYTES),
                (FRAME_BYTES, 9),
            ] {
                let from = from.min(length);
                let part = destination
                    .read(&name, from as u64, most)
                    .expect("whole")
                    .expect("there");
                let end = length.min(from + most);
                assert!(part.bytes == content[from..end] && part.total == length as u64);
            }
            let file = dir.path().join(&name);
            let stored = std::fs::read(&file).expect("a file");
            let mut changed = stored.clone();
            *changed.last_mut().expect("bytes") ^= 1;
            let cut = stored[..stored.len() - TAG_BYTES - length % FRAME_BYTES].to_vec();
            for other in [changed, cut] {
                std::fs::write(&file, other).expect("room");
                assert!(destination.read(&name, 0, length + 1).is_err(), "{length}");
            }
            std::fs::write(dir.path().join("a/moved"), stored).expect("room");
            assert!(destination.read("a/moved", 0, 1).is_err());
        }
    }

    #[test]
    fn old_keys_read_and_a_lost_one_is_told() {
        let dir = tempfile::tempdir().expect("a directory");
        let (old, new) = ("ab".repeat(32), "cd".repeat(32));
        let written = with(dir.path(), &old).create("a", vec![1, 2]);
        assert_eq!(written, Ok(true));
        let both = with(dir.path(), &format!("# since May\n{new}\n{old}\n"));
        assert!(both.read("a", 0, 2).is_ok_and(|part| part.is_some()));
        let told = with(dir.path(), &new).read("a", 0, 2).expect_err("lost");
        assert!(told.starts_with("wrong_key: no key decrypts"), "{told}");
        std::fs::write(dir.path().join("plain"), "{}").expect("room");
        let told = both.read("plain", 0, 2).expect_err("plain");
        assert!(told.contains("is not encrypted"), "{told}");
        let wrong = dir.path().join("wrong");
        std::fs::write(&wrong, "secret").expect("room");
        assert!(Encrypted::new(Arc::new(Disk::new(dir.path())), &wrong).is_err());
    }
}
