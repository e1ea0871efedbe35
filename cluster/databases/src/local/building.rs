//! A database that this process is building is registered here.

use super::LocalCopies;
use crate::model::error::{Result, too_many};
use crate::model::name::Id;

/// Databases that are being created at once.
const BUILDING_MAX: usize = 64;

/// While this is kept, a database that is `creating` is not taken for abandoned.
pub(crate) struct Building<'a>(&'a LocalCopies, Id);

impl LocalCopies {
    /// Returns the databases that this process is creating, or taking over from another shard.
    pub(crate) fn building(&self) -> Vec<Id> {
        self.building.lock().clone()
    }
}

impl<'a> Building<'a> {
    pub(crate) fn begin(local: &'a LocalCopies, id: Id) -> Result<Self> {
        let mut building = local.building.lock();
        if building.len() >= BUILDING_MAX {
            return Err(too_many());
        }
        building.push(id);
        Ok(Self(local, id))
    }
}

impl Drop for Building<'_> {
    fn drop(&mut self) {
        self.0.building.lock().retain(|id| *id != self.1);
    }
}
