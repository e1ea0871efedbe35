//! The named databases' place in a node.

use std::sync::Arc;

use tidegate_control::compaction::Compactor;
use tidegate_control::compaction::turns::Turns;
use tidegate_control::control::Control;
use tidegate_control::roles::RoleHandle;
use tidegate_databases::{Databases, Parts};

use super::{Error, Node};
use crate::health::oldest_release;
use crate::metrics::Metrics;
use crate::scrub::{self, Scrubber};

impl Node {
    /// Starts automatic compaction, if it is on. A primary gives out turns in either case.
    pub(super) fn compact_in_turn(&self, databases: &Arc<Databases>) -> Arc<Turns> {
        let turns = Arc::new(Turns::new(self.status.subscribe()));
        if let Some(config) = databases.parts().config.compaction {
            let compactor = Compactor {
                config,
                databases: databases.clone(),
                engine: self.slot.clone(),
                status: self.status.subscribe(),
                primary: databases.parts().primary.clone(),
                links: self.links.clone(),
                turns: turns.clone(),
            };
            let compacting = compactor.run(self.tasks.stopping());
            self.tasks.spawn("automatic compaction", compacting);
        }
        turns
    }

    /// Starts the scheduled scrubs, and gives the route for those on request.
    pub(super) fn start_scrubs(
        &self,
        databases: &Arc<Databases>,
        metrics: &Metrics,
    ) -> axum::Router {
        let scrubber = Arc::<Scrubber>::default();
        if !self.config.cluster.is_witness {
            metrics.watch_scrubs(scrubber.clone());
            let scrubbing = scrubber
                .clone()
                .run(databases.clone(), self.tasks.stopping());
            self.tasks.spawn("scrub", scrubbing);
            let logging = oldest_release::log(databases.clone(), self.tasks.stopping());
            self.tasks.spawn("oldest release", logging);
        }
        scrub::router(databases.clone(), scrubber, self.tasks.clone())
    }

    /// Before the node has a role, and before it answers its peers.
    pub(super) async fn open_databases(
        &self,
        role: &RoleHandle,
        control: Option<&Control>,
    ) -> Result<Arc<Databases>, Error> {
        let parts = Parts {
            config: self.config.clone(),
            node: self.id.clone(),
            boot: self.boot,
            member: control.map_or(0, Control::id),
            promise: self.promise.clone(),
            settings: self.settings,
            sightings: self.sightings.subscribe(),
            primary: role.primary.clone(),
            mount: self.mount.clone(),
            followers: self.followers.clone(),
            frontend: self.default_frontend(role),
            tasks: self.named.clone(),
        };
        let databases = Databases::open(parts).await?;
        databases.start().await;
        if let Some(authenticator) = self.guards.desk {
            authenticator.keyrings().attach(databases.token_directory());
        }
        if let Some(control) = control {
            control.answer_for(databases.clone());
        }
        Ok(self.databases.get_or_init(|| databases).clone())
    }
}
