//! Lets the thread that commits act just before or after the sync that follows its commit frame.
//!
//! The engine shows a commit to other connections only when that sync has returned.

use std::cell::Cell;

thread_local! {
    static HOOK: Cell<Option<Hook>> = const { Cell::new(None) };
}

pub(crate) enum Hook {
    /// It runs when all frames are written.
    Before(Box<dyn FnOnce()>),
    /// It runs when they are durable. If it returns false, the commit is erased from the log, and fails.
    After(Box<dyn FnOnce() -> bool>),
}

/// Runs work that may commit, and tells whether that has reached its sync.
pub(crate) fn hooked<T>(hook: Hook, work: impl FnOnce() -> T) -> (T, bool) {
    HOOK.set(Some(hook));
    let done = work();
    (done, HOOK.take().is_none())
}

/// Runs that sync. Returns false if the commit has to be erased.
pub(super) fn run<E>(sync: impl FnOnce() -> Result<(), E>) -> Result<bool, E> {
    match HOOK.take() {
        Some(Hook::After(stays)) => return sync().map(|()| stays()),
        Some(Hook::Before(hook)) => hook(),
        None => {}
    }
    sync().map(|()| true)
}
