//! Plays one leg of a tour, and sees to it that each of its faults and procedures takes effect.

use std::fmt::Debug;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::Drill;
use super::faults::Kind;
use super::plan::Course;
use super::procedures::Procedure;
use super::route::Stop;
use crate::rng::Rng;
use crate::sizes::sized;

/// What finds nothing to act on, such as a move of a database that is moving already, gets so many occasions.
const OCCASIONS: usize = 5;
/// A fault lasts at least so long before the procedure begins.
const FAULT_MIN: Duration = Duration::from_secs(1);
const REQUEST_MAX: Duration = Duration::from_secs(60);

impl Drill {
    pub(super) async fn tour(&mut self, stops: &[Stop], seeds: &mut Rng) -> Result<()> {
        for stop in stops {
            self.rng = Rng::new(seeds.next_u64());
            self.is_spared = self.site.shape.course == Course::Short;
            match *stop {
                Stop::Episode(_, Procedure::RollingUpdate) if self.site.outdated().is_empty() => {
                    continue;
                }
                Stop::Episode(kind, procedure) => self.visit(kind, procedure).await?,
                Stop::Damage | Stop::DamagedPages => {
                    for _ in 0..OCCASIONS {
                        if self.lacks(stop) {
                            self.damage_for(*stop).await?;
                        }
                    }
                }
                Stop::Outage => self.outage().await?,
            }
            if !self.checker.is_content() {
                break;
            }
            self.settle().await?;
        }
        Ok(())
    }

    /// One of these, by their weights. A dense tour owes each that is possible, and first takes those that it lacks.
    pub(super) fn owed<T: Copy + Debug>(&mut self, subject: &str, choices: &[(T, u64)]) -> T {
        let mut lacking = Vec::new();
        if self.site.shape.dense.is_some() && self.site.shape.course != Course::Random {
            for (choice, weight) in choices.iter().filter(|(_, weight)| *weight > 0) {
                let name = format!("{subject}: {choice:?}").replace('"', "");
                lacking.extend((!self.tally.has(&name)).then_some((*choice, *weight)));
                self.tally.owe([name]);
            }
        }
        self.weighted(if lacking.is_empty() {
            choices
        } else {
            &lacking
        })
    }

    async fn visit(&mut self, kind: Option<Kind>, procedure: Procedure) -> Result<()> {
        self.latest = format!("{procedure:?}");
        let pause_ms_max = sized(1_000, 3_000, 10_000);
        self.pause(pause_ms_max).await;
        // These jobs outlast most episodes, so a leg has them only in its first.
        if kind.is_some() && !std::mem::replace(&mut self.had_long_jobs, true) {
            self.begin_long_jobs().await;
        }
        self.begin_customer_orders();
        match kind {
            Some(kind) => self.strike_surely(kind).await?,
            None if procedure == Procedure::RollingUpdate => {}
            None => self.strike().await?,
        }
        self.pause(pause_ms_max).await;
        if kind.is_some() {
            self.let_faults_work().await?;
        }
        self.operate(procedure).await?;
        // A fault may rightly stop a procedure, which must then work without one.
        self.is_spared = true;
        for _ in 1..OCCASIONS {
            if self.lacks(procedure) {
                self.settle().await?;
                self.operate(procedure).await?;
            }
        }
        Ok(())
    }

    async fn strike_surely(&mut self, kind: Kind) -> Result<()> {
        let failed = self.site.store.faults();
        for _ in 0..OCCASIONS {
            self.strike_anyone(kind).await?;
            tokio::time::sleep(FAULT_MIN).await;
            if !self.lacks(kind) {
                break;
            }
        }
        let (is_of_store, began) = (kind.is_of_store(), Instant::now());
        while is_of_store && self.site.store.faults() == failed {
            ensure!(
                began.elapsed() < REQUEST_MAX,
                "missed deadline: no request has met {kind:?}"
            );
            tokio::time::sleep(FAULT_MIN / 4).await;
        }
        Ok(())
    }

    fn lacks(&self, what: impl Debug) -> bool {
        !self.tally.has(&format!("{what:?}"))
    }
}
