//! Copies the objects of a discarded history, and tells them from those of the live one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use tidegate_engine::Seq;
use tidegate_replica::archive::line::Mark;
use tidegate_replica::history::Standing;

use crate::destination::{Destination, GLIMPSE, HEADS, exists, pieces_ahead, read_ahead};
use crate::folder::{BASES, COPIES, Folder, LINKS, RENEW};
use crate::found::BASE;
use crate::rivals::{End, rank};
use crate::{Error, gaps, retention};

/// An object is copied in memory. Only a log segment of the first format can be longer than this.
const OBJECT_BYTES_MAX: usize = 512 << 20;

/// A backup or a log segment.
struct Item {
    kind: &'static str,
    mark: Mark,
    head: String,
    pieces: Vec<String>,
}

/// Copies an archive from the base backup with which a restore to this time begins.
pub(super) fn copy_as_of(folder: &Folder, ms: i64, to: &Destination) -> Result<(), Error> {
    let start = last_base(folder, |end| end.committed_ms <= ms)?;
    copy(folder, start, &items(folder, start)?, to)
}

/// Copies an archive from the last base backup that both histories share. Returns the names of the objects that are
/// not on the live history, in the order of their removal.
pub(super) fn copy_rival(
    folder: &Folder,
    own: &Standing,
    to: &Destination,
) -> Result<Vec<String>, Error> {
    let start = last_base(folder, |end| end.id.is_on(own))?;
    let all = items(folder, start)?;
    copy(folder, start, &all, to)?;
    let mut foreign = foreign(folder, &all, own)?;
    foreign.sort_by_key(|it| Reverse(rank(it.mark)));
    let mut names = Vec::new();
    for item in &foreign {
        names.push(item.head.clone());
        names.extend_from_slice(&item.pieces);
    }
    if let Some(fork) = foreign.iter().map(|it| it.mark.at.get()).min() {
        names.extend(gaps::names(folder, fork..)?);
    }
    // The other history's retention would go on hiding the live one's positions.
    if start.is_none() {
        names.extend(
            folder
                .kept()?
                .into_iter()
                .map(|it| retention::kept_name(folder, it)),
        );
    }
    Ok(names)
}

/// Finds the newest base backup that passes a test, among those that no later epoch has cut off.
fn last_base(folder: &Folder, fits: impl Fn(End) -> bool) -> Result<Option<Mark>, Error> {
    let bases = folder.list_bases(BASES)?;
    let all = &bases | &folder.list_segments(Seq::ZERO)?;
    for mark in bases.into_iter().rev().filter(|it| !it.is_left(&all)) {
        if End::of(folder, BASES, mark)?.is_some_and(&fits) {
            return Ok(Some(mark));
        }
    }
    Ok(None)
}

/// Lists the finished items from a base backup on, or all of them, also those that retention has given up.
fn items(folder: &Folder, start: Option<Mark>) -> Result<Vec<Item>, Error> {
    let is_wanted = |mark: &Mark| start.is_none_or(|it| mark.at >= it.at || mark.epoch > it.epoch);
    let (site, log) = (folder.site(), folder.below(LINKS));
    let mut named: BTreeMap<(&'static str, Mark), Vec<String>> = BTreeMap::new();
    for kind in [BASES, COPIES] {
        for mark in folder.marks(kind)?.into_iter().filter(is_wanted) {
            let dir = format!("{}/{mark}", folder.below(kind));
            let names = site.names(&dir)?.into_iter();
            named.insert(
                (kind, mark),
                names.map(|it| format!("{dir}/{it}")).collect(),
            );
        }
    }
    for name in site.names_from(&log, "")? {
        let mark = name
            .split('.')
            .next()
            .and_then(|it| it.parse::<Mark>().ok());
        if let Some(mark) = mark.filter(is_wanted) {
            named
                .entry((LINKS, mark))
                .or_default()
                .push(format!("{log}/{name}"));
        }
    }
    let items = named.into_iter().filter_map(|((kind, mark), mut pieces)| {
        let at = pieces
            .iter()
            .position(|it| it.ends_with(BASE) || *it == folder.link_name(mark))?;
        let head = pieces.swap_remove(at);
        Some(Item {
            kind,
            mark,
            head,
            pieces,
        })
    });
    Ok(items.collect())
}

fn foreign<'a>(folder: &Folder, all: &'a [Item], own: &Standing) -> Result<Vec<&'a Item>, Error> {
    let (first, mut ends) = (folder.first()?, Vec::new());
    let read = |item: &Item| End::of(folder, item.kind, item.mark);
    read_ahead(HEADS, all, read, |end| end.map(|end| ends.push(end)))?;
    let (live, mut rest): (Vec<_>, Vec<_>) = all.iter().zip(ends).partition(|(item, end)| {
        (item.kind == COPIES || item.mark.at >= first) && end.is_some_and(|it| it.id.is_on(own))
    });
    let segments = live.iter().filter(|(it, _)| it.kind == LINKS);
    let segments = BTreeSet::from_iter(segments.map(|(it, _)| it.mark));
    // After a failover, the live history may go on from the middle of a log segment.
    rest.retain(|(item, end)| {
        let within = |it: &&Mark| end.is_some_and(|end| it.at < end.id.mark.at);
        let mut later = segments.range(item.mark..).take_while(within);
        !later.any(|it| it.at > item.mark.at && it.epoch > item.mark.epoch)
    });
    Ok(rest.into_iter().map(|(item, _)| item).collect())
}

fn copy(folder: &Folder, start: Option<Mark>, all: &[Item], to: &Destination) -> Result<(), Error> {
    let requests = folder.below(RENEW);
    let mut first = gaps::names(folder, start.map_or(0, |it| it.at.get())..)?;
    first.extend(
        folder
            .site()
            .names(&requests)?
            .iter()
            .map(|it| format!("{requests}/{it}")),
    );
    first.extend(all.iter().flat_map(|it| it.pieces.clone()));
    let one = |name: &String| copy_object(folder.site(), name, to);
    for names in [first, all.iter().map(|it| it.head.clone()).collect()] {
        read_ahead(pieces_ahead(), &names, one, |copied| copied)?;
    }
    let oldest = folder.list_bases(BASES)?.first().copied();
    match start
        .filter(|_| start != oldest)
        .or(folder.kept()?.pop_last())
    {
        Some(mark) => retention::begin_with(
            &Folder::new(to, folder.cluster()),
            mark,
            tidegate_engine::clock::now_ms(),
        ),
        None => Ok(()),
    }
}

/// The copy is read back, because the original may be removed afterwards.
fn copy_object(from: &Destination, name: &str, to: &Destination) -> Result<(), Error> {
    let bytes = match read_whole(from, name) {
        Ok(Some(bytes)) => bytes,
        // No restore could read it either.
        Ok(None) | Err(Error::Damaged(_)) => return Ok(()),
        Err(error) => return Err(error),
    };
    if !exists(to, name)? {
        to.create(name, bytes.clone())?;
    }
    match read_whole(to, name)? == Some(bytes) {
        true => Ok(()),
        false => {
            Err(Error::changed(to, name).within("remove this copy, and run the command again"))
        }
    }
}

fn read_whole(site: &Destination, name: &str) -> Result<Option<Vec<u8>>, Error> {
    let Some(glimpse) = site.fetch(name, 0, GLIMPSE)? else {
        return Ok(None);
    };
    let Some(total) = usize::try_from(glimpse.total)
        .ok()
        .filter(|it| *it <= OBJECT_BYTES_MAX)
    else {
        let place = site.place(name);
        return Err(Error::Failed(format!(
            "{place} is larger than 512 MiB: give this cluster a new backup.to instead"
        )));
    };
    Ok(site.fetch(name, 0, total.max(GLIMPSE))?.map(|it| it.bytes))
}
