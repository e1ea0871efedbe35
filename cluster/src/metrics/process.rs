//! The metrics that Prometheus's client libraries export for a process. One that `/proc` does not tell is left out.

use std::fs;
use std::sync::LazyLock;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use super::out::Out;

/// Linux fixes `USER_HZ` at this value on x86-64 and ARM64.
const TICKS_PER_SECOND: f64 = 100.0;
/// proc(5) gives these numbers to the fields of `stat`.
const STATE: usize = 3;
const USER_TIME: usize = 14;
const SYSTEM_TIME: usize = 15;
const START_TIME: usize = 22;

/// This is read once, because the boot time moves when the clock is set, which would look like a restart.
static STARTED: LazyLock<Option<f64>> = LazyLock::new(|| {
    Some(number(&read("/proc/stat"), "btime")? + seconds(&read("/proc/self/stat"), START_TIME)?)
});

#[derive(Debug)]
pub(super) struct Process;

impl Collector for Process {
    fn encode(&self, encoder: DescriptorEncoder) -> Result<(), std::fmt::Error> {
        let mut out = Out(encoder);
        let (stat, status) = (read("/proc/self/stat"), read("/proc/self/status"));
        if let Some((user, system)) = seconds(&stat, USER_TIME).zip(seconds(&stat, SYSTEM_TIME)) {
            out.time_counter("cpu_seconds", "User and system CPU time", user + system)?;
        }
        let bytes = |label: &str| number(&status, label).map(|kib| kib * 1024.0);
        let files_max = number(&read("/proc/self/limits"), "Max open files");
        for (name, help, value) in [
            ("resident_memory_bytes", "Resident memory", bytes("VmRSS:")),
            ("virtual_memory_bytes", "Virtual memory", bytes("VmSize:")),
            ("start_time_seconds", "Start, as a Unix time", *STARTED),
            ("threads", "Threads", number(&status, "Threads:")),
            ("open_fds", "Open file descriptors", open_files()),
            ("max_fds", "Limit of open file descriptors", files_max),
        ] {
            if let Some(value) = value {
                out.gauge(name, help, value)?;
            }
        }
        Ok(())
    }
}

fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

fn number(text: &str, label: &str) -> Option<f64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(label))?;
    rest.split_whitespace().next()?.parse().ok()
}

/// The program's name stands before the state, and may itself contain spaces and parentheses.
fn seconds(stat: &str, field: usize) -> Option<f64> {
    let (_, rest) = stat.rsplit_once(')')?;
    let ticks: f64 = rest.split_whitespace().nth(field - STATE)?.parse().ok()?;
    Some(ticks / TICKS_PER_SECOND)
}

/// Since Linux 6.2, the size of the directory is the count, which saves a listing.
fn open_files() -> Option<f64> {
    let dir = "/proc/self/fd";
    Some(match fs::metadata(dir).ok()?.len() {
        0 => fs::read_dir(dir).ok()?.count() as f64,
        count => count as f64,
    })
}
