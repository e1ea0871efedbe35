//! Work on many archives runs on several threads, because most of it is waiting for the destination.

use parking_lot::Mutex;
use tidegate_backup::Error;
use tidegate_engine::STACK_BYTES;

/// So many items are worked on at once, and the others wait.
const THREADS_MAX: usize = 16;

/// Returns the results in the order of the items, or the error of the earliest. No item is begun after a failure.
pub(super) fn map<I: Sync, T: Send>(
    items: &[I],
    work: impl Fn(&I) -> Result<T, Error> + Sync,
) -> Result<Vec<T>, Error> {
    let (queue, done) = (Mutex::new(0..items.len()), Mutex::new(Vec::new()));
    let run = || {
        for index in std::iter::from_fn(|| queue.lock().next()) {
            let outcome = work(&items[index]);
            if outcome.is_err() {
                *queue.lock() = 0..0;
            }
            done.lock().push((index, outcome));
        }
    };
    std::thread::scope(|scope| {
        (0..items.len().min(THREADS_MAX)).try_for_each(|_| {
            let builder = std::thread::Builder::new().stack_size(STACK_BYTES);
            builder.spawn_scoped(scope, run).map(drop)
        })
    })?;
    let mut all = std::mem::take(&mut *done.lock());
    all.sort_by_key(|(index, _)| *index);
    all.into_iter().map(|(_, outcome)| outcome).collect()
}
