//! Backups, continuous archiving and point-in-time recovery.
//!
//! An archive consists of base backups (`Base`) and log segments (`LogSegment`), in a backup destination (`Destination`).
//!
//! | module | contents |
//! |---|---|
//! | `base`, `segment` | the metadata of base backups and log segments |
//! | `destination`, `disk`, `bucket`, `credentials`, `encrypted` | destinations: a directory or an S3 bucket, optionally encrypted |
//! | `folder`, `found`, `heads`, `pieces` | object names; reading and writing objects |
//! | `archive`, `archiver`, `turn` | continuous archiving, its task, and which node does it |
//! | `clock`, `stall`, `sharing` | alarms for wrong commit times, and for an archive that does not advance or is not shared |
//! | `soundness` | what a node's copy must pass before a backup of it is published |
//! | `renewal`, `copy` | requests for a new base backup; on-demand backups |
//! | `plan`, `restore`, `scratch` | choosing the objects for a recovery target; restoring them; temporary copies |
//! | `verification`, `survey` | restore verification; listing and checking a destination |
//! | `schema_changes` | the schema statements in an archive, with their times |
//! | `latest` | restoring at startup, without an operator to choose a cluster |
//! | `notes`, `succession`, `catch_up` | recoveries and restores as the archive records them; a survivor that is behind it |
//! | `rivals`, `take_back` | an archive that ends on another history, and the way out |
//! | `distrust`, `edits` | warnings for restores of what a diverged or edited copy has uploaded |
//! | `retention`, `removal` | removing expired backups, and those of earlier clusters |
//! | `at` | recovery targets as users write them |
//! | `named`, `gaps` | the archives of named databases; times that those cover only roughly |
//! | `error` | the error type |
//!
//! A node copies the pages of one read view, and computes digests of the rows in that same view. A restore computes
//! them again, and fails unless they match.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

pub mod archive;
pub mod archiver;
pub mod at;
pub mod base;
pub mod bucket;
pub mod catch_up;
pub mod clock;
pub mod copy;
pub mod credentials;
pub mod destination;
mod disk;
pub mod distrust;
mod edits;
pub mod encrypted;
mod error;
pub mod folder;
pub mod found;
pub mod gaps;
mod heads;
pub mod latest;
pub mod named;
pub mod notes;
pub mod pieces;
pub mod plan;
pub mod removal;
pub mod renewal;
pub mod restore;
pub mod retention;
mod rivals;
pub mod schema_changes;
pub mod scratch;
pub mod segment;
mod sharing;
mod soundness;
mod stall;
mod succession;
pub mod survey;
pub mod take_back;
mod turn;
pub mod verification;

pub use error::Error;
pub use soundness::COPY_DAMAGED;
