//! Reads that are verified before the engine sees them.

use std::cell::Cell;
use std::io::ErrorKind;

use turso_core as tc;

use crate::sums::findings::{Kind, LOG_FILE};
use crate::sums::guard::Guard;

thread_local! {
    /// The engine's files on Unix complete a read before they return, on the same thread.
    static READ_BYTES: Cell<i32> = const { Cell::new(0) };
}

/// One of the two files of a database.
#[derive(Clone, Copy)]
pub(super) enum Part {
    Database,
    Log,
}

/// Reads into the buffer of `c`, and completes it only if the bytes are right. A read that fails twice is damage.
pub(super) fn read(
    guard: &Guard,
    (part, at): (Part, u64),
    c: tc::Completion,
    pread: impl Fn(tc::Completion) -> tc::Result<tc::Completion>,
) -> tc::Result<tc::Completion> {
    let attempt = || -> tc::Result<i32> {
        drop(pread(tc::Completion::new_read(
            c.as_read().buf_arc(),
            |read| {
                READ_BYTES.set(read.map_or(0, |(_, bytes)| bytes));
                None
            },
        ))?);
        let (buffer, bytes) = (c.as_read().buf().as_slice(), READ_BYTES.get());
        let read = &buffer[..bytes.unsigned_abs() as usize];
        let verified = match part {
            Part::Database => guard.verify_page(at, buffer.len(), read),
            Part::Log => guard.verify_frames(at, buffer.len(), read),
        };
        verified.map(|()| bytes).map_err(tc::LimboError::Corrupt)
    };
    let bytes = attempt().or_else(|_| {
        let _changes = guard.exclude_changes();
        attempt()
    });
    let fail = |error: &tc::LimboError| {
        report(guard, part, error);
        // While it balances a tree, the engine waits for every read that it has begun, even one that failed to start.
        c.abort();
    };
    c.complete(bytes.inspect_err(fail)?);
    Ok(c)
}

/// Turns a failed read into the error of a damaged page. Unlike a failed write, it leaves nothing in doubt.
pub(super) fn as_damage(error: tc::LimboError) -> tc::LimboError {
    match error {
        tc::LimboError::CompletionError(tc::CompletionError::IOError(_, "pread")) => {
            tc::LimboError::Corrupt(error.to_string())
        }
        other => other,
    }
}

fn report(guard: &Guard, part: Part, error: &tc::LimboError) {
    let (kind, file) = match part {
        Part::Database => (Kind::Page, crate::disk::DATABASE_FILE),
        Part::Log => (Kind::Frame, LOG_FILE),
    };
    match error {
        tc::LimboError::Corrupt(detail) => guard.report(kind, detail.clone()),
        tc::LimboError::CompletionError(tc::CompletionError::IOError(
            ErrorKind::Interrupted | ErrorKind::OutOfMemory,
            _,
        )) => {}
        _ => guard.report(Kind::Unreadable, format!("the disk fails to read {file}")),
    }
}
