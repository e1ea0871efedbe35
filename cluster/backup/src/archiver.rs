//! The task that continues the archive. It runs on every node, whichever of them writes.
//!
//! Each node looks into the folder by itself. So each keeps its log from where the archive ends, and any of them can
//! go on from there without a gap; and each says until when the archive reaches, whichever node died.
//!
//! Once a second: the folder may be slow or gone, so a turn runs on a thread of its own, holds the database only while
//! it reads from it, and what fails is told and tried again. A turn that takes longer is no reason to miss a second:
//! what is committed meanwhile is read beside it. Clients' writes notice nothing.

use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::{Seq, clock};
use tidegate_node::archive_end::ArchiveEnd;
use tidegate_node::mounted::EngineSlot;
pub use tidegate_node::status::BackupStatus;
use tidegate_node::status::{Role, State, StatusSender};
use tidegate_replica::archive::reading;
use tidegate_replica::settings::Settings;
use tidegate_replica::source::followers::Followers;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::archive::{Archive, Beside, Pace, Tip};
use super::base::Maker;
use super::clock::is_future;
use super::destination::{self, Access};
use super::sharing::{self, Sharing};
use super::stall::{Own, Stall};
use super::succession;
use super::turn::{self, Farewell, Part};
use super::verification::Verifier;

const PERIOD: Duration = Duration::from_secs(1);
/// A node that stops waits so long for the place to take its last seconds.
const LAST_SEGMENT_MAX: Duration = Duration::from_secs(2);
const LAST_TURNS_PERIOD: Duration = Duration::from_millis(50);

/// See the module's head.
pub struct Archiver {
    /// Where to.
    pub to: String,
    /// How a store is reached.
    pub access: Access,
    /// The one node that may write, where the place cannot keep two apart.
    pub uploader: Option<String>,
    /// How often.
    pub pace: Pace,
    /// Longest time for which the log is kept for an archive that stands still.
    pub keep_age: Duration,
    /// The data directory: it has space.
    pub scratch: PathBuf,
    /// The database.
    pub engine: EngineSlot,
    /// Who keeps the log.
    pub followers: Arc<Followers>,
    /// What this node knows, and tells.
    pub status: StatusSender,
    /// Reads on while the archive is being written.
    pub beside: Mutex<Option<Beside>>,
}

impl Archiver {
    /// Runs until the node stops. With `peers` it checks that they archive to the same place, and otherwise that no other
    /// node was restored meanwhile. Its alarm also shows the problem of `named` databases.
    pub async fn run_beside(
        self,
        peers: Option<Settings>,
        mut named: watch::Receiver<Option<String>>,
        stopping: CancellationToken,
    ) -> Result<(), Infallible> {
        let (to, access, status, every) = (
            self.to.clone(),
            self.access.clone(),
            self.status.subscribe(),
            self.pace.every,
        );
        let ((alarm, mut own), (either, shown)) = (watch::channel(None), watch::channel(None));
        named.mark_changed();
        let check = async move {
            match peers {
                Some(settings) => {
                    Sharing {
                        to,
                        access,
                        settings,
                        status,
                    }
                    .run(alarm)
                    .await
                }
                None => succession::watch((to, access), every, status, alarm).await,
            }
        };
        let (mut check, mut archive) = (
            std::pin::pin!(check),
            std::pin::pin!(self.archive(shown, stopping)),
        );
        loop {
            tokio::select! {
                ended = &mut archive => return ended,
                never = &mut check => return Err(never),
                Ok(()) = own.changed() => {}
                Ok(()) = named.changed() => {}
            }
            either.send_replace(own.borrow().clone().or(named.borrow().clone()));
        }
    }

    async fn archive(
        self,
        not_shared: watch::Receiver<Option<String>>,
        stopping: CancellationToken,
    ) -> Result<(), Infallible> {
        let this = Arc::new(self);
        let (mut archive, mut told, mut stall) = (
            None,
            None,
            Stall::new(&this.to, this.pace.every, not_shared),
        );
        let mut tick = tokio::time::interval(PERIOD);
        tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = tick.tick() => {}
                () = stopping.cancelled() => return this.leave(async { archive }).await,
            }
            let (turn, before) = (this.clone(), archive.take());
            let mut work = tokio::task::spawn_blocking(move || turn.turn(before, false));
            let (known, outcome) = loop {
                tokio::select! {
                    // A panic is no reason to stop a node that serves.
                    outcome = &mut work => {
                        break outcome.unwrap_or_else(|error| (None, Err(error.to_string())));
                    }
                    _ = tick.tick() => {
                        let reader = this.clone();
                        tokio::task::spawn_blocking(move || reader.read_on()).await.ok();
                        this.tell_if_no_base(&mut stall);
                    }
                    () = stopping.cancelled() => return this.leave(async { work.await.ok()?.0 }).await,
                }
            };
            let problem = match outcome {
                Ok(true) => None,
                Ok(false) => told.clone(),
                Err(why) => Some(why),
            };
            archive = known;
            if let Some(why) = problem.as_ref().filter(|_| problem != told) {
                tracing::warn!(to = this.to, why, "archiving is not advancing");
            }
            this.tell(archive.as_ref(), problem.clone(), &mut stall);
            told = problem;
        }
    }

    /// The last turns, behind the one that may be under way. Either the archive then has what this node is relied on
    /// for, or the log says that it has not.
    async fn leave(
        self: Arc<Self>,
        archive: impl Future<Output = Option<Archive>>,
    ) -> Result<(), Infallible> {
        let head = self.engine.get().map(|engine| engine.head().borrow().seq);
        let farewell = self.farewell(head);
        let mut why = "the store did not answer in time".to_owned();
        let last = async {
            let mut archive = archive.await;
            while archive.is_some() || farewell != Farewell::HandsOver {
                let (this, is_last) = (self.clone(), farewell == Farewell::Finishes);
                let turn = tokio::task::spawn_blocking(move || this.turn(archive, is_last));
                let (known, outcome) = turn
                    .await
                    .unwrap_or_else(|error| (None, Err(error.to_string())));
                let end = known.as_ref().and_then(Archive::tip).map(|tip| tip.mark.at);
                match (outcome, farewell) {
                    (Err(error), _) => why = error,
                    (Ok(_), Farewell::HandsOver) => break,
                    (Ok(_), _) if end >= head => break,
                    (Ok(_), Farewell::Warns) => {
                        why = "backup.uploader names a node that does not hold them".to_owned();
                        return false;
                    }
                    (Ok(_), Farewell::Finishes) => {}
                }
                archive = known;
                tokio::time::sleep(LAST_TURNS_PERIOD).await;
            }
            true
        };
        if tokio::time::timeout(LAST_SEGMENT_MAX, last).await != Ok(true) {
            tracing::warn!(why, "the archive may lack this node's last commits");
        }
        Ok(())
    }

    fn farewell(&self, head: Option<Seq>) -> Farewell {
        let followers = self.followers.status().borrow().clone();
        let holds_all = |name: &str| {
            let mut all = followers.iter();
            all.any(|(node, replica)| {
                node.as_str() == name && replica.is_attached() && Some(replica.applied) >= head
            })
        };
        turn::farewell(&self.status.borrow(), self.uploader.as_deref(), holds_all)
    }

    /// The archive is being looked at or written, which takes long: what is committed meanwhile is read.
    fn read_on(&self) {
        let beside = self.beside();
        if let (Some(beside), Some(engine)) = (beside, self.engine.get()) {
            let is_closing = || self.engine.get().is_none();
            let head = engine.head().borrow().seq;
            beside.read(engine.store(), head, &is_closing);
        }
    }

    fn beside(&self) -> Option<Beside> {
        let beside = self.beside.lock();
        beside.clone()
    }

    fn set_beside(&self, beside: Option<Beside>) {
        *self.beside.lock() = beside;
    }

    /// One turn: what is known of the archive goes in and comes out. True when something was due, and went well.
    /// `is_last`: everything is to be written at once.
    fn turn(
        &self,
        archive: Option<Archive>,
        is_last: bool,
    ) -> (Option<Archive>, Result<bool, String>) {
        let status = self.status.borrow().clone();
        if status.cluster_id.is_empty() {
            return (archive, Ok(false));
        }
        let known = archive.filter(|archive| archive.cluster() == status.cluster_id);
        let is_alone = self.uploader.is_some();
        let mut archive = match known {
            Some(archive) => archive,
            None => match destination::connect(&self.to, &self.access) {
                Ok(destination) => {
                    let maker = Maker::of(&status);
                    Archive::new(&destination, maker, self.pace, is_alone, &self.scratch)
                        .reading_bases_from(self.engine.clone())
                }
                Err(why) => return (None, Err(why.into())),
            },
        };
        archive.distrust_diverged(&status);
        let (now, only) = (Instant::now(), self.uploader.as_deref());
        let mut part = archive.take_part(turn::is_ours(&status, only), status.state, now);
        if is_last {
            part = archive.take_last_part();
        }
        let is_due = archive.is_due(now);
        let outcome = self.go_on(&mut archive, part, now);
        (Some(archive), outcome.map(|()| is_due))
    }

    fn go_on(&self, archive: &mut Archive, part: Part, now: Instant) -> Result<(), String> {
        let writes = matches!(part, Part::Comes(_) | Part::Writes);
        let reads = writes || part == Part::Leaves { reads: true };
        self.set_beside(archive.beside().filter(|_| reads));
        let looked = match archive.is_due(now) {
            true => {
                let looked = self.look(archive, now);
                let serves = writes || self.status.borrow().state == State::Ready;
                let looked =
                    looked.and_then(|()| Ok(archive.review(&self.engine, writes, serves)?));
                let leads = self.status.borrow().role == Role::Primary;
                let looked = looked.and_then(|()| match leads {
                    true => Ok(archive.answer_claims()?),
                    false => Ok(()),
                });
                let looked = looked.map(|()| archive.audit(now, writes));
                looked.and_then(|()| archive.examine(now, writes))
            }
            false if matches!(part, Part::Comes(_)) => {
                // A look that finds no way on makes an upload due.
                self.look(archive, now)
                    .and_then(|()| match archive.is_due(now) {
                        true => Ok(archive.review(&self.engine, writes, true)?),
                        false => Ok(()),
                    })
            }
            false => Ok(()),
        };
        // A node that is shutting down starts nothing new.
        if part == Part::Rests || archive.is_held() || !writes && archive.beside().is_none() {
            archive.rest(now);
            return looked;
        }
        // What cannot be written yet is read all the same.
        let prepared = looked.and_then(|()| archive.prepare());
        match self.engine.get() {
            None if writes => return prepared,
            Some(engine) if reads && (prepared.is_ok() || archive.beside().is_some()) => {
                let is_closing = || self.engine.get().is_none();
                let head = engine.head().borrow().seq;
                archive.read(engine.store(), head, now, &is_closing)?;
            }
            Some(engine) if reads => archive.foresee(engine.store()),
            _ => {}
        }
        prepared?;
        if !writes {
            // The database may be closed by now.
            archive.make_ready(&self.scratch)?;
        }
        self.set_beside(archive.beside().filter(|_| reads));
        archive.write(now)?;
        archive.check_readable()
    }

    fn look(&self, archive: &mut Archive, now: Instant) -> Result<(), String> {
        // Not held while the folder is looked at.
        let Some(engine) = self.engine.get() else {
            return Ok(());
        };
        let standing = reading::standing(engine.store());
        drop(engine);
        let (own, floor) = standing.map_err(|error| error.to_string())?;
        archive.look(&own, floor, now)
    }

    /// What deserves the alarm, although it does not hold up what can be restored.
    fn notice(&self, archive: Option<&Archive>, stall: &mut Stall) -> Option<String> {
        let (now, tip) = (Instant::now(), archive.and_then(Archive::tip));
        let stalled = self.stalled(tip, stall, now);
        let ahead = tip.filter(|tip| is_future(tip.committed_ms)).map(|tip| {
            format!(
                "clock_ahead: position {} is dated more than a minute ahead of this node's clock, so a restore to a \
                 time may miss it: set the clocks of all nodes",
                tip.mark.at
            )
        });
        let repaired = archive.and_then(|archive| archive.recent_repair(now));
        let cause = stall.not_shared().or(stalled);
        let cause = cause.or(archive.and_then(Archive::base_problem));
        cause.or(repaired).or(ahead)
    }

    fn stalled(&self, tip: Option<&Tip>, stall: &mut Stall, now: Instant) -> Option<String> {
        let position = self
            .engine
            .get()
            .map(|engine| engine.head().borrow().seq.get());
        let status = self.status.borrow();
        let own = position
            .filter(|_| status.state == State::Ready)
            .map(|position| Own {
                node: &status.node,
                position,
                writes: turn::is_ours(&status, self.uploader.as_deref()),
            });
        stall.problem(tip, own, now)
    }

    /// The first base backup is written within one turn, which may take hours. Nothing can be restored meanwhile.
    fn tell_if_no_base(&self, stall: &mut Stall) {
        let status = self.status.borrow().backup.clone();
        if status.is_none_or(|status| status.recoverable_ms == 0 && status.problem.is_none()) {
            self.tell(None, None, stall);
        }
    }

    /// Notes what was found, here and for those who keep the log.
    fn tell(&self, archive: Option<&Archive>, problem: Option<String>, stall: &mut Stall) {
        let notice = self.notice(archive, stall);
        let damage = archive.and_then(Archive::damage);
        let tip = archive.and_then(Archive::tip);
        let examiner = archive.map(Archive::examiner);
        let is_damaged = damage.is_some() || archive.is_some_and(Archive::ends_elsewhere);
        let base = tip
            .filter(|_| !is_damaged)
            .map(|tip| sharing::name(&tip.base));
        self.followers.name_base_backup(base);
        let rivalry = archive.and_then(Archive::rivalry).map(str::to_owned);
        let problem = problem.or(rivalry).or(damage);
        let problem = problem.or(examiner.and_then(Verifier::problem).map(str::to_owned));
        let now = Instant::now();
        // Without a database nothing is known of what the archive lacks.
        let own = self.engine.get();
        let own = own.map_or(u64::MAX, |engine| engine.head().borrow().seq.get());
        let mut progress = ArchiveEnd::default();
        self.status.send_modify(|status| {
            let head = status.primary_head.map_or(own, |head| head.seq.max(own));
            let before = status.backup.take();
            let is_level = tip.is_some_and(|tip| tip.mark.at.get() >= head);
            progress = before.as_ref().map_or(progress, ArchiveEnd::from);
            progress = progress.after(archive.and_then(Archive::end), is_level, now);
            // A place that does not answer may have nothing any more.
            let is_sure = is_level && problem.is_none() && !is_damaged;
            let known = before.as_ref().map_or(0, |before| before.recoverable_ms);
            let recoverable_ms = match is_sure {
                true => clock::now_ms(),
                false if is_damaged => known,
                false => tip.map_or(known, |tip| {
                    tip.committed_ms.min(clock::now_ms()).max(known)
                }),
            };
            status.backup = Some(BackupStatus {
                writes: turn::is_ours(status, self.uploader.as_deref()),
                position: progress.position,
                recoverable_ms,
                still_since: progress.still_since,
                proven_ms: examiner.map_or(0, Verifier::passed_ms),
                problem: problem.or(notice),
            });
        });
        self.followers
            .keep_for_archive(progress.retains_after(self.keep_age, now));
    }
}
