//! The drill's checker: holds what clients and the operator saw to the guarantees. No I/O.
//!
//! The drill reports observations, and what it has destroyed. Whether they are allowed is decided here alone.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::time::Duration;

use super::canary;
use super::losses::Causes;
use super::rivals::Rivals;
use crate::history::{Fate, Record};

/// A node's recoverable time is in whole seconds, and a replica that is cut off stays ready for five.
const GREEN_SLACK: Duration = Duration::from_secs(7);
/// Without a fault, a write reaches every replica and the archive within ten of the archive's periods.
const COPYING_MAX: Duration = Duration::from_secs(10);
/// A violation with these words is only an expired wait.
pub(crate) const LATE: &str = "missed deadline";
pub(crate) const CAST_OUT: &str = "a machine that was given up acknowledged it";
const UNREPLICATED: &str = "a failover with ack 0 cut it off";
const ACCEPTED: &str =
    "a pair's primary may have gone on alone, and the operator accepted the loss";
/// Stands for the level of a read that names none.
pub const NO_LEVEL: &str = "none";

/// The keys of the writes that a database holds.
pub type Keys = BTreeSet<i64>;

/// One write of a client.
#[derive(Debug, Clone)]
pub struct Write {
    /// The key of the row that it leaves.
    pub key: i64,
    /// The node that it was sent to.
    pub via: String,
    /// Where the response placed it, if it did.
    pub position: Option<Position>,
    /// The error that it got, if any.
    pub error: String,
}

/// A read that did not find a row which was acknowledged longer ago than its level of freshness allows.
#[derive(Debug, Clone)]
pub struct Miss {
    /// The key of the row.
    pub key: i64,
    /// The node that it was sent to, or each one that a proxy may have chosen.
    pub via: Vec<String>,
    /// What it asked for.
    pub level: &'static str,
    /// When it was sent.
    pub at: Duration,
}

/// The value of a `tidegate-position` header.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Position {
    /// The cluster's id.
    pub cluster: String,
    /// The epoch.
    pub epoch: u64,
    /// The position in the log.
    pub seq: u64,
}

/// A line of `tidegate history`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Epoch {
    /// Its number.
    pub epoch: u64,
    /// Its first position.
    pub first_seq: u64,
    /// Why it began, and what was lost.
    pub why: String,
}

/// What the cluster's settings promise of an acknowledged write.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Promise {
    /// A failover may take it, as with `ack = 0`.
    #[default]
    Asynchronous,
    /// Only a promotion that accepts a loss may take it, as in a static pair with default settings (G19, G91).
    WhileAttached,
    /// No failover takes it, and a voter's read without a level sees it (G22, G91, G92).
    Synchronous,
}

/// What must hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// No client, peer, feed or restore sees a value that nobody wrote.
    OnlyWritten,
    /// A node whose disk is sound never reports damage, whatever crashes.
    NoFalseDamage,
    /// One tenant's damage stops no other database's writes.
    OthersGoOn,
    /// Three managed data members with `ack` 1 or more lose nothing to one damaged copy, and heal without an operator.
    Heals,
    /// No two primaries acknowledge that could know of each other (G21).
    OnePrimary,
    /// An acknowledged write is live, or recorded as lost; a failed one is not there (G19, G22).
    EveryWrite,
    /// Transfers are whole, constraints hold, and a consumer of the feed has the live rows (G5, G39).
    CommittedState,
    /// A restore to a time that succeeded without a warning gives the same rows again (G26).
    SameRestore,
    /// A green status means restorable (G27).
    GreenRestores,
    /// The archive follows the writes while a node and the store are well.
    ArchiveAdvances,
    /// A member that a majority cannot reach neither leads nor coordinates.
    ReachableLeads,
    /// No node ends by itself, and the manual's steps make every node ready.
    WayOut,
    /// A named database exists as its orders say, with every acknowledged row and no other.
    EveryDatabase,
    /// A token sees nothing of a database that it is not for.
    Isolation,
    /// A read is as fresh as it asked to be (G59), and a voter's read without a level is current (G92).
    FreshReads,
    /// When two histories meet, that of the real voters' majority goes on, and the other's loss is recorded (G46).
    RightHistory,
    /// A node's use of resources levels off.
    LevelsOff,
    /// No load from clients gets a node killed for memory, or causes an election.
    BearsLoad,
}

/// The time for which a machine that was given up stood outside the cluster.
#[derive(Debug, Clone)]
struct Outcast {
    during: Range<Duration>,
    /// From when on it could know of its successor.
    knows: Duration,
}

/// See the module's head.
#[derive(Debug, Default)]
pub struct Checker {
    promise: Promise,
    /// When that promise began to hold.
    promised: Duration,
    /// Until when each of these nodes did not owe current reads.
    lagging: BTreeMap<String, Duration>,
    /// The rows of histories that have given way.
    outvoted: Keys,
    /// Writes that a surviving copy is known to hold.
    kept: Keys,
    /// Acknowledged writes whose absence was judged.
    lost: Keys,
    /// The cause of each loss that was allowed.
    excused: BTreeMap<i64, String>,
    /// What the drill has done that can explain a loss.
    pub causes: Causes,
    epochs: BTreeSet<Epoch>,
    /// When a history was last discarded. Epochs are not compared across that moment.
    rewound: Duration,
    outcasts: Vec<(String, Outcast)>,
    restores: BTreeMap<(String, u64), Keys>,
    violations: BTreeMap<Rule, String>,
}

impl Position {
    /// Reads `cluster:epoch:seq`.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split(':');
        Some(Self {
            cluster: parts.next()?.to_owned(),
            epoch: parts.next()?.parse().ok()?,
            seq: parts.next()?.parse().ok()?,
        })
    }
}

impl Epoch {
    fn records_loss(&self) -> bool {
        let mut words = self.why.split(|it: char| !it.is_alphabetic());
        words.any(|word| word.starts_with("los")) || self.records_rollback()
    }

    fn accepts_loss(&self) -> bool {
        self.records_loss() && !self.why.contains("no known loss")
    }

    pub(super) fn records_rollback(&self) -> bool {
        self.why.contains("after a rollback")
    }
}

impl Checker {
    /// Holds a cluster to this promise from its start.
    pub fn new(promise: Promise) -> Self {
        Self {
            promise,
            ..Self::default()
        }
    }

    /// The cluster is calm, and makes this promise from now on.
    pub fn demand(&mut self, promise: Promise, now: Duration) {
        if self.promise != promise {
            (self.promise, self.promised) = (promise, now);
        }
    }

    /// Tells whether no failover may take an acknowledged write.
    pub fn is_synchronous(&self) -> bool {
        self.promise == Promise::Synchronous
    }

    /// Until this time the node's reads without a level may be old, because it runs an earlier release or has no vote.
    pub fn may_lag_until(&mut self, node: &str, until: Duration) {
        self.lagging.insert(node.to_owned(), until);
    }

    /// Notes a violation. The first of each rule is kept, unless it is only an expired wait and this one is more.
    pub fn violated(&mut self, rule: Rule, what: String) {
        let first = self.violations.get(&rule);
        if first.is_none_or(|it| it.contains(LATE) && !what.contains(LATE)) {
            self.violations.insert(rule, what);
        }
    }

    /// Somebody has read these rows of the canary.
    pub fn saw(&mut self, who: &str, rows: &[canary::Row]) {
        if let Err(what) = canary::judge(rows) {
            self.invented(who, &what);
        }
    }

    /// Somebody got what nobody wrote. The first case of each reader is kept, to show how far it has spread.
    pub fn invented(&mut self, who: &str, what: &str) {
        let all = self.violations.entry(Rule::OnlyWritten).or_default();
        if !all.contains(who) {
            *all += &format!("{who} got {what}. ");
        }
    }

    /// The beginning of each violation, in one line.
    pub fn summary(&self) -> String {
        let cause = |(rule, what): (&Rule, &String)| {
            format!("{rule:?}: {:.300}", what.lines().next().unwrap_or_default())
        };
        Vec::from_iter(self.violations.iter().map(cause)).join(" | ")
    }

    /// True while nothing was violated.
    pub fn is_content(&self) -> bool {
        self.violations.is_empty()
    }

    /// Tells whether this rule was violated.
    pub fn has_violated(&self, rule: Rule) -> bool {
        self.violations.contains_key(&rule)
    }

    /// Acknowledged writes that were lost as the guarantees allow, or not.
    pub fn lost(&self) -> usize {
        self.lost.len()
    }

    /// Tells whether any of these writes is known to be lost.
    pub(crate) fn has_lost_any(&self, keys: &Keys) -> bool {
        !self.lost.is_disjoint(keys) || !self.outvoted.is_disjoint(keys)
    }

    /// True if there are violations, and each is an expired wait.
    pub fn is_only_late(&self) -> bool {
        !self.is_content() && self.violations.values().all(|it| it.contains(LATE))
    }

    /// The cause of each loss that was allowed.
    pub fn excused(&self) -> impl Iterator<Item = &String> {
        self.excused.values()
    }

    /// The archive holds these, and survives.
    pub fn archived(&mut self, writes: &[Record<Write>], keys: &Keys) {
        if self.is_synchronous() {
            let own = self.acknowledged(writes).map(|write| write.op.key);
            let own: Keys = own.filter(|key| keys.contains(key)).collect();
            self.kept.extend(own);
        }
    }

    /// The operator has given a machine up.
    pub fn given_up(&mut self, node: &str, now: Duration) {
        let outcast = Outcast {
            during: now..Duration::MAX,
            knows: Duration::MAX,
        };
        self.outcasts.push((node.to_owned(), outcast));
    }

    /// It has been running within reach of its successor, or of their archive, for long enough.
    pub fn could_know(&mut self, node: &str, now: Duration) {
        self.outcast(node).for_each(|outcast| outcast.knows = now);
    }

    /// It is a member again.
    pub fn taken_back(&mut self, node: &str, now: Duration) {
        self.outcast(node)
            .for_each(|outcast| outcast.during.end = now);
    }

    /// Two histories have met, and all members follow a primary with these rows and this history.
    pub fn met(&mut self, rivals: &Rivals, keys: &Keys, history: &[Epoch]) {
        let new = Vec::from_iter(history.iter().filter(|it| !self.epochs.contains(it)));
        if let Err(what) = rivals.judge(keys, &new) {
            return self.violated(Rule::RightHistory, what);
        }
        self.kept.extend(&rivals.winning);
        self.outvoted.extend(&rivals.losing);
        // The meeting explains these records, and they excuse no other loss.
        let records = new.into_iter().filter(|it| it.records_rollback());
        self.epochs.extend(records.cloned());
    }

    /// The cluster is calm: no write is under way, and all nodes hold these rows and this history.
    pub fn live(&mut self, writes: &[Record<Write>], keys: &Keys, history: &[Epoch]) {
        if let Some((_, discarded)) = self.causes.discarded() {
            self.check_primaries(writes, self.rewound..discarded.end);
            self.rewound = discarded.end;
        }
        self.check_primaries(writes, self.rewound..Duration::MAX);
        let mut new = history.iter().filter(|it| !self.epochs.contains(it));
        if let Some(epoch) = new.find(|it| it.records_rollback())
            && self.causes.rollbacks.is_empty()
            && self.causes.disasters.is_empty()
        {
            let what = format!("no disk went back, and the history has {epoch:?}");
            self.violated(Rule::NoFalseDamage, what);
        }
        self.judge_losses(writes, keys, history);
        let mut failed = writes.iter().filter(|write| write.fate == Fate::Failed);
        if let Some(write) = failed.find(|write| keys.contains(&write.op.key)) {
            self.violated(
                Rule::EveryWrite,
                format!("a failed write is there: {write:?}"),
            );
        }
        if let Some(key) = self.kept.difference(keys).next() {
            self.violated(
                Rule::EveryWrite,
                format!("row {key} was on every node, and is gone"),
            );
        }
        if let Some(key) = self.outvoted.intersection(keys).next() {
            let what = format!("row {key} of a history that gave way is back");
            self.violated(Rule::RightHistory, what);
        }
        self.kept.clone_from(keys);
        self.epochs.extend(history.iter().cloned());
        self.causes = Causes::default();
    }

    /// Names the cause for which a change to a named database may be lost. Ask before [`Self::live`].
    pub fn excuse(
        &self,
        during: Range<Duration>,
        epoch: Option<u64>,
        history: &[Epoch],
    ) -> Option<String> {
        let later = history
            .iter()
            .filter(|it| !self.epochs.contains(it) && Some(it.epoch) > epoch);
        let is_recorded = later.clone().any(Epoch::records_loss);
        // Named databases take turns in being archived.
        let cause = self.causes.of(during, COPYING_MAX * 2, is_recorded);
        cause.or_else(|| self.failover_among(later))
    }

    /// The cluster is calm, with these rows. A read may have missed only one that was lost, which other rules judge.
    pub fn missed(&mut self, misses: &[Miss], keys: &Keys) {
        let is_stale = |miss: &&Miss| {
            keys.contains(&miss.key) && miss.via.iter().all(|it| self.owes(it, miss))
        };
        let stale: Vec<_> = misses.iter().filter(is_stale).collect();
        if !stale.is_empty() {
            self.violated(
                Rule::FreshReads,
                format!(
                    "{} reads were too old: {:.1?}",
                    stale.len(),
                    &stale[..stale.len().min(8)]
                ),
            );
        }
    }

    /// Tells whether this node had to answer that read with its row.
    fn owes(&self, node: &str, miss: &Miss) -> bool {
        let is_current = self.is_synchronous()
            && miss.at >= self.promised
            && self.lagging.get(node).is_none_or(|it| miss.at >= *it);
        (is_current || miss.level != NO_LEVEL) && !self.was_cast_out(node, miss.at)
    }

    /// True if the operator had given this machine up at that time.
    pub fn was_cast_out(&self, via: &str, at: Duration) -> bool {
        self.outcasts
            .iter()
            .any(|(node, it)| node == via && it.during.contains(&at))
    }

    /// A restore of a cluster to a second gave these rows, or failed.
    pub fn restored(&mut self, at: (String, u64), keys: Result<Keys, String>, has_warned: bool) {
        let what = match (self.restores.get(&at), keys) {
            (Some(before), Ok(keys)) if *before != keys => {
                format!("gave {} rows, and now gives {}", before.len(), keys.len())
            }
            (Some(_), Err(why)) => format!("succeeded, and now fails: {why}"),
            (None, Ok(keys)) if !has_warned => return drop(self.restores.insert(at, keys)),
            _ => return,
        };
        let (cluster, second) = at;
        let what = format!("restore --cluster {cluster} --at @{second} {what}");
        self.violated(Rule::SameRestore, what);
    }

    /// The restores that must be repeatable, the earliest first.
    pub fn restores(&self) -> Vec<(String, u64)> {
        let mut all: Vec<_> = self.restores.keys().cloned().collect();
        all.sort_by_key(|(_, second)| *second);
        all
    }

    /// An object of the archive was destroyed, and with it the states that needed it.
    pub fn object_lost(&mut self) {
        self.restores.clear();
    }

    /// Retention may remove the states before this second.
    pub fn expired(&mut self, second: u64) {
        self.restores.retain(|(_, at), _| *at >= second);
    }

    /// A node without an alarm said that the archive reaches to `until`; a restore then gave this.
    pub fn green(
        &mut self,
        writes: &[Record<Write>],
        until: Duration,
        keys: &Result<Keys, String>,
    ) {
        self.require_archived(
            Rule::GreenRestores,
            writes,
            until.saturating_sub(GREEN_SLACK),
            keys,
        );
    }

    /// Nothing has stood in the way of archiving since `since`; a restore then gave this.
    pub fn undisturbed(
        &mut self,
        writes: &[Record<Write>],
        since: Duration,
        keys: &Result<Keys, String>,
    ) {
        self.require_archived(Rule::ArchiveAdvances, writes, since, keys);
    }

    fn require_archived(
        &mut self,
        rule: Rule,
        writes: &[Record<Write>],
        until: Duration,
        keys: &Result<Keys, String>,
    ) {
        // A write that a failover may have taken is judged when the cluster is calm.
        let is_safe = |write: &Record<Write>| {
            self.kept.contains(&write.op.key)
                || self.is_synchronous() && self.causes.disasters.is_empty()
        };
        let mut due = self
            .acknowledged(writes)
            .filter(|write| write.ended < until && is_safe(write));
        let what = match keys {
            Ok(keys) => {
                let lacking = due.find(|write| !keys.contains(&write.op.key));
                lacking.map(|write| {
                    format!("the archive must reach to {until:.1?}, and lacks {write:?}")
                })
            }
            Err(why) => Some(format!("the latest state cannot be restored: {why}")),
        };
        if let Some(what) = what {
            self.violated(rule, what);
        }
    }

    /// Each acknowledged write that has gone since the last calm needs a cause.
    fn judge_losses(&mut self, writes: &[Record<Write>], keys: &Keys, history: &[Epoch]) {
        let acknowledged = writes.iter().filter(|it| it.fate == Fate::Acknowledged);
        let (live, gone): (Vec<_>, Vec<_>) = acknowledged.partition(|it| keys.contains(&it.op.key));
        let mut wrongly = Vec::new();
        for write in gone {
            let cause = match write.op.key {
                _ if self.cast_out(write).is_some() => Ok(CAST_OUT.to_owned()),
                key if !self.lost.insert(key) => continue,
                key if self.kept.contains(&key) => Err("although a copy survived"),
                _ if is_hole(write, &live, self.rewound) => {
                    Err("although later ones of their epoch are live")
                }
                _ => (self.cause(write, history)).ok_or("without an established cause"),
            };
            match cause {
                Ok(cause) => drop(self.excused.insert(write.op.key, cause)),
                Err(how) => wrongly.push((how, write)),
            }
        }
        if let Some((how, first)) = wrongly.first() {
            let (count, causes) = (wrongly.len(), &self.causes);
            let what =
                format!("{count} acknowledged writes are lost, {how}: {first:?}\n{causes:?}");
            self.violated(Rule::EveryWrite, what);
        }
    }

    fn cause(&self, write: &Record<Write>, history: &[Epoch]) -> Option<String> {
        let new = history.iter().filter(|epoch| !self.epochs.contains(epoch));
        let cuts_off = |epoch: &&Epoch| {
            let position = write.op.position.as_ref();
            position.is_none_or(|at| {
                // An epoch that the history lacks is lost as a whole.
                let is_skipped =
                    at.epoch < epoch.epoch && history.iter().all(|known| known.epoch != at.epoch);
                epoch.first_seq <= at.seq || is_skipped
            })
        };
        let cutting = new.filter(cuts_off);
        let is_recorded = cutting.clone().any(Epoch::records_loss);
        let cause = (self.causes).of(write.started..committed_by(write), COPYING_MAX, is_recorded);
        cause.or_else(|| self.failover_among(cutting))
    }

    /// Names the cause, if the promise lets one of these epochs take a write that came before it.
    fn failover_among<'e>(&self, mut epochs: impl Iterator<Item = &'e Epoch>) -> Option<String> {
        let cause = match self.promise {
            Promise::Asynchronous => epochs.next().map(|_| UNREPLICATED),
            Promise::WhileAttached => epochs.any(Epoch::accepts_loss).then_some(ACCEPTED),
            Promise::Synchronous => None,
        };
        cause.map(str::to_owned)
    }

    fn check_primaries(&mut self, writes: &[Record<Write>], during: Range<Duration>) {
        let mut acknowledged = writes
            .iter()
            .filter(|write| write.fate == Fate::Acknowledged);
        let knew = |write: &&Record<Write>| {
            self.cast_out(write)
                .is_some_and(|o| write.started > o.knows)
        };
        if let Some(write) = acknowledged.find(knew) {
            let what =
                format!("a member that was given up acknowledged beside its successor: {write:?}");
            self.violated(Rule::OnePrimary, what);
        }
        let placed = self.acknowledged(writes);
        let placed: Vec<_> = placed
            .filter(|write| during.contains(&write.started))
            .filter_map(|write| Some((write, write.op.position.as_ref()?)))
            .collect();
        // Records are in the order of their ends, so this is the first answer of each epoch.
        let mut first = BTreeMap::new();
        for (write, at) in &placed {
            first.entry((&at.cluster, at.epoch)).or_insert(write.ended);
        }
        let late = placed.iter().find(|(write, at)| {
            let mut later = first.range((&at.cluster, at.epoch + 1)..=(&at.cluster, u64::MAX));
            later.any(|(_, answered)| *answered < write.started)
        });
        if let Some((write, _)) = late {
            let what = format!("an epoch acknowledged after a later one had: {write:?}");
            self.violated(Rule::OnePrimary, what);
        }
    }

    /// Those of the cluster itself that are not known to be lost.
    fn acknowledged<'w>(
        &self,
        writes: &'w [Record<Write>],
    ) -> impl Iterator<Item = &'w Record<Write>> + use<'w> {
        let counts = |write: &&Record<Write>| {
            write.fate == Fate::Acknowledged
                && self.cast_out(write).is_none()
                && !self.lost.contains(&write.op.key)
        };
        writes.iter().filter(counts).collect::<Vec<_>>().into_iter()
    }

    fn cast_out(&self, write: &Record<Write>) -> Option<&Outcast> {
        let mut all = self.outcasts.iter();
        let found =
            all.find(|(node, o)| *node == write.op.via && o.during.contains(&write.started));
        found.map(|(_, outcast)| outcast)
    }

    fn outcast(&mut self, node: &str) -> impl Iterator<Item = &mut Outcast> {
        let all = self.outcasts.iter_mut().rev();
        all.filter(move |(name, _)| name == node)
            .map(|(_, outcast)| outcast)
            .take(1)
    }
}

/// A write with an error counts as acknowledged once an embedded replica has seen it, but may have committed at any time.
fn committed_by(write: &Record<Write>) -> Duration {
    match write.op.error.is_empty() {
        true => write.ended,
        false => Duration::MAX,
    }
}

/// Tells whether one epoch has live writes from before and from after this one. A loss takes only the end of an epoch.
fn is_hole(write: &Record<Write>, live: &[&Record<Write>], rewound: Duration) -> bool {
    let mut placed = live.iter().filter_map(|it| {
        let at = it.op.position.as_ref()?;
        Some((it, (&at.cluster, at.epoch, it.started < rewound)))
    });
    let before = placed.clone().rfind(|(it, _)| it.ended < write.started);
    before.is_some_and(|(_, epoch)| {
        placed.any(|(it, of)| of == epoch && it.started > committed_by(write))
    })
}

impl fmt::Display for Checker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut all = self.violations.iter();
        all.try_for_each(|(rule, what)| writeln!(f, "VIOLATED {rule:?}: {what}"))
    }
}

#[cfg(test)]
mod tests;
