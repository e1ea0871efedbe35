//! `tidegate`: the daemon and its commands.
//!
//! This crate composes the others.
//!
//! | module | contents |
//! |---|---|
//! | `daemon`, `signals`, `telemetry` | a node from startup to graceful shutdown; logging |
//! | `preflight` | the check of a configuration |
//! | `monitor`, `health`, `metrics` | status, readiness checks and metrics |
//! | `agreement`, `machine` | the settings that must agree, and what the system allows, for `doctor` and the metrics |
//! | `dashboard` | the page at `/ui/`, and the relay behind it |
//! | `repairs` | who agrees with whom, and whose rows may overwrite the others |
//! | `openapi` | the OpenAPI document of all routes |
//! | `admin`, [`cli`] | the admin API, and the commands that call it |

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

mod activity;
mod admin;
mod agreement;
pub mod cli;
mod compaction;
mod daemon;
mod dashboard;
mod databases;
mod health;
mod machine;
mod metrics;
mod monitor;
mod openapi;
mod preflight;
mod repairs;
mod scrub;
mod signals;
mod telemetry;
