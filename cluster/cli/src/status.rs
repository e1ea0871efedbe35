//! `tidegate status`: the cluster at a glance, 80 columns wide.

use std::collections::BTreeMap;
use std::io::{IsTerminal, Write};
use std::time::Duration;

use clap::Args;
use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use comfy_table::{Attribute, Cell, Color, ContentArrangement, Table};
use serde_json::Value;

use super::address::{HEALTH_DEFAULT, Node};
use super::answers::read;
use super::database::DatabaseAddress;
use super::db::list;
use super::figures::{WIDTH, items, note, word};
use super::{Exit, Failure, Output};

/// Which node to ask, and how often.
#[derive(Args)]
pub struct StatusArgs {
    #[command(flatten)]
    address: DatabaseAddress,
    /// Refreshes the status every second
    #[arg(long)]
    watch: bool,
}

/// Shows the status; exit code 1 when the node is not ready or is damaged, or another one takes writes beside it.
pub async fn run(args: StatusArgs, output: Output) -> Result<Exit, Failure> {
    let node = args.address.node(HEALTH_DEFAULT)?;
    let say = |text: String| {
        if args.watch {
            return super::write_out((text + "\n").as_bytes());
        }
        println!("{text}");
        Ok(())
    };
    loop {
        let answer = fetch(&node, !args.watch).await;
        if args.watch && std::io::stdout().is_terminal() {
            // Home, and clear to the end: no flicker.
            print!("\x1b[H\x1b[2J");
        }
        let well = match (&answer, output) {
            (Ok(status), Output::Json) => {
                say(status.to_string())?;
                is_well(status)
            }
            (Ok(status), Output::Text) => {
                say(show(status))?;
                is_well(status)
            }
            (Err(failure), _) if args.watch => {
                eprintln!("{}", failure.message);
                false
            }
            (Err(_), _) => return Err(answer.expect_err("matched an error")),
        };
        std::io::stdout().flush().ok();
        if !args.watch {
            return Ok(if well { Exit::Success } else { Exit::Failure });
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// With shards, also their reports. The list of all databases is too long to be fetched every second.
async fn fetch(node: &Node, lists_databases: bool) -> Result<Value, Failure> {
    let mut status = node.get_json("/status").await?;
    if status["databases"]["shard"].is_object() {
        let busiest = async {
            if lists_databases {
                list::busiest(node).await
            } else {
                Vec::new()
            }
        };
        let (all, busiest) = tokio::join!(node.get_json("/status?shards"), busiest);
        match all {
            Ok(all) => status["shards"] = all["shards"].clone(),
            Err(failure) => eprintln!("the shards cannot be shown: {}", failure.message),
        }
        status["busiest"] = busiest.into();
    }
    Ok(status)
}

fn is_well(status: &Value) -> bool {
    let mut peers = status["peers"].as_array().into_iter().flatten();
    status["ready"] == true
        && status["damage"].is_null()
        && !peers.any(|peer| peer["also_leads"] == true)
}

/// Returns the characters of a cluster's id that commands print, and that suffice to name it.
pub(crate) fn short_id(id: &str) -> &str {
    id.get(..8).unwrap_or(id)
}

fn show(status: &Value) -> String {
    let short = short_id(status["cluster_id"].as_str().unwrap_or_default());
    let mut text = format!(
        "cluster {} ({short})  epoch {}  head {}  primary {}\n",
        word(&status["cluster_name"]),
        status["epoch"],
        status["head"]["seq"],
        word(&status["primary"]),
    );
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    table.set_content_arrangement(ContentArrangement::Dynamic);
    table.set_width(WIDTH);
    table.set_header(["node", "role", "state", "applied", "lag", "proof"]);
    if status["role"] != "replica" {
        table.add_row(vec![
            Cell::new(word(&status["node"])),
            Cell::new(word(&status["role"])),
            damaged(status, status).unwrap_or_else(|| own_state(status)),
            Cell::new(&status["applied_seq"]),
            Cell::new("–"),
            Cell::new("reference"),
        ]);
    }
    for peer in others(status) {
        let says = match peer["reachable"] == true {
            true => damaged(status, peer).unwrap_or_else(|| state(&peer["state"], &Value::Null)),
            false => Cell::new("does not answer").fg(Color::Red),
        };
        table.add_row(vec![
            Cell::new(word(&peer["node"])),
            Cell::new(role(status, peer)),
            says,
            Cell::new(word(&peer["head_seq"])),
            Cell::new("–"),
            Cell::new("–"),
        ]);
    }
    for replica in status["replicas"].as_array().into_iter().flatten() {
        table.add_row(vec![
            Cell::new(word(&replica["node"])),
            Cell::new("replica"),
            damaged(status, replica).unwrap_or_else(|| replica_state(status, replica)),
            Cell::new(&replica["applied_seq"]),
            Cell::new(lag(status, replica)),
            Cell::new(proof(&replica["proof"])),
        ]);
    }
    text += &table.to_string();
    text += &note(&versions(status));
    text.extend(oldest_release(&status["oldest_release"]).map(|line| note(&line)));
    text.extend(built_in_data(status).map(|line| note(&line)));
    text.extend(super::compact::status_line(status).map(|line| note(&line)));
    text.extend(databases(status).iter().map(|line| note(line)));
    text.extend(mirrors(&status["sync"]).map(|line| note(&line)));
    text.extend(locks(status).iter().map(|line| note(line)));
    for (check, reason) in status["failing"].as_object().into_iter().flatten() {
        text += &note(&format!("not ready: {check}: {}", word(reason)));
    }
    for peer in status["peers"].as_array().into_iter().flatten() {
        if let Some(problem) = peer["problem"].as_str() {
            text += &note(&format!("peer {}: {problem}", word(&peer["node"])));
        }
    }
    for outage in super::members::outages(status) {
        text += &note(&outage);
    }
    for (check, reason) in status["alarms"].as_object().into_iter().flatten() {
        text += &note(&format!("alarm: {check}: {}", word(reason)));
    }
    for (check, warning) in status["warnings"].as_object().into_iter().flatten() {
        text += &note(&format!("warning: {check}: {}", word(warning)));
    }
    if !items(&status["shards"]).is_empty() {
        let own = word(&status["databases"]["shard"]["name"]);
        text += &format!(
            "\n\nshards (the nodes above are {own})\n{}",
            read::<Vec<_>>(&status["shards"])
                .map_or_else(|it| it.message, |all| super::shard::show(&all))
        );
    }
    if let Ok(all @ [_, ..]) = read::<Vec<_>>(&status["busiest"]).as_deref() {
        text += &format!("\n\nbusiest databases\n{}", list::show(all, false));
    }
    text
}

/// The named databases in numbers, and each replica's worst.
fn databases(status: &Value) -> Vec<String> {
    let (all, one) = (&status["databases"], &status["database"]);
    if let Some(name) = one["name"].as_str() {
        let state = if one["open"] == true {
            "open"
        } else {
            "closed"
        };
        return vec![format!("selected: {name}, {state} on this node")];
    }
    let counts = all.is_object().then(|| {
        format!(
            "named databases: {} live, {} open, {} dropped",
            all["live"], all["open"], all["dropped"]
        )
    });
    let worst = status["replicas"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|replica| {
            let (node, named) = (word(&replica["node"]), &replica["databases"]);
            let primary = status["primary"].as_str().unwrap_or("PRIMARY");
            let way_out = format!("run `tidegate converge --repair --from {primary}`");
            Some(match named["faulty"].as_str() {
                _ if replica["state"] == "disconnected" && replica["reason"] == "apply" => {
                    format!("{node} has stalled: {way_out}")
                }
                Some(name) if named["stalled"] == true => {
                    format!("{node} has stalled in {name}: {way_out}")
                }
                Some(name) => {
                    format!("{node}: database {name} is not proven equal; see `tidegate converge`")
                }
                None => format!(
                    "{node}: lags most in database {}",
                    named["slowest"].as_str()?
                ),
            })
        });
    counts.into_iter().chain(worst).collect()
}

/// The mirrors for embedded replicas in numbers, and the three that have sent the most.
fn mirrors(sync: &Value) -> impl Iterator<Item = String> {
    let sizes = |of: &Value| {
        let size = |key| super::compact::size(of[key].as_u64().unwrap_or_default());
        format!("{} on disk, {} sent", size("bytes"), size("sent_bytes"))
    };
    let all = sync["count"].as_u64().map(|count| {
        let (builds, downloads, sizes) = (&sync["builds"], &sync["downloads"], sizes(sync));
        format!("mirrors: {count} ({builds} built), {sizes}, {downloads} downloading")
    });
    let each = items(&sync["mirrors"]).iter().take(3).map(move |it| {
        let (name, idle) = (word(&it["database"]), &it["idle_seconds"]);
        format!("mirror of {name}: {}, used {idle} s ago", sizes(it))
    });
    let differed = sync["differences"].as_u64().filter(|count| *count > 0);
    let warn = |count| {
        format!("warning: mirrors that differed from their databases: {count}; see the log")
    };
    all.into_iter().chain(each).chain(differed.map(warn))
}

/// Who has held the write lock, or kept others waiting, for longer than a usual write does.
fn locks(status: &Value) -> Vec<String> {
    let seconds = |ms: &Value| ms.as_f64().filter(|ms| *ms >= 100.0).map(|ms| ms / 1e3);
    let (lock, blocker) = (&status["write_lock"], &status["blocker"]);
    let held = seconds(&lock["held_ms"]).map(|held| {
        let session = word(&lock["session"]);
        format!("write lock: held by session {session} for {held:.1} s")
    });
    let waits = seconds(&blocker["longest_ms"]).map(|longest| {
        let [session, state, waiting] = ["session", "state", "waiting"].map(|key| word(&blocker[key]));
        format!(
            "lock waits: {waiting} behind session {session} ({state}) for up to {longest:.1} s; see `tidegate top`"
        )
    });
    held.into_iter().chain(waits).collect()
}

/// The version of each node. Only configured peers are asked for theirs, so that of an unlisted replica is unknown.
fn versions(status: &Value) -> String {
    let all = |list: &str| status[list].as_array().into_iter().flatten();
    let mut versions = BTreeMap::new();
    for node in all("replicas").chain(all("peers")).chain([status]) {
        if let Some(name) = node["node"].as_str() {
            versions.insert(name, node["version"].as_str().unwrap_or("unknown"));
        }
    }
    let each = versions
        .iter()
        .map(|(name, version)| format!("{name} {version}"));
    format!("versions: {}", each.collect::<Vec<_>>().join(", "))
}

fn oldest_release(oldest: &Value) -> Option<String> {
    let version = oldest["version"].as_str()?;
    let mut line = format!("oldest release that can open the data: {version}");
    line.extend(
        oldest["reason"]
            .as_str()
            .map(|it| format!(", because of {it}")),
    );
    line.extend(oldest["database"].as_str().map(|it| format!(", in {it}")));
    Some(line)
}

/// Of the node that was asked. Version 0.2.0 does not say.
fn built_in_data(status: &Value) -> Option<String> {
    let (keys, zones) = (
        status["keys_fingerprint"].as_str()?,
        status["time_zones"].as_str()?,
    );
    Some(format!("keys fingerprint: {keys}, time zones: {zones}"))
}

/// Nodes that have no row as replicas: on a replica, the primary and the other replicas.
fn others(status: &Value) -> impl Iterator<Item = &Value> {
    let replicas = status["replicas"].as_array().into_iter().flatten();
    let shown: Vec<&Value> = replicas.map(|replica| &replica["node"]).collect();
    let peers = status["peers"].as_array().into_iter().flatten();
    peers.filter(move |peer| {
        let is_known = peer["role"].is_string() || peer["reachable"] == false;
        is_known && peer["node"] != status["node"] && !shown.contains(&&peer["node"])
    })
}

/// A node that was removed from a managed cluster still calls itself a replica.
fn role(status: &Value, peer: &Value) -> String {
    let members = status["control"]["members"].as_array();
    let lacks = |members: &Vec<Value>| {
        !members.is_empty() && members.iter().all(|member| member["node"] != peer["node"])
    };
    match peer["node"].is_string() && members.is_some_and(lacks) {
        true => "not a member".to_owned(),
        false => word(&peer["role"]),
    }
}

/// The state of a node whose copy is damaged. The JSON has that beside the state, whose words are fixed.
fn damaged(status: &Value, node: &Value) -> Option<Cell> {
    let says_so =
        |it: &Value| it["node"] == node["node"] && it["damaged"] == true && it["reachable"] == true;
    let is_damaged = match node["node"] == status["node"] {
        true => status["damage"].is_object(),
        false => [&status["peers"], &status["control"]["members"]]
            .into_iter()
            .flat_map(items)
            .any(says_so),
    };
    is_damaged.then(|| {
        Cell::new("damaged")
            .fg(Color::Red)
            .add_attribute(Attribute::Bold)
    })
}

/// Nothing is called ready while a check fails.
fn own_state(status: &Value) -> Cell {
    let fails = status["failing"]
        .as_object()
        .is_some_and(|failing| !failing.is_empty());
    match fails && status["state"] == "ready" {
        true => Cell::new("not ready")
            .fg(Color::Red)
            .add_attribute(Attribute::Bold),
        false => state(&status["state"], &status["reason"]),
    }
}

/// What a replica says of itself counts where it is worse: one that is being stopped still follows, and one
/// that receives a snapshot is not merely away.
fn replica_state(status: &Value, replica: &Value) -> Cell {
    let mut peers = status["peers"].as_array().into_iter().flatten();
    let own = peers.find(|peer| peer["node"] == replica["node"]);
    let is_own_word = |own: &Value| own["state"] == "draining" || own["state"] == "snapshotting";
    let own = own.filter(|own| own["reachable"] == true && is_own_word(own));
    match own {
        Some(own) => state(&own["state"], &Value::Null),
        None => state(&replica["state"], &replica["reason"]),
    }
}

fn state(state: &Value, reason: &Value) -> Cell {
    let state = word(state);
    let color = match state.as_str() {
        "ready" => Color::Green,
        "diverged" | "fenced" | "stalled" | "no_space" | "io_error" | "config_conflict" => {
            Color::Red
        }
        _ => Color::Yellow,
    };
    let text = match reason.as_str() {
        None | Some("none") => state,
        Some(reason) => format!("{state} ({reason})"),
    };
    Cell::new(text).fg(color).add_attribute(Attribute::Bold)
}

/// A replica that does not know its lag has zeros in its own row.
fn lag(status: &Value, replica: &Value) -> String {
    if replica["node"] == status["node"] && status["lag"].is_null() {
        return "not known".to_owned();
    }
    let lag = &replica["lag"];
    let seconds = lag["seconds"].as_f64().unwrap_or_default();
    format!("{} changes, {:.0} ms", lag["changes"], seconds * 1e3)
}

fn proof(proof: &Value) -> String {
    match proof["verdict"].as_str() {
        None => "none yet".to_owned(),
        Some(verdict) => {
            let age = proof["age_seconds"].as_f64().unwrap_or_default();
            match matches!(verdict, "equal" | "diverged") && proof["at_seq"] == 0 {
                true => format!("{verdict} ({age:.0} s ago)"),
                false => format!("{verdict} at {} ({age:.0} s ago)", proof["at_seq"]),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_table_has_a_row_for_each_node_and_says_what_fails() {
        let status = json!({
            "cluster_id": "0123456789abcdef", "cluster_name": "c", "epoch": 2,
            "node": "n1", "role": "primary", "state": "ready", "reason": "none",
            "applied_seq": 10, "head": {"seq": 10}, "failing": {"disk": "3 MiB free"},
            "peers": [{"node": "n2", "problem": null},
                {"node": "n3", "problem": "http://n3:9070 did not answer in time"}],
            "alarms": {"log_retention": "n2: away"},
            "replicas": [{"node": "n2", "state": "catching_up", "reason": "network",
                "applied_seq": 7, "lag": {"changes": 3, "seconds": 0.25}, "proof": null}],
        });
        let text = show(&status);
        for part in [
            "01234567",
            "n1",
            "n2",
            "catching_up",
            "(network)",
            "3 changes, 250 ms",
        ] {
            assert!(text.contains(part), "{part} is missing in\n{text}");
        }
        let end = "not ready: disk: 3 MiB free\npeer n3: http://n3:9070 did not answer in time\n\
                   alarm: log_retention: n2: away";
        assert!(text.ends_with(end), "{text}");
        assert!(!is_well(&status));
        assert!(text.contains("not ready"), "{text}");
    }

    #[test]
    fn a_replica_shows_who_leads_and_who_is_being_stopped() {
        let status = json!({
            "cluster_id": "0123456789abcdef", "cluster_name": "c", "epoch": 2, "primary": "n1",
            "node": "n2", "role": "replica", "state": "ready", "ready": true, "head": {"seq": 10},
            "peers": [{"node": "n1", "role": "primary", "state": "ready", "head_seq": 12, "reachable": true},
                {"node": "n3", "role": "replica", "state": "draining", "reachable": true},
                {"node": "n4", "reachable": false}],
            "replicas": [{"node": "n2", "state": "ready", "applied_seq": 10, "lag": {"changes": 2}, "proof": null},
                {"node": "n3", "state": "ready", "applied_seq": 10, "lag": {"changes": 2}, "proof": null}],
        });
        let text = show(&status);
        let line = |node: &str| {
            let mut lines = text.lines();
            lines
                .find(|line| line.trim().starts_with(node))
                .unwrap_or_default()
                .to_owned()
        };
        assert!(
            line("n1").contains("primary") && line("n1").contains("12"),
            "{text}"
        );
        assert!(line("n3").contains("draining"), "{text}");
        assert!(line("n4").contains("does not answer"), "{text}");
    }

    #[test]
    fn a_second_primary_is_named_within_80_columns_and_nothing_is_well() {
        let problem = "n1 at http://10.0.0.1:9070 takes writes too, in epoch 1, although n2 leads in \
                       epoch 2. Stop it, and start it again with n2 among its peers (--peer)";
        let mut status = json!({
            "cluster_id": "0123456789abcdef", "cluster_name": "c", "epoch": 2, "primary": "n2",
            "node": "n2", "role": "primary", "state": "ready", "reason": "none", "ready": true,
            "applied_seq": 10, "head": {"seq": 10},
            "peers": [{"node": "n1", "problem": problem, "also_leads": true}],
            "replicas": [{"node": "n1", "state": "disconnected", "reason": "network",
                "applied_seq": 12_345_678, "lag": {"changes": 1_234_567, "seconds": 86_400},
                "proof": {"verdict": "equal", "at_seq": 12_345_678, "age_seconds": 86_400}}],
        });
        let text = show(&status);
        assert!(text.contains("primary n2"), "{text}");
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.ends_with(problem), "{text}");
        let longest = text.lines().map(|line| line.chars().count()).max();
        assert!(longest <= Some(80), "{text}");
        assert!(!is_well(&status));
        status["peers"][0]["also_leads"] = json!(false);
        assert!(is_well(&status));
    }
}
