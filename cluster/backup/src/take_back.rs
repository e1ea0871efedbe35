//! Takes archives back from a rival history, on an operator's word (ADR 430). All of it blocks.
//!
//! | Step | After an interruption |
//! |---|---|
//! | A claim is noted, and any other running primary of the cluster objects to it | Nothing has changed |
//! | The archives are copied to `discarded/<time>`, which is a destination of its own | A note keeps the time for the next run |
//! | What is not on the live history is removed, the newest first | The alarm lasts, and nothing is uploaded |
//! | The notes of the rivalry are removed, upon which the archivers go on | |

mod objects;

use std::time::Duration;

use parking_lot::Mutex;
use tidegate_engine::{Role, Seq, clock};
use tidegate_node::config::BackupConfig;
use tidegate_node::mounted::EngineSlot;
use tidegate_replica::archive::line::POSITION_MAX;
use tidegate_replica::archive::reading;
use tidegate_replica::history::Standing;
use tidegate_replica::ids::Nonce;

use crate::destination::{self, fresh};
use crate::folder::Folder;
use crate::rivals::{self, End, Sight, Verdict};
use crate::{Error, named, notes};

const DISCARDED: &str = "discarded";
const CLAIM: &str = "take-back-claim-";
const OBJECTION: &str = "take-back-objection-";
const BEGUN: &str = "take-back-begun-";
/// Another cluster has so many times `backup.every`, and [`SLACK`], to object or to upload.
const INTERVALS: u32 = 3;
const SLACK: Duration = Duration::from_secs(2);

static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

/// An archive, with the history of the primary that wants it.
pub struct Claim {
    folder: Folder,
    /// Its position is unbounded, because the primary goes on committing.
    own: Standing,
    newest: Option<End>,
    verdict: Verdict,
}

/// What was taken back.
pub struct Taken {
    /// The number of archives that held another history.
    pub archives: usize,
    /// The destination that holds the discarded history now.
    pub place: String,
    /// The time of its last commit, in milliseconds since 1970.
    pub committed_ms: i64,
}

impl Claim {
    /// Compares an archive with the primary's copy.
    pub fn of(folder: Folder, slot: &EngineSlot) -> Result<Self, Error> {
        let sight = Sight::read(&folder)?;
        let engine = slot.get().filter(|it| it.role() == Role::Primary);
        let engine =
            engine.ok_or_else(|| Error::failed("this node is not the primary any more"))?;
        let (mut own, _) = reading::standing(engine.store()).map_err(Error::failed)?;
        let verdict = sight.judge(&own, false);
        if verdict != Verdict::Clear
            && (engine.damage().is_some() || engine.rolled_back().is_some())
        {
            return Err(Error::failed(
                "the primary's copy is damaged or has lost commits: repair it, or run `tidegate scrub --accept` first",
            ));
        }
        own.seq = Seq::new(POSITION_MAX);
        Ok(Self {
            folder,
            own,
            newest: sight.newest,
            verdict,
        })
    }

    /// Returns true if the archive holds another history.
    pub fn is_contested(&self) -> bool {
        self.verdict != Verdict::Clear
    }

    /// Earlier releases and other shards answer no claim, but their uploads show.
    fn require_no_upload(&self) -> Result<(), Error> {
        let newest = Sight::read(&self.folder)?.newest;
        match newest.filter(|it| Some(*it) != self.newest && !it.id.is_on(&self.own)) {
            Some(end) => Err(in_use(&format!(
                "has just uploaded position {}",
                end.id.mark.at
            ))),
            None => Ok(()),
        }
    }

    fn require_no_objection(&self, every: Duration) -> Result<(), Error> {
        let (folder, word) = (&self.folder, fresh()?);
        let opening = self.own.history.last().map(|it| it.nonce.to_string());
        notes::put(
            folder,
            &format!("{CLAIM}{word}-{}", opening.unwrap_or_default()),
        )?;
        std::thread::sleep(every.saturating_mul(INTERVALS).saturating_add(SLACK));
        let all = notes::of_history(folder)?;
        for note in all.iter().filter(|it| it.contains(&word)) {
            notes::remove(folder, note)?;
        }
        let prefix = format!("{OBJECTION}{word}-");
        match all.iter().find_map(|it| it.strip_prefix(&prefix)) {
            Some(node) => Err(in_use(&format!("is running, with the primary {node}"))),
            None => Ok(()),
        }
    }

    fn end_rivalry(&self) -> Result<(), Error> {
        let all = notes::of_history(&self.folder)?;
        rivals::binding(&all, &self.own).try_for_each(|(note, _)| notes::remove(&self.folder, note))
    }
}

/// Returns `None` if no archive is contested. `listed` gives the archives of the catalog and of the named databases
/// that the discarded history had.
pub fn run(
    config: &BackupConfig,
    (default, named): (&Claim, &[Claim]),
    listed: impl FnOnce() -> Result<Vec<Folder>, Error>,
) -> Result<Option<Taken>, Error> {
    let turn = ONE_AT_A_TIME.try_lock();
    if turn.is_none() {
        return Err(Error::failed(
            "this node is taking the archive back already: wait for the alarm `backup` to end",
        ));
    }
    let contested = Vec::from_iter(named.iter().chain([default]).filter(|it| it.is_contested()));
    if contested.is_empty() {
        return Ok(None);
    }
    for claim in &contested {
        if let Verdict::Lost(end) | Verdict::Foreign(end) = claim.verdict {
            rivals::note(&claim.folder, &claim.own, end)?;
        }
    }
    default.require_no_objection(config.pace.every)?;
    contested.iter().try_for_each(|it| it.require_no_upload())?;
    let (stamp, committed_ms) = begin(default, &contested)?;
    let taken = Taken {
        archives: contested.len(),
        place: place(&config.to, &stamp),
        committed_ms,
    };
    let foreign = copy_all(config, &taken, (default, named), &listed()?)?;
    contested.iter().try_for_each(|it| it.require_no_upload())?;
    for (claim, names) in foreign {
        names
            .iter()
            .try_for_each(|name| claim.folder.site().remove(name))?;
    }
    contested.iter().try_for_each(|it| it.end_rivalry())?;
    notes::remove(&default.folder, &format!("{BEGUN}{stamp}-{committed_ms}"))?;
    tracing::warn!(
        discarded = taken.place,
        "the archive was taken back from another history"
    );
    Ok(Some(taken))
}

/// Returns the name of the discarded history and the time of its last commit, or those of an interrupted run.
fn begin(default: &Claim, contested: &[&Claim]) -> Result<(String, i64), Error> {
    let ends = contested.iter().filter_map(|it| it.newest);
    let last_ms = ends.map(|it| it.committed_ms).max().unwrap_or(0);
    // After an interrupted run, an archive may end on a later commit of the live history.
    let foreign = contested
        .iter()
        .filter_map(|it| it.newest.filter(|end| !end.id.is_on(&it.own)));
    let foreign_ms = foreign.map(|it| it.committed_ms).max().unwrap_or(0);
    let begun = notes::of_history(&default.folder)?
        .into_iter()
        .find_map(|note| {
            let (stamp, ms) = note.strip_prefix(BEGUN)?.split_once('-')?;
            let ms = ms.parse::<i64>().ok().filter(|ms| *ms >= foreign_ms)?;
            is_stamp(stamp).then(|| (stamp.to_owned(), ms))
        });
    let now = crate::clock::utc(clock::now_ms())
        .replace(['-', ':'], "")
        .replace(' ', "T");
    let (stamp, last_ms) = begun.unwrap_or((now + "Z", last_ms));
    notes::put(&default.folder, &format!("{BEGUN}{stamp}-{last_ms}"))?;
    Ok((stamp, last_ms))
}

/// Copies what a restore of the discarded history reads. Returns the objects to remove from each contested archive.
fn copy_all<'a>(
    config: &BackupConfig,
    taken: &Taken,
    (default, named): (&'a Claim, &'a [Claim]),
    listed: &[Folder],
) -> Result<Vec<(&'a Claim, Vec<String>)>, Error> {
    let root = destination::connect(&taken.place, &config.access)?;
    let below = destination::connect(&named::place(&taken.place), &config.access)?;
    let is_alone = config.uploader.is_some();
    root.prepare(default.folder.cluster(), is_alone)?;
    for folder in listed {
        if named
            .iter()
            .all(|it| it.folder.cluster() != folder.cluster())
        {
            objects::copy_as_of(folder, taken.committed_ms, &below)?;
        }
    }
    let mut foreign = Vec::new();
    for (claim, to) in named
        .iter()
        .map(|it| (it, &below))
        .chain([(default, &root)])
    {
        match claim.is_contested() {
            true => foreign.push((claim, objects::copy_rival(&claim.folder, &claim.own, to)?)),
            false => objects::copy_as_of(&claim.folder, taken.committed_ms, to)?,
        }
    }
    Ok(foreign)
}

/// Returns the folders that a named database may have in discarded histories.
pub fn discarded(config: &BackupConfig, id: &str) -> Result<Vec<Folder>, Error> {
    let stamps = destination::connect(&config.to, &config.access)?.names(DISCARDED)?;
    let folder = |stamp: &String| {
        let below = named::place(&place(&config.to, stamp));
        destination::connect(&below, &config.access).map(|it| Folder::new(&it, id))
    };
    stamps
        .iter()
        .filter(|it| is_stamp(it))
        .map(folder)
        .collect()
}

/// Answers the claims of all primaries but the one of this opening.
pub(crate) fn object(folder: &Folder, opening: Nonce, node: &str) -> Result<(), Error> {
    let (all, own) = (notes::of_history(folder)?, opening.to_string());
    for (word, claimant) in all
        .iter()
        .filter_map(|it| it.strip_prefix(CLAIM)?.split_once('-'))
    {
        let objection = format!("{OBJECTION}{word}-{node}");
        if !claimant.starts_with(&own) && !all.contains(&objection) {
            tracing::warn!("another cluster with this one's id has tried to take the archive back");
            notes::put(folder, &objection)?;
        }
    }
    Ok(())
}

fn place(to: &str, stamp: &str) -> String {
    format!("{}/{DISCARDED}/{stamp}", to.trim_end_matches('/'))
}

fn is_stamp(name: &str) -> bool {
    name.ends_with('Z') && name.bytes().all(|it| it.is_ascii_alphanumeric())
}

fn in_use(what: &str) -> Error {
    Error::Failed(format!(
        "archive_in_use: another cluster that writes this archive {what}, so nothing was taken back. Stop that \
         cluster, or give one of the two another backup.to"
    ))
}
