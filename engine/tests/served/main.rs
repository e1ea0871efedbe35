//! The served core, driven as the client protocols drive it: through sessions.

mod acks;
mod basics;
mod checkpoints;
mod damage;
mod exclusion;
mod foreign_keys;
mod groups;
mod idempotency;
mod interleavings;
mod kill;
mod large_writes;
mod lease;
mod limits;
mod locks;
mod rebuilds;
mod replaced_tables;
mod replays;
mod roles;
mod sessions;
mod settings;
mod short_reads;
mod support;
mod transactions;
mod trims;
mod undo;
mod vectors;
