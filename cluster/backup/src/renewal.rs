//! Requests for a new base backup.
//!
//! Any node may be asked for one, or find damage, but one node writes the archive. So a request is an object in the
//! archive, named after the base backup that is to be superseded: the writer looks for that one name, and nothing has
//! to be removed afterwards. It holds the damage that was found, or nothing.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tidegate_node::bodies::admin::Backup;

use super::base::Base;
use super::copy::off_thread;
use super::destination::{self, Access};
use super::folder::{BASES, Folder, RENEW};
use super::found::Found;
use crate::Error;

/// So much of a reason is read.
const REASON_BYTES_MAX: usize = 1024;
/// So long the answer to an operator waits for the base backup, or for its next advance.
pub const WAIT_MAX: Duration = Duration::from_secs(600);
/// Pauses between looks grow up to this.
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// Begins the reason of a request if the objects are whole, but may hold other rows than the database.
const IN_DOUBT: &str = "rows_in_doubt";

pub(super) fn is_doubt(why: &str) -> bool {
    why.starts_with(IN_DOUBT)
}

/// Why this base backup, or the log after it, may hold wrong rows.
pub(super) fn doubt(folder: &Folder, base: &Base) -> Option<String> {
    doubt_under(folder, &name(folder, base))
}

fn doubt_under(folder: &Folder, name: &str) -> Option<String> {
    match read(folder, name)? {
        why if is_doubt(&why) => Some(why),
        _ => read(folder, &late_doubt(name)),
    }
}

/// These doubts are not yet in the archive. Each is kept under the name of its request.
#[derive(Clone, Default)]
pub(super) struct Doubts(Arc<Mutex<BTreeMap<String, String>>>);

impl Doubts {
    /// Records a doubt, or keeps it if the destination fails. Returns its text.
    pub(super) fn cast(&self, folder: &Folder, base: &Base, why: &str) -> String {
        let why = format!("{IN_DOUBT}: {why}");
        self.unrecorded().insert(name(folder, base), why.clone());
        self.record(folder);
        why
    }

    /// Tries again to record those that were kept.
    pub(super) fn record(&self, folder: &Folder) {
        let kept = self.unrecorded().clone();
        for (name, why) in kept {
            if record_doubt(folder, &name, &why).is_ok() {
                self.unrecorded().remove(&name);
            }
        }
    }

    pub(super) fn are_recorded(&self) -> bool {
        self.unrecorded().is_empty()
    }

    fn unrecorded(&self) -> MutexGuard<'_, BTreeMap<String, String>> {
        self.0.lock()
    }
}

/// Records a doubt, for a caller that tries again itself.
pub(super) fn mark_doubted(folder: &Folder, base: &Base, why: &str) -> Result<(), Error> {
    record_doubt(folder, &name(folder, base), &format!("{IN_DOUBT}: {why}"))
}

fn record_doubt(folder: &Folder, name: &str, why: &str) -> Result<(), Error> {
    request(folder, name, why)?;
    match doubt_under(folder, name) {
        Some(_) => Ok(()),
        None => request(folder, &late_doubt(name), why),
    }
}

/// A doubt has this name if another request has taken the first, because no object is overwritten.
fn late_doubt(name: &str) -> String {
    format!("{name}.doubt")
}

/// The name of the request that concerns this base backup.
pub(super) fn name(folder: &Folder, base: &Base) -> String {
    format!("{}/{}.{}", folder.below(RENEW), base.mark(), base.seal)
}

/// An operator's request is made under this name too. The first may be taken by a finding, which has to wait when
/// repairs are frequent.
pub(super) fn urgent(name: &str) -> String {
    format!("{name}.now")
}

pub(super) fn request(folder: &Folder, name: &str, why: &str) -> Result<(), Error> {
    let text = format!("{why}\n");
    folder.site().create(name, text.into_bytes())?;
    Ok(())
}

/// The reason of a request, if there is one and it can be read.
pub(super) fn read(folder: &Folder, name: &str) -> Option<String> {
    let part = folder.site().read(name, 0, REASON_BYTES_MAX).ok()??;
    let text = String::from_utf8_lossy(&part.bytes);
    Some(text.replace(char::is_control, ""))
}

/// Returns once `look` has shown no new value for [`WAIT_MAX`].
pub async fn stalled<T: PartialEq, F: Future<Output = Option<T>>>(look: impl Fn() -> F) {
    let (mut last, mut still) = (None, Duration::ZERO);
    while still < WAIT_MAX {
        tokio::time::sleep(PAUSE_MAX).await;
        still += PAUSE_MAX;
        let seen = look().await;
        if seen.is_some() && seen != last {
            (last, still) = (seen, Duration::ZERO);
        }
    }
}

/// Has the archive get a whole base backup at `position` or later, and waits for it without a time limit.
pub async fn obtain(
    (to, access): (String, Access),
    cluster: String,
    position: u64,
) -> Result<Found, Error> {
    let folder =
        off_thread(move || Ok(Folder::new(&destination::connect(&to, &access)?, &cluster))).await?;
    let (began, mut asked) = (Instant::now(), None);
    loop {
        let folder = folder.clone();
        let step = off_thread(move || Ok((step(&folder, position, &mut asked)?, asked)));
        let (found, now_asked) = step.await?;
        if let Some(found) = found {
            return Ok(found);
        }
        asked = now_asked;
        let pause = Duration::from_millis(500) + began.elapsed() / 10;
        tokio::time::sleep(pause.min(PAUSE_MAX)).await;
    }
}

/// `asked`: the request that was made last.
fn step(
    folder: &Folder,
    position: u64,
    asked: &mut Option<String>,
) -> Result<Option<Found>, Error> {
    // Without any the writer takes one unasked.
    let Some(found) = newest(folder)? else {
        return Ok(None);
    };
    let name = name(folder, &found.base);
    if asked.as_ref() == Some(&name) {
        return Ok(None);
    }
    if found.base.position >= position && (asked.is_some() || is_whole(&found)?) {
        return Ok(Some(found));
    }
    request(folder, &urgent(&name), "")?;
    request(folder, asked.insert(name), "")?;
    Ok(None)
}

/// Describes a base backup that was requested, for the answer to an operator.
pub fn report(found: &Found) -> Backup {
    let (at, dir) = (found.base.position, found.dir());
    let message = format!("the archive continues from the base backup of position {at}, in {dir}");
    Backup::new(message, Some(super::copy::told(&found.base, Some(dir))))
}

/// Finds the newest base backup if it is at this epoch and position or later, and either `is_new` or is read back whole.
pub fn current(folder: &Folder, least: (u64, u64), is_new: bool) -> Result<Option<Found>, Error> {
    match newest(folder)?.filter(|it| (it.base.epoch, it.base.position) >= least) {
        Some(found) if is_new || is_whole(&found)? => Ok(Some(found)),
        _ => Ok(None),
    }
}

/// A base backup that was there before is only as good as a new one if it is whole.
fn is_whole(found: &Found) -> Result<bool, Error> {
    match found.check() {
        Err(error) if error.is_unreadable() => Ok(false),
        checked => checked.map(|()| true),
    }
}

pub(super) fn newest(folder: &Folder) -> Result<Option<Found>, Error> {
    let mut marks = Vec::from_iter(folder.marks(BASES)?);
    marks.sort_unstable_by_key(|mark| (mark.epoch, mark.at));
    for mark in marks.into_iter().rev() {
        match folder.base_backup(BASES, mark) {
            Ok(found) => return Ok(Some(found)),
            Err(error) if error.is_unreadable() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_doubt_outlasts_a_failed_write_and_a_request_that_took_its_name() {
        for earlier in [None, Some(""), Some("an object is missing")] {
            let dir = tempfile::tempdir().unwrap();
            let site = destination::connect(dir.path().to_str().unwrap(), &Access::default());
            let folder = Folder::new(&site.unwrap(), "cluster");
            let (name, obstacle) = ("renew/base", dir.path().join("renew"));
            std::fs::write(&obstacle, "").unwrap();
            let doubts = Doubts::default();
            doubts.unrecorded().insert(name.into(), IN_DOUBT.into());
            doubts.record(&folder);

            std::fs::remove_file(obstacle).unwrap();
            if let Some(why) = earlier {
                request(&folder, name, why).unwrap();
            }
            assert_eq!(doubt_under(&folder, name), None);
            doubts.record(&folder);
            assert_eq!(doubt_under(&folder, name).as_deref(), Some(IN_DOUBT));
            assert!(doubts.unrecorded().is_empty());
        }
    }
}
