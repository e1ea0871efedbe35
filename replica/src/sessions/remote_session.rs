//! A session at another node, on the side of the one that forwards.
//!
//! What matters about a failure is whether the call may have been carried out, so opening is
//! a step of its own: until the other node has said that the session is open, nothing was
//! asked. A session that fails in the middle of a call is of no further use.

use std::time::{Duration, Instant};

use prost::Message;
use tidegate_engine::memory::{Reservation, cost_of_rows};
use tidegate_engine::protocol::{Members, Protocol};
use tidegate_engine::session::SessionState;
use tidegate_engine::{Failure, Rights};
use tidegate_proto::PART_BYTES_MAX;
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::replication_client::ReplicationClient;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Streaming};

use crate::dial;
use crate::error::{Error, Result};
use crate::parts::{self, Joiner};
use crate::previous_release::{self, UNANNOUNCED, comments};
use crate::settings::Settings;
use crate::wire::{Answer, Call, SessionAnswer, SessionCall, Terms};

/// An answer waits this long for memory, and looks this often. It outlasts the 10 s after which a client that has
/// stopped reading loses its result.
const MEMORY_WAIT_MAX: Duration = Duration::from_secs(15);
const MEMORY_POLL: Duration = Duration::from_millis(5);

/// An open session.
pub struct RemoteSession {
    requests: mpsc::Sender<pb::SessionRequest>,
    replies: Streaming<pb::SessionReply>,
    joiner: Joiner,
    settings: Settings,
    generation: u64,
    /// This is the name of the other side.
    node: String,
    protocol: Protocol,
    rights: Rights,
    epoch: Option<u64>,
    /// The other side has said that it has answered all that it took.
    was_dismissed: bool,
    /// Of the answer that arrives, or of the last one.
    memory: Reservation,
    lacked_memory: bool,
}

/// Why a call has no answer.
#[derive(Debug, Clone, thiserror::Error)]
pub enum CallError {
    /// It was not carried out, and never will be.
    #[error("{0}")]
    NotSent(Error),
    /// It is larger than it may be. Nothing was sent, and the session is as it was.
    #[error("the request has {0} bytes; at most {1} can be forwarded")]
    TooLarge(usize, usize),
    /// The other side cannot run it. Nothing was sent, and the session is as it was.
    #[error("{}", .0.message)]
    Refused(Failure),
    /// It may or may not have been carried out.
    #[error("{0}")]
    Lost(Error),
}

/// Why a session was not opened. Nothing was asked.
#[derive(Debug, Clone, thiserror::Error)]
pub enum OpenError {
    /// The other node does not want to.
    #[error("{}", .0.message)]
    Refused(Failure),
    /// It was not reached.
    #[error("{0}")]
    Unreached(Error),
}

impl RemoteSession {
    /// Opens one, for a node of this cluster and name.
    pub async fn open(
        client: &mut ReplicationClient<Channel>,
        cluster: &str,
        node: &str,
        settings: &Settings,
    ) -> Result<Self, OpenError> {
        let generation = settings.generation();
        let (requests, queued) = mpsc::channel(settings.messages_queued_max);
        let call = Call::Open {
            cluster: cluster.to_owned(),
            node: node.to_owned(),
        };
        let open = SessionCall {
            state: None,
            rights: Rights::default(),
            call,
            terms: Terms::default(),
        };
        // The other side's protocol is not known yet.
        for message in parts::cut_as(open.encode(), previous_release::wants_parts(UNANNOUNCED)) {
            let too_large = |_| OpenError::Unreached(Error::protocol("SessionOpen is too large"));
            requests.try_send(message).map_err(too_large)?;
        }
        let opened = client.session(dial::request(ReceiverStream::new(queued)));
        let replies = opened.await.map_err(|s| OpenError::Unreached(s.into()))?;
        let mut session = Self {
            requests,
            node: String::new(),
            protocol: dial::announced(replies.metadata()).unwrap_or(UNANNOUNCED),
            replies: replies.into_inner(),
            joiner: Joiner::new(settings.session_reply_bytes_max),
            settings: *settings,
            generation,
            was_dismissed: false,
            epoch: None,
            memory: Reservation::default(),
            lacked_memory: false,
            rights: Rights::default(),
        };
        match session
            .receive()
            .await
            .map_err(OpenError::Unreached)?
            .answer
        {
            Answer::Opened { node, epoch } => {
                (session.node, session.epoch) = (node, epoch);
                Ok(session)
            }
            Answer::Failed(failure) => Err(OpenError::Refused(failure)),
            _ => {
                let error = Error::protocol("unexpected response to SessionOpen");
                Err(OpenError::Unreached(error))
            }
        }
    }

    /// Returns why the other side is too old to run a call, if it is.
    pub fn refusal(&self, members: &Members) -> Option<String> {
        let shown = previous_release::of_primary(self.protocol, self.epoch);
        let described = || members.refusal(&self.node).filter(|_| shown == UNANNOUNCED);
        shown.refusal(&self.node).or_else(described)
    }

    /// Returns the protocol of the other side.
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// What is asked from now on is asked for a client with these rights.
    pub fn set_rights(&mut self, rights: Rights) {
        self.rights = rights;
    }

    /// Returns the epoch of every position in this session.
    pub fn epoch(&self) -> Option<u64> {
        self.epoch
    }

    /// False when another one should be opened for the next client, see [`Settings::generation`].
    pub fn is_current(&self) -> bool {
        self.generation == self.settings.generation()
    }

    /// The memory reserved for the results in the last answer. Keep it until they have been sent.
    pub fn take_result_memory(&mut self) -> Reservation {
        std::mem::take(&mut self.memory)
    }

    /// True when the last call was lost because this node had no memory for its answer.
    pub fn lacked_memory(&self) -> bool {
        self.lacked_memory
    }

    /// False once the other side ended the stream. Call it while nothing is asked.
    pub async fn is_alive(&mut self) -> bool {
        let word = self.replies.message();
        // Looks once and does not wait.
        tokio::time::timeout(Duration::ZERO, word).await.is_err()
    }

    /// Asks, and waits for the answer.
    pub async fn ask(
        &mut self,
        state: Option<SessionState>,
        mut call: Call,
        terms: Terms,
        deadline: Duration,
    ) -> Result<SessionAnswer, CallError> {
        if self.protocol() < Protocol::V6 {
            comments::write_options(&mut call).map_err(CallError::Refused)?;
        }
        let rights = self.rights;
        let request = SessionCall {
            state,
            rights,
            call,
            terms,
        };
        let request = request.encode();
        let (bytes, max) = (
            request.encoded_len(),
            self.settings.session_request_bytes_max,
        );
        if bytes > max {
            return Err(CallError::TooLarge(bytes, max));
        }
        for message in parts::cut_as(request, previous_release::wants_parts(self.protocol)) {
            let sent = self.requests.send(message);
            let sent = tokio::time::timeout(self.settings.send_deadline, sent).await;
            // Without its last part a call is not carried out.
            let error = match sent {
                Ok(Ok(())) => continue,
                Ok(Err(_)) => Error::network("the primary ended the session"),
                Err(_) => Error::network("the primary does not accept messages"),
            };
            return Err(CallError::NotSent(error));
        }
        match tokio::time::timeout(deadline, self.receive()).await {
            Ok(Err(error)) if self.was_dismissed => Err(CallError::NotSent(error)),
            Ok(answer) => answer.map_err(CallError::Lost),
            Err(_) => Err(CallError::Lost(Error::network(format!(
                "no answer within {deadline:?}"
            )))),
        }
    }

    async fn receive(&mut self) -> Result<SessionAnswer> {
        let mut waited = Duration::ZERO;
        self.memory = Reservation::default();
        loop {
            let message = self.replies.message().await.inspect_err(|status| {
                self.was_dismissed = status.code() == Code::Aborted;
            })?;
            let message = message.ok_or_else(|| Error::network("the primary ended the session"))?;
            if let Some(whole) = self.joiner.push(message)? {
                let mut answer = SessionAnswer::decode(whole)?;
                if self.protocol() < Protocol::V6 {
                    comments::read_reports(&mut answer.answer);
                }
                let bytes = cost_of(&answer.answer);
                // The rows exist already, and may be those of a commit. Trying first reports a shortage.
                if !self.memory.try_resize(bytes) {
                    self.memory.resize(bytes);
                }
                return Ok(answer);
            }
            // For the part, and for what is decoded from it.
            let bytes = self.memory.bytes() + 2 * PART_BYTES_MAX;
            self.reserve(bytes, &mut waited).await?;
        }
    }

    /// While this waits the other side is held back by flow control.
    async fn reserve(&mut self, bytes: usize, waited: &mut Duration) -> Result<()> {
        while !self.memory.try_resize(bytes) {
            if *waited > MEMORY_WAIT_MAX {
                self.lacked_memory = true;
                return Err(Error::network("no memory for the answer"));
            }
            let since = Instant::now();
            tokio::time::sleep(MEMORY_POLL).await;
            *waited += since.elapsed();
        }
        Ok(())
    }
}

fn cost_of(answer: &Answer) -> usize {
    match answer {
        Answer::Result(result) => cost_of_rows(&result.rows),
        Answer::Results(results, _) => results.iter().map(|r| cost_of_rows(&r.rows)).sum(),
        _ => 0,
    }
}
