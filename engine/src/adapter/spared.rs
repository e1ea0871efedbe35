//! Threads of an async runtime that wait for the disk: never all of them.
//!
//! A short read runs where it arrives, and nearly always finds its pages in memory. One that does not may wait for a disk
//! that hangs. So threads are counted while they read a file or run a lone write, and the one that the runtime cannot
//! spare hands its other tasks to a new thread first.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::runtime::{Handle, RuntimeFlavor};
use turso_core as tc;

/// Threads that are inside [`at_disk`].
static WAITING: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static SPARED: Cell<Option<usize>> = const { Cell::new(None) };
}

/// Runs `work`, each of whose reads of a file is [`at_disk`].
pub(crate) fn sparing<T>(threads: usize, work: impl FnOnce() -> T) -> T {
    SPARED.set(Some(threads));
    let done = work();
    SPARED.set(None);
    done
}

/// The same file, whose readers are counted.
pub(super) fn around(file: Arc<dyn tc::File>) -> Arc<dyn tc::File> {
    Arc::new(Counted(file))
}

fn counted<T>(read: impl FnOnce() -> T) -> T {
    match SPARED.get() {
        Some(spared) => at_disk(spared, read),
        None => read(),
    }
}

/// Runs what waits for the disk, on a thread of a runtime that can spare so many of them.
pub(crate) fn at_disk<T>(spared: usize, work: impl FnOnce() -> T) -> T {
    struct Waiting;
    impl Drop for Waiting {
        fn drop(&mut self) {
            WAITING.fetch_sub(1, Ordering::Relaxed);
        }
    }
    let (others, _waiting) = (WAITING.fetch_add(1, Ordering::Relaxed), Waiting);
    let has_threads = |runtime: Handle| runtime.runtime_flavor() == RuntimeFlavor::MultiThread;
    match others >= spared && Handle::try_current().is_ok_and(has_threads) {
        true => tokio::task::block_in_place(work),
        false => work(),
    }
}

/// Has another thread of the runtime watch the sockets, before this one waits for a sync.
///
/// The thread that has found a request is the one that was watching them, and the others sleep until there is a task to steal.
/// A thread keeps its newest task to itself, so it takes two.
pub(crate) fn hand_over_sockets(runtime: &Handle) {
    for _ in 0..2 {
        runtime.spawn(async {});
    }
}

struct Counted(Arc<dyn tc::File>);

type Begun = tc::Result<tc::Completion>;

impl tc::File for Counted {
    fn pread(&self, pos: u64, c: tc::Completion) -> Begun {
        let read = counted(|| self.0.pread(pos, c))?;
        if read.succeeded() {
            super::supervised::note_read(read.as_read().buf().as_slice());
        }
        Ok(read)
    }

    fn pwrite(&self, pos: u64, buffer: Arc<tc::Buffer>, c: tc::Completion) -> Begun {
        self.0.pwrite(pos, buffer, c)
    }

    fn pwritev(&self, pos: u64, buffers: Vec<Arc<tc::Buffer>>, c: tc::Completion) -> Begun {
        self.0.pwritev(pos, buffers, c)
    }

    fn sync(&self, c: tc::Completion, kind: tc::io::FileSyncType) -> Begun {
        self.0.sync(c, kind)
    }

    fn truncate(&self, len: u64, c: tc::Completion) -> Begun {
        self.0.truncate(len, c)
    }

    fn size(&self) -> tc::Result<u64> {
        self.0.size()
    }

    fn lock_file(&self, exclusive: bool) -> tc::Result<()> {
        self.0.lock_file(exclusive)
    }

    fn unlock_file(&self) -> tc::Result<()> {
        self.0.unlock_file()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    #[test]
    fn events_are_noticed_while_the_thread_that_found_the_last_one_waits() {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(2).enable_all().build().unwrap();
        let (tell, told) = mpsc::channel();
        let after = |ms| tokio::time::sleep(Duration::from_millis(ms));
        runtime.spawn(async move { (after(200).await, tell.send(())) });
        let waiting = runtime.spawn(async move {
            after(100).await;
            hand_over_sockets(&Handle::current());
            told.recv_timeout(Duration::from_secs(20))
        });
        assert_eq!(runtime.block_on(waiting).unwrap(), Ok(()));
    }

    #[test]
    fn a_runtime_goes_on_although_each_of_its_threads_began_a_read_that_hangs() {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(2).build().unwrap();
        let (tell, told) = mpsc::channel();
        let mut disks = Vec::new();
        for _ in 0..3 {
            let (tell, (disk, page)) = (tell.clone(), mpsc::channel::<()>());
            disks.push(disk);
            let read = move || (tell.send(()), page.recv());
            runtime.spawn(async { sparing(1, || counted(read)) });
            let begun = told.recv_timeout(Duration::from_secs(20));
            begun.expect("a thread is left to begin it");
        }
    }
}
