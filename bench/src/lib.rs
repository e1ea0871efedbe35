//! `tidegate-bench`: measures the built daemon over real sockets.
//!
//! A rate without validation is noise, so every figure comes with the number of requests
//! completed, the errors, the slowest request, and a count of rows that must agree with what
//! was acknowledged. Machines are noisy too: figures count as ratios between lanes that ran
//! interleaved, as medians of several rounds.

pub mod bare;
pub mod changes;
pub mod charts;
pub mod client_latency;
pub mod growth;
pub mod http;
pub mod lag;
pub mod lane;
pub mod large;
pub mod load;
pub mod plot;
pub mod process;
pub mod results;
pub mod shape;
pub mod socket;
mod spread;
pub mod suite;
pub mod targets;
pub mod turns;
pub mod visits;
