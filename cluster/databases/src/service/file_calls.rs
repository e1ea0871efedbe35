//! This module answers the calls that pass files between shards.

use super::Service;
use crate::host::parcels::read_piece;
use crate::model::error::Result;
use crate::peers::messages::encode;
use crate::peers::parcels::{FileCall, Shelf};

impl Service {
    pub(super) async fn answer_files(&self, call: FileCall) -> Result<Vec<u8>> {
        match call {
            FileCall::Probe => Ok(encode(())),
            FileCall::Lend(from, at) => self.lifecycle.lend(&from, at).await.map(encode),
            FileCall::Release(id) => {
                self.lifecycle.end_loans(Some(id));
                Ok(encode(()))
            }
            FileCall::Read(shelf, name, offset) => {
                let dir = match shelf {
                    Shelf::Loan(id) => self.lifecycle.lent_dir(id)?,
                    Shelf::Quarantine(id) => self.moves.quarantine_dir(id),
                };
                read_piece(&dir, &name, offset).await.map(encode)
            }
            FileCall::Collect(id, parcel) => {
                self.moves.collect_quarantine(id, parcel).await.map(encode)
            }
        }
    }
}
