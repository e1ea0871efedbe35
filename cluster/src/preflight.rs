//! What a starting node would refuse, for `tidegate config check`. A node may be running with the same configuration,
//! so its database is not opened, and an address that is in use passes.

use std::fmt::Display;
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use tidegate_front::guards::Guards;
use tidegate_mysql_server::NodeDefaults;
use tidegate_node::autosize::{Limits, Sizes};
use tidegate_node::config::{Config, Problem};
use tidegate_node::options::to_usize;
use tidegate_node::{capacity, scratch};

use crate::telemetry;

/// Returns the faults of the values, and with `is_strict` also those that depend on this machine.
pub(crate) fn problems(config: &Config, is_strict: bool) -> Vec<Problem> {
    let mut all = Vec::new();
    all.extend(problem("log.level", telemetry::filter(&config.log)));
    all.extend(
        NodeDefaults::of(&config.mysql)
            .err()
            .map(|(place, message)| Problem { place, message }),
    );
    if !is_strict {
        return all;
    }
    let workers = to_usize(Sizes::derive(config, &Limits::read()).workers.value);
    all.extend(problem("threads", capacity::require_threads(workers)));
    all.extend(problem("TMPDIR", try_to_write(&std::env::temp_dir())));
    if let Some(dir) = config.mysql.socket.as_deref().and_then(Path::parent) {
        all.extend(problem("listen.mysql_socket", try_to_write(dir)));
    }
    all.extend(listener_problems(config));
    all.extend(problem("security", Guards::open(config)));
    all
}

fn problem<T, E: Display>(place: &str, outcome: Result<T, E>) -> Option<Problem> {
    outcome.err().map(|error| Problem {
        place: place.to_owned(),
        message: error.to_string(),
    })
}

fn try_to_write(dir: &Path) -> Result<(), String> {
    scratch::check(dir)
        .map_err(|error| format!("cannot create a file in {}: {error}", dir.display()))
}

fn listener_problems(config: &Config) -> Vec<Problem> {
    let mut listeners = vec![
        ("listen.client", config.listen.client),
        ("listen.peer", config.listen.peer),
        ("listen.health", config.listen.health),
    ];
    listeners.extend(config.mysql.address.map(|it| ("listen.mysql", it)));
    let mut all = Vec::new();
    for (index, &(key, address)) in listeners.iter().enumerate() {
        let mut earlier = listeners.iter().take(index);
        let outcome = match earlier.find(|it| covers(it.1, address) || covers(address, it.1)) {
            Some((other, _)) => Err(format!("{other} has the same port: choose another")),
            None => try_to_listen(address),
        };
        all.extend(problem(key, outcome));
    }
    all
}

/// A listener on `[::]` also takes its port of every IPv4 address.
fn covers(listener: SocketAddr, other: SocketAddr) -> bool {
    let is_wider = listener.ip().is_unspecified() && (listener.is_ipv6() || other.is_ipv4());
    let is_same_port = listener.port() != 0 && listener.port() == other.port();
    is_same_port && (is_wider || listener.ip() == other.ip())
}

fn try_to_listen(address: SocketAddr) -> Result<(), String> {
    match TcpListener::bind(address) {
        Err(error) if error.kind() != ErrorKind::AddrInUse => {
            Err(format!("cannot listen on {address}: {error}"))
        }
        _ => Ok(()),
    }
}
