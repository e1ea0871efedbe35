//! Cuts the frames that a client sends into fragments, and lets them in as the node has memory for them.
//!
//! The library reads each frame into a buffer that never shrinks, and tells nobody before a message is complete.
//! It collects fragments in the message itself, which is freed after use.

use std::io::{self, Cursor};
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tidegate_engine::request_cost::{STEP_BYTES, arriving_bytes_max, room_for};
use tidegate_node::config::HttpConfig;
use tidegate_replica::link::Link;
use tokio::io::{AsyncBufRead, AsyncRead, AsyncWrite, BufReader, ReadBuf};
use tokio::time::{Sleep, sleep};
use tokio_tungstenite::tungstenite::protocol::frame::FrameHeader;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_util::task::AbortOnDropHandle;

/// This is a multiple of four, so that the mask of a frame fits each of its fragments.
const FRAGMENT_BYTES: usize = 16 << 10;
const HEADER_BYTES_MAX: usize = 14;

/// The bytes of all incomplete messages.
static ARRIVING: AtomicUsize = AtomicUsize::new(0);

/// The bounds of one message.
#[derive(Clone, Copy)]
pub(super) struct Bounds {
    pub bytes_max: usize,
    /// A message that is counted in [`ARRIVING`] must grow by a step within this time.
    pub step_time_max: Duration,
}

/// A client's link. Reading fails with [`io::ErrorKind::OutOfMemory`] behind a frame for which there is no room,
/// and with [`io::ErrorKind::FileTooLarge`] if there never will be.
pub(super) struct Intake {
    link: BufReader<Link>,
    bounds: Bounds,
    /// The part of the next frame's header that has arrived.
    arrived: Vec<u8>,
    /// The current frame, and its bytes that are in no fragment yet.
    frame: Option<(FrameHeader, usize)>,
    /// The header of the current fragment, and the length of its payload, as far as they are unread.
    header: Vec<u8>,
    unread: usize,
    message_bytes: usize,
    /// The message's part of [`ARRIVING`].
    counted: usize,
    next_step: Option<Pin<Box<Sleep>>>,
    /// The wait is a task, because it holds up other claims, and nobody polls this link while a reply is being sent.
    room: Option<AbortOnDropHandle<bool>>,
    refusal: Option<io::ErrorKind>,
}

impl From<&HttpConfig> for Bounds {
    fn from(config: &HttpConfig) -> Self {
        Self {
            bytes_max: usize::try_from(config.request_bytes_max).unwrap_or(usize::MAX),
            step_time_max: config.body_timeout,
        }
    }
}

impl Intake {
    pub(super) fn new(link: Link, bounds: Bounds) -> Self {
        Self {
            link: BufReader::new(link),
            bounds,
            arrived: Vec::new(),
            frame: None,
            header: Vec::new(),
            unread: 0,
            message_bytes: 0,
            counted: 0,
            next_step: None,
            room: None,
            refusal: None,
        }
    }

    fn poll_bytes(&mut self, context: &mut Context<'_>) -> Poll<io::Result<usize>> {
        match Pin::new(&mut self.link).poll_fill_buf(context)? {
            Poll::Ready([]) => Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into())),
            Poll::Ready(bytes) => Poll::Ready(Ok(bytes.len())),
            Poll::Pending => match &mut self.next_step {
                Some(due) => due
                    .as_mut()
                    .poll(context)
                    .map(|()| Err(io::ErrorKind::TimedOut.into())),
                None => Poll::Pending,
            },
        }
    }

    fn poll_frame(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while self.frame.is_none() {
            let mut taken = ready!(self.poll_bytes(context))?.min(HEADER_BYTES_MAX);
            self.arrived.extend_from_slice(&self.link.buffer()[..taken]);
            let mut cursor = Cursor::new(&self.arrived);
            if let Some((header, length)) =
                FrameHeader::parse(&mut cursor).map_err(io::Error::other)?
            {
                let length = usize::try_from(length)
                    .ok()
                    .filter(|it| *it <= self.bounds.bytes_max);
                self.frame = Some((header, length.ok_or(io::ErrorKind::InvalidData)?));
                taken -= self.arrived.len() - cursor.position() as usize;
                self.arrived.clear();
            }
            Pin::new(&mut self.link).consume(taken);
        }
        Poll::Ready(Ok(()))
    }

    fn poll_room(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.message_bytes >= self.counted + STEP_BYTES {
            self.counted += STEP_BYTES;
            let all = ARRIVING.fetch_add(STEP_BYTES, Ordering::Relaxed);
            let fits = all < arriving_bytes_max() && !self.never_fits();
            // The message is copied whenever its size doubles.
            let bytes = if self.counted.is_power_of_two() {
                self.counted
            } else {
                STEP_BYTES
            };
            let room = tokio::spawn(async move { fits && room_for(bytes).await.is_ok() });
            self.room = Some(AbortOnDropHandle::new(room));
        }
        if let Some(room) = &mut self.room {
            let has_room = ready!(Pin::new(room).poll(context)).unwrap_or(false);
            self.refusal = (!has_room).then(|| match self.never_fits() {
                true => io::ErrorKind::FileTooLarge,
                false => io::ErrorKind::OutOfMemory,
            });
            self.room = None;
            self.next_step = Some(Box::pin(sleep(self.bounds.step_time_max)));
        }
        let Some(refusal) = self.refusal else {
            return Poll::Ready(Ok(()));
        };
        // Closing with unread bytes would reset the connection, and lose the reason.
        while self.frame.as_ref().is_some_and(|(_, left)| *left > 0) {
            let buffered = ready!(self.poll_bytes(context))?;
            if let Some((_, left)) = &mut self.frame {
                Pin::new(&mut self.link).consume(buffered);
                *left = left.saturating_sub(buffered);
            }
        }
        Poll::Ready(Err(refusal.into()))
    }

    /// Returns true if the message would be refused even alone, by the end of its current frame.
    fn never_fits(&self) -> bool {
        let left = self.frame.as_ref().map_or(0, |(_, left)| *left);
        (self.message_bytes + left).saturating_sub(STEP_BYTES) > arriving_bytes_max()
    }

    fn begin_fragment(&mut self) -> io::Result<()> {
        let (mut header, left) = self.frame.take().expect("a frame has begun");
        self.unread = left.min(FRAGMENT_BYTES);
        if left > self.unread {
            let mut rest = header.clone();
            rest.opcode = OpCode::Data(Data::Continue);
            self.frame = Some((rest, left - self.unread));
            header.is_final = false;
        }
        match header.opcode {
            OpCode::Data(_) if header.is_final => self.end_message(),
            OpCode::Data(_) => self.message_bytes += self.unread,
            OpCode::Control(_) => {}
        }
        header
            .format(self.unread as u64, &mut self.header)
            .map_err(io::Error::other)
    }

    fn end_message(&mut self) {
        self.message_bytes = 0;
        if self.counted > 0 {
            self.next_step = None;
            ARRIVING.fetch_sub(std::mem::take(&mut self.counted), Ordering::Relaxed);
        }
    }
}

impl Drop for Intake {
    fn drop(&mut self) {
        self.end_message();
    }
}

impl AsyncRead for Intake {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        out: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.header.is_empty() && this.unread == 0 {
            ready!(this.poll_frame(context))?;
            ready!(this.poll_room(context))?;
            this.begin_fragment()?;
        } else if this.header.is_empty() {
            ready!(this.poll_bytes(context))?;
        }
        let bytes = this.header.len().min(out.remaining());
        out.put_slice(this.header.drain(..bytes).as_slice());
        let bytes = this
            .unread
            .min(this.link.buffer().len())
            .min(out.remaining());
        out.put_slice(&this.link.buffer()[..bytes]);
        Pin::new(&mut this.link).consume(bytes);
        this.unread -= bytes;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Intake {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.link).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.link).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.link).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{SinkExt, StreamExt};
    use tokio_tungstenite::tungstenite::protocol::frame::Frame;
    use tokio_tungstenite::tungstenite::{Error, Message};

    use super::super::socket::{WebSocket, as_client, as_server};
    use super::*;

    async fn pair(at_once: usize, step_time_max: Duration) -> (WebSocket, WebSocket) {
        let (near, far) = tokio::io::duplex(at_once);
        let bounds = Bounds {
            bytes_max: usize::MAX,
            step_time_max,
        };
        let server = as_server(Box::new(far), bounds).await;
        (as_client(Box::new(near)).await, server)
    }

    #[tokio::test]
    async fn a_large_message_that_stalls_is_given_up() {
        let (mut client, mut server) = pair(4 * STEP_BYTES, Duration::from_millis(10)).await;
        let begun = Frame::message(vec![b' '; 2 * STEP_BYTES], OpCode::Data(Data::Text), false);
        client.send(Message::Frame(begun)).await.expect("is sent");
        let read = server.next().await.expect("is open");
        assert!(matches!(read, Err(Error::Io(it)) if it.kind() == io::ErrorKind::TimedOut));
    }

    #[tokio::test]
    async fn messages_arrive_unchanged_however_they_are_cut() {
        for at_once in [5, 100_000] {
            let (mut client, mut server) = pair(at_once, Duration::from_secs(600)).await;
            for letters in [0, 1, 42, FRAGMENT_BYTES, STEP_BYTES / 2 + 1, 2] {
                let message = Message::text("€".repeat(letters));
                let (sent, read) = tokio::join!(client.send(message.clone()), server.next());
                sent.expect("is sent");
                assert_eq!(read.expect("is open").expect("is valid"), message);
            }
        }
    }
}
