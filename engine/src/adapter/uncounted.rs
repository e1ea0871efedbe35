//! Has one statement run the actions of foreign keys, but ignore its count of violations.

use std::sync::Arc;

use turso_core as tc;

use crate::supervision;

/// The checks are switched off within so many instructions of a statement. It takes more to count a violation
/// and end.
const SWITCH_INSTRUCTIONS: u64 = 8;

/// Switches foreign keys off once a statement has begun, and on again when dropped. The engine compiles the
/// actions by the setting at the start, and heeds its count of violations by the setting at the end.
pub(super) struct OffOnceBegun {
    connection: Arc<tc::Connection>,
    /// The interval of [`supervision`], which shares the one progress handler; zero for none.
    supervised: u64,
}

impl OffOnceBegun {
    pub(super) fn new(connection: &Arc<tc::Connection>) -> Self {
        let running = Arc::downgrade(connection);
        let switch_off = move || {
            if let Some(running) = running.upgrade().filter(|c| c.foreign_keys_enabled()) {
                running.set_foreign_keys_enabled(false);
            }
            supervision::should_stop()
        };
        let supervised = connection.progress_ops();
        let interval = match supervised {
            0 => SWITCH_INSTRUCTIONS,
            interval => interval.min(SWITCH_INSTRUCTIONS),
        };
        connection.set_progress_handler(interval, Some(Box::new(switch_off)));
        Self {
            connection: connection.clone(),
            supervised,
        }
    }
}

impl Drop for OffOnceBegun {
    fn drop(&mut self) {
        let (connection, handler) = (&self.connection, Box::new(supervision::should_stop));
        connection.set_progress_handler(self.supervised, Some(handler));
        connection.set_foreign_keys_enabled(true);
    }
}
