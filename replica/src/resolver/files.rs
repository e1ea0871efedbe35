//! `/etc/hosts` and `/etc/resolv.conf`.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV6};
use std::time::Duration;

const NAME_SERVER_PORT: u16 = 53;
/// As many as the C library asks.
const SERVERS_MAX: usize = 3;
/// glibc's default for `timeout:`, and its limit. A lower value is not needed to reach the next server quickly.
const TIMEOUT_SECONDS: (u64, u64) = (5, 30);

/// Who is asked, and for what.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Configuration {
    pub servers: Vec<SocketAddr>,
    /// How long each server has to answer.
    pub timeout: Duration,
    /// `no-aaaa`.
    pub is_ipv4_only: bool,
    /// `use-vc`.
    pub is_tcp_only: bool,
    search: Vec<String>,
    /// Dots from which on a name is tried as it is first.
    dots: usize,
}

impl Configuration {
    /// From `/etc/resolv.conf`, the host name, and the variables that override the file in glibc.
    pub fn of_machine() -> Self {
        let read = |file| fs::read_to_string(file).unwrap_or_default();
        let mut text = read("/etc/resolv.conf");
        for (variable, keyword) in [("LOCALDOMAIN", "search"), ("RES_OPTIONS", "options")] {
            if let Ok(value) = std::env::var(variable) {
                text += &format!("\n{keyword} {value}");
            }
        }
        Self::read(&text, &read("/proc/sys/kernel/hostname"))
    }

    /// By the text of `resolv.conf`. Without a search list, the domain of `host_name` is searched.
    pub fn read(text: &str, host_name: &str) -> Self {
        let own_domain = host_name.trim().split_once('.');
        let mut found = Self {
            servers: Vec::new(),
            timeout: Duration::from_secs(TIMEOUT_SECONDS.0),
            is_ipv4_only: false,
            is_tcp_only: false,
            search: Vec::from_iter(own_domain.map(|(_, domain)| domain.to_owned())),
            dots: 1,
        };
        for line in lines(text) {
            let mut words = line.split_ascii_whitespace();
            match words.next() {
                Some("nameserver") => found.servers.extend(words.next().and_then(server)),
                // The last of them counts.
                Some("search" | "domain") => found.search = words.map(str::to_owned).collect(),
                Some("options") => words.for_each(|option| found.set(option)),
                _ => {}
            }
        }
        if found.servers.is_empty() {
            let here = SocketAddr::from((Ipv4Addr::LOCALHOST, NAME_SERVER_PORT));
            found.servers.push(here);
        }
        found.servers.truncate(SERVERS_MAX);
        found
    }

    fn set(&mut self, option: &str) {
        match option.split_once(':').unwrap_or((option, "")) {
            ("ndots", number) => self.dots = number.parse().unwrap_or(self.dots),
            ("timeout", number) => {
                let (least, most) = TIMEOUT_SECONDS;
                self.timeout =
                    Duration::from_secs(number.parse().unwrap_or(least).clamp(least, most));
            }
            ("no-aaaa", _) => self.is_ipv4_only = true,
            ("use-vc", _) => self.is_tcp_only = true,
            _ => {}
        }
    }

    /// The full names that a short one may stand for, in their order.
    pub fn names_of(&self, host: &str) -> Vec<String> {
        if let Some(full) = host.strip_suffix('.') {
            return vec![full.to_owned()];
        }
        let domains = self.search.iter().map(|domain| domain.trim_matches('.'));
        let domains = domains.filter(|domain| !domain.is_empty());
        let mut names: Vec<String> = domains.map(|domain| format!("{host}.{domain}")).collect();
        let is_full = host.matches('.').count() >= self.dots;
        names.insert(if is_full { 0 } else { names.len() }, host.to_owned());
        names
    }
}

/// An address, which for IPv6 may name its interface: `fe80::1%eth0`.
fn server(word: &str) -> Option<SocketAddr> {
    let Some((address, zone)) = word.split_once('%') else {
        return Some(SocketAddr::new(word.parse().ok()?, NAME_SERVER_PORT));
    };
    let interfaces = || fs::read_to_string("/proc/net/if_inet6").unwrap_or_default();
    let index = zone
        .parse()
        .ok()
        .or_else(|| interface_index(&interfaces(), zone))?;
    Some(SocketAddrV6::new(address.parse().ok()?, NAME_SERVER_PORT, 0, index).into())
}

/// Unlike `/sys/class/net`, `if_inet6` always shows the network namespace of this process.
fn interface_index(if_inet6: &str, name: &str) -> Option<u32> {
    let mut lines = if_inet6.lines().map(str::split_ascii_whitespace);
    let mut words = lines.find(|words| words.clone().next_back() == Some(name))?;
    u32::from_str_radix(words.nth(1)?, 16).ok()
}

/// What the text of `hosts` says of a name.
pub(super) fn in_hosts(text: &str, host: &str) -> Vec<IpAddr> {
    let host = host.trim_end_matches('.');
    let mut found: Vec<IpAddr> = lines(text)
        .filter_map(|line| {
            let mut words = line.split_ascii_whitespace();
            let address = words.next()?.parse().ok()?;
            words
                .any(|name| name.eq_ignore_ascii_case(host))
                .then_some(address)
        })
        .collect();
    found.sort_by_key(IpAddr::is_ipv6);
    found
}

fn lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines()
        .map(|line| line.split(['#', ';']).next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_found_by_each_of_their_names() {
        let text = "127.0.0.1 localhost\n::5 N2 n2.db # n3\n10.0.0.5\tn2.db n2\nnonsense\n";
        let expected: [IpAddr; 2] = [[10, 0, 0, 5].into(), "::5".parse().expect("an address")];
        assert_eq!(in_hosts(text, "n2"), expected);
        assert_eq!(in_hosts(text, "N2.DB."), expected);
        assert_eq!(in_hosts(text, "n3"), [] as [IpAddr; 0]);
    }

    #[test]
    fn options_zones_and_the_domain_of_the_host_are_read_as_glibc_reads_them() {
        let text = "nameserver fe80::53%7\noptions use-vc no-aaaa\noptions timeout:99";
        let found = Configuration::read(text, "n1.db.example\n");
        assert_eq!(
            found.servers,
            ["[fe80::53%7]:53".parse().expect("an address")]
        );
        assert!(found.is_tcp_only && found.is_ipv4_only);
        assert_eq!(found.timeout, Duration::from_secs(30));
        assert_eq!(found.names_of("n2"), ["n2.db.example", "n2"]);
        let interfaces = "00000000000000000000000000000001 01 80 10 80       lo\n\
                          fe800000000000000000000000000002 1a 40 20 80     eth0\n";
        assert_eq!(interface_index(interfaces, "eth0"), Some(26));
        assert_eq!(interface_index(interfaces, "eth"), None);
    }

    #[test]
    fn short_names_are_tried_with_their_domains() {
        let cluster =
            "nameserver 10.96.0.10\nsearch db.svc.cluster.local svc.cluster.local\noptions ndots:5";
        let found = Configuration::read(cluster, "n1.other");
        assert_eq!(
            found.servers,
            ["10.96.0.10:53".parse().expect("an address")]
        );
        let names = found.names_of("n1.peers");
        assert_eq!(names[0], "n1.peers.db.svc.cluster.local");
        assert_eq!(names[2], "n1.peers");
        assert_eq!(found.names_of("n1.peers."), ["n1.peers"]);
        let plain = Configuration::read("; nothing\nsearch lan\n", "n1");
        assert_eq!(
            plain.names_of("db.example"),
            ["db.example", "db.example.lan"]
        );
        assert_eq!(plain.names_of("db"), ["db.lan", "db"]);
        assert_eq!(plain.servers, ["127.0.0.1:53".parse().expect("an address")]);
    }
}
