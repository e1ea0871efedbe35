//! The task of one stream: answers its requests in order.

use tokio::sync::mpsc;

use super::{FETCH_ENTRIES_MAX, Kind, Work, failed, lost, no_cursor, ok};
use crate::front::body::Held;
use crate::front::error::WireError;
use crate::front::hrana::Dialect;
use crate::front::hrana::cursor::CursorRun;
use crate::front::hrana::request::Request;
use crate::front::hrana::response::{self, write_flag};
use crate::front::hrana::stream::{Reply, Stream};
use crate::mounted::EngineSlot;

/// Bytes of one fetch, after which it ends early.
const FETCH_BYTES_MAX: usize = 1 << 20;

/// One stream of a connection. Ends when the connection does, which rolls back, and when the
/// database is closed: an idle client must not keep it open.
pub(super) struct StreamTask {
    stream: Stream,
    engine: EngineSlot,
    cursor: Option<OpenCursor>,
    replies: mpsc::Sender<Vec<u8>>,
    reply_bytes_max: usize,
}

struct OpenCursor {
    id: i32,
    run: CursorRun,
    /// Memory of its batch.
    _held: Held,
}

impl StreamTask {
    pub(super) fn new(
        stream: Stream,
        engine: EngineSlot,
        replies: mpsc::Sender<Vec<u8>>,
        reply_bytes_max: usize,
    ) -> Self {
        Self {
            stream,
            engine,
            cursor: None,
            replies,
            reply_bytes_max,
        }
    }

    pub(super) async fn run(mut self, mut queue: mpsc::Receiver<Work>) {
        let gone = self.replies.clone();
        let mut engine = self.engine.clone();
        loop {
            // It has waited in vain: what is queued behind that refusal must not run after all.
            if !self.stream.holds_engine() && !self.stream.let_go() {
                return lose(&self.replies, queue).await;
            }
            let work = tokio::select! {
                work = queue.recv() => work,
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
                held,
            }) = work
            else {
                return;
            };
            self.stream.set_rights(rights);
            if matches!(kind, Kind::Close) {
                self.stream.close().await;
                self.replies
                    .send(ok(request_id, "close_stream", |_| ()))
                    .await
                    .ok();
                return;
            }
            let answer = tokio::select! {
                answer = self.answer(request_id, kind, held) => answer,
                () = gone.closed() => return,
            };
            let room = tokio::select! {
                room = gone.reserve() => room,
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
            match room {
                Ok(room) => room.send(answer),
                Err(_) => return,
            }
        }
    }

    async fn answer(&mut self, id: i32, kind: Kind, held: Held) -> Vec<u8> {
        self.stream.take_hold().await;
        match kind {
            Kind::Request(request) => match self.request(id, request).await {
                Ok(answer) => answer,
                Err(error) => failed(id, &error),
            },
            Kind::OpenCursor(cursor, batch) => {
                self.cursor = Some(OpenCursor {
                    id: cursor,
                    run: CursorRun::new(batch),
                    _held: held,
                });
                ok(id, "open_cursor", |_| ())
            }
            Kind::FetchCursor(cursor, count) => self.fetch(id, cursor, count).await,
            Kind::CloseCursor => {
                self.cursor = None;
                ok(id, "close_cursor", |_| ())
            }
            Kind::Close => unreachable!("handled by the loop"),
        }
    }

    async fn request(&mut self, id: i32, request: Request) -> Result<Vec<u8>, WireError> {
        let mut reply = Reply::new(Dialect::Libsql, self.reply_bytes_max);
        let result = br#","result":"#;
        Ok(match request {
            Request::Execute(statement) => {
                let set = self.stream.execute(statement, &mut reply).await?;
                ok(id, "execute", |out| {
                    out.extend_from_slice(result);
                    response::write_result(out, &set, Dialect::Libsql);
                })
            }
            Request::Batch(batch) => {
                self.stream.batch(batch, &mut reply).await;
                ok(id, "batch", |out| {
                    out.extend_from_slice(result);
                    out.append(&mut reply.out);
                })
            }
            Request::Sequence(sql) => {
                self.stream.sequence(&sql, &mut reply).await?;
                ok(id, "sequence", |_| ())
            }
            Request::Describe(sql) => {
                let described = self.stream.describe(&sql).await?;
                ok(id, "describe", |out| {
                    out.extend_from_slice(result);
                    response::write_described(out, &described);
                })
            }
            Request::GetAutocommit => {
                let autocommit = self.stream.is_autocommit();
                ok(id, "get_autocommit", |out| {
                    write_flag(out, "is_autocommit", autocommit);
                })
            }
            Request::StoreSql(..) | Request::CloseSql(_) | Request::Close => {
                unreachable!("handled by the connection")
            }
        })
    }

    async fn fetch(&mut self, id: i32, cursor: i32, count: u32) -> Vec<u8> {
        let open = self.cursor.as_mut().filter(|open| open.id == cursor);
        let Some(OpenCursor { run, .. }) = open else {
            return failed(id, &no_cursor(cursor));
        };
        let mut reply = Reply::new(Dialect::Libsql, self.reply_bytes_max);
        let mut done = false;
        for index in 0..count.min(FETCH_ENTRIES_MAX) {
            let start = reply.out.len();
            if index > 0 {
                reply.out.push(b',');
            }
            if !run.write_next(&mut self.stream, &mut reply).await {
                reply.out.truncate(start);
                done = true;
                break;
            }
            if reply.out.len() > FETCH_BYTES_MAX {
                break;
            }
        }
        ok(id, "fetch_cursor", |out| {
            out.extend_from_slice(br#","entries":["#);
            out.append(&mut reply.out);
            out.push(b']');
            write_flag(out, "done", done);
        })
    }
}

/// Answers what was queued for a stream that has ended in the meantime.
async fn lose(replies: &mpsc::Sender<Vec<u8>>, mut queue: mpsc::Receiver<Work>) {
    queue.close();
    while let Some(work) = queue.recv().await {
        let answer = match work.kind {
            Kind::Close => ok(work.request_id, "close_stream", |_| ()),
            _ => failed(work.request_id, &lost()),
        };
        replies.send(answer).await.ok();
    }
}
