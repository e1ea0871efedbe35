//! What a drill says at its end, and the evidence that it keeps.

use anyhow::{Result, bail};

use super::{Drill, Plan, Tally};

impl Drill {
    /// Adds the outcomes to `tally`. The error of a failed drill has its steps and its violations.
    pub(super) async fn report(&mut self, plan: &Plan, tally: &mut Tally) -> Result<()> {
        self.close_tally();
        let name = plan.name();
        let summary = format!("seed {name}, {}", self.summary());
        tally.add(std::mem::take(&mut self.tally));
        let mut report = format!("{summary}\n{}\n", self.steps.join("\n"));
        let has_failed = !self.checker.is_content();
        if has_failed {
            let (latest, causes) = (&self.latest, self.checker.summary());
            (tally.failures).push(format!("FAILED seed {name} after {latest}: {causes}"));
            let account = self.site.account().await;
            report = format!("FAILED {report}{}{account}", self.checker);
        }
        match self.checker.is_only_late() {
            true => tally.late += 1,
            false => report = super::without_lateness(&report),
        }
        if let Some(keep_in) = &plan.keep_in {
            let place = keep_in.join(name.replace(' ', "-"));
            std::fs::create_dir_all(keep_in)?;
            std::fs::write(place.with_extension("steps"), &report)?;
            if let Some(samples) = self.usage.csv() {
                std::fs::write(place.with_extension("csv"), samples)?;
            }
            if has_failed || !tally.lacking().is_empty() {
                self.site.keep(&place)?;
            }
        }
        if has_failed {
            bail!(report);
        }
        println!("{summary}");
        Ok(())
    }

    fn close_tally(&mut self) {
        if let Some(tls) = self.site.tls() {
            self.tally.note_runs(tls.writes());
        }
        self.tally.compared = self.load.writes.tally().acknowledged;
        self.tally.note_losses(self.checker.excused());
        if let Some(tenants) = &self.tenants {
            tenants.add_to(&mut self.tally);
        }
    }

    fn summary(&self) -> String {
        let (shape, steps, seconds) = (self.site.shape, self.steps.len(), self.now().as_secs());
        let (writes, lost) = (self.load.writes.tally().acknowledged, self.checker.lost());
        let mut lines = vec![format!(
            "{shape}: {steps} steps in {seconds} s, {writes} writes acknowledged, {lost} of them lost"
        )];
        lines.extend(self.tally.losses());
        lines.push(format!("faults and procedures: {}", self.tally.runs()));
        let (reads, syncs) = (self.load.readers.summary(), self.load.syncers.summary());
        lines.extend([format!("{reads}; {syncs}"), self.site.summary()]);
        lines.extend(self.tenants.iter().map(|it| it.summary()));
        format!("{}{}", lines.join("\n  "), self.usage)
    }
}
