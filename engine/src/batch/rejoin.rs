//! Rejoining: a copy that holds changes nobody else has follows again, without a snapshot.
//!
//! A former primary whose last commits were cut off by a promotion differs from the others only
//! in rows that its own tail touched and in rows that were touched elsewhere since the fork. Both
//! are lists of keys, and what the rows of a list of keys are now is what any batch carries. So
//! the source makes an ordinary batch from the fork to its head, with the tail's keys added to
//! the first interval; the copy takes its own log back to the fork and applies that batch:
//!
//! ```text
//! copy     ───────── fork ──── tail             keys(tail) ─────────┐
//! source   ───────── fork ──────────────── H    keys(fork, H] ──────┴──► rows at H, final values
//! ```
//!
//! One transaction, so a crash leaves the copy with its tail or without it. What the tail held is
//! in the [quarantine](crate::snapshot::quarantine) by then.
//!
//! It needs a tail whose keys tell everything: the log reaches back to the fork, on both sides,
//! and the tail has no schema statement, because others do not have the tables of which its row
//! ids speak. Anything else is [`SnapshotRequired`](crate::Error::SnapshotRequired). The copy believes no source in this:
//! it applies nothing that leaves out a row which its own log names.

use crate::batch::apply::{self, Applied};
use crate::batch::spool::Spool;
use crate::change::{Seq, Touched};
use crate::error::Result;
use crate::log::tail;
use crate::log::view::ReadView;
use crate::options::Options;
use crate::store::high_water::HighWater;

/// The rows that this view's copy has touched after `fork`.
pub fn tail(view: &mut ReadView<'_>, fork: Seq) -> Result<Touched> {
    let head = view.head();
    view.with(|connection| tail::read(connection, fork, head))
}

/// Exchanges the tail of a closed database for what its source has: see the module's head. The
/// batch must start at `fork` and name at least the rows of [`tail`]. Nobody may have the
/// directory open.
pub fn install(options: &Options, batch: &Spool, fork: Seq) -> Result<Applied> {
    let store = options.open_store()?;
    // Before the head falls: a mark above it would say that the database was rolled back.
    let mut mark = HighWater::open(store.dir())?;
    if mark.mark() > fork {
        mark.reset(fork)?;
    }
    let mut connection = store.applying()?;
    let applied = apply::exchange_tail(&mut connection, batch, fork, options.transaction_bytes_max);
    connection.close()?;
    applied
}
