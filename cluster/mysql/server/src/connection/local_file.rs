//! Receives the file of a LOAD DATA LOCAL. A client sends all of it before it reads an answer, even an error.
//!
//! The file goes to a spool before the load takes any lock. What is not spooled is loaded as it arrives (ADR 448).

use tidegate_engine::Value;
use tidegate_engine::activity::Scope;
use tidegate_front::body::Held;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::load_data::Load;
use tidegate_mysql_wire::login::can;
use tidegate_mysql_wire::packet::Packets;
use tidegate_mysql_wire::reply::Answer;
use tokio::time::timeout;

use super::{COUNTED_BYTES, Connection, gone};
use crate::crossing::{FILE, Frame, KILL, Visit};
use crate::environment::Environment;
use crate::error::{closing, ends_transaction};
use crate::handshake::Broken;
use crate::spool::Spool;
use crate::statement::loading::{Loading, begin_load, rehearse_load};

/// Begins the packet that asks a client for a file.
const REQUEST: u8 = 0xfb;

/// Says how far a client is with its file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sender {
    Unasked,
    Sending,
    Done,
}

impl Connection {
    /// Routes and runs a LOAD DATA.
    pub(super) async fn load(
        &mut self,
        text: &[u8],
        statement: &Statement,
    ) -> Result<Answer, Broken> {
        let load = Load::read(&statement.shape)?;
        if self.session.client().can & can::LOCAL_FILES == 0 {
            let message = "Loading local data is disabled in this client: connect with --local-infile, or the driver's option for it";
            return Err(MysqlError::of(errors::CLIENT_LOCAL_FILES_DISABLED, message).into());
        }
        let insert = Statement {
            shape: format!("INSERT INTO {} VALUES ()", load.table),
            ..Statement::default()
        };
        let environment = self.router().route(&insert, &[], None).await?;
        let running = self.session.begin_statement(text, statement);
        let mut sender = Sender::Unasked;
        let loaded = Box::pin(self.load_file(&load, &environment, &mut sender)).await;
        while sender == Sender::Sending && matches!(loaded, Err(Broken::Told(_))) {
            self.next_packet(&mut sender).await?;
        }
        let answer = match loaded {
            Ok(answer) => Ok(answer),
            Err(Broken::Told(error)) => Err(error),
            Err(Broken::Gone) => return Err(Broken::Gone),
        };
        match &answer {
            Ok(answer) => self.session.history_mut().note_row_count(answer),
            Err(error) if ends_transaction(error) => self.transaction.lose(&self.session).await,
            Err(_) => {}
        }
        self.session
            .end_statement(&self.transaction, running, &answer);
        Ok(answer?)
    }

    /// Passes the client's file on to another shard. `sequence` is the number of its first packet.
    pub(crate) async fn relay_file(
        &mut self,
        visit: &mut Visit,
        sequence: u8,
    ) -> Result<(), Broken> {
        self.wire.sequence = sequence;
        loop {
            let sequence = self.wire.sequence;
            let (packet, _held) = self.file_packet().await?;
            if self.session.activity().must_stop() {
                visit.kill().await?;
            }
            visit.send_file(sequence, &packet).await?;
            if packet.is_empty() {
                return Ok(());
            }
        }
    }

    async fn load_file(
        &mut self,
        load: &Load,
        environment: &Environment,
        sender: &mut Sender,
    ) -> Result<Answer, Broken> {
        let (mut spooled, mut columns) = ((Spool::default(), Vec::new()), None);
        if self.transaction.may_spool() {
            columns = Some(
                Box::pin(rehearse_load(
                    &mut self.session,
                    &mut self.transaction,
                    environment,
                    load,
                ))
                .await?,
            );
            spooled = Box::pin(self.spool(load, sender)).await?;
            if self.session.is_in_foreign() {
                let why = "the database has moved to another shard during this load: connect again";
                return Err(closing(why).into());
            }
        }
        Box::pin(begin_load(&self.session, &mut self.transaction)).await?;
        let loaded = Box::pin(self.write_file(load, environment, columns, spooled, sender)).await;

        let loaded = Box::pin(self.transaction.close_span(&self.session, loaded)).await;
        Ok(loaded?.answer(self.session.history_mut()))
    }

    /// Receives as much of the file as a spool takes. Also returns the memory of a packet that did not fit.
    async fn spool(
        &mut self,
        load: &Load,
        sender: &mut Sender,
    ) -> Result<(Spool, Vec<Held>), Broken> {
        let mut spool = Spool::default();
        let slot = &self.session.server().front.engine;
        let Some(dir) = slot.get().map(|it| it.store().dir().to_owned()) else {
            return Ok((spool, Vec::new()));
        };
        self.ask_for_file(load, sender).await?;
        while *sender == Sender::Sending {
            let (packet, held) = self.next_packet(sender).await?;
            if self.session.activity().must_stop() {
                self.session.check_killed()?;
            }
            if let Err(error) = spool.push(&dir, packet).await {
                tracing::warn!(%error, "a LOAD DATA holds the write lock while the rest of its file arrives");
                return Ok((spool, held));
            }
        }
        Ok((spool, Vec::new()))
    }

    /// Writes the rows of the spool, and then those that the client has yet to send.
    async fn write_file<'a>(
        &mut self,
        load: &'a Load,
        environment: &Environment,
        columns: Option<Vec<Value>>,
        (mut spool, held): (Spool, Vec<Held>),
        sender: &mut Sender,
    ) -> Result<Loading<'a>, Broken> {
        let mut loading =
            Loading::new(&mut self.session, &mut self.transaction, environment, load).await?;
        if let Some(rehearsed) = columns {
            loading.check_columns(&rehearsed)?;
        }
        if *sender == Sender::Unasked {
            self.ask_for_file(load, sender).await?;
        }
        while let Some(piece) = spool.pop().await.map_err(unreadable)? {
            let _line = self.hold_line(2 * loading.lines.incomplete_bytes())?;
            loading
                .feed(&mut self.session, &mut self.transaction, &piece)
                .await?;
            self.check_wanted(*sender).await?;
        }
        drop((spool, held));
        if *sender == Sender::Done {
            let _line = self.hold_line(2 * loading.lines.incomplete_bytes())?;
            loading
                .feed(&mut self.session, &mut self.transaction, &[])
                .await?;
        }
        while *sender == Sender::Sending {
            let _line = self.hold_line(2 * loading.lines.incomplete_bytes())?;
            let (packet, _held) = self.next_packet(sender).await?;
            loading
                .feed(&mut self.session, &mut self.transaction, &packet)
                .await?;
        }
        Ok(loading)
    }

    /// Fails if the client has gone or the node stops, and takes note of a guest's kill. It does not wait.
    async fn check_wanted(&mut self, sender: Sender) -> Result<(), Broken> {
        let activity = self.session.activity().clone();
        let of_guest = self.session.is_guest().then_some(&activity);
        tokio::select! {
            biased;
            () = activity.terminated() => Err(Broken::Gone),
            () = self.server.front.stopping.cancelled() => Err(Broken::Gone),
            () = gone(&mut self.wire, of_guest), if sender == Sender::Done => Err(Broken::Gone),
            () = self.transaction.meanwhile(&self.session, std::future::ready(())) => Ok(()),
        }
    }

    async fn ask_for_file(&mut self, load: &Load, sender: &mut Sender) -> Result<(), Broken> {
        self.packets.add(|out| {
            out.push(REQUEST);
            out.extend_from_slice(load.file.as_bytes());
        });
        let sequence = self.packets.sequence();
        match self.session.is_guest() {
            true => self.send_frames(Some(Frame::File(sequence))).await?,
            false => self.flush().await?,
        }
        (self.wire.sequence, *sender) = (sequence, Sender::Sending);
        Ok(())
    }

    async fn next_packet(&mut self, sender: &mut Sender) -> Result<(Vec<u8>, Vec<Held>), Broken> {
        let (packet, held) = self.file_packet().await?;
        if packet.is_empty() {
            *sender = Sender::Done;
        }
        Ok((packet, held))
    }

    fn hold_line(&self, bytes: usize) -> Result<Option<Held>, MysqlError> {
        let held = (bytes > COUNTED_BYTES).then(|| self.session.server().front.bodies.hold(bytes));
        let full =
            "Out of memory; a line of this file does not fit at the moment (http.request_memory)";
        held.transpose()
            .map_err(|_| MysqlError::of(errors::OUT_OF_RESOURCES, full))
    }

    /// Reads the next packet of a file. Any failure ends the connection, whose next bytes would be taken for a command.
    async fn file_packet(&mut self) -> Result<(Vec<u8>, Vec<Held>), Broken> {
        let (activity, patience) = (
            self.session.activity().clone(),
            self.server.front.config.body_timeout,
        );
        loop {
            let begins = tokio::select! {
                biased;
                () = activity.terminated() => false,
                () = self.server.front.stopping.cancelled() => false,
                begins = timeout(patience, self.transaction.meanwhile(&self.session, self.wire.begins())) => begins == Ok(true),
            };
            if !begins {
                return Err(Broken::Gone);
            }
            if !self.session.is_guest() {
                break;
            }
            match self.wire.take_ahead() {
                Some(FILE) => break,
                Some(KILL) => {
                    activity.kill(Scope::Statement, None, "a client of its entry node");
                }
                _ => return Err(Broken::Gone),
            }
        }
        let read = self.read(self.server.config.packet_max).await;
        self.packets = Packets::from(self.wire.sequence);
        if let Err(Broken::Told(error)) = &read
            && !self.session.is_guest()
        {
            self.wire.tell(error).await?;
        }
        read.map_err(|_| Broken::Gone)
    }
}

fn unreadable(error: tidegate_engine::Error) -> MysqlError {
    let message = format!("Error reading the spooled file ({error}): check the node's disk");
    MysqlError::of(errors::UNKNOWN_ERROR, message)
}
