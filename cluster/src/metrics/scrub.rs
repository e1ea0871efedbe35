//! Metrics of damage and of the scrub.

use super::out::Out;
use crate::scrub::Figures;

pub(super) fn write(out: &mut Out<'_>, figures: &Figures) -> std::fmt::Result {
    let help = "Databases whose copy on this node is damaged";
    out.gauge("damaged", help, figures.damaged as f64)?;
    let help = "Times that this node has found a copy damaged";
    let found = tidegate_engine::damage::times_found();
    out.counters("damage_found", help, [(vec![], found)])?;
    let help = "Longest time for which a database on this node has not been scrubbed";
    out.gauge("scrub_age_seconds", help, figures.age_seconds)
}
