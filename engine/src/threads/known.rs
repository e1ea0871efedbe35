//! A statement that was inspected, and what running it has taught.

use std::ops::Deref;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::adapter::Interval;
use crate::statement_gate::{Inspected, KeyedWrite, Outline, Parameters};
use crate::statement_options::PlanOptions;
use crate::threads::access::{Access, ReservingInsert};
use crate::threads::facts::Facts;
use crate::threads::named::Naming;
use crate::threads::own_words::OwnWords;
use crate::threads::plans::Plans;

/// After a run that was slow, readers do so many of the next ones. That may have been chance (the processor was taken
/// away), so it is few at first, and more each time that the next try is slow as well.
const ELSEWHERE_FIRST: u32 = 8;
const ELSEWHERE_MAX: u32 = 8 << 10;

/// See the module's head.
#[derive(Debug)]
pub(crate) struct Known {
    inspected: Inspected,
    /// Found out when it is sent again: most texts that carry their values come once.
    is_light: OnceLock<bool>,
    /// Runs that reader threads have still to do.
    elsewhere: AtomicU32,
    /// So many of them after the next slow one.
    penalty: AtomicU32,
    /// It wrote, and was soon done.
    was_quick: AtomicBool,
    /// How closely it is supervised. Found out when it first runs.
    pub(crate) interval: OnceLock<Interval>,
    /// The tables that it can reach, without and with foreign keys. Found out when a lock depends on it.
    pub(crate) access: [OnceLock<Arc<Access>>; 2],
    /// Its form with reserved row ids, if it has one.
    pub(super) insert: OnceLock<Option<ReservingInsert>>,
    /// The queries for the rows that it names.
    pub(super) naming: OnceLock<Naming>,
    /// How it changes a WITHOUT ROWID table in key order.
    pub(super) keyed: OnceLock<Option<KeyedWrite>>,
    /// The table whose rows it deletes without a condition.
    pub(super) emptied: OnceLock<Option<String>>,
    /// The options under which it was inspected.
    pub(super) options: PlanOptions,
    /// Its words in double quotes that stand for values, if it has any.
    pub(super) own_words: Option<OwnWords>,
    /// It is `None` for a statement that reads no table.
    pub(super) plans: Option<Plans>,
    /// What its tree says.
    pub(crate) outline: Outline,
    /// As the client's text numbers and names them. `None` for a text of our own.
    pub(crate) parameters: Option<Parameters>,
    /// The class of its last read on a reader thread.
    class: AtomicU8,
}

/// How long a read takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Class {
    Short,
    Medium,
    Long,
}

impl Class {
    /// The class of a read that has used so much. CPU time decides, because a busy machine makes no
    /// read long; elapsed time is for one that waits for a slow disk.
    pub(crate) fn of(cpu: Duration, elapsed: Duration) -> Self {
        match (cpu.as_millis(), elapsed.as_millis()) {
            (..10, ..1_000) => Self::Short,
            (..250, ..10_000) => Self::Medium,
            _ => Self::Long,
        }
    }
}

impl Known {
    /// Nobody has run it.
    pub(crate) fn new(inspected: Inspected) -> Self {
        Self {
            inspected,
            is_light: OnceLock::new(),
            elsewhere: AtomicU32::new(0),
            penalty: AtomicU32::new(ELSEWHERE_FIRST),
            was_quick: AtomicBool::new(false),
            interval: OnceLock::new(),
            access: Default::default(),
            insert: OnceLock::new(),
            keyed: OnceLock::new(),
            emptied: OnceLock::new(),
            naming: OnceLock::new(),
            own_words: None,
            plans: None,
            options: PlanOptions::PLAIN,
            parameters: None,
            outline: Outline::default(),
            class: AtomicU8::new(Class::Long as u8),
        }
    }

    /// Makes one for a client's text and its options.
    pub(super) fn of_text(
        (inspected, outline): (Inspected, Outline),
        sql: &str,
        options: &PlanOptions,
        facts: &Facts,
    ) -> Self {
        Self {
            plans: outline
                .has_choices
                .then(|| facts.plans(options.hints().to_vec())),
            own_words: facts.own_words(sql, outline.named.quoting),
            outline,
            options: options.clone(),
            parameters: Some(Parameters::of(sql)),
            ..Self::new(inspected)
        }
    }

    /// How the last run of this text went, as a lone write or in a transaction.
    pub(crate) fn note_quick(&self, was_quick: bool) {
        self.was_quick.store(was_quick, Ordering::Relaxed);
    }

    /// True when that run was soon done.
    pub(crate) fn was_quick(&self) -> bool {
        self.was_quick.load(Ordering::Relaxed)
    }

    /// How long the last read of this text took.
    pub(crate) fn note_class(&self, class: Class) {
        self.class.store(class as u8, Ordering::Relaxed);
    }

    /// True when the last read of this text ended within this class.
    pub(crate) fn has_fitted(&self, class: Class) -> bool {
        self.class.load(Ordering::Relaxed) <= class as u8
    }

    /// It was sent again.
    pub(crate) fn note_again(&self, is_light: impl FnOnce(&Inspected) -> bool) {
        self.is_light.get_or_init(|| is_light(&self.inspected));
    }

    /// True when this run may be tried where it arrives. Counts the runs until that is so.
    pub(crate) fn may_run_here(&self) -> bool {
        if self.is_light.get() != Some(&true) || !self.plans.as_ref().is_none_or(Plans::is_ready) {
            return false;
        }
        let one_less = |runs: u32| runs.checked_sub(1);
        let left = self
            .elsewhere
            .try_update(Ordering::Relaxed, Ordering::Relaxed, one_less);
        left.is_err()
    }

    /// It took longer than a short read may, or did not.
    pub(crate) fn note_run(&self, was_slow: bool) {
        let penalty = self.penalty.load(Ordering::Relaxed);
        if was_slow {
            self.elsewhere.store(penalty, Ordering::Relaxed);
            let more = (penalty * 8).min(ELSEWHERE_MAX);
            self.penalty.store(more, Ordering::Relaxed);
        } else if penalty != ELSEWHERE_FIRST {
            self.penalty.store(ELSEWHERE_FIRST, Ordering::Relaxed);
        }
    }
}

impl Deref for Known {
    type Target = Inspected;

    fn deref(&self) -> &Inspected {
        &self.inspected
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::statement_gate::Kind;

    #[test]
    fn a_read_that_stays_slow_is_left_to_others_for_longer_and_longer() {
        let known = Known::new(Inspected {
            kind: Kind::Read,
            sql: "SELECT 1".into(),
            uses_session_values: false,
            touches_session_triggers: false,
        });
        assert!(!known.may_run_here());
        known.note_again(|_| true);
        assert!(known.may_run_here());
        let runs = || (0..).take_while(|_| !known.may_run_here()).count();
        for expected in [8, 64, 512, 4_096, 8_192, 8_192] {
            known.note_run(true);
            assert_eq!(runs(), expected);
        }
        known.note_run(false);
        known.note_run(true);
        assert_eq!(runs(), 8);
    }
}
