//! Nodes on machines of their own, with addresses and disks, and everything that goes wrong
//! between and below them. One file for each kind of damage.

mod away;
mod clocks;
mod cuts;
mod disks;
mod full;
mod managed;
mod names;
mod pods;
mod readers;
mod strangers;
mod volumes;
