//! Memory that the databases of a node share. A named database gets at most half of a budget.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// Journals and locks of transactions.
pub(crate) static JOURNALS: Pool = Pool::new();
/// Private copies of transactions.
pub(crate) static COPIES: Pool = Pool::new();
/// Old pages that transactions may still read.
pub(crate) static MOMENTS: Pool = Pool::new();
/// Writes that wait.
pub(crate) static WRITES: Pool = Pool::new();
/// Reads that wait.
pub(crate) static READS: Pool = Pool::new();
/// Page caches of named databases.
pub(crate) static CACHES: Pool = Pool::new();
/// Their prepared, inspected and translated statements.
static PLANS: Pool = Pool::new();
/// The prepared statements of `default`.
static DEFAULT_PLANS: Pool = Pool::new();

/// Each of the two has this part of the memory.
const PLANS_DIVISOR: usize = 10;
/// Each cache of statements may hold so much, whatever the others do.
const PLAN_BYTES_ASSURED: usize = 128 << 10;
/// No page cache is made smaller than this.
const CACHE_BYTES_MIN: usize = 1 << 20;

/// What the databases of this process hold of one budget.
pub(crate) struct Pool {
    default: AtomicUsize,
    named: AtomicUsize,
}

/// What one database holds of it.
pub(crate) struct Account {
    pool: &'static Pool,
    pub(crate) is_named: bool,
    bytes: AtomicUsize,
}

/// The page cache of a connection, counted until this is dropped.
pub(crate) struct CacheShare {
    account: Arc<Account>,
    bytes: usize,
}

/// A cache of statements, counted until this is dropped. The default value counts and limits nothing.
#[derive(Default)]
pub struct PlanShare {
    /// With the budget.
    account: Option<(Arc<Account>, usize)>,
    bytes: usize,
}

impl Pool {
    const fn new() -> Self {
        Self {
            default: AtomicUsize::new(0),
            named: AtomicUsize::new(0),
        }
    }

    pub(crate) fn account(&'static self, is_named: bool) -> Account {
        Account {
            pool: self,
            is_named,
            bytes: AtomicUsize::new(0),
        }
    }
}

impl Account {
    pub(crate) fn bytes(&self) -> usize {
        self.bytes.load(Relaxed)
    }

    /// The most that it may hold now, of a budget of this size.
    pub(crate) fn allowance(&self, budget: usize) -> usize {
        let named = self.pool.named.load(Relaxed);
        if !self.is_named {
            return budget.saturating_sub(named);
        }
        let others = named.saturating_sub(self.bytes()) + self.pool.default.load(Relaxed);
        budget.saturating_sub(others).min(budget / 2)
    }

    /// False, and nothing is counted, beyond its allowance.
    pub(crate) fn try_add(&self, bytes: usize, budget: usize) -> bool {
        let allowance = self.allowance(budget);
        let add = |own: usize| Some(own + bytes).filter(|own| *own <= allowance);
        let fits = self.bytes.try_update(Relaxed, Relaxed, add).is_ok();
        if fits {
            self.total().fetch_add(bytes, Relaxed);
        }
        fits
    }

    pub(crate) fn add(&self, bytes: usize) {
        self.bytes.fetch_add(bytes, Relaxed);
        self.total().fetch_add(bytes, Relaxed);
    }

    pub(crate) fn subtract(&self, bytes: usize) {
        self.bytes.fetch_sub(bytes, Relaxed);
        self.total().fetch_sub(bytes, Relaxed);
    }

    /// For an account that is changed under a lock.
    pub(crate) fn set(&self, bytes: usize) {
        let own = self.bytes();
        if bytes > own {
            self.add(bytes - own);
        } else if bytes < own {
            self.subtract(own - bytes);
        }
    }

    fn total(&self) -> &AtomicUsize {
        if self.is_named {
            &self.pool.named
        } else {
            &self.pool.default
        }
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        self.set(0);
    }
}

impl CacheShare {
    /// Caches get smaller as the budget runs out, so that a connection never waits for one.
    pub(crate) fn take(account: &Arc<Account>, wanted: usize, budget: usize) -> Self {
        let left = account.allowance(budget).saturating_sub(account.bytes());
        let bytes = wanted.min((left / 4).max(CACHE_BYTES_MIN));
        account.add(bytes);
        Self {
            account: account.clone(),
            bytes,
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Drop for CacheShare {
    fn drop(&mut self) {
        self.account.subtract(self.bytes);
    }
}

impl PlanShare {
    /// The first of a named database.
    pub fn named() -> Self {
        Self::first(PLANS.account(true))
    }

    pub(crate) fn of_default() -> Self {
        Self::first(DEFAULT_PLANS.account(false))
    }

    fn first(account: Account) -> Self {
        let account = |limit| (Arc::new(account), limit / PLANS_DIVISOR);
        Self {
            account: crate::memory::limit().map(account),
            bytes: 0,
        }
    }

    /// An empty one of the same database.
    #[must_use]
    pub fn sibling(&self) -> Self {
        Self {
            account: self.account.clone(),
            bytes: 0,
        }
    }

    /// Whether the cache may hold so much in all.
    pub fn allows(&self, bytes: usize) -> bool {
        bytes <= PLAN_BYTES_ASSURED
            || self.account.as_ref().is_none_or(|(account, budget)| {
                account.bytes().saturating_sub(self.bytes) + bytes <= account.allowance(*budget)
            })
    }

    /// The cache holds so much now.
    pub fn set(&mut self, bytes: usize) {
        if let Some((account, _)) = &self.account {
            account.add(bytes);
            account.subtract(std::mem::replace(&mut self.bytes, bytes));
        }
    }
}

impl Drop for PlanShare {
    fn drop(&mut self) {
        self.set(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_named_database_gets_half_and_default_the_rest() {
        static POOL: Pool = Pool::new();
        let [default, a, b] = [false, true, true].map(|is_named| POOL.account(is_named));
        assert!(a.try_add(50, 100) && !a.try_add(1, 100));
        assert!(default.try_add(30, 100));
        assert_eq!((b.allowance(100), default.allowance(100)), (20, 50));
        drop(a);
        assert_eq!((b.allowance(100), default.allowance(100)), (50, 100));
    }
}
