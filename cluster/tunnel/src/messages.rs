//! What two nodes say in a tunnel for HTTP, and at the start of one for a WebSocket.
//!
//! A message is its length in four bytes, big-endian, and its bytes. A request is a [`Question`] and its body. The answer
//! is a [`Verdict`], and after a [`Head`] the body: as one message, or in pieces that end with an empty one.

use std::future::poll_fn;
use std::io;

use axum::body::Bytes;
use axum::http::{HeaderMap, HeaderName, HeaderValue};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tidegate_access::auth::Principal;
use tidegate_databases::Name;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_front::results::stalled;
use tidegate_front::retry::Setback;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::stream::{FRAME_BYTES_MAX, Tunnel};
use crate::tunnels::HEAD_BYTES_MAX;

/// Who is to answer.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Target {
    /// The primary of the shard that has this database; `None` is `default`.
    Owner(Option<Name>),
    /// The node that has the request's stream in this database, whether or not it leads.
    Stream(Option<Name>),
    /// The same primary as for `Owner`, also without shards, for an embedded replica.
    Mirror,
    /// The primary of a shard.
    Shard,
    /// The member of this name, in whatever role.
    Node(String),
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Question {
    pub target: Target,
    pub caller: Principal,
    pub method: String,
    pub uri: String,
    pub headers: Headers,
}

pub(crate) type Verdict<T> = Result<T, Refusal>;

/// Nothing was run, and the tunnel ends.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Refusal {
    /// The database is on another shard.
    NotOwner,
    /// This node cannot answer for its shard, for this reason.
    Unavailable(String),
    /// The code and message of an error for the client.
    Failed(String, String),
}

/// Of a response.
#[derive(Serialize, Deserialize)]
pub(crate) struct Head {
    pub status: u16,
    pub headers: Headers,
    pub shape: Shape,
}

/// How a response's body is sent.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Shape {
    Whole,
    Pieces,
    /// Pieces of a change feed, each with whole events.
    Events,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Headers(Vec<(String, String)>);

impl Refusal {
    pub fn setback(&self) -> Setback {
        match self {
            Self::NotOwner | Self::Unavailable(_) => Setback::NotRun,
            Self::Failed(..) => Setback::Final,
        }
    }
}

impl From<WireError> for Refusal {
    fn from(error: WireError) -> Self {
        match error.code {
            ErrorCode::NotReady => Self::Unavailable(error.message),
            code => Self::Failed(code.to_string(), error.message),
        }
    }
}

impl From<Refusal> for WireError {
    fn from(refusal: Refusal) -> Self {
        let not_ready = |why: String| Self::new(ErrorCode::NotReady, why);
        match refusal {
            Refusal::NotOwner => not_ready(
                "the database is changing its shard. Nothing was run; try again".to_owned(),
            ),
            Refusal::Unavailable(why) => not_ready(why),
            Refusal::Failed(code, message) => Self::new(ErrorCode::received(&code), message),
        }
    }
}

impl Headers {
    pub(crate) fn of(all: &HeaderMap, travels: impl Fn(&str) -> bool) -> Self {
        let chosen = all.iter().filter(|(name, _)| travels(name.as_str()));
        Self(
            chosen
                .map(|(name, value)| {
                    (
                        name.as_str().to_owned(),
                        String::from_utf8_lossy(value.as_bytes()).into_owned(),
                    )
                })
                .collect(),
        )
    }

    pub(crate) fn decode(self) -> io::Result<HeaderMap> {
        let mut all = HeaderMap::new();
        for (name, value) in self.0 {
            let name = HeaderName::try_from(name).map_err(io::Error::other)?;
            let value = HeaderValue::try_from(value).map_err(io::Error::other)?;
            all.try_append(name, value).map_err(io::Error::other)?;
        }
        Ok(all)
    }
}

pub(crate) fn malformed(why: impl ToString) -> WireError {
    WireError::new(ErrorCode::Malformed, why.to_string())
}

fn length_of(bytes: &[u8]) -> io::Result<[u8; 4]> {
    u32::try_from(bytes.len())
        .map(u32::to_be_bytes)
        .map_err(io::Error::other)
}

impl Tunnel {
    /// Sends JSON, and a body behind it. Short ones share a frame.
    pub(crate) async fn send(
        &mut self,
        head: &impl Serialize,
        body: Option<&[u8]>,
    ) -> io::Result<()> {
        let mut out = Vec::with_capacity(1_000);
        out.extend([0; 4]);
        serde_json::to_writer(&mut out, head)?;
        let length = length_of(&out[4..])?;
        out[..4].copy_from_slice(&length);
        match body {
            Some(body) => self.send_behind(out, body).await,
            None => self.write_all(&out).await,
        }
    }

    pub(crate) async fn send_piece(&mut self, piece: &[u8]) -> io::Result<()> {
        self.send_behind(Vec::new(), piece).await
    }

    async fn send_behind(&mut self, mut out: Vec<u8>, message: &[u8]) -> io::Result<()> {
        out.extend(length_of(message)?);
        let (first, rest) =
            message.split_at(message.len().min(FRAME_BYTES_MAX.saturating_sub(out.len())));
        out.extend_from_slice(first);
        for frame in [&out[..]].into_iter().chain(rest.chunks(FRAME_BYTES_MAX)) {
            tokio::select! {
                biased;
                written = self.write_all(frame) => written?,
                () = stalled() => return Err(io::ErrorKind::TimedOut.into()),
            }
        }
        Ok(())
    }

    pub(crate) async fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        Ok(serde_json::from_slice(&self.message().await?)?)
    }

    /// A short message.
    pub(crate) async fn message(&mut self) -> io::Result<Bytes> {
        match self.length().await? {
            length @ ..=HEAD_BYTES_MAX => self.exactly(length).await,
            _ => Err(io::ErrorKind::InvalidData.into()),
        }
    }

    /// Of the next message.
    pub(crate) async fn length(&mut self) -> io::Result<usize> {
        Ok(self.read_u32().await? as usize)
    }

    pub(crate) async fn exactly(&mut self, length: usize) -> io::Result<Bytes> {
        let mut all = Vec::new();
        while all.len() < length {
            let more = self.up_to(length - all.len()).await?;
            if more.len() == length {
                return Ok(more);
            }
            all.reserve_exact(length - all.len());
            all.extend_from_slice(&more);
        }
        Ok(all.into())
    }

    /// At least one byte.
    pub(crate) async fn up_to(&mut self, max: usize) -> io::Result<Bytes> {
        let bytes = poll_fn(|context| self.poll_take(context, max)).await?;
        if bytes.is_empty() {
            Err(io::ErrorKind::UnexpectedEof.into())
        } else {
            Ok(bytes)
        }
    }
}
