//! The function that stops a REPLACE whose foreign key actions would damage an index of its own table (ADR 438).
//!
//! A row is *pending* from the moment that its update collides with another row until that update is complete. The engine
//! has then computed its new values, so nothing may delete it or change what its indexes hold.

use std::cell::RefCell;
use std::collections::BTreeMap;

use turso_core as tc;

use super::replacement::text;

/// `guard(event, cycle, rowid)` is true if the statement must stop. `cycle` is a place in `Outline::cycles`.
pub(super) const GUARD: &str = "_tidegate_cycle";

thread_local! {
    static STATE: RefCell<State> = RefCell::default();
}

#[derive(Default)]
struct State {
    /// By cycle and row id.
    pending: BTreeMap<(i64, i64), Pending>,
    stopped_by: Option<i64>,
}

#[derive(Default)]
struct Pending {
    /// The row collides in an index. After a collision of row ids alone, the engine notices that the row is gone.
    takes_key: bool,
    /// How many harmless updates of the row are running inside its own.
    nested: usize,
}

impl State {
    fn is_harmful(&mut self, event: &str, row: (i64, i64)) -> bool {
        match (event, self.pending.get_mut(&row)) {
            ("duplicated", _) | ("changes_index", Some(_)) => return true,
            ("deleted", Some(pending)) if pending.takes_key => return true,
            ("takes_key" | "takes_id", _) => {
                self.pending.entry(row).or_default().takes_key |= event == "takes_key"
            }
            ("changes", Some(pending)) => pending.nested += 1,
            ("updated", Some(pending)) if pending.nested > 0 => pending.nested -= 1,
            _ => {
                self.pending.remove(&row);
            }
        }
        false
    }
}

/// Implements [`GUARD`].
pub(super) fn guard(args: &[tc::Value]) -> tc::Value {
    let [cycle, rowid] = [1, 2].map(|at| args[at].as_int().unwrap_or_default());
    STATE.with_borrow_mut(|state| {
        if state.is_harmful(&text(&args[0]), (cycle, rowid)) {
            state.stopped_by = Some(cycle);
        }
        tc::Value::from_i64(state.stopped_by.is_some().into())
    })
}

/// Gives the cycle that has stopped a statement on this thread since the last call.
pub(super) fn take() -> Option<usize> {
    usize::try_from(STATE.take().stopped_by?).ok()
}
