//! Watches, beside a stream or a rest, for a reason to look at the copy and its source again.

use std::future::pending;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::damage::Damage;
use tokio::sync::{Notify, watch};

use crate::condition::{self, Condition, Examined};
use crate::follower::FollowerConfig;
use crate::ids::BootId;

/// A source is asked for its condition after this time at first, and then ever less often.
pub(super) const PERIOD_MIN: Duration = Duration::from_millis(250);
const PERIOD_MAX: Duration = Duration::from_secs(1);

/// What a lookout has seen.
pub(in crate::follower) enum News {
    /// The copy's damage has changed, or a sound source has appeared.
    Changed,
    /// The follower has stalled or diverged, and this process of its source admits that it may have sent wrong rows.
    Misled(BootId),
}

pub(in crate::follower) struct Lookout {
    pub(super) config: FollowerConfig,
    pub(super) url: String,
    /// The damage that the follower knows of.
    pub(super) known: Option<Damage>,
    pub(super) damages: Option<watch::Receiver<Option<Damage>>>,
    /// The follower has stalled or diverged, and its own file gives no reason for that.
    pub(super) doubt: Arc<Notify>,
    pub(super) next_snapshot: Instant,
}

impl Lookout {
    pub(in crate::follower) async fn news(self) -> News {
        tokio::select! {
            () = self.damage_changed() => News::Changed,
            news = self.watch_source() => news,
        }
    }

    pub(in crate::follower) async fn damage_changed(&self) {
        if let Some(mut damages) = self.damages.clone()
            && damages.wait_for(|it| *it != self.known).await.is_ok()
        {
            return;
        }
        pending().await
    }

    async fn watch_source(&self) -> News {
        if self.known.is_some() {
            tokio::time::sleep_until(self.next_snapshot.into()).await;
            self.until(false, |it| !it.is_damaged()).await;
            return News::Changed;
        }
        self.doubt.notified().await;
        let source = self.until(true, |it| it == Condition::Misleading).await;
        source.description.boot.map_or(News::Changed, News::Misled)
    }

    async fn until(&self, mut suspects: bool, holds: fn(Condition) -> bool) -> Examined {
        let (config, mut period) = (&self.config, PERIOD_MIN);
        loop {
            match condition::examine(&self.url, &config.node, &config.settings, suspects).await {
                Ok(source) if holds(source.condition) => return source,
                Ok(_) => suspects = false,
                Err(_) => {}
            }
            tokio::time::sleep(period).await;
            period = (period * 2).min(PERIOD_MAX);
        }
    }
}
