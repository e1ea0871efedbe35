//! The MySQL handshake and login.
//!
//! A client has ten seconds for it. Packets are numbered and the login must be the second, so a request that a web
//! page makes a browser send to this port is refused before it is parsed.
//!
//! Without tokens any user and password are accepted, as on the Hrana listener; by default such a node listens on
//! loopback only. With tokens the user is the token's name, and the password is the token.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tidegate_access::auth::tenants::database_of_user;
use tidegate_access::auth::{Unknown, Who};
use tidegate_access::enforcement::Enforcement;
use tidegate_access::log_throttle::LogThrottle;
use tidegate_engine::request_cost::STEP_BYTES;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::login::{Hello, Login, NONCE, PLUGIN, PROVEN, SAY_IT, proves};
use tidegate_mysql_wire::packet::{HEAD, PIECE_MAX, Packets, read_head};
use tidegate_mysql_wire::{charsets, login, reply};
use tidegate_node::capacity::{BUFFERED_BYTES, are_connections_overdrawn};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};

use super::MysqlServer;
use super::connection::Connection;
use super::counts::COUNTS;
use super::credential::{Credential, check_prepared};
use super::listener::Place;
use super::session::Client;
use super::statement_memory::{room_for, room_to_copy};

/// Time from the first byte to the last of a login.
const LOGIN_MAX: Duration = Duration::from_secs(10);
/// No packet of a login is longer.
const LOGIN_BYTES_MAX: usize = 64 << 10;

/// libmariadb logs in with this when it could not load [`PLUGIN`], as happens while another of its threads does. It
/// must be asked to change, even without a password: it answers an OK with another empty packet.
const PLACEHOLDER_PLUGIN: &str = "dummy_fallback_auth";

/// Read from a socket at once.
const READ_BYTES: usize = 8 << 10;

/// About those who were not let in.
static DENIALS: LogThrottle = LogThrottle::new();

/// A connection, whatever carries it.
pub trait Link: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Link for T {}

/// One packet after the other.
pub struct Wire {
    link: Box<dyn Link>,
    /// Of the next packet, in either direction.
    pub sequence: u8,
    /// The first byte of the next packet, if it was waited for.
    ahead: Option<u8>,
}

/// Why a connection ends.
#[derive(Debug)]
pub enum Broken {
    /// It was closed, or fell silent.
    Gone,
    /// The client is told why.
    Told(MysqlError),
}

impl From<io::Error> for Broken {
    fn from(_: io::Error) -> Self {
        Self::Gone
    }
}

impl From<MysqlError> for Broken {
    fn from(refusal: MysqlError) -> Self {
        Self::Told(refusal)
    }
}

/// Proves who a client is: at the beginning of a connection, and again when it changes the user.
pub struct Proof<'a> {
    /// The server that it connects to.
    pub server: &'a MysqlServer,
    /// The authentication method that the response was made for.
    pub nonce: &'a [u8; NONCE],
    /// The connection is private.
    pub is_secret: bool,
}

/// Serves one connection to its end.
pub async fn enter(server: Arc<MysqlServer>, link: Box<dyn Link>, host: String, place: Place) {
    let number = tidegate_engine::activity::next_id();
    let mut wire = Wire::new(link);
    let stopping = server.front.stopping.clone();
    let entering = tokio::time::timeout(LOGIN_MAX, let_in(&server, &mut wire, number, &host));
    let entered = tokio::select! {
        entered = entering => entered.unwrap_or(Err(Broken::Gone)),
        () = stopping.cancelled() => return,
    };
    match entered {
        Ok((login, who, nonce, is_secret)) => {
            let client = client(&login, who, &host, number);
            let link = BufReader::with_capacity(READ_BYTES, wire.link);
            wire.link = Box::new(link);
            let connection = Connection::new(server, client, wire, (nonce, is_secret, host));
            connection.run(login.database).await;
        }
        Err(Broken::Told(refusal)) => {
            note_denial(&host, &refusal.message);
            wire.tell(&refusal).await.ok();
        }
        Err(Broken::Gone) => {}
    }
    drop(place);
}

/// The reason holds what a stranger sent, so it is logged as a field, in quotes and escaped.
pub fn note_denial(host: &str, reason: &str) {
    if DENIALS.is(None, reason) {
        tracing::warn!(target: "audit", host, reason, "a MySQL login was refused");
    }
}

/// What a session keeps of a login.
pub fn client(
    login: &Login,
    (who, credential): (Who, Credential),
    host: &str,
    connection: u32,
) -> Client {
    Client {
        who,
        credential,
        user: format!("{}@{host}", login.user),
        can: login.can,
        connection,
    }
}

async fn let_in(
    server: &MysqlServer,
    wire: &mut Wire,
    number: u32,
    host: &str,
) -> Result<(Login, (Who, Credential), [u8; NONCE], bool), Broken> {
    let nonce = nonce()?;
    let tls = server.guards.door.filter(|_| host != "localhost");
    let greeting = |out: &mut Vec<u8>| login::greeting(out, number, &nonce, tls.is_some());
    wire.send(greeting).await?;
    let malformed = || MysqlError::of(errors::HANDSHAKE, "Bad handshake");
    let mut hello = login::read_hello(&wire.login_packet().await?);
    let mut is_secret = host == "localhost";
    if hello == Some(Hello::WantsTls) {
        let tls = tls.ok_or_else(malformed)?;
        let plain = std::mem::replace(&mut wire.link, Box::new(tokio::io::empty()));
        let secured = tls.shake(plain).await;
        let secured = secured.inspect_err(|why| note_denial(host, &format!("TLS: {why}")));
        wire.link = Box::new(secured.map_err(|_| Broken::Gone)?);
        hello = login::read_hello(&wire.login_packet().await?);
        is_secret = true;
    }
    let Some(Hello::Login(login)) = hello else {
        return Err(malformed().into());
    };
    if tls.is_some_and(|tls| tls.mode == Enforcement::Require) && !is_secret {
        let message = "Connections using insecure transport are prohibited while --require_secure_transport=ON. \
                       (this server requires TLS: tls.client_mode)";
        return Err(MysqlError::of(errors::SECURE_TRANSPORT_REQUIRED, message).into());
    }
    // PHP asks for it although it was not offered, and would compress everything behind the login.
    if login.can & login::can::COMPRESS != 0 {
        return Err(MysqlError::unsupported("the compressed protocol (connect without it)").into());
    }
    let proof = Proof {
        server,
        nonce: &nonce,
        is_secret,
    };
    let who = proof.of(wire, &login, host).await?;
    Ok((login, who, nonce, is_secret))
}

impl Proof<'_> {
    /// The identity behind this login.
    pub async fn of(
        &self,
        wire: &mut Wire,
        login: &Login,
        host: &str,
    ) -> Result<(Who, Credential), Broken> {
        charsets::check_login(login.collation)?;
        let mut proof = login.proof.clone();
        let plugin = login.plugin.as_deref();
        if plugin == Some(PLACEHOLDER_PLUGIN) || (!proof.is_empty() && plugin != Some(PLUGIN)) {
            wire.send(|out| login::change_plugin(out, self.nonce))
                .await?;
            proof = wire.login_packet().await?;
        }
        // One NUL stands for no password, too.
        if proof.iter().all(|byte| *byte == 0) {
            proof.clear();
        }
        let known = self.identify(wire, login, &proof).await?;
        known.map_err(|why| {
            let why = match why {
                Unknown::Missing => "use a token's name as the user, and the token as the password",
                Unknown::Wrong | Unknown::Ended(_) => {
                    "the token is unknown, has expired or was revoked"
                }
                Unknown::Unmet(claim) => claim,
            };
            let using = if proof.is_empty() { "NO" } else { "YES" };
            let user = &login.user;
            let message = format!(
                "Access denied for user '{user:.256}'@'{host}' (using password: {using}) ({why})"
            );
            MysqlError::of(errors::ACCESS_DENIED, message).into()
        })
    }

    async fn identify(
        &self,
        wire: &mut Wire,
        login: &Login,
        proof: &[u8],
    ) -> Result<Result<(Who, Credential), Unknown>, Broken> {
        let Some(authenticator) = self.server.guards.desk else {
            if !proof.is_empty() {
                wire.send(|out| out.extend(PROVEN)).await?;
            }
            return Ok(Ok((Who::ANYBODY, Credential::Nothing)));
        };
        if proof.is_empty() {
            return Ok(authenticator
                .identify(None)
                .map(|who| (who, Credential::Nothing)));
        }
        if self.is_secret {
            wire.send(|out| out.extend(SAY_IT)).await?;
            let said = login::said(&wire.login_packet().await?).unwrap_or_default();
            check_prepared(authenticator.prepare(&said, None).await)?;
            return Ok(match authenticator.identify_scoped(Some(&said)) {
                Ok((_, scope))
                    if self.server.enabled().is_none()
                        && !scope.allows(tidegate_databases::DEFAULT) =>
                {
                    Err(Unknown::Wrong)
                }
                Ok((who, _)) if is_called(&who, &login.user) => Ok((who, Credential::Said(said))),
                Ok(_) => Err(Unknown::Wrong),
                Err(why) => Err(why),
            });
        }
        let known = match database_of_user(&login.user) {
            Some(database) => {
                check_prepared(authenticator.keyrings().prepare(database, None).await)?;
                authenticator
                    .identify_tenant(database, |key| {
                        key.user(database) == login.user && proves(proof, &key.hash, self.nonce)
                    })
                    .map(|(who, _, hash)| (who, Credential::Tenant(database.to_owned(), hash)))
            }
            None => authenticator
                .identify_by(&login.user, |hash| proves(proof, hash, self.nonce))
                .map(|(who, hash)| (who, Credential::Proven(hash))),
        };
        if known.is_ok() {
            wire.send(|out| out.extend(PROVEN)).await?;
        }
        Ok(known)
    }
}

/// The user of a JWT is its subject, with or without the prefix that logs show.
fn is_called(who: &Who, user: &str) -> bool {
    let name = who.name.as_deref();
    name.is_some_and(|name| name == user || name.strip_prefix("jwt:") == Some(user))
}

impl Wire {
    /// Nothing was said yet.
    pub fn new(link: Box<dyn Link>) -> Self {
        Self {
            link,
            sequence: 0,
            ahead: None,
        }
    }

    /// One packet, in one write.
    pub async fn send(&mut self, write: impl FnOnce(&mut Vec<u8>)) -> io::Result<()> {
        let mut packets = Packets::from(self.sequence);
        packets.add(write);
        self.sequence = self.sequence.wrapping_add(1);
        self.write(&packets.leave()).await
    }

    /// Says why the connection ends.
    pub async fn tell(&mut self, refusal: &MysqlError) -> io::Result<()> {
        let mut packets = Packets::from(self.sequence);
        reply::failed(&mut packets, refusal);
        self.write(&packets.leave()).await?;
        self.link.shutdown().await
    }

    /// Bytes of packets, until all have left.
    pub async fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        COUNTS
            .bytes_sent
            .fetch_add(bytes.len() as u64, Ordering::Relaxed);
        self.link.write_all(bytes).await?;
        self.link.flush().await
    }

    /// Waits until the next packet begins; false when none comes. May be dropped and asked again.
    pub async fn begins(&mut self) -> bool {
        if self.ahead.is_none() {
            let mut first = [0];
            self.ahead = match self.link.read(&mut first).await {
                Ok(1) => Some(first[0]),
                _ => None,
            };
        }
        self.ahead.is_some()
    }

    /// Takes the byte that [`Self::begins`] has waited for.
    pub fn take_ahead(&mut self) -> Option<u8> {
        self.ahead.take()
    }

    /// Says no more, and waits until the other side has closed.
    pub async fn drain(&mut self) -> io::Result<u64> {
        self.link.shutdown().await?;
        tokio::io::copy(&mut self.link, &mut tokio::io::sink()).await
    }

    async fn login_packet(&mut self) -> Result<Vec<u8>, Broken> {
        Ok(self.packet(LOGIN_BYTES_MAX, |_| Ok(())).await?.0)
    }

    /// Reads a packet with its continuations. `reserve` is asked for memory before each piece.
    /// A packet that finds no memory is skipped, and only its beginning is returned, with the refusal.
    pub async fn packet(
        &mut self,
        max: usize,
        mut reserve: impl FnMut(usize) -> Result<(), MysqlError>,
    ) -> Result<(Vec<u8>, Option<MysqlError>), Broken> {
        let (mut packet, mut refusal, mut total) = (Vec::new(), None::<MysqlError>, 0);
        loop {
            let (length, number) = self.head().await?;
            if number != self.sequence {
                return Err(MysqlError::of(
                    errors::NET_PACKETS_OUT_OF_ORDER,
                    "Got packets out of order",
                )
                .into());
            }
            self.sequence = self.sequence.wrapping_add(1);
            total += length;
            if total > max {
                let message =
                    format!("Got a packet bigger than 'max_allowed_packet' bytes ({max})");
                return Err(MysqlError::of(errors::NET_PACKET_TOO_LARGE, message).into());
            }
            refusal = refusal.or_else(|| reserve(length).err());
            // Packets below a step claim nothing, but all connections may send one at the same time. A wait would leave
            // their bytes to the kernel, which charges the node for them.
            if (BUFFERED_BYTES..=STEP_BYTES).contains(&total) && are_connections_overdrawn() {
                let message = "The node has no memory for this statement, and closes the connection. Nothing was run: \
                               connect again, or raise the node's memory (node.memory)";
                return Err(MysqlError::of(errors::OUT_OF_RESOURCES, message).into());
            }
            COUNTS
                .bytes_received
                .fetch_add(length as u64 + 4, Ordering::Relaxed);
            match total > STEP_BYTES {
                true => Box::pin(self.read_large(length, &mut packet, &mut refusal)).await?,
                false => self.append(length, &mut packet).await?,
            }
            if length < PIECE_MAX {
                return Ok((packet, refusal));
            }
        }
    }

    /// Reads a piece of a large packet, as the node has room for it and for the copy that decoding makes.
    async fn read_large(
        &mut self,
        mut left: usize,
        packet: &mut Vec<u8>,
        refusal: &mut Option<MysqlError>,
    ) -> Result<(), Broken> {
        while left > 0 {
            let step = left.min(STEP_BYTES);
            if refusal.is_none() {
                let is_copied = step == left || packet.len() + left > packet.capacity();
                *refusal = match is_copied {
                    true => room_to_copy(packet.len(), packet.len() + left).await.err(),
                    false => room_for(step).await.err(),
                };
            }
            if refusal.is_some() && !packet.is_empty() {
                // The first step holds the types of all parameters.
                packet.truncate(STEP_BYTES);
                packet.shrink_to_fit();
                let mut rest = (&mut self.link).take(left as u64);
                let skipped = tokio::io::copy(&mut rest, &mut tokio::io::sink()).await?;
                return (skipped == left as u64).then_some(()).ok_or(Broken::Gone);
            }
            packet.reserve(if refusal.is_some() { step } else { left });
            self.append(step, packet).await?;
            left -= step;
        }
        Ok(())
    }

    async fn append(&mut self, bytes: usize, packet: &mut Vec<u8>) -> Result<(), Broken> {
        let mut piece = (&mut self.link).take(bytes as u64);
        if piece.read_to_end(packet).await? < bytes {
            return Err(Broken::Gone);
        }
        Ok(())
    }

    async fn head(&mut self) -> io::Result<(usize, u8)> {
        let mut head = [0; HEAD];
        let read = match self.ahead.take() {
            Some(first) => {
                head[0] = first;
                1
            }
            None => 0,
        };
        self.link.read_exact(&mut head[read..]).await?;
        Ok(read_head(head))
    }
}

/// Twenty random bytes, none of which is NUL: clients take that for their end.
fn nonce() -> Result<[u8; NONCE], Broken> {
    let mut nonce = [0; NONCE];
    getrandom::fill(&mut nonce).map_err(|_| Broken::Gone)?;
    Ok(nonce.map(|byte| byte % 127 + 1))
}
