//! The drill's checker for named databases. No I/O.
//!
//! A name has many **lives**: each create, fork and restore begins one. The orders tell which lives a name may have had
//! at each moment. That tells where a write may have gone and what a copy began with, and so which rows each life must
//! hold and which it may. What is indeterminate, or fell into an accepted loss, is decided when the cluster is next calm.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::guarantees::Keys;
use crate::history::{Fate, Record};

/// What a client did to one name.
#[derive(Debug, Clone)]
pub struct Act {
    /// The database.
    pub name: &'static str,
    /// The node that it was sent to.
    pub via: String,
    /// What was asked.
    pub kind: Kind,
    /// The database's id, if the answer had it.
    pub id: Option<String>,
    /// The epoch, if the answer had it.
    pub epoch: Option<u64>,
    /// The answer said that a copy may lack changes.
    pub has_warned: bool,
}

/// A write or an order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Of the row with this key.
    Write(i64),
    /// An empty database.
    Create,
    /// Its files stay.
    Drop,
    /// A dropped one.
    BringBack,
    /// A fork, or from its own name a restore.
    Copy {
        /// The source.
        from: &'static str,
        /// The second that is copied, unless it is the present.
        at: Option<Duration>,
    },
}

/// A live database of a calm cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    /// Its id.
    pub id: String,

    /// Its rows.
    pub keys: Keys,
}

/// See the module's head.
#[derive(Debug, Default)]
pub struct Lives {
    /// Acknowledged rows that were found where they belong.
    pub confirmed: Keys,
    /// Acknowledged rows that an accepted loss took from a live database.
    pub lost: Keys,
    /// Rows that forks and restores had to begin with, and were found with.
    pub inherited: usize,
    lives: Vec<Life>,
    spans: Vec<Span>,
    writes: BTreeMap<i64, Record<Act>>,
    violations: Vec<String>,
}

#[derive(Debug)]
struct Life {
    origin: Record<Act>,
    /// Those that are known. It gets another each time that it comes back from the archive.
    ids: BTreeSet<String>,
    must: Keys,
    may: Keys,
    /// Written to this one.
    acknowledged: Keys,
    /// Of `must`, until it is first found.
    inherited: usize,
}

/// What a name stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Meaning {
    Nothing,
    Live(usize),
    Dropped(usize),
}

/// A time in which a name may have had a meaning.
#[derive(Debug)]
struct Span {
    name: &'static str,
    meaning: Meaning,
    during: Range<Duration>,
}

impl Meaning {
    fn live(self) -> Option<usize> {
        self.life().filter(|life| self == Self::Live(*life))
    }

    fn life(self) -> Option<usize> {
        match self {
            Self::Nothing => None,
            Self::Live(life) | Self::Dropped(life) => Some(life),
        }
    }
}

impl Lives {
    /// None of these exists yet.
    pub fn new(names: &[&'static str]) -> Self {
        let mut lives = Self::default();
        names
            .iter()
            .for_each(|name| lives.open(name, Meaning::Nothing, Duration::ZERO));
        lives
    }

    /// Judges the acts since the last calm, and gives the violations. The orders for one name must not overlap, and none
    /// may follow an indeterminate one.
    pub fn calm(
        &mut self,
        acts: &[Record<Act>],
        may_be_lost: impl Fn(&Record<Act>) -> bool,
        found: &BTreeMap<&'static str, Option<Found>>,
        now: Duration,
    ) -> Vec<String> {
        let is_certain = |act: &Record<Act>| act.fate == Fate::Acknowledged && !may_be_lost(act);
        let first_new = self.lives.len();
        for act in acts.iter().filter(|act| act.fate != Fate::Failed) {
            self.order(act, is_certain(act));
        }

        for act in acts {
            self.write(
                act,
                is_certain(act),
                found.get(act.op.name).and_then(Option::as_ref),
            );
        }
        // Twice, because the answer for a copy can overtake that for its source.
        for _ in 0..2 {
            (first_new..self.lives.len()).for_each(|life| self.inherit(life));
        }
        for (name, found) in found {
            self.decide(name, found.as_ref(), now);
        }
        std::mem::take(&mut self.violations)
    }

    fn order(&mut self, act: &Record<Act>, is_certain: bool) {
        let Act { name, kind, .. } = act.op;
        let before = self.possible(name, act.started..act.ended);
        let (live, absent): (Vec<_>, Vec<_>) =
            before.into_iter().partition(|it| it.live().is_some());
        let (after, is_possible): (Vec<_>, _) = match kind {
            Kind::Write(_) => return,
            Kind::Drop | Kind::BringBack => {
                let drops = kind == Kind::Drop;
                let meant = self.with_id(if drops { live } else { absent }, act.op.id.as_ref());
                let becomes = if drops {
                    Meaning::Dropped
                } else {
                    Meaning::Live
                };
                (
                    meant.iter().copied().map(becomes).collect(),
                    !meant.is_empty(),
                )
            }
            Kind::Create | Kind::Copy { .. } => {
                self.lives.push(Life {
                    origin: act.clone(),
                    ids: act.op.id.iter().cloned().collect(),
                    must: Keys::new(),
                    may: Keys::new(),
                    acknowledged: Keys::new(),
                    inherited: 0,
                });
                let replaces = matches!(kind, Kind::Copy { from, .. } if from == name);
                (
                    vec![Meaning::Live(self.lives.len() - 1)],
                    replaces || !absent.is_empty(),
                )
            }
        };
        if is_certain {
            if !is_possible {
                self.violations
                    .push(format!("an order contradicts those before it: {act:?}"));
            }
            self.close(name, act.ended);
        }
        after
            .into_iter()
            .for_each(|it| self.open(name, it, act.started));
    }

    /// Ends the doubt about a name. Under a new id, it has the life that fits its rows.
    fn decide(&mut self, name: &'static str, found: Option<&Found>, now: Duration) {
        let mut possible = self.possible(name, now..now);
        possible.retain(|it| it.live().is_some() == found.is_some());
        if let Some(Found { id, keys }) = found {
            let fitting = self
                .with_id(std::mem::take(&mut possible), Some(id))
                .into_iter()
                .min_by_key(|life| {
                    let Life { must, may, ids, .. } = &self.lives[*life];
                    ((must - keys).len() + (keys - may).len(), ids.len())
                });
            if let Some(life) = fitting {
                self.lives[life].ids.insert(id.clone());
                self.compare(life, keys);
                possible.insert(Meaning::Live(life));
            }
        }
        if possible.is_empty() {
            let state = found.map_or("gone", |found| &found.id);
            self.violations.push(format!(
                "{name} is {state} at {now:.1?}, which no order explains"
            ));
        }
        self.close(name, now);
        possible.into_iter().for_each(|it| self.open(name, it, now));
    }

    /// Of these lives, those that may have this id.
    fn with_id(
        &self,
        meanings: impl IntoIterator<Item = Meaning>,
        id: Option<&String>,
    ) -> Vec<usize> {
        let known = id.and_then(|id| self.lives.iter().position(|life| life.ids.contains(id)));
        let lives = meanings.into_iter().filter_map(Meaning::life);
        lives
            .filter(|life| known.is_none_or(|known| known == *life))
            .collect()
    }

    fn write(&mut self, act: &Record<Act>, is_certain: bool, found: Option<&Found>) {
        let Kind::Write(key) = act.op.kind else {
            return;
        };
        self.writes.insert(key, act.clone());
        if act.fate == Fate::Failed {
            return;
        }
        let (possible, id) = (self.possible(act.op.name, window(act)), act.op.id.as_ref());
        let homes = self.with_id(possible.into_iter().filter(|it| it.live().is_some()), id);
        for life in &homes {
            self.lives[*life].may.insert(key);
        }
        match homes[..] {
            [] if is_certain => self
                .violations
                .push(format!("a database that was not live acknowledged {act:?}")),
            [life] if act.fate == Fate::Acknowledged => {
                self.lives[life].acknowledged.insert(key);
                self.lives[life].must.extend(is_certain.then_some(key));
            }
            _ if is_certain
                && found.is_some_and(|it| Some(&it.id) == id && !it.keys.contains(&key)) =>
            {
                self.violations.push(format!("its database lacks {act:?}"));
            }
            _ => {}
        }
    }

    /// A copy holds what its source had acknowledged before, and nothing that was sent afterwards.
    fn inherit(&mut self, life: usize) {
        let origin = &self.lives[life].origin;
        let Kind::Copy { from, at } = origin.op.kind else {
            return;
        };
        let moment = at.map_or(window(origin), |at| at..at + Duration::from_secs(1));
        let possible = self.possible(from, moment.clone());
        let sources = || {
            possible
                .iter()
                .filter_map(|it| Some(&self.lives[it.life()?]))
        };
        let mut may: Keys = sources().flat_map(|source| &source.may).copied().collect();
        may.retain(|key| self.writes[key].started <= moment.end);
        let is_due = |key: &i64| {
            !origin.op.has_warned
                && window(&self.writes[key]).end < moment.start
                && sources().all(|it| it.must.contains(key))
        };
        let must: Keys = may.iter().copied().filter(is_due).collect();
        let life = &mut self.lives[life];
        life.inherited = must.len();
        life.must.extend(must);
        life.may.extend(may);
    }

    fn compare(&mut self, life: usize, keys: &Keys) {
        let life = &mut self.lives[life];
        for (wrong, what) in [
            (&life.must - keys, "lacks"),
            (keys - &life.may, "must not have"),
        ] {
            if let Some(key) = wrong.first() {
                let (name, count, write) = (life.origin.op.name, wrong.len(), self.writes.get(key));
                self.violations.push(format!(
                    "{name} {what} {count} rows, first {key}: {write:?}. It began with {:?}",
                    life.origin
                ));
            }
        }
        self.confirmed.extend(&life.acknowledged & keys);
        self.lost.extend(&life.acknowledged - keys);
        self.inherited += std::mem::take(&mut life.inherited);
        life.must.clone_from(keys);
    }

    fn possible(&self, name: &str, time: Range<Duration>) -> BTreeSet<Meaning> {
        let meets = |it: &&Span| {
            it.name == name && it.during.start <= time.end && time.start < it.during.end
        };
        self.spans
            .iter()
            .filter(meets)
            .map(|span| span.meaning)
            .collect()
    }

    fn open(&mut self, name: &'static str, meaning: Meaning, at: Duration) {
        let during = at..Duration::MAX;
        self.spans.push(Span {
            name,
            meaning,
            during,
        });
    }

    fn close(&mut self, name: &str, at: Duration) {
        for span in self.spans.iter_mut().filter(|span| span.name == name) {
            span.during.end = span.during.end.min(at);
        }
    }
}

/// A write that a database acknowledged in one epoch, although it was sent after an answer from a later one. Each owner
/// has epochs of its own, so there were two.
pub fn late_owner<'a>(acts: impl Iterator<Item = &'a Record<Act>>) -> Option<String> {
    let placed: Vec<_> = acts
        .filter(|it| it.fate == Fate::Acknowledged && it.op.epoch.is_some())
        .collect();
    placed.iter().find_map(|late| {
        let newer = placed.iter().find(|it| {
            it.ended < late.started && it.op.epoch > late.op.epoch && it.op.id == late.op.id
        })?;
        Some(format!("two owners: {late:?} after {newer:?}"))
    })
}

/// When it may have taken effect.
fn window(act: &Record<Act>) -> Range<Duration> {
    match act.fate {
        Fate::Indeterminate => act.started..Duration::MAX,
        _ => act.started..act.ended,
    }
}

#[cfg(test)]
mod tests {
    use super::Kind::{BringBack, Create, Drop, Write};
    use super::*;
    use crate::history::Fate::{Acknowledged, Failed, Indeterminate};

    /// Whether `a` may end with these rows, in the life that the act of that number began. Act `n` runs in second `10 n`.
    fn allows(
        acts: &[(&'static str, Kind, Fate)],
        is_lossy: bool,
        end: Option<(i64, &[i64])>,
    ) -> bool {
        let record = |(number, &(name, kind, fate)): (u32, &(&'static str, Kind, Fate))| {
            let begins = fate == Acknowledged && matches!(kind, Create | Kind::Copy { .. });
            let (via, id) = (String::new(), begins.then(|| number.to_string()));
            let started = Duration::from_secs(10) * number;
            let op = Act {
                name,
                via,
                kind,
                id,
                epoch: None,
                has_warned: false,
            };
            Record {
                op,
                fate,
                started,
                ended: started + Duration::from_secs(1),
            }
        };
        let acts: Vec<_> = (0..).zip(acts).map(record).collect();
        let found = end.map(|(id, keys)| Found {
            id: id.to_string(),
            keys: keys.iter().copied().collect(),
        });
        let (found, now) = ([("a", found)].into(), Duration::from_secs(999));
        Lives::new(&["a", "b"])
            .calm(&acts, |_| is_lossy, &found, now)
            .is_empty()
    }

    #[test]
    fn lost_failed_and_foreign_rows_are_found() {
        let acts = [
            ("a", Create, Acknowledged),
            ("b", Create, Acknowledged),
            ("a", Write(1), Acknowledged),
            ("a", Write(2), Indeterminate),
            ("a", Write(3), Failed),
            ("b", Write(4), Acknowledged),
            ("a", Drop, Acknowledged),
            ("a", BringBack, Acknowledged),
        ];
        let ends_with = |is_lossy, keys: &[i64]| allows(&acts, is_lossy, Some((0, keys)));
        assert!(ends_with(false, &[1]) && ends_with(false, &[1, 2]) && ends_with(true, &[]));
        assert!(!ends_with(false, &[2]) && !ends_with(true, &[1, 3]) && !ends_with(true, &[1, 4]));
        assert!(!allows(&acts, false, None) && !allows(&acts[..7], false, Some((0, &[1]))));
    }

    #[test]
    fn an_indeterminate_restore_happens_wholly_or_not_at_all() {
        let at = Some(Duration::from_secs(15));
        let acts = [
            ("a", Create, Acknowledged),
            ("a", Write(1), Acknowledged),
            ("a", Write(2), Acknowledged),
            ("a", Kind::Copy { from: "a", at }, Indeterminate),
        ];
        let ends_as = |life, keys: &[i64]| allows(&acts, false, Some((life, keys)));
        assert!(ends_as(0, &[1, 2]) && ends_as(3, &[1]));
        assert!(!ends_as(0, &[1]) && !ends_as(3, &[2]) && !ends_as(3, &[]));
        let mut acts = acts;
        acts[3].2 = Acknowledged;
        assert!(!allows(&acts, false, Some((3, &[1, 2]))));
    }
}
