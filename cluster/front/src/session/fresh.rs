//! Reads that ask for a [`Freshness`]: whether a replica may answer them itself.
//!
//! It may if it holds a position that the primary named in answer to a question no older than the bound. Ages count from
//! the question, on the replica's own clock. Any other read runs on the primary, whose engine checks that it still leads.
//!
//! A read on a replica that has a [`Doubt`] about its copy is treated like one that asks for the age `0ms`.

use std::time::{Duration, Instant};

use tidegate_engine::ErrorCode;
use tidegate_engine::Freshness;
use tidegate_engine::statement_gate::{BeginKind, Kind};

use super::Session;
use super::currency::Doubt;
use super::samples::Sample;
use crate::error::WireError;

/// A read waits this long for its node to catch up, and then goes to the primary.
const CATCH_UP_MAX: Duration = Duration::from_millis(20);

/// What a session asks for.
#[derive(Default)]
pub(super) struct Wish {
    /// See [`Session::set_freshness`].
    pub(super) given: Freshness,
    /// By a Hrana stream's PRAGMA.
    pub(super) own: Freshness,
    /// See [`Session::set_inspecting`].
    inspects: bool,
    /// The replica had this when the running statement or the open transaction began.
    doubt: Option<Doubt>,
    /// The running statement only reads.
    is_read: bool,
    /// When the open transaction began.
    at_begin: Freshness,
    /// This replica's copy is fresh enough for the running statement, or for the open transaction.
    is_met_here: bool,
    /// The forwarded transaction only reads, so its end need not wait for this replica, which lags.
    pub(super) only_reads: bool,
}

impl Wish {
    /// Returns the level that the client has named.
    pub(super) fn named(&self) -> Freshness {
        self.given.min(self.own)
    }

    /// Returns the level that is in force.
    pub(super) fn level(&self) -> Freshness {
        self.named().min(match self.doubt {
            Some(_) => Freshness::WithinMs(0),
            None => Freshness::Any,
        })
    }

    /// Tells the client of a read that has found no primary why this node has not answered by itself.
    pub(super) fn explain(&self, mut error: WireError) -> WireError {
        if let Some(doubt) = self.doubt.filter(|_| self.is_read)
            && matches!(error.code, ErrorCode::NotReady | ErrorCode::Fenced)
        {
            error.message = format!("{}. {}", error.message, doubt.advice());
        }
        error
    }

    /// What is left for the primary's engine to ensure.
    pub(super) fn unmet(&self) -> Freshness {
        if self.is_met_here {
            Freshness::Any
        } else {
            self.level()
        }
    }

    /// It asks for more than its transaction began with.
    pub(super) fn has_tightened(&self) -> bool {
        self.level() < self.at_begin
    }

    /// Before each statement outside a transaction, which may begin one.
    fn renew(&mut self, doubt: Option<Doubt>) {
        self.doubt = doubt;
        (self.at_begin, self.is_met_here) = (self.level(), false);
    }
}

impl Session {
    /// From now on its reads are at least this fresh, or fail.
    pub fn set_freshness(&mut self, level: Freshness) {
        self.wish.given = level;
    }

    /// Has reads that name no level show this node's own rows, whatever speaks against them.
    pub(crate) fn set_inspecting(&mut self, inspects: bool) {
        self.wish.inspects = inspects;
    }

    /// A session that comes from another node must read what it wrote there. Its reads therefore run on the primary until
    /// this node has applied what the primary holds now. Without a primary, it reads what this node has.
    pub(crate) async fn arrive(&mut self) {
        let Some(way) = self
            .forwarder
            .clone()
            .filter(|way| way.is_needed() && !way.is_cut_off())
        else {
            return;
        };
        tokio::time::timeout(way.limits.open_deadline, self.probe())
            .await
            .ok();
        if let Some(position) = self.answered_at {
            let applied = tokio::time::timeout(CATCH_UP_MAX, way.wait_applied(position)).await;
            self.awaited = (applied != Ok(true)).then_some(position.seq);
        }
    }

    /// Before a statement is placed. `None` stands for a script, whose reads all run on the primary.
    pub(super) async fn settle_freshness(&mut self, sql: Option<&str>) -> Result<(), WireError> {
        let is_outside = self.is_autocommit();
        if is_outside {
            let doubt = (self.forwarder.as_ref()).and_then(|way| way.doubt(self.wish.named()));
            let inspects = self.wish.inspects && self.wish.named().is_any();
            self.wish.renew(doubt.filter(|_| !inspects));
        }
        let level = self.wish.level();
        self.wish.is_read = false;
        if let Some(sql) = sql.filter(|_| !level.is_any()) {
            match (
                self.local.classify(sql).map(|kind| self.as_run(kind)),
                level,
            ) {
                (Ok(Kind::Read), _) if self.wish.has_tightened() => {
                    let message = format!(
                        "this transaction began with freshness `{}`, so it cannot read with `{level}`: choose the level before BEGIN",
                        self.wish.at_begin
                    );
                    return Err(WireError::new(ErrorCode::Refused, message));
                }
                // The gate may have refused it for want of a new table.
                (
                    Ok(Kind::Read | Kind::Begin(BeginKind::ReadOnly)) | Err(_),
                    Freshness::WithinMs(ms),
                ) if is_outside => {
                    self.wish.is_read = true;
                    if let (Some(_), Some(way)) = (self.wish.doubt, &self.forwarder)
                        && let Some(why) = way.shortfall()
                    {
                        let refusal = WireError::new(ErrorCode::Fenced, why);
                        return Err(self.wish.explain(refusal));
                    }
                    self.wish.is_met_here =
                        Box::pin(self.catch_up(Duration::from_millis(ms.into()))).await?;
                }
                _ => {}
            }
        }
        if let Ok(local) = self.local.open() {
            local.set_freshness(self.wish.unmet());
        }
        Ok(())
    }

    /// True on a replica that holds every write which was acknowledged longer ago than `bound`.
    async fn catch_up(&mut self, bound: Duration) -> Result<bool, WireError> {
        let is_unfit = matches!(self.wish.doubt, Some(Doubt::Unfit(_)));
        let way = self.forwarder.clone().filter(|_| !is_unfit);
        let Some(way) =
            way.filter(|way| way.is_needed() && !way.engine.is_behind() && !self.holds_locks())
        else {
            return Ok(false);
        };
        let (asked, Some(head)) = (Instant::now(), way.head()) else {
            return Ok(false);
        };
        let (held, awaited) = way.samples.at(head);
        // A statement that was planned before the sample's position may have missed a change of the schema.
        let is_enough = |it: Sample| {
            asked.saturating_duration_since(it.asked) <= bound
                && self
                    .schema_read_at
                    .is_none_or(|at| at >= it.position.seq.get())
        };
        if held.is_some_and(is_enough) {
            return Ok(true);
        }
        if awaited.is_some_and(|it| it.answered.elapsed() > CATCH_UP_MAX) {
            return Ok(false);
        }
        self.probe().await?;
        let Some(position) = self.answered_at else {
            return Ok(false);
        };
        let sample = Sample {
            asked,
            answered: Instant::now(),
            position,
        };
        way.samples.note(sample, head);
        if let Some(reached) = way.engine.get().map(|engine| position.reached_by(&engine)) {
            tokio::time::timeout(CATCH_UP_MAX, reached).await.ok();
        }
        Ok(way.head().is_some_and(|head| sample.is_held_at(head)))
    }
}
