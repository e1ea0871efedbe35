//! Takes a request to the member that its baton, its path or its header names (ADR 446).
//!
//! A client only ever gives a name. The address comes from the membership.

use axum::body::HttpBody;
use axum::extract::Request;
use axum::http::{HeaderName, HeaderValue, Method, Uri};
use axum::response::Response;
use futures_util::future::BoxFuture;
use tidegate_access::auth::Principal;
use tidegate_access::routes::{Need, Reach, route_of};
use tidegate_databases::shards::Route;
use tidegate_databases::shards::map::FIRST;
use tidegate_engine::ErrorCode;
use tidegate_front::NODE_HEADER;
use tidegate_front::authentication::{Relayed, principal};
use tidegate_front::error::WireError;
use tidegate_front::hrana::baton::Holder;
use tidegate_front::hrana::relay::Relay;
use tidegate_front::listener::Place;
use tidegate_node::status::Role;

use crate::gateway::{Gateway, Located, is_for_rows, selected};
use crate::messages::{Refusal, Target, malformed};

static HEADER: HeaderName = HeaderName::from_static(NODE_HEADER);
/// This word stands for the primary. No node can have it as its name.
const PRIMARY: &str = "@primary";
/// The header may list this many nodes.
const NAMES_MAX: usize = 8;
/// A relay holds a body whole, so a larger upload stays where it arrives unless its path names a node.
const BODY_BYTES_MAX: u64 = 1 << 20;

/// The nodes that a client asks for.
#[derive(Clone)]
pub struct Wish {
    /// The first of these that is a member counts.
    names: Vec<String>,
    /// The path has named the node, so no other may answer.
    is_required: bool,
    /// The URI still has the request's database.
    uri: Uri,
}

/// Who is to answer a request.
pub enum Addressee {
    /// The request finds its own way.
    Any,
    /// This node answers, and names itself with [`sign`].
    Here,
    /// The request is for [`Gateway::ask_member`].
    Member(Wish),
}

impl Wish {
    /// Removes a leading `/node/NAME` and the header from a client's request. A relayed request goes no further.
    pub fn take(request: &mut Request) -> Result<Option<Self>, WireError> {
        let whole = request.uri().path_and_query().map_or("", |it| it.as_str());
        let in_path = whole.strip_prefix("/node/");
        if in_path.is_none() && !request.headers().contains_key(&HEADER) || is_relayed(request) {
            return Ok(None);
        }
        let wish = match in_path {
            Some(rest) => Self::in_path(rest)?,
            None => Self::in_header(request)?,
        };
        *request.uri_mut() = wish.uri.clone();
        request.headers_mut().remove(&HEADER);
        Ok(Some(wish))
    }

    fn in_path(rest: &str) -> Result<Self, WireError> {
        let (name, route) = (rest.split_once('/'))
            .ok_or_else(|| malformed("a route must follow the node, as in /node/n2/status"))?;
        Ok(Self {
            names: vec![name.replace("%40", "@")],
            is_required: true,
            uri: Uri::try_from(format!("/{route}")).map_err(malformed)?,
        })
    }

    fn in_header(request: &Request) -> Result<Self, WireError> {
        let values = request.headers().get_all(&HEADER).into_iter();
        let names = values.flat_map(|value| value.to_str().unwrap_or_default().split(','));
        let names = Vec::from_iter(names.take(NAMES_MAX + 1).map(|it| it.trim().to_owned()));
        if names.len() > NAMES_MAX {
            return Err(malformed(format!(
                "{NODE_HEADER} may list at most {NAMES_MAX} nodes"
            )));
        }
        Ok(Self {
            names,
            is_required: false,
            uri: request.uri().clone(),
        })
    }
}

/// Names the node that has answered, so that the next request of a command can ask for it.
pub fn sign(mut response: Response, node: &str) -> Response {
    if let Ok(name) = HeaderValue::from_str(node) {
        response.headers_mut().insert(&HEADER, name);
    }
    response
}

impl Gateway {
    /// The request's path must be that of its route.
    pub fn addressee(&self, request: &Request, wish: Option<Wish>) -> Result<Addressee, WireError> {
        let route = route_of(request.uri().path());
        let is_required = wish.as_ref().is_some_and(|it| it.is_required);
        let has_caller = matches!(route.need, Need::Role(_)) && !route.operations.is_empty();
        let is_small = || {
            request
                .body()
                .size_hint()
                .upper()
                .is_some_and(|it| it <= BODY_BYTES_MAX)
        };
        let concerns_node = match route.reach {
            Reach::Shard | Reach::Primary | Reach::Call | Reach::Page => {
                // These routes find their nodes themselves, but a wrong name is still an error.
                is_required && wish.as_ref().is_some_and(|it| self.choose(it).is_none())
            }
            _ if is_required && !has_caller => {
                return Err(malformed(
                    "/node/NAME leads only to a route that takes a role, and to no WebSocket: use the node's own address",
                ));
            }
            Reach::Sql(_) | Reach::Feed => is_required,
            _ => is_required || has_caller && is_small() && !is_relayed(request),
        };
        Ok(match wish {
            _ if !concerns_node => Addressee::Any,
            None => Addressee::Here,
            Some(wish) => match self.choose(&wish) {
                Some((_, None)) => Addressee::Here,
                None if !is_required => Addressee::Here,
                _ => Addressee::Member(wish),
            },
        })
    }

    /// Relays an authenticated request. After `None`, this node must answer it as if it had just arrived.
    pub async fn ask_member(
        &self,
        wish: Wish,
        request: &mut Request,
    ) -> Result<Option<Response>, WireError> {
        match self.choose(&wish) {
            Some((node, Some(route))) => {
                let (caller, name) = (principal(request.extensions())?, selected(request)?);
                if let Some(place) = request.extensions().get::<Place>() {
                    self.take_seat(name.as_ref(), &place.seat())?;
                }
                let mut parcel = self.pack(caller, name.as_ref(), request).await?;
                parcel.question.target = Target::Node(node.clone());
                // A later shard tells a command for itself from one under `/db/default`.
                if name.is_none() && !is_for_rows(request) {
                    parcel.question.uri = wish.uri.to_string();
                }
                let refusal = match self.send(&route, &mut parcel).await {
                    Ok(response) => return Ok(Some(sign(response, &node))),
                    Err(refusal) => refusal,
                };
                let is_harmless =
                    request.method() == Method::GET || matches!(refusal, Refusal::Unavailable(_));
                if wish.is_required || !is_harmless {
                    return Err(refusal.into());
                }
                *request.body_mut() = parcel.body.into();
            }
            None if wish.is_required => return Err(self.unknown(&wish.names[0])),
            _ => {}
        }
        *request.uri_mut() = wish.uri;
        Ok(None)
    }

    /// Returns a member's name, and the way to it unless it is this node.
    fn choose(&self, wish: &Wish) -> Option<(String, Option<Route>)> {
        wish.names.iter().find_map(|name| {
            let name = match name.as_str() {
                PRIMARY => self.primary()?,
                _ => name.clone(),
            };
            if name == self.databases.parts().node.as_str() {
                return Some((name, None));
            }
            let route = self.route_to_member(|node| node == name)?;
            Some((name, Some(route)))
        })
    }

    fn primary(&self) -> Option<String> {
        let parts = self.databases.parts();
        if parts.frontend.status.borrow().role == Role::Primary {
            return Some(parts.node.to_string());
        }
        let route = self.databases.route_to_primary().ok()?;
        Some(
            self.members()
                .into_iter()
                .find(|(_, url)| *url == route.url)?
                .0,
        )
    }

    /// The member may belong to any shard.
    fn route_to_member(&self, has_name: impl Fn(&str) -> bool) -> Option<Route> {
        let Some((_, url)) = self.members().into_iter().find(|(node, _)| has_name(node)) else {
            let route = self.databases.route_to_node(has_name);
            return route.filter(|it| self.databases.shard().is_some_and(|own| own != it.shard));
        };
        let shard = self.databases.shard().unwrap_or_else(|| FIRST.clone());
        let cluster = self
            .databases
            .parts()
            .frontend
            .status
            .borrow()
            .cluster_id
            .clone();
        Some(Route {
            shard,
            cluster,
            url,
        })
    }

    fn members(&self) -> Vec<(String, String)> {
        self.databases.parts().frontend.status.borrow().members()
    }

    fn unknown(&self, name: &str) -> WireError {
        let own = &self.databases.parts().node;
        match name {
            PRIMARY => WireError::new(
                ErrorCode::NotReady,
                format!("{own} knows of no primary at the moment. Nothing was run; try again"),
            ),
            _ => malformed(format!(
                "{own} knows no member `{name:.64}`: check the name with `tidegate status`, and in a static cluster list \
                 every node in cluster.peers. Nothing was run"
            )),
        }
    }
}

impl Relay for Gateway {
    fn to_holder(
        &self,
        holder: Holder,
        caller: Principal,
        mut request: Request,
    ) -> BoxFuture<'_, Result<Response, WireError>> {
        let missing = |why: &str| {
            let message = format!(
                "this request was not run, because its baton belongs to another node, {why}"
            );
            WireError::new(ErrorCode::StreamNotFound, message)
        };
        let unreachable = move || missing("which cannot be reached. Open a new stream");
        Box::pin(async move {
            // With shards, the holder was asked before the database was looked for.
            if self.concerns(&request) || request.extensions().get::<Located>().is_some() {
                return Err(unreachable());
            }
            let route = (self.route_to_member(|node| holder.is(node))).ok_or_else(|| {
                missing("which is no known member: in a static cluster, list every node in cluster.peers")
            })?;
            let name = selected(&request)?;
            let mut parcel = self.pack(caller, name.as_ref(), &mut request).await?;
            parcel.question.target = Target::Stream(name);
            (self.send(&route, &mut parcel).await).map_err(|refusal| match refusal {
                Refusal::Failed(..) => refusal.into(),
                _ => unreachable(),
            })
        })
    }
}

fn is_relayed(request: &Request) -> bool {
    request.extensions().get::<Relayed>().is_some()
}
