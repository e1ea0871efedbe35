//! Digests of the settings that must agree on all nodes, which `tidegate doctor` and an alert compare (ADR 449).
//!
//! Nodes of different releases compare these digests, so the form of a meaning must never change.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use tidegate_node::config::backup::BUCKET;
use tidegate_node::config::{Config, KEYS, Mode, Scope, Synchronous};
use xxhash_rust::xxh3::xxh3_64;

/// A witness only votes, so no other key has an effect on it.
const OF_WITNESSES: [&str; 3] = ["cluster.name", "cluster.mode", "cluster.lease"];

/// The value `auto` has a digest of its own, so that it differs from a number only on nodes that know it.
const ACK_IS_AUTO: &str = "cluster.ack.auto";
/// These two were off by default in release 0.5.0. A node on which one is on gives its digest only under this name.
const PROTECTS_MIGRATIONS: &str = "databases.protect_migrations.default";
const RESTRICTS_JWTS: &str = "databases.restrict_jwts.default";

/// Returns a digest for each key that the key table marks, and that has an effect on this node.
pub(crate) fn digests(config: &Config) -> BTreeMap<&'static str, u32> {
    KEYS.iter()
        .filter(|key| key.scope == Scope::Cluster)
        .map(|key| key.path)
        .chain([ACK_IS_AUTO, PROTECTS_MIGRATIONS, RESTRICTS_JWTS])
        .filter(|path| !config.cluster.is_witness || OF_WITNESSES.contains(path))
        .filter_map(|path| {
            let text = format!("{path}={}", meaning(path, config)?);
            // A sample of Prometheus cannot hold 64 bits exactly.
            Some((path, xxh3_64(text.as_bytes()) as u32))
        })
        .collect()
}

/// Returns the value that the node works with, or `None` if the key has no effect.
fn meaning(path: &str, config: &Config) -> Option<Value> {
    let (cluster, sql, databases) = (&config.cluster, &config.sql, &config.databases);
    let backup = config.backup.as_ref();
    let micros = |time: Duration| json!(time.as_micros() as u64);
    Some(match path {
        "cluster.name" => json!(cluster.name),
        "cluster.mode" => json!(cluster.mode == Mode::Managed),
        "cluster.ack" => json!(cluster.ack?),
        "cluster.ack_when_alone" => json!(cluster.goes_on.or(cluster.ack.map(|_| false))?),
        ACK_IS_AUTO => json!(cluster.ack.is_none()),
        "cluster.lease" if cluster.mode == Mode::Managed => micros(cluster.lease),
        "cluster.priorities" => {
            let raised: Vec<_> = config
                .cluster
                .priorities
                .iter()
                .filter(|it| *it.1 > 0)
                .collect();
            json!(raised)
        }
        "cluster.switch_back_after" => micros(config.cluster.switch_back_after.unwrap_or_default()),
        "sql.foreign_keys" => json!(sql.foreign_keys),
        "sql.synchronous" => json!(sql.synchronous == Synchronous::Full),
        "sql.sql_bytes_max" => json!(sql.sql_bytes_max),
        "sql.nesting_max" => json!(sql.nesting_max),
        "sql.params_max" => json!(sql.params_max),
        "sql.compound_terms_max" => json!(sql.compound_terms_max),
        "sql.selects_max" => json!(sql.selects_max),
        "sql.with_tables_max" => json!(sql.with_tables_max),
        "sql.upsert_clauses_max" => json!(sql.upsert_clauses_max),
        "sql.script_bytes_max" => json!(sql.script_bytes_max),
        "sql.script_statements_max" => json!(sql.script_statements_max),
        "databases.max" => json!(databases.max),
        "databases.keep_dropped" => micros(databases.keep_dropped),
        "databases.protect_migrations" if !databases.protect_migrations => json!(false),
        PROTECTS_MIGRATIONS => json!(databases.protect_migrations),
        "databases.require_name" => json!(databases.require_name),
        "databases.restrict_jwts" if !databases.restrict_jwts => json!(false),
        RESTRICTS_JWTS => json!(databases.restrict_jwts),
        "databases.host_suffix" => json!(databases.host_suffix),
        "mysql.database" => json!(config.mysql.database),
        "mysql.time_zone" => json!(config.mysql.time_zone.to_lowercase()),
        "mysql.sql_mode" => json!(config.mysql.sql_mode.to_lowercase()),
        // A digest of the place would confirm a guess of it. The alarm `archive_not_shared` compares the places.
        "backup.to" => json!(backup.map(|it| it.to.starts_with(BUCKET))),
        "backup.every" => micros(backup?.pace.every),
        "backup.base_every" => micros(backup?.pace.base_every),
        "backup.keep" => micros(backup?.pace.keep),
        "backup.exam_every" => micros(backup?.pace.exam_every),
        "backup.uploader" => json!(backup?.uploader),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use tidegate_node::config::{Kind, Low, Origin};

    use super::*;

    const MEMBER: &str = r#"
        node.id = "n1"
        cluster.mode = "managed"
        cluster.ack = 1
        cluster.peers = ["n2=http://127.0.0.1:2", "n3=http://127.0.0.1:3"]
        cluster.priorities = ["n1=1"]
        backup.to = "/archive"
    "#;

    #[test]
    fn every_marked_key_has_a_digest_that_follows_its_value() {
        let member = Low::from_toml(Path::new("member.toml"), MEMBER).unwrap();
        let config = Config::resolve(&member).unwrap();
        let before = digests(&config);
        for key in KEYS.iter().filter(|key| key.scope == Scope::Cluster) {
            let other = match key.kind {
                Kind::Flag if key.default == "true" => "false",
                Kind::Flag => "true",
                Kind::Choice(words) => words[1],
                Kind::Duration => "7s",
                Kind::List => "n2=1",
                Kind::Text if key.path == "backup.to" => "s3://other",
                Kind::Text => "n2",
                _ => "2",
            };
            let mut low = member.clone();
            low.set(key, vec![other.to_owned()], Origin::Default);
            let mut config = Config::resolve(&low).unwrap();
            // The other settings of a member are invalid in static mode.
            if key.path == "cluster.mode" {
                config.cluster.mode = Mode::Static;
            }
            let after = digests(&config);
            assert_ne!(before.get(key.path), after.get(key.path), "{}", key.path);
        }
    }
}
