//! The rolling update from an earlier release.

use anyhow::Result;

use super::Drill;

impl Drill {
    /// "Rolling upgrade". The first call stops half-way, so that the next episode meets both versions.
    pub(super) async fn update(&mut self) -> Result<()> {
        let mut outdated = self.site.outdated();
        let left = match outdated == self.site.everyone() {
            true => outdated.len() / 2,
            false => 0,
        };
        while outdated.len() > left {
            let node = outdated.remove(self.rng.below(outdated.len() as u64) as usize);
            let shard = usize::from(self.site.members_of(1).contains(&node));
            self.site.turn_to(shard);
            let other = self.site.with_rows().into_iter().find(|it| *it != node);
            let leads = self.site.primary().await.as_ref() == Some(&node);
            if let Some(other) = other.filter(|_| leads) {
                self.switch_over(&other).await?;
            }
            self.step(format!("{node} is updated"));
            self.site.machine(&node).options.program = None;
            self.restart(&node).await?;
            self.checker.may_lag_until(&node, self.now());
            self.wait_until_well().await?;
        }
        Ok(())
    }

    /// Call it at a calm. Once no member runs the earlier release, the checker demands all that the settings promise.
    pub(super) fn note_end_of_update(&mut self) {
        if self.site.outdated().is_empty() {
            let promise = self.site.shape.promise(false);
            self.checker.demand(promise, self.now());
        }
    }
}
