//! Messages of any size over a stream of bounded ones. Pure.
//!
//! A forwarded statement may carry a value of many megabytes, and so may its result; a follower
//! that returns may name many rows. What fits travels as it is; what does not is encoded, cut into
//! parts, and put together again on the other side, up to a limit that the receiver sets.

use prost::Message;
use tidegate_engine::Failure;
use tidegate_proto::PART_BYTES_MAX;
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::rejoin_request::Kind as RejoinKind;
use tidegate_proto::peer::v1::session_reply::Kind as ReplyKind;
use tidegate_proto::peer::v1::session_request::Kind as RequestKind;

use crate::error::{Error, Result};

/// A message that can travel in parts.
pub trait Parted: Message + Default + Send {
    /// A message that is one part.
    fn of_part(part: pb::SessionPart) -> Self;
    /// The part, or else the message.
    fn into_part(self) -> Result<pb::SessionPart, Box<Self>>;
}

/// Cuts a message into those that are sent in its place.
pub fn cut<M: Parted>(message: M) -> impl Iterator<Item = M> + Send {
    cut_as(message, false)
}

/// Cuts a message likewise. If it `is_parted`, it travels in parts however small it is.
pub fn cut_as<M: Parted>(message: M, is_parted: bool) -> impl Iterator<Item = M> + Send {
    let (one, bytes) = match is_parted || message.encoded_len() > PART_BYTES_MAX {
        true => (None, message.encode_to_vec()),
        false => (Some(message), Vec::new()),
    };
    let count = bytes.len().div_ceil(PART_BYTES_MAX);
    let parts = (0..count).map(move |index| {
        let start = index * PART_BYTES_MAX;
        let end = bytes.len().min(start + PART_BYTES_MAX);
        M::of_part(pb::SessionPart {
            data: bytes[start..end].to_vec(),
            is_last: index + 1 == count,
        })
    });
    one.into_iter().chain(parts)
}

/// Puts parts together.
#[derive(Debug)]
pub struct Joiner {
    bytes: Vec<u8>,
    bytes_max: usize,
    /// The reason why the current message was refused, and the bytes that are still to be dropped.
    refusal: Option<Failure>,
    skipped: usize,
}

impl Joiner {
    /// For messages of at most so many bytes.
    pub fn new(bytes_max: usize) -> Self {
        Self {
            bytes: Vec::new(),
            bytes_max,
            refusal: None,
            skipped: 0,
        }
    }

    /// Returns the bytes of the incomplete message.
    pub(crate) fn pending_bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Empties the large field of the incomplete message. The others still arrive, because the answer depends on them.
    /// Returns `None` if there is no such field.
    pub(crate) fn refuse(&mut self, refusal: Failure) -> Option<()> {
        const VARINT: usize = 0;
        const DELIMITED: usize = 2;
        let mut rest = self.bytes.as_slice();
        let (at, length) = loop {
            let key = prost::decode_length_delimiter(&mut rest).ok()?;
            let at = self.bytes.len() - rest.len();
            let length = prost::decode_length_delimiter(&mut rest).ok()?;
            match key & 7 {
                VARINT => {}
                DELIMITED if length > PART_BYTES_MAX / 2 => break (at, length),
                DELIMITED => rest = rest.get(length..)?,
                _ => return None,
            }
        };
        let arrived = length.min(rest.len());
        self.bytes = [&self.bytes[..at], &[0_u8][..], &rest[arrived..]].concat();
        (self.refusal, self.skipped) = (Some(refusal), length - arrived);
        Some(())
    }

    pub(crate) fn is_refused(&self) -> bool {
        self.refusal.is_some()
    }

    /// Returns the refusal of the message that was just completed. Such a message must not run.
    pub(crate) fn take_refusal(&mut self) -> Option<Failure> {
        self.skipped = 0;
        self.refusal.take()
    }

    /// Takes what arrived; gives a message when it is complete.
    pub fn push<M: Parted>(&mut self, message: M) -> Result<Option<M>> {
        let part = match message.into_part() {
            Ok(part) => part,
            Err(message) if self.bytes.is_empty() => return Ok(Some(*message)),
            Err(_) => return Err(Error::protocol("a message between two parts of another")),
        };
        if self.bytes.len() + part.data.len() > self.bytes_max {
            return Err(Error::protocol(format!(
                "a message in parts is larger than {} bytes",
                self.bytes_max
            )));
        }
        let skipped = self.skipped.min(part.data.len());
        self.skipped -= skipped;
        self.bytes.extend_from_slice(&part.data[skipped..]);
        if !part.is_last {
            return Ok(None);
        }
        let bytes = std::mem::take(&mut self.bytes);
        M::decode(bytes.as_slice())
            .map(Some)
            .map_err(|e| Error::protocol(format!("a message in parts: {e}")))
    }
}

impl Parted for pb::SessionRequest {
    fn of_part(part: pb::SessionPart) -> Self {
        Self {
            kind: Some(RequestKind::Part(part)),
            ..Self::default()
        }
    }

    fn into_part(self) -> Result<pb::SessionPart, Box<Self>> {
        match self.kind {
            Some(RequestKind::Part(part)) => Ok(part),
            _ => Err(Box::new(self)),
        }
    }
}

impl Parted for pb::SessionReply {
    fn of_part(part: pb::SessionPart) -> Self {
        Self {
            kind: Some(ReplyKind::Part(part)),
            ..Self::default()
        }
    }

    fn into_part(self) -> Result<pb::SessionPart, Box<Self>> {
        match self.kind {
            Some(ReplyKind::Part(part)) => Ok(part),
            _ => Err(Box::new(self)),
        }
    }
}

impl Parted for pb::RejoinRequest {
    fn of_part(part: pb::SessionPart) -> Self {
        Self {
            kind: Some(RejoinKind::Part(part)),
        }
    }

    fn into_part(self) -> Result<pb::SessionPart, Box<Self>> {
        match self.kind {
            Some(RejoinKind::Part(part)) => Ok(part),
            _ => Err(Box::new(self)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_engine::ErrorCode;

    #[test]
    fn a_refused_message_loses_only_its_large_field() {
        let request = |bytes| pb::SessionRequest {
            schema_read_at: Some(7),
            ..script(bytes)
        };
        let mut joiner = Joiner::new(usize::MAX);
        let mut whole = None;
        for (index, part) in cut(request(3 * PART_BYTES_MAX)).enumerate() {
            if index == 1 {
                joiner
                    .refuse(Failure::new(ErrorCode::Overloaded, "full"))
                    .expect("is large");
            }
            whole = joiner.push(part).expect("is valid");
        }
        assert_eq!(whole, Some(request(0)));
        assert!(joiner.take_refusal().is_some());
    }

    fn script(bytes: usize) -> pb::SessionRequest {
        pb::SessionRequest {
            kind: Some(RequestKind::Script(pb::SessionScript {
                sql: "x".repeat(bytes),
            })),
            ..Default::default()
        }
    }

    #[test]
    fn a_message_of_any_size_arrives_whole_in_bounded_pieces() {
        for bytes in [0, 1, PART_BYTES_MAX, PART_BYTES_MAX * 2, 3_000_000] {
            let mut joiner = Joiner::new(4 << 20);
            let mut arrived = Vec::new();
            for piece in cut(script(bytes)) {
                assert!(piece.encoded_len() < PART_BYTES_MAX + 64);
                arrived.extend(joiner.push(piece).expect("in order"));
            }
            assert_eq!(arrived, [script(bytes)]);
        }
    }

    #[test]
    fn a_small_message_travels_in_a_part_only_on_request() {
        assert_eq!(Vec::from_iter(cut(script(1))), [script(1)]);
        let parts = Vec::from_iter(cut_as(script(1), true));
        assert!(matches!(parts[0].kind, Some(RequestKind::Part(_))));
        let whole = Joiner::new(1 << 20).push(parts[0].clone());
        assert_eq!(whole.expect("is valid"), Some(script(1)));
    }

    #[test]
    fn more_than_the_receiver_takes_is_an_error() {
        let mut joiner = Joiner::new(1 << 20);
        let outcomes: Vec<_> = cut(script(2 << 20)).map(|p| joiner.push(p)).collect();
        assert!(outcomes.iter().any(Result::is_err));
    }
}
