//! `tidegate members`: who belongs to a managed cluster, and what each is there.

mod change;

use clap::Args;
use comfy_table::Table;
use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use serde_json::json;
use tidegate_node::bodies::status::{Peer, Status};
use tidegate_node::status::MemberStatus;

use super::address::{Address, HEALTH_DEFAULT};
use super::answers::read;
use super::{Exit, Failure, Output};

/// Which node to ask, or what to change.
#[derive(Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct MembersArgs {
    #[command(subcommand)]
    change: Option<change::ChangeCommand>,
    #[command(flatten)]
    address: Address,
}

/// Shows them. Exit code 3 when the node belongs to no managed cluster.
pub async fn run(args: MembersArgs, output: Output) -> Result<Exit, Failure> {
    if let Some(command) = args.change {
        return change::run(command, output).await;
    }
    let node = args.address.node(HEALTH_DEFAULT)?;
    let mut answer = node.get_json("/status").await?;
    let status: Status = read(&answer)?;
    let Some(control) = &status.control else {
        return Err(Failure::usage(format!(
            "{} belongs to a static cluster (cluster.mode); `tidegate status` shows its nodes",
            status.node
        )));
    };
    if output == Output::Text && control.members.is_empty() {
        println!("no members yet: a managed cluster forms when every listed node is running");
        println!("to add this node to a running cluster, use `tidegate members add`");
        return Ok(Exit::Success);
    }
    match output {
        Output::Json => {
            let shown = &mut answer["control"];
            for (at, member) in control.members.iter().enumerate() {
                shown["members"][at]["reachable"] = json!(is_reachable(&status, member));
            }
            println!("{shown}");
        }
        Output::Text => {
            println!("epoch {}\n{}", control.epoch, show(&status));
            outages(&status).iter().for_each(|line| println!("{line}"));
        }
    }
    Ok(Exit::Success)
}

/// Before a member's first probe, the list of peers may tell whether it answers.
fn is_reachable(status: &Status, member: &MemberStatus) -> Option<bool> {
    let is_same = |it: &&Peer| it.node.as_ref() == Some(&member.node) || it.url == member.url;
    let as_peer = status.peers.iter().find(is_same).map(|it| it.reachable);
    let is_asked = member.node == status.node;
    member
        .probed()
        .reachable
        .or(is_asked.then_some(true))
        .or(as_peer)
}

/// Who is down, why there is no primary, and what an operator has set. Empty in a static cluster.
pub(super) fn outages(status: &Status) -> Vec<String> {
    let (control, asked) = (status.probed().cloned().unwrap_or_default(), &status.node);
    if let Some(why) = control.outranked {
        return vec![why];
    }
    if control.removed {
        return vec![format!(
            "{asked} was removed from the cluster, so its view is out of date"
        )];
    }
    if let Some(why) = control.joining {
        return vec![format!("{asked} is not in a cluster yet: {why}")];
    }
    // The members of the other history are not down, and a recovery would be the wrong remedy.
    let mut lines = match control.stand_off {
        true => Vec::new(),
        false => unreachable(status),
    };
    lines.extend(control.unreachable);
    let priority = |it: &MemberStatus| {
        let priority = it.probed().priority.filter(|it| *it > 0)?;
        Some(format!("{}={priority}", it.node))
    };
    let priorities = Vec::from_iter(status.members().iter().filter_map(priority));
    if !priorities.is_empty() {
        lines.push(format!("priorities: {}", priorities.join(", ")));
    }
    if let Some(why) = control.no_primary {
        lines.push(format!("no primary: {why}"));
    } else if control.failover_paused {
        lines
            .push("automatic failover is paused: `tidegate members resume` turns it on".to_owned());
    }
    lines
}

/// The members that the node cannot reach, and what follows from that.
fn unreachable(status: &Status) -> Vec<String> {
    let (members, asked) = (status.members(), &status.node);
    let is_down = |it: &&MemberStatus| is_reachable(status, it) == Some(false);
    let down = Vec::from_iter(members.iter().filter(is_down));
    if down.is_empty() {
        return Vec::new();
    }
    let names = Vec::from_iter(down.iter().map(|it| it.node.as_str()));
    let mut lines = vec![format!(
        "down, or unreachable from {asked}: {}",
        names.join(", ")
    )];
    let voters = members.iter().filter(|it| it.votes).count();
    let up = voters - down.iter().filter(|it| it.votes).count();
    if up <= voters / 2 {
        let needed = voters / 2 + 1;
        lines.push(format!(
            "no quorum: {up} of {voters} voters reachable; writes and elections need {needed}. If the others are lost \
             for good, run `tidegate recover`"
        ));
    } else if status.probed().is_none_or(|it| it.no_primary.is_none())
        && down.iter().any(|it| it.leads)
    {
        let coordinator = members.iter().find(|it| it.coordinates && !is_down(it));
        lines.push(format!(
            "the primary is unreachable: if no other is elected, the log of {} says why",
            coordinator.map_or("the next coordinator", |it| &it.node)
        ));
    }
    lines
}

fn show(status: &Status) -> Table {
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    table.set_header(["node", "address", "is", "votes", "in sync", "reachable"]);
    for member in status.members() {
        let probed = member.probed();
        let mut is = match (member.leads, member.is_witness) {
            (true, _) => "primary",
            (_, true) => "witness",
            _ if probed.never_primary && !member.votes => "read replica",
            _ if probed.never_primary => "replica, never primary",
            _ => "replica",
        }
        .to_owned();
        if probed.damaged == Some(true) {
            is += ", damaged";
        }
        if member.coordinates {
            is += ", coordinates";
        }
        let mark = |is_so| if is_so { "yes" } else { "no" };
        table.add_row([
            member.node.as_str(),
            &member.url,
            &is,
            mark(member.votes),
            mark(member.in_sync),
            is_reachable(status, member).map_or("unknown", mark),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_that_are_down_are_named_with_the_consequence() {
        let outages = |status: &serde_json::Value| outages(&read(status).unwrap());
        let outages_of = |n2: bool, n3: bool| {
            outages(&json!({"node": "n1",
                "peers": [{"node": "n2", "url": "b", "reachable": n2}, {"node": "n3", "url": "c", "reachable": n3}],
                "control": {"members": [{"node": "n1", "url": "a", "votes": true, "coordinates": true},
                    {"node": "n2", "url": "b", "votes": true, "leads": true},
                    {"node": "n3", "url": "c", "votes": true}]}}))
        };
        assert!(outages_of(true, true).is_empty());
        assert_eq!(
            outages_of(true, false),
            ["down, or unreachable from n1: n3"]
        );
        assert!(outages_of(false, true)[1].contains("the log of n1 says why"));
        assert!(outages_of(false, false)[1].starts_with("no quorum: 1 of 3"));
        assert!(outages(&json!({"node": "n1", "control": null})).is_empty());
    }

    #[test]
    fn each_member_has_a_row_with_what_it_is() {
        let control = json!({"epoch": 4, "members": [
            {"node": "n1", "url": "http://a", "leads": true, "votes": true, "in_sync": true},
            {"node": "w", "url": "http://w", "is_witness": true, "votes": true,
                "coordinates": true}]});
        let text = show(&read(&json!({"control": control})).unwrap()).to_string();
        for part in ["primary", "witness, coordinates", "http://w"] {
            assert!(text.contains(part), "{part} is missing in\n{text}");
        }
    }
}
