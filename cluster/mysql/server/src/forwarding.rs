//! The entry node's side of a connection whose session is on another shard.
//!
//! It still reads each command and checks the token. An owner never passes a session on: it gives it back, and the entry
//! node routes the rest of the command. Only what an owner has given back is sent again.

use std::pin::Pin;
use std::time::Duration;

use tidegate_engine::activity::{Dialect, Outcome};
use tidegate_front::retry::{Repeat, Retry, Setback};
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::command::Command;
use tidegate_mysql_wire::packet::Packets;
use tokio::time::{Instant, sleep, sleep_until};

use super::connection::Connection;
use super::crossing::{Frame, State, Visit};
use super::error::{closing, ends_connection};
use super::handshake::Broken;
use crate::session::routing::Router;
use crate::session::selection::Departure;
use crate::session::visiting::unknown_outcome;

/// A statement looks so long for a node that takes it.
const SEARCH_MAX: Duration = Duration::from_secs(10);
/// How soon a kill is passed on.
const KILL_CHECK_EVERY: Duration = Duration::from_millis(20);
/// How soon an idle connection ends with its token.
const TOKEN_CHECK_EVERY: Duration = Duration::from_secs(1);
/// The entry node's statistics count all forwarded commands as this.
const SHAPE: &str = "EXECUTE";

impl Connection {
    /// Carries out a command of a session that is on another shard, or has to go there.
    pub(super) async fn forward(&mut self, packet: &[u8]) -> Result<(), Broken> {
        let now = std::time::Instant::now;
        let attempts = || Retry::new(SEARCH_MAX, Repeat::IfNotRun).counted_from(now());
        let (mut retry, mut pause, mut reached) = (attempts(), Duration::ZERO, 0);
        loop {
            let mut state = None;
            if let Some(Departure::To(route, name)) = self.session.take_departure() {
                let visited = self.router().visit(route).await;
                match visited {
                    Ok(visit) => {
                        (state, self.visit) = (Some(self.pack()), Some(Box::new(visit)));
                        self.router().vacate().await;
                        self.session.list_in(&name);
                    }
                    Err(error) if ends_connection(&error) => {
                        pause = retry.after(Setback::NotRun, now()).ok_or(error)?;
                    }
                    Err(error) => return Err(error.into()),
                }
            }
            if let Some(mut visit) = self.visit.take() {
                if matches!(
                    Command::read(packet),
                    Command::Quit | Command::ChangeUser(_)
                ) {
                    visit.close().await;
                } else if let Some(back) = self.relay(&mut visit, state, packet).await? {
                    self.unpack(back).await?;
                } else {
                    self.visit = Some(visit);
                    return Ok(());
                }
            }
            if !pause.is_zero() {
                self.transaction
                    .meanwhile(&self.session, sleep(pause))
                    .await;
            }
            self.session.doubt_routes(true);
            let done = Box::pin(self.command(Command::read(packet))).await;
            self.session.doubt_routes(false);
            if !self.session.is_departing() {
                return done;
            }
            if self.resume_at > reached {
                (retry, pause, reached) = (attempts(), Duration::ZERO, self.resume_at);
            } else {
                let late =
                    || closing("no shard takes this statement at the moment. It was not run");
                pause = retry.after(Setback::NotRun, now()).ok_or_else(late)?;
            }
        }
    }

    /// Sends a command, and passes its answer on. Gives the session if that comes back.
    async fn relay(
        &mut self,
        visit: &mut Visit,
        state: Option<State>,
        packet: &[u8],
    ) -> Result<Option<State>, Broken> {
        self.flush().await?;
        self.wire.sequence = self.packets.sequence();
        let (text, mut may_tell) = match Command::read(packet) {
            Command::Query(text) | Command::Prepare(text) => (text, true),
            other => (
                SHAPE.as_bytes(),
                !matches!(other, Command::Close(_) | Command::LongData { .. }),
            ),
        };
        if visit.principal != self.session.principal() {
            let message = "Access denied (this token has changed: connect again)";
            self.wire
                .tell(&MysqlError::of(errors::ACCESS_DENIED, message))
                .await?;
            return Err(Broken::Gone);
        }
        let mut running = self
            .session
            .activity()
            .begin_as(text, (SHAPE, Dialect::Mysql), &|_| true);
        running.set_slow_threshold(Duration::MAX);
        visit
            .send(((self.resume_at, self.wire.sequence), state), packet)
            .await;
        let (mut outcome, mut is_ahead, mut check) =
            (Outcome::Rows(0), false, Instant::now() + KILL_CHECK_EVERY);
        loop {
            let frame = tokio::select! {
                frame = visit.next() => frame,
                begins = self.wire.begins(), if !is_ahead => {
                    is_ahead = begins.then_some(true).ok_or(Broken::Gone)?;
                    continue;
                }
                () = sleep_until(check), if outcome != Outcome::Killed => {
                    check = Instant::now() + KILL_CHECK_EVERY;
                    if self.session.activity().must_stop() && visit.kill().await.is_ok() {
                        outcome = Outcome::Killed;
                    }
                    continue;
                }
            };
            match frame {
                Some(Frame::Data(bytes)) => {
                    may_tell = false;
                    self.send(&bytes.0).await?;
                }
                Some(Frame::File(sequence)) => {
                    Box::pin(self.relay_file(visit, sequence)).await?;
                    (may_tell, is_ahead) = (true, false);
                }
                Some(Frame::Done(done)) => {
                    running.end(outcome, done.in_transaction);
                    visit.note(done);
                    return Ok(None);
                }
                Some(Frame::Back(state, progress)) => {
                    running.end(outcome, false);
                    if let Some((at, sequence)) = progress {
                        (self.resume_at, self.wire.sequence, self.packets) =
                            (at, sequence, Packets::from(sequence));
                    }
                    if outcome == Outcome::Killed
                        && matches!(
                            Command::read(packet),
                            Command::Query(_) | Command::Execute { .. }
                        )
                    {
                        self.unpack(state).await?;
                        return Err(MysqlError::of(
                            errors::QUERY_INTERRUPTED,
                            "Query execution was interrupted",
                        )
                        .into());
                    }
                    return Ok(Some(state));
                }
                None if may_tell => {
                    self.wire.tell(&unknown_outcome(&visit.route)).await?;
                    return Err(Broken::Gone);
                }
                Some(Frame::End) | None => return Err(Broken::Gone),
            }
        }
    }

    /// Waits for the next command while the session is on another shard. `None` once it is here.
    pub(super) async fn is_asked_away(
        &mut self,
        mut ended: Pin<&mut impl Future<Output = ()>>,
    ) -> Option<bool> {
        let visit = self.visit.as_mut()?;
        let frame = loop {
            tokio::select! {
                biased;
                () = &mut ended => return Some(false),
                frame = visit.next() => break frame,
                begins = self.wire.begins() => return Some(begins),
                () = sleep(TOKEN_CHECK_EVERY) => {
                    let identified = Router::new(&mut self.session, &mut self.transaction).identify_anew().await;
                    if identified.is_err() || visit.principal != self.session.principal() {
                        return Some(false);
                    }
                }
            }
        };
        let state = match (frame, self.visit.take()?.into_copy()) {
            (Some(Frame::Back(state, _)), _) | (None, Some(state)) => state,
            _ => return Some(false),
        };
        Box::pin(self.unpack(state)).await.is_err().then_some(false)
    }
}
