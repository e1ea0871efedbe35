//! The time, random values, row ids and plans of a statement, kept so that it can run again with the same ones.
//!
//! The engine asks for them on the thread that runs the statement, also for defaults and triggers. The salts of the
//! write-ahead log are drawn as `random()` is, but do not pass the dialect, which is where `random()` is recorded.

use std::cell::RefCell;
use std::sync::Arc;

use turso_core as tc;
use xxhash_rust::xxh3::xxh3_64;

/// The function that gives the row id of an INSERT: its argument, or the next reserved id if that is NULL.
pub(crate) const ROW_ID: &str = "_tidegate_row_id";
/// Random bytes that are kept for one statement.
const RANDOM_BYTES_MAX: usize = 1 << 20;

/// What one statement was given.
#[derive(Debug, Default)]
pub(crate) struct Recording {
    now: Option<tc::WallClockInstant>,
    random: Vec<u8>,
    first_id: Option<i64>,
    /// In order. Once the first run is [settled](Self::settle_ids), only those that became no row's.
    ids: Vec<i64>,
    /// The digest of each text that has run, with the text of its plan.
    plans: Vec<(u64, Option<Arc<str>>)>,
    is_settled: bool,
    is_incomplete: bool,
}

struct Playing {
    recording: Recording,
    random_used: usize,
    next_id: Option<i64>,
    /// Random numbers that were drawn and have not become the value of `random()`.
    unrecorded_draws: i64,
}

thread_local! {
    static PLAYING: RefCell<Option<Playing>> = const { RefCell::new(None) };
}

impl Recording {
    /// For a statement whose row ids begin here.
    pub(crate) fn with_ids_from(first_id: Option<i64>) -> Self {
        Self {
            first_id,
            ..Self::default()
        }
    }

    /// Runs a statement with the values that are recorded, and records those that are not yet.
    pub(crate) fn play<T>(&mut self, run: impl FnOnce() -> T) -> T {
        PLAYING.set(Some(Playing {
            next_id: self.first_id,
            recording: std::mem::take(self),
            random_used: 0,
            unrecorded_draws: 0,
        }));
        let done = run();
        if let Some(playing) = PLAYING.take() {
            *self = playing.recording;
            self.is_incomplete |= playing.unrecorded_draws != 0;
        }
        done
    }

    /// After the first run, gives the highest id that a row has got. Nothing reserves the ids of rows that were ignored
    /// or met another row, so in a replay the engine chooses those: another's row could have them by then.
    pub(crate) fn settle_ids(&mut self, is_used: impl Fn(i64) -> bool) -> Option<i64> {
        let highest = self.ids.iter().rfind(|id| is_used(**id)).copied();
        self.ids.retain(|id| !is_used(*id));
        self.ids.shrink_to_fit();
        self.is_settled = true;
        highest
    }

    /// True when the statement was given something that is not in here.
    pub(crate) fn is_incomplete(&self) -> bool {
        self.is_incomplete
    }

    pub(crate) fn size_bytes(&self) -> usize {
        let plans = self.plans.iter().flat_map(|it| &it.1).map(|it| it.len());
        self.random.capacity() + self.ids.capacity() * size_of::<i64>() + plans.sum::<usize>()
    }
}

/// The statement starts over, with the same ids and random values. A check of foreign keys may run it several times,
/// and a replay need not run it as often.
pub(crate) fn rewind() {
    playing(|playing| (playing.next_id, playing.random_used) = (playing.recording.first_id, 0));
}

/// Runs several statements that all read the same time.
pub(crate) fn at_one_time<T>(run: impl FnOnce() -> T) -> T {
    match playing(|_| ()) {
        Some(()) => run(),
        None => Recording::default().play(run),
    }
}

/// Returns the planned text that is recorded for a statement, or records the fresh one.
pub(crate) fn planned(sql: &str, fresh: Option<&Arc<str>>) -> Option<Arc<str>> {
    let recorded = playing(|playing| {
        let (plans, digest) = (&mut playing.recording.plans, xxh3_64(sql.as_bytes()));
        let recorded = plans
            .iter()
            .find(|it| it.0 == digest)
            .map(|it| it.1.clone());
        if recorded.is_none() {
            plans.push((digest, fresh.cloned()));
        }
        recorded
    });
    recorded.flatten().unwrap_or_else(|| fresh.cloned())
}

/// The time for a statement.
pub(super) fn time(now: tc::WallClockInstant) -> tc::WallClockInstant {
    playing(|playing| *playing.recording.now.get_or_insert(now)).unwrap_or(now)
}

/// Replaces fresh random bytes with the recorded ones, or records them.
pub(super) fn random_bytes(fresh: &mut [u8]) {
    // The seed of a query with stored functions is among its parameters.
    if crate::functions::stored::draw(fresh) {
        return;
    }
    playing(|playing| {
        let (recording, start) = (&mut playing.recording, playing.random_used);
        let end = start + fresh.len();
        if let Some(recorded) = recording.random.get(start..end) {
            fresh.copy_from_slice(recorded);
        } else if start == recording.random.len() && end <= RANDOM_BYTES_MAX {
            recording.random.extend_from_slice(fresh);
        } else {
            recording.is_incomplete = true;
        }
        playing.random_used = end;
    });
}

/// The engine has drawn a number: for `random()`, for a salt, or for a row of a table whose highest id is taken.
pub(super) fn note_draw() {
    playing(|playing| playing.unrecorded_draws += 1);
}

/// The statement was given something that no recording holds.
pub(crate) fn note_unrecorded() {
    playing(|playing| playing.recording.is_incomplete = true);
}

/// The value of `random()`.
pub(super) fn random_number(fresh: i64) -> i64 {
    playing(|playing| playing.unrecorded_draws -= 1);
    let mut bytes = fresh.to_le_bytes();
    random_bytes(&mut bytes);
    i64::from_le_bytes(bytes)
}

/// See [`ROW_ID`]. Without an id to give, NULL leaves the choice to the engine.
pub(super) fn row_id(given: &tc::Value) -> tc::Value {
    let chosen = playing(|playing| {
        let next = playing.next_id?;
        let id = match given {
            tc::Value::Null => next,
            tc::Value::Numeric(tc::Numeric::Integer(id)) => *id,
            tc::Value::Numeric(tc::Numeric::Float(id)) => f64::from(*id) as i64,
            tc::Value::Text(text) => text.as_str().trim().parse().ok()?,
            tc::Value::Blob(_) => return None,
        };
        playing.next_id = id.checked_add(1).map(|after| after.max(next));
        let recording = &mut playing.recording;
        match (given, recording.ids.binary_search(&id)) {
            (tc::Value::Null, Ok(_)) if recording.is_settled => None,
            (tc::Value::Null, Err(at)) if !recording.is_settled => {
                recording.ids.insert(at, id);
                Some(id)
            }
            (tc::Value::Null, _) => Some(id),
            _ => None,
        }
    });
    chosen
        .flatten()
        .map_or_else(|| given.clone(), tc::Value::from_i64)
}

fn playing<T>(work: impl FnOnce(&mut Playing) -> T) -> Option<T> {
    PLAYING.with_borrow_mut(|playing| playing.as_mut().map(work))
}
