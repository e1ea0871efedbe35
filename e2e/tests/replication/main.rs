//! A primary and a replica as processes: load, outages and planted differences.

mod ack;
mod away;
mod big;
mod idle;
mod interactive;
mod migration;
mod pair;
mod planted;
mod retention;
mod slow_replica;
mod stopping;
mod storm;
