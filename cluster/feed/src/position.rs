//! A position of the feed: a place in the log, and the history that it belongs to.
//!
//! After a failover the new primary numbers its changes from where its own log ended, so one number can mean two
//! states. The random nonce of the epoch record tells them apart, also where a primary restarted within its epoch.

use std::fmt;

use tidegate_engine::log::meta::ClusterId;
use tidegate_engine::{Opening, Seq};

/// The position of a consumer that holds nothing: the stream begins with the current rows.
pub const START: &str = "start";

/// `<cluster>:<epoch>:<seq>:<nonce>`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Position {
    pub(crate) cluster: ClusterId,
    pub(crate) epoch: u64,
    pub(crate) seq: Seq,
    pub(crate) nonce: u64,
}

/// Where a position lies, seen from one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    /// The node's state follows from it.
    Reached,
    /// The node may still reach it.
    Ahead,
    /// A failover has discarded it.
    Lost,
    /// It belongs to another cluster, or to the one that this one was restored from.
    Foreign,
}

impl Position {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let parts: Vec<&str> = text.splitn(5, ':').collect();
        let [cluster, epoch, seq, nonce] = parts[..] else {
            return None;
        };
        Some(Self {
            cluster: ClusterId::parse(cluster)?,
            epoch: epoch.parse().ok()?,
            seq: Seq::from_sql(seq.parse().ok()?)?,
            // A position that was cut short must not pass for one of another history.
            nonce: u64::from_str_radix(nonce, 16)
                .ok()
                .filter(|_| nonce.len() == 16)?,
        })
    }

    /// `head` is the node's own position, and `openings` are its epoch records.
    pub(crate) fn place(&self, head: &Self, openings: &[Opening]) -> Place {
        if self.cluster != head.cluster {
            return Place::Foreign;
        }
        let is_own = |opening: &Opening| short_nonce(&opening.nonce) == Some(self.nonce);
        let Some(at) = openings.iter().rposition(is_own) else {
            return match (self.epoch, self.seq) > (head.epoch, head.seq) {
                true => Place::Ahead,
                false => Place::Lost,
            };
        };
        match openings.get(at + 1) {
            Some(next) if self.seq >= next.first_seq => Place::Lost,
            None if self.seq > head.seq => Place::Ahead,
            _ => Place::Reached,
        }
    }
}

/// The part of an epoch record's nonce that a position carries.
pub(crate) fn short_nonce(nonce: &[u8]) -> Option<u64> {
    nonce.first_chunk().copied().map(u64::from_be_bytes)
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (cluster, epoch, seq) = (self.cluster, self.epoch, self.seq);
        write!(f, "{cluster}:{epoch}:{seq}:{:016x}", self.nonce)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn position(epoch: u64, seq: u64, nonce: u8) -> Position {
        Position {
            cluster: ClusterId::from_bytes([7; 16]),
            epoch,
            seq: Seq::new(seq),
            nonce: u64::from_be_bytes([nonce; 8]),
        }
    }

    #[test]
    fn a_position_is_reached_only_on_its_own_history() {
        // A restart within epoch 1 at 50, and a failover at 100.
        let openings = [(1, 1, 1), (1, 50, 2), (2, 100, 3)].map(|(epoch, first, nonce)| Opening {
            epoch,
            nonce: [nonce; 16],
            first_seq: Seq::new(first),
            node: String::new(),
            opened_ms: 0,
            why: String::new(),
        });
        let head = position(2, 120, 3);
        for (epoch, seq, nonce, expected) in [
            (1, 49, 1, Place::Reached),
            (1, 50, 1, Place::Lost),
            (1, 99, 2, Place::Reached),
            (1, 100, 2, Place::Lost),
            (1, 500, 9, Place::Lost),
            (2, 120, 3, Place::Reached),
            (2, 121, 3, Place::Ahead),
            (2, 110, 9, Place::Lost),
            (2, 130, 9, Place::Ahead),
            (3, 110, 9, Place::Ahead),
        ] {
            let asked = position(epoch, seq, nonce);
            assert_eq!(asked.place(&head, &openings), expected, "{asked}");
        }
        let cluster = ClusterId::from_bytes([8; 16]);
        let foreign = Position { cluster, ..head };
        assert_eq!(foreign.place(&head, &openings), Place::Foreign);
    }

    #[test]
    fn a_position_reads_back_and_no_part_of_it_does() {
        let text = position(3, 918, 1).to_string();
        assert_eq!(Position::parse(&text), Some(position(3, 918, 1)));
        assert!((0..text.len()).all(|end| Position::parse(&text[..end]).is_none()));
        assert!(Position::parse(&text.replace(":918:", ":9223372036854775808:")).is_none());
    }
}
