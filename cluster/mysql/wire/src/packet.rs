//! Packets of MySQL's protocol, and the fields in them.
//!
//! A packet is a length of three bytes, a number that counts up within one exchange, and as many bytes.
//! One that is longer than three bytes can say goes on in the next, until one is shorter. Nothing here
//! waits for anything: bytes go in and out, so that each form can be tested as a table.
//!
//! Replies are written into one buffer, which leaves in one write: a reply in two writes waits for the
//! delayed acknowledgement of the first.

/// Length that says that the next packet goes on with this one.
pub const PIECE_MAX: usize = 0xff_ffff;
/// Bytes in front of each.
pub const HEAD: usize = 4;

/// Reads fields from the front. Everything gives `None` where the packet is too short.
#[derive(Debug, Clone, Copy)]
pub struct Fields<'a> {
    rest: &'a [u8],
}

/// Replies, one behind the other.
#[derive(Debug, Default)]
pub struct Packets {
    bytes: Vec<u8>,
    /// Of the next one.
    sequence: u8,
}

/// What stands in front of a packet: its length and its number.
pub fn read_head(head: [u8; HEAD]) -> (usize, u8) {
    let [a, b, c, sequence] = head;
    (u32::from_le_bytes([a, b, c, 0]) as usize, sequence)
}

impl<'a> Fields<'a> {
    /// Of a whole packet.
    pub fn new(packet: &'a [u8]) -> Self {
        Self { rest: packet }
    }

    /// What has not been read.
    pub fn rest(&mut self) -> &'a [u8] {
        std::mem::take(&mut self.rest)
    }

    /// True when everything was read.
    pub fn is_over(&self) -> bool {
        self.rest.is_empty()
    }

    /// So many bytes.
    pub fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(count)?;
        self.rest = rest;
        Some(taken)
    }

    /// One byte.
    pub fn byte(&mut self) -> Option<u8> {
        self.take(1).map(|byte| byte[0])
    }

    /// A number of so many bytes, eight at most, the lowest first.
    pub fn number(&mut self, count: usize) -> Option<u64> {
        let bytes = self.take(count)?.iter().rev();
        Some(bytes.fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    /// A number that says how long it is.
    pub fn length(&mut self) -> Option<u64> {
        match self.byte()? {
            small @ 0..=0xfa => Some(u64::from(small)),
            0xfc => self.number(2),
            0xfd => self.number(3),
            0xfe => self.number(8),
            _ => None,
        }
    }

    /// Bytes behind their length.
    pub fn sized(&mut self) -> Option<&'a [u8]> {
        let length = self.length()?;
        self.take(usize::try_from(length).ok()?)
    }

    /// Bytes up to a NUL, which is read too; all there are where none comes.
    pub fn until_zero(&mut self) -> &'a [u8] {
        let end = self.rest.iter().position(|byte| *byte == 0);
        let text = end.map_or(self.rest, |end| &self.rest[..end]);
        self.rest = end.map_or(&[], |end| &self.rest[end + 1..]);
        text
    }
}

impl Packets {
    /// The first one has this number.
    pub fn from(sequence: u8) -> Self {
        Self {
            bytes: Vec::with_capacity(1_024),
            sequence,
        }
    }

    /// One packet, with what `write` puts into it.
    pub fn add(&mut self, write: impl FnOnce(&mut Vec<u8>)) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(&[0; HEAD]);
        write(&mut self.bytes);
        let length = self.bytes.len() - start - HEAD;
        if length < PIECE_MAX {
            self.head_at(start, length);
            return;
        }
        let payload = self.bytes.split_off(start + HEAD);
        self.bytes.truncate(start);
        // The last one is shorter, and so perhaps empty.
        for piece in payload.chunks(PIECE_MAX) {
            self.piece(piece);
        }
        if length.is_multiple_of(PIECE_MAX) {
            self.piece(&[]);
        }
    }

    /// Bytes that have not left yet.
    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// The number of the next one.
    pub fn sequence(&self) -> u8 {
        self.sequence
    }

    /// True when all have left.
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// What has been written, to be sent now. The numbers go on.
    pub fn leave(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.bytes)
    }

    fn piece(&mut self, piece: &[u8]) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(&[0; HEAD]);
        self.bytes.extend_from_slice(piece);
        self.head_at(start, piece.len());
    }

    fn head_at(&mut self, start: usize, length: usize) {
        let [a, b, c, ..] = (length as u64).to_le_bytes();
        self.bytes[start..start + HEAD].copy_from_slice(&[a, b, c, self.sequence]);
        self.sequence = self.sequence.wrapping_add(1);
    }
}

/// Writes a number that says how long it is.
pub fn put_length(out: &mut Vec<u8>, length: u64) {
    let bytes = length.to_le_bytes();
    match length {
        0..=0xfa => out.push(bytes[0]),
        0xfb..=0xffff => {
            out.push(0xfc);
            out.extend_from_slice(&bytes[..2]);
        }
        0x1_0000..=0xff_ffff => {
            out.push(0xfd);
            out.extend_from_slice(&bytes[..3]);
        }
        _ => {
            out.push(0xfe);
            out.extend_from_slice(&bytes);
        }
    }
}

/// Writes bytes behind their length.
pub fn put_sized(out: &mut Vec<u8>, bytes: &[u8]) {
    put_length(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_say_how_long_they_are() {
        for (number, bytes) in [
            (0, &[0][..]),
            (0xfa, &[0xfa]),
            (0xfb, &[0xfc, 0xfb, 0]),
            (0xffff, &[0xfc, 0xff, 0xff]),
            (0x1_0000, &[0xfd, 0, 0, 1]),
            (0x100_0000, &[0xfe, 0, 0, 0, 1, 0, 0, 0, 0]),
        ] {
            let mut out = Vec::new();
            put_length(&mut out, number);
            assert_eq!(out, bytes);
            assert_eq!(Fields::new(bytes).length(), Some(number));
        }
    }

    #[test]
    fn a_short_packet_gives_nothing_and_breaks_nothing() {
        assert_eq!(Fields::new(&[]).byte(), None);
        assert_eq!(Fields::new(&[0xfc, 1]).length(), None);
        assert_eq!(Fields::new(&[5, b'a']).sized(), None);
        assert_eq!(
            Fields::new(&[0xfe, 255, 255, 255, 255, 255, 255, 255, 255]).sized(),
            None
        );
        assert_eq!(Fields::new(b"no end").until_zero(), b"no end");
        assert_eq!(Fields::new(&[0xff]).length(), None);
    }

    #[test]
    fn packets_are_numbered_and_long_ones_go_on_in_the_next() {
        let mut packets = Packets::from(1);
        packets.add(|out| out.extend_from_slice(b"ab"));
        packets.add(|_| ());
        assert_eq!(packets.leave(), [2, 0, 0, 1, b'a', b'b', 0, 0, 0, 2]);
        for (length, heads) in [
            (PIECE_MAX - 1, &[(PIECE_MAX - 1, 3)][..]),
            (PIECE_MAX, &[(PIECE_MAX, 4), (0, 5)]),
            (PIECE_MAX + 2, &[(PIECE_MAX, 6), (2, 7)]),
        ] {
            packets.add(|out| out.resize(out.len() + length, 7));
            let bytes = packets.leave();
            let mut at = 0;
            for head in heads {
                let found = bytes[at..at + HEAD].try_into().expect("four bytes");
                assert_eq!(read_head(found), *head);
                at += HEAD + head.0;
            }
            assert_eq!(at, bytes.len());
        }
    }
}
