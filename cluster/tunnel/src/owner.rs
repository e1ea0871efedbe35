//! The far end of tunnels for HTTP and WebSockets: serves them as the client listener would.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{HttpBody, to_bytes};
use axum::extract::Request;
use axum::response::Response;
use http_body_util::BodyExt;
use tidegate_access::auth::Principal;
use tidegate_access::routes::{Reach, route_of};
use tidegate_databases::shards::Pass;
use tidegate_engine::ErrorCode;
use tidegate_front::authentication::{Authentication, Relayed};
use tidegate_front::body::{held_until_read, room_for_body};
use tidegate_front::error::WireError;
use tidegate_front::hrana::websocket::{Whereabouts, serve_relayed};
use tidegate_front::listener::{Endless, Place, Places, Routes};
use tokio::time::{sleep, timeout};

use crate::gateway::{Gateway, Located};
use crate::messages::{Head, Headers, Question, Refusal, Shape, Target, Verdict, malformed};
use crate::sockets::{Hello, Search};
use crate::stream::{FRAME_BYTES_MAX, Tunnel};
use crate::syncing::Again;
use crate::tunnels::Protocol;

/// At shutdown a subscriber has this long to read the rest of its feed.
const FEED_END_MAX: Duration = Duration::from_secs(2);

struct Owner {
    gateway: Arc<Gateway>,
    routes: Routes,
    auth: Option<Authentication>,
    /// For requests under way, and WebSockets.
    places: Places,
}

impl Gateway {
    /// Answers other nodes' requests with the routes of the client listener.
    pub fn serve(self: &Arc<Self>, routes: Routes, auth: Option<Authentication>) {
        let max = self.databases.parts().frontend.config.connections_max;
        let owner = Arc::new(Owner {
            gateway: self.clone(),
            routes,
            auth,
            places: Places::new(max, self.tunnels.tasks.clone()),
        });
        for protocol in [Protocol::Http, Protocol::Member] {
            let owner = owner.clone();
            self.tunnels
                .serve(protocol, move |_, tunnel| owner.clone().converse(tunnel));
        }
        self.tunnels
            .serve(Protocol::WebSocket, move |head, tunnel| {
                owner.clone().attend(head, tunnel)
            });
    }
}

impl Owner {
    async fn converse(self: Arc<Self>, mut tunnel: Tunnel) {
        let stopping = self.gateway.tunnels.tasks.stopping().child_token();
        let refusal = loop {
            let question = match stopping.run_until_cancelled(tunnel.receive()).await {
                Some(Ok(question)) => question,
                Some(Err(_)) => return,
                // It answers a request that may be on its way.
                None => break self.unavailable("is shutting down"),
            };
            let (request, place, pass) = match self.admit(question, &mut tunnel).await {
                Ok(admitted) => admitted,
                Err(refusal) => break refusal,
            };
            let Ok(response) = tokio::select! {
                biased;
                response = self.routes.answer(request, &place) => response,
                // The client has gone.
                _ = tunnel.up_to(1) => return,
            };
            drop(pass);
            if let Some(Again(why)) = response.extensions().get() {
                break Refusal::Unavailable(why.clone());
            }
            let is_feed = response.extensions().get::<Endless>().is_some();
            let overdue = async {
                stopping.cancelled().await;
                sleep(FEED_END_MAX).await;
            };
            tokio::select! {
                sent = reply(&mut tunnel, response, is_feed) => if sent.is_err() { return },
                () = overdue, if is_feed => return,
            }
        };
        tunnel.send(&Verdict::<()>::Err(refusal), None).await.ok();
    }

    /// Reads the rest of a request.
    async fn admit(
        &self,
        question: Question,
        tunnel: &mut Tunnel,
    ) -> Verdict<(Request, Place, Option<Pass>)> {
        let Question {
            target,
            caller,
            method,
            uri,
            headers,
        } = question;
        let frontend = &self.gateway.databases.parts().frontend;
        let cut_off = || self.unavailable("did not receive the whole request");
        let reading = async {
            let length = tunnel.length().await.map_err(|_| cut_off())?;
            let held = frontend.bodies.hold_body(length)?;
            room_for_body(length).await?;
            let bytes = tunnel.exactly(length).await.map_err(|_| cut_off())?;
            Verdict::Ok(held_until_read(bytes, Some(held)))
        };
        let body = timeout(frontend.config.body_timeout, reading)
            .await
            .map_err(|_| cut_off())??;
        let reach = reach_of(&uri);
        self.check_serves(&target, reach)?;
        let place = self.place(&caller)?;
        let pass = self.pass(&target).await?;
        // A dashboard's call takes its own.
        let pass = (reach != Reach::Call).then_some(pass);
        let mut request = Request::builder()
            .method(method.as_str())
            .uri(uri)
            .body(body)
            .map_err(malformed)?;
        *request.headers_mut() = headers.decode().map_err(malformed)?;
        let extensions = request.extensions_mut();
        extensions.insert(Relayed(caller.who()));
        extensions.insert(caller.scope);
        if !matches!(target, Target::Shard | Target::Node(_)) {
            extensions.insert(Located);
        }
        Ok((request, place, pass))
    }

    /// Refuses a request that is meant for another node, or for a kind of cluster that this is not.
    fn check_serves(&self, target: &Target, reach: Reach) -> Verdict<()> {
        match target {
            Target::Mirror if reach == Reach::Primary => Ok(()),
            Target::Mirror => Err(malformed("not a request of an embedded replica").into()),
            Target::Node(name) if name != self.gateway.databases.parts().node.as_str() => {
                Err(self.unavailable(&format!("has the address of {name}")))
            }
            Target::Node(_) | Target::Stream(_) => Ok(()),
            _ if self.gateway.databases.shard().is_some() => Ok(()),
            _ => Err(self.unavailable("belongs to a cluster without shards")),
        }
    }

    /// Serves a WebSocket.
    async fn attend(self: Arc<Self>, head: Vec<u8>, mut tunnel: Tunnel) {
        let admitted = async {
            let Hello {
                database: name,
                caller,
            } = serde_json::from_slice(&head).map_err(malformed)?;
            self.auth
                .map_or(Ok(()), |auth| auth.check_relayed(&caller))?;
            let place = self.place(&caller)?;
            let _pass = self.pass(&Target::Owner(name.clone())).await?;
            self.gateway.take_seat(name.as_ref(), &place.seat())?;
            Verdict::Ok((
                self.gateway.frontend(name.as_ref()).await?,
                name,
                caller,
                place,
            ))
        }
        .await;
        let sent = tunnel.send(&admitted.as_ref().map(|_| ()), None).await;
        if let (Ok(()), Ok((frontend, name, caller, place))) = (sent, admitted) {
            let search = Arc::new(Search {
                gateway: self.gateway.clone(),
                name,
                seat: place.seat(),
            });
            serve_relayed(Box::new(tunnel), frontend, &caller, search.departure()).await;
        }
    }

    fn place(&self, caller: &Principal) -> Result<Place, WireError> {
        let why = "the node that must answer serves too many clients of other nodes (http.connections_max). Nothing was run";
        self.places
            .try_take_for(caller.address)
            .ok_or_else(|| WireError::new(ErrorCode::Overloaded, why))
    }

    async fn pass(&self, target: &Target) -> Verdict<Pass> {
        let (databases, continues) = (&self.gateway.databases, matches!(target, Target::Stream(_)));
        if !continues && !matches!(target, Target::Node(_)) && !databases.leads() {
            return Err(self.unavailable("is not the primary"));
        }
        match target {
            Target::Owner(name) | Target::Stream(name) => databases
                .pass(name.as_ref(), continues)
                .await?
                .ok_or(Refusal::NotOwner),
            Target::Shard | Target::Mirror | Target::Node(_) => Ok(Pass::default()),
        }
    }

    fn unavailable(&self, why: &str) -> Refusal {
        Refusal::Unavailable(format!(
            "{} {why}. Nothing was run; try again",
            self.gateway.databases.parts().node
        ))
    }
}

async fn reply(tunnel: &mut Tunnel, response: Response, is_feed: bool) -> io::Result<()> {
    let (parts, mut body) = response.into_parts();
    let shape = match body.size_hint().exact() {
        Some(bytes) if bytes <= FRAME_BYTES_MAX as u64 => Shape::Whole,
        _ if is_feed => Shape::Events,
        _ => Shape::Pieces,
    };
    let head = Verdict::Ok(Head {
        status: parts.status.as_u16(),
        headers: Headers::of(&parts.headers, |_| true),
        shape,
    });
    if shape == Shape::Whole {
        let body = to_bytes(body, FRAME_BYTES_MAX)
            .await
            .map_err(io::Error::other)?;
        return tunnel.send(&head, Some(&body)).await;
    }
    tunnel.send(&head, None).await?;
    loop {
        let frame = tokio::select! {
            frame = body.frame() => frame.transpose().map_err(io::Error::other)?,
            _ = tunnel.up_to(1) => return Err(io::ErrorKind::BrokenPipe.into()),
        };
        match frame.map(|frame| frame.into_data().unwrap_or_default()) {
            Some(piece) if piece.is_empty() => {}
            Some(piece) => tunnel.send_piece(&piece).await?,
            None => return tunnel.send_piece(&[]).await,
        }
    }
}

/// The entry node has put `/db/NAME` before the route, if the request selects a database.
fn reach_of(uri: &str) -> Reach {
    let path = uri.split('?').next().unwrap_or_default();
    let route = path
        .strip_prefix("/db/")
        .and_then(|it| it.get(it.find('/')?..));
    route_of(route.unwrap_or(path)).reach
}
