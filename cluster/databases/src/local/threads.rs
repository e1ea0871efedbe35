//! The threads of named databases.
//!
//! If the threads of leases and sockets had no more claim to a processor than each of a hundred databases, bulk work
//! could delay them until an election. So the databases have a runtime of their
//! own, with a lower priority. Threads that are started from it inherit that. Its blocking threads are the
//! [pool](tidegate_engine::pool) of the databases' writers, readers and streams.

use std::sync::OnceLock;
use std::time::Duration;

use rustix::process::{getpid, getpriority_process, setpriority_process};
use tokio::runtime::{Builder, Handle, Runtime};

use crate::model::name::Id;

/// A third of the usual share. With much less, other programs on the machine could starve the databases.
const NICER_BY: i32 = 5;
/// A loop may wait for another, so only the limit of open databases bounds the threads.
const BLOCKING_MAX: usize = 1 << 20;
/// Idle threads take work in turn, so only a short time ends those that a burst has left.
const THREAD_IDLE_MAX: Duration = Duration::from_millis(300);

/// See the module's head.
pub(crate) struct Threads {
    node: Handle,
}

impl Threads {
    /// Call it on the node's runtime. Starts nothing yet.
    pub fn new() -> Self {
        Self {
            node: Handle::current(),
        }
    }

    /// Where the work of a database runs. All others wait for the catalog, so that stays with the node.
    pub fn of(&self, id: Id) -> &Handle {
        self.pool(id).unwrap_or(&self.node)
    }

    /// Returns the runtime whose blocking threads a database shares, unless it stays with the node.
    pub fn pool(&self, id: Id) -> Option<&Handle> {
        static OWN: OnceLock<Option<Runtime>> = OnceLock::new();
        if id == Id::CATALOG {
            return None;
        }
        let own = OWN.get_or_init(|| start(self.node.metrics().num_workers()));
        own.as_ref().map(Runtime::handle)
    }
}

fn start(workers: usize) -> Option<Runtime> {
    // The embedded engine asks for huge pages for its buffers, so each opening would clear and hold 2 MiB or more.
    nix::sys::prctl::set_thp_disable(true).ok();
    let mut builder = Builder::new_multi_thread();
    let usual = may_set_priority().then(|| getpriority_process(Some(getpid())));
    builder.on_thread_start(move || {
        tidegate_engine::adapter::keep_no_buffers();
        if let Some(Ok(usual)) = usual {
            // On Linux it concerns only the calling thread.
            setpriority_process(None, usual + NICER_BY).ok();
        }
    });
    builder
        .worker_threads(workers)
        .max_blocking_threads(BLOCKING_MAX)
        .thread_keep_alive(THREAD_IDLE_MAX)
        .thread_name("databases")
        .thread_stack_size(tidegate_engine::STACK_BYTES)
        .enable_all();
    // One more serves its blocking calls.
    tidegate_node::threads::require(workers + 1)
        .and_then(|()| builder.build())
        .inspect_err(|error| tracing::warn!(%error, "named databases share the node's threads"))
        .ok()
}

/// The systemd unit of an earlier release may kill the process for the call, so a unit that allows it says so. No
/// release takes a variable with this prefix for a misspelt key.
fn may_set_priority() -> bool {
    std::env::var_os("INVOCATION_ID").is_none()
        || std::env::var_os("TIDEGATE_SERVICE_ALLOWS_SETPRIORITY").is_some_and(|it| it == "1")
        || std::fs::read_to_string("/proc/self/status").is_ok_and(|it| it.contains("Seccomp:\t0"))
}
