//! Keeps the last `changes.retention` of the log, for as long as a subscriber might come back.
//!
//! A cluster whose feed is not used keeps no more than its replicas need. A consumer may resume on any node, so a
//! node with subscribers tells its peers, and each node remembers across a restart when the feed was last used.

use std::convert::Infallible;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use futures_util::future::join_all;
use tidegate_engine::exits::Purpose;
use tidegate_engine::log::meta;
use tidegate_engine::{Engine, ReadView, Result, Seq, clock};
use tidegate_node::blocking::blocking;
use tidegate_node::seen::Sightings;
use tidegate_replica::dial;
use tokio::sync::watch;
use tokio::time::sleep;

use crate::counts::COUNTS;
use crate::parts::Parts;

/// An empty file in the data directory. Its modification time is the feed's last use.
const USED_FILE: &str = "changes.used";
/// The retained part moves on this often, and peers are told this often.
const PERIOD: Duration = Duration::from_secs(1);
const TELL_EVERY: Duration = Duration::from_secs(5);
const NOTHING: Seq = Seq::new(u64::MAX);

/// See the module's head.
pub struct Retention {
    parts: Parts,
    retention: Duration,
    dir: PathBuf,
    used: Option<SystemTime>,
}

impl Retention {
    /// Subscribers must be reported this often.
    pub const REPORT_EVERY: Duration = TELL_EVERY;

    /// Call it before the log is first trimmed.
    pub fn new(parts: Parts, retention: Duration, data_dir: &Path) -> Self {
        let used = last_use(data_dir);
        let this = Self {
            parts,
            retention,
            dir: data_dir.to_owned(),
            used,
        };
        if this.is_wanted() {
            this.parts.followers.keep_for_feed(Seq::ZERO);
        }
        this
    }

    /// Runs until the node stops.
    pub async fn run(mut self, peers: watch::Receiver<Sightings>) -> Result<(), Infallible> {
        let (parts, stopping) = (self.parts.clone(), self.parts.tasks.stopping());
        tokio::select! {
            () = stopping.cancelled() => Ok(()),
            never = self.keep(0, || COUNTS.has_subscribers_of_default()) => match never {},
            never = tell_peers(&parts, &peers) => match never {},
        }
    }

    /// For one opening of a named database. Call it before the log is first trimmed. The node reports subscribers, its
    /// own and its peers', with [`Self::record_use`] and then `Followers::note_feed_used`.
    pub fn start_named(parts: Parts, retention: Duration, data_dir: &Path) {
        let (tasks, counted) = (parts.tasks.clone(), *parts.followers.feed_uses().borrow());
        let (mut this, stopping) = (Self::new(parts, retention, data_dir), tasks.stopping());
        tasks.spawn_short(async move {
            stopping
                .run_until_cancelled(this.keep(counted, || false))
                .await;
        });
    }

    /// True while a subscriber of a database might come back. Blocks.
    pub fn is_used(data_dir: &Path, retention: Duration) -> bool {
        is_recent(last_use(data_dir), retention)
    }

    /// Notes that the feed of a database is in use, whether or not that is open. Blocks.
    pub fn record_use(data_dir: &Path) {
        let recorded = File::create(data_dir.join(USED_FILE))
            .and_then(|file| file.set_modified(SystemTime::now()));
        if let Err(error) = recorded {
            tracing::debug!(%error, "cannot record the use of the change feed");
        }
    }

    async fn keep(&mut self, mut counted: u64, has_subscribers: fn() -> bool) -> Infallible {
        let followers = self.parts.followers.clone();
        let mut uses = followers.feed_uses();
        loop {
            let count = *uses.borrow_and_update();
            if count != counted || has_subscribers() {
                counted = count;
                self.note_use().await;
            }
            if !self.is_wanted() {
                followers.keep_for_feed(NOTHING);
                uses.changed().await.ok();
                continue;
            }
            if let Some(engine) = self.parts.engine.get() {
                let retention = self.retention;
                match blocking(move || position_before(&engine, retention)).await {
                    Ok(position) => followers.keep_for_feed(position),
                    Err(error) => tracing::debug!(%error, "cannot read the age of the change log"),
                }
            }
            sleep(PERIOD).await;
        }
    }

    fn is_wanted(&self) -> bool {
        is_recent(self.used, self.retention)
    }

    async fn note_use(&mut self) {
        if !self.is_wanted() {
            self.parts.followers.keep_for_feed(Seq::ZERO);
        }
        self.used = Some(SystemTime::now());
        let dir = self.dir.clone();
        tokio::task::spawn_blocking(move || Self::record_use(&dir))
            .await
            .ok();
    }
}

fn last_use(data_dir: &Path) -> Option<SystemTime> {
    data_dir.join(USED_FILE).metadata().ok()?.modified().ok()
}

fn is_recent(used: Option<SystemTime>, retention: Duration) -> bool {
    // Peers hear of a subscriber only at intervals.
    let span = retention.saturating_add(2 * TELL_EVERY);
    used.is_some_and(|used| used.elapsed().unwrap_or_default() < span)
}

async fn tell_peers(parts: &Parts, peers: &watch::Receiver<Sightings>) -> Infallible {
    let mut uses = parts.followers.feed_uses();
    loop {
        while !COUNTS.has_subscribers_of_default() {
            uses.changed().await.ok();
        }
        let urls: Vec<String> = peers.borrow().peers.keys().cloned().collect();
        let tell = |url| dial::note_feed_used(url, &parts.node, &parts.settings);
        // A peer that is down is told at the next round.
        let told = join_all(urls.iter().map(String::as_str).map(tell));
        tokio::join!(told, sleep(TELL_EVERY));
    }
}

/// The newest position that is older than `age`, by bisection; the floor if there is none.
fn position_before(engine: &Engine, age: Duration) -> Result<Seq> {
    let age = i64::try_from(age.as_secs()).unwrap_or(i64::MAX);
    let before = (clock::now_ms() / 1000).saturating_sub(age);
    let mut connection = engine.store().reader_for(Purpose::Local)?;
    let mut view = ReadView::begin(&mut connection, engine.store().gate())?;
    let (mut old, mut new) = (meta::floor(&mut view)?.to_sql(), view.head().to_sql());
    let sql = "SELECT change_id, change_time FROM turso_cdc WHERE change_id >= ? ORDER BY change_id LIMIT 1";
    while old < new {
        let middle = old + (new - old + 1) / 2;
        let mut found = None;
        view.query(sql, &[middle.into()], |row| {
            found = Some((row.integer(0)?, row.integer(1)?));
            Ok(())
        })?;
        match found {
            Some((seq, seconds)) if seconds < before => old = seq,
            _ => new = middle - 1,
        }
    }
    Ok(Seq::from_sql(old).unwrap_or_default())
}
