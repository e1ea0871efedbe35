//! What an entry node and the primary of another shard say to each other about one connection.
//!
//! The entry node sends one command at a time, and [`KILL`] while that runs. The owner answers with [`Frame`]s.

use std::io;
use std::time::Duration;

use tidegate_access::auth::Principal;
use tidegate_databases::shards::Route;
use tidegate_mysql_wire::pack::{Bytes, Pack, tagged};
use tidegate_mysql_wire::pack_fields;
use tidegate_mysql_wire::packet::{Fields, Packets};
use tidegate_tunnel::Tunnel;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Two packets follow: an [`Envelope`], and the client's.
pub const COMMAND: u8 = 1;
/// Interrupts the command before it, if that still runs.
pub const KILL: u8 = 2;
/// One packet of the file that [`Frame::File`] has asked for follows.
pub const FILE: u8 = 3;
/// A session with more bytes of prepared statements and user variables stays where it is.
pub const KEPT_BYTES_MAX: usize = 32 << 20;
/// Of a frame or an envelope.
pub const FRAME_BYTES_MAX: usize = 2 * KEPT_BYTES_MAX;
/// Each side waits so long for the other to close.
pub const PARTING_MAX: Duration = Duration::from_secs(1);
const DATA_BYTES_MAX: usize = 256 << 10;
const READ_BYTES: usize = 8 << 10;

/// The head of a tunnel, as JSON.
#[derive(serde::Serialize, serde::Deserialize)]
pub struct Head {
    pub format: u32,
    pub principal: Principal,
    pub user: String,
    pub can: u32,
    pub connection: u32,
}

/// A session, in a part that changes often and one that may be large.
#[derive(Default)]
pub struct State {
    pub settings: Bytes,
    pub kept: Bytes,
}
pack_fields!(State: settings, kept);

/// How far a command has come: the place of its next statement, and the number of the answer's next packet.
pub type Progress = (usize, u8);

/// Goes before each command. The first has the session, unless that is a fresh one.
pub type Envelope = (Progress, Option<State>);

/// From the owner.
pub enum Frame {
    /// For the client.
    Data(Bytes),
    /// The command is answered.
    Done(Done),
    /// The session returns. Its command goes on from here, or was not begun.
    Back(State, Option<Progress>),
    /// The connection is over.
    End,
    /// The client now sends a file, beginning with the packet of this number.
    File(u8),
}

/// The session after a command.
pub struct Done {
    pub in_transaction: bool,
    /// The parts of its [`State`] that have changed. `None` if it could not go on from a copy.
    pub changes: Option<(Option<Bytes>, Option<Bytes>)>,
}
pack_fields!(Done: in_transaction, changes);

impl Frame {
    /// Bytes for the client, and what follows them.
    pub fn encode(data: &[u8], last: Option<Self>) -> Vec<u8> {
        let mut out = Vec::with_capacity(data.len() + 64);
        let pieces = data
            .chunks(DATA_BYTES_MAX)
            .map(|it| Self::Data(Bytes(it.to_vec())));
        for frame in pieces.chain(last) {
            let start = out.len();
            out.extend([0; 4]);
            match frame {
                Self::Data(bytes) => bytes.pack(tagged(&mut out, 0)),
                Self::Done(done) => done.pack(tagged(&mut out, 1)),
                Self::Back(state, progress) => (state, progress).pack(tagged(&mut out, 2)),
                Self::End => out.push(3),
                Self::File(sequence) => out.extend([4, sequence]),
            }
            let length = (out.len() - start - 4) as u32;
            out[start..start + 4].copy_from_slice(&length.to_le_bytes());
        }
        out
    }

    fn decode(from: &mut Fields<'_>) -> Option<Self> {
        Some(match from.byte()? {
            0 => Self::Data(Pack::unpack(from)?),
            1 => Self::Done(Pack::unpack(from)?),
            2 => Self::Back(Pack::unpack(from)?, Pack::unpack(from)?),
            4 => Self::File(from.byte()?),
            _ => Self::End,
        })
    }
}

/// The entry node's end of a tunnel.
pub struct Visit {
    pub route: Route,
    /// Whom the owner takes the client for.
    pub principal: Principal,
    tunnel: Tunnel,
    unread: Vec<u8>,
    copy: State,
    is_copy_current: bool,
}

impl Visit {
    pub fn new(route: Route, principal: Principal, tunnel: Tunnel) -> Self {
        Self {
            route,
            principal,
            tunnel,
            unread: Vec::new(),
            copy: State::default(),
            is_copy_current: false,
        }
    }

    /// [`Self::next`] tells of a failure: the owner may have said something first.
    pub async fn send(&mut self, envelope: Envelope, command: &[u8]) {
        self.is_copy_current = false;
        let mut packets = Packets::from(0);
        packets.add(|out| envelope.pack(out));
        packets.add(|out| out.extend_from_slice(command));
        let mut bytes = packets.leave();
        bytes.insert(0, COMMAND);
        self.tunnel.write_all(&bytes).await.ok();
    }

    /// Passes on a packet of the client's file.
    pub async fn send_file(&mut self, sequence: u8, packet: &[u8]) -> io::Result<()> {
        let mut packets = Packets::from(sequence);
        packets.add(|out| out.extend_from_slice(packet));
        let mut bytes = packets.leave();
        bytes.insert(0, FILE);
        self.tunnel.write_all(&bytes).await
    }

    pub async fn kill(&mut self) -> io::Result<()> {
        self.tunnel.write_u8(KILL).await
    }

    /// `None` when the tunnel has broken. May be dropped and asked again.
    pub async fn next(&mut self) -> Option<Frame> {
        loop {
            if let Some((length, rest)) = self.unread.split_first_chunk() {
                let length = Some(u32::from_le_bytes(*length) as usize)
                    .filter(|it| *it <= FRAME_BYTES_MAX)?;
                if let Some(body) = rest.get(..length) {
                    let frame = Frame::decode(&mut Fields::new(body));
                    self.unread.drain(..4 + length);
                    return frame;
                }
            }
            self.unread.reserve(READ_BYTES);
            self.tunnel
                .read_buf(&mut self.unread)
                .await
                .ok()
                .filter(|read| *read > 0)?;
        }
    }

    pub fn note(&mut self, done: Done) {
        self.unread.shrink_to(READ_BYTES);
        self.is_copy_current = done.changes.is_some();
        let (settings, kept) = done.changes.unwrap_or_default();
        for (part, new) in [
            (&mut self.copy.settings, settings),
            (&mut self.copy.kept, kept),
        ] {
            if let Some(new) = new {
                *part = new;
            }
        }
    }

    /// The session, if nothing of it is lost with the tunnel.
    pub fn into_copy(self) -> Option<State> {
        self.is_copy_current.then_some(self.copy)
    }

    /// Ends the session there, with its locks.
    pub async fn close(mut self) {
        self.tunnel.shutdown().await.ok();
        let ended = async { while self.next().await.is_some() {} };
        tokio::time::timeout(PARTING_MAX, ended).await.ok();
    }
}
