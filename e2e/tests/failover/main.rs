//! Which node is the primary: promotion, automatic failover and forwarded writes.

mod damage;
mod deadlines;
mod defaults;
mod forks;
mod forward;
mod maintenance;
mod managed;
mod outages;
mod overlap;
mod overload;
mod reach;
mod recovery;
mod rivals;
mod roles;
mod slow;
mod snapshots;
mod split_brain;
mod takeover;
