//! A client's work claims the memory that it will take, and waits while the process has no room for it (ADR 452).
//!
//! What the work has already taken counts twice, as measured and as claimed. That lowers how much runs at once, but not
//! what can run alone. Small claims have a queue of their own, so that large ones cannot starve them. A large request
//! holds its own bytes while it waits, so it is refused when small work or the node's own work needs that memory.

pub mod kept;

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};

use super::pressure::{self, Expected, ceiling};
use crate::error::{Error, Result};

/// A claim of at most this size is not counted, and so never waits.
pub const UNCLAIMED_BYTES: usize = 64 << 10;
/// A node holds at least so much after it has shed all that it can.
const IDLE_BYTES: usize = 8 << 20;
const WAIT_MAX: Duration = Duration::from_secs(10);
/// The first of a queue makes way when nothing else runs, and the process has not shrunk for this long.
const STUCK_MAX: Duration = Duration::from_secs(2);
/// It makes way for other work after this long. The memory of its predecessor has been measured as free by then.
const IN_THE_WAY_MAX: Duration = Duration::from_millis(100);
const POLL: Duration = Duration::from_millis(5);

static CLAIMED: Mutex<Amounts> = Mutex::new(Amounts { small: 0, large: 0 });
/// The part of those claims that was [forced](Claim::force).
static FORCED: AtomicUsize = AtomicUsize::new(0);
static WAITERS: AtomicUsize = AtomicUsize::new(0);
static SMALL_QUEUE: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
static LARGE_QUEUE: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
static REFUSALS: AtomicU64 = AtomicU64::new(0);

/// Memory that is counted until this is dropped.
#[derive(Debug, Default)]
pub struct Claim {
    amounts: Amounts,
    expected: Vec<Expected>,
    _forced: Option<Counted>,
}

/// An amount that stays in a counter until this is dropped.
#[derive(Debug)]
struct Counted(&'static AtomicUsize, usize);

#[derive(Debug, Default, Clone, Copy)]
struct Amounts {
    small: usize,
    large: usize,
}

impl Claim {
    /// Returns its size.
    pub fn bytes(&self) -> usize {
        self.amounts.small + self.amounts.large
    }

    /// Counts memory that will be taken whether or not it fits.
    pub(super) fn force(bytes: usize, limit: usize) -> Self {
        let mut claim = Self::enter(&mut claimed(), bytes, limit);
        claim._forced = Some(Counted::new(&FORCED, bytes));
        claim
    }

    fn enter(all: &mut Amounts, bytes: usize, limit: usize) -> Self {
        let mut claim = Self::default();
        if is_small(bytes, limit) {
            claim.amounts.small = bytes;
        } else {
            claim.amounts.large = bytes;
            claim.expected.push(Expected::new(bytes));
        }
        all.add(claim.amounts);
        claim
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        if self.bytes() > 0 {
            let mut all = claimed();
            all.small -= self.amounts.small;
            all.large -= self.amounts.large;
        }
    }
}

impl Counted {
    fn new(counter: &'static AtomicUsize, amount: usize) -> Self {
        counter.fetch_add(amount, Relaxed);
        Self(counter, amount)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.fetch_sub(self.1, Relaxed);
    }
}

impl Amounts {
    fn add(&mut self, other: Self) {
        self.small += other.small;
        self.large += other.large;
    }

    /// Decides on one more claim in a process that has these, and holds so much.
    fn admits(self, bytes: usize, held: usize, limit: usize) -> bool {
        let has_turn = match is_small(bytes, limit) {
            true => self.small + bytes <= small_max(limit) * 4,
            false => self.large == 0,
        };
        held + self.small + self.large + bytes <= limit / 4 * 3
            || has_turn && held + bytes <= ceiling(limit)
    }
}

/// Claims what some work will take beyond what the process holds now. The caller must hold no large claim meanwhile.
pub async fn claim(bytes: usize) -> Result<Claim> {
    claim_beside(0, bytes).await
}

/// Does the same for a request that holds `present` bytes already. It fails at once if both together can never fit.
pub async fn claim_beside(present: usize, bytes: usize) -> Result<Claim> {
    let count = |_: &Error| {
        REFUSALS.fetch_add(1, Relaxed);
    };
    let Some(limit) = limit_for(present, bytes).inspect_err(count)? else {
        return Ok(Claim::default());
    };
    let queue = match is_small(bytes, limit) {
        true => &SMALL_QUEUE,
        false => &LARGE_QUEUE,
    };
    if queue.try_lock().is_ok()
        && let Some(claim) = grant(bytes, limit)
    {
        return Ok(claim);
    }
    let waited = Box::pin(tokio::time::timeout(WAIT_MAX, async {
        let _waiter = Counted::new(&WAITERS, 1);
        let _first = queue.lock().await;
        wait_as_first(present, bytes, limit).await
    }));
    waited
        .await
        .unwrap_or_else(|_| Err(refusal(bytes)))
        .inspect_err(count)
}

/// Does the same without waiting.
pub fn try_claim(bytes: usize) -> Result<Claim> {
    match limit_for(0, bytes)? {
        Some(limit) => grant(bytes, limit).ok_or_else(|| refusal(bytes)),
        None => Ok(Claim::default()),
    }
}

/// Waits until so many more bytes may be buffered. Nothing stays claimed, so a slow sender holds up nobody.
pub async fn room_for(bytes: usize) -> Result<()> {
    claim(bytes).await.map(drop)
}

/// Returns how many calls of [`claim`] were refused.
pub fn refusals() -> u64 {
    REFUSALS.load(Relaxed)
}

async fn wait_as_first(present: usize, bytes: usize, limit: usize) -> Result<Claim> {
    let _expected = Expected::new(bytes);
    let (mut least, mut progress) = (usize::MAX, Instant::now());
    let mut was_harmless = progress;
    loop {
        if let Some(claim) = grant(bytes, limit) {
            return Ok(claim);
        }
        super::note_shortage();
        let held = pressure::held_bytes();
        if is_small(bytes, limit) || !others_lack_room(held, limit) {
            was_harmless = Instant::now();
        } else if was_harmless.elapsed() > IN_THE_WAY_MAX {
            return Err(refusal(bytes));
        }
        let mib = held >> 20;
        let may_be_freed = claimed().large + super::reserved_bytes() > 0;
        if mib < least || may_be_freed || is_small(bytes, limit) {
            (least, progress) = (mib, Instant::now());
        } else if progress.elapsed() > STUCK_MAX {
            // A retry would fare no better if an idle node and the request itself account for all that is held.
            let is_alone =
                WAITERS.load(Relaxed) == 1 && held <= super::NODE_BYTES + present.max(bytes / 4);
            return Err(match is_alone {
                true => too_large(
                    present + bytes,
                    (ceiling(limit) + present).saturating_sub(held),
                ),
                false => refusal(bytes),
            });
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Returns true if a forced claim, or a small one that waits, does not fit beside what the process holds.
fn others_lack_room(held: usize, limit: usize) -> bool {
    let small = usize::from(SMALL_QUEUE.try_lock().is_err()) * small_max(limit);
    let wanted = small.max(FORCED.load(Relaxed));
    wanted > 0 && held + wanted > ceiling(limit)
}

fn grant(bytes: usize, limit: usize) -> Option<Claim> {
    let held = match is_small(bytes, limit) {
        true => held_for_small(bytes),
        false => pressure::measure(bytes),
    };
    let held = held + super::unwritten_bytes();
    let mut all = claimed();
    all.admits(bytes, held, limit)
        .then(|| Claim::enter(&mut all, bytes, limit))
}

/// A measurement takes as long as a short statement, so small work relies on the last one until memory is tight.
fn held_for_small(more: usize) -> usize {
    match pressure::is_tight() {
        true => pressure::measure(more),
        false => pressure::held_bytes(),
    }
}

/// Returns `None` if the claim is not counted, and an error if it can never be granted.
fn limit_for(present: usize, bytes: usize) -> Result<Option<usize>> {
    let limit = pressure::limit().filter(|_| bytes > UNCLAIMED_BYTES);
    match limit.map(|limit| ceiling(limit).saturating_sub(IDLE_BYTES)) {
        Some(max) if present.saturating_add(bytes) > max => {
            Err(too_large(present.saturating_add(bytes), max))
        }
        _ => Ok(limit),
    }
}

fn too_large(bytes: usize, max: usize) -> Error {
    Error::TooLarge(format!(
        "the request needs about {} MiB of memory, and this node has {} MiB for one. Nothing was run: send fewer \
         rows or smaller values at once, or raise the node's memory (node.memory)",
        bytes.div_ceil(1 << 20),
        max >> 20
    ))
}

fn refusal(bytes: usize) -> Error {
    Error::Overloaded(format!(
        "the request needs about {} MiB of memory, which this node does not have free now. Nothing was run: try \
         again, send less at once, or raise the node's memory (node.memory)",
        bytes.div_ceil(1 << 20)
    ))
}

fn small_max(limit: usize) -> usize {
    (limit / 64).max(4 << 20)
}

fn is_small(bytes: usize, limit: usize) -> bool {
    bytes <= small_max(limit)
}

fn claimed() -> MutexGuard<'static, Amounts> {
    CLAIMED.lock()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn admits([small, large]: [usize; 2], mib: usize, held: usize) -> bool {
        let (small, large) = (small << 20, large << 20);
        Amounts { small, large }.admits(mib << 20, held << 20, 256 << 20)
    }

    #[test]
    fn large_claims_share_three_quarters_and_a_lone_one_gets_more() {
        assert!(admits([0, 80], 80, 32) && !admits([0, 80], 81, 32));
        assert!(admits([8, 0], 192, 32) && !admits([0, 0], 193, 32));
    }

    #[test]
    fn a_few_small_claims_pass_a_large_one_until_the_process_is_full() {
        assert!(admits([12, 190], 4, 200) && !admits([13, 190], 4, 200));
        assert!(!admits([0, 0], 4, 221));
    }
}
