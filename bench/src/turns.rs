//! Costs of a few percent, on a machine whose disk changes its mind by more than that.
//!
//! Two lanes that differ in one thing take short turns under the same 16 writers, so that both meet the same moods. The
//! one that waits is frozen: what it does in the background falls into its own turns. A lane also has luck of its own,
//! such as the place of its files, so the two meet several times, fresh each time, and the doubt comes from how much
//! the meetings differ.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use crate::http::Endpoint;
use crate::lane::{Lane, LaneKind, Placement};
use crate::load::{Crowd, Plan};
use crate::shape::Shape;

const TURN_SECONDS: f64 = 0.1;
/// Of each lane in a meeting.
const TURNS: usize = 20;
/// So many that uploads are among them.
const TURNS_ARCHIVED: usize = 50;

/// What one lane has and the other lacks.
#[derive(Debug, Clone, Copy)]
pub enum Cost<'a> {
    /// TLS at the listener.
    Tls,
    /// The same with the node alone on its core: what the load spends on its own TLS is not taken from the node.
    TlsPinned,
    /// A replica.
    Replica,
    /// The same with its files in this directory, and the primary alone on its core.
    ReplicaPinned(&'a Path),
    /// An archive, which the replica writes.
    Archive,
}

/// All that were measured.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Costs {
    /// [`Cost::Tls`]
    pub tls: Option<Meetings>,
    /// [`Cost::TlsPinned`]
    pub tls_pinned: Option<Meetings>,
    /// [`Cost::Replica`]
    pub replica: Option<Meetings>,
    /// [`Cost::ReplicaPinned`]
    pub replica_pinned: Option<Meetings>,
    /// [`Cost::Archive`]
    pub archive: Option<Meetings>,
}

/// INSERTs per second in each meeting: without, and with.
#[derive(Debug, Serialize, Deserialize)]
pub struct Meetings(Vec<[f64; 2]>);

impl Cost<'_> {
    fn is_pinned(self) -> bool {
        matches!(self, Self::TlsPinned | Self::ReplicaPinned(_))
    }
}

impl Meetings {
    /// The part of the rate that is left, and two standard errors of it.
    pub fn share(&self) -> (f64, f64) {
        let count = self.0.len() as f64;
        let shares = || self.0.iter().map(|[without, with]| with / without);
        let mean = shares().sum::<f64>() / count;
        let squares: f64 = shares().map(|share| (share - mean).powi(2)).sum();
        (mean, 2.0 * (squares / (count - 1.0) / count).sqrt())
    }
}

impl std::fmt::Display for Meetings {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let ((share, doubt), count) = (self.share(), self.0.len());
        let without = self.0.iter().map(|rates| rates[0]).sum::<f64>() / count as f64;
        let (share, doubt) = (100.0 * share, 100.0 * doubt);
        write!(
            out,
            "{share:.1} ± {doubt:.1} % of {without:.0}/s ({count} pairs)"
        )
    }
}

/// Lets the two lanes meet so many times.
pub async fn run(cost: Cost<'_>, data_dir: &Path, meetings: usize) -> Result<Meetings> {
    let mut all = Meetings(Vec::new());
    let is_pinned = cost.is_pinned();
    for _ in 0..meetings {
        if is_pinned {
            pin_self("1")?;
        }
        let rates = meet(cost, data_dir).await;
        if is_pinned {
            pin_self("0-1")?;
        }
        all.0.push(rates?);
    }
    eprintln!("  {all}");
    Ok(all)
}

async fn meet(cost: Cost<'_>, data_dir: &Path) -> Result<[f64; 2]> {
    let archive = tempfile::tempdir_in(data_dir)?;
    let lanes = lanes(cost, data_dir, archive.path()).await?;
    let turns = match cost {
        Cost::Archive => TURNS_ARCHIVED,
        _ => TURNS,
    };
    let rest = |at: usize, rests| lanes[at].set_frozen(rests);
    let rates = take(
        &[lanes[0].door, lanes[1].door],
        (Shape::Insert, 16),
        turns,
        rest,
    )
    .await?;
    // One that stood still would have cost nothing.
    match cost {
        Cost::Replica | Cost::ReplicaPinned(_) => lanes[1].wait_applied().await?,
        Cost::Archive => lanes[1].wait_archived().await?,
        Cost::Tls | Cost::TlsPinned => {}
    }
    Ok([rates[0], rates[1]])
}

/// Requests per second behind each protocol, over so many turns. `rest` hears whose turn begins, and ends.
pub async fn take(
    endpoints: &[Endpoint],
    (shape, clients): (Shape, u64),
    turns: usize,
    rest: impl Fn(usize, bool) -> Result<()>,
) -> Result<Vec<f64>> {
    let mut sums = vec![(0.0, 0.0); endpoints.len()];
    let mut crowds = Vec::new();
    for (at, endpoint) in endpoints.iter().enumerate() {
        crowds.push(Crowd::open(*endpoint, clients).await?);
        rest(at, true)?;
    }
    for at in (0..turns).flat_map(|_| 0..endpoints.len()) {
        rest(at, false)?;
        let load = crowds[at]
            .drive(Plan::closed(endpoints[at], shape, clients, TURN_SECONDS))
            .await?;
        rest(at, true)?;
        ensure!(load.errors == 0, "{load:?}");
        sums[at].0 += load.completed as f64;
        sums[at].1 += load.seconds;
    }
    for (at, crowd) in crowds.into_iter().enumerate() {
        rest(at, false)?;
        crowd.verify().await?;
    }
    Ok(sums
        .iter()
        .map(|(done, seconds)| (done / seconds).round())
        .collect())
}

async fn lanes(cost: Cost<'_>, data_dir: &Path, archive: &Path) -> Result<[Lane; 2]> {
    let mut placement = Placement::default();
    let (without, with) = match cost {
        Cost::Tls | Cost::TlsPinned => (LaneKind::Single, LaneKind::Secured),
        Cost::Replica | Cost::ReplicaPinned(_) => (LaneKind::Single, LaneKind::Pair),
        Cost::Archive => (LaneKind::Pair, LaneKind::Pair),
    };
    if cost.is_pinned() {
        (placement.primary_core, placement.replica_core) = (Some(0), Some(1));
    }
    if let Cost::ReplicaPinned(memory_dir) = cost {
        placement.replica_dir = Some(memory_dir.to_owned());
    }
    let without = Lane::prepared(without, data_dir, &placement).await?;
    placement.archive = matches!(cost, Cost::Archive).then(|| archive.to_owned());
    let with = Lane::prepared(with, data_dir, &placement).await?;
    Ok([without, with])
}

/// Pins all threads of this process, and so the load, to these cores.
fn pin_self(cores: &str) -> Result<()> {
    let pid = std::process::id().to_string();
    let output = Command::new("taskset")
        .args(["-acp", cores, &pid])
        .output()?;
    ensure!(output.status.success(), "taskset: {output:?}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn meetings_that_differ_leave_a_doubt_and_slow_ones_count_alike() {
        let told = |rates: &[[f64; 2]]| Meetings(rates.to_vec()).to_string();
        assert_eq!(
            told(&[[100.0, 90.0], [10.0, 9.0]]),
            "90.0 ± 0.0 % of 55/s (2 pairs)"
        );
        assert_eq!(
            told(&[[10.0, 8.0], [10.0, 10.0]]),
            "90.0 ± 20.0 % of 10/s (2 pairs)"
        );
    }
}
