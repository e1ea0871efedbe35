//! What a follower does about damage, in its own copy or in its source's.
//!
//! | This copy | The source | The follower |
//! |---|---|---|
//! | damaged | sound | takes a snapshot, and keeps the damaged files until the new rows are proven |
//! | damaged | unknown, or not fit to replace it | waits in [`Phase::IoError`], and acknowledges nothing |
//! | damaged | damaged | *endures*: it follows as if it were sound, because leaving would help nobody |
//! | stalled or diverged | may have sent wrong rows | withdraws its verdict, and waits for another source |

mod lookout;
mod remains;

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::damage::{self, Damage, Kind};
use tidegate_engine::{Engine, Error as EngineError};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use self::lookout::{Lookout, News, PERIOD_MIN};
use self::remains::Remains;
use super::{Follower, Next, Open, blocking, moved};
use crate::condition::{self, Condition, Examined};
use crate::error::{Error, Result};
use crate::follower::state::Phase;
use crate::history::Standing;
use crate::ids::BootId;
use crate::proof::Verdict;

/// A damaged database that has failed to open is tried again this often, because each attempt may read all of it.
const OPENING_PAUSE: Duration = Duration::from_secs(5);
/// The pause after a snapshot has failed its check doubles between these bounds.
const REJECTED_PAUSE_MIN: Duration = Duration::from_secs(10);
const REJECTED_PAUSE_MAX: Duration = Duration::from_secs(3600);
/// The pause between rebuilds whose results are never proven grows to this.
const RELAPSE_PAUSE_MAX: Duration = Duration::from_secs(600);

/// What a follower remembers about damage between its attempts.
#[derive(Default)]
pub(super) struct Healing {
    damage: Option<Damage>,
    is_endured: bool,
    /// Another program has changed the file, and no consistency check has proven it since.
    pub(super) is_edited: bool,
    /// The copy was this node's as the primary.
    was_primary: bool,
    /// The process of a source that has misled this follower.
    shunned: Option<BootId>,
    /// The source whose snapshot has failed its check, and when it is asked again.
    rejected: Option<(String, Instant)>,
    rejected_pause: Duration,
    /// When the last unproven rebuild ended, and how long the next one waits. A disk that damages every copy must not
    /// keep the source busy with snapshots.
    rebuilt: Option<(Instant, Duration)>,
    next_opening: Option<Instant>,
    doubt: Arc<Notify>,
}

impl Healing {
    /// True while the copy waits for its replacement.
    pub(super) fn is_out_of_service(&self) -> bool {
        self.damage.is_some() && !self.is_endured
    }

    /// A snapshot has replaced the copy.
    pub(super) fn note_replaced(&mut self) {
        let pause = self.rebuilt.map_or(PERIOD_MIN, |(_, pause)| pause * 4);
        let rebuilt = (Instant::now(), pause.min(RELAPSE_PAUSE_MAX));
        *self = Self {
            rebuilt: self.damage.is_some().then_some(rebuilt),
            ..Self::default()
        };
    }

    fn has_relapsed(&self) -> bool {
        self.rebuilt.is_some_and(|(at, pause)| at.elapsed() < pause)
    }

    pub(super) fn note_standing(&mut self, ours: &Standing, node: &str) {
        self.was_primary |= self.is_edited && ours.history.last().is_some_and(|it| it.node == node);
    }
}

impl Follower {
    /// Deals with damage, or else with a repair, or else follows one stream.
    pub(super) async fn step(&mut self, open: &mut Option<Open>, stop: &CancellationToken) -> Next {
        let failure = self.open_and_inspect(open).await;
        if let Some(next) = self.heal(open, stop).await {
            return next;
        }
        if self.repair.is_some() && self.finds_source() {
            return Next::Repair;
        }
        match open {
            Some(_) if self.shuns_source(stop).await => Next::Wait,
            Some(node) => self.attempt(node, stop).await,
            None => self.failed(failure.unwrap_or(EngineError::Closed)),
        }
    }

    /// Opens the database if it is closed, and reads what is recorded about it. Returns the error of the opening.
    async fn open_and_inspect(&mut self, open: &mut Option<Open>) -> Option<EngineError> {
        let (was_closed, mut failure) = (open.is_none(), None);
        if self.healing.damage.is_none() || self.healing.next_opening <= Some(Instant::now()) {
            failure = self.ensure_open(open).await.err();
            self.healing.next_opening = failure.is_some().then(|| Instant::now() + OPENING_PAUSE);
        }
        let (healing, dir) = (&mut self.healing, self.mount.options().data_dir.clone());
        if was_closed {
            let read = move || Ok::<_, Error>((damage::recorded(&dir), damage::edited(&dir)));
            let (damage, edit) = blocking(read).await.unwrap_or_default();
            (healing.damage, healing.is_edited) = (damage, edit.is_some());
            if healing.is_edited {
                self.prover.void("another program changed the file");
            }
        }
        if let Some(node) = open {
            healing.damage = node.engine.damage();
        }
        healing.is_endured &= open.is_some() && healing.damage.as_ref().is_some_and(is_endurable);
        failure
    }

    /// Replaces a damaged copy if it can. `None` lets the follower go on as usual.
    async fn heal(&mut self, open: &mut Option<Open>, stop: &CancellationToken) -> Option<Next> {
        let damage = self.healing.damage.clone()?;
        self.check_files(open).await.ok()?;
        let source = self.examine_source(stop).await;
        let is_sound = |it: &Examined| !it.condition.is_damaged();
        let obstacle = match source {
            // A primary that restarts cannot tell of its damage before it has opened its database.
            Ok(source) if self.healing.is_endured && !source.description.is_open => return None,
            Ok(source) if is_sound(&source) && self.healing.has_relapsed() => {
                self.healing.is_endured = false;
                "its last replacement was damaged too, so the disk may be failing".to_owned()
            }
            Ok(source) if is_sound(&source) && self.next_snapshot() <= Instant::now() => {
                self.healing.is_endured = false;
                match self.rebuild(open, &damage, source, stop).await {
                    Ok(()) => return Some(Next::Wait),
                    Err(Error::Network(why)) => why,
                    Err(error) => error.to_string(),
                }
            }
            Ok(_) if open.is_some() && is_endurable(&damage) => {
                if !std::mem::replace(&mut self.healing.is_endured, true) {
                    tracing::warn!(
                        "this copy is damaged and has no sound source, so it goes on replicating"
                    );
                }
                self.repair = None;
                return None;
            }
            Ok(source) if is_sound(&source) => "the last snapshot failed its check".to_owned(),
            Ok(_) => "the source is damaged too".to_owned(),
            Err(_) if self.healing.is_endured => return None,
            Err(error) => error.to_string(),
        };
        if let Some(node) = open {
            node.applying.settle().await.ok();
        }
        self.prover.void("this copy was found damaged");
        self.draft.is_at_rest = self.config.source.borrow().is_none();
        let detail = format!("this copy is damaged, and cannot be rebuilt yet: {obstacle}");
        self.publish(Phase::IoError, &detail);
        Some(Next::Wait)
    }

    async fn examine_source(&mut self, stop: &CancellationToken) -> Result<Examined> {
        self.url = self.find_source()?;
        if self.healing.is_out_of_service() && self.draft.phase != Phase::IoError {
            self.publish(Phase::IoError, "this copy is damaged");
        }
        let (config, mut present) = (&self.config, self.config.source.clone());
        tokio::select! {
            () = stop.cancelled() => Err(Error::network("this node is stopping")),
            () = moved(&mut present) => Err(Error::network("the replication source changed")),
            source = condition::examine(&self.url, &config.node, &config.settings, false) => source,
        }
    }

    /// Quarantines what only this copy may hold, and takes a snapshot of the source that was examined.
    async fn rebuild(
        &mut self,
        open: &mut Option<Open>,
        damage: &Damage,
        source: Examined,
        stop: &CancellationToken,
    ) -> Result<()> {
        let (theirs, is_ours) = self.vouch_for(source)?;
        if let Some(node) = open {
            node.applying.settle().await.ok();
        }
        let engine = open.as_ref().map(|node| node.engine.clone());
        let dir = self.mount.options().data_dir.clone();
        let (from, reading, kind) = (dir.clone(), engine.clone(), damage.kind);
        let read = move || Ok::<_, Error>(Remains::read(&from, reading.as_deref(), kind));
        let remains = blocking(read).await?;
        let mut surplus = remains.against(&theirs, is_ours).map_err(Error::Network)?;
        if let Some((engine, fork)) = engine.zip(surplus.fork) {
            let text = format!("changes after {fork} of a damaged copy are not at its source");
            let next = self.set_aside(engine, fork, &text).await;
            surplus.is_unknown |= !matches!(next, Next::Rejoin(_));
        }
        if surplus.is_unknown {
            blocking(move || remains::mark_unreplicated(&dir)).await?;
        }
        tracing::warn!(
            source = self.url,
            "rebuilding the damaged database from a snapshot"
        );
        self.prover.void("this copy was found damaged");
        self.draft.is_at_rest = false;
        let taken = self.take_snapshot_of(open, Some(&theirs), stop).await;
        taken.inspect_err(|error| self.snapshot_failed(error))
    }

    /// Requires a source that has the acknowledged writes. Returns where it stands, and whether it is known to be of this
    /// cluster without a look at the damaged copy.
    fn vouch_for(&self, source: Examined) -> Result<(Standing, bool)> {
        let (said, node) = (source.description, self.config.node.as_str());
        let is_managed = self.config.member != 0;
        let is_relay = !is_managed
            && said.proof.is_some_and(|proof| proof.valid)
            && said.history.last().is_some_and(|last| last.node != node);
        if source.condition != Condition::Leads && !is_relay {
            return Err(Error::network(format!("{} is not the primary", said.node)));
        }
        let is_ours = is_managed
            || self.mount.is_named()
            || said.followers.iter().any(|it| it.node.as_str() == node)
            || said.history.openings().iter().any(|it| it.node == node);
        let standing = Standing {
            cluster: said.cluster,
            history: said.history,
            seq: said.head,
        };
        Ok((standing, is_ours))
    }

    /// A snapshot has arrived whole and failed its check, so the source may be damaged without knowing it.
    pub(super) async fn note_rejected(&mut self, url: &str) {
        let (healing, config) = (&mut self.healing, &self.config);
        healing.rejected_pause =
            (healing.rejected_pause * 2).clamp(REJECTED_PAUSE_MIN, REJECTED_PAUSE_MAX);
        healing.rejected = Some((url.to_owned(), Instant::now() + healing.rejected_pause));
        let told = condition::examine(url, &config.node, &config.settings, true);
        told.await.ok();
    }

    fn next_snapshot(&self) -> Instant {
        match &self.healing.rejected {
            Some((url, at)) if *url == self.url => *at,
            _ => Instant::now(),
        }
    }

    /// True while the source is the process that has misled this follower, and is not cured.
    async fn shuns_source(&mut self, stop: &CancellationToken) -> bool {
        let Some(boot) = self.healing.shunned else {
            return false;
        };
        let Ok(source) = self.examine_source(stop).await else {
            return false;
        };
        if source.description.boot != Some(boot) || source.condition != Condition::Misleading {
            self.healing.shunned = None;
            return false;
        }
        self.publish(Phase::Connecting, MISLED);
        true
    }

    /// Makes a lookout for the next stream, pause or rest.
    pub(super) fn lookout(&mut self) -> Lookout {
        let engine = self.mount.current().borrow().clone();
        self.healing.doubt = Arc::default();
        let is_doubtful =
            self.draft.phase == Phase::Stalled || self.prover.proof().diverged.is_some();
        if let Some(engine) = engine.as_ref().filter(|_| is_doubtful) {
            self.doubt(engine);
        }
        Lookout {
            config: self.config.clone(),
            url: self.url.clone(),
            known: self.healing.damage.clone(),
            damages: engine.map(|engine| engine.damages()),
            doubt: self.healing.doubt.clone(),
            next_snapshot: self.next_snapshot().max(Instant::now() + PERIOD_MIN),
        }
    }

    /// This copy and its source disagree. An edited replica waits for a repair, but an edited primary is damaged.
    fn doubt(&self, engine: &Engine) {
        match (self.healing.is_edited, self.healing.was_primary) {
            (true, true) => engine.reject_edit(
                "another program has changed the file of this former primary, and its rows differ",
            ),
            (true, false) => {}
            (false, _) => self.healing.doubt.notify_one(),
        }
    }

    pub(super) fn hear(&mut self, news: News) {
        if let News::Misled(boot) = news {
            tracing::warn!("{MISLED}");
            self.healing.shunned = Some(boot);
            self.prover.forget("its source was found damaged");
            self.publish(Phase::Connecting, MISLED);
        }
    }

    /// Rests after a failure, until a repair is ordered or damage on either side explains the failure.
    pub(super) async fn rest_watchfully(
        &mut self,
        open: &mut Option<Open>,
        stop: &CancellationToken,
    ) {
        if self.check_files(open).await.is_err() {
            return self.rest(stop).await;
        }
        let is_stalled = self.draft.phase == Phase::Stalled;
        if let Some(node) = open.as_ref().filter(|_| is_stalled) {
            node.engine.suspect();
        }
        let (lookout, url) = (self.lookout(), self.url.clone());
        let mut source = self.config.source.clone();
        let is_other = |it: &Option<String>| it.as_ref().is_some_and(|it| *it != url);
        let replaced = async { source.wait_for(is_other).await.is_ok() };
        // The next primary may not have the batch that failed.
        let tries_another = open.is_some() && (is_stalled || self.healing.is_endured);
        tokio::select! {
            () = self.rest(stop) => return,
            true = replaced, if tries_another => {}
            news = lookout.news() => match news {
                News::Changed => return,
                news => self.hear(news),
            },
        }
        self.close(open).await;
    }

    /// False from the moment at which damage is found, unless that is endured.
    pub(super) fn may_acknowledge(&self, engine: &Engine) -> bool {
        *engine.damages().borrow() == self.healing.damage
    }

    /// A consistency check has ended.
    pub(super) fn note_verdict(&mut self, engine: &Arc<Engine>, verdict: Verdict) {
        if verdict == Verdict::Diverged {
            return self.doubt(engine);
        }
        let is_proven = verdict == Verdict::Equal && self.prover.proof().diverged.is_none();
        if !is_proven || engine.damage().is_some() {
            return;
        }
        (self.healing.is_edited, self.healing.was_primary) = (false, false);
        self.healing.rebuilt = None;
        // The task holds the engine, so no further snapshot is installed before it ends.
        let engine = engine.clone();
        tokio::task::spawn_blocking(move || {
            if let Err(error) = engine
                .accept_edit()
                .and(remains::release(engine.store().dir()))
            {
                tracing::warn!(%error, "the replaced files cannot be removed; the next consistency check tries again");
            }
        });
    }
}

pub(super) const MISLED: &str =
    "the source is damaged and its rows cannot be trusted; waiting for another primary";

/// A restart would lose what is committed behind a damaged frame, and an edited file gives wrong rows without an error.
fn is_endurable(damage: &Damage) -> bool {
    !matches!(damage.kind, Kind::Frame | Kind::Edited)
}
