//! Metrics of embedded replicas.

use tidegate_sync::Report;

use super::out::Out;

pub(super) fn write(out: &mut Out<'_>, all: &Report) -> std::fmt::Result {
    let help = "Databases that have a mirror for embedded replicas";
    out.gauge("sync_mirrors", help, all.mirrors.len() as f64)?;
    let help = "Size of the mirrors on disk";
    out.gauge("sync_mirror_bytes", help, all.bytes() as f64)?;
    let help = "Large downloads by embedded replicas that are under way";
    out.gauge("sync_downloads", help, all.downloads as f64)?;
    let help = "Mirrors that were built; after each, its clients download the whole database";
    out.counters("sync_builds", help, [(vec![], all.builds)])?;
    let help = "Mirrors that differed from their databases, and were replaced";
    out.counters("sync_differences", help, [(vec![], all.differences)])?;
    let help = "Bytes of pages sent to embedded replicas";
    out.counters("sync_sent_bytes", help, [(vec![], all.sent_bytes)])
}
