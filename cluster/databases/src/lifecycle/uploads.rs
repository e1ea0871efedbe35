//! Files that are on their way to the primary, to be imported.

use std::collections::HashMap;
use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::ErrorCode;
use tidegate_engine::disk::require_space;
use tidegate_front::error::WireError;

use crate::host::files::{Files, Staged};
use crate::model::error::{Result, not_ready};
use crate::model::name::Id;

const UPLOADS_MAX: usize = 16;
/// One that has not grown for so long is removed.
const IDLE_MAX: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(crate) struct Uploads(Mutex<HashMap<Id, Upload>>);

/// Removed when dropped.
pub(crate) struct Upload {
    staged: Staged,
    bytes: u64,
    grown: Instant,
}

impl Upload {
    pub fn path(&self) -> PathBuf {
        self.staged.dir().join("upload")
    }
}

impl Uploads {
    /// Blocks. After an error the upload is gone.
    pub fn append(&self, files: &Files, id: Id, offset: u64, bytes: &[u8]) -> Result<()> {
        let mut upload = match offset {
            0 if self.0.lock().len() >= UPLOADS_MAX => {
                return Err(WireError::new(
                    ErrorCode::Overloaded,
                    format!("{UPLOADS_MAX} files are being uploaded; try again"),
                ));
            }
            0 => Upload {
                staged: files.stage(Id::random()?)?,
                bytes: 0,
                grown: Instant::now(),
            },
            _ => self.take(id, offset)?,
        };
        (upload.bytes, upload.grown) = (offset + bytes.len() as u64, Instant::now());
        // The import needs as much again.
        require_space(upload.staged.dir(), upload.bytes)?;
        let file = std::fs::File::options()
            .create(true)
            .append(true)
            .open(upload.path());
        file.and_then(|mut file| file.write_all(bytes))
            .map_err(tidegate_engine::Error::from)?;
        self.0.lock().insert(id, upload);
        Ok(())
    }

    /// The upload, if it has this length.
    pub fn take(&self, id: Id, bytes: u64) -> Result<Upload> {
        let upload = self.0.lock().remove(&id);
        Ok(upload
            .filter(|it| it.bytes == bytes)
            .ok_or_else(|| not_ready("the upload was too slow, or the primary has changed"))?)
    }

    pub fn expire(&self) {
        let idle: Vec<_> = self
            .0
            .lock()
            .extract_if(|_, it| it.grown.elapsed() > IDLE_MAX)
            .collect();
        if !idle.is_empty() {
            tokio::task::spawn_blocking(move || drop(idle));
        }
    }
}
