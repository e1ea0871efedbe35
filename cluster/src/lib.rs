//! `tidegate`: the daemon and its commands.
//!
//! Composes the other crates, and re-exports the internal ones under `cluster/`.
//!
//! | module | contents |
//! |---|---|
//! | [`daemon`], [`tasks`], `signals`, [`telemetry`] | a node from startup to graceful shutdown; logging |
//! | [`config`], `preflight`, [`autosize`] | configuration, its check, and limits derived from the machine |
//! | [`front`] | client listeners (Hrana and MySQL), and the session that runs or forwards statements |
//! | [`roles`], [`orders`], [`identity`], [`history`], [`mounted`] | primary and replica roles, promotion and switchover |
//! | [`control`] | managed clusters: elections and automatic failover |
//! | [`guards`], [`tls`], [`auth`], [`enforcement`], [`reload`] | TLS and authentication, reloaded without a restart |
//! | [`status`], `monitor`, [`health`], [`metrics`] | status, readiness checks and metrics |
//! | `agreement`, `machine` | the settings that must agree, and what the system allows, for `doctor` and the metrics |
//! | [`backup`] | backups and point-in-time recovery |
//! | `dashboard` | the page at `/ui/`, and the relay behind it |
//! | `repairs` | who agrees with whom, and whose rows may overwrite the others |
//! | `openapi` | the OpenAPI document of all routes |
//! | [`admin`], [`cli`] | the admin API, and the commands that call it |

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

mod activity;
pub mod admin;
mod agreement;
pub mod cli;
mod compaction;
pub mod daemon;
mod dashboard;
mod databases;
pub mod health;
mod machine;
pub mod metrics;
mod monitor;
mod openapi;
mod preflight;
mod repairs;
mod scrub;
mod signals;
pub mod telemetry;

pub use tidegate_access::{auth, enforcement, reload, tls};
pub use tidegate_backup as backup;
pub use tidegate_control::{control, orders, roles};
pub use tidegate_front::guards;
pub use tidegate_node::{autosize, config, history, identity, mounted, status, tasks};

/// The listeners for clients.
pub mod front {
    pub use tidegate_front::*;
    pub use tidegate_mysql_server as mysql;
}

// Where programs written against the first release look for these.
#[doc(hidden)]
pub use front::session as forward;
#[doc(hidden)]
pub use roles::{peer_conflicts as meeting, peers, promotion, role};
#[doc(hidden)]
pub use status::{readiness, replication_status as duty};
#[doc(hidden)]
pub use tidegate_access::{enforcement as demand, reload as renewed};
