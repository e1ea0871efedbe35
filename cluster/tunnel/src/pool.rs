//! Tunnels for HTTP between two requests.

use std::collections::{HashMap, VecDeque};
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use parking_lot::Mutex;
use tidegate_databases::shards::Route;

use crate::stream::Tunnel;
use crate::tunnels::Protocol;

/// Idle tunnels to one node, and how long each is kept.
const IDLE_MAX: usize = 256;
pub(crate) const KEPT_FOR: Duration = Duration::from_secs(30);

/// Tunnels are interchangeable if they were opened alike.
pub(crate) type Way = (Route, Protocol);

#[derive(Default)]
pub(crate) struct Pool(Mutex<HashMap<Way, VecDeque<(Instant, Tunnel)>>>);

impl Pool {
    /// One that is not known to be closed.
    pub(crate) fn take(&self, way: &Way) -> Option<Tunnel> {
        loop {
            let (_, mut tunnel) = self.0.lock().get_mut(way)?.pop_back()?;
            if tunnel.up_to(1).now_or_never().is_none() {
                return Some(tunnel);
            }
        }
    }

    pub(crate) fn put(&self, way: Way, tunnel: Tunnel) {
        let mut all = self.0.lock();
        let idle = all.entry(way).or_default();
        if idle.len() < IDLE_MAX {
            idle.push_back((Instant::now(), tunnel));
        }
    }

    /// Closes those to a node that has failed.
    pub(crate) fn forget(&self, route: &Route) {
        self.0.lock().retain(|(to, _), _| to != route);
    }

    pub(crate) fn expire(&self) {
        self.0.lock().retain(|_, idle| {
            idle.retain(|(since, _)| since.elapsed() < KEPT_FOR);
            !idle.is_empty()
        });
    }
}
