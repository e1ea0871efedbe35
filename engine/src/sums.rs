//! Page checksums, by which a node knows whether its bytes are those that it wrote.
//!
//! The sums lie beside the database, which stays a plain SQLite file. A sum outside its page also exposes a write that
//! was lost or misplaced. This module knows files and bytes; [`crate::damage`] is its public interface.
//!
//! | module | what |
//! |---|---|
//! | `sector`, `table`, `header` | the file of sums |
//! | `frames` | the sums of the write-ahead log, in memory |
//! | `findings` | the durable record of damage, and the files that are kept |
//! | `edits` | the evidence of an edit |
//! | `version` | what tells two versions of a closed database apart |
//! | `guard` | what every read, write and sync of an open database passes |
//! | `opening` | the comparison of a closed database with its sums |
//!
//! A crash leaves no wrong sum that counts. The sums are synced after the database and before the write-ahead log
//! restarts. A page whose sum is in doubt is therefore still in the log, and an opening forgets the sums of such pages.

pub(crate) mod edits;
pub(crate) mod findings;
mod frames;
pub(crate) mod guard;
pub(crate) mod header;
pub(crate) mod opening;
mod sector;
pub(crate) mod table;
mod version;
