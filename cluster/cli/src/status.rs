//! `tidegate status`: the cluster at a glance, 80 columns wide.

use std::collections::BTreeMap;
use std::io::{IsTerminal, Write};
use std::time::Duration;

use clap::Args;
use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use comfy_table::{Attribute, Cell, Color, ContentArrangement, Table};
use serde_json::Value;
use tidegate_node::bodies::status::{Mirrors, OldestRelease, Peer, Proof, Replica, Status};
use tidegate_node::status::readiness::UNAVAILABLE_ALARM;
use tidegate_node::status::{Role, Verdict};

use super::address::{HEALTH_DEFAULT, Node};
use super::answers::read;
use super::compact::size;
use super::database::DatabaseAddress;
use super::db::list;
use super::figures::{WIDTH, items, note, or_dash};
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

/// Shows the status. The exit code is 1 when the node is not ready or is damaged, when another one takes writes beside
/// it, or when a database or a shard refuses its clients.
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
        let well = match (answer, output) {
            (Ok((answer, status)), Output::Json) => {
                say(answer.to_string())?;
                is_well(&status) && all_shards_serve(&answer)
            }
            (Ok((answer, status)), Output::Text) => {
                say(show(&status) + &shards(&answer, &status))?;
                is_well(&status) && all_shards_serve(&answer)
            }
            (Err(failure), _) if args.watch => {
                eprintln!("{}", failure.message);
                false
            }
            (Err(failure), _) => return Err(failure),
        };
        std::io::stdout().flush().ok();
        if !args.watch {
            return Ok(if well { Exit::Success } else { Exit::Failure });
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// With shards, also their reports. The list of all databases is too long to be fetched every second.
async fn fetch(node: &Node, lists_databases: bool) -> Result<(Value, Status), Failure> {
    let mut answer = node.get_json("/status").await?;
    let status: Status = read(&answer)?;
    if status.shard().is_some() {
        let busiest = async {
            if lists_databases {
                list::busiest(node).await
            } else {
                Vec::new()
            }
        };
        let (all, busiest) = tokio::join!(node.get_json("/status?shards"), busiest);
        match all {
            Ok(all) => answer["shards"] = all["shards"].clone(),
            Err(failure) => eprintln!("the shards cannot be shown: {}", failure.message),
        }
        answer["busiest"] = busiest.into();
    }
    Ok((answer, status))
}

fn is_well(status: &Status) -> bool {
    status.ready
        && status.damage.is_none()
        && !status.alarms.contains_key(UNAVAILABLE_ALARM)
        && !status.peers.iter().any(|it| it.also_leads)
}

/// A shard has a problem if it does not answer, or serves no named database.
fn all_shards_serve(answer: &Value) -> bool {
    let mut shards = items(&answer["shards"]).iter();
    shards.all(|it| it["problem"].is_null())
}

/// Returns the characters of a cluster's id that commands print, and that suffice to name it.
pub(crate) fn short_id(id: &str) -> &str {
    id.get(..8).unwrap_or(id)
}

fn show(status: &Status) -> String {
    let mut text = format!(
        "cluster {} ({})  epoch {}  head {}  primary {}\n",
        status.cluster_name,
        short_id(&status.cluster_id),
        status.epoch,
        status.head.seq,
        or_dash(status.primary.as_ref())
    );
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    table.set_content_arrangement(ContentArrangement::Dynamic);
    table.set_width(WIDTH);
    table.set_header(["node", "role", "state", "applied", "lag", "proof"]);
    if status.role != Role::Replica {
        table.add_row(vec![
            Cell::new(&status.node),
            Cell::new(status.role.as_str()),
            damaged(status, Some(&status.node)).unwrap_or_else(|| own_state(status)),
            Cell::new(status.applied_seq),
            Cell::new("–"),
            Cell::new("reference"),
        ]);
    }
    for peer in others(status) {
        let says = match peer.reachable {
            true => damaged(status, peer.node.as_ref()).unwrap_or_else(|| peer_state(peer)),
            false => Cell::new("does not answer").fg(Color::Red),
        };
        table.add_row(vec![
            Cell::new(or_dash(peer.node.as_ref())),
            Cell::new(role(status, peer)),
            says,
            Cell::new(or_dash(peer.head_seq)),
            Cell::new("–"),
            Cell::new("–"),
        ]);
    }
    for replica in &status.replicas {
        table.add_row(vec![
            Cell::new(&replica.node),
            Cell::new("replica"),
            damaged(status, Some(&replica.node)).unwrap_or_else(|| replica_state(status, replica)),
            Cell::new(replica.applied_seq),
            Cell::new(lag(status, replica)),
            Cell::new(replica.proof.as_ref().map_or("none yet".to_owned(), proof)),
        ]);
    }
    text += &table.to_string();
    text += &note(&versions(status));
    text.extend(
        status
            .oldest_release
            .iter()
            .map(|it| note(&oldest_release(it))),
    );
    text += &note(&format!(
        "keys fingerprint: {}, time zones: {}",
        status.keys_fingerprint, status.time_zones
    ));
    text.extend(super::compact::status_line(status).map(|line| note(&line)));
    text.extend(databases(status).iter().map(|line| note(line)));
    text.extend(status.sync.iter().flat_map(mirrors).map(|line| note(&line)));
    text.extend(locks(status).iter().map(|line| note(line)));
    for (check, reason) in &status.failing {
        text += &note(&format!("not ready: {check}: {reason}"));
    }
    for peer in &status.peers {
        if let Some(problem) = &peer.problem {
            text += &note(&format!("peer {}: {problem}", or_dash(peer.node.as_ref())));
        }
    }
    for outage in super::members::outages(status) {
        text += &note(&outage);
    }
    for (check, reason) in &status.alarms {
        text += &note(&format!("alarm: {check}: {reason}"));
    }
    for (check, warning) in &status.warnings {
        text += &note(&format!("warning: {check}: {warning}"));
    }
    text
}

/// Shows the lists that [`fetch`] has added to the answer.
fn shards(answer: &Value, status: &Status) -> String {
    let mut text = String::new();
    if !items(&answer["shards"]).is_empty() {
        text += &format!(
            "\n\nshards (the nodes above are {})\n{}",
            or_dash(status.shard()),
            read::<Vec<_>>(&answer["shards"])
                .map_or_else(|it| it.message, |all| super::shard::show(&all))
        );
    }
    if let Ok(all @ [_, ..]) = read::<Vec<_>>(&answer["busiest"]).as_deref() {
        text += &format!("\n\nbusiest databases\n{}", list::show(all, false));
    }
    text
}

/// The named databases in numbers, and each replica's worst.
fn databases(status: &Status) -> Vec<String> {
    if let Some(name) = status.selected() {
        let is_open = status.database.as_ref().and_then(|it| it.open) == Some(true);
        let state = if is_open { "open" } else { "closed" };
        return vec![format!("selected: {name}, {state} on this node")];
    }
    let counts = status.databases.iter().map(|all| {
        format!(
            "named databases: {} live, {} open, {} dropped",
            all.live, all.open, all.dropped
        )
    });
    let primary = status.primary.as_deref().unwrap_or("PRIMARY");
    let way_out = format!("run `tidegate converge --repair --from {primary}`");
    let worst = status.replicas.iter().filter_map(|replica| {
        let node = &replica.node;
        if replica.is_disconnected() && replica.is_stalled() {
            return Some(format!("{node} has stalled: {way_out}"));
        }
        let named = replica.databases.as_ref()?;
        Some(match &named.faulty {
            Some(name) if named.stalled => format!("{node} has stalled in {name}: {way_out}"),
            Some(name) => {
                format!("{node}: database {name} is not proven equal; see `tidegate converge`")
            }
            None => format!("{node}: lags most in database {}", named.slowest.as_ref()?),
        })
    });
    counts.chain(worst).collect()
}

/// The mirrors for embedded replicas in numbers, and the three that have sent the most.
fn mirrors(sync: &Mirrors) -> impl Iterator<Item = String> {
    let sizes = |bytes, sent| format!("{} on disk, {} sent", size(bytes), size(sent));
    let all = sync.totals.iter().map(move |it| {
        let (count, builds, downloads) = (it.count, it.builds, it.downloads);
        let sizes = sizes(it.bytes, it.sent_bytes);
        format!("mirrors: {count} ({builds} built), {sizes}, {downloads} downloading")
    });
    let each = sync.mirrors.iter().take(3).map(move |it| {
        let (name, idle) = (&it.database, it.idle_seconds);
        let sizes = sizes(it.bytes, it.sent_bytes);
        format!("mirror of {name}: {sizes}, used {idle} s ago")
    });
    let differed = sync.totals.iter().map(|it| it.differences);
    let warn = |count| {
        format!("warning: mirrors that differed from their databases: {count}; see the log")
    };
    all.chain(each)
        .chain(differed.filter(|count| *count > 0).map(warn))
}

/// Who has held the write lock, or kept others waiting, for longer than a usual write does.
fn locks(status: &Status) -> Vec<String> {
    let seconds = |ms: f64| (ms >= 100.0).then_some(ms / 1e3);
    let held = status.write_lock.as_ref().and_then(|it| {
        let (session, held) = (it.session, seconds(it.held_ms)?);
        Some(format!(
            "write lock: held by session {session} for {held:.1} s"
        ))
    });
    let waits = status.blocker.as_ref().and_then(|it| {
        let (session, state, waiting) = (it.session, &it.state, it.waiting);
        let longest = seconds(it.longest_ms)?;
        Some(format!(
            "lock waits: {waiting} behind session {session} ({state}) for up to {longest:.1} s; see `tidegate top`"
        ))
    });
    held.into_iter().chain(waits).collect()
}

/// The version of each node. Only configured peers are asked for theirs, so that of an unlisted replica is unknown.
fn versions(status: &Status) -> String {
    let mut versions = BTreeMap::from_iter(status.replicas.iter().map(|it| (&it.node, "unknown")));
    for peer in &status.peers {
        versions.extend(
            peer.node
                .as_ref()
                .map(|name| (name, peer.release().unwrap_or("unknown"))),
        );
    }
    versions.insert(&status.node, &status.version);
    let each = versions
        .iter()
        .map(|(name, version)| format!("{name} {version}"));
    format!("versions: {}", each.collect::<Vec<_>>().join(", "))
}

fn oldest_release(oldest: &OldestRelease) -> String {
    let mut line = format!("oldest release that can open the data: {}", oldest.version);
    line.extend(oldest.reason.iter().map(|it| format!(", because of {it}")));
    line.extend(oldest.database.iter().map(|it| format!(", in {it}")));
    line
}

/// Nodes that have no row as replicas: on a replica, the primary and the other replicas.
fn others(status: &Status) -> impl Iterator<Item = &Peer> {
    let is_shown =
        |name: &String| *name == status.node || status.replicas.iter().any(|it| it.node == *name);
    status.peers.iter().filter(move |peer| {
        (peer.role.is_some() || !peer.reachable) && !peer.node.as_ref().is_some_and(is_shown)
    })
}

/// A node that was removed from a managed cluster still calls itself a replica.
fn role(status: &Status, peer: &Peer) -> String {
    let members = status.members();
    match &peer.node {
        Some(name) if !members.is_empty() && members.iter().all(|it| it.node != *name) => {
            "not a member".to_owned()
        }
        _ => or_dash(peer.role.as_ref()),
    }
}

/// The state of a node whose copy is damaged. The JSON has that beside the state, whose words are fixed.
fn damaged(status: &Status, node: Option<&String>) -> Option<Cell> {
    let mut peers = status.peers.iter().filter(|it| it.node.as_ref() == node);
    let members = status.members().iter().filter(|it| Some(&it.node) == node);
    let is_damaged = match node == Some(&status.node) {
        true => status.damage.is_some(),
        false => {
            peers.any(|it| it.damaged && it.reachable)
                || members
                    .map(|it| it.probed())
                    .any(|it| it.damaged == Some(true) && it.reachable == Some(true))
        }
    };
    is_damaged.then(|| {
        Cell::new("damaged")
            .fg(Color::Red)
            .add_attribute(Attribute::Bold)
    })
}

/// Nothing is called ready while a check fails.
fn own_state(status: &Status) -> Cell {
    match !status.failing.is_empty() && status.state == "ready" {
        true => Cell::new("not ready")
            .fg(Color::Red)
            .add_attribute(Attribute::Bold),
        false => state(&status.state, &status.reason),
    }
}

/// What a replica says of itself counts where it is worse: one that is being stopped still follows, and one
/// that receives a snapshot is not merely away.
fn replica_state(status: &Status, replica: &Replica) -> Cell {
    let own = status
        .peers
        .iter()
        .find(|peer| peer.node.as_ref() == Some(&replica.node));
    let is_own_word =
        |own: &Peer| matches!(own.state.as_deref(), Some("draining" | "snapshotting"));
    match own.filter(|own| own.reachable && is_own_word(own)) {
        Some(own) => peer_state(own),
        None => state(&replica.state, &replica.reason),
    }
}

fn peer_state(peer: &Peer) -> Cell {
    state(&or_dash(peer.state.as_ref()), "none")
}

fn state(state: &str, reason: &str) -> Cell {
    let color = match state {
        "ready" => Color::Green,
        "diverged" | "fenced" | "stalled" | "no_space" | "io_error" | "config_conflict" => {
            Color::Red
        }
        _ => Color::Yellow,
    };
    let text = match reason {
        "none" => state.to_owned(),
        _ => format!("{state} ({reason})"),
    };
    Cell::new(text).fg(color).add_attribute(Attribute::Bold)
}

/// A replica that does not know its lag has zeros in its own row.
fn lag(status: &Status, replica: &Replica) -> String {
    if replica.node == status.node && status.lag.is_none() {
        return "not known".to_owned();
    }
    let lag = replica.lag;
    format!("{} changes, {:.0} ms", lag.changes, lag.seconds * 1e3)
}

fn proof(proof: &Proof) -> String {
    let (verdict, age) = (proof.verdict.as_str(), proof.age_seconds);
    match (proof.verdict, proof.at_seq) {
        (Verdict::Equal | Verdict::Diverged, 0) => format!("{verdict} ({age:.0} s ago)"),
        (_, at) => format!("{verdict} at {at} ({age:.0} s ago)"),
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
        let status: Status = read(&status).unwrap();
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
        let status: Status = read(&status).unwrap();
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
        let status = json!({
            "cluster_id": "0123456789abcdef", "cluster_name": "c", "epoch": 2, "primary": "n2",
            "node": "n2", "role": "primary", "state": "ready", "reason": "none", "ready": true,
            "applied_seq": 10, "head": {"seq": 10},
            "peers": [{"node": "n1", "problem": problem, "also_leads": true}],
            "replicas": [{"node": "n1", "state": "disconnected", "reason": "network",
                "applied_seq": 12_345_678, "lag": {"changes": 1_234_567, "seconds": 86_400},
                "proof": {"verdict": "equal", "at_seq": 12_345_678, "age_seconds": 86_400}}],
        });
        let mut status: Status = read(&status).unwrap();
        let text = show(&status);
        assert!(text.contains("primary n2"), "{text}");
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.ends_with(problem), "{text}");
        let longest = text.lines().map(|line| line.chars().count()).max();
        assert!(longest <= Some(80), "{text}");
        assert!(!is_well(&status));
        status.peers[0].also_leads = false;
        assert!(is_well(&status));
    }
}
