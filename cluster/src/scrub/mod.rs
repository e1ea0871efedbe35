//! The scrubs of a node's databases: on a schedule, and on request.

mod copies;
mod orders;
mod schedule;

pub(crate) use copies::LocalCopy;
pub(crate) use orders::router;
pub(crate) use schedule::{Figures, Scrubber};
