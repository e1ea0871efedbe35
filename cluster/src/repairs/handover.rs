//! A repair from the node that an operator has named.
//!
//! A diverged replica still applies every write. So it can take over by an ordinary switchover, which loses nothing,
//! once the operator's word has set its verdict aside. The former primary is then repaired like any replica.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use tidegate_control::orders::{self, AdminCommand, Outcome};
use tidegate_databases::Hold;
use tidegate_engine::Engine;
use tidegate_node::blocking::blocking;
use tidegate_node::bodies::checks::Repaired;
use tidegate_node::status::Verdict;
use tidegate_replica::follower::FollowerHandle;
use tidegate_replica::proof::trust::Trust;

use super::peers::Question;
use super::{PERIOD, REPAIR_MAX, Repairs, Result, Scope, Target, until};

/// Each step of the handover is waited for so long.
const STEP_MAX: Duration = Duration::from_secs(15);

/// A copy of this replica that counts as right until this is dropped.
struct Trusted {
    repairs: Repairs,
    target: Target,
    follower: FollowerHandle,
    trust: Option<Trust>,
    _hold: Option<Hold>,
}

impl Drop for Trusted {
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
    pub(super) async fn repair_from(&self, source: &str, scope: Scope) -> Result<Repaired> {
        if let Some(done) = self.ask(source, Question::Lead(scope)).await? {
            return Ok(done);
        }
        let order = Question::Overwrite(source.to_owned(), scope, BTreeSet::new());
        self.ask_primary(order).await
    }

    /// On the source: becomes the primary, and repairs the others. Returns `None` if the primary has the same rows.
    pub(super) async fn lead(&self, scope: Scope) -> Result<Option<Repaired>> {
        if self.is_primary() {
            return Ok(None);
        }
        let targets = self.own_differences(scope).await?;
        if targets.is_empty() {
            return Ok(None);
        }
        for target in &targets {
            self.require_sound(*target).await?;
        }
        let mut trusted = Vec::new();
        for target in &targets {
            trusted.push(self.trust(*target).await?);
        }
        // The rest outlasts the caller. A replica that agreed with the former primary would go on serving its rows.
        let this = self.clone();
        let rest = tokio::spawn(tokio::time::timeout(REPAIR_MAX, async move {
            this.take_over(trusted).await?;
            let order = Question::Overwrite(this.node(), scope, targets);
            this.ask(&this.node(), order).await
        }));
        let timed = rest.await.map_err(|error| error.to_string())?;
        timed.map_err(|error| error.to_string())?
    }

    async fn take_over(&self, trusted: Vec<Trusted>) -> Result<()> {
        let has_ended = |it: &Trusted| it.follower.state.has_changed().is_err();
        let handed = self
            .ask_primary::<()>(Question::HandOver(self.node()))
            .await;
        // The answer may be lost although the role has moved.
        if !self.is_primary() {
            handed?;
        }
        until(STEP_MAX, || {
            self.is_primary() && trusted.iter().all(has_ended)
        })
        .await;
        // The former primary may have begun a base backup since the rows were first accepted.
        for target in Vec::from_iter(trusted.into_iter().map(|it| it.target)) {
            if let Err(why) = target.with(&self.databases, Engine::accept_rows).await {
                tracing::warn!(
                    "the archive may keep the former rows until its next base backup: {why}"
                );
            }
        }
        Ok(())
    }

    async fn own_differences(&self, scope: Scope) -> Result<BTreeSet<Target>> {
        let (node, verdicts) = (self.node(), self.check_patiently(scope).await?);
        let doubt = verdicts
            .iter()
            .find(|it| it.verdict == Verdict::Inconclusive);
        if verdicts.is_empty() || doubt.is_some() || self.status().stalled.is_some() {
            let why = doubt.map(|it| it.detail.as_str());
            return Err(format!(
                "{node} could not be compared with the primary, so it cannot be the source: {}. See `tidegate status`",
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

    async fn trust(&self, target: Target) -> Result<Trusted> {
        let (open, database) = (self.open(target).await?, self.label(target));
        let lost = || {
            format!(
                "{} could not compare `{database}` with the primary: see `tidegate status`",
                self.node()
            )
        };
        let (engine, follower) = (open.engine, open.follower.ok_or_else(lost)?);
        let accepted = blocking(move || engine.accept_rows()).await;
        accepted.map_err(|error| error.to_string())?;
        tracing::warn!(database, "an operator has named this copy as the right one");
        let trusted = Trusted {
            repairs: self.clone(),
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
        let has_come = until(STEP_MAX, || counts() || !self.is_primary()).await;
        if !self.is_primary() {
            return Err(format!("{} has changed its role; try again", self.node()));
        }
        if !has_come {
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
