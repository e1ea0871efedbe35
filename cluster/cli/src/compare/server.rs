//! A connection to one of the two servers, which holds a read-only snapshot.

use std::fmt::Display;
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::time::Duration;

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, DriverError, Error, OptsBuilder, Row, SslOpts, Value};
use percent_encoding::percent_decode_str;
use url::Url;

use crate::{Exit, Failure, text};

const CONNECT_MAX: Duration = Duration::from_secs(20);

/// No server sends a larger row.
const PACKET_MAX: usize = 1 << 30;

/// A statement that reaches a time limit ends with one of these errors, and its transaction goes on.
const TIMED_OUT: [u16; 2] = [1969, 3024];

/// These make both servers print a value alike, whatever their defaults are. One server waits while the other is read.
const SETTINGS: [&str; 4] = [
    "SET NAMES utf8mb4",
    "SET SESSION time_zone = '+00:00', sql_mode = '', wait_timeout = 86400, sql_select_limit = 18446744073709551615",
    "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ",
    "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY",
];

/// The values of a row as the server prints them; `None` is NULL.
pub(super) type Fields = [Option<Vec<u8>>];

pub(super) struct Server {
    /// This is `source` or `copy`.
    side: &'static str,
    /// The host, the port and the database.
    pub place: String,
    connection: Conn,
}

impl Server {
    pub async fn open(
        side: &'static str,
        address: &str,
        password_file: Option<&Path>,
    ) -> Result<Self, Failure> {
        let wrong = |why: &dyn Display| Failure::usage(format!("the {side}: {why}"));
        let variable = format!("TIDEGATE_{}_PASSWORD", side.to_uppercase());
        let sources = format!("--{side}-password-file or {variable}");
        let url = Url::parse(address).ok();
        let Some(url) = url.filter(|url| {
            url.scheme() == "mysql"
                && url.has_host()
                && url.path().len() > 1
                && url.fragment().is_none()
        }) else {
            return Err(wrong(
                &"write its address as mysql://USER@HOST:PORT/DATABASE",
            ));
        };
        if url.password().is_some() {
            return Err(wrong(&format!(
                "other users of this machine can see a password in an address; use {sources}"
            )));
        }
        let password = match password_file.map(Path::to_string_lossy) {
            Some(name) => Some(
                text::read(&name, None, &format!("{name}:"))?
                    .trim_end_matches(['\r', '\n'])
                    .to_owned(),
            ),
            None => std::env::var(&variable).ok(),
        };
        let (tls, is_optional) = tls_of(&url).map_err(|why| wrong(&why))?;
        let options = options_of(&url).pass(password);
        let connecting = async {
            match Conn::new(options.clone().ssl_opts(tls)).await {
                Err(Error::Driver(DriverError::NoClientSslFlagFromServer)) if is_optional => {
                    Conn::new(options).await
                }
                outcome => outcome,
            }
        };
        let connection = match tokio::time::timeout(CONNECT_MAX, connecting).await {
            Ok(Ok(connection)) => connection,
            Ok(Err(Error::Server(error))) if error.code == 1045 => {
                return Err(wrong(&format!("{error}; give the password in {sources}")));
            }
            Ok(Err(error)) => {
                return Err(wrong(&format!(
                    "cannot connect to {address}: {}",
                    cause_of(&error)
                )));
            }
            Err(_) => {
                return Err(wrong(&format!(
                    "{address} sends no greeting; check that this is a MySQL port"
                )));
            }
        };
        let (host, port) = (
            url.host_str().unwrap_or_default(),
            connection.opts().tcp_port(),
        );
        Ok(Self {
            side,
            place: format!("{host}:{port}{}", url.path()),
            connection,
        })
    }

    /// Takes the snapshot. Until then, the session has the server's defaults.
    pub async fn begin(&mut self) -> Result<(), Failure> {
        for setting in SETTINGS {
            self.each_row(setting, &mut |_| {}).await?;
        }
        Ok(())
    }

    /// Returns true if the other session sees a named lock that this one takes for its database.
    pub async fn shares_database(&mut self, other: &mut Self) -> bool {
        // The locks of MySQL belong to a server, and those of Tidegate to a database, which may have two names.
        let name = format!(
            "MD5(CONCAT('{:x}', IF(@@version_comment = 'Tidegate', '', DATABASE())))",
            RandomState::new().hash_one(())
        );
        let is_taken = self.answer(&format!("SELECT GET_LOCK({name}, 0)")).await == "1";
        let is_seen =
            is_taken && other.answer(&format!("SELECT IS_FREE_LOCK({name})")).await == "0";
        self.answer(&format!("SELECT RELEASE_LOCK({name})")).await;
        is_seen
    }

    /// Returns the only value of a query. It is empty if the query fails.
    async fn answer(&mut self, sql: &str) -> String {
        let rows = self.texts::<1>(sql).await.unwrap_or_default();
        rows.as_flattened().concat()
    }

    /// Hands over the rows of a query as they arrive.
    pub async fn each_row(
        &mut self,
        sql: &str,
        take: &mut dyn FnMut(&mut Fields),
    ) -> Result<(), Failure> {
        let reading = async {
            let mut result = self.connection.query_iter(sql).await?;
            while let Some(row) = result.next().await? {
                take(&mut fields_of(row));
            }
            result.drop_result().await
        };
        let outcome = Box::pin(reading).await;
        outcome.map_err(|error| self.failure(format!("{}, in: {sql:.200}", cause_of(&error))))
    }

    /// Counts the rows of a table. Returns `None` if that takes longer than the server allows.
    pub async fn count(&mut self, table: &str) -> Result<Option<u64>, Failure> {
        let sql = format!("SELECT COUNT(*) FROM {table}");
        match self.connection.query_first::<Row, _>(sql.as_str()).await {
            Ok(row) => Ok(row.and_then(|row| row.get_opt::<u64, _>(0)?.ok())),
            Err(Error::Server(error)) if TIMED_OUT.contains(&error.code) => Ok(None),
            Err(error) => Err(self.failure(format!("{}, in: {sql}", cause_of(&error)))),
        }
    }

    /// Returns a small result as text, in which NULL is empty.
    pub async fn texts<const N: usize>(&mut self, sql: &str) -> Result<Vec<[String; N]>, Failure> {
        let mut rows = Vec::new();
        self.each_row(sql, &mut |row| {
            rows.push(std::array::from_fn(|at| {
                let field = row.get(at).and_then(Option::as_deref);
                String::from_utf8_lossy(field.unwrap_or_default()).into_owned()
            }));
        })
        .await?;
        Ok(rows)
    }

    /// A server that cannot be read leaves the question open.
    pub fn failure(&self, why: impl Display) -> Failure {
        Failure {
            exit: Exit::Inconclusive,
            message: format!("reading the {}: {why}", self.side),
        }
    }

    pub async fn close(self) {
        self.connection.disconnect().await.ok();
    }
}

/// The text protocol has only bytes and NULL.
fn fields_of(row: Row) -> Vec<Option<Vec<u8>>> {
    let field = |value| match value {
        Value::Bytes(bytes) => Some(bytes),
        _ => None,
    };
    row.unwrap().into_iter().map(field).collect()
}

/// Each layer of the client's errors repeats the one below it.
fn cause_of(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), cause_of)
}

fn options_of(url: &Url) -> OptsBuilder {
    let decoded = |part| percent_decode_str(part).decode_utf8_lossy().into_owned();
    let user = Some(url.username()).filter(|name| !name.is_empty());
    OptsBuilder::default()
        .ip_or_hostname(url.host_str().unwrap_or_default().trim_matches(['[', ']']))
        .tcp_port(url.port().unwrap_or(3306))
        .user(Some(decoded(user.unwrap_or("root"))))
        .db_name(Some(decoded(&url.path()[1..])))
        .max_allowed_packet(Some(PACKET_MAX))
        // Behind a forwarded port, the socket that a server names may belong to another server.
        .prefer_socket(false)
}

/// Returns the settings of TLS, and whether a server without TLS is accepted.
fn tls_of(url: &Url) -> Result<(Option<SslOpts>, bool), String> {
    let (mut mode, mut authority) = (None, None);
    for (name, value) in url.query_pairs() {
        match &*name {
            "ssl-mode" => mode = Some(value.to_lowercase()),
            "ssl-ca" => authority = Some(PathBuf::from(&*value)),
            _ => {
                return Err(format!(
                    "the option {name} is unknown; use ssl-mode or ssl-ca"
                ));
            }
        }
    }
    rustls::crypto::aws_lc_rs::default_provider()
        .install_default()
        .ok();
    let verified = SslOpts::default();
    let unverified = SslOpts::default().with_danger_accept_invalid_certs(true);
    match (mode.as_deref(), authority) {
        (None | Some("verify_identity"), Some(file)) => {
            let pem =
                std::fs::read(&file).map_err(|error| format!("{}: {error}", file.display()))?;
            let only = verified.with_disable_built_in_roots(true);
            Ok((Some(only.with_root_certs(vec![pem.into()])), false))
        }
        (Some(_), Some(_)) => Err("ssl-ca needs ssl-mode=verify_identity".to_owned()),
        (Some("verify_identity"), None) => Ok((Some(verified), false)),
        (Some("required"), None) => Ok((Some(unverified), false)),
        (None | Some("preferred"), None) => Ok((Some(unverified), true)),
        (Some("disabled"), None) => Ok((None, true)),
        (Some(other), None) => Err(format!(
            "ssl-mode={other} is unknown; use disabled, preferred, required or verify_identity"
        )),
    }
}
