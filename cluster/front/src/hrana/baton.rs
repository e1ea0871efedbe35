//! Batons: tickets that name a stream between two HTTP requests.
//!
//! ```text
//! base64url( kind | node 4 bytes | process 8 bytes | epoch 8 bytes | ticket 16 bytes | values ) [ . settings ]
//! ```
//!
//! The ticket is random and good for one use. The other fields lead a request to its node, and let that say *why* it
//! knows no such stream. A baton of an earlier process or epoch of this node is *lost*, unless its stream has reached
//! the present epoch: its transaction has ended, and [`super::lost`] decides what can be said of it. A baton of another node
//! says nothing about its transaction. The kind tells whether there was anything to lose: a stream that
//! held nothing goes on as a fresh one, on whichever node. What `last_insert_rowid()` and its kin answered
//! goes with it as three numbers of 8 bytes, where it was known when the baton was given. So do its
//! settings, if it has changed any.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use tidegate_engine::statement_gate::SessionValues;

use crate::session::Settings;

/// Of a stream that may hold something.
const HOLDING: u8 = 1;
/// Of one that holds nothing but its values.
const EMPTY: u8 = 2;
/// Of one that will hold nothing, with values that were not known yet.
const WRITING: u8 = 3;
/// This bit of the epoch marks a stream inside a transaction. A new kind would be garbage to earlier releases, which
/// read the epoch of their own batons only.
pub(super) const IN_TRANSACTION: u64 = 1 << 63;
const LENGTH: usize = 1 + 4 + 8 + 8 + 16;
const VALUES: usize = 3 * 8;
const SETTINGS_BYTES_MAX: usize = 32;
/// No node reaches this epoch, so a baton that names it always opens a fresh stream.
pub(super) const NO_EPOCH: u64 = !IN_TRANSACTION;

/// Random, unguessable, used once.
pub type Ticket = [u8; 16];

/// Makes and reads the batons of one node in one process.
#[derive(Debug, Clone)]
pub struct Issuer {
    node: [u8; 4],
    process: [u8; 8],
}

/// What a stream holds between two requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Holds {
    /// Something that only this stream has.
    State,
    /// What the session functions answer.
    Values(SessionValues),
    /// The same, but it is not known yet.
    NewValues,
}

/// What a baton turned out to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reading {
    /// Issued by this process in this epoch.
    Ours(Ticket),
    /// Issued by an earlier process or in another epoch of this node, or by another one, to a stream that
    /// held nothing else.
    Empty(Option<SessionValues>),
    /// Issued by an earlier process, or in another epoch, of this node.
    Lost,
    /// Issued by another node.
    Elsewhere,
    /// Not a baton.
    Garbage,
}

/// The node whose stream holds something that no other has, such as a transaction.
#[derive(Debug, Clone, Copy)]
pub struct Holder([u8; 4]);

impl Holder {
    /// By the baton in the body of a pipeline or a cursor. `None` if any node can answer that.
    pub fn in_body(body: &[u8]) -> Option<Self> {
        #[derive(serde::Deserialize)]
        struct Body {
            baton: Option<String>,
        }
        Self::of(&serde_json::from_slice::<Body>(body).ok()?.baton?)
    }

    pub(super) fn of(baton: &str) -> Option<Self> {
        let mut bytes = [0u8; LENGTH + 2];
        let length = URL_SAFE_NO_PAD.decode_slice(baton, &mut bytes).ok()?;
        let node = *bytes[1..].first_chunk()?;
        (length == LENGTH && bytes[0] == HOLDING).then_some(Self(node))
    }

    /// True if it has this name.
    pub fn is(self, node: &str) -> bool {
        self.0 == node_mark(node)
    }
}

impl Issuer {
    /// For a node's name and this process.
    pub fn new(node: &str) -> Self {
        Self {
            node: node_mark(node),
            process: random(),
        }
    }

    /// A fresh ticket.
    pub fn ticket() -> Ticket {
        random()
    }

    /// The baton of a ticket.
    pub fn issue(&self, ticket: Ticket, epoch: u64, holds: Holds) -> String {
        let mut bytes = [0u8; LENGTH];
        bytes[0] = match holds {
            Holds::State => HOLDING,
            Holds::Values(_) => EMPTY,
            Holds::NewValues => WRITING,
        };
        bytes[1..5].copy_from_slice(&self.node);
        bytes[5..13].copy_from_slice(&self.process);
        bytes[13..21].copy_from_slice(&epoch.to_le_bytes());
        bytes[21..].copy_from_slice(&ticket);
        let mut bytes = bytes.to_vec();
        if let Holds::Values(values) = holds {
            for value in [
                values.last_insert_rowid,
                values.changes,
                values.total_changes,
            ] {
                bytes.extend(value.to_le_bytes());
            }
        }
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// Tells whether a baton names another node. Its first eight characters hold the kind and the node.
    pub(super) fn is_foreign(&self, baton: &str) -> bool {
        let mut bytes = [0u8; 6];
        let head = baton.get(..8).unwrap_or_default();
        URL_SAFE_NO_PAD.decode_slice(head, &mut bytes) == Ok(6) && bytes[1..5] != self.node
    }

    /// Reads a baton that a client sent.
    pub fn read(&self, baton: &str, epoch: u64) -> Reading {
        self.read_in(baton, Some(epoch))
    }

    /// The same; `None` stands for whichever epoch it was issued in.
    pub(super) fn read_in(&self, baton: &str, epoch: Option<u64>) -> Reading {
        // A text of another length is no baton; this also bounds the decoding.
        let mut bytes = [0u8; LENGTH + VALUES + 2];
        let length = URL_SAFE_NO_PAD.decode_slice(split(baton).0, &mut bytes);
        let values = match (length, bytes[0]) {
            (Ok(LENGTH), HOLDING | WRITING) => None,
            (Ok(length), EMPTY) if length == LENGTH + VALUES => {
                let value = |at: usize| {
                    let place = LENGTH + 8 * at;
                    let bytes = &bytes[place..place + 8];
                    i64::from_le_bytes(bytes.try_into().expect("eight bytes"))
                };
                Some(SessionValues {
                    last_insert_rowid: value(0),
                    changes: value(1),
                    total_changes: value(2),
                })
            }
            _ => return Reading::Garbage,
        };
        let is_here = bytes[1..5] == self.node;
        let is_now = bytes[5..13] == self.process
            && epoch.is_none_or(|epoch| marked_epoch(&bytes) & !IN_TRANSACTION == epoch);
        match (is_here, is_now) {
            (true, true) => Reading::Ours(bytes[21..LENGTH].try_into().expect("sixteen bytes")),
            _ if bytes[0] != HOLDING => Reading::Empty(values),
            (true, false) => Reading::Lost,
            (false, _) => Reading::Elsewhere,
        }
    }
}

/// Adds a stream's settings to its baton. Earlier releases reject the result, so they never go on without them.
pub(super) fn with_settings(baton: String, settings: Option<Settings>) -> String {
    match settings {
        Some(settings) => format!("{baton}.{settings}"),
        None => baton,
    }
}

/// Undoes [`with_settings`]. Unreadable settings stay in the baton, and make it garbage.
pub(super) fn split(baton: &str) -> (&str, Option<Settings>) {
    let parts = baton
        .split_once('.')
        .filter(|(_, text)| text.len() <= SETTINGS_BYTES_MAX);
    match parts.map(|(plain, text)| (plain, Settings::parse(text))) {
        Some(parts @ (_, Some(_))) => parts,
        _ => (baton, None),
    }
}

/// Tells whether a baton was certainly issued inside a transaction.
pub(super) fn was_in_transaction(baton: &str) -> bool {
    let mut bytes = [0u8; LENGTH + 2];
    URL_SAFE_NO_PAD.decode_slice(baton, &mut bytes) == Ok(LENGTH)
        && marked_epoch(&bytes) & IN_TRANSACTION != 0
}

fn marked_epoch(bytes: &[u8]) -> u64 {
    u64::from_le_bytes(bytes[13..21].try_into().expect("eight bytes"))
}

fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("the kernel gives random bytes");
    bytes
}

/// The mark is the FNV-1a hash of the name.
fn node_mark(node: &str) -> [u8; 4] {
    node.bytes()
        .fold(0x811c_9dc5_u32, |hash, byte| {
            (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
        })
        .to_le_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_baton_names_its_ticket_only_to_its_process_and_epoch() {
        let issuer = Issuer::new("n1");
        let ticket = Issuer::ticket();
        let baton = issuer.issue(ticket, 3, Holds::State);
        assert_eq!(issuer.read(&baton, 3), Reading::Ours(ticket));
        assert_eq!(issuer.read(&baton, 4), Reading::Lost);
        assert_eq!(Issuer::new("n1").read(&baton, 3), Reading::Lost);
        assert_eq!(Issuer::new("n2").read(&baton, 3), Reading::Elsewhere);
        let values = SessionValues {
            last_insert_rowid: -7,
            changes: 1,
            total_changes: i64::MAX,
        };
        for (holds, kept) in [
            (Holds::Values(values), Some(values)),
            (Holds::NewValues, None),
        ] {
            let baton = issuer.issue(ticket, 3, holds);
            assert_eq!(issuer.read(&baton, 3), Reading::Ours(ticket));
            assert_eq!(issuer.read(&baton, 4), Reading::Empty(kept));
            assert_eq!(Issuer::new("n2").read(&baton, 3), Reading::Empty(kept));
        }
    }

    #[test]
    fn no_two_batons_are_alike_and_garbage_is_told() {
        let issuer = Issuer::new("n1");
        assert_ne!(Issuer::ticket(), Issuer::ticket());
        for garbage in ["", "x", "////", &"A".repeat(50), &"A".repeat(1_000_000)] {
            assert_eq!(issuer.read(garbage, 1), Reading::Garbage);
        }
    }
}
