//! Slow disks, slow links and starved processors.
//!
//! Each is a fault like the others, and ends with them, so the deadlines of a calm cluster need no allowance for it.

use std::time::{Duration, Instant};

use anyhow::Result;

use super::Drill;
use super::faults::Kind;
use super::plan::Offer;
use super::shape::Shape;
use crate::lab::DelayLine;

pub(super) const KINDS: [Kind; 3] = [Kind::SlowDisk, Kind::Starved, Kind::SlowLink];
/// The time of a sync, a stop or a round trip.
const DELAYS_MS: [u64; 4] = [50, 150, 300, 300];
/// Clients meet the slowness for so long before anything else happens.
const ALONE: Duration = Duration::from_secs(2);
/// The episode goes on without a primary after this time.
const ELECTION_MAX: Duration = Duration::from_secs(20);
const PERIOD: Duration = Duration::from_millis(250);

impl Kind {
    /// The same as [`Self::weights`] for the kinds of slowness.
    pub fn slow_weights(shape: Shape) -> Vec<(Self, u64)> {
        let fits = |it| shape.offer >= Offer::Backfill && (it != Self::SlowLink || shape.nodes > 1);
        KINDS.map(|it| (it, u64::from(fits(it)))).to_vec()
    }
}

impl Drill {
    pub(super) fn is_slowed(&self) -> bool {
        self.has_fault(&KINDS)
    }

    /// Slows two episodes in five. A managed cluster then loses its primary in one case of three.
    pub(super) async fn maybe_slow_down(&mut self) -> Result<()> {
        let (shape, mut rng) = (self.site.shape, self.side_choices());
        let kind = KINDS[rng.below(2 + u64::from(shape.nodes > 1)) as usize];
        let node = self.site.members[rng.below(self.site.members.len() as u64) as usize].clone();
        if !self.slow_down(kind, &node, 40) {
            return Ok(());
        }
        tokio::time::sleep(ALONE).await;
        // Another fault may rightly prevent an election.
        let kills = rng.percent(33) && shape.is_managed() && self.faults.len() == 1;
        let Some(primary) = self.site.primary().await.filter(|_| kills) else {
            return Ok(());
        };
        self.strike_with(Kind::Killed, &primary).await?;
        let killed = Instant::now();
        let outcome = loop {
            match self.site.primary().await {
                Some(_) => break "failover",
                None if killed.elapsed() > ELECTION_MAX => break "no failover",
                None => tokio::time::sleep(PERIOD).await,
            }
        };
        self.step(format!("{outcome} after {:.1?}", killed.elapsed()));
        self.count(format!("{kind:?}: {outcome}"));
        Ok(())
    }

    /// Slows this node or all of them in `percent` of 100 cases, and tells whether it has.
    pub(super) fn slow_down(&mut self, kind: Kind, node: &str, percent: u64) -> bool {
        let mut rng = self.side_choices();
        // Starving a frozen node would thaw it.
        let collides = self.is_slowed() || self.has_fault(&[Kind::Frozen]);
        if !rng.percent(percent) || collides || self.site.shape.offer < Offer::Backfill {
            return false;
        }
        let delay = Duration::from_millis(DELAYS_MS[rng.below(DELAYS_MS.len() as u64) as usize]);
        let nodes = match rng.percent(50) {
            true => self.site.everyone(),
            false => vec![node.to_owned()],
        };
        if !self.impose(kind, &nodes, delay) {
            self.end_slowness();
            self.count_if(false, kind);
            return false;
        }
        self.step(format!("fault: {kind:?} {}, {delay:?}", nodes.join(" ")));
        self.count(format!("{kind:?}"));
        self.note_hindrance(kind);
        self.note_fault(kind, node);
        true
    }

    pub(super) fn end_slowness(&mut self) {
        self.delay_line = None;
        self.site.remove_brakes();
    }

    fn impose(&mut self, kind: Kind, nodes: &[String], delay: Duration) -> bool {
        if kind == Kind::SlowLink {
            let each_way = if nodes.len() > 1 { delay / 2 } else { delay };
            match DelayLine::start(nodes, each_way) {
                Ok(line) => self.delay_line = Some(line),
                Err(why) => self
                    .tally
                    .note_need("SlowLink", &format!("Python and /dev/net/tun ({why:#})")),
            }
            return self.delay_line.is_some();
        }
        let mut is_imposed = false;
        for node in nodes {
            let pid = self.site.pid(node);
            let brake = &mut self.site.machine(node).brake;
            brake.sync = (kind == Kind::SlowDisk).then_some(delay);
            brake.stop = (kind == Kind::Starved).then_some(delay);
            is_imposed |= brake.apply(pid);
            if !is_imposed && pid.is_some() {
                self.tally
                    .note_need("SlowDisk", "strace, and the right to attach it");
            }
        }
        is_imposed
    }
}
