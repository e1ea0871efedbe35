//! What the kernel says of this process and of the calling thread.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;

/// Where the kernel uses huge pages unasked, one page fault may bring a whole one.
static FAULT_BYTES_MAX: LazyLock<usize> = LazyLock::new(|| {
    let read =
        |name| std::fs::read_to_string(format!("/sys/kernel/mm/transparent_hugepage/{name}"));
    let is_always = read("enabled").is_ok_and(|modes| modes.contains("[always]"));
    let huge = read("hpage_pmd_size").ok().filter(|_| is_always);
    huge.and_then(|bytes| bytes.trim().parse().ok())
        .unwrap_or(*PAGE_BYTES)
});

/// Some sandboxes count none, though no process starts without any.
static COUNTS_FAULTS: LazyLock<bool> = LazyLock::new(|| {
    let counts = getrusage(UsageWho::RUSAGE_SELF).is_ok_and(|usage| usage.minor_page_faults() > 0);
    if !counts {
        tracing::info!(
            "this system counts no page faults: a statement is charged with all that the process grows while it runs"
        );
    }
    counts
});

static PAGE_BYTES: LazyLock<usize> = LazyLock::new(|| {
    /// The key of the page size in the auxiliary vector, which is made of pairs of words.
    const AT_PAGESZ: usize = 6;
    let vector = std::fs::read("/proc/self/auxv").unwrap_or_default();
    let words = vector.as_chunks().0.iter().copied();
    let words: Vec<usize> = words.map(usize::from_ne_bytes).collect();
    let found = words
        .as_chunks()
        .0
        .iter()
        .find(|[key, _]| *key == AT_PAGESZ);
    found.map_or(4_096, |[_, size]| *size)
});

/// The memory of the kernel that counts against the limit of this process, such as that of its sockets.
static KERNEL_BYTES: AtomicUsize = AtomicUsize::new(0);

/// What the calling thread has used since it began.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ThreadUsage {
    pub(crate) cpu: Duration,
    touched_bytes: usize,
}

impl ThreadUsage {
    pub(crate) fn now() -> Self {
        let Ok(usage) = getrusage(UsageWho::RUSAGE_THREAD) else {
            return Self::default();
        };
        let micros = (usage.user_time() + usage.system_time()).num_microseconds();
        let faults = usize::try_from(usage.minor_page_faults()).unwrap_or(0);
        Self {
            cpu: Duration::from_micros(micros.unsigned_abs()),
            touched_bytes: faults.saturating_mul(*FAULT_BYTES_MAX),
        }
    }

    /// No more memory than this has become resident because of the thread. What it has freed is not taken off.
    pub(crate) fn touched_since(&self, earlier: &Self) -> usize {
        match *COUNTS_FAULTS {
            true => self.touched_bytes.saturating_sub(earlier.touched_bytes),
            false => usize::MAX,
        }
    }
}

pub(super) fn set_kernel_bytes(bytes: usize) {
    KERNEL_BYTES.store(bytes, Relaxed);
}

/// Returns the resident memory of this process, and what the kernel last held for it. Mapped files are left out, because
/// the kernel can take them back. The part of the process is zero without `/proc`.
pub(crate) fn resident_bytes() -> usize {
    static STATM: LazyLock<Option<File>> = LazyLock::new(|| File::open("/proc/self/statm").ok());
    let pages = || {
        let mut buffer = [0; 160];
        let length = STATM.as_ref()?.read_at(&mut buffer, 0).ok()?;
        let text = str::from_utf8(&buffer[..length]).ok()?;
        let mut fields = text.split(' ').skip(1).map(str::parse::<usize>);
        let (resident, of_files) = (fields.next()?.ok()?, fields.next()?.ok()?);
        resident.checked_sub(of_files)
    };
    pages().unwrap_or(0) * *PAGE_BYTES + KERNEL_BYTES.load(Relaxed)
}
