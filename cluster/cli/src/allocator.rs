//! Settings of the allocators: jemalloc serves Rust, and glibc the C libraries. Both take their settings only before the
//! process begins, so the process begins again with them.

use std::env;
use std::os::unix::process::CommandExt;
use std::process::Command;

use tidegate_node::system_memory::Follower;
use tikv_jemalloc_ctl::{Access, AsName, arenas};

const JEMALLOC_OPTIONS: &str = "_RJEM_MALLOC_CONF";
const TUNABLES: &str = "GLIBC_TUNABLES";
/// glibc hides its own variable from a program that has capabilities.
const BEGUN_AGAIN: &str = "_TIDEGATE_BEGUN_AGAIN";

/// Large values get mappings of their own, which are returned when they are freed.
const MMAP_THRESHOLD: u64 = 4 << 20;
const TRIM_THRESHOLD: u64 = 8 << 20;
/// Nobody else can empty the cache of an idle thread, and a node may have hundreds of them.
const THREAD_CACHES: &str = "tcache_max:4096,tcache_nslots_small_max:64";

/// Has the node's memory governed by measurement. `configured` is `node.memory`.
pub fn govern_memory(configured: Option<u64>) -> std::io::Result<()> {
    let system = Follower::new(configured);
    tidegate_engine::memory::pressure::govern(return_free_pages, move || system.follow())
}

/// An arena returns its free pages when their delay becomes zero. One that was never used has no such setting.
fn return_free_pages() {
    for arena in 0..arenas::narenas::read().unwrap_or(0) {
        let key = format!("arena.{arena}.dirty_decay_ms\0");
        if let Ok(usual) = Access::<isize>::read(key.name()) {
            key.name().write(0_isize).ok();
            key.name().write(usual).ok();
        }
    }
}

/// A restore changes hundreds of megabytes of pages at random, which is a fifth faster in huge pages. The thresholds
/// keep each reading thread from retaining the pieces of the backup that it has freed.
pub fn fit_restore() {
    tune("glibc.malloc.hugetlb=1", "thp:always,narenas:2");
}

/// Bounds what stays resident after it was freed. Each arena keeps about the largest result that one of its threads has
/// made, and there are eight arenas for each CPU unless told. Short-lived threads visit all of them in turn, so memory
/// keeps rising until each has served every kind of work.
pub fn fit_into(memory: u64, cpus: u64, result_bytes_max: u64) {
    const ARENAS_PER_CPU: u64 = 2;
    let arenas = (memory / 3 / result_bytes_max.max(1))
        .min(cpus.saturating_mul(ARENAS_PER_CPU))
        .clamp(2, 256);
    tune(
        &format!("glibc.malloc.arena_max={arenas}"),
        &format!("narenas:{arenas},thp:never"),
    );
}

fn tune(glibc: &str, jemalloc: &str) {
    // Of two values the later one counts.
    let before_users = |variable, own: String, separator| match env::var(variable) {
        Ok(users) if !users.is_empty() => (variable, format!("{own}{separator}{users}")),
        _ => (variable, own),
    };
    let glibc = format!(
        "{glibc}:glibc.malloc.mmap_threshold={MMAP_THRESHOLD}:glibc.malloc.trim_threshold={TRIM_THRESHOLD}"
    );
    let jemalloc = format!("{jemalloc},oversize_threshold:{MMAP_THRESHOLD},{THREAD_CACHES}");
    begin_again_with([
        before_users(TUNABLES, glibc, ':'),
        before_users(JEMALLOC_OPTIONS, jemalloc, ','),
    ]);
}

/// Returns in the process that was begun again, or where that cannot be done.
fn begin_again_with(settings: [(&str, String); 2]) {
    let mut words = env::args_os();
    if let (None, Some(name), Ok(program)) =
        (env::var_os(BEGUN_AGAIN), words.next(), env::current_exe())
    {
        let mut again = Command::new(program);
        again.arg0(name).args(words).env(BEGUN_AGAIN, "1");
        drop(again.envs(settings).exec());
    }
}
