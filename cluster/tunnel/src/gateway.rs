//! The entry node: finds who answers an authenticated request, and sends it there.
//!
//! A request is sent again only after a [`Refusal`], which says that it did not run or changes nothing.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use axum::body::{Bytes, HttpBody};
use axum::extract::Request;
use axum::response::Response;
use parking_lot::Mutex;
use tidegate_access::auth::Principal;
use tidegate_access::routes::{self, Reach, route_of};
use tidegate_databases::shards::{Location, Pass, Route};
use tidegate_databases::{DEFAULT, Databases, Name};
use tidegate_engine::ErrorCode;
use tidegate_front::authentication::{Caller, Selected, principal};
use tidegate_front::body::{BodyBudget, Held, held_until_read};
use tidegate_front::error::WireError;
use tidegate_front::hrana::baton::Holder;
use tidegate_front::hrana::lost;
use tidegate_front::retry::{Repeat, Retry};
use tokio::time::sleep;

use crate::messages::{Head, Headers, Question, Refusal, Shape, Target, Verdict};
use crate::pieces::Pieces;
use crate::pool::{KEPT_FOR, Pool, Way};
use crate::stream::Tunnel;
use crate::tunnels::{Protocol, Tunnels};

/// No further node is tried after this time.
const SEARCH_MAX: Duration = Duration::from_secs(5);
/// A database's share of the connections is limit enough for bodies up to this size.
const SMALL_BYTES: u64 = 4 << 10;

/// A node's way to other members and to the databases of other shards, for HTTP and WebSockets.
pub struct Gateway {
    pub(crate) databases: Arc<Databases>,
    pub(crate) tunnels: Arc<Tunnels>,
    pool: Arc<Pool>,
    /// Of the databases that have large requests under way.
    budgets: Mutex<HashMap<Name, Weak<BodyBudget>>>,
}

/// What has become of a request.
pub enum Dispatched {
    /// It is this node's to answer. Keep the pass until then.
    Here(Pass),
    /// By another node, or with an error.
    Answered(Response),
}

/// Marks a request that has reached its database's shard.
#[derive(Clone, Copy)]
pub(crate) struct Located;

/// A request that can be sent.
pub(crate) struct Parcel {
    pub question: Question,
    pub body: Bytes,
    held: Option<Held>,
    _budget: Option<Arc<BodyBudget>>,
    /// Of a change feed.
    subscriber: Option<Caller>,
}

/// The attempts of a request that may write.
pub(crate) fn attempts() -> Retry {
    Retry::new(SEARCH_MAX, Repeat::IfNotRun)
}

/// Pauses before the next attempt, or gives the refusal back as the client's error.
async fn pause(retry: &mut Retry, refusal: Refusal) -> Result<(), WireError> {
    let pause = retry.after(refusal.setback(), Instant::now());
    sleep(pause.ok_or(refusal)?).await;
    Ok(())
}

impl Gateway {
    /// One for each node.
    pub fn new(databases: Arc<Databases>, tunnels: Arc<Tunnels>) -> Arc<Self> {
        let pool = Arc::new(Pool::default());
        let (idle, stopping) = (pool.clone(), tunnels.tasks.stopping());
        tunnels.tasks.spawn_short(async move {
            while stopping
                .run_until_cancelled(sleep(KEPT_FOR / 3))
                .await
                .is_some()
            {
                idle.expire();
            }
        });
        let this = Arc::new(Self {
            databases,
            tunnels,
            pool,
            budgets: Mutex::default(),
        });
        let relay = Arc::downgrade(&this);
        this.databases.parts().frontend.streams.relay_through(relay);
        this
    }

    /// False if this node answers the request whatever it names.
    pub fn concerns(&self, request: &Request) -> bool {
        self.databases.may_have_shards() && request.extensions().get::<Located>().is_none()
    }

    /// For a request whose right to the database has been checked; `None` stands for `default`.
    pub async fn dispatch(
        &self,
        name: Option<&Name>,
        request: &mut Request,
    ) -> Result<Dispatched, WireError> {
        if !self.concerns(request) || route_of(request.uri().path()).reach == Reach::LocalCopy {
            return Ok(Dispatched::Here(Pass::default()));
        }
        let caller = principal(request.extensions())?;
        match Box::pin(self.dispatch_for(caller, name, request)).await {
            Err(error) if is_feed(request) => Ok(Dispatched::Answered(tidegate_feed::refusal(
                request.headers(),
                &error,
            ))),
            outcome => outcome,
        }
    }

    pub(crate) async fn dispatch_for(
        &self,
        caller: Principal,
        name: Option<&Name>,
        request: &mut Request,
    ) -> Result<Dispatched, WireError> {
        let mut parcel = self.pack(caller, name, request).await?;
        let has_stream = route_of(request.uri().path()).carries_baton();
        let holder = has_stream.then(|| Holder::in_body(&parcel.body)).flatten();
        let mut pass = None;
        if holder.is_some_and(|it| it.is(self.databases.parts().node.as_str())) {
            pass = Some(
                self.databases
                    .pass(name, true)
                    .await?
                    .ok_or_else(|| lost::answer_to(&parcel.body))?,
            );
        } else if let Some(route) =
            holder.and_then(|it| self.databases.route_to_node(|node| it.is(node)))
        {
            // The holder is asked first: this shard may lack the database, or a move may wait for the stream's transaction.
            parcel.question.target = Target::Stream(name.cloned());
            match self.send(&route, &mut parcel).await {
                Ok(response) => return Ok(Dispatched::Answered(response)),
                Err(Refusal::NotOwner) => return Err(lost::answer_to(&parcel.body)),
                // The owner then answers as for any baton of another node.
                Err(Refusal::Unavailable(_)) => {}
                Err(failed) => return Err(failed.into()),
            }
        }
        let mut retry = attempts();
        while pass.is_none() {
            match self.databases.locate(name, false).await? {
                Location::Here(found) => pass = Some(found),
                Location::At(route) => {
                    parcel.question.target = Target::Owner(name.cloned());
                    match self.send(&route, &mut parcel).await {
                        Ok(response) => return Ok(Dispatched::Answered(response)),
                        Err(refusal) => self.learn(name, &route, refusal, &mut retry).await?,
                    }
                }
            }
        }
        *request.body_mut() = held_until_read(parcel.body, parcel.held);
        Ok(Dispatched::Here(pass.unwrap_or_default()))
    }

    /// Has a shard's primary answer a request as one for `uri`.
    pub(crate) async fn ask_shard(
        &self,
        shard: &Name,
        uri: String,
        request: &mut Request,
    ) -> Result<Response, WireError> {
        let caller = principal(request.extensions())?;
        let mut parcel = self.pack(caller, None, request).await?;
        parcel.question.uri = uri;
        let mut retry = attempts();
        loop {
            match self.databases.route_to(shard).await {
                Ok(route) => match self.send(&route, &mut parcel).await {
                    Ok(response) => return Ok(response),
                    Err(refusal) => self.learn(None, &route, refusal, &mut retry).await?,
                },
                Err(error) => pause(&mut retry, error.into()).await?,
            }
        }
    }

    /// Forgets what has led to a refusal. An error if there is to be no further attempt.
    pub(crate) async fn learn(
        &self,
        name: Option<&Name>,
        route: &Route,
        refusal: Refusal,
        retry: &mut Retry,
    ) -> Result<(), WireError> {
        if matches!(refusal, Refusal::Unavailable(_)) {
            self.databases.distrust(route);
        }
        if let Some(name) = name.filter(|_| !matches!(refusal, Refusal::Failed(..))) {
            self.databases.reroute(name);
        }
        pause(retry, refusal).await
    }

    pub(crate) async fn pack(
        &self,
        caller: Principal,
        name: Option<&Name>,
        request: &mut Request,
    ) -> Result<Parcel, WireError> {
        let body = std::mem::take(request.body_mut());
        let is_small = body
            .size_hint()
            .upper()
            .is_some_and(|bytes| bytes <= SMALL_BYTES);
        let budget = name.filter(|_| !is_small).map(|name| self.budget_of(name));
        let bodies = budget
            .as_deref()
            .unwrap_or(&self.databases.parts().frontend.bodies);
        let (body, held) = bodies.read(request.headers_mut(), body).await?.into_parts();
        let uri = request.uri().path_and_query().map_or("/", |it| it.as_str());
        let travels = |name: &str| {
            name.starts_with("tidegate-")
                || matches!(name, "accept" | "content-type" | "last-event-id")
        };
        let question = Question {
            target: Target::Shard,
            caller,
            method: request.method().as_str().to_owned(),
            uri: match request.extensions().get() {
                Some(Selected(name)) => ["/db/", name, uri].concat(),
                // The other node may require a name.
                None if self.databases.is_enabled() && is_for_rows(request) => {
                    ["/db/", DEFAULT, uri].concat()
                }
                None => uri.to_owned(),
            },
            headers: Headers::of(request.headers(), travels),
        };
        let subscriber = is_feed(request)
            .then(|| Caller::of(request.extensions(), request.headers()))
            .transpose()?;
        Ok(Parcel {
            question,
            body,
            held,
            _budget: budget,
            subscriber,
        })
    }

    fn budget_of(&self, name: &Name) -> Arc<BodyBudget> {
        let mut all = self.budgets.lock();
        all.get(name).and_then(Weak::upgrade).unwrap_or_else(|| {
            let budget = Arc::new(self.databases.parts().frontend.bodies.share());
            all.retain(|_, it| it.strong_count() > 0);
            all.insert(name.clone(), Arc::downgrade(&budget));
            budget
        })
    }

    pub(crate) async fn send(&self, route: &Route, parcel: &mut Parcel) -> Verdict<Response> {
        let protocol = match parcel.question.target {
            Target::Node(_) => Protocol::Member,
            _ => Protocol::Http,
        };
        let way = (route.clone(), protocol);
        let tunnel = match self.pool.take(&way) {
            Some(tunnel) => tunnel,
            None => {
                let subject = format!("{} cannot be reached", self.subject(route, parcel));
                self.tunnels
                    .open_as(&subject, route, protocol, Vec::new())
                    .await?
            }
        };
        self.exchange(way, tunnel, parcel)
            .await
            .unwrap_or_else(|_| {
                self.databases.distrust(route);
                self.pool.forget(route);
                let lost = format!("the connection to {} was lost", self.subject(route, parcel));
                Err(match parcel.question.method.as_str() {
                    _ if matches!(parcel.question.target, Target::Mirror) => Refusal::Unavailable(
                        "the connection to the primary was lost; try again".to_owned(),
                    ),
                    "GET" | "HEAD" => Refusal::Failed(
                        ErrorCode::NotReady.to_string(),
                        format!("{lost}; try again"),
                    ),
                    _ => Refusal::Failed(
                        ErrorCode::Indeterminate.to_string(),
                        format!("{lost}. The request may have run: check before you send it again"),
                    ),
                })
            })
    }

    /// Names the other end of a tunnel in a message.
    fn subject(&self, route: &Route, parcel: &Parcel) -> String {
        match &parcel.question.target {
            Target::Node(name) => format!("node {name}"),
            _ if self.databases.shard().is_some() => format!("shard {}", route.shard),
            Target::Stream(_) => "the stream's node".to_owned(),
            _ => "the primary".to_owned(),
        }
    }

    async fn exchange(
        &self,
        way: Way,
        mut tunnel: Tunnel,
        parcel: &mut Parcel,
    ) -> std::io::Result<Verdict<Response>> {
        match tunnel.send(&parcel.question, Some(&parcel.body)).await {
            Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => return Err(error),
            // A node that has closed the tunnel may have said why.
            _ => {}
        }
        let Head {
            status,
            headers,
            shape,
        } = match tunnel.receive::<Verdict<Head>>().await? {
            Ok(head) => head,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let mut response = match (shape, parcel.subscriber.take()) {
            (Shape::Whole, _) => {
                let body = tunnel.message().await?;
                self.pool.put(way, tunnel);
                Response::new(body.into())
            }
            (Shape::Events, Some(subscriber)) => {
                Pieces::new(tunnel).events(subscriber, self.tunnels.tasks.stopping())
            }
            _ => Pieces::new(tunnel).response(self.pool.clone(), way),
        };
        *response.status_mut() = status.try_into().map_err(std::io::Error::other)?;
        *response.headers_mut() = headers.decode()?;
        Ok(Ok(response))
    }
}

/// Returns the named database of a request, or `None` for `default`.
pub(crate) fn selected(request: &Request) -> Result<Option<Name>, WireError> {
    let selected = request
        .extensions()
        .get::<Selected>()
        .filter(|it| it.0 != DEFAULT);
    selected.map(|it| Name::parse(&it.0)).transpose()
}

pub fn is_for_rows(request: &Request) -> bool {
    match route_of(request.uri().path()).reach {
        Reach::Sql(_) | Reach::Feed | Reach::Primary => true,
        Reach::Socket => request.headers().contains_key(axum::http::header::UPGRADE),
        _ => false,
    }
}

fn is_feed(request: &Request) -> bool {
    routes::is_feed(request.uri().path())
}
