//! Asks the node before a function builds something that is many times larger than its argument.
//!
//! The engine measures a statement only between two calls, so one call could take all memory.

use std::cell::Cell;
use std::sync::OnceLock;

use crate::errors;

/// Less than this is taken without asking.
const UNASKED_BYTES: usize = 1 << 20;
/// Nothing is built from a text that takes more than so many times its bytes.
const GROWTH_MAX: usize = 256;

pub(crate) const REFUSAL: &str = "Out of memory; this document or text needs more memory to be read than the node has free \
                                  (node.memory): store smaller values, or aggregate fewer rows";

static GUARD: OnceLock<fn(usize) -> bool> = OnceLock::new();

thread_local! {
    static WAS_REFUSED: Cell<bool> = const { Cell::new(false) };
}

/// Sets what decides whether this thread may take so many more bytes.
pub fn set_guard(may_take: fn(usize) -> bool) {
    GUARD.get_or_init(|| may_take);
}

/// Returns false if what is built from a text would not fit. The call around it then [fails](checked), whatever it makes of that.
pub(crate) fn may_expand(text: &str, bytes: impl FnOnce() -> usize) -> bool {
    let guard = GUARD
        .get()
        .filter(|_| text.len() > UNASKED_BYTES / GROWTH_MAX);
    let fits = guard.is_none_or(|may_take| {
        let bytes = bytes();
        bytes < UNASKED_BYTES || may_take(bytes)
    });
    WAS_REFUSED.set(WAS_REFUSED.get() || !fits);
    fits
}

/// Returns true once for a refusal on this thread.
pub(crate) fn take_refusal() -> bool {
    WAS_REFUSED.take()
}

/// Runs a function, which fails if it was refused memory.
pub(crate) fn checked<T>(run: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    take_refusal();
    let outcome = run();
    match take_refusal() {
        true => Err(errors::OUT_OF_RESOURCES.text(REFUSAL)),
        false => outcome,
    }
}
