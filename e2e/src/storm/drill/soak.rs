//! Three secured members run for a long time. Only the first is ever ended, so a leak in another has the whole run to show.

use std::time::Duration;

use anyhow::Result;

use super::Drill;
use super::faults::Kind;
use crate::checker::guarantees::Rule;
use crate::sizes::sized;

/// A restore must be repeatable for so long, which is well within the retention.
const RESTORABLE_SECONDS: u64 = 200;
const KILLED: &str = "n1";
const ROUND: [(Event, &str); 7] = [
    (Event::Switchover, "n2"),
    (Event::Compact, "n2"),
    (Event::Compact, "n3"),
    (Event::Switchover, "n3"),
    (Event::Compact, KILLED),
    (Event::Switchover, KILLED),
    (Event::Failover, KILLED),
];
const SAMPLE_PERIOD: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Copy)]
enum Event {
    Switchover,
    Compact,
    Failover,
}

impl Drill {
    /// Plays whole rounds, with a calm after each, until the time is over.
    pub(super) async fn soak(&mut self) -> Result<()> {
        self.is_spared = true;
        self.tally.owe(super::tls::WRITES.map(str::to_owned));
        self.tally.owe(ROUND.map(|(it, _)| format!("{it:?}")));
        let end = Duration::from_secs(60 * sized(2, 45, 120));
        while self.now() < end && self.checker.is_content() {
            self.begin_long_jobs().await;
            for (event, node) in ROUND {
                for _ in 0..sized(1, 4, 4) {
                    tokio::time::sleep(SAMPLE_PERIOD).await;
                    self.usage.sample(&self.site, self.began.elapsed());
                }
                self.soak_with(event, node).await?;
            }
            let now = super::clock::unix_time().as_secs();
            self.checker.expired(now - RESTORABLE_SECONDS);
            self.inspect_archive().await?;
            self.settle().await?;
        }
        for node in self.site.members.iter().filter(|it| *it != KILLED) {
            if let Some(what) = self.usage.leak(node) {
                self.checker.violated(Rule::LevelsOff, what);
            }
        }
        Ok(())
    }

    async fn soak_with(&mut self, event: Event, node: &str) -> Result<()> {
        self.latest = format!("{event:?} {node}");
        match event {
            Event::Switchover => {
                if !self.switch_over(node).await? {
                    return Ok(());
                }
            }
            Event::Compact => self.insist(&["compact", &self.site.url(node)], &[]).await?,
            Event::Failover => {
                self.strike_with(Kind::Killed, node).await?;
                self.wait_for_successor().await?;
            }
        }
        self.count(format!("{event:?}"));
        self.wait_until_well().await?;
        self.disturbed = self.now();
        Ok(())
    }
}
