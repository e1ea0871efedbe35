//! A node that follows: its database, the queue of its applying thread, and one stream.
//!
//! As with the primary, threads and sockets have become turns, and decisions are the
//! production code's.

use std::collections::VecDeque;
use std::time::Instant;

use tidegate_e2e::rng::Rng;
use tidegate_engine::{Seq, Spool};
use tidegate_proto::peer::v1 as pb;
use tidegate_replica::error::Error;
use tidegate_replica::follower::following::Following;
use tidegate_replica::history::{Refusal, SnapshotReason, Standing};
use tidegate_replica::ids::{BootId, Epoch, NodeId};
use tidegate_replica::intake::{PartHead, Verdict as Judged};
use tidegate_replica::proof::Prover;
use tidegate_replica::proof::comparing::{Compared, Comparison};
use tidegate_replica::settings::Settings;
use tidegate_replica::wire::{self, Accepted, FromSource, Hello};

use crate::database::{Database, Trouble, View, spool};
use crate::network::Network;
use crate::tally::Tally;

/// See the module's head.
pub struct Replica {
    pub node: NodeId,
    /// What is durable.
    pub disk: Database,
    pub run: Option<Run>,
    pub settings: Settings,
    /// A row was changed behind the daemon's back, and may still differ.
    pub tainted: Option<Instant>,
    /// The same, since its proof was forgotten, whether it differs still or not.
    pub was_tainted: bool,
    /// Its disk went back to an earlier state, and no source has heard of it yet.
    pub rolled_back: bool,
    /// Its threads do nothing else until then.
    pub busy_until: Option<Instant>,
    /// Batches applied since a copy was installed or a process started: from and to.
    pub ledger: Vec<(Seq, Seq)>,
    pub tally: Tally,
}

/// One run of the process.
pub struct Run {
    pub boot: BootId,
    pub prover: Prover,
    pub stream: Option<Stream>,
    work: VecDeque<Work>,
    /// A comparison whose view stands: it sees the state of that moment.
    comparing: Option<(u64, Comparison, Database)>,
    events: VecDeque<Event>,
    /// Why a copy is needed, while one is.
    pub needs_copy: Option<String>,
    /// A copy on its way.
    pub incoming: Option<Database>,
    /// The source does not want this node.
    pub refused: Option<Refusal>,
    /// A batch could not be applied.
    pub stalled: Option<String>,
}

/// One stream.
pub struct Stream {
    pub number: u64,
    ours: Standing,
    /// From the source's first word on.
    pub following: Option<Following>,
    spool: Option<Spool>,
    pending: Option<Work>,
    heard: Instant,
}

enum Work {
    Batch(Spool, Seq),
    Compare(u64, Comparison),
}

enum Event {
    Applied(Seq),
    Compared(u64, Box<Compared>),
    Failed(String),
}

/// Why a stream ends.
enum Ended {
    Lost(String),
    SnapshotRequired,
    Forked,
    Refused(Refusal),
}

impl Replica {
    pub fn new(node: NodeId, settings: Settings) -> Self {
        Self {
            node,
            disk: Database::default(),
            run: None,
            settings,
            tainted: None,
            was_tainted: false,
            rolled_back: false,
            busy_until: None,
            ledger: Vec::new(),
            tally: Tally::default(),
        }
    }

    pub fn start(&mut self, boot: BootId) {
        self.ledger.clear();
        self.was_tainted = self.tainted.is_some();
        self.run = Some(Run {
            boot,
            prover: Prover::new(),
            stream: None,
            work: VecDeque::new(),
            comparing: None,
            events: VecDeque::new(),
            needs_copy: None,
            incoming: None,
            refused: None,
            stalled: None,
        });
    }

    /// The process is gone, and with it everything that was not on the disk.
    pub fn crash(&mut self, net: &mut Network) {
        if let Some(stream) = self.run.take().and_then(|run| run.stream) {
            net.close_follower(stream.number);
        }
    }

    /// True when this node would say that it is ready.
    pub fn is_ready(&self, now: Instant) -> bool {
        let Some(run) = &self.run else {
            return false;
        };
        let following = run
            .stream
            .as_ref()
            .and_then(|stream| stream.following.as_ref());
        let age_max = self.settings.proof_renewed_after * 10;
        following.is_some_and(Following::has_caught_up)
            && run.prover.proof().check(now, age_max).is_ok()
    }

    /// Dials if there is nothing else to do. All work of the last stream is done before.
    pub fn dial(&mut self, me: usize, net: &mut Network, now: Instant) {
        let Some(run) = &mut self.run else {
            return;
        };
        let is_busy = run.stream.is_some() || run.needs_copy.is_some() || run.stalled.is_some();
        if is_busy || !run.work.is_empty() || run.comparing.is_some() {
            return;
        }
        run.events.clear();
        let hello = Hello {
            node: self.node.clone(),
            boot: run.boot,
            standing: self.disk.standing(),
            promised: Epoch::default(),
            member: 0,
            differs: false,
        };
        let number = net.dial(me, hello.encode());
        run.stream = Some(Stream {
            number,
            ours: hello.standing,
            following: None,
            spool: None,
            pending: None,
            heard: now,
        });
    }

    /// True while this is the connection of the stream.
    pub fn follows(&self, number: u64) -> bool {
        let stream = self.run.as_ref().and_then(|run| run.stream.as_ref());
        stream.is_some_and(|stream| stream.number == number)
    }

    /// True while the stream of this connection is read.
    pub fn is_reading(&self, number: u64) -> bool {
        let stream = self.run.as_ref().and_then(|run| run.stream.as_ref());
        stream.is_some_and(|stream| stream.number == number && stream.pending.is_none())
    }

    /// A message of the source arrived.
    pub fn hear(&mut self, message: pb::SourceMessage, net: &mut Network, now: Instant) {
        let heard = FromSource::decode(message).map_err(|error| Ended::Lost(error.to_string()));
        let ended = heard.and_then(|heard| self.on_message(heard, now));
        self.finish(ended, net, now);
    }

    /// The connection is gone.
    pub fn lose(&mut self, why: &str, net: &mut Network, now: Instant) {
        self.finish(Err(Ended::Lost(why.to_owned())), net, now);
    }

    /// The applying thread has a turn. A batch is durable when it is through, or has never
    /// begun.
    pub fn work(&mut self) {
        let Some(run) = &mut self.run else {
            return;
        };
        if run.comparing.is_some() && matches!(run.work.front(), Some(Work::Compare(..))) {
            return;
        }
        match run.work.pop_front() {
            Some(Work::Batch(batch, to)) => {
                let mut changed = self.disk.clone();
                match changed.apply(&batch) {
                    Ok((from, end)) if end == to => {
                        self.disk = changed;
                        self.ledger.push((from, to));
                        self.tally.batches += 1;
                        run.events.push_back(Event::Applied(to));
                    }
                    Ok((_, end)) => run.fail(format!("announced {to}, ends at {end}")),
                    Err(error) => run.fail(error.to_string()),
                }
            }
            Some(Work::Compare(stream, comparison)) if comparison.seq() != self.disk.head => {
                let compared = Compared::failed(comparison, "this node is elsewhere");
                let event = Event::Compared(stream, Box::new(compared));
                run.events.push_back(event);
            }
            Some(Work::Compare(stream, comparison)) => {
                run.comparing = Some((stream, comparison, self.disk.clone()));
            }
            None => {}
        }
    }

    /// The comparing thread has a turn.
    pub fn compare(&mut self, trouble: Trouble, now: Instant) {
        let Some(run) = &mut self.run else {
            return;
        };
        if let Some((stream, comparison, state)) = run.comparing.take() {
            let mut view = View {
                of: &state,
                trouble,
            };
            let compared = Compared::in_view(&mut view, comparison, now);
            run.events
                .push_back(Event::Compared(stream, Box::new(compared)));
        }
    }

    /// The stream's loop has a turn: an event of the threads, or work that found its queue full.
    pub fn turn(&mut self, net: &mut Network, rng: &mut Rng, now: Instant) {
        let ended = self.on_event(net, rng, now);
        self.finish(ended, net, now);
        let Some(run) = &mut self.run else {
            return;
        };
        if let Some(stream) = &mut run.stream
            && run.work.len() < self.settings.work_queued_max
            && let Some(work) = stream.pending.take()
        {
            run.work.push_back(work);
        }
    }

    /// The heartbeat's timer.
    pub fn tick(&mut self, net: &mut Network, rng: &mut Rng, now: Instant) {
        let silence_max = self.settings.silence_max();
        let Some(run) = &mut self.run else {
            return;
        };
        let Some(stream) = &mut run.stream else {
            return;
        };
        if now.duration_since(stream.heard) > silence_max {
            return self.lose("silent", net, now);
        }
        let Some(following) = &mut stream.following else {
            return;
        };
        let beat = wire::follower_heartbeat(following.received(), following.applied(), 0);
        net.send_to_source(stream.number, beat, rng);
        let due = following.pass_to_ask(run.prover.proof(), &self.settings, now);
        if let Some((why, background)) = due {
            following.note_asked(now);
            net.send_to_source(stream.number, wire::pass_request(why, background), rng);
        }
    }

    /// A copy takes the place of the database.
    pub fn install(&mut self) {
        let Some(run) = &mut self.run else {
            return;
        };
        let Some(copy) = run.incoming.take() else {
            return;
        };
        run.work.clear();
        run.events.clear();
        run.comparing = None;
        run.needs_copy = None;
        run.stalled = None;
        run.prover.forget("a snapshot was installed");
        self.disk = copy;
        self.tainted = None;
        self.was_tainted = false;
        self.rolled_back = false;
        self.ledger.clear();
    }

    /// An operator wants the source's side here.
    pub fn repair(&mut self, net: &mut Network, now: Instant) {
        self.lose("repair", net, now);
        if let Some(run) = &mut self.run {
            run.needs_copy = Some("repair".to_owned());
        }
    }

    fn on_message(&mut self, heard: FromSource, now: Instant) -> Result<(), Ended> {
        let run = self.run.as_mut().expect("it reads");
        let stream = run.stream.as_mut().expect("it reads");
        stream.heard = now;
        let Some(following) = &mut stream.following else {
            return self.on_greeting(heard);
        };
        let comparison = match heard {
            FromSource::Part(head, data) => return self.on_part(&head, &data),
            FromSource::PassBegin(begin) => Comparison::Begin(begin),
            FromSource::Check(check) => Comparison::Range(check),
            FromSource::PassEnd(end) => Comparison::End(end),
            FromSource::Heartbeat(_) => return Ok(()),
            FromSource::SnapshotRequired(..) => return Err(Ended::SnapshotRequired),
            _ => return Err(Ended::Lost("not now".to_owned())),
        };
        following.compare(&comparison).map_err(lost)?;
        stream.pending = Some(Work::Compare(stream.number, comparison));
        Ok(())
    }

    fn on_greeting(&mut self, heard: FromSource) -> Result<(), Ended> {
        match heard {
            FromSource::Accepted(accepted) => {
                self.begin(&accepted);
                Ok(())
            }
            FromSource::SnapshotRequired(SnapshotReason::Forked { .. }, _) => Err(Ended::Forked),
            FromSource::SnapshotRequired(..) => Err(Ended::SnapshotRequired),
            FromSource::Refused(refused) => Err(Ended::Refused(refused.code)),
            _ => Err(Ended::Lost("no greeting".to_owned())),
        }
    }

    fn begin(&mut self, accepted: &Accepted) {
        let run = self.run.as_mut().expect("it reads");
        let stream = run.stream.as_mut().expect("it reads");
        self.disk.cluster = Some(accepted.cluster);
        self.rolled_back = false;
        let ours = &stream.ours.history;
        run.prover
            .accepted(ours, &accepted.history, accepted.source_is_proven);
        let limit = self.settings.batch_bytes_max;
        stream.following = Some(Following::new(stream.ours.seq, accepted.head, limit));
    }

    fn on_part(&mut self, head: &PartHead, data: &[u8]) -> Result<(), Ended> {
        let run = self.run.as_mut().expect("it reads");
        let stream = run.stream.as_mut().expect("it reads");
        let following = stream.following.as_mut().expect("after the greeting");
        let spool = match following.part(head, data).map_err(lost)? {
            Judged::Duplicate => {
                self.tally.doubled += 1;
                return Ok(());
            }
            Judged::First => stream.spool.insert(spool()),
            Judged::Next => stream.spool.as_mut().expect("a first part came before"),
        };
        spool.append(data).expect("in memory");
        if head.end.is_some() {
            let spool = stream.spool.take().expect("it was just appended to");
            stream.pending = Some(Work::Batch(spool, head.to));
        }
        Ok(())
    }

    fn on_event(&mut self, net: &mut Network, rng: &mut Rng, now: Instant) -> Result<(), Ended> {
        let Some(run) = &mut self.run else {
            return Ok(());
        };
        let Some(stream) = &mut run.stream else {
            return Ok(());
        };
        let Some(following) = &mut stream.following else {
            return Ok(());
        };
        match run.events.pop_front() {
            Some(Event::Applied(to)) => {
                following.note_applied(to);
                net.send_to_source(stream.number, wire::ack(following.received(), to), rng);
                Ok(())
            }
            Some(Event::Compared(number, compared)) if number == stream.number => {
                let entered = following.compared(&mut run.prover, *compared, now);
                let (answer, verdict) = entered.map_err(lost)?;
                self.tally.note_answer(answer.outcome, verdict);
                net.send_to_source(stream.number, wire::check_result(&answer, verdict), rng);
                Ok(())
            }
            Some(Event::Failed(why)) => Err(Ended::Lost(why)),
            Some(Event::Compared(..)) | None => Ok(()),
        }
    }

    fn finish(&mut self, ended: Result<(), Ended>, net: &mut Network, now: Instant) {
        let (Err(ended), Some(run)) = (ended, &mut self.run) else {
            return;
        };
        if let Some(stream) = run.stream.take() {
            net.close_follower(stream.number);
            let why = match &ended {
                Ended::Lost(why) => why.as_str(),
                _ => "the stream ended",
            };
            let passes = run.prover.proof().passes.ended();
            run.prover.interrupt(why, self.disk.head, now);
            self.tally.inconclusive += run.prover.proof().passes.ended() - passes;
        }
        self.tally.streams_ended += 1;
        match ended {
            Ended::Lost(_) => {}
            Ended::SnapshotRequired => run.needs_copy = Some("below the floor".to_owned()),
            Ended::Forked => run.refused = Some(Refusal::Ahead),
            Ended::Refused(code) => run.refused = Some(code),
        }
    }
}

impl Run {
    /// What it is about, for the end of a story that went wrong.
    pub fn describe(&self) -> String {
        let stream = self.stream.as_ref().map(|stream| {
            let following = stream.following.as_ref();
            let received = following.map(|f| (f.received(), f.applied()));
            (stream.number, received, stream.pending.is_some())
        });
        let copy = (self.needs_copy.as_deref(), self.incoming.is_some());
        format!(
            "stream {stream:?}, copy {copy:?}, refused {:?}, stalled {:?}, work {}, events {}",
            self.refused,
            self.stalled,
            self.work.len(),
            self.events.len()
        )
    }

    fn fail(&mut self, why: String) {
        self.prover.void(&why);
        self.work.clear();
        self.events.push_back(Event::Failed(why.clone()));
        self.stalled = Some(why);
    }
}

fn lost(error: Error) -> Ended {
    Ended::Lost(error.to_string())
}
