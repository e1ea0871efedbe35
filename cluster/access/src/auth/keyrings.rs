//! A node believes a keyring for a few seconds, counted from the moment at which it asked.
//!
//! A check never waits, and renews the keyring in the background. A caller that may have been idle waits for one first.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use time::OffsetDateTime;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout};

use super::tenants::{Directory, Key, Keyring};
use super::tokens::Hash;
use super::{Scope, Unknown, Who};

/// Streams check their token once a second, so they end within 5 s of a revocation.
const BELIEVED: Duration = Duration::from_millis(3_900);
/// A request waits for a newer keyring than this.
const RECENT: Duration = Duration::from_secs(2);
const RENEW_AFTER: Duration = Duration::from_millis(900);
const LOOKUP_MAX: Duration = Duration::from_secs(3);
/// A request waits through an election for a keyring that it needs.
const WAIT_MAX: Duration = Duration::from_secs(10);
const RETRY_AFTER: Duration = Duration::from_millis(100);
const NAMES_MAX: usize = 100_000;
/// So many names without a known token are looked up at once.
const STRANGERS_MAX: usize = 256;

/// The keyrings that a node has asked for.
pub struct Keyrings {
    directory: OnceLock<Box<dyn Directory>>,
    slots: Mutex<HashMap<String, watch::Sender<Slot>>>,
    strangers: Arc<Semaphore>,
}

#[derive(Clone, Default)]
struct Slot {
    keyring: Arc<Keyring>,
    /// The start of the look-up that gave the keyring.
    asked: Option<Instant>,
    /// The end of the last look-up, if that failed.
    failed: Option<Instant>,
    is_asking: bool,
}

impl Slot {
    fn is_within(&self, age: Duration) -> bool {
        self.asked.is_some_and(|it| it.elapsed() < age)
    }

    fn has_failed_within(&self, age: Duration) -> bool {
        self.failed.is_some_and(|it| it.elapsed() < age)
    }
}

impl Keyrings {
    pub(super) fn new() -> Self {
        Self {
            directory: OnceLock::new(),
            slots: Mutex::default(),
            strangers: Arc::new(Semaphore::new(STRANGERS_MAX)),
        }
    }

    /// Names the directory. Only the first call has an effect.
    pub fn attach(&self, directory: Box<dyn Directory>) {
        self.directory.get_or_init(|| directory);
    }

    fn slot(&self, database: &str) -> watch::Sender<Slot> {
        let mut slots = self.slots.lock();
        if let Some(slot) = slots.get(database) {
            return slot.clone();
        }
        if slots.len() >= NAMES_MAX {
            slots.retain(|_, slot| {
                let slot = slot.borrow();
                slot.is_asking || (slot.is_within(BELIEVED) && !slot.keyring.keys.is_empty())
            });
        }
        slots.entry(database.to_owned()).or_default().clone()
    }

    /// Begins a look-up if it may, and returns whether one is under way.
    fn ask(&self, database: &str, slot: &watch::Sender<Slot>) -> bool {
        let seen = slot.borrow().clone();
        if seen.is_asking || seen.has_failed_within(RETRY_AFTER) {
            return seen.is_asking;
        }
        let Some(directory) = self.directory.get() else {
            return false;
        };
        let is_stranger = seen.keyring.keys.is_empty();
        let turn = is_stranger.then(|| self.strangers.clone().try_acquire_owned());
        let Ok(turn) = turn.transpose() else {
            return false;
        };
        if slot.send_if_modified(|it| !std::mem::replace(&mut it.is_asking, true)) {
            let (asked, lookup, slot) = (Instant::now(), directory.look_up(database), slot.clone());
            tokio::spawn(async move {
                let found = timeout(LOOKUP_MAX, lookup).await.ok().flatten();
                drop(turn);
                slot.send_modify(|it| {
                    (it.is_asking, it.failed) = (false, found.is_none().then(Instant::now));
                    if let Some(keyring) = found {
                        (it.keyring, it.asked) = (Arc::new(keyring), Some(asked));
                    }
                });
            });
        }
        true
    }

    fn read(&self, database: &str) -> Slot {
        let slot = self.slot(database);
        let seen = slot.borrow().clone();
        if !seen.is_within(RENEW_AFTER) {
            self.ask(database, &slot);
        }
        seen
    }

    /// Repeats look-ups until the slot is good enough, and returns whether it became so.
    async fn wait(&self, database: &str, is_enough: impl Fn(&Slot) -> bool) -> bool {
        let slot = self.slot(database);
        let is_done = || is_enough(&slot.borrow());
        let asking = async {
            loop {
                let mut changes = slot.subscribe();
                if is_done() {
                    break;
                } else if self.ask(database, &slot) {
                    changes.changed().await.ok();
                } else {
                    sleep(RETRY_AFTER).await;
                }
            }
        };
        is_done() || Box::pin(timeout(WAIT_MAX, asking)).await.is_ok()
    }

    /// Waits for a keyring that can judge a token, and returns false if none comes. A token that the keyring lacks may
    /// have just been created, so the home is asked again.
    pub async fn prepare(&self, database: &str, hash: Option<Hash>) -> bool {
        let began = Some(Instant::now());
        let is_enough = move |slot: &Slot| {
            let is_known = slot.keyring.keys.iter().any(|key| Some(key.hash) == hash);
            slot.asked >= began || (is_known && slot.is_within(RECENT))
        };
        self.wait(database, is_enough).await
    }

    pub(super) fn has_token(&self, database: &str, hash: Hash) -> bool {
        let slot = self.read(database);
        slot.is_within(RECENT) && slot.keyring.keys.iter().any(|key| key.hash == hash)
    }

    pub(super) fn is_believed(&self, database: &str) -> bool {
        self.read(database).is_within(BELIEVED)
    }

    pub(super) fn find(
        &self,
        database: &str,
        is_proven: impl Fn(&Key) -> bool,
    ) -> Result<(Who, Scope, Hash), Unknown> {
        let slot = self.read(database);
        let key = slot.keyring.keys.iter().find(|&key| is_proven(key));
        let key = key
            .filter(|_| slot.is_within(BELIEVED))
            .ok_or(Unknown::Wrong)?;
        let name = Arc::<str>::from(key.user(database));
        let now = OffsetDateTime::now_utc().unix_timestamp();
        if key.expires_at.is_some_and(|it| it <= now) {
            return Err(Unknown::Ended(name));
        }
        let who = Who {
            name: Some(name),
            role: key.role,
        };
        Ok((
            who,
            Scope::of_names([(database.to_owned(), key.role)]),
            key.hash,
        ))
    }

    fn has_revoked_jwts(&self, database: &str) -> Option<bool> {
        self.directory
            .get()
            .map_or(Some(false), |it| it.has_revoked_jwts(database))
    }

    /// Returns whether a JWT for this database should wait for a look-up, which then has begun.
    pub(super) fn jwt_waits(&self, database: &str) -> bool {
        self.has_revoked_jwts(database) != Some(false) && !self.read(database).is_within(RECENT)
    }

    /// Waits for one look-up, or through an election if the database `is_needed` and its JWTs cannot be judged.
    pub(super) async fn prepare_jwt(&self, database: &str, is_needed: bool) -> bool {
        let insists = is_needed && self.admits_jwt(database, None).is_none();
        let began = Some(Instant::now());
        let is_enough = move |slot: &Slot| {
            slot.asked >= began
                || slot.is_within(RECENT)
                || (!insists && slot.has_failed_within(BELIEVED))
        };
        self.wait(database, is_enough).await || !insists
    }

    /// Returns `None` if this node cannot tell. An old keyring suffices while no revocation is known.
    pub(super) fn admits_jwt(&self, database: &str, issued: Option<i64>) -> Option<bool> {
        let own = self.has_revoked_jwts(database);
        if own == Some(false) {
            return Some(true);
        }
        let slot = self.read(database);
        let first = slot.keyring.jwt_not_before;
        let is_unused = own.is_none() && slot.asked.is_some() && first.is_none();
        (is_unused || slot.is_within(BELIEVED)).then_some(issued >= first)
    }
}
