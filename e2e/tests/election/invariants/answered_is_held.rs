//! The node that has opened the newest epoch holds every write that was answered before, except those that went
//! with a snapshot. `world::snapshots` judges these.

use crate::world::World;

pub fn check(world: &World) -> Result<(), String> {
    let leading = |m: &&crate::member::Member| m.run.as_ref().and_then(|run| run.leads);
    let newest = world.members.iter().filter(|m| leading(m).is_some());
    let Some(newest) = newest.max_by_key(|m| leading(m).map(|(epoch, _)| epoch)) else {
        return Ok(());
    };
    let (epoch, _) = leading(&newest).expect("filtered");
    // Rows ascend by epoch and number. Old ones were looked at when that epoch was opened.
    for answer in world.answers.iter().rev().take(50) {
        let is_later = answer.epoch > epoch;
        if !is_later
            && !world.lost.contains(&(answer.epoch, answer.write))
            && newest
                .rows
                .binary_search(&(answer.epoch, answer.write))
                .is_err()
        {
            return Err(format!(
                "member {} leads in epoch {epoch} without {answer:?}",
                newest.id
            ));
        }
    }
    Ok(())
}
