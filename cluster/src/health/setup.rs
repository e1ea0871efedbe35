//! The settings and limits of a node that `tidegate doctor` judges. They name no path or database, because
//! the health listener asks for no token.

use std::time::Duration;

use axum::http::Uri;
use tidegate_access::auth::Scope;
use tidegate_databases::{DEFAULT, Databases};
use tidegate_engine::clock;
use tidegate_engine::store::Synchronous;
use tidegate_node::bodies::setup::Setup;
use tidegate_node::bodies::status::Status;
use tidegate_node::{capacity, system_memory};

use super::query::Query;
use super::{Health, archive, past};
use crate::agreement;
use crate::machine::{self, CPUS};
use crate::scrub::Figures;

impl Health {
    /// Adds `setup` to a status if the query asks for it. It visits every database and the archive, which a poll must not.
    pub(crate) async fn add_setup(&self, uri: &Uri, scope: &Scope, status: &mut Status) {
        // A tenant must not learn the size of the largest database.
        if !Query::of(uri).has("setup") || !scope.allows(DEFAULT) {
            return;
        }
        let Some((node, scrubs)) = self.metrics.scrubs() else {
            return;
        };
        let mut setup = settings(node, &scrubs);
        setup.disk_free_min_bytes = self.bounds.disk_free_min;
        let config = &node.parts().config;
        let cluster = self.status.borrow().cluster_id.clone();
        let engine = self.engine.get();
        let epochs = past::recent_epochs(engine, cluster.clone());
        let epochs = if let Some(backup) = &config.backup
            && !config.cluster.is_witness
            && !cluster.is_empty()
        {
            let facts = archive::facts(backup, &config.node.data_dir, cluster.clone());
            let is_versioned = archive::is_versioned(backup, cluster);
            let (facts, is_versioned, epochs) = tokio::join!(facts, is_versioned, epochs);
            setup.archive = Some(facts);
            setup.bucket_is_versioned = Some(is_versioned);
            epochs
        } else {
            epochs.await
        };
        setup.recent_epochs = epochs;
        setup.damage_found_ms = past::observe_damage();
        setup.now_ms = clock::now_ms();
        status.setup = Some(setup);
    }
}

fn settings(node: &Databases, scrubs: &Figures) -> Setup {
    let config = &node.parts().config;
    let named = node.live_ids();
    // After a start, the scrubber needs a while to look at `default` and at each of these.
    let is_surveyed = scrubs.copies > named.len();
    let digests = agreement::digests(config).into_iter();
    let sizes = named.into_iter().map(|id| node.bytes_of(id));
    let asked = node.parts().frontend.status.borrow().asked(&config.cluster);
    Setup {
        ack: asked.ack,
        goes_on_alone: asked.goes_on,
        syncs_commits: config.sql.synchronous == Synchronous::Full,
        lease_seconds: config.cluster.lease.as_secs_f64(),
        insecure_listen: config.is_open_to_others(),
        archives: config.backup.is_some(),
        encrypts: config
            .backup
            .as_ref()
            .is_some_and(|it| it.access.keys.is_some()),
        exam_every_seconds: config
            .backup
            .as_ref()
            .and_then(|it| interval(it.pace.exam_every)),
        checksums: config.scrub.checksums,
        scrub_every_seconds: interval(config.scrub.schedule.pages),
        checks_indexes: interval(config.scrub.schedule.indexes).is_some(),
        scrub_age_seconds: scrubs.age_seconds,
        awaits_first_scrub: scrubs.awaits_first || !is_surveyed,
        largest_named_bytes: sizes.max().unwrap_or(0),
        memory_bytes: config.node.memory,
        system_memory_bytes: system_memory::limit_bytes(),
        system_cpus: *CPUS,
        data_in_memory: machine::is_in_memory(&config.node.data_dir),
        digests: digests
            .map(|(key, digest)| (key.to_owned(), digest))
            .collect(),
        shortages: capacity::shortages(),
        databases_max: config.databases.max,
        ..Setup::default()
    }
}

/// Returns `None` for a schedule that is turned off.
fn interval(every: Duration) -> Option<f64> {
    (!every.is_zero() && every != Duration::MAX).then_some(every.as_secs_f64())
}
