//! The handshake, and messages that are sent in fragments.
//!
//! The library copies each frame into a buffer that never shrinks. A result in one frame would be in
//! memory twice while it is sent, and once for as long as its connection lives.

use axum::body::{Body, Bytes};
use axum::extract::FromRequestParts;
use axum::extract::ws::WebSocketUpgrade;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::http::request::Parts;
use axum::http::{HeaderValue, Response, StatusCode, header};
use futures_util::{Sink, SinkExt};
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use tidegate_replica::link::Link;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::intake::{Bounds, Intake};

/// Read at once. So many bytes are cleared before each try, 128 KiB unless told.
const READ_BYTES: usize = 16 << 10;
/// The largest frame that is sent.
const FRAGMENT_BYTES: usize = 128 << 10;

pub(super) type WebSocket = WebSocketStream<Link>;

/// A connection that becomes a WebSocket once the response has been sent.
pub(super) struct Opening {
    upgrade: Option<OnUpgrade>,
    bounds: Bounds,
}

/// Checks a request for a WebSocket whose messages have these bounds, and gives the response.
pub(super) async fn accept(
    request: &mut Parts,
    bounds: Bounds,
) -> Result<(Response<Body>, Opening), WebSocketUpgradeRejection> {
    let upgrade = request.extensions.get::<OnUpgrade>().cloned();
    let checked = WebSocketUpgrade::from_request_parts(request, &()).await?;
    let checked = checked.protocols(["hrana3", "hrana2", "hrana1"]);
    let key = request.headers.get(header::SEC_WEBSOCKET_KEY);
    let key = derive_accept_key(key.map_or(&[], HeaderValue::as_bytes));
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    let headers = response.headers_mut();
    headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
    headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
    let key = HeaderValue::try_from(key).expect("Base64 is visible ASCII");
    headers.insert(header::SEC_WEBSOCKET_ACCEPT, key);
    if let Some(protocol) = checked.selected_protocol() {
        headers.insert(header::SEC_WEBSOCKET_PROTOCOL, protocol.clone());
    }
    Ok((response, Opening { upgrade, bounds }))
}

/// Returns the server's end of a connection whose handshake is done.
pub(super) async fn as_server(link: Link, bounds: Bounds) -> WebSocket {
    let intake = Box::new(Intake::new(link, bounds));
    over(intake, Role::Server, Some(bounds.bytes_max)).await
}

/// Returns the client's end.
pub(super) async fn as_client(link: Link) -> WebSocket {
    over(link, Role::Client, None).await
}

async fn over(link: Link, role: Role, bytes_max: Option<usize>) -> WebSocket {
    let config = WebSocketConfig::default()
        .read_buffer_size(READ_BYTES)
        .max_message_size(bytes_max)
        .max_frame_size(bytes_max);
    WebSocketStream::from_raw_socket(link, role, Some(config)).await
}

impl Opening {
    /// `None` when the client has gone.
    pub(super) async fn open(self) -> Option<WebSocket> {
        let socket = TokioIo::new(self.upgrade?.await.ok()?);
        Some(as_server(Box::new(socket), self.bounds).await)
    }
}

/// Sends a text message.
pub(super) async fn send(
    socket: &mut (impl Sink<Message, Error = Error> + Unpin),
    mut json: Bytes,
) -> Result<(), Error> {
    let mut kind = Data::Text;
    loop {
        let fragment = json.split_to(json.len().min(FRAGMENT_BYTES));
        let frame = Frame::message(fragment, OpCode::Data(kind), json.is_empty());
        socket.send(Message::Frame(frame)).await?;
        if json.is_empty() {
            return Ok(());
        }
        kind = Data::Continue;
    }
}
