//! An operator's word that this copy is the right one, although it differs from its source's.
//!
//! While the word holds, a pass that finds differences ends as equal. The source then counts the follower again, and
//! can hand over to it. If the follower outlasts the word, it is diverged as before.

use std::sync::Arc;

use super::{PassReport, Prover, Verdict};

/// The word holds until this is dropped.
#[derive(Debug)]
pub struct Trust {
    _held: Arc<()>,
}

/// Knows whether any [`Trust`] exists. Clones are the same.
#[derive(Debug, Clone, Default)]
pub(crate) struct Trusts(Arc<Holders>);

#[derive(Debug, Default)]
struct Holders(Arc<()>);

impl Trusts {
    pub(crate) fn give(&self) -> Trust {
        Trust {
            _held: self.0.0.clone(),
        }
    }

    fn exist(&self) -> bool {
        Arc::strong_count(&self.0.0) > 1
    }
}

impl Prover {
    pub(crate) fn trusts(&self) -> Trusts {
        self.trusts.clone()
    }

    /// Returns the report that counts for a pass that has ended.
    pub(super) fn overrule(&mut self, report: PassReport) -> PassReport {
        if !self.trusts.exist() || report.verdict == Verdict::Inconclusive {
            return report;
        }
        let found = (report.verdict == Verdict::Diverged).then(|| report.clone());
        let earlier = self.proof.diverged.take().or(self.overruled.take());
        self.overruled = found.or(earlier);
        PassReport {
            verdict: Verdict::Equal,
            unequal: Vec::new(),
            differences: Vec::new(),
            ..report
        }
    }

    /// Returns whether [`Self::review_trust`] may yet change the proof.
    pub(crate) fn has_overruled(&self) -> bool {
        self.overruled.is_some()
    }

    /// Brings an overruled divergence back if the word no longer holds.
    pub(crate) fn review_trust(&mut self) {
        if let Some(report) = self.overruled.take_if(|_| !self.trusts.exist()) {
            (self.proof.equal, self.proof.diverged) = (None, Some(report));
        }
    }
}
