//! From state to state in a copy that nobody serves: as a replica applies what it is sent.
//!
//! A replica commits each batch, because its position counts. Here only the last one does, and an archive has one for
//! each second: so they share transactions, as large as the memory for pages.

use tidegate_engine::batch::deferred::Deferred;
use tidegate_engine::checks::fingerprint::{Fingerprint, Proof};
use tidegate_engine::{Applier, Result, Seq, Spool, Store};

/// Of the write-ahead log that grows meanwhile; a longer one makes reading slow.
const LOG_BYTES_MAX: u64 = 512 << 20;

/// See the module's head.
pub struct Replay<'s> {
    store: &'s Store,
    applier: Applier,
    proof: Option<Proof>,
}

impl<'s> Replay<'s> {
    /// Begins with the state that the copy has, with up to so many bytes of pages in memory. Its triggers sleep from
    /// now on.
    pub fn begin(store: &'s Store, cache_bytes: u64) -> Result<Self> {
        Ok(Self {
            store,
            applier: Applier::open(store)?.with_room(cache_bytes),
            proof: None,
        })
    }

    /// Goes on by one batch. Gives the position that it leads to.
    pub fn apply(&mut self, batch: &mut Spool) -> Result<Seq> {
        let applied = self.applier.apply_shared(batch);
        if applied.is_err() {
            // A good batch does not fit a wrong state either, and then that is the news.
            self.finish_proof()?;
        }
        let applied = applied?;
        if self.store.log_bytes() > LOG_BYTES_MAX {
            self.settle()?;
            self.applier.connection().checkpoint_truncate()?;
        }
        Ok(applied.to)
    }

    /// Compares the state that it has reached with digests of live rows, beside the batches that follow. A difference
    /// is an error of a later call, of [`Self::end`] at the latest.
    pub fn prove(&mut self, holds: &Fingerprint) -> Result<()> {
        self.settle()?;
        let proof = self.proof.insert(Proof::begin(self.store, holds)?);
        match self.applier.deferred() {
            Some(indexes) => proof.count_in(self.store, indexes),
            None => Ok(()),
        }
    }

    /// Goes on without the indexes, which the caller builds after [`Self::end`].
    pub fn defer_indexes(&mut self) -> Result<()> {
        self.applier.defer_indexes()
    }

    /// Lets others see what was applied, and returns the indexes that were deferred.
    pub fn end(mut self) -> Result<Option<Deferred>> {
        self.settle()?;
        Ok(self.applier.deferred().map(std::mem::take))
    }

    fn settle(&mut self) -> Result<()> {
        self.applier.commit()?;
        self.finish_proof()
    }

    fn finish_proof(&mut self) -> Result<()> {
        self.proof.take().map_or(Ok(()), Proof::finish)
    }
}
