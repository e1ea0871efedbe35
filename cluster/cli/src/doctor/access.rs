//! The rules that ask who can reach the data.

use serde_json::Value;

use super::facts::{Cluster, Report};
use super::findings::{Findings, Level};

pub(super) fn tokens(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    for node in &cluster.nodes {
        let (problem, remedy) = match mode(node.status.auth.as_ref(), "mode") {
            Some("require") => continue,
            Some(_) => (
                "Tokens are optional: a client without one has full access.",
                "Set `auth.mode = \"require\"`.",
            ),
            None => (
                "Every client has full access, without a token.",
                "Run `tidegate token create`, and set `auth.tokens_file`.",
            ),
        };
        found.add(exposure(node), Some(&node.name), problem, remedy);
    }
    Some("required of every client".to_owned())
}

pub(super) fn tls(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    for node in &cluster.nodes {
        let mut add =
            |problem, remedy| found.add(exposure(node), Some(&node.name), problem, remedy);
        match mode(node.status.client_tls.as_ref(), "mode") {
            Some("require") => {}
            Some(_) => add(
                "Clients may connect without TLS.",
                "Set `tls.client_mode = \"require\"`.",
            ),
            None => add(
                "Clients connect without TLS.",
                "Make certificates as docs/secure-cluster.md shows, and set `tls.client_cert` and `tls.client_key`.",
            ),
        }
        match mode(node.status.tls.as_ref(), "peer_mode") {
            Some("require") => {}
            Some(_) => add(
                "Nodes may connect without TLS.",
                "Set `tls.peer_mode = \"require\"`.",
            ),
            None => add(
                "Nodes connect without TLS, so whoever reaches the peer port can copy the data.",
                "Make certificates as docs/secure-cluster.md shows, and set `tls.peer_cert`, `tls.peer_key` and `tls.peer_ca`.",
            ),
        }
    }
    Some("required of clients and between nodes".to_owned())
}

pub(super) fn encryption(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    for (node, _) in cluster
        .setups()
        .filter(|(_, it)| it.archives && !it.encrypts)
    {
        let problem = "The archive is in plain text: whoever can read it can read every row.";
        let remedy = "Set `backup.key_file` together with a new, empty `backup.to`.";
        found.add(Level::Warning, Some(&node.name), problem, remedy);
    }
    cluster
        .holders()
        .any(Report::archives)
        .then(|| "the archive is encrypted".to_owned())
}

pub(super) fn expiry(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    for node in &cluster.nodes {
        for (check, warning) in &node.status.warnings {
            let remedy = match check.as_str() {
                "tls_cert" => {
                    "Run `tidegate certs renew DIR`, or ask your own CA, and replace the files. No restart is needed."
                }
                "tokens" => "Give its clients a new one from `tidegate token create`.",
                _ => "Run `tidegate status` of the node's release.",
            };
            found.add(
                Level::Warning,
                Some(&node.name),
                &format!("The node warns that {warning}."),
                remedy,
            );
        }
    }
    let can_expire = |node: &Report| {
        let status = &node.status;
        status.tls.is_some() || status.client_tls.is_some() || status.auth.is_some()
    };
    cluster
        .nodes
        .iter()
        .any(can_expire)
        .then(|| "no certificate or listed token expires within 14 days".to_owned())
}

/// A gap is critical unless the node says that only its own machine can use it.
fn exposure(node: &Report) -> Level {
    match &node.setup {
        Some(setup) if !setup.insecure_listen => Level::Warning,
        _ => Level::Critical,
    }
}

fn mode<'a>(guard: Option<&'a Value>, field: &str) -> Option<&'a str> {
    guard?[field].as_str()
}
