//! The change feeds that have subscribers on this node. All nodes hear of them, and retain those databases' logs.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::http::request;
use axum::routing::get;
use axum::{Extension, Router};
use futures_util::future::join_all;
use parking_lot::Mutex;
use tidegate_feed::{Feed, Retention};
use tidegate_front::routes::Mount;
use tidegate_node::tasks::Tasks;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout_at};

use super::Replication;
use crate::local::database::Database;
use crate::model::name::Id;
use crate::peers::messages::{ANSWER_MAX, Question};

/// New feeds are reported no more often.
const TOGETHER: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Feeds {
    used: Mutex<HashMap<Id, Arc<Feed>>>,
    added: Notify,
}

impl Replication {
    /// `GET /v1/changes` for the `Arc<Database>` in a request's extensions. Streams end when `tasks` stop. Call it once.
    pub(crate) fn feed_router(self: &Arc<Self>, tasks: Tasks) -> Router {
        let feeds = Arc::new(Feeds::default());
        self.host
            .spawn_until_stop("change feeds", self.clone().report_feeds(feeds.clone()));
        let changes = move |Extension(database): Extension<Arc<Database>>,
                            request: request::Parts| {
            feeds.of(&database, &tasks).answer(request)
        };
        Router::new().mount("/v1/changes", get(changes))
    }

    /// These have subscribers, here or on a peer. Opens none of them.
    pub(crate) async fn note_feeds_used(self: &Arc<Self>, ids: Vec<Id>) {
        let this = self.clone();
        let note = move || {
            for id in ids {
                if !this.host.view().admits(id) {
                    continue;
                }
                Retention::record_use(&this.host.files().dir(id));
                if let Some(database) = this.local.if_resident(id) {
                    database.followers.note_feed_used();
                }
            }
        };
        tokio::task::spawn_blocking(note).await.ok();
    }

    async fn report_feeds(self: Arc<Self>, feeds: Arc<Feeds>) {
        loop {
            let (ids, next) = (feeds.take_used(), Instant::now() + Retention::REPORT_EVERY);
            if ids.is_empty() {
                feeds.added.notified().await;
                continue;
            }
            let urls: Vec<String> = self
                .host
                .parts()
                .sightings
                .borrow()
                .peers
                .keys()
                .cloned()
                .collect();
            let tell = |url| {
                self.host
                    .peers()
                    .ask::<()>(url, Question::FeedsUsed(ids.clone()), ANSWER_MAX)
            };
            // A peer that is down is told at the next round.
            let told = join_all(urls.iter().map(String::as_str).map(tell));
            tokio::join!(told, self.note_feeds_used(ids.clone()), sleep(TOGETHER));
            timeout_at(next, feeds.added.notified()).await.ok();
        }
    }
}

impl Feeds {
    fn of(&self, database: &Arc<Database>, tasks: &Tasks) -> Arc<Feed> {
        let new = || {
            self.added.notify_one();
            database.feed(tasks)
        };
        self.used
            .lock()
            .entry(database.id)
            .or_insert_with(new)
            .clone()
    }

    /// Those that have had a subscriber since the last call.
    fn take_used(&self) -> Vec<Id> {
        let mut used = self.used.lock();
        let ids = used.keys().copied().collect();
        used.retain(|_, feed| Arc::strong_count(feed) > 1);
        ids
    }
}
