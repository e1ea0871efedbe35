//! No member is removed while an election may need its position.

use crate::world::World;

pub fn check(world: &World) -> Result<(), String> {
    let members = &world.lists[world.committed].records;
    let holders = world.latest.holders();
    let mut holders = holders.iter().flat_map(|set| &set.members);
    match holders.find(|id| !members.contains_key(id)) {
        None => Ok(()),
        Some(id) => Err(format!("member {id} was removed from {:?}", world.latest)),
    }
}
