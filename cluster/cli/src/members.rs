//! `tidegate members`: who belongs to a managed cluster, and what each is there.

mod change;

use clap::Args;
use comfy_table::Table;
use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use serde_json::{Value, json};

use super::address::{Address, HEALTH_DEFAULT};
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
    let status = node.get_json("/status").await?;
    let control = &status["control"];
    if control.is_null() {
        return Err(Failure::usage(format!(
            "{} belongs to a static cluster (cluster.mode); `tidegate status` shows its nodes",
            status["node"].as_str().unwrap_or("the node")
        )));
    }
    if output == Output::Text && control["members"].as_array().is_none_or(Vec::is_empty) {
        println!("no members yet: a managed cluster forms when every listed node is running");
        println!("to add this node to a running cluster, use `tidegate members add`");
        return Ok(Exit::Success);
    }
    match output {
        Output::Json => println!("{}", with_reachable(&status)),
        Output::Text => {
            println!("{}", show(&with_reachable(&status)));
            outages(&status).iter().for_each(|line| println!("{line}"));
        }
    }
    Ok(Exit::Success)
}

/// `control`, with `reachable` in each member: null if that is not known. Nodes of earlier versions report it only for
/// their peers.
fn with_reachable(status: &Value) -> Value {
    let mut control = status["control"].clone();
    let members = control.get_mut("members").and_then(Value::as_array_mut);
    for member in members.into_iter().flatten() {
        if member["reachable"].is_boolean() {
            continue;
        }
        let mut peers = status["peers"].as_array().into_iter().flatten();
        let peer =
            peers.find(|peer| peer["node"] == member["node"] || peer["url"] == member["url"]);
        member["reachable"] = match member["node"] == status["node"] {
            true => json!(true),
            false => json!(peer.map(|peer| &peer["reachable"])),
        };
    }
    control
}

/// Who is down, why there is no primary, and what an operator has set. Empty in a static cluster.
pub(super) fn outages(status: &Value) -> Vec<String> {
    let control = with_reachable(status);
    let asked = status["node"].as_str().unwrap_or("this node");
    if let Some(why) = control["outranked"].as_str() {
        return vec![why.to_owned()];
    }
    if control["removed"] == true {
        return vec![format!(
            "{asked} was removed from the cluster, so its view is out of date"
        )];
    }
    if let Some(why) = control["joining"].as_str() {
        return vec![format!("{asked} is not in a cluster yet: {why}")];
    }
    let mut lines = unreachable(&control, asked);
    lines.extend(control["unreachable"].as_str().map(str::to_owned));
    let members = control["members"].as_array().into_iter().flatten();
    let priorities: Vec<_> = members
        .filter(|it| it["priority"].as_u64() > Some(0))
        .filter_map(|it| Some(format!("{}={}", it["node"].as_str()?, it["priority"])))
        .collect();
    if !priorities.is_empty() {
        lines.push(format!("priorities: {}", priorities.join(", ")));
    }
    if let Some(why) = control["no_primary"].as_str() {
        lines.push(format!("no primary: {why}"));
    } else if control["failover_paused"] == true {
        lines
            .push("automatic failover is paused: `tidegate members resume` turns it on".to_owned());
    }
    lines
}

/// The members that `asked` cannot reach, and what follows from that.
fn unreachable(control: &Value, asked: &str) -> Vec<String> {
    let members = control["members"].as_array().into_iter().flatten();
    let down: Vec<&Value> = members
        .clone()
        .filter(|member| member["reachable"] == false)
        .collect();
    if down.is_empty() {
        return Vec::new();
    }
    let names: Vec<&str> = down
        .iter()
        .filter_map(|member| member["node"].as_str())
        .collect();
    let mut lines = vec![format!(
        "down, or unreachable from {asked}: {}",
        names.join(", ")
    )];
    let voters = members
        .clone()
        .filter(|member| member["votes"] == true)
        .count();
    let up = voters - down.iter().filter(|member| member["votes"] == true).count();
    if up <= voters / 2 {
        let needed = voters / 2 + 1;
        lines.push(format!(
            "no quorum: {up} of {voters} voters reachable; writes and elections need {needed}. If the others are lost \
             for good, run `tidegate recover`"
        ));
    } else if control["no_primary"].is_null() && down.iter().any(|member| member["leads"] == true) {
        let mut coordinators =
            members.filter(|member| member["coordinates"] == true && member["reachable"] != false);
        let coordinator = coordinators.find_map(|member| member["node"].as_str());
        lines.push(format!(
            "the primary is unreachable: if no other is elected, the log of {} says why",
            coordinator.unwrap_or("the next coordinator")
        ));
    }
    lines
}

fn show(control: &Value) -> String {
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    table.set_header(["node", "address", "is", "votes", "in sync", "reachable"]);
    for member in control["members"].as_array().into_iter().flatten() {
        let word = |name: &str| member[name].as_str().unwrap_or_default().to_owned();
        let yes = |name: &str| member[name] == true;
        let mut is = match (yes("leads"), yes("is_witness")) {
            (true, _) => "primary",
            (_, true) => "witness",
            _ if yes("never_primary") && !yes("votes") => "read replica",
            _ if yes("never_primary") => "replica, never primary",
            _ => "replica",
        }
        .to_owned();
        if yes("damaged") {
            is += ", damaged";
        }
        if yes("coordinates") {
            is += ", coordinates";
        }
        let mark = |name| if yes(name) { "yes" } else { "no" }.to_owned();
        table.add_row([
            word("node"),
            word("url"),
            is,
            mark("votes"),
            mark("in_sync"),
            match member["reachable"].is_null() {
                true => "unknown".to_owned(),
                false => mark("reachable"),
            },
        ]);
    }
    format!("epoch {}\n{table}", control["epoch"])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_that_are_down_are_named_with_the_consequence() {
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
        let text = show(&control);
        for part in ["epoch 4", "primary", "witness, coordinates", "http://w"] {
            assert!(text.contains(part), "{part} is missing in\n{text}");
        }
    }
}
