//! Embedded replicas: clients that keep a database in a local file, and pull its pages from the primary (ADR 355).
//!
//! | module | contents |
//! |---|---|
//! | `mirror` | a SQLite file with the rows of a database: how it is built, advanced and compared |
//! | `pages` | that file and its write-ahead log, as clients get them |
//! | `twins` | the checksums of those pages, from two files that are written alike |
//! | `keeper`, `lineage` | the mirror of one database: when it is advanced or replaced, and what of it may be sent |
//! | `mirrors`, `node`, `report` | all mirrors of a node, what they share, and their figures |
//! | `routes` | their place on the client listener of any node |
//! | `frames`, `rounds` | libSQL's protocol |
//! | `updates` | Turso's protocol |
//! | `download` | the bodies of both |
//!
//! Internal to Tidegate.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

mod columns;
mod download;
mod frames;
mod keeper;
mod lineage;
mod mirror;
mod mirrors;
mod node;
mod pages;
mod report;
mod rounds;
mod routes;
mod twins;
mod updates;

pub use frames::{EndOfFrames, FramesConfirmed, Generation};
pub use keeper::Source;
pub use mirrors::Mirrors;
pub use node::Settings;
pub use report::Report;
pub use routes::{Routes, trim_slashes};
