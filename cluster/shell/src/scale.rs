//! `tidegate members scale`: makes the first nodes of a numbered set the voters, and removes its others.
//!
//! It only gives the orders that an operator would, so the cluster checks each against its quorum and its acknowledged
//! writes. It keeps no state: after an interruption, another run continues or reverses the work.

mod set;

use std::io::Write;
use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};
use tidegate_node::bodies::admin::Switchover;
use tidegate_node::config::units;
use tidegate_node::error::Exit;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::signals::EndSignals;
use crate::{Failure, Output, write_out};
use set::{Numbered, Set, SetArgs, View};

/// Between two attempts at a step.
const PAUSE: Duration = Duration::from_millis(500);
/// Less than the grace period of the Helm chart's Jobs.
const UNDO_MAX: Duration = Duration::from_secs(12);

/// How many of which nodes.
#[derive(Args)]
pub struct ScaleArgs {
    /// Number of nodes that are to be voters, 3 to 9
    #[arg(value_parser = clap::value_parser!(u8).range(3..=9))]
    count: u8,
    #[command(flatten)]
    set: SetArgs,
    /// Adds no node unless all new ones are running, instead of waiting for them
    #[arg(long)]
    if_running: bool,
    /// Time between draining a member and removing it, so that load balancers notice
    #[arg(long, value_name = "DURATION", value_parser = units::duration, default_value = "8s")]
    drain: Duration,
    /// Time after which the command gives up
    #[arg(long, value_name = "DURATION", value_parser = units::duration, default_value = "10m")]
    timeout: Duration,
}

struct Scaling {
    set: Set,
    end: CancellationToken,
}

/// Exit code 1 when the members are not as requested in time.
pub async fn run(args: ScaleArgs, output: Output) -> Result<Exit, Failure> {
    let scaling = Scaling {
        set: Set::open(&args.set, args.count.into())?,
        end: end_after(args.timeout)?,
    };
    let view = scaling.persist(|| scaling.set.view()).await?;
    let (kept, surplus) = scaling.set.split();
    let mut new: Vec<_> = kept
        .iter()
        .filter(|it| !view.has(it, |it| it.votes))
        .collect();
    if args.if_running && all_running(&new).await.is_err() {
        new.clear();
    }
    scaling.grow(&new).await?;
    let mut left = Vec::new();
    // The caller stops the surplus next, so look again: an earlier run may have added some of it meanwhile.
    loop {
        let view = scaling.persist(|| scaling.confirm(&new, &left)).await?;
        let mut leaving: Vec<_> = surplus.iter().rev().filter(|it| view.lists(it)).collect();
        if leaving.is_empty() {
            break;
        }
        // A voter that is down counts against the quorum.
        leaving.sort_by_key(|it| view.has(it, |it| it.probed().reachable == Some(true)));
        scaling.shrink(&leaving, args.drain).await?;
        left.extend(leaving);
    }
    let line = match output {
        Output::Json => json!({"added": names(&new), "removed": names(&left)}).to_string(),
        Output::Text => format!("{} added, {} removed", new.len(), left.len()),
    };
    write_out(format!("{line}\n").as_bytes())?;
    Ok(Exit::Success)
}

impl Scaling {
    /// Adds each node only once, so that this run does not undo the removals of a later one.
    async fn grow(&self, new: &[&Numbered]) -> Result<(), Failure> {
        self.persist(|| all_running(new)).await?;
        for node in new {
            self.change(json!({"action": "add", "node": node.name, "url": node.peer_url}))
                .await?;
            // One that was removed and has not restarted since is still drained.
            self.persist(|| node.set_draining(false)).await?;
        }
        for node in new {
            self.change(json!({"action": "promote", "node": node.name}))
                .await?;
        }
        Ok(())
    }

    async fn shrink(&self, leaving: &[&Numbered], drain: Duration) -> Result<(), Failure> {
        let before = self.persist(|| self.prepare_removal()).await?;
        self.end
            .run_until_cancelled(set_draining(leaving, true))
            .await;
        self.end.run_until_cancelled(sleep(drain)).await;
        for (done, node) in leaving.iter().enumerate() {
            if let Err(failure) = self.persist(|| self.remove(node)).await {
                let undone = timeout(UNDO_MAX, self.undo(&leaving[done..], &before)).await;
                if let Err(why) = undone.unwrap_or_else(|_| {
                    Err("a node has not answered, and may still be drained".to_owned())
                }) {
                    report(&format!("warning: {why}"));
                }
                return Err(failure);
            }
        }
        Ok(())
    }

    /// Takes back what a run with the former number could not tell from an operator's choice: the drain, and the mark
    /// with which the first one's removal may have begun.
    async fn undo(&self, leaving: &[&Numbered], before: &View<'_>) -> Result<(), String> {
        set_draining(leaving, false).await;
        if before.has(leaving[0], |it| it.probed().never_primary) {
            return Ok(());
        }
        let unmark = json!({"action": "never_primary", "node": leaving[0].name, "off": true});
        self.set.view().await?.via.order("members", &unmark).await
    }

    /// Succeeds when all nodes that stay are sound, and no node that leaves is the primary. The cluster alone would
    /// accept a bare majority, which the next restart ends.
    async fn prepare_removal(&self) -> Result<View<'_>, String> {
        let view = self.set.view().await?;
        let (kept, surplus) = self.set.split();
        let is_sound = |node: &Numbered| {
            view.has(node, |it| {
                let probed = it.probed();
                it.votes && probed.reachable == Some(true) && (it.in_sync || probed.never_primary)
            })
        };
        if let Some(node) = kept.iter().find(|it| !is_sound(it)) {
            return Err(format!(
                "{} stays, and must be a running voter that is in sync before a member is removed",
                node.name
            ));
        }
        all_running(&kept.iter().collect::<Vec<_>>()).await?;
        if surplus.iter().any(|it| view.has(it, |it| it.leads)) {
            let next = kept
                .iter()
                .find(|it| !view.has(it, |it| it.probed().never_primary));
            let next = next.ok_or("no node that stays may become the primary")?;
            let body = Switchover {
                to: Some(next.name.clone()),
                accept_loss: false,
            };
            next.order("switchover", &json!(body)).await?;
        }
        Ok(view)
    }

    async fn remove(&self, node: &Numbered) -> Result<(), String> {
        let view = self.prepare_removal().await?;
        if !view.lists(node) {
            return Ok(());
        }
        let change = json!({"action": "remove", "node": node.name});
        view.via.order("members", &change).await
    }

    /// `/status` shows a change a moment late, and the next run begins with it.
    async fn confirm(&self, new: &[&Numbered], left: &[&Numbered]) -> Result<View<'_>, String> {
        let view = self.set.view().await?;
        let missing = new.iter().find(|it| !view.has(it, |it| it.votes));
        match missing.or_else(|| left.iter().find(|it| view.lists(it))) {
            Some(node) => Err(format!("the primary shows no change of {}", node.name)),
            None => Ok(view),
        }
    }

    async fn change(&self, change: Value) -> Result<(), Failure> {
        self.persist(|| async { self.set.view().await?.via.order("members", &change).await })
            .await
    }

    /// Repeats a step until it succeeds or the time is over, and says what it waits for.
    async fn persist<T, F>(&self, step: impl Fn() -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, String>>,
    {
        let mut last = "a step remains".to_owned();
        while let Some(outcome) = self.end.run_until_cancelled(step()).await {
            match outcome {
                Ok(done) => return Ok(done),
                Err(why) if why != last => {
                    report(&format!("waiting: {why}"));
                    last = why;
                }
                _ => {}
            }
            sleep(PAUSE).await;
        }
        Err(Failure::failed(format!(
            "interrupted, or not finished within --timeout: {last}.\nStop no node that `tidegate members` lists. Repeat the \
             command to continue, or with the former number to go back"
        )))
    }
}

/// A signal counts as the timeout, so that it leaves no member drained.
fn end_after(timeout: Duration) -> Result<CancellationToken, Failure> {
    let mut signals = EndSignals::listen()?;
    let end = CancellationToken::new();
    let same = end.clone();
    tokio::spawn(async move {
        tokio::select! {
            () = sleep(timeout) => {}
            _ = signals.recv() => {}
        }
        same.cancel();
    });
    Ok(end)
}

/// After SIGHUP the terminal is gone, and the drain must be undone all the same.
fn report(line: &str) {
    writeln!(std::io::stderr(), "{line}").ok();
}

async fn all_running(nodes: &[&Numbered]) -> Result<(), String> {
    for node in nodes {
        node.status().await?;
    }
    Ok(())
}

/// A node that is down has no clients, and can be removed all the same. Such nodes stand first, and are asked last.
async fn set_draining(nodes: &[&Numbered], drains: bool) {
    for node in nodes.iter().rev() {
        if let Err(why) = node.set_draining(drains).await {
            report(&format!("warning: {why}"));
        }
    }
}

fn names<'a>(nodes: &[&'a Numbered]) -> Vec<&'a str> {
    nodes.iter().map(|it| it.name.as_str()).collect()
}
