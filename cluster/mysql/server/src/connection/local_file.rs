//! Receives the file of a LOAD DATA LOCAL. A client sends all of it before it reads an answer, even an error.

use tidegate_engine::activity::Scope;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::load_data::Load;
use tidegate_mysql_wire::login::can;
use tidegate_mysql_wire::packet::Packets;
use tidegate_mysql_wire::reply::Answer;
use tokio::time::timeout;

use super::{COUNTED_BYTES, Connection, Held};
use crate::crossing::{FILE, Frame, KILL, Visit};
use crate::handshake::Broken;
use crate::loading::Loading;

/// Begins the packet that asks a client for a file.
const REQUEST: u8 = 0xfb;

impl Connection {
    /// Routes and runs a LOAD DATA.
    pub(super) async fn load(
        &mut self,
        text: &[u8],
        statement: &Statement,
    ) -> Result<Answer, Broken> {
        let load = Load::read(&statement.shape)?;
        if self.session.client.can & can::LOCAL_FILES == 0 {
            let message = "Loading local data is disabled in this client: connect with --local-infile, or the driver's option for it";
            return Err(MysqlError::of(errors::CLIENT_LOCAL_FILES_DISABLED, message).into());
        }
        let insert = Statement {
            shape: format!("INSERT INTO {} VALUES ()", load.table),
            ..Statement::default()
        };
        self.session.route(&insert, &[], None).await?;
        let running = self.session.begin_statement(text, statement);
        let answer = match self.load_in_frame(&load).await {
            Ok(answer) => Ok(answer),
            Err(Broken::Told(error)) => Err(error),
            Err(Broken::Gone) => return Err(Broken::Gone),
        };
        self.session.note_load(&answer).await;
        self.session.end_statement(running, &answer);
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
            if self.session.activity.must_stop() {
                visit.kill().await?;
            }
            visit.send_file(sequence, &packet).await?;
            if packet.is_empty() {
                return Ok(());
            }
        }
    }

    async fn load_in_frame(&mut self, load: &Load) -> Result<Answer, Broken> {
        Box::pin(self.session.begin_load(load)).await?;
        let mut is_sending = false;
        let loaded = Box::pin(self.receive(load, &mut is_sending)).await;
        self.session.programs.load = None;
        let loaded = Box::pin(self.session.close_span(loaded)).await;
        while is_sending && matches!(loaded, Err(Broken::Told(_))) {
            is_sending = !self.file_packet().await?.0.is_empty();
        }
        Ok(loaded?.answer(&mut self.session))
    }

    async fn receive<'a>(
        &mut self,
        load: &'a Load,
        is_sending: &mut bool,
    ) -> Result<Loading<'a>, Broken> {
        let mut loading = Loading::new(&mut self.session, load).await?;
        self.packets.add(|out| {
            out.push(REQUEST);
            out.extend_from_slice(load.file.as_bytes());
        });
        let sequence = self.packets.sequence();
        match self.session.is_guest() {
            true => self.send_frames(Some(Frame::File(sequence))).await?,
            false => self.flush().await?,
        }
        (self.wire.sequence, *is_sending) = (sequence, true);
        while *is_sending {
            let _line = self.hold_line(2 * loading.lines.incomplete_bytes())?;
            let (packet, _held) = self.file_packet().await?;
            *is_sending = !packet.is_empty();
            loading.feed(&mut self.session, &packet).await?;
        }
        Ok(loading)
    }

    fn hold_line(&self, bytes: usize) -> Result<Option<Held>, MysqlError> {
        let held = (bytes > COUNTED_BYTES).then(|| self.session.server.front.bodies.hold(bytes));
        let full =
            "Out of memory; a line of this file does not fit at the moment (http.request_memory)";
        held.transpose()
            .map_err(|_| MysqlError::of(errors::OUT_OF_RESOURCES, full))
    }

    /// Reads the next packet of a file. Any failure ends the connection, whose next bytes would be taken for a command.
    async fn file_packet(&mut self) -> Result<(Vec<u8>, Vec<Held>), Broken> {
        let (activity, patience) = (
            self.session.activity.clone(),
            self.server.front.config.body_timeout,
        );
        loop {
            let begins = tokio::select! {
                biased;
                () = activity.terminated() => false,
                () = self.server.front.stopping.cancelled() => false,
                begins = timeout(patience, self.session.meanwhile(self.wire.begins())) => begins == Ok(true),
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
