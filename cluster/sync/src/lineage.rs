//! Whether acknowledged commits, and so the generations of mirrors, may have been lost. All of this blocks.

use tidegate_control::control::recovery::is_lossless;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::openings::openings;
use tidegate_engine::{Engine, Error, Opening, ReadView, Result};
use tidegate_front::Frontend;

/// Changes each time that a primary starts to write a database. A named one keeps it while it is merely closed.
pub(crate) fn tenure(engine: &Engine) -> Result<[u8; 16]> {
    Ok(history(engine)?.pop().ok_or(Error::Closed)?.nonce)
}

/// A text that stays the same only while no acknowledged commit can have been lost. Just the ordinary elections of a
/// cluster that waits for replicas are known to lose none; they are recorded in `default`, which `node` serves.
pub(crate) fn lineage(engine: &Engine, node: &Frontend) -> Result<String> {
    let options = engine.options();
    if options.ack + options.ack_missing == 0 {
        return tenure(engine).map(hex::encode);
    }
    let default = node.engine.get().ok_or(Error::Closed)?;
    let history = history(&default)?;
    let doubtful = history
        .iter()
        .rfind(|it| !is_lossless(&it.why))
        .or(history.first())
        .ok_or(Error::Closed)?;
    // A database that has been on another shard counts its epochs from elsewhere.
    Ok(format!(
        "{}+{}",
        hex::encode(doubtful.nonce),
        engine.epoch().wrapping_sub(default.epoch())
    ))
}

fn history(engine: &Engine) -> Result<Vec<Opening>> {
    let mut reader = engine.store().kept_reader_for(Purpose::Local)?;
    openings(&mut ReadView::begin(&mut reader, engine.store().gate())?)
}
