//! A future that wakes itself goes on at once.
//!
//! hyper hands the body of a request to its handler through a channel, and both are one task. The runtime takes a task that
//! was woken while it ran for one that gives way, and wakes a second thread for it: a system call and a change of threads
//! for each request.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll, Wake, Waker};

/// A future that still wakes itself after so many polls does want to give way.
const POLLS_MAX: usize = 3;

const RESTS: u8 = 0;
const RUNS: u8 = 1;
const WAS_WOKEN: u8 = 2;

struct Alarm {
    state: AtomicU8,
    task: Waker,
}

/// The same future. It must stay in the task that polls it first.
pub async fn eagerly<F: Future>(mut future: Pin<&mut F>) -> F::Output {
    let alarm = Arc::new(Alarm {
        state: AtomicU8::new(RESTS),
        task: poll_fn(|context| Poll::Ready(context.waker().clone())).await,
    });
    let waker = Waker::from(alarm.clone());
    poll_fn(|_| {
        for _ in 0..POLLS_MAX {
            alarm.state.store(RUNS, Ordering::SeqCst);
            let polled = future.as_mut().poll(&mut Context::from_waker(&waker));
            if alarm.state.swap(RESTS, Ordering::SeqCst) == RUNS || polled.is_ready() {
                return polled;
            }
        }
        alarm.task.wake_by_ref();
        Poll::Pending
    })
    .await
}

impl Wake for Alarm {
    fn wake(self: Arc<Self>) {
        let note = |state| (state != RESTS).then_some(WAS_WOKEN);
        let noted = self
            .state
            .try_update(Ordering::SeqCst, Ordering::SeqCst, note);
        if noted.is_err() {
            self.task.wake_by_ref();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};
    use std::pin::pin;

    use super::*;

    struct Task(AtomicU8);

    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::SeqCst);
        }
    }

    #[test]
    fn a_task_is_woken_by_others_and_by_a_future_that_keeps_waking_itself() {
        let (wakes, kept) = (Cell::new(1), RefCell::new(None));
        let inner = pin!(poll_fn(|context| {
            if wakes.replace(wakes.get() - 1) > 0 {
                context.waker().wake_by_ref();
            }
            kept.replace(Some(context.waker().clone()));
            Poll::<()>::Pending
        }));
        let (mut outer, task) = (pin!(eagerly(inner)), Arc::new(Task(0.into())));
        let waker = Waker::from(task.clone());
        let mut poll = || {
            assert!(
                outer
                    .as_mut()
                    .poll(&mut Context::from_waker(&waker))
                    .is_pending()
            );
            (wakes.get(), task.0.load(Ordering::SeqCst))
        };
        assert_eq!(poll(), (-1, 0), "polled again, and nobody was woken");
        kept.take().unwrap().wake();
        assert_eq!(poll(), (-2, 1));
        wakes.set(100);
        assert_eq!(poll(), (97, 2));
    }
}
