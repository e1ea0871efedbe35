//! Troubles that have ended, and that `tidegate doctor` still mentions.

use std::sync::Arc;

use parking_lot::Mutex;
use tidegate_engine::{Engine, clock, damage};
use tidegate_node::bodies::setup::RecentEpochs;
use tidegate_node::history;

use super::reading::Reading;

const DAY_MS: i64 = 86_400_000;

static EPOCHS: Reading<RecentEpochs> = Reading::new();
/// This holds the engine's count of damage, and the time at which it was last seen to rise.
static DAMAGE: Mutex<(u64, Option<i64>)> = Mutex::new((0, None));

/// Counts the epochs of the last day, without the cluster's first one. Returns `None` if none is known.
pub(super) async fn recent_epochs(
    engine: Option<Arc<Engine>>,
    cluster: String,
) -> Option<RecentEpochs> {
    let engine = engine?;
    EPOCHS.get(cluster, move || read_epochs(&engine)).await
}

/// Returns when this process last found damage. The monitor calls this every second, so that the time is right.
pub(crate) fn observe_damage() -> Option<i64> {
    let mut seen = DAMAGE.lock();
    let count = damage::times_found();
    if count > seen.0 {
        *seen = (count, Some(clock::now_ms()));
    }
    seen.1
}

fn read_epochs(engine: &Engine) -> Option<RecentEpochs> {
    let epochs = history::epochs(&history::read(engine).ok()?.openings);
    let since = clock::now_ms() - DAY_MS;
    let times = epochs.iter().skip(1).map(|it| it.opened_ms);
    let recent: Vec<i64> = times.filter(|ms| *ms > since).collect();
    let last_ms = *recent.last()?;
    Some(RecentEpochs {
        count: recent.len(),
        last_ms,
    })
}
