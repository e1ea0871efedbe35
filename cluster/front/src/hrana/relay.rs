//! A request whose baton names another node's stream is answered by that node (ADR 446).

use std::net::IpAddr;

use axum::extract::Request;
use axum::http::request::Parts;
use axum::response::Response;
use futures_util::future::BoxFuture;
use tidegate_access::auth::{Principal, Scope, Who};

use super::baton::Holder;
use crate::body::{HeldBody, held_until_read};
use crate::error::WireError;

/// The way to the other nodes. The crate of the tunnels, which builds on this one, provides it.
pub trait Relay: Send + Sync {
    /// Sends the request at most once, and returns the holder's response.
    fn to_holder(
        &self,
        holder: Holder,
        caller: Principal,
        request: Request,
    ) -> BoxFuture<'_, Result<Response, WireError>>;
}

/// Relays a request whose body has been read. The client's role is that in the request's database.
pub(super) fn send<'a>(
    relay: &'a dyn Relay,
    holder: Holder,
    (who, address): (&Who, Option<IpAddr>),
    (parts, body): (Parts, HeldBody),
) -> BoxFuture<'a, Result<Response, WireError>> {
    let (bytes, held) = body.into_parts();
    let request = Request::from_parts(parts, held_until_read(bytes, held));
    relay.to_holder(holder, Principal::new(who, Scope::ALL, address), request)
}
