//! What must hold between keys: a value that is fine alone may be wrong beside another.

use std::time::Duration;

use tidegate_access::tls::names;
use tidegate_replica::dial::{WITHOUT_TLS, asks_for_tls};

use super::reader::{Reader, valid_id};
use super::{Config, Mode, RoleSetting};

impl Config {
    /// Reports every rule that is broken.
    pub(super) fn check(&self, read: &mut Reader<'_>) {
        self.check_listeners(read);
        self.check_tls(read);
        self.check_mode(read);
        if self.cluster.ack != Some(0) && self.cluster.ack_timeout.is_zero() {
            read.problem(
                "cluster.ack_timeout",
                "must be above 0: without time to wait, the outcome of every write would be indeterminate",
            );
        }
        if !valid_id(&self.node.id) {
            read.problem(
                "node.id",
                "must be 1 to 63 lower-case letters, digits, `-`, `_` or `.`; set one with --node-id",
            );
        }
        self.check_peers(read);
        self.check_priorities(read);
        if self.restore_if_empty {
            self.check_restore_if_empty(read);
        }
        if self.sql.transaction_total < self.sql.transaction_idle {
            read.problem(
                "sql.transaction_total",
                "must not be below sql.transaction_idle",
            );
        }
    }

    fn check_priorities(&self, read: &mut Reader<'_>) {
        let cluster = &self.cluster;
        if cluster.mode != Mode::Managed && !cluster.priorities.is_empty() {
            read.problem("cluster.priorities", "needs cluster.mode = \"managed\"");
        }
        let is_wrong = |after| after < Duration::from_secs(1) || cluster.priorities.is_empty();
        if cluster.switch_back_after.is_some_and(is_wrong) {
            read.problem(
                "cluster.switch_back_after",
                "needs cluster.priorities, and must be at least 1s",
            );
        }
    }

    /// A restored database is a new cluster, which the surviving nodes of the old one would refuse.
    fn check_restore_if_empty(&self, read: &mut Reader<'_>) {
        let (path, cluster) = ("backup.restore_if_empty", &self.cluster);
        if self.backup.is_none() {
            read.problem(path, "needs backup.to");
        }
        if !cluster.peers.is_empty()
            || cluster.primary.is_some()
            || cluster.role != RoleSetting::Primary
        {
            read.problem(
                path,
                "is only for a primary without peers: an empty member of a cluster copies a snapshot from the others",
            );
        }
    }

    /// A node that listens outside loopback must secure its listeners, or set `listen.insecure`.
    fn check_listeners(&self, read: &mut Reader<'_>) {
        let of_peers = match &self.tls.peers {
            Some(_) => "set tls.peer_mode to `require`",
            None => {
                "set tls.peer_cert, tls.peer_key and tls.peer_ca (`tidegate certs init` creates them)"
            }
        };
        let of_clients = match (&self.tls.clients, &self.auth.sources) {
            (Some(_), Some(_)) => "set tls.client_mode and auth.mode to `require`",
            (None, _) => {
                "set tls.client_cert, tls.client_key and auth.tokens_file (see docs/security.md)"
            }
            (Some(_), None) => "set auth.tokens_file (`tidegate token create` creates it)",
        };
        let of_mysql = self.mysql.address.map(|address| {
            let is_closed = self.is_client_listener_secured();
            ("listen.mysql", address, is_closed, of_clients)
        });
        let listeners = [
            (
                "listen.client",
                self.listen.client,
                self.is_client_listener_secured(),
                of_clients,
            ),
            (
                "listen.peer",
                self.listen.peer,
                self.is_peer_listener_secured(),
                of_peers,
            ),
        ];
        for (path, address, is_closed, way) in listeners.into_iter().chain(of_mysql) {
            if !address.ip().is_loopback() && !self.listen.insecure && !is_closed {
                read.problem(
                    path,
                    format!(
                        "listens outside loopback without TLS and tokens; any client that reaches it can read and \
                         write. Allow that with `listen.insecure = true` (--insecure-listen), {way}, or listen on \
                         127.0.0.1"
                    ),
                );
            }
        }
    }

    /// Names that stand in certificates, and addresses that nobody can speak to.
    fn check_tls(&self, read: &mut Reader<'_>) {
        if self.tls.peers.is_some() {
            for (path, word) in [
                ("node.id", &self.node.id),
                ("cluster.name", &self.cluster.name),
            ] {
                if let Some(why) = names::objection(word) {
                    read.problem(path, why);
                }
            }
            return;
        }
        for (id, url) in &self.cluster.peers {
            if asks_for_tls(url) {
                read.problem("cluster.peers", format!("`{id}={url}`: {WITHOUT_TLS}"));
            }
        }
        if let Some(url) = self
            .cluster
            .primary
            .as_ref()
            .filter(|url| asks_for_tls(url))
        {
            read.problem("cluster.primary", format!("`{url}`: {WITHOUT_TLS}"));
        }
    }

    /// A quorum needs three members, and each mode has roles of its own.
    fn check_mode(&self, read: &mut Reader<'_>) {
        let typed = read.low.get("cluster.role").and_then(|t| t.texts.last());
        let is_managed_role = typed.is_some_and(|role| matches!(&**role, "data" | "witness"));
        if self.cluster.mode == Mode::Static {
            if is_managed_role {
                read.problem("cluster.role", "requires cluster.mode = \"managed\"");
            }
            if self.cluster.goes_on == Some(true) {
                read.problem(
                    "cluster.ack_when_alone",
                    "`go_on` needs cluster.mode = \"managed\". With `ack = \"auto\"` \
                     a static primary goes on without its replicas",
                );
            }
            return;
        }
        if typed.is_some() && !is_managed_role {
            read.problem(
                "cluster.role",
                "must be `data` or `witness` in managed mode: the members elect the primary",
            );
        }
        if self.cluster.peers.len() < 2 {
            read.problem(
                "cluster.peers",
                "must list at least two other members: a cluster of two has no quorum when one fails",
            );
        }
        if self.cluster.lease < Duration::from_millis(500) {
            read.problem("cluster.lease", "must be 500ms or more");
        }
    }

    /// A list that names this node, or one node or address twice, is a copied line that nobody
    /// corrected; what it would do is worse than not starting.
    fn check_peers(&self, read: &mut Reader<'_>) {
        let path = "cluster.peers";
        let mut seen = Vec::new();
        for (id, url) in &self.cluster.peers {
            if *id == self.node.id {
                read.problem(
                    path,
                    format!("names this node ({id}); list the other nodes only"),
                );
            }
            for word in [id, url] {
                if seen.contains(&word) {
                    read.problem(path, format!("names {word} twice"));
                }
                seen.push(word);
            }
        }
    }
}
