//! `GET /openapi.json`: the table of routes as an OpenAPI 3.1 document. `docs/openapi.json` is a copy of it.
//!
//! The schemas that the rows name are derived from the types of the bodies, except for Hrana's answers. The
//! suite `e2e/clients/openapi` fails when an answer has a field that its schema lacks.

mod plain;
mod schemas;

use std::sync::LazyLock;

use axum::Router;
use axum::http::{Method, StatusCode, header};
use axum::routing::get;
use serde_json::{Map, Value, json};
use tidegate_access::routes::{Content, Listener, Need, Operation, ROUTES, Reach, Route};
use tidegate_front::routes::Mount;

/// The document without its paths and schemas.
const FRAME: &str = include_str!("openapi/frame.json");
/// The schemas of Hrana's answers and errors are written by hand. For speed, they go straight from the engine's values
/// into bytes, so there is no `serde` type to derive them from.
const HRANA: &str = include_str!("openapi/hrana_answers.json");

static TEXT: LazyLock<String> = LazyLock::new(|| format!("{:#}\n", document()));

pub(crate) fn router() -> Router {
    let answer = async || ([(header::CONTENT_TYPE, "application/json")], TEXT.as_str());
    Router::new().mount("/openapi.json", get(answer))
}

fn document() -> Value {
    let parse = |text| -> Map<String, Value> {
        serde_json::from_str(text).expect("the files hold JSON objects")
    };
    let mut document = Value::Object(parse(FRAME));
    document["info"]["version"] = env!("CARGO_PKG_VERSION").into();
    document["components"]["schemas"] =
        parse(HRANA).into_iter().chain(schemas::derived()).collect();
    for route in ROUTES.iter().filter(|it| it.listener != Listener::Relay) {
        for operation in route.operations {
            document["paths"][route.path.replace('*', "")][operation.method.to_lowercase()] =
                describe(route, operation);
        }
    }
    document
}

fn describe(route: &Route, operation: &Operation) -> Value {
    let security = match route.need {
        Need::Role(role) if route.listener != Listener::Health => {
            json!([{"token": [operation.role.unwrap_or(role)]}])
        }
        _ => json!([]),
    };
    let method: Method = operation.method.parse().expect("the table names methods");
    let mut described = json!({
        "operationId": operation.id,
        "summary": operation.summary,
        "tags": [tag(route)],
        "security": security,
        "parameters": parameters(route, operation),
        "responses": responses(operation),
        "x-audited": route.is_audited(&method),
        "x-served": served(route, operation),
    });
    if route.listener == Listener::Health
        || route.listener == Listener::Both && operation.is_named_only
    {
        described["servers"] = json!([{
            "url": "http://{address}",
            "description": "The health listener",
            "variables": {"address": {"default": "127.0.0.1:7071"}},
        }]);
    }
    if let Some(content) = content(operation.body) {
        described["requestBody"] = json!({"required": true, "content": content});
    }
    described
}

/// Generated clients have one module or class for each tag.
fn tag(route: &Route) -> &'static str {
    match route.reach {
        Reach::Sql(_) | Reach::Socket | Reach::Feed => "sql",
        Reach::Primary => "sync",
        Reach::Page | Reach::Call => "dashboard",
        Reach::Catalog => "databases",
        _ if route.path.starts_with("/admin/") => "admin",
        _ => "node",
    }
}

fn served(route: &Route, operation: &Operation) -> Vec<&'static str> {
    let is_for_clients = route.listener != Listener::Health;
    let places = [
        (is_for_clients && !operation.is_named_only).then_some("default"),
        route.is_per_database().then_some("named"),
        (route.listener != Listener::Client).then_some("health"),
    ];
    places.into_iter().flatten().collect()
}

fn parameters(route: &Route, operation: &Operation) -> Value {
    let variables = route.path.split('/').filter(|it| it.starts_with('{'));
    let in_path = variables.map(|variable| {
        let name = variable.trim_matches(['{', '*', '}']);
        json!({"name": name, "in": "path", "required": true, "schema": {"type": "string"}})
    });
    let others = operation.parameters.iter();
    in_path
        .chain(others.map(|name| reference("parameters", name)))
        .collect()
}

fn responses(operation: &Operation) -> Value {
    let mut responses = json!({"default": reference("responses", "Error")});
    let usual = operation
        .statuses
        .iter()
        .map(|&status| (status, operation.answer));
    for (status, answer) in usual.chain(operation.other) {
        let status = StatusCode::from_u16(status).expect("the table names statuses");
        let response = &mut responses[status.as_str()];
        response["description"] = status.canonical_reason().into();
        if let Some(content) = content(answer) {
            response["content"] = content;
        }
        // A request can also fail with such a status before it reaches its handler.
        if let (Content::Json(name), false) = (answer, status.is_success()) {
            let either = [name, "Error"].map(|name| reference("schemas", name));
            response["content"]["application/json"]["schema"] = json!({"anyOf": either});
        }
    }
    responses
}

fn content(content: Content) -> Option<Value> {
    let (media_type, described) = match content {
        Content::Json(name) => (
            "application/json",
            json!({"schema": reference("schemas", name)}),
        ),
        Content::Lines(name) => (
            "application/json",
            json!({"x-line-schema": reference("schemas", name)}),
        ),
        Content::Text(media_type) => (media_type, json!({"schema": {"type": "string"}})),
        Content::Bytes => (
            "application/octet-stream",
            json!({"schema": {"type": "string", "format": "binary"}}),
        ),
        _ => return None,
    };
    Some(json!({media_type: described}))
}

fn reference(kind: &str, name: &str) -> Value {
    json!({"$ref": format!("#/components/{kind}/{name}")})
}
