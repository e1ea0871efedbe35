//! Where a command finds its node.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use hyper::body::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use serde_json::{Value, json};
use tidegate_node::bodies::activity::{Kill, KillScope};

use super::http::{Certificates, Failed, Http};
use super::payload::Payload;
use super::{Failure, proxy};
use tidegate_front::local::SOCKET;
use tidegate_replica::dial::deepest;

/// Client address of a node with default settings.
pub const CLIENT_DEFAULT: &str = "http://127.0.0.1:8080";
/// Its health address.
pub const HEALTH_DEFAULT: &str = "http://127.0.0.1:7071";

/// Nothing that is only looked at takes longer.
const GET_MAX: Duration = Duration::from_secs(10);

/// Before the path of a socket.
const UNIX: &str = "unix:";

/// Said when something answers that is no client listener.
pub const WRONG_PORT: &str = ". The default client port of a node is 8080";

/// An address, as argument or as flag.
#[derive(Debug, Clone, Args)]
pub struct Address {
    /// Address of the node: http://…, https://…, or unix:/DATA/local.sock
    #[arg(value_name = "URL")]
    positional: Option<String>,
    /// Address of the node, if it is not given as an argument
    #[arg(long, value_name = "URL", env = "TIDEGATE_URL")]
    url: Option<String>,
    #[command(flatten)]
    access: Access,
}

/// What a node may ask for.
#[derive(Debug, Clone, Default, Args)]
pub struct Access {
    #[command(flatten)]
    certificates: Certificates,
    /// File that contains the authentication token
    #[arg(long, value_name = "FILE", env = "TIDEGATE_TOKEN_FILE")]
    token_file: Option<PathBuf>,
}

/// An HTTP client bound to one node.
#[derive(Clone)]
pub struct Node {
    http: Arc<Http>,
    /// What it is called in messages.
    base: String,
}

impl Address {
    /// A client of that node, or of the default one.
    pub fn node(&self, default: &str) -> Result<Node, Failure> {
        let given = self.positional.as_deref().or(self.url.as_deref());
        self.access.node(given, default)
    }
}

impl Access {
    /// A client of the node at this address, or else of the one on this machine.
    pub fn node(&self, url: Option<&str>, default: &str) -> Result<Node, Failure> {
        match url {
            Some(url) => Node::open(url, self),
            None if default == CLIENT_DEFAULT => match local_listener() {
                Some(url) => Node::open(&url, self),
                None => Node::open(default, self),
            },
            None => Node::open(default, self),
        }
    }

    fn token(&self) -> Result<Option<String>, Failure> {
        self.token_file.as_deref().map(read_token).transpose()
    }
}

/// The token in a file.
pub fn read_token(path: &Path) -> Result<String, Failure> {
    let wrong = |why: &dyn std::fmt::Display| Failure::usage(format!("{}: {why}", path.display()));
    let text = std::fs::File::open(path).and_then(tidegate_access::text::read);
    let text = text.map_err(|error| wrong(&error))?;
    match text.trim() {
        token if !token.is_empty() && token.bytes().all(|b| b.is_ascii_graphic()) => {
            Ok(token.to_owned())
        }
        _ => Err(wrong(
            &"contains no token; `tidegate token create` prints one",
        )),
    }
}

/// The socket of the node on this machine whose data directory the environment names, as in containers: it asks for
/// nothing.
fn local_listener() -> Option<String> {
    let dir = std::env::var_os("TIDEGATE_DATA_DIR")?;
    let path = Path::new(&dir).join(SOCKET);
    // A node that was killed leaves it behind.
    let answers = std::os::unix::net::UnixStream::connect(&path).is_ok();
    answers.then(|| format!("{UNIX}{}", path.display()))
}

/// Why a stream did not begin.
pub struct Unopened {
    /// The HTTP status, if anything answered.
    pub status: Option<u16>,
    /// The answer has the form of a node's error. A proxy answers in a form of its own.
    pub is_from_node: bool,
    /// For the user.
    pub failure: Failure,
}

/// An answer, piece by piece.
pub struct Chunks(reqwest::Response);

impl Chunks {
    /// The next piece; `None` at the end.
    pub async fn next(&mut self) -> Result<Option<Bytes>, Failure> {
        self.0
            .chunk()
            .await
            .map_err(|error| Failure::failed(deepest(&error)))
    }
}

impl Node {
    /// A client of the node at `http://host:port` or `host:port`.
    pub fn new(url: &str) -> Result<Self, Failure> {
        Self::open(url, &Access::default())
    }

    /// The same, with what the node may ask for.
    pub fn open(url: &str, access: &Access) -> Result<Self, Failure> {
        let url = url.trim_end_matches('/');
        let socket = url.strip_prefix(UNIX);
        if socket.is_none() && url.contains(char::is_whitespace) {
            return Err(Failure::usage(format!(
                "`{url}` is not an address such as {CLIENT_DEFAULT}. To run statements, use -c: tidegate sql -c \
                 \"…\""
            )));
        }
        let base = match url.split_once("://") {
            _ if socket.is_some() => url.to_owned(),
            None => format!("http://{url}"),
            Some(("http" | "https", _)) => url.to_owned(),
            // As clients write it.
            Some(("libsql", rest)) => format!("https://{rest}"),
            Some((scheme, _)) => {
                return Err(Failure::usage(format!(
                    "{url}: {scheme} is not supported; use http://host:port or https://host:port"
                )));
            }
        };
        let http = socket.map_or_else(|| Http::at(&base, &access.certificates), Http::at_socket);
        let http = http.map_err(Failure::usage)?;
        let http = match access.token()? {
            Some(token) => http.with_token(&token).map_err(Failure::usage)?,
            None => http,
        };
        // The user information before the host may be a secret.
        let base = match base.split_once("://") {
            Some((scheme, rest)) if socket.is_none() => {
                let place = rest.rsplit_once('@').map_or(rest, |(_, place)| place);
                format!("{scheme}://{place}")
            }
            _ => base,
        };
        Ok(Self {
            http: Arc::new(http),
            base,
        })
    }

    /// A client of a named database on this node.
    pub fn in_database(&self, name: &str) -> Result<Self, Failure> {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
        if name.is_empty() || !name.bytes().all(is_allowed) {
            return Err(Failure::usage(format!(
                "{name:?} is not a database name: use a-z, 0-9, `_` and `-`"
            )));
        }
        Ok(self.under(&format!("/db/{name}")))
    }

    /// A client of a shard's primary, through this node.
    #[must_use]
    pub fn in_shard(&self, name: &str) -> Self {
        self.under(&format!("/shard/{name}"))
    }

    fn under(&self, prefix: &str) -> Self {
        Self {
            http: Arc::new(self.http.under(prefix)),
            base: format!("{}{prefix}", self.base),
        }
    }

    /// The address.
    pub fn base(&self) -> &str {
        &self.base
    }

    /// Status and text of a path.
    pub async fn get(&self, path: &str) -> Result<(u16, String), Failure> {
        let answer = tokio::time::timeout(GET_MAX, self.http.ask(path, None)).await;
        let late = |_| Err(Failed::BrokeOff("it did not answer in time".into()));
        self.told(answer.unwrap_or_else(late))
    }

    /// An answer that may be large; a refusal is an error.
    pub async fn stream(&self, path: &str) -> Result<Chunks, Failure> {
        self.try_stream(path).await.map_err(|(_, failure)| failure)
    }

    /// The same; a failure comes with the HTTP status, if the node answered.
    pub async fn try_stream(&self, path: &str) -> Result<Chunks, (Option<u16>, Failure)> {
        let opened = self.open_stream(path).await;
        opened.map_err(|unopened| (unopened.status, unopened.failure))
    }

    /// The same; a failure also tells a node's answer from that of a proxy.
    pub async fn open_stream(&self, path: &str) -> Result<Chunks, Unopened> {
        match self.http.exchange(path, None, &HeaderMap::new()).await {
            Ok(answer) if answer.status() == 200 => Ok(Chunks(answer)),
            Ok(answer) => Err(self.refusal(answer).await),
            Err(failed) => Err(Unopened {
                status: None,
                is_from_node: false,
                failure: self.failure(failed),
            }),
        }
    }

    async fn refusal(&self, answer: reqwest::Response) -> Unopened {
        let status = answer.status().as_u16();
        let unopened = |is_from_node, failure| Unopened {
            status: Some(status),
            is_from_node,
            failure,
        };
        let text = match answer.text().await {
            Ok(text) => text,
            Err(error) => return unopened(false, Failure::failed(deepest(&error))),
        };
        let told: Value = serde_json::from_str(&text).unwrap_or_default();
        let is_from_node = told["code"].is_string() && told["retryable"].is_boolean();
        let failure = match self.told(Ok((status, text))) {
            Ok((_, text)) => {
                let text = proxy::explain(status, &text).unwrap_or(text);
                let why = told["message"].as_str().unwrap_or(&text);
                Failure::failed(format!("{}: {why}", self.base))
            }
            Err(failure) => failure,
        };
        unopened(is_from_node, failure)
    }

    /// JSON of a path.
    pub async fn get_json(&self, path: &str) -> Result<Value, Failure> {
        let (status, text) = self.get(path).await?;
        let answer = serde_json::from_str(&text);
        if let Ok(Value::Object(told)) = &answer
            && status >= 400
            && let Some(why) = told.get("message").and_then(Value::as_str)
        {
            return Err(Failure::usage(format!("{}: {why}", self.base)));
        }
        answer.map_err(|_| Failure::usage(self.unexpected(path, status, &text)))
    }

    /// Fails for the page of a proxy, whose status says nothing about the node.
    pub fn of_node(&self, (status, text): (u16, String)) -> Result<(u16, String), Failure> {
        match proxy::explain(status, &text) {
            Some(why) => Err(Failure::failed(format!("{}: {why}", self.base))),
            None => Ok((status, text)),
        }
    }

    /// Describes an answer that is not the JSON of a node.
    pub fn unexpected(&self, path: &str, status: u16, text: &str) -> String {
        let (base, line) = (&self.base, text.lines().next().unwrap_or_default());
        match proxy::explain(status, text) {
            Some(why) => format!("{base}: {why}"),
            None => format!("{base}{path} answered {status}: {line}{WRONG_PORT}"),
        }
    }

    /// Posts JSON; status and text of the answer.
    pub async fn post(&self, path: &str, body: String) -> Result<(u16, String), Failure> {
        self.told(self.http.ask(path, Some(body)).await)
    }

    /// Posts a file; status and text of the answer.
    pub async fn upload(&self, path: &str, file: Payload) -> Result<(u16, String), Failure> {
        let headers = HeaderMap::from_iter([(
            CONTENT_TYPE,
            HeaderValue::from_static("application/octet-stream"),
        )]);
        self.told(self.http.ask_with(path, Some(file), &headers).await)
    }

    /// Gives a node an order: `POST /admin/v1/…`. Status and JSON of the answer.
    pub async fn order(&self, what: &str, body: &Value) -> Result<(u16, Value), Failure> {
        self.try_order(what, body).await.map_err(|it| it.failure)
    }

    /// Works like [`Self::order`], but also tells who has refused the request.
    pub async fn try_order(&self, what: &str, body: &Value) -> Result<(u16, Value), Unopened> {
        let path = format!("/admin/v1/{what}");
        let answer = self.http.ask(&path, Some(body.to_string())).await;
        let seen = answer.as_ref().ok();
        let status = seen.map(|(status, _)| *status);
        let is_from_node =
            seen.is_some_and(|(status, text)| proxy::explain(*status, text).is_none());
        let read = self.told(answer).and_then(|(status, text)| {
            let answer = serde_json::from_str(&text)
                .map_err(|_| Failure::usage(self.unexpected("", status, &text)))?;
            Ok((status, answer))
        });
        read.map_err(|failure| Unopened {
            status,
            is_from_node,
            failure,
        })
    }

    /// Stops a statement or ends a session. With `statement`, no later statement of the session is stopped.
    pub async fn kill(
        &self,
        id: u32,
        ends_session: bool,
        statement: Option<u64>,
    ) -> Result<Value, Failure> {
        let scope = match ends_session {
            true => KillScope::Session,
            false => KillScope::Statement,
        };
        let body = Kill {
            id,
            scope,
            statement,
        };
        Ok(self.order("kill", &json!(body)).await?.1)
    }

    fn failure(&self, failed: Failed) -> Failure {
        let base = &self.base;
        Failure::usage(match failed {
            Failed::Unreached(why) => format!(
                "{base}: {why} (is a node running there? `tidegate serve` starts one; --url sets another address)"
            ),
            Failed::Misunderstood(why) => format!("{base}: {why}"),
            Failed::BrokeOff(why) => format!("{base}: {why} (the response was cut off)"),
        })
    }

    fn told(&self, answer: Result<(u16, String), Failed>) -> Result<(u16, String), Failure> {
        let base = &self.base;
        let (status, text) = answer.map_err(|failed| self.failure(failed))?;
        if matches!(status, 401 | 403) {
            if let Some(why) = proxy::explain(status, &text) {
                return Err(Failure::usage(format!("{base}: {why}")));
            }
            let told: Value = serde_json::from_str(&text).unwrap_or_default();
            let why = told["message"].as_str().unwrap_or(&text);
            return Err(Failure::usage(format!(
                "{base}: {why} (pass a token with --token-file)"
            )));
        }
        let older = (status == 404).then(|| of_older_node(&text)).flatten();
        Ok((status, older.unwrap_or(text)))
    }
}

/// A node's answer to a call of the admin API that it does not have, with the cause as its message.
fn of_older_node(text: &str) -> Option<String> {
    let mut told: Value = serde_json::from_str(text).ok()?;
    let rest = told["message"].as_str()?.strip_prefix("no ")?;
    let (call, _) = rest.split_once(" here; this port ")?;
    let (_, path) = call.split_once(' ')?;
    let message = path.starts_with("/admin/v1/").then(|| {
        format!("the node runs an older version of Tidegate than this command, and lacks {call}: upgrade the node")
    })?;
    told["message"] = message.into();
    Some(told.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_call_of_the_admin_api_is_blamed_on_the_version() {
        let told = |call| format!(r#"{{"message": "no {call} here; this port serves clients"}}"#);
        let older = of_older_node(&told("POST /admin/v1/later")).unwrap();
        assert!(older.contains("lacks POST /admin/v1/later: upgrade"));
        assert_eq!(of_older_node(&told("GET /other")), None);
    }

    #[test]
    fn statements_in_the_place_of_an_address_are_told_where_they_belong() {
        for wrong in ["SELECT 1", "http://a b:1"] {
            let refused = Node::new(wrong).err().expect("refused");
            assert!(refused.message.contains("-c"), "{}", refused.message);
        }
        assert!(Node::new("127.0.0.1:8080/").is_ok());
        assert!(Node::new("unix:/a b/local.sock").is_ok());
    }
}
