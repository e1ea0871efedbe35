//! Every change of a name's home, as the records of one catalog transaction. Pure.
//!
//! Each function takes an acknowledged view. Nothing that it gives may be acted on, or told to another shard, before that
//! is acknowledged too.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tidegate_control::control::recovery::generation_after;
use tidegate_front::error::WireError;

use super::error::{Result, being_created, elsewhere, exists, not_ready, refused};
use super::ledger::Mark;
use super::map::{FIRST, Home, NAMES_MAX, Shard, Standing};
use super::name::{Id, Name};
use super::records::{Record, Row, State};
use super::travel::{Anchor, Travel};
use super::view::View;

/// So many earlier databases of a name travel with it.
const EARLIER_MAX: usize = 64;
/// A name that is taken without its home's word skips a number: the home may have used the next one, and told nobody.
const OUTBID: u64 = 2;

/// When a rule is applied.
#[derive(Debug, Clone, Copy)]
pub struct Now {
    /// This shard's epoch.
    pub epoch: u64,
    /// Milliseconds since 1970.
    pub ms: i64,
}

/// Who speaks.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Sender {
    /// The shard.
    pub shard: Name,
    /// Under which it has last compared its names.
    pub incarnation: u64,
    /// Of its catalog.
    pub revision: i64,
}

/// What one shard tells another of a name.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Deed {
    /// The name.
    pub name: Name,
    /// Where it is.
    pub home: Home,
    /// For the home: the database that the sender has kept for it, and the latest epoch in which that may have been opened.
    pub database: Option<(Row, u64)>,
    /// For the home: dropped databases of the name, whose archives a restore may need.
    pub earlier: Vec<Row>,
}

/// A shard that is not removed.
pub fn member<'a>(view: &'a View, name: &Name) -> Result<&'a Shard> {
    let found = view.map.shards.get(name).filter(|it| !it.is_removed());
    found.ok_or_else(|| {
        refused(format!(
            "there is no shard `{name}`: see `tidegate shard list`"
        ))
    })
}

/// An error unless this shard may change what a name stands for.
pub fn check_home(view: &View, name: &Name) -> Result<()> {
    view.check_trusted()?;
    if !view.map.holds(name) {
        return Err(elsewhere(name).into());
    }
    match view.incoming(name) {
        Some(_) => {
            Err(not_ready(format!("database `{name}` is arriving from another shard")).into())
        }
        None => Ok(()),
    }
}

/// An error unless a shard takes databases.
pub fn check_open(view: &View, shard: &Name) -> Result<()> {
    match member(view, shard)?.standing.value {
        Standing::Open => Ok(()),
        _ => Err(refused(format!(
            "shard {shard} is being drained: choose another, or run `tidegate shard drain {shard} --cancel`"
        ))),
    }
}

/// An error if the sender has been doubted since it last compared its names.
pub fn check_sender(view: &View, sender: &Sender) -> Result<()> {
    match member(view, &sender.shard)?.incarnation > sender.incarnation {
        true => Err(not_ready(format!(
            "shard {} must compare its names with all shards",
            sender.shard
        ))
        .into()),
        false => Ok(()),
    }
}

/// Passes on a name that no database has.
pub fn cede(view: &View, name: &Name, to: &Name) -> Result<Vec<Record>> {
    check_home(view, name)?;
    if view.named(name).is_some() {
        return Err(exists(name));
    }
    if to == view.map.name() {
        return Ok(Vec::new());
    }
    if view
        .rows_named(name)
        .any(|row| row.state == State::Creating)
    {
        return Err(being_created(name));
    }
    Ok(vec![pass_on(view, name, to, None)?])
}

/// The commit point of a move. The database's history must end at `end`, which is acknowledged.
pub fn hand_over(view: &View, id: Id, to: &Name, end: Mark, now: Now) -> Result<Vec<Record>> {
    let row = view
        .rows
        .get(&id)
        .filter(|row| row.state == State::Live && row.travel.to.as_ref() == Some(to));
    let row = row.ok_or_else(|| refused("the move was cancelled"))?;
    check_home(view, &row.name)?;
    check_open(view, to)?;
    let mut moved = given_up(view, row, now);
    moved.travel.end = Some(end);
    Ok(vec![moved.into(), pass_on(view, &row.name, to, Some(id))?])
}

fn pass_on(view: &View, name: &Name, to: &Name, id: Option<Id>) -> Result<Record> {
    member(view, to)?;
    if view.map.homes.len() >= NAMES_MAX && !view.map.homes.contains_key(name) {
        return Err(refused(format!(
            "the directory has reached its limit of {NAMES_MAX} names: use a dropped database's name, or shard s1"
        )));
    }
    let number = view.map.home(name).number + 1;
    Ok(Record::Home(
        name.clone(),
        Home {
            shard: to.clone(),
            number,
            id,
            is_pending: true,
        },
    ))
}

/// What this shard tells `reader` of a name.
pub fn deed(view: &View, name: &Name, reader: &Name, now: Now) -> Deed {
    let home = Home {
        is_pending: false,
        ..view.map.home(name)
    };
    let is_orphaned = member(view, &home.shard).is_err();
    let mut deed = Deed {
        name: name.clone(),
        home,
        database: None,
        earlier: Vec::new(),
    };
    if deed.home.shard == *reader || is_orphaned {
        let earlier = view
            .rows_named(name)
            .filter(|row| row.created_ms.is_some() && row.dropped_ms.is_some());
        deed.earlier = earlier.cloned().collect();
        deed.earlier
            .sort_by_key(|row| std::cmp::Reverse(row.dropped_ms));
        deed.earlier.truncate(EARLIER_MAX);
    }
    let kept = deed.home.id.and_then(|id| view.rows.get(&id));
    if let Some(row) = kept.filter(|row| {
        deed.home.shard == *reader && row.state == State::Moved && row.travel.end.is_some()
    }) {
        let travel = Travel {
            from: Some(view.map.name().clone()),
            end: row.travel.end,
            ..Travel::default()
        };
        deed.database = Some((
            Row {
                state: State::Incoming,
                travel,
                ..row.clone()
            },
            row.travel.epoch(now.epoch),
        ));
    }
    deed
}

/// The same for a reader that compares its names. No third shard hears of a new home before that has: if this one lost its
/// record then, the name would be with a shard that knows nothing of it.
pub fn deed_to_compare(view: &View, name: &Name, reader: &Name, now: Now) -> Deed {
    let (mut deed, own) = (deed(view, name, reader, now), view.map.name());
    let home = &mut deed.home;
    if view.map.pending.contains(name)
        && ![own, reader].contains(&&home.shard)
        && member(view, &home.shard).is_ok()
    {
        (home.shard, home.number) = (own.clone(), home.number - 1);
    }
    deed
}

/// Enters a deed, if it is newer than what this shard knows.
pub fn learn(view: &View, deed: Deed, now: Now) -> Vec<Record> {
    let Deed {
        name,
        home,
        database,
        earlier,
    } = deed;
    if home.rank() <= view.map.home(&name).rank() {
        return Vec::new();
    }
    let arrives = database.as_ref().map(|(row, _)| row.id);
    let keeps = home.shard == *view.map.name() && home.id.is_some() && arrives.is_none();
    let mut records = Vec::new();
    for row in view.rows_named(&name).filter(|row| arrives != Some(row.id)) {
        let mut changed = match row.state {
            // A shard that has lost its newer state of a database goes on from the older one.
            State::Live if keeps => outranking(row, now),
            State::Incoming if keeps => continue,
            State::Live | State::Incoming => given_up(view, row, now),
            // Its archive is in use elsewhere, and must not expire.
            State::Dropped | State::Gone if home.id == Some(row.id) && !keeps => {
                given_up(view, row, now)
            }
            _ => row.clone(),
        };
        if changed.state.is_elsewhere() {
            // These files are no longer what the home is owed.
            changed.travel.end = None;
            changed.dropped_ms = earlier
                .iter()
                .find(|it| it.id == row.id)
                .map_or(changed.dropped_ms, |it| it.dropped_ms);
        }
        records.extend((changed != *row).then(|| changed.into()));
    }
    let unknown = earlier
        .into_iter()
        .filter(|row| !view.rows.contains_key(&row.id) && arrives != Some(row.id));
    records.extend(unknown.map(|row| {
        Row {
            state: State::Left,
            travel: Travel::default(),
            ..row
        }
        .into()
    }));
    if let Some((mut row, latest)) = database {
        // A replica that is away may have a copy from an earlier stay.
        let earlier_stay = view
            .rows
            .get(&row.id)
            .map_or(0, |old| old.travel.epoch(now.epoch));
        row.travel.anchor = Some(Anchor {
            shard: now.epoch,
            database: latest.max(earlier_stay) + 1,
        });
        records.push(row.into());
    }
    // The sender may be lost before it has told the directory.
    let is_pending = home.shard == *view.map.name() && home.shard != *FIRST;
    records.push(Record::Home(name, Home { is_pending, ..home }));
    records
}

/// The same for the newest deed of all shards, after each has recorded this one's new incarnation. A name that this shard
/// had forgotten is taken anew, as is one whose home was removed if this is the `heir`.
pub fn relearn(view: &View, mut deed: Deed, is_heir: bool, now: Now) -> Vec<Record> {
    let (own, known) = (view.map.name(), view.map.home(&deed.name));
    let is_forgotten = deed.home.shard == *own && deed.home.rank() > known.rank();
    let is_orphaned =
        is_heir && member(view, &deed.home.shard).is_err() && deed.home.rank() >= known.rank();
    if is_forgotten || is_orphaned {
        deed.home = Home {
            shard: own.clone(),
            number: deed.home.number + OUTBID,
            ..deed.home
        };
        if let Some((_, latest)) = &mut deed.database {
            *latest = generation_after(*latest, now.ms);
        }
    }
    learn(view, deed, now)
}

/// The removed shards whose names this one inherits.
pub fn bequeathing(view: &View) -> Vec<Name> {
    view.map
        .shards
        .values()
        .filter(|it| it.is_removed() && *view.map.name() == *FIRST)
        .map(|it| it.name.clone())
        .collect()
}

/// This shard's own deeds of those names, with which a comparison begins.
pub fn orphans(view: &View, now: Now) -> BTreeMap<Name, Deed> {
    let removed = bequeathing(view);
    view.map
        .homes
        .iter()
        .filter(|(_, home)| removed.contains(&home.shard))
        .map(|(name, _)| (name.clone(), deed(view, name, view.map.name(), now)))
        .collect()
}

/// Adds a shard's answer to a comparison.
pub fn keep_newest(newest: &mut BTreeMap<Name, Deed>, deeds: Vec<Deed>) {
    fn worth(deed: &Deed) -> impl Ord {
        (
            deed.home.rank(),
            deed.database.is_some(),
            deed.earlier.len(),
        )
    }

    for deed in deeds {
        if newest
            .get(&deed.name)
            .is_none_or(|known| worth(known) < worth(&deed))
        {
            newest.insert(deed.name.clone(), deed);
        }
    }
}

/// True if a comparison must [`relearn`] this newest deed. `removed` were [`bequeathing`] when it began.
pub fn concerns(view: &View, deed: &Deed, removed: &[Name]) -> bool {
    let (map, Deed { name, home, .. }) = (&view.map, deed);
    // A name that was passed on twice may have been here in between, and its sender may repeat that deed.
    let is_concerned = *map.name() == *FIRST
        || home.shard == *map.name()
        || home.number > 1
        || map.homes.contains_key(name);
    // A shard that is trusted gets its own names from their senders.
    removed.contains(&home.shard)
        || !map.is_compared() && is_concerned && home.rank() > map.home(name).rank()
}

/// The database that was last moved away under a name, while its files are kept.
pub fn reclaimable<'a>(view: &'a View, name: &Name) -> Result<&'a Row> {
    let last = view
        .rows_named(name)
        .filter(|row| row.state == State::Moved && row.dropped_ms.is_none())
        .max_by_key(|row| row.travel.number);
    last.ok_or_else(|| nothing_kept(name))
}

pub(crate) fn nothing_kept(name: &Name) -> WireError {
    refused(format!(
        "no shard that answers has kept files of `{name}` from a move: restore it from the archive"
    ))
}

/// Takes a moved database back. `newest` is the greatest home that any shard knows, asked after all have recorded that
/// its shard is doubted.
pub fn reclaim(view: &View, name: &Name, newest: &Home, now: Now) -> Result<Vec<Record>> {
    view.check_trusted()?;
    if view.named(name).or(view.incoming(name)).is_some() {
        return Err(exists(name));
    }
    if view.map.home(name).rank() > newest.rank() {
        return Err(elsewhere(name).into());
    }
    let row = outranking(reclaimable(view, name)?, now);
    let home = Home {
        shard: view.map.name().clone(),
        // The lost home may have outbid, or even reclaimed, and told nobody. The clock orders two reclaims.
        number: (newest.number + 2 * OUTBID).max(now.ms.unsigned_abs()),
        id: Some(row.id),
        is_pending: true,
    };
    Ok(vec![row.into(), Record::Home(name.clone(), home)])
}

/// An incoming database becomes live, once the in-sync set has its history up to `end` and an epoch record after that.
pub fn arrive(view: &View, id: Id, end: Mark) -> Vec<Record> {
    let row = view
        .rows
        .get(&id)
        .filter(|row| row.state == State::Incoming && row.travel.end == Some(end));
    let live = |row: &Row| Row {
        state: State::Live,
        travel: Travel {
            anchor: row.travel.anchor,
            ..Travel::default()
        },
        ..row.clone()
    };
    row.map(|row| live(row).into()).into_iter().collect()
}

/// The home and the directory have this record.
pub fn delivered(view: &View, name: &Name, told: &Home) -> Vec<Record> {
    let home = Some(view.map.home(name)).filter(|home| home.rank() == told.rank());
    home.map(|home| {
        Record::Home(
            name.clone(),
            Home {
                is_pending: false,
                ..home
            },
        )
    })
    .into_iter()
    .collect()
}

fn given_up(view: &View, row: &Row, now: Now) -> Row {
    let travel = Travel {
        left_ms: Some(now.ms),
        number: (row.state == State::Live).then(|| view.map.home(&row.name).number),
        anchor: row.travel.anchor,
        ..Travel::default()
    };
    let state = if row.state == State::Gone {
        State::Left
    } else {
        State::Moved
    };
    Row {
        state,
        dropped_ms: None,
        travel,
        ..row.clone()
    }
}

/// Live, in an epoch above whatever another shard has written to its archive.
fn outranking(row: &Row, now: Now) -> Row {
    let anchor = Anchor {
        shard: now.epoch,
        database: generation_after(row.travel.epoch(now.epoch), now.ms),
    };
    Row {
        state: State::Live,
        travel: Travel {
            anchor: Some(anchor),
            ..Travel::default()
        },
        ..row.clone()
    }
}

pub(crate) fn sender(view: &View) -> Sender {
    let incarnation = view.map.own.as_ref().map_or(0, |own| own.incarnation);
    Sender {
        shard: view.map.name().clone(),
        incarnation,
        revision: view.revision,
    }
}
