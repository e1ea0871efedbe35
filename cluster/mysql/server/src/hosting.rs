//! The owner's side of a connection that came in on another shard.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::command::Command;
use tidegate_mysql_wire::pack::{Bytes, FORMAT, Pack};
use tidegate_mysql_wire::packet::{Fields, Packets};
use tidegate_mysql_wire::reply;
use tidegate_tunnel::{Protocol, Tunnel};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::MysqlServer;
use super::connection::Connection;
use super::credential::Credential;
use super::crossing::{COMMAND, Done, Envelope, FRAME_BYTES_MAX, Frame, Head, PARTING_MAX, State};
use super::error::closing;
use super::handshake::{Broken, Wire};
use super::session::Client;

/// The entry node has no copy of a session with more bytes of prepared statements and user variables.
const COPIED_BYTES_MAX: usize = 64 << 10;

impl MysqlServer {
    /// Serves the sessions that nodes of other shards hand over, as many as a listener would.
    pub fn serve_tunnels(self: &Arc<Self>) {
        let Some(tunnels) = &self.tunnels else {
            return;
        };
        let (server, places) = (
            self.clone(),
            Arc::new(Semaphore::new(self.config.connections_max)),
        );
        tunnels.serve(Protocol::Mysql, move |head, tunnel| {
            host(server.clone(), places.clone(), head, tunnel)
        });
    }
}

async fn host(server: Arc<MysqlServer>, places: Arc<Semaphore>, head: Vec<u8>, tunnel: Tunnel) {
    let Ok(head) = serde_json::from_slice::<Head>(&head) else {
        return;
    };
    let place = places.try_acquire();
    let refusal = match place {
        _ if head.format != FORMAT => Some(closing(
            "the database's shard runs another release: connect to one of its nodes",
        )),
        Err(_) => Some(MysqlError::of(
            errors::CON_COUNT,
            "Too many connections (mysql.connections_max of the database's shard)",
        )),
        // Its entry node may have no tokens.
        Ok(_)
            if head.principal.name.is_none() && Credential::Nothing.identify(&server).is_err() =>
        {
            Some(MysqlError::of(
                errors::ACCESS_DENIED,
                "Access denied (the database's shard requires a token)",
            ))
        }
        Ok(_) => None,
    };
    let client = Client {
        who: head.principal.who(),
        credential: Credential::Vouched(head.principal.who(), head.principal.scope),
        user: head.user,
        can: head.can,
        connection: head.connection,
    };
    let mut guest = Connection::new(
        server,
        client,
        Wire::new(Box::new(tunnel)),
        Default::default(),
    );
    let last = guest.host(refusal).await.unwrap_or_else(|broken| {
        if let Broken::Told(refusal) = broken {
            reply::failed(&mut guest.packets, &refusal);
        }
        Frame::End
    });
    guest.transaction.leave(&guest.session).await;
    guest.router().vacate().await;
    if guest.send_frames(Some(last)).await.is_ok() {
        timeout(PARTING_MAX, guest.wire.drain()).await.ok();
    }
}

impl Connection {
    /// Serves commands, and gives the last frame.
    async fn host(&mut self, mut refusal: Option<MysqlError>) -> Result<Frame, Broken> {
        let (activity, root) = (self.session.activity().clone(), self.session.root().clone());
        let stopping = &root.front.stopping;
        let mut ended = pin!(async {
            tokio::select! {
                () = activity.terminated() => {}
                () = stopping.cancelled() => {}
            }
        });
        let (mut late, mut copy) = (pin!(tokio::time::sleep(Duration::ZERO)), State::default());
        // Until its first command it has no session to give back.
        let mut is_asked =
            timeout(root.front.config.body_timeout, self.wire.begins()).await == Ok(true);
        if !is_asked {
            return Ok(Frame::End);
        }
        while is_asked {
            if self.wire.take_ahead() == Some(COMMAND) {
                if let Some(back) = self.host_command(refusal.take()).await? {
                    return Ok(back);
                }
                if self.is_over() {
                    return Ok(Frame::End);
                }
                let done = self.report(&mut copy);
                self.send_frames(Some(Frame::Done(done))).await?;
            }
            is_asked = self.is_asked(ended.as_mut(), late.as_mut()).await;
        }
        Ok(
            match stopping.is_cancelled()
                && !self.is_over()
                && self.transaction.anchor_or_snapshot(&self.session).is_none()
            {
                true => Frame::Back(self.pack(), None),
                false => Frame::End,
            },
        )
    }

    /// Answers one command, or gives the session back.
    async fn host_command(&mut self, refusal: Option<MysqlError>) -> Result<Option<Frame>, Broken> {
        (self.wire.sequence, self.packets) = (0, Packets::from(1));
        let (envelope, held) = self.read(FRAME_BYTES_MAX).await?;
        let ((at, sequence), state) =
            Envelope::unpack(&mut Fields::new(&envelope)).ok_or(Broken::Gone)?;
        drop((envelope, held));
        (self.resume_at, self.packets) = (at, Packets::from(sequence));
        let (packet, mut held) = self.read(self.session.root().config.packet_max).await?;
        refusal.map_or(Ok(()), Err)?;
        self.router().identify()?;
        if let Some(state) = state {
            Box::pin(self.unpack(state)).await?;
        }
        if !self.session.root().enabled().is_some_and(|it| it.leads())
            && self.transaction.anchor_or_snapshot(&self.session).is_none()
        {
            return Ok(Some(Frame::Back(self.pack(), None)));
        }
        let command = Command::read(&packet);
        if at > packet.len().saturating_sub(1) || matches!(command, Command::ChangeUser(_)) {
            return Err(Broken::Gone);
        }
        if matches!(command, Command::LongData { .. }) {
            held.clear();
        }
        let done = self.command(command).await;
        if self.session.is_departing() {
            return Ok(Some(Frame::Back(
                self.pack(),
                Some((self.resume_at, self.packets.sequence())),
            )));
        }
        self.conclude(done).map(|()| None)
    }

    /// `copy` is what the entry node has of the session.
    fn report(&self, copy: &mut State) -> Done {
        let in_transaction = self.transaction.is_in_transaction();
        let is_copied = !in_transaction
            && self.transaction.anchor(&self.session).is_none()
            && self.session.kept_bytes() <= COPIED_BYTES_MAX;
        let change = |old: &mut Bytes, new: Bytes| {
            (*old != new).then(|| {
                old.clone_from(&new);
                new
            })
        };
        let changes = is_copied.then(|| self.pack()).map(|now| {
            (
                change(&mut copy.settings, now.settings),
                change(&mut copy.kept, now.kept),
            )
        });
        Done {
            in_transaction,
            changes,
        }
    }

    /// Sends what there is of an answer, and a frame behind it.
    pub(super) async fn send_frames(&mut self, last: Option<Frame>) -> Result<(), Broken> {
        let bytes = Frame::encode(&self.packets.leave(), last);
        self.send(&bytes).await
    }
}
