//! The bodies of the health listener, of convergence checks and of the members.

use super::Schemas;

pub(super) fn add(schemas: &mut Schemas) {
    schemas.response::<()>();
}
