//! Data directories and files: opening, the log, digests, snapshots and imports.

mod adopt;
mod catalogue;
mod digest;
mod durability;
mod faulty_disk;
mod integrity;
mod logged;
mod processors;
mod snapshot;
mod store;
mod support;
