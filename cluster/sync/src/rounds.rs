//! Lets a libSQL sync end although the database keeps changing.
//!
//! The client asks for frames until it is told that there are none, and that last request looks like the first one of its
//! next sync, which must show its own writes. But as long as nobody has been told that a state is the end, whoever asks
//! from there is still in the sync that has brought it there. So those clients are gathered, and told together.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

/// A client that takes longer is taken to have failed, and to begin another sync.
const ROUND_MAX: Duration = Duration::from_secs(2);

/// The first to come back waits so long for the others. Those that are late get newer frames.
const GATHERING_MAX: Duration = Duration::from_millis(20);

/// A generation, and a number of frames.
type Place = (u32, u32);

#[derive(Default)]
pub(crate) struct Rounds(Mutex<Known>);

#[derive(Default)]
struct Known {
    /// When each began, and how many of its clients have not come back.
    open: BTreeMap<Place, (Instant, watch::Sender<u32>)>,
    /// No round begins at or before it.
    latest: Place,
}

impl Rounds {
    /// A client is sent the frames up to a state that is recent enough for it.
    pub fn join(&self, place: Place) {
        let mut known = self.0.lock();
        known
            .open
            .retain(|_, (began, _)| began.elapsed() < ROUND_MAX);
        if let Some((_, absent)) = known.open.get(&place) {
            absent.send_modify(|absent| *absent += 1);
        } else if place > known.latest {
            known.latest = place;
            known
                .open
                .insert(place, (Instant::now(), watch::Sender::new(1)));
        }
    }

    /// From now on a request from this state may need a newer one.
    pub fn close(&self, place: Place) {
        let mut known = self.0.lock();
        known.latest = known.latest.max(place);
        known.open.remove(&place);
    }

    /// True if the sync of a client that asks from this state may end. Close the round before it is told.
    pub async fn may_end(&self, place: Place) -> bool {
        let mut absent = match self.0.lock().open.get(&place) {
            Some((began, absent)) if began.elapsed() < ROUND_MAX => {
                absent.send_modify(|absent| *absent = absent.saturating_sub(1));
                absent.subscribe()
            }
            _ => return false,
        };
        timeout(GATHERING_MAX, absent.wait_for(|absent| *absent == 0))
            .await
            .ok();
        true
    }
}
