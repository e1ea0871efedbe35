//! The latest erasures hold for a restore to any time.

use tidegate_backup::Error;

use super::{Archived, Catalogs, listed, past};
use crate::model::name::Name;
use crate::model::records::Row;

impl Catalogs {
    /// Leaves the rows that no cluster has erased. A former cluster's catalog lacks the erasures of its successors.
    pub fn retain_unerased(&self, rows: &mut Vec<&Row>) -> Result<(), Error> {
        for archived in self.all.values() {
            if !rows.is_empty() {
                archived.omit_erased(rows, &mut Vec::new())?;
            }
        }
        Ok(())
    }
}

impl Archived {
    pub(super) fn omit_erased(
        &self,
        rows: &mut Vec<&Row>,
        told: &mut Vec<String>,
    ) -> Result<(), Error> {
        let view = past::view(&self.catalog, u64::MAX)?;
        let erased = rows.iter().filter(|row| view.is_erased(row.id));
        let names: Vec<&Name> = erased.map(|row| &row.name).collect();
        told.extend(
            listed(&names).map(|list| format!("erased, and therefore not restored: {list}")),
        );
        rows.retain(|row| !view.is_erased(row.id));
        Ok(())
    }
}
