//! The rules that ask whether the cluster survives the loss of a node.

use std::collections::BTreeMap;

use tidegate_node::bodies::setup::Setup;
use tidegate_node::bodies::status::ProbedMember;
use tidegate_node::status::MemberStatus;

use super::facts::{Cluster, Report, Silence};
use super::findings::Level::{Critical, Unknown, Warning};
use super::findings::{Findings, span};

/// An election works while a sync and a round trip each fit so many times into the lease.
const STEPS_PER_LEASE: f64 = 3.0;

type Measure = fn(ProbedMember) -> Option<f64>;

pub(super) fn nodes(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    if cluster.sightings().any(|it| it.also_leads) {
        let remedy = "Stop the clients of one, and follow \"Split brain\" in docs/failover.md.";
        found.add(Critical, None, "Two nodes accept writes.", remedy);
    } else if cluster.primaries() == 0
        && cluster
            .silent
            .values()
            .all(|it| matches!(it, Silence::Down))
    {
        let remedy = "Follow \"TidegateNoPrimary\" in docs/monitoring.md.";
        found.add(Critical, None, "No primary answers.", remedy);
    }
    for (name, why) in &cluster.silent {
        silent_node(cluster, name, why, found);
    }
    for node in &cluster.nodes {
        reporting_node(node, found);
    }
    Some("every node is ready".to_owned())
}

pub(super) fn copies(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    let copies = match cluster.members() {
        [] => cluster.names().len(),
        _ => cluster.voters().filter(|it| !it.is_witness).count(),
    };
    if copies < 2 {
        let remedy = match cluster.is_managed() {
            true => "Add a voter with `tidegate members add` and `tidegate members promote`.",
            false => "Start a replica with `tidegate serve --role replica --primary PEER_URL`.",
        };
        found.add(
            Critical,
            None,
            "No replica can take over if the primary's disk fails.",
            remedy,
        );
    }
    for (node, setup) in cluster.setups() {
        let name = Some(node.name.as_str());
        if setup.ack == 0 && copies > 1 {
            let problem =
                "A write is acknowledged before a replica has it, so a failover can lose it.";
            found.add(
                Critical,
                name,
                problem,
                "Remove `cluster.ack = 0` from every node.",
            );
        } else if setup.ack > 0
            && setup.ack >= copies.saturating_sub(1) as u64
            && !setup.goes_on_alone
        {
            let remedy = "Keep more replicas than `cluster.ack`, or leave that setting and \
                          `cluster.ack_when_alone` at `auto`.";
            found.add(
                Warning,
                name,
                "Writes stop while any replica is down.",
                remedy,
            );
        }
        if !setup.syncs_commits {
            let problem = "Commits are not synced, so a power failure can lose them.";
            found.add(Warning, name, problem, "Set `sql.synchronous = \"full\"`.");
        }
    }
    require_same(cluster.holders(), |it| it.ack, "cluster.ack", found);
    require_same(
        cluster.holders(),
        |it| it.goes_on_alone,
        "cluster.ack_when_alone",
        found,
    );
    let (_, setup) = cluster.setups().next()?;
    let unless = if setup.goes_on_alone {
        ", unless replicas are down"
    } else {
        ""
    };
    Some(format!(
        "{} of {copies} copies hold each acknowledged write{unless}",
        setup.ack.saturating_add(1)
    ))
}

pub(super) fn failover(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    let voters = cluster.voters().count();
    let may_lead = |it: &&MemberStatus| !it.is_witness && !it.probed().never_primary;
    let (problem, remedy) = if !cluster.is_managed() {
        (
            "If the primary fails, writes stop until someone runs `tidegate promote`.",
            "Run three nodes with `cluster.mode = \"managed\"`.",
        )
    } else if voters < 3 {
        (
            "Fewer than three members vote, so the loss of one stops the cluster.",
            "Add a voter with `tidegate members add` and `tidegate members promote`.",
        )
    } else if cluster
        .entry()
        .probed()
        .is_some_and(|it| it.failover_paused)
    {
        (
            "Automatic failover is paused.",
            "Run `tidegate members resume`.",
        )
    } else if cluster.voters().filter(may_lead).count() < 2 {
        (
            "No other member may become the primary.",
            "Allow one with `tidegate members never-primary NODE --off`, or add one with `tidegate members add`.",
        )
    } else {
        return Some(format!("automatic, with {voters} voters"));
    };
    found.add(Warning, None, problem, remedy);
    None
}

pub(super) fn lease(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    // A static cluster has no lease, and a single voter has no round trip.
    cluster.voters().nth(1)?;
    require_same(
        cluster.nodes.iter(),
        |it| it.lease_seconds,
        "cluster.lease",
        found,
    );
    let lease = cluster
        .setups()
        .map(|(_, it)| it.lease_seconds)
        .reduce(f64::min)?;
    let steps: [(Measure, &str); 2] = [
        (|it| it.sync_seconds, "sync"),
        (|it| it.round_trip_seconds, "round trip"),
    ];
    let [sync, trip] = steps.map(|(field, step)| {
        let mut longest = 0.0_f64;
        for (name, seconds) in measured(cluster, field) {
            let Some(seconds) = seconds else {
                let problem = format!("No {step} has been measured yet.");
                found.add(Unknown, Some(name), &problem, "Run `tidegate doctor` again later.");
                continue;
            };
            longest = longest.max(seconds);
            if seconds * STEPS_PER_LEASE > lease {
                let (took, lease) = (span(seconds), span(lease));
                let problem = format!("A {step} takes {took}, over a third of the lease of {lease}, so an election can fail.");
                let enough = (2.0 * seconds * STEPS_PER_LEASE).ceil();
                let remedy = format!("Set `cluster.lease = \"{enough}s\"` on every node.");
                found.add(Warning, Some(name), &problem, &remedy);
            }
        }
        span(longest)
    });
    Some(format!(
        "{}, for syncs of {sync} and round trips of {trip}",
        span(lease)
    ))
}

pub(super) fn versions(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    let names = cluster.names();
    let own = cluster
        .nodes
        .iter()
        .map(|it| (it.name.as_str(), it.status.version.as_str()));
    let versions: BTreeMap<_, _> = cluster
        .sightings()
        .filter_map(|it| it.node.zip(it.version))
        .chain(own)
        .filter(|(name, _)| names.contains(*name))
        .collect();
    if versions.values().min() != versions.values().max() {
        let each: Vec<_> = versions
            .iter()
            .map(|(name, it)| format!("{name} {it}"))
            .collect();
        let problem = format!("The versions differ: {}.", each.join(", "));
        found.add(
            Warning,
            None,
            &problem,
            "Finish the \"Rolling upgrade\" of docs/upgrading.md.",
        );
    }
    Some(format!("every node runs {}", cluster.entry().version))
}

pub(super) fn shards(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    let own = cluster.entry().shard()?;
    let all = cluster.shards.as_slice();
    let others = Vec::from_iter(all.iter().filter(|it| *it != own).cloned());
    let others = match (all, others.as_slice()) {
        ([], _) => "the others".to_owned(),
        (_, []) => return None,
        (_, others) => others.join(", "),
    };
    let problem = format!("Only shard {own} was reviewed, and not {others}.");
    found.add(
        Unknown,
        None,
        &problem,
        "Run `tidegate doctor URL --skip shards` for a node of each shard.",
    );
    None
}

fn silent_node(cluster: &Cluster, name: &str, why: &Silence, found: &mut Findings) {
    let seen = || {
        cluster
            .sightings()
            .filter(|it| it.node == Some(name) || it.url == Some(name))
    };
    let is_missed = seen().any(|it| it.is_unreachable || it.state == Some("disconnected"));
    let (why, remedy) = match why {
        Silence::Unlisted if !is_missed => (
            "its address is not known",
            "List all other nodes in each node's `cluster.peers`.",
        ),
        Silence::NoRelay if !is_missed => (
            "requests are not relayed to it",
            "Give a client address, not a health address, and keep `http.dashboard = true`. Or run `tidegate doctor` \
             for each node.",
        ),
        Silence::Failed(why) if !is_missed => (
            why.trim_end_matches('.'),
            "Run `tidegate doctor` with its own address.",
        ),
        _ => {
            let remedy = "Start it, or repair its network. If it is gone for good, run `tidegate forget NODE`.";
            return found.add(
                Critical,
                Some(name),
                "The node does not answer, and was not reviewed.",
                remedy,
            );
        }
    };
    found.add(
        Unknown,
        Some(name),
        &format!("The node was not reviewed: {why}."),
        remedy,
    );
    if let Some(state) = seen().filter_map(|it| it.state).find(|it| *it != "ready") {
        not_ready(name, state, found);
    }
}

fn reporting_node(node: &Report, found: &mut Findings) {
    let name = Some(node.name.as_str());
    let failing: Vec<_> = node
        .status
        .failing
        .iter()
        .map(|(check, why)| format!("{check}: {why}"))
        .collect();
    if !failing.is_empty() {
        not_ready(&node.name, &failing.join("; "), found);
    }
    if node.status.quarantine.transactions > 0 {
        let remedy = "Follow \"Quarantined writes\" in docs/failover.md.";
        found.add(
            Warning,
            name,
            "Writes that no other node received are in quarantine.",
            remedy,
        );
    }
    if node.setup.is_none() {
        let problem = format!(
            "The node (version {}) does not report its settings.",
            node.status.version
        );
        let remedy = match node.status.started {
            true => "Use a token that may read `default`.",
            false => "Run `tidegate doctor` again when it has started.",
        };
        found.add(Unknown, name, &problem, remedy);
    }
}

fn not_ready(name: &str, why: &str, found: &mut Findings) {
    let remedy = "Run `tidegate status`, and see \"Node states\" in docs/monitoring.md.";
    found.add(
        Critical,
        Some(name),
        &format!("The node is not ready ({why})."),
        remedy,
    );
}

/// Returns the longest time that any voter has measured for each voter. A time is `None` only if all could have told it.
fn measured(cluster: &Cluster, field: Measure) -> Vec<(&str, Option<f64>)> {
    let votes = |node: &&Report| cluster.voters().any(|it| it.node == node.name);
    let views: Vec<_> = cluster
        .nodes
        .iter()
        .filter(votes)
        .filter(|it| it.setup.is_some())
        .collect();
    let have_all_told = views.len() == cluster.voters().count();
    let longest = |name: &str| {
        let all = views.iter().flat_map(|it| it.status.members());
        all.filter(|it| it.node == name)
            .filter_map(|it| field(it.probed()))
            .reduce(f64::max)
    };
    let names = cluster.voters().map(|it| it.node.as_str());
    names
        .map(|name| (name, longest(name)))
        .filter(|(_, time)| time.is_some() || have_all_told)
        .collect()
}

/// Nodes do not compare the settings that must agree.
fn require_same<'a, T: PartialEq>(
    nodes: impl Iterator<Item = &'a Report>,
    field: fn(&Setup) -> T,
    key: &str,
    found: &mut Findings,
) {
    let values = Vec::from_iter(nodes.filter_map(|it| it.setup.as_ref().map(field)));
    if values.iter().any(|it| *it != values[0]) {
        let remedy = format!("Give `{key}` the same value on every node.");
        found.add(
            Warning,
            None,
            &format!("The nodes disagree on `{key}`."),
            &remedy,
        );
    }
}
