//! Settings of glibc's allocator. It takes them only before the process begins, so the process begins again with them.

use std::env;
use std::os::unix::process::CommandExt;
use std::process::Command;

const TUNABLES: &str = "GLIBC_TUNABLES";
/// glibc hides its own variable from a program that has capabilities.
const BEGUN_AGAIN: &str = "_TIDEGATE_BEGUN_AGAIN";

/// Large values get mappings of their own, which are returned when they are freed.
const MMAP_THRESHOLD: u64 = 4 << 20;
const TRIM_THRESHOLD: u64 = 8 << 20;

/// A restore changes hundreds of megabytes of pages at random, which is a fifth faster in huge pages. The thresholds
/// keep each reading thread from retaining the pieces of the backup that it has freed.
pub fn fit_restore() {
    tune("glibc.malloc.hugetlb=1");
}

/// Bounds what stays resident after it was freed. Each arena keeps about the largest result that one of its threads has
/// made, and there are eight arenas for each CPU unless told. Short-lived threads visit all of them in turn, so memory
/// keeps rising until each has served every kind of work.
pub fn fit_into(memory: u64, cpus: u64, result_bytes_max: u64) {
    const ARENAS_PER_CPU: u64 = 2;
    let arenas = (memory / 3 / result_bytes_max.max(1))
        .min(cpus.saturating_mul(ARENAS_PER_CPU))
        .clamp(2, 256);
    tune(&format!("glibc.malloc.arena_max={arenas}"));
}

fn tune(setting: &str) {
    let mut tunables = format!(
        "{setting}:glibc.malloc.mmap_threshold={MMAP_THRESHOLD}:glibc.malloc.trim_threshold={TRIM_THRESHOLD}"
    );
    // Of two values the later one counts.
    if let Ok(users) = env::var(TUNABLES) {
        tunables = format!("{tunables}:{users}");
    }
    begin_again_with(&tunables);
}

/// Returns in the process that was begun again, or where that cannot be done.
fn begin_again_with(tunables: &str) {
    let mut words = env::args_os();
    if let (None, Some(name), Ok(program)) =
        (env::var_os(BEGUN_AGAIN), words.next(), env::current_exe())
    {
        let mut again = Command::new(program);
        again.arg0(name).args(words).env(BEGUN_AGAIN, "1");
        drop(again.env(TUNABLES, tunables).exec());
    }
}
