//! What must hold after every turn. One invariant a file; each gives the first thing that it found,
//! as a sentence.

mod answered_is_held;
mod holders_are_members;
mod one_primary_an_epoch;
mod one_speaks;
mod reads_are_current;

use crate::world::World;

pub fn check(world: &World) -> Result<(), String> {
    one_speaks::check(world)?;
    one_primary_an_epoch::check(world)?;
    holders_are_members::check(world)?;
    reads_are_current::check(world)?;
    answered_is_held::check(world)
}
