//! Sets a drill up, and hands it to its course.

use std::path::Path;

use anyhow::{Context, Result};

use super::route::{Leg, Stop};
use super::shape::Shape;
use super::{
    Course, Drill, Plan, Tally, backfills, bulk, clock, containers, load, receipts, stamps, streams,
};
use crate::checker::guarantees::Rule;
use crate::rng::Rng;

/// Plays one seed inside a [lab](crate::lab::enter). The error of a failed one has its steps and its violations.
/// The outcomes are added to `tally`.
pub fn play(dir: &Path, plan: &Plan, tally: &mut Tally) -> Result<()> {
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.worker_threads(2).enable_all().build()?;
    let legs = plan.route()?;
    let leg = (!legs.is_empty()).then(|| legs.get(plan.leg).context("the tour has no such leg"));
    let (leg, mut seeds) = (leg.transpose()?, Rng::new(plan.own_seed()));
    let mut shape = Shape::of(plan, leg.map(Leg::needs), &mut seeds)?;
    if let Some(Err(need)) = shape.proxy.map(|it| containers::try_out(dir, it)) {
        if plan.is_contained {
            tally.owe([containers::SURGE.to_owned()]);
            tally.note_need(containers::SURGE, &format!("{need:#}"));
            return Ok(());
        }
        tally.note_runs([(format!("{}: not possible", containers::SURGE), 1)]);
        shape.proxy = None;
    }
    let stops = leg.map_or(&[][..], |it| &it.stops);
    let mut drill = runtime.block_on(Drill::new(dir, shape, plan))?;
    drill.tally.owe(stops.iter().flat_map(|it| it.names()));
    let ran = runtime.block_on(drill.run(stops, &mut seeds));
    drill.check_alarms();
    if let Err(error) = ran.and(drill.close_containers()) {
        drill.checker.violated(Rule::WayOut, format!("{error:#}"));
    }
    drill.step("the end");
    runtime.block_on(drill.report(plan, tally))
}

impl Drill {
    async fn run(&mut self, stops: &[Stop], seeds: &mut Rng) -> Result<()> {
        let shape = self.site.shape;
        // The nodes' logs have the time of day.
        self.step(format!(
            "the time is @{:.1}",
            clock::unix_time().as_secs_f64()
        ));
        for sql in receipts::SETUP.iter().filter(|_| shape.has_receipts()) {
            self.over_mysql(None, async |wire| wire.run(sql).await)
                .await?;
        }
        for sql in stamps::SETUP.iter().filter(|_| shape.has_stamps()) {
            self.over_mysql(None, async |wire| wire.run(sql).await)
                .await?;
        }
        self.start_keyed().await?;
        if shape.has_long_jobs() {
            for sql in streams::SETUP.into_iter().chain(backfills::SETUP) {
                self.execute(sql).await?;
            }
        }
        for sql in bulk::SETUP.iter().filter(|_| shape.proxy.is_some()) {
            self.execute(sql).await?;
        }
        for sql in load::setup() {
            self.execute(&sql).await?;
        }
        let seed = seeds.next_u64();
        self.load.start(seed, shape, self.site.tls());
        if let Some(dense) = shape.dense {
            return self.run_densely(dense, seeds).await;
        }
        self.start_other_clients(seed).await?;
        self.settle().await?;
        self.surge(seed).await?;
        match shape.course {
            Course::Random => self.run_randomly(seeds).await?,
            Course::Tour(_) | Course::Short => self.tour(stops, seeds).await?,
            Course::Soak => self.soak().await?,
        }
        self.surge(!seed).await
    }
}
