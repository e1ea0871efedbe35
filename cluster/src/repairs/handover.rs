//! A repair from the node that an operator has named.
//!
//! A diverged replica still applies every write. So it can take over by an ordinary switchover, which loses nothing,
//! once the operator's word has set its verdict aside. The former primary is then repaired like any replica.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use serde_json::Value;
use tidegate_databases::Hold;
use tidegate_node::blocking::blocking;
use tidegate_replica::follower::FollowerHandle;
use tidegate_replica::proof::trust::Trust;

use super::peers::Question;
use super::{PERIOD, Repairs, Result, Scope, Target, until};
use crate::orders::{self, AdminCommand, Outcome};

/// Each step of the handover is waited for so long.
const STEP_MAX: Duration = Duration::from_secs(15);

/// A copy of this replica that counts as right until this is dropped.
struct Trusted<'a> {
    repairs: &'a Repairs,
    target: Target,
    follower: FollowerHandle,
    trust: Option<Trust>,
    _hold: Option<Hold>,
}

impl Drop for Trusted<'_> {
    /// After a handover that has failed, a new check tells the primary that the copy differs.
    fn drop(&mut self) {
        self.trust.take();
        self.follower.request_pass("the handover has ended");
        if let (Target::Named(id), false) = (self.target, self.repairs.is_primary()) {
            self.repairs.databases.inspect(Some(id), false).ok();
        }
    }
}

impl Repairs {
    /// Makes all copies equal to those of `source`, and returns the verdicts afterwards.
    pub(super) async fn repair_from(&self, source: &str, scope: Scope) -> Result<Value> {
        let led = self
            .ask::<BTreeSet<Target>>(source, Question::Lead(scope))
            .await;
        let sound = led.map_err(|why| format!("not repaired: {}", String::from(why)))?;
        if !sound.is_empty() {
            return Ok(self.ask(source, Question::Overwrite(scope, sound)).await?);
        }
        // A stalled replica has no stream over which its primary could order the repair.
        let is_stalled = scope.covers(Target::Default) && self.status().stalled.is_some();
        if is_stalled {
            self.ask_primary::<()>(Question::Scrub(Target::Default))
                .await?;
            self.repair_default(&[]).await;
        }
        let mut done: Value = self.ask_primary(Question::Overwrite(scope, sound)).await?;
        if let Some(kept) = done["kept"].as_array_mut().filter(|_| is_stalled) {
            kept.push(self.kept_by(Target::Default, &self.node()));
        }
        Ok(done)
    }

    /// On the source: becomes the primary if its rows differ from the primary's. Returns the databases in which they did.
    pub(super) async fn lead(&self, scope: Scope) -> Result<BTreeSet<Target>> {
        if self.is_primary() {
            return Ok(BTreeSet::new());
        }
        let targets = self.own_differences(scope).await?;
        if targets.is_empty() {
            return Ok(targets);
        }
        for target in &targets {
            self.require_sound(*target).await?;
        }
        let mut trusted = Vec::new();
        for target in &targets {
            trusted.push(self.trust(*target).await?);
        }
        self.ask_primary::<()>(Question::HandOver(self.node()))
            .await?;
        let has_ended = |it: &Trusted<'_>| it.follower.state.has_changed().is_err();
        until(STEP_MAX, || {
            self.is_primary() && trusted.iter().all(has_ended)
        })
        .await;
        Ok(targets)
    }

    async fn own_differences(&self, scope: Scope) -> Result<BTreeSet<Target>> {
        let (node, verdicts) = (self.node(), self.check_patiently(scope).await?);
        let doubt = verdicts.iter().find(|it| it["verdict"] == "inconclusive");
        if verdicts.is_empty() || doubt.is_some() || self.status().stalled.is_some() {
            let why = doubt.and_then(|it| it["detail"].as_str());
            return Err(format!(
                "{node} may lack acknowledged writes, so it cannot be the source: {}",
                why.unwrap_or("it does not replicate")
            ));
        }
        let targets = self.differing_in(scope);
        match (&self.differing_in(Scope::All) - &targets).first() {
            Some(other) if !targets.is_empty() => Err(format!(
                "{node} would become the primary, but also differs in `{}`. Repair that database first, or select none",
                self.label(*other)
            )),
            _ => Ok(targets),
        }
    }

    async fn trust(&self, target: Target) -> Result<Trusted<'_>> {
        let (open, database) = (self.open(target).await?, self.label(target));
        let lost = || {
            format!(
                "{} no longer replicates `{database}`; try again",
                self.node()
            )
        };
        let (engine, follower) = (open.engine, open.follower.ok_or_else(lost)?);
        let accepted = blocking(move || engine.accept_edit()).await;
        accepted.map_err(|error| error.to_string())?;
        tracing::warn!(database, "an operator has named this copy as the right one");
        let trusted = Trusted {
            repairs: self,
            target,
            trust: Some(follower.trust()),
            follower,
            _hold: open.hold,
        };
        self.check_patiently(Scope::One(target)).await?;
        let is_cleared = trusted.follower.state.borrow().proof.diverged.is_none();
        is_cleared.then_some(trusted).ok_or_else(lost)
    }

    /// On the primary: switches over to a replica as soon as that counts again.
    pub(super) async fn hand_over(&self, to: &str) -> Result<()> {
        self.url_of(to)?;
        let counts = || {
            let members = self.status().control.map(|it| it.members);
            members.is_none_or(|all| all.iter().any(|it| it.node == to && it.in_sync))
                && self.differing().iter().all(|(_, node)| node != to)
        };
        if !until(STEP_MAX, counts).await {
            return Err(format!(
                "{to} has not come into sync, so it cannot become the primary: see `tidegate status`"
            ));
        }
        let began = Instant::now();
        loop {
            match self.switch_over(to).await {
                Err(_) if self.is_primary() && began.elapsed() < STEP_MAX / 3 => {
                    tokio::time::sleep(10 * PERIOD).await;
                }
                outcome => return outcome,
            }
        }
    }

    async fn switch_over(&self, to: &str) -> Result<()> {
        if let Some(control) = &self.admin.control {
            return control.move_to(to, false).await.map(drop);
        }
        let order = AdminCommand::SwitchOver { to: to.to_owned() };
        let told = orders::ask(&self.admin.orders, order).await?;
        (told.outcome == Outcome::Done)
            .then_some(())
            .ok_or(told.message)
    }
}
