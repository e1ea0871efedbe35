//! A small client of the daemon's listeners, for tests that need to see everything a reply
//! says. Applications use the published clients; see `e2e/clients`.

use std::time::Duration;

use anyhow::{Context, Result};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use reqwest::header::HeaderMap;
use serde_json::{Value, json};

use crate::waiting::DEADLINE;

/// A client of one node.
#[derive(Clone)]
pub struct Client {
    http: reqwest::Client,
    host: String,
    ports: [u16; 3],
    /// Stands before each path of the client listener.
    prefix: String,
}

/// What became of a statement, as its client knows it.
#[derive(Debug, Clone, PartialEq)]
pub enum Outcome {
    /// Answered with a result: rows of values in the protocol's form.
    Acknowledged(Vec<Vec<Value>>),
    /// Answered with an error: certainly not executed. Code and message.
    Failed(String, String),
    /// No answer, or one that says that the outcome is not known.
    Indeterminate(String),
}

impl Outcome {
    /// Rows of an acknowledged statement; an error otherwise.
    pub fn rows(self) -> Result<Vec<Vec<Value>>> {
        match self {
            Self::Acknowledged(rows) => Ok(rows),
            other => anyhow::bail!("not acknowledged: {other:?}"),
        }
    }

    /// True when the statement was answered with a result.
    pub fn is_acknowledged(&self) -> bool {
        matches!(self, Self::Acknowledged(_))
    }
}

impl Client {
    /// A client of the node at this host with these client, peer and health ports.
    pub fn new(host: &str, ports: [u16; 3]) -> Self {
        Self {
            http: http(HeaderMap::new(), DEADLINE),
            host: host.to_owned(),
            ports,
            prefix: String::new(),
        }
    }

    /// The same client with all its requests under this idempotency key.
    pub fn with_key(&self, key: &str) -> Self {
        let mut headers = HeaderMap::new();
        let value = key.parse().expect("a printable key");
        headers.insert("tidegate-idempotency-key", value);
        Self {
            http: http(headers, DEADLINE),
            ..self.clone()
        }
    }

    /// Returns a client that reads the node's own copy of `default`, also if that is old, unverified or diverged.
    pub fn inspecting(&self) -> Self {
        let mut headers = HeaderMap::new();
        headers.insert("tidegate-inspect", 1.into());
        Self {
            http: http(headers, DEADLINE),
            ..self.clone()
        }
    }

    /// The same client, showing this token.
    pub fn with_token(&self, token: &str) -> Self {
        self.with_token_and_patience(token, DEADLINE)
    }

    /// The same client, showing this token and waiting for no answer longer than this.
    pub fn with_token_and_patience(&self, token: &str, patience: Duration) -> Self {
        let mut headers = HeaderMap::new();
        let value = format!("Bearer {token}").parse().expect("a token");
        headers.insert("authorization", value);
        Self {
            http: http(headers, patience),
            ..self.clone()
        }
    }

    /// The same, waiting for no answer longer than this.
    pub fn with_patience(&self, patience: Duration) -> Self {
        Self {
            http: http(HeaderMap::new(), patience),
            ..self.clone()
        }
    }

    /// The same client, of a named database.
    pub fn in_database(&self, name: &str) -> Self {
        Self {
            prefix: format!("/db/{name}"),
            ..self.clone()
        }
    }

    /// The same client, whose URL asks for this level of freshness.
    pub fn with_freshness(&self, level: &str) -> Self {
        Self {
            prefix: format!("{}/fresh/{level}", self.prefix),
            ..self.clone()
        }
    }

    /// Address of the client listener.
    pub fn url(&self) -> String {
        format!("http://{}:{}{}", self.host, self.ports[0], self.prefix)
    }

    /// Address of the health listener.
    pub fn health_url(&self) -> String {
        format!("http://{}:{}", self.host, self.ports[2])
    }

    /// Runs one statement in autocommit.
    pub async fn execute(&self, sql: &str, args: &[Value]) -> Outcome {
        let mut outcomes = self.pipeline(&[(sql, args)]).await;
        outcomes.pop().expect("one outcome for one statement")
    }

    /// Runs statements one after the other in one request, on one stream.
    pub async fn pipeline(&self, statements: &[(&str, &[Value])]) -> Vec<Outcome> {
        let mut requests: Vec<_> = statements
            .iter()
            .map(|(sql, args)| json!({"type": "execute", "stmt": {"sql": sql, "args": args, "want_rows": true}}))
            .collect();
        requests.push(json!({"type": "close"}));
        let body = json!({"baton": null, "requests": requests});
        match self.exchange(&self.url(), &body).await {
            Ok(body) => (0..statements.len())
                .map(|i| outcome_of(&body["results"][i]))
                .collect(),
            Err(outcome) => vec![outcome; statements.len()],
        }
    }

    /// Runs one statement in autocommit. Also gives the value of the response's `tidegate-position` header.
    pub async fn execute_at(&self, sql: &str) -> (Outcome, Option<String>) {
        let requests = json!([{"type": "execute", "stmt": {"sql": sql}}, {"type": "close"}]);
        match self
            .exchange_at(&self.url(), &json!({"requests": requests}))
            .await
        {
            Ok((body, position)) => (outcome_of(&body["results"][0]), position),
            Err(outcome) => (outcome, None),
        }
    }

    /// Sends one pipeline request. `Err` when there is no reply with results in it: what
    /// became of everything in the request.
    pub(crate) async fn exchange(&self, base: &str, body: &Value) -> Result<Value, Outcome> {
        Ok(self.exchange_at(base, body).await?.0)
    }

    async fn exchange_at(
        &self,
        base: &str,
        body: &Value,
    ) -> Result<(Value, Option<String>), Outcome> {
        match self.post_to(&format!("{base}/v3/pipeline"), body).await {
            Ok((_, body, position)) if body["results"].is_array() => Ok((body, position)),
            Ok((status, body, _)) => {
                let code = body["code"].as_str().unwrap_or_default().to_owned();
                let refused = matches!(status, 429 | 503) || code == "TIDEGATE_OVERLOADED";
                if refused && code != "TIDEGATE_INDETERMINATE" {
                    Err(Outcome::Failed(code, body.to_string()))
                } else {
                    Err(Outcome::Indeterminate(format!("{status}: {body}")))
                }
            }
            // A refused connection never carried the request.
            Err(error) if is_connect(&error) => {
                Err(Outcome::Failed("CONNECT".into(), error.to_string()))
            }
            Err(error) => Err(Outcome::Indeterminate(format!("{error:#}"))),
        }
    }

    /// Gets a path of the client listener: status and text.
    pub async fn get(&self, path: &str) -> Result<(u16, String)> {
        let response = self
            .http
            .get(format!("{}{path}", self.url()))
            .send()
            .await?;
        let status = response.status().as_u16();
        Ok((status, response.text().await?))
    }

    /// Returns the stored names of the temporary tables of MySQL connections. Only a copy of the whole file shows them.
    pub async fn mysql_temporary_tables(&self) -> Result<Vec<String>> {
        let (status, copy) = self.get("/admin/v1/copy").await?;
        anyhow::ensure!(status == 200, "{copy}");
        let texts = copy.lines().next().unwrap_or_default().split('"');
        let names = texts.filter(|it| it.starts_with("mysql_temporary_"));
        Ok(names.map(str::to_owned).collect())
    }

    /// Posts JSON to the client listener: status and body.
    pub async fn post(&self, path: &str, body: &Value) -> Result<(u16, Value)> {
        let (status, body, _) = self.post_to(&format!("{}{path}", self.url()), body).await?;
        Ok((status, body))
    }

    async fn post_to(&self, url: &str, body: &Value) -> Result<(u16, Value, Option<String>)> {
        let response = self.http.post(url).json(body).send().await?;
        let status = response.status().as_u16();
        let position = response.headers().get("tidegate-position");
        let position = position.and_then(|value| Some(value.to_str().ok()?.to_owned()));
        let text = response.text().await?;
        Ok((
            status,
            serde_json::from_str(&text).unwrap_or(Value::String(text)),
            position,
        ))
    }

    /// Gets a path of the health listener: status and text.
    pub async fn health(&self, path: &str) -> Result<(u16, String)> {
        let url = format!("{}{path}", self.health_url());
        let response = self.http.get(url).send().await?;
        let status = response.status().as_u16();
        Ok((status, response.text().await?))
    }

    /// Gets JSON from the health listener.
    pub async fn health_json(&self, path: &str) -> Result<Value> {
        let (_, text) = self.health(path).await?;
        serde_json::from_str(&text).with_context(|| format!("{path}: {text}"))
    }

    /// True when `/readyz` answers 200.
    pub async fn is_ready(&self) -> bool {
        matches!(self.health("/readyz").await, Ok((200, _)))
    }

    /// The text of `/readyz?verbose`, or why there is none.
    pub async fn readyz_verbose(&self) -> String {
        match self.health("/readyz?verbose").await {
            Ok((status, text)) => format!("{status}\n{text}"),
            Err(error) => format!("{error:#}"),
        }
    }
}

/// A value in the protocol's form.
pub fn integer(value: i64) -> Value {
    json!({"type": "integer", "value": value.to_string()})
}

/// A value in the protocol's form.
pub fn text(value: &str) -> Value {
    json!({"type": "text", "value": value})
}

/// A value in the protocol's form.
pub fn blob(bytes: &[u8]) -> Value {
    json!({"type": "blob", "base64": STANDARD_NO_PAD.encode(bytes)})
}

/// Reads an integer in the protocol's form.
pub fn as_integer(value: &Value) -> Option<i64> {
    value["value"].as_str()?.parse().ok()
}

pub(crate) fn outcome_of(result: &Value) -> Outcome {
    if result["type"] == "ok" {
        let rows = result["response"]["result"]["rows"].as_array();
        let rows = rows.map_or_else(Vec::new, |rows| {
            rows.iter()
                .map(|row| row.as_array().cloned().unwrap_or_default())
                .collect()
        });
        return Outcome::Acknowledged(rows);
    }
    if result.is_null() {
        return Outcome::Indeterminate("no result".to_owned());
    }
    failure_of(&result["error"])
}

/// What an error object of the protocol says about its statement.
pub(crate) fn failure_of(error: &Value) -> Outcome {
    let word = |name: &str| error[name].as_str().unwrap_or("?").to_owned();
    let code = error["extended_code"].as_str().map(str::to_owned);
    let (code, message) = (code.unwrap_or_else(|| word("code")), word("message"));
    if code == "TIDEGATE_INDETERMINATE" {
        Outcome::Indeterminate(message)
    } else {
        Outcome::Failed(code, message)
    }
}

/// Begins a client that goes through no proxy, and does not load the system's certificates, which takes time.
pub fn plain_http() -> reqwest::ClientBuilder {
    reqwest::Client::builder().no_proxy().tls_certs_only([])
}

fn http(headers: HeaderMap, timeout: Duration) -> reqwest::Client {
    plain_http()
        .default_headers(headers)
        .timeout(timeout)
        .tcp_nodelay(true)
        .build()
        .expect("a client without TLS needs nothing from outside")
}

fn is_connect(error: &anyhow::Error) -> bool {
    error
        .downcast_ref::<reqwest::Error>()
        .is_some_and(reqwest::Error::is_connect)
}
