//! Metrics of the node's memory.

use tidegate_engine::memory::{claims, pressure};

use super::out::Out;

pub(super) fn write(out: &mut Out<'_>) -> std::fmt::Result {
    let help = "Resident memory without mapped files, which counts against node.memory";
    out.gauge("memory_held_bytes", help, pressure::held_bytes() as f64)?;
    let help = "Requests refused for lack of memory before they ran";
    out.counters("memory_refusals", help, [(vec![], claims::refusals())])
}
