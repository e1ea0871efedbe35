//! The database file gets its blocks before a commit adds pages, so that the checkpoint needs no disk space.
//!
//! Otherwise the write-ahead log could hold pages that the file has no room for. It could then be neither emptied nor
//! reused, and not even a DELETE would fit. Blocks are allocated a step ahead, so most commits ask the file system
//! nothing.

use std::path::Path;
use std::sync::Arc;

use super::{Connection, Database};
use crate::error::{Error, Result};
use crate::reserve::{Claim, Reserve};

impl Database {
    /// The disk space that is kept for it.
    pub(crate) fn reserve(&self) -> &Arc<Reserve> {
        &self.log.reserve
    }

    /// Before COMMIT: [`Error::NoSpace`] unless the pages of the open transaction fit. `is_deletion` is asked only when
    /// they do not fit for `claim`. So many `spooled` bytes on the same disk become free before the next checkpoint.
    pub(crate) fn admit(
        &self,
        connection: &mut Connection,
        claim: Claim,
        spooled: u64,
        is_deletion: impl FnOnce(&mut Connection) -> Result<bool>,
    ) -> Result<()> {
        // No node serves this database.
        if self.reserve().bytes() == 0 {
            return Ok(());
        }
        let bytes = connection.database_bytes()?.saturating_sub(spooled);
        match self.allocate(bytes, claim) {
            Err(Error::NoSpace(_)) if is_deletion(connection)? => {
                self.allocate(bytes, Claim::Deletion)
            }
            allocated => allocated,
        }
    }

    fn allocate(&self, bytes: u64, claim: Claim) -> Result<()> {
        // The engine may have opened the file with other I/O than ours.
        let Ok(file) = self.hooks().data_file() else {
            return Ok(());
        };
        let reserve = self.reserve();
        let path = Path::new(self.log.database_path());
        let blocks = file.blocks(path, bytes)?;
        // Any page in the log may belong into a hole.
        if blocks.has_holes && claim != Claim::Deletion {
            reserve.grant(claim, self.log_bytes(), || Ok(()))?;
        }
        if bytes <= blocks.end {
            return Ok(());
        }
        let more = bytes - blocks.end + reserve.step(bytes);
        reserve.grant(claim, more, || file.allocate(path, blocks.end, more))
    }
}
