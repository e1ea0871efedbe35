//! `tidegate-e2e`: drives the built daemon as people do, over real sockets and files.
//!
//! [`Node`] is one `tidegate serve` process; [`Client`] speaks to its listeners. Tests wait
//! for conditions, and a wait that ends without its condition prints what the node says of
//! itself and the end of its log.

pub mod certs;
pub mod checker;
pub mod client;
pub mod data;
pub mod dump;
pub mod embedded;
pub mod fleet;
pub mod history;
pub mod lab;
pub mod listed;
pub mod managed;
pub mod mixed;
pub mod node;
pub mod pair;
pub mod paths;
pub mod place;
pub mod plant;
pub mod proxy;
pub mod pushing;
pub mod quarantined;
pub mod readiness;
pub mod released;
pub mod rng;
pub mod s3;
pub mod scenario;
pub mod served;
pub mod sizes;
pub mod skipped;
pub mod storm;
pub mod stream;
pub mod tokens;
pub mod wire;
pub mod workload;

pub use client::{Client, Outcome};
pub use data::test_data;
pub use node::{Node, NodeOptions};
pub use pair::Pair;
pub use tidegate_testing::{scratch, waiting};
