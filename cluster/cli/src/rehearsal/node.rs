//! A node of this program in a temporary directory. A token and a certificate keep other users of the machine out.

use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error, OptsBuilder, ServerError};
use serde_json::json;
use tidegate_backup::scratch::Scratch;
use tidegate_engine::Value;
use tidegate_front::local::SOCKET;
use tidegate_mysql_schema::definitions::Definitions;
use tidegate_mysql_schema::introducer::STORED_WIDER;

use crate::Failure;
use crate::address::Node;

const START_MAX: Duration = Duration::from_secs(60);
const DEFAULT: &str = "tidegate";

/// The limits of statements are the defaults. Those of transactions allow for a slow pipe.
const SERVE: &str = "serve --until-stdin-closes --node-id=check --cluster-name=check --role=primary --data-dir=d \
    --client-addr=127.0.0.1:0 --peer-addr=127.0.0.1:0 --health-addr=127.0.0.1:0 --mysql-socket=mysql.sock \
    --tokens-file=tokens --tls-peer-cert=check/tls.crt --tls-peer-key=check/tls.key --tls-peer-ca=ca.crt \
    --transaction-idle=24h --transaction-permit-idle=24h --transaction-total=24h \
    --synchronous=normal --log-level=error --log-format=text";

/// The fields are dropped in this order, so the process ends before its directory is removed.
pub(super) struct PrivateNode {
    /// This session loads the dump.
    connection: Conn,
    _process: Process,
    scratch: Scratch,
}

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        self.0.kill().ok();
        self.0.wait().ok();
    }
}

impl PrivateNode {
    pub async fn start() -> Result<Self, Failure> {
        let failed = |why: String| {
            Failure::usage(format!(
                "cannot start a temporary node; TMPDIR must be a short path with free space: {why}"
            ))
        };
        let scratch = Scratch::temporary().map_err(|error| failed(error.to_string()))?;
        let dir = scratch.dir();
        let (mut process, token) =
            spawn(dir).map_err(|error| failed(format!("{error}{}", log_in(dir))))?;
        let started = Instant::now();
        let connection = loop {
            match connect(dir, &token).await {
                Ok(connection) => break connection,
                Err(failure) => {
                    if started.elapsed() > START_MAX || !matches!(process.0.try_wait(), Ok(None)) {
                        return Err(failed(format!("{}{}", failure.message, log_in(dir))));
                    }
                }
            }
            tokio::time::sleep(Duration::from_millis(30)).await;
        };
        Ok(Self {
            connection,
            _process: process,
            scratch,
        })
    }

    /// Runs a statement, and returns the node's objection if it has one.
    pub async fn refusal(&mut self, sql: &[u8]) -> Result<Option<ServerError>, Error> {
        refusal_on(&mut self.connection, sql).await
    }

    /// Returns the number and the text of each warning of the last statement. A wider character set harms nobody.
    pub async fn warnings(&mut self) -> Result<Vec<(u16, String)>, Error> {
        if self.connection.get_warnings() == 0 {
            return Ok(Vec::new());
        }
        let all: Vec<(String, u16, String)> = self.connection.query("SHOW WARNINGS").await?;
        let kept = all
            .into_iter()
            .filter(|(level, _, text)| level == "Warning" && !text.ends_with(STORED_WIDER));
        Ok(kept.map(|(_, code, message)| (code, message)).collect())
    }

    /// Returns the database that the dump has selected.
    pub async fn database(&mut self) -> Result<String, Error> {
        let name: Option<Option<String>> = self.connection.query_first("SELECT DATABASE()").await?;
        Ok(name.flatten().unwrap_or_else(|| DEFAULT.to_owned()))
    }

    /// Opens another session.
    pub async fn connect_to(&self, database: &str) -> Result<Conn, Error> {
        let options = OptsBuilder::from_opts(self.connection.opts().clone());
        Conn::new(options.db_name(Some(database))).await
    }

    /// Returns the schema of a database, or `None` if the dump has dropped that again.
    pub async fn definitions(&self, database: &str) -> Result<Option<Definitions>, Failure> {
        let node = local(self.scratch.dir())?.in_database(&database.to_lowercase())?;
        let asks = Definitions::QUERIES.map(|sql| json!({"type": "execute", "stmt": {"sql": sql}}));
        let body = json!({"requests": [asks[0], asks[1], {"type": "close"}]});
        let (status, text) = node.post("/v2/pipeline", body.to_string()).await?;
        let answer: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
        let rows = |at: usize| -> Option<Vec<Vec<Value>>> {
            let cell =
                |it: &serde_json::Value| it["value"].as_str().map_or(Value::Null, Value::from);
            let rows = answer["results"][at]["response"]["result"]["rows"].as_array()?;
            rows.iter()
                .map(|row| Some(row.as_array()?.iter().map(cell).collect()))
                .collect()
        };
        match (rows(0), rows(1)) {
            (Some(schema), Some(own)) => Ok(Some(Definitions::read([&schema, &own]))),
            _ if status == 404 => Ok(None),
            _ => Err(Failure::failed(node.unexpected("", status, &text))),
        }
    }

    pub fn log(&self) -> String {
        log_in(self.scratch.dir())
    }

    /// Ends the transaction and the locks that the dump has left.
    pub async fn leave(&mut self) {
        self.connection.reset().await.ok();
    }
}

/// Runs a statement, and returns the node's objection if it has one.
pub(super) async fn refusal_on(
    connection: &mut Conn,
    sql: &[u8],
) -> Result<Option<ServerError>, Error> {
    match connection.query_drop(sql).await {
        Ok(()) => Ok(None),
        Err(Error::Server(error)) => Ok(Some(error)),
        Err(error) => Err(error),
    }
}

/// Returns the last lines of the log, each after a line break.
fn log_in(dir: &Path) -> String {
    let log = fs::read_to_string(dir.join("log")).unwrap_or_default();
    let lines = Vec::from_iter(log.lines());
    lines[lines.len().saturating_sub(5)..]
        .iter()
        .flat_map(|line| ["\n", *line])
        .collect()
}

/// Returns the node and its token.
fn spawn(dir: &Path) -> io::Result<(Process, String)> {
    printed(dir, "certs init . --cluster=check --node=check")?;
    let token = printed(dir, "token create root --role=admin --file=tokens")?;
    let child = command(dir, SERVE)?
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()?;
    Ok((Process(child), token))
}

fn printed(dir: &Path, words: &str) -> io::Result<String> {
    let output = command(dir, words)?.output()?;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned()),
        false => Err(io::Error::other(format!("`tidegate {words}` failed"))),
    }
}

fn command(dir: &Path, words: &str) -> io::Result<Command> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args(words.split(' '))
        .current_dir(dir)
        .process_group(0);
    command
        .env("TMPDIR", std::path::absolute(dir)?)
        .stderr(File::create(dir.join("log"))?);
    // The environment may name the peers and the archive of a real cluster.
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("TIDEGATE_") {
            command.env_remove(name);
        }
    }
    Ok(command)
}

fn local(dir: &Path) -> Result<Node, Failure> {
    Node::new(&format!("unix:{}/d/{SOCKET}", dir.display()))
}

async fn connect(dir: &Path, token: &str) -> Result<Conn, Failure> {
    crate::db::order(&local(dir)?, "enable", &json!({})).await?;
    let options = OptsBuilder::default()
        .socket(Some(format!("{}/mysql.sock", dir.display())))
        .user(Some("root"))
        .pass(Some(token))
        .db_name(Some(DEFAULT))
        .prefer_socket(false);
    Conn::new(options).await.map_err(Failure::failed)
}
