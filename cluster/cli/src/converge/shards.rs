//! The part of `tidegate converge` that asks the primary of every shard.

use std::sync::OnceLock;
use std::time::Instant;

use futures_util::future::join_all;
use tidegate_databases::shards::ShardReport;
use tidegate_databases::shards::map::FIRST;
use tidegate_node::bodies::checks::Finding;
use tidegate_node::bodies::status::Status;

use super::{BROKEN_OFF, ConvergeArgs, Found, GRACE, check, late, report};
use crate::address::Node;
use crate::answers;
use crate::moving::spinner;
use crate::{Exit, Failure, Output};

/// The reports of the shards to check. `None` if the check concerns only the node that is asked.
pub(super) async fn chosen(
    node: &Node,
    status: &Status,
    args: &ConvergeArgs,
) -> Result<Option<Vec<ShardReport>>, Failure> {
    let Some(own) = status.shard() else {
        return Ok(None);
    };
    let is_selected = node.base().ends_with(&format!("/shard/{own}"));
    let is_of_default = args.table.is_some() || args.address.database().is_some();
    if args.local || is_selected || is_of_default && own == FIRST.as_str() {
        return Ok(None);
    }
    let mut all = answers::shards(node).await?.shards;
    // A restored copy of a shard must not check or repair the original.
    let is_member = all.iter().any(|it| it.cluster_id == status.cluster_id);
    if !is_member {
        return Err(Failure {
            exit: Exit::Inconclusive,
            message: format!(
                "this cluster is not shard {own} in service: ask a node of a shard, or use --local"
            ),
        });
    }
    all.retain(|it| !is_of_default || it.name == *FIRST);
    if args.from.is_some() && all.len() > 1 {
        return Err(Failure::usage(
            "--from concerns one shard: add --database NAME, or ask a node of that shard with --local",
        ));
    }
    Ok(Some(all))
}

/// Checks them at once. One that is not checked completely, or is in doubt, gets an inconclusive verdict.
pub(super) async fn check_each(
    node: &Node,
    all: &[ShardReport],
    args: &ConvergeArgs,
    deadline: Instant,
    output: Output,
) -> Found {
    let bar = spinner(output).with_message(format!("comparing in {} shards", all.len()));
    let one = async |shard: &ShardReport| {
        let primary = node.in_shard(shard.name.as_str());
        let label = |mut found: Found| {
            let name = Some(shard.name.to_string());
            for entry in &mut found.verdicts {
                entry.shard = Some(name.clone());
            }
            for entry in &mut found.agreement {
                entry.shard.clone_from(&name);
            }
            found
        };
        let before_repair = OnceLock::new();
        let checking = async {
            if shard.capacity.is_none() {
                return Ok(Found::default());
            }
            let status = answers::get(&primary, "/status").await?;
            let tell = |found: &Found| {
                let found = before_repair.get_or_init(|| label(found.clone()));
                bar.suspend(|| report(found, output));
            };
            // Without a progress bar of its own.
            check(&primary, &status, args, deadline, Output::Json, tell).await
        };
        let outcome = tokio::time::timeout_at((deadline + GRACE).into(), checking).await;
        let outcome = outcome.unwrap_or_else(|_| Err(late(primary.base())));
        // The differences still stand after a repair that was refused.
        let mut found = outcome.unwrap_or_else(|failure| Found {
            note: failure.message,
            ..before_repair
                .get()
                .filter(|_| failure.exit == Exit::Failure)
                .cloned()
                .unwrap_or_default()
        });
        let is_whole = found.expected > 0 && found.verdicts.len() >= found.expected;
        let why = shard
            .problem
            .as_deref()
            .or(Some(found.note.as_str()).filter(|it| !it.is_empty()));
        if let Some(why) = why.or((!is_whole).then_some(BROKEN_OFF)) {
            found.verdicts.push(Finding {
                database: Some("*".to_owned()),
                ..Finding::inconclusive("", why)
            });
        }
        label(found)
    };
    let mut whole = Found::default();
    for found in join_all(all.iter().map(one)).await {
        whole.expected += found.verdicts.len();
        whole.verdicts.extend(found.verdicts);
        whole.agreement.extend(found.agreement);
        whole.kept.extend(found.kept);
    }
    whole
}
