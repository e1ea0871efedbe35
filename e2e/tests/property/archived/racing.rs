//! Two nodes begin one archive at the same moment, and each continues its own base for a while.

use anyhow::{Context, Result, ensure};
use tidegate_backup::archive::Archive;
use tidegate_backup::plan::{Plan, Target};

use super::{World, dump, read_next};

/// After each log segment of either node, the newest state that was archived comes back.
pub fn run(seed: u64) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut world = World::new(seed, dir.path())?;
    let mut archives = [world.new_archive()?, world.new_archive()?];
    // Both find the archive empty. The second has read a later state, and its upload is slow.
    for archive in &mut archives {
        world.advance()?;
        read_next(archive, &world.writer, world.now())?;
    }
    for archive in &mut archives {
        archive.write(world.now()).map_err(anyhow::Error::msg)?;
        read_next(archive, &world.writer, world.now())?;
    }
    let mut archived = Vec::new();
    for turn in [0, 1, 0, 0, 1, 0] {
        world.archive_with(&mut archives[turn])?;
        let end = world.writer.applier.position().get();
        archived.push((end, dump(&world.writer.store)?));
        let folder = world.folder()?;
        let newest = Plan::to(&folder, Target::End)?;
        ensure!(newest.reached().position == end, "{:?}", newest.reached());
        for (position, rows) in &archived {
            let plan = Plan::to(&folder, Target::Position(*position))?;
            ensure!(
                world.restored(&plan)?.0 == *rows,
                "other rows at {position}"
            );
        }
    }
    Ok(())
}

impl World {
    /// Commits something, long enough after the last time that a log segment is due.
    fn advance(&mut self) -> Result<()> {
        let before = self.writer.applier.position();
        self.clock_ms += 11_000;
        self.writer.limits.committed_ms = self.clock_ms;
        while self.writer.applier.position() == before {
            self.write()?;
            let primary = self.primary.as_ref().context("it serves")?;
            self.writer.follow(primary.store())?;
        }
        Ok(())
    }

    fn archive_with(&mut self, archive: &mut Archive) -> Result<()> {
        self.advance()?;
        read_next(archive, &self.writer, self.now())?;
        archive.write(self.now()).map_err(anyhow::Error::msg)?;
        super::wait_made(archive);
        Ok(())
    }
}
