//! The primary keeps the checked and detached files of the last small forks. While an original's mark stays, its next
//! fork is a copy of that image, for which no engine is opened (ADR 463).

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use tidegate_engine::Result;
use tidegate_engine::disk::{DATABASE_FILE, require_space};
use tidegate_engine::snapshot::restored::JUMP;

use crate::host::files::write_closed;
use crate::model::ledger::Mark;
use crate::model::name::Id;

const IMAGES_MAX: usize = 4;
const BYTES_MAX: u64 = 2 << 20;

/// The one that was used last comes first.
#[derive(Default)]
pub(super) struct Images(Mutex<VecDeque<Arc<Image>>>);

pub(super) struct Image {
    original: Id,
    /// The original was at this mark.
    at: Mark,
    bytes: Vec<u8>,
}

impl Images {
    pub fn find(&self, original: Id, at: Mark) -> Option<Arc<Image>> {
        let mut all = self.0.lock();
        let place = all.iter().position(|it| it.original == original)?;
        let image = all.remove(place).filter(|it| it.at == at)?;
        all.push_front(image.clone());
        Some(image)
    }

    /// Keeps the closed fork in `dir`, if that is small. This blocks.
    pub fn keep(&self, original: Id, at: Mark, dir: &Path) -> Result<()> {
        let path = dir.join(DATABASE_FILE);
        if path.metadata()?.len() > BYTES_MAX {
            return Ok(());
        }
        let bytes = std::fs::read(path)?;
        let mut all = self.0.lock();
        all.retain(|it| it.original != original);
        all.truncate(IMAGES_MAX - 1);
        all.push_front(Arc::new(Image {
            original,
            at,
            bytes,
        }));
        Ok(())
    }

    /// Frees the images of all other originals.
    pub fn retain(&self, is_live: impl Fn(Id) -> bool) {
        self.0.lock().retain(|it| is_live(it.original));
    }
}

impl Image {
    /// Leaves a fork in an empty directory, and returns its mark. This blocks.
    pub fn write(&self, dir: &Path) -> Result<Mark> {
        require_space(dir, self.bytes.len() as u64)?;
        write_closed(dir, &self.bytes)?;
        Ok(Mark {
            seq: self.at.seq + JUMP,
            ..Mark::default()
        })
    }
}
