//! Adds what the control plane knows of its members to `/status`.

use std::sync::{Arc, OnceLock};

use tidegate_control::control::Control;
use tidegate_node::bodies::status::Status;

/// A request extension of the routes of probes and `/status`. Empty in a static cluster, and while the node starts.
#[derive(Clone, Default)]
pub(crate) struct MemberDetails(pub(crate) Arc<OnceLock<Arc<Control>>>);

impl MemberDetails {
    pub(super) fn unreached(&self) -> Option<String> {
        self.0.get()?.require_reached().err()
    }

    pub(super) fn add_to(&self, status: &mut Status) {
        if let Some(details) = self.0.get() {
            details.add_to_status(status);
        }
    }
}
