//! Compares a database's history with a whole folder, before any file runs (ADR 410).

use std::collections::{BTreeMap, BTreeSet};

use tidegate_databases::migration_text::{Format, digits_of, padded, version_of};

use super::file::File;
use super::history::History;
use super::{Order, Result, about, refused};

pub(super) const WAYS_OUT: &str = "If the database already has a file's changes, record it with --baseline FILE. To run it, pass --accept-history";

/// Larger versions are taken for dates, between which a gap means nothing.
const SERIAL_MAX: u64 = 9999;

pub(super) struct Agreement<'a> {
    order: &'a Order,
    history: &'a History,
    /// These files are applied, or are about to be recorded by a baseline.
    applied: &'a [&'a File],
    /// These of them are about to be recorded.
    baseline: &'a [&'a File],
    /// The history has these names, and the folder does not.
    pub missing: Vec<&'a str>,
}

impl<'a> Agreement<'a> {
    pub fn of(
        order: &'a Order,
        history: &'a History,
        applied: &'a [&'a File],
        baseline: &'a [&'a File],
    ) -> Self {
        let files = BTreeMap::from_iter(order.files.iter().map(|it| (&it.name, it)));
        let mut missing = history.missing_of_tools(order);
        for record in &history.records {
            match files.get(&record.name) {
                None => missing.push(&record.name),
                // A baseline stands for the missing files that were applied before it.
                Some(file)
                    if record.state == "applied"
                        && record.statements == 0
                        && file.has_statements(order.format) =>
                {
                    missing.clear()
                }
                Some(_) => {}
            }
        }
        Self {
            order,
            history,
            applied,
            baseline,
            missing,
        }
    }

    /// Fails unless the pending files continue the history.
    pub fn check(&self, pending: &[&File]) -> Result<()> {
        let records = &self.history.records;
        if let Some(begun) = records
            .iter()
            .find(|it| it.state != "applied" && self.missing.contains(&it.name.as_str()))
        {
            return Err(refused(format!(
                "`{}` was begun and not finished, and the folder lacks it: put it back, or pass --accept-history",
                begun.name
            )));
        }
        self.check_squash()?;
        let begins_anew = self.begins_anew(pending);
        let holes = self.holes();
        let newest = self.applied.iter().map(|it| self.version(&it.name)).max();
        // An old file may be removed from the middle, unless a pending one resembles it.
        let hole = |file: &File| {
            let is_suspect =
                |it: &str| Some(self.version(it)) >= newest || share_a_word(&file.name, it);
            let it = holes.iter().rfind(|it| is_suspect(it))?;
            Some(format!(
                "`{it}`, which is applied, has left the folder while older files remain, so it could run twice under this name"
            ))
        };
        for file in pending
            .iter()
            .filter(|it| self.history.record(it).is_none())
        {
            let conflict = self
                .missing
                .iter()
                .filter(|it| !begins_anew || share_a_word(&file.name, it))
                .find_map(|it| self.conflict(&file.name, it));
            if let Some(why) = conflict.or_else(|| hole(file)).or_else(|| self.doubt(file)) {
                return Err(about(&file.name, refused(format!("{why}. {WAYS_OUT}"))));
            }
        }
        Ok(())
    }

    /// Tells whether the numbering starts again after a squash, so that equal versions alone mean nothing.
    fn begins_anew(&self, pending: &[&File]) -> bool {
        let first = pending.first().map(|it| self.version(&it.name));
        !self.baseline.is_empty()
            && self.applied.len() == self.baseline.len()
            && self.missing.len() > 1
            && first == self.missing.iter().map(|it| self.version(it)).min()
    }

    /// Returns the missing files that come after one that remains. Removing the oldest files leaves no such hole.
    pub fn holes(&self) -> Vec<&'a str> {
        let place = |name: &str| (self.version(name), padded(name));
        let has_numbers = self
            .applied
            .iter()
            .any(|it| !self.version(&it.name).is_empty());
        let new = BTreeSet::from_iter(self.baseline.iter().map(|it| &it.name));
        let remaining = self
            .applied
            .iter()
            .filter(|it| !new.contains(&it.name))
            .map(|it| place(&it.name));
        let Some(oldest) = remaining
            .filter(|it| !has_numbers || !it.0.is_empty())
            .min()
        else {
            return Vec::new();
        };
        let covered = self.baseline.last().map(|it| self.version(&it.name));
        // The history of another tool is judged by the first run.
        let records = &self.history.records;
        let open = BTreeSet::from_iter(
            records
                .iter()
                .filter(|it| !it.is_removed)
                .map(|it| it.name.as_str()),
        );
        let mut holes = self.missing.clone();
        holes.retain(|it| {
            (records.is_empty() || open.contains(it))
                && place(it) > oldest
                && Some(self.version(it)) > covered
        });
        holes
    }

    /// Fails if a baseline replaces the oldest files, and the versions suggest that the database lacks some of them.
    fn check_squash(&self) -> Result<()> {
        let newest = self.missing.iter().max_by_key(|it| self.version(it));
        let (Some(base), Some(newest)) = (self.baseline.last(), newest) else {
            return Ok(());
        };
        let (ours, theirs) = (self.version(&base.name), self.version(newest));
        if self.applied.len() > self.baseline.len() || theirs.is_empty() || ours == theirs {
            return Ok(());
        }
        let next = self.order.files.get(self.order.baseline_length());
        let next = next.and_then(|it| self.version(&it.name).first().copied());
        if ours > theirs
            || next.is_some_and(|it| it <= SERIAL_MAX && it.saturating_sub(theirs[0]) > 1)
        {
            return Err(refused(format!(
                "the history ends with `{newest}`, and `{}` may stand for later files: apply the old folder first. If \
                 the database lacks nothing, give the baseline the version of `{newest}`, or pass --accept-history",
                base.name
            )));
        }
        Ok(())
    }

    fn version(&self, name: &str) -> Vec<u64> {
        match self.order.format {
            Some(Format::Plain) if !version_of(name).is_empty() => version_of(name),
            _ => Vec::from_iter(digits_of(name).parse().ok()),
        }
    }

    /// Says why a pending file may repeat an applied one that is missing.
    fn conflict(&self, name: &str, missing: &str) -> Option<String> {
        let (ours, theirs) = (self.version(name), self.version(missing));
        let is_earlier = match (ours.is_empty(), theirs.is_empty()) {
            (false, false) => ours < theirs,
            // An unnumbered file sorts after all future versions, so its place says nothing among numbered ones.
            (false, true) => self
                .history
                .records
                .iter()
                .all(|it| self.version(&it.name).is_empty()),
            (true, false) => self.applied.is_empty(),
            (true, true) => padded(&name.to_lowercase()) <= padded(&missing.to_lowercase()),
        };
        let relation = if !ours.is_empty() && ours == theirs {
            "has the version of"
        } else if is_earlier {
            "does not come after"
        } else if is_titled_alike(name, missing)
            && !self.applied.is_empty()
            && self
                .applied
                .iter()
                .all(|it| self.version(&it.name) <= theirs || theirs.is_empty())
        {
            "is named like"
        } else {
            return None;
        };
        Some(format!(
            "the file {relation} `{missing}`, which is applied but is not in the folder, so it could run twice"
        ))
    }

    /// Says why the folder's tool would not run a pending file.
    fn doubt(&self, file: &File) -> Option<String> {
        let later = self.applied.iter().find(|it| it.number() > file.number())?;
        (self.order.format == Some(Format::NpmSqlite)).then(|| {
            format!(
                "npm's sqlite would pass over the file, because `{}` is applied",
                later.name
            )
        })
    }
}

/// dbmate and Prisma sort by characters, so that 10 precedes 2. The command sends that order only when it is told to.
pub(super) fn check_order(format: Option<Format>, pending: &[&File]) -> Result<()> {
    let (tool, ending) = match format {
        Some(Format::Dbmate) => ("dbmate", ".sql"),
        Some(Format::Prisma) => ("prisma", ""),
        _ => return Ok(()),
    };
    let key = |file: &File| format!("{}{ending}", file.name);
    match pending.windows(2).find(|it| key(it[0]) > key(it[1])) {
        Some(pair) => Err(refused(format!(
            "{tool} would run `{}` before `{}`: pass --format {tool} for that order, or --format plain to go by number",
            pair[1].name, pair[0].name
        ))),
        None => Ok(()),
    }
}

fn share_a_word(one: &str, other: &str) -> bool {
    let words = |name: &str| {
        let all = name
            .split(|it: char| !it.is_alphabetic())
            .map(str::to_lowercase);
        BTreeSet::from_iter(all.filter(|it| !matches!(it.as_str(), "" | "v" | "up")))
    };
    !words(one).is_disjoint(&words(other))
}

/// Tells whether two names are equal after their versions.
pub(super) fn is_titled_alike(one: &str, other: &str) -> bool {
    let title = |name: &str| {
        let rest = name
            .trim_start_matches(['V', 'v'])
            .trim_start_matches(|it: char| !it.is_alphabetic());
        rest.trim_end_matches(".up").to_lowercase()
    };
    title(one) == title(other) && !matches!(title(one).as_str(), "" | "up")
}
