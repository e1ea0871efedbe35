//! Lets clients' requests begin in rounds, between which the runtime attends to its sockets and timers.
//!
//! Requests are parsed on the threads that also renew the lease. Hundreds of them in the runtime's queue would delay a
//! renewal until an election, so they wait in a queue of their own.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::oneshot;

/// A thread begins requests of so many bytes in one round, and at least one.
const ROUND_BYTES: usize = 64 << 10;
/// Each request counts with so many bytes more.
const REQUEST_BYTES: usize = 1 << 10;

thread_local! {
    static QUEUE: Arc<Mutex<Queue>> = Arc::default();
}

#[derive(Default)]
struct Queue {
    spent: usize,
    waiting: VecDeque<(usize, oneshot::Sender<()>)>,
}

/// Waits until a request of so many bytes may begin.
pub async fn enter(bytes: usize) {
    if let Some(turn) = QUEUE.with(|queue| join(queue, bytes + REQUEST_BYTES)) {
        turn.await.ok();
    }
}

fn join(shared: &Arc<Mutex<Queue>>, bytes: usize) -> Option<oneshot::Receiver<()>> {
    let mut queue = shared.lock();
    if queue.spent < ROUND_BYTES {
        queue.spent += bytes;
        return None;
    }
    let runtime = Handle::try_current()
        .ok()
        .filter(|it| it.runtime_flavor() == RuntimeFlavor::MultiThread)?;
    let (call, turn) = oneshot::channel();
    queue.waiting.push_back((bytes, call));
    if queue.waiting.len() == 1 {
        drop(queue);
        runtime.spawn(call_all(shared.clone()));
    }
    Some(turn)
}

/// This is a task of its own, so that a request that is not polled holds up no other.
async fn call_all(queue: Arc<Mutex<Queue>>) {
    loop {
        // Tokio resumes the task after it has polled its sockets and timers.
        tokio::task::yield_now().await;
        let mut queue = queue.lock();
        queue.spent = 0;
        while queue.spent < ROUND_BYTES
            && let Some((bytes, call)) = queue.waiting.pop_front()
        {
            queue.spent += bytes;
            call.send(()).ok();
        }
        if queue.waiting.is_empty() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixDatagram;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::task::JoinSet;

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_socket_is_read_before_the_queued_requests_have_run() {
        static BEGUN: AtomicUsize = AtomicUsize::new(0);
        let (near, far) = UnixDatagram::pair().unwrap();
        near.set_nonblocking(true).unwrap();
        let near = tokio::net::UnixDatagram::from_std(near).unwrap();
        let before = tokio::spawn(async move {
            let requests = JoinSet::from_iter((0..40).map(|_| async {
                enter(ROUND_BYTES).await;
                BEGUN.fetch_add(1, Ordering::Relaxed);
            }));
            far.send(b"lease").unwrap();
            near.readable().await.unwrap();
            let before = BEGUN.load(Ordering::Relaxed);
            requests.join_all().await;
            before
        });
        assert!(before.await.unwrap() < 5);
        assert_eq!(BEGUN.load(Ordering::Relaxed), 40);
    }
}
