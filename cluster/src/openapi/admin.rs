//! The bodies of the admin API, of named databases and of clients.

use super::Schemas;

pub(super) fn add(schemas: &mut Schemas) {
    schemas.request::<()>();
}
