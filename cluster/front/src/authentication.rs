//! Authenticates a request before it reaches its route.

use std::borrow::Cow;
use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{Extensions, HeaderMap, HeaderValue, Response, header};
use axum::middleware::Next;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tidegate_access::auth::{Authenticator, Need, Principal, Role, Scope, Unknown, Who};
use tidegate_access::log_throttle::LogThrottle;
use tidegate_access::routes::{Reach, Route, is_feed, route_of};
use tidegate_engine::ErrorCode;
use tidegate_engine::Freshness;

use super::error::WireError;
use super::freshness;
use super::listener::Place;
use super::reply::error_reply;

/// Marks what comes through the socket in the data directory: a user who can open it may read the rows anyway.
#[derive(Debug, Clone, Copy)]
pub struct Local;

/// Marks every request on a listener without authentication.
#[derive(Debug, Clone, Copy)]
pub struct Anybody;

/// Marks a forwarded request or a dashboard's call with its user, whose token was checked by the node that the client talks to.
#[derive(Debug, Clone)]
pub struct Relayed(pub Who);

/// The database that a request is for. It is absent in a cluster that has only `default`.
#[derive(Debug, Clone)]
pub struct Selected(pub Cow<'static, str>);

impl Selected {
    /// `default`.
    pub const DEFAULT: Self = Self(Cow::Borrowed("default"));
}

/// About those who were not let in, or asked for more than they may.
static DENIALS: LogThrottle = LogThrottle::new();

/// So much of a path is logged: the client chooses it.
const PATH_TOLD_MAX: usize = 100;

/// Authenticates the requests of the client listener.
#[derive(Clone, Copy)]
pub struct Authentication {
    authenticator: &'static Authenticator,
}

/// Who is at the other end of a WebSocket or of a change stream, as far as it has authenticated.
pub struct Caller {
    /// What its request asked for.
    freshness: Freshness,
    asked: Asked,
    database: Option<Selected>,
    credential: Option<String>,
    address: Option<IpAddr>,
}

enum Asked {
    Nobody,
    Local,
    Relayed(Who),
    By(Arc<Authentication>),
}

impl Caller {
    /// What the request said that became the WebSocket.
    pub fn of(extensions: &Extensions, headers: &HeaderMap) -> Result<Self, WireError> {
        if extensions.get::<Relayed>().is_some() {
            return Ok(Self::relayed(&principal(extensions)?));
        }
        let auth = extensions.get::<Arc<Authentication>>();
        let asked = match (extensions.get::<Anybody>(), extensions.get::<Local>(), auth) {
            (Some(_), ..) => Asked::Nobody,
            (None, Some(_), _) => Asked::Local,
            (None, None, Some(auth)) => Asked::By(auth.clone()),
            (None, None, None) => return Err(told(&Unknown::Missing)),
        };
        Ok(Self {
            asked,
            freshness: freshness::asked_by(headers)?,
            database: extensions.get().cloned(),
            credential: credential(headers),
            address: address_of(extensions),
        })
    }

    /// One whose token another node checks.
    pub(crate) fn relayed(caller: &Principal) -> Self {
        Self {
            asked: Asked::Relayed(caller.who()),
            freshness: caller.scope.freshness(),
            database: None,
            credential: None,
            address: caller.address,
        }
    }

    pub(crate) fn is_relayed(&self) -> bool {
        matches!(self.asked, Asked::Relayed(_))
    }

    /// As [`Self::identify`], for another node. The role is that in the connection's database.
    pub(crate) fn principal(&self) -> Result<Principal, WireError> {
        let (who, level) = self.identify_with_level()?;
        Ok(Principal::new(
            &who,
            Scope::ALL.with_freshness(level),
            self.address,
        ))
    }

    /// Where the connection comes from.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.address
    }

    /// The client must authenticate.
    pub fn is_asked(&self) -> bool {
        matches!(self.asked, Asked::By(_))
    }

    /// The client may send a token in its `hello`.
    pub fn says(&mut self, credential: Option<String>) {
        if credential.is_some() {
            self.credential = credential;
        }
    }

    /// Waits until this node can judge the token. Call it before [`Self::identify`], unless that runs every second.
    pub async fn prepare(&self) {
        if let (Asked::By(auth), Some(credential)) = (&self.asked, &self.credential) {
            auth.authenticator
                .prepare(credential, name_of(self.database.as_ref()))
                .await;
        }
    }

    /// Asked again for each request: a token ends, or is revoked, while its connection stands.
    pub fn identify(&self) -> Result<Who, WireError> {
        Ok(self.identify_with_level()?.0)
    }

    /// The same, and how fresh its reads must be.
    pub(crate) fn identify_with_level(&self) -> Result<(Who, Freshness), WireError> {
        match &self.asked {
            Asked::Nobody => Ok((Who::ANYBODY, self.freshness)),
            Asked::Local => Ok((Who::local(), self.freshness)),
            Asked::Relayed(who) => Ok((who.clone(), self.freshness)),
            Asked::By(auth) => {
                let known = auth.identify(self.credential.as_deref(), self.database.as_ref());
                if known.is_err()
                    && let Some(credential) = &self.credential
                    && auth
                        .authenticator
                        .is_in_doubt(credential, name_of(self.database.as_ref()))
                {
                    return Err(unchecked());
                }
                let (who, scope) =
                    known.map_err(|why| auth.deny(self.address, "an open connection", &why))?;
                let who = auth.narrow(who, &scope, self.database.as_ref(), self.address)?;
                Ok((who, self.freshness.min(scope.freshness())))
            }
        }
    }
}

/// Lets a request pass, with the one who sent it, or answers it.
pub async fn ask(
    State(auth): State<Arc<Authentication>>,
    mut request: Request,
    next: Next,
) -> Response<Body> {
    let route = route_of(request.uri().path());
    let address = address_of(request.extensions());
    if route.need != Need::Nothing
        && let Some(credential) = auth.unprepared(&request)
    {
        let selected = request.extensions().get::<Selected>().cloned();
        if !auth
            .authenticator
            .prepare(&credential, name_of(selected.as_ref()))
            .await
        {
            return denied(&unchecked());
        }
    }
    let who = match auth.admit(route, &request, address) {
        Ok(who) => who,
        Err(error) => return denied(&error),
    };
    let order = match &who {
        Some((who, _)) if route.is_audited(request.method()) => Some((
            who.name.clone(),
            request.method().clone(),
            match request.extensions().get() {
                Some(Selected(name)) if *name != Selected::DEFAULT.0 => {
                    format!("/db/{name}{}", request.uri().path())
                }
                _ => request.uri().path().to_owned(),
            },
        )),
        _ => None,
    };
    if let Some((who, scope)) = who {
        freshness::require(request.headers_mut(), scope.freshness());
        request.extensions_mut().insert(scope);
        request.extensions_mut().insert(who);
    }
    if route.rechecks_token || is_feed(request.uri().path()) {
        request.extensions_mut().insert(auth);
    }
    let response = next.run(request).await;
    if let Some((name, method, path)) = order {
        let who = name.as_deref().unwrap_or("anybody");
        let status = response.status().as_u16();
        tracing::info!(target: "audit", who, %method, path, status, "an admin command");
    }
    response
}

impl Authentication {
    /// Checks requests with this authenticator.
    pub fn new(authenticator: &'static Authenticator) -> Self {
        Self { authenticator }
    }

    /// An error for a client without a token that another node has let in, if this one requires one.
    pub fn check_relayed(&self, caller: &Principal) -> Result<(), WireError> {
        if caller.name.is_none() {
            self.identify(None, None)
                .map_err(|why| self.deny(caller.address, "a forwarded connection", &why))?;
        }
        Ok(())
    }

    /// Returns the credential of a request, if this node must ask a database's home before it can judge that.
    pub(super) fn unprepared(&self, request: &Request) -> Option<String> {
        let selected = name_of(request.extensions().get());
        credential(request.headers()).filter(|it| !self.authenticator.is_prepared(it, selected))
    }

    /// Who sent a request that needs a role, if the client has that role.
    pub(super) fn sender_at(
        &self,
        request: &mut Request,
        address: Option<IpAddr>,
    ) -> Result<Who, WireError> {
        let who = self.admit(route_of(request.uri().path()), request, address)?;
        let (who, scope) = who.ok_or_else(|| told(&Unknown::Missing))?;
        freshness::require(request.headers_mut(), scope.freshness());
        Ok(who)
    }

    fn admit(
        &self,
        route: &Route,
        request: &Request,
        address: Option<IpAddr>,
    ) -> Result<Option<(Who, Scope)>, WireError> {
        if request.extensions().get::<Local>().is_some() {
            return Ok(Some((Who::local(), Scope::ALL)));
        }
        let credential = credential(request.headers());
        let role = match route.need {
            Need::Nothing => return Ok(None),
            Need::Hello if credential.is_none() => return Ok(None),
            Need::Hello => Role::Read,
            Need::Role(role) => role,
        };
        let path = request.uri().path();
        let path = path.get(..PATH_TOLD_MAX).unwrap_or(path);
        let database = request.extensions().get::<Selected>();
        let who = match request.extensions().get::<Relayed>() {
            // A user without a name came through a node that requires no token, which this one may.
            Some(Relayed(who)) if who.name.is_some() => {
                Ok((who.clone(), scope(request.extensions())))
            }
            _ => self.identify(credential.as_deref(), database),
        };
        let (who, scope) = who.map_err(|why| self.deny(address, path, &why))?;
        let database =
            database.filter(|it| it.0 != Selected::DEFAULT.0 || route.reach != Reach::Catalog);
        let who = self.narrow(who, &scope, database, address)?;
        authorize(&who, role, path, address)
            .inspect_err(|_| self.authenticator.note_forbidden())?;
        Ok(Some((who, scope)))
    }

    fn identify(
        &self,
        credential: Option<&str>,
        database: Option<&Selected>,
    ) -> Result<(Who, Scope), Unknown> {
        if database.is_some() {
            return self.authenticator.identify_scoped(credential);
        }
        self.authenticator.identify_in_default(credential)
    }

    fn narrow(
        &self,
        who: Who,
        scope: &Scope,
        database: Option<&Selected>,
        address: Option<IpAddr>,
    ) -> Result<Who, WireError> {
        let Some(Selected(name)) = database else {
            return Ok(who);
        };
        within(who, scope, name, address).inspect_err(|_| self.authenticator.note_forbidden())
    }

    /// What is wrong is for the log; the client is told no more than it needs.
    fn deny(&self, address: Option<IpAddr>, what: &str, why: &Unknown) -> WireError {
        let reason = match why {
            Unknown::Missing => "no token was sent".to_owned(),
            Unknown::Wrong => "unknown token".to_owned(),
            Unknown::Ended(name) => format!("the token of {name} has expired"),
            Unknown::Unmet(claim) => (*claim).to_owned(),
        };
        tell_denial(address, &format!("{what}: {reason}"));
        told(why)
    }
}

/// An error, and a line in the audit log, unless `who` has the role that a path needs.
pub fn authorize(
    who: &Who,
    role: Role,
    path: &str,
    address: Option<IpAddr>,
) -> Result<(), WireError> {
    if who.role >= role {
        return Ok(());
    }
    let (needed, has) = (role.as_str(), who.role.as_str());
    let name = who.name.as_deref().unwrap_or("anybody");
    let what = format!("{path}: {name} has the role `{has}`, not `{needed}`");
    tell_denial(address, &what);
    let text = format!("this needs the role `{needed}`; the token has `{has}`. Nothing was done");
    Err(WireError::new(ErrorCode::Forbidden, text))
}

/// The same for the sender of a request, and a database that the request names in its body.
pub fn authorize_in(extensions: &Extensions, database: &str, role: Role) -> Result<(), WireError> {
    let address = address_of(extensions);
    let who = within(sender(extensions)?, &scope(extensions), database, address)?;
    if who.is_tenant() && role >= Role::Schema {
        let name = who.name.as_deref().unwrap_or_default();
        tell_denial(address, &format!("{name} may not manage databases"));
        let text = "a tenant's token cannot manage databases: use an operator's. Nothing was done";
        return Err(WireError::new(ErrorCode::Forbidden, text));
    }
    authorize(&who, role, database, address)
}

/// The client with the role that it has in a database. The error does not depend on whether that exists.
fn within(
    who: Who,
    scope: &Scope,
    database: &str,
    address: Option<IpAddr>,
) -> Result<Who, WireError> {
    if let Some(role) = scope.role_in(database, who.role) {
        return Ok(Who { role, ..who });
    }
    let name = who.name.as_deref().unwrap_or("anybody");
    tell_denial(
        address,
        &format!("{name} may not use the database `{database}`"),
    );
    let text = format!(
        "the token is not valid for the database `{database}`: select one of its own with /db/NAME/. Nothing was done"
    );
    Err(WireError::new(ErrorCode::Forbidden, text))
}

/// The databases that the sender of a request may know of. Without a token where one is required, only `default`.
pub fn scope(extensions: &Extensions) -> Scope {
    if let Some(scope) = extensions.get::<Scope>() {
        return scope.clone();
    }
    match sender(extensions) {
        Ok(who) if who.name.is_none() => Scope::ALL,
        Ok(who) => Scope::implied_by(who.role),
        Err(_) => Scope::DEFAULT,
    }
}

/// The same about the same address once a minute.
fn tell_denial(address: Option<IpAddr>, what: &str) {
    if DENIALS.is(address, what) {
        let address = address.map(tracing::field::display);
        tracing::warn!(target: "audit", address, "authentication failed: {what}");
    }
}

/// Tells the log that a statement needs more than its sender's role, the same once a minute.
pub fn note_refused(who: Option<&str>, error: &WireError) {
    let who = who.unwrap_or("anybody");
    if error.code == ErrorCode::Forbidden && DENIALS.is(None, &format!("{who}: {}", error.message))
    {
        tracing::info!(target: "audit", who, "a statement was refused: {}", error.message);
    }
}

/// Who sent the request with these extensions.
pub fn sender(extensions: &Extensions) -> Result<Who, WireError> {
    if let Some(Relayed(who)) = extensions.get() {
        return Ok(who.clone());
    }
    if extensions.get::<Anybody>().is_some() {
        return Ok(Who::ANYBODY);
    }
    let who = extensions.get::<Who>().cloned();
    who.ok_or_else(|| told(&Unknown::Missing))
}

/// The same, for another node.
pub fn principal(extensions: &Extensions) -> Result<Principal, WireError> {
    Ok(Principal::new(
        &sender(extensions)?,
        scope(extensions),
        address_of(extensions),
    ))
}

/// Where the request with these extensions comes from.
pub(crate) fn address_of(extensions: &Extensions) -> Option<IpAddr> {
    extensions.get::<Place>().and_then(Place::address)
}

/// What a request says of its sender: `Authorization: Bearer TOKEN`, or for curl and browsers `Basic` with the token
/// as password.
fn credential(headers: &HeaderMap) -> Option<String> {
    let value = headers.get(header::AUTHORIZATION)?;
    // Malformed credentials are refused, not treated as absent.
    let text = value.to_str().unwrap_or("?").trim();
    let (scheme, rest) = text.split_once(' ').unwrap_or((text, ""));
    let rest = rest.trim();
    if !scheme.eq_ignore_ascii_case("basic") {
        return Some(rest.to_owned());
    }
    let decoded = STANDARD.decode(rest).ok();
    let pair = decoded.and_then(|bytes| String::from_utf8(bytes).ok());
    let pair = pair.unwrap_or_default();
    Some(match pair.split_once(':') {
        Some((token, "")) => token.to_owned(),
        Some((_, token)) => token.to_owned(),
        None => pair,
    })
}

fn name_of(selected: Option<&Selected>) -> Option<&str> {
    selected.map(|it| &*it.0)
}

fn unchecked() -> WireError {
    let text = "the token cannot be checked, because its database has no primary that answers. Nothing was run; try again";
    WireError::new(ErrorCode::NotReady, text)
}

/// One text for what is wrong, has ended or was revoked.
fn told(why: &Unknown) -> WireError {
    let message = match why {
        Unknown::Missing => {
            "authentication is required: give the client a token (authToken), or send the header `Authorization: \
             Bearer TOKEN`"
        }
        Unknown::Wrong | Unknown::Ended(_) => "the token is unknown, has expired or was revoked",
        Unknown::Unmet(claim) => claim,
    };
    WireError::new(ErrorCode::Unauthenticated, message)
}

/// As [`error_reply`], with the challenge of a 401.
pub fn denied(error: &WireError) -> Response<Body> {
    let mut response = error_reply(error);
    if error.status() == 401 {
        let bearer = HeaderValue::from_static("Bearer");
        let headers = response.headers_mut();
        headers.insert(header::WWW_AUTHENTICATE, bearer);
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_found_where_clients_put_it() {
        let of = |value: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::AUTHORIZATION, value.parse().expect("a value"));
            credential(&headers)
        };
        let basic = |pair: &str| of(&format!("Basic {}", STANDARD.encode(pair)));
        for found in [
            of("Bearer t"),
            of("bearer  t "),
            basic("me:t"),
            basic("t:"),
            basic("t"),
        ] {
            assert_eq!(found.as_deref(), Some("t"));
        }
        assert_eq!(of("Bearer").as_deref(), Some(""));
        assert_eq!(of("Basic ?").as_deref(), Some(""));
        assert_eq!(credential(&HeaderMap::new()), None);
    }
}
