//! These methods read and change the ledger's entries of this node's copies.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Instant;

use parking_lot::MutexGuard;
use tidegate_engine::damage;
use tidegate_engine::protocol::Protocol;

use super::Host;
use super::files::Found;
use crate::model::ledger::{Entry, Equal, Fault, Ledger, Mark, Page, absent};
use crate::model::name::Id;
use crate::model::records::State;
use crate::model::term::Term;
use crate::model::view::View;

impl Host {
    /// On the primary: waits for the in-sync set, also with `ack = 0`.
    pub(crate) async fn await_catalog_held(&self, term: &Term, position: u64) {
        let Some(leading) = &term.leading else {
            return;
        };
        let is_held = |ledger: &Ledger| {
            let held = ledger.replicas.held(
                Id::CATALOG,
                ledger.own.get(Id::CATALOG).mark?,
                leading.ack,
            )?;
            (ledger.replicas.epoch == leading.epoch && held >= position).then_some(())
        };
        self.until(is_held).await;
    }

    pub(crate) fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock()
    }

    /// Returns the copies that this process has served after another program changed them, with the time of the finding.
    pub(crate) fn edited(&self) -> MutexGuard<'_, BTreeMap<Id, i64>> {
        self.edited.lock()
    }

    /// Enters the protocol that a copy needs, if that is known.
    pub(crate) fn enter_need(&self, id: Id, needs: Option<Protocol>) {
        match needs {
            Some(needs) if needs > Protocol::FLOOR => _ = self.needs.lock().insert(id, needs),
            Some(_) => _ = self.needs.lock().remove(&id),
            None => {}
        }
    }

    /// Returns the highest protocol above the floor that a copy needs, and one such copy.
    pub(crate) fn highest_need(&self) -> Option<(Protocol, Id)> {
        let needs = self.needs.lock();
        needs.iter().map(|(id, needs)| (*needs, *id)).max()
    }

    pub(crate) fn update(&self, id: Id, change: impl FnOnce(&mut Entry)) {
        if self.ledger().update(id, Instant::now(), change) {
            self.news.raise();
        }
        self.progress.raise();
    }

    /// Looks at a closed database, and enters what it finds. A fault stays until a stream has shown that it is over. Blocks.
    pub(crate) fn survey(&self, id: Id) {
        let known = self.ledger().own.get(id).mark;
        self.enter_found(id, self.files.survey(id, known), true);
    }

    /// Enters a copy that was just compared with the primary's and put in place. This blocks.
    pub(crate) fn enter_fetched(&self, id: Id, mark: Mark, equal: Equal) {
        self.files.note(id, mark);
        self.survey(id);
        if self.sound_mark(id) == Some(mark) {
            self.ledger().checks.note(id, Some(equal));
        }
    }

    /// Does the same as [`Self::survey`], but forgets the copy's fault, its note, and how far it had come.
    pub(crate) fn survey_afresh(&self, id: Id) -> tidegate_engine::Result<()> {
        self.files.forget_mark(id)?;
        self.enter_found(id, self.files.survey(id, None), false);
        // Its next positions may have been given out before, so they need another epoch record.
        self.ledger().replicas.recorded.remove(&id);
        self.ledger().replicas.untouched.remove(&id);
        self.drop_note(id);
        self.news.raise();
        Ok(())
    }

    /// Enters the damage and the edit that an opening or a read has recorded. This blocks.
    pub(crate) fn enter_findings(&self, id: Id) {
        self.update(id, self.findings(id));
    }

    fn findings(&self, id: Id) -> impl FnOnce(&mut Entry) + use<> {
        let dir = self.files.dir(id);
        let damage = damage::recorded(&dir);
        // A replica's edit is judged by comparing its rows.
        let edit =
            damage::edited(&dir).filter(|_| self.term().leading.is_some() && self.has_replicas());
        move |entry| {
            entry.set_damage(damage.as_ref());
            if let Some(edit) = edit.filter(|_| entry.head().is_some()) {
                entry.fault = Some(Fault::Stalled(edit.detail));
            }
        }
    }

    fn enter_found(&self, id: Id, found: Found, keeps_fault: bool) {
        self.enter_need(id, found.needs);
        let add_findings = self.findings(id);
        if !found.is_untouched {
            let mut ledger = self.ledger();
            ledger.checks.note(id, None);
            ledger.replicas.untouched.remove(&id);
        }
        // Held until the entry is written, which a later state of the catalog then corrects.
        let view = self.view();
        let is_live = view.state(id) == Some(State::Live);
        let fault = found
            .fault
            .or_else(|| (is_live && found.mark.is_none()).then(absent));
        self.update(id, |entry| {
            // One that could not be read has been judged by its mark now.
            let was_unread = entry.mark.is_none() && found.mark.is_some();
            entry.fault = fault.or(entry.fault.take().filter(|_| keeps_fault && !was_unread));
            (entry.mark, entry.bytes) = (found.mark, found.bytes);
            entry.is_incoming = found.mark.is_some() && view.state(id) == Some(State::Incoming);
            add_findings(entry);
        });
    }

    /// This node may write and expire the archive of a database. Only its primary knows whether a shard has had a loss.
    pub(crate) fn has_archive(&self, id: Id) -> bool {
        let (term, view) = (self.term(), self.view());
        let is_current = match term.leading {
            _ if view.map.own.is_none() || id == Id::CATALOG => true,
            Some(_) => view.term == Some(term.number),
            None => self
                .ledger()
                .upstream
                .trusted_at
                .is_some_and(|at| at <= view.revision),
        };
        is_current && view.has_archive(id)
    }

    /// Waits until the ledger shows something.
    pub(crate) async fn until<T>(&self, find: impl Fn(&Ledger) -> Option<T>) -> T {
        let mut progress = self.progress.subscribe();
        loop {
            if let Some(found) = find(&self.ledger()) {
                return found;
            }
            progress.changed().await.ok();
        }
    }

    /// The size of all their files on this node.
    pub(crate) fn bytes(&self) -> u64 {
        self.ledger().own.iter().map(|(_, it)| it.bytes).sum()
    }

    /// The size of one's file on this node.
    pub(crate) fn bytes_of(&self, id: Id) -> u64 {
        self.ledger().own.get(id).bytes
    }

    /// Returns the mark of this node's copy, even if that has a fault.
    pub(crate) fn mark(&self, id: Id) -> Option<Mark> {
        self.ledger().own.get(id).mark
    }

    /// Returns the mark of this node's copy, unless that has a fault.
    pub(crate) fn sound_mark(&self, id: Id) -> Option<Mark> {
        self.ledger().own.get(id).sound_mark()
    }

    /// Returns the mark that the primary last reported to this replica.
    pub(crate) fn primary_mark(&self, id: Id) -> Option<Mark> {
        self.ledger().upstream.mirror.get(id).mark
    }

    pub(crate) fn has_fault(&self, id: Id) -> bool {
        self.ledger().own.get(id).fault.is_some()
    }

    /// Returns whether the inventory lists anything besides the catalog.
    pub(crate) fn has_named_copies(&self) -> bool {
        self.ledger().own.iter().any(|(id, _)| id != Id::CATALOG)
    }

    /// Returns the next entries that changed after a version.
    pub(crate) fn inventory_page(&self, after: u64) -> Page {
        self.ledger().own.page(after)
    }

    /// Waits until this node has a sound copy whose mark suffices.
    pub(crate) async fn await_mark(&self, id: Id, suffices: impl Fn(&Mark) -> bool) -> Mark {
        self.until(|ledger| ledger.own.get(id).sound_mark().filter(&suffices))
            .await
    }

    /// Calls `decide` while neither the view nor the entry can change. It must not call the host.
    pub(crate) fn with_steady_entry(&self, id: Id, decide: impl FnOnce(&View, &Entry)) {
        let (view, ledger) = (self.view(), self.ledger());
        decide(&view, ledger.own.get(id));
    }

    /// Removes the entry, the checks and the note of a copy whose files are gone.
    pub(crate) fn forget_copy(&self, id: Id) {
        self.update(id, |entry| *entry = Entry::default());
        self.enter_need(id, Some(Protocol::FLOOR));
        self.ledger().checks.forget(id);
        self.ledger().replicas.untouched.remove(&id);
        self.drop_note(id);
    }

    fn drop_note(&self, id: Id) {
        self.ledger().remove_note(id, Instant::now());
        self.erase_note(id);
    }

    /// Makes a replica's readiness depend on a database that has no row in the catalog.
    pub(crate) fn require_checks(&self, id: Id) {
        self.ledger().checks.set_live(id, true);
    }

    /// Brings the entries of these databases into line with the view, which the caller is changing.
    pub(crate) fn enter_states(&self, view: &View, ids: &[Id]) {
        let (mut ledger, now) = (self.ledger(), Instant::now());
        for &id in ids {
            let is_live = view.state(id) == Some(State::Live);
            ledger.checks.set_live(id, is_live);
            if !is_live {
                self.edited().remove(&id);
            }
            ledger.update(id, now, |entry| {
                entry.is_dropped = entry.mark.is_some()
                    && !matches!(
                        view.state(id),
                        None | Some(State::Live | State::Creating | State::Incoming)
                    );
                entry.is_incoming = entry.mark.is_some() && view.state(id) == Some(State::Incoming);
                if is_live && entry.mark.is_none() {
                    entry.fault.get_or_insert_with(absent);
                } else {
                    entry.fault.take_if(|it| !is_live && *it == absent());
                }
            });
        }
    }

    /// Enters the directories that are found at startup. This blocks.
    pub(crate) fn survey_all(&self) -> tidegate_engine::Result<()> {
        self.is_enabled
            .store(self.files.dir(Id::CATALOG).exists(), Ordering::Release);
        for id in self.files.list()? {
            self.tally.note_found(id);
            self.survey(id);
            if self.files.abstention(id).try_exists()? {
                self.ledger().abstain(id, Instant::now());
            }
        }
        Ok(())
    }
}
