//! These routes sign tenants up and manage their tokens. A secret goes no further than the node that is asked.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{Extensions, Uri};
use axum::routing::{get, post};
use axum::{Json, Router};
use tidegate_access::auth::Role;
use tidegate_access::auth::tenants::Key;
use tidegate_databases::bodies::{
    ConfirmTokens, CreateToken, IssuedToken, NewToken, RevokeTokens, Signup, TokenList,
};
use tidegate_databases::{Databases, Name, TokenOrder};
use tidegate_engine::clock;
use tidegate_front::authentication::authorize_in;
use tidegate_front::error::WireError;
use tidegate_front::routes::Mount;

use super::admin::{BODY_BYTES_MAX, parse};
use super::namespaces::malformed;

type Shared = State<Arc<Databases>>;
type Answer<T = TokenList> = Result<Json<T>, WireError>;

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

fn issue(new: NewToken, name: &Name) -> Result<(String, Key), WireError> {
    let label = new.label.unwrap_or_else(|| "app".to_owned());
    let role = new.role.unwrap_or(Role::Write);
    let expires_at = new
        .expires_in
        .map(|it| clock::now_ms() / 1000 + i64::from(it.get()));
    Key::issue(name.as_str(), label, role, expires_at, new.secret).map_err(malformed)
}

async fn sign_up(
    State(databases): Shared,
    extensions: Extensions,
    body: Bytes,
) -> Answer<IssuedToken> {
    let Signup {
        name,
        template,
        size_limit,
        token,
    } = parse(&body)?;
    authorize_in(&extensions, name.as_str(), Role::Admin)?;
    let (token, key) = issue(token, &name)?;
    let user = key.user(name.as_str());
    let done = databases.sign_up(name, template, size_limit, key).await?;
    Ok(Json(IssuedToken {
        message: done.message,
        token,
        user,
        database: Some(done.database),
        shard: Some(done.shard),
    }))
}

async fn create(
    State(databases): Shared,
    extensions: Extensions,
    body: Bytes,
) -> Answer<IssuedToken> {
    let CreateToken { name, token } = parse(&body)?;
    let (token, key) = issue(token, &name)?;
    let user = key.user(name.as_str());
    let Json(done) = send(&databases, &extensions, name, TokenOrder::Create(key)).await?;
    Ok(Json(IssuedToken {
        message: done.message.unwrap_or_default(),
        token,
        user,
        database: None,
        shard: None,
    }))
}

async fn list(State(databases): Shared, extensions: Extensions, uri: Uri) -> Answer {
    let name = uri.query().and_then(|it| it.strip_prefix("name="));
    let name = Name::parse(name.ok_or_else(|| malformed("this route needs `name=NAME`"))?)?;
    send(&databases, &extensions, name, TokenOrder::List).await
}

async fn revoke(State(databases): Shared, extensions: Extensions, body: Bytes) -> Answer {
    let RevokeTokens {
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
    let ConfirmTokens { name } = parse(&body)?;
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
