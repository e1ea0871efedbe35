//! A replica fetches the small closed databases that it has never had as files, many at a time.
//!
//! Each is checked, compared and synced in a staged directory, which a crash discards. The directories are then renamed,
//! their parent is synced once, and only then does the inventory show them. No existing copy is ever replaced here.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};
use tidegate_engine::{Result, keys_fingerprint};
use tidegate_node::blocking::blocking;

use super::Replication;
use crate::host::files::Staged;
use crate::local::database::Database;
use crate::model::ledger::{Equal, Fault, Ledger, Mark};
use crate::model::name::Id;
use crate::peers::messages::{PARCEL_BYTES_MAX, Parcel, Question};

/// So many databases are put in place together, and the others wait for the next batch.
pub(super) const BATCH_MAX: usize = 32;
/// So many databases of a batch are in memory at once.
const TOGETHER_MAX: usize = 3;
/// A busy primary gets so long to pack a database, because the stream that follows a failure costs it more.
const FETCH_MAX: Duration = Duration::from_secs(15);

struct Fetched {
    database: Arc<Database>,
    staged: Staged,
    mark: Mark,
    /// This is the term of the primary that sent it.
    term: u64,
    equal: Equal,
}

impl Replication {
    pub(super) fn is_fetchable(&self, ledger: &Ledger, id: Id) -> bool {
        let (own, theirs) = (ledger.own.get(id), ledger.upstream.mirror.get(id));
        self.has_bulletin.load(Ordering::Acquire)
            && id != Id::CATALOG
            && own.mark.is_none()
            && own.bytes == 0
            && own.fault.as_ref().is_none_or(Fault::is_absence)
            && ledger.upstream.offers(id)
            && !theirs.is_active
            // Without an epoch record it is being created, and is about to be active.
            && theirs.mark.is_some_and(|it| it.epoch > 0)
            && theirs.bytes <= PARCEL_BYTES_MAX
            && !self.unfetched.lock().contains(&id)
    }

    /// Fetches one batch. A database that does not arrive is left to a stream, which also reports what is wrong.
    pub(super) async fn fetch_all(self: &Arc<Self>, mut ids: Vec<Id>) {
        let fetches = stream::iter(ids.clone()).map(|id| self.fetch(id));
        let all: Vec<Option<Fetched>> = fetches.buffer_unordered(TOGETHER_MAX).collect().await;
        let this = self.clone();
        if let Err(error) = blocking(move || this.install_fetched(all.into_iter().flatten())).await
        {
            tracing::warn!(%error, "copied databases cannot be put in place");
        }
        ids.retain(|id| self.host.mark(*id).is_none());
        self.unfetched.lock().extend(ids);
    }

    async fn fetch(&self, id: Id) -> Option<Fetched> {
        let (url, term) = {
            let ledger = self.host.ledger();
            (ledger.upstream.url.clone()?, ledger.upstream.term)
        };
        let began = Instant::now();
        let asked = self.host.peers().ask::<Option<Parcel>>(
            &url,
            Question::File(id, keys_fingerprint()),
            FETCH_MAX,
        );
        let answer = asked.await.inspect_err(|error| {
            tracing::info!(%id, "a database did not arrive as a file: {}", error.message);
        });
        let parcel = answer.ok()??;
        let database = self.local.get(id);
        let unpacked = database.unpack(parcel).await;
        let (staged, print) = unpacked
            .inspect_err(
                |error| tracing::warn!(%id, %error, "a database cannot be copied as a file"),
            )
            .ok()?;
        let mark = print.mark?;
        Some(Fetched {
            database,
            staged,
            mark,
            term,
            equal: Equal {
                began,
                rows: print.rows,
                basis: mark.nonce,
            },
        })
    }

    /// Installs those that are still missing here, and unchanged on the same primary. This blocks.
    fn install_fetched(&self, all: impl Iterator<Item = Fetched>) -> Result<()> {
        let (files, mut staged, mut locked) = (self.host.files(), Vec::new(), Vec::new());
        for it in all {
            let Ok(guard) = it.database.file_lock().clone().try_lock_owned() else {
                continue;
            };
            if self.is_still_wanted(&it) && !files.dir(it.database.id).try_exists()? {
                staged.push(it.staged);
                locked.push((guard, it.database, it.mark, it.equal));
            }
        }
        if staged.is_empty() {
            return Ok(());
        }
        files.install_all(&staged)?;
        for (_guard, database, mark, equal) in locked {
            let id = database.id;
            self.host.enter_fetched(id, mark, equal);
            if self.host.primary_mark(id).is_none() {
                self.local.suspect_leftovers();
            }
        }
        self.host.progress().raise();
        tracing::info!(
            count = staged.len(),
            "closed databases were copied as files"
        );
        Ok(())
    }

    fn is_still_wanted(&self, fetched: &Fetched) -> bool {
        let (ledger, id) = (self.host.ledger(), fetched.database.id);
        let is_wanted = self.is_fetchable(&ledger, id)
            && ledger.upstream.term == fetched.term
            && ledger.upstream.mirror.get(id).mark == Some(fetched.mark);
        let epoch = ledger.upstream.epoch;
        drop(ledger);
        is_wanted && self.check_source(epoch).is_ok()
    }
}
