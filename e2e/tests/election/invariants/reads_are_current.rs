//! A member whose read lease lasts by its own clock holds the newest acknowledged write, unless its copy is damaged.

use crate::world::World;

pub fn check(world: &World) -> Result<(), String> {
    let Some(answer) = world.answers.last() else {
        return Ok(());
    };
    let row = (answer.epoch, answer.write);
    for member in world.members.iter().filter(|it| !it.is_damaged) {
        let until = member.run.as_ref().and_then(|run| run.reads_until);
        let reads = until > Some(member.clock(world.base, world.now_ms));
        if reads && member.rows.binary_search(&row).is_err() && !world.lost.contains(&row) {
            return Err(format!(
                "member {} reads its own copy, which lacks {answer:?}",
                member.id
            ));
        }
    }
    Ok(())
}
