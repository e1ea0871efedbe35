//! Metrics of the node's memory.

use tidegate_engine::memory::{claims, pressure};
use tidegate_node::system_memory::{kernel_bytes, limit_bytes};

use super::out::Out;

pub(super) fn write(out: &mut Out<'_>) -> std::fmt::Result {
    let help = "Memory that the cgroup or the machine allows";
    out.gauge("system_memory_bytes", help, limit_bytes() as f64)?;
    let help =
        "Memory of sockets, kernel structures and tmpfs files in the cgroup that limits the node";
    out.gauge("memory_kernel_bytes", help, kernel_bytes() as f64)?;
    let help = "Memory of the process and of the kernel that counts against node.memory";
    out.gauge("memory_held_bytes", help, pressure::held_bytes() as f64)?;
    let help = "Requests refused for lack of memory before they ran";
    out.counters("memory_refusals", help, [(vec![], claims::refusals())])
}
