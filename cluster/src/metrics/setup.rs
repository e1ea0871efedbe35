//! Metrics of a node's settings and of its machine.

use std::collections::BTreeMap;

use tidegate_databases::Databases;

use super::out::Out;
use crate::agreement;
use crate::machine::{self, CPUS};

/// These facts do not change while the node runs.
#[derive(Debug, Clone)]
pub(super) struct Setup {
    digests: BTreeMap<&'static str, u32>,
    is_in_memory: bool,
}

impl Setup {
    pub(super) fn of(node: &Databases) -> Self {
        let config = &node.parts().config;
        Self {
            digests: agreement::digests(config),
            is_in_memory: machine::is_in_memory(&config.node.data_dir),
        }
    }

    pub(super) fn write(&self, out: &mut Out<'_>) -> std::fmt::Result {
        let help = "Digest of each setting that must agree on all nodes";
        let digests = self.digests.iter();
        let digests = digests.map(|(key, digest)| (vec![("key", *key)], f64::from(*digest)));
        out.gauges("setting_digest", help, digests)?;
        let help = "1 when the data directory is on a tmpfs or ramfs";
        out.gauge(
            "data_in_memory",
            help,
            f64::from(u8::from(self.is_in_memory)),
        )?;
        let help = "CPUs that the cgroup or the machine allows";
        out.gauge("system_cpus", help, *CPUS)
    }
}
