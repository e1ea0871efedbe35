//! `POST /v1/execute` and `POST /v1/batch`: one statement or batch on a stream of its own.
//!
//! An error is the HTTP status here, with the error as body.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::Response;

use super::Dialect;
use super::request::{Batch, Statement};
use super::response::write_scanned_result;
use super::stream::Reply;
use crate::authentication::{address_of, sender};
use crate::body::decode;
use crate::error::WireError;
use crate::reply::{error_reply, json_bytes_reply};
use crate::{Frontend, key_of};

/// `/v1/execute`
pub async fn execute(State(frontend): State<Arc<Frontend>>, request: Request) -> Response<Body> {
    match run_statement(&frontend, request).await {
        Ok(reply) => finish(&frontend, reply),
        Err(error) => error_reply(&error),
    }
}

/// `/v1/batch`
pub async fn batch(State(frontend): State<Arc<Frontend>>, request: Request) -> Response<Body> {
    match run_batch(&frontend, request).await {
        Ok(reply) => finish(&frontend, reply),
        Err(error) => error_reply(&error),
    }
}

async fn run_statement(frontend: &Frontend, request: Request) -> Result<Reply, WireError> {
    let (parts, body) = request.into_parts();
    let who = sender(&parts.extensions)?;
    let body = frontend.bodies.read(&parts.headers, body).await?;
    let statement = decode(&body, || Statement::parse_v1(&body)).await??;
    let _held = body.decoded();
    let key = key_of(&parts.headers, true)?;
    let mut reply = start(frontend);
    let address = address_of(&parts.extensions);
    let _in_use = frontend.engine.acquire().await?;
    let mut stream = frontend
        .stream_for(&parts.headers, None, &who, address)
        .await?;
    if let Some(key) = key {
        stream.set_key(key);
    }
    let _memory = stream.admit(|cost| cost.statement(&statement)).await?;
    let result = stream.execute(statement, &mut reply).await?;
    write_scanned_result(
        &mut reply.out,
        &result,
        stream.rows_scanned(),
        Dialect::Libsql,
    );
    stream.close().await;
    Ok(reply)
}

async fn run_batch(frontend: &Frontend, request: Request) -> Result<Reply, WireError> {
    let (parts, body) = request.into_parts();
    let who = sender(&parts.extensions)?;
    let body = frontend.bodies.read(&parts.headers, body).await?;
    let batch = decode(&body, || Batch::parse_v1(&body)).await??;
    let _held = body.decoded();
    key_of(&parts.headers, false)?;
    let mut reply = start(frontend);
    let address = address_of(&parts.extensions);
    let _in_use = frontend.engine.acquire().await?;
    let mut stream = frontend
        .stream_for(&parts.headers, None, &who, address)
        .await?;
    let _memory = stream.admit(|cost| cost.batch(&batch)).await?;
    stream.batch(batch, &mut reply).await;
    stream.close().await;
    Ok(reply)
}

fn start(frontend: &Frontend) -> Reply {
    let mut reply = Reply::new(Dialect::Libsql, frontend.reply_bytes_max);
    reply.out.extend_from_slice(br#"{"result":"#);
    reply
}

fn finish(frontend: &Frontend, mut reply: Reply) -> Response<Body> {
    reply.out.push(b'}');
    let mut response = json_bytes_reply(200, reply.take_bytes());
    frontend.put_position(&mut response, &reply);
    response
}
