//! The loop of one connection: a command, its answer, and one write.
//!
//! While a statement runs the socket is watched: a client that closes its connection stops its statement, and with
//! it what others would wait for. While nothing runs, the connection lets go of the engine when that has to
//! close, and of itself when the node stops or is removed. Clients find that out with their next statement, as error
//! 2006.

mod local_file;
mod showing;
mod whole;

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use tidegate_engine::activity::{Activity, Scope};
use tidegate_engine::memory::claims::Claim;
use tidegate_engine::parsing::aside;
use tidegate_engine::request_cost::{SCAN_SPEEDUP, STEP_BYTES};
use tidegate_engine::{ErrorCode, Value};
use tidegate_front::body::Held;
use tidegate_front::results::stalled;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::charsets::sent_in_latin1;
use tidegate_mysql_wire::command::Command;
use tidegate_mysql_wire::literals::{Statement, is_comment, is_over, next_within};
use tidegate_mysql_wire::load_data::Load;
use tidegate_mysql_wire::login::{NONCE, VERSION, read_change};
use tidegate_mysql_wire::packet::Packets;
use tidegate_mysql_wire::reply::{Answer, Form, Manner};
use tidegate_mysql_wire::sql_mode::check_dates;
use tidegate_mysql_wire::value::{ANY_TEXT, column};
use tidegate_mysql_wire::{bulk, reply};
use tokio::time::{Instant, Sleep};

use super::MysqlServer;
use super::counts::COUNTS;
use super::crossing::{KILL, Visit};
use super::environment::Environment;
use super::error::ends_connection;
use super::handshake::{Broken, Proof, Wire, client, note_denial};
use super::prepared::given;
use super::session::{Client, Session};
use super::statement::Execution;
use super::transaction::Transaction;
use crate::session::routing::Router;
use crate::statement_memory;

/// Rows leave when there are so many bytes of them.
const PIECE_BYTES: usize = 1 << 20;
/// Smaller packets are not counted.
const COUNTED_BYTES: usize = 64 << 10;
/// What each value of a long statement counts, beside the packet that holds it.
const VALUE_BYTES: usize = 64;
/// A client takes each piece of an answer within this time, or within `sql.streaming_idle` if that is longer.
const WRITE_MAX: Duration = Duration::from_secs(60);

/// A longer `wait_timeout` could overflow the clock.
const WAIT_MAX: Duration = Duration::from_secs(30 * 365 * 86_400);
/// A connection parks its named locks when it has been idle for this long.
const PARK_AFTER: Duration = Duration::from_millis(500);
/// It then checks this often that they are in force.
const CHECK_EVERY: Duration = Duration::from_millis(100);

/// See the module's head.
pub struct Connection {
    server: Arc<MysqlServer>,
    pub(super) wire: Wire,
    pub(super) session: Session,
    pub(super) transaction: Transaction,
    /// The answer under construction.
    pub(super) packets: Packets,
    /// A text may hold several statements.
    pub(super) takes_several: bool,
    /// While its session is on another shard.
    pub(super) visit: Option<Box<Visit>>,
    /// The statements of the command's text before this place have run.
    pub(super) resume_at: usize,
    /// For the proof of another user: what the greeting held, whether nobody else hears, and from where.
    came: (([u8; NONCE], bool), String),
}

impl Connection {
    /// Behind a login.
    pub fn new(
        server: Arc<MysqlServer>,
        client: Client,
        wire: Wire,
        (nonce, is_secret, host): ([u8; NONCE], bool, String),
    ) -> Self {
        Self {
            takes_several: client.can & tidegate_mysql_wire::login::can::MULTI_STATEMENTS != 0,
            session: Session::new(server.clone(), client),
            transaction: Transaction::default(),
            packets: Packets::default(),
            visit: None,
            resume_at: 0,
            came: ((nonce, is_secret), host),
            server,
            wire,
        }
    }

    /// Serves until the client goes, or the node.
    pub async fn run(mut self, database: Option<String>) {
        let mut served = self.welcome(database).await;
        // These stay registered from one command to the next.
        let (activity, stopping) = (
            self.session.activity().clone(),
            self.server.front.stopping.clone(),
        );
        // A client that connects to a removed node is told so by its first statement.
        let removal = self.server.front.removal();
        let is_member = !removal.is_cancelled();
        let mut ended = pin!(async {
            tokio::select! {
                () = activity.terminated() => {}
                () = stopping.cancelled() => {}
                () = removal.cancelled(), if is_member => {}
            }
        });
        let mut late = pin!(tokio::time::sleep(Duration::ZERO));
        while served.is_ok() && !self.is_over() {
            self.wire.sequence = 0;
            let is_asked = match self.is_asked_away(ended.as_mut()).await {
                Some(is_asked) => is_asked,
                None => self.is_asked(ended.as_mut(), late.as_mut()).await,
            };
            served = match is_asked {
                true => self.serve().await,
                false => Err(Broken::Gone),
            };
        }
        self.transaction.leave(&self.session).await;
        if let Some(visit) = self.visit.take() {
            visit.close().await;
        }
        if let Err(Broken::Told(refusal)) = served {
            self.wire.tell(&refusal).await.ok();
        }
    }

    /// The client has asked for its end, or it was killed, or it has lost its locks.
    pub(super) fn is_over(&self) -> bool {
        self.session.is_over() || self.transaction.has_lost_locks()
    }

    pub(super) fn router(&mut self) -> Router<'_> {
        Router::new(&mut self.session, &mut self.transaction)
    }

    fn execution<'s>(&'s mut self, environment: &'s Environment) -> Execution<'s> {
        Execution::new(&mut self.session, &mut self.transaction, environment)
    }

    async fn welcome(&mut self, database: Option<String>) -> Result<(), Broken> {
        self.router().admit()?;
        if let Some(name) = database {
            Box::pin(self.router().choose(&name)).await?;
        }
        self.packets = Packets::from(self.wire.sequence);
        reply::ok(
            &mut self.packets,
            0,
            0,
            self.transaction.status(&self.session),
        );
        self.flush().await
    }

    /// Waits for the next command.
    pub(super) async fn is_asked(
        &mut self,
        mut ended: Pin<&mut impl Future<Output = ()>>,
        mut late: Pin<&mut Sleep>,
    ) -> bool {
        let patience = Duration::from_secs(self.session.wait_timeout_s()).min(WAIT_MAX);
        late.as_mut().reset(Instant::now() + patience);
        let mut engine = self.session.server().front.engine.clone();
        let mut may_park = engine.is_on_demand() && self.transaction.holds_locks();
        loop {
            self.session.drop_pass();
            let held_for = self.transaction.rest(&self.session);
            tokio::select! {
                () = async { tokio::time::sleep(PARK_AFTER).await }, if may_park => {
                    may_park = false;
                    if let Some(is_asked) = Box::pin(self.is_asked_parked(ended.as_mut(), late.as_mut())).await {
                        return is_asked;
                    }
                }
                () = async { tokio::time::sleep(held_for.unwrap_or_default()).await }, if held_for.is_some() => {
                    self.transaction.drop_hold();
                }
                begins = self.wire.begins() => return begins && !self.session.activity().is_terminated(),
                () = &mut ended => return false,
                () = engine.closed(), if self.transaction.holds_engine() => {
                    self.transaction.release(&self.session);
                    if self.transaction.has_lost_locks() {
                        return false;
                    }
                }
                () = &mut late => return false,
            }
        }
    }

    /// Waits for the next command with its named locks parked. `None` if they cannot be parked.
    async fn is_asked_parked(
        &mut self,
        mut ended: Pin<&mut impl Future<Output = ()>>,
        late: Pin<&mut Sleep>,
    ) -> Option<bool> {
        let mut parked = self.transaction.park(&self.session)?;
        let begins = tokio::select! {
            begins = self.wire.begins() => begins,
            () = lost(&mut parked) => false,
            () = &mut ended => false,
            () = late => false,
        };
        if !begins {
            return Some(false);
        }
        tokio::select! {
            biased;
            () = ended => Some(false),
            lasted = self.transaction.unpark(&self.session, parked) => Some(lasted),
        }
    }

    /// Reads a packet, with the memory that it takes.
    pub(super) async fn read(&mut self, max: usize) -> Result<(Vec<u8>, Vec<Held>), Broken> {
        let (packet, held) = self.read_or_skip(max).await?;
        Ok((packet, held?))
    }

    /// Like [`Self::read`], but returns the beginning of a packet that finds no memory.
    async fn read_or_skip(
        &mut self,
        max: usize,
    ) -> Result<(Vec<u8>, Result<Vec<Held>, MysqlError>), Broken> {
        let mut held: Vec<Held> = Vec::new();
        let bodies = &self.session.server().front.bodies;
        let mut total = 0;
        let reserve = |bytes: usize| {
            total += bytes;
            if bytes > COUNTED_BYTES {
                held.push(bodies.hold_part(bytes, total).map_err(|error| {
                    let why = match error.code {
                        ErrorCode::TooLarge => &error.message,
                        _ => "this packet does not fit at the moment (http.request_memory)",
                    };
                    MysqlError::of(errors::OUT_OF_RESOURCES, format!("Out of memory; {why}"))
                })?);
            }
            Ok(())
        };
        let reading = self.wire.packet(max, reserve);
        let read = tokio::time::timeout(self.server.front.config.body_timeout, reading).await;
        let (packet, refusal) = read.unwrap_or(Err(Broken::Gone))?;
        Ok((packet, refusal.map_or(Ok(held), Err)))
    }

    /// Refuses the command that begins with these bytes.
    async fn refuse(&mut self, beginning: &[u8], refusal: MysqlError) -> Result<(), Broken> {
        let prepared = self.session.prepared_mut();
        match Command::read(beginning) {
            Command::Prepare(_) => {}
            Command::Query(text) if statement_memory::is_refusable(text) => {}
            Command::LongData { id, .. } if self.visit.is_none() => {
                prepared.refuse(id, refusal);
                prepared.give_back();
                return Ok(());
            }
            Command::Execute { id, parameters, .. } if self.visit.is_none() => {
                // The run fails, but notes the types, which a client may send only once.
                prepared.refuse(id, refusal.clone());
                prepared.run(id, parameters).ok();
            }
            _ => return Err(refusal.into()),
        }
        self.packets = Packets::from(self.wire.sequence);
        self.conclude(Err(refusal.into()))?;
        self.flush().await
    }

    /// Reads one command and answers it.
    async fn serve(&mut self) -> Result<(), Broken> {
        let (packet, held) = self.read_or_skip(self.server.config.packet_max).await?;
        let mut held = match held {
            Ok(held) => held,
            Err(refusal) => return Box::pin(self.refuse(&packet, refusal)).await,
        };
        tidegate_replica::rounds::enter(packet.len()).await;
        self.resume_at = 0;
        let command = Command::read(&packet);
        COUNTS.command(command.name());
        let is_here = self.visit.is_none();
        self.router().check_credential(is_here).await?;
        self.router().admit()?;
        self.packets = Packets::from(self.wire.sequence);
        if matches!(command, Command::LongData { .. }) {
            // From here on its statement counts it.
            held.clear();
        }
        let mut done = match self.visit {
            None => self.command(command).await,
            Some(_) => Ok(()),
        };
        if self.visit.is_some() || self.session.is_departing() {
            done = Box::pin(self.forward(&packet)).await;
            if let (Err(_), Command::Execute { id, .. }) = (&done, Command::read(&packet)) {
                self.session.prepared_mut().reset(id).ok();
            }
        }
        // The earlier statements of a text have run, whatever the error of this one says.
        if self.resume_at > 0 && matches!(&done, Err(Broken::Told(it)) if ends_connection(it)) {
            self.flush().await?;
            self.wire.sequence = self.packets.sequence();
        }
        self.conclude(done)?;
        self.flush().await
    }

    /// Ends a command. Its error becomes the answer, unless that ends the connection.
    pub(super) fn conclude(&mut self, done: Result<(), Broken>) -> Result<(), Broken> {
        self.session.drop_pass();
        self.session.prepared_mut().give_back();
        // Of results that were not shown.
        drop(self.transaction.take_result_memory());
        match done {
            Err(Broken::Told(refusal)) if !ends_connection(&refusal) => {
                self.session.conclude(Some(&refusal));
                COUNTS.error(refusal.number);
                reply::failed(&mut self.packets, &refusal);
            }
            Err(broken) => return Err(broken),
            Ok(()) => {}
        }
        Ok(())
    }

    pub(super) async fn command(&mut self, command: Command<'_>) -> Result<(), Broken> {
        if self.is_silent(&command) {
            return Ok(());
        }
        if !self.transaction.is_pinned() {
            self.session.follow_upgrade();
        }
        match command {
            Command::Quit => return Err(Broken::Gone),
            Command::Query(text) => return self.query(text).await,
            Command::Prepare(text) => return self.prepare(text).await,
            Command::Fetch { id, rows } => return Box::pin(self.fetch(id, rows)).await,
            Command::Execute {
                id,
                opens_cursor,
                parameters,
            } => {
                let copied = self.session.prepared().bytes_of(id);
                if let Err(refusal) = statement_memory::room_for(copied).await {
                    self.session.prepared_mut().refuse(id, refusal);
                }
                let (statement, mut given) = self.session.prepared_mut().run(id, parameters)?;
                if self.session.rules().latin1 {
                    given = given.into_iter().map(sent_in_latin1).collect();
                }
                let home = self.session.prepared().home(id);
                let routed = self.router().route(&statement, &given, Some(home)).await;
                if !self.session.is_departing() {
                    self.session.prepared_mut().reset(id)?;
                }
                let environment = routed?;
                let text = statement.shape.as_bytes();
                let answer = self
                    .answer(text, (&statement, &environment), &given, None)
                    .await?;
                if !self.session.history().results.is_empty() {
                    Box::pin(self.show_results(Form::Binary)).await?;
                }
                return match answer? {
                    Answer::Rows { columns, rows } if opens_cursor => {
                        Box::pin(self.open_cursor(id, &columns, rows)).await
                    }
                    answer => self.show(answer, Form::Binary, false).await,
                };
            }
            Command::Statistics => {
                let text = format!("Tidegate {VERSION}");
                self.packets
                    .add(|out| out.extend_from_slice(text.as_bytes()));
                return Ok(());
            }
            Command::Fields(table) => return self.fields(table).await,
            Command::Ping | Command::LongData { .. } | Command::Close(_) => {}
            Command::InitDb(name) => {
                Box::pin(self.router().choose(&String::from_utf8_lossy(name))).await?
            }
            Command::Kill(id) => {
                self.router().require_entry(false)?;
                let id = Value::Integer(id.into());
                Box::pin(self.session.kill(&id, Scope::Session)).await?;
            }
            Command::Reset(id) => self.session.prepared_mut().reset(id)?,
            Command::SeveralStatements(on) => {
                self.takes_several = on;
                let manner = manner(&self.session);
                manner.end(&mut self.packets, self.transaction.status(&self.session), 0);
                return Ok(());
            }
            Command::ResetConnection => {
                Box::pin(self.transaction.close(&self.session)).await;
                self.session.reset();
                self.router().admit()?;
            }
            Command::ChangeUser(body) => Box::pin(self.change_user(body)).await?,
            Command::Unknown(_) => {
                return Err(MysqlError::of(errors::UNKNOWN_COM, "Unknown command").into());
            }
        }
        reply::ok(
            &mut self.packets,
            0,
            0,
            self.transaction.status(&self.session),
        );
        Ok(())
    }

    /// Carries out what is not answered.
    fn is_silent(&mut self, command: &Command<'_>) -> bool {
        let prepared = self.session.prepared_mut();
        match *command {
            Command::LongData {
                id,
                parameter,
                bytes,
            } => prepared.add_long(id, parameter, bytes, self.server.config.packet_max),
            Command::Close(id) => prepared.close(id),
            _ => return false,
        }
        true
    }

    /// A login on a connection that stands. It ends where that fails: nobody is logged in any more.
    async fn change_user(&mut self, body: &[u8]) -> Result<(), Broken> {
        let changed = self.log_in_again(body).await;
        if let Err(Broken::Told(refusal)) = &changed {
            note_denial(&self.came.1, &refusal.message);
            self.wire.tell(refusal).await.ok();
            return Err(Broken::Gone);
        }
        changed
    }

    async fn log_in_again(&mut self, body: &[u8]) -> Result<(), Broken> {
        let malformed = || MysqlError::of(errors::HANDSHAKE, "Bad handshake");
        let before = self.session.client();
        let login = read_change(body, before.can).ok_or_else(malformed)?;
        let ((nonce, is_secret), host) = &self.came;
        let proof = Proof {
            server: &self.server,
            nonce,
            is_secret: *is_secret,
        };
        let who = proof.of(&mut self.wire, &login, host).await?;
        let client = client(&login, who, host, before.connection);
        self.transaction.close(&self.session).await;
        self.session.renew(client);
        self.router().admit()?;
        if let Some(name) = &login.database {
            self.router().choose(name).await?;
        }
        self.packets = Packets::from(self.wire.sequence);
        Ok(())
    }

    /// Runs a statement, for as long as its client is there.
    async fn answer(
        &mut self,
        text: &[u8],
        (statement, environment): (&Statement, &Environment),
        given: &[Value],
        turn: Option<Claim>,
    ) -> Result<Result<Answer, MysqlError>, Broken> {
        check_dates(self.session.rules(), statement, given)?;
        let may_hold_locks = self.transaction.may_hold_locks();
        let _memory = match turn {
            Some(turn) => Box::pin(statement_memory::admit_in_turn(statement, turn)).await?,
            None => statement_memory::admit(statement, given, may_hold_locks).await?,
        };
        let of_guest = self
            .session
            .is_guest()
            .then(|| self.session.activity().clone());
        let running = self.session.begin_statement(text, statement);
        let execution = Execution::new(&mut self.session, &mut self.transaction, environment);
        let answer = tokio::select! {
            biased;
            answer = execution.answer(statement, given) => answer,
            () = gone(&mut self.wire, of_guest.as_ref()) => return Err(Broken::Gone),
        };
        if let Some(running) = self.transaction.keep_running(running) {
            self.session
                .end_statement(&self.transaction, running, &answer);
        }
        match answer {
            Err(refusal) if ends_connection(&refusal) => Err(refusal.into()),
            answer => Ok(answer),
        }
    }

    /// The next statement of a text, read by the modes that are set now, with the memory that its values take.
    fn scan(&self, text: &[u8], at: &mut usize) -> Result<(Statement, Vec<Held>), MysqlError> {
        let mut held = Vec::new();
        let statement = next_within(text, at, self.session.rules(), |values| {
            let share = self
                .session
                .server()
                .front
                .bodies
                .hold(values * VALUE_BYTES);
            let full = "Out of memory; this statement has more values than http.request_memory allows now: send \
                        fewer rows at once";
            held.push(share.map_err(|_| MysqlError::of(errors::OUT_OF_RESOURCES, full))?);
            Ok(())
        })?;
        let statement =
            statement.ok_or_else(|| MysqlError::of(errors::EMPTY_QUERY, "Query was empty"))?;
        bulk::check_size(&statement, || self.server.sql_bytes_max())?;
        Ok((statement, held))
    }

    async fn query(&mut self, text: &[u8]) -> Result<(), Broken> {
        if is_comment(text) {
            return Box::pin(self.show(Answer::NOTHING, Form::Text, false)).await;
        }
        let (mut at, mut scanned_again) = (self.resume_at, None);
        loop {
            let (start, rules) = (at, self.session.rules());
            self.resume_at = at;
            let first_bytes = if start == 0 { text.len() } else { 0 };
            let turn = match first_bytes > STEP_BYTES && !self.transaction.may_hold_locks() {
                true => Box::pin(statement_memory::turn(text)).await?,
                false => None,
            };
            let (statement, _held) =
                aside(first_bytes / SCAN_SPEEDUP, || self.scan(text, &mut at))?;
            let has_more = !is_over(text, at);
            if has_more && !self.takes_several {
                let rest = text[at..].trim_ascii_start();
                let near = String::from_utf8_lossy(&rest[..rest.len().min(80)]);
                let message = format!(
                    "You have an error in your SQL syntax near '{near}' (several statements)"
                );
                return Err(MysqlError::of(errors::PARSE_ERROR, message).into());
            }
            let own = text[start..at].trim_ascii();
            if Load::begins(&statement.shape) {
                let answer = Box::pin(self.load(own, &statement)).await?;
                Box::pin(self.show(answer, Form::Text, has_more)).await?;
                if has_more {
                    continue;
                }
                return Ok(());
            }
            let environment = self.router().route(&statement, &[], None).await?;
            // The default `sql_mode` of its database may read it differently.
            if self.session.rules() != rules && scanned_again.replace(start) != Some(start) {
                at = start;
                continue;
            }
            if start == 0
                && has_more
                && !self.session.checks_safety()
                && let Some(whole) =
                    Box::pin(self.plan_whole((&statement, &environment), text, at)).await
            {
                if Box::pin(self.run_whole(own, (&statement, &environment), whole)).await? {
                    return Ok(());
                }
                continue;
            }
            let answer = self
                .answer(own, (&statement, &environment), &[], turn)
                .await?;
            if !self.session.history().results.is_empty() {
                Box::pin(self.show_results(Form::Text)).await?;
            }
            let answer = answer?;
            let has_more = has_more && !self.is_over();
            self.show(answer, Form::Text, has_more).await?;
            if !has_more {
                return Ok(());
            }
            // Statements that the session answers itself never wait, and a text can hold millions.
            tokio::task::yield_now().await;
            if self.packets.len() > PIECE_BYTES {
                self.flush().await?;
            }
        }
    }

    async fn prepare(&mut self, text: &[u8]) -> Result<(), Broken> {
        let (mut at, rules) = (0, self.session.rules());
        let (mut statement, _held) = aside(text.len() / SCAN_SPEEDUP, || self.scan(text, &mut at))?;
        if !is_over(text, at) {
            let message = "You have an error in your SQL syntax: only one statement can be prepared at a time";
            return Err(MysqlError::of(errors::PARSE_ERROR, message).into());
        }
        let environment = self.router().route(&statement, &[], None).await?;
        if self.session.rules() != rules {
            statement = aside(text.len() / SCAN_SPEEDUP, || self.scan(text, &mut 0))?.0;
        }
        let first = bulk::first_piece(&statement);
        let (checked, may_hold_locks) = (
            first.as_ref().unwrap_or(&statement),
            self.transaction.may_hold_locks(),
        );
        let _memory = statement_memory::admit(checked, &[], may_hold_locks).await?;
        let columns = self.execution(&environment).describe(checked).await?;
        let parameters = vec![column("?", ANY_TEXT); given(&statement)];
        let id = self.session.prepared_mut().add(statement)?;
        let home = self.session.home();
        self.session.prepared_mut().set_home(id, home);
        let manner = manner(&self.session);
        let status = self.transaction.status(&self.session);
        manner.prepared(&mut self.packets, id, (&parameters, &columns), status);
        Ok(())
    }

    /// The columns of a table, for clients that complete names.
    async fn fields(&mut self, table: &[u8]) -> Result<(), Broken> {
        let table = String::from_utf8_lossy(table).replace('`', "``");
        let statement = Statement {
            shape: format!("SELECT * FROM `{table}` LIMIT 0"),
            ..Statement::default()
        };
        let environment = self.router().route(&statement, &[], None).await?;
        let columns = self.execution(&environment).describe(&statement).await?;
        let manner = manner(&self.session);
        manner.fields(
            &mut self.packets,
            &columns,
            self.transaction.status(&self.session),
        );
        Ok(())
    }

    /// Sends what is there.
    pub(super) async fn flush(&mut self) -> Result<(), Broken> {
        if self.packets.is_empty() {
            return Ok(());
        }
        if self.session.is_guest() {
            return Box::pin(self.send_frames(None)).await;
        }
        let bytes = self.packets.leave();
        self.send(&bytes).await
    }

    /// A client that reads slowly must not keep a database from being closed.
    pub(super) async fn send(&mut self, bytes: &[u8]) -> Result<(), Broken> {
        let mut writing = pin!(self.wire.write(bytes));
        // Most answers fit into the socket's buffer, and need no timer.
        let first = std::future::poll_fn(|waker| Poll::Ready(writing.as_mut().poll(waker)));
        if let Poll::Ready(written) = first.await {
            return Ok(written?);
        }
        let mut engine = self.session.server().front.engine.clone();
        let patience = WRITE_MAX.max(self.session.server().config.streaming_idle);
        let mut writing = pin!(tokio::time::timeout(patience, writing));
        let may_pause = self.transaction.may_pause();
        let activity = self.session.activity().clone();
        loop {
            tokio::select! {
                biased;
                written = &mut writing => return match written {
                    Ok(written) => Ok(written?),
                    Err(_) => Err(Broken::Gone),
                },
                () = stalled(), if !may_pause => return Err(Broken::Gone),
                () = activity.terminated() => return Err(Broken::Gone),
                () = engine.closed(), if self.transaction.holds_engine() => self.transaction.release(&self.session),
            }
        }
    }
}

/// Ends when the client has closed its connection. Until then it passes on the kills that a guest's entry node sends.
async fn gone(wire: &mut Wire, of_guest: Option<&Activity>) {
    // A statement that never waits uses up the task's budget at each poll, and a socket is not read without budget.
    while tokio::task::unconstrained(wire.begins()).await {
        match of_guest {
            Some(activity) if wire.take_ahead() == Some(KILL) => {
                activity.kill(Scope::Statement, None, "a client of its entry node");
            }
            // The peer is ahead of this node.
            _ => std::future::pending().await,
        }
    }
}

fn manner(session: &Session) -> Manner<'_> {
    Manner {
        is_latin1: session.variables().usual().reads_latin1,
        can: session.client().can,
        database: &session.server().config.database,
    }
}

/// Returns when parked locks have ended.
async fn lost(parked: &mut tidegate_front::session::Parked) {
    while parked.lasts().await {
        tokio::time::sleep(CHECK_EVERY).await;
    }
}
