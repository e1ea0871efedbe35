//! Adds what the control plane knows of its members to `/status`.

use std::sync::{Arc, OnceLock};

use serde_json::Value;
use tidegate_control::control::Control;

/// A request extension of the routes of probes and `/status`. Empty in a static cluster, and while the node starts.
#[derive(Clone, Default)]
pub(crate) struct MemberDetails(pub(crate) Arc<OnceLock<Arc<Control>>>);

impl MemberDetails {
    pub(super) fn unreached(&self) -> Option<String> {
        self.0.get()?.require_reached().err()
    }

    pub(super) fn add_to(&self, control: &mut Value) {
        if let Some(details) = self.0.get() {
            details.add_to_status(control);
        }
    }
}
