//! Leftovers are directories for which the catalog has no use.

use std::sync::atomic::Ordering;

use tidegate_engine::exits::Purpose;
use tidegate_engine::log::openings::openings;
use tidegate_engine::snapshot::quarantine;
use tidegate_engine::{ReadView, Result, Store};
use tidegate_node::blocking::blocking;

use super::LocalCopies;
use crate::host::Host;
use crate::model::name::Id;
use crate::model::records::State;
use crate::model::term::Term;

/// The epoch records of a database that nobody has written take fewer positions.
const UNWRITTEN_POSITIONS_MAX: u64 = 100;

/// Returns whether a creation was abandoned in a cluster that has lost no commit, and no client has written to it. This
/// blocks.
fn was_never_used(host: &Host, id: Id) -> bool {
    let is_unwritten = || -> Result<bool> {
        let store = Store::open(&host.files().dir(id))?;
        let mut reader = store.reader_for(Purpose::Local)?;
        let mut view = ReadView::begin(&mut reader, store.gate())?;
        let Some(first) = openings(&mut view)?.first().map(|it| it.first_seq) else {
            return Ok(true);
        };
        Ok(view.head().get() < first.get() + UNWRITTEN_POSITIONS_MAX
            && !quarantine::has_writes(&mut view, first)?
            && quarantine::list(store.dir())?.is_empty())
    };
    let is_abandoned = host.view().state(id) == Some(State::Gone);
    is_abandoned
        && host.sound_mark(id).is_some()
        && !host.may_have_lost_commits()
        && is_unwritten().unwrap_or(false)
}

impl LocalCopies {
    /// Deletes what the catalog says is gone, and quarantines what it does not know. `None` if some are left.
    async fn clear_leftovers(&self, term: &Term) -> Option<()> {
        let leftovers: Vec<(Id, bool)> = {
            let (view, ledger) = (self.host.view(), self.host.ledger());
            let upstream = &ledger.upstream;
            let own = ledger
                .own
                .get(Id::CATALOG)
                .sound_mark()
                .filter(|it| it.seq == view.position && view.term == Some(term.number))?;
            let is_current = upstream.url.is_some()
                && upstream.mirror.is_complete
                && upstream.mirror.get(Id::CATALOG).sound_mark() == Some(own);
            if !view.is_settled && !is_current {
                return None;
            }
            // A replica's rows may be unacknowledged, so it waits until its primary has acted on them.
            let unlisted = ledger
                .own
                .iter()
                .filter(|(id, _)| upstream.mirror.get(*id).mark.is_none());
            unlisted
                .filter_map(|(id, _)| match view.state(id) {
                    _ if view.is_erased(id) => Some((id, true)),
                    None => Some((id, false)),
                    // With `ack = 0`, an earlier primary may have served one that its successor takes for unfinished.
                    Some(State::Gone | State::Left) => Some((
                        id,
                        view.rows[&id].created_ms.is_some() || ledger.own.get(id).mark.is_none(),
                    )),
                    Some(_) => None,
                })
                .collect()
        };
        let mut are_cleared = true;
        for (id, deletes) in leftovers {
            are_cleared &= self.clear(id, deletes).await;
        }
        are_cleared.then_some(())
    }

    async fn clear(&self, id: Id, deletes: bool) -> bool {
        let (database, host) = (self.get(id), self.host.clone());
        database.evict();
        let Ok(files) = database.file_lock().clone().try_lock_owned() else {
            return false;
        };
        let clear = move || {
            let _files = files;
            // It has come back from another shard meanwhile.
            if host.view().state(id).is_some_and(State::has_files) {
                return Ok(());
            }
            if !deletes && was_never_used(&host, id) {
                let dir = host.files().quarantine_unused(id)?;
                tracing::info!(dir = %dir.display(), "the files of an interrupted creation were set aside");
            } else if deletes {
                let has_left = host.view().state(id) == Some(State::Left);
                if has_left && !host.view().is_erased(id) {
                    host.files().rescue_quarantine(id, &host.files().dir(id))?;
                }
                host.files().delete(id)?;
            } else {
                let dir = host.files().quarantine(id)?;
                tracing::warn!(dir = %dir.display(), "a database that the catalog does not list was quarantined");
            }
            host.forget_copy(id);
            Ok(())
        };
        blocking(clear)
            .await
            .inspect_err(
                |error| tracing::warn!(%id, %error, "cannot remove a database's directory"),
            )
            .is_ok()
    }

    /// Notes that there may be directories to delete or to quarantine.
    pub(crate) fn suspect_leftovers(&self) {
        self.has_leftovers.store(true, Ordering::Release);
    }

    /// Clears leftovers if any are suspected. Those that remain stay suspected.
    pub(crate) async fn clear_suspected_leftovers(&self, term: &Term) {
        if self.has_leftovers.swap(false, Ordering::AcqRel)
            && self.clear_leftovers(term).await.is_none()
        {
            self.suspect_leftovers();
        }
    }
}
