//! The source of a repair proves that it is sound and not outvoted, and then overwrites the copies that differ.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use tidegate_engine::damage::{Depth, Scrub};
use tidegate_node::bodies::checks::{Finding, Kept, Repaired};
use tidegate_node::convergence::Passes;
use tidegate_node::status::State;
use tidegate_replica::proof::repair::KEPT_DIR;

use super::agreement::Vote;
use super::peers::Question;
use super::{Repairs, Result, Scope, Target, listed, until};

/// The replicas of a new primary get so long to attach.
const ATTACHING_MAX: Duration = Duration::from_secs(10);

impl Repairs {
    /// Asks for the consent to a repair whose source nobody has named. Returns where the overwritten rows will be kept.
    pub(super) async fn permit(&self, scope: Scope) -> Result<Vec<Kept>> {
        let mut permitted = BTreeSet::new();
        // More differences may be found while the source scrubs, and the repair would cover those too.
        loop {
            let mut copies = self.differing();
            copies.retain(|(target, _)| scope.covers(*target));
            // A replica that is asked itself repairs `default` whether or not a difference is known.
            if scope.covers(Target::Default) && self.admin.follower.borrow().is_some() {
                copies.insert((Target::Default, self.node()));
            }
            let targets = copies.iter().map(|(target, _)| *target);
            let targets = BTreeSet::from_iter(targets.filter(|it| permitted.insert(*it)));
            if targets.is_empty() {
                return Ok(self.kept(&copies));
            }
            match self.ask_primary(Question::Consent(targets)).await {
                Ok(()) => {}
                Err(why) => return Err(format!("not repaired: {why}")),
            }
        }
    }

    /// On the source: refuses if its own copies are damaged, or may be outvoted.
    pub(super) async fn consent(&self, targets: BTreeSet<Target>) -> Result<()> {
        for target in targets {
            self.require_sound(target).await?;
            if self.is_primary() && self.voters().len() > 1 {
                let vote = self.vote(target).await?;
                if vote.may_outvote_primary() {
                    return Err(outvoted(&self.label(target), &vote));
                }
            }
        }
        Ok(())
    }

    pub(super) async fn require_sound(&self, target: Target) -> Result<()> {
        let copy = format!("the copy of `{}` on {}", self.label(target), self.node());
        let scrubbed = target.scrub(&self.databases, Scrub::new(Depth::Indexes, None));
        match scrubbed.await.map(|it| it.damage) {
            Ok(None) => Ok(()),
            Ok(Some(damage)) => Err(format!(
                "{copy} is damaged, so it cannot be the source: {damage}. `tidegate status` on that node names the way out"
            )),
            Err(error) => Err(format!("{copy} could not be scrubbed: {error}")),
        }
    }

    /// On the primary: overwrites every copy that differs, and compares again. Its copies of `sound` have been scrubbed.
    pub(super) async fn overwrite(
        &self,
        source: &str,
        scope: Scope,
        sound: BTreeSet<Target>,
    ) -> Result<Repaired> {
        until(ATTACHING_MAX, || self.absent().is_empty()).await;
        // A replica that differed from the former primary is diverged until it is repaired, even if it equals this one.
        let mut copies = self.differing();
        self.check_patiently(scope).await?;
        copies.extend(self.differing());
        let absent = self.absent();
        copies.retain(|(target, node)| scope.covers(*target) && !absent.contains(node));
        if copies.iter().any(|(_, node)| node == source) {
            return Err(format!(
                "not repaired: {source} no longer agrees with the primary; try again"
            ));
        }
        let targets = BTreeSet::from_iter(copies.iter().map(|(target, _)| *target));
        for target in &targets - &sound {
            self.require_sound(target).await?;
        }
        for target in targets {
            if target == Target::Default {
                let nodes = Vec::from_iter(
                    copies
                        .iter()
                        .filter(|it| it.0 == target)
                        .map(|it| it.1.clone()),
                );
                self.repair_default(&nodes).await;
            }
            self.inspect(Scope::One(target), true).await?;
        }
        let mut verdicts = self.check_patiently(scope).await?;
        for node in self.voters() {
            if verdicts.iter().all(|it| it.node != node) {
                let detail =
                    "it does not replicate: start it, or run the command again with its address";
                verdicts.push(Finding::inconclusive(&node, detail));
            }
        }
        Ok(Repaired {
            primary: self.node(),
            nodes: verdicts,
            kept: self.kept(&copies),
        })
    }

    /// Repairs these replicas of this primary, and waits for the checks that follow.
    async fn repair_default(&self, nodes: &[String]) {
        let asked = Instant::now();
        let passes = Passes::of_repair(&self.admin.start_repair(nodes), asked);
        self.await_passes(passes).await;
    }

    fn absent(&self) -> BTreeSet<String> {
        let mut absent = self.voters();
        for replica in self.status().replicas {
            if replica.state != State::Disconnected || replica.is_stalled() {
                absent.remove(&replica.node);
            }
        }
        absent
    }

    fn kept(&self, copies: &BTreeSet<(Target, String)>) -> Vec<Kept> {
        copies
            .iter()
            .map(|(target, node)| self.kept_by(*target, node))
            .collect()
    }

    fn kept_by(&self, target: Target, node: &str) -> Kept {
        let dir = match target {
            Target::Default => KEPT_DIR.to_owned(),
            Target::Named(id) => format!("databases/{id}/{KEPT_DIR}"),
        };
        Kept {
            node: node.to_owned(),
            database: self.label(target),
            dir,
        }
    }
}

fn outvoted(database: &str, vote: &Vote) -> String {
    let primary = &vote.equal[0];
    let why = match &vote.unknown[..] {
        [] => format!(
            "{} hold a majority of the copies of `{database}`, and differ from the primary {primary}",
            listed(&vote.differing)
        ),
        unknown => format!(
            "{} could not be compared, so a majority of the copies of `{database}` may differ from the primary {primary}",
            listed(unknown)
        ),
    };
    format!(
        "{why}. Find out whose rows are right, and run `tidegate converge --repair --from NODE`"
    )
}
