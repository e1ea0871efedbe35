//! TLS between nodes, and for clients.
//!
//! | module | contents |
//! |---|---|
//! | `names` | the names in node certificates |
//! | `material` | certificates, keys and CAs, loaded from files |
//! | `chain` | the order of a certificate chain, and its validity period |
//! | `peers` | the peer certificate in use, and outgoing connections |
//! | `accept` | incoming peer connections |
//! | `revalidation` | closes connections whose certificate is no longer valid |
//! | `clock` | the time that certificates are checked against |
//! | `clients` | the certificate presented to clients |
//! | `issue` | a CA and certificates for `tidegate certs` |
//! | `explain` | readable messages for TLS errors |
//!
//! Nodes use mutual TLS, because an accepted peer can read every row. A running cluster turns TLS on node by node: in
//! the mode `prefer` a node accepts both kinds of connection on one port, and connects without TLS only to a peer
//! that does not answer with TLS.

mod accept;
mod chain;
#[cfg(test)]
mod chain_tests;
mod clients;
pub mod clock;
pub mod explain;
pub mod issue;
pub mod material;
pub mod names;
mod peers;
mod revalidation;
#[cfg(test)]
mod revalidation_tests;
#[cfg(test)]
mod tests;

pub use accept::incoming;
pub use clients::{ClientTls, ClientTlsFiles, Entered};
pub use peers::{PeerTls, TlsStatus};
