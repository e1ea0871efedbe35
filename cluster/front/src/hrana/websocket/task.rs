//! The task of one stream: answers its requests in order.

use axum::body::Bytes;
use tidegate_engine::memory::claims::kept::Kept;
use tidegate_node::mounted::EngineSlot;
use tokio::sync::mpsc;

use super::{
    END_OK, FETCH_ENTRIES_MAX, Kind, STREAMS, Work, begin_ok, failed, lost, no_cursor,
    no_room_for_stream, ok,
};
use crate::body::Held;
use crate::error::WireError;
use crate::hrana::Dialect;
use crate::hrana::cursor::CursorRun;
use crate::hrana::request::Request;
use crate::hrana::response::{self, write_flag};
use crate::hrana::stream::{Reply, Stream};
use crate::results;

/// Bytes of one fetch, after which it ends early.
const FETCH_BYTES_MAX: usize = 1 << 20;

/// One stream of a connection. Ends when the connection does, which rolls back, and when the
/// database is closed: an idle client must not keep it open.
pub(super) struct StreamTask {
    stream: Stream,
    engine: EngineSlot,
    cursor: Option<OpenCursor>,
    /// Its database could not be opened, or a request found no memory.
    is_lost: bool,
    replies: mpsc::Sender<Bytes>,
    reply_bytes_max: usize,
    _memory: Kept,
}

struct OpenCursor {
    id: i32,
    /// `None` once its rows were dropped because they were not fetched.
    run: Option<CursorRun>,
    /// Memory of its batch.
    _held: Held,
}

impl StreamTask {
    pub(super) fn new(
        stream: Stream,
        engine: EngineSlot,
        replies: mpsc::Sender<Bytes>,
        reply_bytes_max: usize,
        memory: Kept,
    ) -> Self {
        Self {
            stream,
            engine,
            cursor: None,
            is_lost: false,
            replies,
            reply_bytes_max,
            _memory: memory,
        }
    }

    pub(super) async fn run(mut self, mut queue: mpsc::Receiver<Work>) {
        let gone = self.replies.clone();
        let mut engine = self.engine.clone();
        loop {
            // It has waited in vain: what is queued behind that refusal must not run after all.
            if self.is_lost || !self.stream.holds_engine() && !self.stream.let_go() {
                drop(self.stream);
                return lose(&self.replies, queue).await;
            }
            let run = self.cursor.as_ref().and_then(|open| open.run.as_ref());
            let holds_memory = run.is_some_and(CursorRun::holds_memory);
            let work = tokio::select! {
                work = queue.recv() => work,
                () = results::stalled(), if holds_memory => {
                    if let Some(open) = &mut self.cursor {
                        open.run = None;
                    }
                    self.stream.abandon_rows().await;
                    continue;
                }
                () = engine.closed(), if self.stream.holds_engine() => {
                    if self.stream.let_go() {
                        continue;
                    }
                    drop(self.stream);
                    return lose(&self.replies, queue).await;
                }
            };
            let Some(Work {
                request_id,
                kind,
                rights,
                freshness,
                held,
            }) = work
            else {
                return;
            };
            self.stream.set_rights(rights);
            self.stream.set_freshness(freshness);
            if matches!(kind, Kind::Close) {
                self.stream.close().await;
                self.replies
                    .send(ok(request_id, "close_stream", |_| ()).into())
                    .await
                    .ok();
                return;
            }
            let answer = tokio::select! {
                answer = self.answer(request_id, kind, held) => answer,
                () = gone.closed() => return,
            };
            let permit = tokio::select! {
                permit = gone.reserve() => permit,
                // A client that reads slowly must not keep a database from being closed.
                () = engine.closed() => {
                    if !self.stream.let_go() {
                        drop(self.stream);
                        self.replies.send(answer).await.ok();
                        return lose(&self.replies, queue).await;
                    }
                    gone.reserve().await
                }
            };
            match permit {
                Ok(permit) => permit.send(answer),
                Err(_) => return,
            }
        }
    }

    /// A database that is closing opens again only when this stream has let go of it.
    async fn acquire(&mut self) -> Result<impl Send + use<>, WireError> {
        // Small results are not counted, and each stream may keep one for a cursor or for a slow client.
        if STREAMS.is_overdrawn() && self.stream.is_autocommit() {
            return Err(no_room_for_stream());
        }
        let mut acquiring = std::pin::pin!(self.engine.acquire());
        let closed = async { self.engine.clone().closed().await };
        tokio::select! {
            biased;
            in_use = &mut acquiring => Ok(in_use?),
            () = closed, if self.stream.holds_engine() => match self.stream.let_go() {
                true => Ok(acquiring.await?),
                false => Err(crate::closed()),
            },
        }
    }

    async fn answer(&mut self, id: i32, kind: Kind, held: Held) -> Bytes {
        let _in_use = match self.acquire().await {
            Ok(in_use) => in_use,
            Err(error) => {
                // What is queued behind a refused BEGIN must not run without it.
                self.is_lost = true;
                return failed(id, &error).into();
            }
        };
        self.stream.take_hold().await;
        if !matches!(kind, Kind::FetchCursor(..)) {
            self.stream.abandon_rows().await;
        }
        let mut reply = Reply::new(Dialect::Libsql, self.reply_bytes_max);
        let written = match kind {
            Kind::Request(request) => self.request(id, request, &mut reply).await,
            Kind::OpenCursor(cursor, batch) => {
                self.cursor = Some(OpenCursor {
                    id: cursor,
                    run: Some(CursorRun::new(batch)),
                    _held: held,
                });
                return ok(id, "open_cursor", |_| ()).into();
            }
            Kind::FetchCursor(cursor, count) => self.fetch(id, cursor, count, &mut reply).await,
            Kind::CloseCursor => {
                self.cursor = None;
                return ok(id, "close_cursor", |_| ()).into();
            }
            Kind::Close => unreachable!("handled by the loop"),
        };
        if let Err(error) = written {
            return failed(id, &error).into();
        }
        reply.out.extend_from_slice(END_OK);
        reply.take_bytes()
    }

    /// Writes the response, but for its end.
    async fn request(
        &mut self,
        id: i32,
        request: Request,
        reply: &mut Reply,
    ) -> Result<(), WireError> {
        let begin_result = |out: &mut Vec<u8>, kind| {
            begin_ok(out, id, kind);
            out.extend_from_slice(br#","result":"#);
        };
        let admitted = self
            .stream
            .admit(|cost| cost.requests(std::slice::from_ref(&request)))
            .await;
        // The refused request may hold a BEGIN on which those behind it rely.
        let _memory = admitted.inspect_err(|_| self.is_lost = true)?;
        match request {
            Request::Execute(statement) => {
                let set = self.stream.execute(statement, reply).await?;
                begin_result(&mut reply.out, "execute");
                response::write_scanned_result(
                    &mut reply.out,
                    &set,
                    self.stream.rows_scanned(),
                    Dialect::Libsql,
                );
            }
            Request::Batch(batch) => {
                begin_result(&mut reply.out, "batch");
                self.stream.batch(batch, reply).await;
            }
            Request::Sequence(sql) => {
                self.stream.sequence(&sql, reply).await?;
                begin_ok(&mut reply.out, id, "sequence");
            }
            Request::Describe(sql) => {
                let described = self.stream.describe(&sql).await?;
                begin_result(&mut reply.out, "describe");
                response::write_described(&mut reply.out, &described);
            }
            Request::GetAutocommit => {
                begin_ok(&mut reply.out, id, "get_autocommit");
                write_flag(&mut reply.out, "is_autocommit", self.stream.is_autocommit());
            }
            Request::StoreSql(..) | Request::CloseSql(_) | Request::Close => {
                unreachable!("handled by the connection")
            }
        }
        Ok(())
    }

    /// The same for a cursor's next entries.
    async fn fetch(
        &mut self,
        id: i32,
        cursor: i32,
        count: u32,
        reply: &mut Reply,
    ) -> Result<(), WireError> {
        let open = self.cursor.as_mut().filter(|open| open.id == cursor);
        let open = open.ok_or_else(|| no_cursor(cursor))?;
        let run = open.run.as_mut().ok_or_else(results::cursor_dropped)?;
        begin_ok(&mut reply.out, id, "fetch_cursor");
        reply.out.extend_from_slice(br#","entries":["#);
        let mut done = false;
        for index in 0..count.min(FETCH_ENTRIES_MAX) {
            let start = reply.out.len();
            if index > 0 {
                reply.out.push(b',');
            }
            if !run.write_next(&mut self.stream, reply).await {
                reply.out.truncate(start);
                done = true;
                break;
            }
            if reply.out.len() > FETCH_BYTES_MAX {
                break;
            }
        }
        reply.out.push(b']');
        write_flag(&mut reply.out, "done", done);
        Ok(())
    }
}

/// Answers what was queued for a stream that has ended in the meantime.
async fn lose(replies: &mpsc::Sender<Bytes>, mut queue: mpsc::Receiver<Work>) {
    queue.close();
    while let Some(work) = queue.recv().await {
        let answer = match work.kind {
            Kind::Close => ok(work.request_id, "close_stream", |_| ()),
            _ => failed(work.request_id, &lost()),
        };
        replies.send(answer.into()).await.ok();
    }
}
