//! Which pages count as the cluster's own, and where browsers reach a node.
//!
//! A request whose `Origin` equals its `Host` comes from a page that this node served, unless an attacker has pointed
//! the name of their own site at the node (DNS rebinding). That cannot be done with an IP address, with `localhost` or
//! with the configured name, and gains nothing where tokens are required. So only those are admitted.
//!
//! A node passes the origin of such a page on with each call that it relays, and the others admit that origin for a
//! while. That is how the page can move to them when its own node is gone.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use axum::http::{HeaderMap, Uri, header};
use parking_lot::Mutex;
use tidegate_access::enforcement::Enforcement;
use tidegate_node::config::Config;

/// An origin is admitted for so long after the last call of its page.
const REMEMBERED_FOR: Duration = Duration::from_secs(3600);
/// Beyond so many the one that was used longest ago is forgotten.
const REMEMBERED_MAX: usize = 32;
const ORIGIN_BYTES_MAX: usize = 300;

/// See the module's head.
pub(super) struct Origins {
    /// `http.base_url`, or else the client listener's address.
    pub(super) client_url: String,
    pub(super) requires_tokens: bool,
    requires_tls: bool,
    remembered: Mutex<BTreeMap<String, Instant>>,
}

impl Origins {
    pub(super) fn of(config: &Config) -> Self {
        let tls = config.tls.clients.as_ref();
        let scheme = if tls.is_some() { "https" } else { "http" };
        let listener = || format!("{scheme}://{}", config.listen.client);
        Self {
            client_url: config.http.base_url.clone().unwrap_or_else(listener),
            requires_tokens: config.auth.sources.is_some()
                && config.auth.mode == Enforcement::Require,
            requires_tls: tls.is_some_and(|tls| tls.mode == Enforcement::Require),
            remembered: Mutex::default(),
        }
    }

    /// The origin of a request, if it comes from a page that a node of this cluster served.
    pub(super) fn own_page(&self, headers: &HeaderMap) -> Option<String> {
        let origin = headers.get(header::ORIGIN)?.to_str().ok()?;
        let host = headers.get(header::HOST)?.to_str().ok()?;
        let is_own =
            self.is_served_here(origin, host) || self.is_remembered(origin, Instant::now());
        is_own.then(|| origin.to_owned())
    }

    /// A page of this origin has made a call, here or through another node.
    pub(super) fn remember(&self, origin: String, now: Instant) {
        if origin.len() > ORIGIN_BYTES_MAX {
            return;
        }
        let mut remembered = self.remembered.lock();
        remembered.insert(origin, now);
        if remembered.len() > REMEMBERED_MAX {
            let oldest = remembered.iter().min_by_key(|(_, at)| **at);
            let oldest = oldest.map(|(origin, _)| origin.clone());
            remembered.remove(&oldest.unwrap_or_default());
        }
    }

    fn is_served_here(&self, origin: &str, host: &str) -> bool {
        let authority = match origin.split_once("://") {
            Some(("https", authority)) => authority,
            Some(("http", authority)) if !self.requires_tls => authority,
            _ => return false,
        };
        let cannot_be_rebound = || {
            let name = host_of(origin).unwrap_or_default();
            name == "localhost" || ip_of(&name).is_some() || Some(name) == host_of(&self.client_url)
        };
        authority.eq_ignore_ascii_case(host) && (self.requires_tokens || cannot_be_rebound())
    }

    fn is_remembered(&self, origin: &str, now: Instant) -> bool {
        let at = self.remembered.lock().get(origin).copied();
        at.is_some_and(|at| now.saturating_duration_since(at) <= REMEMBERED_FOR)
    }
}

/// Where a browser reaches the node that names `client_url` as its own and is dialled at `peer_url`. The result goes
/// into a content security policy, which has no way to write an IPv6 address.
pub(super) fn origin_of_peer(client_url: &str, peer_url: &str) -> Option<String> {
    let url: Uri = client_url.parse().ok()?;
    let scheme = url.scheme_str().filter(|s| ["http", "https"].contains(s))?;
    let (named, dialled) = (host_of(client_url)?, host_of(peer_url)?);
    let is_loopback =
        |host: &str| host == "localhost" || ip_of(host).is_some_and(|ip| ip.is_loopback());
    let host = match ip_of(&named) {
        Some(ip) if ip.is_unspecified() => dialled,
        // Loopback of another machine.
        _ if is_loopback(&named) && !is_loopback(&dialled) => return None,
        _ => named,
    };
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-');
    let port = url.port().map(|port| format!(":{}", port.as_u16()));
    (url.path() == "/" && host.chars().all(is_plain))
        .then(|| format!("{scheme}://{host}{}", port.unwrap_or_default()))
}

fn host_of(url: &str) -> Option<String> {
    Some(url.parse::<Uri>().ok()?.host()?.to_ascii_lowercase())
}

fn ip_of(host: &str) -> Option<IpAddr> {
    host.trim_matches(['[', ']']).parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open() -> Origins {
        Origins {
            client_url: "http://db1.example:8080".to_owned(),
            requires_tokens: false,
            requires_tls: false,
            remembered: Mutex::default(),
        }
    }

    #[test]
    fn without_tokens_a_page_is_admitted_only_under_a_name_that_cannot_be_rebound() {
        let admits = |host: &str| open().is_served_here(&format!("http://{host}"), host);
        for host in [
            "10.0.0.1:8080",
            "[fd00::1]:8080",
            "localhost:1",
            "db1.example:8080",
        ] {
            assert!(admits(host), "{host}");
        }
        for host in [
            "other.example:8080",
            "10.0.0.1.other.example",
            "localhost.example",
            "",
        ] {
            assert!(!admits(host), "{host}");
        }
        assert!(!open().is_served_here("http://10.0.0.1:3000", "10.0.0.1:8080"));
        assert!(!open().is_served_here("null", "10.0.0.1:8080"));
    }

    #[test]
    fn with_tokens_any_name_of_the_node_will_do_but_no_other_origin() {
        let closed = Origins {
            requires_tokens: true,
            requires_tls: true,
            ..open()
        };
        assert!(closed.is_served_here("https://lb.example", "lb.example"));
        assert!(!closed.is_served_here("http://lb.example", "lb.example"));
        assert!(!closed.is_served_here("https://other.example", "lb.example"));
    }

    #[test]
    fn origins_are_remembered_for_a_while_and_in_bounded_number() {
        let (origins, now) = (open(), Instant::now());
        for number in 0..=REMEMBERED_MAX as u64 {
            origins.remember(
                format!("http://n{number}"),
                now + Duration::from_secs(number),
            );
        }
        assert!(!origins.is_remembered("http://n0", now));
        assert!(origins.is_remembered("http://n1", now + REMEMBERED_FOR));
        assert!(!origins.is_remembered("http://n1", now + REMEMBERED_FOR * 2));
    }

    #[test]
    fn a_peer_is_reached_at_the_address_that_it_names_or_at_the_host_that_is_dialled() {
        let peer = "http://n2.example:9070";
        for (named, expected) in [
            ("http://10.0.0.2:8080", Some("http://10.0.0.2:8080")),
            ("https://0.0.0.0:8080", Some("https://n2.example:8080")),
            ("http://[::]:8080", Some("http://n2.example:8080")),
            ("https://db2.example/", Some("https://db2.example")),
            ("http://127.0.0.1:8080", None),
            ("http://[fd00::2]:8080", None),
            ("https://proxy.example/n2", None),
            ("http://*:8080", None),
            ("http://a;script-src", None),
            ("ws://10.0.0.2", None),
        ] {
            assert_eq!(origin_of_peer(named, peer).as_deref(), expected, "{named}");
        }
    }
}
