//! One connection to the change feed, read as whole batches.

use std::time::Duration;

use serde_json::Value;
use tidegate_engine::Spool;
use tidegate_shell::Failure;
use tidegate_shell::address::{Chunks, Node};
use tokio::time::timeout;

/// A node sends something every five seconds.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// Beyond this a batch waits in a temporary file.
const BATCH_MEMORY_BYTES: usize = 4 << 20;

pub(super) struct Stream {
    node: String,
    chunks: Chunks,
    /// What has arrived. `taken` bytes of it are read, and up to `searched` no line ends.
    buffer: Vec<u8>,
    taken: usize,
    searched: usize,
    /// The type of the event whose data comes next.
    event: Vec<u8>,
}

/// Events up to a position: one, or several of the feed's batches that had arrived together.
pub(super) struct Batch {
    /// JSON lines; the last is the position.
    pub(super) lines: Spool,
    pub(super) position: String,
    /// The first of its positions.
    pub(super) first_position: Option<String>,
    /// It has other events than positions.
    pub(super) has_changes: bool,
    pub(super) has_reset: bool,
}

/// Why a node delivers nothing more.
pub(super) struct Broken {
    pub(super) message: String,
    /// The same request would fail again.
    pub(super) is_permanent: bool,
}

impl Stream {
    /// `is_patient`: a refusal is permanent only if it is the node's own, since a proxy's may end with its next route.
    pub(super) async fn open(node: &Node, path: &str, is_patient: bool) -> Result<Self, Broken> {
        let name = node.base();
        let opened = timeout(SILENCE_MAX, node.open_stream(path)).await;
        let opened = opened.map_err(|_| Broken::by(name, "it did not answer in time"))?;
        match opened {
            Ok(chunks) => Ok(Self {
                node: name.to_owned(),
                chunks,
                buffer: Vec::new(),
                taken: 0,
                searched: 0,
                event: Vec::new(),
            }),
            Err(unopened) => Err(Broken {
                message: match unopened.status {
                    Some(404) if is_patient && !unopened.is_from_node => format!(
                        "{name} answered 404: it is a proxy without a route to a node, or not a client port"
                    ),
                    Some(404) => format!("{name} has no change feed: this is not its client port"),
                    _ => unopened.failure.message,
                },
                is_permanent: matches!(unopened.status, Some(200..=407))
                    && (unopened.is_from_node || !is_patient),
            }),
        }
    }

    /// The outer error is this machine's, the inner one the node's.
    pub(super) async fn next_batch(&mut self) -> Result<Result<Batch, Broken>, Failure> {
        let dir = std::env::temp_dir();
        let mut batch = Batch {
            lines: Spool::new(&dir, BATCH_MEMORY_BYTES),
            position: String::new(),
            first_position: None,
            has_changes: false,
            has_reset: false,
        };
        loop {
            let line = match self.next_line().await {
                Ok(line) => &self.buffer[line],
                Err(broken) => return Ok(Err(broken)),
            };
            if let Some(event) = line.strip_prefix(b"event: ") {
                event.trim_ascii().clone_into(&mut self.event);
            }
            let Some(data) = line.strip_prefix(b"data: ") else {
                continue;
            };
            if self.event == b"end" {
                return Ok(Err(Broken::by(&self.node, &field(data, "message"))));
            }
            batch.lines.append(data).map_err(|error| {
                let dir = dir.display();
                Failure::failed(format!("cannot keep events in {dir} (TMPDIR): {error}"))
            })?;
            if self.event != b"position" {
                batch.has_changes = true;
                batch.has_reset |= self.event == b"reset";
                continue;
            }
            batch.position = field(data, "position");
            if batch.first_position.is_none() {
                batch.first_position = Some(batch.position.clone());
            }
            if !self.has_position() {
                return Ok(Ok(batch));
            }
        }
    }

    /// A further position has arrived already. Taking it along saves a slow receiver requests and fsyncs.
    fn has_position(&self) -> bool {
        const MARK: &[u8] = b"\nevent: position\ndata: ";
        let rest = &self.buffer[self.taken..];
        let at = rest.windows(MARK.len()).position(|window| window == MARK);
        at.is_some_and(|at| rest[at + MARK.len()..].contains(&b'\n'))
    }

    /// Where the next line is in the buffer, with its end.
    async fn next_line(&mut self) -> Result<std::ops::Range<usize>, Broken> {
        loop {
            let unsearched = &self.buffer[self.searched..];
            if let Some(at) = unsearched.iter().position(|byte| *byte == b'\n') {
                let line = self.taken..self.searched + at + 1;
                (self.taken, self.searched) = (line.end, line.end);
                return Ok(line);
            }
            self.buffer.drain(..self.taken);
            (self.taken, self.searched) = (0, self.buffer.len());
            self.receive().await?;
        }
    }

    /// Waits for one chunk, and takes those that have arrived behind it.
    async fn receive(&mut self) -> Result<(), Broken> {
        let why = match timeout(SILENCE_MAX, self.chunks.next()).await {
            Ok(Ok(Some(chunk))) => {
                self.buffer.extend_from_slice(&chunk);
                self.receive_arrived().await;
                return Ok(());
            }
            Ok(Ok(None) | Err(_)) => "the connection was closed",
            Err(_) => "it has stopped sending",
        };
        Err(Broken::by(&self.node, why))
    }

    /// The connection's task hands over one chunk each time it runs. An end is met again by the next read.
    async fn receive_arrived(&mut self) {
        while self.buffer.len() < BATCH_MEMORY_BYTES {
            let chunk = tokio::select! {
                biased;
                chunk = self.chunks.next() => chunk,
                () = tokio::task::yield_now() => return,
            };
            let Ok(Some(chunk)) = chunk else {
                return;
            };
            self.buffer.extend_from_slice(&chunk);
        }
    }
}

impl Broken {
    fn by(node: &str, why: &str) -> Self {
        Self {
            message: format!("{node}: {why}"),
            is_permanent: false,
        }
    }
}

fn field(event: &[u8], name: &str) -> String {
    let event: Value = serde_json::from_slice(event).unwrap_or_default();
    event[name].as_str().unwrap_or_default().to_owned()
}
