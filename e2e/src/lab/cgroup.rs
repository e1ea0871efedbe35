//! A real cgroup of version 1 or 2, which limits the processes of one machine as a container does.

use std::fs::{self, Permissions};
use std::hash::{BuildHasher, RandomState};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

const MOUNT: &str = "/sys/fs/cgroup";

/// It has no swap. Cgroups outlast a lab's namespaces, so drop it after its processes have ended.
pub(crate) struct Cgroup {
    memory: PathBuf,
    /// In version 2, this is the same directory.
    cpu: PathBuf,
}

impl Cgroup {
    pub(crate) fn new(memory_mib: u64, cpu_percent: u64) -> Result<Self> {
        // Process ids repeat in each lab.
        let name = format!("tidegate-{:x}", RandomState::new().hash_one(0_u8));
        let cgroup = Self {
            memory: parent("memory")?.join(&name),
            cpu: parent("cpu")?.join(&name),
        };
        fs::create_dir_all(&cgroup.memory)?;
        fs::create_dir_all(&cgroup.cpu)?;
        // An ordinary directory would take any limit, but lacks this count.
        cgroup.oom_kills()?;
        let limit = cgroup.memory_file("memory.limit_in_bytes", "memory.max");
        fs::write(limit, (memory_mib << 20).to_string())?;
        let swap = cgroup.memory_file("memory.swappiness", "memory.swap.max");
        if swap.exists() {
            fs::write(swap, "0")?;
        }
        cgroup.limit_cpu(cpu_percent)?;
        Ok(cgroup)
    }

    /// Sets the quota, in percent of one core. The kernel's period is 100 ms.
    pub(crate) fn limit_cpu(&self, percent: u64) -> Result<()> {
        let file = match self.cpu == self.memory {
            true => "cpu.max",
            false => "cpu.cfs_quota_us",
        };
        fs::write(self.cpu.join(file), (percent * 1_000).to_string()).context(file)
    }

    /// Writes a script that joins the cgroup and then becomes the program, which reads its limits only once.
    pub(crate) fn write_launcher(&self, script: &Path, program: &Path) -> Result<()> {
        let (memory, cpu, program) = (self.memory.display(), self.cpu.display(), program.display());
        let text = format!(
            "#!/bin/sh -e\necho 0 >'{memory}/cgroup.procs'\necho 0 >'{cpu}/cgroup.procs'\nexec '{program}' \"$@\"\n"
        );
        fs::write(script, text)?;
        Ok(fs::set_permissions(script, Permissions::from_mode(0o700))?)
    }

    pub(crate) fn oom_kills(&self) -> Result<u64> {
        let text = fs::read_to_string(self.memory_file("memory.oom_control", "memory.events"))?;
        let count = text.lines().find_map(|line| line.strip_prefix("oom_kill "));
        Ok(count.context("the kernel counts no kills")?.parse()?)
    }

    fn memory_file(&self, v1: &str, v2: &str) -> PathBuf {
        self.memory
            .join(if self.cpu == self.memory { v2 } else { v1 })
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        fs::remove_dir(&self.memory).ok();
        fs::remove_dir(&self.cpu).ok();
    }
}

/// In version 2, only the root has both processes and limited children, so a variable can name another parent.
fn parent(controller: &str) -> Result<PathBuf> {
    let lines = fs::read_to_string("/proc/self/cgroup")?;
    let own = |wanted: &str| {
        lines.lines().find_map(|line| {
            let (names, path) = line.split_once(':')?.1.split_once(":/")?;
            let is_wanted = names.split(',').any(|name| name == wanted);
            is_wanted.then(|| Path::new(MOUNT).join(wanted).join(path))
        })
    };
    let given = std::env::var_os("TIDEGATE_TEST_CGROUP").map(PathBuf::from);
    let found = own(controller).or(given).or_else(|| own(""));
    found.context("this process has no cgroup")
}
