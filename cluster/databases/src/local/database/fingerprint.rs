//! The fingerprint of a database, read without an engine and without a new epoch record.

use std::sync::Arc;

use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::exits::Purpose;
use tidegate_engine::{ReadView, Result, Store, damage};
use tokio::sync::OwnedMutexGuard;

use super::Database;
use crate::host::files::mark_of;
use crate::peers::messages::Print;

impl Database {
    /// `None` if it is open, is wanted meanwhile, was edited or cannot be read. A check over a stream decides then.
    pub(crate) async fn fingerprint(self: &Arc<Self>) -> Option<Print> {
        let files = self.files.clone().try_lock_owned().ok()?;
        self.with_closed(files, read).await
    }

    /// Lends the closed store to work that leaves its mark as it is, and tells the work when to stop. The result is `None`
    /// unless the copy is sound before and after.
    pub(super) async fn with_closed<T: Send + 'static>(
        self: &Arc<Self>,
        files: OwnedMutexGuard<()>,
        work: impl FnOnce(&Store, &dyn Fn() -> bool) -> Result<T> + Send + 'static,
    ) -> Option<T> {
        let this = self.clone();
        let read = move || {
            let (_files, host, id) = (files, &this.host, this.id);
            host.survey(id);
            let Some(mark) = host.sound_mark(id) else {
                return Ok(None);
            };
            let dir = host.files().dir(id);
            let store = Store::open(&dir).inspect_err(|_| host.enter_findings(id))?;
            let stopping = host.parts().tasks.stopping();
            let outcome = work(&store, &|| {
                this.demand.lock().is_running || stopping.is_cancelled()
            });
            host.enter_findings(id);
            release(store)?;
            host.files().note(id, mark);
            let is_sound = !host.has_fault(id) && damage::edited(&dir).is_none();
            outcome.map(|it| is_sound.then_some(it))
        };
        let reading = self.runtime().spawn_blocking(read);
        reading.await.ok()?.ok()?
    }
}

/// Closing syncs three times, so a store in which nothing was written is only dropped.
fn release(store: Store) -> Result<()> {
    match store.log_bytes() {
        0 => Ok(()),
        _ => store.close(),
    }
}

pub(super) fn read(store: &Store, stop: &dyn Fn() -> bool) -> Result<Print> {
    let mut connection = store.reader_for(Purpose::Local)?;
    let mut view = ReadView::begin_long(&mut connection, store.gate())?;
    let all = Fingerprint::read(&mut view, stop)?;
    let mut digest = xxhash_rust::xxh3::Xxh3::new();
    let tables = all
        .tables
        .iter()
        .flat_map(|(_, it)| [u128::from(it.rows), it.hash]);
    for number in [all.schema, all.finals].into_iter().chain(tables) {
        digest.update(&number.to_le_bytes());
    }
    Ok(Print {
        mark: mark_of(&mut view)?,
        rows: all.rows(),
        digest: format!("{:032x}", digest.digest128()),
    })
}
