//! Helping a follower to give up changes of its own, and being helped.
//!
//! A follower that was told `FORKED` names the rows its own log has touched since, and gets one
//! batch that starts at the fork and holds them beside everything that was touched here. It is
//! a call of its own, like the copy of a database: when it is over the follower stands on the
//! source's history and begins an ordinary stream.
//!
//! A follower that was found different asks in the same way, from its own position, for the rows
//! that differ.
//!
//! Whatever speaks against it (no log back to the fork, a schema statement in the way)
//! is answered or read as "a snapshot first", which always works.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::batch::spool::Spool;
use tidegate_engine::exits::{Purpose, Ruling};
use tidegate_engine::{
    Batch, BatchLimits, Engine, Error as EngineError, FinalsKnown, ReadView, clock,
};
use tidegate_proto::peer::v1 as pb;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tonic::Streaming;

use crate::error::{Error, Result};
use crate::history::{Admission, Refusal, SnapshotReason, admit};
use crate::intake::{Intake, Verdict};
use crate::parts::{self, Joiner};
use crate::settings::Settings;
use crate::source::caller::Caller;
use crate::source::feeding::cut_part;
use crate::source::peer::Peer;
use crate::source::slots;
use crate::source::{Outbound, status};
use crate::wire::{self, FromSource, Greeting, Refused, RejoinAsk};
use crate::{dial, standing};

/// Bytes of a request. A follower that has touched more rows than fit takes a snapshot.
const REQUEST_BYTES_MAX: usize = 8 << 20;

/// A follower that asks.
pub struct Outgoing {
    /// Who asks.
    pub caller: Caller,
    /// This node.
    pub peer: Peer,
    /// The request, in parts.
    pub messages: Streaming<pb::RejoinRequest>,
    /// Where the batch goes.
    pub outbound: Outbound,
    /// One is answered at a time: each may hold many keys in memory.
    pub one_at_a_time: Arc<Semaphore>,
    /// Ends it.
    pub stop: CancellationToken,
}

impl Outgoing {
    /// Reads the request and answers it.
    pub async fn run(self) {
        let (outbound, stop) = (self.outbound.clone(), self.stop.clone());
        let answered = tokio::select! {
            () = stop.cancelled() => Err(Error::network("this node is stopping")),
            answered = self.answer() => answered,
        };
        if let Err(error) = answered {
            tracing::warn!(%error, "a replica's rejoin request failed");
            outbound.try_send(Err(status(&error))).ok();
        }
    }

    async fn answer(mut self) -> Result<()> {
        let permit = self.one_at_a_time.clone().acquire_owned().await;
        let _permit = permit.map_err(Error::network)?;
        let ask = self.receive().await?;
        self.caller.check(ask.hello.node.as_str())?;
        let peer = self.peer;
        // Not before it is needed: closing a database waits for its holders.
        let engine = peer.engine.borrow().clone();
        let engine = engine.ok_or_else(|| Error::network("no database is open"))?;
        let (outbound, runtime) = (self.outbound, Handle::current());
        let working = tokio::task::spawn_blocking(move || {
            let deadline = peer.settings.send_deadline;
            let send = |message| {
                let sent = tokio::time::timeout(deadline, outbound.send(Ok(message)));
                match runtime.block_on(sent) {
                    Ok(Ok(())) => Ok(()),
                    _ => Err(Error::network("the replica stopped reading")),
                }
            };
            let prepared = prepare(&engine, &peer, &ask)?;
            drop(engine);
            match prepared {
                Ok(batch) => {
                    send_batch(&batch, peer.settings.batch_part_bytes, send)?;
                    tracing::info!(
                        node = %ask.hello.node, from = %batch.from, to = %batch.to, rows = batch.rows,
                        "a replica is discarding its own changes to rejoin"
                    );
                    Ok(())
                }
                Err(greeting) => send(greeting.encode()),
            }
        });
        working.await.map_err(Error::network)?
    }

    async fn receive(&mut self) -> Result<RejoinAsk> {
        let deadline = self.peer.settings.send_deadline;
        let mut joiner = Joiner::new(REQUEST_BYTES_MAX);
        loop {
            let next = tokio::time::timeout(deadline, self.messages.message()).await;
            let next = next.map_err(|_| Error::network("the request stopped arriving"))??;
            let next = next.ok_or_else(|| Error::protocol("the request ended too early"))?;
            if let Some(whole) = joiner.push(next)? {
                return RejoinAsk::decode(whole);
            }
        }
    }
}

/// The batch, or why not.
fn prepare(engine: &Engine, peer: &Peer, ask: &RejoinAsk) -> Result<Result<Batch, Greeting>> {
    let mut connection = engine.store().reader_for(Purpose::Local)?;
    let (ours, facts) = standing::read(engine, &mut connection)?;
    if let Some(condition) = engine.store().condition(Purpose::Rejoin, Ruling::No) {
        let why = format!("the source {}", condition.words());
        return Ok(Err(refused(&ours.history, &why)));
    }
    let fork = match admit(&ours, facts, &ask.hello.standing) {
        Admission::SnapshotRequired(SnapshotReason::Forked { fork: Some(fork) }) => fork,
        Admission::SnapshotRequired(reason) => {
            let text = "this replica's own changes cannot be identified".to_owned();
            return Ok(Err(Greeting::SnapshotRequired(reason, text)));
        }
        Admission::Accepted if !ask.keys.is_empty() => {
            if ours.seq == ask.hello.standing.seq && facts.may_write {
                // A batch has to lead somewhere.
                engine.tick()?;
            }
            ask.hello.standing.seq
        }
        // Its history has moved meanwhile, or this node's: the handshake says what follows.
        Admission::Accepted | Admission::Refused(_) => {
            return Ok(Err(refused(&ours.history, "begin a stream")));
        }
    };
    if fork != ask.fork {
        let text = format!("the histories fork at {fork}, not at {}", ask.fork);
        return Ok(Err(refused(&ours.history, &text)));
    }
    slots::hold_for_copy(engine, &peer.followers, &ask.hello.node)?;
    let mut view = ReadView::begin(&mut connection, engine.store().gate())?;
    let limits = BatchLimits {
        bytes_max: peer.settings.batch_bytes_max,
        memory_max: peer.settings.spool_memory_bytes,
        committed_ms: clock::now_ms(),
        ..BatchLimits::default()
    };
    let mut known = FinalsKnown::default();
    let dir = engine.store().dir();
    match view.read_batch_with(fork, &ask.keys, &mut known, dir, &limits) {
        Ok(batch) => Ok(Ok(batch)),
        // What the follower names may not fit to what is here, which a snapshot repairs too.
        Err(
            EngineError::SnapshotRequired(text)
            | EngineError::Corrupt(text)
            | EngineError::Format(text),
        ) => {
            let reason = SnapshotReason::BelowFloor;
            Ok(Err(Greeting::SnapshotRequired(reason, text)))
        }
        Err(error) => Err(error.into()),
    }
}

fn refused(ours: &crate::history::History, text: &str) -> Greeting {
    Greeting::Refused(Refused {
        code: Refusal::NotReady,
        text: text.to_owned(),
        epoch: ours.epoch(),
    })
}

fn send_batch(
    batch: &Batch,
    part_bytes: usize,
    send: impl Fn(pb::SourceMessage) -> Result<()>,
) -> Result<()> {
    let mut offset = 0;
    while let Some((head, bytes)) = cut_part(batch, offset, part_bytes, 0)? {
        offset += bytes.len() as u64;
        send(wire::batch_part(&head, bytes.into()))?;
    }
    Ok(())
}

/// Asks the node at `url` for the batch. [`EngineError::SnapshotRequired`] if it cannot be had.
pub async fn fetch(url: &str, ask: RejoinAsk, settings: &Settings, dir: &Path) -> Result<Spool> {
    let mut spool = Spool::new(dir, settings.spool_memory_bytes);
    fetch_into(&mut spool, url, ask, settings).await?;
    Ok(spool)
}

/// Does the same with an empty spool, which shows after a failure how much had arrived.
pub(crate) async fn fetch_into(
    spool: &mut Spool,
    url: &str,
    ask: RejoinAsk,
    settings: &Settings,
) -> Result<()> {
    let fork = ask.fork;
    let request = ask.encode();
    if prost::Message::encoded_len(&request) > REQUEST_BYTES_MAX {
        return Err(snapshot("this node has changed too many rows by itself"));
    }
    let mut client = dial::dial(url, settings).await?;
    let messages: Vec<_> = parts::cut(request).collect();
    let asked = client.rejoin(dial::request(tokio_stream::iter(messages)));
    let mut answer = asked.await?.into_inner();
    let mut intake = Intake::new(fork, settings.batch_bytes_max);
    // The source reads everything since the fork before its first word, and others may be before
    // this node. That it lives is told by the connection's pings.
    let mut silence_max = Duration::MAX;
    while intake.received() == fork {
        let next = next(&mut answer, silence_max).await?;
        silence_max = settings.send_deadline;
        match next {
            FromSource::Part(head, data) => {
                if intake.part(&head, &data)? != Verdict::Duplicate {
                    spool.append(&data)?;
                }
            }
            FromSource::SnapshotRequired(_, text) => return Err(snapshot(&text)),
            FromSource::Refused(refused) => return Err(Error::network(refused.text)),
            _ => return Err(Error::protocol("no part of a batch")),
        }
    }
    Ok(())
}

async fn next(
    answer: &mut Streaming<pb::SourceMessage>,
    silence_max: Duration,
) -> Result<FromSource> {
    let next = tokio::time::timeout(silence_max, answer.message()).await;
    let next = next.map_err(|_| Error::network("the batch stopped arriving"))??;
    FromSource::decode(next.ok_or_else(|| Error::network("the batch ended too early"))?)
}

fn snapshot(why: &str) -> Error {
    Error::Engine(EngineError::SnapshotRequired(why.to_owned()))
}
