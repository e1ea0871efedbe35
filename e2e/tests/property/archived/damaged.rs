//! Whatever happens to a part of an archive: it is named, and nothing comes back that was not live.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tidegate_backup::folder::BASES;
use tidegate_backup::plan::{Plan, Target};
use tidegate_backup::survey::inspect;
use tidegate_engine::Seq;

use super::{World, base_file};

/// Turns of the archive whose parts are damaged.
const TURNS: usize = 100;

/// Damages each part of an archive in several ways. Says how many damages were tried.
pub fn run(seed: u64) -> Result<usize> {
    let dir = tempfile::tempdir()?;
    let mut world = World::new(seed, dir.path())?;
    // What a former primary left behind would be missed by nobody.
    world.play(TURNS, 0)?;
    world.damage_all()
}

impl World {
    /// Each part is removed, cut off, changed in one bit, exchanged with the next, and replaced by it.
    fn damage_all(&self) -> Result<usize> {
        let folder = self.folder()?;
        let links: Vec<PathBuf> = folder
            .list_segments(Seq::ZERO)
            .map_err(anyhow::Error::msg)?
            .into_iter()
            .map(|mark| folder.link_place(mark).into())
            .collect();
        let mut bases = Vec::new();
        for mark in folder.list_bases(BASES).map_err(anyhow::Error::msg)? {
            for file in std::fs::read_dir(base_file(&folder, mark).with_file_name(""))? {
                bases.push(file?.path());
            }
        }
        bases.sort();
        let unfollowed = self.unfollowed()?;
        let mut tried = 0;
        for parts in [&links, &bases] {
            for (index, path) in parts.iter().enumerate() {
                let next = &parts[(index + 1) % parts.len()];
                let older = &parts[index.saturating_sub(1)];
                let whole = std::fs::read(path)?;
                let flipped = |at: usize| {
                    let mut flipped = whole.clone();
                    flipped[at] ^= 1;
                    Some(flipped)
                };
                let half = whole[..whole.len() / 2].to_vec();
                for (what, bytes) in [
                    ("removed", None),
                    ("cut off", Some(half)),
                    ("changed in the middle", flipped(whole.len() / 2)),
                    ("changed at its end", flipped(whole.len() - 3)),
                    ("replaced by the next one", Some(std::fs::read(next)?)),
                    ("replaced by an older one", Some(std::fs::read(older)?)),
                ] {
                    match bytes {
                        // There is none before the first.
                        Some(bytes) if bytes == whole => continue,
                        Some(bytes) => std::fs::write(path, bytes)?,
                        None => std::fs::remove_file(path)?,
                    }
                    if what != "removed" || !unfollowed.contains(path) {
                        self.must_be_named(path, what)?;
                    }
                    self.must_give_out_nothing_wrong(path, what)?;
                    std::fs::write(path, &whole)?;
                    tried += 1;
                }
                tried += self.exchange(path, next)?;
            }
        }
        Ok(tried)
    }

    /// Two parts in each other's place.
    fn exchange(&self, path: &Path, other: &Path) -> Result<usize> {
        let (whole, others) = (std::fs::read(path)?, std::fs::read(other)?);
        std::fs::write(path, &others)?;
        std::fs::write(other, &whole)?;
        // Nobody can say what belongs to a base that does not say it.
        let named = [path, other].map(|path| self.must_be_named(path, "exchanged"));
        if let [Err(why), Err(_)] = named {
            return Err(why);
        }
        self.must_give_out_nothing_wrong(path, "exchanged")?;
        std::fs::write(path, whole)?;
        std::fs::write(other, others)?;
        Ok(1)
    }

    /// What was written last, and nothing speaks of yet: the nodes watch that.
    fn unfollowed(&self) -> Result<Vec<PathBuf>> {
        let folder = self.folder()?;
        let links = folder
            .list_segments(Seq::ZERO)
            .map_err(anyhow::Error::msg)?;
        let last = *links.last().context("links")?;
        let bases = folder.list_bases(BASES).map_err(anyhow::Error::msg)?;
        let later = bases.into_iter().filter(|base| base.at > last.at);
        let later = later.map(|base| base_file(&folder, base));
        Ok(later.chain([folder.link_place(last).into()]).collect())
    }

    fn must_be_named(&self, path: &Path, what: &str) -> Result<()> {
        let found = inspect(&self.folder()?, Some(&self.dir)).map_err(anyhow::Error::msg)?;
        let name = path.display().to_string();
        let is_named = found.problems.iter().any(|problem| problem.contains(&name));
        ensure!(is_named, "{name} was {what}: {:?}", found.problems);
        Ok(())
    }

    pub(super) fn must_give_out_nothing_wrong(&self, path: &Path, what: &str) -> Result<()> {
        let middle = &self.live[self.live.len() / 2];
        for target in [Target::End, Target::Second(middle.second)] {
            let Ok(plan) = Plan::to(&self.folder()?, target) else {
                continue;
            };
            let reached = plan.reached().position;
            let Ok((dump, _)) = self.restored(&plan) else {
                continue;
            };
            let live = self.live.iter().find(|live| live.position == reached);
            ensure!(
                live.is_some_and(|live| live.dump == dump),
                "{} was {what}: what came back at {reached} was never live",
                path.display()
            );
        }
        Ok(())
    }
}
