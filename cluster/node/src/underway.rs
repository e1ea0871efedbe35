//! Lists the copies that this process is making, so that the command which waits for one can show its progress.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tidegate_engine::progress::{Moment, Progress};

/// The name is that of a new database. A backup has none.
type Entry = (Option<String>, Weak<Progress>);

static ALL: Mutex<Vec<Entry>> = Mutex::new(Vec::new());

/// Lists the new database `name`, or else a backup, for as long as the result is held.
pub fn begin(name: Option<&str>) -> Arc<Progress> {
    let progress = Arc::new(Progress::default());
    let mut all = ALL.lock();
    all.retain(|(_, it)| it.strong_count() > 0);
    all.push((name.map(str::to_owned), Arc::downgrade(&progress)));
    progress
}

/// Reports the new database `name`, or else the largest backup.
pub fn now(name: Option<&str>) -> Option<Moment> {
    let all = ALL.lock();
    all.iter()
        .filter(|(own, _)| own.as_deref() == name)
        .filter_map(|(_, it)| Some(it.upgrade()?.now()))
        .max_by_key(|it| it.expected)
}
