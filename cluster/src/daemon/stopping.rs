//! The ordered stop, within one budget: see the daemon's head.

use std::time::{Duration, Instant};

use tidegate_engine::Role;
use tidegate_node::status::State;
use tidegate_node::stderr;
use tidegate_replica::source::followers::FollowerStatus;
use tokio::time::timeout;

use super::{Ended, Error, Node};
use crate::signals::Signals;

/// Exit code after a second signal.
const EXIT_SECOND_SIGNAL: i32 = 130;

impl Node {
    /// Stops in order and gives the reason back, unless a failed storage or a second signal ends
    /// the process before.
    pub(super) async fn end(
        &self,
        mut outcome: Result<Ended, Error>,
        signals: &mut Signals,
    ) -> Result<Ended, Error> {
        match &outcome {
            Ok(_) => tracing::info!("stopping"),
            Err(error @ Error::Fatal(_)) => {
                // No ordered shutdown: closing would write, and no write can be trusted any more.
                tracing::error!(%error, "exiting at once");
                stderr::exit(tidegate_node::error::Exit::Fatal as i32);
            }
            Err(error) => tracing::error!(%error, "stopping"),
        }
        let mut stop = std::pin::pin!(self.stop(matches!(outcome, Ok(Ended::BySignal))));
        loop {
            tokio::select! {
                () = &mut stop => return outcome,
                () = signals.any() => {}
            }
            if !matches!(outcome, Ok(Ended::ForRecovery)) {
                tracing::warn!("a second signal: exiting at once");
                stderr::exit(EXIT_SECOND_SIGNAL);
            }
            // The recovery goes on at the next start.
            outcome = Ok(Ended::BySignal);
        }
    }

    /// Takes the parts apart. What is not done in time is dropped; the next start recovers.
    async fn stop(&self, hands_over: bool) {
        let deadline = Instant::now() + self.config.node.shutdown_budget;
        let left = || deadline.saturating_duration_since(Instant::now());
        self.status.send_modify(|status| {
            status.draining = true;
            status.state = State::Draining;
            status.detail = "shutting down".to_owned();
        });
        if let Some(control) = self.members.0.get().filter(|_| hands_over) {
            match timeout(left() / 4, control.step_aside()).await {
                Ok(None) => {}
                Ok(Some(Ok(text))) => tracing::info!("handed over: {text}"),
                Ok(Some(Err(why))) => tracing::warn!("stopping without a switchover: {why}"),
                Err(_) => tracing::warn!("stopping before the switchover has ended"),
            }
        }
        if self
            .slot
            .get()
            .is_none_or(|engine| engine.role() != Role::Primary)
        {
            self.finish_archive(left() / 4).await;
        }
        if let Some(databases) = self.databases.get() {
            databases.leave().await;
        }
        // At once: in a managed cluster the lease is no longer renewed, and they need what is left of it.
        self.followers.dismiss_sessions();
        self.tasks.stop();
        // Half of what is left for requests; the engine needs the rest.
        if !self.finish_requests(left() / 2).await {
            tracing::warn!(
                tasks = self.tasks.running(),
                "running requests were aborted"
            );
        }
        self.finish_replication(left() / 2).await;
        if let Some(databases) = self.databases.get() {
            databases.stop(left() * 2 / 3).await;
        }
        if let Some(engine) = self.slot.get() {
            engine.stop_waiting();
        }
        self.finish_archive(left() / 2).await;
        self.feeding.stop();
        self.feeding.wait(left() / 2).await;
        if let Some(frontend) = self.frontend.get() {
            frontend.streams.clear();
        }
        if let Some(engine) = self.slot.get() {
            let mount = self.mount.clone();
            let closing = tokio::task::spawn_blocking(move || mount.close(engine));
            match timeout(left(), closing).await {
                Ok(Ok(Ok(()))) => {}
                Ok(Ok(Err(error))) => tracing::warn!(%error, "closing"),
                _ => tracing::warn!(
                    "the engine did not close in time; it recovers at the next start"
                ),
            }
        }
        self.probes.stop();
        self.probes.wait(left().min(Duration::from_secs(1))).await;
        tracing::info!("stopped");
    }

    async fn finish_archive(&self, budget: Duration) {
        self.archiving.stop();
        self.archiving.wait(budget).await;
    }

    /// On a primary: answers the writes that replicas have forwarded, and lets the replicas apply every commit.
    async fn finish_replication(&self, budget: Duration) {
        let primary = self
            .slot
            .get()
            .filter(|engine| engine.role() == Role::Primary);
        let Some(head) = primary.map(|engine| engine.head()) else {
            return;
        };
        // A statement that does not end must not use up the time of the replicas.
        let half = budget / 2;
        if timeout(half, self.followers.sessions_ended())
            .await
            .is_err()
        {
            tracing::warn!("forwarded statements are still running");
        }
        // Such a statement may commit at any moment.
        let lacks = |replica: &FollowerStatus| replica.applied < head.borrow().seq;
        let mut all = self.followers.status();
        let level = all.wait_for(|all| {
            !all.values()
                .any(|replica| replica.is_attached() && lacks(replica))
        });
        timeout(half, level).await.ok();
        for (node, _) in all.borrow().iter().filter(|(_, replica)| lacks(replica)) {
            tracing::warn!(%node, "a replica lacks this node's last commits: check its position before you promote it");
        }
    }

    /// Waits until requests have ended. A transaction between two requests cannot go on, because
    /// its client finds no connection any more; it must not keep those waiting that could.
    async fn finish_requests(&self, budget: Duration) -> bool {
        const PERIOD: Duration = Duration::from_millis(50);
        let mut ended = std::pin::pin!(self.tasks.wait(budget));
        loop {
            if let Some(frontend) = self.frontend.get() {
                frontend.streams.clear();
            }
            for database in self.databases.get().iter().flat_map(|it| it.resident()) {
                database.frontend.streams.clear();
            }
            tokio::select! {
                ended = ended.as_mut() => return ended,
                () = tokio::time::sleep(PERIOD) => {}
            }
        }
    }
}
