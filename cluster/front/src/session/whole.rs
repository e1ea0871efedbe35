//! Transactions that arrive whole: they share a sync, and cross from a replica in one call (ADR 383).

use std::time::Instant;

use tidegate_engine::Error;
use tidegate_engine::activity::Activity;
use tidegate_engine::result::ResultSet;
use tidegate_replica::wire::Call;

use super::place::Stake;
use super::{Session, Step, outcomes_of, transactions};
use crate::error::WireError;

type Outcomes = Vec<Result<ResultSet, WireError>>;

impl Session {
    /// Runs a transaction from its BEGIN to its COMMIT, unless the schema has changed behind `read_at`.
    ///
    /// No outcomes mean that nothing has happened, and that the statements have to be run one by one. Otherwise each has its
    /// outcome, of which only the COMMIT's can be an error, or there is one error for all.
    pub async fn execute_whole(&mut self, steps: Vec<Step>, read_at: Option<u64>) -> Outcomes {
        match self.may_be_whole(&steps) {
            true => self.run_whole(steps, read_at).await,
            false => Vec::new(),
        }
    }

    /// Does the same for the steps of a Hrana batch.
    pub(crate) async fn execute_whole_batch(&mut self, steps: Vec<Step>) -> Outcomes {
        let is_own =
            |step: &Step| transactions::is_own(&step.sql) || self.may_name_temporary(&step.sql);
        if self.switches.any() || steps.iter().any(is_own) || !self.may_be_whole(&steps) {
            return Vec::new();
        }
        let texts = Vec::from_iter(steps.iter().map(|step| step.sql.clone()));
        let running = (self.begin(&texts[1]), Instant::now());
        let outcomes = self.run_whole(steps, None).await;
        self.end_ahead(running, &texts, &outcomes);
        outcomes
    }

    fn may_be_whole(&mut self, steps: &[Step]) -> bool {
        self.is_autocommit()
            && self.key.is_none()
            && self.wish.named().is_any()
            && !self.holds_locks()
            && self.require_database().is_ok()
            && self
                .local
                .peek()
                .is_ok_and(|local| local.may_be_whole(&Step::borrowed(steps)))
    }

    async fn run_whole(&mut self, steps: Vec<Step>, read_at: Option<u64>) -> Outcomes {
        let mut outcomes = self.place_whole(steps, read_at).await;
        match &mut outcomes[..] {
            // A kill would be forgotten before the statements run one by one.
            [] if self.activity.as_ref().is_some_and(Activity::must_stop) => {
                return vec![Err(self.failed_here(Error::Interrupted))];
            }
            [Err(error)] => error.message.insert_str(
                0,
                "in a transaction that was sent whole, from BEGIN to COMMIT: ",
            ),
            // The primary tells one position for a call.
            [.., Ok(commit)] => {
                commit.position = commit.position.or(self.answered_at.map(|at| at.seq))
            }
            _ => {}
        }
        outcomes
    }

    async fn place_whole(&mut self, steps: Vec<Step>, read_at: Option<u64>) -> Outcomes {
        if self.forwarder.as_ref().is_some_and(|way| way.is_needed()) {
            self.schema_read_at = read_at;
            let answer = self.forward(Call::Batch(steps), Stake::Commit).await;
            self.schema_read_at = None;
            return match answer {
                Ok(answer) => outcomes_of(answer),
                // The call was not sent. A single statement knows how to wait for the next primary.
                Err(error) if error.awaits_takeover() => Vec::new(),
                Err(error) => vec![Err(error)],
            };
        }
        let Ok(local) = self.local.open() else {
            return Vec::new();
        };
        local.expect_schema(read_at);
        let before = local.rows_scanned();
        let outcomes = local.execute_whole(&Step::borrowed(&steps)).await;
        if let Some(rows) = &mut self.rows_scanned {
            *rows += local.rows_scanned() - before;
        }
        self.result_memory.merge(local.take_result_memory());
        outcomes
            .into_iter()
            .map(|it| it.map_err(|error| self.failed_here(error)))
            .collect()
    }
}
