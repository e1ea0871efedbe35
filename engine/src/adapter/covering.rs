//! Writes of the engine that find the disk full draw on the reserve.

use std::sync::Arc;

use turso_core as tc;

use crate::reserve::{self, Reserve};

/// Runs a write of the engine to one of its two files.
pub(super) fn covered(
    reserve: &Reserve,
    buffers: &[Arc<tc::Buffer>],
    write: impl FnMut() -> tc::Result<tc::Completion>,
) -> tc::Result<tc::Completion> {
    let bytes = buffers.iter().map(|buffer| buffer.len() as u64).sum();
    reserve.cover(bytes, is_full, write)
}

/// The same for the write-ahead log, whose error says what the client can do.
pub(super) fn covered_in_log(
    reserve: &Reserve,
    buffers: &[Arc<tc::Buffer>],
    write: impl FnMut() -> tc::Result<tc::Completion>,
) -> tc::Result<tc::Completion> {
    covered(reserve, buffers, write).map_err(|error| match is_full(&error) {
        true => tc::io_error(std::io::ErrorKind::StorageFull.into(), reserve::TOO_LARGE),
        false => error,
    })
}

fn is_full(error: &tc::LimboError) -> bool {
    matches!(
        error,
        tc::LimboError::CompletionError(tc::CompletionError::IOError(kind, _)) if reserve::is_full(*kind)
    )
}
