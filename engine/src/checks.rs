//! What two copies compare, and whether one is sound.

pub mod catalogue;
pub mod digest;
pub(crate) mod file_check;
pub mod fingerprint;
pub(crate) mod index_check;
pub mod integrity;
pub(crate) mod live_check;
pub(crate) mod trees;
