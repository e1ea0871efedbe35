//! Runs the loops that serve an open database, such as its writer and its replication streams (ADR 388).
//!
//! A loop is a future that may block while it works, and awaits its next piece of work. It has a thread of its own,
//! unless its [`Tenant`] has a pool. Then it takes a blocking thread of that runtime when it is woken, and gives the
//! thread back when it awaits. No thread-local state may therefore be relied on across an `await`.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};

use parking_lot::Mutex;
use tokio::runtime::Handle;

use crate::tenant::Tenant;
use crate::{memory, supervision};

type Work = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A loop that was started. It goes on if this is dropped.
pub struct Running(Mutex<mpsc::Receiver<()>>);

impl Running {
    /// Starts a loop. The thread is started only if there is no pool.
    pub fn start(
        tenant: Option<&Arc<Tenant>>,
        own: thread::Builder,
        work: Work,
    ) -> std::io::Result<Self> {
        let (end, ended) = mpsc::channel();
        let work = async move {
            work.await;
            end.send(()).ok();
        };
        match tenant.and_then(|it| it.pool()) {
            Some(pool) => Wake::wake(Arc::new(Pooled {
                pool: pool.clone(),
                wakes: AtomicUsize::new(0),
                work: Mutex::new(Some(Box::pin(work))),
            })),
            None => drop(own.spawn(move || block_on(work))?),
        }
        Ok(Self(Mutex::new(ended)))
    }

    /// Blocks until the loop has ended and has dropped what it owned. Returns false if it panicked.
    pub fn join(self) -> bool {
        self.0.into_inner().recv().is_ok()
    }
}

struct Pooled {
    pool: Handle,
    /// Counts the wakes that no finished poll has followed. The first of them takes a thread.
    wakes: AtomicUsize,
    work: Mutex<Option<Work>>,
}

impl Wake for Pooled {
    fn wake(self: Arc<Self>) {
        if self.wakes.fetch_add(1, Ordering::AcqRel) == 0 {
            let pool = self.pool.clone();
            pool.spawn_blocking(move || self.run());
        }
    }
}

impl Pooled {
    fn run(self: Arc<Self>) {
        let waker = Waker::from(self.clone());
        let mut slot = self.work.lock();
        while let Some(work) = slot.as_mut() {
            let wakes = self.wakes.load(Ordering::Acquire);
            let polled = catch_unwind(AssertUnwindSafe(|| {
                work.as_mut().poll(&mut Context::from_waker(&waker))
            }));
            memory::count_thread_out();
            supervision::set_time_slice(None);
            if !matches!(polled, Ok(Poll::Pending)) {
                *slot = None;
            } else if self.wakes.fetch_sub(wakes, Ordering::AcqRel) == wakes {
                break;
            }
        }
    }
}

struct Parked {
    thread: Thread,
    /// A blocking call of the loop may use up the thread's own token.
    is_woken: AtomicBool,
}

impl Wake for Parked {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.thread.unpark();
    }
}

/// Runs a loop on the calling thread. Unlike a runtime's `block_on`, it permits blocking calls inside.
pub fn block_on<T>(work: impl Future<Output = T>) -> T {
    let parked = Arc::new(Parked {
        thread: thread::current(),
        is_woken: AtomicBool::new(false),
    });
    let waker = Waker::from(parked.clone());
    let mut work = pin!(work);
    loop {
        if let Poll::Ready(done) = work.as_mut().poll(&mut Context::from_waker(&waker)) {
            return done;
        }
        while !parked.is_woken.swap(false, Ordering::AcqRel) {
            thread::park();
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::runtime::{Builder, Runtime};
    use tokio::sync::mpsc::unbounded_channel;

    use super::*;
    use crate::log::meta::ClusterId;

    fn pool_of(threads: usize) -> (Runtime, Arc<Tenant>) {
        let runtime = Builder::new_current_thread()
            .max_blocking_threads(threads)
            .build()
            .unwrap();
        let tenant = Tenant::new(ClusterId::from_bytes([1; 16]), "unused".into())
            .with_pool(Some(runtime.handle().clone()));
        (runtime, Arc::new(tenant))
    }

    #[test]
    fn many_loops_share_two_threads_and_miss_no_wake() {
        let (_runtime, tenant) = pool_of(2);
        let (first, mut last) = unbounded_channel::<usize>();
        let mut all = Vec::new();
        for at in 0..50 {
            let (to, next) = unbounded_channel();
            let mut from = std::mem::replace(&mut last, next);
            let work = Box::pin(async move {
                while let Some(number) = from.recv().await {
                    to.send(number + 1).unwrap();
                }
            });
            all.push(
                Running::start((at > 1).then_some(&tenant), thread::Builder::new(), work).unwrap(),
            );
        }
        for burst in 1..30 {
            (0..burst).for_each(|number| first.send(number).unwrap());
            (0..burst).for_each(|number| assert_eq!(last.blocking_recv(), Some(number + 50)));
        }
        drop(first);
        assert!(all.into_iter().all(Running::join));
    }

    #[test]
    fn a_panic_is_reported_and_leaves_no_owner_on_the_thread() {
        let (_runtime, tenant) = pool_of(1);
        let run = |work: Work| {
            Running::start(Some(&tenant), thread::Builder::new(), work)
                .unwrap()
                .join()
        };
        let results = tenant.results.clone();
        assert!(!run(Box::pin(async move {
            memory::count_thread_in(results);
            panic!("the test asks for it");
        })));
        assert!(run(Box::pin(async {})));
        assert_eq!(Arc::strong_count(&tenant.results), 1);
    }
}
