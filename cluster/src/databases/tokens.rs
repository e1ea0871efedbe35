//! These routes sign tenants up and manage their tokens. A secret goes no further than the node that is asked.

use std::num::NonZeroU32;
use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{Extensions, Uri};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};
use tidegate_access::auth::Role;
use tidegate_access::auth::tenants::Key;
use tidegate_databases::{Databases, Name, TokenOrder};
use tidegate_engine::clock;
use tidegate_front::authentication::authorize_in;
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;

use super::admin::{BODY_BYTES_MAX, parse};
use super::namespaces::malformed;

type Shared = State<Arc<Databases>>;
type Answer = Result<Json<Value>, WireError>;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct NewToken {
    label: Option<String>,
    role: Option<Role>,
    expires_in: Option<NonZeroU32>,
    secret: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Signup {
    name: Name,
    template: Option<Name>,
    size_limit: Option<u64>,
    #[serde(default)]
    token: NewToken,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Create {
    name: Name,
    #[serde(default)]
    token: NewToken,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Revoke {
    name: Name,
    label: Option<String>,
    #[serde(default)]
    all: bool,
    #[serde(default)]
    jwts: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Confirm {
    name: Name,
}

pub(super) fn router(databases: Arc<Databases>) -> Router {
    Router::new()
        .mount("/admin/v1/databases/signup", post(sign_up))
        .mount("/admin/v1/databases/tokens", get(list))
        .mount("/admin/v1/databases/tokens/create", post(create))
        .mount("/admin/v1/databases/tokens/revoke", post(revoke))
        .mount("/admin/v1/databases/tokens/confirm", post(confirm))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(databases)
}

impl NewToken {
    fn issue(self, name: &Name) -> Result<(String, Key), WireError> {
        let label = self.label.unwrap_or_else(|| "app".to_owned());
        let role = self.role.unwrap_or(Role::Write);
        let expires_at = self
            .expires_in
            .map(|it| clock::now_ms() / 1000 + i64::from(it.get()));
        Key::issue(name.as_str(), label, role, expires_at, self.secret).map_err(malformed)
    }
}

async fn sign_up(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let Signup {
        name,
        template,
        size_limit,
        token,
    } = parse(&body)?;
    authorize_in(&extensions, name.as_str(), Role::Admin)?;
    let (token, key) = token.issue(&name)?;
    let user = key.user(name.as_str());
    let mut answer = databases.sign_up(name, template, size_limit, key).await?;
    answer["token"] = json!(token);
    answer["user"] = json!(user);
    Ok(Json(answer))
}

async fn create(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let Create { name, token } = parse(&body)?;
    let (token, key) = token.issue(&name)?;
    let user = key.user(name.as_str());
    let Json(done) = send(&databases, &extensions, name, TokenOrder::Create(key)).await?;
    Ok(Json(
        json!({"message": done["message"], "token": token, "user": user}),
    ))
}

async fn list(State(databases): Shared, extensions: Extensions, uri: Uri) -> Answer {
    let name = uri.query().and_then(|it| it.strip_prefix("name="));
    let name = Name::parse(name.ok_or_else(|| malformed("this route needs `name=NAME`"))?)?;
    send(&databases, &extensions, name, TokenOrder::List).await
}

async fn revoke(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let Revoke {
        name,
        label,
        all,
        jwts,
    } = parse(&body)?;
    let order = match (label, all, jwts) {
        (Some(label), false, false) => TokenOrder::Revoke(label),
        (None, true, false) => TokenOrder::RevokeAll,
        (None, false, true) => TokenOrder::RevokeJwts,
        _ => return Err(malformed("give exactly one of `label`, `all` and `jwts`")),
    };
    send(&databases, &extensions, name, order).await
}

async fn confirm(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let Confirm { name } = parse(&body)?;
    send(&databases, &extensions, name, TokenOrder::Confirm).await
}

async fn send(
    databases: &Databases,
    extensions: &Extensions,
    name: Name,
    order: TokenOrder,
) -> Answer {
    authorize_in(extensions, name.as_str(), Role::Admin)?;
    databases.order_tokens(name, order).await.map(Json)
}
