//! `POST /v2/pipeline` and `POST /v3/pipeline`.

use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request as HttpRequest, State};
use axum::http::Response;
use tidegate_access::auth::Who;
use tidegate_engine::ErrorCode;
use tidegate_engine::Seq;

use super::request::{Pipeline, Request};
use super::response::{write_failed, write_quoted_number};
use super::stream::{Reply, Stream};
use super::value::{write_integer, write_string};
use super::{Dialect, lost, relay};
use crate::authentication::{address_of, sender};
use crate::body::decode;
use crate::error::WireError;
use crate::reply::{error_reply, json_bytes_reply};
use crate::session::Discards;
use crate::{Frontend, freshness, key_of};

/// `/v2/pipeline`: `@libsql/client` and curl.
pub async fn v2(State(frontend): State<Arc<Frontend>>, request: HttpRequest) -> Response<Body> {
    answer(&frontend, request, Dialect::Libsql).await
}

/// `/v3/pipeline`: Turso's serverless clients and the others.
pub async fn v3(State(frontend): State<Arc<Frontend>>, request: HttpRequest) -> Response<Body> {
    answer(&frontend, request, Dialect::Turso).await
}

async fn answer(frontend: &Frontend, request: HttpRequest, dialect: Dialect) -> Response<Body> {
    let address = address_of(request.extensions());
    match sender(request.extensions()) {
        // It is large, and each layer of the router moves what it is given.
        Ok(who) => Box::pin(answer_for(frontend, (&who, address), request, dialect)).await,
        Err(error) => error_reply(&error),
    }
}

/// The same for an authenticated client.
pub(crate) async fn answer_for(
    frontend: &Frontend,
    client: (&Who, Option<IpAddr>),
    request: HttpRequest,
    dialect: Dialect,
) -> Response<Body> {
    let answered = run(frontend, client, request, dialect).await;
    answered.unwrap_or_else(|error| error_reply(&error))
}

/// Runs all requests on one stream. If the client goes away this future is dropped in the
/// middle, the stream with it, and an open transaction is rolled back.
async fn run(
    frontend: &Frontend,
    (who, address): (&Who, Option<IpAddr>),
    request: HttpRequest,
    dialect: Dialect,
) -> Result<Response<Body>, WireError> {
    let (parts, body) = request.into_parts();
    let body = frontend.bodies.read(&parts.headers, body).await?;
    let pipeline = decode(&body, || Pipeline::parse(&body)).await??;
    if let Some((way, holder)) = frontend.streams.elsewhere(pipeline.baton.as_deref()) {
        drop(pipeline);
        return relay::send(&*way, holder, (who, address), (parts, body)).await;
    }
    let _held = body.decoded();
    let key = key_of(&parts.headers, is_single(&pipeline.requests))?;
    let _in_use = frontend.engine.acquire().await?;
    let mut stream = frontend
        .stream_for(&parts.headers, pipeline.baton.as_deref(), who, address)
        .await
        .map_err(|error| {
            lost::for_pipeline(error, pipeline.baton.as_deref(), &pipeline.requests)
        })?;
    if let Some(key) = key {
        stream.set_key(key);
    }
    let mut reply = Reply::new(dialect, frontend.reply_bytes_max);
    reply.out.extend_from_slice(br#"{"results":["#);
    let admitted = stream.admit(|cost| cost.requests(&pipeline.requests)).await;
    let closed = match (discarded_by(&stream, &pipeline.requests), &admitted) {
        (Discards::Nothing, Ok(_)) => answer_all(&mut stream, pipeline.requests, &mut reply).await,
        // Clients send what they have queued with the next baton, unless the whole exchange fails.
        (_, Err(error)) if pipeline.requests.last() != Some(&Request::Close) => {
            stream.close().await;
            return Err(error.clone());
        }
        (Discards::Nothing | Discards::Begun, Err(error)) => {
            let requests = pipeline.requests;
            Box::pin(refuse_all(&mut stream, requests, error, &mut reply)).await
        }
        (Discards::Begun, Ok(_)) => {
            Box::pin(answer_begin(&mut stream, pipeline.requests, &mut reply)).await
        }
        (Discards::UnlessReleased, Ok(_)) => {
            Box::pin(answer_release(&mut stream, pipeline.requests, &mut reply)).await
        }
        (Discards::Open | Discards::UnlessReleased, _) => {
            Box::pin(refuse_close(&mut stream, &mut reply)).await;
            false
        }
    };
    drop(admitted);
    let is_continued = !closed && !stream.is_stateless();
    let baton = if closed {
        stream.close().await;
        None
    } else {
        keep(frontend, stream, frontend.epoch())
    };
    let base_url = freshness::base_url(frontend.config.base_url.as_deref(), &parts.headers);
    let mut response = finish(frontend, reply, baton, base_url);
    if is_continued {
        response.extensions_mut().insert(crate::reply::Continued);
    }
    Ok(response)
}

/// Returns true if the last request closes the stream.
async fn answer_all(stream: &mut Stream, mut requests: Vec<Request>, reply: &mut Reply) -> bool {
    if requests.len() > 2 {
        // A stored text may change on the way, so only what comes before the first other request is looked at.
        let statements = requests.iter_mut().map_while(|request| match request {
            Request::Execute(statement) => Some(statement),
            _ => None,
        });
        stream.spare_conflicts(statements);
    }
    let mut closed = false;
    for (index, request) in requests.into_iter().enumerate() {
        if index > 0 {
            reply.out.push(b',');
        }
        closed = request == Request::Close;
        stream.answer(request, reply).await;
    }
    closed
}

/// Like [`answer_all`], but each request that would run SQL fails with this error.
async fn refuse_all(
    stream: &mut Stream,
    requests: Vec<Request>,
    error: &WireError,
    reply: &mut Reply,
) -> bool {
    let closed = requests.last() == Some(&Request::Close);
    for (index, request) in requests.into_iter().enumerate() {
        if index > 0 {
            reply.out.push(b',');
        }
        match request {
            Request::Close
            | Request::GetAutocommit
            | Request::StoreSql(..)
            | Request::CloseSql(_) => stream.answer(request, reply).await,
            _ => write_failed(&mut reply.out, error),
        }
    }
    closed
}

/// Tells what a request discards, if it has the form in which published clients send a call that they take to be outside
/// a transaction. Their application would go on in the belief that the transaction is open.
fn discarded_by(stream: &Stream, requests: &[Request]) -> Discards {
    let text = |sql| stream.stored.resolve(sql).ok().map(|it| &**it);
    let session = &stream.session;
    match requests {
        [
            Request::Batch(batch),
            Request::GetAutocommit,
            Request::Close,
        ] => {
            let steps = batch.steps.iter();
            session.discarded_after(steps.filter_map(|step| text(&step.statement.sql)))
        }
        [
            Request::Execute(statement),
            Request::GetAutocommit,
            Request::Close,
        ] => session.discarded_after(text(&statement.sql).into_iter()),
        [Request::Execute(statement), Request::Close] if stream.is_autocommit() => {
            session.discarded_after(text(&statement.sql).into_iter())
        }
        _ => Discards::Nothing,
    }
}

/// Answers such a request that begins a transaction, and closes the stream. It fails even if the transaction has begun.
async fn answer_begin(stream: &mut Stream, mut requests: Vec<Request>, reply: &mut Reply) -> bool {
    let start = reply.out.len();
    stream.answer(requests.remove(0), reply).await;
    if !stream.is_autocommit() {
        let error = WireError::new(
            ErrorCode::Refused,
            "the request begins a transaction and closes its stream, so each later write would commit alone. The \
             transaction was rolled back. With the `libsql` client, send BEGIN before the first SAVEPOINT. With \
             `@libsql/client`, use `transaction()` or `batch()`",
        );
        stream.session.roll_back().await;
        reply.out.truncate(start);
        write_failed(&mut reply.out, &error);
    }
    reply.out.push(b',');
    answer_all(stream, requests, reply).await
}

/// Answers such a request with a RELEASE. Returns true if that has ended the transaction, so that the stream closes.
async fn answer_release(
    stream: &mut Stream,
    mut requests: Vec<Request>,
    reply: &mut Reply,
) -> bool {
    let start = reply.out.len();
    stream.answer(requests.remove(0), reply).await;
    if stream.is_autocommit() {
        reply.out.push(b',');
        return answer_all(stream, requests, reply).await;
    }
    reply.out.truncate(start);
    refuse_close(stream, reply).await;
    false
}

/// Fails such a request, and its transaction. The stream stays open, or the rest of the transaction would commit alone.
async fn refuse_close(stream: &mut Stream, reply: &mut Reply) {
    let error = WireError::new(
        ErrorCode::Refused,
        "the transaction could never commit, because a request in it closes the stream. The `libsql` client does that with a \
         statement that was prepared before BEGIN: prepare it inside the transaction, and send BEGIN with `exec` or `run`. None of the transaction's \
         statements took effect; end it with ROLLBACK",
    );
    stream.session.abandon(error.clone()).await;
    write_failed(&mut reply.out, &error);
    reply.out.push(b',');
    stream.answer(Request::GetAutocommit, reply).await;
    reply.out.push(b',');
    write_failed(&mut reply.out, &error);
}

/// One statement, and otherwise nothing that runs any.
fn is_single(requests: &[Request]) -> bool {
    let mut others = requests
        .iter()
        .filter(|request| !matches!(request, Request::Close | Request::GetAutocommit));
    matches!(
        (others.next(), others.next()),
        (Some(Request::Execute(_)), None)
    )
}

/// Keeps the stream for its next request. When the table is full, one without state may be
/// closed silently; one with a transaction must not, or its client would go on outside of it. What
/// the request has committed stays committed, so it is answered, and the next one is told.
fn keep(frontend: &Frontend, stream: Stream, epoch: u64) -> Option<String> {
    let (stateless, holds, settings) =
        (stream.is_stateless(), stream.holds(), stream.own_settings());
    match frontend.streams.put(stream, epoch) {
        Ok(baton) => Some(baton),
        Err(_) if stateless => settings.map(|it| frontend.streams.issue_unkept(holds, it)),
        Err(_) => Some(frontend.streams.issue_expired(epoch)),
    }
}

fn finish(
    frontend: &Frontend,
    mut reply: Reply,
    baton: Option<String>,
    base_url: Option<String>,
) -> Response<Body> {
    let mut out = std::mem::take(&mut reply.out);
    out.push(b']');
    write_stream_fields(&mut out, frontend, baton.as_deref(), base_url.as_deref());
    out.extend_from_slice(br#","replication_index":"#);
    write_quoted_number(&mut out, reply.position.map(Seq::get));
    out.push(b'}');
    reply.out = out;
    let mut response = json_bytes_reply(200, reply.take_bytes());
    frontend.put_position(&mut response, &reply);
    response
}

/// Writes `,"baton":…,"base_url":…` and, with a baton, `stream_ttl_ms`.
pub(super) fn write_stream_fields(
    out: &mut Vec<u8>,
    frontend: &Frontend,
    baton: Option<&str>,
    base_url: Option<&str>,
) {
    let optional = |out: &mut Vec<u8>, text: Option<&str>| match text {
        Some(text) => write_string(out, text),
        None => out.extend_from_slice(b"null"),
    };
    out.extend_from_slice(br#","baton":"#);
    optional(out, baton);
    out.extend_from_slice(br#","base_url":"#);
    optional(out, base_url.filter(|_| baton.is_some()));
    if baton.is_some() {
        out.extend_from_slice(br#","stream_ttl_ms":"#);
        write_integer(out, frontend.streams.idle().as_millis());
    }
}
