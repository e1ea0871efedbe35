//! An open database on the primary.
//!
//! Replicas attach only once it is written. So the first write commits, makes the database active in the inventory, and
//! then waits for them like any other.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_control::roles::renewal::Renewal;
use tidegate_engine::ErrorCode;
use tidegate_engine::{Engine, Error, NextEpoch, Options, Seq};
use tidegate_front::error::WireError;
use tidegate_node::blocking::blocking;
use tidegate_node::mounted::Unavailable;
use tidegate_node::seen::IN_A_MOMENT;
use tidegate_node::tasks::Tasks;
use tidegate_replica::ids::NodeId;
use tidegate_replica::source::service::{self, NodeFacts, Peer};
use tidegate_replica::source::slots;
use tokio::sync::watch;

use super::Database;
use crate::host::files::{contains, read_mark};
use crate::local::clock::TICK;
use crate::local::demand::Purpose;
use crate::model::error::{Result, not_ready};
use crate::model::ledger::{Fault, Mark, member_of};
use crate::model::name::Id;
use crate::model::records::{Row, State};
use crate::model::term::{Leading, Term};
use crate::peers::retry::WAIT_MAX;

/// Longer than any process runs.
const FOR_GOOD: Duration = Duration::from_secs(1 << 32);

/// One opening.
struct Open {
    engine: Arc<Engine>,
    /// Positions from this one on belong to its newest epoch record.
    opened: Mark,
    /// The voters' floor has the writes of this opening up to here.
    listed: u64,
    /// The head that the ledger has.
    seq: u64,
    /// The head last moved at this time.
    moved: Instant,
    serves: bool,
}

impl Database {
    /// From opening to closing.
    pub(super) async fn lead(
        self: &Arc<Self>,
        term: &Term,
        leading: &Leading,
    ) -> Result<(), Unavailable> {
        if !self.await_row(term).await {
            return Ok(());
        }
        let Some(mut open) = self.in_turn(true, self.open_as_primary(leading)).await? else {
            self.host.ended(term).await;
            return Ok(());
        };
        let (parts, tasks) = (self.host.parts(), Tasks::new());
        let (met, mut meetings) = watch::channel(None);
        let facts = NodeFacts {
            is_proven: leading.is_proven,
            ..NodeFacts::default()
        };
        let peer = Peer {
            node: parts.node.clone(),
            boot: parts.boot,
            engine: self.mount.current(),
            facts: watch::channel(facts).1,
            followers: self.followers.clone(),
            members: self.mount.options().members.clone(),
            met,
            settings: parts.settings,
        };
        *self.server.lock() = Some((service::server(peer, tasks.stopping()), tasks.stopping()));
        self.show_replicas(&open.engine);
        self.admit(&mut open, term);
        self.acknowledge(&mut open, term, leading);
        self.mount.show(open.engine.clone());
        self.start_services(&tasks);

        let (mut head, mut register, mut stir) = (
            open.engine.head(),
            self.followers.status(),
            self.host.stir().subscribe(),
        );
        let (began, mut renews) = (Instant::now(), false);
        let (mut tidied, mut checkpoints) = (began, self.measure(&open.engine));
        let mut damages = open.engine.damages();
        damages.mark_changed();
        let mut ended = std::pin::pin!(self.host.ended(term));
        while self.admit(&mut open, term) && !self.has_failed(&open.engine) {
            let is_held = self.acknowledge(&mut open, term, leading);
            self.demand.set_open(Some(term.number), open.serves);
            renews = renews || open.serves && self.start_renewal(&open, began, &tasks);
            let is_settled = is_held && renews && !self.has_strangers_of_move();
            self.demand.lock().settled = is_settled.then_some(checkpoints);
            if self.may_close() {
                break;
            }
            tokio::select! {
                _ = head.changed() => {}
                _ = register.changed() => {}
                _ = stir.changed() => self.show_anew(),
                () = self.demand.wake.notified() => {
                    checkpoints = self.measure(&open.engine);
                    if self.demand.lock().has(Purpose::Client) {
                        self.renew_status();
                    }
                }
                Ok(()) = damages.changed() => if !self.enter_damage(&open.engine) { break },
                Ok(()) = meetings.changed() => {
                    let met = meetings.borrow().clone();
                    if met.is_some_and(|met| self.is_contradicted(&met, &open)) {
                        break;
                    }
                }
                _ = tasks.fault() => break,
                () = &mut ended => break,
            }
            if tidied.elapsed() >= TICK {
                tidied = Instant::now();
                self.drop_slots_of_move(&open, &tasks);
            }
        }
        self.show_anew();
        self.close_as_primary(open, tasks).await;
        Ok(())
    }

    /// Enters the size of its file. Returns the number of checkpoints before that.
    fn measure(&self, engine: &Engine) -> u64 {
        let (checkpoints, bytes) = (engine.checkpoints(), self.host.files().bytes(self.id));
        if self.host.bytes_of(self.id) != bytes {
            self.host.update(self.id, |entry| entry.bytes = bytes);
        }
        checkpoints
    }

    /// Returns false if it is too early: a database that closes again at once is spared the work.
    fn start_renewal(&self, open: &Open, opened: Instant, tasks: &Tasks) -> bool {
        let (host, id) = (self.host.clone(), self.id);
        let noted = host.ledger().replicas.untouched.get(&id).copied().flatten();
        if noted != Some(open.engine.schema_version()) && opened.elapsed() < TICK {
            return false;
        }
        let renewal = Renewal {
            engine: open.engine.clone(),
            sightings: host.parts().sightings.clone(),
            status: host.parts().frontend.status.clone(),
        };
        let note = move |version| {
            let untouched = &mut host.ledger().replicas.untouched;
            untouched.entry(id).and_modify(|it| *it = Some(version));
        };
        tasks.spawn("renewal", renewal.go_on(noted, note, tasks.stopping()));
        true
    }

    /// The catalog of this term says in which epoch it opens. False if the term ends first.
    async fn await_row(&self, term: &Term) -> bool {
        let mut view = self.host.watch_view();
        tokio::select! {
            _ = view.wait_for(|view| self.id == Id::CATALOG || view.term == Some(term.number)) => true,
            () = self.host.ended(term) => false,
        }
    }

    /// Returns the mark of the primary's copy with every commit so far, and opens nothing. The same mark means the same
    /// rows. The result is `None` unless the copy is sound, and has been served and left untouched in this epoch.
    pub(crate) async fn present_mark(&self) -> Option<Mark> {
        let (_, leading) = self.host.leading().ok()?;
        let closed = self.files.try_lock().ok();
        let head = match closed {
            Some(_) => {
                self.survey().await;
                None
            }
            None => Some(self.slot().get().filter(|_| self.serves())?.head()),
        };
        let ledger = self.host.ledger();
        let replicas = &ledger.replicas;
        let is_known = replicas.epoch == leading.epoch && replicas.untouched.contains_key(&self.id);
        let mark = ledger.own.get(self.id).sound_mark().filter(|_| is_known)?;
        let seq = head.map_or(mark.seq, |it| it.borrow().seq.get());
        Some(Mark { seq, ..mark })
    }

    /// Returns the same if a client could read the database here now, and no other node can have written to it.
    pub async fn readable_mark(&self) -> Option<Mark> {
        let mark = self.present_mark().await?;
        let is_served = self.host.view().refusal(self.id).is_none();
        (is_served && self.check_readable().is_ok() && self.host.leads()).then_some(mark)
    }

    /// Waits until the in-sync set holds this mark of the primary's history.
    pub(crate) async fn wait_acknowledged(&self, mark: Mark) -> Result<()> {
        let term = self.host.term();
        let leading = term
            .leading
            .ok_or_else(|| not_ready("this node is not the primary"))?;
        let held = self.host.until(|ledger| {
            let head = ledger
                .own
                .get(self.id)
                .head()
                .filter(|_| ledger.replicas.epoch == leading.epoch)?;
            let held = ledger.replicas.held(self.id, head, leading.ack)?;
            (leading.ack == 0 || head.nonce == mark.nonce && held >= mark.seq).then_some(())
        });
        let late = |_| {
            WireError::new(
                ErrorCode::NotEnoughReplicas,
                "the newest changes are not yet on every in-sync replica; try again",
            )
        };
        tokio::time::timeout(WAIT_MAX, held).await.map_err(late)
    }

    /// `None` if the node has left its role meanwhile.
    async fn open_as_primary(
        self: &Arc<Self>,
        leading: &Leading,
    ) -> Result<Option<Open>, Unavailable> {
        if leading.fence.is_closed() {
            return Ok(None);
        }
        self.survey().await;
        self.check_servable()?;
        let mark = self.host.mark(self.id);
        let (this, leading) = (self.clone(), leading.clone());
        let opened = blocking(move || this.start_engine(&leading, mark)).await;
        if opened.is_err() {
            self.survey().await;
            self.check_servable()?;
        }
        opened.map(Some).map_err(|error| Unavailable {
            code: error.code(),
            message: format!("database `{}` cannot be opened: {error}", self.label()),
        })
    }

    /// Writes an epoch record once in each epoch and process, and after something else has touched the file.
    fn start_engine(&self, leading: &Leading, mark: Option<Mark>) -> Result<Open, Error> {
        let asked = self.mount.options();
        let options = Options {
            ack: leading.ack,
            ack_missing: asked.ack.saturating_sub(leading.ack),
            ..asked.clone()
        };
        let engine = self.open_checked(options, mark)?;
        engine.obey(leading.fence.clone());
        // A statement that has waited through a change of role may arrive before the catalog is read.
        engine.wind_down(
            &format!("this database is not in service; {IN_A_MOMENT}"),
            FOR_GOOD,
        );
        self.followers.serve_in(leading.epoch);
        let row = self.host.view().rows.get(&self.id).cloned();
        let arrives_at = row
            .as_ref()
            .filter(|row| row.state == State::Incoming)
            .and_then(|row| row.travel.end);
        if let Some(end) = arrives_at
            && !contains(engine.store(), end)?
        {
            return Err(Error::Io("its files are from before its move".to_owned()));
        }
        let why = if arrives_at.is_some() {
            slots::ARRIVED
        } else {
            "opened"
        };
        let next = match epoch_of(row.as_ref(), leading) {
            Some(epoch) if mark.is_none_or(|mark| mark.epoch != epoch) => {
                Some(NextEpoch::Exactly(epoch))
            }
            Some(_) if !self.host.ledger().replicas.untouched.contains_key(&self.id) => {
                Some(NextEpoch::Same)
            }
            _ => None,
        };
        match next {
            Some(next) => {
                drop(engine.start_primary_in(self.host.parts().node.as_str(), why, next)?)
            }
            None => engine.resume_primary()?,
        }
        if let Err(error) = self.drop_former_slots(&engine) {
            tracing::debug!(%error, "the slots of former replicas stay until the next opening");
        }
        let head = engine.head().borrow().seq.get();
        let opened = match mark.filter(|it| next.is_none() && it.seq == head) {
            Some(mark) => mark,
            None => read_mark(engine.store())?.unwrap_or_default(),
        };
        let replicas = &mut self.host.ledger().replicas;
        let (_, after) = replicas.recorded.entry(self.id).or_insert((mark, opened));
        if next.is_some() && mark == Some(*after) {
            // A further record is no write either.
            *after = opened;
        }
        replicas.untouched.entry(self.id).or_default();
        Ok(Open {
            engine,
            opened,
            listed: opened.seq,
            seq: opened.seq,
            moved: Instant::now(),
            serves: false,
        })
    }

    fn drop_former_slots(&self, engine: &Engine) -> tidegate_replica::Result<()> {
        slots::load(engine, &self.followers)?;
        for node in self.strangers() {
            slots::forget(engine, &self.followers, &node)?;
        }
        Ok(())
    }

    /// Another shard's nodes keep no log after a move was cancelled.
    fn drop_slots_of_move(&self, open: &Open, tasks: &Tasks) {
        if !open.serves || self.host.view().map.own.is_none() {
            return;
        }
        for node in self.strangers() {
            let (engine, followers) = (open.engine.clone(), self.followers.clone());
            tasks.spawn_short(async {
                tokio::task::spawn_blocking(move || slots::forget(&engine, &followers, &node))
                    .await
                    .ok();
            });
        }
    }

    fn has_strangers_of_move(&self) -> bool {
        let has_shards = self.host.view().map.own.is_some();
        has_shards && !self.strangers().is_empty()
    }

    /// Those that have followed it, and are neither in this cluster nor about to take it over.
    fn strangers(&self) -> Vec<NodeId> {
        if self.host.view().leaving.contains(&self.id) {
            return Vec::new();
        }
        let parts = self.host.parts();
        let is_known = |node: &NodeId| match &parts.frontend.status.borrow().control {
            Some(control) => control
                .members
                .iter()
                .any(|member| member.node == node.as_str()),
            None => {
                parts.followers.slot(node).is_some()
                    || parts
                        .config
                        .cluster
                        .peers
                        .iter()
                        .any(|(name, _)| name == node.as_str())
            }
        };
        let nodes: Vec<NodeId> = self.followers.status().borrow().keys().cloned().collect();
        nodes.into_iter().filter(|node| !is_known(node)).collect()
    }

    /// Lets clients in once the catalog does. False when it no longer does: closing ends their sessions.
    fn admit(&self, open: &mut Open, term: &Term) -> bool {
        // Held so that a drop either sees that it serves, or keeps it from serving.
        let mut wants = self.demand.lock();
        let view = self.host.view();
        let epoch = term
            .leading
            .as_ref()
            .and_then(|it| epoch_of(view.rows.get(&self.id), it));
        if epoch.is_some_and(|epoch| epoch != open.opened.epoch) {
            return false;
        }
        let admits = self.id == Id::CATALOG
            || view.term == Some(term.number) && !view.is_new && view.admits(self.id);
        self.tenant
            .set_size_limit(view.rows.get(&self.id).and_then(|row| row.size_limit));
        if admits && !open.serves {
            open.engine.lift_fence();
            (open.serves, wants.serves) = (true, true);
            self.demand.changed.send_replace(());
        }
        admits == open.serves
    }

    /// Enters the head and the streams' positions into the ledger, and tells the engine what the whole set holds.
    /// Returns whether that is everything, and every member can take more.
    fn acknowledge(&self, open: &mut Open, term: &Term, leading: &Leading) -> bool {
        let (id, now) = (self.id, Instant::now());
        let head = Mark {
            seq: open.engine.head().borrow().seq.get(),
            ..open.opened
        };
        let mut ends_pause = false;
        let is_active = {
            let mut wants = self.demand.lock();
            if std::mem::replace(&mut open.seq, head.seq) != head.seq {
                ends_pause = now - std::mem::replace(&mut open.moved, now) > TICK / 2;
                (wants.written, wants.used) = (Some(now), now);
            }
            let is_recent = |at: Instant| {
                wants.place.is_some() && now - at < self.host.parts().config.databases.idle
            };
            wants.has(Purpose::Stream)
                || wants
                    .written
                    .is_some_and(|at| is_recent(at) || open.engine.must_stay_open())
        };
        let is_settled = {
            let view = self.host.view();
            id == Id::CATALOG || view.is_settled && view.term == Some(term.number)
        };
        let register = self.followers.status();
        let mut guard = self.host.ledger();
        let ledger = &mut *guard;
        // First: a new candidate must reach at least what is acknowledged below.
        let is_news = ledger.update(id, now, |entry| {
            (entry.mark, entry.is_active, entry.is_building) = (Some(head), is_active, !open.serves)
        });
        let (mut positions, mut is_held) = (Vec::new(), false);
        let awaits_set =
            open.engine.options().awaits_attached && ledger.replicas.awaited.all().next().is_some();
        let mut bound = awaits_set.then_some(Seq::ZERO);
        if ledger.replicas.epoch == leading.epoch {
            for (node, stream) in register
                .borrow()
                .iter()
                .filter(|(_, it)| it.is_attached() && it.applied.get() >= open.opened.seq)
            {
                let mark = Mark {
                    seq: stream.applied.get(),
                    ..head
                };
                ledger.replicas.note_stream(
                    member_of(stream.member, node.as_str()),
                    id,
                    mark,
                    &ledger.own,
                    now,
                );
            }
            if let Some(held) = ledger
                .replicas
                .held(id, head, leading.ack)
                .filter(|_| is_settled && ledger.own.get(id).head().is_some())
            {
                positions = vec![Seq::new(held); ledger.replicas.available(id, now)];
                bound = bound.map(|_| Seq::new(held));
                is_held =
                    held >= head.seq && positions.len() == ledger.replicas.awaited.members.len();
                if (1..=positions.len()).contains(&leading.ack) && open.serves && held > open.listed
                {
                    open.listed = held;
                    ledger
                        .own
                        .note_written(leading.epoch, id, (head.epoch, held));
                }
            }
        }
        drop(guard);
        open.engine.note_replicas_within(positions, bound);
        // A replica that is short of memory may have closed its copy meanwhile.
        if is_news || ends_pause && register.borrow().values().any(|it| !it.is_attached()) {
            self.host.news().raise();
        }
        self.host.progress().raise();
        is_held
    }

    /// A replica that was refused has more of this epoch than the primary, whose disk was therefore rolled back.
    fn is_contradicted(&self, met: &service::Met, open: &Open) -> bool {
        let (theirs, parts) = (&met.standing, self.host.parts());
        // A managed cluster begins an epoch at each start, and refuses replicas during every election.
        if parts.member != 0 || theirs.history.epoch().get() != open.opened.epoch {
            return false;
        }
        let why = format!(
            "{} holds changes up to position {} that this node has lost",
            met.node, theirs.seq
        );
        self.host
            .update(self.id, |entry| entry.fault = Some(Fault::Missing(why)));
        true
    }

    async fn close_as_primary(&self, Open { engine, opened, .. }: Open, tasks: Tasks) {
        engine.wind_down(&format!("the database is closing; {IN_A_MOMENT}"), FOR_GOOD);
        engine.stop_waiting();
        self.demand.lock().open_in = None;
        *self.server.lock() = None;
        tasks.stop();
        // A session that outlasts the closing keeps the file from being read for this.
        self.host
            .enter_need(self.id, Some(engine.needed_protocol()));
        let (head, mount) = (engine.head(), self.mount.clone());
        let is_awaited = self.demand.lock().has(Purpose::Client);
        if let Err(error) = self
            .in_turn(
                is_awaited,
                self.frontend
                    .releasing(blocking(move || mount.close(engine))),
            )
            .await
        {
            tracing::warn!(%error, "closing");
        }
        let seq = head.borrow().seq.get();
        self.note_closed(Some(Mark { seq, ..opened })).await;
        // Last: a move reads the mark once the database no longer serves.
        self.demand.set_open(None, false);
    }
}

/// `None` for a database that has moved away, whose history here must stay as it is.
fn epoch_of(row: Option<&Row>, leading: &Leading) -> Option<u64> {
    match row {
        Some(row) if row.state.is_elsewhere() => None,
        Some(row) => Some(row.travel.epoch(leading.epoch)),
        None => Some(leading.epoch),
    }
}
